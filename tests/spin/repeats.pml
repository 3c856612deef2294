/* repeats: a write to a strong bucket that is sent again is done at most once, and the stamps of a
 * key's writes grow, whatever the clocks say (server/core/strong, struct wire_attempt).
 *
 * One key, three slots, one add that a client attempts up to ATTEMPTS times, and any number of
 * writes by others. Terms, stamps, marks and floors are times from 1 to TIME, chosen at will. An
 * attempt may arrive at any later time, once. A write may reach any slots; its acks may be lost.
 *
 * Terms follow each other here. That loses nothing: a slot serves an old leader only until it has
 * promised a higher term, so the old leader's steps can be moved before those of the new one.
 * strong.pml has leaders side by side.
 *
 *   record   Its version is (term, stamp). Its origin is the version that the client's write got
 *            first. Origin and writer's id stay when it is stamped anew, and on the tombstone that
 *            replaces an expired value: one step stands for both. Any record may be a tombstone.
 *   stamps   Each slot keeps `high`, the highest stamp that it has taken. A leader stamps at or
 *            above its term, above the `high` of the slots that promised, and above each record
 *            that a question has shown to it.
 *   attempt  It is done only under a term at or below its mark, with a stamp above the mark.
 *   repeat   It names the lowest and the highest mark of the attempts in doubt. The leader needs a
 *            term above the highest, and settles the key. If the record has the id, the add is
 *            done. If its origin is stamped at or below the lowest mark, nobody has written since,
 *            and the leader carries the add out. It reports a failed condition only after it has
 *            written the key in its term. In all other cases the outcome stays unknown.
 *   open     A write whose round fails ends the term. The leader may say "unknown", and name a time
 *            just below the stamp to replace the lowest mark. Or it takes a new term, writes the
 *            key, and compares the origin with its write. Equal: done. Below: not done, and the
 *            attempt begins again with all checks. Above: unknown.
 *   batch    A first attempt may share a record with a write of others, before or after it. Each
 *            has its stamp. The record has only the origin and the id of the last, and is the open
 *            write of both. batches.pml has the queue from which batches are made.
 *   purge    A floor refuses terms up to it. It closes when the slots agree on the records of those
 *            terms. A tombstone is then forgotten if its stamp is at or below the floor. Absent
 *            counts as written at the floor, and keeps that origin when it is stamped anew.
 *
 * What holds: the add is chosen at most once; "done" means that it was; "refused" and "condition
 * failed" mean that it never is; each chosen write has a higher stamp than the one before.
 *
 * Options: BATCH, PURGE (one floor), REPLACE (a slot is made anew from both others, at any time),
 * ONLY_ONCE (the order of stamps is not checked: a mistake in it must lead to a wrong answer or to
 * a second add).
 * Bounds: TIME (at most 7), ATTEMPTS (at most 3; 1 is a client that sends no marks).
 *
 * Mistakes:
 *   BUG_OLD_TERM        a repeat is served in a term that is not above the marks in doubt
 *   BUG_ABOVE_MARK      an attempt is done under a term above its mark
 *   BUG_LOW_STAMP       its stamp is not above its mark
 *   BUG_LAST_MARK       the origin is compared with the highest mark in doubt
 *   BUG_NO_HIGH         a new leader ignores `high`
 *   BUG_HIGH_VOLATILE   `high` is lost in a restart
 *   BUG_HIGH_ONLY       a leader does not stamp above the records that it is shown
 *   BUG_FAILED_EARLY    a repeat's condition fails without a write in the new term
 *   BUG_NOT_DONE_EARLY  an open write counts as not done without a write in the new term
 *   BUG_AGAIN_BLINDLY   an open write that was not done is done again without the checks
 *   BUG_NO_ORIGIN       the tombstone of an expired value has neither origin nor id
 *   with BATCH:
 *   BUG_JOINS_ABOVE     an attempt joins a batch under a term above its mark
 *   BUG_JOINS_LOW       it gets the batch's next stamp, whatever its mark
 *   BUG_FIRST_VERSION   the record has the version of the batch's first write
 *   BUG_REPEAT_JOINS    a repeat joins a batch
 *   with REPLACE:
 *   BUG_HIGH_NOT_COPIED the new slot does not take over `high`
 *   with PURGE:
 *   BUG_FORGET_BY_TERM  a tombstone is forgotten if its term is at or below the floor
 *   BUG_AGREE_BY_STAMP  the slots need to agree only on records stamped at or below the floor
 *   BUG_ABSENT_IS_OLD   absent counts as never written */
