/* aggregate: counts, sums and extremes; see aggregate.h.
 *
 * Reals are summed as pairs of doubles, by Knuth's two-sum, which gives the error of an addition
 * exactly. So the order of the terms shows in the result only if they cancel to less than about
 * 2^-50 of their size, if the sum lies that near to the middle of two doubles, or if it overflows
 * on the way. An exact sum would take some 300 bytes for each group.
 */
#include "proto/query/aggregate.h"

#include "proto/base/err.h"
#include "proto/query/row_codec.h"

#include <stdlib.h>

/* What malloc takes besides the bytes. */
#define ALLOCATION_BYTES 24u
/* A packed sum: the count of its terms, the integers, and two reals or nulls. */
#define SUM_DATA 4u

static bool is_extreme(enum program_item_kind kind)
{
    return kind == ITEM_MIN || kind == ITEM_MAX;
}

static bool is_sum(enum program_item_kind kind)
{
    return kind == ITEM_SUM || kind == ITEM_AVG;
}

/* ---- sums -------------------------------------------------------------------------------- */

static double two_sum(double a, double b, double *ret_error)
{
    double sum = a + b, part = sum - a;

    *ret_error = (a - (sum - part)) + (b - part);
    return sum;
}

static void sum_add_real(struct sum *s, double real)
{
    double error, high = two_sum(s->high, real, &error), low;
    double total = two_sum(high, s->low + error, &low);

    s->has_real = true;
    if (__builtin_isfinite(total) && __builtin_isfinite(low)) {
        s->high = total;
        s->low = low;
    } else if (high > 0) {
        s->has_plus_infinity = true;
    } else {
        s->has_minus_infinity = true;
    }
}

static void sum_add(struct sum *s, const struct datum *number)
{
    if (number->type == DATUM_REAL)
        sum_add_real(s, number->real);
    else
        s->whole += (unsigned __int128)datum_whole(number);
}

/* The two reals that a packed sum has. Adding them is adding the sum's reals. */
static void sum_reals(const struct sum *s, double ret[2])
{
    ret[0] = s->has_plus_infinity ? __builtin_inf() : s->high;
    ret[1] = s->has_minus_infinity ? -__builtin_inf() : s->low;
}

static struct datum sum_result(struct sum s, bool is_average)
{
    const __int128 part_mask = ((__int128)1 << 48) - 1;
    __int128 whole = (__int128)s.whole;
    double reals[2];

    if (s.n == 0)
        return (struct datum){.type = DATUM_NULL};
    if (!s.has_real && !is_average)
        return datum_integer(whole);
    /* In three parts, each of which a double holds exactly. */
    sum_add_real(&s, (double)(whole >> 96) * 0x1p96);
    sum_add_real(&s, (double)(whole >> 48 & part_mask) * 0x1p48);
    sum_add_real(&s, (double)(whole & part_mask));
    sum_reals(&s, reals);
    return datum_real((reals[0] + reals[1]) / (is_average ? (double)s.n : 1));
}

static int sum_pack(const struct sum *s, struct buf *out)
{
    struct datum data[SUM_DATA] = {datum_integer(s->n), datum_integer((__int128)s->whole)};
    double reals[2];
    int r = 0;

    sum_reals(s, reals);
    for (size_t i = 0; s->has_real && i < 2; i++)
        data[2 + i] = datum_real(reals[i]);
    for (size_t i = 0; r == 0 && i < SUM_DATA; i++)
        r = row_append(out, &data[i]);
    return r;
}

static bool merge_count(uint64_t *count, struct slice *packed)
{
    struct datum d;

    if (!row_take(packed, &d) || (d.type != DATUM_INTEGER && d.type != DATUM_WIDE) ||
        datum_whole(&d) < 0 || datum_whole(&d) > UINT64_MAX - *count)
        return false;
    *count += (uint64_t)datum_whole(&d);
    return true;
}

static bool sum_merge(struct sum *s, struct slice *packed)
{
    struct datum d;

    if (!merge_count(&s->n, packed))
        return false;
    for (size_t i = 1; i < SUM_DATA; i++) {
        if (!row_take(packed, &d) || (d.type != DATUM_NULL && datum_class(&d) != DATUM_REAL))
            return false;
        if (d.type != DATUM_NULL)
            sum_add(s, &d);
    }
    return true;
}

/* ---- min and max ------------------------------------------------------------------------- */

static struct datum best_of(const union aggregate *a)
{
    struct slice packed = slice_of(a->best.packed, a->best.len);
    struct datum best = {.type = DATUM_NULL};

    row_take(&packed, &best);
    return best;
}

/* Which of equal numbers is kept must not depend on which came first: 0, else 0.0, else -0.0. */
static int plainness(const struct datum *d)
{
    return d->type != DATUM_REAL ? 2 : !__builtin_signbit(d->real);
}

static int best_add(union aggregate *a, bool is_max, const struct datum *d)
{
    struct datum best = best_of(a);
    int gain = is_max ? datum_compare(d, &best) : datum_compare(&best, d);
    size_t len;

    if (best.type != DATUM_NULL && (gain != 0 ? gain < 0 : plainness(d) <= plainness(&best)))
        return 0;
    len = row_datum_bytes(d);
    if (len != a->best.len) {
        uint8_t *packed = realloc(a->best.packed, len);

        if (!packed)
            return -ERR_NO_MEMORY;
        a->best.packed = packed;
        a->best.len = len;
    }
    row_put(a->best.packed, d);
    return 0;
}

/* ---- all kinds --------------------------------------------------------------------------- */

void aggregate_deinit(union aggregate *a, enum program_item_kind kind)
{
    if (is_extreme(kind))
        free(a->best.packed);
}

size_t aggregate_bytes(const union aggregate *a, enum program_item_kind kind)
{
    return is_extreme(kind) && a->best.len > 0 ? ALLOCATION_BYTES + a->best.len : 0;
}

int aggregate_add(union aggregate *a, enum program_item_kind kind, const struct datum *d)
{
    if (kind != ITEM_COUNT_ALL && d->type == DATUM_NULL)
        return 0;
    if (is_extreme(kind))
        return best_add(a, kind == ITEM_MAX, d);
    if (!is_sum(kind)) {
        a->count++;
    } else if (datum_class(d) == DATUM_REAL) {
        struct datum term = datum_rounded(d); /* two long integers could overflow the sum */

        a->sum.n++;
        sum_add(&a->sum, &term);
    }
    return 0;
}

struct datum aggregate_result(const union aggregate *a, enum program_item_kind kind)
{
    if (is_sum(kind))
        return sum_result(a->sum, kind == ITEM_AVG);
    return is_extreme(kind) ? best_of(a) : datum_integer(a->count);
}

int aggregate_pack(const union aggregate *a, enum program_item_kind kind, struct buf *out)
{
    struct datum result;

    if (is_sum(kind))
        return sum_pack(&a->sum, out);
    result = aggregate_result(a, kind);
    return row_append(out, &result);
}

int aggregate_merge(union aggregate *a, enum program_item_kind kind, struct slice *packed)
{
    struct datum d;

    if (is_extreme(kind))
        return row_take_checked(packed, &d) ? aggregate_add(a, kind, &d) : -ERR_BAD_REQUEST;
    if (is_sum(kind))
        return sum_merge(&a->sum, packed) ? 0 : -ERR_BAD_REQUEST;
    return merge_count(&a->count, packed) ? 0 : -ERR_BAD_REQUEST;
}
