/* feed_reader: the programs that read a feed. See feed.h.
 *
 *     open, with the saved token or anew --> take events, save the token at times --> stop --+
 *       ^                                                                                    |
 *       +------------------------------------------------------------------------------------+
 *
 * The copy outlives every stop, and the token only if it was saved. So after a crash the token is
 * older than the copy. A program that is told TOO_OLD forgets both. Like quoit_watch_open, it takes
 * no event and no token before every span has answered.
 */
#include "tests/sim/feed.h"

#include "proto/base/err.h"
#include "proto/base/number.h"
#include "tests/sim/strong.h"

#include <stdlib.h>

/* Pause before a reader looks again whether its bucket has a feed. */
#define NO_FEED_US (200 * MS)
/* A slow program's pause, at most: several settling rounds. */
#define SLOW_US (3 * SECOND)

/* ---- the beginning ----------------------------------------------------------------------- */

static bool wants(const struct watcher_config *config, struct key k)
{
    const struct range *r = &config->range;

    return k.bucket == config->bucket && (r->key.len == 0 || slice_equal(r->key, k.partition)) &&
           k.partition.len >= r->prefix.len &&
           slice_equal(slice_of(k.partition.data, r->prefix.len), r->prefix) &&
           order_span_has((struct order_span){r->from, r->to}, k.sort) &&
           order_span_has(config->keys, k.partition);
}

/* Some keys around that one. A reader of one partition key costs the least. */
static void draw_range(struct world *w, struct reader *r, struct key k)
{
    uint64_t kind = sim_below(w, 100);

    if (kind < (bucket_is_own(k.bucket) ? 15 : 70))
        r->config.range.key = k.partition;
    else if (kind < 80 && sim_chance(w, 200))
        r->config.range.prefix = slice_of(k.partition.data, 1 + sim_below(w, k.partition.len));
    else if (kind < 80 && sim_chance(w, 300))
        *(sim_chance(w, 500) ? &r->config.keys.low : &r->config.keys.high) = k.partition;
    if (sim_chance(w, 150))
        *(sim_chance(w, 500) ? &r->config.range.from : &r->config.range.to) = k.sort;
}

static void wake(struct world *w, struct reader *r, uint64_t at_us)
{
    at_us = max_u64(at_us, w->now_us + 1);
    if (r->wake_us > w->now_us && r->wake_us <= at_us)
        return;
    r->wake_us = at_us;
    sim_push(w, at_us, (struct item){.type = ITEM_READER, .a = r->index});
}

void feed_reader_init(struct world *w, struct reader *r, uint32_t key)
{
    struct key k = client_key(w, key, r->text);
    bool may_ask_all = !w->enabled[FAULT_ROT];
    char text[16];

    r->config = (struct watcher_config){.cluster = ring_wire(w->rings[0])->cluster_id,
                                        .bucket = k.bucket,
                                        .window = 16, /* kept seeds depend on it */
                                        .n_partitions = SIM_PARTITIONS};
    draw_range(w, r, k);
    r->config.level = may_ask_all && sim_chance(w, 100) ? LEVEL_ALL : LEVEL_QUORUM;
    r->config.replica = may_ask_all && sim_chance(w, 100) ? 1 + (uint32_t)sim_below(w, 3) : 0;
    r->config.keys_only = sim_chance(w, 150);
    r->config.once = r->index >= FEED_STEADY && sim_chance(w, 400);
    r->config.n_remembered = 1u << sim_below(w, 9);
    r->config.page_records = sim_chance(w, 600) ? 1 + (uint32_t)sim_below(w, 3) : 0;
    r->config.timeout_ms = 500 + (uint32_t)sim_below(w, 2000);
    r->config.lazy = r->config.timeout_ms % 4 == 0; /* a draw would change the kept seeds */
    r->config.bytes_max = sim_chance(w, 300) ? 1 + sim_below(w, 2000) : 1u << 20;
    for (uint32_t i = 0; i < w->n_keys; i++)
        r->wanted |= (uint64_t)wants(&r->config, client_key(w, i, text)) << i;
    r->life_us = r->index < FEED_STEADY ? 0 : (1 + sim_below(w, 8)) * SECOND;
    r->away_us = (sim_chance(w, 300) ? 20 : 3) * SECOND;
    r->slow = sim_chance(w, 400) ? 10 + (uint32_t)sim_below(w, 300) : 0;
    r->napping = sim_chance(w, 500) ? 150 : 0;
    r->saving = sim_chance(w, 500) ? 300 : 20;
    r->start_us = sim_delay(w, 6 * SECOND);
    buf_init(&r->token);
    wake(w, r, r->start_us);
}

