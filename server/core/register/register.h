/* register: the only place that decides which ring follows which. Pure.
 *
 *     void     register_step(r, event, effects)
 *     uint64_t register_deadline_ms(r)               when it next wants a REGISTER_TICK
 *
 * Every member runs a register, which has two halves. The acceptor (register_acceptor.c) stores its
 * promise and the ring that it has accepted. The proposer (register_proposer.c) reads and changes
 * the ring, one operation at a time. Only the acceptors of voters count. The protocol is CASPaxos
 * (Rystsov, 2018).
 *
 * The caller computes a ring of epoch e + 1 from the decided ring of epoch e and proposes it. The
 * new ring either replaces the old one or loses. Each attempt has a ballot that is never reused,
 * and two phases:
 *
 *   PREPARE   Each voter promises to accept nothing under a lower ballot, and reports the ring
 *             that it has accepted. The reported ring with the highest ballot is the "ring read":
 *             the register holds it, or may come to hold it.
 *   ACCEPT    The proposer sends the voters a ring under its ballot: the caller's ring if that was
 *             computed from the ring read, else the ring read, unchanged.
 *
 * Each of these rules is necessary (tests/sim/registers.c, tests/spin/voters.pml):
 *
 *   V1  An attempt asks the voters of one ring, in both phases.
 *   V2  They must be the voters of the ring read. To finish deciding the ring read, the voters of
 *       its predecessor will do as well. If they are neither set, the attempt is abandoned.
 *   V3  The voters of a ring differ from those of its predecessor by at most one: a voter is added
 *       or removed, never exchanged.
 *   V4  A new voter gets the ring that names it, and has it on disk, before the other voters get
 *       it. So no majority ever depends on a new voter that has not answered.
 *   V5  A ring is decided when a majority of its own voters and a majority of its predecessor's
 *       voters have accepted it under one ballot. This also applies to a ring that is only written
 *       again, so every ring is sent together with its predecessor's voters.
 *   V6  A voter keeps the ring that it has accepted apart from the ring that it knows to be
 *       decided. Only a decided ring is served, passed on to others, or trusted after a restart.
 *   V7  A new ring may only follow a ring that was known to be decided when the attempt began. If
 *       the ring read is not known to be decided, it is first written again, unchanged.
 *
 * Why this is safe. Assume that epoch e is decided as ring D, and that all later ballots propose D
 * or a descendant of D. Let W be the first child of D to be decided, under ballot b. A later
 * attempt can propose a rival of W only if it reads D or another child of D, from a majority of
 * that ring's voters or of its predecessor's voters. Either set differs from D's voters by at most
 * one, so that majority overlaps the majority of D's voters that accepted W. A voter in the overlap
 * either reports W or would have refused it. A descendant of D beyond its children had a decided
 * parent (V7), and so descends from W. After b, therefore, only W and its descendants are proposed,
 * and epoch e + 1 is W for ever.
 *
 * **A proposer that has just decided or read a ring leads**: it proposes the next ring without a
 * PREPARE, which takes one round of messages and syncs instead of two. Its new ballot differs from
 * its last one only in the lowest field (`attempt`), so no other node's ballot lies between the
 * two. A voter that answered under the last ballot has therefore already promised all that a
 * PREPARE of the new ballot would ask, and would have reported that same ring. If another proposer
 * has tried in between, the voters refuse as usual.
 *
 * **An epoch has one decided ring, byte for byte.** A program that does not know all fields of a
 * ring might store the ring without them. The voters may then have accepted other bytes for the
 * epoch than the node serves. There are two cases:
 *   - The rings differ only in unknown fields. The voters' bytes are right: the node is told to
 *     serve them, and no ring computed from its own bytes is proposed.
 *   - The rings differ in more. Voters have lost what they had accepted, and the ring that they
 *     still have may never have been decided. The ring that the node knows to be decided stands.
 *
 * Epoch 1 is decided by form.h: all nodes sync that ring before any node serves. So if a majority
 * has accepted nothing, the register holds the ring of epoch 1.
 *
 * A voter replies only after its promise or accepted ring is on disk. Lost messages are made up for
 * by a new attempt after a random pause, so that two proposers do not block each other for ever.
 */
#ifndef QUOIT_CORE_REGISTER_H
#define QUOIT_CORE_REGISTER_H

#include "proto/wire/wire.h"

/* Time-out of one phase of an attempt. It is longer than the largest ring needs to reach seven
 * voters and their logs over a network of 100 Mbit/s. */
#define REGISTER_ROUND_MS 3000u
/* Pause before the next attempt. It starts at a few rounds of two messages and syncs, doubles with
 * each failure up to the maximum, and is multiplied by a random factor from 0.5 to 1.5. */
#define REGISTER_REST_MS 20u
#define REGISTER_REST_MAX_MS 1000u
/* Time after which a voter finishes deciding a ring that it has accepted, multiplied by a random
 * factor from 1 to 2. Its proposer normally needs a few milliseconds. */
#define REGISTER_FINISH_MS 1000u
/* Most attempts in a row, without a pause, that each find other voters in a later epoch. A node
 * seldom misses more changes of voters than this. */
#define REGISTER_HOPS 8u
/* Most requests that wait while the acceptor writes to disk; only the newest of each node is kept.
 * Further proposers get no reply and retry. Each request may hold a ring: 3 MiB at 1000 members and
 * 16384 partitions; all together never more than 8 * LIMIT_REGISTER_RING_BYTES. */
