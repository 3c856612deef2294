/* halves: one half of a split partition leaves a node while the other half stays
 * (server/core/upkeep). The node wipes the right records, and no others.
 *
 * One worker, and two keys of one area. The worker takes a decided ring at any time, and may skip
 * some. What it has of the right half, by the ring:
 *
 *   WHOLE    one row has both keys
 *   SPLIT    the right key has a row of its own, whose slot is born here
 *   GONE     that row has moved away, or is dropped. Elsewhere its key is deleted, and purged
 *   FILLING  it moves back. The next ring is decided when the slot is filled
 *   BACK     the slot is READY
 *   MERGED   one row has both keys again
 *
 *   fetch    A slot has asked another for the right key's old value. The store may take the record
 *            when that slot has ended.
 *   tidy     The worker chooses what its ring does not give it, and wipes it later if its ring
 *            still does not. It remembers no earlier ring.
 *   fill     It waits for all that slots of the band have fetched, wipes its interval, and writes
 *            its first fact. After a restart, a fill that has a fact does not wipe again.
 *
 * What holds: the left key is never wiped, nor the right one once it is filled. The old value is
 * not served again. When tidying finds nothing to do, nothing of a half that has gone is left.
 *
 * Mistakes:
 *   BUG_PARENT      tidying wipes by the bounds that the row had when it was last seen
 *   BUG_AREA        a fill wipes its whole area
 *   BUG_TIDY_STALE  a wipe does not look at the ring again
 *   BUG_ROWS_ONLY   tidying looks only at rows that the worker has seen leave
 *   BUG_OWN_ROW     a fill waits only for what slots of its own row have fetched
 *   BUG_FACT_FIRST  a fill writes its first fact before the wipe */
#define WHOLE 0
#define SPLIT 1
#define GONE 2
#define FILLING 3
#define BACK 4
#define MERGED 5
#define NONE 9
/* Records. */
#define OLD 1
#define NEW 2

byte decided, ring;
byte left = OLD, right = OLD;
byte held_ring;         /* the last in which the worker had a slot for the right key */
byte fetch_ring = NONE; /* under which the record was fetched */
bool is_chosen;
bool is_wiped, has_fact, is_filled, has_copied;

inline take_ring(next) {
    d_step { ring < next && next <= decided ->
        printf("the worker takes ring %d\n", next);
        held_ring = (next <= SPLIT -> next : held_ring); ring = next }
}

/* ---- tidying ---- */

#ifdef BUG_ROWS_ONLY
#define HAS_LEFTOVERS (ring == GONE && right != 0 && held_ring == SPLIT)
#else
#define HAS_LEFTOVERS (ring == GONE && right != 0)
#endif
#ifdef BUG_TIDY_STALE
#define MAY_WIPE true
#else
#define MAY_WIPE (ring == GONE)
#endif

inline tidy() {
    if
    :: MAY_WIPE ->
        printf("tidying wipes\n");
#ifdef BUG_PARENT
        left = (held_ring == WHOLE -> 0 : left);
#endif
        right = 0
    :: else -> skip
    fi;
    is_chosen = false
}

/* ---- filling ---- */

#ifdef BUG_OWN_ROW
#define HAS_LANDED (fetch_ring != SPLIT)
#else
#define HAS_LANDED (fetch_ring == NONE)
#endif
#ifdef BUG_FACT_FIRST
#define MAY_NOTE true
#else
#define MAY_NOTE is_wiped
#endif

inline wipe_for_fill() {
    printf("the fill wipes\n");
#ifdef BUG_AREA
    left = 0;
#endif
    right = 0; is_wiped = true
}

active proctype worker() {
    do
    :: take_ring(SPLIT)
    :: take_ring(GONE)
    :: take_ring(FILLING)
    :: take_ring(BACK)
    :: take_ring(MERGED)
    :: d_step { ring <= SPLIT && fetch_ring == NONE -> fetch_ring = ring }
    :: d_step { fetch_ring != NONE ->
        printf("the fetched record lands\n");
        right = (right == 0 -> OLD : right); fetch_ring = NONE }
    :: d_step { HAS_LEFTOVERS -> is_chosen = true }
    :: d_step { is_chosen -> tidy() }
    :: d_step { ring == GONE && !HAS_LEFTOVERS -> assert(right == 0) }
    :: d_step { ring == FILLING && !is_wiped && HAS_LANDED -> wipe_for_fill() }
    :: d_step { ring == FILLING && MAY_NOTE -> has_fact = true }
    :: d_step { ring == FILLING && is_wiped && has_fact -> is_filled = true }
    :: d_step { ring == FILLING && is_wiped && has_fact -> right = NEW; is_filled = true;
        printf("the fill copies a new value\n"); has_copied = true }
    :: d_step { printf("the worker restarts\n");
        fetch_ring = NONE; is_chosen = false; is_wiped = has_fact }
    :: d_step { assert(left == OLD);
        assert(ring < BACK || right == (has_copied -> NEW : 0)) }
    od
}

active proctype decider() {
    do
    :: d_step { decided < MERGED && (decided != FILLING || is_filled) -> decided++ }
    od
}
