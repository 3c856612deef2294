/* strong: a key of a strong bucket is linearizable, whoever leads (server/core/strong).
 *
 * One key, three slots. Each term has one leader (terms.pml), which may act for ever: a restart is
 * a leader that stops, a paused node one that goes on late. What was sent may arrive at any slot at
 * any later time, twice, or never. A version is (term, number of the write in that term).
 *
 *   slot     It refuses questions and writes of a term below its promise, and promises a higher
 *            term, durably, before it answers. A record of a higher term is a refusal too.
 *   settle   The leader asks one question while no write is open. If two slots answer with the same
 *            version, that is chosen. Otherwise it stamps the newest anew and writes it.
 *   write    An add needs a settled key; a blind put (or delete) does not. Two slots make it
 *            chosen. A write whose outcome is unknown ends the term.
 *   read     Anybody may answer the version that two slots have. The leader answers from memory
 *            only after two slots have answered a question that is younger than the request.
 *   repair   A slot takes a record that some leader has once known as chosen: at any later time,
 *            whatever it has promised, and without raising its promise.
 *
 * What holds: all answered values lie on one line of history, and no request is answered with less
 * than what was answered before it began.
 *
 * Options, one at a time:
 *   REPLACE=b  Slot 2 is replaced by slot 3 behind fence 1; the old one goes on for ever. Slot 3
 *              takes records and promises from both others. Each term belongs to one fence: bit 0
 *              of b is the fence of term 1, bit 1 that of term 2, and so on.
 *   PURGE=t    A floor is opened at term t, and refuses terms up to t. A tombstone on which all
 *              slots agree is forgotten. Absent then counts as the last version of t, so that term
 *              has one write less. A slot that has forgotten the tombstone takes only what another
 *              slot holds since (purge.pml shows how).
 *   HEAL       The record of slot 0 is damaged. The slot answers and takes nothing, waits until
 *              nobody counts its earlier answers, and takes the version on which both others agree.
 *
 * Bounds: TERMS (2 or 3), WRITES in each term (at most 3), ADDS (at most 4), PUTS.
 *
 * To keep the search small: a write counts as answered as soon as a second slot has it; a read that
 * would change nothing is followed only if it would be wrong; what can no longer matter is reset;
 * slots that are alike are first used in the order of their numbers.
 *
 * Left out: five slots, growing, the steps of a move (owners.pml), stamps and repeats
 * (repeats.pml).
 *
 * Mistakes:
 *   BUG_VOLATILE          a promise is lost in a restart
 *   BUG_ACCEPT_BELOW      a slot takes a write below its promise
 *   BUG_ASK_NO_PROMISE    a question does not raise the promise
 *   BUG_READ_NEWEST       a read answers the newest of two slots that differ
 *   BUG_MEMORY            a leader answers from memory without a question
 *   BUG_OLD_ANSWER        an answer to an earlier question is counted
 *   BUG_BY_VALUE          equal values settle the key, although their versions differ
 *   BUG_AS_IT_IS          the newest of two records is written without a new version
 *   BUG_KEEP              a node keeps what it knows when it takes a new term
 *   BUG_GO_ON             after an unknown outcome the leader goes on from the value before
 *   BUG_SAME_TERM         after an unknown outcome the leader settles the key in the same term
 *   BUG_REFUSED           an add is reported as refused when two slots refuse it
 *   BUG_NODES             answers are counted by node, and slot 2 moves
 *   BUG_UNCONFIRMED       a slot takes whatever record another slot has
 *   with REPLACE:
 *   BUG_KEEP_TERM         a leader keeps its term and what it knows under the new fence
 *   BUG_RESEND            it forgets what it knows, but sends its open write under the new fence
 *   BUG_MIX               a read counts answers under two fences together
 *   BUG_NO_FENCE          slots serve the old fence after they were copied
 *   BUG_NO_PROMISE        the new slot does not take over promises (see also terms.pml)
 *   BUG_SUPERSEDED        a record of a higher term is no refusal (wrong with BUG_NO_PROMISE)
 *   BUG_COPY_ONE          the new slot copies one slot
 *   BUG_COUNTED           the new slot counts while it is filled
 *   with PURGE:
 *   BUG_NO_FLOOR          an opened floor refuses no term
 *   BUG_MAJORITY          a tombstone is forgotten when two slots agree
 *   BUG_PULL_STALE        a confirmed record enters, although it was fetched before the closing
 *   with HEAL:
 *   BUG_HEAL_NEWEST       the slot takes the newest of two records that differ
 *   BUG_HEAL_EARLY        the slot asks while its earlier answers may still be counted
 *   BUG_HEAL_BY_WRITE     a leader's write replaces the damaged record
 *   BUG_HEAL_BY_PULL      a confirmed record replaces the damaged record */
