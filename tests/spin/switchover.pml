/* switchover: a primary and its standby exchange roles. At most one side is writable, and that side
 * has every acknowledged write (client/command/mirror/switchover.c, W1 to W4).
 *
 * Two commands run at a time, RUNS in all. Each is a mirror or a switchover, in either direction.
 * A command may be delayed for any time, which also stands for an order that arrives late, and may
 * be killed between any two steps. A draining source may be resumed at any time: by a switchover
 * that gives up, by its rerun, or by an operator.
 *
 * One order covers all buckets, so a side has one state. A write of an earlier generation never
 * lands; the nodes see to that.
 *
 *   FORCE   side 1 is promoted without side 0, and mirrors may have --overwrite. Both sides may
 *           then be writable, but each acknowledged write is on one of them, or was exported
 *   MOVE    a tenant moves to a third cluster. Its fence is one more write, which a primary must
 *           have. It does not keep the bucket from draining
 *   BACK    the failed assertion shows that a switchover there and back is reached
 *
 * Mistakes:
 *   BUG_NO_COMMIT        the target is promoted while the source only drains
 *   BUG_NOT_QUIET        the drain begins before the source is quiet
 *   BUG_NO_CHECK         a superseded switchover commits
 *   BUG_SOURCE_FIRST     a mirror reads the source's state before the target's
 *   BUG_ANY_COMMIT       the commit does not compare the generation
 *   BUG_ANY_UNDO         giving up does not compare the generation
 *   BUG_ANY_PROMOTE      the promotion does not compare the generation
 *   BUG_ANY_CLAIM        a mirror's start does not compare the generation
 *   BUG_NO_RECOMMIT      a rerun promotes without a commit of its own
 *   BUG_CLAIMS_DRAINING  with FORCE: a draining side is mirrored into without an export
 *   BUG_EXPORTS_LATE     with FORCE: the old source is a standby before its export
 *   BUG_LEAVES_FENCE     with MOVE: a mirror does not carry the tenant's fence
 *   BUG_MOVES_LATE       with MOVE: a tenant's role changes while its bucket is draining
 */
#ifndef RUNS
#define RUNS 3
#endif
#ifndef FORCE
#define FORCE 0
#endif
#ifndef BACK
#define BACK 0
#endif
#ifndef BUG_NO_COMMIT
#define BUG_NO_COMMIT 0
#endif
#ifndef BUG_NOT_QUIET
#define BUG_NOT_QUIET 0
#endif
#ifndef BUG_NO_CHECK
#define BUG_NO_CHECK 0
#endif
#ifndef BUG_SOURCE_FIRST
#define BUG_SOURCE_FIRST 0
#endif
#ifndef BUG_ANY_COMMIT
#define BUG_ANY_COMMIT 0
#endif
#ifndef BUG_ANY_UNDO
#define BUG_ANY_UNDO 0
#endif
#ifndef BUG_ANY_PROMOTE
#define BUG_ANY_PROMOTE 0
#endif
#ifndef BUG_ANY_CLAIM
#define BUG_ANY_CLAIM 0
#endif
#ifndef BUG_NO_RECOMMIT
#define BUG_NO_RECOMMIT 0
#endif
#ifndef BUG_CLAIMS_DRAINING
#define BUG_CLAIMS_DRAINING 0
#endif
#ifndef BUG_EXPORTS_LATE
#define BUG_EXPORTS_LATE 0
#endif
#ifndef MOVE
#define MOVE 0
#endif
#ifndef BUG_LEAVES_FENCE
#define BUG_LEAVES_FENCE 0
#endif
#ifndef BUG_MOVES_LATE
#define BUG_MOVES_LATE 0
#endif

#define WRITES 2
#define FENCE (1 << WRITES)
#define carried(side) (BUG_LEAVES_FENCE -> data[side] & ~FENCE : data[side])
#define to (1 - from)
#define source_holds (generation[from] == at_source)
#define target_holds (generation[to] == at_target)
#define is_complete(side) (state[side] != PRIMARY || data[side] == acknowledged)

mtype = { PRIMARY, STANDBY, DRAINING, DIVERGED,
          IDLE, LOOK, CLAIM, READ, WRITE, DRAIN, FLUSH, SEAL, COMMIT, PROMOTE,
          DEMOTE, EXPORT };

mtype state[2];
byte generation[2], epoch[2];          /* a primary has generation 0, each time */
byte data[2], acknowledged, exported;  /* a bit for each write */
byte pending[2];                       /* a write that was admitted, and is not stored yet */
byte n_writes, n_runs;
bool is_forced, was_switched;

