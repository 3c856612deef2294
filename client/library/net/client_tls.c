/* client_tls: TLS on the library's connections. See client_link.h.
 *
 * All bytes read from a socket are decrypted immediately into the link's `in`. So no data is
 * buffered where the handle's descriptor would not signal it, and all links can share one read
 * buffer.
 *
 * The Hello waits in `out` until the handshake completes. In TLS 1.3 a node's rejection of our
 * certificate arrives even later, in place of the reply to the Hello.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/library/net/client_link.h"

#define LOOK_MS 1000u /* least time between two looks at the files */

/* The files are read again later, when the program may have changed its directory. Links are not
 * resolved: turning a link is one way to renew the files. */
static char *absolute(const char *dir)
{
    char *cwd = dir[0] == '/' ? NULL : getcwd(NULL, 0), *path;

    if (asprintf(&path, "%s%s%s", cwd ? cwd : "", cwd ? "/" : "", dir) < 0)
        path = NULL;
    free(cwd);
    return path;
}

int client_uv_use_tls(struct client_uv *e, const char *dir, char why[TLS_WHY_BYTES])
{
    char *path = absolute(dir);
    int r;

    e->sealed = malloc(CLIENT_TLS_READ_BYTES);
    r = path && e->sealed ? tls_files_open(path, TLS_OF_CLIENT, &e->files, why) : -ERR_NO_MEMORY;
    free(path);
    e->files_ms = client_uv_clock();
    e->session->pool.has_tls = true;
    return r;
}

void client_tls_look(struct client_uv *e)
{
    char why[TLS_WHY_BYTES];

    if (uv_now(&e->loop) < e->files_ms + LOOK_MS)
        return;
    e->files_ms = uv_now(&e->loop);
    if (tls_files_look(e->files, why) == TLS_LOOK_TAKEN)
        session_note_files(e->session);
}

/* Breaks the link, after a try to send the alert that tells the node why. */
static void fail(struct link *l, int code)
{
    uv_buf_t alert = uv_buf_init((char *)l->sealed.data, (unsigned)l->sealed.len);

    l->has_tls_ended = true;
    if (code != -ERR_TLS) {
        client_link_break(l,
                          code == -ERR_CLOSED ? "the node closed the connection" : "out of memory");
        return;
    }
    if (alert.len > 0 && !l->writing)
        uv_try_write((uv_stream_t *)&l->tcp, &alert, 1);
    /* It tells more than a write that has failed because the node has closed the connection. */
    l->broken = tls_session_why(l->tls);
    l->has_tls_failed = true;
    client_link_mark_ready(l);
}

/* The connection keeps this user, also if the files are replaced by another user's. */
static void note_user(const struct link *l)
{
    struct pool_conn *c = pool_conn(&l->edge->session->pool, l->conn);
    struct tls_state state;

    tls_files_state(l->edge->files, &state);
    memcpy(c->certified, state.self.name, sizeof(c->certified));
}

const char *client_tls_begin(struct link *l)
{
    struct session_expect whom;
    struct tls_expect expect;
    struct slice none = {0};
    int r;

    if (!session_expect(l->edge->session, l->conn, &whom))
        return "no member of the cluster has this address any more";
    expect = (struct tls_expect){.host = whom.host[0] ? whom.host : NULL,
                                 .name = whom.name[0] ? whom.name : NULL,
                                 .cluster = whom.cluster};
    client_tls_look(l->edge);
    note_user(l);
    r = tls_session_dial(l->edge->files, &expect, &l->tls);
    if (r == 0)
        r = tls_session_shake(l->tls, &none, &l->sealed);
    if (r >= 0)
        return NULL;
    fail(l, r);
    return l->broken;
}

static int decrypt(struct link *l, struct slice bytes)
{
    size_t room, n;
    int r;

    do {
        room = client_link_make_room(l);
        if (room == 0)
            return -ERR_NO_MEMORY;
        n = 0;
        r = tls_session_read(l->tls, &bytes, l->in.data + l->in.len, room, &n, &l->sealed);
        l->in.len += n;
    } while (r >= 0 && n == room);
    return r;
}

void client_tls_receive(struct link *l, struct slice bytes)
{
    int r = 0;

    if (l->has_tls_ended)
        return;
    if (!l->is_shaken) {
        r = tls_session_shake(l->tls, &bytes, &l->sealed);
        l->is_shaken = r == 1;
        client_link_mark_dirty(l);
    }
    if (l->is_shaken)
        r = decrypt(l, bytes);
    if (r < 0)
        fail(l, r);
    else if (l->sealed.len > 0)
        client_link_mark_dirty(l);
}

void client_tls_seal(struct link *l)
{
    int r;

    if (!l->is_shaken || l->out.len == 0)
        return;
    buffer_pool_reserve(&l->edge->session->buffer_pool, &l->sealed,
                        l->out.len); /* or it grows by itself */
    r = tls_session_write(l->tls, buf_slice(&l->out), &l->sealed);
    client_link_empty(l, &l->out);
    if (r < 0)
        fail(l, r);
}

void client_tls_end(struct link *l)
{
    tls_session_free(l->tls);
    l->tls = NULL;
    l->is_shaken = false;
    buf_deinit(&l->sealed);
}
