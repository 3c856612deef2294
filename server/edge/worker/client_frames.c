/* client_frames: a client that speaks protobuf. Frames become requests; replies become frames.
 *
 * Protocol violations are refused here, with an error code. After content beyond a limit the
 * connection goes on. After bytes that are not a request it is closed, because the client is out of
 * step.
 *
 * The kernel chooses which worker accepts a connection. If the first request is a hello that asks
 * for another worker, the socket moves there with all unhandled bytes, the hello included, and that
 * worker answers. A connection stays if the core has already seen a request from it, or if its
 * hello was received as a large frame.
 */
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "server/core/activity/origins.h"
#include "server/edge/worker/client_base.h"
#include <inttypes.h>

/* The content of a request was refused by its checks. */
static __attribute__((noinline)) void refuse(struct conn *c, const struct wire_request *req, int rc)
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
    client_refuse(c, req->id, error);
    if (req->id == 0 && (rc == -ERR_BAD_REQUEST || rc == -ERR_NO_MEMORY)) {
        log_warn(c->loop->log, "closed a client whose request could not be parsed", "error=%s",
                 err_name(rc));
        conn_finish(c);
    }
}

static void take_zone(struct client *cl, struct slice zone)
{
    if (zone.len)
        cl->region = origins_region(zone);
}

/* True if the hello asks for another worker, and this connection can still move there. */
static __attribute__((noinline)) bool take_hello(struct client *cl,
                                                 const struct wire_hello_request *hello)
{
    uint32_t wanted = hello->worker;

    cl->n_software = (uint8_t)min_u64(hello->client.len, sizeof(cl->software));
    slice_put(cl->software, slice_of(hello->client.data, cl->n_software));
    take_zone(cl, hello->zone);
    if (wanted == 0 || wanted > cl->wl->node->n_workers || wanted - 1 == cl->wl->index)
        return false;
    cl->move_to = wanted - 1;
    return !cl->conn.large && !cl->known && conn_unsent(&cl->conn) == 0;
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
    if (req.op == OP_HELLO) {
        if (take_hello(cl, &req.u.hello))
            return CONN_MOVE_WITH;
        if (req.u.hello.is_optional && !client_optional_admit(cl, req.id))
            return CONN_NEXT;
    }
    if (client_must_wait(cl, &req, c->backlog_ms)) {
        conn_hold(c, HOLD_QUEUE);
        return CONN_AGAIN;
    }
    cl->known = true;
    cl->wl->has_read_large = false;
    client_ask(cl, &req, body);
    if (req.op == OP_GET || req.op == OP_PUT)
        return cl->wl->has_read_large ? CONN_NEXT : CONN_QUICK;
    if (req.op == OP_PING)
        take_zone(cl, req.u.ping.zone);
    return CONN_NEXT;
}

static bool on_large(struct conn *c, struct slice head)
{
    struct client *cl = (struct client *)c;
    struct wire_request req;
    int rc = auth_admit_user(&cl->auth, "a large request");

    if (rc == 0)
        return true;
    if (client_optional_refused(cl, rc))
        return false;
    meter_refused(&cl->wl->meters, OP_PUT, meter_outcome_of(rc));
    bool has_id = wire_request_peek(head, &req);
    client_send_refusal(c, has_id ? req.id : 0, rc, cl->wl->doorway.why, 0, 0);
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
    worker_loop_send(cl->wl, cl->move_to, letter);
}

/* A Redis client begins with '*' and a digit, and can show only an error in its own protocol. */
static bool tell_redis_client(struct conn *c, uint64_t header)
{
    static const char error[] = "-ERR this port of quoit is for its own clients: Redis clients "
                                "connect to the address of `quoitd --redis-listen`\r\n";
    uint8_t second = (uint8_t)(header >> 16);

    if (header >> 24 != '*' || second < '1' || second > '9' ||
        buf_append_slice(&c->out, slice_str(error)) < 0)
        return false;
    conn_sent(c);
    log_warn(c->loop->log, "closed a Redis client, which needs the address of --redis-listen",
             "error=%s", err_name(ERR_BAD_REQUEST));
    return true;
}

static void on_broken(struct conn *c, int error, uint64_t limit, uint64_t actual)
{
    const char *text = error == ERR_BAD_REQUEST ? WIRE_MALFORMED "a frame of length 0"
                       : error == ERR_TLS       ? conn_why(c)
                                                : err_text(error);

    if (error == ERR_FRAME_TOO_LARGE && tell_redis_client(c, actual))
        return;
    client_send_refusal(c, 0, error, text, limit, actual);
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

static void on_wake(struct client *cl)
{
    if (!client_postponed_wake(cl) && cl->conn.holds & HOLD_QUEUE) {
        conn_release(&cl->conn, HOLD_QUEUE);
        conn_resume(&cl->conn); /* at once, since its turn ends with this call */
    }
    client_optional_wake(cl);
}

static const struct client_protocol frames = {.handler = {.on_frame = on_frame,
                                                          .on_move = on_move,
                                                          .on_broken = on_broken,
                                                          .on_large = on_large,
                                                          .on_crowded = on_crowded,
                                                          .on_closed = client_closed,
                                                          .encode = wire_response_pack,
                                                          .encode_gap = wire_response_pack_gap,
                                                          .idle_closes = true,
                                                          .pauses = true},
                                              .bytes = sizeof(struct client),
                                              .on_wake = on_wake};

void client_accept_frames(void *worker_loop, int fd)
{
    client_accept(worker_loop, &frames, fd);
}

void client_take(struct worker_loop *wl, struct letter *letter)
{
    client_move_in(wl, &frames, letter);
}
