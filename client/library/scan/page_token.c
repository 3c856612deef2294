/* page_token: see page_token.h. */
#include "client/library/scan/page_token.h"

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "proto/base/fnv.h"
#include "proto/tls/base64.h"

#define HEAD_BYTES 11u
#define SPAN_BYTES 8u /* of a span or a subrange, without the bytes of its position and bounds */
#define CHECKSUM_BYTES 4u

static uint32_t hash_number(uint32_t hash, size_t number)
{
    uint8_t bytes[] = {(uint8_t)(number >> 24), (uint8_t)(number >> 16), (uint8_t)(number >> 8),
                       (uint8_t)number};

    return fnv_hash(hash, slice_of(bytes, sizeof(bytes)));
}

static uint32_t hash_part(uint32_t hash, struct slice part)
{
    return fnv_hash(hash_number(hash, part.len), part);
}

/* Start and end count only if they are set, because released tokens have a hash without them. */
uint32_t page_token_hash_query(uint32_t bucket, const struct range *range, struct order_span keys)
{
    const struct slice parts[] = {range->key, range->prefix, range->from, range->to};
    uint32_t hash = hash_number(FNV_BASIS, bucket);

    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        hash = hash_part(hash, parts[i]);
    if (!order_span_is_all(keys))
        hash = hash_part(hash_part(hash, keys.low), keys.high);
    return hash_number(hash, range->reverse);
}

void page_token_deinit(struct page_token *token)
{
    spans_deinit(&token->spans);
    unread_ranges_deinit(&token->subranges);
}

/* ---- writing ------------------------------------------------------------------------------- */

/* The room has been reserved. */
static void put_number(struct buf *b, uint32_t number, unsigned n_bytes)
{
    bytes_put_be(b->data + b->len, number, n_bytes);
    b->len += n_bytes;
}

static void put_bound(struct buf *b, struct slice bound)
{
    put_number(b, (uint32_t)bound.len, 2);
    buf_append_slice(b, bound);
}

static void put_position(struct buf *b, struct slice bytes, uint16_t key_len)
{
    put_number(b, (uint32_t)bytes.len, 2);
    if (bytes.len > 0)
        put_number(b, key_len, 2);
    buf_append_slice(b, bytes);
}

static int pack(const struct page_token *token, struct buf *b)
{
    const struct unread_range *subranges = token->subranges.list;
    size_t size = HEAD_BYTES + CHECKSUM_BYTES;

    for (size_t i = 0; i < token->spans.n; i++)
        size += SPAN_BYTES + token->spans.list[i].position.len;
    for (size_t i = 0; i < token->subranges.n; i++)
        size += SPAN_BYTES + subranges[i].span.low.len + subranges[i].span.high.len +
                subranges[i].at.len;
    if (buf_reserve(b, size) < 0)
        return -ERR_NO_MEMORY;
    put_number(b, token->subranges.n ? PAGE_TOKEN_SUBRANGES : PAGE_TOKEN_FORMAT, 1);
    put_number(b, token->query_hash, 4);
    put_number(b, token->cluster_hash, 4);
    put_number(b, token->subranges.n ? token->n_done : token->n_partitions, 2);
    for (size_t i = 0; i < token->spans.n; i++) {
        const struct span *span = &token->spans.list[i];

        put_number(b, span->first, 2);
        put_number(b, span->last, 2);
        put_position(b, slice_of(span->position.bytes, span->position.len), span->position.key_len);
    }
    for (size_t i = 0; i < token->subranges.n; i++) {
        put_bound(b, subranges[i].span.low);
        put_bound(b, subranges[i].span.high);
        put_position(b, subranges[i].at, subranges[i].key_len);
    }
    return 0;
}

int page_token_seal(struct buf *bytes, struct buf *out)
{
    if (buf_reserve(bytes, CHECKSUM_BYTES) < 0)
        return -ERR_NO_MEMORY;
    put_number(bytes, fnv_hash(FNV_BASIS, buf_slice(bytes)), CHECKSUM_BYTES);
    out->len = 0;
    if (buf_reserve(out, BASE64_TEXT_BYTES(bytes->len)) < 0)
        return -ERR_NO_MEMORY;
    out->len = base64_write(buf_slice(bytes), BASE64_URL, (char *)out->data) + 1;
    return 0;
}

int page_token_write(const struct page_token *token, struct buf *out)
{
    struct buf bytes = {0};
    int r = pack(token, &bytes);

    if (r == 0)
        r = page_token_seal(&bytes, out);
    buf_deinit(&bytes);
    return r;
}

