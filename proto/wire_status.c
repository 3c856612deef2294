/* wire_status: the cluster as one node sees it, for operators; and the loads it is made of.
 *
 * A status is checked like every message: texts are printable and bounded, because they go to a
 * terminal, and a problem names an existing member. Unknown verdicts and states are refused,
 * because acting on them would be a guess. A problem of unknown kind is kept, because its texts
 * explain it.
 */
#include "proto/wire_pb.h"

#include <stdlib.h>

struct member_parts {
    Quoit__MemberStatus status;
    Quoit__Member member;
    struct pb_load load;
};

/* ---- packing ------------------------------------------------------------------------------- */

/* Returns NULL if all figures are zero, else ret. */
static Quoit__StrongLoad *write_strong(const struct wire_strong_load *from, Quoit__StrongLoad *ret)
{
    if (!from->n_led && !from->n_terms && !from->n_settled && !from->n_conflicts &&
        !from->n_waiting && !from->longest_ms)
        return NULL;
    quoit__strong_load__init(ret);
    ret->n_led = from->n_led;
    ret->n_terms = from->n_terms;
    ret->n_settled = from->n_settled;
    ret->n_conflicts = from->n_conflicts;
    ret->n_waiting = from->n_waiting;
    ret->longest_ms = from->longest_ms;
    ret->longest_for = (Quoit__StrongWait)from->longest_for;
    ret->longest_node = from->longest_node;
    return ret;
}

Quoit__Load *pb_write_load(const struct wire_load *load, struct pb_load *parts,
                           ProtobufCMessageUnknownField *extra)
{
    Quoit__Load *ret = &parts->load;

    if (!load->number)
        return NULL;
    quoit__load__init(ret);
    ret->number = load->number;
    ret->n_keys = load->n_keys;
    ret->n_bytes = load->n_bytes;
    ret->ops_per_s = load->ops_per_s;
    ret->disk_percent = load->disk_percent;
    ret->p99_us = load->p99_us;
    ret->flags = load->flags;
    ret->disk_bytes = load->disk_bytes;
    ret->disk_used_bytes = load->disk_used_bytes;
    ret->disk_missing_bytes = load->disk_missing_bytes;
    ret->disk_left_ms = load->disk_left_ms;
    ret->pause_us = load->pause_us;
    ret->n_behind = load->n_behind;
    ret->certificate_left_s = load->certificate_left_s;
    ret->plain_left_s = load->plain_left_s;
    ret->n_plain = load->n_plain;
    ret->user_left_s = load->user_left_s;
    ret->user = (ProtobufCBinaryData){.len = strlen(load->user), .data = (uint8_t *)load->user};
    ret->n_damaged = load->n_damaged;
    ret->damaged = (uint64_t *)load->damaged; /* only read */
    ret->strong = write_strong(&load->strong, &parts->strong);
    if (extra)
        pb_write_extra(slice_of(load->extra, load->n_extra), extra, &ret->base);
    return ret;
}

static void write_member(const struct wire_member_status *from, struct member_parts *parts)
{
    Quoit__MemberStatus *ret = &parts->status;

    quoit__member_status__init(ret);
    pb_write_member(&from->member, &parts->member, NULL);
    ret->member = &parts->member;
    ret->state = (uint32_t)from->state;
    ret->state_ms = from->state_ms;
    ret->heard_ms = from->heard_ms;
    ret->voter = from->voter;
    ret->n_slots = from->n_slots;
    ret->n_joining = from->n_joining;
    ret->boot = from->boot;
    ret->software = pb_bytes(from->software);
    ret->load = pb_write_load(&from->load, &parts->load, NULL);
}

static void write_problem(const struct wire_problem *from, Quoit__Problem *ret)
{
    quoit__problem__init(ret);
    ret->kind = (Quoit__ProblemKind)from->kind;
    ret->member = from->member;
    ret->text = pb_bytes(from->text);
    ret->advice = pb_bytes(from->advice);
}

static void write_numbers(const struct wire_status_result *from, Quoit__StatusResult *ret)
{
    ret->verdict = (Quoit__Verdict)from->verdict;
    ret->text = pb_bytes(from->text);
    ret->node_id = pb_id(&from->node_id);
    ret->cluster_id = pb_id(&from->cluster_id);
    ret->epoch = from->epoch;
    ret->n_partitions = from->n_partitions;
    ret->n_replicas = from->n_replicas;
    ret->n_up = from->n_up;
    ret->n_n_by_live = LIMIT_SLOTS_MAX + 1;
    ret->n_by_live = (uint32_t *)from->n_by_live; /* the generated struct knows no const */
    ret->n_no_quorum = from->n_no_quorum;
    ret->n_no_write = from->n_no_write;
    ret->level = from->level;
    ret->level_possible = from->level_possible;
}

