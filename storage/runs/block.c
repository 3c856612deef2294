/* block: see block.h.
 *
 * Each head is a difference to the block's base, not to the entry before it. That costs a byte or
 * two, and allows a binary search and walks in reverse.
 */
#include "storage/runs/block.h"

#include <assert.h>

#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "storage/scan_span.h"

#define CRC_BYTES 4u
#define FIXED_BYTES 14u
#define ENDS_BYTES 4u
#define WORD_BYTES 8u
#define TAG_BYTES 4u
#define TAG_KEY_SHIFT 3u
#define TAG_SHARED_SHIFT 12u
#define TAG_CODEC_SHIFT 21u
#define TAG_KIND_MASK 7u
#define TAG_LENGTH_MASK 511u
#define HEAD_BYTES_MAX (TAG_BYTES + (BLOCK_KEY_BYTES_MAX + RECORD_HEADER_BYTES_MAX) * 9 / 8 + 2)
/* A block ends only if at most this part of its pages stays unused. */
#define UNUSED_PART 8u

_Static_assert(BLOCK_RECORD + (RECORD_HEADER_BYTES_MAX - RECORD_HEADER_BYTES) / WORD_BYTES <=
                   TAG_KIND_MASK,
               "the kind tells the length of the header");

static size_t common_bytes(struct slice a, struct slice b)
{
    size_t n = 0, most = a.len < b.len ? a.len : b.len;

    while (n + WORD_BYTES <= most && memcmp(a.data + n, b.data + n, WORD_BYTES) == 0)
        n += WORD_BYTES;
    while (n < most && a.data[n] == b.data[n])
        n++;
    return n;
}

struct slice block_separator(struct slice last, struct slice next)
{
    return slice_of(next.data, common_bytes(last, next) + 1);
}

static uint32_t checksum(uint64_t run_id, struct slice high, const uint8_t *block, size_t len)
{
    uint8_t id[8];
    uint32_t crc;

    bytes_put_le(id, run_id, sizeof(id));
    crc = record_crc(record_crc(~0u, id, sizeof(id)), high.data, high.len);
    return ~record_crc(crc, block + CRC_BYTES, len - CRC_BYTES);
}

/* ---- writing ------------------------------------------------------------------------------- */

/* Writes the bytes from `at` on. It may write one byte beyond the end that it returns. */
static uint8_t *put_difference(uint8_t *out, struct slice bytes, struct slice base, size_t at)
{
    while (at < bytes.len) {
        uint8_t *mask = out++;
        unsigned bits = 0;

        for (unsigned i = 0; i < WORD_BYTES && at < bytes.len; i++, at++) {
            unsigned differs = bytes.data[at] != (at < base.len ? base.data[at] : 0);

            *out = bytes.data[at];
            out += differs;
            bits |= differs << i;
        }
        *mask = (uint8_t)bits;
    }
    return out;
}

static size_t put_head(uint8_t out[HEAD_BYTES_MAX], const struct block_entry *e, struct slice base,
                       struct slice base_header)
{
    size_t shared = common_bytes(e->key, base), kind = e->kind;
    uint8_t *end = put_difference(out + TAG_BYTES, e->key, base, shared);

    if (e->kind == BLOCK_RECORD) {
        kind += (e->header.len - RECORD_HEADER_BYTES) / WORD_BYTES;
        end = put_difference(end, e->header, base_header, 0);
    }
    bytes_put_le(out,
                 kind | e->key.len << TAG_KEY_SHIFT | shared << TAG_SHARED_SHIFT |
                     (size_t)e->codec << TAG_CODEC_SHIFT,
                 TAG_BYTES);
    return (size_t)(end - out);
}

void block_begin(struct block_builder *b, struct slice low)
{
    block_bound_set(&b->low, low);
    b->n = b->base_key.len = b->base_header_len = b->heads_len = b->values_len = 0;
}

size_t block_bytes(const struct block_builder *b)
{
    return FIXED_BYTES + b->low.len + b->base_key.len + b->base_header_len + b->n * ENDS_BYTES +
           b->heads_len + b->values_len;
}

static bool takes(const struct block_builder *b, size_t more)
{
    size_t used = block_bytes(b) + b->page_overhead;
    size_t pages = (used + b->page_bytes - 1) / b->page_bytes * b->page_bytes;

    return b->n == 0 || (used + more <= BLOCK_BYTES_MAX &&
                         (used + more <= pages || pages - used > pages / UNUSED_PART));
}

