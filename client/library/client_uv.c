/* client_uv: see client_uv.h.
 *
 * A link is one attempt at a connection, with its socket and buffers. It is freed only in the close
 * callback of its handle; it leaves `links` earlier, so that a new link can take its place at once.
 * Bytes to send gather in `out` and go with one uv_try_write at the end of a turn. What the kernel
 * does not take goes to uv_write. Meanwhile `out` fills again, and at OUT_BYTES_HIGH the session
 * holds requests back.
 *
 * After a pause, a turn polls the sockets before it sends. If a connection has closed meanwhile,
 * that must be seen before a write goes into it, or the write's outcome would be unknown. Requests
 * that are only queued can still move to another connection.
 *
 * libuv registers a new interest (a connect, an unfinished write) with the kernel only inside
 * uv_run. Until then `unseen` is set, and a program's own loop must not sleep on the descriptor;
 * client_uv_pending tells it so.
 *
 * A host name may have several addresses. They are tried in the resolver's order, each with a new
 * handle. An address that is silent for ADDRESS_MS, connected or not, is left for the next. If any
 * address was silent, it may only be slow, so the round starts again with twice the time. This ends
 * when the session gives up the connection, or when every address of a round has failed.
 */
#include "client/library/client_uv.h"

#include <assert.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#include "proto/frame.h"
#include "proto/lookup.h"

#define READ_BYTES_FIRST (16u << 10) /* first size of a connection's read buffer */
#define READ_BYTES_KEEP (256u << 10) /* a larger read buffer is freed when it is empty */
#define OUT_BYTES_HIGH (256u << 10)  /* above it the session holds requests back */
#define ACTIONS_PER_TURN 16384u      /* actions before the sockets are polled again */
#define PAUSE_NS 1000000u            /* after this time without a poll, poll before sending */
#define LOOKS_MAX 4                  /* polls to read the last replies and the end of the stream */
#define ADDRESS_MS 250u              /* wait for the first byte from one of several addresses */
#define IDLE_S 15                    /* idle time before the first TCP keep-alive probe */
#define IDLE_AGAIN_S 5
#define IDLE_ASKED_MAX 3 /* unanswered probes before the connection is lost */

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
    size_t in_used, in_want;
    struct buf out, sent;
    uv_connect_t connect;
    uv_write_t write;
    struct lookup *lookup;                      /* NULL: the address is numeric */
    const struct addrinfo *addresses, *address; /* of the lookup; NULL: not answered yet */
    uint64_t next_ms;                           /* when to try the next address; 0: never */
    uint32_t patience_ms;
    bool silent; /* an address of this round was left because it was silent */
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
    struct link *ready; /* something was read, or it broke */
    struct link *dirty; /* something to write */
    uint64_t armed_ms;  /* when the timer fires; 0: not armed */
    uint64_t next_ms;   /* the earliest next_ms of a link, or before it */
    uint64_t looked_ns; /* when the sockets were last polled */
    bool unseen;        /* the kernel does not know yet what we wait for */
    struct arena arena;
    int n_done;
};

/* ---- links ------------------------------------------------------------------------------- */

static void mark_ready(struct link *l)
{
    if (l->in_ready)
        return;
    l->in_ready = true;
    l->next_ready = l->edge->ready;
    l->edge->ready = l;
}

static void mark_dirty(struct link *l)
{
    if (l->in_dirty)
        return;
    l->in_dirty = true;
    l->next_dirty = l->edge->dirty;
    l->edge->dirty = l;
}

static void mark_broken(struct link *l, const char *reason)
{
    if (l->closing)
        return;
    if (!l->broken)
        l->broken = reason;
    mark_ready(l);
}

static void link_unlist(struct link *l)
{
    struct link **at;

    for (at = &l->edge->ready; *at && l->in_ready; at = &(*at)->next_ready) {
        if (*at == l) {
            *at = l->next_ready;
            break;
        }
    }
    for (at = &l->edge->dirty; *at && l->in_dirty; at = &(*at)->next_dirty) {
        if (*at == l) {
            *at = l->next_dirty;
            break;
        }
    }
    l->in_ready = l->in_dirty = false;
}

