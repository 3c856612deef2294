/* feed_journal: an in-memory log of the keys that this worker's slots have recently stored, in
 * buckets with a change feed or with indexes that need timestamps (bucket_has_stamps).
 *
 * It lists keys, not values, and between them each advance of a slot's settled floor (floor.h) or
 * quorum watermark (feed_timeline.h). It is a ring buffer that overwrites its oldest entries, so a
 * slow consumer delays no write. It is allocated when the first consumer arrives. ../feed/README.md
 * and ../index/README.md describe how it is read.
 *
 * A *position* is monotonic milliseconds << 16, plus a counter. So it reveals no more about writes
 * that a consumer may not see than a version does. A consumer at a position has processed all
 * entries up to it.
 *
 * A slot's *tenure* is the lowest position from which the journal has everything that the slot has
 * stored. It advances with a new incarnation or fence version, after a gap, and as entries are
 * overwritten. It also advances soon after the node has become full, so that consumers choose
 * another slot: this one refuses puts, and they would hear of none.
 *
 * Private to server/core.
 */
#ifndef QUOIT_CORE_FEED_JOURNAL_H
#define QUOIT_CORE_FEED_JOURNAL_H

#include "server/core/seam/core.h"

struct journal_entry {
    uint64_t at;     /* its position */
    uint64_t number; /* of a key: its token. Otherwise the settled floor or quorum watermark */
    uint32_t bucket; /* 0: a floor has risen */
    uint32_t key_at; /* where its key and sort key, or its timeline's id, lie in journal.keys */
    uint32_t value_len;
    uint16_t partition, key_len, sort_len;
    bool is_provisional; /* state_is_provisional of the stored record */
};

struct journal_slot {
    uint64_t incarnation, tenure;
    uint32_t fence;
};

/* Half of its bytes are for entries, and half for their keys. */
struct journal {
    uint64_t id;     /* random, never 0 */
    uint64_t last;   /* the highest position so far */
    uint64_t tail;   /* the position of the last entry that was overwritten */
    uint64_t n_gaps; /* calls of journal_note_gap */
    uint64_t cutoff; /* a position: when the clock reaches it, all tenures begin again */
    /* Entries have numbers from 0; those from `first` to below `end` are there. */
    uint64_t first, end;
    uint32_t n_entries, keys_bytes, keys_at;
    struct journal_entry *entries;
    uint8_t *keys;
    struct journal_slot slots[LIMIT_PARTITIONS_MAX];
};

/* The worker's journal, which is made if need be. NULL: no memory. */
struct journal *journal_open(struct worker *w);
void journal_deinit(struct worker *w);

/* Call for every merge whose outcome is STORED, once the store has said so. `state` may lack its
 * value. Does nothing unless the bucket has stamps. */
void journal_note(struct worker *w, uint32_t partition, uint64_t token, const struct key *key,
                  const struct state *state);
/* Call in its place if the key is not known any more. The slot's readers have to catch up. */
void journal_note_gap(struct worker *w, uint32_t partition);
/* Call when any node has become full, or has space again. */
void journal_note_full(struct worker *w);
void journal_note_settled(struct worker *w, uint32_t partition, uint64_t hlc);
void journal_note_timeline(struct worker *w, uint32_t partition, struct wire_timeline timeline);

/* The rest need an open journal. */

/* A position above all entries so far, and below all later ones. */
uint64_t journal_position(struct worker *w);
/* The tenure of this worker's READY slot of the partition; UINT64_MAX: it has none. */
uint64_t journal_tenure(struct worker *w, uint32_t partition);
/* The number of the first entry above a position; journal.end if there is none. */
uint64_t journal_find(const struct journal *j, uint64_t position);
/* What an entry without a bucket announces: a settled floor, or a timeline. The other is zero. */
uint64_t journal_settled(const struct journal_entry *e);
struct wire_timeline journal_timeline(const struct journal *j, const struct journal_entry *e);

static inline const struct journal_entry *journal_entry(const struct journal *j, uint64_t number)
{
    return &j->entries[number % j->n_entries];
}

/* It borrows from the journal until the next note. */
static inline struct key journal_key(const struct journal *j, const struct journal_entry *e)
{
    const uint8_t *bytes = j->keys + e->key_at;

    return (struct key){e->bucket, slice_of(bytes, e->key_len),
                        slice_of(bytes + e->key_len, e->sort_len)};
}

#endif
