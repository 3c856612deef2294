/* fate: what a purge does to one record, and when the records that it leaves will expire. Pure. */
#ifndef QUOIT_STORAGE_FATE_H
#define QUOIT_STORAGE_FATE_H

#include "storage/store.h"

enum fate {
    FATE_STAYS,
    FATE_HOLLOW, /* the value is dropped; version and moment stay */
    FATE_REMOVED
};

/* Reads no value, so it may be asked of a header alone. */
enum fate fate_of(const struct store_purge *what, uint32_t bucket, const struct state *state);

/* A floor that covers both of the purge's. Records that it does not forget stay as they are, unless
 * their bucket is dropped. */
static inline struct purge_floor fate_reach(const struct store_purge *what)
{
    return purge_floor_max(what->closed, what->opened);
}

#define FATE_BINS 49u

/* The moments of the records that a walk over a zone has left. */
struct fate_ends {
    uint64_t from_ms;  /* the floor's moment */
    uint64_t first_ms; /* the earliest moment; UINT64_MAX: none */
    /* Bin i > 0 counts moments from 2^(i - 1) ms after from_ms up to twice that; bin 0 the earlier
     * ones. */
    uint64_t bins[FATE_BINS];
};

void fate_ends_init(struct fate_ends *e, uint64_t from_ms);
/* Adds n records with this moment. */
void fate_ends_add(struct fate_ends *e, uint64_t expires_ms, uint64_t n);
/* Sets first_end_ms and due_ms of the zone's info. */
void fate_ends_tell(const struct fate_ends *e, struct store_info *info);

#endif
