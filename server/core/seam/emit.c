/* emit: making effects and replies, and small queries that every part of a worker uses.
 *
 * A step does not drop blob references at once, because its effects may still point into the bytes.
 * It buries them, and the next step empties the graves.
 */
#include "server/core/seam/core.h"
#include <assert.h>

void worker_empty_graves(struct worker *w)
{
    while (w->graves_n > 0)
        blob_unref(w->graves[--w->graves_n]);
}

void worker_begin_step(struct worker *w, const struct event *in, struct effects *out)
{
    out->n = 0;
    worker_empty_graves(w);
    w->now_ms = in->now_ms;
    w->wall_ms = in->wall_ms;
    clock_look(&w->clock, in->now_ms, in->wall_ms);
}

void worker_adopt_time(struct worker *w, uint64_t hlc, struct effects *out)
{
    if (hlc && !clock_adopt(&w->clock, w->wall_ms, hlc)) {
        w->stats.n_clock_refused++;
        worker_trace(out, TRACE_CLOCK_AHEAD, version_wall_ms(hlc), w->wall_ms);
    }
}

struct effect *worker_emit_scan(struct effects *out, uint64_t cookie, struct slice cursor)
{
    struct effect *e = worker_emit(out, EFFECT_SCAN);

    e->u.scan.cookie = cookie;
    e->u.scan.what = (struct store_scan){.cursor = cursor, .bytes_max = LIMIT_SCAN_PAGE_BYTES};
    e->u.scan.n_max = LIMIT_SCAN_PAGE_RECORDS;
    return e;
}

void worker_trace(struct effects *out, enum trace_type type, uint64_t a, uint64_t b)
{
    struct effect *e = worker_emit(out, EFFECT_TRACE);

    e->u.trace.type = type;
    e->u.trace.a = a;
    e->u.trace.b = b;
}

void worker_send(struct worker *w, struct addr to, const struct wire_peer *msg, struct blob *owner,
                 struct effects *out)
{
    *worker_emit_send(w, to, owner, out) = *msg;
}

struct wire_response *worker_reply(struct worker *w, uint64_t conn, struct wire_response *res,
                                   struct effects *out)
{
    struct wire_response *reply = worker_emit_reply(w, conn, res->id, res->type, out);

    reply->stored_bytes = res->stored_bytes;
    reply->error = res->error;
    reply->u = res->u;
    return reply;
}

void worker_reply_refusal(struct worker *w, uint64_t conn, uint64_t id, int err, const char *text,
                          struct effects *out)
{
    struct wire_response res = {.id = id};

    res.error.code = err;
    res.error.text = slice_str(text);
    res.error.retryable = err_retryable(err);
    worker_reply(w, conn, &res, out);
}

void worker_reply_error(struct worker *w, uint64_t conn, uint64_t id, int err, struct effects *out)
{
    worker_reply_refusal(w, conn, id, err, err_text(err), out);
}
