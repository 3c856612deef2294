/* homes: everybody asks the same record for a transaction's outcome, while pins change and rings
 * arrive late (rules D1 to D3 of server/core/txn/README.md). txn.pml has the rest of the protocol.
 *
 * One transaction adds 1 to two keys. Its decision is a register in home 0, which is the shared
 * ring, or in home 1. There are four rings:
 *
 *     0  there is no home 1        2  the pin has ended, and home 1 is released
 *     1  the keys are pinned       3  they are pinned again, and their tag takes home 1 over
 *
 * Each step is taken under any ring up to the newest, which covers all nodes that are behind.
 *
 *   attempt   Two of them. The second begins at any time, and first bars the first.
 *   resolver  It bars the attempt of an intent, and finishes the intent by the answer.
 *   asker     It asks for the outcome by the transaction id, after the client has given up.
 *   sweeper   It applies what a decision lists, and closes it.
 *
 * What holds: when all is over, both keys have the same value, 0 or 1, which agrees with every
 * answer; and no intent or COMMITTED decision is left. Attempts may stop anywhere.
 *
 * Not modelled: conflicts and expiry of decisions. homes_loss.pml has the loss of a majority.
 *
 * Mistakes:
 *   D1  BUG_RETRY_CHOOSES   a retry chooses its home again
 *       BUG_RESOLVE_BY_PIN  the resolver goes by the key's present pin
 *       BUG_ID_FORGETS      the transaction id does not name the home
 *   D2  BUG_DROPPED         a home is dropped with its tag's last pin
 *       BUG_NOT_SWEPT       the sweeper skips a released home
 *   D3  BUG_TAKES_SHARED    a node that does not know the home takes home 0
 *       BUG_CLOSED_IS_NONE  it reads the home's closed interval as "not committed" */
#define LAST_RING 3
#define HOME_BY_PIN(ring) ((ring) % 2)

#define OPEN 0
#define COMMITTED 1
#define CLOSED 2
byte newest;
byte decision[2], barred[2], winner[2]; /* by home. Attempts are numbered from 1 */
byte value[2], intent[2], intent_home[2]; /* by key */
byte chosen, n_sent;
bool has_given_up, told_done, told_not_done;
byte ring, at; /* 0 between steps */

inline any_ring() {
    if
    :: ring = 0
    :: newest >= 1 -> ring = 1
    :: newest >= 2 -> ring = 2
    :: newest >= 3 -> ring = 3
    fi
}

/* COMMIT or BAR. Sets `won` to the attempt that has committed, or 0. NOT_YET needs no step: the
 * request is sent again until it meets a ring with the home. */
inline decide(home, number, commits) {
    if
    :: at = home
#ifdef BUG_TAKES_SHARED
    :: at = 0
#endif
#ifdef BUG_CLOSED_IS_NONE
    :: home == 1 -> at = 2
#endif
    fi;
    if
    :: at < 2 && decision[at] == OPEN && barred[at] < number ->
        if
        :: commits -> decision[at] = COMMITTED; winner[at] = number
        :: else -> barred[at] = number
        fi
    :: else
    fi;
    won = (at < 2 -> winner[at] : 0); at = 0
}

inline finish(k, number, applies) {
    if
    :: intent[k] == number -> value[k] = value[k] + (applies); intent[k] = 0; intent_home[k] = 0
    :: else
    fi
}

inline close(home) {
    decision[home] = (decision[home] == COMMITTED -> CLOSED : decision[home])
}

#define MAY_STOP if :: goto over :: skip fi

proctype attempt(byte number) {
    byte home, won;
end:
    atomic { n_sent == number - 1 && !has_given_up ->
        any_ring();
#ifdef BUG_RETRY_CHOOSES
        chosen = HOME_BY_PIN(ring);
#else
        chosen = (number == 1 -> HOME_BY_PIN(ring) : chosen);
#endif
        home = chosen; n_sent++; ring = 0 }
    atomic {
        if
        :: number == 2 -> decide(home, 1, false)
        :: else
        fi;
        if
        :: won -> told_done = true; goto over
        :: else
        fi }
    atomic { !intent[0] -> intent[0] = number; intent_home[0] = home; MAY_STOP }
    atomic { !intent[1] -> intent[1] = number; intent_home[1] = home; MAY_STOP }
    atomic { decide(home, number, true); told_done = told_done || won; MAY_STOP }
    atomic { finish(0, number, won == number); MAY_STOP }
    atomic { finish(1, number, won == number); MAY_STOP }
    if
    :: atomic { won == number -> close(home) }
    :: else
    fi;
over:
    atomic { home = 0; won = 0 }
}

proctype resolver() {
    byte k, number, home, won;
end:
    do
    :: atomic {
        if :: intent[0] -> k = 0 :: intent[1] -> k = 1 fi;
        number = intent[k]; home = intent_home[k];
#ifdef BUG_RESOLVE_BY_PIN
        any_ring(); home = HOME_BY_PIN(ring); ring = 0
#endif
        }
        atomic { decide(home, number, false); home = 0 }
        atomic { finish(k, number, won == number); k = 0; number = 0; won = 0 }
    od
}

proctype asker() {
    byte won;
    atomic { n_sent > 0 -> has_given_up = true;
#ifdef BUG_ID_FORGETS
        chosen = 0;
#endif
        decide(chosen, n_sent, false);
        told_done = told_done || won; told_not_done = !won; won = 0 }
}

#ifdef BUG_NOT_SWEPT
#define IS_SWEPT(home) (decision[home] == COMMITTED && (home) <= HOME_BY_PIN(newest))
#else
#define IS_SWEPT(home) (decision[home] == COMMITTED)
#endif
proctype sweeper() {
    byte home, number;
end:
    do
    :: atomic { if :: IS_SWEPT(0) -> home = 0 :: IS_SWEPT(1) -> home = 1 fi;
        number = winner[home]; finish(0, number, true) }
        atomic { finish(1, number, true) }
        atomic { close(home); home = 0; number = 0 }
    od
}

proctype operator() {
    do
    :: atomic { newest < LAST_RING -> newest++;
#ifdef BUG_DROPPED
        if
        :: newest == 2 -> decision[1] = OPEN; barred[1] = 0; winner[1] = 0
        :: else
        fi
#endif
        }
    :: break
    od
}

init {
    atomic {
        run attempt(1); run attempt(2); run resolver(); run asker(); run sweeper(); run operator()
    }
    timeout ->
    assert(value[0] == value[1] && value[0] <= 1);
    assert(!(told_done && value[0] == 0) && !(told_not_done && value[0] == 1));
    assert(!intent[0] && !intent[1] && decision[0] != COMMITTED && decision[1] != COMMITTED)
}
