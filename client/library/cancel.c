/* cancel: lets an application end a call early: quoit_stop_when and quoit_cancel.
 *
 * The callback is polled on a timer rather than after signals: libuv keeps waiting when a signal
 * arrives, and it may be delivered to another thread. Without a callback, a call does not read the
 * clock for this.
 */
#include "client/library/handle.h"

void quoit_stop_when(struct quoit *q, quoit_stop_callback is_to_stop, void *ctx)
{
    q->stop = (struct handle_stop){.is_to_stop = is_to_stop, .ctx = ctx};
}

void quoit_cancel(struct quoit *q, quoit_callback callback, const void *ctx)
{
    if (callback && !handle_is_forked(q)) /* the library's own requests have no callback */
        session_stop(&q->session, client_uv_clock(), callback, ctx);
}

void handle_begin_wait(struct quoit *q)
{
    q->stop.has_said = false;
    if (q->stop.is_to_stop)
        q->stop.ask_ms = client_uv_clock() + HANDLE_ASK_MS;
}

bool handle_is_to_stop(struct quoit *q)
{
    struct handle_stop *stop = &q->stop;

    if (!stop->is_to_stop || stop->has_said || client_uv_clock() < stop->ask_ms)
        return false;
    q->in_turn = true; /* refuses blocking calls */
    stop->has_said = stop->is_to_stop(stop->ctx);
    q->in_turn = false;
    stop->ask_ms = client_uv_clock() + HANDLE_ASK_MS;
    return stop->has_said;
}

uint64_t handle_wait_ms(const struct quoit *q, uint64_t wait_ms)
{
    uint64_t now_ms, left_ms;

    if (!q->stop.is_to_stop)
        return wait_ms;
    now_ms = client_uv_clock();
    left_ms = q->stop.ask_ms > now_ms ? q->stop.ask_ms - now_ms : 0;
    return left_ms < wait_ms ? left_ms : wait_ms;
}

void handle_wait(struct quoit *q, quoit_callback callback)
{
    if (handle_is_to_stop(q))
        quoit_cancel(q, callback, NULL);
    handle_turn(q, handle_wait_ms(q, HANDLE_POLL_MS_MAX));
}
