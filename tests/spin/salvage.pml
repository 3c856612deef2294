/* salvage: a node returns with the old copy of a replica that was replaced in its absence
 * (server/core/upkeep/salvage.h). One last-writer-wins key, the old copy, and two current slots.
 *
 * Versions: the old copy holds 2, a put or a delete that it alone has acknowledged, or 1, a put
 * that all slots have had. A client deletes the key with version 3, which is acknowledged when
 * both slots have it. Slots pull from each other at any time.
 *
 *   rec   record held (0 = absent)        opened, closed   purge floors, as in purge.pml
 *
 * A round opens a floor slot by slot, and closes it once both hold the same up to it. purge.pml has
 * the finer steps, and shows that they allow any push above the opened floor.
 *
 * The returning node skips what its own closed floor covers, until a restart makes it forget that
 * floor. It asks or offers with the ring that it has, and a message arrives at any later time. A
 * slot answers only under its own ring. The record is dealt with when a slot holds it or something
 * newer, when a slot lacks the key and has closed over this delete, or when it is in the synced
 * file. Only then may tidying or a fill wipe it.
 *
 * With RINGS, one ring fences the key, or drops and reopens it, and no floor rises.
 *
 * Properties:
 *   kept       a wipe destroys no acknowledged write, unless the key was dropped
 *   deleted    no slot stores an old put after a tombstone was purged
 *   ordered    no slot holds the old write under a version above an acknowledged one
 *   fenced     a slot with the later ring takes no offer
 *
 * Mistakes:
 *   BUG_WIPE           the old copy is wiped unread
 *   BUG_RESTART        after a restart it counts as dealt with
 *   BUG_SKIP_OPENED    records below its own opened floor are skipped
 *   BUG_DISCARD        a record that a floor refuses is dropped
 *   BUG_ABSENT         a put that is absent below a closed floor counts as held
 *   BUG_NOSYNC         the file is not synced before the wipe
 *   BUG_NO_FLOOR       a slot takes an offer unchecked
 *   BUG_CLOSED_FLOOR   it checks its closed floor
 *   BUG_RESTAMP        a refused offer gets a new version
 *   BUG_FENCED         with RINGS: records are offered into a fence
 *   BUG_REOPENED       or into the reopened range
 *   BUG_ANY_RING       a slot takes an offer that was made under another ring */
#define RESTAMPED 4
#ifdef RINGS
#define FLOOR_MAX 0
#else
#define FLOOR_MAX 3
#endif
#define PLAIN 0
#define FENCED 1
#define REOPENED 2

byte rec[2], opened[2], closed[2], slot_ring[2];
byte ring, acked;
bool purged;

byte old, own_opened, own_closed, own_ring; /* the returning node */
bool is_delete, is_done, is_written, is_synced, is_wiped, has_restarted;
byte sent, sent_ring; /* the message under way: a version */
bool is_offer;

#define NO_MESSAGE sent = 0; sent_ring = 0; is_offer = false
#define TOMB(v) ((v) == 3 || ((v) == 2 && is_delete))
#define VIEW(s, g) ((rec[s] > (g) || (TOMB(rec[s]) && rec[s] <= closed[s])) -> 0 : rec[s])
#define KEPT(s) (rec[s] >= old || (closed[s] >= old && (TOMB(old) || acked > old || purged)))

#if defined(BUG_NO_FLOOR)
#define FLOOR(s) 0
#elif defined(BUG_CLOSED_FLOOR)
#define FLOOR(s) closed[s]
#else
#define FLOOR(s) opened[s]
#endif
#ifdef BUG_SKIP_OPENED
#define SETTLED own_opened
#else
#define SETTLED own_closed
#endif
#if defined(BUG_FENCED)
#define MAY_OFFER (own_ring != REOPENED)
#elif defined(BUG_REOPENED)
#define MAY_OFFER (own_ring != FENCED)
#else
#define MAY_OFFER (own_ring == PLAIN)
#endif
#ifdef BUG_ANY_RING
#define ANSWERS(s) true
#else
#define ANSWERS(s) (sent_ring == slot_ring[s])
#endif
#ifdef BUG_ABSENT
#define FORGETS(s) (sent <= closed[s])
#else
#define FORGETS(s) (TOMB(sent) && sent <= closed[s])
#endif

