/* long_numbers: see long_numbers.h. */
#include "client/sql/long_numbers.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

#include "proto/base/array.h"
#include "proto/query/decimal_text.h"

#define LONG_DIGITS 18u   /* the fewest that such a number has */
#define NUMBERS_MAX 4096u /* each is inserted in its place */

void long_numbers_deinit(struct long_numbers *set)
{
    free(set->sorted);
}

void long_numbers_clear(struct long_numbers *set)
{
    set->n = 0;
    set->is_full = false;
}

static size_t count_below(const struct long_numbers *set, double real)
{
    size_t low = 0, high = set->n;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (set->sorted[middle] < real)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void insert(struct long_numbers *set, double real)
{
    size_t at = count_below(set, real);
    double *sorted = NULL;

    if (at < set->n && set->sorted[at] == real)
        return;
    if (set->n < NUMBERS_MAX)
        sorted = array_grow(set->sorted, &set->cap, set->n + 1, sizeof(*sorted));
    set->is_full = !sorted;
    if (!sorted)
        return;
    memmove(sorted + at + 1, sorted + at, (set->n++ - at) * sizeof(*sorted));
    sorted[at] = real;
    set->sorted = sorted;
}

static bool is_numeral(uint8_t c)
{
    return (c >= '0' && c <= '9') || c == '.';
}

/* Each window is searched from its end, so that most bytes are skipped. */
static bool has_long_run(struct slice text)
{
    for (size_t start = 0, at; start + LONG_DIGITS <= text.len; start = at) {
        for (at = start + LONG_DIGITS; at > start && is_numeral(text.data[at - 1]);)
            at--;
        if (at == start)
            return true;
    }
    return false;
}

void long_numbers_add(struct long_numbers *set, struct slice json)
{
    bool is_in_string = false;

    if (!has_long_run(json))
        return;
    for (size_t at = 0, len; at < json.len && !set->is_full; at += len ? len : 1) {
        uint8_t c = json.data[at];
        struct datum d = {0};

        is_in_string ^= c == '"';
        len = is_in_string ? 2 * (size_t)(c == '\\') : decimal_read(slice_from(json, at), &d);
        if (decimal_is_long(&d))
            insert(set, datum_double(&d));
    }
}

/* SQLite may miss the nearest double by one. */
bool long_numbers_find(const struct long_numbers *set, double *real)
{
    double error = isinf(*real) ? 0 : fabs(*real) * DBL_EPSILON;
    size_t at = count_below(set, *real - error);

    if (at == set->n || set->sorted[at] > *real + error)
        return set->is_full;
    *real = set->sorted[at];
    return true;
}
