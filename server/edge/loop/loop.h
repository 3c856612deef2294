/* loop: one thread's uv loop, its wake-up and its flush. See loop.c. */
#ifndef QUOIT_EDGE_LOOP_H
#define QUOIT_EDGE_LOOP_H

#include "proto/base/slice.h"
#include "server/base/list.h"
#include "server/base/prng.h"
#include "server/edge/loop/frame_budget.h"
#include "server/edge/loop/handshake_limiter.h"
#include "server/edge/loop/handshake_thread.h"
#include "server/edge/loop/mailbox.h"
#include "server/edge/process/log.h"
#include <stdatomic.h>
#include <uv.h>

struct conn;
struct loop;

/* Size of the receive buffer that all connections of a loop share, so that an idle one owns none.
 * Several times CONN_LARGE_BYTES, so that a partial frame copied to its front leaves room. */
#define LOOP_RECEIVE_BYTES (256u << 10)

/* Input bytes that the connections of one loop may buffer: partial small frames, and the last read
 * of connections on hold. Above it, reads shrink to CONN_READ_SCARCE_BYTES, so that each further
 * waiting connection adds little. */
#define LOOP_KEPT_BYTES_MAX (64u << 20)

/* Unsent bytes of all connections of one loop. Above it, connections with more than
 * CONN_OUT_RESUME_BYTES unsent are not read, their gets and scans are answered OVERLOADED, and the
 * slowest are closed. Many slow readers must not exhaust memory any more than one may. */
#define LOOP_UNSENT_BYTES_MAX (128u << 20)
/* Above this many unsent bytes, which takes many connections at once, no connection may grow beyond
 * CONN_OUT_RESUME_BYTES. */
#define LOOP_UNSENT_BYTES_REFUSE (256u << 20)

/* Memory that one loop needs for the full bounds above and the frame rooms. With less, all shrink
 * in proportion, but not below LOOP_PERCENT_LEAST. */
#define LOOP_BYTES_ALL (FRAME_BUDGETS_BYTES + LOOP_KEPT_BYTES_MAX + LOOP_UNSENT_BYTES_REFUSE)
#define LOOP_PERCENT_LEAST 25u

/* Connections of one loop. Bounded above by the process-wide limit of the configuration. */
#define LOOP_CONNS_MAX (1u << 20)
/* Milliseconds by which the loop's clocks may lag: more than a busy wake-up takes, and far less
 * than LIMIT_CLOCK_AHEAD_MS. */
#define LOOP_LAG_MS 20u

/* Interval of the time-out checks: a quarter of the shortest time-out, clamped to this range. */
#define LOOP_SWEEP_MIN_MS 20u
#define LOOP_SWEEP_MAX_MS 1000u

/* Bits of loop.wake_state. */
#define LOOP_AWAKE 1u  /* the thread will look at the other bits before it sleeps */
#define LOOP_WOKEN 2u  /* on_woken is due, for loop_wake */
#define LOOP_POSTED 4u /* on_woken is due, for a letter */

/* Longest time for which a connection's output waits for more replies (conn.n_awaited). */
#define LOOP_CORK_MS 1u

/* A connection's id has the index of its loop above these bits. */
#define LOOP_CONN_ID_BITS 56
/* Its lowest bits are the index in loop.slots. */
#define LOOP_CONN_SLOT_BITS 24

struct loop_hooks {
    /* Woken by another thread: mailbox, store. */
    void (*on_woken)(struct loop *l);
    /* End of a wake-up, before the sockets are written: hand over what was collected. */
    void (*on_flush)(struct loop *l);
    /* After the sockets were written: release snapshots, arm timers. */
    void (*on_flushed)(struct loop *l);
};

struct loop_limits {
    uint32_t idle_ms, frame_ms, stall_ms;
    uint64_t memory_bytes; /* for all buffers of the loop's connections; 0: LOOP_BYTES_ALL */
};

/* LOOP_KEPT_BYTES_MAX and LOOP_UNSENT_BYTES_*, scaled to the loop's memory. */
struct loop_bounds {
    size_t kept_bytes, unsent_bytes, unsent_bytes_refuse;
};

/* TLS handshakes of one loop, accepted and dialled. Any thread may read the counts. */
struct loop_shakes {
    atomic_uint_fast64_t n_done;
    atomic_uint_fast64_t n_failed;  /* either side refused the other, or hung up half-way */
    atomic_uint_fast64_t n_refused; /* ended by a limit, or one side has no TLS */
};

struct loop_slot {
    struct conn *conn;
    uint32_t generation;
    uint32_t next_free;
};

struct loop {
    uv_loop_t uv;
    uint32_t index; /* worker, or n_workers for control: names its mailbox and queue of the store */
    const struct loop_hooks *hooks;
    struct loop_limits limits;
    struct loop_bounds bounds;
    struct logger *log;
    struct mailbox mailbox;

