/* wire_ring: the ring as a message, for clients, for peers and for the disk.
 *
 * A ring is rare and large (a few MiB at 16384 partitions), so it is checked thoroughly. The user
 * of an unpacked ring may index its arrays by partition and slot, and its members by slot_member of
 * existing slots, without further checks. Rules that span several entries (distinct ids, a READY
 * primary, one slot per node) are checked by server/core/value/ring.c.
 *
 * While a cluster forms, nodes also exchange a ring without its table: the five arrays are then
 * empty, and NULL in the plain struct.
 */
#include "proto/level.h"
#include "proto/wire_pb.h"

#include <stdlib.h>

void pb_write_member(const struct wire_member *member, Quoit__Member *ret,
                     ProtobufCMessageUnknownField *extra)
{
    quoit__member__init(ret);
    ret->id = pb_id(&member->id);
    ret->name = pb_bytes(member->name);
    ret->client_address = pb_bytes(member->client_address);
    ret->peer_address = pb_bytes(member->peer_address);
    ret->zone = pb_bytes(member->zone);
    ret->weight = member->weight;
    if (extra)
        pb_write_extra(member->extra, extra, &ret->base);
}

struct job_parts {
    Quoit__Job job;
    ProtobufCMessageUnknownField extra;
};

static void pb_write_job(const struct wire_job *job, struct job_parts *parts)
{
    Quoit__Job *ret = &parts->job;

    quoit__job__init(ret);
    ret->number = job->number;
    ret->state = (Quoit__JobState)job->state;
    ret->text = pb_bytes(job->text);
    ret->begun_ms = job->begun_ms;
    ret->ended_ms = job->ended_ms;
    ret->n_steps = job->n_steps;
    ret->n_bytes = job->n_bytes;
    ret->limit = job->bounds.limit;
    ret->least = job->bounds.least;
    ret->slots = job->bounds.slots;
    ret->epoch = job->epoch;
    ret->replaced_by = job->replaced_by;
    ret->by = pb_bytes(job->by);
    ret->weights = pb_bytes(job->weights);
    pb_write_extra(job->extra, &parts->extra, &ret->base);
}

int pb_write_jobs(const struct wire_job *jobs, size_t n, Quoit__Job ***ret, void **ret_block)
{
    struct job_parts *list = calloc(n + 1, sizeof(*list) + sizeof(Quoit__Job *));

    if (!list)
        return -ERR_NO_MEMORY;
    Quoit__Job **pointers = (Quoit__Job **)(list + n);
    for (size_t i = 0; i < n; i++) {
        pb_write_job(&jobs[i], &list[i]);
        pointers[i] = &list[i].job;
    }
    *ret = pointers;
    *ret_block = list;
    return 0;
}

/* Column by column, in one block: 0 or -ERR_NO_MEMORY. */
static int pb_write_steps(const struct wire_ring *ring, struct pb_ring *ret)
{
    size_t n = ring->n_steps;
    uint64_t *incarnation = n ? malloc(n * (sizeof(uint64_t) + 4 * sizeof(uint32_t))) : NULL;

    if (n == 0)
        return 0;
    if (!incarnation)
        return -ERR_NO_MEMORY;
    uint32_t *column = (uint32_t *)(incarnation + n);
    for (size_t i = 0; i < n; i++) {
        incarnation[i] = ring->steps[i].incarnation;
        column[i] = (uint32_t)ring->steps[i].kind;
        column[n + i] = ring->steps[i].partition;
        column[2 * n + i] = ring->steps[i].slot;
        column[3 * n + i] = ring->steps[i].member;
    }
    ret->steps = incarnation;
    ret->ring.n_step_kind = ret->ring.n_step_partition = ret->ring.n_step_slot = n;
    ret->ring.n_step_member = ret->ring.n_step_incarnation = n;
    ret->ring.step_incarnation = incarnation;
    ret->ring.step_kind = column;
    ret->ring.step_partition = column + n;
    ret->ring.step_slot = column + 2 * n;
    ret->ring.step_member = column + 3 * n;
    return 0;
}

void pb_free_ring(struct pb_ring *ring)
{
    free(ring->members);
    free(ring->steps);
    free(ring->jobs);
    free(ring->buckets);
}

