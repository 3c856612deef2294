/* conn_tls: TLS records under a connection, once the handshake is complete.
 *
 *     socket --> second half of loop.receive --decrypt--> where a plain read would have gone
 *     conn.out --encrypt--> loop.sealed --> socket, or a write request
 *
 * So frames, holds, large frames and time limits work as in plain text, and an idle connection owns
 * no buffer. A hold may leave records of the last read undecrypted: they wait in conn_tls.in and
 * count as kept bytes, as does a part of a record inside the session. Such a part also starts the
 * time limit of a frame.
 */
#include "proto/base/err.h"
#include "server/edge/loop/conn_impl.h"
#include <stdlib.h>

/* An empty loop.sealed larger than this is freed. */
#define SEALED_KEEP_BYTES (1u << 20)
/* Limit on unsent records of TLS itself after the handshake. They answer the other side's, which
 * could otherwise send without end and never read. */
#define OWN_BYTES_MAX (64u << 10)

void conn_tls_count(struct conn *c)
{
    struct conn_tls *t = c->tls;
    size_t kept = t->in.cap;

    if (t->stage == STAGE_RECORDS && tls_session_has_unread(t->session))
        kept += TLS_RECORD_BYTES_MAX;
    c->loop->kept_bytes += kept - t->kept;
    t->kept = kept;
}

void conn_tls_fail(struct conn *c, int rc)
{
    struct conn_tls *t = c->tls;

    conn_handshake_leave(c);
    t->stage = STAGE_FAILED;
    c->error = rc;
    if (rc == -ERR_TLS)
        c->why = tls_session_why(t->session);
    c->out.len = 0;
    if (t->out.len > 0 && c->state == CONN_CONNECTING)
        conn_flush(c);
    if (t->out.len == 0 || c->state == CONN_CONNECTING) {
        conn_close(c, rc);
        return;
    }
    conn_finish(c); /* closing with unread input would reset the connection, and lose the alert */
    conn_flush_soon(c);
    if (!c->eof)
        conn_read_start(c);
}

bool conn_is_trusted(const struct conn *c, struct tls_files *files)
{
    return tls_session_is_trusted(c->tls->session, files);
}

/* ---- in ------------------------------------------------------------------------------------ */

uv_buf_t conn_tls_room(const struct conn *c)
{
    return (uv_buf_t){.base = (char *)c->loop->receive + LOOP_RECEIVE_BYTES,
                      .len = conn_is_shaking(c) ? TLS_RECORD_BYTES_MAX : LOOP_RECEIVE_BYTES};
}

/* Makes t->in hold t->rest and nothing else. */
static int keep_rest(struct conn_tls *t)
{
    if (t->rest.len == 0 && t->in.cap > 0) {
        buf_deinit(&t->in);
        buf_init(&t->in);
    } else if (t->in.len > 0) {
        buf_consume(&t->in, t->in.len - t->rest.len);
    } else if (t->rest.len > 0 && buf_append_slice(&t->in, t->rest) < 0) {
        return -ERR_NO_MEMORY;
    }
    t->rest = buf_slice(&t->in);
    return 0;
}

/* Until t->rest is used up or c is on hold. Returns as tls_session_read. c may have moved then. */
static int decrypt(struct conn *c, struct conn_tls *t)
{
    bool has_more = true;
    int rc = 0;

    while (rc == 0 && has_more && c->state == CONN_OPEN && !c->holds) {
        uv_buf_t to = conn_in_room(c);
        size_t n;

        rc = tls_session_read(t->session, &t->rest, (uint8_t *)to.base, to.len, &n, &t->out);
        if (rc == -ERR_CLOSED)
            t->rest.len = 0;
        else if (rc < 0)
            break;
        has_more = n == to.len;
        if (n > 0)
            conn_received(c, n);
    }
    return rc;
}

static void feed(struct conn *c)
{
    struct conn_tls *t = c->tls;
    int rc = decrypt(c, t);

    if (c->state != CONN_OPEN)
        return;
    if (rc < 0 && rc != -ERR_CLOSED) {
        conn_tls_fail(c, rc);
        return;
    }
    if (keep_rest(t) < 0 || t->out.len > OWN_BYTES_MAX) {
        conn_close(c, t->out.len > OWN_BYTES_MAX ? -ERR_SLOW : -ERR_NO_MEMORY);
        return;
    }
    if (t->out.len > 0)
        conn_flush_soon(c);
    conn_tls_count(c);
    if (t->kept > 0 && !c->frame_ms)
        c->frame_ms = loop_now_ms(c->loop);
    else if (t->kept == 0 && c->in.len == 0 && !c->large)
        c->frame_ms = 0;
    if (rc == -ERR_CLOSED && !c->holds && !c->eof) /* under a hold, frames before it may wait */
        conn_eof(c, UV_EOF);
}

