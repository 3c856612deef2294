/* query_args: a validated copy of the caller's struct quoit_query. Pure.
 *
 * A sort key prefix is converted to a pair of bounds here, so nodes see only `from` and `to`. A
 * query for a spread key becomes a query for its first derived key, without the counter.
 */
#ifndef QUOIT_CLIENT_QUERY_ARGS_H
#define QUOIT_CLIENT_QUERY_ARGS_H

#include "client/library/scan/page_token.h"
#include "proto/api/quoit.h"
#include "proto/scan_bounds.h"
#include "proto/spread_key.h"
#include "proto/wire/wire.h"

#define QUERY_OTHER_SELECT                                                                         \
    "the page token belongs to another query: all but LIMIT must stay the same, also the "         \
    "parameters; a page token also becomes invalid when its bucket or global index is replaced"

/* What makes the pages of a query match pages. */
struct query_match {
    struct wire_question question; /* without `sought` */
    /* What binds page tokens to the select: its whole program, and a hash of what that lacks. */
    struct slice identity;
    uint32_t identity_hash;
    /* Keys, or the values to seek if the question has `entries`. Each counts as one partition.
     * None: the query reads the bucket's partitions. */
    const struct slice *points;
    uint32_t n_points;
    /* Without points: ascending ranges that contain the key of every match. NULL: any key may
     * match. */
    const struct order_span *ranges;
    size_t n_ranges;
};

struct query {
    uint32_t bucket;
    const struct query_match *match; /* borrowed; NULL: it is a scan */
    /* These two point into the query, so it must not be moved. */
    struct range range;
    struct order_span keys;     /* start and end, or the outer bounds of the match's ranges */
    struct unread_ranges spans; /* with query_has_subranges: the order keys in which its keys lie */
    bool is_empty;              /* no key, or no sort key, lies within the bounds */
    bool keys_only, has_token;
    uint32_t n_spread; /* derived keys; 0: the key is an ordinary one */
    uint64_t limit, deadline_ms;
    /* The program's token, or one of the whole query. Its query_hash is this query's. */
    struct page_token token;
    uint8_t bytes[2 * LIMIT_KEY_BYTES];
    struct order_room keys_bytes;
};

/* The number of keys or values that it names; 0: it goes across keys. */
static inline uint32_t query_n_points(const struct query *query)
{
    return query->match ? query->match->n_points : query->range.key.len > 0;
}

/* True if it goes across keys in a bucket with partitions of its own: its token then has
 * subranges. */
static inline bool query_has_subranges(const struct query *query)
{
    return bucket_is_own(query->bucket) && query_n_points(query) == 0;
}

/* With n_spread: the key that the program has named. */
static inline struct slice query_spread_key(const struct query *query)
{
    return slice_of(query->range.key.data,
                    query->range.key.len - spread_key_suffix_bytes(query->n_spread));
}

/* Why no key of the bucket can spread over n keys, in a static sentence; or NULL. */
const char *query_spread_fault(uint32_t bucket, size_t n);
/* Makes it the query of the derived key with this index. False if there is none. An ordinary query
 * has only the index 0. */
bool query_aim(struct query *query, uint32_t index);

/* 0, -ERR_NO_MEMORY, -ERR_KEY_TOO_LARGE or -ERR_BAD_REQUEST. On failure *ret_why is a static
 * sentence. query_deinit accepts a query that has failed. */
int query_init(struct query *query, const struct quoit_query *theirs, uint32_t bucket,
               const char **ret_why);
/* The same for a select, whose `theirs` has a key only as the scope of a lookup.
 * `match` may be NULL. */
int query_init_match(struct query *query, const struct quoit_query *theirs, uint32_t bucket,
                     const struct query_match *match, const char **ret_why);
/* Makes it the same query of another bucket. 0, -ERR_NO_MEMORY, or -ERR_SWITCHED: it has a token
 * or a program, or does not fit that bucket, and is unchanged. */
int query_move(struct query *query, uint32_t bucket);
void query_deinit(struct query *query);

#endif
