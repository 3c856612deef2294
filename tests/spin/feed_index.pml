/* feed_index.pml: one entry of a global index (server/core/index), "the record has the value x".
 *
 * The record flips between x and another value. Two feeders, as during a change of the driver, put
 * the entry when they find x. Two readers delete it when they find another value. Record and entry
 * are registers with the promises of docs/concepts/guarantees.md: a put is newer than what a
 * majority held when it began, and may land at any later time. A version is a time and an actor.
 *
 * Checked: if the record has x and no feeder has work left, the entry is there.
 *
 * Planted mistakes, one at a time, as -DNAME:
 *   BUG_PLAIN_DELETE   the delete gets a new version
 *   BUG_RECORD_FIRST   the record is read before the entry
 *   BUG_MINORITY       the entry's version is taken from a write that no majority holds yet
 *   BUG_WHOLE_TIME     the delete covers all actors of the entry's time, as a range delete does
 */
#define TIMES 3
#define VERSION(time, actor) ((time) * 8 + (actor) * 2) /* odd numbers lie directly above */

bit is_x, work, live;
byte version, busy, flying[2];

active proctype writer()
{
    byte n;
    do :: d_step { n < 4 -> is_x = !is_x; work = 1; n++ } od
}

active [2] proctype feeder()
{
    byte time, id = _pid - 1;
    do
    :: atomic { if :: work -> work = 0 :: true fi; busy++ }
       if
       :: is_x ->
          atomic {
              select(time : 1 .. TIMES);
              VERSION(time, id) > version; /* else it is stamped anew */
              flying[id] = VERSION(time, id); time = 0
          }
          d_step {
              if :: flying[id] > version -> version = flying[id]; live = 1 :: else fi;
              flying[id] = 0; busy--
          }
       :: else -> busy--
       fi
    od
}

active [2] proctype reader()
{
    byte v;
    bit stale;
    do
    ::
#ifdef BUG_RECORD_FIRST
       stale = !is_x;
#endif
       if
       :: d_step { live -> v = version }
#ifdef BUG_MINORITY
       :: d_step { flying[0] > version -> v = flying[0] }
#endif
       fi;
#ifndef BUG_RECORD_FIRST
       stale = !is_x;
#endif
       d_step {
#if defined(BUG_PLAIN_DELETE)
           v = version | 1;
#elif defined(BUG_WHOLE_TIME)
           v = v | 7;
#else
           v = v | 1;
#endif
           if :: stale && v > version -> version = v; live = 0 :: else fi;
           v = 0; stale = 0
       }
    od
}

active proctype check()
{
    is_x && !work && busy == 0 && !live -> assert(false)
}
