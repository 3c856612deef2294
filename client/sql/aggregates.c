/* aggregates: see aggregates.h.
 *
 * Sums are those of proto/query. min and max stay SQLite's, since only those can slide over a
 * window and choose the row of an ungrouped column. They compare *ranks*:
 *
 *     class | bytes                                         a string, array or object
 *     class | double | remainder | tie | the packed datum   a number or boolean
 */
#include "client/sql/aggregates.h"

#include <math.h>

#include "client/sql/value.h"
#include "proto/base/bytes.h"
#include "proto/query/aggregate.h"
#include "proto/query/row_codec.h"

#define RANK_HEAD_BYTES 12u

/* ---- sum and avg --------------------------------------------------------------------------- */

/* The counts let terms leave a window's frame. SQLite aligns it to only 8 bytes. */
struct __attribute__((packed, aligned(8))) total {
    union aggregate finite;
    int64_t n_reals, n_infinite[2]; /* positive, negative */
};

/* sign: -1 takes the term out again. */
static void add_term(sqlite3_context *ctx, sqlite3_value *v, int sign)
{
    int type = sqlite.value_type(v);
    union aggregate a;
    struct total *t;
    struct datum d;

    if (type != SQLITE_INTEGER && type != SQLITE_FLOAT)
        return;
    t = sqlite.aggregate_context(ctx, sizeof(*t));
    if (!t) {
        sqlite.result_error_nomem(ctx);
        return;
    }
    a = t->finite;
    if (sign < 0 && (a.sum.has_plus_infinity || a.sum.has_minus_infinity)) {
        sqlite.result_error(ctx, "the sum of a sliding window is too large for a double", -1);
        return;
    }
    if (type == SQLITE_INTEGER) {
        d = datum_integer((__int128)sign * sqlite.value_int64(v));
    } else {
        double real = sqlite.value_double(v);

        t->n_reals += sign;
        t->n_infinite[real < 0] += isinf(real) ? sign : 0;
        d = datum_real(isinf(real) ? 0 : sign * real);
    }
    aggregate_add(&a, ITEM_SUM, &d);
    a.sum.n = t->finite.sum.n + (uint64_t)sign;
    if (t->n_reals == 0)
        a.sum = (struct sum){.whole = a.sum.whole, .n = a.sum.n};
    t->finite = a;
}

static void step(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    add_term(ctx, values[0], 1);
}

static void inverse(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    add_term(ctx, values[0], -1);
}

static void return_total(sqlite3_context *ctx, enum program_item_kind kind)
{
    const struct total *t = sqlite.aggregate_context(ctx, 0);
    union aggregate a;
    struct datum d;

    if (!t)
        return;
    a = t->finite;
    a.sum.has_plus_infinity |= t->n_infinite[0] > 0;
    a.sum.has_minus_infinity |= t->n_infinite[1] > 0;
    d = aggregate_result(&a, kind);
    if (d.type == DATUM_WIDE)
        sql_run_doubt(sqlite.user_data(ctx), "a sum is " SQL_VALUE_ROUNDED);
    sql_value_return(ctx, &d);
}

static void sum(sqlite3_context *ctx)
{
    return_total(ctx, ITEM_SUM);
}

static void avg(sqlite3_context *ctx)
{
    return_total(ctx, ITEM_AVG);
}

/* ---- min and max --------------------------------------------------------------------------- */

/* Of equal numbers, the nodes prefer 0 to 0.0, and that to -0.0. */
static uint8_t *put_number(uint8_t *to, const struct datum *d, bool is_max)
{
    double real = d->type == DATUM_BOOLEAN ? d->boolean : datum_double(d) + 0.0;
    __int128 remainder = d->type == DATUM_INTEGER ? d->integer - (__int128)real : 0;
    int preference = d->type != DATUM_REAL ? 2 : !signbit(d->real);
    uint64_t bits;

    memcpy(&bits, &real, sizeof(bits));
    bytes_put_be(to + 1, real < 0 ? ~bits : bits | 1ull << 63, 8);
    bytes_put_be(to + 9, (uint64_t)(remainder + INT16_MAX), 2);
    to[11] = (uint8_t)(is_max ? preference : 2 - preference);
    return row_put(to + RANK_HEAD_BYTES, d);
}

static void rank(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    uint8_t *to = NULL;
    const uint8_t *end;
    struct datum d;

    if (sqlite.value_type(values[0]) == SQLITE_NULL)
        return;
    if (sql_value_read(values[0], &d) == 0)
        to = sqlite.malloc64(RANK_HEAD_BYTES + row_datum_bytes(&d));
    if (!to) {
        sqlite.result_error_nomem(ctx);
        return;
    }
    if (d.type == DATUM_STRING && sqlite.value_type(values[0]) == SQLITE_BLOB)
        d.type = DATUM_OBJECT; /* so it becomes a BLOB again */
    to[0] = (uint8_t)datum_class(&d);
    end = d.type >= DATUM_STRING ? slice_put(to + 1, d.bytes)
                                 : put_number(to, &d, sqlite.value_int64(values[1]) != 0);
    sqlite.result_blob(ctx, to, (int)(end - to), sqlite.free);
}

static void unrank(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    const uint8_t *bytes = sqlite.value_blob(values[0]);
    struct slice rest = slice_of(bytes, (size_t)sqlite.value_bytes(values[0])), head;
    struct datum d = {.type = DATUM_NULL};

    if (bytes && bytes[0] >= DATUM_STRING)
        d = (struct datum){.type = bytes[0], .bytes = slice_from(rest, 1)};
    else if (bytes && slice_take(&rest, RANK_HEAD_BYTES, &head))
        row_take(&rest, &d);
    sql_value_return(ctx, &d);
}

int sql_aggregates_register(sqlite3 *db, struct sql_run *run)
{
    const int flags = SQLITE_UTF8 | SQLITE_DETERMINISTIC;
    int rc = sqlite.create_window_function(db, "sum", 1, flags, run, step, sum, sum, inverse, NULL);

    if (rc == SQLITE_OK)
        rc = sqlite.create_window_function(db, "avg", 1, flags, run, step, avg, avg, inverse, NULL);
    if (rc == SQLITE_OK)
        rc = sqlite.create_function_v2(db, "quoit_rank", 2, flags, NULL, rank, NULL, NULL, NULL);
    if (rc == SQLITE_OK)
        rc =
            sqlite.create_function_v2(db, "quoit_unrank", 1, flags, NULL, unrank, NULL, NULL, NULL);
    return rc;
}
