/* store_upkeep: see store_upkeep.h. */
#include "server/edge/control/usage/store_upkeep.h"

#include "proto/base/number.h"
#include "server/core/ring/ring.h"
#include "server/edge/control/usage/usage_tracker.h"
#include "server/edge/worker/worker_loop.h"

/* A wide gap passes from worker to worker, each time by a report. */
#define GAP_REPORT_MS 20u

#define STEP_TEXT(name, text) [name] = (text),

static void report(struct usage_tracker *u, const struct store_gap *gap)
{
    uint64_t token = store_cursor_token(store_bound_slice(&gap->low));
    struct blob *copy = blob_copy(slice_of(gap, sizeof(*gap)));
    struct event event = {.type = EVENT_GAP};

    if (!copy)
        return;
    event.u.gap = (const struct store_gap *)(const void *)copy->data;
    (void)cluster_feed(u->cluster, token_worker(token, u->node->n_workers), &event, copy);
}

/* The gaps take turns, so that one that cannot be repaired does not keep the others waiting. */
static void report_gap(uv_timer_t *timer)
{
    struct usage_tracker *u = timer->data;
    struct store *store = u->node->store;
    struct store_gap gaps[STORE_GAPS_MAX];
    size_t n = store->ops->gaps(store, gaps);
    const struct store_gap *gap = n ? &gaps[u->store_upkeep.n_reports++ % n] : NULL;

    if (!gap)
        return;
    uv_timer_start(timer, report_gap, GAP_REPORT_MS, 0);
    if (gap->serial <= u->node->gaps_given_up)
        store->ops->close_gap(store, gap->serial, store_bound_slice(&gap->high));
    else
        report(u, gap);
}

static bool has_leftovers(const struct node *n, uint64_t epoch)
{
    for (uint32_t i = 0; i < n->n_workers; i++)
        if (meter_get(&n->workers[i]->meters.clean_epoch) < epoch)
            return true;
    return false;
}

static void begin_compaction_if_due(struct usage_tracker *u)
{
    uint64_t *epoch = &u->store_upkeep.compact_epoch;

    if (*epoch == 0 || has_leftovers(u->node, *epoch))
        return;
    *epoch = 0;
    u->node->store->ops->compact(u->node->store);
}

void store_upkeep_init(struct usage_tracker *u)
{
    uv_timer_init(&u->loop->uv, &u->store_upkeep.gap_timer);
    u->store_upkeep.gap_timer.data = u;
}

void store_upkeep_tick(struct usage_tracker *u)
{
    if (u->load.store.runs.n_gaps > 0)
        report_gap(&u->store_upkeep.gap_timer);
    begin_compaction_if_due(u);
}

struct wire_compact_result store_upkeep_compact(struct usage_tracker *u,
                                                const struct wire_compact_request *request)
{
    static const char *const steps[] = {STORE_COMPACT_STEPS(STEP_TEXT)};
    struct wire_compact_result ret = {.node = u->node->disk.node_id};
    struct store *store = u->node->store;
    struct store_stats s = u->load.store;

    if (request->epoch)
        u->store_upkeep.compact_epoch = max_u64(request->epoch, ring_epoch(u->cluster->ring));
    begin_compaction_if_due(u);
    (void)store->ops->stats(store, u->loop->index, &s);
    ret.n_bytes = s.used_bytes + s.free_bytes + s.in_memory_bytes;
    ret.n_tombstones = s.n_tombstones;
    if (u->store_upkeep.compact_epoch) {
        ret.state = COMPACT_RUNNING;
        ret.text = slice_str("removing dropped and moved records");
    } else if (s.compact.n_ended < s.compact.n_asked) {
        ret.state = COMPACT_RUNNING;
        ret.text = slice_str(steps[s.compact.step]);
        ret.percent = s.compact.percent;
    } else if (s.compact.error) {
        ret.state = COMPACT_FAILED;
        ret.text = slice_str(s.compact.error == -ERR_NO_SPACE ? "it needs more free disk space"
                                                              : err_text(s.compact.error));
    } else if (s.compact.n_ended > 0) {
        ret.state = COMPACT_DONE;
    }
    return ret;
}
