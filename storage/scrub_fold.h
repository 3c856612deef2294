/* scrub_fold: compares the records of one scrub slice (store.h) with their zone's summary. Pure.
 *
 *   begin --> record, bad, record, ... --> end      next slice --> begin ...
 *
 * Records arrive in key order, so one leaf is being counted at a time, and all leaves before it
 * have been compared. A leaf may be too large for one slice and one snapshot. The place (the
 * scrub's position) then carries the leaf's partial digest and its digest in the summary. If the
 * next slice, in a later snapshot, finds the same digest in the summary, the leaf's records are
 * unchanged and counting continues. Otherwise that leaf is not compared in this round.
 *
 * A place is the key of an intact, well-ordered record, which a search finds again, plus a count of
 * the entries after it. Every slice advances the key or the count, so damaged keys cannot make the
 * scrub loop.
 *
 * A zone's counts are compared only if one slice read the whole zone. Only a bug can make the
 * counts wrong while the leaves are right.
 */
#ifndef QUOIT_STORAGE_SCRUB_FOLD_H
#define QUOIT_STORAGE_SCRUB_FOLD_H

#include "storage/zone.h"

struct scrub_fold {
    const struct zone *told; /* the zone's summary; NULL: nothing to compare with */
    struct store_scrub *out;
    struct store_scrub_place at;
    struct store_info counted; /* by this slice */
    size_t bytes, bytes_max;
    uint32_t skip; /* entries after the place that earlier slices reported */
    bool whole;    /* this slice began at the start of the zone */
    bool sure;     /* the current leaf has not changed since counting began */
    /* May be set after scrub_fold_begin: is called for each intact record that is in order. */
    void (*saw)(void *ctx, uint32_t bucket, struct slice store_key, const struct state *state);
    void *ctx;
};

/* True if the place lies among a band's own records. The fold checks only their checksums. */
static inline bool scrub_place_is_own(const struct store_scrub_place *at)
{
    return store_key_is_own(slice_of(at->after, at->after_len));
}

/* Begins a slice and clears *out. told: the summary in this slice's snapshot, or NULL if the engine
 * has none or it is damaged (then the caller sets at.differs). Keeps all pointers until the slice
 * ends. */
void scrub_fold_begin(struct scrub_fold *f, const struct zone *told,
                      const struct store_scrub_place *from, size_t bytes_max,
                      struct store_scrub *out);
/* True when the slice has reached its limit of bytes or of bad records. The next slice continues
 * after the last record added. */
bool scrub_fold_is_full(const struct scrub_fold *f);
/* Adds the next record of the zone, which is intact. */
void scrub_fold_record(struct scrub_fold *f, struct slice store_key, uint64_t token,
                       const struct key *key, const struct state *state);
/* Adds the next record, which fails its checksum. */
void scrub_fold_bad(struct scrub_fold *f, struct slice store_key);
/* Adds the next record, which is out of order, whether intact or damaged. */
void scrub_fold_misplaced(struct scrub_fold *f, struct slice store_key, bool damaged);
/* Ends the slice and sets out->next, to the next zone if this one has ended. True: the zone has
 * ended and its summary does not match its records. */
bool scrub_fold_end(struct scrub_fold *f, bool zone_has_ended);
/* Ends a slice that failed, in place of scrub_fold_end. After damage or a newer format the scrub
 * skips to the next zone; after other errors it repeats this zone, or among own records this
 * slice. */
void scrub_fold_fail(struct store_scrub *out, const struct store_scrub_place *from, int error);

#endif
