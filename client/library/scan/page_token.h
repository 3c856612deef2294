/* page_token: encodes the position of a query as text, so that any process can continue it. Pure.
 *
 * A page token is unpadded base64url of these bytes. Numbers are big-endian:
 *
 *     1  format, PAGE_TOKEN_FORMAT; so the text begins with 'A', and never looks like an option
 *     4  hash of the bucket and the range
 *     4  hash of the cluster's id; 0: not known
 *     2  n_partitions; 1: the query of a key; 0: not known, no spans, and everything is left
 *     for each span:
 *        2  first partition        2  last partition
 *        2  length of the position; if it is not 0:  2  length of its key, then its bytes
 *     4  checksum of all bytes before
 *
 * A query across keys in a bucket with its own partitions uses format PAGE_TOKEN_SUBRANGES. It
 * refers to no partition, so it survives changes to the partition map. After the two hashes it has:
 *
 *     2  number of finished subranges
 *     for each remaining subrange:
 *        2  length of its low bound, then its bytes; the same for its high bound
 *        its position, as above
 *     4  checksum of all bytes before
 *
 * A page token is untrusted input. The checksum detects corruption, not forgery: a forged token
 * that passes the checks is just another position among the records that its query may read anyway.
 */
#ifndef QUOIT_CLIENT_PAGE_TOKEN_H
#define QUOIT_CLIENT_PAGE_TOKEN_H

#include "client/library/scan/unread_key_ranges.h"
#include "proto/scan_bounds.h"

#define PAGE_TOKEN_FORMAT 1u
#define PAGE_TOKEN_SUBRANGES 2u
#define PAGE_TOKEN_LISTING 3u /* of an ordered index: client/select/listing.c */
#define PAGE_TOKEN_DAMAGED "the page token is damaged"
/* Length of the longest text: each subrange has the longest bounds and position. */
#define PAGE_TOKEN_TEXT_MAX                                                                        \
    ((15 + (size_t)UNREAD_RANGES_MAX * (8 + 2 * LIMIT_KEY_BYTES + LIMIT_CURSOR_BYTES)) * 4 / 3 + 1)

struct page_token {
    uint32_t query_hash, cluster_hash;
    uint32_t n_partitions;
    struct spans spans; /* at least one, unless n_partitions is 0 */
    /* With subranges, it has format PAGE_TOKEN_SUBRANGES, and n_partitions is 0. */
    struct unread_ranges subranges;
    uint16_t n_done;
};

void page_token_deinit(struct page_token *token);

/* The hash that binds a token to its query. keys: start and end. */
uint32_t page_token_hash_query(uint32_t bucket, const struct range *range, struct order_span keys);

/* Replaces the content of `out` by the text and its NUL. 0 or -ERR_NO_MEMORY. */
int page_token_write(const struct page_token *token, struct buf *out);
/* Its last step: appends the checksum to a token's bytes, and makes their text. */
int page_token_seal(struct buf *bytes, struct buf *out);
/* The reverse, into an empty `out`. 0, -ERR_BAD_REQUEST or -ERR_NO_MEMORY. */
int page_token_unseal(struct slice text, struct buf *out);
/* 0, and the caller owns *ret; -ERR_BAD_REQUEST: damaged; -ERR_FORMAT: of a later version;
 * -ERR_NO_MEMORY. */
int page_token_read(const char *text, struct page_token *ret);

#endif
