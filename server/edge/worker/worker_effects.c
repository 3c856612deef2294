/* worker_effects: carries out what the core asks for.
 *
 * Replies and sends are packed at once into their connection's out-buffer, because the core's bytes
 * live only until its next step. The store's effects are in worker_store.c and
 * worker_range_reads.c.
 *
 * A peer request that fails here (no memory for a copy, a link with too many unsent bytes) comes
 * back as a done event with the error. An effect whose connection or link is gone is dropped: the
 * core learns of that by itself.
 */
#include "proto/base/err.h"
#include "server/edge/worker/client_base.h"
#include "server/edge/worker/worker_loop.h"
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

/* ---- messages ------------------------------------------------------------------------------ */

/* Bytes of keys and values that a refusal would save. The envelope is small and not counted. */
static inline size_t payload_size(const struct wire_response *res)
{
    size_t size = 0;

    if (res->error.code)
        return 0;
    if (res->type == RESULT_GET)
        return res->u.get.value.len;
    if (res->type == RESULT_WRITE)
        return 0;
    if (res->type == RESULT_UPDATE)
        return res->u.update.value.len;
    if (res->type == RESULT_TXN)
        size = res->u.txn.replies.len;
    for (size_t i = 0; res->type == RESULT_TXN && i < res->u.txn.n_results; i++)
        size += res->u.txn.results[i].value.len;
    if (res->type == RESULT_SCAN)
        return records_payload(res->u.scan.records, res->u.scan.n_records) + res->u.scan.folded.len;
    if (res->type == RESULT_CHANGES)
        return records_payload(res->u.changes.records, res->u.changes.n_records);
    return size;
}

static bool tells_of_write(const struct wire_response *res)
{
    return !res->error.code &&
           (res->type == RESULT_WRITE || (res->type == RESULT_UPDATE && res->u.update.done) ||
            (res->type == RESULT_TXN && res->u.txn.outcome == TXN_DONE));
}

/* Packs the response, or an error in its place. Returns the code that the client gets. */
static int pack_reply(struct conn *c, const struct wire_response *res, size_t size)
{
    int rc = conn_respond(c, res, size);

    if (rc == 0)
        return res->error.code;
    if (rc != -ERR_CLOSED && tells_of_write(res))
        rc = -ERR_UNKNOWN_OUTCOME; /* the write is stored, so the client must not retry blindly */
    client_send_error(c, res->id, rc, 0, 0);
    return rc;
}

static void record_reply(struct worker_loop *wl, const struct effect *e, size_t size)
{
    const struct subject *s = &e->u.reply.subject;

    if (wl->recorder.n == 0)
        return;
    if (s->bucket == SUBJECT_TXN)
        request_sampler_note_txn(&wl->recorder, e->u.reply.txn);
    else
        request_sampler_note(&wl->recorder, s, size + s->n_written);
    request_counts_time_next(&wl->tally);
}

/* c: NULL if the client is gone. size: the response's payload. */
static inline __attribute__((always_inline)) void
count_reply(struct worker_loop *wl, struct conn *c, const struct effect *e, size_t size)
{
    const struct subject *s = &e->u.reply.subject;
    struct request_counts_tab *tab = c ? client_tab(c) : &wl->gone_tab;

    if (!request_counts_tab_fits(&wl->tally, tab, s)) {
        struct slice user = c ? client_user(c) : (struct slice){0};

        if (s->bucket == BUCKET_DECISIONS) /* stored scripts are no keys of a client */
            return;
        if (s->bucket == SUBJECT_TXN) { /* no tab fits it */
            uint32_t first = wl->tally.n_timed;

            request_counts_count_txn(&wl->tally, wl->ring, e->u.reply.txn, &e->u.reply.response,
                                     user, meter_tag_us(e->u.reply.tag & ~CLIENT_TAG_BLIND));
            request_counts_note_origin(&wl->tally, wl->ring, first, c ? client_region(c) : 0);
            record_reply(wl, e, size);
            return;
        }
        request_counts_tab_open(&wl->tally, tab, s, user);
    }
    if (request_counts_count(&wl->tally, tab, s, size + s->n_written)) {
        uint32_t first = wl->tally.n_timed;

        request_counts_time(&wl->tally, tab, s, meter_tag_us(e->u.reply.tag & ~CLIENT_TAG_BLIND));
        request_counts_note_origin(&wl->tally, wl->ring, first, c ? client_region(c) : 0);
        record_reply(wl, e, size);
    }
}