size_t block_add(struct block_builder *b, const struct block_entry *e)
{
    bool sets_base = e->kind == BLOCK_RECORD && b->base_header_len == 0;
    uint8_t head[HEAD_BYTES_MAX];
    size_t len;

    assert(e->key.len <= BLOCK_KEY_BYTES_MAX && e->value.len <= BLOCK_VALUE_BYTES_MAX);
    if (b->n == 0)
        block_bound_set(&b->base_key, e->key);
    len = put_head(head, e, block_bound_slice(&b->base_key),
                   sets_base ? e->header : slice_of(b->base_header, b->base_header_len));
    if (!takes(b, ENDS_BYTES + len + e->value.len + (sets_base ? e->header.len : 0)))
        return 0;
    if (sets_base) {
        slice_put(b->base_header, e->header);
        b->base_header_len = e->header.len;
    }
    memcpy(b->heads + b->heads_len, head, len);
    slice_put(b->values + b->values_len, e->value);
    b->heads_len += len;
    b->values_len += e->value.len;
    bytes_put_le(b->ends + b->n++ * ENDS_BYTES, b->heads_len | b->values_len << 16, ENDS_BYTES);
    block_bound_set(&b->last, e->key);
    return ENDS_BYTES + len + e->value.len;
}

void block_finish(const struct block_builder *b, uint64_t run_id, struct slice high, uint8_t *out)
{
    size_t values_at = block_bytes(b) - b->values_len;
    const size_t numbers[] = {b->n, values_at, b->low.len, b->base_key.len, b->base_header_len};
    uint8_t *at = out + CRC_BYTES;

    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++, at += 2)
        bytes_put_le(at, numbers[i], 2);
    at = slice_put(at, block_bound_slice(&b->low));
    at = slice_put(at, block_bound_slice(&b->base_key));
    at = slice_put(at, slice_of(b->base_header, b->base_header_len));
    at = slice_put(at, slice_of(b->ends, b->n * ENDS_BYTES));
    at = slice_put(at, slice_of(b->heads, b->heads_len));
    slice_put(at, slice_of(b->values, b->values_len));
    bytes_put_le(out, checksum(run_id, high, out, values_at), CRC_BYTES);
}

/* ---- reading ------------------------------------------------------------------------------- */

static size_t number_at(const uint8_t *bytes, size_t i)
{
    return (size_t)bytes_get_le(bytes + 2 * i, 2);
}

bool block_open(struct slice bytes, uint64_t run_id, struct slice high, struct block *ret)
{
    const uint8_t *numbers = bytes.data + CRC_BYTES;
    size_t values_at = bytes.len >= FIXED_BYTES ? number_at(numbers, 1) : 0;
    struct slice ends;
    struct block b;

    if (values_at < FIXED_BYTES || values_at > bytes.len || high.len > BLOCK_KEY_BYTES_MAX + 1 ||
        bytes_get_le(bytes.data, CRC_BYTES) != checksum(run_id, high, bytes.data, values_at))
        return false;
    b = (struct block){.high = high,
                       .heads = slice_of(bytes.data + FIXED_BYTES, values_at - FIXED_BYTES),
                       .values = slice_from(bytes, values_at),
                       .n = number_at(numbers, 0)};
    if (b.n == 0 || !slice_take(&b.heads, number_at(numbers, 2), &b.low) ||
        !slice_take(&b.heads, number_at(numbers, 3), &b.base_key) ||
        !slice_take(&b.heads, number_at(numbers, 4), &b.base_header) ||
        !slice_take(&b.heads, b.n * ENDS_BYTES, &ends))
        return false;
    b.ends = ends.data;
    *ret = b;
    return true;
}

/* Rebuilds `len` bytes in out, of which the first `at` are those of the base. */
static bool take_difference(struct slice *in, struct slice base, size_t at, size_t len,
                            uint8_t *out)
{
    const uint8_t *from = in->data, *end = from + in->len;
    size_t n_base = base.len < len ? base.len : len;

    slice_put(out, slice_of(base.data, n_base));
    if (n_base < len)
        memset(out + n_base, 0, len - n_base);
    for (; at < len; at += WORD_BYTES) {
        if (from == end)
            return false;
        for (unsigned bits = *from++; bits != 0; bits &= bits - 1) {
            size_t i = at + (size_t)__builtin_ctz(bits);

            if (from == end || i >= len)
                return false;
            out[i] = *from++;
        }
    }
    *in = slice_of(from, (size_t)(end - from));
    return true;
}

