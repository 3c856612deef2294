/* client: a client's connection. Frames become requests for the core; replies become frames.
 *
 * Protocol violations are refused here, with an error code. After content beyond a limit the
 * connection goes on. After bytes that are not a request it is closed, because the client is out of
 * step.
 *
 * Every request passes the door (front/door.h) before the core or control sees it. A connection on
 * which nobody is logged in gets no memory for large frames, and is the first to make room.
 *
 * The kernel chooses which worker accepts a connection. If the first request is a hello that asks
 * for another worker, the socket moves there with all unhandled bytes, the hello included, and that
 * worker answers. A connection stays if the core has already seen a request from it, or if its
 * hello was received as a large frame.
 */
#include "server/edge/worker/client.h"
#include "proto/err.h"
#include "proto/number.h"
#include "server/edge/process/sockaddr.h"
#include "server/edge/security/audit.h"
#include "server/edge/security/guesses.h"
#include "server/edge/worker/question.h"
#include "server/edge/worker/worker_loop.h"
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

struct client {
    struct conn conn; /* first */
    struct tally_tab tab;
    struct worker_loop *wl;
    struct door door;
    uint64_t begun_ms;
    uint64_t n_requests;                            /* that have passed the door */
    uint32_t move_to;                               /* with CONN_MOVE_WITH: the worker asked for */
    bool counted;                                   /* in node.n_clients */
    bool refused;                                   /* in wl->n_refused */
    bool known;                                     /* the core has seen a request of it */
    uint8_t n_software, software[LIMIT_NAME_BYTES]; /* from its hello */
};
_Static_assert(offsetof(struct client, tab) == sizeof(struct conn), "client_tab finds it there");

/* Sets the error's `retryable`. Its code may have either sign. */
static void send_error(struct conn *c, uint64_t id, struct wire_error error)
{
    struct wire_response res = {.id = id, .error = error};

    res.error.code = abs(error.code);
    res.error.retryable = err_retryable(error.code);
    int rc = conn_respond(c, &res, 0);
    if (rc < 0 && rc != -ERR_CLOSED) /* closing tells the client, too */
        conn_close(c, -ERR_NO_MEMORY);
}

static void send_refusal(struct conn *c, uint64_t id, int error, const char *text, uint64_t limit,
                         uint64_t actual)
{
    send_error(c, id,
               (struct wire_error){
                   .code = error, .text = slice_str(text), .limit = limit, .actual = actual});
}

void client_send_error(struct conn *c, uint64_t id, int error, uint64_t limit, uint64_t actual)
{
    send_refusal(c, id, error, err_text(error), limit, actual);
}

void client_goodbye(struct conn *c)
{
    if (c->n_answers == 0)
        client_send_error(c, 0, ERR_SHUTTING_DOWN, 0, 0);
    conn_finish(c);
}

/* The content of a request was refused by its checks. */
static void refuse(struct conn *c, const struct wire_request *req, int rc)
{
    struct wire_error error = {.code = rc,
                               .text = slice_str(req->wrong ? req->wrong : err_text(rc))};
    const struct key *key = &req->key;
    size_t value_bytes = wire_request_value_bytes(req);

    if (req->op == OP_TXN && req->u.txn.n_items > 0) {
        const struct wire_txn_item *wrong = &req->u.txn.items[req->u.txn.n_items - 1];

        error.item = (uint32_t)req->u.txn.n_items;
        key = &wrong->key;
        value_bytes = wrong->value.len + wrong->update.if_value.len;
    }
    if (rc == -ERR_KEY_TOO_LARGE) {
        error.limit = LIMIT_KEY_BYTES;
        error.actual = key->partition.len + key->sort.len;
    } else if (rc == -ERR_VALUE_TOO_LARGE) {
        error.limit = req->op == OP_TXN ? LIMIT_TXN_BYTES : LIMIT_VALUE_BYTES;
        error.actual = value_bytes;
    }
    meter_refused(&((struct client *)c)->wl->meters, req->op, meter_outcome_of(rc));
    send_error(c, req->id, error);
    if (req->id == 0 && (rc == -ERR_BAD_REQUEST || rc == -ERR_NO_MEMORY)) {
        log_warn(c->loop->log, "closed a client whose request could not be parsed", "error=%s",
                 err_name(rc));
        conn_finish(c);
    }
}

