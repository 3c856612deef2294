/* client: a few clients that put, get, delete and scan through random nodes, and remember.
 *
 * Each request is a call of its own with a value of its own; nothing that may have been sent is
 * sent again. A connection lives as long as the call: when the node goes down, or the client hangs
 * up, a write that was under way is of unknown outcome. */
#include "tests/sim/backups.h"
#include "tests/sim/feed.h"
#include "tests/sim/queries.h"

#include "proto/base/err.h"
#include "server/core/seam/batch_step.h"

#include <stdio.h>
#include <stdlib.h>

/* Beyond its deadline an answer may be late by what the way takes, timers' grain, and drift. */
#define SLACK_US (100 * MS)
/* Gets that travel together arrive at multiples of this time. */
#define CROWD_US (30 * MS)
/* Per mille of a client's turns that send a pipeline, and of those that may fill a batch. */
#define PIPELINE_SHARE 100u
#define LONG_PIPELINE_SHARE 20u
#define PIPELINE_CALLS 6u

struct key client_key(const struct world *w, uint32_t key, char text[16])
{
    if (w->scans)
        return scans_key(w, key);
    if (w->options.week)
        return week_key(w, key, text);
    if (w->options.skew)
        return balance_key(w, key, text);
    if (strong_has(w, key))
        return strong_key(w, key);
    if (w->parts) /* two keys for each first part */
        snprintf(text, 16, "%c:k-%u", "agnt"[key / 2 % 4], key);
    else
        snprintf(text, 16, "key-%u", key);
    return (struct key){.bucket = expiry_bucket(w, key), .partition = slice_str(text)};
}

int client_key_index(const struct world *w, const struct key *key)
{
    char text[16];
    uint32_t i;

    if (w->scans)
        return scans_key_index(w, key);
    if (w->options.week)
        return week_key_index(w, key);
    if (w->options.skew)
        return balance_key_index(w, key);
    if (w->strong && strong_key_index(w, key) >= 0)
        return strong_key_index(w, key);
    if (key->partition.len != 5 || key->sort.len != 0)
        return -1;
    i = key->partition.data[4] - '0';
    if (i >= w->n_keys || !slice_equal(key->partition, client_key(w, i, text).partition))
        return -1;
    return key->bucket == expiry_bucket(w, i) ? (int)i : -1;
}

/* The call's number in decimal, padded: says who wrote it, and takes one blob or many. */
static struct slice value_of(uint64_t call, char out[SIM_VALUE_MAX])
{
    size_t len = call % 5 == 0 ? 200 + call * 7 % 400 : 24;

    memset(out, '.', len);
    snprintf(out, 22, "%020llu", (unsigned long long)call);
    out[20] = '.';
    out[21] = '.';
    return slice_of(out, len);
}

/* ---- calling ----------------------------------------------------------------------------- */

static uint64_t remember(struct world *w, const struct call *c)
{
    struct history *h = &w->history;

    if (h->n_calls == h->cap_calls) {
        h->cap_calls = h->cap_calls ? h->cap_calls * 2 : 1024;
        h->calls = realloc(h->calls, h->cap_calls * sizeof(*c));
        if (!h->calls)
            abort();
    }
    h->calls[h->n_calls] = *c;
    return h->n_calls++;
}

static void fill_request(struct world *w, uint64_t id, const struct call *c, char *key_text,
                         char *value_text, struct wire_request *req)
{
    const struct client *client = &w->clients[c->client];

    *req = (struct wire_request){.id = id,
                                 .deadline_ms = (uint32_t)(c->deadline_us / MS),
                                 .hlc = client->echoes ? client->hlc : 0,
                                 .until = c->until,
                                 .op = c->op,
                                 .level = c->level};
    if (c->backup) {
        backups_fill_request(w, c, req);
        return;
    }
    if (c->reader) {
        feed_fill_request(w, c, req);
        return;
    }
    if (c->querier) {
        queries_fill_request(w, c, req);
        return;
    }
    if (c->task) {
        strong_fill_request(w, c, req);
        return;
    }
    if (c->op == OP_SCAN && c->scanner) {
        scans_fill_request(w, c, req);
        return;
    }
    if (c->op == OP_SCAN) {
        req->key.bucket = expiry_bucket(w, c->key);
        if (bucket_is_own(req->key.bucket)) {
            req->u.scan.is_range = true;
            req->u.scan.range.key = client_key(w, c->key, key_text).partition;
        } else {
            req->u.scan.partition = c->partition;
            req->u.scan.n_partitions = SIM_PARTITIONS;
        }
        req->u.scan.page_bytes = c->whole ? 0 : 1 + (uint32_t)sim_below(w, 300);
        return;
    }
    req->key = client_key(w, c->key, key_text);
    if (c->op == OP_DELETE)
        req->u.stamp = c->stamp;
    if (c->op != OP_PUT)
        return;
    req->value =
        c->kind ? values_write(id * VALUES_KINDS + c->kind, value_text) : value_of(id, value_text);
    req->u.life = c->life;
}

