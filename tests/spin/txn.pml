/* txn: transactions are strictly serializable, and outlive their coordinators (rules X1 to X11 of
 * server/core/txn/README.md).
 *
 * Two or three keys and their decisions. Each is a register: strong.pml shows that for one key.
 *
 *   coordinator  Its quick pass takes the written keys and looks at the others, in any order. Then
 *                it looks at all again, commits, answers, applies and closes. After a conflict its
 *                careful pass takes all keys in their order, and waits at each.
 *   undoer       It carries out the UNDOs of a pass that has not committed. They name the pass, and
 *                nobody waits for them: the careful pass has already begun.
 *   resolver     A key's leader that has lost patience with an intent, at any moment. It bars the
 *                attempt, and finishes the intent by the answer.
 *   client       It gets, puts and deletes. A put overwrites an intent, as a new leader does.
 *   sweeper      It applies what a decision lists, and closes it. Other decisions expire.
 *   latecomer    It carries out a TAKE or a COMMIT at any later moment, also a second time. A TAKE
 *                that finds an intent of its own pass adopts it. A late APPLY is a slow resolver.
 *
 * What holds: in every state a judge ends all intents as a resolver would, reads all keys, and
 * finds an order of the operations that keeps real time and explains every answer and these values.
 * An operation without an answer may be in that order or not. So a crash needs no step: it is a
 * process that never runs again.
 *
 * CASE  1  both transactions add to both keys
 *       2  each reads one key and adds to the other
 *       3  one adds to both keys, and the other reads both
 *       4  one transaction in two attempts; the second is a repeat with doubts
 *       5  the same, on the condition that key 0 is absent
 *       6  one reads both keys, while the client puts and deletes them, and purges run
 *       7  three keys: each transaction adds to two, and reads the third
 *       8  one transaction adds to both keys
 *       9  one transaction reads key 0 and adds to key 1
 *
 * Bounds and parts: PLAIN operations of the client (at most 4), LATE messages, RESOLVERS.
 *   SWEEP  the sweeper runs, decisions expire, and one majority sees a floor that the next does not
 *   QUICK  there is no careful pass
 *   AMEND  a TAKE only holds its key, and the second round amends the written ones. An AMEND may
 *          lose its answer and be sent again, or come late
 *   STALE  a quick pass may meet a conflict at any key: a reservation, or an intent that is gone
 *   LIVE   nobody crashes and there is no resolver: all transactions must be done
 *
 * Not modelled: terms and slots, moments of values, dropped buckets, the order of waiters, sizes.
 * A reservation's waiters, and a TAKE in one write with an APPLY, are just some of the schedules.
 *
 * Mistakes:
 *   X1  BUG_NO_CHECK_WRITTEN   the second round leaves out written keys
 *       BUG_NO_CHECK_READ      it leaves out keys that are only read
 *       BUG_CHECK_EARLY        it looks at a key before all are taken
 *       BUG_CHECK_VALUE        it compares values
 *       BUG_CHECK_ABSENT       it takes a key that is absent twice as unchanged
 *       BUG_CHECK_PAST         it ignores another's intent
 *   X2  BUG_READ_PAST          a get shows the old value of an undecided intent
 *       BUG_READ_NEW           a get shows the new value of an intent
 *   X3  BUG_BY_ID              an intent is judged by its id, not by the decision's list
 *       BUG_FINISH_ANY         APPLY and UNDO change whatever intent is there
 *       BUG_ADOPT_EARLIER      a TAKE adopts an intent of the earlier pass
 *       BUG_UNDO_BY_ID         an UNDO names the transaction, not the pass
 *   X4  BUG_NO_BAR             a resolver only reads the decision
 *       BUG_UNDO_IN_DOUBT      intents are undone after a lost answer to COMMIT
 *   X5  BUG_NO_FLOOR           a commit ignores the floor
 *       BUG_FLOOR_BARS         "barred" is answered from a floor, without a write
 *   X6  BUG_CLOSE_EARLY        CLOSE comes before APPLY
 *       BUG_COMMITTED_EXPIRES  a decision has a moment from the start
 *   X7  BUG_ANSWER_EARLY       the client is answered before COMMIT
 *       BUG_REPEAT_NO_BAR      a repeat simply runs
 *       BUG_FORGOTTEN_IS_NO    a forgotten outcome is told as "not done"
 *   X8  BUG_ANY_ORDER          the careful pass keeps no order
 *   X9  BUG_AMEND_ANY          an AMEND takes any intent of its pass for the one that was read
 *       BUG_AMEND_FREE         it writes its intent on a key that nobody holds */
