/* scheduler: shares one thread between clients and classes of background work. Pure: the caller
 * passes the time. Each worker has one, and so has the store's apply thread.
 *
 * Background work runs in short turns. Before a turn the caller asks when it may begin and how long
 * it should take, and afterwards charges the time that it took:
 *
 *     if (scheduler_next_ms(s, WORK_REPAIR, now_ms) <= now_ms) {
 *         ... work for about scheduler_turn_us(s, now_ms) ...
 *         scheduler_charge(s, WORK_REPAIR, now_ms, took_us);
 *     }
 *
 * Each request reserves a millisecond, and the *load* is the share of recent milliseconds that are
 * reserved. Without load, turns are long and nothing waits. As it rises, turns get shorter and the
 * *spare* time, which all classes share, shrinks to nothing. Each class also has a minimum share
 * that no load and no other class can take away. So together they use at most the spare time plus
 * their minimum shares.
 *
 * Urgent work does not ask, but is charged all the same.
 */
#ifndef QUOIT_PROTO_SCHEDULER_H
#define QUOIT_PROTO_SCHEDULER_H

#include <stdbool.h>
#include <stdint.h>

/* X(class, its label in the metrics) */
#define WORK_CLASS_TABLE(X)                                                                        \
    X(WORK_QUERY, "query")                                                                         \
    X(WORK_REPAIR, "repair")       /* comparing replicas */                                        \
    X(WORK_STREAMING, "streaming") /* copying records for a move or a repair */                    \
    X(WORK_INDEX, "index")                                                                         \
    X(WORK_CLEANUP, "cleanup") /* tombstones, moved data, stale index entries, old transactions */ \
    X(WORK_SCRUB, "scrub")                                                                         \
    X(WORK_COUNTING, "counting")                                                                   \
    X(WORK_COMPACTION, "compaction") /* of sorted runs, and the conversion to them */

#define WORK_CLASS_ENUM(name, label) name,
enum work_class {
    WORK_CLASS_TABLE(WORK_CLASS_ENUM) WORK_CLASSES
};

/* Milliseconds over which the load is measured: one bit each. */
#define SCHEDULER_WINDOW_MS 64u
/* Milliseconds that a write reserves: it lasts longer than a read, and needs the disk. */
#define SCHEDULER_WRITE_MS 4u
/* A turn without load. The first client that comes may have to wait for it. */
#define SCHEDULER_TURN_MAX_US 4096u
/* A turn under full load: about half of a get's round trip, which may meet several. */
#define SCHEDULER_TURN_MIN_US 50u
/* The same if each turn ends with a commit. Such turns also shrink more slowly. */
#define SCHEDULER_COMMIT_MIN_US 128u
/* A turn below this costs no more than a client's request, and causes no pause. */
#define SCHEDULER_TURN_FREE_US 32u
/* Unused time is saved up for this long, so that a timer that fires late loses nothing. */
#define SCHEDULER_CREDIT_MS 4u

struct scheduler_policy {
    /* Minimum share of the thread's time. 0: the class has only spare time. */
    uint8_t min_percent[WORK_CLASSES];
    bool commits;          /* each turn ends with a commit */
    uint32_t pause_max_ms; /* however long a turn took, for it may have waited for a disk */
};

/* All zero but for the policy: no clients so far. */
struct scheduler {
    const struct scheduler_policy *policy;
    uint64_t client_ms;             /* when a client was last served */
    uint64_t client_bits;           /* bit i: client_ms - i is reserved */
    uint64_t n_requests;            /* noted so far */
    uint64_t spare_us;              /* the spare time is used up until this time */
    uint64_t own_us[WORK_CLASSES];  /* likewise each minimum share */
    uint64_t used_us[WORK_CLASSES]; /* all that was charged */
};

/* Reserves the last n_ms milliseconds. For a thread that only samples its clients' activity. */
void scheduler_note_clients(struct scheduler *s, uint64_t now_ms, uint64_t n_ms);

/* Reserves the n_ms latest milliseconds that are free. So requests count in full even if they come
 * in batches, as they do on a thread that is behind. Cheap enough for every request. */
static inline void scheduler_note_request(struct scheduler *s, uint64_t now_ms, uint32_t n_ms)
{
    s->n_requests++;
    if (s->client_ms != now_ms)
        scheduler_note_clients(s, now_ms, 0);
    for (uint32_t i = 0; i < n_ms; i++)
        s->client_bits |= s->client_bits + 1;
}

/* Of the last SCHEDULER_WINDOW_MS milliseconds, those that are reserved. */
uint32_t scheduler_load(const struct scheduler *s, uint64_t now_ms);
/* True if there are more than a few requests, so that turns are near their shortest. */
bool scheduler_is_busy(const struct scheduler *s, uint64_t now_ms);
/* How long a turn that begins now should take. */
uint32_t scheduler_turn_us(const struct scheduler *s, uint64_t now_ms);
/* The earliest time for the next turn of the class; now_ms if it need not wait. */
uint64_t scheduler_next_ms(const struct scheduler *s, enum work_class work, uint64_t now_ms);
/* Charges a turn that began at begun_ms. */
void scheduler_charge(struct scheduler *s, enum work_class work, uint64_t begun_ms,
                      uint64_t took_us);

#endif
