/* conn_zero_copy: sends large values without copying them.
 *
 *     conn.out:  earlier frames, head | gap | tail        the value: in the store's map, or a blob
 *
 * The frame is encoded around its value (proto/wire/wire_zero_copy.h), and written immediately
 * instead of in the flush. Whatever the kernel does not accept is copied to conn.out and sent as
 * usual. So nothing stays borrowed after the call: a slow reader pins no snapshot of the store, and
 * the limits on unsent bytes cover everything that it holds.
 *
 * A failed write is treated as one that sent nothing, and the flush meets the error again. If a
 * page of the memory map has gone, the copy then faults like any other read of it
 * (storage/disk/fault_guard.c).
 *
 * With TLS the value is encrypted directly from its source, piece by piece.
 */
#include "proto/base/err.h"
#include "server/edge/loop/conn_impl.h"

#define N_PARTS 3u

/* Bytes that are encrypted for one write: they stay in the processor's cache, and loop.sealed stays
 * small enough to be kept. */
#define PIECE_BYTES (256u << 10)

/* Behind many unsent bytes there is no gap: each one would copy all of them again. */
bool conn_takes_gap(const struct conn *c)
{
    return !c->writing && c->out.len < CONN_ZERO_COPY_BYTES &&
           (!c->tls || (c->tls->stage == STAGE_RECORDS && c->tls->out.len == 0));
}

/* Takes len bytes from the front of the parts. */
static void parts_drop(struct slice parts[N_PARTS], size_t len)
{
    for (size_t i = 0; i < N_PARTS; i++) {
        size_t n = len < parts[i].len ? len : parts[i].len;

        parts[i] = slice_from(parts[i], n);
        len -= n;
    }
}

/* Both functions leave in `parts` what is not written. */
static void write_plain(struct conn *c, struct slice parts[N_PARTS])
{
    uv_buf_t bufs[N_PARTS];

    for (size_t i = 0; i < N_PARTS; i++)
        bufs[i] = (uv_buf_t){.base = (char *)parts[i].data, .len = parts[i].len};
    int n = uv_try_write(&c->stream, bufs, N_PARTS);
    if (n <= 0)
        return;
    conn_count_sent(c, (size_t)n);
    parts_drop(parts, (size_t)n);
}

static void write_sealed(struct conn *c, struct slice parts[N_PARTS])
{
    struct buf *sealed = &c->loop->sealed;

    for (size_t i = 0; i < N_PARTS && c->state == CONN_OPEN && !c->writing;) {
        size_t len = parts[i].len < PIECE_BYTES ? parts[i].len : PIECE_BYTES;

        if (!conn_tls_seal_more(c, slice_of(parts[i].data, len)))
            break;
        parts[i] = slice_from(parts[i], len);
        if (parts[i].len > 0 || ++i == N_PARTS) /* the end of a part shares the next one's write */
            conn_write(c, sealed);
    }
    conn_tls_sealed(c->loop);
}

/* Makes c->out hold the parts, which may lie in it. 0 or -ERR_NO_MEMORY. */
static int keep_parts(struct conn *c, const struct slice parts[N_PARTS])
{
    size_t len = parts[0].len + parts[1].len + parts[2].len;
    struct buf rest = {0};

    if (len == 0) {
        c->out.len = 0;
        return 0;
    }
    if (buf_reserve(&rest, len) < 0)
        return -ERR_NO_MEMORY;
    slice_put(slice_put(slice_put(rest.data, parts[0]), parts[1]), parts[2]);
    rest.len = len;
    buf_deinit(&c->out);
    c->out = rest;
    return 0;
}

void conn_sent_gap(struct conn *c, struct wire_gap gap)
{
    struct slice parts[N_PARTS] = {slice_of(c->out.data, gap.at), gap.bytes,
                                   slice_from(buf_slice(&c->out), gap.at)};

    if (gap.bytes.len == 0) {
        conn_sent(c);
        return;
    }
    if (c->tls)
        write_sealed(c, parts);
    else
        write_plain(c, parts);
    c->n_quick = CONN_QUICK_FRAMES; /* that took time */
    if (c->state != CONN_OPEN)
        return;
    if (keep_parts(c, parts) < 0)
        conn_close(c, -ERR_NO_MEMORY); /* the frame is begun, and cannot be ended */
    else
        conn_sent(c);
}

int conn_respond_gap(struct conn *c, const struct wire_response *res)
{
    struct wire_gap gap;
    int rc = c->handler->encode_gap(res, &c->out, &gap);

    if (rc == 0)
        conn_sent_gap(c, gap);
    return rc;
}
