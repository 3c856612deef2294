/* queries_values: see queries_values.h. Some choices are equal and written differently, some
 * differ only in their type, and two differ only beyond what a local index keeps of a string. */
#include "tests/sim/queries_values.h"

#include <inttypes.h>
#include <stdio.h>

#define HEAD "{\"id\":"
#define LONG "abcdefghijklmnopqrstuvwxyz-abcdefghijklmnopqrstuvwxyz-abcdefghijklmnop"
#define NUMBER(n) .type = FIELD_NUMBER, .number = (n), .json = #n
#define TEXT(bytes, written)                                                                       \
    .type = FIELD_TEXT, .text = {(const uint8_t *)(bytes), sizeof(bytes) - 1},                     \
    .json = "\"" written "\""

const char *const values_names[N_FIELDS] = {"n", "s"};

static const struct field choices[N_FIELDS][VALUES_CHOICES] = {
    [FIELD_N] = {{.type = FIELD_NULL},
                 {.type = FIELD_NULL, .json = "null"},
                 {NUMBER(-1)},
                 {NUMBER(1)},
                 {NUMBER(1.0)},
                 {NUMBER(2)},
                 {NUMBER(2.5)},
                 {TEXT("2", "2")}},
    [FIELD_S] = {{.type = FIELD_NULL},
                 {TEXT("a", "a")},
                 {TEXT("a", "\\u0061")},
                 {TEXT("ab", "ab")},
                 {TEXT("b", "b")},
                 {TEXT(LONG "x", LONG "x")},
                 {TEXT(LONG "y", LONG "y")},
                 {.type = FIELD_TRUE, .json = "true"}}};

struct field values_field(uint32_t kind, enum field_name name)
{
    return choices[name][name == FIELD_N ? kind % VALUES_CHOICES : kind / VALUES_CHOICES];
}

int values_compare(struct field a, struct field b)
{
    if (a.type == FIELD_TEXT)
        return slice_compare(a.text, b.text);
    return (a.number > b.number) - (a.number < b.number);
}

bool values_equal(struct field a, struct field b)
{
    return a.type == b.type && values_compare(a, b) == 0;
}

/* One in five takes many blobs. */
struct slice values_write(uint64_t id, char out[SIM_VALUE_MAX])
{
    int len = snprintf(out, SIM_VALUE_MAX, HEAD "%" PRIu64, id);

    for (enum field_name name = 0; name < N_FIELDS; name++) {
        const char *json = values_field((uint32_t)(id % VALUES_KINDS), name).json;

        if (json)
            len += snprintf(out + len, SIM_VALUE_MAX - (size_t)len, ",\"%s\":%s",
                            values_names[name], json);
    }
    len += snprintf(out + len, SIM_VALUE_MAX - (size_t)len, ",\"pad\":\"%*s\"}",
                    id / VALUES_KINDS % 5 == 0 ? 100 + (int)(id * 7 % 350) : 0, "");
    return slice_of(out, (size_t)len);
}

bool values_read(struct slice value, uint64_t *ret_id)
{
    char again[SIM_VALUE_MAX];
    size_t at = sizeof(HEAD) - 1;

    if (value.len < at || value.data[0] != '{')
        return false;
    for (*ret_id = 0; at < value.len && value.data[at] != ','; at++)
        *ret_id = *ret_id * 10 + (uint64_t)(value.data[at] - '0');
    return slice_equal(values_write(*ret_id, again), value);
}