/* The table, unless the ring comes without. The generated struct knows no const. */
static void pb_write_table(const struct wire_ring *ring, Quoit__Ring *ret)
{
    size_t n_entries = ring->fence ? ring->n_partitions : 0;
    size_t n_slots = n_entries * ring->n_slots;

    ret->n_fence = n_entries;
    ret->fence = (uint32_t *)ring->fence;
    ret->n_primary = n_entries;
    ret->primary = (uint32_t *)ring->primary;
    ret->n_slot_member = n_slots;
    ret->slot_member = (uint32_t *)ring->slot_member;
    ret->n_slot_incarnation = n_slots;
    ret->slot_incarnation = (uint64_t *)ring->slot_incarnation;
    ret->n_slot_state = n_slots;
    ret->slot_state = (uint32_t *)ring->slot_state;
}

static int pb_write_definitions(const struct wire_ring *ring, struct pb_ring *ret)
{
    ret->ring.next_bucket = ring->next_bucket;
    ret->ring.n_dropped = 2 * ring->dropped.n;
    ret->ring.dropped = (uint32_t *)ring->dropped.ranges;
    if (!ring->definitions)
        return 0;
    ret->ring.n_definitions = ring->n_buckets;
    return pb_write_buckets(ring->definitions, ring->n_buckets, &ret->ring.definitions,
                            &ret->buckets);
}

int pb_write_client_ring(const struct wire_ring *ring, struct pb_ring *ret)
{
    size_t n = ring->n_members;
    struct member_parts {
        Quoit__Member member;
        ProtobufCMessageUnknownField extra;
    } *members = calloc(n + 1, sizeof(*members) + sizeof(Quoit__Member *));

    ret->members = members;
    ret->steps = ret->jobs = ret->buckets = NULL;
    if (!members)
        return -ERR_NO_MEMORY;
    /* One block: the members, then the pointers to them that protobuf-c wants. */
    Quoit__Member **pointers = (Quoit__Member **)(members + n);
    for (size_t i = 0; i < n; i++) {
        pb_write_member(&ring->members[i], &members[i].member, &members[i].extra);
        pointers[i] = &members[i].member;
    }

    quoit__ring__init(&ret->ring);
    ret->ring.epoch = ring->epoch;
    ret->ring.cluster_id = pb_id(&ring->cluster_id);
    ret->ring.token_seed = ring->space.seed;
    ret->ring.token_secret = pb_bytes(slice_of(ring->space.secret, TOKEN_SECRET_BYTES));
    ret->ring.n_partitions = ring->n_partitions;
    ret->ring.n_replicas = ring->n_replicas;
    ret->ring.n_slots = ring->n_slots;
    ret->ring.n_members = n;
    ret->ring.members = pointers;
    ret->ring.n_voters = ring->n_voters;
    ret->ring.voters = (uint32_t *)ring->voters;
    ret->ring.n_buckets = ring->n_buckets;
    ret->ring.buckets = (uint32_t *)ring->buckets;
    ret->ring.next_incarnation = ring->next_incarnation;
    pb_write_table(ring, &ret->ring);
    ret->ring.n_jobs = ring->n_jobs;
    ret->ring.level = ring->level > LEVEL_FIRST ? ring->level : 0;
    pb_write_extra(ring->extra, &ret->extra, &ret->ring.base);
    int r = pb_write_steps(ring, ret);
    if (r == 0)
        r = pb_write_definitions(ring, ret);
    return r < 0 ? r : pb_write_jobs(ring->jobs, ring->n_jobs, &ret->ring.jobs, &ret->jobs);
}

int pb_write_node_ring(const struct wire_ring *ring, struct pb_ring *ret)
{
    int r = pb_write_client_ring(ring, ret);

    ret->ring.access = pb_bytes(ring->access);
    return r;
}

int pb_read_member(const Quoit__Member *pb, struct arena *arena, struct wire_member *ret)
{
    if (pb_read_id(pb->id, &ret->id) < 0 ||
        pb_read_text(pb->name, LIMIT_NAME_BYTES, &ret->name) < 0 ||
        pb_read_text(pb->client_address, LIMIT_ADDRESS_BYTES, &ret->client_address) < 0 ||
        pb_read_text(pb->peer_address, LIMIT_ADDRESS_BYTES, &ret->peer_address) < 0 ||
        pb_read_text(pb->zone, LIMIT_NAME_BYTES, &ret->zone) < 0)
        return -ERR_BAD_REQUEST;
    ret->weight = pb->weight;
    ret->extra = (struct slice){0};
    return arena ? pb_read_extra(&pb->base, LIMIT_REGISTER_RING_BYTES, arena, &ret->extra) : 0;
}

