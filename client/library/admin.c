/* admin: see admin.h. A result is a deep copy, because it must outlive its frame. */
#include "client/library/admin.h"

#include <assert.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/results/jobs.h"
#include "proto/results/partitions.h"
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
        crypto_wipe(packed.data, packed.len);
    }
    buf_deinit(&packed);
    return r;
}

/* ---- plans ------------------------------------------------------------------------------- */

static struct quoit_share share(struct builder *b, const struct wire_plan_share *from)
{
    struct quoit_share to = {.name = builder_text(b, from->member.name),
                             .zone = builder_text(b, from->member.zone),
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

    memcpy(to.id, from->member.id.b, WIRE_ID_BYTES);
    return to;
}

static struct quoit_step step(const struct wire_plan_step *from, const struct quoit_share *shares)
{
    return (struct quoit_step){.kind = (enum quoit_step_kind)from->kind,
                               .partition = from->partition,
                               .slot = from->slot,
                               .from = from->kind == STEP_GROW ? NULL : &shares[from->from],
                               .to = &shares[from->to]};
}

static const struct quoit_balance *balance(struct builder *b, const struct wire_plan_result *plan)
{
    const struct wire_balance_result *from = &plan->balance;
    const struct wire_plan_share *s = plan->shares;
    struct quoit_balance to = {.by = (enum quoit_balance_by)from->by,
                               .permille_before = from->permille_before,
                               .permille_after = from->permille_after,
                               .n_primaries = from->n_primaries,
                               .end = (enum quoit_balance_end)from->end,
                               .partition = from->partition,
                               .text = builder_text(b, from->text)};

    to.shares =
        BUILD_LIST(b, struct quoit_balance_share, plan->n_shares,
                   {s[i].load_before, s[i].load_after, s[i].permille_before, s[i].permille_after});
    return builder_copy(b, &to, sizeof(to));
}

int admin_fill_plan(const struct wire_plan_result *from, struct arena *arena,
                    const struct quoit_plan **ret)
{
    struct builder b = {arena};
    struct quoit_plan *to = builder_take(&b, 1, sizeof(*to));
    const struct quoit_share *shares =
        BUILD_ARRAY(&b, struct quoit_share, from->n_shares, share(&b, &from->shares[i]));
    const struct quoit_step *steps =
        BUILD_ARRAY(&b, struct quoit_step, from->n_steps, step(&from->steps[i], shares));

    if (b.has_failed)
        return -ERR_NO_MEMORY;
    *to = (struct quoit_plan){
        .epoch = from->epoch,
        .job = from->job,
        .n_shares = from->n_shares,
        .n_refusals = from->n_refusals,
        .n_steps = from->n_steps,
        .shares = shares,
        .refusals = builder_texts(&b, from->refusals, from->n_refusals),
        .steps = steps,
        .n_bytes = from->n_bytes,
        .lower_bound = from->lower_bound,
        .n_replicas_before = from->n_replicas_before,
        .n_replicas_after = from->n_replicas_after,
        .zone_share = from->zone_member ? &shares[from->zone_member - 1] : NULL,
        .zone_permille = from->zone_permille,
        .bytes_per_s = from->rate,
        .n_replaces_moved = from->replaces_moved,
        .n_left = from->left_moves,
        .intervals = partitions_list(&b, from->intervals, from->n_intervals, NULL),
        .warnings = builder_texts(&b, from->warnings, from->n_warnings),
        .n_intervals = from->n_intervals,
        .n_warnings = from->n_warnings,
        .is_at_once = from->at_once,
        .balance = from->balance.by ? balance(&b, from) : NULL,
        .n_placed = from->n_placed,
        .n_pending = from->n_pending,
        .cross_zone_bytes = from->cross_zone_bytes,
        .trash_ms = from->trash_ms,
        .latency_ms = from->latency_ms,
        .region_losses = status_region_losses(&b, from->region_losses, from->n_region_losses),
        .n_region_losses = from->n_region_losses,
        .auto_balance = status_auto_balance(&from->auto_balance)};
    to->parked = BUILD_ARRAY(&b, enum quoit_parked, from->n_shares,
                             (enum quoit_parked)from->shares[i].member.parked);
    if (from->replaces)
        to->replaces = BUILD_ARRAY(&b, struct quoit_job, 1, jobs_one(&b, from->replaces));
    if (b.has_failed)
        return -ERR_NO_MEMORY;
    *ret = to;
    return 0;
}

/* ---- levels ------------------------------------------------------------------------------ */

static struct quoit_node_levels levels(struct builder *b, const struct wire_node_levels *from)
{
    struct quoit_node_levels to = {.name = builder_text(b, from->name),
                                   .software = builder_text(b, from->software),
                                   .least = from->least,
                                   .most = from->most};

    memcpy(to.id, from->id.b, WIRE_ID_BYTES);
    return to;
}

int admin_fill_upgrade(const struct wire_upgrade_result *from, struct arena *arena,
                       struct quoit_upgrade *theirs)
{
    struct builder b = {arena};
    struct quoit_upgrade ours = {
        .level = from->level, .possible = from->possible, .n_nodes = from->n_nodes};

    ours.nodes =
        BUILD_ARRAY(&b, struct quoit_node_levels, from->n_nodes, levels(&b, &from->nodes[i]));
    return builder_finish(&b, theirs, &ours, sizeof(ours));
}

/* ---- buckets ----------------------------------------------------------------------------- */

int admin_fill_buckets(const struct wire_bucket_result *from, struct arena *arena,
                       struct quoit_buckets *theirs)
{
    struct builder b = {arena};
    const struct bucket *all = from->buckets;
    size_t n = from->n_buckets;
    struct quoit_buckets ours = {.epoch = from->epoch,
                                 .n_buckets = n,
                                 .warning = builder_text(&b, from->warning),
                                 .redis_bucket = builder_text(&b, from->redis_bucket),
                                 .trash_ms = from->trash_ms};

    ours.buckets = BUILD_ARRAY(&b, struct quoit_bucket, n, status_bucket(&b, &all[i]));
    ours.policies = BUILD_ARRAY(&b, const struct quoit_policy *, n, status_policy(&b, &all[i]));
    ours.states = BUILD_ARRAY(&b, const struct quoit_bucket_state *, n,
                              status_state(&b, &all[i], bucket_successor(all, n, all[i].id)));
    return builder_finish(&b, theirs, &ours, sizeof(ours));
}

enum quoit_scheme quoit_bucket_scheme(uint32_t id)
{
    return (enum quoit_scheme)bucket_scheme(id);
}
