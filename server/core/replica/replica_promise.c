/* replica_promise: a slot's Paxos promise to the leaders of its partition (../strong/README.md).
 *
 *   PROMISE(t)      is granted if t is above the promise, and answered when that is durable
 *   GET in term t   is served if t is the promise and that is durable; a higher t is promised
 *                   first, and the leader asks again
 *   PUT in term t   is merged unless t is below the promise; a higher t is promised first, in the
 *                   order of the log
 *
 * The promise is stored in the slot's fact (../upkeep/floor.h), which follows in the log every put
 * that the slot has accepted. So once it is durable, a read sees everything that lower terms will
 * ever write here. An opened purge watermark acts as a promise to no leader.
 *
 * The promise comes with `high`, the latest timestamp that the slot has accepted. A new leader
 * assigns timestamps above those of a majority, so a key's timestamps increase whatever the clocks
 * do. On disk, `high` is a bound that is PROMISE_AHEAD_MS ahead, so that few puts need a fact
 * written before them. No put waits for it: fact and put share a sync.
 */
#include "server/core/replica/replica.h"

#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/floor.h"

#include <assert.h>

/* Time by which the bound on disk leads the stamps. After a restart, stamps may be that far ahead
 * of the clock. That must stay within the guard, or a range delete would not wait for them. */
#define PROMISE_AHEAD_MS (LIMIT_CLOCK_AHEAD_MS - 100u)

static void send_refusal(struct worker *w, struct addr to, enum wire_peer_type type, uint64_t id,
                         const struct wire_replica *replica, struct effects *out)
{
    struct wire_peer reply;

    replica_reply_init(w, &reply, type, id, replica, ERR_TERM);
    reply.term = floor_lowest_term(floor_of(w, replica->partition));
    worker_send(w, to, &reply, NULL, out);
}

bool replica_has_copies_landing(struct worker *w, uint32_t partition)
{
    struct floor *f = floor_of(w, partition);

    if (f && f->has_copies_landing)
        f->has_copies_landing = antientropy_is_merging(w, partition);
    return f && f->has_copies_landing;
}

/* 0, or why the slot serves no leader's message of this term. */
static int check_term(struct worker *w, uint32_t partition, uint64_t term)
{
    struct floor *f = floor_of(w, partition);

    if (!f)
        return ERR_NOT_OWNER;
    if (replica_has_copies_landing(w, partition))
        return ERR_NOT_YET;
    return term < floor_lowest_term(f) ? ERR_TERM : 0;
}

static void refuse(struct worker *w, struct addr from, const struct wire_peer *msg, int err,
                   struct effects *out)
{
    if (err == ERR_TERM)
        send_refusal(w, from, peer_table[msg->type].reply, msg->id, &msg->replica, out);
    else
        replica_refuse(w, from, msg, err, out);
}

/* ---- the fact ------------------------------------------------------------------------------ */

/* Writes the promise as it stands. Returns the entry that waits for that, or NULL: no room. */
static struct pending *write_promise(struct worker *w, struct addr from,
                                     const struct wire_peer *msg, struct effects *out)
{
    struct floor *f = floor_of(w, msg->replica.partition);
    struct pending *p = pending_new(w, PENDING_PROMISE, from, msg);
    struct promise before = f->written;

    if (!p)
        return NULL;
    f->written.term = f->promised.term;
    if (f->promised.high > f->written.high)
        f->written.high = f->promised.high + version_hlc_from_ms(PROMISE_AHEAD_MS);
    p->promise = f->written;
    if (!floor_note_promise(w, msg->replica.partition, pending_cookie(w, p), out)) {
        f->written = before;
        pending_free(w, p);
        return NULL;
    }
    return p;
}

/* Raises the promise, and writes it unless that is under way. False: there is no room for that. */
static bool raise_promise(struct worker *w, struct addr from, const struct wire_peer *msg,
                          struct promise to, struct effects *out)
{
    struct floor *f = floor_of(w, msg->replica.partition);

