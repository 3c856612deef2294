/* admin: see admin.h. A result is a deep copy, because it must outlive its frame. */
#include "client/library/admin.h"

#include <assert.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/results/jobs.h"
#include "proto/results/partitions.h"
#include "proto/results/sized.h"
#include "proto/results/status.h"
#include "proto/tls/crypto.h"

static_assert((int)QUOIT_CHANGE_REPLACE == CHANGE_REPLACE && (int)QUOIT_STEP_GROW == STEP_GROW &&
                  (int)QUOIT_JOB_SLOTS == JOB_SLOTS &&
                  (int)QUOIT_JOB_CANCELLING == JOB_CANCELLING &&
                  (int)QUOIT_BUCKET_DROP == BUCKET_DROP && (int)QUOIT_BUCKET_LWW == BUCKET_LWW &&
                  (int)QUOIT_CHANGE_FORGET_BALANCE == CHANGE_FORGET_BALANCE &&
                  (int)QUOIT_CHANGE_LEAD == CHANGE_LEAD &&
                  (int)QUOIT_BALANCE_BY_SIZE == BALANCE_BY_SIZE &&
                  (int)QUOIT_BALANCE_BUDGET == BALANCE_END_BUDGET,
              "kinds, orders and states");

/* ---- asking ------------------------------------------------------------------------------ */

void admin_changes(const struct quoit_change *from, size_t n, struct wire_change *to)
{
    for (size_t i = 0; i < n; i++)
        to[i] = (struct wire_change){.kind = (enum wire_change_kind)from[i].kind,
                                     .node = slice_str(from[i].node ? from[i].node : ""),
                                     .by = slice_str(from[i].by ? from[i].by : ""),
                                     .weight = from[i].weight};
}

struct slice admin_who(char text[LIMIT_JOB_BY_BYTES + 1])
{
    char host[LIMIT_JOB_BY_BYTES + 1] = "", buffer[4096];
    const char *name = geteuid() == 0 ? getenv("SUDO_USER") : NULL;
    struct passwd entry, *found = NULL;
    int n;

    if (!name && getpwuid_r(geteuid(), &entry, buffer, sizeof(buffer), &found) == 0 && found)
        name = entry.pw_name;
    if (gethostname(host, sizeof(host) - 1) < 0)
        host[0] = '\0';
    if (name)
        n = snprintf(text, LIMIT_JOB_BY_BYTES + 1, "%s@%s", name, host);
    else
        n = snprintf(text, LIMIT_JOB_BY_BYTES + 1, "user %u@%s", (unsigned int)geteuid(), host);
    n = n > (int)LIMIT_JOB_BY_BYTES ? (int)LIMIT_JOB_BY_BYTES : n;
    for (int i = 0; i < n; i++)
        if (text[i] < 0x20 || text[i] > 0x7e)
            text[i] = '?';
    return slice_of(text, (size_t)n);
}

int admin_check(const struct wire_request *asked, struct arena *arena, struct wire_request *ret)
{
    struct buf packed = {0};
    int r = wire_request_pack(asked, &packed);

    assert(!op_has_key(asked->op)); /* its direct codec would leave *ret pointing into `packed` */
    if (r == 0) {
        arena_reset(arena, WIRE_ARENA_BUDGET(packed.len));
        r = wire_request_unpack(
            slice_of(packed.data + LIMIT_FRAME_HEADER_BYTES, packed.len - LIMIT_FRAME_HEADER_BYTES),
            arena, ret);
        secret_wipe(packed.data, packed.len);
    }
    buf_deinit(&packed);
    return r;
}

/* ---- plans ------------------------------------------------------------------------------- */