/* The head (0) or the value (1) of entry i. */
static bool find_part(const struct block *b, size_t i, size_t which, struct slice *ret)
{
    struct slice all = which == 0 ? b->heads : b->values;
    size_t begin = i > 0 ? number_at(b->ends, 2 * (i - 1) + which) : 0;
    size_t end = number_at(b->ends, 2 * i + which);

    if (begin > end || end > all.len)
        return false;
    *ret = slice_of(all.data + begin, end - begin);
    return true;
}

/* Takes tag and key from the front of a head. */
static bool take_key(const struct block *b, struct slice *head, uint8_t *out, uint32_t *ret_tag,
                     struct slice *ret)
{
    uint32_t tag = head->len >= TAG_BYTES ? (uint32_t)bytes_get_le(head->data, TAG_BYTES) : 0;

    *ret_tag = tag;
    *ret = slice_of(out, tag >> TAG_KEY_SHIFT & TAG_LENGTH_MASK);
    if (ret->len == 0 || ret->len > BLOCK_KEY_BYTES_MAX)
        return false;
    *head = slice_from(*head, TAG_BYTES);
    return take_difference(head, b->base_key, tag >> TAG_SHARED_SHIFT & TAG_LENGTH_MASK, ret->len,
                           out);
}

bool block_read(const struct block *b, size_t i, struct block_scratch *scratch,
                struct block_entry *ret)
{
    struct slice head;
    uint32_t tag, kind;

    if (!find_part(b, i, 0, &head) || !find_part(b, i, 1, &ret->value) ||
        ret->value.len > BLOCK_VALUE_BYTES_MAX)
        return false;
    ret->bytes = (uint32_t)(ENDS_BYTES + head.len + ret->value.len);
    if (!take_key(b, &head, scratch->key, &tag, &ret->key))
        return false;
    kind = tag & TAG_KIND_MASK;
    ret->kind = kind < BLOCK_RECORD ? (enum block_kind)kind : BLOCK_RECORD;
    ret->codec = tag >> TAG_CODEC_SHIFT;
    ret->header = slice_of(scratch->header, 0);
    if (kind < BLOCK_RECORD)
        return true;
    ret->header.len = RECORD_HEADER_BYTES + (kind - BLOCK_RECORD) * WORD_BYTES;
    return take_difference(&head, b->base_header, 0, ret->header.len, scratch->header);
}

/* True if the head's key is below `key`, which has its first n_common bytes in common with the
 * base. It decodes only as far as the first byte that differs. */
static bool is_below(const struct block *b, struct slice head, struct slice key, size_t n_common)
{
    const uint8_t *from = head.data + TAG_BYTES, *end = head.data + head.len;
    uint32_t tag = (uint32_t)bytes_get_le(head.data, TAG_BYTES);
    size_t len = tag >> TAG_KEY_SHIFT & TAG_LENGTH_MASK;
    size_t shared = tag >> TAG_SHARED_SHIFT & TAG_LENGTH_MASK, most = min_u64(len, key.len);
    unsigned bits = 0;

    if (shared > n_common)
        return scan_key_compare(b->base_key, key) < 0;
    for (size_t at = shared; at < most; at++, bits >>= 1) {
        uint8_t byte = at < b->base_key.len ? b->base_key.data[at] : 0;

        if ((at - shared) % WORD_BYTES == 0 && from < end)
            bits = *from++;
        if (bits & 1 && from < end)
            byte = *from++;
        if (byte != key.data[at])
            return byte < key.data[at];
    }
    return len < key.len;
}

size_t block_count_below(const struct block *b, struct slice key)
{
    size_t low = 0, high = b->n, n_common = common_bytes(b->base_key, key);

    while (low < high) {
        size_t middle = (low + high) / 2;
        struct slice head;

        if (find_part(b, middle, 0, &head) && head.len >= TAG_BYTES &&
            is_below(b, head, key, n_common))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}
