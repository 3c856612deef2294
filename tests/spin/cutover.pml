/* cutover: a copy takes the place of a bucket while members are cut off
 * (server/core/ring/bucket_cutover.h). No read at quorum misses a write to the copy.
 *
 * One key of the old bucket, on nodes 0, 1 and 2. Node 3 holds no replica. A node takes a ring at
 * any time or never, and may skip one. Any message may be lost or late, so every partition of the
 * network is covered.
 *
 *   PAUSED    all members have this ring. A node that has no other takes reads of the old bucket
 *   SWITCHED  the old bucket is retired, and the copy takes no write yet
 *   RESUMED   the copy takes writes
 *
 *   C1  RESUMED is decided when a majority of the replicas has confirmed SWITCHED. With CLOSED the
 *       key has no replicas, and reads as absent at once. Then all members must have confirmed.
 *       VOTERS is the same key from level 6 on: nobody must confirm, and its reader asks the
 *       voters, nodes 1, 2 and 3 (open_quorum.pml). The first two have accepted SWITCHED.
 *   C2  A replica or leader that has SWITCHED refuses a sender with an older ring.
 *   C3  A node that takes SWITCHED fails the read that it coordinates or leads.
 *
 * What holds: no read that began after RESUMED was decided is answered from the old bucket.
 *
 * Not covered: replicas that change meanwhile (bucket_cutover.h has the argument, and `sim --cutover`
 * runs it), and a node that is removed while it is cut off.
 *
 * Mistakes:
 *   BUG_NO_WAIT     RESUMED waits for nobody
 *   BUG_MEMBERS     it waits for any two members, whether they hold replicas or not
 *   BUG_NO_FENCE    a replica answers any sender
 *   BUG_LEADS       a leader takes a read from any sender
 *   BUG_GOES_ON     a coordinator goes on with its read under the new ring
 *   BUG_LEADS_ON    a leader does
 *   with CLOSED:
 *   BUG_MAJORITY    RESUMED waits for a majority only */
#define PAUSED 0
#define SWITCHED 1
#define RESUMED 2
#define NONE 9
#define HAS_MAJORITY(bits) (((bits) & 7) == 3 || ((bits) & 7) >= 5)

byte decided = SWITCHED;
byte ring[4];
byte confirmed; /* a bit for each node */

/* The read. `asker` asks the replicas: the coordinator, or the leader that it was handed to. */
byte front = NONE, asker, answers;
bool is_late, has_result;
bool is_front_stale, is_leader_stale;

#if defined(BUG_NO_WAIT) || defined(VOTERS)
#define MAY_RESUME true
#elif defined(BUG_MEMBERS)
#define MAY_RESUME (confirmed & (confirmed - 1))
#elif defined(CLOSED) && !defined(BUG_MAJORITY)
#define MAY_RESUME (confirmed == 15)
#else
#define MAY_RESUME HAS_MAJORITY(confirmed)
#endif
#ifdef BUG_NO_FENCE
#define SERVES(n) true
#else
#define SERVES(n) (ring[n] <= ring[asker])
#endif
#ifdef VOTERS
#define ANSWERS(n) ((n) >= 1 && SERVES(n) && ((n) == 3 || ring[asker] >= SWITCHED))
#else
#define ANSWERS(n) ((n) <= 2 && SERVES(n))
#endif
#ifdef BUG_LEADS
#define LEADS(n) true
#else
#define LEADS(n) (ring[n] <= ring[front])
#endif
#ifdef BUG_GOES_ON
#define FRONT_ANSWERS true
#else
#define FRONT_ANSWERS (!is_front_stale)
#endif
#ifdef BUG_LEADS_ON
#define LEADER_ANSWERS true
#else
#define LEADER_ANSWERS (!is_leader_stale)
#endif
#if defined(VOTERS)
#define HAS_READ HAS_MAJORITY(answers >> 1)
#elif defined(CLOSED)
#define HAS_READ true
#else
#define HAS_READ HAS_MAJORITY(answers)
#endif

inline take_ring(n, next) {
    d_step { ring[n] < next && next <= decided ->
        printf("node %d takes ring %d\n", n, next);
        is_front_stale = is_front_stale || (ring[n] == PAUSED && front == n);
        is_leader_stale = is_leader_stale ||
            (ring[n] == PAUSED && front != NONE && front != n && asker == n);
        ring[n] = next }
}

#define N _pid
active [4] proctype node() {
    do
    :: take_ring(N, SWITCHED)
    :: take_ring(N, RESUMED)
    :: d_step { ring[N] >= SWITCHED -> confirmed = confirmed | 1 << N }
    :: d_step { front == NONE && ring[N] == PAUSED ->
        printf("a read begins at node %d\n", N);
        front = N; asker = N; is_late = decided == RESUMED }
    :: d_step { front != NONE && asker == front && N != front && N <= 2 && LEADS(N) ->
        printf("node %d leads it\n", N);
        asker = N; answers = 0 }
    :: d_step { front != NONE && ANSWERS(N) ->
        printf("node %d answers\n", N);
        answers = answers | 1 << N }
    :: d_step { front != NONE && asker == N && HAS_READ && LEADER_ANSWERS -> has_result = true }
    :: d_step { front == N && has_result && FRONT_ANSWERS ->
        printf("node %d answers from the old bucket\n", N);
        assert(!is_late) }
    od
}

active proctype decider() {
    d_step { MAY_RESUME -> printf("the copy takes writes\n"); decided = RESUMED }
}