/* The generated struct knows no const. */
static void write_counts(const struct wire_status_result *from, Quoit__StatusResult *ret)
{
    if (!from->vnode_records)
        return;
    ret->n_vnode_records = ret->n_vnode_tombstones = ret->n_vnode_digests =
        from->ring->n_partitions;
    ret->vnode_records = (uint64_t *)from->vnode_records;
    ret->vnode_tombstones = (uint64_t *)from->vnode_tombstones;
    ret->vnode_digests = (uint64_t *)from->vnode_digests;
}

struct bucket_parts {
    Quoit__BucketStatus status;
    Quoit__Bucket bucket;
};

/* parts: room for the buckets, then for the pointers to them. */
static void write_buckets(const struct wire_status_result *from, struct bucket_parts *parts,
                          Quoit__StatusResult *ret)
{
    ret->n_counted = from->n_counted;
    ret->n_buckets = from->n_buckets;
    ret->buckets = (Quoit__BucketStatus **)(parts + from->n_buckets);
    for (size_t i = 0; i < from->n_buckets; i++) {
        quoit__bucket_status__init(&parts[i].status);
        pb_write_bucket(&from->buckets[i].bucket, &parts[i].bucket, NULL);
        parts[i].status.bucket = &parts[i].bucket;
        parts[i].status.n_records = from->buckets[i].n_records;
        parts[i].status.n_bytes = from->buckets[i].n_bytes;
        ret->buckets[i] = &parts[i].status;
    }
}

int pb_write_status(const struct wire_status_result *status, Quoit__StatusResult *ret,
                    struct pb_ring *ring, void **ret_block)
{
    size_t n_ring = status->n_members, n = n_ring + status->n_candidates, m = status->n_problems;
    /* One block: members and candidates, problems, the pointers to both, then the buckets. */
    struct member_parts *members =
        calloc(1, n * (sizeof(*members) + sizeof(void *)) +
                      (m + 1) * (sizeof(Quoit__Problem) + sizeof(void *)) +
                      status->n_buckets * (sizeof(struct bucket_parts) + sizeof(void *)));
    Quoit__Problem *problems;
    Quoit__MemberStatus **to_members;
    Quoit__Problem **to_problems;

    if (!members)
        return -ERR_NO_MEMORY;
    *ret_block = members;
    problems = (Quoit__Problem *)(members + n);
    to_members = (Quoit__MemberStatus **)(problems + m);
    to_problems = (Quoit__Problem **)(to_members + n);
    for (size_t i = 0; i < n; i++) {
        write_member(i < n_ring ? &status->members[i] : &status->candidates[i - n_ring],
                     &members[i]);
        to_members[i] = &members[i].status;
    }
    for (size_t i = 0; i < m; i++) {
        write_problem(&status->problems[i], &problems[i]);
        to_problems[i] = &problems[i];
    }
    quoit__status_result__init(ret);
    write_numbers(status, ret);
    ret->n_members = n_ring;
    ret->members = to_members;
    ret->n_candidates = status->n_candidates;
    ret->candidates = to_members + n_ring;
    ret->n_problems = m;
    ret->problems = to_problems;
    write_buckets(status, (struct bucket_parts *)(to_problems + m), ret);
    if (!status->ring)
        return 0;
    write_counts(status, ret);
    ret->ring = &ring->ring;
    return pb_write_client_ring(status->ring, ring);
}

/* ---- unpacking ----------------------------------------------------------------------------- */

/* Unknown fields beyond LIMIT_LOAD_EXTRA_BYTES are dropped. */
static void read_load_extra(const Quoit__Load *pb, struct arena *arena, struct wire_load *ret)
{
    struct slice extra;

    if (pb_read_extra(&pb->base, LIMIT_LOAD_EXTRA_BYTES, arena, &extra) < 0 || extra.len == 0)
        return;
    memcpy(ret->extra, extra.data, extra.len);
    ret->n_extra = extra.len;
}

void wire_load_set_user(struct wire_load *load, struct slice name)
{
    memset(load->user, 0, sizeof(load->user));
    for (size_t i = 0; i < name.len && i < LOAD_USER_BYTES; i++)
        load->user[i] = (char)(name.data[i] > ' ' && name.data[i] <= '~' ? name.data[i] : '?');
}

