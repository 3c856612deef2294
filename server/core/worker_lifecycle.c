/* worker_lifecycle: creates and frees a worker, and reports its state to the edge. Its step
 * function is in worker.c. */
#include "proto/base/bytes.h"
#include "server/core/barrier/barrier.h"
#include "server/core/batch/batch.h"
#include "server/core/feed/feed.h"
#include "server/core/index/index.h"
#include "server/core/replica/recent_writes.h"
#include "server/core/replica/replica.h"
#include "server/core/report/gauge.h"
#include "server/core/request/hedge.h"
#include "server/core/request/op.h"
#include "server/core/request/slow_trace.h"
#include "server/core/seam/script_pause.h"
#include "server/core/seam/strong_repair_queue.h"
#include "server/core/strong/strong.h"
#include "server/core/txn/sweeper.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"
#include "server/core/upkeep/purge.h"
#include "server/core/upkeep/salvage.h"
#include "server/core/upkeep/tidy.h"
#include <stdlib.h>

/* Under full load, clients keep over half of a worker even if all classes have work. Repair is
 * mostly idle, but a rolling restart waits for it. Streaming also has a rate in bytes, for the
 * sake of disks and links (upkeep/fill_pace.c). */
static const struct scheduler_policy policy = {.min_percent = {[WORK_QUERY] = 6,
                                                               [WORK_REPAIR] = 15,
                                                               [WORK_STREAMING] = 10,
                                                               [WORK_INDEX] = 6,
                                                               [WORK_CLEANUP] = 6,
                                                               [WORK_COUNTING] = 6},
                                               .pause_max_ms = 200};

/* An actor is 48 bits of node id, 9 of the boot number, 1 that marks forced versions
 * (coordinator_put.c) and 6 of the worker. */
static uint64_t actor_of(const struct worker_config *config, bool forced)
{
    uint64_t actor = bytes_get_be(config->node_id.b, 6);

    return actor << 16 | (config->boot & 0x1ff) << 7 | (uint64_t)forced << 6 | config->worker;
}

static int init_tables(struct worker *w)
{
    w->pendings = calloc(WORKER_PENDING_MAX, sizeof *w->pendings);
    w->ops = w->pendings ? malloc((w->ops_max + w->forwarded_max) * sizeof *w->ops) : NULL;
    if (!w->ops)
        return -ERR_NO_MEMORY;
    /* Free lists grow on demand (ops_high, pendings_high): an idle worker touches nothing. */
    w->ops_free = OP_NONE_INDEX;
    w->pendings_free = OP_NONE_INDEX;
    return 0;
}

struct worker *worker_new(const struct worker_config *config)
{
    struct worker *w = calloc(1, sizeof *w);

    if (!w)
        return NULL;
    w->node_id = config->node_id;
    w->node = config->node;
    w->nodes[w->node].was_suspect = config->was_suspect;
    w->index = config->worker;
    w->n_workers = config->n_workers;
    w->ops_max = config->ops_max ? config->ops_max : WORKER_OPS_MAX;
    w->forwarded_max = w->ops_max * w->n_workers < WORKER_OPS_TABLE_MAX
                           ? w->ops_max * (w->n_workers - 1)
                           : WORKER_OPS_TABLE_MAX - w->ops_max;
    w->inflight_bytes_max = config->inflight_bytes_max ? config->inflight_bytes_max
                                                       : WORKER_INFLIGHT_BYTES(config->n_workers);
    w->refuses_scripts = config->refuses_scripts;
    w->outcome_ms = config->outcome_ms ? config->outcome_ms : LIMIT_TXN_OUTCOME_MS;
    w->journal_bytes = config->journal_bytes ? config->journal_bytes : WORKER_JOURNAL_BYTES;
    prng_init(&w->prng, config->seed);
    hedge_init(w);
    slow_trace_init(w, config->slow_ms);
    list_init(&w->held[false].conns);
    list_init(&w->held[true].conns);
    admission_init(&w->reads, w->ops_max);
    admission_init(&w->writes, (uint32_t)admission_share(w->ops_max));
    clock_init(&w->clock, actor_of(config, false), config->clock_bound_ms);
    if (config->clock_watched)
        clock_be_watched(&w->clock);
    w->forced_actor = actor_of(config, true);
    wheel_init(&w->wheel, 0);
    list_init(&w->expired);
    list_init(&w->large_txns);
    list_init(&w->stamping);
    list_init(&w->gathered);
    list_init(&w->epoch_read.waiting);
    w->voted_epoch = config->voted_epoch;
    w->awaits_witnesses = config->awaits_witnesses;
    list_init(&w->gate);
    w->scheduler.policy = &policy;
    turns_init(w);
    list_init(&w->runnable);
    w->name = blob_copy(config->name);
    w->software = blob_copy(config->software);
    w->usage = usage_cache_new(w->index, w->n_workers);
    if (!w->name || !w->software || !w->usage || init_tables(w) < 0 ||
        antientropy_init(w, config->compare_ms, config->load_bytes) < 0 || heal_init(w) < 0 ||
        floors_init(w) < 0 || purge_init(w, config) < 0 || fill_init(w) < 0 || tidy_init(w) < 0 ||
        recent_writes_init(w) < 0 || gauges_init(w, config->round_ms) < 0 ||
        strong_repair_queue_init(w) < 0 || strong_init(w, config->known_bytes) < 0 ||
        sweeper_init(w) < 0 || batch_init(w) < 0 || salvage_init(w) < 0) {
        worker_free(w);
        return NULL;
    }
    return w;
}

