/* ring: the placement of one epoch, as an immutable, reference-counted value.
 *
 * Wraps the plain struct of wire/wire.h with the indexes that lookups need. A ring never changes
 * after ring_new; a new epoch is a new ring, published to the workers as a message.
 *
 * A `node` is a handle: a small number that the process assigns, for the rest of its life, to every
 * other node that it hears of. ring_new gets the handles from `intern`, so that a worker goes from
 * a slot to a link without a search. Handles never leave the process.
 */
#ifndef QUOIT_CORE_RING_H
#define QUOIT_CORE_RING_H

#include "proto/wire/wire.h"
#include "storage/store.h"

struct ring;

/* Copies and validates a ring (ring_check.h). Returns 0, -ERR_BAD_REQUEST,
 * -ERR_NO_MEMORY, or -ERR_LEVEL: the ring has a level that this version does not know, so parts of
 * it may not be understood and it must not be used. intern(ctx, id) returns a node handle; if
 * intern is NULL, the handles are the member indices. */
int ring_new(const struct wire_ring *wire, uint32_t (*intern)(void *, const struct wire_id *),
             void *ctx, struct ring **ret);
struct ring *ring_ref(struct ring *ring); /* thread-safe */
void ring_unref(struct ring *ring);       /* accepts NULL */

const struct wire_ring *ring_wire(const struct ring *ring);
uint64_t ring_epoch(const struct ring *ring);
/* How often the access value has been changed. */
uint64_t ring_access_changes(const struct ring *ring);
bool ring_has_bucket(const struct ring *ring, uint32_t bucket);
/* True if the bucket holds the entries of a global index, and so is refused to clients. */
bool ring_hides(const struct ring *ring, uint32_t bucket);
bool ring_hides_any(const struct ring *ring);
bool ring_has_dropped(const struct ring *ring, uint32_t bucket);
bool ring_bucket_is_strong(const struct ring *ring, uint32_t bucket);
bool ring_has_strong_bucket(const struct ring *ring);
/* False if no transaction can have run so far. Decisions outlive the last strong bucket, and a ring
 * does not say of which kind a dropped bucket was. */
bool ring_may_have_decisions(const struct ring *ring);
/* The time to live of a put into the bucket that names none; 0: for ever, or no such bucket. */
uint64_t ring_bucket_ttl_ms(const struct ring *ring, uint32_t bucket);
/* The id of the bucket's feed; 0: it has none, or there is no such bucket. */
uint64_t ring_bucket_feed(const struct ring *ring, uint32_t bucket);
/* As bucket_has_stamps; false if there is no such bucket. */
bool ring_bucket_has_stamps(const struct ring *ring, uint32_t bucket);
/* Index into members, or -1. */
int ring_member_of(const struct ring *ring, const struct wire_id *id);
uint32_t ring_member_node(const struct ring *ring, uint32_t member);

/* Only the functions from here to ring_owner know how keys are cut into partitions. All other code
 * of a node takes n_partitions as the number of rows in the ring's table, and no more. */

/* In place of a partition: no partition holds the key. Its bucket has partitions of its own, and
 * is not in this ring, or the key's interval is closed, or the key has an order_key_fault. */
#define RING_CLOSED UINT32_MAX

struct ring_place {
    uint64_t token; /* with RING_CLOSED it has area 0, in which no record lies */
    uint32_t partition;
};

/* Where the records of a key lie. In a bucket with its own partitions the token changes when the
 * key's interval is dropped or opened. */
struct ring_place ring_locate(const struct ring *ring, const struct key *key);
uint64_t ring_token(const struct ring *ring, const struct key *key);
/* The partition of a token of the shared ring. */
uint32_t ring_partition(const struct ring *ring, uint64_t token);
/* The partition of a record that comes from the store; RING_CLOSED also if it lies in an area that
 * this ring does not give to its key. */
uint32_t ring_partition_of(const struct ring *ring, uint64_t token, const struct key *key);
/* The row of a partition that belongs to a bucket, or is free; NULL on the shared ring. */
const struct wire_row *ring_row(const struct ring *ring, uint32_t partition);
/* True if the partition is a row that takes no write yet. */
bool ring_row_waits(const struct ring *ring, uint32_t partition);
/* The row's born_hlc, above which its versions and terms lie; 0 on the shared ring. */
uint64_t ring_born_hlc(const struct ring *ring, uint32_t partition);
/* The bound at which a row begins; NULL on the shared ring and for a free row. */
const struct wire_bound *ring_bound(const struct ring *ring, uint32_t partition);
/* Where a partition begins and ends. That of a row is an interval, whose bytes are borrowed from
 * the ring, and which is empty for a free row. */
