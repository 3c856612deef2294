/* split: a partition is split and merged again, under purge rounds and repair (server/core/upkeep).
 * No deleted value returns, and no read misses an acknowledged write.
 *
 * One key of an lww bucket, three nodes, three rings. A node takes a decided ring at any time, may
 * skip one, or never takes it.
 *
 *   ring 0   one partition
 *   ring 1   it is split, and the key lies in the right half
 *   ring 2   the halves are merged
 *
 *   born     With each ring a node's slot ends, and a new one is born with its records. Its opened
 *            floor is the node's legacy: the highest that any slot of the band has had there. It
 *            has no closed floor, and takes part in no round before its first fact is durable.
 *   writes   A put, a delete, and with READS another put. Each begins when the one before is
 *            acknowledged. The first put may reach any slot again for ever.
 *   parked   One such put at a time is admitted under one ring, and stored under a later one.
 *   pull     One record at a time is on its way from another slot.
 *   round    It opens the floor at each slot, agrees in one step (purge.pml has that step in
 *            detail), and closes at each slot at its own time. A purge may run after its slot has
 *            ended. The left half has only its floors: its rounds never look at the key.
 *   read     With READS, where puts and pulls take no time. It merges two replies and writes
 *            nothing back, as a scan does.
 *
 * What holds: the first put is nowhere once a tombstone was purged. A read shows what was
 * acknowledged before it began. The bound that a leader gives for the last write of an absent key
 * is not too low, or a repeat would be done twice.
 *
 * Not covered: a fact is written in one step, so a restart appears only in the mistakes.
 *
 * Mistakes:
 *   BUG_NO_OPENED      a born slot starts without an opened floor
 *   BUG_MEMORY         it inherits its floor in memory only, and a restart forgets it
 *   BUG_PARENT_ONLY    it inherits nothing over a skipped ring
 *   BUG_LATE_LEGACY    the legacy rises after OPEN is answered
 *   BUG_ROW_ZERO       the floor of an ended slot is cleared under a parked put
 *   BUG_NO_FIRST_FACT  a born slot serves at once
 *   BUG_OLD_PULL       the pull of an ended slot is taken
 *   with READS:
 *   BUG_MERGE_MAX      a merge takes the higher closed floor of the halves
 *   BUG_OLD_CLOSE      the left half's CLOSE is taken after the merge
 *   BUG_MIX            replies under two rings are counted together
 *   BUG_UNALIGNED      a merge although node 2 did not hold the key's half
 *   BUG_REPEAT_CLOSED  the bound for an absent key is the closed floor alone */
#define RINGS 2
/* The versions of the writes. */
#define PUT 1
#define DELETE 2
#define PUT_AGAIN 3
#ifdef READS
#define LAST PUT_AGAIN
#else
#define LAST DELETE
#endif
#define NONE 9
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define IS_MAJORITY(bits) ((bits) == 3 || (bits) >= 5)
#define IS_SPLIT(epoch) ((epoch) == 1)

byte decided;
byte ring[3], record[3], opened[3], closed[3], legacy[3];
bool is_unnoted[3]; /* a born slot that has no fact of its own yet */
bool is_purging[3];
byte left_floor, left_ring; /* of the left half's last round */
byte agreed_ring = NONE;    /* in which the key's partition has agreed on the floor DELETE */
bool is_purged;

byte begun = PUT, acked; /* versions */
byte acks, acks_ring;    /* a bit for each node */
byte parked_node = NONE, parked_ring, parked_floor;
byte pull_node = NONE, pull_version, pull_ring;
byte read_first = NONE, read_ring, read_record, read_floor, read_least;

/* ---- records ---- */

inline store(n, version, floor) {
    record[n] = (version > floor -> MAX(record[n], version) : record[n]);
    assert(!(is_purged && record[n] == PUT))
}

#define PARKED_FLOOR (ring[parked_node] == parked_ring -> opened[parked_node] : parked_floor)

