/* functions: see functions.h. A function that sets no result returns NULL. */
#include "client/sql/functions.h"

#include "client/sql/aggregates.h"
#include "client/sql/like.h"
#include "client/sql/string_search.h"
#include "client/sql/time_argument.h"
#include "client/sql/value.h"
#include "proto/base/utf8.h"
#include "proto/query/json_parser.h"
#include "proto/query/scalar.h"

#define JSON_SUBTYPE 'J' /* marks TEXT that SQLite's JSON functions do not quote */

/* False: the call has failed. */
static bool read_arguments(sqlite3_context *ctx, int n, sqlite3_value **values, struct datum *ret)
{
    for (int i = 0; i < n; i++) {
        if (sql_value_read(values[i], &ret[i]) < 0) {
            sqlite.result_error_nomem(ctx);
            return false;
        }
    }
    return true;
}

/* ---- conditions ---------------------------------------------------------------------------- */

static void test(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    const struct sql_functions *f = sqlite.user_data(ctx);
    uint64_t number = (uint64_t)sqlite.value_int64(values[0]);
    struct datum d;
    int truth;

    if (number >= f->bound->n_tests || !read_arguments(ctx, 1, values + 1, &d))
        return;
    truth = bound_test(f->bound, number, &d);
    if (truth >= 0)
        sqlite.result_int64(ctx, truth);
}

static bool is_character(const struct datum *d)
{
    uint32_t code;

    return d->type == DATUM_STRING && d->bytes.len > 0 &&
           utf8_read(d->bytes, &code) == d->bytes.len;
}

/* The arguments are the pattern, the text, and possibly the escape character. */
static void match_pattern(sqlite3_context *ctx, int n, sqlite3_value **values, bool ignores_case)
{
    struct datum d[3] = {[2] = datum_string(slice_str(""))};
    enum like_outcome outcome;

    if (!read_arguments(ctx, n, values, d) || d[0].type != DATUM_STRING ||
        d[1].type != DATUM_STRING || d[2].type == DATUM_NULL)
        return;
    if (n == 3 && !is_character(&d[2])) {
        sqlite.result_error(ctx, "ESCAPE takes a string of one character", -1);
        return;
    }
    outcome = like_match(d[1].bytes, d[0].bytes, d[2].bytes, ignores_case);
    if (outcome == LIKE_ENDS_IN_ESCAPE)
        sqlite.result_error(ctx, "a pattern ends with its ESCAPE character", -1);
    else if (outcome == LIKE_TOO_COMPLEX)
        sqlite.result_error(ctx, "a pattern of LIKE is too complex for so long a string", -1);
    else
        sqlite.result_int64(ctx, outcome == LIKE_MATCHES);
}

static void like(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    match_pattern(ctx, n, values, false);
}

static void ilike(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    match_pattern(ctx, n, values, true);
}

static void contains(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    struct datum d[2] = {0}, element;
    bool is_found = false;

    if (!read_arguments(ctx, 2, values, d) || d[0].type != DATUM_ARRAY || d[1].type == DATUM_NULL)
        return;
    for (struct slice rest = slice_from(d[0].bytes, 1); rest.len > 0 && !is_found;) {
        if (!json_parser_get(sql_value_take_element(&rest), path_of_root(PATH_VALUE), &element))
            continue;
        if (element.type == DATUM_WIDE) {
            const struct sql_functions *f = sqlite.user_data(ctx);

            sql_run_doubt(f->run, "an array has " SQL_VALUE_ROUNDED);
            element = datum_real(datum_double(&element));
        }
        is_found = datum_compare(&element, &d[1]) == 0;
    }
    sqlite.result_int64(ctx, is_found);
}

/* ---- values -------------------------------------------------------------------------------- */

static void key(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    char digits[DECIMAL_TEXT_BYTES];
    struct datum d;

    if (!read_arguments(ctx, 1, values, &d))
        return;
    d = sql_value_key(&d, digits);
    sql_value_return(ctx, &d);
}

static void check(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    const struct sql_functions *f = sqlite.user_data(ctx);
    struct datum d;

    if (!read_arguments(ctx, 1, values, &d))
        return;
    if (f->checks)
        type_checks_note(f->checks, (size_t)sqlite.value_int64(values[1]), &d);
    sqlite.result_value(ctx, values[0]);
}

static void plain_bytes(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    struct datum d;

    if (!read_arguments(ctx, 1, values, &d))
        return;
    if (d.type == DATUM_BOOLEAN || d.type >= DATUM_ARRAY)
        sqlite.result_error(ctx,
                            "this BLOB would be mistaken for a boolean, array or object. Use a "
                            "string, hex(x) or json(x)",
                            -1);
    else
        sqlite.result_value(ctx, values[0]);
}