static void link_free(struct link *l)
{
    buf_deinit(&l->in);
    buf_deinit(&l->out);
    buf_deinit(&l->sent);
    if (l->lookup)
        lookup_leave(&l->edge->lookups, l->lookup);
    free(l);
}

static void on_closed(uv_handle_t *handle)
{
    struct link *l = (struct link *)handle;

    l->initialized = false;
    link_free(l);
}

/* Takes the link out of `links`. It is freed after its last callback. */
static void link_close(struct link *l)
{
    if (l->closing)
        return;
    l->closing = true;
    link_unlist(l);
    if (l->edge->links[l->conn] == l)
        l->edge->links[l->conn] = NULL;
    if (l->lookup && !l->addresses) { /* else a retry may still use the addresses */
        lookup_leave(&l->edge->lookups, l->lookup);
        l->lookup = NULL;
    }
    if (!l->initialized)
        link_free(l);
    else if (!uv_is_closing((uv_handle_t *)&l->tcp)) /* else on_retry_closed frees it */
        uv_close((uv_handle_t *)&l->tcp, on_closed);
}

/* ---- reading ----------------------------------------------------------------------------- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
    struct link *l = (struct link *)handle;
    size_t want = l->in_want > l->in.len ? l->in_want - l->in.len : 0;
    size_t room = l->in.cap - l->in.len;

    (void)suggested;
    if (room < want || room < READ_BYTES_FIRST / 4) {
        /* a buffer read to its end last time was too small */
        if (want < READ_BYTES_FIRST)
            want = READ_BYTES_FIRST;
        buf_reserve(&l->in, want);
        room = l->in.cap - l->in.len;
    }
    *ret = uv_buf_init((char *)l->in.data + l->in.len, (unsigned)room);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct link *l = (struct link *)stream;

    (void)buf;
    if (n > 0) {
        l->next_ms = 0;
        l->in.len += (size_t)n;
        mark_ready(l);
    } else if (n == UV_EOF) {
        mark_broken(l, "the node closed the connection");
    } else if (n < 0) {
        mark_broken(l, n == UV_ENOBUFS ? "out of memory" : uv_strerror((int)n));
    }
}

static int answer(struct link *l, struct slice body)
{
    struct client_uv *e = l->edge;
    struct wire_response res;
    struct session_done done;
    int r;

    /* a ring unpacks into far more than its frame */
    arena_reset(&e->arena, WIRE_ARENA_BUDGET(body.len) + WIRE_ARENA_BUDGET_RING);
    r = wire_response_unpack(body, &e->arena, &res);
    if (r == 0)
        r = session_answer(e->session, uv_now(&e->loop), l->conn, &res, &done);
    if (r == 1) {
        e->n_done++;
        e->done(e->ctx, &done);
    }
    return r;
}

static void drain(struct link *l)
{
    struct slice body;
    size_t used;
    int r = 0;

    session_received(l->edge->session, uv_now(&l->edge->loop), l->conn);
    while (r >= 0 && !l->closing) {
        r = frame_next(slice_of(l->in.data + l->in_used, l->in.len - l->in_used), &body, &used,
                       &l->in_want);
        if (r <= 0)
            break;
        l->in_used += used;
        r = answer(l, body);
    }
    if (r < 0) {
        mark_broken(l, r == -ERR_NO_MEMORY ? "out of memory" : "no quoit node answers there");
        return;
    }
    if (l->in_used < l->in.len) {
        buf_consume(&l->in, l->in_used);
    } else {
        l->in.len = 0;
        if (l->in.cap > READ_BYTES_KEEP)
            buf_deinit(&l->in);
    }
    l->in_used = 0;
}

/* ---- writing ----------------------------------------------------------------------------- */

static void set_blocked(struct link *l)
{
    bool blocked = l->out.len + l->sent.len >= OUT_BYTES_HIGH;

    if (blocked != l->blocked) {
        l->blocked = blocked;
        session_block(l->edge->session, l->conn, blocked);
    }
}

