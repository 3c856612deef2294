/* purge_rule: decides whether a purge (garbage collection) keeps a record, drops its value or
 * removes it, and tracks when the remaining records will expire. Pure. */
#ifndef QUOIT_STORAGE_PURGE_RULE_H
#define QUOIT_STORAGE_PURGE_RULE_H

#include "storage/store.h"

enum purge_outcome {
    PURGE_RULE_STAYS,
    PURGE_RULE_HOLLOW, /* the value is dropped; version and moment stay */
    PURGE_RULE_REMOVED
};

/* Reads no value, so it may be asked of a header alone. */
enum purge_outcome purge_rule_apply(const struct store_purge *what, uint32_t bucket,
                                    const struct state *state);

/* A floor that covers both of the purge's. Records that it does not forget stay as they are, unless
 * their bucket is dropped. */
static inline struct purge_floor purge_rule_reach(const struct store_purge *what)
{
    return purge_floor_max(what->closed, what->opened);
}

#define PURGE_RULE_BINS 49u

/* The moments of the records that a walk over a zone has left. */
struct purge_expiries {
    uint64_t from_ms;  /* the floor's moment */
    uint64_t first_ms; /* the earliest moment; UINT64_MAX: none */
    /* Bin i > 0 counts moments from 2^(i - 1) ms after from_ms up to twice that; bin 0 the earlier
     * ones. */
    uint64_t bins[PURGE_RULE_BINS];
};

void purge_expiries_init(struct purge_expiries *e, uint64_t from_ms);
/* Adds n records with this moment. */
void purge_expiries_add(struct purge_expiries *e, uint64_t expires_ms, uint64_t n);
/* Sets first_end_ms and due_ms of the zone's info. */
void purge_expiries_tell(const struct purge_expiries *e, struct store_info *info);

#endif
