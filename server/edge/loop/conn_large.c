/* conn_large: frames that are received into a buffer of their own.
 *
 * Room is reserved for a frame's announced length, so that a frame once begun can finish. A
 * connection whose room is full, or has a queue, joins the end of that queue. While the queue is
 * not empty, frames in the room that would miss their time limit at their present pace are ended at
 * once. Links need no room: another node has already admitted their data.
 *
 * A waiting frame is refused (on_crowded) just before its client would give up; the rest of the
 * frame is then read and discarded. It is not refused earlier, because resending costs the network
 * more than waiting.
 */
#include "proto/err.h"
#include "proto/frame.h"
#include "server/edge/loop/conn_impl.h"
#include <assert.h>

bool conn_is_waited_for(const struct conn *c)
{
    return c->large && !c->handler->trusted &&
           !list_empty(&frame_room_of(c->loop->rooms, c->large->len)->waiting);
}

/* What has arrived of the body of an incomplete frame. */
static struct slice head_of(struct slice rest)
{
    return slice_of(rest.data + LIMIT_FRAME_HEADER_BYTES, rest.len - LIMIT_FRAME_HEADER_BYTES);
}

/* Allocates `len` bytes for the incomplete frame at the front of `rest` and copies its start. */
static void large_take(struct conn *c, struct slice rest, size_t len)
{
    c->large = blob_new(len);
    if (!c->large) {
        c->handler->on_broken(c, ERR_NO_MEMORY, 0, len);
        conn_finish(c);
        return;
    }
    if (!c->handler->trusted)
        frame_room_of(c->loop->rooms, len)->bytes += len;
    c->large_len = rest.len - LIMIT_FRAME_HEADER_BYTES;
    memcpy(c->large->data, rest.data + LIMIT_FRAME_HEADER_BYTES, c->large_len);
}

/* Returns false if there is no room for its frame. */
static bool large_take_waiting(struct conn *c)
{
    struct slice body, rest = buf_slice(&c->in);
    size_t used, want, len;
    int rc = frame_next(rest, &body, &used, &want);

    assert(rc == 0 && want > CONN_LARGE_BYTES);
    len = want - LIMIT_FRAME_HEADER_BYTES;
    if (!frame_room_fits(frame_room_of(c->loop->rooms, len), len))
        return false;
    c->frame_ms = loop_now_ms(c->loop); /* the wait was not the sender's fault */
    large_take(c, rest, len);
    conn_in_drop(c);
    return true;
}

/* Hands free room to the head of the queue at once, so that no newcomer can take it first. */
static void room_pass_on(struct frame_room *room)
{
    while (!list_empty(&room->waiting)) {
        struct conn *first = list_entry(room->waiting.next, struct conn, room);

        /* Under HOLD_OUT a connection would occupy room without being read: it queues again
         * later. */
        if (first->state == CONN_OPEN && !(first->holds & HOLD_OUT) && !large_take_waiting(first))
            return;
        list_remove(&first->room);
        conn_release(first, HOLD_LARGE);
    }
}

void conn_large_drop(struct conn *c)
{
    if (c->large) {
        if (!c->handler->trusted)
            frame_room_of(c->loop->rooms, c->large->len)->bytes -= c->large->len;
        blob_unref(c->large);
        c->large = NULL;
        c->large_len = 0;
    }
    for (size_t i = 0; i < FRAME_ROOMS; i++)
        room_pass_on(&c->loop->rooms[i]);
}

/* The incomplete frame at the front of `rest` will have `want` bytes in all. Returns true if its
 * bytes have moved into a buffer of its own, or are refused. */
bool conn_large_begin(struct conn *c, struct slice rest, size_t want)
{
    size_t len = want - LIMIT_FRAME_HEADER_BYTES;

    if (want <= CONN_LARGE_BYTES)
        return false;
    if (c->handler->on_large && !c->handler->on_large(c, head_of(rest))) {
        c->skip = want - rest.len;
        c->frame_ms = 0;
        return true;
    }
    struct frame_room *room = frame_room_of(c->loop->rooms, len);
    if (!c->handler->trusted && (!list_empty(&room->waiting) || !frame_room_fits(room, len))) {
        conn_hold(c, HOLD_LARGE);
        c->room_ms = loop_now_ms(c->loop);
        list_append(&room->waiting, &c->room);
        return false;
    }
    large_take(c, rest, len);
    return true;
}

void conn_large_received(struct conn *c, size_t n)
{
    c->large_len += n;
    if (c->large_len < c->large->len)
        return;
    enum conn_verdict verdict = c->handler->on_frame(c, blob_slice(c->large));
    conn_large_drop(c);
    c->frame_ms = 0;
    if (verdict >= CONN_MOVE) /* no handler does that; its frame's bytes are not ours to move */
        conn_close(c, -ERR_INTERNAL);
    conn_turn_check(c);
}

void conn_large_crowded(struct conn *c, uint64_t now_ms)
{
    struct slice body, rest = buf_slice(&c->in);
    size_t used, want;

    frame_next(rest, &body, &used, &want);
    if (!c->handler->on_crowded || !c->handler->on_crowded(c, head_of(rest), now_ms - c->room_ms))
        return;
    c->skip = want - rest.len;
    c->frame_ms = 0;
    conn_in_drop(c);
    list_remove(&c->room);
    conn_release(c, HOLD_LARGE);
    room_pass_on(frame_room_of(c->loop->rooms, want - LIMIT_FRAME_HEADER_BYTES));
}
