/* job_rig: some nodes with a rebalancer each, and a register that decides at once, or as the test
 * says. Slots are filled when the test says so. Each ring that is decided is checked: it is whole,
 * it may follow the one before, no partition has fewer copies than it had, and no slot is born
 * empty or begins to move where it does not fit. */
#ifndef QUOIT_TESTS_UNIT_JOB_RIG_H
#define QUOIT_TESTS_UNIT_JOB_RIG_H

#include "tests/unit/test.h"

#include "server/core/placement/job.h"
#include "server/core/rebalancer/rebalancer.h"

#define N 8u
#define MAILS 256u
#define FILLS 512u
#define Q 64u
#define UNTIL_MS 2000u

struct node {
    struct rebalancer *r;
    bool down, deaf; /* deaf: is not told of rings */
    struct ring *ring;
    bool asked, is_read; /* the register, and it has not answered */
    struct buf wanted;
    struct fill_permit permit;
    uint32_t knows;     /* levels up to this one */
    uint32_t marking;   /* the directory, for this level; 0: not now */
    uint32_t marked;    /* it is, for this one */
    uint32_t n_marks;   /* times that the mark was written */
    int refuses;        /* the disk: with this error; 0: it does not */
    bool asks_workers;  /* a REBALANCER_ASK_WORKERS has not been answered */
    bool asks_sizes;    /* the same for REBALANCER_ASK_SIZES */
    bool lags;          /* a worker has not got the ring that the node serves */
    uint64_t hlc, high; /* of its workers */
    /* Of the last order. */
    bool done;
    int error;
    uint32_t job;
    char why[512];
    struct wire_filling fills[FILLS];
    uint32_t n_fills;
};

struct mail {
    uint32_t from, to;
    struct buf bytes;
};

struct rig {
    struct node nodes[N + 1]; /* from 1 */
    struct wire_member members[N + 1];
    struct mail mails[MAILS];
    uint32_t n_mails;
    struct ring *ring; /* decided */
    struct arena arena;
    uint64_t now_ms;
    bool slow;       /* the register answers when the test says so */
    bool slow_marks; /* marks are written when the test says so */
    uint64_t n_reads, n_changes;
    uint32_t rtt_ms;
    uint64_t ahead_ms; /* of all wall clocks */
    /* What the members tell the steward, once a test has given it rounds. */
    void (*report)(struct steward_report *ret);
};

/* Nodes 1 .. n are members, and each key has `replicas`; the others are candidates. All are up. */
void rig_init(struct rig *rig, uint32_t n, uint32_t replicas);
/* The same with a zone for each of the N nodes. */
void rig_init_zones(struct rig *rig, uint32_t n, uint32_t replicas, const char *const zones[N]);
void rig_deinit(struct rig *rig);
void feed(struct rig *rig, uint32_t n, struct rebalancer_event event);
uint64_t rig_wall_ms(const struct rig *rig);
/* Messages, ticks that are due, and answers of the register, until nothing happens. */
void settle(struct rig *rig);
/* So much time goes by. */
void pass(struct rig *rig, uint64_t ms);
void set_up(struct rig *rig, uint32_t n, bool up);
/* The register answers node n; its ring, if there is one, is decided or not, whatever it is
 * told. */
void answer(struct rig *rig, uint32_t n, enum register_outcome outcome, bool decide);
/* What node n is to fill, by the ring that it serves, is reported as that. Returns how many. */
uint32_t fill(struct rig *rig, uint32_t n, enum wire_fill_phase phase);
/* All that has begun is filled, once. */
void finish_job_steps(struct rig *rig);
/* The same until the job has ended. */
void finish_job(struct rig *rig);

/* A plan of one change; NULL is a balance. */
void make_plan(struct rig *rig, const struct plan_change *changes, size_t n, struct plan *ret);
void make_plan_with(struct rig *rig, const struct plan_change *changes, size_t n,
                    const struct wire_change *edits, size_t n_edits, struct plan *ret);
struct plan_change add(struct rig *rig, uint32_t n);
struct plan_change about(enum plan_change_kind kind, uint32_t n);
void commit(struct rig *rig, uint32_t at, const struct plan *plan);
void order(struct rig *rig, uint32_t at, enum rebalancer_order order);
void order_job(struct rig *rig, uint32_t at, enum rebalancer_order order, uint32_t number);
void order_level(struct rig *rig, uint32_t at, uint32_t level);
/* Lets all nodes know this level, and raises the cluster to it. */
void raise_level(struct rig *rig, uint32_t level);
/* Raises the level to LEVEL_PARTITIONS. */
void allow_partitions(struct rig *rig);
/* Orders a bucket with partitions of its own at node 1. Returns its id; 0: the order has failed. */
uint32_t create_own(struct rig *rig, const char *name, uint32_t kind, struct wire_layout layout);
void order_bucket(struct rig *rig, uint32_t at, struct wire_bucket_request order);
/* Gives any order about a bucket to node 1. Returns its outcome. */
int order_bucket_at_1(struct rig *rig, struct wire_bucket_request order);
/* The ring that node 1 would recover from the decided one. The caller has the reference. */
struct ring *rig_recover(struct rig *rig);
/* The mark that node n is writing is on disk, or is refused. */
void finish_mark(struct rig *rig, uint32_t n);

const struct wire_job *last_job(const struct rig *rig);
uint32_t n_begun(const struct rig *rig);
int member_of(const struct rig *rig, uint32_t n);
uint32_t n_slots_of(const struct rig *rig, uint32_t n);

/* Of the last order of node n, in the rig `rig`. */
#define ASSERT_DONE(n, wanted)                                                                     \
    do {                                                                                           \
        settle(&rig);                                                                              \
        assert_true(rig.nodes[n].done);                                                            \
        assert_int_equal(rig.nodes[n].error, wanted);                                              \
    } while (0)

#endif