    uv_poll_t wake;
    int wake_fd;
    atomic_uint wake_state; /* LOOP_AWAKE, LOOP_WOKEN and LOOP_POSTED */
    bool is_awake;          /* this thread's copy of LOOP_AWAKE */
    bool is_only_posted;    /* during on_woken: nobody has called loop_wake */
    uv_idle_t no_sleep;     /* while it is active, the poll returns at once */
    uv_prepare_t prepare;
    uv_check_t check;
    bool polled;               /* this flush follows the poll, so the sockets were just read */
    uint64_t polled_ms;        /* time of the last poll */
    uint64_t polled_before_ms; /* and of the one before */
    uv_timer_t sweep;
    uv_timer_t uncork;

    struct prng prng;
    uint64_t wall_ms, wall_at_ms; /* wall clock, read once per uv_now */
    uint64_t woke_ms;   /* time of this wake-up, if loop_catch_up has moved on from it; else 0 */
    uint8_t *receive;   /* LOOP_RECEIVE_BYTES of plain text, then as many for TLS records */
    struct buf sealed;  /* the TLS records of the connection that is being written */
    struct arena arena; /* of the frame being handled */
    struct frame_budget rooms[FRAME_BUDGETS]; /* for incomplete large frames of clients */
    size_t kept_bytes;                        /* memory of buffered input, without large frames */
    size_t unsent_bytes;                      /* of all connections */
    size_t closing_bytes;                     /* unsent ones of closed connections, until freed */

    struct handshake_thread handshake_thread;
    struct handshake_limiter handshake_limiter;
    uv_timer_t turn; /* runs while handshakes wait for the limiter */
    struct loop_shakes shakes;

    struct list conns;  /* all */
    struct list dirty;  /* have bytes to write */
    struct list corked; /* likewise, but wait for more replies; by their link `dirty` */
    struct list resume; /* released from a hold: read again at the next flush */
    uint32_t n_conns;
    struct loop_slot *slots;
    uint32_t n_slots, free_slot;
};

/* 0 or -ERR_NO_MEMORY, -ERR_IO. index 0 .. 63 are workers. */
int loop_init(struct loop *l, uint32_t index, const struct loop_hooks *hooks,
              const struct loop_limits *limits, struct logger *log);
/* Runs until loop_close_all was called and everything is closed. */
void loop_run(struct loop *l);
/* Closes every handle and connection; loop_run then returns. Loop thread only. */
void loop_close_all(struct loop *l);
/* After loop_run has returned and nobody can call loop_wake any more. */
void loop_deinit(struct loop *l);

void loop_wake(struct loop *l); /* any thread */

/* Call when the poll has ended with work to do: it saves other threads a system call. */
static inline void loop_note_awake(struct loop *l)
{
    if (!l->is_awake)
        atomic_fetch_or(&l->wake_state, LOOP_AWAKE);
    l->is_awake = true;
}

/* True above LOOP_UNSENT_BYTES_REFUSE. A poll lies between the sweep that closes slow readers and
 * the release of their memory. */
static inline bool loop_has_too_much_unsent(const struct loop *l)
{
    return l->unsent_bytes + l->closing_bytes > l->bounds.unsent_bytes_refuse;
}

static inline uint64_t loop_now_ms(const struct loop *l)
{
    return l->uv.time; /* uv_now, without a call into the library */
}
void loop_read_wall_clock(struct loop *l);
static inline uint64_t loop_wall_ms(struct loop *l)
{
    if (l->wall_at_ms != loop_now_ms(l))
        loop_read_wall_clock(l);
    return l->wall_ms;
}
/* Both clocks are read once per wake-up. This reads them again if that was more than LOOP_LAG_MS
 * ago. Call after receiving: a thread that stood still would else take a fresh stamp for one from
 * the future, and a late reply for one in time. Returns uv_hrtime. */
uint64_t loop_catch_up(struct loop *l);
/* Sets the timer to due_ms, in loop_now_ms time. A past time fires at once, UINT64_MAX never. */
void loop_set_timer(uv_timer_t *timer, uv_timer_cb on_due, uint64_t due_ms);

/* Takes what the loop's mailbox holds. */
static inline void loop_take_letters(struct loop *l, struct list *out)
{
    mailbox_take(&l->mailbox, out);
    loop_catch_up(l);
}
/* Posts letters to another loop and wakes it. Refused letters stay in batch. */
void loop_post(struct loop *to, struct list *batch);
/* Posts one letter of a kind that a mailbox never refuses. */
void loop_post_one(struct loop *to, struct letter *letter);

/* Connections by id; ids are unique in the process and never reused. */
int loop_add_conn(struct loop *l, struct conn *c, uint64_t *ret_id);
void loop_remove_conn(struct loop *l, struct conn *c, uint64_t id);
static inline struct conn *loop_find_conn(const struct loop *l, uint64_t id)
{
    uint32_t i = (uint32_t)(id & ((1u << LOOP_CONN_SLOT_BITS) - 1));
    if (i >= l->n_slots || !l->slots[i].conn ||
        l->slots[i].generation != (uint32_t)(id >> LOOP_CONN_SLOT_BITS))
        return NULL;
    return l->slots[i].conn;
}
static inline uint32_t loop_of_conn(uint64_t id)
{
    return (uint32_t)(id >> LOOP_CONN_ID_BITS);
}
/* Connections in plain text that a node with TLS still tolerates. Walks all connections. */
uint32_t loop_count_plain(const struct loop *l);

#endif