static void on_written(uv_write_t *req, int status)
{
    struct link *l = req->data;

    l->writing = false;
    l->sent.len = 0;
    if (l->sent.cap > 2 * OUT_BYTES_HIGH)
        buf_deinit(&l->sent);
    if (l->closing)
        return;
    if (status < 0) {
        mark_broken(l, uv_strerror(status));
        return;
    }
    mark_dirty(l);
}

static void write_rest(struct link *l, size_t done)
{
    struct buf swap = l->sent;
    uv_buf_t buf;
    int r;

    l->sent = l->out;
    l->out = swap;
    l->out.len = 0;
    buf = uv_buf_init((char *)l->sent.data + done, (unsigned)(l->sent.len - done));
    l->write.data = l;
    l->writing = true;
    l->edge->unseen = true;
    r = uv_write(&l->write, (uv_stream_t *)&l->tcp, &buf, 1, on_written);
    if (r < 0) {
        l->writing = false;
        mark_broken(l, uv_strerror(r));
    }
}

static void flush(struct link *l)
{
    uv_buf_t buf;
    int r;

    if (l->closing || l->broken || !l->connected || l->writing)
        return;
    if (l->out.len > 0) {
        buf = uv_buf_init((char *)l->out.data, (unsigned)l->out.len);
        r = uv_try_write((uv_stream_t *)&l->tcp, &buf, 1);
        if (r < 0 && r != UV_EAGAIN) {
            mark_broken(l, uv_strerror(r));
            return;
        }
        if (r == (int)l->out.len) {
            l->out.len = 0;
            if (l->out.cap > 2 * OUT_BYTES_HIGH)
                buf_deinit(&l->out);
        } else {
            write_rest(l, r > 0 ? (size_t)r : 0);
        }
    }
    set_blocked(l);
}

static void flush_all(struct client_uv *e)
{
    struct link *l;

    while ((l = e->dirty)) {
        e->dirty = l->next_dirty;
        l->in_dirty = false;
        flush(l);
    }
}

/* ---- connecting -------------------------------------------------------------------------- */

static void connect_next(struct link *l);

static void on_retry_closed(uv_handle_t *handle)
{
    struct link *l = (struct link *)handle;

    l->initialized = false;
    if (l->closing)
        link_free(l);
    else
        connect_next(l);
}

/* Moves on to the next address. False if none is left. */
static bool next_address(struct link *l)
{
    l->next_ms = 0;
    if (l->address)
        l->address = l->address->ai_next;
    if (!l->address && l->silent) {
        l->address = l->addresses;
        l->patience_ms *= 2;
        l->silent = false;
    }
    if (!l->address)
        return false;
    l->edge->unseen = true;
    uv_close((uv_handle_t *)&l->tcp, on_retry_closed);
    return true;
}

/* Turns on keep-alive: a machine that loses power, or a firewall that forgets the connection, sends
 * no reset, and a write would go into the dead connection. TCP_USER_TIMEOUT does not fit, because a
 * node may pause reading for longer. */
static void tune(struct link *l)
{
    int again_s = IDLE_AGAIN_S, asked_max = IDLE_ASKED_MAX;
    uv_os_fd_t fd;

    uv_tcp_nodelay(&l->tcp, 1);
    uv_tcp_keepalive(&l->tcp, 1, IDLE_S);
    if (uv_fileno((uv_handle_t *)&l->tcp, &fd) < 0)
        return;
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &again_s, sizeof(again_s));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &asked_max, sizeof(asked_max));
}

static void on_connect(uv_connect_t *req, int status)
{
    struct link *l = req->data;

    if (l->closing || status == UV_ECANCELED)
        return;
    if (status < 0 && next_address(l))
        return;
    if (status == 0) {
        l->connected = true;
        l->edge->unseen = true;
        tune(l);
        status = uv_read_start((uv_stream_t *)&l->tcp, on_alloc, on_read);
    }
    if (status == 0)
        status = session_hello(l->edge->session, l->conn, &l->out) < 0 ? UV_ENOMEM : 0;
    if (status < 0)
        mark_broken(l, uv_strerror(status));
    else
        mark_dirty(l);
}

