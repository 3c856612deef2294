/* index_fields: see index_fields.h, and README.md for the bytes. */
#include "proto/query/index_fields.h"

#include "proto/base/c_string.h"
#include "proto/order_key.h"
#include "proto/query/json_parser.h"
#include "proto/query/siphash.h"

#define COMPOSITE 0x80u /* the first byte, which no path has */
#define HEAD_BYTES 3u
#define TENANT "_tenant"
#define ONE_FIELD "a name with such a character needs \"quotes\", and a comma separates two fields"

/* ---- packed -------------------------------------------------------------------------------- */

bool index_fields_are_composite(struct slice packed)
{
    return packed.len >= HEAD_BYTES && packed.data[0] == COMPOSITE;
}

static bool take_path(struct slice *rest, struct slice *ret)
{
    struct slice len;

    return slice_take(rest, 1, &len) && slice_take(rest, len.data[0], ret) && path_is_sound(*ret) &&
           path_root(*ret) == PATH_VALUE;
}

bool index_fields_read(struct slice packed, struct index_fields *ret)
{
    struct index_fields f = {.is_composite = true};

    if (!index_fields_are_composite(packed)) {
        *ret = (struct index_fields){.n_paths = 1, .paths = {packed}};
        return path_is_sound(packed);
    }
    if (packed.data[1] > INDEX_SCOPE_TENANT ||
        packed.data[2] > INDEX_FIELDS_MAX - (packed.data[1] != INDEX_SCOPE_NONE))
        return false;
    f.scope = (enum index_scope)packed.data[1];
    f.order = slice_from(packed, HEAD_BYTES);
    while (f.n_paths < packed.data[2]) {
        if (!take_path(&f.order, &f.paths[f.n_paths++]))
            return false;
    }
    *ret = f;
    return f.order.len > 0 ? path_is_sound(f.order) : f.n_paths + (f.scope != INDEX_SCOPE_NONE) > 1;
}

bool index_fields_have_order(struct slice packed)
{
    struct index_fields f;

    return index_fields_read(packed, &f) && f.order.len > 0;
}

/* ---- text ---------------------------------------------------------------------------------- */

static const char *parse_path(struct slice *text, struct path *ret)
{
    size_t at;
    const char *why = path_parse(*text, ret, &at);

    *text = slice_from(*text, at);
    return why;
}

static const char *append(struct path *packed, struct slice bytes)
{
    if (bytes.len > LIMIT_PATH_BYTES - (size_t)packed->len)
        return "the fields of an index are too long together";
    slice_put(packed->bytes + packed->len, bytes);
    packed->len += (uint16_t)bytes.len;
    return NULL;
}

static const char *add_field(struct path *packed, struct slice typed, struct slice path)
{
    enum index_scope scope = path_root(path) == PATH_KEY             ? INDEX_SCOPE_KEY
                             : slice_equal(typed, slice_str(TENANT)) ? INDEX_SCOPE_TENANT
                                                                     : INDEX_SCOPE_NONE;
    uint8_t len = (uint8_t)path.len;
    const char *why;

    if (packed->bytes[2] + (packed->bytes[1] != INDEX_SCOPE_NONE) == (int)INDEX_FIELDS_MAX)
        return "an index has at most four fields besides its order";
    if (path_root(path) == PATH_SORT)
        return "_sort can only be the order of an index";
    if (scope && packed->bytes[1])
        return "an index has either _key or _tenant, once";
    if (scope) {
        packed->bytes[1] = (uint8_t)scope;
        return NULL;
    }
    packed->bytes[2]++;
    why = append(packed, slice_of(&len, 1));
    return why ? why : append(packed, path);
}

static const char *parse_fields(struct slice *text, struct path *packed)
{
    const char *why;

    do {
        struct slice typed;
        struct path path;

        while (slice_take_text(text, " "))
            continue;
        typed = *text;
        why = parse_path(text, &path);
        typed.len -= text->len;
        why = why ? why : add_field(packed, typed, path_slice(&path));
    } while (!why && slice_take_text(text, ","));
    return why || text->len == 0 ? why : ONE_FIELD;
}

const char *index_fields_parse(struct slice paths, struct slice order, struct path *ret,
                               struct slice *ret_rest)
{
    struct path packed = {HEAD_BYTES, {COMPOSITE}}, path;
    const char *why;

    *ret_rest = paths;
    if (order.len == 0 && !parse_path(ret_rest, ret) && ret_rest->len == 0)
        return NULL;
    *ret_rest = paths;
    why = paths.len > 0 || order.len == 0 ? parse_fields(ret_rest, &packed) : NULL;
    if (!why && order.len > 0) {
        *ret_rest = order;
        why = parse_path(ret_rest, &path);
        if (!why)
            why = ret_rest->len > 0 ? "an index has one field for its order"
                                    : append(&packed, path_slice(&path));
    }
    *ret = packed;
    return why;
}

const char *index_fields_scope_name(const struct index_fields *f)
{
    static const char *const scopes[] = {"", "_key", TENANT};

    return scopes[f->scope];
}

const char *index_fields_print(const struct index_fields *f, char ret[PATH_TEXT_BYTES])
{
    char path[PATH_TEXT_BYTES];

    c_string_copy(ret, PATH_TEXT_BYTES, slice_str(index_fields_scope_name(f)));
    for (size_t i = 0; i < f->n_paths; i++)
        c_string_append(ret, PATH_TEXT_BYTES, "%s%s", ret[0] ? ", " : "",
                        path_print(f->paths[i], true, path));
    return ret;
}

/* ---- records ------------------------------------------------------------------------------- */

struct slice index_fields_scope(const struct index_fields *f, struct slice key)
{
    const uint8_t *end = key.len ? memchr(key.data, ORDER_PART_END, key.len) : NULL;

    if (f->scope == INDEX_SCOPE_NONE)
        return (struct slice){0};
    return f->scope == INDEX_SCOPE_TENANT && end ? slice_of(key.data, (size_t)(end + 1 - key.data))
                                                 : key;
}

struct datum index_fields_find(struct slice path, const struct key *key, struct slice value)
{
    struct datum d = {.type = DATUM_NULL};

    if (path_root(path) != PATH_VALUE)
        return datum_string(path_root(path) == PATH_KEY ? key->partition : key->sort);
    json_parser_get(value, path, &d);
    return d;
}

size_t index_fields_hash(const struct index_fields *f, const struct datum *data,
                         uint8_t ret[INDEX_HASH_BYTES])
{
    static const uint8_t key[SIPHASH_BYTES] = {COMPOSITE};
    uint8_t one[INDEX_HASH_BYTES];
    struct siphash h;

    if (!f->is_composite)
        return index_hash_of_datum(data, ret);
    siphash_init(&h, key);
    for (size_t i = 0; i < f->n_paths; i++) {
        if (index_hash_of_datum(&data[i], one) == 0)
            return 0;
        siphash_add(&h, slice_of(one, sizeof(one)));
    }
    siphash_finish(&h, ret, INDEX_HASH_BYTES);
    return INDEX_HASH_BYTES;
}