#ifndef CASE
#define CASE 1
#endif
#ifndef PLAIN
#define PLAIN (4 * (CASE == 6))
#endif
#ifndef LATE
#define LATE 0
#endif
#ifndef RESOLVERS
#define RESOLVERS 1
#endif
#if CASE == 7
#define KEYS 3
#define PICK(P) if :: P(0) -> k = 0 :: P(1) -> k = 1 :: P(2) -> k = 2 fi
#else
#define KEYS 2
#define PICK(P) if :: P(0) -> k = 0 :: P(1) -> k = 1 fi
#endif
#define COORDINATORS (CASE == 6 || CASE >= 8 -> 1 : 2)
#define REPEATS (CASE == 4 || CASE == 5)

/* What transaction t does with key k. The value 0 is an absent key. */
#define READ 1
#define ADD 2
#define ADD_IF_ABSENT 3
#if CASE == 2
#define DOES(t, k) ((t) == (k) -> ADD : READ)
#elif CASE == 3
#define DOES(t, k) ((t) == 0 -> ADD : READ)
#elif CASE == 5
#define DOES(t, k) ((k) == 0 -> ADD_IF_ABSENT : ADD)
#elif CASE == 6
#define DOES(t, k) READ
#elif CASE == 7
#define DOES(t, k) ((k) == 2 * (t) -> READ : ADD)
#elif CASE == 9
#define DOES(t, k) ((k) == 0 -> READ : ADD)
#else
#define DOES(t, k) ADD
#endif
#define AMOUNT(t) (1 + 3 * (t))
#define PUT_VALUE 16
#define WRITES(t) (DOES(t, 0) != READ || DOES(t, 1) != READ)

#define ID(c) (REPEATS -> 0 : (c)) /* the transaction of coordinator c */
#define FIRST_MARK 1
#define MARK(c) (FIRST_MARK + 2 * (c) * REPEATS)
#define PASS(c, is_careful) (2 * (c) + (is_careful))
#define OWNER(pass) ((pass) / 2)
#define AT(row, k) ((row) * KEYS + (k))
#define BIT(i) (1 << (i))
#define ALL_KEYS (BIT(KEYS) - 1)
#define MAX(a, b) ((a) > (b) -> (a) : (b))
hidden byte i, stamp;

/* ---- the history: operations 0 and 1 are transactions, the others plain ---- */

#define OPS 6
#define RUNS 1
#define DONE 2
#define DONE_BEFORE 3 /* what it has read is lost */
#define REFUSED 4     /* by its condition */
#define NOT_DONE 5
#define GET 0
#define PUT 1
#define DEL 2
byte op_state[OPS];
byte op_after[OPS]; /* bits of the operations that had ended when it began */
byte op_shown[OPS * KEYS];
byte op_kind[OPS], op_key[OPS]; /* of a plain one */
byte op_does[2 * KEYS];         /* of a transaction */
byte ended;                     /* bits */
bool is_repeated;               /* the client no longer hears the first attempt's answer */

c_code {
/* Carries out the operation on the values. False: its answer would have been another. */
static int fits(int op, unsigned char *values)
{
    int k, holds = 1, is_true, state = now.op_state[op];

    if (op >= 2 && now.op_kind[op] == GET)
        return now.op_shown[AT(op, 0)] == values[now.op_key[op]];
    if (op >= 2) {
        values[now.op_key[op]] = now.op_kind[op] == PUT ? PUT_VALUE : 0;
        return 1;
    }
    for (k = 0; k < KEYS; k++)
        holds &= now.op_does[AT(op, k)] != ADD_IF_ABSENT || values[k] == 0;
    is_true = holds == (state != REFUSED);
    for (k = 0; k < KEYS && holds; k++) {
        is_true &= state != DONE || now.op_shown[AT(op, k)] == values[k];
        values[k] += now.op_does[AT(op, k)] == READ ? 0 : AMOUNT(op);
    }
    return is_true;
}

/* True if some order of the operations in `left` leads from these values to the last ones. */
static int explains(int left, const unsigned char *values)
{
    int op;

    if (!(left & now.ended) && !memcmp(values, now.last, KEYS))
        return 1;
    for (op = 0; op < OPS; op++) {
        unsigned char next[KEYS];

        if (!(left & BIT(op)) || (now.op_after[op] & left))
            continue;
        memcpy(next, values, KEYS);
        if (fits(op, next) && explains(left & ~BIT(op), next))
            return 1;
    }
    return 0;
}

static int is_serializable(void)
{
    unsigned char absent[KEYS] = {0};
    int op, left = 0;

    for (op = 0; op < OPS; op++)
        left |= (now.op_state[op] && now.op_state[op] != NOT_DONE) << op;
    return explains(left, absent);
}
}