#ifndef TIME
#define TIME 5
#endif
#ifndef ATTEMPTS
#define ATTEMPTS 2
#endif
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))

/* A version is a byte, and a record a number: so both compare as the code compares versions. */
#define VERSION(t, stamp) ((t) * 16 + (stamp))
#define TERM(v) ((v) / 16)
#define STAMP(v) ((v) % 16)
#define NOBODY 0
#define OTHERS 1
#define CLIENT 2
#define RECORD(version, origin, writer) ((version) << 12 | (origin) << 4 | (writer))
#define VERSION_OF(r) ((r) >> 12)
#define ORIGIN(r) (((r) >> 4) & 255)
#define WRITER(r) ((r) & 3)
/* Who has made the write before the last one of a batch. No leader can see that. */
#define BOTH(inside, writer) ((inside) << 2 | (writer))
#define INSIDE(r) (((r) >> 2) & 3)
#define WRITERS(r) ((r) & 15)
#define HAS_ADD(r) (WRITER(r) == CLIENT || INSIDE(r) == CLIENT)
/* Absent is newer than all that was written in terms up to the floor. */
#ifdef BUG_ABSENT_IS_OLD
#define ABSENT(floor) RECORD(VERSION(floor, 15), 0, NOBODY)
#else
#define ABSENT(floor) RECORD(VERSION(floor, 15), VERSION(floor, floor), NOBODY)
#endif
#define IS_ABSENT(r) ((r) == 0 || STAMP(VERSION_OF(r)) == 15)
#define STAMP_OF(r) (IS_ABSENT(r) -> 0 : STAMP(VERSION_OF(r)))

/* ---- what has happened ---- */

byte last_origin; /* of the write that was chosen last */
bool is_added;
bool is_denied;   /* the client has concluded that the add is never done */

inline note_chosen(r) {
    if
    :: WRITER(r) != NOBODY && ORIGIN(r) != last_origin ->
        printf("  the write of origin %d.%d is chosen\n", TERM(ORIGIN(r)), STAMP(ORIGIN(r)));
#ifndef ONLY_ONCE
        assert(STAMP(ORIGIN(r)) - (INSIDE(r) != NOBODY) > STAMP(last_origin));
#endif
        assert(!HAS_ADD(r) || (!is_added && !is_denied));
        is_added = is_added || HAS_ADD(r);
        last_origin = ORIGIN(r)
    :: else -> skip
    fi
}

/* ---- slots ---- */

int record[3];
byte high[3];
byte floor;
byte term; /* the highest that a majority has promised */
hidden int swap;
hidden byte i;

inline order(a, b) {
    if
    :: record[a] > record[b] || (record[a] == record[b] && high[a] > high[b]) ->
        swap = record[a]; record[a] = record[b]; record[b] = swap;
        swap = high[a]; high[a] = high[b]; high[b] = swap
    :: else -> skip
    fi
}

/* A record that is older than both others is never taken up again. Only a purge looks at it. */
#ifdef PURGE
#define OUTDATED(r) (IS_ABSENT(r) -> (r) : RECORD(VERSION_OF(r), 0, NOBODY))
#else
#define OUTDATED(r) RECORD(VERSION(0, 1), 0, NOBODY)
#endif

/* Slots are alike, so they are kept sorted: slot 2 has the newest record. A `high` up to the
 * present term means nothing to the next leader. */
inline sort() {
    for (i : 0 .. 2) { high[i] = (high[i] > term -> high[i] : 0) }
    order(0, 1); order(1, 2); order(0, 1);
    record[0] = (record[0] < record[1] -> OUTDATED(record[0]) : record[0])
}

inline take(s, r) { record[s] = r; high[s] = MAX(high[s], STAMP_OF(r)) }

/* ---- the client ---- */

