/* split_strong: a partition of a strong bucket is split and merged again, under rival leaders
 * (server/core/strong). No acknowledged write is lost.
 *
 * One key, three nodes, and the rings of split.pml. Messages may be late for ever, or lost.
 *
 *   leader   Each of three takes any term, under the ring of any node. It gets two promises with
 *            the slots' records, adds its own bit to the newest value, and writes that in its term.
 *   born     A born slot's promise is the node's legacy: the highest that any slot of the band has
 *            given there. Elections of other partitions may have raised it.
 *
 * What holds: of two acknowledged values one contains the other. A leader that begins after an
 * acknowledgement finds that value.
 *
 * Mistakes (the first four show only with three leaders):
 *   BUG_NO_PROMISE   a born slot starts without a promise
 *   BUG_LEFT_ONLY    a merge keeps the promise of the left half
 *   BUG_LATE_LEGACY  the legacy rises after the promise is answered
 *   BUG_PARENT_ONLY  nothing is inherited over a skipped ring
 *   BUG_BOTH_SERVE   the ended slot still takes writes, by its own promise */
#define RINGS 2
#define LEADERS 3
#define TERMS 3
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define IS_MAJORITY(bits) ((bits) == 3 || (bits) >= 5)

byte ring[3], promise[3], legacy[3], version[3];
byte value[3];         /* a bit for each leader */
byte other_promise[3]; /* BUG_LEFT_ONLY: of the left half. BUG_BOTH_SERVE: of the ended slot */
byte acked;            /* a value */
byte n_started;

/* ---- leaders ---- */

#ifdef BUG_LATE_LEGACY
#define PROMISE(n) promise[n] = term
#else
#define PROMISE(n) promise[n] = term; legacy[n] = MAX(legacy[n], term)
#endif
#define IS_AWAITED(n) (!((heard >> n) & 1))

inline ask(n) {
    d_step { IS_AWAITED(n) && ring[n] == epoch && term > promise[n] ->
        printf("node %d promises term %d\n", n, term);
        PROMISE(n); heard = heard | 1 << n;
        known = (version[n] > newest -> value[n] : known); newest = MAX(newest, version[n]) }
}

inline merge(n) {
    if
    :: term >= version[n] ->
        printf("node %d stores %d in term %d\n", n, known, term);
        version[n] = term; value[n] = known; heard = heard | 1 << n
    :: else -> skip
    fi
}

inline put(n) {
    d_step { IS_AWAITED(n) && ring[n] == epoch && term >= promise[n] -> PROMISE(n); merge(n) }
}

inline put_to_ended(n) {
    d_step { IS_AWAITED(n) && ring[n] == epoch + 1 && term >= other_promise[n] -> merge(n) }
}

active [LEADERS] proctype leader() {
    byte term, epoch, heard, newest, known, acked_before;

    atomic { /* leaders are alike, so they begin in order, each with its first promise */
        n_started == _pid;
        select(term : 1 .. TERMS);
        acked_before = acked;
        if
        :: epoch = ring[0]; ask(0)
        :: epoch = ring[1]; ask(1)
        :: epoch = ring[2]; ask(2)
        fi;
        n_started++
    }
    do
    :: ask(0)
    :: ask(1)
    :: ask(2)
    :: d_step { IS_MAJORITY(heard) ->
        assert((known & acked_before) == acked_before);
        known = known | 1 << _pid; heard = 0; newest = 0; acked_before = 0 };
        break
    od;
    do
    :: put(0)
    :: put(1)
    :: put(2)
#ifdef BUG_BOTH_SERVE
    :: put_to_ended(0)
    :: put_to_ended(1)
    :: put_to_ended(2)
#endif
    :: d_step { IS_MAJORITY(heard) ->
        printf("%d is acknowledged\n", known);
        assert((known & acked) == acked || (known & acked) == known);
        acked = acked | known; term = 0; epoch = 0; heard = 0; known = 0 };
        break
    od
}

/* ---- rings ---- */

/* elections: how many of other partitions have raised the legacy meanwhile. */
inline take_ring(n, steps, elections) {
    d_step { ring[n] + steps <= RINGS && legacy[n] + elections <= TERMS ->
        printf("node %d takes ring %d\n", n, ring[n] + steps);
        legacy[n] = legacy[n] + elections;
#if defined(BUG_NO_PROMISE)
        promise[n] = 0;
#elif defined(BUG_LEFT_ONLY)
        other_promise[n] = (ring[n] + steps == 1 -> promise[n] : other_promise[n]);
        promise[n] = (ring[n] == 1 -> other_promise[n] : promise[n]);
#elif defined(BUG_PARENT_ONLY)
        promise[n] = (steps == 1 -> promise[n] : 0);
#elif defined(BUG_BOTH_SERVE)
        other_promise[n] = promise[n];
#else
        promise[n] = legacy[n];
#endif
        ring[n] = ring[n] + steps }
}

#define RINGS_OF(n) :: take_ring(n, 1, 0) :: take_ring(n, 1, 1) :: take_ring(n, 2, 0)

active proctype nodes() {
    do
    RINGS_OF(0)
    RINGS_OF(1)
    RINGS_OF(2)
    od
}