static int connect_to(struct link *l, const struct sockaddr *address)
{
    int r = uv_tcp_init(&l->edge->loop, &l->tcp);

    if (r < 0)
        return r;
    l->initialized = true;
    l->connect.data = l;
    l->edge->unseen = true;
    return uv_tcp_connect(&l->connect, &l->tcp, address, on_connect);
}

static void connect_next(struct link *l)
{
    int r = connect_to(l, l->address->ai_addr);

    if (r < 0 && !(l->initialized && next_address(l))) /* no route, say */
        mark_broken(l, uv_strerror(r));
    if (r < 0 || !l->addresses->ai_next)
        return;
    l->next_ms = uv_now(&l->edge->loop) + l->patience_ms;
    if (l->next_ms < l->edge->next_ms)
        l->edge->next_ms = l->next_ms;
}

/* Leaves a silent address for the next one. */
static void leave_address(struct link *l)
{
    l->next_ms = 0;
    if (l->broken || l->writing)
        return;
    l->connected = false;
    l->out.len = 0; /* drop the Hello */
    l->silent = true;
    next_address(l);
}

static void leave_silent_addresses(struct client_uv *e)
{
    uint64_t now = uv_now(&e->loop);
    struct link *l;
    uint32_t i;

    if (now < e->next_ms)
        return;
    e->next_ms = SESSION_WAIT_FOREVER;
    for (i = 0; i < e->n_links; i++) {
        l = e->links[i];
        if (l && l->next_ms && now >= l->next_ms)
            leave_address(l);
        else if (l && l->next_ms && l->next_ms < e->next_ms)
            e->next_ms = l->next_ms;
    }
}

static void on_names(uv_async_t *async)
{
    struct client_uv *e = async->data;
    const struct addrinfo *list;
    struct link *l;
    uint32_t i;
    int status;

    for (i = 0; i < e->n_links; i++) {
        l = e->links[i];
        if (!l || !l->lookup || l->addresses || l->broken ||
            !lookup_answer(l->lookup, &status, &list))
            continue;
        if (status != 0) {
            mark_broken(l, gai_strerror(status));
            continue;
        }
        l->addresses = l->address = list;
        l->patience_ms = ADDRESS_MS;
        connect_next(l);
    }
    lookups_tidy(&e->lookups, false);
}

/* Called from the thread of a lookup. */
static void wake(void *ctx)
{
    uv_async_send(&((struct client_uv *)ctx)->names);
}

static int link_connect(struct link *l, const char *text)
{
    struct sockaddr_in6 v6;
    struct sockaddr_in v4;
    struct address a;

    if (address_parse(slice_str(text), QUOIT_DEFAULT_PORT, &a) < 0)
        return UV_EINVAL;
    if (uv_ip4_addr(a.host, a.port, &v4) == 0)
        return connect_to(l, (struct sockaddr *)&v4);
    if (uv_ip6_addr(a.host, a.port, &v6) == 0)
        return connect_to(l, (struct sockaddr *)&v6);
    l->edge->unseen = true; /* the handle that wakes us may be new to the kernel, too */
    l->lookup = lookup_join(&l->edge->lookups, &a, client_uv_clock());
    return l->lookup ? 0 : UV_ENOMEM;
}

static int links_grow(struct client_uv *e, uint32_t conn)
{
    uint32_t n = e->session->pool.n_targets * e->session->pool.lanes;
    struct link **grown;

    if (conn < e->n_links)
        return 0;
    grown = realloc(e->links, n * sizeof(struct link *));
    if (!grown)
        return -ERR_NO_MEMORY;
    memset(grown + e->n_links, 0, (n - e->n_links) * sizeof(struct link *));
    e->links = grown;
    e->n_links = n;
    return 0;
}

/* Opens a placeholder on each of the descriptors 0 to 2 that the program has closed. Otherwise a
 * socket could get such a number: printed output would go into it, and libuv aborts when it closes
 * it. Reading or writing a placeholder fails. */
