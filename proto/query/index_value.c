/* index_value: encoded and hashed values; see index_value.h, and README.md for the bytes. */
#include "proto/query/index_value.h"

#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "proto/query/json_parser.h"
#include "proto/query/row_codec.h"
#include "proto/query/siphash.h"

/* The first byte. The first three ascend as the classes of data do. */
enum kind {
    KIND_NONE,
    KIND_BOOLEAN,
    KIND_NUMBER,
    KIND_STRING,
    KIND_STAMP
};

#define SIGN_BIT (1ull << 63)

_Static_assert(INDEX_HASH_BYTES == SIPHASH_BYTES && INDEX_ENTRY_KEY_BYTES == SIPHASH_BYTES &&
                   TOKEN_SECRET_BYTES == SIPHASH_BYTES && INDEX_HASH_BYTES <= LIMIT_SOUGHT_BYTES,
               "hashes and their keys");

static enum kind kind_of(const struct datum *d)
{
    switch (datum_class(d)) {
    case DATUM_BOOLEAN:
        return KIND_BOOLEAN;
    case DATUM_REAL:
        return KIND_NUMBER;
    case DATUM_STRING:
        return KIND_STRING;
    default:
        return KIND_NONE;
    }
}

static struct datum field_of(struct slice value, struct slice path)
{
    struct datum d = {.type = DATUM_NULL};

    if (path_root(path) == PATH_VALUE)
        json_parser_get(value, path, &d);
    return d;
}

/* ---- encoded values ---------------------------------------------------------------------- */

static size_t encode_word(enum kind kind, uint64_t word, uint8_t *ret)
{
    ret[0] = (uint8_t)kind;
    bytes_put_be(ret + 1, word, 8);
    return 9;
}

static size_t encode_number(double real, uint8_t *ret)
{
    uint64_t bits = 0;

    if (real != 0)
        memcpy(&bits, &real, sizeof(bits));
    return encode_word(KIND_NUMBER, bits & SIGN_BIT ? ~bits : bits | SIGN_BIT, ret);
}

size_t index_value_of_text(const struct datum *d, uint8_t ret[INDEX_VALUE_BYTES_MAX])
{
    struct datum_pieces pieces = datum_pieces(d);
    struct slice piece;
    size_t len = 0;

    while (len < INDEX_STRING_BYTES && datum_next_piece(&pieces, &piece)) {
        piece.len = min_u64(piece.len, INDEX_STRING_BYTES - len);
        slice_put(ret + 1 + len, piece);
        len += piece.len;
    }
    ret[0] = KIND_STRING;
    ret[1 + len] = 0;
    return strlen((const char *)ret) + 1;
}

size_t index_value_of_datum(const struct datum *d, uint8_t ret[INDEX_VALUE_BYTES_MAX])
{
    switch (kind_of(d)) {
    case KIND_BOOLEAN:
        ret[0] = KIND_BOOLEAN;
        ret[1] = d->boolean;
        return 2;
    case KIND_NUMBER:
        return encode_number(datum_double(d), ret);
    case KIND_STRING:
        return index_value_of_text(d, ret);
    default:
        return 0;
    }
}

size_t index_value_of(struct slice value, struct slice path, uint8_t ret[INDEX_VALUE_BYTES_MAX])
{
    struct datum d = field_of(value, path);

    return index_value_of_datum(&d, ret);
}

size_t index_value_of_stamp(uint64_t stamp, uint8_t ret[INDEX_VALUE_BYTES_MAX])
{
    return encode_word(KIND_STAMP, stamp, ret);
}

size_t index_value_len(struct slice bytes)
{
    size_t most = min_u64(bytes.len, INDEX_VALUE_BYTES_MAX), len;

    if (bytes.len == 0 || bytes.data[0] == KIND_NONE || bytes.data[0] > KIND_STAMP)
        return 0;
    if (bytes.data[0] == KIND_STRING)
        len = strnlen((const char *)bytes.data, most) + 1;
    else
        len = bytes.data[0] == KIND_BOOLEAN ? 2 : 9;
    return len <= most ? len : 0;
}

static void set_bound(struct index_bound *bound, struct datum d)
{
    bound->len = (uint8_t)index_value_of_datum(&d, bound->bytes);
}

void index_prefix_bounds(const struct datum *prefix, struct index_bound *ret_low,
                         struct index_bound *ret_high)
{
    set_bound(ret_low, *prefix);
    ret_high->len = INDEX_VALUE_BYTES_MAX;
    memset(ret_high->bytes, 0xff, INDEX_VALUE_BYTES_MAX);
    memcpy(ret_high->bytes, ret_low->bytes, ret_low->len - 1u);
    ret_high->bytes[INDEX_VALUE_BYTES_MAX - 1] = 0;
}

void index_class_bounds(const struct datum *d, struct index_bound *ret_low,
                        struct index_bound *ret_high)
{
    struct datum empty = datum_string(slice_str(""));

    if (d->type == DATUM_STRING) {
        index_prefix_bounds(&empty, ret_low, ret_high);
    } else if (d->type == DATUM_BOOLEAN) {
        set_bound(ret_low, datum_boolean(false));
        set_bound(ret_high, datum_boolean(true));
    } else {
        set_bound(ret_low, datum_real(-__builtin_inf()));
        set_bound(ret_high, datum_real(__builtin_inf()));
    }
}

struct slice index_value_text(struct slice value)
{
    return value.len > 1 && value.data[0] == KIND_STRING ? slice_of(value.data + 1, value.len - 2)
                                                         : (struct slice){0};
}

/* ---- hashed values ----------------------------------------------------------------------- */

size_t index_hash_of_datum(const struct datum *d, uint8_t ret[INDEX_HASH_BYTES])
{
    const uint8_t key[SIPHASH_BYTES] = {(uint8_t)kind_of(d)};
    struct datum rounded = datum_rounded(d), canonical = datum_canonical(&rounded);
    struct datum_pieces pieces = datum_pieces(d);
    uint8_t packed[ROW_HEAD_BYTES_MAX];
    struct siphash h;

    if (key[0] == KIND_NONE)
        return 0;
    siphash_init(&h, key);
    if (key[0] == KIND_STRING)
        for (struct slice piece; datum_next_piece(&pieces, &piece);)
            siphash_add(&h, piece);
    else
        siphash_add(&h, slice_of(packed, (size_t)(row_put(packed, &canonical) - packed)));
    siphash_finish(&h, ret, INDEX_HASH_BYTES);
    return INDEX_HASH_BYTES;
}

/* The length binds the scope: a user must not reach another one by a longer `hashed`. */
void index_entry_key(struct slice hashed, struct slice scope, const struct token_space *space,
                     uint8_t ret[INDEX_ENTRY_KEY_BYTES])
{
    uint8_t len[2];
    struct siphash h;

    siphash_init(&h, space->secret);
    siphash_add(&h, hashed);
    if (scope.len > 0) {
        bytes_put_be(len, scope.len, sizeof(len));
        siphash_add(&h, scope);
        siphash_add(&h, slice_of(len, sizeof(len)));
    }
    siphash_finish(&h, ret, INDEX_ENTRY_KEY_BYTES);
}
