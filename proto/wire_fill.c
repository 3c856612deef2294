/* wire_fill: messages about slots that are being filled. Peers are not trusted: see wire_peer.c. */
#include "proto/wire_pb.h"

#include <stdlib.h>

void pb_write_fill(const struct wire_peer *msg, Quoit__Peer__Fill *ret)
{
    quoit__peer__fill__init(ret);
    ret->step = (Quoit__Peer__FillStep)msg->u.fill.step;
    ret->incarnation = msg->u.fill.incarnation;
}

int pb_read_fill(const Quoit__Peer__Fill *pb, struct wire_peer *ret)
{
    if ((unsigned int)pb->step < FILL_FLOORS || (unsigned int)pb->step > FILL_SEAL ||
        pb->incarnation == 0)
        return -ERR_BAD_REQUEST;
    ret->u.fill.step = (enum wire_fill_step)pb->step;
    ret->u.fill.incarnation = pb->incarnation;
    return 0;
}

void pb_write_fill_reply(const struct wire_peer *msg, Quoit__Peer__FillReply *ret)
{
    quoit__peer__fill_reply__init(ret);
    ret->opened = msg->u.fill_reply.opened.hlc;
    ret->opened_expiry_ms = msg->u.fill_reply.opened.expiry_ms;
    ret->closed = msg->u.fill_reply.closed.hlc;
    ret->closed_expiry_ms = msg->u.fill_reply.closed.expiry_ms;
    ret->sealed = msg->u.fill_reply.sealed;
}

int pb_read_fill_reply(const Quoit__Peer__FillReply *pb, struct wire_peer *ret)
{
    ret->u.fill_reply.sealed = pb->sealed;
    if (pb_read_floor(pb->opened, pb->opened_expiry_ms, &ret->u.fill_reply.opened) < 0)
        return -ERR_BAD_REQUEST;
    return pb_read_floor(pb->closed, pb->closed_expiry_ms, &ret->u.fill_reply.closed);
}

int pb_write_report(const struct wire_peer *msg, Quoit__Peer__Report *ret, void **ret_block)
{
    size_t n = msg->u.report.n_fillings;
    Quoit__Peer__Filling *list = calloc(n + 1, sizeof(*list) + sizeof(Quoit__Peer__Filling *));

    if (!list)
        return -ERR_NO_MEMORY;
    Quoit__Peer__Filling **pointers = (Quoit__Peer__Filling **)(list + n);
    for (size_t i = 0; i < n; i++) {
        const struct wire_filling *from = &msg->u.report.fillings[i];
        quoit__peer__filling__init(&list[i]);
        list[i].incarnation = from->incarnation;
        list[i].phase = (Quoit__Peer__FillPhase)from->phase;
        pointers[i] = &list[i];
    }
    quoit__peer__report__init(ret);
    ret->n_fillings = n;
    ret->fillings = pointers;
    *ret_block = list;
    return 0;
}

int pb_read_report(const Quoit__Peer__Report *pb, struct arena *arena, struct wire_peer *ret)
{
    size_t n = pb->n_fillings;

    if (n > LIMIT_FILLINGS_MAX)
        return -ERR_BAD_REQUEST;
    struct wire_filling *list = n ? arena_alloc(arena, n * sizeof(*list)) : NULL;
    if (n && !list)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++) {
        const Quoit__Peer__Filling *from = pb->fillings[i];
        list[i] = (struct wire_filling){.incarnation = from->incarnation,
                                        .phase = (enum wire_fill_phase)from->phase};
        if (from->incarnation == 0 || (unsigned int)from->phase < FILL_COPYING ||
            (unsigned int)from->phase > FILL_STUCK)
            return -ERR_BAD_REQUEST;
    }
    ret->u.report.fillings = list;
    ret->u.report.n_fillings = n;
    return 0;
}
