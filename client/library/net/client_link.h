/* client_link: the library's sockets, and the functions shared by the files of this folder. Private
 * to them.
 *
 * A *link* is one connection attempt, with its socket and buffers. It is freed only in the close
 * callback of its libuv handle, but is removed from `links` earlier, so that a new link can replace
 * it immediately. `in` and `out` hold plaintext frames, even with TLS.
 */
#ifndef QUOIT_CLIENT_CLIENT_LINK_H
#define QUOIT_CLIENT_CLIENT_LINK_H

#include <uv.h>

#include "client/library/net/client_uv.h"
#include "proto/os/lookup.h"
#include "proto/tls/tls_session.h"

#define OUT_BYTES_HIGH (256u << 10) /* above it the session holds requests back */

struct link {
    uv_tcp_t tcp; /* first, so that a handle can be cast to its link */
    struct client_uv *edge;
    uint32_t conn;
    bool initialized; /* the handle must be closed before the link is freed */
    bool closing, connected, writing, blocked;
    const char *broken; /* reason, to be reported between two runs */
    struct link *next_ready, *next_dirty;
    bool in_ready, in_dirty;
    struct buf in;
    size_t in_used;
    struct buf out, sent;
    uv_connect_t connect;
    uv_write_t write;
    struct lookup *lookup;                      /* NULL: the address is numeric */
    const struct addrinfo *addresses, *address; /* of the lookup; NULL: not answered yet */
    uint64_t next_ms;                           /* when to try the next address; 0: never */
    uint64_t timed_ns;                          /* when its Hello or its last ping was queued */
    uint32_t patience_ms;
    bool silent;             /* an address of this round was left because it was silent */
    bool has_password;       /* `out` or `sent` may hold one */
    struct tls_session *tls; /* NULL: plain text, or not connected yet */
    bool is_shaken;          /* the handshake is complete */
    bool has_tls_ended;      /* `tls` takes no more bytes */
    bool has_tls_failed;     /* `broken` is the sentence of `tls` */
    struct buf sealed;       /* TLS: bytes for the socket */
};

struct client_uv {
    uv_loop_t loop;
    uv_timer_t timer;
    uv_async_t names; /* signalled when a lookup has finished */
    struct lookups lookups;
    struct session *session;
    client_uv_done done;
    void *ctx;
    struct link **links; /* by number of connection */
    uint32_t n_links;
    struct link *ready;     /* something was read, or it broke */
    struct link *dirty;     /* something to write */
    struct link *answering; /* its reply is being handed out */
    uint64_t armed_ms;      /* when the timer fires; 0: not armed */
    uint64_t next_ms;       /* the earliest next_ms of a link, or before it */
    uint64_t looked_ns;     /* when the sockets were last polled */
    uint32_t n_quick;       /* waits in a row that ended within QUICK_NS, up to QUICK_IN_A_ROW */
    bool unseen;            /* the kernel does not know yet what we wait for */
    struct arena arena;
    int n_done;
    struct tls_files *files; /* NULL: plain text */
    uint64_t files_ms;       /* when they were last looked at */
    uint8_t *sealed;         /* TLS: CLIENT_TLS_READ_BYTES, for one read from any socket */
};

static inline void client_link_mark_ready(struct link *l)
{
    if (l->in_ready)
        return;
    l->in_ready = true;
    l->next_ready = l->edge->ready;
    l->edge->ready = l;
}

static inline void client_link_mark_dirty(struct link *l)
{
    if (l->in_dirty)
        return;
    l->in_dirty = true;
    l->next_dirty = l->edge->dirty;
    l->edge->dirty = l;
}

/* ---- client_link.c: reading, writing and closing ---- */

/* Notes a failure, for the next turn. `reason` must live as long as the link. */
void client_link_break(struct link *l, const char *reason);
/* Takes the link out of `links`. It is freed after its last callback. */
void client_link_close(struct link *l);
/* For a link without a handle, or from the close callback. */
void client_link_free(struct link *l);
/* 0 or an error of libuv. */
int client_link_read(struct link *l);
/* Makes room in `in` for the frame that has begun. Returns the room; 0: out of memory. */
size_t client_link_make_room(struct link *l);
/* Empties a buffer of bytes to send. A large one goes to the buffer pool. */
void client_link_empty(struct link *l, struct buf *bytes);
/* Tells the session whether the link takes more requests. */
void client_link_note_room(struct link *l);
void client_link_flush_all(struct client_uv *e);

/* ---- client_dial.c: host names and connecting ---- */

void client_dial(struct client_uv *e, uint32_t conn, const char *address);
void client_dial_leave_silent(struct client_uv *e);
/* The callback of `names`. */
void client_dial_on_names(uv_async_t *async);

/* ---- client_tls.c ---- */

#define CLIENT_TLS_READ_BYTES (64u << 10) /* four records of the largest size */

/* Reads the files again if they have changed, and if the last look was not just now. */
void client_tls_look(struct client_uv *e);
/* Begins the handshake on a connected socket. Returns why it cannot, or NULL. */
const char *client_tls_begin(struct link *l);
/* Takes all these bytes from the socket: nothing that can be decrypted stays behind. */
void client_tls_receive(struct link *l, struct slice bytes);
/* Moves `out` to `sealed`, once the handshake is complete. */
void client_tls_seal(struct link *l);
/* Forgets the link's TLS, if it has any. Sends nothing, so that a forked child may call it. */
void client_tls_end(struct link *l);

#endif