#ifndef TERMS
#define TERMS 2
#endif
#ifndef WRITES
#define WRITES 2
#endif
#ifndef ADDS
#define ADDS 2
#endif
#ifndef PUTS
#define PUTS 1
#endif
#ifdef REPLACE
#define SLOTS 4
#define NEW_TERMS (REPLACE << 1)
#else
#define SLOTS 3
#endif

#define NONE 255
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define VERSION(t, n) (((t) - 1) * WRITES + (n)) /* 0: the key was never written */
#define VERSIONS (TERMS * WRITES)
#define TERM_OF(v) (((v) + WRITES - 1) / WRITES)

/* ---- values, and what clients have seen ---- */

/* A value is its own history: the version of the last blind put, and a bit for each add since. */
#define PUT_OF(x) ((x) >> 4)
#define ADDS_OF(x) ((x) & 15)
#define LEADS_TO(x, y) (PUT_OF(x) < PUT_OF(y) || (PUT_OF(x) == PUT_OF(y) && ((x) & (y)) == (x)))
#define IS_STALE(v) (!LEADS_TO(answered, value[v]))

byte value[VERSIONS + 1];
byte answered; /* the newest value that a client has seen */
byte refused;  /* bits of the adds that were reported as refused */
byte n_adds, n_puts;
hidden byte i, newest;

inline answer(v) {
    printf("  version %d is answered: put %d, adds %d\n", v, PUT_OF(value[v]), ADDS_OF(value[v]));
    assert(LEADS_TO(answered, value[v]) || LEADS_TO(value[v], answered));
    assert(!(value[v] & refused));
    answered = (IS_STALE(v) -> answered : value[v])
}

/* ---- slots ---- */

byte promise[SLOTS];
byte record[SLOTS];
short confirmed; /* bits of the versions that a leader has known as chosen */

#ifdef REPLACE
bit fence[SLOTS]; /* that the slot has adopted */
byte new_terms = NEW_TERMS; /* bits of the terms that belong to fence 1 */
byte copied; /* bits of the slots that slot 3 has copied */
#if defined(BUG_COUNTED)
#define IS_READY true
#elif defined(BUG_COPY_ONE)
#define IS_READY (copied != 0)
#else
#define IS_READY (copied == 3)
#endif
#ifdef BUG_NO_FENCE
#define IS_FENCED(s, f) false
#else
#define IS_FENCED(s, f) (fence[s] > (f))
#endif
#define FENCE_OF(t) ((new_terms >> (t)) & 1)
#define SERVES(s, f) (!IS_FENCED(s, f) && ((s) < 2 || (s) == 2 + (f)) && COUNTS(s))
#define COUNTS(s) ((s) < 3 || IS_READY)
#define ADOPT(s, f) fence[s] = MAX(fence[s], f)
#else
#define IS_FENCED(s, f) false
#define FENCE_OF(t) 0
#define SERVES(s, f) ((f) == 0)
#define COUNTS(s) true
#define ADOPT(s, f) skip
#endif

