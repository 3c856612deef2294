/* feed_rounds.pml: the steps of settling rounds that run side by side, with different majorities
 * (server/core/upkeep/feed_timeline.h, W1 and W2). feed_quorum.pml takes a round as one step.
 *
 * One key on three slots, which all start on timeline 1. Versions 1 to 3 enter any slot at any
 * time. The first round has the floor 1 and the slots 0 and 1. The second has the floor 1 or 2 and
 * the slots 1 and 2. Their steps reach the slots in any order, or never. With -DFIRST=7 or
 * -DSECOND=7 a round has all slots, and may leave out the third at any step before it settles.
 * With -DRESTART slot 1 may restart at any time.
 *
 * Checked: take a round that has ended, and a slot that is on its timeline with a watermark at or
 * above its floor. If that slot holds a record up to the floor, the round has agreed on this
 * record. So a consumer with the round's watermark has it (W3), and a majority has held it (W4).
 *
 * Planted mistakes, one at a time:
 *   BUG_NO_BREAK          a slot stays on its timeline when an old record enters
 *   BUG_GUARDS_WATERMARK  it leaves only for a record up to its own watermark
 *   BUG_ONE_CONTINUES     one slot is enough to continue a timeline
 *   BUG_SAME_FLOOR        a slot joins a round with a floor that it has opened before
 *   BUG_OVERTAKEN         a slot goes on with a round after it has joined a later one
 *   BUG_ENTERED           a slot takes the result although a record has entered since its list
 * -DREACH must fail too: it shows that rounds of two different majorities continue one timeline.
 *
 * Not modelled: purges, five slots, and slots that are replaced or added.
 */
#define ROUNDS 2
#ifndef FIRST /* the slots of each round, a bit for each */
#define FIRST 3
#endif
#ifndef SECOND
#define SECOND 6
#endif
#define BIT(i) (1 << (i))
#define ID(r) ((r) + 2)

#define OPEN 0
#define LIST 1
#define FREEZE 2
#define SETTLE 3

byte rec[3], opened[3];
byte line[3] = 1, mark[3], guarded[3], joined[3];

byte floor[ROUNDS], step[ROUNDS];
byte members[ROUNDS]; /* these four have a bit for each slot */
byte waits[ROUNDS];   /* it has not taken this step */
byte entered[ROUNDS]; /* its count of entries has changed since its list */
byte listed[ROUNDS];
byte agreed[ROUNDS];  /* the record up to the floor in those lists, or 0 */
byte brought[ROUNDS * 3], result[ROUNDS];

#define SEEN(r, i) (rec[i] <= floor[r] -> rec[i] : 0)
#define WAITS(r, i, s) (step[r] == s && (waits[r] & BIT(i)))
#define BROUGHT(r, i) brought[3 * (r) + (i)]

#ifdef BUG_GUARDS_WATERMARK
#define BREAKS(i, v) ((v) <= mark[i])
#elif defined(BUG_NO_BREAK)
#define BREAKS(i, v) false
#else
#define BREAKS(i, v) ((v) <= guarded[i])
#endif
#ifdef BUG_SAME_FLOOR
#define JOINS(r, i) (floor[r] >= opened[i])
#else
#define JOINS(r, i) (floor[r] > opened[i])
#endif
#ifdef BUG_OVERTAKEN
#define HAS_JOINED(r, i) (joined[i] >= ID(r))
#else
#define HAS_JOINED(r, i) (joined[i] == ID(r))
#endif
#ifdef BUG_ENTERED
#define MAY_TAKE(r, i) HAS_JOINED(r, i)
#else
#define MAY_TAKE(r, i) (HAS_JOINED(r, i) && !(entered[r] & BIT(i)))
#endif
#ifdef BUG_ONE_CONTINUES
#define CONTINUES(r, i, j) (BROUGHT(r, i) || BROUGHT(r, j))
#else
#define CONTINUES(r, i, j) (BROUGHT(r, i) && BROUGHT(r, i) == BROUGHT(r, j))
#endif
#define EITHER(r, i, j) (BROUGHT(r, i) -> BROUGHT(r, i) : BROUGHT(r, j))