#define REGISTER_WAITING_MAX 8u
/* Most voters that two consecutive rings name together. */
#define REGISTER_ASKED_MAX (LIMIT_VOTERS_MAX + 1u)

/* Low bits of a ballot's `attempt` that count the attempts made under one promise. The bits above
 * them hold the boot number. */
#define REGISTER_LED_BITS 20u

enum register_event_type {
    REGISTER_TICK = 1,
    REGISTER_MESSAGE, /* from another node, over its control link */
    REGISTER_STORED,  /* a REGISTER_STORE has completed */
    /* This node now serves this decided ring. Either a newer ring has arrived, or the node has
     * replaced its ring by the bytes that REGISTER_PUBLISH gave for the same epoch. */
    REGISTER_RING,
    REGISTER_CHANGE, /* compare and set */
    REGISTER_READ    /* read the current ring */
};

struct register_event {
    enum register_event_type type;
    uint64_t now_ms; /* monotonic */
    union {
        struct {
            struct wire_id from;
            const struct wire_peer *msg; /* one of PEER_REGISTER_...; borrowed */
        } message;
        struct {
            uint64_t cookie;
            int error; /* 0: on disk; else negative */
        } stored;
        struct slice ring; /* RING: packed; borrowed */
        struct {
            uint64_t id;       /* chosen by the caller; returned with the outcome */
            uint64_t until_ms; /* deadline for the outcome */
            struct slice ring; /* packed; one epoch after the ring it was computed from; borrowed */
        } change;
        struct {
            uint64_t id, until_ms;
        } read;
    } u;
};

enum register_outcome {
    REGISTER_DECIDED = 1, /* the caller's ring is decided; a read returns the current ring */
    REGISTER_CONFLICT,    /* another ring is decided: the caller's lost, or was never proposed */
    /* The caller's ring may or may not be decided, now or later: read again. If a ring was read, it
     * comes with the outcome. It is later than the caller's ring, which may be among its
     * predecessors. */
    REGISTER_UNKNOWN,
    REGISTER_NOTHING, /* no quorum in time; the caller's ring was sent to no voter */
    REGISTER_REFUSED, /* the caller's ring may not follow the current one; see `why` */
    REGISTER_BUSY     /* another operation is under way */
};

enum register_effect_type {
    REGISTER_SEND = 1, /* msg to node `to`, over its control link; may be lost */
    REGISTER_STORE,    /* write the fact to disk, then report REGISTER_STORED */
    /* This ring is decided for its epoch: sync it, serve it and pass it on to other nodes. Usually
     * it is newer than any ring that the register knew, and no REGISTER_RING has to follow. It may
     * also have the epoch that this node already serves, with other bytes. Then it replaces the
     * served ring, and REGISTER_RING must follow; until then, changes end in CONFLICT. */
    REGISTER_PUBLISH,
    REGISTER_DONE /* an operation has its outcome */
};

struct register_effect {
    enum register_effect_type type;
    struct wire_id to;    /* SEND; never this node */
    struct wire_peer msg; /* SEND; its bytes live until the next step */
    uint64_t cookie;      /* STORE */
    const char *name;     /* STORE: a name of register_facts.h */
    struct slice value;   /* STORE; lives until the next step */
    uint64_t id;          /* DONE */
    enum register_outcome outcome;
    const char *why;   /* DONE, REFUSED: static */
    uint64_t epoch;    /* PUBLISH, DONE with a ring */
    struct slice ring; /* PUBLISH, DONE with a ring: packed; lives until the next step */
};

/* Most effects of one step: two rounds of requests, and their results. */
#define REGISTER_EFFECTS_MAX (4 * REGISTER_ASKED_MAX)

struct register_effects {
    uint32_t n;
    struct register_effect list[REGISTER_EFFECTS_MAX];
};

struct register_config {
    struct wire_id self;
    uint64_t boot; /* on disk, higher at each start; with the id it keeps ballots unique */
    uint64_t seed; /* for the random pauses */
    /* The facts of register_facts.h as found in the store; empty if missing. */
    struct slice promise, accepted;
    struct slice ring; /* the ring that this node serves, packed: decided */
};

struct register_stats {
    uint64_t n_rounds;    /* attempts begun */
    uint64_t n_led;       /* attempts that skipped PREPARE */
    uint64_t n_hops;      /* attempts abandoned to ask other voters (V2) */
    uint64_t n_failed;    /* attempts that were refused or timed out */
    uint64_t n_dropped;   /* messages that were malformed, outdated, or too many */
    uint64_t n_forgotten; /* majorities that lacked a decided ring: disks were rolled back */
};

struct ring_register;

/* Returns 0, -ERR_CORRUPT or -ERR_FORMAT (bad fact), -ERR_BAD_REQUEST (bad ring),
 * -ERR_NO_MEMORY. */
int register_new(const struct register_config *config, struct ring_register **ret);
void register_free(struct ring_register *r); /* accepts NULL */
void register_step(struct ring_register *r, const struct register_event *in,
                   struct register_effects *out);
uint64_t register_deadline_ms(const struct ring_register *r);
/* The highest epoch that this node has accepted, or knows to be decided. It holds from the end of
 * a step, before its effects. Reads of closed keys wait while a voter reports an undecided epoch
 * (../request/epoch_read.h). So from level 6 on, a voter that is left with one reads the register,
 * which either decides that ring or replaces it. */
uint64_t register_voted_epoch(const struct ring_register *r);
void register_stats(const struct ring_register *r, struct register_stats *ret);

#endif