/* True if the hello asks for another worker, and this connection can still move there. */
static bool take_hello(struct client *cl, const struct wire_hello_request *hello)
{
    uint32_t wanted = hello->worker;

    cl->n_software = (uint8_t)min_u64(hello->client.len, sizeof(cl->software));
    slice_put(cl->software, slice_of(hello->client.data, cl->n_software));
    if (wanted == 0 || wanted > cl->wl->node->n_workers || wanted - 1 == cl->wl->index)
        return false;
    cl->move_to = wanted - 1;
    return !cl->conn.large && !cl->known && conn_unsent(&cl->conn) == 0;
}

/* ---- logins -------------------------------------------------------------------------------- */

/* Answers a login that is counted as owed. rc: the door's. */
static void answer_login(struct client *cl, uint64_t id, uint64_t tag, int rc,
                         const struct wire_login_result *who)
{
    struct wire_response res = {.id = id, .type = RESULT_LOGIN, .u.login = *who};
    struct conn *c = &cl->conn;

    cl->tab = (struct tally_tab){0};
    conn_answered(c, 0);
    meter_answered(&cl->wl->meters, tag, meter_outcome_of(rc));
    if (rc < 0)
        send_refusal(c, id, rc, cl->wl->doorway.why, 0, 0);
    else if (conn_respond(c, &res, 0) < 0)
        client_send_error(c, id, ERR_NO_MEMORY, 0, 0);
}

static void take_login(struct client *cl, const struct wire_request *req, uint64_t tag)
{
    struct wire_login_result who = {0};
    int rc = door_login(&cl->door, req, tag, cl->wl->ring, &who);

    if (rc == DOOR_LATER)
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
    int rc = door_login_checked(&cl->door, letter->u.login.verdict, &who);
    answer_login(cl, letter->u.login.id, letter->u.login.tag, rc, &who);
    conn_release(&cl->conn, HOLD_LOGIN);
}

const struct wire_response *client_screen(struct conn *c, const struct effect *e, size_t bytes,
                                          struct wire_response *room)
{
    struct door *door = &((struct client *)c)->door;
    const struct wire_response *res = &e->u.reply.response;
    bool is_blind = e->u.reply.tag & CLIENT_TAG_BLIND;

    if (door->n_bills > 0)
        res = door_settle(door, res, bytes, room);
    if (door->state == DOOR_FREE)
        return res;
    if (is_blind && res->type == RESULT_TXN)
        return door_screen_txn(door, res, e->u.reply.txn, room);
    return door_screen(door, res, is_blind, room);
}

void client_asker(const struct conn *c, struct asker *ret)
{
    door_asker(&((const struct client *)c)->door, ret);
}

struct slice client_user(const struct conn *c)
{
    const struct door *door = &((const struct client *)c)->door;

    return slice_str(door->seat ? door->name : "");
}

/* ---- frames -------------------------------------------------------------------------------- */

/* A request that has passed the door goes to whoever answers it. */
static void hand_on(struct client *cl, const struct wire_request *req, struct slice body,
                    bool is_blind)
{
    struct conn *c = &cl->conn;
    uint64_t tag = meter_tag(&cl->wl->meters, req->op);

    cl->n_requests++;
    c->n_idle += req->op == OP_CHANGES;
    conn_owe_answer(c);
    if (req->op == OP_LOGIN) {
        take_login(cl, req, tag);
    } else if (question_is(cl->wl, req)) {
        question_ask(cl->wl, c, req, body, tag);
    } else {
        struct event event = {.type = EVENT_REQUEST,
                              .u.request = {.conn = c->id,
                                            .request = req,
                                            .waited_ms = c->waited_ms,
                                            .queued_ms = c->queued_ms,
                                            .tag = is_blind ? tag | CLIENT_TAG_BLIND : tag}};

        worker_loop_feed(cl->wl, &event);
    }
}

