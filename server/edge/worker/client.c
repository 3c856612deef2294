/* client: a client's connection, in any protocol: the way of its requests, and its place among the
 * connections of the node. The protocols are client_frames.c and ../redis/.
 *
 * Every request passes the auth layer (front/auth.h) before the core or control sees it. A
 * connection on which nobody is logged in gets no memory for large frames, and is the first to make
 * room.
 */
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "server/core/activity/origins.h"
#include "server/edge/process/sockaddr.h"
#include "server/edge/security/audit.h"
#include "server/edge/security/login_throttle.h"
#include "server/edge/worker/client_base.h"
#include "server/edge/worker/question.h"
#include <stdlib.h>
#include <unistd.h>

static const struct client_protocol *protocol_of(const struct client *cl)
{
    return (const struct client_protocol *)cl->conn.handler;
}

void client_refuse(struct conn *c, uint64_t id, struct wire_error error)
{
    struct wire_response res = {.id = id, .error = error};

    res.error.code = abs(error.code);
    res.error.retryable = err_retryable(error.code);
    int rc = conn_respond(c, &res, 0);
    if (rc < 0 && rc != -ERR_CLOSED) /* closing tells the client, too */
        conn_close(c, -ERR_NO_MEMORY);
}

void client_send_refusal(struct conn *c, uint64_t id, int error, const char *text, uint64_t limit,
                         uint64_t actual)
{
    client_refuse(c, id,
                  (struct wire_error){
                      .code = error, .text = slice_str(text), .limit = limit, .actual = actual});
}

void client_send_error(struct conn *c, uint64_t id, int error, uint64_t limit, uint64_t actual)
{
    client_send_refusal(c, id, error, err_text(error), limit, actual);
}

void client_goodbye(struct conn *c)
{
    if (c->n_answers == 0)
        client_send_error(c, 0, ERR_SHUTTING_DOWN, 0, 0);
    conn_finish(c);
}

/* ---- logins -------------------------------------------------------------------------------- */

/* Answers a login that is counted as owed. rc: from auth. */
static void answer_login(struct client *cl, uint64_t id, uint64_t tag, int rc,
                         const struct wire_login_result *who)
{
    struct wire_response res = {.id = id, .type = RESULT_LOGIN, .u.login = *who};
    struct conn *c = &cl->conn;

    cl->tab = (struct request_counts_tab){0};
    conn_answered(c, 0);
    meter_answered(&cl->wl->meters, tag, meter_outcome_of(rc));
    if (rc < 0)
        client_send_refusal(c, id, rc, cl->wl->doorway.why, 0, 0);
    else if (conn_respond(c, &res, 0) < 0)
        client_send_error(c, id, ERR_NO_MEMORY, 0, 0);
}

static void take_login(struct client *cl, const struct wire_request *req, uint64_t tag)
{
    struct wire_login_result who = {0};
    int rc = auth_login(&cl->auth, req, tag, cl->wl->ring, &who);

    if (rc == AUTH_LATER)
        conn_hold(&cl->conn, HOLD_LOGIN);
    else
        answer_login(cl, req->id, tag, rc, &who);
}

void client_password_checked(struct worker_loop *wl, const struct letter *letter)
{
    struct client *cl = (struct client *)loop_find_conn(&wl->loop, letter->u.login.conn);
    struct wire_login_result who = {0};

    if (!cl)
        return;
    int rc = auth_login_checked(&cl->auth, letter->u.login.verdict, &who);
    conn_release(&cl->conn, HOLD_LOGIN); /* first: the answer may begin the next login */
    answer_login(cl, letter->u.login.id, letter->u.login.tag, rc, &who);
}

const struct wire_response *client_screen(struct client *cl, const struct effect *e, size_t bytes,
                                          struct wire_response *room)
{
    struct auth *auth = &cl->auth;
    const struct wire_response *res = &e->u.reply.response;
    bool is_blind = e->u.reply.tag & CLIENT_TAG_BLIND;

    if (auth->n_bills > 0)
        res =
            auth_settle(auth, res, e->u.reply.subject.bucket == SUBJECT_TXN ? e->u.reply.txn : NULL,
                        bytes, room);
    if (auth->state == AUTH_FREE)
        return res;
    if (is_blind && res->type == RESULT_TXN)
        return auth_redact_txn(auth, res, e->u.reply.txn, cl->wl->ring, room);
    return auth_redact(auth, res, is_blind, room);
}

