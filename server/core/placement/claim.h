/* claim: which member holds which slot. Computes the slots of every partition from the members and
 * the current table; claim.c explains how.
 *
 * A pure function: the same input gives the same table on every node, with every compiler and byte
 * order, whatever the order of the members. A row is the slots of one partition. The new table has
 * these properties:
 *
 *   - No member appears twice in a row, and each has its share by weight to within one slot.
 *   - The replicas of a partition are spread over the zones as evenly as the zones' nodes allow.
 *   - No table that gives each member the same number of slots has fewer slots in new places:
 *     `moved` is minimal.
 *
 * Primaries are chosen separately, after the slots have moved. Each member gets its share by weight
 * to within one, where the rows allow it.
 *
 * Only the id, zone and weight of a member are read. A member of weight 0 gives up all its slots. A
 * node that is not in the list is gone, and its slots must be CLAIM_NONE in the input table.
 */
#ifndef QUOIT_CORE_CLAIM_H
#define QUOIT_CORE_CLAIM_H

#include "proto/wire/wire.h"

#define CLAIM_NONE UINT32_MAX

struct claim_input {
    const struct wire_member *members; /* distinct ids, in any order */
    size_t n_members;                  /* 1 .. LIMIT_MEMBERS_MAX */
    uint32_t n_partitions;             /* a power of two, at most LIMIT_PARTITIONS_MAX */
    uint32_t replicas;                 /* wanted, 1 .. LIMIT_REPLICAS_MAX */
    /* The current table: n_slots member indices, or CLAIM_NONE, per partition. */
    const uint32_t *table;   /* [n_partitions * n_slots]; NULL: there is none yet */
    const uint32_t *primary; /* [n_partitions], slots, for claim_primaries; NULL: none yet */
    /* The actual holders of the slots, if `table` names stand-ins (a plan enters newcomers in the
     * slots of the dead nodes that they replace). Slot numbers are assigned from these holders.
     * NULL: the same as `table`. */
    const uint32_t *present;
    uint32_t n_slots; /* at most LIMIT_SLOTS_MAX */
};

struct claim {
    uint32_t n_seats;           /* replicas of each partition: min(wanted, usable members) */
    uint32_t n_slots;           /* columns: n_seats, or those of the current table if it has more */
    uint32_t *table;            /* [n_partitions * n_slots]; a holder that stays keeps its slot */
    uint32_t moved;             /* slots whose member did not hold the partition before */
    uint32_t lower_bound;       /* sum of the slots that members gain; `moved` is never less */
    uint32_t violations_before; /* partitions of the current table that break the zone rule */
    uint32_t violations;        /* the same for the new table: always 0 */
    /* The cost of the zone rule: the member with the highest ratio of its slots to the slots that
     * it would have without zones, and that ratio in thousandths. CLAIM_NONE and 1000: no cost. */
    uint32_t zone_cost_member, zone_cost_permille;
};

/* A copy of the members for a claim of the shared ring: those with `is_only` have the weight 0.
 * NULL: no memory. */
struct wire_member *claim_sharers(const struct wire_member *members, size_t n, struct arena *arena);

/* Computes the new table. Fills *ret with arrays in arena and returns 0. On failure *ret is
 * untouched: -ERR_NO_MEMORY, -ERR_CONFIG (no usable member, a number out of range, a duplicate id),
 * or -ERR_BAD_REQUEST (the table names a non-member, or a member twice in a row). */
int claim_compute(const struct claim_input *in, struct arena *arena, struct claim *ret);

/* Chooses primaries for the current table, which it leaves unchanged. *ret: one slot number per
 * partition, in arena. Errors as for claim_compute; also -ERR_BAD_REQUEST if a row has no member
 * with a weight above 0. */
int claim_primaries(const struct claim_input *in, struct arena *arena, uint32_t **ret);

/* Counts the partitions of the table that break the zone rule: a zone has more replicas than
 * necessary, or fewer than it must have. Members of weight 0 do not count. Errors as for
 * claim_compute. */
int claim_violations(const struct claim_input *in, uint32_t *ret);

#endif
