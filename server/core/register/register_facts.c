/* register_facts: a voter's state on disk: three small facts in its node's store.
 *
 *   register.promise    the highest ballot promised to a proposer; the voter accepts nothing under
 *                       a lower one
 *       1 byte    format, 1
 *       8 bytes   counter of the ballot; most significant byte first, as all numbers here
 *      16 bytes   id of the proposing node
 *       8 bytes   attempt number of that node
 *
 *   register.accepted   the ring accepted last, and its ballot
 *      33 bytes   the ballot, as above; it counts as promised, whatever register.promise says
 *       1 byte    number of ids that follow, 0 to 7
 *      16 bytes   per id: a voter of the ring's predecessor; no ids: the same voters as this ring
 *       rest      the ring: a packed Ring (proto/ring.proto)
 *
 *   ring                the newest ring that this node knows to be decided, and serves: a packed
 *                       Ring (form.h, ring_keeper.c). A ring that is only accepted may never be
 *                       decided, so it is never stored here, and is used for nothing but the
 *                       register's requests and replies.
 *
 * Each fact is created when it is first needed. It is replaced as a whole, and synced before any
 * other node hears of it. A voter that has lost one of the first two must not vote again under its
 * id.
 */
#include "server/core/register/register_facts.h"

#include "proto/base/bytes.h"

#define FORMAT 1u

void register_promise_pack(const struct wire_ballot *promise, uint8_t out[REGISTER_PROMISE_BYTES])
{
    out[0] = FORMAT;
    bytes_put_be(out + 1, promise->counter, 8);
    memcpy(out + 9, promise->node.b, WIRE_ID_BYTES);
    bytes_put_be(out + 25, promise->attempt, 8);
}

/* Unpacks the ballot at the start of either fact. */
static int unpack_ballot(struct slice fact, struct wire_ballot *ret)
{
    struct wire_ballot ballot;

    if (fact.len > 0 && fact.data[0] > FORMAT)
        return -ERR_FORMAT;
    if (fact.len < REGISTER_PROMISE_BYTES || fact.data[0] != FORMAT)
        return -ERR_CORRUPT;
    ballot.counter = bytes_get_be(fact.data + 1, 8);
    memcpy(ballot.node.b, fact.data + 9, WIRE_ID_BYTES);
    ballot.attempt = bytes_get_be(fact.data + 25, 8);
    if (ballot.counter == 0 || ballot.counter > LIMIT_REGISTER_COUNTER ||
        wire_id_is_zero(&ballot.node))
        return -ERR_CORRUPT;
    *ret = ballot;
    return 0;
}

int register_promise_unpack(struct slice fact, struct wire_ballot *ret)
{
    if (fact.len > REGISTER_PROMISE_BYTES && fact.data[0] <= FORMAT)
        return -ERR_CORRUPT;
    return unpack_ballot(fact, ret);
}

int register_accepted_unpack(struct slice fact, struct register_accepted *ret)
{
    struct register_accepted accepted = {0};
    size_t at = REGISTER_PROMISE_BYTES;
    int r = unpack_ballot(fact, &accepted.ballot);

    if (r < 0)
        return r;
    accepted.n_before = fact.len > at ? fact.data[at] : LIMIT_VOTERS_MAX + 1;
    at++;
    if (accepted.n_before > LIMIT_VOTERS_MAX || fact.len <= at + accepted.n_before * WIRE_ID_BYTES)
        return -ERR_CORRUPT;
    for (size_t i = 0; i < accepted.n_before; i++, at += WIRE_ID_BYTES)
        memcpy(accepted.before[i].b, fact.data + at, WIRE_ID_BYTES);
    accepted.ring = slice_of(fact.data + at, fact.len - at);
    *ret = accepted;
    return 0;
}

struct blob *register_accepted_pack(const struct register_accepted *accepted)
{
    size_t n_ids = accepted->n_before * WIRE_ID_BYTES;
    size_t head = REGISTER_PROMISE_BYTES + 1 + n_ids;
    struct blob *out = blob_new(head + accepted->ring.len);

    if (!out)
        return NULL;
    register_promise_pack(&accepted->ballot, out->data);
    out->data[REGISTER_PROMISE_BYTES] = (uint8_t)accepted->n_before;
    for (size_t i = 0; i < accepted->n_before; i++)
        memcpy(out->data + REGISTER_PROMISE_BYTES + 1 + i * WIRE_ID_BYTES, accepted->before[i].b,
               WIRE_ID_BYTES);
    memcpy(out->data + head, accepted->ring.data, accepted->ring.len);
    return out;
}
