/* worker_loop: one worker thread: a loop, a core worker, and its queue of the store. See
 * worker_loop.c; effects are carried out in worker_effects.c. */
#ifndef QUOIT_EDGE_WORKER_LOOP_H
#define QUOIT_EDGE_WORKER_LOOP_H

#include "server/core/seam/worker.h"
#include "server/edge/loop/listener.h"
#include "server/edge/process/node.h"
#include "server/edge/worker/counts.h"
#include "server/edge/worker/dones.h"
#include "server/edge/worker/meter.h"
#include "server/edge/worker/parked.h"
#include "server/edge/worker/peers.h"

/* Rounds of one flush: what it hands over can fail and come back as events. */
#define FLUSH_ROUNDS_MAX 4u

/* Reads that waited for the disk: taken from the store at once. */
#define FETCHED_MAX 64u
/* Between two sentences about that in the log. */
#define COLD_TELL_MS 60000u
/* Lines about what was healed, or fetched, from other replicas are no closer together. */
#define REPAIRS_TELL_MS 1000u

/* Lines that name a damaged record: each is met again and again until it is mended. */
#define DAMAGED_TELL_MS 10000u

/* Connections refused for their number that may linger to read why. */
#define REFUSED_MAX 64u

/* Operations of up to BATCH_SMALL_BYTES are copied into a blob that they share, so that no put
 * allocates by itself. One that waits for the disk keeps the whole blob: STORE_FETCH_MAX of them
 * keep 16 MiB. */
#define BATCH_SHARED_BYTES (16u << 10)
#define BATCH_SMALL_BYTES 1024u

/* Operations that the store has not taken yet: those of one wake-up, and what it had no room for.
 * Each has a reference to the blob with its bytes, so that they go one by one. */
struct store_batch {
    struct store_op *ops;
    uint32_t n, cap;
    uint32_t n_waiting;  /* the first of them: the store had no room */
    size_t bytes;        /* of their keys and values; at most about STORE_QUEUE_BYTES_MAX */
    struct blob *shared; /* takes the next small operation; or NULL */
    size_t shared_len;   /* its bytes in use */
};

/* Told to stop, a worker is done only after this long without a client's request: what was sent
 * before the client heard SHUTTING_DOWN is still answered. Looked at every tick. */
#define STOP_QUIET_MS 100u
/* Clients that go on asking keep it no longer than this, refused all the while. Longer than a
 * client far away needs to hear the first refusal. */
#define STOP_REFUSE_MS 1000u
#define STOP_TICK_MS 10u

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
    struct peers peers;
    struct listener listener;
    uv_timer_t timer;     /* of the core */
    uv_timer_t tick;      /* while stopping */
    uint64_t stopping_ms; /* when that began */
    uint64_t quiet_ms;    /* stopping: the last request of a client; finishing: when that began */
    uint64_t armed_ms;    /* what it is set to; UINT64_MAX = not set */
    uint64_t durable;     /* last told to the core */
    uint64_t given;       /* LSN of the last operation that the store took */
    uint64_t moved_ms;    /* when `durable` moved last, or was behind `given` first */
    struct ring *ring;    /* last told to the core, or NULL */
    uint32_t n_refused;
    uint32_t n_questions; /* asked of control and not answered yet */
    struct counts counts;
    struct meters meters;
    bool stepping, read, stopping, finishing, idle_told, closing;
    uv_thread_t thread;
};

/* 0 or negative; then worker_loop_free. fds: its listening sockets for clients, taken. */
int worker_loop_new(struct node *node, uint32_t index, struct listener_fds *fds,
                    uint64_t clock_bound_ms, struct worker_loop **ret);
int worker_loop_start(struct worker_loop *wl); /* starts the thread; 0 or -ERR_IO */
void worker_loop_join(struct worker_loop *wl);
/* After the thread has ended and the store is closed. Accepts NULL. */
void worker_loop_free(struct worker_loop *wl);

/* Steps the core with an event (its times are filled in), carries out what comes of it. Loop
 * thread, outside of a step. */
void worker_loop_feed(struct worker_loop *wl, struct event *event);

/* worker_effects.c */
/* Carries out what has waited for the disk, at most FETCHED_MAX of it; gets go to the dones.
 * Returns how many: with FETCHED_MAX there may be more. */
size_t worker_effects_fetched(struct worker_loop *wl);
void worker_effects_run(struct worker_loop *wl, const struct effects *effects);
/* Submits what is collected. Outcomes of what failed at once go to the dones. */
void worker_effects_submit(struct worker_loop *wl);
int worker_effects_init(struct worker_loop *wl);
void worker_effects_deinit(struct worker_loop *wl);

#endif