void client_asker(const struct conn *c, struct asker *ret)
{
    auth_asker(&((const struct client *)c)->auth, ret);
}

struct slice client_user(const struct conn *c)
{
    const struct auth *auth = &((const struct client *)c)->auth;

    return slice_str(auth->seat ? auth->name : "");
}

uint32_t client_region(const struct conn *c)
{
    return ((const struct client *)c)->region;
}

/* ---- requests ------------------------------------------------------------------------------ */

bool client_is_held(struct client *cl, struct wire_request *req, uint64_t since_ms)
{
    struct backpressure_ask ask = {.link = &cl->held,
                                   .request = req,
                                   .n_in_flight = cl->conn.n_answers - cl->conn.n_idle,
                                   .now_ms = loop_now_ms(&cl->wl->loop),
                                   .since_ms = since_ms};
    uint64_t until_ms = backpressure_hold(cl->wl->core, &ask);

    if (!until_ms)
        return false;
    cl->wl->has_held = true;
    client_wake(cl, until_ms);
    return true;
}

/* Counts a request that has passed the auth layer. Returns its tag. */
static inline uint64_t owe_answer(struct client *cl, enum wire_op op)
{
    cl->n_requests++;
    conn_owe_answer(&cl->conn);
    return meter_tag(&cl->wl->meters, op);
}

/* rc: of auth_admit. */
static inline __attribute__((always_inline)) void
ask_core(struct client *cl, const struct wire_request *req, uint64_t tag, int rc)
{
    const struct conn *c = &cl->conn;
    struct worker_loop *wl = cl->wl;
    struct forwarding_place place;
    struct event event; /* an initializer would clear the whole union */

    event.type = EVENT_REQUEST;
    event.u.request.conn = c->id;
    event.u.request.request = req;
    event.u.request.owner = NULL;
    event.u.request.waited_ms = c->waited_ms;
    event.u.request.queued_ms = c->queued_ms;
    event.u.request.tag = rc == AUTH_BLIND ? tag | CLIENT_TAG_BLIND : tag;
    event.u.request.place = NULL;
    event.u.request.is_forwarded = false;
    if (wl->forward.requests && forward_request(cl, &event, &place))
        return;
    /* A large reply must stop the reading before more are owed. */
    if (worker_loop_feed_request(wl, &event) == BATCH_READABLE &&
        c->answer_size > CONN_ANSWER_SMALL_BYTES)
        worker_loop_read_batches(wl);
}

/* For a feed consumer's request, whose history the core then returns. False: it was refused. */
static bool renew_history(struct client *cl, struct wire_request *req)
{
    const struct wire_feed_history *theirs =
        req->op == OP_CHANGES ? &req->u.changes->history : &req->u.scan.since->history;
    struct worker_loop *wl = cl->wl;
    int rc =
        directory_renew_history(wl->node->directory, ring_wire(wl->ring), loop_wall_ms(&wl->loop),
                                (struct wire_feed_history *)(uintptr_t)theirs);

    if (rc == 0)
        return true;
    meter_refused(&wl->meters, req->op, meter_outcome_of(rc));
    client_refuse(&cl->conn, req->id,
                  (struct wire_error){.code = rc,
                                      .text = slice_str(TOKEN_HISTORY_ROLLED_BACK),
                                      .is_rolled_back = rc == -ERR_TOO_OLD});
    return false;
}

/* Not inlined, so that a get or put does not pay for its stack frame. rc: of auth_admit. */
static __attribute__((noinline)) bool ask_any(struct client *cl, struct wire_request *req,
                                              struct slice body, int rc)
{
    struct worker_loop *wl = cl->wl;
    uint64_t tag;