/* A fact stands in the log behind all puts of its worker. */
inline land_parked(n) {
    if
    :: parked_node == n ->
        printf("node %d stores the parked put\n", n);
        parked_floor = PARKED_FLOOR;
        store(n, PUT, parked_floor); parked_node = NONE; parked_ring = 0; parked_floor = 0
    :: else -> skip
    fi
}

inline drop_pull_if(condition) {
    if
    :: condition -> pull_node = NONE; pull_version = 0; pull_ring = 0
    :: else -> skip
    fi
}

/* ---- rings ---- */

inline take_ring(n, next) {
    d_step { ring[n] < next && next <= decided ->
        printf("node %d takes ring %d\n", n, next);
#ifndef BUG_ROW_ZERO
        parked_floor = (parked_node == n -> PARKED_FLOOR : parked_floor);
#endif
#ifndef BUG_OLD_PULL
        drop_pull_if(pull_node == n);
#endif
#if defined(BUG_NO_OPENED)
        opened[n] = 0;
#elif defined(BUG_PARENT_ONLY)
        opened[n] = (next == ring[n] + 1 -> opened[n] : 0);
#elif !defined(BUG_MEMORY)
        opened[n] = legacy[n];
#endif
#ifdef BUG_MERGE_MAX
        closed[n] = (!IS_SPLIT(next) && left_ring == ring[n] -> MAX(closed[n], left_floor)
                                                               : closed[n]);
#else
        closed[n] = 0;
#endif
#ifdef BUG_UNALIGNED
        record[n] = (n == 2 && next == 2 -> 0 : record[n]);
#endif
#if !defined(READS) && !defined(BUG_NO_FIRST_FACT)
        is_unnoted[n] = true;
#endif
        ring[n] = next }
}

/* ---- requests and repair ---- */

/* The write under way. Its acks count under one ring. */
inline accept(n) {
    d_step { acked < begun && ring[n] >= acks_ring && (record[n] >= begun || begun > opened[n]) ->
        printf("node %d stores version %d\n", n, begun);
        store(n, begun, opened[n]);
        acks = (ring[n] == acks_ring -> acks : 0) | 1 << n;
        acks_ring = ring[n];
        if
        :: IS_MAJORITY(acks) -> acked = begun; acks = 0; acks_ring = 0
        :: else -> skip
        fi }
}

#define LACKS(n, from) (ring[from] == ring[n] && record[from] > record[n])
#ifdef READS
#define PULL(n, from) d_step { LACKS(n, from) -> store(n, record[from], 0) }
#else
#define PULL(n, from) \
    d_step { pull_node == NONE && LACKS(n, from) -> \
        pull_node = n; pull_version = record[from]; pull_ring = ring[n] }
#endif

#define ABSENT_BELOW(n) (record[n] == 0 -> closed[n] : 0)
#ifdef BUG_MIX
#define COUNTS(n) true
#else
#define COUNTS(n) (ring[n] == read_ring)
#endif
#ifdef BUG_REPEAT_CLOSED
#define FORGOTTEN_BELOW(n) read_floor
#else
#define FORGOTTEN_BELOW(n) MAX(read_floor, opened[n])
#endif

inline end_read(n) {
    d_step { read_first != NONE && read_first != n && COUNTS(n) ->
        read_record = MAX(read_record, record[n]);
        read_floor = MAX(read_floor, ABSENT_BELOW(n));
        printf("node %d answers too: version %d, floor %d\n", n, read_record, read_floor);
        assert(read_record != 0 || FORGOTTEN_BELOW(n) >= read_least);
        if
        :: read_record == DELETE || read_record <= read_floor ->
            assert(read_least == 0 || (read_least <= DELETE && begun >= DELETE))
        :: else -> assert(read_record >= read_least)
        fi;
        read_first = NONE; read_ring = 0; read_record = 0; read_floor = 0; read_least = 0 }
}

