/* worker_loop: one worker thread: a loop, a core worker, and its queue of the store. See
 * worker_loop.c; effects are carried out in worker_effects.c. */
#ifndef QUOIT_EDGE_WORKER_LOOP_H
#define QUOIT_EDGE_WORKER_LOOP_H

#include "proto/base/number.h"
#include "server/base/spares.h"
#include "server/core/activity/recent_rates.h"
#include "server/core/activity/request_sampler.h"
#include "server/core/seam/batch_step.h"
#include "server/edge/front/auth.h"
#include "server/edge/loop/listener.h"
#include "server/edge/process/node.h"
#include "server/edge/worker/dones.h"
#include "server/edge/worker/forward.h"
#include "server/edge/worker/link.h"
#include "server/edge/worker/meter.h"
#include "server/edge/worker/parked.h"
#include "server/edge/worker/peers.h"
#include "server/edge/worker/question.h"
#include "server/edge/worker/slow_report.h"
#include "server/edge/worker/stretch.h"

/* Rounds of one flush. Submitting and posting can fail and feed new events, hence several. */
#define FLUSH_ROUNDS_MAX 4u

/* Completed disk fetches taken from the store in one call. */
#define FETCHED_MAX 64u
/* Minimum interval between log lines about reads that wait for the disk. */
#define COLD_TELL_MS 60000u
/* Minimum interval between log lines about records healed or fetched from other replicas. */
#define REPAIRS_TELL_MS 1000u

/* Minimum interval between log lines that name a damaged record, which scans keep meeting until it
 * is healed. */
#define DAMAGED_TELL_MS 10000u

/* A worker that was held up finds several looks in its mailbox. It ends no second that is shorter
 * than this. */
#define SHEET_MIN_MS 500u

/* Connections refused at the limit that may linger at a time to read the error. */
#define REFUSED_MAX 64u

/* Operations of up to BATCH_SMALL_BYTES are copied into a shared blob, so that a put needs no
 * allocation of its own. An operation that waits for the disk pins its whole blob: 16 MiB for
 * STORE_FETCH_MAX of them. */
#define BATCH_SHARED_BYTES (16u << 10)
#define BATCH_SMALL_BYTES 1024u

/* Operations that the store has not accepted yet: those of this wake-up, and those it had no room
 * for. Each holds a reference to the blob with its bytes, so that each can be released alone. */
struct store_batch {
    struct store_op *ops;
    uint32_t n, cap;
    uint32_t n_waiting;  /* leading operations that the store had no room for */
    size_t bytes;        /* of their keys and values; at most about STORE_QUEUE_BYTES_MAX */
    struct blob *shared; /* takes the next small operation; or NULL */
    size_t shared_len;   /* its bytes in use */
};

/* A stopping worker is done after this long without a client request, so that requests sent before
 * the client saw SHUTTING_DOWN still get a reply. Checked every STOP_TICK_MS. */
#define STOP_QUIET_MS 100u
/* Longest time that a stopping worker goes on refusing clients that keep asking. Longer than a
 * distant client needs to see the first refusal. */
#define STOP_REFUSE_MS 1000u
#define STOP_TICK_MS 10u

/* Clients that wait for a time: see client_wake. */
struct wakes {
    struct list now, later;
    uv_timer_t timer;
    uint64_t due_ms; /* of the timer; UINT64_MAX: not set */
};

struct worker_loop {
    struct loop loop; /* first: hooks get this */
    struct node *node;
    uint32_t index;
    struct worker *core;
    struct effects *effects;
    struct dones dones;
    struct store_batch batch;
    struct parked parked;
    uint64_t cold_told_ms; /* 0: never */
    uint64_t repairs_told, heals_told, repairs_told_ms;
    uint64_t damaged_tell_ms; /* no line about a damaged record before */
    struct list *outboxes;    /* [n_workers] letters of this wake-up */
    uint64_t outbox_set;      /* a bit for each that has any */
    struct peers peers;
    struct listener listener;
    struct listener redis_listener; /* start.c starts it, or leaves it zero */
    size_t multi_bytes; /* of the commands that Redis clients have queued in open MULTIs */
    struct spares spare_jobs, spare_requests; /* of Redis clients */
    struct wakes wakes;
    struct doorway doorway;
    uv_timer_t timer;     /* of the core */
    uv_timer_t tick;      /* while stopping */
    uint64_t stopping_ms; /* when stopping began */
    uint64_t quiet_ms;    /* stopping: time of the last request; finishing: its start */
    uint64_t armed_ms;    /* due time of `timer`; UINT64_MAX = not set */
    uint64_t armed_at_ms; /* when it was set */
    uint64_t reads_ns;    /* when the work began that is still to be charged; 0: there is none */
    uint64_t durable;     /* the durable LSN last reported to the core */
    uint64_t given;       /* LSN of the last operation that the store took */
    uint64_t moved_ms;    /* when `durable` last advanced, or fell behind `given` */
    struct ring *ring;    /* last told to the core, or NULL */
    struct list optional; /* clients that yield to new ones, the oldest first */
    uint32_t n_refused;
    uint32_t n_questions; /* asked of control and not answered yet */
    struct own_question own;
    struct usage_walk *usage;
    struct meters meters;
    struct stretches stretches;
    struct request_counts tally;
    struct request_counts_tab gone_tab; /* of requests whose client has not waited for the answer */
    struct request_sampler recorder;
    uint32_t n_idle_sheets; /* sent since the last one with requests */
    bool has_read_large;    /* during this frame of a client, which is then not a quick one */
    bool has_held;          /* clients may be waiting for room: client_must_wait */
    bool owes_step;      /* the core has had events of a batch, and not its last step (event.h) */
    bool is_timer_stale; /* the core's deadline may have changed since arm_timer */
    bool stepping, read, stopping, finishing, idle_told, closing;
    uv_thread_t thread;
    struct slow_reports slow;
    struct forward forward;
};

