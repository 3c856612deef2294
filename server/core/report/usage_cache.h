/* usage_cache: the usage (data_usage.h) of each partition and bucket of one worker. Status,
 * partition maps, metrics, quotas and the steward all read it, so they agree.
 *
 *     a write, a repair, a purge --usage_cache_note--> the partition has changed
 *     a reader: usage_cache_begin, then usage_cache_update for each partition that it wants
 *
 * An update counts a partition (usage_count.h) only if its entry is not good enough for the reader.
 * It is good enough if nothing has changed since its count began, or if that count began after the
 * reader did. So a reader sees every write that was durable when it began, and finishes however
 * fast writes come. Readers may take turns, and each profits from the counts of the others.
 */
#ifndef QUOIT_CORE_USAGE_CACHE_H
#define QUOIT_CORE_USAGE_CACHE_H

#include "server/core/report/usage_count.h"

struct usage_entry {
    uint64_t n_changes, written_bytes; /* since its last count began */
    uint64_t identity;                 /* of the slot and its key range */
    uint64_t digest, digest_changes;   /* the last that was noted; it holds at this n_changes */
    uint64_t begun, ended;             /* the cache's versions at that count; 0: there was none */
    uint64_t allowance;                /* of that count, if it was cut short; else UINT64_MAX */
    uint64_t n_needed, next_end_ms;    /* as in usage_count */
    struct data_usage *rows;           /* ascending */
    uint32_t n_rows;
    bool is_counted; /* false also if the count has failed */
    bool is_partial, is_estimate, has_digest;
};

struct usage_cache {
    struct usage_entry *entries; /* [n] by partition */
    uint32_t n;
    uint64_t version; /* grows with each change and each count */
    uint32_t worker, n_workers;
    struct ring *ring; /* NULL: there is none yet */
    uint64_t wall_ms, n_in_memory;
    uint64_t next_end_ms;    /* the earliest of the entries */
    struct polled_read read; /* of all readers */

    struct usage_count *count; /* NULL: none has been needed yet */
    bool is_counting;
    uint32_t counted;          /* the partition of that count */
    struct usage_entry before; /* its entry when the count began, with the new `begun` */
};

struct worker;
struct usage_cache *worker_usage(struct worker *w); /* ../worker_lifecycle.c */

struct usage_cache *usage_cache_new(uint32_t worker, uint32_t n_workers); /* NULL: no memory */
void usage_cache_free(struct usage_cache *t);                             /* accepts NULL */

/* Call once a change of the partition's records is durable. n_bytes: of its value. */
static inline void usage_cache_note(struct usage_cache *t, uint32_t partition, uint64_t n_bytes)
{
    if (partition >= t->n)
        return;
    t->entries[partition].n_changes++;
    t->entries[partition].written_bytes += n_bytes;
    t->version++;
}

/* Notes a change if the root of the partition's hash tree is new. So the counts of a status match
 * its digests, also after the store has removed a damaged record. */
void usage_cache_note_digest(struct usage_cache *t, uint32_t partition, uint64_t digest);
/* False: the partition has changed since its digest was noted. */
bool usage_cache_digest(const struct usage_cache *t, uint32_t partition, uint64_t *ret);
/* Notes what changes without a write: the ring, expiry, and estimates whose records have reached
 * the data file. Call it with each ring, and before a reader begins. n_in_memory: as in
 * store_stats. A reader has nothing to do while t->version is the `since` of its last pass. */
void usage_cache_look(struct usage_cache *t, struct ring *ring, uint64_t wall_ms,
                      uint64_t n_in_memory);
/* A pass that shares its allowance among n_ranges. */
struct usage_pass usage_cache_begin(const struct usage_cache *t, uint32_t n_ranges, bool is_exact);
/* Takes one turn, as usage_count_go_on. False: the entry is good enough for the pass. */
bool usage_cache_update(struct usage_cache *t, struct usage_pass *pass, uint32_t partition,
                        struct store *store);

/* True if this worker has the partition's READY slot. */
bool usage_cache_holds(const struct usage_cache *t, uint32_t partition);
/* NULL: the partition has no count. */
const struct usage_entry *usage_cache_entry(const struct usage_cache *t, uint32_t partition);
/* Of all its buckets; zero if there is no count. */
struct data_usage usage_cache_total(const struct usage_cache *t, uint32_t partition);
/* Adds a partition's rows to a list, which becomes partial if there is no count. */
void usage_cache_add_to(const struct usage_cache *t, uint32_t partition, struct usage_list *list);

#endif