#ifdef PURGE
#define ABSENT VERSION(PURGE, WRITES)
#define WRITES_IN(t) (WRITES - ((t) == PURGE))
bool is_opened[3];
byte tombstone; /* on which the slots have agreed */
#else
#define ABSENT NONE
#define WRITES_IN(t) WRITES
#endif
#if defined(PURGE) && !defined(BUG_NO_FLOOR)
#define IS_UNDER_FLOOR(s, t) (is_opened[s] && (t) <= PURGE)
#else
#define IS_UNDER_FLOOR(s, t) false
#endif

#ifdef HEAL
mtype = { SOUND, DAMAGED, FETCHING, HEALED };
mtype health = SOUND;
byte fetched[3] = NONE;
#define IS_DAMAGED(s) ((s) == 0 && (health == DAMAGED || health == FETCHING))
#define MEND(s) health = (IS_DAMAGED(s) -> HEALED : health)
#else
#define IS_DAMAGED(s) false
#define MEND(s) skip
#endif

#if defined(REPLACE) || defined(HEAL) || defined(BUG_VOLATILE) || defined(BUG_NODES) || \
    defined(BUG_ASK_NO_PROMISE) || defined(BUG_MAJORITY)
#define IS_IN_TURN(s) true
#else
#define IS_IN_TURN(s) ((s) == 0 || promise[((s) + 2) % 3] > 0)
#endif

#define LISTENS(s, t) (promise[s] <= (t) && !IS_UNDER_FLOOR(s, t) && !IS_FENCED(s, FENCE_OF(t)))
#ifdef BUG_SUPERSEDED
#define HAS_LATER(s, t) false
#else
#define HAS_LATER(s, t) (TERM_OF(record[s]) > (t))
#endif
#define ADMITS(s, t) (LISTENS(s, t) && SERVES(s, FENCE_OF(t)) && !HAS_LATER(s, t) && IS_IN_TURN(s))
#define ANSWERS(s, t) (ADMITS(s, t) && !IS_DAMAGED(s))
#if defined(BUG_ACCEPT_BELOW)
#define ACCEPTS(s, t) (!HAS_LATER(s, t))
#elif defined(BUG_HEAL_BY_WRITE)
#define ACCEPTS(s, t) ADMITS(s, t)
#else
#define ACCEPTS(s, t) ANSWERS(s, t)
#endif
/* The store has no version for a key that it has forgotten. */
#define IS_NEWS(s, v) (record[s] < (v) || record[s] == ABSENT)
#define IS_HELD(v) (record[0] == (v) || record[1] == (v) || record[2] == (v) || \
                    record[SLOTS - 1] == (v))

/* The name under which a slot's answer is counted; 0: none. */
#ifdef BUG_NODES
bool has_moved;
#define NAME(s) ((s) == 2 && has_moved -> 4 : (s) + 1)
#else
#define NAME(s) ((s) + 1)
#endif

/* ---- leaders, by term ---- */

#define IDLE 0
#define ASKING 1
#define WRITING 2
#define STOPPED 3
byte phase[TERMS + 1];
byte n_stamped[TERMS + 1];
byte known[TERMS + 1] = NONE; /* the chosen version, if the key is settled */
byte first[TERMS + 1];        /* name of the slot that has answered in this round */
byte subject[TERMS + 1];      /* ASKING: the version that this slot has; WRITING: that is written */
bool is_behind[TERMS + 1];    /* `subject` was stale when the round began */
#ifdef BUG_GO_ON
byte known_before[TERMS + 1];
#endif
#ifdef BUG_OLD_ANSWER
byte old_first[TERMS + 1], old_subject[TERMS + 1];
#endif

/* The first answer to a read by anybody, if it is stale. */
byte read_first, read_version;
bit read_fence;

/* The number of slots that may still listen to a term. Some mistakes bring a term back. */
#if defined(BUG_VOLATILE) || defined(BUG_ACCEPT_BELOW) || defined(BUG_KEEP_TERM) || \
    defined(BUG_RESEND)
