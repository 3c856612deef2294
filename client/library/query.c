/* query: see query.h. */
#include "client/library/query.h"

#include "client/library/sized.h"
#include "proto/wire.h"

static int wrong(const char **ret_why, const char *why)
{
    *ret_why = why;
    return -ERR_BAD_REQUEST;
}

/* Narrows the bounds to the sort keys that begin with `prefix`. `end` has room for the prefix. */
static void narrow(struct range *range, struct slice prefix, uint8_t *end)
{
    struct slice above = range_prefix_end(prefix, end);

    if (slice_compare(prefix, range->from) > 0)
        range->from = prefix;
    if (above.len > 0 && (range->to.len == 0 || slice_compare(above, range->to) < 0))
        range->to = above;
}

static void find_span(struct query *query)
{
    const struct range *range = &query->range;

    query->span = order_span_of(query->bucket, range->prefix, query->keys, &query->span_bytes);
    query->is_empty = order_span_is_empty((struct order_span){range->from, range->to}) ||
                      order_span_is_empty(query->keys) || order_span_is_empty(query->span);
}

static int read_range(struct query *query, const struct quoit_query *asked)
{
    struct slice prefix = slice_of(asked->prefix, asked->prefix_len);
    struct range range = {.key = slice_of(asked->key, asked->key_len),
                          .from = slice_of(asked->from, asked->from_len),
                          .to = slice_of(asked->to, asked->to_len),
                          .reverse = asked->reverse};
    struct order_span keys = {slice_of(asked->start, asked->start_len),
                              slice_of(asked->end, asked->end_len)};
    uint8_t end[LIMIT_KEY_BYTES];
    int r;

    /* each by itself, so that no sum can wrap */
    if (range.key.len > LIMIT_KEY_BYTES || prefix.len > LIMIT_KEY_BYTES - range.key.len ||
        range.from.len > LIMIT_KEY_BYTES || range.to.len > LIMIT_KEY_BYTES ||
        keys.low.len > LIMIT_KEY_BYTES || keys.high.len > LIMIT_KEY_BYTES)
        return -ERR_KEY_TOO_LARGE;
    if (range.key.len > 0)
        narrow(&range, prefix, end);
    else
        range.prefix = prefix;
    r = range_check_in(query->bucket, &range);
    if (r < 0)
        return r;
    query->range = range_copy(&range, query->bytes);
    query->keys = order_span_copy(keys, &query->keys_bytes);
    find_span(query);
    return 0;
}

static int read_token(struct query *query, const char *text, const char **ret_why)
{
    uint32_t hash = query->token.query_hash;
    int r = page_token_read(text, &query->token);

    if (r == -ERR_BAD_REQUEST)
        return wrong(ret_why, "the page token is damaged");
    if (r == -ERR_FORMAT)
        return wrong(ret_why, "the page token was made by a newer version of quoit");
    if (r < 0)
        return r;
    if (query->token.query_hash != hash || (query->token.pieces.n > 0) != query_has_pieces(query) ||
        (query->token.n_partitions == 1) != (query->range.key.len > 0))
        return wrong(ret_why, "the page token belongs to another query: bucket, key, prefix, "
                              "bounds and direction must stay the same");
    query->has_token = true;
    return 0;
}

static int begin_token(struct query *query)
{
    return query_has_pieces(query) ? pieces_add(&query->token.pieces, query->span, NULL) : 0;
}

int query_init(struct query *query, const struct quoit_query *theirs, uint32_t bucket,
               const char **ret_why)
{
    struct quoit_query asked;
    int r;

    *query = (struct query){.bucket = bucket ? bucket_plain_id(bucket) : BUCKET_DEFAULT};
    if (!theirs || !sized_valid(theirs))
        return wrong(ret_why, WIRE_MALFORMED "the size of struct quoit_query was not set");
    if (!sized_read(&asked, sizeof(asked), theirs))
        return wrong(ret_why, WIRE_MALFORMED
                     "query: a field is set that this version of libquoit does not know");
    if (asked.key_len > 0 && (asked.start_len > 0 || asked.end_len > 0))
        return wrong(ret_why, WIRE_MALFORMED "query: start and end bound keys, so they do not go "
                                             "with a key; its sort keys have from and to");
    r = read_range(query, &asked);
    if (r == -ERR_BAD_REQUEST)
        return wrong(ret_why, WIRE_MALFORMED "query: reverse needs a key, or a range bucket: the "
                                             "keys of other buckets have no order");
    *ret_why = err_text(r < 0 ? r : -ERR_NO_MEMORY);
    if (r < 0)
        return r;
    query->keys_only = asked.keys_only;
    query->limit = asked.limit;
    query->deadline_ms = asked.deadline_ms;
    query->token.query_hash = page_token_hash_query(query->bucket, &query->range, query->keys);
    if (asked.page)
        return read_token(query, asked.page, ret_why);
    return begin_token(query);
}

int query_move(struct query *query, uint32_t bucket)
{
    if (query->has_token || range_check_in(bucket, &query->range) < 0)
        return -ERR_SWITCHED;
    query->bucket = bucket;
    find_span(query);
    page_token_deinit(&query->token);
    query->token = (struct page_token){
        .query_hash = page_token_hash_query(query->bucket, &query->range, query->keys)};
    return begin_token(query);
}

void query_deinit(struct query *query)
{
    page_token_deinit(&query->token);
}
