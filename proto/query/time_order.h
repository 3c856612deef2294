/* time_order: finds where a query treats times as text, and so gets another answer than their
 * instants would give. Pure.
 *
 * It applies proto/base/time_text.h to data, which may be of any type, and is cheap for times that
 * are spelt alike or lie days apart.
 */
#ifndef QUOIT_PROTO_QUERY_TIME_ORDER_H
#define QUOIT_PROTO_QUERY_TIME_ORDER_H

#include "proto/base/time_text.h"
#include "proto/query/scalar.h"

#define TIME_ORDER_SAMPLES 4u

/* Where to look for times that a range of strings hides wrongly. */
struct time_sample {
    char from[TIME_TEXT_BYTES];
    bool is_below;   /* it ends where the range begins; otherwise it has no end */
    bool is_of_high; /* it is for the upper end of the range, not for the lower one */
};

/* True for strings that differ only in digits before any offset. */
bool time_order_is_alike(const struct datum *a, const struct datum *b);
/* False if no comparison of the two can mislead. */
bool time_order_may_mislead(const struct datum *a, const struct datum *b);
/* These two as in time_text.h. */
bool time_order_misleads(const struct datum *a, const struct datum *b, unsigned outcomes);
uint32_t time_order_spelling(const struct datum *d);
/* True if date_trunc, which ignores an offset, would give another result for the time in UTC. */
bool time_order_is_shifted(enum scalar_function unit, const struct datum *d);

/* For a range whose ends may be times. Returns the number of samples. */
size_t time_order_samples(struct slice low, struct slice high,
                          struct time_sample ret[TIME_ORDER_SAMPLES]);
/* Of encoded values (index_value.h). True if `time` is empty, or if a comparison may mislead. */
bool time_order_is_witness(struct slice value, struct slice time);

#endif