/* The socket is read only while t->in is empty. */
void conn_tls_received(struct conn *c, struct slice bytes)
{
    c->tls->rest = bytes;
    feed(c);
    /* Tiny records are costly even if they complete no frame. A large frame is left out, because a
     * hold would restart its time limit. */
    if (c->state == CONN_OPEN && !c->large)
        conn_turn_check(c);
}

void conn_tls_resume(struct conn *c)
{
    if (c->tls->stage != STAGE_RECORDS)
        return;
    c->tls->rest = buf_slice(&c->tls->in);
    c->waited_ms = loop_now_ms(c->loop) - c->active_ms;
    feed(c);
    c->waited_ms = 0;
}

/* ---- out ----------------------------------------------------------------------------------- */

static int seal_frames(struct conn *c, struct buf *sealed)
{
    int rc = tls_session_write(c->tls->session, buf_slice(&c->out), sealed);

    c->out.len = 0;
    if (c->out.cap > CONN_OUT_KEEP_BYTES) {
        buf_deinit(&c->out);
        buf_init(&c->out);
    }
    if (c->state == CONN_FINISHING)
        tls_session_end(c->tls->session, sealed);
    return rc;
}

/* Closes c if rc is an error. */
static bool seal_went_well(struct conn *c, int rc)
{
    if (rc == -ERR_TLS)
        c->why = tls_session_why(c->tls->session);
    if (rc < 0)
        conn_close(c, rc);
    return rc == 0;
}

bool conn_tls_seal_more(struct conn *c, struct slice plain)
{
    return seal_went_well(c, tls_session_write(c->tls->session, plain, &c->loop->sealed));
}

bool conn_tls_seal(struct conn *c)
{
    struct conn_tls *t = c->tls;
    struct buf *sealed = &c->loop->sealed;
    int rc = 0;

    if (t->out.len > 0) {
        rc = buf_append_slice(sealed, buf_slice(&t->out));
        buf_deinit(&t->out);
        buf_init(&t->out);
    }
    if (rc == 0 && t->stage == STAGE_RECORDS)
        rc = seal_frames(c, sealed);
    return seal_went_well(c, rc) && sealed->len > 0;
}

/* TLS libraries report a close without it as an error. It says that nothing is missing, so it is
 * left out when replies are cut off. */
void conn_tls_goodbye(struct conn *c)
{
    struct conn_tls *t = c->tls;
    uv_buf_t records;

    if (t->stage != STAGE_RECORDS || c->os_error || c->writing || c->out.len > 0)
        return;
    tls_session_end(t->session, &t->out);
    records = uv_buf_init((char *)t->out.data, (unsigned)t->out.len);
    if (records.len > 0)
        uv_try_write(&c->stream, &records, 1);
}

void conn_tls_sealed(struct loop *l)
{
    l->sealed.len = 0;
    if (l->sealed.cap > SEALED_KEEP_BYTES) {
        buf_deinit(&l->sealed);
        buf_init(&l->sealed);
    }
}

/* ---- moving -------------------------------------------------------------------------------- */

/* Closing the handle cancels a pending write, so its rest goes in front of t->out. */
int conn_tls_pack(struct conn *c)
{
    struct conn_tls *t = c->tls;
    size_t left = c->writing ? uv_stream_get_write_queue_size(&c->stream) : 0;

    if (keep_rest(t) < 0 || buf_reserve(&t->out, left) < 0)
        return -ERR_NO_MEMORY;
    if (left > 0) {
        memmove(t->out.data + left, t->out.data, t->out.len);
        memcpy(t->out.data, c->writing->data + c->writing->len - left, left);
        t->out.len += left;
    }
    return 0;
}

struct conn_tls *conn_tls_detach(struct conn *c)
{
    struct conn_tls *t = c->tls;

    if (!t)
        return NULL;
    c->loop->kept_bytes -= t->kept;
    t->kept = 0;
    t->conn = NULL;
    c->tls = NULL;
    return t;
}

void conn_tls_attach(struct conn *c, struct conn_tls *t)
{
    c->tls = t;
    c->other = tls_session_other(t->session);
    t->conn = c;
    conn_tls_count(c);
    if (t->out.len > 0)
        conn_flush_soon(c);
}

void conn_tls_free(struct conn_tls *t)
{
    if (!t)
        return;
    tls_session_free(t->session);
    buf_deinit(&t->in);
    buf_deinit(&t->out);
    free(t);
}
