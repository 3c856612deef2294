/* reopen: an interval of a bucket with partitions of its own is dropped, and opened again on other
 * nodes (server/core/placement). Nothing that is written afterwards is missed, nothing that was
 * dropped comes back, and a strong write is not done on both sides of the drop.
 *
 * One key, four nodes, four rings. A node's workers take a ring at any time, and may skip some.
 *
 *   OLD      the key lies in area 0, on nodes 0, 1 and 2
 *   CLOSED   it has no slots. A node answers "empty" without asking anybody
 *   WAITING  it lies in area 1, on nodes 1, 2 and 3, which serve reads and take no write
 *   OPEN     they take writes. This ring is decided when every member has reported that all its
 *            workers have WAITING. It has `born`, the highest time that was reported
 *
 *   report   A node reports its clock, or the highest strong stamp that its slots have ever taken
 *            if that is higher. Clocks show any time.
 *   write    One that was sent to the slots of an area is never sent to those of another.
 *   tidy     A worker chooses an area that its ring does not give the node, and wipes it later
 *            if its ring still does not.
 *   repeat   With STRONG. An attempt is stamped above its mark. Its repeat is carried out in the
 *            new area only if that mark lies above `born`. repeats.pml has the other rules.
 *
 * What holds: a read at quorum shows a write that was acknowledged before it began, if that write
 * went to the new area or began after OPEN was decided. The old value is never read from the new
 * area, nor by a read that begins after OPEN was decided. The strong write is done once at most.
 *
 * Not covered: a node that is removed while it is cut off reports nothing, and goes on by its ring.
 *
 * Mistakes:
 *   BUG_SAME_AREA      the interval is opened in its old area
 *   BUG_NO_WAIT        WAITING takes writes
 *   BUG_WAIT_FOR_DROP  a node reports as soon as its workers have CLOSED
 *   BUG_ON_DISK        a node reports when the ring is on its disk, before its workers have it
 *   BUG_HOLDERS_ONLY   only the new holders must report
 *   BUG_FOLLOWS        a write that was sent to the old slots is sent to the new ones too
 *   BUG_TIDY_STALE     a wipe does not look at the ring again
 *   with STRONG:
 *   BUG_NO_BORN        a repeat ignores `born`
 *   BUG_CLOCK_ONLY     a node reports its clock, although its stamps are ahead of it
 *   BUG_HIGH_VOLATILE  the highest stamp of an ended slot is lost in a restart */
#define OLD 0
#define CLOSED 1
#define WAITING 2
#define OPEN 3
#define NONE 9
#define TIME 3
#define MAX(a, b) ((a) > (b) -> (a) : (b))

/* The row that a ring gives the key: 0 or 1. Replies count together only if they have the same. */
#define ROW(n) (ring[n] / 2)
#ifdef BUG_SAME_AREA
#define AREA(n) 0
#else
#define AREA(n) ROW(n)
#endif
#define HOLDS(n) ((ring[n] == OLD && (n) <= 2) || (ring[n] >= WAITING && (n) >= 1))
#define OWNS(n, area) (HOLDS(n) && AREA(n) == (area))
#ifdef BUG_NO_WAIT
#define TAKES_WRITES(n) HOLDS(n)
#else
#define TAKES_WRITES(n) (HOLDS(n) && ring[n] != WAITING)
#endif

byte decided;
byte ring[4];  /* the oldest that a worker of the node has */
byte reported; /* a bit for each node */
byte born;
byte high[4];  /* the highest strong stamp that the node has taken */

/* ---- rings ---- */

#if defined(BUG_ON_DISK)
#define MAY_REPORT(n) (decided == WAITING)
#elif defined(BUG_WAIT_FOR_DROP)
#define MAY_REPORT(n) (decided == WAITING && ring[n] >= CLOSED)
#else
#define MAY_REPORT(n) (decided == WAITING && ring[n] == WAITING)
#endif
#ifdef BUG_CLOCK_ONLY
#define TOLD(n, clock) (clock)
#else
#define TOLD(n, clock) MAX(clock, high[n])
#endif
#ifdef BUG_HOLDERS_ONLY
#define AWAITED 14
#else
#define AWAITED 15
#endif

inline report(n, clock) {
    d_step { MAY_REPORT(n) && !((reported >> n) & 1) ->
        printf("node %d reports, and its clock shows %d\n", n, clock);
        reported = reported | 1 << n; born = MAX(born, TOLD(n, clock)) }
}

inline take_ring(n, next) {
    d_step { ring[n] < next && next <= decided ->
        printf("node %d takes ring %d\n", n, next); ring[n] = next }
}

active proctype decider() {
    decided = CLOSED;
    decided = WAITING;
    d_step { (reported & AWAITED) == AWAITED -> decided = OPEN; reported = 0 }
}

#ifdef STRONG

