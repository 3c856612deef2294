/* owners: a slot changes hands, and no acknowledged write is missed.
 *
 * One last-writer-wins key, written and read at quorum while a job carries out its steps: a MOVE
 * (-DMOVE), a REPLACE (-DREPLACE), or GROW twice, from one replica to three (-DGROW). The names are
 * those of the code: server/core/placement/job.c (the rings), fill.c (who is to hold the slot), replica.c and
 * replica_fill.c (who answers), coordinator.c, _put.c, _get.c (who asks).
 *
 * A ring is a number; what it says of the partition stands in the tables below. `decided` is the
 * newest one of the register. Each node goes by a ring of its own, which is on disk before it is
 * served, so it may be old but never goes back; it may skip some. Each operation goes by one, too,
 * as old as you like. Whoever is asked answers only under the same fence, and for what its own ring
 * says that it holds (replica_check).
 *
 *   MOVE      0: X holds slot 2    1: begun    2: given up    3: begun anew    4: Y holds it
 *   REPLACE   0: X holds slot 2    1: Y REPLACING, fence + 1  2: Y READY
 *   GROW      0: one slot    1: one JOINING, fence + 1    2: two READY, fence + 1    3, 4: the same
 *
 * Messages are late, doubled, lost, or overtake each other. That an answer is late need not be
 * said: it counts when it is given, but nobody has to go on because of it. A request that is late
 * is stored under whatever fence its operation has ever gone by. A node that is down is one that
 * does nothing; X of a REPLACE is worse than lost: it serves ring 0 for ever.
 *
 * One node, Q, has a queue before its disk: a put is taken, becomes durable, is checked once more
 * and answered. A crash empties the queue. Seals pass through it as well. Elsewhere that is one
 * step: the same happens there.
 *
 * Puts are stamped by clocks that are wrong at will: put 0 is stamped lower than put 1, whoever
 * comes first. Superseded, a put is stamped anew above what it has seen, once.
 *
 * What holds: a put is newer than all that was acknowledged or returned before it began; a get
 * returns nothing older than that.
 *
 * With -DKEPT Y knows that it had the first stamp of put 0 since its slot counts, and answers as if
 * it had it still (server/core/replica/recent_writes.h).
 *
 * Left out: purge floors (purge.pml); what Y of a MOVE copies before X is sealed, since it has
 * nothing that X has not, and then gets the rest; a REPLACE or GROW that begins anew.
 *
 * Bounds: -DPUTS=, -DGETS=. One put and one get take a second or two, a second get half a minute.
 *
 * Mistakes, MOVE:
 *   BUG_NO_FINAL       Y is READY without what X had last
 *   BUG_NO_SEAL        what X has last is fetched while it serves
 *   BUG_SEAL_EARLY     X answers that it is sealed while a put is still on its way to disk; does
 *                      harm with BUG_NO_RECHECK only
 *   BUG_SEAL_LOST      X serves again after a restart, or a while, though no ring says so
 *   BUG_NODES          answers are counted by node, not by slot
 *   BUG_ANEW           what was filled before the move was given up counts
 * Mistakes, REPLACE and GROW:
 *   BUG_NO_FENCE       the fence stays as it is
 *   BUG_NO_FENCE_END   GROW: only when it ends; takes two puts
 *   BUG_COPY_EARLY     Y copies from who has not heard of the new fence
 *   BUG_COPY_ONE       Y copies from one slot
 *   BUG_COUNTED        a slot that is being filled is read, and counted
 *   BUG_PUTS_EARLY     REPLACE: it takes puts before its range is wiped
 *   BUG_MIX            REPLACE: an operation keeps its answers when the fence changes
 *   BUG_OLD_ACKS       REPLACE: what Y has stored before it was filled is an ack once it is
 *   BUG_OLD_KEPT       REPLACE, with KEPT: what Y had before it was filled is known once it is
 *   BUG_GET_ANY        gets are answered under any fence
 *   BUG_RING_VOLATILE  a ring is served that is not on disk: a node goes back to the one before
 *   BUG_NO_RECHECK     a put is answered although the fence has changed since it was taken
 *   BUG_TWO            GROW: both slots join at a time */
#ifndef PUTS
#define PUTS 2
#endif
#ifndef GETS
#define GETS 1
#endif
#define OPS (PUTS + GETS)
#define X 2
#define Y 3

/* ---- rings --------------------------------------------------------------------------------- */