static bool pb_ring_counts_ok(const Quoit__Ring *pb)
{
    uint32_t q = pb->n_partitions;

    return q >= LIMIT_PARTITIONS_MIN && q <= LIMIT_PARTITIONS_MAX && (q & (q - 1)) == 0 &&
           pb->n_replicas >= 1 && pb->n_replicas <= LIMIT_REPLICAS_MAX && pb->n_slots >= 1 &&
           pb->n_slots <= LIMIT_SLOTS_MAX && pb->n_members >= 1 &&
           pb->n_members <= LIMIT_MEMBERS_MAX && pb->n_voters <= LIMIT_VOTERS_MAX &&
           pb->n_buckets <= LIMIT_BUCKETS_MAX && pb->access.len <= ACCESS_BYTES_MAX;
}

static bool pb_ring_has_no_table(const Quoit__Ring *pb)
{
    return pb->n_fence == 0 && pb->n_primary == 0 && pb->n_slot_member == 0 &&
           pb->n_slot_incarnation == 0 && pb->n_slot_state == 0;
}

/* Checks that every index is in range, so that readers need not. */
static bool pb_ring_table_ok(const Quoit__Ring *pb)
{
    size_t n = (size_t)pb->n_partitions * pb->n_slots;

    if (pb->n_fence != pb->n_partitions || pb->n_primary != pb->n_partitions ||
        pb->n_slot_member != n || pb->n_slot_incarnation != n || pb->n_slot_state != n)
        return false;
    for (size_t i = 0; i < pb->n_partitions; i++) {
        if (pb->primary[i] >= pb->n_slots)
            return false;
    }
    for (size_t i = 0; i < n; i++) {
        bool exists = pb->slot_incarnation[i] != 0 || pb->slot_state[i] != SLOT_NONE;
        if (pb->slot_state[i] > SLOT_REPLACING || (exists && pb->slot_member[i] >= pb->n_members))
            return false;
    }
    return true;
}

static int pb_read_members(const Quoit__Ring *pb, struct arena *arena, struct wire_ring *ret)
{
    struct wire_member *members = arena_alloc(arena, pb->n_members * sizeof(*members));

    if (!members)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < pb->n_members; i++) {
        int r = pb_read_member(pb->members[i], arena, &members[i]);
        if (r < 0)
            return r;
    }
    ret->members = members;
    ret->n_members = pb->n_members;
    return 0;
}

static int pb_read_steps(const Quoit__Ring *pb, struct arena *arena, struct wire_ring *ret)
{
    size_t n = pb->n_step_kind;

    if (n > LIMIT_STEPS_MAX || pb->n_step_partition != n || pb->n_step_slot != n ||
        pb->n_step_member != n || pb->n_step_incarnation != n)
        return -ERR_BAD_REQUEST;
    struct wire_step *steps = n ? arena_alloc(arena, n * sizeof(*steps)) : NULL;
    if (n && !steps)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++) {
        steps[i] = (struct wire_step){.kind = (enum wire_step_kind)pb->step_kind[i],
                                      .partition = pb->step_partition[i],
                                      .slot = pb->step_slot[i],
                                      .member = pb->step_member[i],
                                      .incarnation = pb->step_incarnation[i]};
        if (pb->step_kind[i] < STEP_MOVE || pb->step_kind[i] > STEP_GROW ||
            steps[i].partition >= pb->n_partitions || steps[i].slot >= pb->n_slots ||
            steps[i].member >= pb->n_members)
            return -ERR_BAD_REQUEST;
    }
    ret->steps = steps;
    ret->n_steps = n;
    return 0;
}

int pb_read_jobs(Quoit__Job *const *pb, size_t n, struct arena *arena, const struct wire_job **ret)
{
    if (n > LIMIT_JOBS_MAX)
        return -ERR_BAD_REQUEST;
    struct wire_job *jobs = n ? arena_alloc(arena, n * sizeof(*jobs)) : NULL;
    if (n && !jobs)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++) {
        jobs[i] = (struct wire_job){.number = pb[i]->number,
                                    .state = (enum wire_job_state)pb[i]->state,
                                    .begun_ms = pb[i]->begun_ms,
                                    .ended_ms = pb[i]->ended_ms,
                                    .n_steps = pb[i]->n_steps,
                                    .n_bytes = pb[i]->n_bytes,
                                    .bounds = {pb[i]->limit, pb[i]->least, pb[i]->slots},
                                    .epoch = pb[i]->epoch,
                                    .replaced_by = pb[i]->replaced_by};
        if ((unsigned int)pb[i]->state < JOB_RUNNING ||
            (unsigned int)pb[i]->state > JOB_CANCELLING ||
            pb_read_text(pb[i]->text, LIMIT_JOB_TEXT_BYTES, &jobs[i].text) < 0 ||
            pb_read_text(pb[i]->by, LIMIT_JOB_BY_BYTES, &jobs[i].by) < 0 ||
            pb[i]->weights.len > LIMIT_JOB_WEIGHTS_BYTES)
            return -ERR_BAD_REQUEST;
        jobs[i].weights = pb_slice(pb[i]->weights);
        int r = pb_read_extra(&pb[i]->base, LIMIT_REGISTER_RING_BYTES, arena, &jobs[i].extra);
        if (r < 0)
            return r;
    }
    *ret = jobs;
    return 0;
}

