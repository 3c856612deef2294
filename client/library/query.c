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
    uint32_t hash = query->token.query_hash, n_points = query_n_points(query);
    int r = page_token_read(text, &query->token);

    if (r == -ERR_BAD_REQUEST)
        return wrong(ret_why, "the page token is damaged");
    if (r == -ERR_FORMAT)
        return wrong(ret_why, "the page token was made by a newer version of quoit");
    if (r < 0)
        return r;
    query->has_token =
        query->token.query_hash == hash && (query->token.pieces.n > 0) == query_has_pieces(query) &&
        (n_points ? query->token.n_partitions == n_points : query->token.n_partitions != 1);
    if (query->has_token)
        return 0;
    return wrong(ret_why, query->match ? QUERY_OTHER_SELECT
                                       : "the page token belongs to another query: bucket, key, "
                                         "prefix, bounds and direction must stay the same");
}

static int begin_token(struct query *query)
{
    return query_has_pieces(query) ? pieces_add(&query->token.pieces, query->span, NULL) : 0;
}

/* The points follow from the program. A local index changes no position, so it does not count. */
static uint32_t hash_match(uint32_t hash, const struct query_match *match)
{
    return page_token_hash(hash ^ match->question.entries, match->question.program);
}

int query_init(struct query *query, const struct quoit_query *theirs, uint32_t bucket,
               const char **ret_why)
{
    return query_init_match(query, theirs, bucket, NULL, ret_why);
}

int query_init_match(struct query *query, const struct quoit_query *theirs, uint32_t bucket,
                     const struct query_match *match, const char **ret_why)
{
    struct quoit_query asked;
    int r;

    *query =
        (struct query){.bucket = bucket ? bucket_plain_id(bucket) : BUCKET_DEFAULT, .match = match};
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
    if (match)
        query->token.query_hash = hash_match(query->token.query_hash, match);
    if (asked.page)
        return read_token(query, asked.page, ret_why);
    return begin_token(query);
}

int query_move(struct query *query, uint32_t bucket)
{
    if (query->has_token || query->match || range_check_in(bucket, &query->range) < 0)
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
