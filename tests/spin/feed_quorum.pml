/* feed_quorum.pml: resume tokens that advance while a replica is down
 * (server/core/upkeep/feed_timeline.h, W1 to W3).
 *
 * One key of an lww bucket on three slots, as in feed.pml. Versions 1 .. V reach any slot at any
 * time, or never; version 2 is a delete. A round is one step, among any two slots or all three;
 * feed_rounds.pml has its parts. Any round may start a new timeline, as after restarts. The reader
 * follows slot 0, and may resume from its token on any slot: the slots are then renumbered. A get
 * is one step; feed.pml has its parts.
 *
 * Each round has a majority, so only the newest timeline can be continued. `line` and `mine` are
 * the sets of slots that are on the newest timeline, and on that of the token. Each round's floor
 * is higher than the last, also between the same two versions: `behind` marks who has missed that
 * rise.
 *
 * With -DPURGE tombstones are removed. With -DREPLACE a slot is rebuilt from the two others.
 *
 * Checked:
 *   whole   if the token's settled floor covers all that was stored, the reader has the key's state
 *   fresh   a catch-up gives at least what a majority held when it began
 *
 * Planted mistakes, one at a time:
 *   BUG_MAJORITY_SETTLES  a round of two slots raises the settled floor
 *   BUG_NO_BREAK          a slot stays on its timeline when it stores a record up to its watermark
 *   BUG_ONE_CONTINUES     one slot is enough to continue a timeline
 *   BUG_SAME_ID           a new timeline has the id of the old one
 *   BUG_NO_HEIGHT         a slot serves a token above its own watermark
 *   BUG_SAME_FLOOR        two rounds have the same floor. Only this one needs V=3
 *   BUG_FOLLOWED_ONLY     only the followed slot is checked against the token's timeline
 *   BUG_OTHER_ONLY        only the other slot is
 *   BUG_NO_AGREE          a round of two slots does not compare them
 *   BUG_MARK_EARLY        the token takes the watermark before the journal's keys are read
 *   BUG_FILL_INHERITS     REPLACE: the rebuilt slot is on the timeline of the lost one
 *   BUG_NO_HORIZON        PURGE: a page does not check the kept floor
 * -DREACH must fail too: a reader resumes above a write although no round had all slots.
 *
 * Not modelled: strong buckets, five slots, splits, merges and drops.
 */
#ifndef V
#define V 3
#endif
#define DEL(v) ((v) == 2)
#define VIEW(v) (DEL(v) -> 0 : (v))
#define MAX(a, b) ((a) > (b) -> (a) : (b))

byte rec[3], opened[3], kept[3]; /* on a timeline, a slot's watermark is its opened floor */
bit line[3], mine[3], next[3];   /* next: the timeline that the catch-up will put into the token */
bit mine_is_line, next_is_line, behind[3];
byte settled, top;
bit noted;
byte token, quorum, have, seen;  /* the token's settled floor and watermark; as in feed.pml */
byte g, away, goes_on;
hidden byte k, t;

#define HIDES(i, v) (DEL(v) && (v) <= kept[i])
#define LIST(i, g) ((rec[i] <= (g) && !HIDES(i, rec[i])) -> rec[i] : 0)
#define HOLDS(i, v) (rec[i] >= (v) || (rec[i] == 0 && kept[i] >= (v)))
#define MAJORITY(v) (HOLDS(0, v) + HOLDS(1, v) + HOLDS(2, v) >= 2)
#define FORGET(i) line[i] = 0; mine[i] = 0; next[i] = 0; behind[i] = 0

inline store(i, v) {
    rec[i] = v; top = MAX(top, rec[i]); noted = noted || i == 0;
#ifndef BUG_NO_BREAK
    if :: rec[i] <= opened[i] -> FORGET(i) :: else fi
#endif
}

#ifdef BUG_ONE_CONTINUES
#define ENOUGH 1
#else
#define ENOUGH 2
#endif
#ifdef BUG_NO_AGREE
#define AGREE(i, j, g, out) (out != 3 || LIST(i, g) == LIST(j, g))
#else
#define AGREE(i, j, g, out) (out == i || out == j || LIST(i, g) == LIST(j, g))
#endif
/* A round with floor g, without slot `out` (3: with all). */
inline round(out) {
    if
    ::  g <= V && g >= opened[0] && g >= opened[1] && g >= opened[2] &&
        AGREE(0, 1, g, out) && AGREE(0, 2, g, out) && AGREE(1, 2, g, out) ->
        goes_on = goes_on &&
                  (out != 0 && line[0]) + (out != 1 && line[1]) + (out != 2 && line[2]) >= ENOUGH;
#ifndef BUG_SAME_ID
        mine_is_line = mine_is_line && goes_on; next_is_line = next_is_line && goes_on;
#endif
        for (k : 0 .. 2) {
            if
            :: k != out -> opened[k] = g; line[k] = 1;
                           mine[k] = mine_is_line; next[k] = next_is_line
            :: else -> line[k] = line[k] && goes_on
            fi;
#if !defined(BUG_SAME_FLOOR) && !defined(BUG_NO_HEIGHT)
            behind[k] = k == out && line[k]
#endif
        }
#ifdef BUG_MAJORITY_SETTLES
        settled = g
#else
        settled = (out == 3 -> g : settled)
#endif
    :: else
    fi
}