static void read_strong(const Quoit__StrongLoad *pb, struct wire_strong_load *ret)
{
    bool known = (unsigned int)pb->longest_for <= WAIT_REPLICAS;

    *ret = (struct wire_strong_load){.n_led = pb->n_led,
                                     .n_terms = pb->n_terms,
                                     .n_settled = pb->n_settled,
                                     .n_conflicts = pb->n_conflicts,
                                     .n_waiting = pb->n_waiting,
                                     .longest_ms = pb->longest_ms,
                                     .longest_for =
                                         known ? (enum wire_wait)pb->longest_for : WAIT_NONE,
                                     .longest_node = pb->longest_node};
}

void pb_read_load(const Quoit__Load *pb, struct arena *arena, struct wire_load *ret)
{
    if (!pb)
        return;
    *ret = (struct wire_load){.number = pb->number,
                              .n_keys = pb->n_keys,
                              .n_bytes = pb->n_bytes,
                              .ops_per_s = pb->ops_per_s,
                              .disk_percent = pb->disk_percent,
                              .p99_us = pb->p99_us,
                              .flags = pb->flags,
                              .disk_bytes = pb->disk_bytes,
                              .disk_used_bytes = pb->disk_used_bytes,
                              .disk_missing_bytes = pb->disk_missing_bytes,
                              .disk_left_ms = pb->disk_left_ms,
                              .pause_us = pb->pause_us,
                              .n_behind = pb->n_behind,
                              .certificate_left_s = pb->certificate_left_s,
                              .plain_left_s = pb->plain_left_s,
                              .user_left_s = pb->user_left_s,
                              .n_plain = pb->n_plain};
    for (size_t i = 0; i < pb->n_damaged && i < LOAD_DAMAGED_MAX; i++)
        ret->damaged[ret->n_damaged++] = pb->damaged[i];
    wire_load_set_user(ret, slice_of(pb->user.data, pb->user.len));
    if (pb->strong)
        read_strong(pb->strong, &ret->strong);
    if (arena)
        read_load_extra(pb, arena, ret);
}

static int read_member(const Quoit__MemberStatus *pb, struct wire_member_status *ret)
{
    *ret = (struct wire_member_status){.state = (enum wire_member_state)pb->state,
                                       .state_ms = pb->state_ms,
                                       .heard_ms = pb->heard_ms,
                                       .voter = pb->voter,
                                       .n_slots = pb->n_slots,
                                       .n_joining = pb->n_joining,
                                       .boot = pb->boot};
    pb_read_load(pb->load, NULL, &ret->load);
    if (pb->state > MEMBER_STOPPED || !pb->member ||
        pb_read_member(pb->member, NULL, &ret->member) < 0)
        return -ERR_BAD_REQUEST;
    return pb_read_text(pb->software, LIMIT_NAME_BYTES, &ret->software);
}

static int read_problem(const Quoit__Problem *pb, size_t n_members, struct wire_problem *ret)
{
    bool known = (unsigned int)pb->kind <= PROBLEM_LAST;

    *ret = (struct wire_problem){.kind = known ? (enum wire_problem_kind)pb->kind : PROBLEM_NONE,
                                 .member = pb->member};
    if (pb->member > n_members || pb_read_text(pb->text, LIMIT_ERROR_TEXT_BYTES, &ret->text) < 0)
        return -ERR_BAD_REQUEST;
    return pb_read_text(pb->advice, LIMIT_ERROR_TEXT_BYTES, &ret->advice);
}