/* In one run of eight, gets reach a node together and at one worker, so that they can share a
 * question. Those runs make batches (node.c). */
static bool travels_in_crowd(const struct world *w, const struct call *c)
{
    return c->op == OP_GET && w->options.seed % 8 == 7;
}

static void send_call(struct world *w, uint64_t id)
{
    struct call *c = &w->history.calls[id];
    struct node *n = &w->nodes[c->node];
    struct wire_request req;
    char key_text[16], value_text[SIM_VALUE_MAX];
    struct item item = {.type = ITEM_REQUEST, .node = (uint16_t)c->node, .a = id};
    uint64_t at_us;

    fill_request(w, id, c, key_text, value_text, &req);
    w->scratch.len = 0;
    if (wire_request_pack(&req, &w->scratch) < 0) {
        sim_fail(w, "a request cannot be packed");
        return;
    }
    w->stats.n_requests++;
    item.bytes = blob_copy(buf_slice(&w->scratch));
    item.worker = (uint16_t)sim_below(w, n->n_workers);
    at_us = w->now_us + c->late_us + n->slow_us + sim_delay(w, 2 * MS);
    if (w->pipeline_us) { /* to the worker that an edge would forward it to */
        if (!parts_is_closed(w, c->key))
            item.worker = (uint16_t)ring_owner(rings_newest(w), c->partition, n->n_workers);
        at_us = w->pipeline_us;
    } else if (travels_in_crowd(w, c)) {
        item.worker = 0;
        at_us += CROWD_US - at_us % CROWD_US;
    }
    sim_push(w, at_us, item);
    sim_push(w, w->now_us + c->deadline_us + c->deadline_us / 50 + SLACK_US,
             (struct item){.type = ITEM_LATE, .a = id});
    if (w->enabled[FAULT_GONE] && !w->healed && sim_chance(w, 30)) {
        w->stats.faults[FAULT_GONE]++;
        sim_push(w, w->now_us + sim_delay(w, 20 * MS), (struct item){.type = ITEM_CLOSED, .a = id});
    }
}

void client_call(struct world *w, uint32_t client, struct call call)
{
    struct node *n = &w->nodes[call.node];
    uint64_t id;

    call.client = client;
    call.start_us = w->now_us;
    call.generation = n->generation;
    if (!n->alive)
        return; /* nobody answers: nothing was sent */
    check_started(w, &call);
    if (call.op == OP_PUT && !call.task && !call.kind)
        call.kind = queries_draw_kind(w);
    /* As one that may be sent again. */
    if (!call.must_succeed && !call.stamp && w->history.n_calls % (call.task ? 16 : 2) == 1)
        call.until = version_hlc_from_ms(node_wall_ms(w, n) + w->history.n_calls * 7 % 400);
    id = remember(w, &call);
    w->clients[client].n_open++;
    sim_trace(w, "call %llu: client %u, %s %u (partition %u) at level %d through n%u",
              (unsigned long long)id, client, op_table[call.op].label, call.key, call.partition,
              call.level, call.node);
    if (call.stamp)
        sim_trace(w, "  with the stamp %llx", (unsigned long long)call.stamp);
    send_call(w, id);
}

enum wire_level client_draw_level(struct world *w)
{
    uint64_t r = sim_below(w, 100);

    return majority_level(w, r < 55   ? LEVEL_QUORUM
                             : r < 75 ? LEVEL_ALL
                             : r < 90 ? LEVEL_ONE
                                      : LEVEL_DEFAULT);
}

static enum wire_op draw_op(struct world *w)
{
    uint64_t r = sim_below(w, 100);
    uint64_t puts_end = w->lurks ? 55 : 85;

    if (w->scans || w->feed || w->queries) /* few gets, which would repair what these are to meet */
        return r < 20 ? OP_GET : r < 72 ? OP_PUT : OP_DELETE;
    return r < 45 ? OP_GET : r < puts_end ? OP_PUT : r < 95 ? OP_DELETE : OP_SCAN;
}

/* A corrupt record that the call cannot do without: nothing repairs it yet. A scan meets those
 * of other keys, too. */