inline begin(op) {
    if
    :: op_state[op] == 0 -> op_state[op] = RUNS; op_after[op] = ended
    :: else
    fi
}

/* ---- the keys ---- */

byte value[KEYS], origin[KEYS]; /* under an intent: the state before */
byte high[KEYS];                /* the last stamp */
byte intent[KEYS];              /* its origin; 0: none */
byte intent_pass[KEYS];
byte intent_value[KEYS];        /* 0: the key is only held */

#define IS_REFUSED(c, k) (DOES(ID(c), k) == ADD_IF_ABSENT && value[k])

inline put_intent(pass, k) {
    high[k]++; intent[k] = high[k]; intent_pass[k] = pass;
#ifndef AMEND
    intent_value[k] = (DOES(ID(OWNER(pass)), k) == READ -> 0 : value[k] + AMOUNT(ID(OWNER(pass))))
#endif
}

inline drop_intent(k) {
    intent[k] = 0; intent_pass[k] = 0; intent_value[k] = 0
}

#ifdef BUG_FINISH_ANY
#define HAS_ORIGIN(k, named) (named)
#define HAS_PASS(k, pass) true
#else
#define HAS_ORIGIN(k, named) (intent[k] == (named))
#ifdef BUG_UNDO_BY_ID
#define HAS_PASS(k, pass) (OWNER(intent_pass[k]) == OWNER(pass))
#else
#define HAS_PASS(k, pass) (intent_pass[k] == (pass))
#endif
#endif

/* APPLY, or an UNDO that names the origin. */
inline finish(k, named, applies) {
    if
    :: intent[k] && HAS_ORIGIN(k, named) ->
        if
        :: applies && intent_value[k] -> value[k] = intent_value[k]; origin[k] = intent[k]
        :: else
        fi;
        drop_intent(k)
    :: else
    fi
}

/* ---- the decisions ---- */

#define NONE 0
#define BARRED 1
#define COMMITTED 2
#define CLOSED 3
byte decision[2];
byte decided[2];   /* the stamp of its last write */
byte forgotten[2]; /* the stamp up to which an earlier decision may have expired */
byte listed[2 * KEYS];
byte taken[2 * KEYS]; /* of each coordinator: the origins of its intents */

#ifdef BUG_BY_ID
#define LISTS(t, k, named) (decision[t] >= COMMITTED)
#else
#define LISTS(t, k, named) (decision[t] == COMMITTED && listed[AT(t, k)] == (named))
#endif
#ifdef BUG_FORGOTTEN_IS_NO
#define MAY_HAVE_EXPIRED(t) false
#else
#define MAY_HAVE_EXPIRED(t) (forgotten[t] > FIRST_MARK)
#endif
#ifdef BUG_FLOOR_BARS
#define IS_OPEN(t, mark) (decision[t] < COMMITTED && stamp <= (mark))
#else
#define IS_OPEN(t, mark) (decision[t] == NONE || (decision[t] == BARRED && stamp <= (mark)))
#endif