/* code: what the client has got. */
static inline enum meter_outcome outcome_of(const struct wire_response *res, int code)
{
    if (code)
        return meter_outcome_of(code);
    if (res->type == RESULT_GET)
        return res->u.get.found ? METER_OK : METER_NOT_FOUND;
    if (res->type == RESULT_UPDATE && !res->u.update.done)
        return METER_CONFLICT;
    return res->type == RESULT_TXN && res->u.txn.outcome == TXN_REFUSED ? METER_CONFLICT : METER_OK;
}

/* True if it has appended a small reply, after which conn_sent is due. */
static inline bool reply_to(struct worker_loop *wl, struct conn *c, const struct effect *e)
{
    const struct wire_response *res = &e->u.reply.response;
    size_t size = payload_size(res);
    int code = res->error.code;
    struct wire_response room;
    bool is_appended = false;

    if (e->u.reply.subject.bucket)
        count_reply(wl, c, e, size);
    if (c) {
        if (meter_tag_op(e->u.reply.tag) == OP_CHANGES)
            c->n_idle--;
        conn_answered(c, size);
        if (client_needs_screen((struct client *)c, e))
            res = client_screen((struct client *)c, e, size, &room);
        is_appended = conn_appends_small(c, res, size);
        code = is_appended ? res->error.code : pack_reply(c, res, size);
    }
    meter_answered(&wl->meters, e->u.reply.tag & ~CLIENT_TAG_BLIND, outcome_of(res, code));
    return is_appended;
}

/* Carries out the replies to one connection that begin at e. Returns the last of them. */
static const struct effect *run_replies(struct worker_loop *wl, const struct effect *e,
                                        const struct effect *end)
{
    uint64_t id = e->u.reply.conn;
    struct conn *c = loop_find_conn(&wl->loop, id);
    bool is_appended = false;

    do
        is_appended |= reply_to(wl, c, e++);
    while (e < end && e->type == EFFECT_REPLY && e->u.reply.conn == id);
    if (is_appended)
        conn_sent(c);
    return e - 1;
}

void worker_effects_reply(struct worker_loop *wl, const struct effect *e)
{
    run_replies(wl, e, e + 1);
}

/* The letter for a sibling. While too many bytes are on their way there, a large reply to a
 * read becomes a refusal. NULL: no memory, or no room for a request. */
static struct letter *sibling_letter(struct worker_loop *wl, uint32_t to,
                                     const struct wire_peer *msg, struct blob *owner)
{
    atomic_size_t *on_the_way = &wl->node->letter_bytes[to];
    size_t payload = peer_payload(msg);
    struct wire_peer refusal;
    struct letter *letter;

    if (msg->type == PEER_SCAN) /* its bounds are copied: a scan rewrites them when it aims anew */
        owner = NULL;
    if (payload <= CONN_ANSWER_SMALL_BYTES) /* bounded by the number of requests */
        return letter_peer(wl->index, msg, owner);
    bool crowded = atomic_load(on_the_way) > MAILBOX_PAYLOAD_MAX;
    if (crowded && (peer_asks_slot(msg->type) || msg->type == PEER_PASS))
        return NULL;
    if (crowded && peer_reply_is_refusable(msg)) {
        peer_refusal(msg, ERR_OVERLOADED, &refusal);
        return letter_peer(wl->index, &refusal, NULL);
    }
    letter = letter_peer(wl->index, msg, owner);
    if (!letter)
        return NULL;
    letter->u.peer.payload = payload;
    atomic_fetch_add(on_the_way, payload);
    return letter;
}

/* To a sibling: a copy goes into this wake-up's outbox. */
static void send_sibling(struct worker_loop *wl, const struct effect *e)
{
    uint32_t to = e->u.send.to.worker;
    struct letter *letter = sibling_letter(wl, to, &e->u.send.msg, e->u.send.owner);

    assert(to < wl->node->n_workers && to != wl->index);
    if (letter) {
        letter->u.peer.sent_ms = loop_now_ms(&wl->loop);
        if (e->u.send.msg.type == PEER_LEAD) /* or a later write of its key could overtake it */
            forward_batch_close(wl, to);
        worker_loop_send(wl, to, letter);
    } else if (peer_asks_slot(e->u.send.msg.type)) { /* as if its mailbox were full */
        dones_refuse(&wl->dones, &e->u.send.to, 0, &e->u.send.msg);
    } /* else like a lost message: its deadline ends it */
}

