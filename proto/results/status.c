/* status: see status.h. A result is a deep copy, because it must outlive its frame. */
#include "proto/results/status.h"

#include <assert.h>

#include "proto/order_key.h"
#include "proto/results/policy.h"

#include "proto/base/c_string.h"

const char *status_text(struct arena *arena, struct slice from, bool *ok)
{
    const char *text = chars_keep(arena, from);

    *ok &= text != NULL;
    return text ? text : "";
}

struct quoit_bytes status_bytes(struct arena *arena, struct slice from, bool *ok)
{
    void *data = arena_alloc(arena, from.len + 1);

    *ok &= data != NULL;
    if (data && from.len)
        memcpy(data, from.data, from.len);
    return (struct quoit_bytes){.data = data, .len = from.len};
}

const char *const *status_texts(struct arena *arena, const struct slice *from, size_t n, bool *ok)
{
    const char **texts = arena_alloc(arena, (n + 1) * sizeof(*texts));

    *ok &= texts != NULL;
    for (size_t i = 0; texts && i < n; i++)
        texts[i] = status_text(arena, from[i], ok);
    return texts;
}

struct quoit_bucket status_bucket(struct arena *arena, const struct bucket *from, bool *ok)
{
    return (struct quoit_bucket){.id = from->id,
                                 .kind = from->kind,
                                 .name = status_text(arena, from->name, ok),
                                 .ttl_ms = from->ttl_ms};
}

const struct quoit_policy *status_policy(struct arena *arena, const struct bucket *from, bool *ok)
{
    const struct wire_policy *p = policy_of(from);
    const struct wire_policy filled = policy_filled(p);
    struct quoit_policy *to;
    uint32_t *on_demand;
    struct quoit_archive_mark *marks;

    if (!bucket_is_own(from->id))
        return NULL;
    to = arena_alloc(arena, sizeof(*to) + p->n_archived * sizeof(*marks) +
                                p->n_on_demand * sizeof(*on_demand));
    *ok &= to != NULL;
    if (!to)
        return NULL;
    marks = (void *)(to + 1);
    for (size_t i = 0; i < p->n_archived; i++)
        marks[i] = (struct quoit_archive_mark){p->archived[i].first, p->archived[i].end,
                                               p->archived[i].id};
    on_demand = memcpy(marks + p->n_archived, p->on_demand, p->n_on_demand * sizeof(*on_demand));
    *to = (struct quoit_policy){.size = sizeof(*to),
                                .archived = marks,
                                .n_archived = p->n_archived,
                                .on_demand = on_demand,
                                .n_on_demand = p->n_on_demand};
    *ok &= policy_from_wire(&filled, arena, to);
    return to;
}

const struct quoit_bucket_state *status_state(struct arena *arena, const struct bucket *from,
                                              const struct bucket *successor, bool *ok)
{
    struct quoit_bucket_state *to = arena_alloc(arena, sizeof(*to));

    *ok &= to != NULL;
    if (to)
        *to = (struct quoit_bucket_state){.feed = from->feed,
                                          .feed_ms = from->feed_ms,
                                          .pause = from->pause.epoch,
                                          .paused_for = from->pause.copy,
                                          .is_quiet = from->pause.is_reached,
                                          .successor = successor ? successor->id : 0,
                                          .request_id = status_request_id(from->id, successor),
                                          .is_successor = from->n_formers > 0,
                                          .is_redis = from->is_redis,
                                          .is_restoring = from->is_restoring,
                                          .pause_limit_ms = from->pause.limit_ms};
    return to;
}

static void fill_load(const struct wire_load *from, struct quoit_member *to)
{
    to->has_load = from->number > 0;
    to->n_keys = from->n_keys;
    to->n_bytes = from->n_bytes;
    to->ops_per_s = from->ops_per_s;
    to->p99_us = from->p99_us;
    to->disk_percent = from->disk_percent;
    to->no_space = from->flags & LOAD_NO_SPACE;
    to->clock_off = from->flags & LOAD_CLOCK;
    to->hangs = from->flags & LOAD_HANGS;
    to->behind = from->flags & LOAD_BEHIND;
}