static enum conn_verdict on_frame(struct conn *c, struct slice body)
{
    struct client *cl = (struct client *)c;
    struct wire_request req;

    arena_reset(&c->loop->arena, WIRE_ARENA_BUDGET(body.len));
    int rc = wire_request_unpack(body, &c->loop->arena, &req);
    if (rc < 0) {
        refuse(c, &req, rc);
        return CONN_NEXT;
    }
    if (req.op == OP_HELLO && take_hello(cl, &req.u.hello))
        return CONN_MOVE_WITH;
    cl->known = true;
    cl->wl->has_read_large = false;
    rc = door_admit(&cl->door, &req, cl->wl->ring);
    if (rc < 0) {
        meter_refused(&cl->wl->meters, req.op,
                      cl->wl->doorway.limit ? METER_LIMITED : meter_outcome_of(rc));
        send_error(c, req.id, doorway_error(&cl->wl->doorway, rc));
    } else {
        hand_on(cl, &req, body, rc == DOOR_BLIND);
    }
    if (req.op == OP_GET || req.op == OP_PUT)
        return cl->wl->has_read_large ? CONN_NEXT : CONN_QUICK;
    if (req.op == OP_SCAN && rc >= 0 && cl->wl->recorder.n > 0)
        recorder_note_scan(&cl->wl->recorder, &req);
    return CONN_NEXT;
}

static bool on_large(struct conn *c, struct slice head)
{
    struct client *cl = (struct client *)c;
    struct wire_request req;
    int rc = door_admit_large(&cl->door);

    if (rc == 0)
        return true;
    meter_refused(&cl->wl->meters, OP_PUT, meter_outcome_of(rc));
    bool has_id = wire_request_peek(head, &req);
    send_refusal(c, has_id ? req.id : 0, rc, cl->wl->doorway.why, 0, 0);
    if (!has_id)
        conn_finish(c);
    return false;
}

static void on_move(struct conn *c, struct slice unread)
{
    struct client *cl = (struct client *)c;
    struct letter *letter = conn_move_out(c, unread);

    if (!letter) {
        client_send_error(c, 0, ERR_NO_MEMORY, 0, 0);
        conn_finish(c);
        return;
    }
    letter->u.socket.kind = SOCKET_CLIENT;
    cl->counted = false; /* the count moves along */
    list_append(&cl->wl->outboxes[cl->move_to], &letter->link);
}

static void on_broken(struct conn *c, int error, uint64_t limit, uint64_t actual)
{
    const char *text = error == ERR_BAD_REQUEST ? WIRE_MALFORMED "a frame of length 0"
                       : error == ERR_TLS       ? conn_why(c)
                                                : err_text(error);

    send_refusal(c, 0, error, text, limit, actual);
    if (error != ERR_TLS) /* on_closed logs that, with its sentence */
        log_warn(c->loop->log, "closed a client", "error=%s", err_name(error));
}

/* Refuses at the last sweep before the client gives up, so that it learns that nothing was
 * written. */
static bool on_crowded(struct conn *c, struct slice head, uint64_t waited_ms)
{
    struct wire_request req;

    if (!wire_request_peek(head, &req) || waited_ms + LOOP_SWEEP_MAX_MS < worker_patience_ms(&req))
        return false;
    client_send_error(c, req.id, ERR_OVERLOADED, 0, 0);
    meter_refused(&((struct client *)c)->wl->meters, OP_PUT, meter_outcome_of(ERR_OVERLOADED));
    log_warn(c->loop->log,
             "refused a large put: slower ones occupy the memory for frames of its size",
             "waited_ms=%" PRIu64, waited_ms);
    return true;
}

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