/* NULL: there is none now. */
static inline struct link *find_link(struct worker_loop *wl, const struct addr *to)
{
    if (to->kind == ADDR_LINK)
        return (struct link *)loop_find_conn(&wl->loop, to->link);
    assert(to->kind == ADDR_NODE); /* the core sends to itself inside a step */
    return peers_pick(&wl->peers, to->node, to->worker);
}

static void send_on_link(struct worker_loop *wl, struct link *link, const struct wire_peer *msg)
{
    if (link_send(link, msg) || !peer_asks_slot(msg->type))
        return;
    struct addr from = {.kind = ADDR_LINK, .node = link->node, .link = link->conn.id};
    dones_refuse(&wl->dones, &from, link->node, msg);
}

static void run_send(struct worker_loop *wl, const struct effect *e)
{
    struct link *link;

    if (e->u.send.to.kind == ADDR_WORKER)
        send_sibling(wl, e);
    else if ((link = find_link(wl, &e->u.send.to)))
        send_on_link(wl, link, &e->u.send.msg);
}

static inline bool sends_to(const struct effect *e, const struct addr *to)
{
    const struct addr *its = &e->u.send.to;

    return e->type == EFFECT_SEND && its->kind == to->kind && its->node == to->node &&
           its->worker == to->worker && its->link == to->link;
}

/* Sends a get, a put or a reply to those, together with the next such messages to its link. A batch
 * has them in a row, and operations one for each node in turn. Those further on are marked as sent,
 * by the address ADDR_SELF. Returns the last effect that needs no further look. */
static __attribute__((noinline)) struct effect *run_sends(struct worker_loop *wl, struct effect *e,
                                                          const struct effect *end)
{
    const struct wire_peer *msgs[BATCH_ITEMS_MAX];
    const struct addr to = e->u.send.to;
    struct effect *last = e;
    struct link *link;
    size_t n = 1;

    msgs[0] = &e->u.send.msg;
    for (struct effect *at = e + 1; at < end && n < BATCH_ITEMS_MAX; at++) {
        bool is_same = sends_to(at, &to);

        if (is_same ? !batch_runs_message(at->u.send.msg.type) : last > e && at == last + 1)
            break;
        if (!is_same)
            continue;
        msgs[n++] = &at->u.send.msg;
        if (at == last + 1)
            last = at;
        else
            at->u.send.to.kind = ADDR_SELF;
    }
    link = find_link(wl, &to);
    for (size_t i = link && n > 1 ? link_send_many(link, msgs, n) : 0; link && i < n; i++)
        send_on_link(wl, link, msgs[i]);
    return last;
}

/* ---- letters to the control thread ---------------------------------------------------------- */

/* A letter lost for lack of memory is made up for by the next change, or when a report misses
 * it. */
static void run_filling(struct worker_loop *wl, const struct effect *e)
{
    struct letter *letter = letter_new(LETTER_FILLING, wl->index);

    if (!letter)
        return;
    letter->u.filling.filling = e->u.filling.filling;
    letter->u.filling.pause_us = e->u.filling.pause_us;
    letter->u.filling.damaged = e->u.filling.damaged;
    loop_post_one(wl->node->control_loop, letter);
}

static void run_demand(struct worker_loop *wl, const struct effect *e)
{
    struct letter *letter = letter_new(LETTER_DEMAND, wl->index);

    if (!letter)
        return;
    letter->u.demand = e->u.demand.period;
    loop_post_one(wl->node->control_loop, letter);
}

/* ---- traces -------------------------------------------------------------------------------- */