/* ---- reading ------------------------------------------------------------------------------- */

int page_token_unseal(struct slice text, struct buf *out)
{
    if (buf_reserve(out, text.len) < 0)
        return -ERR_NO_MEMORY;
    if (!base64_read(text, BASE64_URL, out->data, &out->len) || out->len < CHECKSUM_BYTES)
        return -ERR_BAD_REQUEST;
    out->len -= CHECKSUM_BYTES;
    return bytes_get_be(out->data + out->len, CHECKSUM_BYTES) == fnv_hash(FNV_BASIS, buf_slice(out))
               ? 0
               : -ERR_BAD_REQUEST;
}

/* If too few bytes are left, returns UINT32_MAX, which no field of a span may have. */
static uint32_t take_number(struct slice *s, unsigned n_bytes)
{
    struct slice bytes;

    return slice_take(s, n_bytes, &bytes) ? (uint32_t)bytes_get_be(bytes.data, n_bytes)
                                          : UINT32_MAX;
}

static bool take_position(struct slice *s, struct position *ret)
{
    uint32_t len = take_number(s, 2), key_len = len ? take_number(s, 2) : 0;
    struct slice bytes;

    if (len > (key_len ? LIMIT_KEY_BYTES : LIMIT_CURSOR_BYTES) || key_len > len ||
        !slice_take(s, len, &bytes))
        return false;
    spans_position_at_cursor(ret, bytes);
    ret->key_len = (uint16_t)key_len;
    return true;
}

static int take_span(struct slice *s, struct page_token *token)
{
    const struct spans *before = &token->spans;
    uint32_t first = take_number(s, 2), last = take_number(s, 2);
    struct position position;

    if (first > last || last >= token->n_partitions ||
        (before->n > 0 && first <= before->list[before->n - 1].last) ||
        !take_position(s, &position))
        return -ERR_BAD_REQUEST;
    return spans_add(&token->spans, first, last, &position);
}

static bool take_bound(struct slice *s, struct slice *ret)
{
    uint32_t len = take_number(s, 2);

    return len <= LIMIT_KEY_BYTES && slice_take(s, len, ret);
}

static int take_subrange(struct slice *s, struct page_token *token)
{
    struct position position;
    struct order_span span;

    if (token->subranges.n == UNREAD_RANGES_MAX || !take_bound(s, &span.low) ||
        !take_bound(s, &span.high) || order_span_is_empty(span) || !take_position(s, &position))
        return -ERR_BAD_REQUEST;
    return unread_ranges_add(&token->subranges, span, &position);
}

static int unpack(struct slice s, struct page_token *token)
{
    uint32_t format;
    int r = 0;

    if (s.len < HEAD_BYTES)
        return -ERR_BAD_REQUEST;
    format = take_number(&s, 1);
    if (format == PAGE_TOKEN_LISTING) /* it is sound, and its hash of 0 fits no query */
        return 0;
    if (format != PAGE_TOKEN_FORMAT && format != PAGE_TOKEN_SUBRANGES)
        return -ERR_FORMAT;
    token->query_hash = take_number(&s, 4);
    token->cluster_hash = take_number(&s, 4);
    if (format == PAGE_TOKEN_SUBRANGES) {
        token->n_done = (uint16_t)take_number(&s, 2);
        do
            r = take_subrange(&s, token);
        while (r == 0 && s.len > 0);
        return r;
    }
    token->n_partitions = take_number(&s, 2);
    if (token->n_partitions > LIMIT_PARTITIONS_MAX || (token->n_partitions > 0 && s.len == 0))
        return -ERR_BAD_REQUEST;
    while (r == 0 && s.len > 0)
        r = take_span(&s, token);
    return r;
}

int page_token_read(const char *text, struct page_token *ret)
{
    struct page_token token = {0};
    struct buf bytes = {0};
    size_t len = strnlen(text, PAGE_TOKEN_TEXT_MAX + 1);
    int r = len > PAGE_TOKEN_TEXT_MAX ? -ERR_BAD_REQUEST
                                      : page_token_unseal(slice_of(text, len), &bytes);

    if (r == 0)
        r = unpack(buf_slice(&bytes), &token);
    buf_deinit(&bytes);
    if (r < 0) {
        page_token_deinit(&token);
        return r;
    }
    *ret = token;
    return 0;
}
