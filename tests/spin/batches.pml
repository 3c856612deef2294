/* batches: the requests that wait for a strong key share one write, and each gets a true answer
 * (server/core/strong/group_commit.h).
 *
 * One key, a leader with a queue, and a rival. The slots are left out: strong.pml shows that they
 * act as the register here. A record that was sent may become chosen at any time, until another
 * one is chosen in its place. repeats.pml has batches on slots, with marks and repeats.
 *
 *   request  It is an add, an add at `all`, or a look: a read, or a condition that fails. Its
 *            deadline may pass at any time.
 *   batch    It begins with an add, and may end after any request. Each is judged on the value that
 *            the one before has left. Each add has a stamp of its own; the record has the last.
 *   round    It is won, refused by all slots, or fails. A failure ends the term, and the first
 *            request of the batch then compares the chosen record with the batch's. The same: all
 *            are answered. Stamped earlier: it writes the key, and all are judged anew. Otherwise
 *            the adds are unknown, and the looks are judged anew.
 *   rival    It takes a term, of which the leader hears nothing, and adds with any stamp that is
 *            above the chosen one.
 *
 * What holds: an add is chosen once at most, and never after it was refused (T7, T11). An answer
 * shows a value of the key's history that is no older than its request (T8). Stamps grow along
 * that history (T10). An add at `all` is answered only if all slots have it.
 *
 * Bounds: REQUESTS (at most 4), STAMPS.
 *
 * Mistakes:
 *   BUG_SAME_BASE      each request is judged on the value from before the batch
 *   BUG_SAME_STAMP     the adds of a batch share a stamp
 *   BUG_LOOK_EARLY     a look is answered as soon as it is judged
 *   BUG_LOOK_KEPT      a look keeps its answer although its batch is never chosen
 *   BUG_FIRST_OPEN     a round that fails leaves only its first add open
 *   BUG_LATE_REFUSED   an add is refused at its deadline, although a batch carries it
 *   BUG_LOOK_FREES     a look that is judged anew takes the adds of its batch along
 *   BUG_ALL_JOINS      an add at `all` joins a batch
 *   BUG_TAKE_JOINS     a transaction's TAKE joins a batch. The record is then an intent with a
 *                      stamp of its own. Undone, it has the origin of the last add. That is below
 *                      the open stamp, so the batch counts as not chosen, and is done twice */
#ifndef REQUESTS
#define REQUESTS 3
#endif
#ifndef STAMPS
#define STAMPS 7
#endif
#define MAX(a, b) ((a) > (b) -> (a) : (b))
/* A value has a bit for each add that has made it. */
#define BIT(r) (1 << (r))
#define RIVAL BIT(REQUESTS)

/* ---- the register ---- */

byte value;
byte origin;         /* the stamp of the chosen record */
bool is_ours;        /* that record is the one which the leader has sent last */
bool was_value[32];  /* the values of its history */
byte refused;        /* bits of the adds that were refused */
bool is_deposed;     /* the rival has a higher term */
bool is_overtaken;   /* and a record of that term is chosen */

/* The record that the leader has sent last, with the steps of its batch. */
bool may_be_chosen, was_chosen;
byte n_steps;
byte step_value[REQUESTS], step_stamp[REQUESTS];

/* ---- the leader ---- */

mtype = { UNSENT, ADD, ADD_ALL, LOOK, ENDED };
mtype kind[REQUESTS] = UNSENT;
byte oldest[REQUESTS]; /* the value when the request came */
byte shown[REQUESTS];  /* the value that its answer shows */
byte open[REQUESTS];   /* the stamp of the record that carries it; 0: none */
bool is_chosen[REQUESTS];
byte head;             /* the first request that has not ended */
bool is_known, is_writing, is_everywhere;
byte known, known_origin;
bool known_is_ours;
byte last;             /* stamp */
byte size;             /* within a step: the most requests of the batch */
hidden byte i, judged, n;

#define WAITS(r) ((r) < REQUESTS && kind[r] != UNSENT && kind[r] != ENDED)
#define HAS_TURN (WAITS(head) && !is_writing && !is_chosen[head] && is_known)

inline end(r) {
    kind[r] = ENDED; oldest[r] = 0; shown[r] = 0; open[r] = 0; is_chosen[r] = false;
    do
    :: head < REQUESTS && kind[head] == ENDED -> head++
    :: else -> break
    od;
    skip
}

inline answer(r) {
    printf("request %d is answered with value %d\n", r, shown[r]);
    assert(shown[r] == 0 || was_value[shown[r]]);
    assert((shown[r] & oldest[r]) == oldest[r]);
    assert(kind[r] != ADD_ALL || is_everywhere);
    end(r)
}

inline give_up(r, is_unknown) {
    printf("request %d ends; unknown: %d\n", r, is_unknown);
    refused = (is_unknown || kind[r] == LOOK -> refused : refused | BIT(r));
    assert(!(value & refused));
    end(r)
}

inline drop_record() {
    may_be_chosen = false;
    for (i : 0 .. REQUESTS - 1) { step_value[i] = 0; step_stamp[i] = 0 }
    n_steps = 0
}

inline end_term() {
    is_writing = false; is_known = false; known = 0; known_origin = 0; known_is_ours = false
}

inline mark_chosen() {
    n = open[head];
    for (i : 0 .. REQUESTS - 1) { is_chosen[i] = (open[i] == n) }
    skip
}

inline dissolve(from) {
    for (i : from .. REQUESTS - 1) {
#ifdef BUG_LOOK_KEPT
        is_chosen[i] = (open[i] != 0 && kind[i] == LOOK);
#else
        shown[i] = 0;
#endif
        open[i] = 0
    }
    skip
}