/* The wire has milliseconds + 1, and 0 for never. A node may send any value. */
static int64_t heard_ms(uint64_t from)
{
    return from > INT64_MAX ? INT64_MAX : (int64_t)from - 1;
}

static void fill_member(const struct wire_member_status *from, struct arena *arena, bool *ok,
                        struct quoit_member *to)
{
    *to = (struct quoit_member){.name = status_text(arena, from->member.name, ok),
                                .zone = status_text(arena, from->member.zone, ok),
                                .client = status_text(arena, from->member.client_address, ok),
                                .peer = status_text(arena, from->member.peer_address, ok),
                                .software = status_text(arena, from->software, ok),
                                .weight = from->member.weight,
                                .state = (enum quoit_state)from->state,
                                .state_ms = from->state_ms,
                                .heard_ms = heard_ms(from->heard_ms),
                                .voter = from->voter,
                                .n_slots = from->n_slots,
                                .n_joining = from->n_joining,
                                .boot = from->boot};
    memcpy(to->id, from->member.id.b, WIRE_ID_BYTES);
    fill_load(&from->load, to);
}

static void fill_problem(const struct wire_problem *from, const struct quoit_member *members,
                         struct arena *arena, bool *ok, struct quoit_problem *to)
{
    *to = (struct quoit_problem){.kind = (uint32_t)from->kind,
                                 .member = from->member ? &members[from->member - 1] : NULL,
                                 .text = status_text(arena, from->text, ok),
                                 .advice = status_text(arena, from->advice, ok)};
}

static void fill_counts(const struct wire_status_result *from, uint32_t p, struct quoit_replica *to)
{
    if (!from->vnode_records || from->vnode_records[p] == 0 || from->vnode_tombstones[p] == 0 ||
        memcmp(to->member->id, from->node_id.b, WIRE_ID_BYTES) != 0)
        return;
    to->counted = true;
    to->n_records = from->vnode_records[p] - 1;
    to->n_tombstones = from->vnode_tombstones[p] - 1;
    to->digest = from->vnode_digests[p];
}

static void fill_partition(const struct wire_status_result *from, uint32_t p,
                           const struct quoit_member *members, struct quoit_partition *to)
{
    const struct wire_ring *ring = from->ring;

    *to = (struct quoit_partition){.fence = ring->fence[p], .primary = ring->primary[p]};
    for (uint32_t s = 0; s < ring->n_slots; s++) {
        size_t at = (size_t)p * ring->n_slots + s;
        const struct quoit_member *m;
        bool ready = ring->slot_state[at] == SLOT_READY;

        if (ring->slot_state[at] == SLOT_NONE)
            continue;
        m = &members[ring->slot_member[at]];
        to->n_live += ready && (m->state == QUOIT_UP || m->state == QUOIT_SUSPECT);
        to->replicas[to->n_replicas] = (struct quoit_replica){
            .slot = s, .member = m, .incarnation = ring->slot_incarnation[at], .joining = !ready};
        fill_counts(from, p, &to->replicas[to->n_replicas++]);
    }
}

static int fill_partitions(const struct wire_status_result *from, struct arena *arena,
                           struct quoit_status *to)
{
    const struct wire_ring *ring = from->ring;
    uint32_t n = wire_ring_n_shared(ring);
    struct quoit_partition *list = arena_alloc(arena, n * sizeof(*list));

    if (!list)
        return -ERR_NO_MEMORY;
    for (uint32_t p = 0; p < n; p++)
        fill_partition(from, p, to->members, &list[p]);
    to->n_partitions = n;
    to->partitions = list;
    return 0;
}

static const struct bucket *successor_of(const struct wire_status_result *from, uint32_t id)
{
    const struct bucket *found = NULL;

    for (size_t i = 0; !found && i < from->n_buckets; i++)
        found = bucket_successor(&from->buckets[i].bucket, 1, id);
    return found;
}