static void run_trace(struct worker_loop *wl, const struct effect *e)
{
    struct logger *log = &wl->node->log;
    uint64_t a = e->u.trace.a, b = e->u.trace.b;

    switch (e->u.trace.type) {
    case TRACE_CLOCK_AHEAD:
        log_warn(log, "another clock is too far ahead and was not adopted",
                 "theirs_ms=%" PRIu64 " ours_ms=%" PRIu64, a, b);
        break;
    case TRACE_CLOCK_WAIT:
        log_debug(log, "writes wait for the clock's lease", "bound_ms=%" PRIu64 " wall_ms=%" PRIu64,
                  a, b);
        break;
    case TRACE_RESTAMP:
        log_debug(log, "a put got a new timestamp", "partition=%" PRIu64, a);
        break;
    case TRACE_RESTAMP_BLIND:
        log_debug(log, "a put got a new timestamp though it may have been read",
                  "partition=%" PRIu64, a);
        break;
    case TRACE_READ_REPAIR:
        log_debug(log, "a get repaired replicas", "partition=%" PRIu64 " slots=%" PRIu64, a, b);
        break;
    case TRACE_CORRUPT:
        log_error(log, "a stored record fails its checksum",
                  "partition=%" PRIu64 " token=%016" PRIx64, a, b);
        break;
    case TRACE_CONTRADICTION:
        log_error(log, "one replica has a value that the others have permanently deleted",
                  "partition=%" PRIu64 " token=%016" PRIx64, a, b);
        break;
    case TRACE_OVERLOADED:
        log_warn(log, "refusing requests: overloaded", "in_flight=%" PRIu64 " refused=%" PRIu64, a,
                 b);
        break;
    case TRACE_HEDGE:
        log_debug(log, "a replica was slow: asked another",
                  "partition=%" PRIu64 " asked_slot=%" PRIu64, a, b);
        break;
    case TRACE_NO_ROOM:
        log_debug(log, "a get leaves out a write that most replicas have no room for",
                  "partition=%" PRIu64, a);
        break;
    }
}

static void run_close_gap(struct worker_loop *wl, const struct effect *e)
{
    wl->node->store->ops->close_gap(wl->node->store, e->u.close_gap.serial, e->u.close_gap.below);
}

void worker_effects_run(struct worker_loop *wl, struct effects *effects)
{
    for (struct effect *e = effects->list, *end = e + effects->n; e < end; e++) {
        switch (e->type) {
        case EFFECT_REPLY:
            if (loop_of_conn(e->u.reply.conn) == wl->index)
                e += run_replies(wl, e, end) - e;
            else
                forward_reply(wl, e);
            break;
        case EFFECT_SEND:
            if (e->u.send.to.kind == ADDR_SELF)
                break;
            if (e + 1 < end && e->u.send.to.kind != ADDR_WORKER &&
                batch_runs_message(e->u.send.msg.type))
                e = run_sends(wl, e, end);
            else
                run_send(wl, e);
            break;
        case EFFECT_GET:
            worker_store_get(wl, e);
            break;
        case EFFECT_SCAN:
        case EFFECT_LEAVES:
        case EFFECT_SUM:
        case EFFECT_INFO:
            worker_range_read(wl, e);
            break;
        case EFFECT_PURGE:
            worker_store_purge(wl, e);
            break;
        case EFFECT_WIPE:
            worker_store_wipe(wl, e);
            break;
        case EFFECT_SAVE:
            worker_store_save(wl, e);
            break;
        case EFFECT_FILLING:
            run_filling(wl, e);
            break;
        case EFFECT_DEMAND:
            run_demand(wl, e);
            break;
        case EFFECT_CLOSE_GAP:
            run_close_gap(wl, e);
            break;
        case EFFECT_LOAD:
            worker_store_load(wl, e);
            break;
        case EFFECT_STORE:
            worker_store_write(wl, e);
            break;
        case EFFECT_SLOW:
            if (loop_of_conn(e->u.slow.conn) == wl->index)
                slow_report(wl, &e->u.slow);
            else
                forward_slow(wl, &e->u.slow);
            break;
        case EFFECT_TRACE:
            run_trace(wl, e);
            break;
        }
    }
}

int worker_effects_init(struct worker_loop *wl)
{
    wl->effects = malloc(sizeof(*wl->effects));
    return wl->effects ? dones_init(&wl->dones) : -ERR_NO_MEMORY;
}

void worker_effects_deinit(struct worker_loop *wl)
{
    worker_store_deinit(wl);
    dones_deinit(&wl->dones);
    free(wl->effects);
}