    if (rc < 0) {
        if (client_optional_refused(cl, rc))
            return false;
        meter_refused(&wl->meters, req->op,
                      wl->doorway.limit ? METER_LIMITED : meter_outcome_of(rc));
        client_refuse(&cl->conn, req->id, auth_doorway_error(&wl->doorway, rc));
        return false;
    }
    if ((req->op == OP_CHANGES || (req->op == OP_SCAN && req->u.scan.since)) && wl->ring &&
        !renew_history(cl, req))
        return false;
    cl->conn.n_idle += req->op == OP_CHANGES;
    tag = owe_answer(cl, req->op);
    if (req->op == OP_LOGIN)
        take_login(cl, req, tag);
    else if (question_is(wl, req))
        question_ask(wl, &cl->conn, req, body, tag);
    else
        ask_core(cl, req, tag, rc);
    if (req->op != OP_SCAN)
        return true;
    scan_counts_note(&wl->tally.scans, req);
    if (wl->recorder.n > 0)
        request_sampler_note_scan(&wl->recorder, req);
    return true;
}

bool client_ask(struct client *cl, struct wire_request *req, struct slice body)
{
    const struct ring *ring = cl->wl->ring;
    int rc = auth_admit(&cl->auth, req, ring);

    if (rc < 0 || (req->op != OP_GET && req->op != OP_PUT && req->op != OP_UPDATE) || !ring ||
        worker_lacks_level(ring, req))
        return ask_any(cl, req, body, rc);
    ask_core(cl, req, owe_answer(cl, req->op), rc);
    return true;
}

void client_ask_unchecked(struct client *cl, const struct wire_request *req)
{
    struct event event = {.type = EVENT_REQUEST,
                          .u.request = {.conn = cl->conn.id,
                                        .request = req,
                                        .tag = meter_tag(&cl->wl->meters, req->op)}};

    conn_owe_answer(&cl->conn);
    worker_loop_feed_request(cl->wl, &event);
}

/* ---- waking -------------------------------------------------------------------------------- */

static void on_wake_timer(uv_timer_t *timer)
{
    struct worker_loop *wl = timer->data;
    struct list later;

    list_init(&later);
    list_splice(&later, &wl->wakes.later);
    wl->wakes.due_ms = UINT64_MAX;
    while (!list_empty(&later)) {
        struct client *cl = list_entry(later.next, struct client, waking);

        list_remove(&cl->waking);
        client_wake(cl, cl->wake_ms);
    }
}

void client_wake(struct client *cl, uint64_t due_ms)
{
    struct worker_loop *wl = cl->wl;
    bool is_due = due_ms <= loop_now_ms(&wl->loop);

    if (!list_empty(&cl->waking) && cl->wake_ms <= due_ms)
        return;
    cl->wake_ms = due_ms;
    list_remove(&cl->waking);
    list_append(is_due ? &wl->wakes.now : &wl->wakes.later, &cl->waking);
    if (is_due || due_ms >= wl->wakes.due_ms || wl->closing)
        return;
    wl->wakes.due_ms = due_ms;
    loop_set_timer(&wl->wakes.timer, on_wake_timer, due_ms);
}

void client_wakes_init(struct worker_loop *wl)
{
    list_init(&wl->wakes.now);
    list_init(&wl->wakes.later);
    wl->wakes.due_ms = UINT64_MAX;
    uv_timer_init(&wl->loop.uv, &wl->wakes.timer);
    wl->wakes.timer.data = wl;
}

void client_wakes_run(struct worker_loop *wl)
{
    struct list now;

    list_init(&now);
    list_splice(&now, &wl->wakes.now);
    while (!list_empty(&now)) {
        struct client *cl = list_entry(now.next, struct client, waking);

        list_remove(&cl->waking);
        protocol_of(cl)->on_wake(cl);
    }
}

void client_wakes_release(struct worker_loop *wl)
{
    for (struct list *link; (link = backpressure_next(wl->core));) {
        struct client *cl = list_entry(link, struct client, held);

        list_remove(&cl->waking);
        protocol_of(cl)->on_wake(cl);
    }
    wl->has_held = backpressure_has_queued(wl->core);
}

/* ---- coming and going ---------------------------------------------------------------------- */

/* The connection has ended for a reason of TLS. The client may know no more than an alert. */
static void tell_tls(const struct client *cl)
{
    const struct conn *c = &cl->conn;
    char from[ADDRESS_TEXT_BYTES] = "unknown";
    struct audit_entry entry = {.kind = AUDIT_REFUSAL,
                                .from = from,
                                .what = "connection of a client",
                                .outcome = err_name(ERR_TLS),
                                .why = c->why};

    if (c->remote.ss_family)
        address_sockaddr_text(&c->remote, from);
    log_warn(c->loop->log, "no TLS with a client", "address=%s reason=%s", LOG_STR(from),
             log_sentence(c->why).s);
    if (c->error == -ERR_TLS)
        audit_write(cl->wl->node->audit, &entry);
}