/* COMMIT of coordinator c, or BAR. Of an absent record a majority shows its last stamp, or more. */
inline decide(t, mark, commits, c) {
    stamp = decided[t];
#ifdef BUG_NO_FLOOR
    stamp = (decision[t] == NONE -> 0 : stamp);
#endif
#ifdef SWEEP
    if
    :: decision[t] == NONE -> stamp = MAX(stamp, FIRST_MARK + 1)
    :: skip
    fi;
#endif
    if
    :: IS_OPEN(t, mark) && commits && stamp <= mark ->
        decision[t] = COMMITTED; forgotten[t] = 0; decided[t] = mark + 1;
        for (i : 0 .. KEYS - 1) { listed[AT(t, i)] = taken[AT(c, i)] }
    :: IS_OPEN(t, mark) && !(commits && stamp <= mark) ->
        forgotten[t] = (decision[t] == NONE -> stamp : forgotten[t]);
        decision[t] = BARRED;
        decided[t] = MAX(stamp, mark + 1) /* stamps above one mark need not be told apart */
    :: else
    fi
}

inline close(t) {
    if
    :: decision[t] == COMMITTED ->
        decision[t] = CLOSED;
        for (i : 0 .. KEYS - 1) { listed[AT(t, i)] = 0 }
    :: else
    fi
}

/* ---- the coordinators ---- */

byte seen[2 * KEYS], got[2 * KEYS]; /* origins and values of the first round */
byte undos[4];                      /* of each pass: bits of the keys whose UNDO is under way */
byte sent_takes, sent_commits;      /* for the latecomer: bits of passes, and of coordinators */
byte n_ended;

inline answer(c, state) {
    if
    :: c == 0 && is_repeated
    :: else ->
        op_state[ID(c)] = state; ended = ended | BIT(ID(c));
        for (i : 0 .. KEYS - 1) { op_shown[AT(ID(c), i)] = (state == DONE -> got[AT(c, i)] : 0) }
    fi
}

#define STILL_TAKEN(k) (intent[k] == taken[AT(c, k)])
#define SAME_ORIGIN(k) (origin[k] == seen[AT(c, k)])
#if defined(BUG_CHECK_VALUE)
#define STILL_SEEN(k) (!intent[k] && value[k] == got[AT(c, k)])
#elif defined(BUG_CHECK_ABSENT)
#define STILL_SEEN(k) (!intent[k] && (SAME_ORIGIN(k) || value[k] + got[AT(c, k)] == 0))
#elif defined(BUG_CHECK_PAST)
#define STILL_SEEN(k) SAME_ORIGIN(k)
#elif defined(BUG_NO_CHECK_READ)
#define STILL_SEEN(k) true
#else
#define STILL_SEEN(k) (!intent[k] && SAME_ORIGIN(k))
#endif
#ifdef BUG_NO_CHECK_WRITTEN
#define UNCHANGED(k) (taken[AT(c, k)] || STILL_SEEN(k))
#else
#define UNCHANGED(k) (taken[AT(c, k)] -> STILL_TAKEN(k) : STILL_SEEN(k))
#endif

#ifdef AMEND
byte amend_named[4 * KEYS], amend_value[4 * KEYS]; /* of each pass: the AMENDs that were sent */

#define IS_OWN(pass, k) (intent[k] && intent_pass[k] == (pass))
#if defined(BUG_AMEND_ANY)
#define IS_NAMED(pass, k) (IS_OWN(pass, k) && !intent_value[k])
#elif defined(BUG_AMEND_FREE)
#define IS_NAMED(pass, k) (!intent[k] || intent[k] == amend_named[AT(pass, k)])
#else
#define IS_NAMED(pass, k) (IS_OWN(pass, k) && intent[k] == amend_named[AT(pass, k)])
#endif

inline amend(pass, k) {
    if
    :: IS_NAMED(pass, k) ->
        put_intent(pass, k); intent_value[k] = amend_value[AT(pass, k)]
    :: else
    fi
}
#endif

#define TO_DO(k) (to_do & BIT(k))
#ifdef BUG_ANY_ORDER
#define IS_FIRST(k) (to_do == BIT(k) || (k) == c)
#else
#define IS_FIRST(k) ((to_do & (BIT(k) - 1)) == 0)
#endif
#ifdef BUG_ADOPT_EARLIER
#define IS_HELD(k) (intent[k] && OWNER(intent_pass[k]) != c)
#else
#define IS_HELD(k) (intent[k] && intent_pass[k] != PASS(c, is_careful))
#endif
#define HAS_TURN(k) (TO_DO(k) && (!is_careful || (IS_FIRST(k) && !IS_HELD(k))))
#define TAKES(pass, k) ((pass) % 2 || DOES(ID(OWNER(pass)), k) != READ)
#define CONFLICT 1
#define CONDITION 2