/* ---- watches ----------------------------------------------------------------------------- */

static void save(struct reader *r)
{
    if (r->is_open && watcher_token(r->watcher, &r->token) < 0)
        abort();
}

void feed_reader_stop(struct world *w, struct reader *r, uint64_t start_us)
{
    sim_trace(w, "reader %u stops", r->index);
    if (w->feed->is_settling)
        save(r);
    watcher_free(r->watcher);
    r->watcher = NULL;
    r->is_open = r->is_ready = false;
    r->start_us = start_us;
    if (start_us != SIM_NEVER)
        wake(w, r, start_us);
}

static void begin_anew(struct world *w, struct reader *r)
{
    r->config.initial = r->config.once || sim_chance(w, 700);
    r->began_us = SIM_NEVER;
    for (uint32_t key = 0; key < w->n_keys; key++)
        r->copy[key] = (struct entry){.is_known = r->config.initial};
}

static void open_watch(struct world *w, struct reader *r)
{
    const char *token = r->token.len ? (const char *)r->token.data : NULL, *why = "";
    uint64_t feed = r->config.feed;
    int code;

    r->ring = (uint32_t)max_u64(r->ring, w->nodes[sim_below(w, w->n_nodes)].ring);
    r->config.epoch = ring_epoch(w->rings[r->ring]);
    r->start_us = w->now_us + NO_FEED_US;
    if (!ring_bucket_feed(w->rings[r->ring], r->config.bucket))
        return;
    r->config.feed = ring_bucket_feed(w->rings[r->ring], r->config.bucket);
    if (!token)
        begin_anew(w, r);
    code = watcher_new(&r->config, token, &r->watcher, &why);
    sim_trace(w, "reader %u of keys %llx opens%s, %s: %d", r->index, (unsigned long long)r->wanted,
              r->config.once ? " once" : "",
              token               ? token
              : r->config.initial ? "with all records"
                                  : "now",
              code);
    if (code != (token && feed != r->config.feed ? -ERR_TOO_OLD : 0))
        sim_fail(w, "reader %u opens with code %d: %s", r->index, code, why);
    if (code < 0) {
        w->stats.covers[COVER_FEED_OTHER]++;
        r->token.len = 0;
        return;
    }
    w->stats.covers[COVER_FEED_RESUMED] += token != NULL;
    r->n_watches++;
    r->busy_us = r->nap_us = 0;
    r->stop_us = r->life_us ? w->now_us + sim_below(w, r->life_us) : SIM_NEVER;
    feed_note_moment(w, &r->opened);
    feed_note_resumed(w, r);
}

static void stop_for_a_while(struct world *w, struct reader *r)
{
    feed_reader_stop(w, r, w->now_us + MS + sim_delay(w, r->away_us));
}

/* feed_check.c has judged the answer that was TOO_OLD. */
static void give_up(struct world *w, struct reader *r)
{
    const char *text = "";
    int code = watcher_failure(r->watcher, &text);
    bool is_dropped = ring_has_dropped(rings_newest(w), r->config.bucket);

    sim_trace(w, "reader %u fails: %s", r->index, text);
    if (code != -ERR_TOO_OLD && !(code == -ERR_UNKNOWN_BUCKET && is_dropped))
        sim_fail(w, "reader %u fails for good: %s: %s", r->index, err_name(-code), text);
    w->stats.covers[r->refusal] += code == -ERR_TOO_OLD;
    feed_reader_stop(w, r, is_dropped ? SIM_NEVER : w->now_us + NO_FEED_US);
    r->token.len = 0;
}

/* ---- requests ---------------------------------------------------------------------------- */