/* HOLDS: the node has a slot in the ring, filled or not. READY: bits of slots. */
#ifdef MOVE
#define Q X
#define FENCE(r) 0
#define HOLDS(n, r) ((n) < 2 || ((n) == X && (r) < 4) || ((n) == Y && (r) == 4))
#define FILLS(n, r) 0
#define READY(r) ALL
#define NEED(r) 2
#define IS_RING(r) ((r) <= decided && (is_anew || (r) < 2 || (r) == 4))
#define IS_OTHER(r) ((r) == 0 || (r) == 4) /* for an operation */
#define STEP(r) ((r) == 1 || (r) == 3 -> (r) : 0) /* the incarnation as which Y fills the slot */
#endif
#ifdef REPLACE
#define Q 1
#ifdef BUG_NO_FENCE
#define FENCE(r) 0
#else
#define FENCE(r) ((r) > 0)
#endif
#define HOLDS(n, r) ((n) < 2 || ((n) == X && (r) == 0) || ((n) == Y && (r) > 0))
#define FILLS(n, r) ((n) == Y && (r) == 1)
#define READY(r) ((r) == 1 -> 3 : 7)
#define NEED(r) 2
#define IS_RING(r) ((r) <= decided)
#define IS_OTHER(r) 1
#endif
#ifdef GROW
#define Q 0
#ifdef BUG_NO_FENCE
#define FENCE(r) 0
#elif defined(BUG_NO_FENCE_END)
#define FENCE(r) (((r) + 1) / 2)
#else
#define FENCE(r) (r)
#endif
#ifdef BUG_TWO
#define JOINS 1
#else
#define JOINS 3
#endif
#define HOLDS(n, r) ((n) == 0 || ((n) == 1 && (r) > 0) || ((n) == 2 && (r) >= JOINS))
#define FILLS(n, r) (((n) == 1 && (r) == 1) || ((n) == 2 && (r) >= JOINS && (r) < 4))
#define READY(r) ((r) < 2 -> 1 : ((r) < 4 -> 3 : 7))
#define NEED(r) ((r) < 2 -> 1 : 2)
#define IS_RING(r) ((r) <= decided)
#define IS_OTHER(r) 1
#endif

#ifdef BUG_NODES
#define BIT(n) (1 << (n))
#define ALL 15
#else
#define BIT(n) (1 << ((n) == Y -> 2 : (n)))
#define ALL 7
#endif
#ifdef BUG_COUNTED
#define COUNTED(r) ALL
#else
#define COUNTED(r) READY(r)
#endif
#define COUNT(m) (((m) & 1) + (((m) >> 1) & 1) + (((m) >> 2) & 1) + (((m) >> 3) & 1))

/* ---- who has what -------------------------------------------------------------------------- */

byte decided;
bool is_anew;       /* MOVE: given up once */
byte ring[4];       /* per node */
byte record[4];     /* per node: the version that it has; 0: none */
byte queued, queued_version, queued_fence; /* Q's put: 1 + the operation; 0: none */
byte sealed_for;    /* X: the incarnation */
bool is_sealed;     /* and that is on disk */
byte stage;         /* MOVE, Y's; 0: it fills nothing */
#define COPY 1
#define FINAL 2
#define FILLED 3
byte whole;         /* bits of the slots that have been copied */
bool is_done;       /* BUG_PUTS_EARLY: wiped; BUG_TWO: node 2 is filled */

#define NONE 0
#define WRITE 1
#define READ 2
#define BACK 3
#define DONE 4
byte phase[OPS];
byte by[OPS];       /* the ring that it goes by */
byte version[OPS];  /* that it writes, or the newest that it has read */
byte answered[OPS]; /* bits of slots */
byte holders[OPS];  /* of these: READ: that have the newest; WRITE: that have a newer one */
byte seen[OPS];     /* WRITE: the newest of these */
bool is_anew_stamped[OPS];
byte before[OPS];   /* what was acknowledged or returned before it began */
byte acknowledged;

/* ---- who answers --------------------------------------------------------------------------- */

