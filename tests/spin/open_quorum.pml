/* open_quorum: from level 6 on, a partition is dropped and opened again without waiting for all
 * members (server/core/ring/drop_fence.h, server/core/request/epoch_read.h). reopen.pml has the
 * rules of level 5, and those of areas, which hold at both levels.
 *
 * One key and five nodes. A node takes a decided ring only when an answer needs it, and may skip
 * some. Taking it earlier would only make it refuse more, and any node may be silent anyway.
 *
 *   OLD       the key is stored on nodes 0, 1 and 2
 *   DROPPING  the drop is decided. Nodes with this ring serve nothing, and confirm it
 *   STALLED   only with STALLS: the driver has not reached a majority of the old replicas. The key
 *             reads as absent, as under CLOSED, and the drop still waits for confirmations
 *   CLOSED    a majority of the old replicas has confirmed. The key reads as absent, once a
 *             majority of the voters has reported no later epoch
 *   OPEN      it is stored on nodes 1, 3 and 4, which accept writes at once
 *
 * The voters are nodes 2, 3 and 4, so two old replicas can be cut off from them. Only OPEN is
 * accepted step by step; voters.pml checks the register. Coordinators need not be members.
 *
 * What holds, for reads and writes at quorum:
 *   - A read shows a write that the opened partition acknowledged before the read began.
 *   - Once "closed" was answered, no read or write that begins later succeeds under OLD. An answer
 *     under STALLED is the one exception.
 *   - `born` covers every acknowledged write of the old partition.
 *
 * Variants:
 *   REPLACING  at the drop, node 3 is being filled in place of node 0, which still runs
 *   WIPED      after OPEN, node 4 may come back without what it had accepted
 *   STALLS     the drop may stall at any time, since the failure detector may be wrong. With
 *              LINEARIZABLE the run must fail, which shows that the exception is needed
 *   UNDROP     the key is in the trash (server/core/ring/trash.h). OPEN is an undrop, which may
 *              also follow a pending drop. The old replicas then serve both OLD and OPEN, and each
 *              read that begins afterwards shows a write that was acknowledged under OLD
 *   DEAD=n     node n does nothing. With REACH the run must fail, which shows that a read of the
 *              closed key and a write to the opened one both complete
 *
 * Not covered: changes of the voters, and replicas that an operator removes while they still run.
 *
 * Mistakes:
 *   BUG_NO_CHECK       "closed" is answered from the node's own ring
 *   BUG_CACHED         a voter's report from before the request counts
 *   BUG_ONE_VOTER      one voter is enough
 *   BUG_SERVED         a voter reports the ring that it serves, not the one that it has accepted
 *   BUG_ANY_NODES      reports of nodes that are not voters count
 *   BUG_EMPTY_VOTER    with WIPED: that node still reports
 *   BUG_NO_FENCE       CLOSED needs no confirmation
 *   BUG_ANY_MAJORITY   CLOSED needs a majority of the members, not of the replicas
 *   BUG_ON_DISK        a node confirms before its workers have the ring
 *   BUG_COUNT_FILLING  with REPLACING: the replica that is being filled counts
 *   BUG_EARLY_ABSENT   DROPPING reads as absent
 *   BUG_OPEN_STALLED   with STALLS: OPEN may follow STALLED
 *   BUG_EARLY_WIPE     with UNDROP: a replica erases its records in the trash
 *   BUG_SERVES_OLD     with UNDROP: a replica in the trash serves a sender that lacks the drop
 *   BUG_LAST_STAMP     `born` comes from the last confirmation, not the highest */
#define OLD 0
#define DROPPING 1
#define STALLED 2
#define CLOSED 3
#define OPEN 4
#define NONE 9
#ifndef DEAD
#define DEAD NONE
#endif
#define HAS(set, n) (((set) >> (n)) & 1)
#define COUNT(s) (HAS(s, 0) + HAS(s, 1) + HAS(s, 2) + HAS(s, 3) + HAS(s, 4))
#define NEW_NODES 26

byte decided, ring[5];
byte accepted, confirmed; /* sets of nodes: have accepted OPEN; have confirmed the drop */
byte old_put, new_put;    /* sets of nodes that have stored the write under OLD; under OPEN */
bool old_acked, old_late, born, said_closed, is_wiped;
byte read_ring = NONE, asked; /* the read: its coordinator's ring, and who has answered */
bool must_show, wants_old, is_late, has_seen;

#define IS_PENDING (decided == DROPPING || decided == STALLED)
#define READS_CLOSED (read_ring == STALLED || read_ring == CLOSED)
#define GONE(n) (is_wiped && (n) == 4)
#define HOLDS(n, r) ((r) == OLD && (n) <= 2 || (r) == OPEN && HAS(NEW_NODES, n))
#ifdef UNDROP
#ifdef BUG_SERVES_OLD
#define TAKES_OLD(n) true
#else
#define TAKES_OLD(n) (ring[n] == OLD || decided == OPEN)
#endif
#define SERVES(n, r) ((n) <= 2 && ((r) == OLD && TAKES_OLD(n) || (r) == OPEN && decided == OPEN))
#define IS_BACK (decided == OPEN)
#define TAKE(n, r) skip
#else
#define IS_BACK false
#define TAKE(n, r) ring[n] = r
#define SERVES(n, r) (ring[n] <= (r) && (r) <= decided && !GONE(n) && HOLDS(n, r))
#endif
/* What a read must show: the later write once that is acknowledged, else the undropped one. */
#define SHOWS(n) (HAS(new_put, n) || wants_old && HAS(old_put, n))