#define AUDIENCE(t) 3
#else
#define AUDIENCE(t) (LISTENS(0, t) + LISTENS(1, t) + LISTENS(2 + FENCE_OF(t), t))
#endif
#define MAY_STAMP(t) (n_stamped[t] < WRITES_IN(t))
#define MAY_WRITE(t) (phase[t] <= ASKING && MAY_STAMP(t) && AUDIENCE(t) > 0)

inline end_round(t) { phase[t] = IDLE; first[t] = 0; subject[t] = 0; is_behind[t] = false }

inline choose(t, v) {
    known[t] = v;
    answer(known[t]);
    assert(!is_behind[t]);
    confirmed = confirmed | (known[t] == ABSENT -> 0 : 1 << known[t]);
    end_round(t)
}

inline send(t, v) {
    end_round(t);
    phase[t] = WRITING;
    subject[t] = v;
    is_behind[t] = IS_STALE(v);
#ifdef BUG_GO_ON
    known_before[t] = known[t];
#endif
    known[t] = NONE
}

inline stamp(t, x) {
    n_stamped[t]++;
    value[VERSION(t, n_stamped[t])] = x;
    printf("leader %d stamps version %d\n", t, VERSION(t, n_stamped[t]));
    send(t, VERSION(t, n_stamped[t]))
}

#ifdef BUG_PULL_STALE
#define IS_WANTED(v) true
#else
#define IS_WANTED(v) (record[0] < (v) || record[1] < (v) || record[2] < (v) || \
                      record[SLOTS - 1] < (v) || (ABSENT != NONE && IS_HELD(v)))
#endif
#define IS_IN_MIND(t, v) (known[t] == (v) || subject[t] == (v))
#ifdef HEAL
#define IS_FETCHED(v) (fetched[1] == (v) || fetched[2] == (v))
#else
#define IS_FETCHED(v) false
#endif
#define IS_IN_USE(v) (IS_HELD(v) || ((confirmed >> (v)) & 1) || read_version == (v) || \
    (v) == ABSENT || IS_FETCHED(v) || IS_IN_MIND(1, v) || IS_IN_MIND(2, v) || IS_IN_MIND(TERMS, v))

/* Resets leaders to which no slot listens, and versions that nobody can meet again. */
inline tidy() {
    for (i : 1 .. TERMS) {
        if
        :: AUDIENCE(i) == 0 -> end_round(i); known[i] = NONE; n_stamped[i] = WRITES
        :: else -> skip
        fi
    }
    for (i : 0 .. VERSIONS) {
        confirmed = (i > 0 && IS_WANTED(i) -> confirmed : confirmed & ~(1 << i));
        value[i] = (i == 0 || AUDIENCE(TERM_OF(i)) > 0 || IS_IN_USE(i) -> value[i] : 0)
    }
    skip
}

inline hear(s, t) {
    printf("leader %d asks slot %d: version %d\n", t, s, record[s]);
#ifndef BUG_ASK_NO_PROMISE
    promise[s] = t;
#endif
    ADOPT(s, FENCE_OF(t))
}

inline take_second_answer(s, t) {
    newest = MAX(record[s], subject[t]);
    if
    :: known[t] != NONE -> assert(!is_behind[t]); end_round(t)
    :: known[t] == NONE && record[s] == subject[t] -> choose(t, newest)
#ifdef BUG_BY_VALUE
    /* The client sees only the value. If the older version is stale, it has seen the newer one. */
    :: known[t] == NONE && record[s] > subject[t] && is_behind[t] &&
       ADDS_OF(value[record[s]]) == ADDS_OF(value[subject[t]]) ->
        is_behind[t] = false; choose(t, newest)
#endif
    :: known[t] == NONE && record[s] != subject[t] && MAY_STAMP(t) ->
#ifdef BUG_AS_IT_IS
        send(t, newest)
#else
        stamp(t, value[newest])
#endif
    :: else -> end_round(t)
    fi
}