#ifdef MOVE
#define IS_DARK(n) ((n) == X && sealed_for != 0 && sealed_for == STEP(ring[X])) /* fill_is_sealed */
#else
#define IS_DARK(n) 0
#endif
#ifdef BUG_COUNTED
#define IS_READ(n) 1
#else
#define IS_READ(n) (!FILLS(n, ring[n]))
#endif
#define SERVES(n) (HOLDS(n, ring[n]) && !IS_DARK(n))
/* Its answer is for the slot and the fence that the operation goes by. */
#define KNOWS(o, n) (FENCE(ring[n]) == FENCE(by[o]) && HOLDS(n, by[o]))
#define LACKS(o, n) (KNOWS(o, n) && !(answered[o] & BIT(n)))
#define WRITES(o) (phase[o] == WRITE || phase[o] == BACK)
#define MAY_TAKE(o, n) (WRITES(o) && SERVES(n) && FENCE(ring[n]) <= FENCE(by[o]) && \
                        (record[n] < version[o] || LACKS(o, n)))

inline raise(at, to) { if :: at < to -> at = to :: else -> skip fi }

inline store(n, v) { raise(record[n], v) }

bool is_kept;
#ifdef KEPT
#ifdef BUG_OLD_KEPT
#define IS_NOTED(n, v) ((n) == Y && (v) == 1 && record[n] < 1)
#else
#define IS_NOTED(n, v) ((n) == Y && (v) == 1 && record[n] < 1 && !FILLS(n, ring[n]))
#endif
#define HAD(n, v) (is_kept && (n) == Y && (v) == 1)
#else
#define IS_NOTED(n, v) 0
#define HAD(n, v) 0
#endif

inline answer(o, n) {
    answered[o] = answered[o] | BIT(n);
    if
    :: phase[o] == WRITE && record[n] > version[o] && !HAD(n, version[o]) ->
        holders[o] = holders[o] | BIT(n);
        raise(seen[o], record[n]);
        printf("put %d: superseded at node %d by %d\n", o, n, record[n])
    :: else -> skip
    fi
}

inline read(o, n) {
    answered[o] = answered[o] | BIT(n);
    if
    :: record[n] > version[o] -> version[o] = record[n]; holders[o] = BIT(n)
    :: record[n] == version[o] -> holders[o] = holders[o] | BIT(n)
    :: else -> skip
    fi;
    printf("get %d: node %d has %d\n", o, n, record[n])
}

/* ---- who asks ------------------------------------------------------------------------------ */

/* counts_anew: Y has been filled since it answered */
#if defined(REPLACE) && !defined(BUG_OLD_ACKS)
#define COUNTS_ANEW(o, r) (by[o] == 1 && (r) == 2)
#else
#define COUNTS_ANEW(o, r) 0
#endif

/* op_follow_ring */
inline follow(o, r) {
    if
#ifndef BUG_MIX
    :: FENCE(r) != FENCE(by[o]) || COUNTS_ANEW(o, r) ->
        answered[o] = 0; holders[o] = 0; seen[o] = 0;
        if :: phase[o] == READ -> version[o] = 0 :: else -> skip fi
#endif
#if defined(MOVE) && !defined(BUG_NODES)
    :: r == 4 && phase[o] != READ -> answered[o] = answered[o] & 3; holders[o] = holders[o] & 3
#endif
    :: else -> skip
    fi;
    by[o] = r;
    printf("operation %d goes by ring %d\n", o, r)
}

inline end(o) {
    printf("%d is acknowledged, or returned; %d was before it began\n", version[o], before[o]);
    assert(version[o] >= before[o] + (o < PUTS));
    raise(acknowledged, version[o]);
    phase[o] = DONE;
    by[o] = 0; version[o] = 0; answered[o] = 0; holders[o] = 0; seen[o] = 0; before[o] = 0;
    is_anew_stamped[o] = 0
}

#define IS_ENOUGH(o, bits) (COUNT((bits) & COUNTED(by[o])) >= NEED(by[o]))
#define ACKS(o) (is_anew_stamped[o] -> answered[o] : answered[o] & (15 - holders[o]))
/* The lowest version above what was seen that no other put has. */
#define ABOVE(o) (seen[o] + 1 + (seen[o] + PUTS - (o)) % PUTS)

#define BEGIN(o, r) \
    :: d_step { phase[o] == NONE && IS_RING(r) && IS_OTHER(r) && \
                ((o) <= PUTS || phase[(o) - 1] != NONE) -> \
        phase[o] = ((o) < PUTS -> WRITE : READ); by[o] = r; before[o] = acknowledged; \
        version[o] = ((o) < PUTS -> (o) + 1 : 0); \
        printf("operation %d begins by ring %d\n", o, r) }
