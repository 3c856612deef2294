/* chunk_writer: keeps the chunk summaries (storage/chunk_summary.h) up to date within one
 * transaction of the apply thread.
 *
 *   enter(key), change the record, change(old, new), enter(next key), ... close
 *
 * One chunk is open at a time. It is written when a key beyond it is entered: split if it has
 * become too large, merged with the previous one if it has become small, and deleted if it is
 * empty. All functions return LMDB codes, and leave the transaction's cursor in place.
 */
#ifndef QUOIT_STORAGE_CHUNK_WRITER_H
#define QUOIT_STORAGE_CHUNK_WRITER_H

#include "storage/runs/layers_txn.h"
#include "storage/zone.h"

struct chunk_writer {
    /* set by the caller */
    struct layers_txn *txn;
    struct zone *zone; /* the band's last: it keeps the chunks' max_version, and their tombstones */
    uint32_t records_max;
    uint64_t floor_ms; /* a purge's moment, from which a recount estimates due_ms; else 0 */
    /* Set after enter: the open chunk is counted anew, because a record of it was damaged, or to
     * renew its moments. */
    bool recounts;
    /* out: a recount has met records out of order, and the faulty ones are unknown. */
    bool is_unsure;
    /* the writer's own */
    bool is_open, has_changed;
    struct lmdb_piece piece;
    struct store_info before; /* of the open chunk, as stored */
};

/* Opens the chunk of an own store key, unless it is open. Call it before the record is written. */
int chunk_writer_enter(struct chunk_writer *w, struct slice store_key);
/* As zone_change, for the key that was entered last. */
void chunk_writer_change(struct chunk_writer *w, const struct key *key, const struct state *old,
                         const struct state *new);
/* Writes the open chunk, if there is one. */
int chunk_writer_close(struct chunk_writer *w);
/* Makes the chunks from that of `first` to that of `last` anew from their intact records. Removes
 * up to n_misplaced entries that are misplaced; only that moves the transaction's cursor. */
int chunk_writer_recount(struct chunk_writer *w, struct slice first, struct slice last,
                         unsigned n_misplaced);
/* Tells a zone whose summary was lost what it keeps of the band's chunks. */
int chunk_writer_tell_zone(struct chunk_writer *w, uint32_t band);

#endif
