/* state: keys and record states as plain values, shared by every layer.
 *
 * A record's state is an element of a join-semilattice: merging two states is idempotent,
 * commutative and associative (storage/merge.h). Replication, repair and moves all say "merge this
 * state".
 */
#ifndef QUOIT_PROTO_STATE_H
#define QUOIT_PROTO_STATE_H

#include "proto/base/err.h"
#include "proto/base/limits.h"
#include "proto/base/slice.h"
#include "proto/enums.wire.h"
#include "proto/version.h"

#define BUCKET_DEFAULT 1u
/* Holds the decisions of transactions. It is strong, lies on the shared ring, and is in no ring's
 * list of buckets, so no client can name it. */
#define BUCKET_DECISIONS 0x7fffffffu

struct key {
    uint32_t bucket;
    struct slice partition; /* 1 .. LIMIT_KEY_BYTES together with sort */
    struct slice sort;
};

enum state_kind {
    STATE_NONE = 0, /* absent */
    STATE_LWW = 1,  /* last writer wins: the newer version */
    /* 2 is reserved for siblings */
    STATE_STRONG = 3 /* of a strong bucket: version.hlc is a term, version.actor a time in it */
};

/* Length of the hash that stands for the value in a hollow record. */
#define STATE_HASH_BYTES 8u
/* Length of the head of an intent's value. */
#define STATE_INTENT_BYTES 78u

struct state {
    uint8_t kind; /* enum state_kind; STATE_NONE: the other fields mean nothing */
    bool deleted; /* a tombstone: the value is empty, and there is no moment */
    /* The record has expired and its value was dropped. `value` is that value's hash
     * (storage/merge.h). It is still the same write, with the same digest. */
    bool hollow;
    /* STATE_STRONG only: a transaction holds the key. The value is a head of STATE_INTENT_BYTES and
     * the key's old and new value (server/core/record/intent.h). It has no moment. */
    bool intent;
    /* enum value_type; proto/redis_collection.h has the form of a hash or set. A hollow record
     * keeps its type. A tombstone and an intent are TYPE_STRING. */
    uint8_t type;
    struct version version;
    uint64_t expires_ms; /* its moment: from then on it is absent. Since 1970; 0: never */
    struct slice value;  /* borrowed */
    /* STATE_STRONG only, else zero. A leader may store the same write again under a newer version.
     * `origin` is the version that the client's write got first. Neither is in the digest. */
    struct version origin;
    uint64_t request_id; /* of that write; 0: it had none */
};

/* When the record was stamped, as an hlc; never below version.hlc. */
static inline uint64_t state_stamp(const struct state *state)
{
    return state->kind == STATE_STRONG ? state->version.actor : state->version.hlc;
}

/* The version that clients see, and put conditions on. Its hlc is a time in buckets of either kind,
 * and in a strong bucket it grows with each write of the key. */
static inline struct version state_shown_version(const struct state *state)
{
    if (state->kind != STATE_STRONG)
        return state->version;
    return (struct version){.hlc = state->origin.actor, .actor = state->origin.hlc};
}

/* True for the origin, stored or shown, of a *synthetic* tombstone, which a leader writes for a key
 * without any record, such as when it undoes an intent. Both halves are the purge floor, whereas
 * a client's write has a timestamp above its term. No version at all counts too. */
static inline bool version_is_synthetic(struct version origin)
{
    return origin.hlc == origin.actor;
}

/* True for an intent and a synthetic tombstone. Neither shows that the key was ever written. */
static inline bool state_is_provisional(const struct state *state)
{
    return state->kind == STATE_STRONG &&
           (state->intent || (state->deleted && version_is_synthetic(state->origin)));
}

/* True for a tombstone and a hollow record: no reader ever gets a value from it, whatever its clock
 * says, and a full disk takes it. */
static inline bool state_is_gone(const struct state *state)
{
    return state->deleted || state->hollow;
}

/* What a reply without values keeps of the value: an intent's head. */
static inline struct slice state_brief_value(const struct state *state)
{
    return state->intent ? slice_of(state->value.data, STATE_INTENT_BYTES) : (struct slice){0};
}

/* A purge floor: two points in time that say which records may be forgotten. Both only grow.
 * server/core/upkeep/floor.h says how. */
struct purge_floor {
    uint64_t hlc;       /* a version's clock */
    uint64_t expiry_ms; /* a moment that has passed for certain; never above hlc. 0: none */
};

/* The one test of whether a record may be forgotten: it was written at or below the floor, and is a
 * deletion or has expired by the floor's moment. No clock takes part. */