    f->promised = promise_max(f->promised, to);
    return promise_covers(f->written, f->promised) || write_promise(w, from, msg, out);
}

void replica_promise_stored(struct worker *w, struct pending *p, const struct event *in,
                            struct effects *out)
{
    struct floor *f = floor_of(w, p->replica.partition);
    int err = -in->u.stored.error;
    struct wire_peer reply;

    if (f && f->incarnation == p->replica.incarnation && err)
        f->written = f->kept;
    else if (f && f->incarnation == p->replica.incarnation)
        f->kept = promise_max(f->kept, p->promise);
    if (p->reply_type != PEER_PROMISE_REPLY) {
        pending_free(w, p); /* written for a get or a put, which has its own entry */
        return;
    }
    err = err ? err : replica_check(w, &p->replica, USE_READ);
    if (err || !f) {
        pending_refuse(w, p, err ? err : ERR_NOT_OWNER, out);
        return;
    }
    assert(f->incarnation != p->replica.incarnation || f->kept.term >= p->promise.term); /* T2 */
    replica_reply_init(w, &reply, PEER_PROMISE_REPLY, p->id, &p->replica, 0);
    reply.term = p->promise.term;
    reply.u.promise_reply_high = f->promised.high;
    pending_answer(w, p, &reply, 0, out);
}

/* ---- a leader's messages ------------------------------------------------------------------- */

void replica_promise(struct worker *w, struct addr from, const struct wire_peer *msg,
                     struct effects *out)
{
    struct floor *f = floor_of(w, msg->replica.partition);
    int err = w->uprooted ? ERR_IO : check_term(w, msg->replica.partition, msg->term);

    if (!err && ring_row_waits(w->ring, msg->replica.partition))
        err = ERR_NOT_YET;
    if (!err && msg->term == f->promised.term)
        err = ERR_TERM; /* two nodes may try the same number */
    if (err) {
        refuse(w, from, msg, err, out);
        return;
    }
    /* T1, T2. A malformed message can open the highest floor, at which the lowest term wraps. */
    assert(msg->term > f->promised.term || f->opened.hlc == UINT64_MAX);
    f->promised.term = msg->term;
    if (!write_promise(w, from, msg, out))
        replica_refuse(w, from, msg, ERR_OVERLOADED, out);
}

bool replica_takes_question(struct worker *w, struct addr from, const struct wire_peer *msg,
                            struct effects *out)
{
    int err = check_term(w, msg->replica.partition, msg->term);

    if (!err && floor_of(w, msg->replica.partition)->kept.term < msg->term) {
        raise_promise(w, from, msg, (struct promise){.term = msg->term}, out);
        err = ERR_NOT_YET;
    }
    if (err)
        refuse(w, from, msg, err, out);
    return !err;
}

bool replica_pending_keeps_term(struct worker *w, struct pending *p, struct effects *out)
{
    int err = check_term(w, p->replica.partition, p->promise.term);

    if (err == ERR_TERM) {
        send_refusal(w, p->from, p->reply_type, p->id, &p->replica, out);
        pending_free(w, p);
    } else if (err) {
        pending_refuse(w, p, err, out);
    }
    return !err;
}

bool replica_takes_accept(struct worker *w, struct addr from, const struct wire_peer *msg,
                          struct effects *out)
{
    struct promise needed = promise_of(&msg->u.put.state);
    int err = check_term(w, msg->replica.partition, needed.term);

    if (!err && !raise_promise(w, from, msg, needed, out))
        err = ERR_OVERLOADED;
    if (err)
        refuse(w, from, msg, err, out);
    return !err;
}

bool replica_pending_accept_is_kept(const struct worker *w, const struct pending *p)
{
    const struct floor *f = floor_of(w, p->replica.partition);

    return f && promise_covers(f->kept, promise_of(&p->header));
}
