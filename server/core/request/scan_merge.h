/* scan_merge: merges the pages of several slots into one page of a scan. Private to server/core.
 *
 * Each slot sends its records in the range in order, including tombstones and expired records, and
 * says how far it has read. That may be far beyond its last record, and a page may be empty. The
 * answers of all slots are known only up to the nearest of these points, the *horizon*:
 *
 *     slot 0    a  b(deleted)     d        | looked up to f
 *     slot 1    a  b           c  |          looked up to c: the horizon
 *     page      a              c  |          and the next page begins after c
 *
 * The newest version of each key wins. Tombstones, expired records and other buckets are removed
 * after that, and only then do the limits on records and bytes apply.
 *
 * In a strong bucket a record is accepted only if all pages have it and it has not expired. Any
 * other key gets a placeholder (a *place*, of kind STATE_NONE) for the leader to fill in
 * (scan_reread_keys.h). The same applies to a catch-up in either kind of bucket, which also returns
 * deletions (feed_catch_up.h), and to a query (scan_query.h). In an index lookup every entry gets a
 * placeholder (scan_global_index.h). A catch-up's place has `intent` set if all pages had only
 * provisional records of its key (state_is_provisional).
 */
#ifndef QUOIT_CORE_SCAN_MERGE_H
#define QUOIT_CORE_SCAN_MERGE_H

#include "server/core/request/op.h"

/* Places for the leader in one page, at which the page ends. Their values are buried at once, so
 * they are well below WORKER_UNIT_GRAVES. */
#define SCAN_PLACES_MAX 32u

struct scan_merged {
    struct wire_record *records; /* the caller's, with room for the records of all pages */
    size_t n;
    uint8_t *cursor;   /* the caller's, STORE_CURSOR_BYTES_MAX */
    size_t cursor_len; /* 0: the range is done */
    uint32_t n_places; /* of the n records: those that the leader has to read */
    uint32_t n_passed; /* keys that were merged, and gave no record */
    bool is_short;     /* it is not full, and the slots have more */
    bool dead;         /* a live record lies below the floor of a slot that lacks it */
    bool unjudged;     /* a record has a moment, and this node has no time to go by */
};

/* Writes the cursor with which a client goes on after a record, and returns its length. */
size_t scan_cursor_after(const struct worker *w, const struct key *key, uint8_t *to);
/* For two cursors of forward scans of one partition. False also if one of them names no record. */
bool scan_cursor_has_reached(const struct worker *w, uint32_t bucket, struct slice cursor,
                             struct slice goal);
/* Merges the pages of the slots that are DONE, behind the records that the scan's aim has kept. The
 * records borrow from these. */
void scan_merge(const struct worker *w, const struct op *op, struct scan_merged *page);

#endif