static inline bool purge_floor_forgets(struct purge_floor floor, const struct state *state)
{
    return state_stamp(state) <= floor.hlc &&
           (state->deleted || (state->expires_ms && state->expires_ms <= floor.expiry_ms));
}

/* False if the floor's moment lies above its clock. A slot that adopted such a floor could forget
 * records that have not expired. */
static inline bool purge_floor_is_sound(struct purge_floor floor)
{
    return floor.expiry_ms <= version_wall_ms(floor.hlc);
}

static inline struct purge_floor purge_floor_max(struct purge_floor a, struct purge_floor b)
{
    return (struct purge_floor){a.hlc > b.hlc ? a.hlc : b.hlc,
                                a.expiry_ms > b.expiry_ms ? a.expiry_ms : b.expiry_ms};
}

/* True if `floor` is nowhere below `other`. */
static inline bool purge_floor_covers(struct purge_floor floor, struct purge_floor other)
{
    return floor.hlc >= other.hlc && floor.expiry_ms >= other.expiry_ms;
}

/* The same floor, but with a clock of at most hlc. Only for purge_floor_forgets. */
static inline struct purge_floor purge_floor_up_to(struct purge_floor floor, uint64_t hlc)
{
    return (struct purge_floor){floor.hlc < hlc ? floor.hlc : hlc, floor.expiry_ms};
}

/* The floor above which buckets with a feed forget nothing (server/core/upkeep/feed_watermarks.c).
 * Both are a version's clock, and only grow. */
struct kept_floor {
    uint64_t hlc;
    uint64_t next; /* what it becomes with its next step */
};

static inline struct kept_floor kept_floor_max(struct kept_floor a, struct kept_floor b)
{
    return (struct kept_floor){a.hlc > b.hlc ? a.hlc : b.hlc, a.next > b.next ? a.next : b.next};
}

static inline bool kept_floor_covers(struct kept_floor floor, struct kept_floor other)
{
    return floor.hlc >= other.hlc && floor.next >= other.next;
}

/* What a slot has promised to the leaders of its partition (server/core/strong/README.md). */
struct promise {
    uint64_t term; /* it refuses lower terms; 0: none */
    uint64_t high; /* an hlc: it has taken no strong record that was stamped later */
};

/* The least promise of a slot that has taken this strong record. */
static inline struct promise promise_of(const struct state *state)
{
    return (struct promise){.term = state->version.hlc, .high = state->version.actor};
}

static inline struct promise promise_max(struct promise a, struct promise b)
{
    return (struct promise){a.term > b.term ? a.term : b.term, a.high > b.high ? a.high : b.high};
}

static inline bool promise_covers(struct promise promise, struct promise other)
{
    return promise.term >= other.term && promise.high >= other.high;
}

/* True if flags, type, moment and length of the value fit together, and the moment is within its
 * limit. Does not look at the kind, or at the limit or form of values. */
static inline bool state_is_sound(const struct state *state)
{
    if (state->type && (state->type > TYPE_SET || state->intent || state->deleted))
        return false;
    if (state->intent)
        return state->kind == STATE_STRONG && !state_is_gone(state) && !state->expires_ms &&
               state->value.len >= STATE_INTENT_BYTES;
    if (state->deleted)
        return !state->hollow && !state->expires_ms && state->value.len == 0;
    if (state->hollow && (!state->expires_ms || state->value.len != STATE_HASH_BYTES))
        return false;
    return state->expires_ms <= LIMIT_EXPIRES_MS;
}

/* True if the kind is one that a record can have, and version, origin and request_id go with it. */
static inline bool state_kind_is_sound(const struct state *state)
{
    if (state->kind == STATE_STRONG)
        return state->version.actor >= state->version.hlc &&
               version_compare(state->origin, state->version) <= 0;
    return state->kind == STATE_LWW && version_is_none(state->origin) && state->request_id == 0;
}

/* 0, or -ERR_KEY_EMPTY, -ERR_KEY_TOO_LARGE. The sort key counts towards the limit because both lie
 * in one stored key. Only the partition key must not be empty, since it places the record. */
static inline int key_check(const struct key *key)
{
    if (key->partition.len == 0)
        return -ERR_KEY_EMPTY;
    /* Compared one by one first: the sum of two lengths from a caller could wrap. */
    if (key->partition.len > LIMIT_KEY_BYTES || key->sort.len > LIMIT_KEY_BYTES ||
        key->partition.len + key->sort.len > LIMIT_KEY_BYTES)
        return -ERR_KEY_TOO_LARGE;
    return 0;
}

#endif