inline set(side, next)
{
    state[side] = next;
    epoch[side] = epoch[side] + (next != PRIMARY);
    generation[side] = (next == PRIMARY -> 0 : epoch[side])
}

inline exit()
{
    step = IDLE; from = 0; at_source = 0; at_target = 0; seen = 0; copy = 0
}

proctype command()
{
    mtype step = IDLE, seen;
    bit from;
    byte at_source, at_target, copy;

end:
    do
    :: atomic { step == IDLE && n_runs < RUNS ->
        n_runs++;
        if :: from = 0 :: from = 1 fi;
        seen = state[to]; at_target = generation[to]; step = LOOK }
    :: d_step { step != IDLE -> exit() }
    :: d_step { step == LOOK && state[from] == PRIMARY &&
                (seen == STANDBY || (BUG_CLAIMS_DRAINING && seen == DRAINING)) -> step = CLAIM }
    :: d_step { step == LOOK && state[from] == STANDBY && seen == STANDBY ->
        at_source = generation[from]; step = (BUG_NO_RECOMMIT -> PROMOTE : COMMIT) }

    /* A mirror, and a switchover until it stops the writes. */
    :: d_step { step == CLAIM && (target_holds || BUG_ANY_CLAIM) ->
        set(to, STANDBY); at_target = generation[to]; step = READ }
    :: d_step { step == CLAIM && BUG_SOURCE_FIRST && state[to] == STANDBY ->
        at_target = generation[to] }
    :: d_step { step == READ && target_holds && !FORCE -> data[to] = 0 } /* it replays a drop */
    :: d_step { step == READ -> copy = carried(from); step = WRITE }
    :: d_step { step == WRITE && target_holds -> data[to] = copy; copy = 0; step = READ }

    :: d_step { step == READ && state[from] == PRIMARY ->
        set(from, DRAINING); at_source = generation[from]; step = DRAIN }
    :: d_step { step == DRAIN && (!pending[from] || BUG_NOT_QUIET) ->
        copy = carried(from); step = FLUSH }
    :: d_step { step == FLUSH && (target_holds || data[to] == copy) -> /* equal: nothing is sent */
        data[to] = copy; copy = 0; step = SEAL }
    :: d_step { step == SEAL && BUG_NO_CHECK -> step = COMMIT }
    :: d_step { step == SEAL && target_holds ->
        set(to, STANDBY); at_target = generation[to];
        step = (BUG_NO_COMMIT -> PROMOTE : COMMIT) }
    :: d_step { step == COMMIT && (source_holds || BUG_ANY_COMMIT) ->
        set(from, STANDBY); at_source = 0; step = PROMOTE }
    :: d_step { step == PROMOTE && (target_holds || BUG_ANY_PROMOTE) ->
        set(to, PRIMARY);
        assert(!(BACK && was_switched && to == 0));
        was_switched = BACK && to == 1;
        exit() }
    :: d_step { step == DRAIN && BUG_ANY_UNDO -> set(from, PRIMARY); exit() }

    /* --overwrite */
    :: d_step { step == LOOK && is_forced && from == 1 && state[from] == PRIMARY &&
                seen != STANDBY -> step = DEMOTE }
    :: d_step { step == DEMOTE && target_holds ->
        set(to, (BUG_EXPORTS_LATE -> STANDBY : DIVERGED));
        at_target = generation[to]; step = EXPORT }
    :: d_step { step == EXPORT && !pending[to] ->
        exported = exported | (data[to] & ~data[from]); step = CLAIM }
    od
}

proctype cluster(bit i)
{
end:
    do
    :: d_step { state[i] == PRIMARY && !pending[i] && n_writes < WRITES ->
        pending[i] = 1 << n_writes; n_writes++ }
    :: d_step { pending[i] ->
        data[i] = data[i] | pending[i]; acknowledged = acknowledged | pending[i]; pending[i] = 0 }
    :: d_step { MOVE && !(acknowledged & FENCE) &&
                (state[i] == PRIMARY || (BUG_MOVES_LATE && state[i] == DRAINING)) ->
        data[i] = data[i] | FENCE; acknowledged = acknowledged | FENCE }
    :: d_step { state[i] == DRAINING -> set(i, PRIMARY) }
    :: d_step { FORCE && i == 1 && state[i] == STANDBY && !is_forced ->
        set(i, PRIMARY); is_forced = true }
    od
}

init
{
    atomic {
        set(0, PRIMARY); set(1, STANDBY);
        run cluster(0); run cluster(1); run command(); run command()
    }
end:
    (data[0] | data[1] | exported) != acknowledged ||
    (!is_forced && ((state[0] == PRIMARY && state[1] == PRIMARY) ||
                    !is_complete(0) || !is_complete(1))) -> assert(false)
}