#define IS_AWAITED(s, t, v) (phase[t] == WRITING && subject[t] == (v) && first[t] != NAME(s))

inline accept(s, t, v) {
    printf("slot %d takes version %d from leader %d\n", s, v, t);
    promise[s] = MAX(promise[s], t);
    ADOPT(s, FENCE_OF(t));
    MEND(s);
    record[s] = (IS_NEWS(s, v) -> v : record[s]);
    if
    :: IS_AWAITED(s, t, v) && first[t] == 0 -> first[t] = NAME(s)
    :: IS_AWAITED(s, t, v) && first[t] != 0 -> choose(t, v)
    :: else -> skip
    fi;
    tidy()
}

/* Processes are numbered in the order in which they stand here; each finds its part by _pid. */

/* What passes between the leader of term T and slot S. */
#define T (_pid / SLOTS + 1)
#define S (_pid % SLOTS)
#define ARRIVES(n) (n_stamped[T] >= n && ACCEPTS(S, T) && \
                    (IS_NEWS(S, VERSION(T, n)) || IS_AWAITED(S, T, VERSION(T, n))))
active [TERMS * SLOTS] proctype link() {
    do
    :: d_step { /* the first answer to a question */
        phase[T] <= ASKING && (known[T] == NONE || IS_STALE(known[T])) && ANSWERS(S, T) &&
        AUDIENCE(T) >= 2 ->
        hear(S, T);
        phase[T] = ASKING;
        first[T] = NAME(S);
        subject[T] = (known[T] == NONE -> record[S] : known[T]);
        is_behind[T] = IS_STALE(subject[T]);
#ifdef BUG_OLD_ANSWER
        old_first[T] = NAME(S);
        old_subject[T] = record[S];
#endif
        tidy() }
    :: d_step { phase[T] == ASKING && first[T] != NAME(S) && ANSWERS(S, T) ->
        hear(S, T); take_second_answer(S, T); tidy() }
    :: d_step { ARRIVES(1) -> accept(S, T, VERSION(T, 1)) }
#if WRITES > 1
    :: d_step { ARRIVES(2) -> accept(S, T, VERSION(T, 2)) }
#endif
#if WRITES > 2
    :: d_step { ARRIVES(3) -> accept(S, T, VERSION(T, 3)) }
#endif
#ifdef BUG_AS_IT_IS
    :: d_step { IS_AWAITED(S, T, subject[T]) && ACCEPTS(S, T) && record[S] <= subject[T] ->
        newest = subject[T]; accept(S, T, newest) }
#endif
#ifdef BUG_OLD_ANSWER
    :: d_step { phase[T] == IDLE && known[T] == NONE && old_first[T] != 0 &&
                old_first[T] != NAME(S) && ANSWERS(S, T) && record[S] == old_subject[T] ->
        hear(S, T); known[T] = record[S] }
#endif
    od
}
#undef T
#undef S

