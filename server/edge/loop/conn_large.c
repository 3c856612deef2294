/* conn_large: receives large frames, each into its own buffer.
 *
 * Memory is reserved for a frame's announced length (frame_budget.c), so that a frame that has
 * started can finish. If its budget is full or has a queue, the connection joins the end of that
 * queue. While the queue is not empty, frames in that budget that would miss their time limit at
 * their current speed are aborted at once. Links between nodes need no reservation, because another
 * node has already admitted their data.
 *
 * A waiting frame is refused (on_crowded) just before its client would give up; the rest of it is
 * then read and discarded. It is not refused earlier, because resending costs the network more than
 * waiting.
 *
 * A frame whose end is found by the handler announces only a minimum length. It reserves the
 * largest size of its budget, and moves to a budget for larger frames if that is too small. It
 * keeps the smaller buffer while it waits. Nobody waits in the other direction, so there is no
 * deadlock.
 */
#include "proto/base/err.h"
#include "proto/base/limits.h"
#include "proto/base/number.h"
#include "server/edge/loop/conn_impl.h"

bool conn_is_waited_for(const struct conn *c)
{
    return c->large && !c->handler->trusted &&
           !list_empty(&frame_budget_of(c->loop->rooms, c->large->len)->waiting);
}

/* What has arrived of the body of an incomplete frame. */
static struct slice head_of(const struct conn *c, struct slice rest)
{
    return slice_from(rest, c->handler->find_end ? 0 : LIMIT_FRAME_HEADER_BYTES);
}

/* What has arrived of a frame that waits for room. */
static struct slice waiting_bytes(const struct conn *c)
{
    return c->large ? slice_of(c->large->data, c->large_len) : buf_slice(&c->in);
}

/* Size of the buffer that the incomplete frame needs now. */
static size_t needed_bytes(const struct conn *c)
{
    if (c->handler->find_end)
        return frame_budget_of(c->loop->rooms, c->want + 1)->frame_bytes_max;
    return c->want - LIMIT_FRAME_HEADER_BYTES;
}

static void large_free(struct conn *c)
{
    if (c->large && !c->handler->trusted)
        frame_budget_of(c->loop->rooms, c->large->len)->bytes -= c->large->len;
    blob_unref(c->large);
    c->large = NULL;
    c->large_len = 0;
}

/* Allocates `len` bytes for the incomplete frame at the front of `rest` and copies its start. */
static void large_take(struct conn *c, struct slice rest, size_t len)
{
    struct blob *large = blob_new(len);
    struct slice head = head_of(c, rest);

    if (!large) {
        c->handler->on_broken(c, ERR_NO_MEMORY, 0, len);
        conn_finish(c);
        return;
    }
    if (!c->handler->trusted)
        frame_budget_of(c->loop->rooms, len)->bytes += len;
    slice_put(large->data, head);
    large_free(c);
    c->large = large;
    c->large_len = head.len;
}

/* Returns false if there is no room for its frame. */
static bool large_take_waiting(struct conn *c)
{
    size_t len = needed_bytes(c);

    if (!frame_budget_fits(frame_budget_of(c->loop->rooms, len), len))
        return false;
    c->frame_ms = loop_now_ms(c->loop); /* the wait was not the sender's fault */
    large_take(c, waiting_bytes(c), len);
    conn_in_drop(c);
    return true;
}

/* Hands free room to the head of the queue at once, so that no newcomer can take it first. */
static void room_pass_on(struct frame_budget *room)
{
    while (!list_empty(&room->waiting)) {
        struct conn *first = list_entry(room->waiting.next, struct conn, room);

        /* Under HOLD_OUT a connection would occupy room without being read: it queues again
         * later, unless it occupies room already. */
        bool takes = first->large || !(first->holds & HOLD_OUT);

        if (first->state == CONN_OPEN && takes && !large_take_waiting(first))
            return;
        list_remove(&first->room);
        conn_release(first, HOLD_LARGE);
    }
}

/* The largest first: a frame that moves there frees smaller room. */
static void rooms_pass_on(struct loop *l)
{
    for (size_t i = FRAME_BUDGETS; i-- > 0;)
        room_pass_on(&l->rooms[i]);
}

void conn_large_drop(struct conn *c)
{
    large_free(c);
    rooms_pass_on(c->loop);
}

/* The frame that begins with `rest` is refused. */
static void skip_rest(struct conn *c, struct slice rest)
{
    c->skip = c->want - rest.len;
    c->frame_ms = 0;
    large_free(c);
}

bool conn_large_begin(struct conn *c, struct slice rest, size_t want)
{
    if (want <= CONN_LARGE_BYTES)
        return false;
    c->want = want;
    if (c->handler->on_large && !c->handler->on_large(c, head_of(c, rest))) {
        skip_rest(c, rest);
        return true;
    }
    size_t len = needed_bytes(c);
    struct frame_budget *room = frame_budget_of(c->loop->rooms, len);
    if (!c->handler->trusted && (!list_empty(&room->waiting) || !frame_budget_fits(room, len))) {
        conn_hold(c, HOLD_LARGE);
        c->room_ms = loop_now_ms(c->loop);
        list_append(&room->waiting, &c->room);
        return false;
    }
    large_take(c, rest, len);
    return true;
}

/* What is read beyond the end of a frame has to fit the loop's buffer. */
size_t conn_large_room(const struct conn *c)
{
    return min_u64(c->large->len, c->want + CONN_LARGE_BYTES) - c->large_len;
}

/* True if the first *ret_len bytes of the buffer are the whole frame. */
static bool large_is_whole(struct conn *c, size_t *ret_len)
{
    struct slice bytes = slice_of(c->large->data, c->large_len);

    *ret_len = c->large->len;
    if (!c->handler->find_end)
        return bytes.len == c->large->len;
    if (c->handler->find_end(c, bytes, ret_len))
        return true;
    c->want = *ret_len;
    if (c->want >= c->large->len) {
        conn_large_begin(c, bytes, c->want);
        rooms_pass_on(c->loop);
    }
    return false;
}

size_t conn_large_received(struct conn *c, size_t n)
{
    size_t len;

    c->large_len += n;
    if (!large_is_whole(c, &len))
        return 0;
    enum conn_verdict verdict = c->handler->on_frame(c, slice_of(c->large->data, len));
    struct slice beyond = slice_of(c->large->data + len, c->large_len - len);

    if (verdict == CONN_AGAIN)
        return 0;
    slice_put(c->loop->receive, beyond);
    conn_large_drop(c);
    c->frame_ms = 0;
    if (verdict >= CONN_MOVE) /* no handler does that; its frame's bytes are not ours to move */
        conn_close(c, -ERR_INTERNAL);
    conn_turn_check(c);
    return beyond.len;
}

void conn_large_crowded(struct conn *c, uint64_t now_ms)
{
    struct slice rest = waiting_bytes(c);

    if (!c->handler->on_crowded ||
        !c->handler->on_crowded(c, head_of(c, rest), now_ms - c->room_ms))
        return;
    skip_rest(c, rest);
    conn_in_drop(c);
    list_remove(&c->room);
    conn_release(c, HOLD_LARGE);
    rooms_pass_on(c->loop);
}
