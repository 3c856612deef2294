/* Part of quoit.h: iterators, counts and range deletes. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- scans and range deletes ---------------------------------------------------------------- */

/* A query names records of the options' bucket: those of one key, in the order of their sort keys,
 * or those of all keys that have a prefix and lie from `start` to `end`. What the second kind reads
 * depends on the bucket's scheme:
 *
 *     range          only those keys, and gives them in order
 *     list           the keys whose first part fits the prefix, start and end
 *     hash, shared   all keys
 *
 * Outside range buckets the order means nothing except among the records of one key. Bytes compare
 * as unsigned. The options' sort key is not used, and their timeout is that of one page.
 *
 * A scan is no snapshot. It gives each record that is there throughout exactly once, while nodes
 * restart and data moves. A record that is written or deleted meanwhile may be in it or not.
 *
 * Once a query has had an answer, it waits for up to one timeout for replicas or nodes that are
 * away, also with QUOIT_FAIL_FAST. After deadline_ms, which counts from the call that takes the
 * query, it neither asks nor waits; an iterator still gives the records that it has fetched. */
struct quoit_query {
    size_t size;     /* sizeof(struct quoit_query), set by the program */
    const void *key; /* key_len 0: all keys */
    size_t key_len;
    const void *prefix; /* with a key: of its sort keys; without: of the keys */
    size_t prefix_len;
    const void *from; /* sort keys at or above it */
    size_t from_len;
    const void *to; /* sort keys below it; to_len 0: no end */
    size_t to_len;
    bool reverse;         /* highest first; needs a key, or a range bucket */
    bool keys_only;       /* values are empty, and do not leave their nodes */
    uint64_t limit;       /* most records; 0: all */
    uint64_t deadline_ms; /* time for the whole query, after which it ends as partial; 0: none */
    const char *page;     /* go on from this token of struct quoit_progress; NULL: from the start */
    const void *start;    /* keys at or above it; not with a key */
    size_t start_len;
    const void *end; /* keys below it; end_len 0: no end; not with a key */
    size_t end_len;
    size_t spread; /* the N of a key that spreads (QUOIT_SPREAD); 0: an ordinary key */
};

/* Partitions first .. last, which a query could not read to their end. The query of one key counts
 * as the one partition 0. In a bucket with partitions of its own, those that the query reads count
 * from 0, in its direction. Neighbours count as one if the query reads them without the bucket's
 * map, as an iterator in a range bucket may with a limit of up to 4096, a prefix, start or end.
 * A partition counts once for each separate range of keys that the query reads in it. */
struct quoit_gap {
    uint32_t first, last;
    int code;         /* why: -QUOIT_ERR_x */
    const char *text; /* the same in a sentence, which names the nodes of `first` that are down */
};

/* How far a query has got. Its pointers are valid until the next call with the iterator or, if
 * there is none, until the next quoit_count or quoit_del_range. */
struct quoit_progress {
    size_t size;        /* sizeof(struct quoit_progress), set by the program */
    uint64_t n_records; /* given, counted or deleted */
    /* Partitions that the query reads (0: not known yet); those that are finished, also before its
     * token. */
    uint32_t n_partitions, n_done;
    const struct quoit_gap *gaps; /* ascending; none: nothing is missing so far */
    size_t n_gaps;
    const char *text; /* what is missing and why, or why the query was refused; else "" */
    /* Token for all that has not been given, gaps included; NULL: nothing is left. It is printable
     * ASCII, does not expire, and works in any process for the same cluster, bucket and records
     * (key, prefix, start, end, from, to, reverse), also after the bucket's partitions have
     * changed. What it leads to may be empty. It is not encrypted, and contains the keys of the
     * last record, or of a deleted one near it. */
    const char *page;
    uint64_t n_newer;    /* quoit_del_range: records that stay, as they came after its start */
    uint64_t n_failed;   /* quoit_del_range: records whose delete failed, or may have */
    const char *unheard; /* quoit_del_range: nodes whose replicas were not read: "n2, n3"; or "" */
};

struct quoit_iter;

/* Makes an iterator; copies the query and sends nothing yet. Returns 0, -QUOIT_ERR_NO_MEMORY,
 * -QUOIT_ERR_KEY_TOO_LARGE or -QUOIT_ERR_BAD_REQUEST: the size was not set, the fields do not go
 * together, or the token is damaged or belongs to another query. quoit_query_fault says which. */
QUOIT_API int quoit_iter_new(struct quoit *q, const struct quoit_query *query,
                             const struct quoit_options *options, struct quoit_iter **ret);

/* Why quoit_iter_new would refuse the query in this bucket, in a static sentence; or NULL. */
QUOIT_API const char *quoit_query_fault(const struct quoit_query *query, uint32_t bucket);

