/* query_filter: applies a query's WHERE condition on a replica, so that only matching records are
 * sent to the coordinator. Private to server/core.
 *
 * The replica only *proposes* records. The coordinator compares the proposals of several replicas,
 * and decides (../request/scan_query.h). Records that the user may not read are removed first, so
 * they are neither tested nor counted. Expired records are proposed too, because only the
 * coordinator's clock decides expiry.
 *
 * In a strong bucket the replica also proposes every record that may not be final: transaction
 * locks (intents), and records newer than the settled watermark. Otherwise a write that never
 * commits could hide the committed match here, while another replica lags. If such a record does
 * not match, it is sent as a deletion with its version.
 *
 * An index would hide the records that a query warns about. So the replica also reads a few
 * *witnesses*: records of other types, and times of another spelling near the ends of the range.
 * They are tested and counted like all others, and cannot match.
 *
 * A record up to this replica's own quorum watermark is final too: a majority has held it
 * (../upkeep/feed_timeline.h). Another replica's watermark says nothing about our records.
 */
#ifndef QUOIT_CORE_QUERY_FILTER_H
#define QUOIT_CORE_QUERY_FILTER_H

#include "proto/order_span.h"
#include "proto/query/index_value.h"
#include "proto/query/program.h"
#include "server/core/replica/replica.h"

/* The ranges of entries by which the store may skip records. */
struct query_filter_by_index {
    struct store_index_scan via;
    struct index_bound bounds[2 * STORE_RANGES_MAX];
};

struct query_filter {
    struct wire_sieve asked; /* its slices lie in `bytes` */
    struct program program;
    bool is_strong, is_brief;
    uint32_t limit, page_bytes; /* of what is proposed */
    uint64_t final;             /* an hlc: strong records up to it are committed */
    struct wire_sieved sieved;
    struct wire_tally tally;
    struct query_filter_by_index via;
    uint8_t cursor[STORE_CURSOR_BYTES_MAX + 1];
    uint8_t bytes[];
};

static inline struct query_filter *query_filter_of(const struct pending *p)
{
    return (struct query_filter *)(void *)p->sieve->data;
}

/* Adds the records that were stamped above `hlc`, and all intents. */
void query_filter_by_stamps(struct query_filter_by_index *v, uint32_t bucket, uint64_t hlc);

/* Keeps the request in a new blob, which holds a struct query_filter. 0, or the error to reply
 * with. */
int query_filter_new(const struct worker *w, const struct wire_peer *msg, struct blob **ret);
/* Sets how far the store reads, and what it may skip. Returns the most records of the page. */
uint32_t query_filter_narrow(struct query_filter *s, struct store_scan *what);
/* Keeps the proposed ones of the reply's records, which are records[], and completes the reply. */
void query_filter_run(const struct worker *w, struct query_filter *s, struct wire_record *records,
                      bool is_sifted, struct wire_scan_reply *reply);

#endif