proctype coordinator(byte c) {
    byte to_do, k, trouble;
    bool is_careful, has_won, is_checked_early;
    atomic {
        !(REPEATS && c == 1) || op_state[0] == RUNS ->
        begin(ID(c)); is_repeated = REPEATS && c == 1
    }
#ifndef BUG_REPEAT_NO_BAR
    atomic {
        if
        :: REPEATS && c == 1 ->
            decide(0, FIRST_MARK, false, c);
            if
            :: decision[0] >= COMMITTED -> answer(c, DONE_BEFORE); goto over
            :: decision[0] < COMMITTED && MAY_HAVE_EXPIRED(0) -> goto over
            :: else
            fi
        :: else
        fi
    }
#endif
first_round:
    atomic {
        to_do = ALL_KEYS;
        sent_takes = sent_takes | (LATE > 0 -> BIT(PASS(c, is_careful)) : 0)
    }
    do
    :: atomic { PICK(HAS_TURN); to_do = to_do & ~BIT(k);
        if
        :: IS_HELD(k) -> trouble = MAX(trouble, CONFLICT)
#ifdef STALE
        :: !is_careful -> trouble = MAX(trouble, CONFLICT)
#endif
        :: !IS_HELD(k) && IS_REFUSED(c, k) -> trouble = CONDITION
        :: else ->
            got[AT(c, k)] = value[k];
            if
            :: !intent[k] && TAKES(PASS(c, is_careful), k) -> put_intent(PASS(c, is_careful), k)
            :: else
            fi;
            taken[AT(c, k)] = intent[k]; seen[AT(c, k)] = (intent[k] -> 0 : origin[k])
        fi;
        k = 0 }
#ifdef BUG_CHECK_EARLY
    :: d_step { to_do == BIT(1) && !trouble && UNCHANGED(0) -> is_checked_early = true }
#endif
    :: atomic { to_do == 0 || trouble ->
        to_do = (trouble -> 0 : ALL_KEYS - is_checked_early); is_checked_early = false; break }
    od;
    do /* the second round */
    :: atomic { PICK(TO_DO); to_do = to_do & ~BIT(k);
        if
#ifdef AMEND
        :: DOES(ID(c), k) != READ ->
            amend_named[AT(PASS(c, is_careful), k)] = taken[AT(c, k)];
            amend_value[AT(PASS(c, is_careful), k)] = got[AT(c, k)] + AMOUNT(ID(c));
            amend(PASS(c, is_careful), k);
            if
#ifndef LIVE
            :: to_do = to_do | BIT(k)
#endif
            :: IS_OWN(PASS(c, is_careful), k) && intent_value[k] -> taken[AT(c, k)] = intent[k]
            :: !(IS_OWN(PASS(c, is_careful), k) && intent_value[k]) -> trouble = CONFLICT; to_do = 0
            fi
        :: DOES(ID(c), k) == READ && UNCHANGED(k)
#else
        :: UNCHANGED(k)
#endif
        :: else -> trouble = CONFLICT; to_do = 0
        fi;
        k = 0 }
    :: atomic { to_do == 0 ->
        if
        :: trouble == CONDITION -> answer(c, REFUSED); goto tidy
        :: trouble == CONFLICT -> goto tidy
        :: !trouble && !WRITES(ID(c)) -> answer(c, DONE); goto tidy
        :: else ->
#ifdef BUG_ANSWER_EARLY
            answer(c, DONE);
#endif
            sent_commits = sent_commits | (LATE > 0 -> BIT(c) : 0); break
        fi }
    od;
commit: /* if its answer is lost, it is sent again */
    atomic {
        decide(ID(c), MARK(c), true, c);
        if
#ifdef SWEEP
        :: goto commit
#endif
#ifdef BUG_UNDO_IN_DOUBT
        :: skip
#endif
        :: decision[ID(c)] >= COMMITTED ->
            for (i : 0 .. KEYS - 1) {
                has_won = has_won || (taken[AT(c, i)] && LISTS(ID(c), i, taken[AT(c, i)]))
            }
            answer(c, (has_won -> DONE : DONE_BEFORE))
        :: decision[ID(c)] < COMMITTED && !MAY_HAVE_EXPIRED(ID(c)) -> answer(c, NOT_DONE)
        :: decision[ID(c)] < COMMITTED && MAY_HAVE_EXPIRED(ID(c)) -> goto undo
        fi;
        goto tidy
    }
undo: /* an intent that is still there shows that no commit was forgotten */
    atomic {
        if
        :: taken[AT(c, 0)] && intent[0] == taken[AT(c, 0)] -> answer(c, NOT_DONE)
        :: taken[AT(c, 1)] && intent[1] == taken[AT(c, 1)] -> answer(c, NOT_DONE)
        :: skip
        fi;
tidy:
        skip; /* a jump to a `for` would miss its first assignment */
        for (i : 0 .. KEYS - 1) { /* a TAKE without an answer is undone as well */
            to_do = to_do | (taken[AT(c, i)] || (LATE > 0 && !has_won) -> BIT(i) : 0);
            taken[AT(c, i)] = (has_won || sent_commits & BIT(c) -> taken[AT(c, i)] : 0);
            seen[AT(c, i)] = 0; got[AT(c, i)] = 0
        }
        if
        :: has_won
#ifdef BUG_CLOSE_EARLY
            -> close(ID(c))
#endif
        :: else ->
            undos[PASS(c, is_careful)] = to_do; to_do = 0;
            if
#ifndef QUICK
            :: trouble == CONFLICT && !is_careful ->
                is_careful = true; trouble = 0; goto first_round
            :: trouble == CONFLICT && is_careful -> answer(c, NOT_DONE)
#else
            :: trouble == CONFLICT -> answer(c, NOT_DONE)
#endif
            :: else
            fi;
            goto over
        fi
    }
    do
    :: atomic { PICK(TO_DO); to_do = to_do & ~BIT(k); finish(k, taken[AT(c, k)], true); k = 0 }
    :: to_do == 0 -> break
    od;
    atomic {
        close(ID(c));
        for (i : 0 .. KEYS - 1) { taken[AT(c, i)] = (sent_commits & BIT(c) -> taken[AT(c, i)] : 0) }
over:
        is_careful = false; has_won = false; trouble = 0; n_ended++
    }
}

