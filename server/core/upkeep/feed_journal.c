/* feed_journal: see feed_journal.h. Entries and keys are two ring buffers that are filled in the
 * same order. A key is never split at the end of its buffer, but starts again at the beginning. */
#include "server/core/upkeep/feed_journal.h"

#include "proto/level.h"
#include "server/core/upkeep/floor.h"

#include <stdlib.h>

/* Time in which all nodes hear that one is full, so that none chooses it as a source again. */
#define FULL_SPREAD_MS 5000u

_Static_assert(LIMIT_PARTITIONS_MAX <= UINT16_MAX + 1u, "a partition fits an entry");

struct journal *journal_open(struct worker *w)
{
    size_t half = w->journal_bytes / 2;
    struct journal *j = w->journal;

    if (j)
        return j;
    assert(half >= 2 * LIMIT_KEY_BYTES);
    j = calloc(1, sizeof *j + 2 * half);
    if (!j)
        return NULL;
    j->id = prng_next(&w->prng) | 1;
    j->entries = (struct journal_entry *)(void *)(j + 1);
    j->n_entries = (uint32_t)(half / sizeof *j->entries);
    j->keys = (uint8_t *)j->entries + half;
    j->keys_bytes = (uint32_t)half;
    w->journal = j;
    return j;
}

void journal_deinit(struct worker *w)
{
    free(w->journal);
}

uint64_t journal_position(struct worker *w)
{
    struct journal *j = w->journal;
    uint64_t now = w->now_ms << VERSION_COUNTER_BITS;

    j->last = now > j->last ? now : j->last + 1;
    return j->last;
}

/* ---- writing ------------------------------------------------------------------------------- */

static void drop_first(struct journal *j)
{
    j->tail = journal_entry(j, j->first++)->at;
}

/* Drops the oldest entries while their keys begin between the last key's end and `end`. */
static void drop_keys_up_to(struct journal *j, uint32_t end)
{
    while (j->first < j->end && journal_entry(j, j->first)->key_at >= j->keys_at &&
           journal_entry(j, j->first)->key_at < end)
        drop_first(j);
}

/* Each entry takes one byte more than its keys, so that no two begin at the same place. */
static struct journal_entry *append(struct worker *w, uint32_t partition, size_t key_bytes)
{
    struct journal *j = w->journal;
    uint32_t bytes = (uint32_t)key_bytes + 1;
    struct journal_entry *e;

    if (j->keys_at + bytes > j->keys_bytes) {
        drop_keys_up_to(j, j->keys_bytes);
        j->keys_at = 0;
    }
    drop_keys_up_to(j, j->keys_at + bytes);
    if (j->end - j->first == j->n_entries)
        drop_first(j);
    e = &j->entries[j->end++ % j->n_entries];
    *e = (struct journal_entry){
        .at = journal_position(w), .key_at = j->keys_at, .partition = (uint16_t)partition};
    j->keys_at += bytes;
    w->has_news = true;
    return e;
}

void journal_note(struct worker *w, uint32_t partition, uint64_t token, const struct key *key,
                  const struct state *state)
{
    struct journal_entry *e;

    if (!w->has_feed || !ring_bucket_has_stamps(w->ring, key->bucket))
        return;
    floor_note_feed(w, partition, state_stamp(state));
    if (!w->journal)
        return;
    e = append(w, partition, key->partition.len + key->sort.len);
    e->number = token;
    e->bucket = key->bucket;
    e->value_len = (uint32_t)state->value.len;
    e->key_len = (uint16_t)key->partition.len;
    e->sort_len = (uint16_t)key->sort.len;
    e->is_provisional =
        state_is_provisional(state) && ring_wire(w->ring)->level >= LEVEL_SYNTHETIC_TOMBSTONES;
    slice_put(slice_put(w->journal->keys + e->key_at, key->partition), key->sort);
}

void journal_note_gap(struct worker *w, uint32_t partition)
{
    if (!w->has_feed)
        return;
    floor_note_feed(w, partition, version_hlc_from_ms(w->wall_ms));
    if (!w->journal)
        return;
    w->journal->slots[partition].incarnation = 0;
    w->journal->n_gaps++;
    w->has_news = w->has_upheaval = true;
}

/* Only once for each such change: consumers that have no other slot must be able to stay. */
void journal_note_full(struct worker *w)
{
    if (w->journal && w->nodes[w->node].full && ring_wire(w->ring)->level >= LEVEL_TIMELINES)
        w->journal->cutoff = (w->now_ms + FULL_SPREAD_MS) << VERSION_COUNTER_BITS;
}

void journal_note_settled(struct worker *w, uint32_t partition, uint64_t hlc)
{
    if (w->journal)
        append(w, partition, 0)->number = hlc;
}

/* The id takes the place of a sort key. */
void journal_note_timeline(struct worker *w, uint32_t partition, struct wire_timeline timeline)
{
    struct journal_entry *e;

    if (!w->journal)
        return;
    e = append(w, partition, sizeof timeline.id);
    e->number = timeline.watermark;
    e->sort_len = sizeof timeline.id;
    memcpy(w->journal->keys + e->key_at, &timeline.id, sizeof timeline.id);
}

/* ---- reading ------------------------------------------------------------------------------- */

uint64_t journal_settled(const struct journal_entry *e)
{
    return e->sort_len ? 0 : e->number;
}

struct wire_timeline journal_timeline(const struct journal *j, const struct journal_entry *e)
{
    struct wire_timeline timeline = {.watermark = e->sort_len ? e->number : 0};

    memcpy(&timeline.id, j->keys + e->key_at, e->sort_len);
    return timeline;
}

/* No incarnation or fence version ever returns, so it is enough to look when a reader asks. */
uint64_t journal_tenure(struct worker *w, uint32_t partition)
{
    struct journal *j = w->journal;
    struct journal_slot *slot;
    struct ring_home home;

    if (partition >= ring_wire(w->ring)->n_partitions || !floor_of(w, partition))
        return UINT64_MAX;
    home = ring_home(w->ring, partition, w->node);
    if (home.stay != STAY_READY)
        return UINT64_MAX;
    slot = &j->slots[partition];
    if (slot->incarnation != home.incarnation ||
        (slot->tenure < j->cutoff && j->cutoff <= w->now_ms << VERSION_COUNTER_BITS) ||
        slot->fence != ring_wire(w->ring)->fence[partition])
        *slot = (struct journal_slot){home.incarnation, journal_position(w),
                                      ring_wire(w->ring)->fence[partition]};
    return slot->tenure > j->tail ? slot->tenure : j->tail;
}

uint64_t journal_find(const struct journal *j, uint64_t position)
{
    uint64_t low = j->first, high = j->end;

    while (low < high) {
        uint64_t middle = low + (high - low) / 2;

        if (journal_entry(j, middle)->at <= position)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}
