/* wire_ring: the ring and its parts as plain structs. wire.h includes it, and packs them. */
#ifndef QUOIT_PROTO_WIRE_RING_H
#define QUOIT_PROTO_WIRE_RING_H

#include "proto/bucket.h"
#include "proto/slice.h"
#include "proto/token.h"

#define WIRE_ID_BYTES 16

struct wire_id {
    uint8_t b[WIRE_ID_BYTES];
};

static inline bool wire_id_equal(const struct wire_id *a, const struct wire_id *b)
{
    return memcmp(a->b, b->b, WIRE_ID_BYTES) == 0;
}

static inline bool wire_id_is_zero(const struct wire_id *a)
{
    static const struct wire_id zero;
    return wire_id_equal(a, &zero);
}

/* In the structs below, `extra` holds the packed fields that this version does not know. They are
 * passed on unchanged with the known ones. */

struct wire_member {
    struct wire_id id;
    struct slice name, client_address, peer_address, zone;
    uint32_t weight;
    struct slice extra;
};

enum wire_slot_state {
    SLOT_NONE = 0,
    SLOT_READY = 1,
    SLOT_JOINING = 2,  /* being filled as an additional replica */
    SLOT_REPLACING = 3 /* being filled to replace a lost one, which still counts */
};

enum wire_step_kind {
    STEP_NONE = 0, /* never in a ring */
    STEP_MOVE = 1,
    STEP_REPLACE = 2,
    STEP_GROW = 3
};

/* A slot that is to change hands. */
struct wire_step {
    enum wire_step_kind kind;
    uint32_t partition, slot;
    uint32_t member;      /* the new holder */
    uint64_t incarnation; /* 0: not begun */
};

enum wire_job_state {
    JOB_NONE = 0, /* never in a message */
    JOB_RUNNING = 1,
    JOB_PAUSED = 2,
    JOB_DONE = 3,
    JOB_CANCELLED = 4,
    JOB_CANCELLING = 5 /* under way until the steps that have begun are done */
};

/* Limits that an operator may change while the job runs. Each is per node; 0: the default. */
struct wire_job_bounds {
    uint32_t limit; /* most MB/s that a node receives; overrides `least` */
    uint32_t least; /* MB/s that a node receives even if clients suffer */
    uint32_t slots; /* slots that a node fills at a time */
};

struct wire_job {
    uint32_t number;
    enum wire_job_state state;
    struct slice text;
    uint64_t begun_ms, ended_ms; /* wall clock */
    uint32_t n_steps;
    uint64_t n_bytes;
    struct wire_job_bounds bounds;
    uint64_t epoch;       /* of the ring in which the job was committed */
    uint32_t replaced_by; /* CANCELLED: number of the job that took its place, or 0 */
    struct slice by;      /* the requester, "ann@desk", or empty */
    struct slice weights; /* while under way: former weights (placement/job_weights.c) */
    struct slice extra;
};

static inline bool wire_job_has_ended(const struct wire_job *job)
{
    return job->state == JOB_DONE || job->state == JOB_CANCELLED;
}

struct wire_ring {
    uint64_t epoch;
    struct wire_id cluster_id;
    struct token_space space;
    uint32_t n_partitions, n_replicas, n_slots;
    uint64_t next_incarnation;
    size_t n_members, n_voters, n_buckets;
    const struct wire_member *members;
    const uint32_t *voters;           /* [n_voters] */
    const uint32_t *buckets;          /* [n_buckets]: ids, ascending */
    const uint32_t *fence, *primary;  /* [n_partitions] */
    const uint32_t *slot_member;      /* [n_partitions * n_slots] */
    const uint64_t *slot_incarnation; /* same; 0 = no such slot */
    const uint32_t *slot_state;       /* same; enum wire_slot_state */
    const struct wire_step *steps;    /* of the job under way, in the order of work */
    size_t n_steps;
    const struct wire_job *jobs; /* oldest first; at most LIMIT_JOBS_MAX */
    size_t n_jobs;
    uint32_t level; /* formats and messages that all members know; never 0 once unpacked */
    /* [n_buckets]; NULL until a bucket is first changed: use wire_ring_bucket. */
    const struct bucket *definitions;
    uint32_t next_bucket; /* the next id to give out; 0 while there are no definitions */
    struct bucket_ids dropped;
    struct slice access; /* packed (wire_access.h). No response to a client carries it */
    struct slice extra;
};

/* The definition of ring->buckets[index]. */
struct bucket wire_ring_bucket(const struct wire_ring *ring, size_t index);
/* The index of the bucket with this name, or -1. */
int wire_ring_find_bucket(const struct wire_ring *ring, struct slice name);

#endif