static int read_numbers(const Quoit__StatusResult *pb, struct wire_status_result *ret)
{
    *ret = (struct wire_status_result){.verdict = (enum wire_verdict)pb->verdict,
                                       .epoch = pb->epoch,
                                       .n_partitions = pb->n_partitions,
                                       .n_replicas = pb->n_replicas,
                                       .n_up = pb->n_up,
                                       .n_no_quorum = pb->n_no_quorum,
                                       .n_no_write = pb->n_no_write,
                                       .n_members = pb->n_members,
                                       .n_problems = pb->n_problems,
                                       .n_candidates = pb->n_candidates,
                                       .level = pb->level,
                                       .level_possible = pb->level_possible};
    if ((unsigned int)pb->verdict < VERDICT_HEALTHY ||
        (unsigned int)pb->verdict > VERDICT_UNAVAILABLE || pb->n_replicas > LIMIT_SLOTS_MAX ||
        pb->n_n_by_live > LIMIT_SLOTS_MAX + 1 || pb->n_members > LIMIT_MEMBERS_MAX ||
        pb->n_problems > LIMIT_PROBLEMS_MAX || pb->n_candidates > LIMIT_CANDIDATES_MAX ||
        pb_read_id(pb->node_id, &ret->node_id) < 0 ||
        pb_read_id(pb->cluster_id, &ret->cluster_id) < 0)
        return -ERR_BAD_REQUEST;
    for (size_t i = 0; i < pb->n_n_by_live; i++)
        ret->n_by_live[i] = pb->n_by_live[i];
    return pb_read_text(pb->text, LIMIT_ERROR_TEXT_BYTES, &ret->text);
}

/* The ring of a status names the same members. */
static int read_ring(const Quoit__Ring *pb, struct arena *arena, struct wire_status_result *ret)
{
    struct wire_ring *ring = arena_alloc(arena, sizeof(*ring));
    int r = ring ? pb_read_ring(pb, arena, false, ring) : -ERR_NO_MEMORY;

    if (r < 0)
        return r;
    ret->ring = ring;
    return ring->n_members == ret->n_members ? 0 : -ERR_BAD_REQUEST;
}

/* As many as the ring has partitions, or none. */
static int read_counts(const Quoit__StatusResult *pb, struct wire_status_result *ret)
{
    size_t n = pb->n_vnode_records;

    if (n == 0 && pb->n_vnode_tombstones == 0 && pb->n_vnode_digests == 0)
        return 0;
    if (!ret->ring || n != ret->ring->n_partitions || n != pb->n_vnode_tombstones ||
        n != pb->n_vnode_digests)
        return -ERR_BAD_REQUEST;
    ret->vnode_records = pb->vnode_records;
    ret->vnode_tombstones = pb->vnode_tombstones;
    ret->vnode_digests = pb->vnode_digests;
    return 0;
}

static int read_buckets(const Quoit__StatusResult *pb, struct arena *arena,
                        struct wire_status_result *ret)
{
    size_t n = pb->n_buckets;
    struct wire_bucket_status *buckets;

    if (n == 0)
        return 0;
    if (n > LIMIT_BUCKETS_MAX || pb->n_counted > pb->n_partitions)
        return -ERR_BAD_REQUEST;
    buckets = arena_alloc(arena, n * sizeof(*buckets));
    if (!buckets)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++) {
        if (pb_read_bucket(pb->buckets[i]->bucket, NULL, &buckets[i].bucket) < 0)
            return -ERR_BAD_REQUEST;
        buckets[i].n_records = pb->buckets[i]->n_records;
        buckets[i].n_bytes = pb->buckets[i]->n_bytes;
    }
    ret->buckets = buckets;
    ret->n_buckets = n;
    ret->n_counted = pb->n_counted;
    return 0;
}

int pb_read_status(const Quoit__StatusResult *pb, struct arena *arena,
                   const struct wire_status_result **ret)
{
    struct wire_status_result *status = arena_alloc(arena, sizeof(*status));
    struct wire_member_status *members, *candidates;
    struct wire_problem *problems;
    int r = status ? read_numbers(pb, status) : -ERR_NO_MEMORY;

    if (r < 0)
        return r;
    members = arena_alloc(arena, (pb->n_members + 1) * sizeof(*members)); /* never nothing */
    problems = arena_alloc(arena, (pb->n_problems + 1) * sizeof(*problems));
    candidates = arena_alloc(arena, (pb->n_candidates + 1) * sizeof(*candidates));
    if (!members || !problems || !candidates)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; r == 0 && i < pb->n_members; i++)
        r = read_member(pb->members[i], &members[i]);
    for (size_t i = 0; r == 0 && i < pb->n_candidates; i++)
        r = read_member(pb->candidates[i], &candidates[i]);
    for (size_t i = 0; r == 0 && i < pb->n_problems; i++)
        r = read_problem(pb->problems[i], pb->n_members, &problems[i]);
    status->members = members;
    status->problems = problems;
    status->candidates = candidates;
    if (r == 0 && pb->ring)
        r = read_ring(pb->ring, arena, status);
    if (r == 0)
        r = read_counts(pb, status);
    if (r == 0)
        r = read_buckets(pb, arena, status);
    if (r == 0)
        *ret = status;
    return r;
}