static void on_closed(struct conn *c)
{
    struct client *cl = (struct client *)c;
    struct worker_loop *wl = cl->wl;

    if (c->why)
        tell_tls(cl);
    slow_note_gone(wl, c);
    if (cl->counted)
        atomic_fetch_sub(&wl->node->n_clients, 1);
    if (cl->refused)
        wl->n_refused--;
    door_deinit(&cl->door);
    free(cl);
}

static const struct conn_handler handler = {.on_frame = on_frame,
                                            .on_move = on_move,
                                            .on_broken = on_broken,
                                            .on_large = on_large,
                                            .on_crowded = on_crowded,
                                            .on_closed = on_closed,
                                            .encode = wire_response_pack,
                                            .encode_gap = wire_response_pack_gap,
                                            .idle_closes = true,
                                            .pauses = true};

static struct client *client_new(struct worker_loop *wl, int fd, bool counted)
{
    struct conn_policy policy = {.tls = wl->node->tls,
                                 .plain_until_ms = wl->node->config.plain_until_ms};
    struct client *cl = calloc(1, sizeof(*cl));
    if (!cl) {
        close(fd);
        return NULL;
    }
    cl->wl = wl;
    cl->counted = counted;
    cl->begun_ms = loop_now_ms(&wl->loop);
    door_init(&cl->door, &wl->doorway, &cl->conn);
    if (conn_accept(&cl->conn, &wl->loop, &handler, fd, &policy) < 0) {
        free(cl);
        return NULL;
    }
    return cl;
}

static void refuse_connection(struct worker_loop *wl, int fd)
{
    log_warn(&wl->node->log, "too many connections", "limit=%u", wl->node->clients_max);
    meter_add(&wl->meters.conns_refused, 1);
    if (wl->n_refused >= REFUSED_MAX) {
        close(fd);
        return;
    }
    struct client *cl = client_new(wl, fd, false);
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
    bool may_be_free = cl->door.state == DOOR_NEW && !cl->wl->node->tls;

    return !may_be_free && !door_is_in(&cl->door) && cl->conn.state != CONN_CLOSING;
}

/* The client behind an entry of the loop's list, if it counts towards the limit; else NULL. */
static struct client *counted_client(struct list *at)
{
    struct conn *c = list_entry(at, struct conn, all);

    return c->handler == &handler && ((struct client *)c)->counted ? (struct client *)c : NULL;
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

        door_asker(&cl->door, &e.asker);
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
    struct guesser who = guesser_of(&first->conn.remote);
    uint32_t n = 0;

    for (struct list *at = &first->conn.all; at != &first->wl->loop.conns; at = at->next) {
        const struct client *cl = counted_client(at);

        n += cl && is_stranger(cl) && guesser_equal(guesser_of(&cl->conn.remote), who);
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
           !guesser_equal(guesser_of(&from), guesser_of(&cl->conn.remote)) && is_of_crowd(cl);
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

void client_accept_frames(void *worker_loop, int fd)
{
    struct worker_loop *wl = worker_loop;

    if (atomic_fetch_add(&wl->node->n_clients, 1) >= wl->node->clients_max) {
        /* undo the add, or count the evicted client out */
        atomic_fetch_sub(&wl->node->n_clients, 1);
        if (!make_room(wl, fd)) {
            refuse_connection(wl, fd);
            return;
        }
    }
    if (!client_new(wl, fd, true))
        atomic_fetch_sub(&wl->node->n_clients, 1);
}

void client_take(struct worker_loop *wl, struct letter *letter)
{
    struct client *cl = calloc(1, sizeof(*cl));

    if (cl) {
        cl->wl = wl;
        cl->counted = true;
        cl->begun_ms = loop_now_ms(&wl->loop);
        door_init(&cl->door, &wl->doorway, &cl->conn);
    }
    if (!cl || conn_move_in(&cl->conn, &wl->loop, &handler, letter) < 0) {
        free(cl);
        atomic_fetch_sub(&wl->node->n_clients, 1);
    }
}