#define GONE 0
#define SENT 1
#define OPEN 2 /* its write was sent to the slots, and the round has failed */
byte n_attempts; /* all but the last are in doubt; refused ones are not counted */
byte stage[ATTEMPTS];
byte mark[ATTEMPTS];
byte low[ATTEMPTS];     /* the mark, or the time that the leader has named in its place */
byte written[ATTEMPTS]; /* OPEN: the version of its write */

/* No repeat follows the final attempt, so its mark protects nothing, and it goes without one. */
#define IS_FINAL(a) (a == ATTEMPTS - 1)
#define IS_AWAITED(a) (a == n_attempts - 1 && !is_denied)
#define DOUBT_FIRST(a) (a == 1 -> low[0] : MIN(low[0], low[1]))
#define DOUBT_LAST(a) (a == 1 -> mark[0] : MAX(mark[0], mark[1]))

inline drop(a) { stage[a] = GONE; written[a] = 0 }

inline say_done(a) { printf("attempt %d: done\n", a); assert(is_added); drop(a) }

inline say_never(a) {
    printf("attempt %d: the client concludes that the add is never done\n", a);
    assert(!is_added);
    is_denied = true
}

/* ---- the leader ---- */

bool is_leading;
byte last;       /* the next stamp is above it */
bool is_settled;
int known;       /* is_settled: the chosen record */
byte reached;    /* within a step: bits of the slots that a write reaches */
bool is_acked;   /* within a step: two acks arrive */

#define HAS_WRITTEN (is_settled && TERM(VERSION_OF(known)) == term)
#define NEXT VERSION(term, last + 1)
#define MAY_WRITE (is_leading && last < TIME)

inline end_term() { is_leading = false; last = 0; is_settled = false; known = 0 }

inline lead(a, b) {
    printf("term %d is promised by slots %d and %d\n", term, a, b);
    end_term();
    is_leading = true;
#ifdef BUG_NO_HIGH
    last = term - 1
#else
    last = MAX(term - 1, MAX(high[a], high[b]))
#endif
}

inline choose_fate() {
    if
    :: reached = 0
    :: reached = 1
    :: reached = 2
    :: reached = 4
    :: reached = 3; is_acked = true
    :: reached = 5; is_acked = true
    :: reached = 6; is_acked = true
    :: reached = 7; is_acked = true
    fi
}

/* If acks are lost the term ends, as it may after any step. */
inline write(origin, writer) {
    known = RECORD(NEXT, origin, writer);
    last++;
    printf("  %d.%d, of origin %d.%d, reaches slots %d%d%d\n", term, last, TERM(ORIGIN(known)),
           STAMP(ORIGIN(known)), reached & 1, (reached >> 1) & 1, reached >> 2);
    for (i : 0 .. 2) {
        if
        :: (reached >> i) & 1 -> take(i, known)
        :: else -> skip
        fi
    }
    if
    :: is_acked -> note_chosen(known); is_settled = true
    :: else -> end_term()
    fi;
    reached = 0;
    is_acked = false;
    sort()
}

#ifdef BUG_HIGH_ONLY
#define LAST_AFTER(a, b) last
#else
#define LAST_AFTER(a, b) MAX(last, MAX(STAMP_OF(record[a]), STAMP_OF(record[b])))
#endif
#define AGREE(a, b) (record[a] == record[b] || (IS_ABSENT(record[a]) && IS_ABSENT(record[b])))

/* Slots a and b answer a question; b has the newer record. */
inline settle(a, b) {
    if
    :: d_step { is_leading && !is_settled && AGREE(a, b) ->
        printf("slots %d and %d agree\n", a, b);
        last = LAST_AFTER(a, b); known = record[b]; is_settled = true }
    :: atomic { is_leading && !is_settled && !AGREE(a, b) && LAST_AFTER(a, b) < TIME ->
        choose_fate();
        d_step {
            printf("slots %d and %d differ\n", a, b);
            last = LAST_AFTER(a, b); write(ORIGIN(record[b]), WRITERS(record[b])) } }
    fi
}

