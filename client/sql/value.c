/* value: see value.h. */
#include "client/sql/value.h"

#include "client/select/select_state.h"
#include "proto/query/json_parser.h"

static struct datum datum_of_blob(struct slice bytes)
{
    struct datum d;

    if (bytes.len == 1 && (bytes.data[0] == '0' || bytes.data[0] == '1'))
        return datum_boolean(bytes.data[0] == '1');
    if (!document_get(bytes, path_of_root(PATH_VALUE), &d) || d.type < DATUM_ARRAY ||
        d.bytes.len != bytes.len)
        return datum_string(bytes);
    d.is_raw = false;
    return d;
}

int sql_value_read(sqlite3_value *v, struct datum *ret)
{
    int type = sqlite.value_type(v);
    struct slice bytes;

    if (type == SQLITE_INTEGER) {
        *ret = datum_integer(sqlite.value_int64(v));
    } else if (type == SQLITE_FLOAT) {
        *ret = datum_real(sqlite.value_double(v));
    } else if (type == SQLITE_NULL) {
        *ret = (struct datum){.type = DATUM_NULL};
    } else {
        bytes.len = (size_t)sqlite.value_bytes(v);
        bytes.data = type == SQLITE_TEXT ? sqlite.value_text(v) : sqlite.value_blob(v);
        if (!bytes.data && bytes.len > 0)
            return -ERR_NO_MEMORY;
        *ret = type == SQLITE_TEXT ? datum_string(bytes) : datum_of_blob(bytes);
    }
    return 0;
}

void sql_value_return(sqlite3_context *ctx, const struct datum *d)
{
    switch (d->type) {
    case DATUM_NULL:
        sqlite.result_null(ctx);
        break;
    case DATUM_BOOLEAN:
        sqlite.result_blob(ctx, d->boolean ? "1" : "0", 1, SQLITE_STATIC);
        break;
    case DATUM_INTEGER:
        sqlite.result_int64(ctx, d->integer);
        break;
    case DATUM_WIDE:
    case DATUM_REAL:
        sqlite.result_double(ctx, datum_double(d));
        break;
    case DATUM_STRING:
        sqlite.result_text(ctx, d->bytes.len ? (const char *)d->bytes.data : "", (int)d->bytes.len,
                           SQLITE_TRANSIENT);
        break;
    default:
        sqlite.result_blob(ctx, d->bytes.data, (int)d->bytes.len, SQLITE_TRANSIENT);
    }
}

struct datum sql_value_key(const struct datum *d, char digits[DECIMAL_TEXT_BYTES])
{
    if (d->type == DATUM_INTEGER || d->type == DATUM_WIDE)
        return datum_string(slice_of(digits, decimal_print(d, digits)));
    if (d->type == DATUM_STRING)
        return *d;
    return (struct datum){.type = DATUM_NULL};
}

int sql_value_export(sqlite3_value *v, bool is_stored, char digits[DECIMAL_TEXT_BYTES],
                     struct quoit_value *ret)
{
    struct datum d;

    if (sql_value_read(v, &d) < 0)
        return -ERR_NO_MEMORY;
    *ret = select_value(&d, is_stored, digits);
    if (d.type == DATUM_STRING && sqlite.value_type(v) == SQLITE_BLOB)
        ret->kind = QUOIT_VALUE_BYTES;
    return 0;
}