static int pb_read_definitions(const Quoit__Ring *pb, struct arena *arena, struct wire_ring *ret)
{
    if ((pb->n_definitions && pb->n_definitions != pb->n_buckets) || pb->n_dropped % 2 ||
        pb->n_dropped / 2 > LIMIT_DROPPED_MAX)
        return -ERR_BAD_REQUEST;
    ret->next_bucket = pb->next_bucket;
    ret->dropped = (struct bucket_ids){pb->dropped, pb->n_dropped / 2};
    return pb_read_buckets(pb->definitions, pb->n_definitions, arena, &ret->definitions);
}

static int read_ring(const Quoit__Ring *pb, struct arena *arena, bool table_optional,
                     struct wire_ring *ret)
{
    if (!pb_ring_counts_ok(pb) || pb_read_id(pb->cluster_id, &ret->cluster_id) < 0 ||
        pb->token_secret.len != TOKEN_SECRET_BYTES)
        return -ERR_BAD_REQUEST;
    for (size_t i = 0; i < pb->n_voters; i++) {
        if (pb->voters[i] >= pb->n_members)
            return -ERR_BAD_REQUEST;
    }
    bool has_table = !(table_optional && pb_ring_has_no_table(pb));
    if (has_table && !pb_ring_table_ok(pb))
        return -ERR_BAD_REQUEST;
    int r = pb_read_members(pb, arena, ret);
    if (r == 0)
        r = pb_read_steps(pb, arena, ret);
    if (r == 0)
        r = pb_read_definitions(pb, arena, ret);
    if (r == 0)
        r = pb_read_jobs(pb->jobs, pb->n_jobs, arena, &ret->jobs);
    if (r == 0)
        r = pb_read_extra(&pb->base, LIMIT_REGISTER_RING_BYTES, arena, &ret->extra);
    if (r < 0)
        return r;
    ret->level = pb->level ? pb->level : LEVEL_FIRST;
    ret->n_jobs = pb->n_jobs;
    ret->access = pb_slice(pb->access);

    ret->epoch = pb->epoch;
    ret->space.seed = pb->token_seed;
    memcpy(ret->space.secret, pb->token_secret.data, TOKEN_SECRET_BYTES);
    ret->n_partitions = pb->n_partitions;
    ret->n_replicas = pb->n_replicas;
    ret->n_slots = pb->n_slots;
    ret->next_incarnation = pb->next_incarnation;
    ret->n_voters = pb->n_voters;
    ret->voters = pb->voters;
    ret->n_buckets = pb->n_buckets;
    ret->buckets = pb->buckets;
    ret->fence = has_table ? pb->fence : NULL;
    ret->primary = has_table ? pb->primary : NULL;
    ret->slot_member = has_table ? pb->slot_member : NULL;
    ret->slot_incarnation = has_table ? pb->slot_incarnation : NULL;
    ret->slot_state = has_table ? pb->slot_state : NULL;
    return 0;
}

int pb_read_ring(const Quoit__Ring *pb, struct arena *arena, bool table_optional,
                 struct wire_ring *ret)
{
    int r = read_ring(pb, arena, table_optional, ret);

    return r == -ERR_BAD_REQUEST && pb->level > level_max() ? -ERR_LEVEL : r;
}

int wire_ring_pack(const struct wire_ring *ring, struct buf *out)
{
    struct pb_ring pb;
    int r = pb_write_node_ring(ring, &pb);

    if (r == 0)
        r = pb_pack_bare(&pb.ring.base, out);
    pb_free_ring(&pb);
    return r;
}

int wire_ring_unpack(struct slice bytes, struct arena *arena, struct wire_ring *ret)
{
    ProtobufCMessage *msg;
    struct wire_ring ring = {0};
    int r = pb_unpack(&quoit__ring__descriptor, bytes, arena, &msg);

    if (r < 0)
        return r;
    r = pb_read_ring((const Quoit__Ring *)msg, arena, false, &ring);
    if (r < 0)
        return r;
    *ret = ring;
    return 0;
}