/* ---- a strong write and its repeat ---- */

byte mark;
bool is_attempted, is_repeated;
byte n_done;

#define IS_MAJORITY(a, b, row) \
    (TAKES_WRITES(a) && TAKES_WRITES(b) && ROW(a) == (row) && ROW(b) == (row))
#ifdef BUG_NO_BORN
#define MAY_REPEAT true
#else
#define MAY_REPEAT (mark > born)
#endif

/* It may arrive after its repeat. */
inline attempt(a, b) {
    d_step { !is_attempted && IS_MAJORITY(a, b, 0) ->
        printf("the attempt is done on nodes %d and %d\n", a, b);
        is_attempted = true; high[a] = mark + 1; high[b] = mark + 1;
        n_done++; assert(n_done == 1) }
}

inline repeat(a, b) {
    d_step { !is_repeated && IS_MAJORITY(a, b, 1) && MAY_REPEAT ->
        printf("the repeat is done on nodes %d and %d\n", a, b);
        is_repeated = true;
        n_done++; assert(n_done == 1) }
}

active proctype client() {
    select(mark : 1 .. TIME);
    do
    :: attempt(0, 1)
    :: attempt(0, 2)
    :: attempt(1, 2)
    :: repeat(1, 2)
    :: repeat(1, 3)
    :: repeat(2, 3)
    od
}

#define N (_pid - 2)
active [4] proctype node() {
    do
    :: take_ring(N, CLOSED)
    :: take_ring(N, WAITING)
    :: take_ring(N, OPEN)
    :: report(N, 0)
    :: report(N, 1)
    :: report(N, 2)
    :: report(N, 3)
#ifdef BUG_HIGH_VOLATILE
    :: d_step { ring[N] != OLD && high[N] != 0 -> printf("node %d restarts\n", N); high[N] = 0 }
#endif
    od
}

#else

/* ---- a put, and reads ---- */

#define DROPPED 1
#define PUT 2
byte record[8] = {DROPPED, 0, DROPPED, 0, DROPPED, 0, 0, 0}; /* by node and area */
#define RECORD(n) record[2 * (n) + AREA(n)]
bool is_chosen[4]; /* the new area, for a wipe */

byte put_row = NONE, put_first; /* of the first slot that has stored it */
bool is_put_late;               /* it began after OPEN was decided */
bool is_acked, must_show;

byte read_row = NONE, read_first, read_record;
bool read_must_show, is_read_late;

#ifdef BUG_TIDY_STALE
#define MAY_WIPE(n) true
#else
#define MAY_WIPE(n) (!OWNS(n, 1))
#endif

inline end_read() {
    read_row = NONE; read_first = 0; read_record = 0; read_must_show = false; is_read_late = false
}

#define N (_pid - 1)
active [4] proctype node() {
    do
    :: take_ring(N, CLOSED)
    :: take_ring(N, WAITING)
    :: take_ring(N, OPEN)
    :: report(N, 0)
    :: d_step { !OWNS(N, 0) && record[2 * N] != 0 -> record[2 * N] = 0 }
    :: d_step { !OWNS(N, 1) && !is_chosen[N] && N > 0 -> is_chosen[N] = true }
    :: d_step { is_chosen[N] ->
        record[2 * N + 1] = (MAY_WIPE(N) -> 0 : record[2 * N + 1]); is_chosen[N] = false }
    :: d_step { put_row == NONE && decided >= WAITING && TAKES_WRITES(N) ->
        printf("node %d stores the put in row %d\n", N, ROW(N));
        RECORD(N) = PUT; put_row = ROW(N); put_first = N; is_put_late = decided == OPEN }
    :: d_step { !is_acked && put_row == ROW(N) && put_first != N && TAKES_WRITES(N) ->
        printf("node %d stores it too: acknowledged\n", N);
        RECORD(N) = PUT; is_acked = true; must_show = put_row == 1 || is_put_late }
#ifdef BUG_FOLLOWS
    :: d_step { ROW(N) == 1 && TAKES_WRITES(N) && RECORD(N) == 0 -> RECORD(N) = DROPPED }
#endif
    :: d_step { ring[N] == CLOSED && must_show ->
        printf("node %d answers that the interval is closed\n", N); assert(false) }
    :: d_step { HOLDS(N) ->
        printf("a read begins at node %d\n", N);
        read_row = ROW(N); read_first = N; read_record = RECORD(N);
        read_must_show = must_show; is_read_late = decided == OPEN }
    :: d_step { read_row == ROW(N) && read_first != N && HOLDS(N) ->
        read_record = MAX(read_record, RECORD(N));
        printf("node %d answers too: the read shows %d\n", N, read_record);
        assert(read_record != DROPPED || (read_row == 0 && !is_read_late));
        assert(read_record == PUT || !read_must_show);
        end_read() }
    od
}

#endif