static uint32_t draw_node(struct world *w, const struct wire_request *req)
{
    const struct wire_id *id =
        req->op == OP_CHANGES ? &req->u.changes->node : &req->u.scan.since->node;

    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (memcmp(id, &w->nodes[i].id, sizeof(*id)) == 0 && w->nodes[i].alive &&
            sim_chance(w, 500))
            return i;
    for (uint32_t n_tries = 1;; n_tries++) {
        uint32_t i = (uint32_t)sim_below(w, w->n_nodes);

        if (w->nodes[i].alive || n_tries == 2 * w->n_nodes)
            return i;
    }
}

static void send_ask(struct world *w, struct reader *r, const struct watcher_ask *ask)
{
    const struct wire_since *since = ask->request.op == OP_SCAN ? ask->request.u.scan.since : NULL;
    struct call call = {.op = ask->request.op,
                        .level = ask->request.level,
                        .node = draw_node(w, &ask->request),
                        .deadline_us = ask->timeout_ms * MS,
                        .reader = 1 + r->index};
    struct question *q;

    if (!w->nodes[call.node].alive) {
        watcher_failed(r->watcher, w->now_us / MS, ask->id, -ERR_UNREACHABLE, (struct slice){0});
        return;
    }
    r->questions = strong_grow(r->questions, r->n_questions, &r->cap_questions, sizeof(*q));
    q = &r->questions[r->n_questions++];
    *q = (struct question){.call = w->history.n_calls,
                           .id = ask->id,
                           .watch = r->n_watches,
                           .feed = r->config.feed,
                           .deletes = since && since->deletes,
                           .area = since ? since->area : 0,
                           .time = since ? since->time : UINT64_MAX,
                           .keys_only = since ? ask->request.u.scan.gives == GIVES_KEYS
                                              : r->config.keys_only};
    feed_note_moment(w, &q->sent);
    if (since) {
        feed_note_forgotten(w, r, q);
        q->timeline = since->timeline;
        timelines_note_asked(w, q);
    }
    r->request = &ask->request;
    client_call(w, SIM_CLIENT_FEED, call);
    if (since)
        sim_trace(w, "  of reader %u, partition %u: since %llx%s%s%s, area %u", r->index,
                  ask->request.u.scan.partition, (unsigned long long)since->time,
                  since->probes ? ", probes" : "", since->lists ? ", lists" : "",
                  since->deletes ? ", deletes" : "", since->area);
    else
        sim_trace(w, "  of reader %u: %zu spans from %llx", r->index,
                  ask->request.u.changes->n_partitions,
                  (unsigned long long)ask->request.u.changes->position);
}

void feed_fill_request(const struct world *w, const struct call *c, struct wire_request *req)
{
    const struct reader *r = &w->feed->readers[c->reader - 1];
    struct wire_request asked = *r->request;

    asked.id = req->id;
    asked.deadline_ms = req->deadline_ms;
    asked.ring_epoch = r->config.epoch; /* a session sends this one at least */
    *req = asked;
}

struct question *feed_question(const struct reader *r, uint64_t call)
{
    for (size_t i = r->n_questions; i-- > 0;)
        if (r->questions[i].call == call)
            return &r->questions[i];
    return NULL;
}

static void nap(struct world *w, struct reader *r)
{
    uint64_t keep_ms = w->feed->keep_ms == FEED_LONG_MS ? 1000 : w->feed->keep_ms;

    r->nap_us = w->now_us + sim_delay(w, 8 * keep_ms * MS);
    r->stop_us = max_u64(r->stop_us, r->nap_us + sim_delay(w, SECOND));
    sim_trace(w, "reader %u naps", r->index);
    w->stats.covers[COVER_FEED_NAP]++;
}

void feed_answer(struct world *w, uint64_t id, const struct wire_response *res)
{
    struct reader *r = &w->feed->readers[w->history.calls[id].reader - 1];
    struct question *q = feed_question(r, id);
    uint64_t now_ms = w->now_us / MS;

    if (r->watcher && q->watch == r->n_watches) {
        if (!res)
            watcher_failed(r->watcher, now_ms, q->id, -ERR_CLOSED, (struct slice){0});
        else if (res->error.code)
            watcher_failed(r->watcher, now_ms, q->id, -res->error.code, res->error.text);
        else
            watcher_answer(r->watcher, now_ms, q->id, res);
        if (sim_chance(w, res && res->type == RESULT_SCAN && res->u.scan.cursor.len > 0
                              ? r->napping
                              : r->napping / 10))
            nap(w, r);
        wake(w, r, w->now_us + sim_delay(w, MS));
    }
    *q = r->questions[--r->n_questions];
}

