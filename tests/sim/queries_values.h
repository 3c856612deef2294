/* queries_values: the documents of a run with --queries, and how the model compares their fields.
 *
 *     {"id":4711,"n":2.5,"s":"ab","pad":"...."}
 *
 * A document is a function of its id. The id modulo VALUES_KINDS is its *kind*, which gives the two
 * fields. So a condition is a set of kinds, one bit each. Kind 0 stands for the values of other
 * runs, which have no fields. Nothing here uses proto/query: mistakes are planted there.
 */
#ifndef QUOIT_SIM_QUERIES_VALUES_H
#define QUOIT_SIM_QUERIES_VALUES_H

#include "tests/sim/sim.h"

#define VALUES_CHOICES 8u /* of each field */
#define VALUES_KINDS (VALUES_CHOICES * VALUES_CHOICES)

enum field_name {
    FIELD_N,
    FIELD_S,
    N_FIELDS
};

enum field_type {
    FIELD_NULL, /* or missing */
    FIELD_TRUE,
    FIELD_NUMBER,
    FIELD_TEXT
};

struct field {
    enum field_type type;
    double number;
    struct slice text;
    const char *json; /* NULL: it is missing */
};

extern const char *const values_names[N_FIELDS];

struct field values_field(uint32_t kind, enum field_name name);
/* Negative, 0 or positive. The two have one type. */
int values_compare(struct field a, struct field b);
bool values_equal(struct field a, struct field b);

struct slice values_write(uint64_t id, char out[SIM_VALUE_MAX]);
/* False: it is not exactly a document. */
bool values_read(struct slice value, uint64_t *ret_id);

#endif