static bool in_the_way(const struct world *w, const struct call *call)
{
    bool any = false;

    for (uint32_t i = 0; i < w->n_keys; i++)
        any |= w->rotten[i];
    return call->op == OP_SCAN ? any : call->level == LEVEL_ALL && w->rotten[call->key];
}

/* A stamp from a clock that was ahead is refused. So is one below a floor, while some slot holds a
 * record between the two. */
static bool has_bad_stamp(const struct world *w, const struct call *call)
{
    return call->stamp &&
           (version_wall_ms(call->stamp) > verdict_true_ms(w) + SLACK_US / MS || w->purge_age_ms);
}

/* Splits and merges alone fail no request. */
static bool is_undisturbed(const struct world *w, const struct call *call)
{
    return w->parts && w->is_calm && w->now_us >= SIM_STARTED_US &&
           expiry_bucket(w, call->key) != parts_bucket(w, SIM_BUCKET_DOOMED);
}

void client_draw_deadline(struct world *w, struct call *call)
{
    call->deadline_us =
        (sim_chance(w, 200) ? 5 + sim_below(w, 100) : 500 + sim_below(w, 2000)) * MS;
    if (!w->demanding && (call->task || !is_undisturbed(w, call)))
        return;
    call->deadline_us = 3 * SECOND;
    call->must_succeed = !in_the_way(w, call) && !has_bad_stamp(w, call) &&
                         !expiry_is_dropped(w, call->key) &&
                         (call->op != OP_PUT || !parts_is_closed(w, call->key));
}

static struct call draw_call(struct world *w, enum wire_op op, uint32_t node)
{
    struct call call = {.op = op, .node = node};

    call.level = client_draw_level(w);
    call.key = (uint32_t)sim_below(w, w->n_keys - w->n_strong_keys);
    call.whole = sim_chance(w, 500);
    call.partition = check_partition(w, call.key);
    call.life = expiry_draw_life(w);
    if (w->scans && call.op == OP_DELETE && sim_chance(w, 500))
        call.stamp = scans_draw_stamp(w, call.key);
    client_draw_deadline(w, &call);
    return call;
}

static void make_call(struct world *w, uint32_t index, enum wire_op op, uint32_t node)
{
    struct call call = draw_call(w, op, node);

    if (!rests_spare(w, call.key))
        client_call(w, index, call);
}

/* Calls that reach the node in one wake-up, and so make batches of several items. */
static void send_pipeline(struct world *w, uint32_t index, enum wire_op op, uint32_t node)
{
    bool is_long = op != OP_SCAN && sim_chance(w, LONG_PIPELINE_SHARE);
    uint64_t n = is_long ? BATCH_ITEMS_MAX + PIPELINE_CALLS : 2 + sim_below(w, PIPELINE_CALLS - 1);

    w->pipeline_us = w->now_us + w->nodes[node].slow_us + 1 + sim_delay(w, 2 * MS);
    for (uint64_t i = 0; i < n; i++)
        make_call(w, index, is_long || sim_chance(w, 600) ? op : draw_op(w), node);
    w->pipeline_us = 0;
}

static void take_turn(struct world *w, uint32_t index)
{
    enum wire_op op = draw_op(w);
    uint32_t node = (uint32_t)sim_below(w, w->n_nodes);

    if (node_makes_batches(w) && !w->healed && sim_chance(w, PIPELINE_SHARE))
        send_pipeline(w, index, op, node);
    else
        make_call(w, index, op, node);
}

void client_act(struct world *w, uint32_t index)
{
    struct client *client = &w->clients[index];

    if (!client->active)
        return;
    if (client->n_open < client->depth)
        take_turn(w, index);
    sim_push(w, w->now_us + 100 + sim_delay(w, w->healed ? 300 * MS : client->pause_us),
             (struct item){.type = ITEM_CLIENT, .a = index});
}

/* ---- answers ----------------------------------------------------------------------------- */

static void finish(struct world *w, uint64_t id, enum call_status status)
{
    struct call *c = &w->history.calls[id];

    c->status = status;
    w->clients[c->client].n_open--;
}

static void note_error(struct world *w, int code)
{
    switch (code) {
    case ERR_NO_QUORUM:
        w->stats.covers[COVER_NO_QUORUM]++;
        break;
    case ERR_DEADLINE:
        w->stats.covers[COVER_DEADLINE]++;
        break;
    case ERR_NO_SPACE:
        w->stats.covers[COVER_NO_SPACE]++;
        break;
    case ERR_CLOCK:
        w->stats.covers[COVER_CLOCK]++;
        break;
    case ERR_OVERLOADED:
        w->stats.covers[COVER_OVERLOADED]++;
        break;
    default:
        break;
    }
}