/* 0 or negative; call worker_loop_free after a failure too. Takes over fds, the worker's listening
 * sockets for clients. */
int worker_loop_new(struct node *node, uint32_t index, struct listener_fds *fds,
                    uint64_t clock_bound_ms, struct worker_loop **ret);
int worker_loop_start(struct worker_loop *wl); /* starts the thread; 0 or -ERR_IO */
void worker_loop_join(struct worker_loop *wl);
/* After the thread has ended and the store is closed. Accepts NULL. */
void worker_loop_free(struct worker_loop *wl);

/* Fills in the event's times, steps the core and carries out the effects. Loop thread only, and not
 * from inside a step. */
void worker_loop_feed(struct worker_loop *wl, struct event *event);

/* The same for a client's request, which joins a batch if it can. */
enum batch_taken worker_loop_feed_request(struct worker_loop *wl, struct event *event);
/* The same for a run of events: see batch_step_run. */
void worker_loop_feed_run(struct worker_loop *wl, struct event *events, size_t n);
/* Answers the gets that need only this worker's store now, instead of in the flush. */
void worker_loop_read_batches(struct worker_loop *wl);

/* Call before a scan or another long read. Its time is charged to the worker's scheduler once the
 * core has taken its result. */
static inline void worker_loop_time_read(struct worker_loop *wl)
{
    if (!wl->reads_ns)
        wl->reads_ns = uv_hrtime();
}

/* Tells the core that the worker has stood still, if its timer is overdue. Call before a peer's
 * message and before each step, since any step may run the overdue work. The sockets may not show
 * the standstill: they know only the age of their newest bytes. */
static inline void worker_loop_note_overdue(struct worker_loop *wl)
{
    uint64_t now_ms = loop_now_ms(&wl->loop), due_ms = max_u64(wl->armed_ms, wl->armed_at_ms);

    if (minus_u64(now_ms, due_ms) > LOOP_LAG_MS)
        worker_stood_still(wl->core, due_ms, now_ms);
}

/* Posts a letter to another worker at the end of this wake-up. */
static inline void worker_loop_send(struct worker_loop *wl, uint32_t to, struct letter *letter)
{
    _Static_assert(LIMIT_WORKERS_MAX <= 64, "outbox_set has a bit for each worker");
    list_append(&wl->outboxes[to], &letter->link);
    wl->outbox_set |= 1ull << to;
}

/* The sum of a meter over all workers, as in WORKERS_SUM(node, took[verb][0]). Any thread. */
#define WORKERS_SUM(node, field) workers_sum(node, offsetof(struct meters, field))
static inline uint64_t workers_sum(const struct node *node, size_t offset)
{
    uint64_t n = 0;

    for (uint32_t i = 0; i < node->n_workers; i++)
        n += meter_get((const meter *)((const char *)&node->workers[i]->meters + offset));
    return n;
}

/* worker_effects.c */
void worker_effects_run(struct worker_loop *wl, struct effects *effects);
/* Carries out an EFFECT_REPLY for a connection of this worker. */
void worker_effects_reply(struct worker_loop *wl, const struct effect *e);
int worker_effects_init(struct worker_loop *wl);
void worker_effects_deinit(struct worker_loop *wl);

/* worker_store.c */
/* Each carries out the effect of its name; worker_store_write an EFFECT_STORE. */
void worker_store_get(struct worker_loop *wl, const struct effect *e);
void worker_store_write(struct worker_loop *wl, const struct effect *e);
void worker_store_load(struct worker_loop *wl, const struct effect *e);
void worker_store_purge(struct worker_loop *wl, const struct effect *e);
void worker_store_wipe(struct worker_loop *wl, const struct effect *e);
void worker_store_save(struct worker_loop *wl, const struct effect *e);
/* Carries out up to FETCHED_MAX operations whose data has come from disk; results of reads go to
 * the dones. Returns their number; after FETCHED_MAX, call again. */
size_t worker_effects_fetched(struct worker_loop *wl);
/* Submits the batch to the store. Operations that fail at once go to the dones. */
void worker_effects_submit(struct worker_loop *wl);
void worker_store_deinit(struct worker_loop *wl);

/* worker_range_reads.c */
/* Carries out an EFFECT_SCAN, EFFECT_LEAVES, EFFECT_SUM or EFFECT_INFO, or parks it. */
void worker_range_read(struct worker_loop *wl, const struct effect *e);
/* The same for a read that has waited for its turn or for the disk. Takes over the reference. */
void worker_range_read_again(struct worker_loop *wl, struct blob *kept);

#endif
