/* entry: one entry of a global index, and its writes. Private to server/core.
 *
 * An entry says that a record has had a value. It is a record of the index's hidden bucket:
 *
 *     key        the hash of the value, ENTRY_KEY_BYTES. Keys of other lengths are no entries
 *     sort key   u64 token_of the record's key | u64 merge_key_hash: the key may be too long
 *     value      u16 length of the record's key | its key | its sort key
 *
 * It has no moment: a late put with an earlier one would end a valid entry.
 */
#ifndef QUOIT_CORE_ENTRY_H
#define QUOIT_CORE_ENTRY_H

#include "server/core/request/op.h"

#define ENTRY_KEY_BYTES 16u
#define ENTRY_SORT_BYTES 16u
/* Of entry_put: the record has no such field, so nothing is to be done. */
#define ENTRY_NONE (-1)

/* Puts the entry of a live record at quorum, by inside_begin. Returns what that does, or
 * ENTRY_NONE. */
int entry_put(struct worker *w, const struct bucket_index *index, const struct key *record,
              struct slice value, op_tell_fn *tell, uint64_t cookie);
/* Deletes this version of an entry, and spares every later put of it. A majority must have held
 * the version before the record was read (README.md, Q6). Returns as inside_begin. */
int entry_delete(struct worker *w, const struct key *entry, struct version version,
                 op_tell_fn *tell, uint64_t cookie);

/* True if a record with this value has an entry under `entry_key`. */
bool entry_fits(const struct worker *w, const struct bucket_index *index, struct slice value,
                struct slice entry_key);
/* Writes the sort key of a record's entries to out[ENTRY_SORT_BYTES]. */
struct slice entry_sort_key(const struct worker *w, const struct key *record, uint8_t *out);
/* The key of the record that an entry's value names; it borrows from that. False: there is none. */
bool entry_record(struct slice value, uint32_t base, struct key *ret);

#endif
