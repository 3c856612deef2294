/* global_index_entry: the format of a global index entry (../index/README.md), and its put and
 * delete. Private to server/core.
 *
 * An entry says that a record has had a certain value. It is a record in the index's hidden bucket:
 *
 *     key        index_entry_key of the value. Keys of other lengths are no entries
 *     sort key   the record's position, if the index has an order (index_position.h) |
 *                u64 token_of the record's key | u64 merge_key_hash: the key may be too long
 *     value      u16 length of the record's key | its key | its sort key
 *
 * It has no expiry time, because a late put with an earlier one would expire a valid entry. Puts
 * use even actors above 0, so that a delete can take a version between any two of them.
 */
#ifndef QUOIT_CORE_GLOBAL_INDEX_ENTRY_H
#define QUOIT_CORE_GLOBAL_INDEX_ENTRY_H

#include "proto/query/index_position.h"
#include "server/core/request/op.h"

#define ENTRY_SORT_BYTES 16u /* without a position */
#define ENTRY_SORT_BYTES_MAX (LIMIT_POSITION_BYTES + ENTRY_SORT_BYTES)
/* Of entry_put: the record lacks a field of the index, so nothing is to be done. */
#define ENTRY_NONE (-1)

/* The actor of an entry's put. Two puts that meet in one version are the same write. */
static inline uint64_t entry_put_actor(uint64_t actor)
{
    return (actor | 2) & ~(uint64_t)1;
}

/* The actor of a delete that a floor has raised: below every put of that time. */
#define ENTRY_RISEN_ACTOR 1u

/* Puts the entry of a live record at quorum, by internal_request_begin. Returns what that does, or
 * ENTRY_NONE. */
int entry_put(struct worker *w, const struct bucket_index *index, const struct key *record,
              struct slice value, op_tell_fn *tell, uint64_t cookie);
/* Deletes this version of an entry, and spares every later put of it. A majority must have held the
 * version before the record was read. If it fails, the next read of the entry tries again. */
void entry_delete(struct worker *w, const struct key *entry, struct version version);

/* True if this is the entry that the record has now, in an index of these fields. */
bool entry_fits(const struct worker *w, const struct index_fields *fields, const struct key *record,
                struct slice value, const struct key *entry);
/* Writes the sort key of a record's entry to out[ENTRY_SORT_BYTES_MAX]. Only an index with an order
 * reads the value. */
struct slice entry_sort_key(const struct worker *w, const struct index_fields *fields,
                            const struct key *record, struct slice value, uint8_t *out);
/* The key of the record that an entry's value names; it borrows from that. False: there is none. */
bool entry_record(struct slice value, uint32_t base, struct key *ret);

#endif
