/* scan_query: the coordinator's side of a query: turns a scan into one page of query results.
 * Private to server/core.
 *
 * Slots only *propose* matching records (../replica/query_filter.h). Proposals on which they agree
 * are accepted:
 *
 *   1. One slot is asked first, our own if we have one. Its page says how far it has read.
 *   2. The other slots that the consistency level needs read up to that point. One that has the
 *      same keys in the same versions just confirms that, without running the program or sending
 *      records. Any other sends its own proposals.
 *   3. A key that not all pages have in the same version gets a placeholder (scan_merge.h). A get
 *      fills it in, and the condition is tested again (scan_reread_keys.h). So a stale match is
 *      dropped, and a newer one is found.
 *   4. Only this coordinator evaluates expiry, and turns the records into rows or an aggregate.
 *
 * A lookup in a global index also runs a program, but finds its keys differently
 * (scan_global_index.h).
 */
#ifndef QUOIT_CORE_SCAN_QUERY_H
#define QUOIT_CORE_SCAN_QUERY_H

#include "proto/query/index_fields.h"
#include "proto/query/program.h"
#include "server/core/request/op.h"

/* It lies in op.bytes, and so do the bytes of its program. */
struct op_match {
    struct program program;
    bool gives_nothing;                      /* it has no program: a lookup that only cleans */
    uint32_t index;                          /* local: may be used. Global: its id */
    uint32_t base;                           /* of a lookup: the bucket of the records; else 0 */
    struct index_fields fields;              /* of a lookup: those of the index */
    uint32_t n_stale;                        /* of a lookup: entries that named no current record */
    struct slice program_bytes, exact_bytes; /* as in the question, for the slots */
    /* Of the round op.round, once `first` has a blob. */
    uint8_t round;
    struct scan_answer first;
    struct wire_sieved sieved;
    struct wire_tally first_tally; /* of a lookup: of the records that its gets have found */
    struct wire_tally tally;       /* of the rounds that are merged */
    uint8_t path_bytes[LIMIT_PATH_BYTES], cursor[STORE_CURSOR_BYTES_MAX];
};

/* True if the slots run the program: it is a match page, and no lookup. */
static inline bool op_sieves(const struct op *op)
{
    return op->scan.match && !op->scan.match->base;
}

/* True if the client gets rows or a fold, and not the records as they are. */
static inline bool scan_query_shapes(const struct op_match *m)
{
    return !m->gives_nothing && m->program.n_items > 0;
}

/* What is wrong with the program, in a sentence, or NULL. */
const char *scan_query_wrong(const struct wire_question *question);
/* Sets up op.scan.match, and copies the program to *at. The request has passed scan_query_wrong. */
void scan_query_take(struct op *op, const struct wire_scan_request *scan, uint8_t **at);
/* Call before slots are asked: a new round has no first page. */
void scan_query_review(struct worker *w, struct op *op);
/* Adds the filter to a request for a slot's page. NULL: no memory. It lasts until the next step. */
const struct wire_sieve *scan_query_filter(struct worker *w, const struct op *op);
/* 0, or why a slot's reply does not count. */
int scan_query_refusal(const struct op *op, const struct wire_scan_reply *reply);
/* Call when the slot's reply has been kept in op.scans. */
void scan_query_recv(struct worker *w, struct op *op, uint32_t slot,
                     const struct wire_sieved *sieved);
/* Call for each merged page. */
void scan_query_count(const struct worker *w, struct op *op, struct slice cursor, size_t n_records);

/* True if a record that a get has found belongs into the page. */
bool scan_query_takes(const struct op *op, const struct key *key, struct slice value);
/* Replies with what the program makes of the records. It may change them, and the page. */
void scan_query_reply(struct worker *w, struct op *op, struct wire_record *records, size_t n,
                      struct slice cursor, struct effects *out);

#endif
