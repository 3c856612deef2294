/* scan_cursor: see scan_cursor.h. */
#include "proto/scan_cursor.h"

#include "proto/base/bytes.h"

#define BUCKET_AT 8u
#define LENGTH_AT 12u
#define HEAD_BYTES 14u

/* equal by value, which is the point: NOLINTNEXTLINE(misc-redundant-expression) */
_Static_assert(HEAD_BYTES + LIMIT_KEY_BYTES == LIMIT_OPEN_CURSOR_BYTES, "any key fits a cursor");

struct slice cursor_write(const struct cursor *cursor, uint8_t *out)
{
    const struct key *key = &cursor->key;

    if (cursor->kind == CURSOR_NONE)
        return slice_of(out, 0);
    bytes_put_be(out, cursor->kind, BUCKET_AT);
    bytes_put_be(out + BUCKET_AT, key->bucket, LENGTH_AT - BUCKET_AT);
    bytes_put_be(out + LENGTH_AT, key->partition.len, HEAD_BYTES - LENGTH_AT);
    slice_put(slice_put(out + HEAD_BYTES, key->partition), key->sort);
    return slice_of(out, HEAD_BYTES + key->partition.len + key->sort.len);
}

static bool is_bound(const struct key *key)
{
    return key->sort.len == 0 && (bucket_scheme(key->bucket) != SCHEME_RANGE ||
                                  !memchr(key->partition.data, 0, key->partition.len));
}

bool cursor_read(struct slice bytes, struct cursor *ret)
{
    struct slice head;
    struct key key;
    uint64_t kind;

    if (!slice_take(&bytes, HEAD_BYTES, &head) ||
        !slice_take(&bytes, bytes_get_be(head.data + LENGTH_AT, HEAD_BYTES - LENGTH_AT),
                    &key.partition))
        return false;
    kind = bytes_get_be(head.data, BUCKET_AT);
    key.bucket = (uint32_t)bytes_get_be(head.data + BUCKET_AT, LENGTH_AT - BUCKET_AT);
    key.sort = bytes;
    if (!bucket_is_own(key.bucket) || key_check(&key) < 0 ||
        (kind == CURSOR_RECORD ? order_key_fault(&key) != NULL
                               : kind != CURSOR_BOUND || !is_bound(&key)))
        return false;
    *ret = (struct cursor){(enum cursor_kind)kind, key};
    return true;
}