/* ---- steps ------------------------------------------------------------------------------- */

static void note_ready(struct world *w, struct reader *r)
{
    sim_trace(w, "reader %u is ready", r->index);
    if (r->is_ready)
        sim_fail(w, "reader %u is told twice that it is ready", r->index);
    w->stats.covers[r->config.once ? COVER_FEED_ONCE : COVER_FEED_READY]++;
    r->is_ready = true;
    feed_check_ready(w, r);
}

/* False: there is no more for now. */
static bool take_next(struct world *w, struct reader *r)
{
    struct quoit_event event = {.size = sizeof(event)};
    enum watcher_step step = watcher_next(r->watcher, w->now_us / MS, &event);

    if (step == WATCHER_FAILED) {
        give_up(w, r);
    } else if (step == WATCHER_END) {
        note_ready(w, r);
        save(r);
        if (w->feed->is_settling)
            r->busy_us = SIM_NEVER;
        else
            stop_for_a_while(w, r);
    } else if (step == WATCHER_EVENT && event.kind == QUOIT_EVENT_READY) {
        note_ready(w, r);
    } else if (step == WATCHER_EVENT) {
        r->n_changes++;
        feed_take(w, r, &event);
    }
    if (step != WATCHER_EVENT)
        return step == WATCHER_TROUBLE;
    feed_check_progress(w, r);
    if (sim_chance(w, r->saving))
        save(r);
    if (!w->feed->is_settling && sim_chance(w, r->slow))
        r->busy_us = w->now_us + sim_delay(w, SLOW_US);
    return true;
}

static void take_events(struct world *w, struct reader *r)
{
    const char *text;
    int code = r->is_open ? 0 : watcher_failure(r->watcher, &text);

    if (code == -ERR_TOO_OLD || code == -ERR_UNKNOWN_BUCKET) {
        give_up(w, r);
        return;
    }
    if (!r->is_open && watcher_is_open(r->watcher)) {
        r->is_open = true;
        if (sim_chance(w, 500))
            save(r);
    }
    if (r->is_open)
        r->began_us = min_u64(r->began_us, w->now_us);
    while (!w->failed && r->is_open && r->busy_us <= w->now_us && take_next(w, r))
        continue;
    feed_check_progress(w, r);
    if (r->is_ready && !r->config.once && sim_chance(w, 5)) {
        watcher_sync(r->watcher);
        r->is_ready = false;
    }
    if (sim_chance(w, r->saving / 4))
        save(r);
}

static void end_life(struct world *w, struct reader *r)
{
    bool crashes = sim_chance(w, 400);

    w->stats.covers[COVER_FEED_CRASHED] += crashes && r->token.len;
    if (!crashes)
        save(r);
    stop_for_a_while(w, r);
}

void feed_reader_act(struct world *w, struct reader *r)
{
    struct watcher_ask ask;
    uint64_t at_ms;

    if (r->wake_us != w->now_us)
        return;
    if (r->watcher && !w->feed->is_settling && r->nap_us > w->now_us) {
        wake(w, r, min_u64(r->nap_us, w->now_us + SECOND));
        return;
    }
    if (r->watcher && !w->feed->is_settling && r->stop_us <= w->now_us)
        end_life(w, r);
    if (!r->watcher && r->start_us <= w->now_us)
        open_watch(w, r);
    if (r->watcher)
        take_events(w, r);
    if (!r->watcher) {
        if (r->start_us != SIM_NEVER)
            wake(w, r, r->start_us);
        return;
    }
    while (!w->failed && watcher_ask(r->watcher, w->now_us / MS, &ask))
        send_ask(w, r, &ask);
    at_ms = watcher_wake_ms(r->watcher, w->now_us / MS);
    if (at_ms != WATCHER_NEVER)
        wake(w, r, at_ms * MS);
    if (r->busy_us > w->now_us && r->busy_us != SIM_NEVER)
        wake(w, r, r->busy_us);
    if (r->stop_us > w->now_us && r->stop_us != SIM_NEVER)
        wake(w, r, r->stop_us);
}
