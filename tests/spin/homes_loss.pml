/* homes_loss: an operator removes nodes that held the majority of a home's partition (rule D4 of
 * server/core/txn/README.md). homes.pml has the other rules of homes.
 *
 * A transaction has locked two keys, and adds 1 to each. Its decision is a register on N replicas.
 * Each access reads one quorum, and writes to another. A replica that has missed all writes has no
 * record, or the bar of an earlier attempt. At any time all but K replicas may be lost, K <= N / 2.
 *
 *   coordinator  It repeats its COMMIT until it hears an answer. After a refusal it undoes the
 *                intents, and runs the transaction again if it has found one (X7).
 *   resolver     It bars the attempt, and finishes one intent by the answer.
 *   asker        It bars the attempt, and reports "not done" unless a commit may be forgotten.
 *
 * What holds: a commit is applied to both keys, unless no survivor had it and the operator has
 * consented. Even then it is not run again or reported as not done, and a barred attempt never
 * commits.
 *
 * Not modelled: the rebuilding of replicas (replace.pml, grow.pml); removed nodes that still run;
 * and a write that only a minority took. A survivor may bring such a commit to light, after some of
 * its intents were undone. The operator consents to that too.
 *
 * Mistakes:
 *   BUG_NO_CONSENT      a plain removal gives up the majority
 *   BUG_EMPTIED         the survivors' records are discarded
 *   BUG_FEW_SURVIVORS   a majority of the survivors is a quorum
 *   BUG_REFUSES_COMMIT  a COMMIT from before the loss is refused like any other
 *   BUG_OLD_BAR         a survivor's bar counts as the last word */
#define N 6
#define BIT(set, i) ((set) >> (i) & 1)
#define SIZE(s) (BIT(s, 0) + BIT(s, 1) + BIT(s, 2) + BIT(s, 3) + BIT(s, 4) + BIT(s, 5))

mtype = { NONE, EARLIER_BAR, BARRED, BARRED_IN_DOUBT, COMMITTED };
mtype stale = NONE, newest = NONE;
byte holders; /* the replicas that have `newest` */
byte alive = 63, n_counted = N;
bool is_lost, may_lose, was_committed, was_barred;
bool intent[2] = true;
byte value[2];
byte set; /* 0 between steps */

inline any_quorum() {
    set = alive;
    do
    :: SIZE(set) <= n_counted / 2 + 1 -> break
    :: else ->
        if
        :: BIT(set, 0) -> set = set - 1
        :: BIT(set, 1) -> set = set - 2
        :: BIT(set, 2) -> set = set - 4
        :: BIT(set, 3) -> set = set - 8
        :: BIT(set, 4) -> set = set - 16
        :: BIT(set, 5) -> set = set - 32
        fi
    od
}

#ifdef BUG_OLD_BAR
#define DOUBTS(record) (is_lost && (record) == NONE)
#else
#define DOUBTS(record) is_lost
#endif

/* COMMIT or BAR. Leaves the chosen record in `seen`. */
inline decide(commits) {
    atomic {
        any_quorum();
        seen = (set & holders -> newest : stale); set = 0;
        if
        :: seen != COMMITTED && DOUBTS(seen) -> seen = BARRED_IN_DOUBT
        :: !DOUBTS(seen) && (seen == NONE || seen == EARLIER_BAR) ->
            seen = (commits -> COMMITTED : BARRED)
        :: else
        fi;
        if
        :: seen != newest -> any_quorum(); newest = seen; holders = set; set = 0
        :: else
        fi;
        assert(!(seen == COMMITTED && was_barred));
        was_committed = was_committed || seen == COMMITTED;
        was_barred = was_barred || seen != COMMITTED }
}

inline finish(k) {
    atomic { value[k] = value[k] + (intent[k] && seen == COMMITTED); intent[k] = false }
}

proctype coordinator() {
    mtype seen;
    bool is_unknown;
    do
    :: atomic { decide(true);
#ifndef BUG_REFUSES_COMMIT
        is_unknown = is_lost && seen != COMMITTED;
#endif
        if :: break :: seen = 0 fi }
    od;
    if
    :: !is_unknown ->
        assert(!(seen != COMMITTED && (intent[0] || intent[1]) && was_committed));
        finish(0); finish(1)
    :: else
    fi
}

proctype resolver(byte key) {
    mtype seen;
    decide(false); finish(key)
}

proctype asker() {
    mtype seen;
    atomic { decide(false); assert(!(seen == BARRED && was_committed)) }
}

proctype operator() {
    byte k;
    atomic {
        select(k : 0 .. 3);
        alive = (1 << k) - 1;
#ifndef BUG_NO_CONSENT
        may_lose = !(holders & alive);
#endif
#ifdef BUG_EMPTIED
        k = 0;
#endif
        if
        :: k == 0 -> alive = 7; n_counted = 3; holders = 0; stale = NONE; newest = NONE
#ifdef BUG_FEW_SURVIVORS
        :: else -> n_counted = k
#else
        :: else -> n_counted = 2 * k - 1
#endif
        fi;
        is_lost = true; k = 0 }
}

init {
    atomic {
        if :: stale = EARLIER_BAR :: skip fi;
        run coordinator(); run resolver(0); run resolver(1); run asker(); run operator()
    }
    timeout ->
    assert(value[0] + value[1] == 2 * was_committed || (was_committed && may_lose))
}