#define PICK_PASS(P) if :: P(0) -> p = 0 :: P(1) -> p = 1 :: P(2) -> p = 2 :: P(3) -> p = 3 fi
#define HAS_UNDOS(pass) undos[pass]
#define HAS_UNDO(k) (undos[p] & BIT(k))
proctype undoer() {
    byte p, k;
    do
    :: atomic { PICK_PASS(HAS_UNDOS); PICK(HAS_UNDO); undos[p] = undos[p] & ~BIT(k);
        if
        :: intent[k] && HAS_PASS(k, p) -> drop_intent(k)
        :: else
        fi;
        p = 0; k = 0 }
    od
}

/* ---- the others ---- */

#define HAS_INTENT(k) intent[k]
proctype resolver() {
    byte k, named, c;
    bool applies;
    do
    :: atomic { PICK(HAS_INTENT); named = intent[k]; c = OWNER(intent_pass[k]) }
        atomic {
#ifndef BUG_NO_BAR
            decide(ID(c), MARK(c), false, c);
#endif
            applies = LISTS(ID(c), k, named); c = 0 }
        atomic { finish(k, named, applies); k = 0; named = 0; applies = false }
    od
}

proctype sweeper() {
    byte t, k, list[KEYS];
    do
    :: atomic {
        if
        :: decision[0] == COMMITTED -> t = 0
        :: decision[1] == COMMITTED -> t = 1
        fi;
        for (i : 0 .. KEYS - 1) { list[i] = listed[AT(t, i)] } }
        do
        :: atomic { k < KEYS -> finish(k, list[k], true); list[k] = 0; k++ }
        :: atomic { k == KEYS -> close(t); k = 0; t = 0; break }
        od
    od
}

#ifdef BUG_COMMITTED_EXPIRES
#define EXPIRES(t) (decision[t] != NONE)
#else
#define EXPIRES(t) (decision[t] == BARRED || decision[t] == CLOSED)
#endif
proctype expiry() {
    do
    :: d_step { EXPIRES(0) -> decision[0] = NONE; forgotten[0] = 0 }
    :: d_step { EXPIRES(1) -> decision[1] = NONE; forgotten[1] = 0 }
    od
}