struct store_range ring_range(const struct ring *ring, uint32_t partition);
/* The same for the leaves from `first` to `last` of its tree (tree.h). A row is one leaf. */
struct store_range ring_leaf_range(const struct ring *ring, uint32_t partition, uint32_t first,
                                   uint32_t last);
/* The level of a shared partition in its tree, in token bits, and the number of its leaves. */
uint32_t ring_tree_bits(const struct ring *ring);
uint32_t ring_n_leaves(const struct ring *ring);
/* The worker that owns the partition, on a node with n_workers workers. */
uint32_t ring_owner(const struct ring *ring, uint32_t partition, uint32_t n_workers);

struct ring_slot {
    uint32_t member, node;
    uint64_t incarnation;
    enum wire_slot_state state;
};

/* One partition's entry, copied out. A free row has no slot: n_ready is 0. */
struct ring_entry {
    uint32_t fence, primary;
    uint32_t n_slots; /* including those that do not exist (SLOT_NONE) */
    uint32_t n_ready;
    uint32_t n_counted; /* basis of quorums: READY slots, and REPLACING ones (for lost copies) */
    struct ring_slot slots[LIMIT_SLOTS_MAX];
};

void ring_lookup(const struct ring *ring, uint32_t partition, struct ring_entry *ret);
/* The slots of that entry, where they lie in the ring. */
const struct ring_slot *ring_slots(const struct ring *ring, uint32_t partition);
/* True if the slot is being filled: it gets writes, but is not read and its replies do not
 * count. */
static inline bool ring_slot_fills(const struct ring_slot *slot)
{
    return slot->state == SLOT_JOINING || slot->state == SLOT_REPLACING;
}

/* True if the partition has a majority without any one of its slots. */
static inline bool ring_entry_has_spare(const struct ring_entry *entry)
{
    return entry->n_counted >= 3;
}

/* A slot that is moving from its holder to another node. The new holder appears in the partition's
 * entry only after it has taken over. */
struct ring_move {
    uint32_t slot, member, node;
    uint64_t incarnation; /* of the slot on the new holder */
};

/* A node's part in a partition. */
enum ring_stay {
    STAY_NONE,
    STAY_READY,  /* the node holds a READY slot */
    STAY_JOINS,  /* the node fills a JOINING or REPLACING slot, and gets writes meanwhile */
    STAY_FOLLOWS /* the node is the target of a MOVE; only the current holder deals with it */
};

struct ring_home {
    enum ring_stay stay;
    uint32_t slot;        /* valid unless STAY_NONE */
    uint64_t incarnation; /* 0 for STAY_NONE */
};

struct ring_home ring_home(const struct ring *ring, uint32_t partition, uint32_t node);
/* The partition's moving slot, or NULL if it has none. Valid as long as the ring. */
const struct ring_move *ring_move(const struct ring *ring, uint32_t partition);
/* The job that has not ended, or NULL. Steps of a ring without one are the steward's. */
const struct wire_job *ring_job(const struct ring *ring);
/* The index of the entry's slot on `node`, in any state, or -1. */
int ring_entry_slot(const struct ring_entry *entry, uint32_t node);

/* A recovery raises all fence versions by a multiple of this (register_recover.h). So the remainder
 * still counts the changes of a partition. */
#define RING_FENCE_JUMP (1u << 21)

/* Checks whether `next` may replace `held` (ring_next.c). Returns NULL if so, else the reason. */
const char *ring_next_fault(const struct ring *held, const struct ring *next);

/* Input of ring_form (server/core/placement/ring_form.c), which builds the first ring of a cluster.
 * That ring has its members sorted by id, 1024 partitions by default, and min(replicas, members)
 * slots per partition. Slots are balanced by weight and zone to within one, primaries are balanced,
 * and voters are chosen. The same input gives the same bytes. ring_form fills *ret with arrays in
 * arena and returns 0, -ERR_NO_MEMORY or -ERR_CONFIG (for example, no usable member). */
struct ring_form_input {
    const struct wire_member *members;
    size_t n_members;
    uint32_t replicas;     /* wanted, 1 .. LIMIT_REPLICAS_MAX */
    uint32_t n_partitions; /* 0 = default */
    struct wire_id cluster_id;
    struct token_space space;
    uint32_t level; /* 0: LEVEL_FIRST */
};
int ring_form(const struct ring_form_input *in, struct arena *arena, struct wire_ring *ret);
/* The order of a ring's members, for qsort. */
int ring_compare_members(const void *a, const void *b);

#endif