/* What the leader of term T does by itself. */
#define T (_pid - TERMS * SLOTS + 1)
active [TERMS] proctype leader() {
    do
    :: d_step { MAY_WRITE(T) && known[T] != NONE && n_adds < ADDS ->
        printf("add to version %d: ", known[T]);
        stamp(T, value[known[T]] | (1 << n_adds)); n_adds++ }
    :: d_step { MAY_WRITE(T) && n_puts < PUTS ->
        printf("blind put: ");
        stamp(T, VERSION(T, n_stamped[T]) << 4); n_puts++ }
    :: d_step { phase[T] == IDLE && known[T] != NONE && AUDIENCE(T) >= 2 ->
        printf("leader %d forgets the key\n", T); known[T] = NONE }
#ifdef BUG_MEMORY
    :: d_step { known[T] != NONE -> assert(!IS_STALE(known[T])) }
#endif
#ifdef BUG_KEEP
    :: d_step { T > 1 && known[T - 1] != NONE && phase[T] == IDLE && n_stamped[T] == 0 ->
        printf("leader %d keeps what it knew\n", T); known[T] = known[T - 1] }
#endif
#ifdef BUG_GO_ON
    :: d_step { phase[T] == WRITING ->
        printf("leader %d goes on\n", T); end_round(T); known[T] = known_before[T] }
#endif
#ifdef BUG_SAME_TERM
    :: d_step { phase[T] == WRITING -> printf("leader %d goes on\n", T); end_round(T) }
#endif
#ifdef BUG_REFUSED
    :: d_step { T == 1 && n_stamped[T] == 1 && phase[T] == WRITING && AUDIENCE(T) == 1 ->
        printf("leader %d reports a refusal\n", T);
        refused = ADDS_OF(value[subject[T]]); end_round(T); phase[T] = STOPPED }
#endif
#ifdef BUG_KEEP_TERM
    :: d_step { FENCE_OF(T) == 0 && phase[T] == IDLE ->
        printf("leader %d goes on under fence 1\n", T);
        new_terms = new_terms | (1 << T) }
#endif
#ifdef BUG_RESEND
    :: d_step { FENCE_OF(T) == 0 && phase[T] == WRITING ->
        printf("leader %d sends its write under fence 1\n", T);
        new_terms = new_terms | (1 << T); first[T] = 0 }
#endif
    od
}
#undef T

#ifdef BUG_READ_NEWEST
#define AGREE(a, b) true
#else
#define AGREE(a, b) (record[a] == record[b])
#endif
#ifdef BUG_MIX
#define IS_SAME_FENCE(f) true
#else
#define IS_SAME_FENCE(f) (read_fence == (f))
#endif
#define NEXT(s, f) ((s) == 0 -> 1 : ((s) == 1 -> 2 + (f) : 0))
#define SHOWS(s, f) (SERVES(s, f) && !IS_DAMAGED(s))

/* Reads by anybody under fence f, at slot s. */
inline read(s, f) {
    if
    :: d_step { SHOWS(s, f) && IS_STALE(record[s]) ->
        printf("a read begins at slot %d: version %d\n", s, record[s]);
        ADOPT(s, f); read_first = NAME(s); read_version = record[s]; read_fence = f }
    :: d_step { read_first != 0 && read_first != NAME(s) && SHOWS(s, f) && IS_SAME_FENCE(f) &&
                record[s] == read_version ->
        printf("slot %d agrees: the read is stale\n", s); assert(false) }
    :: d_step { SHOWS(s, f) && SHOWS(NEXT(s, f), f) && AGREE(s, NEXT(s, f)) &&
                !LEADS_TO(value[MAX(record[s], record[NEXT(s, f)])], answered) ->
        printf("a read of slots %d and %d\n", s, NEXT(s, f));
        ADOPT(s, f); ADOPT(NEXT(s, f), f);
        newest = MAX(record[s], record[NEXT(s, f)]); answer(newest) }
    fi
}

#ifdef BUG_UNCONFIRMED
#define IS_CONFIRMED(v) IS_HELD(v)
#else
#define IS_CONFIRMED(v) ((confirmed >> (v)) & 1)
#endif
#ifdef BUG_PULL_STALE
#define IS_FRESH(s, v) true
#else
#define IS_FRESH(s, v) (record[s] < (v) || IS_HELD(v))
#endif
#ifdef BUG_HEAL_BY_PULL
#define MAY_PULL(s) COUNTS(s)
#else
#define MAY_PULL(s) (COUNTS(s) && !IS_DAMAGED(s))
#endif
#define PULL(v) \
    :: d_step { v <= VERSIONS && IS_CONFIRMED(v) && MAY_PULL(S) && IS_NEWS(S, v) && \
                IS_FRESH(S, v) -> \
        printf("slot %d is repaired with version %d\n", S, v); record[S] = v; MEND(S); tidy() }

