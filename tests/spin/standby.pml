/* standby: a mirror is replaced while its write is under way, and the standby still ends equal to
 * its source (server/core/ring/write_fence.h, N4 to N6).
 *
 * One lww key on three replicas. The source held B, then A, and now holds B again. The old mirror
 * has copied the first B, and writes A through a node that learns of rings at any time, or never.
 * It is never stopped. The new mirror replays from the stored token, or compares. Repairs spread
 * the highest version in the end, so that one must be a B. A stamp is up to SKEW above the time.
 *
 * The token is a strong key, which each mirror writes only if it has written it last. It counts the
 * changes that it covers, and covers A only once that is acknowledged.
 *
 *   DEAD      a replica is dead, and the failed assertion shows that the new mirror finishes
 *
 * Mistakes:
 *   BUG_NO_VOTERS     a write is sent without asking the voters
 *   BUG_ASKS_FIRST    it gets its stamp after they have answered
 *   BUG_NO_WAIT       the confirmation does not wait out the skew
 *   BUG_ANY_MIRROR    a node with the new ring admits the old mirror
 *   BUG_SAME_VERSION  the new ring keeps the fence version
 *   BUG_READS_QUORUM  the comparison reads a quorum, and not all replicas
 *   BUG_EARLY_TOKEN   the token is stored before the writes that it covers
 *   BUG_BLIND_TOKEN   it is stored without a condition
 */
#define SKEW 1
#define NODE 3
#define count(bits) (((bits) & 1) + ((bits) >> 1 & 1) + ((bits) >> 2 & 1))
#define version(ring) ((ring) && !BUG_SAME_VERSION)

#ifndef DEAD
#define DEAD 0
#endif
#ifndef BUG_NO_VOTERS
#define BUG_NO_VOTERS 0
#endif
#ifndef BUG_ASKS_FIRST
#define BUG_ASKS_FIRST 0
#endif
#ifndef BUG_NO_WAIT
#define BUG_NO_WAIT 0
#endif
#ifndef BUG_ANY_MIRROR
#define BUG_ANY_MIRROR 0
#endif
#ifndef BUG_SAME_VERSION
#define BUG_SAME_VERSION 0
#endif
#ifndef BUG_READS_QUORUM
#define BUG_READS_QUORUM 0
#endif
#ifndef BUG_EARLY_TOKEN
#define BUG_EARLY_TOKEN 0
#endif
#ifndef BUG_BLIND_TOKEN
#define BUG_BLIND_TOKEN 0
#endif

bool decided, ring[4], confirmed;
byte now = 1, decided_at;
byte stamp_a, stamp_b;  /* of the old and the new mirror's write; 0: none */
bool asked, sent[2];    /* sent: A, by fence version */
byte has_a, has_b, equal; /* a bit for each replica. equal: the comparison found no A */
byte token;
bool claimed, done;     /* by the new mirror */

proctype replica(byte i)
{
end:
    do
    :: d_step { ring[i] < decided -> ring[i] = true }
    :: d_step { sent[version(ring[i])] -> has_a = has_a | 1 << i }
    :: d_step { claimed && ring[i] && !stamp_b && !(has_a >> i & 1) -> equal = equal | 1 << i }
    :: d_step { stamp_b && ring[i] && !done ->
        if
        :: (has_a >> i & 1) && stamp_a >= stamp_b -> stamp_b = stamp_a + 1; has_b = 0
        :: else -> has_b = has_b | 1 << i
        fi }
    od
}

init
{
    atomic { run replica(0); run replica(1); if :: !DEAD -> run replica(2) :: else fi }
end:
    do
    :: d_step { now < 3 + SKEW -> now++ }
    :: d_step { !decided -> decided = true; decided_at = now }
    :: d_step { ring[0] + ring[1] + ring[2] >= 2 && (now > decided_at + SKEW || BUG_NO_WAIT) ->
        confirmed = true }

    /* the old mirror and its node */
    :: d_step { ring[NODE] < decided -> ring[NODE] = true }
    :: atomic { !stamp_a -> if :: stamp_a = now :: stamp_a = now + SKEW fi }
    :: d_step { (stamp_a || BUG_ASKS_FIRST) && (ring[NODE] == decided || BUG_NO_VOTERS) ->
        asked = true }
    :: d_step { stamp_a && asked && (!ring[NODE] || BUG_ANY_MIRROR) ->
        sent[version(ring[NODE])] = true }
    :: d_step { (count(has_a) >= 2 || BUG_EARLY_TOKEN) && (!claimed || BUG_BLIND_TOKEN) ->
        token = 1 + BUG_EARLY_TOKEN }

    /* the new mirror */
    :: d_step { confirmed -> claimed = true }
    :: atomic { claimed && !done && !stamp_b ->
        if :: stamp_b = now :: stamp_b = now + SKEW fi; equal = 0 }
    :: d_step { claimed && !done &&
                (token == 2 || count(has_b) >= 2 || count(equal) >= 3 - BUG_READS_QUORUM) ->
        done = true; token = 2 }
    :: d_step { done -> assert(!DEAD && token == 2 && (!has_a || (has_b && stamp_b > stamp_a))) }
    od
}