static void fill_standard_descriptors(void)
{
    int fd;

    do
        fd = open("/dev/null", O_PATH);
    while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0)
        close(fd);
}

static void start(struct client_uv *e, uint32_t conn, const char *address)
{
    struct link *l = links_grow(e, conn) < 0 ? NULL : calloc(1, sizeof(*l));
    int r;

    if (!l) {
        session_lost(e->session, uv_now(&e->loop), conn, "out of memory");
        return;
    }
    assert(!e->links[conn]);
    fill_standard_descriptors();
    l->edge = e;
    l->conn = conn;
    e->links[conn] = l;
    r = link_connect(l, address);
    if (r < 0)
        mark_broken(l, uv_strerror(r));
}

/* ---- a turn ------------------------------------------------------------------------------ */

static void send_one(struct client_uv *e, const struct session_action *a)
{
    struct link *l = e->links[a->conn];

    assert(l && l->connected);
    if (session_pack(e->session, uv_now(&e->loop), a->slot, &l->out) < 0)
        return;
    mark_dirty(l);
    if (l->out.len >= OUT_BYTES_HIGH)
        set_blocked(l);
}

static void act(struct client_uv *e)
{
    struct session_action a;
    uint32_t n;

    uv_update_time(&e->loop); /* callbacks may have been slow, and requests carry the time left */
    for (n = 0; n < ACTIONS_PER_TURN && session_next(e->session, uv_now(&e->loop), &a); n++) {
        switch (a.type) {
        case SESSION_CONNECT:
            start(e, a.conn, a.address);
            break;
        case SESSION_CLOSE:
            if (a.conn < e->n_links && e->links[a.conn])
                link_close(e->links[a.conn]);
            break;
        case SESSION_SEND:
            send_one(e, &a);
            break;
        case SESSION_PROBE:
            if (session_probe(&e->links[a.conn]->out) == 0)
                mark_dirty(e->links[a.conn]);
            break;
        case SESSION_DONE:
            e->n_done++;
            e->done(e->ctx, &a.done);
            uv_update_time(&e->loop);
            break;
        }
    }
    flush_all(e);
}

/* Handles the bytes and failures that libuv's callbacks have noted. */
static void collect(struct client_uv *e)
{
    struct link *l;
    const char *reason;
    uint32_t conn;

    while ((l = e->ready)) {
        e->ready = l->next_ready;
        l->in_ready = false;
        if (l->in.len > l->in_used)
            drain(l); /* answers first: they may have come with the end of the stream */
        if (l->closing || !l->broken)
            continue;
        reason = l->broken;
        conn = l->conn;
        link_close(l);
        session_lost(e->session, uv_now(&e->loop), conn, reason);
    }
}

/* Stops the run, or it would block: libuv fires due timers first and then waits for the next timer,
 * which may not exist. */
static void on_turn_timer(uv_timer_t *timer)
{
    ((struct client_uv *)timer->data)->armed_ms = 0;
    uv_stop(timer->loop);
}

/* Makes the timer fire at `at_ms` or earlier. An earlier timer is left as it is: it costs one extra
 * turn, while moving it would cost time in every turn. */
static void arm(struct client_uv *e, uint64_t at_ms)
{
    uint64_t now = uv_now(&e->loop);

    if (e->armed_ms && e->armed_ms <= at_ms)
        return;
    e->armed_ms = at_ms;
    uv_timer_start(&e->timer, on_turn_timer, at_ms > now ? at_ms - now : 0, 0);
}

static void run(struct client_uv *e, uv_run_mode mode)
{
    e->unseen = false;
    uv_run(&e->loop, mode);
    e->looked_ns = uv_hrtime();
}

/* After a pause, reads replies and notices closed connections before anything is sent. */
static void look(struct client_uv *e)
{
    int n;

    if (uv_hrtime() - e->looked_ns < PAUSE_NS || !session_has_to_send(e->session))
        return;
    for (n = 0; n < LOOKS_MAX; n++) {
        run(e, UV_RUN_NOWAIT);
        if (!e->ready)
            break;
        collect(e);
    }
}

