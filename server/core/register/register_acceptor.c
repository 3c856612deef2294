/* register_acceptor: the voter's half: its promise, its accepted ring, and its replies.
 *
 *   request     ballot b is                 action
 *   PREPARE b   lower than the promise      refuse, and report the promise
 *               equal to the promise        report the accepted ring
 *               higher                      write the promise, then report the accepted ring
 *   ACCEPT b    lower than the promise      refuse
 *               already accepted            confirm again
 *               anything else               write ring and ballot, then confirm
 *
 * The ballot of the accepted ring also counts as promised. Each request therefore writes one fact,
 * and an accepted ring is never on disk without its promise.
 *
 * One fact is written at a time. Requests that arrive meanwhile wait; only the newest of each node
 * is kept, because a node makes one attempt at a time. A reply reports only what is on disk. A
 * failed write gets no reply. Its fact may still be there after a restart, which is the same as a
 * lost reply.
 *
 * A node replies even if it is not a voter, or no longer one. The proposer decides whose replies
 * count, from the ring that it reads; a new voter cannot yet know that it is one.
 */
#include "server/core/register/register_facts.h"
#include "server/core/register/register_impl.h"

#include <assert.h>

/* The effective promise: the higher of the promised and the accepted ballot. */
static const struct wire_ballot *bound(const struct register_acceptor *a)
{
    return ballot_compare(&a->accepted, &a->promise) > 0 ? &a->accepted : &a->promise;
}

/* ---- answers ------------------------------------------------------------------------------- */

static void refuse(struct ring_register *r, const struct register_request *q)
{
    struct wire_register reg = {.ballot = q->ballot, .promised = *bound(&r->acceptor)};

    register_say(r, &q->from, peer_table[q->type].reply, reg, NULL);
}

static void answer(struct ring_register *r, const struct register_request *q)
{
    const struct register_acceptor *a = &r->acceptor;
    struct wire_register reg = {.ballot = q->ballot};
    bool known = ballot_compare(&q->known, &a->accepted) == 0;

    if (q->type == PEER_REGISTER_PREPARE)
        reg.accepted = a->accepted;
    register_say(r, &q->from, peer_table[q->type].reply, reg,
                 q->type == PEER_REGISTER_PREPARE && !known ? a->value : NULL);
}

/* ---- writing ------------------------------------------------------------------------------- */

static struct blob *pack(const struct register_request *q)
{
    struct register_accepted accepted = {.ballot = q->ballot};
    struct blob *fact;

    if (q->type == PEER_REGISTER_PREPARE) {
        fact = blob_new(REGISTER_PROMISE_BYTES);
        if (fact)
            register_promise_pack(&q->ballot, fact->data);
        return fact;
    }
    accepted.ring = blob_slice(q->value->bytes);
    accepted.n_before = q->value->before.n;
    memcpy(accepted.before, q->value->before.ids, accepted.n_before * WIRE_ID_BYTES);
    return register_accepted_pack(&accepted);
}

/* Takes ownership of q->value. */
static void write_fact(struct ring_register *r, struct register_request *q)
{
    struct register_acceptor *a = &r->acceptor;
    struct blob *fact = pack(q);
    struct register_effect *e;

    if (!fact) {
        value_unref(q->value);
        return;
    }
    assert(r->n_blobs < REGISTER_EFFECTS_MAX);
    r->blobs[r->n_blobs++] = fact;
    a->is_writing = true;
    a->writing = *q;
    e = register_emit(r, REGISTER_STORE);
    e->cookie = ++a->cookie;
    e->name = q->type == PEER_REGISTER_PREPARE ? REGISTER_FACT_PROMISE : REGISTER_FACT_ACCEPTED;
    e->value = blob_slice(fact);
}

/* Call only while no fact is being written. Takes ownership of q->value. */
static void consider(struct ring_register *r, struct register_request *q)
{
    const struct register_acceptor *a = &r->acceptor;
    int order = ballot_compare(&q->ballot, bound(a));
    bool again = ballot_compare(&q->ballot, &a->accepted) == 0;

    if (order < 0)
        refuse(r, q);
    else if (q->type == PEER_REGISTER_PREPARE ? order == 0 : again)
        answer(r, q);
    else {
        write_fact(r, q);
        return;
    }
    value_unref(q->value);
}

/* ---- waiting ------------------------------------------------------------------------------- */

/* Under the same ballot, an ACCEPT is newer than a PREPARE. */
static bool is_newer(const struct register_request *q, const struct register_request *than)
{
    int order = ballot_compare(&q->ballot, &than->ballot);

    return order > 0 || (order == 0 && than->type == PEER_REGISTER_PREPARE);
}

static void put_by(struct ring_register *r, struct register_request *q)
{
    struct register_acceptor *a = &r->acceptor;
    uint32_t i = 0;

    while (i < a->n_waiting && !wire_id_equal(&a->waiting[i].from, &q->from))
        i++;
    if (i == REGISTER_WAITING_MAX || (i < a->n_waiting && !is_newer(q, &a->waiting[i]))) {
        r->stats.n_dropped++;
        value_unref(q->value);
        return;
    }
    if (i == a->n_waiting)
        a->n_waiting++;
    else
        value_unref(a->waiting[i].value);
    a->waiting[i] = *q;
}

static void go_on(struct ring_register *r)
{
    struct register_acceptor *a = &r->acceptor;

    while (!a->is_writing && a->n_waiting > 0) {
        struct register_request q = a->waiting[0];

        a->n_waiting--;
        memmove(&a->waiting[0], &a->waiting[1], a->n_waiting * sizeof(a->waiting[0]));
        consider(r, &q);
    }
}

void acceptor_recv(struct ring_register *r, struct register_request request)
{
    if (r->acceptor.is_writing)
        put_by(r, &request);
    else
        consider(r, &request);
}

void acceptor_stored(struct ring_register *r, uint64_t cookie, int error)
{
    struct register_acceptor *a = &r->acceptor;
    struct register_request q = a->writing;

    if (!a->is_writing || cookie != a->cookie)
        return;
    a->is_writing = false;
    if (error == 0) {
        if (q.type == PEER_REGISTER_PREPARE) {
            a->promise = q.ballot;
        } else {
            value_unref(a->value);
            a->accepted = q.ballot;
            a->value = value_ref(q.value);
        }
        answer(r, &q);
    }
    value_unref(q.value);
    go_on(r);
}

/* ---- life ---------------------------------------------------------------------------------- */

int acceptor_init(struct ring_register *r, struct slice promise, struct slice accepted)
{
    struct register_acceptor *a = &r->acceptor;
    struct register_accepted fact;
    int rc = promise.len ? register_promise_unpack(promise, &a->promise) : 0;

    if (rc == 0 && accepted.len) {
        rc = register_accepted_unpack(accepted, &fact);
        if (rc == 0)
            rc = value_new(fact.ring, fact.before, fact.n_before, &r->cluster, &a->value);
        if (rc == -ERR_BAD_REQUEST)
            rc = -ERR_CORRUPT;
        if (rc == 0)
            a->accepted = fact.ballot;
    }
    if (rc < 0)
        return rc;
    register_hear(r, &a->promise);
    register_hear(r, &a->accepted);
    return 0;
}

void acceptor_deinit(struct ring_register *r)
{
    struct register_acceptor *a = &r->acceptor;

    if (a->is_writing)
        value_unref(a->writing.value);
    for (uint32_t i = 0; i < a->n_waiting; i++)
        value_unref(a->waiting[i].value);
    value_unref(a->value);
}
