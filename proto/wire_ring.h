/* wire_ring: the plain ring of ring.proto, and what is asked of it. wire.h packs it. */
#ifndef QUOIT_PROTO_WIRE_RING_H
#define QUOIT_PROTO_WIRE_RING_H

#include "proto/ring.wire.h"

static inline bool wire_job_has_ended(const struct wire_job *job)
{
    return job->state == JOB_DONE || job->state == JOB_CANCELLED;
}

/* The definition of ring->buckets[index], also while ring->definitions is NULL. */
struct bucket wire_ring_bucket(const struct wire_ring *ring, size_t index);
/* The index of the bucket with this name, or -1. */
int wire_ring_find_bucket(const struct wire_ring *ring, struct slice name);

#endif