static void fill_share(const struct wire_plan_share *from, struct arena *arena, bool *ok,
                       struct quoit_share *to)
{
    *to = (struct quoit_share){.name = status_text(arena, from->member.name, ok),
                               .zone = status_text(arena, from->member.zone, ok),
                               .weight = from->member.weight,
                               .joins = from->joins,
                               .up = from->up,
                               .leaving = from->leaving,
                               .slots_before = from->slots_before,
                               .slots_after = from->slots_after,
                               .bytes_before = from->bytes_before,
                               .bytes_after = from->bytes_after,
                               .n_in = from->n_in,
                               .n_out = from->n_out,
                               .disk_bytes = from->disk_bytes,
                               .disk_used_bytes = from->disk_used_bytes,
                               .disk_peak_bytes = from->disk_peak_bytes};
    memcpy(to->id, from->member.id.b, WIRE_ID_BYTES);
}

static void fill_steps(const struct wire_plan_result *from, const struct quoit_share *shares,
                       struct quoit_step *to)
{
    for (size_t i = 0; i < from->n_steps; i++) {
        const struct wire_plan_step *step = &from->steps[i];

        to[i] = (struct quoit_step){.kind = (enum quoit_step_kind)step->kind,
                                    .partition = step->partition,
                                    .slot = step->slot,
                                    .from = step->kind == STEP_GROW ? NULL : &shares[step->from],
                                    .to = &shares[step->to]};
    }
}

/* NULL if the plan is of another kind. */
static const struct quoit_balance *keep_balance(const struct wire_plan_result *from,
                                                struct arena *arena, bool *ok)
{
    const struct wire_balance_result *b = &from->balance;
    const struct quoit_balance_share **list;
    struct quoit_balance_share *shares;
    struct quoit_balance *to;

    if (!b->by)
        return NULL;
    to = arena_alloc(arena, sizeof(*to));
    list = arena_alloc(arena, (from->n_shares + 1) * sizeof(*list));
    shares = arena_alloc(arena, (from->n_shares + 1) * sizeof(*shares));
    *ok &= to && list && shares;
    if (!to || !list || !shares)
        return NULL;
    for (size_t i = 0; i < from->n_shares; i++) {
        const struct wire_plan_share *s = &from->shares[i];

        shares[i] = (struct quoit_balance_share){s->load_before, s->load_after, s->permille_before,
                                                 s->permille_after};
        list[i] = &shares[i];
    }
    *to = (struct quoit_balance){.by = (enum quoit_balance_by)b->by,
                                 .shares = list,
                                 .permille_before = b->permille_before,
                                 .permille_after = b->permille_after,
                                 .n_primaries = b->n_primaries,
                                 .end = (enum quoit_balance_end)b->end,
                                 .partition = b->partition,
                                 .text = status_text(arena, b->text, ok)};
    return to;
}

int admin_fill_plan(const struct wire_plan_result *from, struct arena *arena,
                    const struct quoit_plan **ret)
{
    struct quoit_plan *to = arena_alloc(arena, sizeof(*to));
    struct quoit_share *shares = arena_alloc(arena, (from->n_shares + 1) * sizeof(*shares));
    struct quoit_step *steps = arena_alloc(arena, (from->n_steps + 1) * sizeof(*steps));
    struct quoit_job *replaces = arena_alloc(arena, sizeof(*replaces));
    enum quoit_parked *parked = arena_alloc(arena, (from->n_shares + 1) * sizeof(*parked));
    bool ok = to && shares && steps && replaces && parked;

    if (!ok)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < from->n_shares; i++) {
        fill_share(&from->shares[i], arena, &ok, &shares[i]);
        parked[i] = (enum quoit_parked)from->shares[i].member.parked;
    }
    if (from->replaces)
        jobs_fill_one(from->replaces, arena, &ok, replaces);
    if (!ok)
        return -ERR_NO_MEMORY;
    fill_steps(from, shares, steps);
    *to = (struct quoit_plan){
        .epoch = from->epoch,
        .job = from->job,
        .n_shares = from->n_shares,
        .n_refusals = from->n_refusals,
        .n_steps = from->n_steps,
        .shares = shares,
        .refusals = status_texts(arena, from->refusals, from->n_refusals, &ok),
        .steps = steps,
        .n_bytes = from->n_bytes,
        .lower_bound = from->lower_bound,
        .n_replicas_before = from->n_replicas_before,
        .n_replicas_after = from->n_replicas_after,
        .zone_share = from->zone_member ? &shares[from->zone_member - 1] : NULL,
        .zone_permille = from->zone_permille,
        .bytes_per_s = from->rate,
        .replaces = from->replaces ? replaces : NULL,
        .n_replaces_moved = from->replaces_moved,
        .n_left = from->left_moves,
        .intervals = partitions_list(arena, from->intervals, from->n_intervals, NULL, &ok),
        .warnings = status_texts(arena, from->warnings, from->n_warnings, &ok),
        .n_intervals = from->n_intervals,
        .n_warnings = from->n_warnings,
        .is_at_once = from->at_once,
        .balance = keep_balance(from, arena, &ok),
        .n_placed = from->n_placed,
        .n_pending = from->n_pending,
        .cross_zone_bytes = from->cross_zone_bytes,
        .trash_ms = from->trash_ms,
        .latency_ms = from->latency_ms,
        .parked = parked,
        .region_losses =
            status_region_losses(arena, from->region_losses, from->n_region_losses, &ok),
        .n_region_losses = from->n_region_losses,
        .auto_balance = status_auto_balance(&from->auto_balance)};
    if (!ok)
        return -ERR_NO_MEMORY;
    *ret = to;
    return 0;
}