#define FOLLOW(o, r) \
    :: d_step { phase[o] != NONE && phase[o] != DONE && by[o] < r && IS_RING(r) && \
                IS_OTHER(r) -> follow(o, r) }
#define PUT_AT(o, n) \
    :: d_step { n != Q && MAY_TAKE(o, n) -> \
        printf("node %d stores %d\n", n, version[o]); \
        if :: KNOWS(o, n) -> answer(o, n) :: else -> skip fi; \
        if :: IS_NOTED(n, version[o]) -> is_kept = 1 :: else -> skip fi; \
        store(n, version[o]) }
#define GET_AT(o, n) \
    :: d_step { phase[o] == READ && SERVES(n) && IS_READ(n) && GET_KNOWS(o, n) && \
                (BIT(n) & COUNTED(by[o])) && !(answered[o] & BIT(n)) -> read(o, n) }
#ifdef BUG_GET_ANY
#define GET_KNOWS(o, n) HOLDS(n, by[o])
#else
#define GET_KNOWS(o, n) KNOWS(o, n)
#endif

/* Q's queue. */
#ifdef BUG_NO_RECHECK
#define IS_STILL(fence) 1
#else
#define IS_STILL(fence) (SERVES(Q) && FENCE(ring[Q]) == fence)
#endif
#define QUEUE(o) \
    :: d_step { queued == 0 && MAY_TAKE(o, Q) -> \
        queued = (o) + 1; queued_version = version[o]; queued_fence = FENCE(ring[Q]); \
        printf("node %d takes %d\n", Q, version[o]) } \
    :: d_step { queued == (o) + 1 -> \
        printf("node %d has %d on disk\n", Q, queued_version); \
        if \
        :: WRITES(o) && version[o] == queued_version && FENCE(by[o]) == queued_fence && \
           HOLDS(Q, by[o]) && IS_STILL(queued_fence) -> answer(o, Q); printf("and says so\n") \
        :: else -> skip \
        fi; \
        store(Q, queued_version); queued = 0; queued_version = 0; queued_fence = 0 }

#define RINGS(A, o) A(o, 0) A(o, 1) A(o, 2) A(o, 3) A(o, 4)
#define NODES(A, o) A(o, 0) A(o, 1) A(o, 2) A(o, 3)
#define OPERATION(o) RINGS(BEGIN, o) RINGS(FOLLOW, o) NODES(PUT_AT, o) QUEUE(o)
#define PUT(o) OPERATION(o) \
    :: d_step { phase[o] == WRITE && IS_ENOUGH(o, ACKS(o)) -> end(o) } \
    :: d_step { phase[o] == WRITE && IS_ENOUGH(o, answered[o]) && !IS_ENOUGH(o, ACKS(o)) -> \
        version[o] = ABOVE(o); is_anew_stamped[o] = 1; \
        answered[o] = 0; holders[o] = 0; seen[o] = 0; \
        printf("put %d is stamped anew: %d\n", o, version[o]) }
#define GET(o) OPERATION(o) NODES(GET_AT, o) \
    :: d_step { phase[o] == READ && IS_ENOUGH(o, answered[o]) -> \
        if \
        :: holders[o] == answered[o] -> end(o) \
        :: else -> phase[o] = BACK; answered[o] = holders[o]; holders[o] = 0; \
            printf("get %d writes %d back\n", o, version[o]) \
        fi } \
    :: d_step { phase[o] == BACK && IS_ENOUGH(o, answered[o]) -> end(o) }

/* ---- how the slot is filled ---------------------------------------------------------------- */

/* Its range is wiped before anything else happens there. */
inline learn(n, r) {
#ifdef MOVE
    if
    :: n == Y && STEP(r) != 0 -> stage = COPY; record[Y] = 0
    :: n == Y && STEP(r) == 0 -> stage = 0
    :: n == X && r == 4 -> record[X] = 0; sealed_for = 0; is_sealed = 0 /* tidy.c */
    :: else -> skip
    fi;
#endif
    ring[n] = r;
    printf("node %d goes by ring %d\n", n, r)
}

/* To whom it makes a difference. */
#if defined(MOVE)
#define LEARNS(n) (n >= X)
#elif defined(REPLACE)
#define LEARNS(n) (n != X)
#else
#define LEARNS(n) (n != Y)
#endif
#define LEARN(n, r) :: d_step { LEARNS(n) && ring[n] < r && IS_RING(r) -> learn(n, r) }