#define WAS_SENT(pass) (n_late < LATE && sent_takes & BIT(pass))
#define CAN_TAKE(k) (TAKES(p, k) && !intent[k] && !IS_REFUSED(OWNER(p), k))
#define CAN_AMEND(k) (amend_named[AT(p, k)] && IS_NAMED(p, k))
proctype latecomer() {
    byte p, k, n_late;
    do
    :: atomic { PICK_PASS(WAS_SENT);
        if
        :: PICK(CAN_TAKE); put_intent(p, k); n_late++
#ifdef AMEND
        :: PICK(CAN_AMEND); amend(p, k); n_late++
#endif
        :: sent_commits & BIT(OWNER(p)) ->
            decide(ID(OWNER(p)), MARK(OWNER(p)), true, OWNER(p)); n_late++
        :: skip
        fi;
        p = 0; k = 0 }
    od
}

#if defined(BUG_READ_PAST)
#define IS_READABLE(k) (!intent[k] || decision[ID(OWNER(intent_pass[k]))] < COMMITTED)
#define SHOWN(k) value[k]
#elif defined(BUG_READ_NEW)
#define IS_READABLE(k) true
#define SHOWN(k) (intent_value[k] -> intent_value[k] : value[k])
#else
#define IS_READABLE(k) (!intent[k])
#define SHOWN(k) value[k]
#endif
#define ANY(k) true

inline write(k, new) {
    high[k]++; origin[k] = high[k]; value[k] = new
}

proctype client() {
    byte op = 2, k, kind;
    do
    :: atomic { op < 2 + PLAIN ->
#if CASE == 6
        k = (op == 3 || op == 4); kind = (op < 4 -> PUT : DEL);
#else
        PICK(ANY); select(kind : GET .. DEL);
#endif
        if
        :: kind == GET && IS_READABLE(k) -> op_shown[AT(op, 0)] = SHOWN(k)
        :: kind == PUT -> drop_intent(k); write(k, PUT_VALUE)
        :: kind == DEL && !intent[k] && value[k] -> write(k, 0)
        :: kind == DEL && !intent[k] && !value[k]
        :: else -> goto waits
        fi;
        begin(op); op_kind[op] = kind; op_key[op] = k; op_state[op] = DONE;
        ended = ended | BIT(op); op++;
waits:
        k = 0; kind = 0 }
#if CASE == 6 /* a purge: the floor stands for the tombstone */
    :: d_step { !value[0] && !intent[0] && origin[0] && high[0] < 5 -> write(0, 0) }
#endif
    :: op == 2 + PLAIN -> break
    od
}

/* ---- what must hold ---- */

byte last[KEYS];
bool is_wrong;
#define IS_COMMITTED(k) LISTS(ID(OWNER(intent_pass[k])), k, intent[k])
/* Spin drops the variables that only C reads. */
#define KEEP (0 & op_after[0] & op_shown[0] & op_kind[0] & op_key[0] & op_does[0] & last[0])

proctype judge() {
#ifdef LIVE
    timeout ->
    assert(n_ended == COORDINATORS && op_state[0] == DONE && op_state[1] == DONE);
    assert(decision[0] != COMMITTED && decision[1] != COMMITTED);
    for (i : 0 .. KEYS - 1) { assert(intent[i] == KEEP) }
#else
    do
    :: d_step {
        for (i : 0 .. KEYS - 1) {
            last[i] = (intent_value[i] && IS_COMMITTED(i) -> intent_value[i] : value[i])
        }
        c_code { now.is_wrong = !is_serializable(); };
        assert(is_wrong == KEEP);
        for (i : 0 .. KEYS - 1) { last[i] = 0 }
        skip }
    od
#endif
}

init {
    atomic {
        for (i : 0 .. 2 * KEYS - 1) { op_does[i] = DOES(i / KEYS, i % KEYS) }
#ifndef LIVE
        for (i : 1 .. RESOLVERS) { run resolver() }
#endif
#ifdef SWEEP
        run sweeper(); run expiry();
#endif
        run latecomer(); run undoer(); run client();
        for (i : 0 .. COORDINATORS - 1) { run coordinator(i) }
        run judge()
    }
}