#ifdef BUG_OLD_TERM
#define HAS_FENCED(a) true
#else
#define HAS_FENCED(a) (term > DOUBT_LAST(a))
#endif
#ifdef BUG_LAST_MARK
#define IS_UNTOUCHED(a) (STAMP(ORIGIN(known)) <= DOUBT_LAST(a))
#else
#define IS_UNTOUCHED(a) (STAMP(ORIGIN(known)) <= DOUBT_FIRST(a))
#endif
#define MAY_JUDGE(a) (is_settled && HAS_FENCED(a))
#define IS_CLEARED(a) (a == 0 || (MAY_JUDGE(a) && WRITER(known) != CLIENT && IS_UNTOUCHED(a)))
#if defined(BUG_ABOVE_MARK)
#define FITS_MARK(a) (last >= mark[a])
#elif defined(BUG_LOW_STAMP)
#define FITS_MARK(a) (term <= mark[a])
#else
#define FITS_MARK(a) (term <= mark[a] && last >= mark[a])
#endif
#ifdef BUG_FAILED_EARLY
#define MAY_FAIL(a) is_settled
#else
#define MAY_FAIL(a) (is_settled && (a == 0 || HAS_WRITTEN))
#endif
#ifdef BUG_NOT_DONE_EARLY
#define MAY_COMPARE(a) (stage[a] == OPEN && term > TERM(written[a]) && is_settled)
#else
#define MAY_COMPARE(a) (stage[a] == OPEN && term > TERM(written[a]) && HAS_WRITTEN)
#endif

inline add(a) {
    choose_fate();
    d_step {
        printf("attempt %d is carried out\n", a);
        stage[a] = OPEN; written[a] = NEXT; write(written[a], CLIENT) }
}

#if defined(BUG_JOINS_ABOVE)
#define FITS_BATCH(a, n) (last + (n) > mark[a])
#elif defined(BUG_JOINS_LOW)
#define FITS_BATCH(a, n) (term <= mark[a])
#else
#define FITS_BATCH(a, n) (term <= mark[a] && last + (n) > mark[a])
#endif
/* True if the attempt may be write number n of a batch of two. */
#ifdef BUG_REPEAT_JOINS
#define MAY_JOIN(a, n) (is_leading && last + 1 < TIME && (IS_FINAL(a) || FITS_BATCH(a, n)))
#else
#define MAY_JOIN(a, n) (is_leading && last + 1 < TIME && a == 0 && FITS_BATCH(a, n))
#endif

inline add_in_batch(a, n_before, writers) {
    choose_fate();
    d_step {
        printf("attempt %d is carried out in a batch\n", a);
        last = last + n_before;
        stage[a] = OPEN; written[a] = NEXT; write(written[a], writers) }
}

/* What the client and the leader of the moment do with attempt A. It stays OPEN also if its write
 * is chosen: the acks may be lost, and else "done" is right. */
#define A _pid
active [ATTEMPTS] proctype attempt() {
    do
    :: atomic { n_attempts == A && !is_denied ->
        if
        :: IS_FINAL(A) -> skip
        :: else -> select(reached : 1 .. TIME)
        fi;
        d_step {
            printf("attempt %d is sent with mark %d\n", A, reached);
            n_attempts++; stage[A] = SENT; mark[A] = reached; low[A] = reached; reached = 0 } }
    :: atomic { stage[A] == SENT && MAY_WRITE && IS_CLEARED(A) && (IS_FINAL(A) || FITS_MARK(A)) ->
        add(A) }
#ifdef BATCH
    :: atomic { stage[A] == SENT && MAY_JOIN(A, 1) -> add_in_batch(A, 1, BOTH(CLIENT, OTHERS)) }
    :: atomic { stage[A] == SENT && MAY_JOIN(A, 2) -> add_in_batch(A, 1, BOTH(OTHERS, CLIENT)) }
#endif
#ifdef BUG_FIRST_VERSION
    :: atomic { stage[A] == SENT && MAY_JOIN(A, 2) -> add_in_batch(A, 0, BOTH(CLIENT, OTHERS)) }
#endif
    :: d_step { stage[A] == SENT && A > 0 && MAY_JUDGE(A) && WRITER(known) == CLIENT ->
        say_done(A) }
    :: d_step { stage[A] == SENT && IS_AWAITED(A) && IS_CLEARED(A) && MAY_FAIL(A) ->
        printf("attempt %d: the condition fails\n", A); drop(A); say_never(A) }
    :: d_step { stage[A] == SENT && IS_AWAITED(A) ->
        printf("attempt %d is refused\n", A);
        drop(A); mark[A] = 0; low[A] = 0; n_attempts-- }
    :: d_step { A == 0 && n_attempts == 0 && !is_denied -> say_never(A) }
    :: d_step { stage[A] == OPEN && IS_AWAITED(A) && !IS_FINAL(A) ->
        printf("attempt %d: unknown, not before %d\n", A, STAMP(written[A]));
        low[A] = STAMP(written[A]) - 1; drop(A) }
    :: d_step { MAY_COMPARE(A) && WRITER(known) != NOBODY && ORIGIN(known) == written[A] ->
        say_done(A) }
    :: d_step { MAY_COMPARE(A) && ORIGIN(known) < written[A] ->
        printf("attempt %d was not done, and begins again\n", A); drop(A); stage[A] = SENT }
#ifdef BUG_AGAIN_BLINDLY
    :: atomic { MAY_COMPARE(A) && ORIGIN(known) < written[A] && MAY_WRITE && last >= mark[A] ->
        add(A) }
#endif
    od
}