#ifdef BUG_ALL_JOINS
#define JOINS(r) (kind[head] != ADD_ALL && open[r] == 0)
#else
#define JOINS(r) (kind[head] != ADD_ALL && open[r] == 0 && kind[r] != ADD_ALL)
#endif

inline judge(r) {
#ifdef BUG_SAME_BASE
    judged = known;
#endif
    if
    :: kind[r] != LOOK ->
        assert(!(judged & BIT(r)));
        judged = judged | BIT(r);
#ifdef BUG_SAME_STAMP
        last = last + (r == head);
#else
        last++;
#endif
        step_value[n_steps] = judged; step_stamp[n_steps] = last; n_steps++
    :: else -> skip
    fi;
    shown[r] = judged
}

inline send_batch() {
    drop_record();
    judged = known;
    n = head;
    do
    :: n < head + size && n < REQUESTS && kind[n] == ENDED -> n++
    :: n < head + size && WAITS(n) && (n == head || JOINS(n)) -> judge(n); n++
    :: else -> break
    od;
#ifdef BUG_TAKE_JOINS
    last++; /* the intent's stamp, which the register loses again when the intent is undone */
#endif
    printf("requests %d to %d are sent as value %d, stamp %d\n", head, n - 1, judged, last);
    for (i : head .. n - 1) {
        open[i] = (WAITS(i) -> last : 0);
#ifdef BUG_LOOK_EARLY
        is_chosen[i] = (kind[i] == LOOK)
#endif
    }
    may_be_chosen = !is_overtaken; was_chosen = false; is_ours = false; is_everywhere = false;
    is_writing = true; size = 0
}

inline fail_round() {
    printf("the round fails\n");
#ifdef BUG_FIRST_OPEN
    dissolve(head + 1);
#endif
    end_term()
}

#ifdef BUG_LATE_REFUSED
#define IS_UNKNOWN(r) (open[r] != 0 && (r) == head)
#else
#define IS_UNKNOWN(r) (open[r] != 0)
#endif
#define IS_IN_DOUBT (HAS_TURN && open[head] != 0)
#define IS_THE_BATCH (known_is_ours && known_origin == open[head])
#define IS_HIDDEN (IS_IN_DOUBT && !IS_THE_BATCH && known_origin >= open[head])

#define R _pid
active [REQUESTS] proctype request() {
    do
    :: atomic { kind[R] == UNSENT && (R == 0 || kind[R - 1] != UNSENT) ->
        if
        :: kind[R] = ADD
        :: kind[R] = ADD_ALL
        :: kind[R] = LOOK
        fi;
        printf("request %d comes: %e\n", R, kind[R]); oldest[R] = value }
    :: d_step { WAITS(R) && is_chosen[R] -> answer(R) }
    :: d_step { WAITS(R) && !is_chosen[R] -> /* its deadline */
        if
        :: R == head && is_writing -> fail_round()
        :: else -> skip
        fi;
        n = IS_UNKNOWN(R); give_up(R, n) }
    od
}

active proctype leader() {
    do
    :: d_step { !is_known && !is_writing ->
        printf("the leader takes a term, and finds value %d\n", value);
        is_deposed = false; is_overtaken = false;
        is_known = true; known = value; known_origin = origin;
        known_is_ours = is_ours; last = MAX(last, origin) }
    :: d_step { is_known && !is_writing && is_deposed -> end_term() }
    :: d_step { HAS_TURN && open[head] == 0 && kind[head] == LOOK && !is_deposed ->
        shown[head] = known; n = head; answer(n) }
    :: atomic { HAS_TURN && open[head] == 0 && kind[head] != LOOK && last + REQUESTS <= STAMPS ->
        select(size : 1 .. REQUESTS);
        d_step { send_batch() } }
    :: d_step { is_writing && was_chosen ->
        printf("the round is won\n");
        is_everywhere = (kind[head] == ADD_ALL);
        is_writing = false; known = step_value[n_steps - 1]; known_origin = open[head];
        known_is_ours = true; mark_chosen() }
    :: d_step { is_writing && !was_chosen ->
        printf("all slots refuse\n"); is_writing = false; drop_record(); dissolve(head) }
    :: d_step { is_writing -> fail_round() }
    :: d_step { IS_IN_DOUBT && IS_THE_BATCH && kind[head] != ADD_ALL -> mark_chosen() }
    :: d_step { IS_IN_DOUBT && known_origin < open[head] && !is_deposed ->
        printf("the key is written anew\n"); drop_record(); dissolve(head) }
    :: d_step { IS_HIDDEN && kind[head] != LOOK -> n = head; give_up(n, true) }
    :: d_step { IS_HIDDEN && kind[head] == LOOK ->
#ifdef BUG_LOOK_FREES
        dissolve(head);
#endif
        open[head] = 0; shown[head] = 0 }
    od
}

inline rival_adds(is_ahead) {
    d_step { !(value & RIVAL) ->
        origin = (is_ahead && last > origin -> last : origin) + 1;
        printf("the rival adds, with stamp %d\n", origin);
        value = value | RIVAL; was_value[value] = true;
        may_be_chosen = false; is_ours = false; is_deposed = true; is_overtaken = true }
}

active proctype register() {
    do
    :: d_step { may_be_chosen ->
        printf("the record is chosen\n");
        for (i : 0 .. n_steps - 1) {
            assert((step_value[i] & value) == value && step_stamp[i] > origin);
            value = step_value[i]; origin = step_stamp[i]; was_value[value] = true
        }
        assert(!(value & refused));
        may_be_chosen = false; was_chosen = true; is_ours = true;
        is_overtaken = !is_writing; /* only the rival can have done it then */
        is_deposed = is_deposed || is_overtaken }
    :: rival_adds(false)
    :: rival_adds(true)
    od
}