static void client_free(struct client *cl, const struct client_protocol *protocol)
{
    if (protocol->deinit)
        protocol->deinit(cl);
    list_remove(&cl->held);
    list_remove(&cl->waking);
    list_remove(&cl->optional);
    client_postponed_free(cl);
    auth_deinit(&cl->auth);
    forward_route_deinit(&cl->route);
    free(cl);
}

void client_closed(struct conn *c)
{
    struct client *cl = (struct client *)c;
    struct worker_loop *wl = cl->wl;

    if (c->why)
        tell_tls(cl);
    slow_report_gone(wl, c);
    if (cl->counted)
        atomic_fetch_sub(&wl->node->n_clients, 1);
    if (cl->refused)
        wl->n_refused--;
    client_free(cl, protocol_of(cl));
}

static struct client *client_new(struct worker_loop *wl, const struct client_protocol *protocol,
                                 bool counted)
{
    struct client *cl = calloc(1, protocol->bytes);

    if (!cl)
        return NULL;
    cl->wl = wl;
    cl->counted = counted;
    cl->region = ORIGINS_LOCAL;
    cl->begun_ms = loop_now_ms(&wl->loop);
    list_init(&cl->held);
    list_init(&cl->waking);
    list_init(&cl->optional);
    list_init(&cl->postponed);
    forward_route_init(&cl->route);
    auth_init(&cl->auth, &wl->doorway, &cl->conn);
    if (protocol->init)
        protocol->init(cl);
    return cl;
}

static struct client *client_open(struct worker_loop *wl, const struct client_protocol *protocol,
                                  int fd, bool counted)
{
    struct conn_policy policy = {.tls = wl->node->tls,
                                 .plain_until_ms = wl->node->config.plain_until_ms};
    struct client *cl = client_new(wl, protocol, counted);

    if (!cl) {
        close(fd);
        return NULL;
    }
    if (conn_accept(&cl->conn, &wl->loop, &protocol->handler, fd, &policy) < 0) {
        client_free(cl, protocol);
        return NULL;
    }
    return cl;
}

static void refuse_connection(struct worker_loop *wl, const struct client_protocol *protocol,
                              int fd)
{
    log_warn(&wl->node->log, "too many connections", "limit=%u", wl->node->clients_max);
    meter_add(&wl->meters.conns_refused, 1);
    if (wl->n_refused >= REFUSED_MAX) {
        close(fd);
        return;
    }
    struct client *cl = client_open(wl, protocol, fd, false);
    if (!cl)
        return;
    cl->refused = true;
    wl->n_refused++;
    client_send_error(&cl->conn, 0, ERR_TOO_MANY_CONNECTIONS, wl->node->clients_max,
                      wl->node->clients_max + 1);
    conn_finish(&cl->conn);
}

/* True if the client has to log in, and has not. */
static bool is_stranger(const struct client *cl)
{
    bool may_be_free = cl->auth.state == AUTH_NEW && !cl->wl->node->tls;

    return !may_be_free && !auth_is_in(&cl->auth) && cl->conn.state != CONN_CLOSING;
}

/* The client behind an entry of the loop's list, if it counts towards the limit; else NULL. */
static struct client *counted_client(struct list *at)
{
    struct conn *c = list_entry(at, struct conn, all);

    return c->handler->on_closed == client_closed && ((struct client *)c)->counted
               ? (struct client *)c
               : NULL;
}

void client_keep_routes(struct worker_loop *wl)
{
    for (struct list *at = wl->loop.conns.next; at != &wl->loop.conns; at = at->next) {
        struct client *cl = counted_client(at);

        if (cl)
            forward_keep_route(cl);
    }
}

struct blob *client_list(struct worker_loop *wl)
{
    uint64_t now_ms = loop_now_ms(&wl->loop);
    struct blob *list = blob_new(wl->loop.n_conns * sizeof(struct client_entry));
    size_t len = 0;