void client_answer(struct world *w, struct item *item)
{
    struct call *c = &w->history.calls[item->a];
    struct client *client = &w->clients[c->client];
    struct wire_response res;
    struct slice body = slice_of(item->bytes->data + LIMIT_FRAME_HEADER_BYTES,
                                 item->bytes->len - LIMIT_FRAME_HEADER_BYTES);
    int code;

    if (c->status != CALL_PENDING)
        return; /* the connection was closed before */
    arena_reset(&w->arena, WIRE_ARENA_BUDGET(body.len));
    if (wire_response_unpack(body, &w->arena, &res) < 0 || res.id != item->a) {
        sim_fail(w, "the answer to call %llu cannot be read", (unsigned long long)item->a);
        return;
    }
    client->hlc = res.hlc > client->hlc ? res.hlc : client->hlc;
    code = res.error.code;
    sim_trace(w, "call %llu: %s", (unsigned long long)item->a, code ? err_name(code) : "ok");
    note_error(w, code);
    if (code == 0)
        finish(w, item->a, CALL_DONE);
    else
        finish(w, item->a, code == ERR_UNKNOWN_OUTCOME ? CALL_UNKNOWN : CALL_REFUSED);
    if (c->backup) {
        backups_answer(w, item->a, &res);
        return;
    }
    if (c->reader) {
        feed_answer(w, item->a, &res);
        return;
    }
    if (c->querier) {
        queries_answer(w, item->a, &res);
        return;
    }
    if (c->task) {
        strong_answer(w, item->a, &res);
        return;
    }
    check_answer(w, item->a, &res);
    scans_answer(w, item->a, &res);
}

void client_closed(struct world *w, uint64_t id)
{
    if (w->history.calls[id].status != CALL_PENDING)
        return;
    finish(w, id, CALL_UNKNOWN);
    sim_trace(w, "call %llu: connection closed", (unsigned long long)id);
    if (w->history.calls[id].task)
        strong_answer(w, id, NULL);
    else if (w->history.calls[id].backup)
        backups_answer(w, id, NULL);
    else if (w->history.calls[id].reader)
        feed_answer(w, id, NULL);
    else if (w->history.calls[id].querier)
        queries_answer(w, id, NULL);
    else
        scans_answer(w, id, NULL);
}

void client_lost_node(struct world *w, uint32_t node)
{
    const struct history *h = &w->history;

    /* Calls live for seconds: those still open are among the last. */
    for (size_t i = h->n_calls;
         i-- > 0 && h->calls[i].start_us + (w->feed ? 20 : 10) * SECOND > w->now_us;)
        if (h->calls[i].status == CALL_PENDING && h->calls[i].node == node)
            sim_push(w, w->now_us + sim_delay(w, 10 * MS),
                     (struct item){.type = ITEM_CLOSED, .a = i});
}

/* Every request is answered in time, unless its node had an excuse since. */
void client_late(struct world *w, uint64_t id)
{
    const struct call *c = &w->history.calls[id];
    const struct node *n = &w->nodes[c->node];

    if (c->status != CALL_PENDING || n->generation != c->generation)
        return;
    if (n->disturbed_us + SLACK_US < c->start_us && n->paused_us < c->start_us && n->slow_us == 0)
        sim_fail(w, "call %llu through %s was not answered by its deadline", (unsigned long long)id,
                 n->name);
    else
        sim_push(w, w->now_us + 2 * SECOND, (struct item){.type = ITEM_CLOSED, .a = id});
}

void client_init(struct world *w)
{
    uint64_t pause = w->storm ? 30 * MS
                              : (sim_chance(w, 300)      ? 30
                                 : w->feed || w->queries ? 150
                                                         : 400) *
                                    MS;

    w->clients[SIM_CLIENT_SCANS].active = w->clients[SIM_CLIENT_STRONG].active = true;
    w->clients[SIM_CLIENT_QUERIES].active = true;
    for (uint32_t i = 0; i < w->n_clients; i++) {
        struct client *c = &w->clients[i];

        c->echoes = sim_chance(w, 500);
        c->active = true;
        c->depth = w->storm ? SIM_DEPTH_MAX : 1 + (uint32_t)sim_below(w, SIM_DEPTH_MAX);
        c->pause_us = pause;
        sim_push(w, 500 * MS + sim_below(w, SECOND), (struct item){.type = ITEM_CLIENT, .a = i});
    }
}
