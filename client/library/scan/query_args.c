/* query_args: see query_args.h. */
#include "client/library/scan/query_args.h"

#include "proto/base/fnv.h"
#include "proto/results/sized.h"
#include "proto/wire/wire.h"

static int wrong(const char **ret_why, const char *why)
{
    *ret_why = why;
    return -ERR_BAD_REQUEST;
}

/* Narrows the bounds to the sort keys that begin with `prefix`. `end` has room for the prefix. */
static void narrow(struct range *range, struct slice prefix, uint8_t *end)
{
    struct slice above = scan_range_prefix_end(prefix, end);

    if (slice_compare(prefix, range->from) > 0)
        range->from = prefix;
    if (above.len > 0 && (range->to.len == 0 || slice_compare(above, range->to) < 0))
        range->to = above;
}

/* Sets `spans`, and narrows `keys` to the match's ranges. 0 or -ERR_NO_MEMORY. */
static int prune(struct query *query)
{
    const struct query_match *match = query->match;
    bool has_ranges = match && match->ranges;
    const struct order_span *ranges = has_ranges ? match->ranges : &query->keys;
    size_t n = has_ranges ? match->n_ranges : 1;
    int r;

    if (!query_has_subranges(query) || query->is_empty)
        return 0;
    r = unread_ranges_of_keys(query->bucket, query->range.prefix, ranges, n, &query->spans);
    query->is_empty = r == 0 && query->spans.n == 0;
    if (query->spans.n > 0)
        query->keys = order_span_copy((struct order_span){ranges[0].low, ranges[n - 1].high},
                                      &query->keys_bytes);
    return r;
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
    bool has_points = query->match && query->match->n_points > 0;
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
    range.reverse &= !has_points; /* the requests name their keys */
    r = scan_range_check_in(query->bucket, &range);
    if (r < 0)
        return r;
    range.reverse = asked->reverse;
    query->range = scan_range_copy(&range, query->bytes);
    query->keys = order_span_copy(keys, &query->keys_bytes);
    query->is_empty =
        order_span_is_empty((struct order_span){range.from, range.to}) || order_span_is_empty(keys);
    return 0;
}

const char *query_spread_fault(uint32_t bucket, size_t n)
{
    if (n < SPREAD_KEYS_MIN || n > SPREAD_KEYS_MAX)
        return "a key spreads over 2 to 100 keys, since the sum of a counter is one transaction";
    if (bucket_scheme(bucket) == SCHEME_RANGE)
        return "a key cannot spread in a range bucket, where its derived keys would be neighbours "
               "in one partition: keep it in a bucket that was created without --by range";
    return NULL;
}

/* Turns *asked into the query of the first derived key, which is written to `key`. */
static int read_spread(struct query *query, struct quoit_query *asked, uint8_t *key,
                       const char **ret_why)
{
    const char *why = query_spread_fault(query->bucket, asked->spread);
    uint32_t n = (uint32_t)asked->spread;

    if (why || asked->key_len == 0)
        return wrong(ret_why, why ? why : "only the query of one key can spread: give the key");
    *ret_why = err_text(-ERR_KEY_TOO_LARGE);
    if (asked->key_len > LIMIT_KEY_BYTES - spread_key_suffix_bytes(n))
        return -ERR_KEY_TOO_LARGE;
    query->n_spread = n;
    asked->key_len = spread_key_derive(slice_of(asked->key, asked->key_len), 0, n, key).len;
    asked->key = key;
    if (asked->from_len == 0) {
        asked->from = "\0"; /* the lowest sort key */
        asked->from_len = 1;
    }
    return 0;
}

bool query_aim(struct query *query, uint32_t index)
{
    if (index >= query->n_spread)
        return index == 0;
    /* The key is the first part of the range that was copied. */
    spread_key_suffix(index, query->n_spread, query->bytes + query_spread_key(query).len);
    return true;
}

/* The position of a key that spreads is a record, whose sort key must fit each derived key. */
static bool has_spread_position(const struct query *query)
{
    const struct position *at = &query->token.spans.list[0].position;

    return at->len == 0 || at->key_len == query->range.key.len;
}

static int read_token(struct query *query, const char *text, const char **ret_why)
{
    uint32_t hash = query->token.query_hash, n_points = query_n_points(query);
    int r = page_token_read(text, &query->token);

    if (r == -ERR_BAD_REQUEST)
        return wrong(ret_why, PAGE_TOKEN_DAMAGED);
    if (r == -ERR_FORMAT)
        return wrong(ret_why, "the page token was created by a newer version of quoit");
    if (r < 0)
        return r;
    query->has_token =
        query->token.query_hash == hash &&
        (query->token.subranges.n > 0) == query_has_subranges(query) &&
        (n_points ? query->token.n_partitions == n_points : query->token.n_partitions != 1);
    if (query->has_token && (!query->n_spread || has_spread_position(query)))
        return 0;
    return wrong(ret_why, query->match ? QUERY_OTHER_SELECT
                                       : "the page token belongs to another query: bucket, key, "
                                         "prefix, bounds and direction must stay the same");
}

static int begin_token(struct query *query)
{
    return unread_ranges_cut(&query->spans, NULL, false, &query->token.subranges);
}

/* The points follow from the program. A local index changes no position, so it does not count. */
static uint32_t hash_match(uint32_t hash, const struct query_match *match)
{
    return fnv_hash(hash ^ match->question.entries ^ match->identity_hash, match->identity);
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
    uint8_t derived[LIMIT_KEY_BYTES];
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
    r = asked.spread ? read_spread(query, &asked, derived, ret_why) : 0;
    if (r < 0)
        return r;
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
    r = prune(query); /* after the hash, which must stay that of released page tokens */
    if (r < 0)
        return r;
    return asked.page ? read_token(query, asked.page, ret_why) : begin_token(query);
}

int query_move(struct query *query, uint32_t bucket)
{
    if (query->has_token || query->match || scan_range_check_in(bucket, &query->range) < 0 ||
        (query->n_spread && query_spread_fault(bucket, query->n_spread)))
        return -ERR_SWITCHED;
    query->bucket = bucket;
    query_deinit(query);
    query->token = (struct page_token){
        .query_hash = page_token_hash_query(query->bucket, &query->range, query->keys)};
    return prune(query) < 0 ? -ERR_NO_MEMORY : begin_token(query);
}

void query_deinit(struct query *query)
{
    unread_ranges_deinit(&query->spans);
    page_token_deinit(&query->token);
}
