/* stamps: two writes meet, and no value returns after it was overwritten.
 *
 * Two puts and some gets, one after the other, of one key with three slots, at quorum. Clocks are wrong at will: a
 * put begins with any stamp. Messages are late, overtake each other, and come twice; a put that was
 * stamped anew may still be stored under its old stamp. The names are those of the code:
 * server/core/request/coordinator_put.c, coordinator_get.c, server/core/replica/recent_writes.h.
 *
 * What holds: gets do not return one value, then another, then the first again; a put is newer
 * than all that was acknowledged or returned before it began, and a get not older.
 *
 * Left out: slots that change hands (owners.pml), purge floors (purge.pml), slots that are silent
 * until a put is stamped anew blindly: then values may return (docs/concepts/guarantees.md).
 *
 * Mistakes:
 *   BUG_EARLY    a put is stamped anew as soon as two slots have answered
 *   BUG_FORGET   a slot does not know what it has had
 *   BUG_HIDDEN   a get takes a slot for a holder that has something newer, and never had this */
#define OPS 5
#define COUNT(m) (((m) & 1) + (((m) >> 1) & 1) + (((m) >> 2) & 1))

byte record[3];  /* per slot: the version that it has; the lowest bit says of which put; 0: none */
short kept[3];   /* bits of the versions that it has had */

#define NONE 0
#define WRITE 1
#define READ 2
#define BACK 3
#define DONE 4
byte phase[OPS];
byte version[OPS]; /* that it writes, or the newest that it has read */
byte stored[OPS];  /* bits of slots: WRITE, BACK: that have it, or had it; READ: that have the newest */
byte others[OPS];  /* WRITE: that never had it, and have a newer one; READ: that have an older one */
byte seen[2];      /* the newest of these */
byte old[2];       /* the stamp before, which may still arrive */
bool is_anew[2];
byte before[OPS];  /* what was acknowledged or returned before it began */
byte acknowledged;
byte last, gone;   /* the value returned last, 1 + the put's number; bits of those before it */

inline raise(at, to) { if :: at < to -> at = to :: else -> skip fi }

inline store(n, v) {
    if
    :: record[n] < v -> record[n] = v; kept[n] = kept[n] | (1 << (v))
    :: else -> skip
    fi
}

#ifdef BUG_FORGET
#define HAD(n, v) (record[n] == v)
#else
#define HAD(n, v) ((kept[n] >> (v)) & 1)
#endif

inline returns(v) {
    printf("a get returns %d\n", v);
    if
    :: (v == 0 -> 0 : 1 + (v & 1)) != last ->
        gone = gone | (1 << last);
        last = (v == 0 -> 0 : 1 + (v & 1));
        assert(!((gone >> last) & 1))
    :: else -> skip
    fi
}

inline end(o) {
    assert(version[o] >= before[o] + (o < 2));
    raise(acknowledged, version[o]);
    phase[o] = DONE; version[o] = 0; stored[o] = 0; others[o] = 0; before[o] = 0
}

/* The lowest version of the put above what it has seen. */
#define ABOVE(o) (seen[o] + 1 + ((seen[o] + 1 + (o)) & 1))
#ifdef BUG_EARLY
#define IS_BEATEN(o) (COUNT(stored[o] | others[o]) >= 2)
#else
#define IS_BEATEN(o) (COUNT(others[o]) >= 2)
#endif

#define PUT_AT(o, n) \
    :: d_step { phase[o] == WRITE && !((stored[o] | others[o]) & (1 << n)) -> \
        store(n, version[o]); \
        if \
        :: HAD(n, version[o]) -> stored[o] = stored[o] | (1 << n) \
        :: else -> others[o] = others[o] | (1 << n); raise(seen[o], record[n]) \
        fi; \
        printf("put %d as %d at slot %d, which has %d\n", o, version[o], n, record[n]) } \
    :: d_step { old[o] > record[n] -> store(n, old[o]); printf("late: %d at slot %d\n", old[o], n) }
#define PUT(o) \
    :: d_step { phase[o] == NONE -> phase[o] = WRITE; version[o] = 2 + o; before[o] = acknowledged } \
    :: d_step { phase[o] == NONE -> phase[o] = WRITE; version[o] = 4 + o; before[o] = acknowledged } \
    PUT_AT(o, 0) PUT_AT(o, 1) PUT_AT(o, 2) \
    :: d_step { phase[o] == WRITE && \
                (COUNT(stored[o]) >= 2 || (is_anew[o] && COUNT(stored[o] | others[o]) >= 2)) -> \
        printf("put %d is acknowledged as %d\n", o, version[o]); end(o) } \
    :: d_step { phase[o] == WRITE && !is_anew[o] && COUNT(stored[o]) < 2 && IS_BEATEN(o) -> \
        old[o] = version[o]; version[o] = ABOVE(o); is_anew[o] = 1; stored[o] = 0; others[o] = 0; \
        printf("put %d is stamped anew: %d\n", o, version[o]) }

#define GET_AT(o, n) \
    :: d_step { phase[o] == READ && !((stored[o] | others[o]) & (1 << n)) && \
                COUNT(stored[o] | others[o]) < 2 -> \
        if \
        :: record[n] > version[o] -> \
            others[o] = stored[o]; stored[o] = 1 << n; version[o] = record[n] \
        :: record[n] == version[o] -> stored[o] = stored[o] | (1 << n) \
        :: else -> others[o] = others[o] | (1 << n) \
        fi } \
    :: d_step { phase[o] == BACK && !(stored[o] & (1 << n)) -> \
        store(n, version[o]); \
        if \
        :: IS_HELD(n, version[o]) -> stored[o] = stored[o] | (1 << n) \
        :: else -> phase[o] = READ; version[o] = 0; stored[o] = 0; others[o] = 0 \
        fi }
#ifdef BUG_HIDDEN
#define IS_HELD(n, v) 1
#else
#define IS_HELD(n, v) HAD(n, v)
#endif
#define GET(o) \
    :: d_step { phase[o] == NONE && (o == 2 || phase[o - 1] == DONE) -> \
        phase[o] = READ; before[o] = acknowledged } \
    GET_AT(o, 0) GET_AT(o, 1) GET_AT(o, 2) \
    :: d_step { phase[o] == READ && others[o] != 0 && COUNT(stored[o] | others[o]) == 2 -> \
        phase[o] = BACK; others[o] = 0; printf("get %d writes %d back\n", o, version[o]) } \
    :: d_step { (phase[o] == READ || phase[o] == BACK) && COUNT(stored[o]) == 2 -> \
        returns(version[o]); end(o) }

active proctype quoit() {
    do
    PUT(0)
    PUT(1)
    GET(2)
    GET(3)
    GET(4)
    od
}