/* ---- levels ------------------------------------------------------------------------------ */

int admin_fill_upgrade(const struct wire_upgrade_result *from, struct arena *arena,
                       struct quoit_upgrade *theirs)
{
    struct quoit_node_levels *nodes = arena_alloc(arena, (from->n_nodes + 1) * sizeof(*nodes));
    struct quoit_upgrade ours = {
        .level = from->level, .possible = from->possible, .nodes = nodes, .n_nodes = from->n_nodes};
    bool ok = nodes != NULL;

    for (size_t i = 0; ok && i < from->n_nodes; i++) {
        nodes[i] =
            (struct quoit_node_levels){.name = status_text(arena, from->nodes[i].name, &ok),
                                       .software = status_text(arena, from->nodes[i].software, &ok),
                                       .least = from->nodes[i].least,
                                       .most = from->nodes[i].most};
        memcpy(nodes[i].id, from->nodes[i].id.b, WIRE_ID_BYTES);
    }
    if (!ok)
        return -ERR_NO_MEMORY;
    sized_write(theirs, &ours, sizeof(ours));
    return 0;
}

/* ---- buckets ----------------------------------------------------------------------------- */

int admin_fill_buckets(const struct wire_bucket_result *from, struct arena *arena,
                       struct quoit_buckets *theirs)
{
    struct quoit_bucket *buckets = arena_alloc(arena, (from->n_buckets + 1) * sizeof(*buckets));
    const struct quoit_policy **policies =
        arena_alloc(arena, (from->n_buckets + 1) * sizeof(*policies));
    const struct quoit_bucket_state **states =
        arena_alloc(arena, (from->n_buckets + 1) * sizeof(*states));
    struct quoit_buckets ours = {.epoch = from->epoch,
                                 .buckets = buckets,
                                 .n_buckets = from->n_buckets,
                                 .policies = policies,
                                 .states = states};
    bool ok = buckets && policies && states;

    if (!ok)
        return -ERR_NO_MEMORY;
    ours.warning = status_text(arena, from->warning, &ok);
    ours.redis_bucket = status_text(arena, from->redis_bucket, &ok);
    ours.trash_ms = from->trash_ms;
    for (size_t i = 0; ok && i < from->n_buckets; i++) {
        buckets[i] = status_bucket(arena, &from->buckets[i], &ok);
        policies[i] = status_policy(arena, &from->buckets[i], &ok);
        states[i] =
            status_state(arena, &from->buckets[i],
                         bucket_successor(from->buckets, from->n_buckets, buckets[i].id), &ok);
    }
    if (!ok)
        return -ERR_NO_MEMORY;
    sized_write(theirs, &ours, sizeof(ours));
    return 0;
}

enum quoit_scheme quoit_bucket_scheme(uint32_t id)
{
    return (enum quoit_scheme)bucket_scheme(id);
}