struct usage_cache *worker_usage(struct worker *w)
{
    return w->usage;
}

void worker_free(struct worker *w)
{
    if (!w)
        return;
    for (uint32_t i = 0; w->ops && i < w->ops_high; i++)
        if (w->ops[i].used) {
            op_free(w, &w->ops[i]);
            worker_empty_graves(w);
        }
    worker_empty_graves(w);
    turns_deinit(w);
    antientropy_deinit(w);
    heal_deinit(w);
    purge_deinit(w);
    fill_deinit(w);
    tidy_deinit(w);
    salvage_deinit(w);
    recent_writes_deinit(w);
    gauges_deinit(w);
    usage_cache_free(w->usage);
    strong_repair_queue_deinit(w);
    strong_deinit(w);
    sweeper_deinit(w);
    index_deinit(w);
    feed_deinit(w);
    barrier_deinit(w);
    journal_deinit(w);
    floors_deinit(w);
    replica_deinit(w);
    batch_deinit(w);
    ring_unref(w->ring);
    blob_unref(w->name);
    blob_unref(w->software);
    free(w->ops);
    free(w->pendings);
    free(w);
}

uint64_t *worker_script_pause(struct worker *w)
{
    return &w->long_script_ms;
}

struct scheduler *worker_scheduler(struct worker *w)
{
    return &w->scheduler;
}

const struct ring *worker_ring(const struct worker *w)
{
    return w->ring;
}

void worker_stats(const struct worker *w, struct worker_stats *ret)
{
    *ret = w->stats;
    ret->n_ops = w->ops_used;
    ret->n_following = w->feed ? w->feed->n_changes : 0;
    ret->inflight_bytes = w->inflight_bytes;
    ret->n_pairs_differ = w->antientropy->n_pairs_differ;
    ret->n_behind = antientropy_n_behind(w);
    ret->n_untidy = tidy_n_left(w);
    ret->n_unsalvaged = salvage_n_pending(w);
    ret->n_damaged = heal_n_damaged(w);
    ret->unsettled_ms = floors_unsettled_ms(w);
    strong_measure(w, ret);
}

const struct worker_stats *worker_counters(const struct worker *w)
{
    return &w->stats;
}

void worker_floors(const struct worker *w, uint32_t partition, struct purge_floor *ret_opened,
                   struct purge_floor *ret_closed)
{
    const struct floor *f = floor_of(w, partition);

    *ret_opened = f ? f->opened : (struct purge_floor){0};
    *ret_closed = f ? f->closed : (struct purge_floor){0};
}

bool worker_clock_is_off(const struct worker *w, uint64_t wall_ms)
{
    return clock_is_off(&w->clock, wall_ms);
}

uint64_t worker_clean_epoch(struct worker *w)
{
    if (!w->ring || tidy_has_work(w) || w->floors->purging)
        return 0;
    for (uint32_t p = 0; w->floors->n_dropped > 0 && p < w->floors->n_shared; p++) {
        const struct floor *f = floor_of(w, p);

        if (f && f->purge)
            return 0;
    }
    return ring_epoch(w->ring);
}

bool worker_keeps_expired(const struct worker *w)
{
    return w->now_ms < w->keeps_expired_ms;
}

uint64_t worker_own_high(const struct worker *w)
{
    return floors_legacy_high(w);
}

/* A clock that is not trusted makes no stamp, and may be far ahead. */
uint64_t worker_clock(const struct worker *w)
{
    return clock_is_trusted(&w->clock) ? clock_next(&w->clock, w->wall_ms) : w->clock.last;
}

uint64_t worker_told_hlc(const struct worker *w, uint64_t wall_ms)
{
    return clock_told(&w->clock, wall_ms);
}

uint64_t worker_agreed_ms(const struct worker *w, uint64_t now_ms, bool *ret_is_steady)
{
    uint64_t time_ms;
    bool has_time =
        w->ring && clock_expiry_ms(&w->clock, now_ms, ring_wire(w->ring)->n_members == 1, &time_ms);

    *ret_is_steady = has_time && clock_is_steady(&w->clock, now_ms, w->purge->trust_ms);
    return has_time ? time_ms : 0;
}

bool worker_idle(const struct worker *w)
{
    return w->ops_used + w->n_forwarded == 0 && w->pendings_used == 0 && feed_n_waiting(w) == 0 &&
           barrier_deadline_ms(w) == UINT64_MAX;
}