/* What happens at slot S without a leader. */
#define S (_pid - TERMS * SLOTS - TERMS)
active [SLOTS] proctype slot() {
    do
    :: read(S, 0)
    PULL(1) PULL(2) PULL(3) PULL(4)
#if VERSIONS > 4
    PULL(5) PULL(6) PULL(7) PULL(8) PULL(9)
#endif
#ifdef REPLACE
    :: read(S, 1)
    :: d_step { S < 2 && fence[S] == 0 ->
        printf("slot %d adopts fence 1\n", S); fence[S] = 1; tidy() }
    :: d_step { S < 2 && fence[S] == 1 && !((copied >> S) & 1) ->
        printf("slot 3 copies slot %d: version %d\n", S, record[S]);
#ifndef BUG_NO_PROMISE
        promise[3] = MAX(promise[3], promise[S]);
#endif
        record[3] = MAX(record[3], record[S]); copied = copied | (1 << S); tidy() }
#endif
#ifdef PURGE
    :: d_step { !is_opened[S] ->
        printf("slot %d opens the floor\n", S); is_opened[S] = true; tidy() }
    :: d_step { tombstone != 0 && record[S] == tombstone ->
        printf("slot %d forgets the tombstone\n", S); record[S] = ABSENT; tidy() }
#endif
#ifdef HEAL
    :: d_step { S > 0 && health == FETCHING && fetched[S] == NONE ->
        printf("slot 0 fetches version %d from slot %d\n", record[S], S); fetched[S] = record[S] }
#endif
    od
}

#ifdef BUG_MAJORITY
#define ALL_AGREE (is_opened[0] && is_opened[1] && record[0] == record[1])
#else
#define ALL_AGREE (is_opened[0] && is_opened[1] && is_opened[2] && \
                   record[0] == record[1] && record[0] == record[2])
#endif
#ifdef BUG_HEAL_NEWEST
#define MAY_HEAL (fetched[1] != NONE && fetched[2] != NONE)
#else
#define MAY_HEAL (fetched[1] != NONE && fetched[1] == fetched[2])
#endif

#if defined(PURGE) || defined(HEAL) || defined(BUG_VOLATILE) || defined(BUG_NODES)
active proctype cluster() {
    do
#ifdef PURGE
    :: d_step { tombstone == 0 && ALL_AGREE && record[0] != 0 && record[0] < ABSENT &&
                PUT_OF(value[record[0]]) != 0 && ADDS_OF(value[record[0]]) == 0 ->
        printf("the slots agree on the tombstone, version %d\n", record[0]);
        tombstone = record[0]; value[ABSENT] = value[tombstone] }
#endif
#ifdef HEAL
    :: d_step { health == SOUND && record[0] != 0 ->
        printf("the record of slot 0 is damaged\n"); health = DAMAGED; record[0] = 0 }
    :: d_step { health == DAMAGED ->
#ifndef BUG_HEAL_EARLY
        printf("the earlier answers of slot 0 have timed out\n");
        for (i : 1 .. TERMS) {
            if
            :: first[i] == NAME(0) && phase[i] == ASKING -> end_round(i)
            :: first[i] == NAME(0) && phase[i] == WRITING -> first[i] = 0
            :: else -> skip
            fi
        }
#endif
        health = FETCHING }
    :: d_step { health == FETCHING && MAY_HEAL ->
        record[0] = MAX(fetched[1], fetched[2]);
        printf("slot 0 is healed with version %d\n", record[0]);
        health = HEALED; fetched[1] = NONE; fetched[2] = NONE; tidy() }
#endif
#ifdef BUG_VOLATILE
    :: d_step { promise[0] > TERM_OF(record[0]) ->
        printf("slot 0 restarts\n"); promise[0] = TERM_OF(record[0]) }
#endif
#ifdef BUG_NODES
    :: d_step { !has_moved -> printf("slot 2 moves to another node\n"); has_moved = true }
#endif
    od
}
#endif