static int fill_buckets(const struct wire_status_result *from, struct arena *arena,
                        struct quoit_status *to)
{
    struct quoit_bucket_status *list = arena_alloc(arena, (from->n_buckets + 1) * sizeof(*list));
    const struct quoit_policy **policies =
        arena_alloc(arena, (from->n_buckets + 1) * sizeof(*policies));
    const struct quoit_bucket_state **states =
        arena_alloc(arena, (from->n_buckets + 1) * sizeof(*states));
    uint64_t *live_bytes = arena_alloc(arena, (from->n_buckets + 1) * sizeof(*live_bytes));
    bool ok = list && policies && states && live_bytes;

    for (size_t i = 0; ok && i < from->n_buckets; i++) {
        states[i] = status_state(arena, &from->buckets[i].bucket,
                                 successor_of(from, from->buckets[i].bucket.id), &ok);
        policies[i] = status_policy(arena, &from->buckets[i].bucket, &ok);
        list[i] = (struct quoit_bucket_status){
            .bucket = status_bucket(arena, &from->buckets[i].bucket, &ok),
            .n_records = from->buckets[i].n_records,
            .n_bytes = from->buckets[i].n_bytes};
        live_bytes[i] = from->buckets[i].live_bytes;
    }
    to->buckets = list;
    to->policies = policies;
    to->states = states;
    to->live_bytes = from->has_live_bytes ? live_bytes : NULL;
    to->n_buckets = from->n_buckets;
    to->n_counted = from->n_counted;
    return ok ? 0 : -ERR_NO_MEMORY;
}

/* The member whose id begins with `half`, or NULL. */
static const struct quoit_member *member_of(const struct wire_status_result *from, uint64_t half,
                                            const struct quoit_member *members)
{
    for (size_t i = 0; half && i < from->n_members; i++)
        if (wire_id_half(&from->members[i].member.id) == half)
            return &members[i];
    return NULL;
}

static int fill_strong(const struct wire_status_result *from, struct arena *arena,
                       struct quoit_status *to)
{
    struct quoit_strong_status *list = arena_alloc(arena, (from->n_members + 1) * sizeof(*list));
    enum quoit_wait *waits = arena_alloc(arena, (from->n_members + 1) * sizeof(*waits));

    if (!list || !waits)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < from->n_members; i++) {
        const struct wire_strong_load *s = &from->members[i].load.strong;

        waits[i] = (enum quoit_wait)s->longest_for;
        list[i] = (struct quoit_strong_status){
            .n_terms = s->n_terms,
            .n_settled = s->n_settled,
            .n_conflicts = s->n_conflicts,
            .n_led = s->n_led,
            .n_waiting = s->n_waiting,
            .longest_ms = s->longest_ms,
            .longest_for = waits[i] == QUOIT_WAIT_TRANSACTION ? QUOIT_WAIT_KEY : waits[i],
            .longest_on = member_of(from, s->longest_node, to->members)};
    }
    to->strong = list;
    to->waits = waits;
    return 0;
}

static int fill_tags(const struct wire_status_result *from, struct arena *arena,
                     struct quoit_status *to)
{
    struct quoit_member_tags *list = arena_alloc(arena, (from->n_members + 1) * sizeof(*list));
    bool ok = list != NULL;

    for (size_t i = 0; ok && i < from->n_members; i++) {
        struct slice rest = from->members[i].member.tags, tags[LIMIT_TAGS_MAX];
        size_t n = 0;

        while (n < LIMIT_TAGS_MAX && wire_tags_next(&rest, &tags[n]))
            n++;
        list[i] = (struct quoit_member_tags){.tags = n ? status_texts(arena, tags, n, &ok) : NULL,
                                             .n_tags = n,
                                             .is_only = from->members[i].member.is_only};
    }
    to->tags = list;
    return ok ? 0 : -ERR_NO_MEMORY;
}

static_assert((int)QUOIT_PARKED_OUT == PARKED_OUT && (int)QUOIT_GUARD_NO_MAJORITY == GUARD_LAST &&
                  (int)QUOIT_HEALING_MAINTENANCE == HEAL_STATE_MAINTENANCE,
              "the states and guards of quoit.h are those of the wire");