inline count_entry(i) {
    entered[0] = entered[0] | (listed[0] & BIT(i));
    entered[1] = entered[1] | (listed[1] & BIT(i))
}

inline store(i, v) {
    rec[i] = v;
    if :: v <= opened[i] -> count_entry(i) :: else fi;
    if :: BREAKS(i, v) -> line[i] = 0; mark[i] = 0 :: else fi
}

/* The driver goes on once all its slots have answered. */
inline answered(r, i) {
    waits[r] = waits[r] & ~BIT(i);
    if
    :: waits[r] == 0 && step[r] < SETTLE -> step[r]++; waits[r] = members[r]
    :: else
    fi;
    if
    ::  step[r] == SETTLE && !result[r] ->
        result[r] = (CONTINUES(r, 0, 1) -> EITHER(r, 0, 1) :
                     (CONTINUES(r, 0, 2) -> EITHER(r, 0, 2) :
                      (CONTINUES(r, 1, 2) -> EITHER(r, 1, 2) : ID(r))));
        BROUGHT(r, 0) = 0; BROUGHT(r, 1) = 0; BROUGHT(r, 2) = 0
    :: else
    fi
}

inline open(r, i) {
    if :: JOINS(r, i) -> joined[i] = ID(r); opened[i] = floor[r] :: else fi;
    answered(r, i)
}

#define MAY_LEAVE_OUT(r, i) \
    (i == (r == 0 -> 2 : 0) && members[r] == 7 && step[r] < SETTLE && \
     (step[r] > OPEN || waits[r] == BIT(i)))

inline leave_out(r, i) {
    members[r] = 7 - BIT(i); waits[r] = members[r]; step[r] = LIST;
    listed[r] = 0; entered[r] = 0; agreed[r] = 0;
    BROUGHT(r, 0) = 0; BROUGHT(r, 1) = 0; BROUGHT(r, 2) = 0
}

/* A step that would fail the round is simply never taken. */
#define STEPS(r, i) \
    :: d_step { WAITS(r, i, OPEN) -> open(r, i) } \
    :: d_step { WAITS(r, i, LIST) && (!listed[r] || agreed[r] == SEEN(r, i)) -> \
                agreed[r] = SEEN(r, i); listed[r] = listed[r] | BIT(i); answered(r, i) } \
    :: d_step { WAITS(r, i, FREEZE) && HAS_JOINED(r, i) && !(entered[r] & BIT(i)) -> \
                guarded[i] = (floor[r] > guarded[i] -> floor[r] : guarded[i]); \
                BROUGHT(r, i) = line[i]; answered(r, i) } \
    :: d_step { WAITS(r, i, SETTLE) && MAY_TAKE(r, i) -> \
                line[i] = result[r]; mark[i] = floor[r]; answered(r, i) } \
    :: d_step { MAY_LEAVE_OUT(r, i) -> leave_out(r, i) } \
    :: d_step { result[r] && line[i] == result[r] && mark[i] >= floor[r] && SEEN(r, i) && \
                rec[i] != agreed[r] -> assert(false) }

#define ENTERS(i, v) :: d_step { v > rec[i] -> store(i, v) }
#define SLOT(i) STEPS(0, i) STEPS(1, i) ENTERS(i, 1) ENTERS(i, 2) ENTERS(i, 3)

active proctype cluster() {
    atomic {
        floor[0] = 1;
        if :: floor[1] = 1 :: floor[1] = 2 fi;
        members[0] = FIRST; waits[0] = FIRST; members[1] = SECOND; waits[1] = SECOND
    }
    do
    SLOT(0) SLOT(1) SLOT(2)
#ifdef RESTART
    :: d_step { line[1] = 0; mark[1] = 0; guarded[1] = 0; joined[1] = 0; count_entry(1) }
#endif
#ifdef REACH
    :: d_step { mark[0] == 1 && line[0] == 1 && mark[2] == 2 && line[2] == 1 -> assert(false) }
#endif
    od
}
