/* scan_global_index: turns a scan into a lookup in a global index. Private to server/core.
 *
 * The request names the indexed bucket. It becomes an ordinary scan of one key in the hidden
 * bucket, whose records are the entries for the value (global_index_entry.h). Each entry gets a
 * placeholder in the page, which a get of the indexed record fills in (scan_reread_keys.h). The
 * record is authoritative, so a result row is never wrong. An entry that no longer matches its
 * record is deleted.
 *
 * In an ordered index, the sort keys of the entries begin with positions, so bounds and a direction
 * of the lookup are those of the scan. The client makes a listing of the pages (client/select).
 *
 * A cleaning pass (../index/delete_stale_entries.c) names the hidden bucket itself, and one of its
 * partitions. It has no program, and returns no rows.
 */
#ifndef QUOIT_CORE_SCAN_GLOBAL_INDEX_H
#define QUOIT_CORE_SCAN_GLOBAL_INDEX_H

#include "server/core/request/global_index_entry.h"

/* Entries that a slot reads for one page: 32 for its places, and room for 32 deleted ones. */
#define SCAN_LOOKUP_READ 64u

struct lookup_room {
    struct wire_request request;
    uint8_t key[INDEX_ENTRY_KEY_BYTES], sort[ENTRY_SORT_BYTES_MAX];
};

/* The sentence for ERR_REFUSED of scan_lookup_refusal. */
#define SCAN_LOOKUP_GONE "the bucket has no such global index: it may have been dropped"

/* 0, or why our ring cannot answer the lookup. */
int scan_lookup_refusal(const struct worker *w, const struct wire_request *req);
/* What is wrong with a lookup that has passed scan_lookup_refusal, in a sentence, or NULL. */
const char *scan_lookup_wrong(const struct worker *w, const struct wire_request *req);
/* The scan of the hidden bucket, for a request that has passed scan_lookup_refusal. */
const struct wire_request *scan_lookup_request(const struct worker *w,
                                               const struct wire_request *req,
                                               struct lookup_room *room);
/* Notes the index in op.scan.match. */
void scan_lookup_take(const struct worker *w, struct op *op);
/* The entries that a slot is asked for. */
uint32_t scan_lookup_limit(const struct op *op);
/* Writes the cursor with which a client goes on after a record, and returns its length. */
size_t scan_lookup_cursor(const struct worker *w, const struct op *op,
                          const struct wire_record *record, uint8_t *to);
/* Adds what a listing needs to a page of an ordered index. It borrows from the page's cursor. */
void scan_lookup_finish(const struct op *op, struct wire_scan_result *page);
/* Judges an entry by the record that a get has found, or not. True: it fits. entry->state.version
 * is none unless a majority held it before the get began. */
bool scan_lookup_judge(struct worker *w, const struct op *op, const struct wire_record *entry,
                       const struct key *record, const struct wire_update_result *found);

#endif