inline elect(a, b) {
    atomic { MAX(term, floor) < TIME ->
        term = MAX(term, floor) + 1;
        d_step { lead(a, b); sort() } }
}

active proctype leader() {
    do
    :: elect(0, 1)
    :: elect(0, 2)
    :: elect(1, 2)
    :: d_step { MAY_WRITE -> last++ } /* its clock runs ahead */
    :: settle(0, 1)
    :: settle(0, 2)
    :: settle(1, 2)
    :: atomic { MAY_WRITE ->
        choose_fate();
        d_step { printf("another client writes\n"); write(NEXT, OTHERS) } }
    :: atomic { MAY_WRITE && is_settled ->
        choose_fate();
        d_step { printf("stamped anew, or expired\n"); write(ORIGIN(known), WRITERS(known)) } }
#ifdef BUG_NO_ORIGIN
    :: atomic { MAY_WRITE && is_settled ->
        choose_fate();
        d_step { printf("the value expires\n"); write(0, NOBODY) } }
#endif
    od
}

#ifdef BUG_AGREE_BY_STAMP
#define UP_TO(s, g) (STAMP_OF(record[s]) <= (g) -> record[s] : 0)
#else
#define UP_TO(s, g) (TERM(VERSION_OF(record[s])) <= (g) -> record[s] : 0)
#endif
#ifdef BUG_FORGET_BY_TERM
#define MAY_FORGET(s) (TERM(VERSION_OF(record[s])) <= floor)
#else
#define MAY_FORGET(s) (STAMP_OF(record[s]) <= floor)
#endif

inline forget(s) {
    d_step { floor != 0 && record[s] < ABSENT(floor) && MAY_FORGET(s) ->
        printf("slot %d has closed the floor, and has no record\n", s);
        record[s] = ABSENT(floor); sort() }
}

inline close(g) {
    d_step { g < TIME && floor == 0 && UP_TO(0, g) == UP_TO(1, g) && UP_TO(0, g) == UP_TO(2, g) ->
        printf("the slots agree up to floor %d\n", g);
        floor = g;
        if
        :: term <= floor -> end_term()
        :: else -> skip
        fi }
}

inline replace(s, a, b) {
    d_step {
        printf("slot %d is made anew\n", s);
        record[s] = record[b];
        note_chosen(record[s]); /* a write that only slot b had is now on two slots */
#ifdef BUG_HIGH_NOT_COPIED
        high[s] = 0;
#else
        high[s] = MAX(high[a], high[b]);
#endif
        end_term(); sort() }
}

active proctype upkeep() {
    do
    :: d_step { record[0] < record[1] && record[1] == record[2] && !IS_ABSENT(record[1]) ->
        printf("slot 0 is repaired\n"); take(0, record[1]); sort() }
#ifdef PURGE
    :: close(1)
    :: close(2)
    :: close(3)
    :: close(4)
    :: close(5)
    :: close(6)
    :: forget(0)
    :: forget(1)
    :: forget(2)
#endif
#ifdef REPLACE
    :: replace(0, 1, 2)
    :: replace(1, 0, 2)
    :: replace(2, 0, 1)
#endif
#ifdef BUG_HIGH_VOLATILE
    :: d_step { high[1] != 0 -> printf("slot 1 restarts\n"); high[1] = 0; sort() }
#endif
    od
}
