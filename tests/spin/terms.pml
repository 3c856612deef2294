/* terms: a term of a partition is led once, by one node (server/core/strong). strong.pml takes that
 * for granted: two leaders of a term, or one that leads it again after a restart, would give the
 * same version to two values.
 *
 * Three nodes, each with a slot. Clocks are wrong at will: any node tries any term at any time,
 * also one that it tried before. A node keeps nothing about its tries on disk. A request for a
 * promise may arrive at any later time. So may the reply, again and again, also after a restart.
 * Slot 2 is replaced by slot 3 behind fence 1, on the same node or on a fourth one; the old slot
 * goes on for ever.
 *
 *   slot     It promises only a term above its promise, and replies when that is durable.
 *   node     It leads when its own slot has promised the term in this try, and one other slot has
 *            promised it under the same fence. A restart ends the try.
 *   fill     The new slot takes the highest promise of both others, after they have adopted the
 *            fence. It promises nothing before that.
 *
 * Bounds: TERMS (at most 3). Option: FOURTH (the new slot is on a fourth node).
 *
 * Mistakes:
 *   BUG_EQUAL          a slot promises the term that it has promised already
 *   BUG_SAME_ASKER     it does so only for the node to which it gave that promise
 *   BUG_VOLATILE       a promise is lost in a restart, or in a move
 *   BUG_ANY_MAJORITY   a node leads without its own slot
 *   BUG_OWN_STALE      the own slot's reply to an earlier try is counted
 *   BUG_OWN_UNSYNCED   the own slot's promise is counted before it is durable
 *   BUG_NO_PROMISE     the new slot does not take over promises
 *   BUG_COPY_EARLY     it takes them before the others have adopted the fence
 *   BUG_COPY_ONE       it takes them from one slot */
#ifndef TERMS
#define TERMS 2
#endif
#define SLOTS 4
#ifdef FOURTH
#define NODES 4
#else
#define NODES 3
#endif
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define COUNT(m) (((m) & 1) + (((m) >> 1) & 1) + (((m) >> 2) & 1) + (((m) >> 3) & 1))

byte promise[SLOTS];
bit fence[SLOTS];
byte copied; /* bits of the slots whose promise slot 3 has taken */
#ifdef BUG_SAME_ASKER
byte asker[SLOTS];
#endif
#ifdef BUG_OWN_UNSYNCED
byte synced[SLOTS]; /* the promise on disk */
#endif

/* A try is a node, a term and a fence. There is a process for each. */
#define TRIES (NODES * TERMS * 2)
#define NODE (_pid / (TERMS * 2))
#define TERM (_pid / 2 % TERMS + 1)
#define FENCE (_pid % 2)
#define NODE_OF(s) ((s) < NODES -> (s) : 2)

byte replies[TRIES];  /* bits of the slots whose promise is in the network, for ever */
bool has_own[TRIES];  /* the node's own slot has promised, and the try has not ended */
bool was_led[TERMS + 1];

#ifdef BUG_COPY_ONE
#define IS_READY (copied != 0)
#else
#define IS_READY (copied == 3)
#endif
#define SERVES(s) (fence[s] <= FENCE && (s < 2 || s == 2 + FENCE) && (s < 3 || IS_READY))
#if defined(BUG_EQUAL)
#define GRANTS(s) (TERM >= promise[s])
#elif defined(BUG_SAME_ASKER)
#define GRANTS(s) (TERM > promise[s] || (TERM == promise[s] && asker[s] == NODE))
#else
#define GRANTS(s) (TERM > promise[s])
#endif
#if defined(BUG_ANY_MAJORITY)
#define HAS_OWN true
#elif defined(BUG_OWN_STALE)
#define HAS_OWN (replies[_pid] & (1 << (NODE < 2 -> NODE : 2 + FENCE)))
#else
#define HAS_OWN has_own[_pid]
#endif

inline prepare(s) {
    d_step { SERVES(s) && GRANTS(s) ->
        printf("slot %d promises term %d to node %d under fence %d\n", s, TERM, NODE, FENCE);
        promise[s] = TERM;
        fence[s] = FENCE;
#ifdef BUG_SAME_ASKER
        asker[s] = NODE;
#endif
#ifdef BUG_OWN_UNSYNCED
        synced[s] = (NODE_OF(s) == NODE -> synced[s] : TERM);
#endif
        replies[_pid] = replies[_pid] | (1 << s);
        has_own[_pid] = has_own[_pid] || NODE_OF(s) == NODE }
}

/* A restart that only ends a try needs no step: the try may as well never go on. */
active [TRIES] proctype attempt() {
    do
    :: prepare(0)
    :: prepare(1)
    :: prepare(2)
    :: prepare(3)
    :: d_step { HAS_OWN && COUNT(replies[_pid]) >= 2 ->
        printf("node %d leads term %d, and restarts\n", NODE, TERM);
        assert(!was_led[TERM]);
        was_led[TERM] = true;
#ifdef BUG_OWN_UNSYNCED
        promise[NODE] = (NODE < 2 -> synced[NODE] : promise[NODE]);
#endif
        has_own[_pid] = false }
    od
}

#ifdef BUG_COPY_EARLY
#define MAY_COPY(s) true
#else
#define MAY_COPY(s) (fence[s] == 1)
#endif

inline fill_from(s) {
    if
    :: d_step { fence[s] == 0 -> printf("slot %d adopts fence 1\n", s); fence[s] = 1 }
    :: d_step { MAY_COPY(s) && !((copied >> s) & 1) ->
        printf("slot 3 copies slot %d: promise %d\n", s, promise[s]);
#ifndef BUG_NO_PROMISE
        promise[3] = MAX(promise[3], promise[s]);
#endif
        copied = copied | (1 << s) }
    fi
}

active proctype cluster() {
    do
    :: fill_from(0)
    :: fill_from(1)
#ifdef BUG_VOLATILE
    :: d_step { promise[0] != 0 -> printf("slot 0 loses its promise\n"); promise[0] = 0 }
#endif
    od
}
