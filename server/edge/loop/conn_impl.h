/* conn_impl: what the conn*.c files share. Private to them. */
#ifndef QUOIT_EDGE_CONN_IMPL_H
#define QUOIT_EDGE_CONN_IMPL_H

#include "server/edge/loop/conn.h"
#include <stdatomic.h>

/* A TLS record goes on with the major version. No frame's length begins with these two bytes. */
#define TLS_SECOND_BYTE 3u

struct conn_write {
    uv_write_t req;
    struct conn *conn;
    uint8_t *data;
    size_t len;
    uint64_t begun_ms;
    size_t begun_left; /* conn_left at begun_ms */
};

/* Drawn in conn_handshake.c. */
enum conn_stage {
    STAGE_SILENT = 1, /* no byte has arrived, so it may still be plain text */
    STAGE_HELLO,      /* its first record is arriving */
    STAGE_QUEUED,     /* waits for its turn to begin */
    STAGE_COMPUTING,  /* the handshake thread has its session and its input */
    STAGE_LISTENING,  /* waits for the other side's next record */
    STAGE_RECORDS,    /* the handshake is complete */
    STAGE_FAILED      /* nothing but an alert is sent any more */
};

struct conn_tls {
    enum conn_stage stage;
    struct tls_session *session;
    struct buf in;     /* received and not yet given to the session */
    struct slice rest; /* of the input, what is not decrypted yet: in `in`, or in the last read */
    struct buf out;    /* records of TLS itself: sent before further frames */
    size_t kept;       /* bytes that it adds to loop.kept_bytes */

    /* For the handshake only. */
    struct conn *conn;
    struct conn_policy policy;
    struct list turn; /* in a lane of the limiter, or among its handshakes under way */
    struct handshake_thread_job *job;
    uint64_t arrived_ms, begun_ms; /* when it was accepted; when its turn came */
    uint32_t n_steps;
    bool dials, has_heard;
};

static inline bool conn_is_shaking(const struct conn *c)
{
    return c->tls && c->tls->stage < STAGE_RECORDS;
}

static inline void conn_flush_soon(struct conn *c)
{
    if (list_empty(&c->dirty))
        list_append(&c->loop->dirty, &c->dirty);
}

static inline void conn_resume_soon(struct conn *c)
{
    if (list_empty(&c->resume))
        list_append(&c->loop->resume, &c->resume);
}

/* ---- conn.c */

void conn_set_state(struct conn *c, enum conn_state to);
void conn_read_start(struct conn *c);
/* Where the next plain bytes go; call conn_received once n of them lie there. */
uv_buf_t conn_in_room(struct conn *c);
void conn_received(struct conn *c, size_t n);
/* The input has ended; nread is libuv's code. */
void conn_eof(struct conn *c, ssize_t nread);
void conn_count_unsent(struct conn *c);
/* Gives `wire` to the kernel or to c->writing, and so empties it; or closes c. */
void conn_write(struct conn *c, struct buf *wire);
int conn_in_append(struct conn *c, struct slice bytes);
/* Looks at the clock, and puts c on hold if its turn is over. */
void conn_turn_check(struct conn *c);
/* Frees c->in. */
void conn_in_drop(struct conn *c);

/* ---- conn_large.c */

/* The incomplete frame at the front of `rest` will have `want` bytes in all. Returns true if its
 * bytes have moved into a buffer of its own, or are refused. */
bool conn_large_begin(struct conn *c, struct slice rest, size_t want);
/* Bytes that the next read may add to the large frame. */
size_t conn_large_room(const struct conn *c);
/* n more bytes of the large frame have arrived. Returns how many of them lay beyond its end: they
 * are now at the front of loop.receive. */
size_t conn_large_received(struct conn *c, size_t n);
/* Frees the large frame's buffer, if any, and passes its room on to waiting connections. */
void conn_large_drop(struct conn *c);
/* Call while c waits for room: refuses its frame if on_crowded decides so. */
void conn_large_crowded(struct conn *c, uint64_t now_ms);

/* ---- conn_zero_copy.c */

/* The rest of conn_respond, for a connection that takes a gap. */
int conn_respond_gap(struct conn *c, const struct wire_response *res);

/* ---- conn_lifecycle.c */

/* Closes the socket of a connection that is CONNECTING, and dials the same address again. */
void conn_dial_again(struct conn *c);

/* ---- conn_tls.c */

/* Where the next bytes from the socket go. */
uv_buf_t conn_tls_room(const struct conn *c);
void conn_tls_received(struct conn *c, struct slice bytes);
/* Goes on with input that a hold has left undecrypted. */
void conn_tls_resume(struct conn *c);
/* Encrypts c->out into loop.sealed. False: there is nothing to write, or c is closed. */
bool conn_tls_seal(struct conn *c);
/* Encrypts these bytes, and appends them to loop.sealed. False: c is closed. */
bool conn_tls_seal_more(struct conn *c, struct slice plain);
/* Call after sealing and the write. */
void conn_tls_sealed(struct loop *l);
/* Before the socket is closed: tries once to send close_notify. */
void conn_tls_goodbye(struct conn *c);
/* Ends c after its session has failed with rc, sending the alert if there is one. */
void conn_tls_fail(struct conn *c, int rc);
/* Updates loop.kept_bytes. */
void conn_tls_count(struct conn *c);
/* Before a move: copies into c->tls what it needs from the loop and from c. 0 or -ERR_NO_MEMORY. */
int conn_tls_pack(struct conn *c);
struct conn_tls *conn_tls_detach(struct conn *c); /* NULL: it has none */
void conn_tls_attach(struct conn *c, struct conn_tls *t);

/* ---- conn_handshake.c */

/* Makes c->tls. expect: NULL if c was accepted. 0 or -ERR_NO_MEMORY. */
int conn_handshake_prepare(struct conn *c, const struct conn_policy *policy,
                           const struct tls_expect *expect);
void conn_handshake_connected(struct conn *c);
/* Call these two while conn_is_shaking. */
void conn_handshake_received(struct conn *c, struct slice bytes);
void conn_handshake_eof(struct conn *c);
/* Gives up its place in the limiter and its job at the handshake thread, if it has any. */
void conn_handshake_leave(struct conn *c);
/* Ends a connection in plain text with ERR_TLS and a sentence that is never freed. */
void conn_handshake_refuse(struct conn *c, const char *why);
/* Ends an open connection whose time for the handshake, or for plain text, is over. True if so. */
bool conn_handshake_sweep(struct conn *c, uint64_t now_ms);

static inline void conn_count_sent(struct conn *c, size_t n)
{
    if (c->sent_bytes)
        atomic_fetch_add_explicit(c->sent_bytes, n, memory_order_relaxed);
}

#endif