/* ---- rounds ---- */

#ifdef BUG_LATE_LEGACY
#define BEQUEATH(n, floor) skip
#else
#define BEQUEATH(n, floor) legacy[n] = MAX(legacy[n], floor)
#endif

inline open_floor(n) {
    d_step { begun >= DELETE && (opened[n] < DELETE || parked_node == n) ->
        printf("node %d opens the floor\n", n);
        land_parked(n);
#ifdef BUG_MEMORY
        is_unnoted[n] = false;
#endif
        opened[n] = MAX(opened[n], DELETE); BEQUEATH(n, DELETE) }
}

#define N _pid
active [3] proctype node() {
    do
    :: take_ring(N, 1)
    :: take_ring(N, 2)
    :: accept(N)
    :: PULL(N, (N + 1) % 3)
    :: PULL(N, (N + 2) % 3)
#ifdef READS
    :: d_step { record[N] == 0 -> store(N, PUT, opened[N]) }
    :: d_step { read_first == NONE ->
        printf("a read begins at node %d\n", N);
        read_first = N; read_ring = ring[N]; read_least = acked;
        read_record = record[N]; read_floor = ABSENT_BELOW(N) }
    :: end_read(N)
#else
    :: d_step { parked_node == NONE -> parked_node = N; parked_ring = ring[N] }
    :: d_step { parked_node == N -> land_parked(N) }
    :: d_step { pull_node == N ->
        printf("node %d stores the pulled version %d\n", N, pull_version);
        store(N, pull_version, 0); drop_pull_if(true) }
#endif
#ifdef BUG_MEMORY
    :: d_step { is_unnoted[N] -> printf("node %d restarts\n", N); opened[N] = 0 }
#else
    :: d_step { is_unnoted[N] -> land_parked(N); is_unnoted[N] = false }
#endif
    :: open_floor(N)
    :: d_step { agreed_ring == ring[N] && closed[N] < DELETE ->
        closed[N] = DELETE; is_purging[N] = true }
    :: d_step { is_purging[N] && record[N] == DELETE ->
        printf("node %d purges the tombstone\n", N);
        record[N] = 0; is_purged = true;
        assert(record[0] != PUT && record[1] != PUT && record[2] != PUT) }
#ifdef BUG_OLD_CLOSE
    :: d_step { left_floor > closed[N] && ring[N] == left_ring + 1 -> closed[N] = left_floor }
#endif
#ifdef BUG_LATE_LEGACY
    :: d_step { legacy[N] < opened[N] -> legacy[N] = opened[N] }
#endif
    od
}

#define HAVE_ONE_RING (ring[0] == ring[1] && ring[1] == ring[2])
#define IS_OPEN(n) (opened[n] >= DELETE && !is_unnoted[n])
#define LISTED(n) (record[n] > DELETE -> 0 : record[n])

active proctype cluster() {
    do
    :: d_step { decided < RINGS -> decided++ }
    :: d_step { acked == begun && begun < LAST -> begun++ }
    /* LIST and FREEZE. The slots drop their own pulls; that of an ended slot is not theirs. */
    :: d_step { HAVE_ONE_RING && agreed_ring != ring[0] && IS_OPEN(0) && IS_OPEN(1) && IS_OPEN(2) &&
                LISTED(0) == LISTED(1) && LISTED(1) == LISTED(2) ->
        printf("the slots agree\n");
        agreed_ring = ring[0]; drop_pull_if(pull_node != NONE && pull_ring == ring[0]) }
    :: d_step { HAVE_ONE_RING && IS_SPLIT(ring[0]) && left_floor < begun ->
        printf("the left half closes the floor %d\n", begun);
        left_floor = begun; left_ring = ring[0];
        land_parked(0); land_parked(1); land_parked(2);
        BEQUEATH(0, left_floor); BEQUEATH(1, left_floor); BEQUEATH(2, left_floor) }
    od
}