#if defined(BUG_ANY_MAJORITY)
#define CONFIRMERS 31
#elif defined(BUG_COUNT_FILLING)
#define CONFIRMERS 14
#elif defined(REPLACING)
#define CONFIRMERS 6
#else
#define CONFIRMERS 7
#endif
#if defined(BUG_NO_FENCE)
#define FENCED true
#elif defined(BUG_ANY_MAJORITY)
#define FENCED (COUNT(confirmed) >= 3)
#else
#define FENCED (COUNT(confirmed) >= 2)
#endif
#ifdef BUG_ON_DISK
#define TAKE_DROP(n) skip
#else
#define TAKE_DROP(n) ring[n] = DROPPING
#endif
#ifdef BUG_LAST_STAMP
#define BORN(n) HAS(old_put, n)
#else
#define BORN(n) (born || HAS(old_put, n))
#endif
#if defined(BUG_SERVED)
#define NO_NEWER(n) (ring[n] < OPEN)
#elif defined(BUG_EMPTY_VOTER)
#define NO_NEWER(n) (GONE(n) || ring[n] < OPEN && !HAS(accepted, n))
#else
#define NO_NEWER(n) (!GONE(n) && ring[n] < OPEN && !HAS(accepted, n))
#endif
#ifdef BUG_ANY_NODES
#define IS_VOTER(n) true
#else
#define IS_VOTER(n) ((n) >= 2)
#endif
#if defined(UNDROP)
#define MAY_OPEN (IS_PENDING || decided == CLOSED)
#elif defined(BUG_OPEN_STALLED)
#define MAY_OPEN (decided == STALLED || decided == CLOSED)
#else
#define MAY_OPEN (decided == CLOSED)
#endif
#ifdef LINEARIZABLE
#define IS_FINAL true
#else
#define IS_FINAL (read_ring == CLOSED)
#endif
#if defined(BUG_NO_CHECK)
#define NEEDED 0
#elif defined(BUG_ONE_VOTER)
#define NEEDED 1
#else
#define NEEDED 2
#endif

inline begin_read(r) {
    d_step { read_ring == NONE && r <= decided ->
        wants_old = IS_BACK && old_acked && COUNT(new_put) < 2;
        read_ring = r; must_show = wants_old || COUNT(new_put) >= 2; is_late = said_closed }
}

inline end_read() {
    read_ring = NONE; asked = 0; must_show = false; is_late = false; has_seen = false;
    wants_old = false
}

#define N _pid
active [5] proctype node() provided (N != DEAD) {
    do
    :: d_step { IS_PENDING && HAS(CONFIRMERS, N) ->
        TAKE_DROP(N); confirmed = confirmed | 1 << N; born = BORN(N) }
    :: d_step { MAY_OPEN && N >= 2 -> accepted = accepted | 1 << N }
    :: d_step { SERVES(N, OLD) && !old_acked ->
        old_late = (old_put == 0 -> said_closed : old_late);
        old_put = old_put | 1 << N; old_acked = COUNT(old_put) >= 2;
        assert(IS_BACK || !(old_acked && old_late)) }
    :: d_step { SERVES(N, OPEN) && COUNT(new_put) < 2 ->
        TAKE(N, OPEN); new_put = new_put | 1 << N }
    :: d_step { SERVES(N, read_ring) && !HAS(asked, N) ->
        TAKE(N, read_ring);
        has_seen = has_seen || (must_show && SHOWS(N));
        if
        :: asked == 0 -> asked = 1 << N
        :: else -> assert(has_seen || !must_show);
            assert(IS_BACK || read_ring == OPEN || !is_late); end_read()
        fi }
    :: d_step { READS_CLOSED && IS_VOTER(N) && NO_NEWER(N) && COUNT(asked) < 2 ->
        asked = asked | 1 << N }
    od
}

active proctype cluster() {
    do
    :: d_step { decided == OLD -> decided = DROPPING }
    :: d_step { IS_PENDING && FENCED -> decided = CLOSED; confirmed = 0 }
    :: d_step { MAY_OPEN && COUNT(accepted) >= 2 -> decided = OPEN }
    :: begin_read(OLD)
    :: begin_read(CLOSED)
    :: begin_read(OPEN)
    :: d_step { READS_CLOSED && COUNT(asked) >= NEEDED ->
        assert(!must_show); said_closed = said_closed || IS_FINAL; end_read() }
    :: d_step { decided >= CLOSED && !IS_BACK && old_acked && !born -> assert(born) }
#ifdef STALLS
    :: d_step { decided == DROPPING -> decided = STALLED }
    :: begin_read(STALLED)
#endif
#ifdef WIPED
    :: d_step { decided == OPEN -> is_wiped = true }
#endif
#ifdef BUG_EARLY_WIPE
    :: d_step { decided == CLOSED && old_acked -> old_put = old_put & 6 }
#endif
#ifdef BUG_CACHED
    :: d_step { read_ring == CLOSED -> must_show = COUNT(new_put) >= 2 }
#endif
#ifdef BUG_EARLY_ABSENT
    :: d_step { decided == DROPPING -> said_closed = true }
#endif
#ifdef REACH
    :: d_step { said_closed && COUNT(new_put) >= 2 -> assert(false) }
#endif
    od
}