static int fill_runs(const struct wire_status_result *from, struct arena *arena,
                     struct quoit_status *to)
{
    const struct quoit_runs **list = arena_alloc(arena, (from->n_members + 1) * sizeof(*list));
    struct quoit_runs *all = arena_alloc(arena, (from->n_members + 1) * sizeof(*all));

    for (size_t i = 0; list && all && i < from->n_members; i++) {
        const struct wire_runs_load *runs = &from->members[i].load.runs;

        all[i] = (struct quoit_runs){runs->n_runs, runs->logical_bytes, runs->physical_bytes,
                                     runs->debt_bytes};
        list[i] = &all[i];
    }
    to->runs = list;
    return list && all ? 0 : -ERR_NO_MEMORY;
}

static int fill_round_trips(const struct wire_status_result *from, struct arena *arena,
                            struct quoit_status *to)
{
    size_t n = from->n_round_trips;
    const struct quoit_round_trip **list = arena_alloc(arena, (n + 1) * sizeof(*list));
    struct quoit_round_trip *all = arena_alloc(arena, (n + 1) * sizeof(*all));
    bool ok = list && all;

    for (size_t i = 0; ok && i < n; i++) {
        all[i].zone = status_text(arena, from->round_trips[i].zone, &ok);
        all[i].other_zone = status_text(arena, from->round_trips[i].other_zone, &ok);
        all[i].us = from->round_trips[i].us;
        list[i] = &all[i];
    }
    to->round_trips = list;
    to->n_round_trips = n;
    return ok ? 0 : -ERR_NO_MEMORY;
}

static int fill_healing(const struct wire_status_result *from, struct arena *arena,
                        struct quoit_status *to)
{
    const struct quoit_healing **list = arena_alloc(arena, (from->n_members + 1) * sizeof(*list));
    struct quoit_healing *all = arena_alloc(arena, (from->n_members + 1) * sizeof(*all));
    bool ok = list && all;

    for (size_t i = 0; ok && i < from->n_members; i++) {
        const struct wire_member_status *m = &from->members[i];

        all[i] = (struct quoit_healing){.parked = (enum quoit_parked)m->member.parked,
                                        .state = (enum quoit_heal_state)m->healing.state,
                                        .guard = (enum quoit_heal_guard)m->healing.guard,
                                        .left_ms = m->healing.left_ms,
                                        .text = status_text(arena, m->healing.text, &ok),
                                        .advice = status_text(arena, m->healing.advice, &ok)};
        list[i] = &all[i];
    }
    to->healing = list;
    to->backup_ms = from->backup_ms;
    to->restore_point_ms = from->restore_point_ms;
    to->heal_after_ms = from->heal_after_ms;
    to->trash_ms = from->trash_ms;
    to->n_trashed = from->n_trashed;
    to->standbys = status_standbys(arena, from->standbys, from->n_standbys, &ok);
    to->n_standbys = from->n_standbys;
    return ok ? 0 : -ERR_NO_MEMORY;
}

const struct quoit_standby *const *
status_standbys(struct arena *arena, const struct wire_write_fence *from, size_t n, bool *ok)
{
    const struct quoit_standby **list = arena_alloc(arena, (n + 1) * sizeof(*list));
    struct quoit_standby *all = arena_alloc(arena, (n + 1) * sizeof(*all));

    *ok &= list && all;
    for (size_t i = 0; list && all && i < n; i++) {
        all[i] = (struct quoit_standby){.bucket = from[i].bucket,
                                        .prefix = status_bytes(arena, from[i].prefix, ok),
                                        .state = (enum quoit_standby_state)from[i].state,
                                        .is_confirmed = from[i].is_confirmed,
                                        .generation = from[i].generation,
                                        .since = from[i].since,
                                        .peer = from[i].peer,
                                        .mirror = from[i].mirror,
                                        .reported_ms = from[i].reported_ms,
                                        .caught_up_ms = from[i].caught_up_ms,
                                        .complete_ms = from[i].complete_ms,
                                        .primary = status_text(arena, from[i].primary, ok),
                                        .stopped_ms = from[i].stopped_ms};
        list[i] = &all[i];
    }
    return list;
}

