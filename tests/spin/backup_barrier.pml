/* backup_barrier.pml: a backup holds all of a transaction or nothing of it
 * (server/core/barrier/README.md, B1 to B4).
 *
 * One transaction on two linearizable keys, as in txn.pml. Its coordinator may stop anywhere. Nodes
 * 0 to 2 take part in the barrier; 3 and 4 are left out, but alive. Each node may lose the barrier
 * at any time: that stands for its time limit, a restart and an overflow. So nobody has to reach a
 * node to free it. Round 2 asks any two replicas, which covers every leader. With MOVE, key 1 gets
 * other replicas once. A split keeps keys on their nodes, and a second barrier only holds more
 * transactions back, so neither adds a state.
 *
 * Planted mistakes:
 *   B1  BUG_AT_TAKE      replicas are asked before the intents are written, not in round 2
 *       BUG_ONE_KEY      round 2 asks for one key only
 *       BUG_LEADER_ONLY  round 2 asks one replica only
 *   B2  BUG_EARLY_COPY   the copy begins before all nodes list keys
 *       BUG_NO_HOLD      the last pass counts a node that does not hold
 *       BUG_SKIP_INTENT  a read takes an intent's old value
 *   B3  BUG_NO_CONFIRM   the backup counts without confirmations
 *       BUG_EARLY_END    the barrier is released before the last read
 *       BUG_REVIVED      a late request makes a node hold again
 *   B4  BUG_FIRST_RING   only the first ring is checked
 * REACH must fail too: a backup holds a transaction that its first copy lacked.
 */
mtype = { OLD, INTENT, NEW, COMMITTED, BARRED, LISTS, HOLDS, ENDED };
mtype key[2] = OLD, copy[2], decision, node[5];
byte listed[5], todo, taken, looked; /* listed, todo: a bit for each key */
byte replica[6] = { 0, 1, 3, 1, 2, 4 };

#define K (_pid % 2)
#define N(i) replica[3 * K + i]
#define PASS(i) d_step { node[N(i)] != HOLDS -> \
                         listed[N(i)] = listed[N(i)] | (node[N(i)] == LISTS) << K }
#define TWO if :: PASS(0); if :: PASS(1) :: PASS(2) fi \
               :: PASS(1); if :: PASS(0) :: PASS(2) fi \
               :: PASS(2); if :: PASS(0) :: PASS(1) fi fi

active [2] proctype item() {
#ifdef BUG_AT_TAKE
    TWO;
#endif
    d_step { key[K] = INTENT; taken++ }
    taken == 2;
#if defined(BUG_LEADER_ONLY)
    PASS(2);
#elif defined(BUG_ONE_KEY)
    if :: K == 0 -> TWO :: else fi;
#elif !defined(BUG_AT_TAKE)
    TWO;
#endif
    looked++
}

#ifdef BUG_SKIP_INTENT
#define GET(k) copy[k] = (key[k] == NEW -> NEW : OLD)
#else
#define GET(k) d_step { key[k] != INTENT -> copy[k] = key[k] }
#endif
#define REREAD if :: todo & 1 -> GET(0) :: else fi; if :: todo & 2 -> GET(1) :: else fi; todo = 0
#define ALL(P) P(0); P(1); P(2)
#define OPEN(n) d_step { node[n] == 0 -> node[n] = LISTS }
#define FETCH(n, s) d_step { node[n] == LISTS -> todo = todo | listed[n]; listed[n] = 0; \
                             node[n] = s }
#define READ(n) FETCH(n, LISTS)
#ifdef BUG_NO_HOLD
#define HOLD(n) FETCH(n, (n == 1 -> LISTS : HOLDS))
#define RELEASE(n) d_step { node[n] != ENDED -> node[n] = ENDED }
#else
#define HOLD(n) FETCH(n, HOLDS)
#define RELEASE(n) d_step { node[n] == HOLDS -> node[n] = ENDED }
#endif

active proctype backup() {
#ifdef BUG_EARLY_COPY
    GET(0); GET(1); ALL(OPEN);
#else
    ALL(OPEN); GET(0); GET(1);
#endif
#ifdef REACH
    copy[0] == OLD;
#endif
    ALL(READ); REREAD;
    ALL(HOLD);
    if :: todo = 3 :: skip fi; /* other transactions have listed the keys */
#if defined(BUG_EARLY_END)
    ALL(RELEASE); REREAD;
#elif defined(BUG_NO_CONFIRM)
    REREAD;
#else
    REREAD; ALL(RELEASE);
#endif
    assert(copy[0] == copy[1]);
#ifdef REACH
    assert(copy[0] == OLD)
#endif
}

#define FINISH(k) :: d_step { key[k] == INTENT && decision != 0 -> \
                              key[k] = (decision == COMMITTED -> NEW : OLD) }
#define LOSE(n) :: d_step { node[n] != 0 -> node[n] = ENDED; listed[n] = 0 }
active proctype cluster() {
    do
    FINISH(0) FINISH(1) LOSE(0) LOSE(1) LOSE(2)
    :: d_step { decision == 0 && looked == 2 -> decision = COMMITTED }
    :: d_step { decision == 0 && taken > 0 -> decision = BARRED }
#ifdef BUG_REVIVED
    :: d_step { node[1] == ENDED -> node[1] = HOLDS }
#endif
#ifdef MOVE
    :: d_step { replica[4] == 2 -> replica[4] = 0 }
    :: d_step { replica[4] == 2 -> replica[4] = 3;
#ifndef BUG_FIRST_RING
                node[2] = ENDED /* it gets that ring before it confirms */
#endif
       }
#endif
    od
}