#define PUSH(i, v) :: d_step { v <= V && v > rec[i] && v > opened[i] -> store(i, v) }
#define PULL(i, j) :: d_step { \
    rec[j] > rec[i] && !HIDES(i, rec[j]) && !HIDES(j, rec[j]) -> store(i, rec[j]) }
#define SLOT(i, j, l) PUSH(i, 1) PUSH(i, 2) PUSH(i, 3) PULL(i, j) PULL(i, l)
#define PURGES(i) :: d_step { kept[i] < 2 && settled >= 2 -> kept[i] = 2 } \
                  :: d_step { HIDES(i, rec[i]) -> rec[i] = 0 }

active proctype cluster() {
    do
    SLOT(0, 1, 2) SLOT(1, 0, 2) SLOT(2, 0, 1)
    :: atomic {
           if :: g = 1 :: g = 2 :: V > 2 -> g = 3 fi;
           if :: away = 0 :: away = 1 :: away = 2 :: away = 3 fi;
           if :: goes_on = 1 :: goes_on = 0 fi;
           d_step { round(away); g = 0; away = 0; goes_on = 0 }
       }
#ifdef PURGE
    PURGES(0) PURGES(1) PURGES(2)
#endif
    :: d_step { top <= token && have != VIEW(top) -> assert(have == VIEW(top)) }
    od
}

#ifdef BUG_NO_HEIGHT
#define VOUCHES(i) mine[i]
#else
#define VOUCHES(i) (mine[i] && opened[i] >= quorum)
#endif
#ifdef BUG_OTHER_ONLY
#define FIRST_OK true
#else
#define FIRST_OK VOUCHES(0)
#endif
#ifdef BUG_FOLLOWED_ONLY
#define OTHER_OK(i) true
#else
#define OTHER_OK(i) VOUCHES(i)
#endif
#ifdef BUG_NO_HORIZON
#define TOO_OLD(i) false
#else
#define TOO_OLD(i) (token + quorum + have > 0 && kept[i] > from)
#endif
#define SWAP(x) t = x[0]; x[0] = x[o]; x[o] = t
#define NEWEST(i) MAX(rec[0], rec[i])
#define GET(i) MAJORITY(NEWEST(i)) -> have = VIEW(NEWEST(i)); seen = MAX(seen, NEWEST(i))

inline probe() {
    mark = settled; height = (line[0] -> opened[0] : 0); next_is_line = line[0];
    next[0] = line[0]; next[1] = line[0] && line[1] && !behind[1];
    next[2] = line[0] && line[2] && !behind[2]
}
inline clear() {
    mark = 0; height = 0; next_is_line = 0; next[0] = 0; next[1] = 0; next[2] = 0;
    from = 0; due = 0; found = 0; o = 0
}
inline rise() {
    token = MAX(token, mark);
    if
    :: height > 0 -> quorum = height; mine_is_line = next_is_line;
                     mine[0] = next[0]; mine[1] = next[1]; mine[2] = next[2]
    :: else
    fi;
    if
    :: quorum <= token -> quorum = 0; mine_is_line = 0; mine[0] = 0; mine[1] = 0; mine[2] = 0
    :: else
    fi;
    clear()
}

active proctype reader() {
    byte o, mark, height, from, due;
    bit found;

begin:
    atomic {
#ifdef REPLACE /* between two catch-ups, since a new fence version ends a page and a position */
        if
        :: rec[2] = NEWEST(1); opened[2] = MAX(opened[0], opened[1]);
           kept[2] = MAX(kept[0], kept[1]);
           top = (rec[2] == 0 && top >= 2 -> kept[2] : rec[2]); /* only the lost slot had more */
#ifndef BUG_FILL_INHERITS
           FORGET(2)
#endif
        :: skip
        fi;
#endif
        if :: o = 0 :: o = 1 :: o = 2 fi;
        d_step {
            SWAP(rec); SWAP(opened); SWAP(kept); SWAP(line); SWAP(mine); SWAP(behind);
            o = 0; noted = 0; probe();
            due = (MAJORITY(3) -> 3 : (MAJORITY(2) -> 2 : (MAJORITY(1) -> 1 : 0)));
            due = (due > top || due <= token -> 0 : due)
        }
    }
    atomic {
        if :: quorum > token && FIRST_OK -> from = quorum :: from = token fi;
        if :: TOO_OLD(0) -> goto refused :: else -> found = rec[0] > from fi
    }
    atomic {
        if :: o = 1 :: o = 2 fi;
        if :: from > token && !OTHER_OK(o) -> clear(); goto begin :: else fi;
        if :: TOO_OLD(o) -> goto refused :: else -> found = found || rec[o] > from fi;
#ifdef REACH
        assert(!(settled == 0 && from == V && have == V));
#endif
        o = 0; from = 0
    }
    atomic {
        if :: found && GET(1) :: found && GET(2) :: !found fi;
        assert(seen >= due || (have == 0 && due <= 2 && kept[0] + kept[1] + kept[2] > 0));
        rise()
    }
    do
    :: atomic { if :: noted && GET(1) :: noted && GET(2) :: !noted fi; noted = 0; probe(); rise() }
#ifdef BUG_MARK_EARLY
    :: atomic { probe(); mark = 0; rise() }
#endif
    :: atomic { noted = 1; goto begin }
    od;
refused:
    atomic { token = 0; quorum = 0; have = 0; clear(); rise(); goto begin }
}
