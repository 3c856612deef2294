/* bands: free rows move between bands, and a node forgets no promise that it has given
 * (server/core/ring/floor_facts.h, server/core/upkeep/floor.c). The opened floor is inherited in
 * the same way.
 *
 * One node, two bands, and one key in each. Rows 0 and 1 stay in bands A and B. Rows 2 and 3 get
 * the keys by splits, return them by merges, and change their bands:
 *
 *   ring           0     1     2     3     4     5     6
 *   key of A       2     0     0     0     3     0     2      the row that holds it
 *   key of B       3     3     1     2     2     1     3
 *   fact of row 2  F2    F2    F2    B1    B1    B1    A1     F2 belongs to A, and F3 to B
 *   fact of row 3  F3    F3    F3    F3    A1    A1    B2
 *
 * Each band has a worker, or with ONE_WORKER both have the same. A worker takes a ring that is on
 * the node's disk at any time, and may skip some. Its writes land in order, but at any time. A slot
 * answers a term that it believes to be durable at once, and else when its fact has landed. A new
 * slot writes no fact before it serves, as on a full disk. The node may crash at any time.
 *
 * What holds: a slot that serves a key has every term that the node has answered for that key.
 *
 * Mistakes:
 *   BUG_ONE_FACT     a row takes its fact along to the new band
 *   BUG_NO_FIRST     a start does not read the fact that a row has left in its first band
 *   BUG_NO_NUMBERED  nor the numbered facts that no row has
 *   BUG_FORGET       a worker forgets what it knew of a row that leaves its band
 *   BUG_KEPT         what was durable in the old band counts as durable in the new one */
#define A 0
#define B 1
#define A1 4
#define B1 5
#define B2 6
#define LAST 6
#define TERMS 2

#define HOLDER(r, b) (b == A -> (r == 0 || r == 6 -> 2 : (r == 4 -> 3 : 0)) : \
                                (r == 2 || r == 5 -> 1 : (r == 3 || r == 4 -> 2 : 3)))
#define OWN_FACT(r, p) (p == 2 && r >= 3 -> (r == 6 -> A1 : B1) : \
                        (p == 3 && r >= 4 -> (r == 6 -> B2 : A1) : p))
#define BAND_OF(f) (f == 0 || f == 2 || f == A1 -> A : B)
#define BAND(r, p) BAND_OF(OWN_FACT(r, p))
#ifdef BUG_ONE_FACT
#define FACT(r, p) p
#else
#define FACT(r, p) OWN_FACT(r, p)
#endif
#ifdef ONE_WORKER
#define WORKER(b) 0
#else
#define WORKER(b) b
#endif
#define RAISE(x, y) x = (y > x -> y : x)

byte saved;       /* the ring on the node's disk */
byte disk[7];     /* by fact */
byte answered[2]; /* by band: the highest term for its key */
byte ring[2];     /* by worker */
byte kept[8];     /* by worker and row: the promise that it believes to be durable */
byte left[2];     /* by band: what rows have left behind */
/* By worker: the fact on its way to disk. Term 0: none. `has_ended`: so has its slot. */
byte w_term[2], w_fact[2], w_band[2];
bool has_ended[2];
hidden byte i, k, legacy;

/* Each slot of the worker starts from the legacy of its band. */
inline inherit(w) {
    for (k : A .. B) {
        if
        :: WORKER(k) == w ->
            legacy = left[k];
            for (i : 0 .. 3) {
                RAISE(legacy, (BAND(ring[w], i) == k -> kept[4 * w + i] : 0))
            }
            kept[4 * w + HOLDER(ring[w], k)] = legacy;
            assert(legacy >= answered[k])
        :: else
        fi
    }
}

inline take_ring(w) {
    d_step { ring[w] < saved ->
        for (i : 2 .. 3) {
            if
            :: OWN_FACT(ring[w], i) != OWN_FACT(saved, i) ->
#ifndef BUG_FORGET
                k = BAND(ring[w], i);
                if
                :: WORKER(k) == w -> RAISE(left[k], kept[4 * w + i])
                :: else
                fi;
#endif
#ifndef BUG_KEPT
                kept[4 * w + i] = 0;
#endif
                skip
            :: else
            fi
        }
        ring[w] = saved;
        has_ended[w] = w_term[w] > 0;
        inherit(w);
        skip
    }
}

inline ask(b, t) {
    d_step { w_term[WORKER(b)] == 0 && t > answered[b] ->
        i = HOLDER(ring[WORKER(b)], b);
        if
        :: kept[4 * WORKER(b) + i] >= t -> answered[b] = t
        :: else ->
            w_term[WORKER(b)] = t;
            w_fact[WORKER(b)] = FACT(ring[WORKER(b)], i);
            w_band[WORKER(b)] = b
        fi
    }
}

inline land(w) {
    d_step { w_term[w] > 0 ->
        disk[w_fact[w]] = w_term[w];
        if
        :: !has_ended[w] -> kept[4 * w + HOLDER(ring[w], w_band[w])] = w_term[w]
        :: else
        fi;
        w_term[w] = 0; w_fact[w] = 0; w_band[w] = 0; has_ended[w] = false
    }
}

inline restart() {
    d_step {
        for (i : 0 .. 7) { kept[i] = 0 }
        for (k : 0 .. 1) {
            ring[k] = saved; left[k] = 0;
            w_term[k] = 0; w_fact[k] = 0; w_band[k] = 0; has_ended[k] = false
        }
        for (i : 0 .. 3) { kept[4 * WORKER(BAND(saved, i)) + i] = disk[FACT(saved, i)] }
#if !defined(BUG_NO_FIRST) && !defined(BUG_ONE_FACT)
        for (i : 2 .. 3) { RAISE(left[BAND_OF(i)], (FACT(saved, i) != i -> disk[i] : 0)) }
#endif
#ifndef BUG_NO_NUMBERED
        for (i : A1 .. B2) { RAISE(left[BAND_OF(i)], disk[i]) }
#endif
        inherit(0);
        inherit(1);
        skip
    }
}

active proctype node() {
    do
    :: d_step { saved < LAST -> saved++ }
    :: take_ring(0)
    :: land(0)
#ifndef ONE_WORKER
    :: take_ring(1)
    :: land(1)
#endif
    :: ask(A, 1)
    :: ask(A, TERMS)
    :: ask(B, 1)
    :: ask(B, TERMS)
    :: restart()
    od
}