inline store(s, v) {
    assert(!(purged && (v) <= 2 && !TOMB(v)));  /* deleted */
    assert(!((v) == RESTAMPED && acked > old)); /* ordered */
    rec[s] = v
}

inline refused() {
#if defined(BUG_DISCARD)
    is_done = true; NO_MESSAGE
#elif defined(BUG_RESTAMP)
    sent = RESTAMPED
#else
    is_written = true; NO_MESSAGE
#endif
}

inline arrive(s) {
    if
    :: !ANSWERS(s) -> NO_MESSAGE
    :: ANSWERS(s) && (rec[s] >= sent || (rec[s] == 0 && FORGETS(s))) -> is_done = true; NO_MESSAGE
    :: else ->
        if
        :: is_offer && sent > FLOOR(s) ->
            assert(slot_ring[s] == PLAIN); /* fenced */
            store(s, sent); is_done = true; NO_MESSAGE
        :: else -> refused()
        fi
    fi
}

/* A slot that freezes takes nothing in until it has closed, so pulls are atomic here. */
#define SLOT(s, other) \
    :: d_step { slot_ring[s] == PLAIN && rec[s] < 3 && opened[s] < 3 -> store(s, 3) } \
    :: d_step { slot_ring[s] == slot_ring[other] && rec[other] > rec[s] && \
                VIEW(other, RESTAMPED) -> store(s, rec[other]) } \
    :: d_step { opened[s] < FLOOR_MAX -> opened[s]++ } \
    :: d_step { closed[s] < closed[other] -> closed[s] = closed[other] } \
    :: d_step { opened[s] <= opened[other] && closed[s] < opened[s] && \
                VIEW(s, opened[s]) == VIEW(other, opened[s]) -> closed[s] = opened[s] } \
    :: d_step { TOMB(rec[s]) && rec[s] <= closed[s] -> rec[s] = 0; purged = true } \
    :: d_step { slot_ring[s] != ring -> slot_ring[s] = ring; \
                rec[s] = (ring == REOPENED -> 0 : rec[s]) } \
    :: d_step { sent -> arrive(s) }

active proctype sys() {
    if
    :: old = 1; own_closed = 1; opened[0] = 1; opened[1] = 1
    :: old = 1
    :: old = 2
    :: old = 2; is_delete = true
    fi;
    own_opened = old;
    if
    :: rec[0] = 1; rec[1] = 1
    :: old == 2 -> skip
    fi;
    do
    SLOT(0, 1)
    SLOT(1, 0)
    :: d_step { rec[0] == 3 && rec[1] == 3 -> acked = 3 }
#ifdef RINGS
    :: ring == PLAIN -> ring = FENCED
    :: ring == PLAIN -> ring = REOPENED
    :: own_ring != ring -> own_ring = ring
#endif
    :: d_step { !is_done && !is_wiped && !sent ->
            sent = old; sent_ring = own_ring; is_offer = MAY_OFFER }
    :: d_step { sent -> NO_MESSAGE } /* lost */
    :: !is_done && (old <= SETTLED || own_ring == REOPENED) -> is_done = true
    :: is_written && !is_synced -> is_synced = true
#ifdef BUG_NOSYNC
    :: !is_done && is_written -> is_done = true
#else
    :: !is_done && is_synced -> is_done = true
#endif
    :: d_step { !has_restarted -> has_restarted = true;
            own_opened = 0; own_closed = 0; is_written = is_synced;
#ifdef BUG_RESTART
            is_done = true
#else
            is_done = false
#endif
        }
#ifdef BUG_WIPE
    :: d_step { !is_wiped ->
#else
    :: d_step { !is_wiped && is_done ->
#endif
        assert(KEPT(0) || KEPT(1) || is_synced || ring == REOPENED); /* kept */
        is_wiped = true }
    od
}