struct quoit_auto_balance status_auto_balance(const struct wire_auto_balance *from)
{
    return (struct quoit_auto_balance){(enum quoit_balance_by)from->by, balance_budget_bytes(from)};
}

const struct quoit_region_loss *const *
status_region_losses(struct arena *arena, const struct wire_region_loss *from, size_t n, bool *ok)
{
    const struct quoit_region_loss **list = arena_alloc(arena, (n + 1) * sizeof(*list));
    struct quoit_region_loss *all = arena_alloc(arena, (n + 1) * sizeof(*all));

    *ok &= list && all;
    for (size_t i = 0; list && all && i < n; i++) {
        all[i] = (struct quoit_region_loss){.region = status_text(arena, from[i].region, ok),
                                            .n_no_quorum = from[i].n_no_quorum,
                                            .n_no_replica = from[i].n_no_replica,
                                            .n_pinned = from[i].n_pinned,
                                            .stops_voters = from[i].stops_voters};
        list[i] = &all[i];
    }
    return list;
}

static void fill_numbers(const struct wire_status_result *from, struct quoit_status *to)
{
    *to = (struct quoit_status){.verdict = (enum quoit_verdict)from->verdict,
                                .epoch = from->epoch,
                                .n_partitions = from->n_partitions,
                                .n_replicas = from->n_replicas,
                                .n_up = from->n_up,
                                .n_no_quorum = from->n_no_quorum,
                                .n_no_write = from->n_no_write,
                                .n_members = from->n_members,
                                .n_problems = from->n_problems,
                                .n_candidates = from->n_candidates,
                                .level = from->level,
                                .level_possible = from->level_possible,
                                .n_own_partitions = from->n_own_partitions,
                                .auto_balance = status_auto_balance(&from->auto_balance)};
    memcpy(to->node_id, from->node_id.b, WIRE_ID_BYTES);
    memcpy(to->cluster_id, from->cluster_id.b, WIRE_ID_BYTES);
    for (uint32_t i = 0; i <= LIMIT_SLOTS_MAX; i++)
        to->n_by_live[i] = from->n_by_live[i];
}

int status_fill(const struct wire_status_result *from, struct arena *arena,
                const struct quoit_status **ret)
{
    struct quoit_status *to = arena_alloc(arena, sizeof(*to));
    struct quoit_member *members = arena_alloc(arena, (from->n_members + 1) * sizeof(*members));
    struct quoit_problem *problems = arena_alloc(arena, (from->n_problems + 1) * sizeof(*problems));
    struct quoit_member *candidates =
        arena_alloc(arena, (from->n_candidates + 1) * sizeof(*candidates));
    bool ok = to && members && problems && candidates;

    if (!ok)
        return -ERR_NO_MEMORY;
    fill_numbers(from, to);
    to->text = status_text(arena, from->text, &ok);
    to->pending = status_texts(arena, from->pending, from->n_pending, &ok);
    to->n_pending = from->n_pending;
    to->region_losses =
        status_region_losses(arena, from->region_losses, from->n_region_losses, &ok);
    to->n_region_losses = from->n_region_losses;
    to->lead = status_text(arena, from->lead, &ok);
    for (size_t i = 0; i < from->n_members; i++)
        fill_member(&from->members[i], arena, &ok, &members[i]);
    for (size_t i = 0; i < from->n_candidates; i++) {
        fill_member(&from->candidates[i], arena, &ok, &candidates[i]);
        candidates[i].candidate = true;
    }
    for (size_t i = 0; i < from->n_problems; i++)
        fill_problem(&from->problems[i], members, arena, &ok, &problems[i]);
    to->members = members;
    to->problems = problems;
    to->candidates = candidates;
    if (!ok || fill_buckets(from, arena, to) < 0 || fill_strong(from, arena, to) < 0 ||
        fill_tags(from, arena, to) < 0 || fill_healing(from, arena, to) < 0 ||
        fill_runs(from, arena, to) < 0 || fill_round_trips(from, arena, to) < 0 ||
        (from->ring && fill_partitions(from, arena, to) < 0))
        return -ERR_NO_MEMORY;
    *ret = to;
    return 0;
}