/* Gives the next record, and fetches the following pages ahead, up to a bound in bytes. Blocks, and
 * is refused inside a callback. The record's bytes are valid until the next call with this
 * iterator; other calls with the handle may come between. Returns 0, QUOIT_END, or -QUOIT_ERR_x.
 *
 * A partition that cannot be read becomes a gap, and the others are read all the same. Such a query
 * ends with the code of its first gap instead of QUOIT_END. After the end, each call returns the
 * same again. -QUOIT_ERR_UNSUPPORTED: the node runs 0.1.0. -QUOIT_ERR_BAD_REQUEST: the token turns
 * out to be of another cluster.
 *
 * Requests for pages count in quoit_pending. Reading ahead leaves half of max_requests free, and
 * holds up to 16 MiB, or max_bytes if that is less, besides the present page and the next.
 *
 * A scan across keys reads 16 partitions at a time, and up to 512 in smaller pages while they are
 * small and round trips are long. It normally fetches the bucket's map first.
 * In a range bucket, an iterator with a limit of up to 4096 needs neither the ring nor the map,
 * and takes one round trip per partition; if one of those fails, all the rest is a gap.
 *
 * Once the query has had an answer, NO_QUORUM, UNREACHABLE, SHUTTING_DOWN and NOT_READY are
 * retried for one timeout in all, so a node's restart leaves no gap, even at QUOIT_ALL.
 * Otherwise the partition becomes a gap at once. All remaining partitions become a gap after
 * UNREACHABLE that is not retried, UNKNOWN_BUCKET or UNSUPPORTED, after 16 consecutive pages
 * have timed out, or when all pages have timed out for three timeouts. A prefetched page that
 * times out while the program is not calling the library is requested again, and so is one that
 * times out or is OVERLOADED while more than 16 partitions are read at a time. */
QUOIT_API int quoit_iter_next(struct quoit_iter *it, struct quoit_record *ret);

/* Tells the expiry time of the record that was given last; 0: it never expires. */
QUOIT_API uint64_t quoit_iter_expires_ms(const struct quoit_iter *it);

/* Tells the type of the record that was given last, also with keys_only. */
QUOIT_API enum quoit_type quoit_iter_type(const struct quoit_iter *it);

/* Sends no request. Returns 0, -QUOIT_ERR_NO_MEMORY, or -QUOIT_ERR_BAD_REQUEST if the size was not
 * set. */
QUOIT_API int quoit_iter_progress(struct quoit_iter *it, struct quoit_progress *ret);

/* Stops the query at any point, without waiting, and frees the iterator. Call it before quoit_free.
 * Accepts NULL. */
QUOIT_API void quoit_iter_free(struct quoit_iter *it);

/* Called about ten times a second during a long count or delete. False stops the query, which then
 * ends with -QUOIT_ERR_CLOSED. It must not use the handle. `page` is not set yet. */
typedef bool (*quoit_progress_callback)(const struct quoit_progress *progress, void *ctx);

/* Counts the records of a query, which has no limit. Only numbers come from the nodes. Returns 0 if
 * the count is complete; otherwise -QUOIT_ERR_x, and *ret has what was counted and what is missing.
 * `tell` and `ret` may be NULL. Blocks, and is refused inside a callback. */
QUOIT_API int quoit_count(struct quoit *q, const struct quoit_query *query,
                          const struct quoit_options *options, quoit_progress_callback tell,
                          void *ctx, struct quoit_progress *ret);

struct quoit_interval;

struct quoit_reach {
    size_t size;           /* sizeof(struct quoit_reach), set by the program */
    uint32_t n_needed;     /* partitions that the query reads */
    uint32_t n_partitions; /* of the bucket, as far as the user may read them */
    bool is_ordered;       /* the query gives its records in order */
    /* The intervals that it touches, closed ones too, ascending; none on the shared ring, where a
     * query with a key reads the partition of quoit_locate. Valid until the next quoit_explain or
     * quoit_map. */
    const struct quoit_interval *const *intervals;
    size_t n_intervals;
};

/* Tells what a query would read, and reads no record. Its limit and token do not count. Blocks, and
 * is refused inside a callback. Returns 0, a failure of quoit_iter_new with its sentence in the
 * result, or one of quoit_map. Afterwards quoit_locate knows the bucket. */
QUOIT_API int quoit_explain(struct quoit *q, const struct quoit_query *query,
                            struct quoit_reach *told, const struct quoit_options *options,
                            struct quoit_result *ret);

/* Deletes the records of a query, which has no limit and no token: each key of which any replica
 * holds a value, at the options' consistency. Records written after the start stay. This is no
 * transaction: readers see the records go one by one, and a failure leaves some. Calling it again
 * is safe, and deletes what has been written since as well.
 *
 * Exceptions: where the nodes' clocks differ, a write within half a second of the start may count
 * on either side of it. A record that a wrong clock has dated in the future is deleted. A delete
 * that outlasts the nodes' --purge-age may take a later write that no quorum has.
 *
 * Returns 0 if all replicas were read and all deletes succeeded. Returns QUOIT_UNHEARD_REPLICAS if
 * all deletes succeeded but a replica was away: a record that it alone holds will come back with
 * it. Otherwise -QUOIT_ERR_x of the first failure; *ret says how far it got, but has no token.
 * `tell` and `ret` may be NULL. */
QUOIT_API int quoit_del_range(struct quoit *q, const struct quoit_query *query,
                              const struct quoit_options *options, quoit_progress_callback tell,
                              void *ctx, struct quoit_progress *ret);