int client_uv_turn(struct client_uv *e, uint64_t timeout_ms)
{
    uint64_t now, deadline;

    e->n_done = 0;
    look(e);
    act(e);
    now = uv_now(&e->loop);
    deadline = client_uv_deadline(e);
    if (e->n_done > 0 || e->ready || timeout_ms == 0 || deadline <= now) {
        run(e, UV_RUN_NOWAIT);
    } else {
        if (deadline > now + timeout_ms)
            deadline = now + timeout_ms;
        arm(e, deadline);
        run(e, UV_RUN_ONCE);
    }
    collect(e);
    leave_silent_addresses(e);
    session_tick(e->session, uv_now(&e->loop));
    look(e); /* callbacks may have taken long */
    act(e);
    return e->n_done;
}

uint64_t client_uv_deadline(const struct client_uv *e)
{
    uint64_t deadline = session_deadline(e->session);

    return deadline < e->next_ms ? deadline : e->next_ms;
}

int client_uv_flush(struct client_uv *e)
{
    e->n_done = 0;
    act(e);
    return e->n_done;
}

bool client_uv_pending(const struct client_uv *e)
{
    return e->unseen || e->ready;
}

uint64_t client_uv_now(const struct client_uv *e)
{
    return uv_now(&e->loop);
}

void client_uv_refresh(struct client_uv *e)
{
    uv_update_time(&e->loop);
}

uint64_t client_uv_clock(void)
{
    return uv_hrtime() / 1000000; /* as libuv counts a loop's time */
}

int client_uv_fd(const struct client_uv *e)
{
    return uv_backend_fd(&e->loop);
}

uint64_t client_uv_seed(void)
{
    uint64_t seed;

    if (uv_random(NULL, NULL, &seed, sizeof(seed), 0, NULL) < 0)
        seed = uv_hrtime() ^ (uint64_t)getpid() << 42;
    return seed;
}

/* ---- life -------------------------------------------------------------------------------- */

int client_uv_new(struct session *session, client_uv_done done, void *ctx, struct client_uv **ret)
{
    struct client_uv *e = calloc(1, sizeof(*e));

    if (!e)
        return -ERR_NO_MEMORY;
    e->session = session;
    e->next_ms = SESSION_WAIT_FOREVER;
    e->done = done;
    e->ctx = ctx;
    arena_init(&e->arena, WIRE_ARENA_BUDGET_RING);
    fill_standard_descriptors();
    if (uv_loop_init(&e->loop) < 0) {
        arena_deinit(&e->arena);
        free(e);
        return -ERR_IO;
    }
    uv_timer_init(&e->loop, &e->timer);
    e->timer.data = e;
    uv_async_init(&e->loop, &e->names, on_names); /* cannot fail: the loop has one itself */
    e->names.data = e;
    e->lookups = (struct lookups){.wake = wake, .ctx = e};
    *ret = e;
    return 0;
}

int client_uv_fork(struct client_uv *e)
{
    uint32_t i;

    /* Drops the lookups untouched: their threads exist only in the parent, and one may have held a
     * lock at the fork. */
    e->lookups.first = NULL;
    for (i = 0; i < e->n_links; i++) {
        if (e->links[i])
            e->links[i]->lookup = NULL;
    }
    fill_standard_descriptors();
    return uv_loop_fork(&e->loop) < 0 ? -ERR_IO : 0;
}

void client_uv_free(struct client_uv *e)
{
    uint32_t i;

    if (!e)
        return;
    for (i = 0; i < e->n_links; i++) {
        if (e->links[i])
            link_close(e->links[i]);
    }
    lookups_tidy(&e->lookups, true);
    uv_close((uv_handle_t *)&e->names, NULL);
    uv_close((uv_handle_t *)&e->timer, NULL);
    while (uv_run(&e->loop, UV_RUN_DEFAULT) != 0)
        ;
    uv_loop_close(&e->loop);
    arena_deinit(&e->arena);
    free(e->links);
    free(e);
}