    for (struct list *at = wl->loop.conns.next; list && at != &wl->loop.conns; at = at->next) {
        const struct client *cl = counted_client(at);

        if (!cl || len == list->len)
            continue;
        struct client_entry e = {
            .wire = {.worker = wl->index,
                     .software.len = cl->n_software,
                     .tls = cl->conn.other != NULL,
                     .age_ms = now_ms - cl->begun_ms,
                     .idle_ms = minus_u64(now_ms, max_u64(cl->conn.active_ms, cl->begun_ms)),
                     .n_requests = cl->n_requests,
                     .n_waiting = cl->conn.n_answers,
                     .unsent_bytes = conn_unsent(&cl->conn)}};

        auth_asker(&cl->auth, &e.asker);
        memcpy(e.software, cl->software, sizeof(e.software));
        memcpy(list->data + len, &e, sizeof(e));
        len += sizeof(e);
    }
    if (list)
        list->len = len;
    return list;
}

/* True if the address of this stranger has CLIENT_CROWD of them, from this one on. */
static bool is_of_crowd(struct client *first)
{
    struct guesser who = login_guesser_of(&first->conn.remote);
    uint32_t n = 0;

    for (struct list *at = &first->conn.all; at != &first->wl->loop.conns; at = at->next) {
        const struct client *cl = counted_client(at);

        n += cl && is_stranger(cl) && login_guesser_equal(login_guesser_of(&cl->conn.remote), who);
        if (n == CLIENT_CROWD)
            return true;
    }
    return false;
}

/* True if the oldest stranger has to make room for the new connection at fd. */
static bool stranger_yields(struct client *cl, int fd)
{
    struct sockaddr_storage from;
    socklen_t len = sizeof(from);

    if (loop_now_ms(&cl->wl->loop) - cl->begun_ms >= CLIENT_LOGIN_MS)
        return true;
    return getpeername(fd, (struct sockaddr *)&from, &len) == 0 &&
           !login_guesser_equal(login_guesser_of(&from), login_guesser_of(&cl->conn.remote)) &&
           is_of_crowd(cl);
}

/* This worker's oldest stranger, if that yields. Without strangers, its longest-idle client: so a
 * flood of them does not push users out. Else NULL. */
static struct client *find_yielding(struct worker_loop *wl, int fd)
{
    uint64_t now_ms = loop_now_ms(&wl->loop);
    struct client *idlest = NULL;

    for (struct list *at = wl->loop.conns.next; at != &wl->loop.conns; at = at->next) {
        struct client *cl = counted_client(at);

        if (!cl)
            continue;
        if (is_stranger(cl)) /* the list is in order of arrival */
            return stranger_yields(cl, fd) ? cl : NULL;
        if ((!idlest || cl->conn.active_ms < idlest->conn.active_ms) &&
            conn_is_idle(&cl->conn, now_ms, CLIENT_YIELDS_MS))
            idlest = cl;
    }
    return idlest;
}

/* Otherwise unused connections would lock out new ones until idle-timeout. */
static bool make_room(struct worker_loop *wl, int fd)
{
    struct client *cl = find_yielding(wl, fd);

    if (!cl)
        return false;
    log_warn(&wl->node->log, "too many connections: closed an idle one", "limit=%u",
             wl->node->clients_max);
    cl->counted = false;
    conn_close(&cl->conn, 0);
    return true;
}

void client_accept(struct worker_loop *wl, const struct client_protocol *protocol, int fd)
{
    client_optional_yield(wl, wl->index);
    if (atomic_fetch_add(&wl->node->n_clients, 1) >= wl->node->clients_max) {
        /* undo the add, or count the evicted client out */
        atomic_fetch_sub(&wl->node->n_clients, 1);
        if (!make_room(wl, fd)) {
            refuse_connection(wl, protocol, fd);
            return;
        }
    }
    if (!client_open(wl, protocol, fd, true))
        atomic_fetch_sub(&wl->node->n_clients, 1);
}

void client_move_in(struct worker_loop *wl, const struct client_protocol *protocol,
                    struct letter *letter)
{
    struct client *cl = client_new(wl, protocol, true);

    if (cl && conn_move_in(&cl->conn, &wl->loop, &protocol->handler, letter) == 0)
        return;
    if (cl)
        client_free(cl, protocol);
    atomic_fetch_sub(&wl->node->n_clients, 1);
}