inline decide(r) { decided = r; printf("ring %d is decided\n", r) }

#ifdef BUG_COPY_EARLY
#define IS_FENCED(from, n) 1
#else
#define IS_FENCED(from, n) (FENCE(ring[from]) == FENCE(ring[n]))
#endif
#ifdef BUG_COPY_ONE
#define IS_WHOLE (whole != 0)
#else
#define IS_WHOLE (whole == READY(decided)) /* REPLACE: a majority of three */
#endif
#define FILL(n, from) \
    :: d_step { FILLS(n, decided) && ring[n] == decided && (READY(decided) & BIT(from)) && \
                !(whole & BIT(from)) && IS_FENCED(from, n) -> \
        store(n, record[from]); whole = whole | BIT(from); \
        printf("node %d has what node %d has: %d\n", n, from, record[from]) }

active proctype quoit() {
    do
    PUT(0)
#if PUTS > 1
    PUT(1)
#endif
#if GETS > 0
    GET(PUTS)
#endif
#if GETS > 1
    GET(PUTS + 1)
#endif
    RINGS(LEARN, 0) RINGS(LEARN, 1) RINGS(LEARN, 2) RINGS(LEARN, 3)
#ifdef MOVE
    :: d_step { decided == 0 -> decide(1) }
    :: d_step { decided == 1 -> is_anew = 1; decide(2) }
    :: d_step { decided == 2 -> decide(3) }
    :: d_step { STEP(ring[X]) != 0 && sealed_for != STEP(ring[X]) ->
        sealed_for = STEP(ring[X]); is_sealed = 0; printf("X is sealed for %d\n", sealed_for) }
    :: d_step { sealed_for != 0 && !is_sealed && queued == 0 -> is_sealed = 1 }
#if defined(BUG_NO_SEAL)
    :: d_step { stage == COPY -> stage = FINAL }
#elif defined(BUG_SEAL_EARLY)
    :: d_step { stage == COPY && sealed_for == STEP(ring[Y]) -> stage = FINAL }
#else
    :: d_step { stage == COPY && sealed_for == STEP(ring[Y]) && is_sealed -> stage = FINAL }
#endif
#ifdef BUG_NO_FINAL
    :: d_step { stage == FINAL -> stage = FILLED }
#else
    :: d_step { stage == FINAL && ring[X] < 4 ->
        store(Y, record[X]); stage = FILLED; printf("Y has what X has: %d\n", record[X]) }
#endif
#ifdef BUG_ANEW
    :: d_step { STEP(decided) != 0 && stage == FILLED -> decide(4) }
#else
    :: d_step { STEP(decided) != 0 && stage == FILLED && STEP(ring[Y]) == decided -> decide(4) }
#endif
    :: d_step { queued != 0 || (sealed_for != 0 && !is_sealed) -> /* X crashes */
        queued = 0; queued_version = 0; queued_fence = 0;
        if :: !is_sealed -> sealed_for = 0 :: else -> skip fi }
#ifdef BUG_SEAL_LOST
    :: d_step { is_sealed -> sealed_for = 0; is_sealed = 0; printf("X serves again\n") }
#endif
#else
    :: d_step { queued != 0 -> queued = 0; queued_version = 0; queued_fence = 0 } /* Q crashes */
    :: d_step { decided == 0 -> decide(1) }
#ifdef REPLACE
    FILL(Y, 0) FILL(Y, 1)
    :: d_step { decided == 1 && IS_WHOLE -> whole = 0; decide(2) }
#ifdef BUG_PUTS_EARLY
    :: d_step { !is_done && ring[Y] == 1 && whole == 0 -> record[Y] = 0; is_done = 1 }
#endif
#else
    FILL(1, 0) FILL(2, 0) FILL(2, 1)
#ifdef BUG_TWO
    :: d_step { decided == 1 && ring[2] == 1 && ring[0] == 1 && !is_done ->
        store(2, record[0]); is_done = 1 }
    :: d_step { decided == 3 && is_done -> decide(4) }
#endif
    :: d_step { (decided == 1 || decided == 3) && IS_WHOLE -> whole = 0; decide(decided + 1) }
    :: d_step { decided == 2 -> decide(3) }
#endif
#ifdef BUG_RING_VOLATILE
    :: d_step { ring[0] != 0 -> ring[0]--; printf("node 0 goes back to ring %d\n", ring[0]) }
#endif
#endif
    od
}