static void date_trunc(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    char room[SCALAR_TIME_BYTES];
    enum scalar_function unit;
    struct datum d[2] = {0}, time;

    if (!read_arguments(ctx, 2, values, d) || d[0].type == DATUM_NULL)
        return;
    unit = d[0].type == DATUM_STRING ? scalar_unit(d[0].bytes) : SCALAR_NONE;
    if (unit == SCALAR_NONE) {
        sqlite.result_error(ctx, "the first argument of date_trunc is " SCALAR_UNITS, -1);
        return;
    }
    time = scalar_date_trunc(unit, &d[1], room);
    sql_value_return(ctx, &time);
}

static int32_t clamped(sqlite3_value *v)
{
    int64_t n = sqlite.value_int64(v);

    return n > INT32_MAX ? INT32_MAX : n < -INT32_MAX ? -INT32_MAX : (int32_t)n;
}

static void substr(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    struct datum d[3] = {0}, part;
    struct buf room = {0};

    if (!read_arguments(ctx, n, values, d) || d[1].type == DATUM_NULL ||
        d[n - 1].type == DATUM_NULL)
        return;
    if (scalar_substr(&d[0], clamped(values[1]), n == 3 ? clamped(values[2]) : INT32_MAX, &room,
                      &part) < 0)
        sqlite.result_error_nomem(ctx);
    else
        sql_value_return(ctx, &part);
    buf_deinit(&room);
}

/* Also prints reals, of which SQLite would keep only 15 digits. */
static void to_json(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    int type = sqlite.value_type(values[0]);
    char digits[DECIMAL_TEXT_BYTES];
    struct datum d, text;

    if (type != SQLITE_BLOB && type != SQLITE_FLOAT) {
        sqlite.result_value(ctx, values[0]);
        return;
    }
    if (!read_arguments(ctx, 1, values, &d))
        return;
    text = datum_string(d.type == DATUM_BOOLEAN ? slice_str(d.boolean ? "true" : "false")
                        : d.type == DATUM_REAL  ? slice_of(digits, decimal_print(&d, digits))
                                                : d.bytes);
    sql_value_return(ctx, &text);
    if (d.type != DATUM_STRING)
        sqlite.result_subtype(ctx, JSON_SUBTYPE);
}

static void from_json(sqlite3_context *ctx, int n, sqlite3_value **values)
{
    struct datum text, d;

    if (!read_arguments(ctx, 1, values, &text))
        return;
    if (text.type == DATUM_STRING && sqlite.value_subtype(values[0]) == JSON_SUBTYPE &&
        json_parser_get(text.bytes, path_of_root(PATH_VALUE), &d) &&
        (d.type == DATUM_BOOLEAN || d.type >= DATUM_ARRAY))
        sql_value_return(ctx, &d); /* SQLite writes no white space */
    else
        sqlite.result_value(ctx, values[0]);
}

int sql_functions_register(sqlite3 *db, struct sql_functions *f)
{
    static const struct {
        const char *name;
        void (*call)(sqlite3_context *ctx, int n, sqlite3_value **values);
        int n_arguments, flags;
    } list[] = {
        {"like", like, 2, 0},
        {"like", like, 3, 0},
        {"regexp", ilike, 2, 0},
        {"regexp", ilike, 3, 0},
        {"substr", substr, 2, 0},
        {"substr", substr, 3, 0},
        {"substring", substr, 2, 0},
        {"substring", substr, 3, 0},
        {"date_trunc", date_trunc, 2, 0},
        {"quoit_test", test, 2, 0},
        {"quoit_time", sql_time_argument, 1, 0},
        {"quoit_time", sql_time_argument, 2, 0},
        {"quoit_key", key, 1, 0},
        {"quoit_bytes", plain_bytes, 1, 0},
        {"quoit_contains", contains, 2, 0},
        {"quoit_to_json", to_json, 1, SQLITE_SUBTYPE | SQLITE_RESULT_SUBTYPE},
        {"quoit_from_json", from_json, 1, SQLITE_SUBTYPE | SQLITE_RESULT_SUBTYPE},
    };
    int rc = sql_aggregates_register(db, f->run);

    if (rc == SQLITE_OK) /* it is not deterministic, so that SQLite calls it for each row */
        rc = sqlite.create_function_v2(db, "quoit_check", 2,
                                       SQLITE_UTF8 | SQLITE_SUBTYPE | SQLITE_RESULT_SUBTYPE, f,
                                       check, NULL, NULL, NULL);
    for (size_t i = 0; rc == SQLITE_OK && i < sizeof(list) / sizeof(list[0]); i++)
        rc = sqlite.create_function_v2(db, list[i].name, list[i].n_arguments,
                                       SQLITE_UTF8 | SQLITE_DETERMINISTIC | list[i].flags, f,
                                       list[i].call, NULL, NULL, NULL);
    return rc == SQLITE_OK ? sql_string_search_register(db) : rc;
}
