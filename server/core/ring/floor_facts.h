/* floor_facts: the on-disk form of purge floors (floor.h). Each slot of this node has one small
 * fact in the store, which also records whether the slot was sealed (fill.h), and what it has
 * promised to the leaders of strong keys.
 *
 * The core does not read the disk by itself. The code that passes a ring to a worker first reads
 * the facts of the worker's slots, and passes them along with the ring.
 *
 * A fact belongs to one band for ever, so only one worker writes it, and it is never deleted. It is
 * named after its partition at first. A free row that moves to another band leaves that fact
 * behind, and takes a numbered fact of the new band that no other row has (wire_row.fact). So a
 * band has no more numbered facts than it has had rows at one time. A fact that was left behind is
 * still part of its band's legacy, and the next row that gets it continues it
 * (tests/spin/bands.pml).
 */
#ifndef QUOIT_CORE_FLOOR_FACTS_H
#define QUOIT_CORE_FLOOR_FACTS_H

#include "storage/store.h"

struct ring;

/* In place of a partition: the highest values of the facts that rows may have left in a band. */
#define FLOOR_FACT_OF_BAND UINT32_MAX

struct floor_fact {
    uint32_t partition;
    uint32_t band;   /* with FLOOR_FACT_OF_BAND */
    uint32_t number; /* for floor_fact_read: floor_fact_number; 0: that is the partition */
    uint64_t incarnation;
    struct purge_floor opened, closed;
    uint64_t sealed_for; /* the incarnation that takes the slot over; 0: never sealed */
    struct promise promise;
    struct kept_floor feed;
    struct kept_floor legacy; /* of a row: the highest of earlier slots in it */
};

struct floor_facts {
    struct floor_fact *list;
    size_t n;
};

/* A fact whose floors have no moment, one whose floors have, one with a promise, and one with a
 * kept floor. */
#define FLOOR_FACT_BYTES 32u
#define FLOOR_FACT_BYTES_TIMED 48u
#define FLOOR_FACT_BYTES_PROMISED 64u
#define FLOOR_FACT_BYTES_MAX 96u

/* The number in the name of a partition's fact. */
uint32_t floor_fact_number(const struct ring *ring, uint32_t partition);
/* Writes the name of a fact to out: at most STORE_META_NAME_MAX bytes. */
struct slice floor_fact_name(uint32_t number, char out[STORE_META_NAME_MAX + 1]);
/* Returns the length. */
size_t floor_fact_pack(const struct floor_fact *fact, uint8_t out[FLOOR_FACT_BYTES_MAX]);

/* Reads the fact for fact->partition and fact->incarnation into *fact. Returns 1 if it exists, 0 if
 * not, or a negative error as floor_facts_read does. */
int floor_fact_read(struct store *store, uint32_t queue, struct floor_fact *fact);

/* Reads the facts of the slots that this node holds or is receiving, in the partitions of one
 * worker, and the last fact of each of its rows. Skips the rows of `held`, an earlier ring (may be
 * NULL), and the slots that this node had in it. Without `held`, it adds a FLOOR_FACT_OF_BAND for
 * each band that needs one. Call on the thread that owns the queue. Returns 0, -ERR_NO_MEMORY, or
 * -ERR_IO or -ERR_CORRUPT, after which the worker must not serve. Call floor_facts_free afterwards,
 * also on failure. */
int floor_facts_read(struct store *store, uint32_t queue, const struct ring *ring,
                     const struct ring *held, uint32_t node, uint32_t worker, uint32_t n_workers,
                     struct floor_facts *ret);
void floor_facts_free(struct floor_facts *facts);

#endif
