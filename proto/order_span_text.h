/* order_span_text: an interval of order keys (order_key.h) as operators read it, in tables and
 * sentences.
 *
 *     range   .. g      g .. n      t ..      all keys      "van d" .. "van e"
 *     list    eu        eu 2/4      .. eu     after eu .. us
 *     hash    3/64
 *
 * What stands behind the dots is not in the interval. "2/4" is the second of four equal parts of
 * the hashes. A bound that is more than one plain word stands in quotes. Pure.
 */
#ifndef QUOIT_PROTO_ORDER_SPAN_TEXT_H
#define QUOIT_PROTO_ORDER_SPAN_TEXT_H

#include "proto/order_key.h"

#define ORDER_SPAN_TEXT_BYTES                                                                      \
    (2u * LIMIT_KEY_BYTES + 64u) /* two bounds, and the words around them */

/* An empty `high` is the end of the bucket. The result lies in `out`, and has the bytes of the
 * bounds as they are: escape it before it is shown. */
struct slice order_span_text(enum scheme scheme, struct slice low, struct slice high,
                             uint8_t out[ORDER_SPAN_TEXT_BYTES]);

#endif
