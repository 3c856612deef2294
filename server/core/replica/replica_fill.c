/* replica_fill: a slot's replies to a node that fills a slot from it (fill.h).
 *
 *   FLOORS   reply with our purge floors
 *   SEAL     stop serving at once, write that fact, and reply with the floors when it is durable
 *
 * The fact stands in the log behind every put that the slot has taken, and no put is taken after
 * it. So once it is durable, a read of the slot sees all that it has ever acknowledged, and the
 * seal survives a crash. A repeated SEAL for the same incarnation gets the same reply.
 */
#include "server/core/replica/replica.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"

static void answer(struct worker *w, struct pending *p, struct effects *out)
{
    const struct floor *f = floor_of(w, p->replica.partition);
    struct wire_peer reply;

    assert(f);
    replica_reply_init(w, &reply, PEER_FILL_REPLY, p->id, &p->replica, 0);
    reply.u.fill_reply.opened = f->opened;
    reply.u.fill_reply.closed = purge_floor_max(f->closed, f->writing);
    reply.u.fill_reply.settled = f->settled;
    reply.u.fill_reply.kept = f->feed;
    reply.u.fill_reply.sealed = fill_is_sealed(w, p->replica.partition);
    pending_answer(w, p, &reply, 0, out);
}

static uint32_t count_sealed(const struct worker *w)
{
    uint32_t n = 0;

    for (uint32_t p = 0; p < w->floors->n; p++)
        n += fill_is_sealed(w, p);
    return n;
}

/* 0, or why the slot is not sealed, and goes on serving. */
static int check_seal(const struct worker *w, const struct wire_peer *msg)
{
    const struct ring_move *move = ring_move(w->ring, msg->replica.partition);

    if (!move || move->slot != msg->replica.slot || move->incarnation != msg->u.fill.incarnation)
        return ERR_NOT_YET; /* one of us has an older ring */
    if (fill_is_sealed(w, msg->replica.partition))
        return 0;
    if (heal_is_damaged(w, msg->replica.partition))
        return ERR_CORRUPT; /* the fill would wait for that record with the slot sealed */
    return count_sealed(w) < FILL_SEALED_MAX ? 0 : ERR_NOT_YET;
}

void replica_fill(struct worker *w, struct addr from, const struct wire_peer *msg,
                  struct effects *out)
{
    uint32_t partition = msg->replica.partition;
    bool seals = msg->u.fill.step == FILL_SEAL;
    struct floor *f = floor_of(w, partition);
    int err = !f ? ERR_NOT_OWNER : seals ? check_seal(w, msg) : 0;
    struct pending *p = err ? NULL : pending_new(w, PENDING_FILL, from, msg);

    if (!p) {
        replica_refuse(w, from, msg, err ? err : ERR_OVERLOADED, out);
        return;
    }
    if (!seals) {
        answer(w, p, out);
        return;
    }
    f->sealed_for = msg->u.fill.incarnation;
    antientropy_freeze(w, partition); /* take in no repairs either */
    if (!floor_note(w, partition, pending_cookie(w, p), out))
        pending_refuse(w, p, ERR_NO_MEMORY, out);
}

void replica_fill_stored(struct worker *w, struct pending *p, const struct event *in,
                         struct effects *out)
{
    int err = in->u.stored.error ? -in->u.stored.error : replica_check(w, &p->replica, USE_FILL);

    if (err)
        pending_refuse(w, p, err, out);
    else
        answer(w, p, out);
}
