/* strong_client: the clients of the strong bucket. See strong.h.
 *
 * A task is one operation. Most writes have attempts, and proto/wire/write_retry_rule.c decides
 * what their answers mean, as it does for real clients. A task retries on any node, and may give up
 * early.
 *
 * Any mark must be safe, so marks are also old, ahead, or absurd. Hasty clients give an attempt up
 * after some milliseconds, and some of those attempts reach their node seconds later.
 */
#include "tests/sim/txn.h"

#include "proto/base/err.h"
#include "proto/wire/write_retry_rule.h"
#include "tests/sim/queries.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ATTEMPTS_MAX 8u
/* Numbers that puts write lie this far apart, so that sums hardly meet them. */
#define VALUE_STEP 1000000000ll
#define TEXT_BYTES 24u
/* By this time a clock may be ahead when all is healed. */
#define SKEW_MS 100u
/* Tasks of a crowd. */
#define CROWD 10u
/* Locks that others must have taken during an attempt to explain its time-out. */
#define QUEUE_LOCKS_MIN 2u
/* A time-out may come this early: nodes keep time for the reply, and their clocks drift. */
#define EARLY_US (150 * MS)

/* ---- values ------------------------------------------------------------------------------ */

/* A text is 't', its number, and dots: one blob or many. */
static struct slice write_value(struct search_value v, char out[SIM_VALUE_MAX])
{
    int len = snprintf(out, SIM_VALUE_MAX, "%s%" PRId64, v.is_text ? "t" : "", v.number);
    size_t n_dots = v.is_text ? (size_t)(v.number % 500) : 0;

    if (search_is_document(v))
        return values_write((uint64_t)v.number, out);
    memset(out + len, '.', n_dots);
    return strong_patches_wrap(out, (size_t)len + n_dots);
}

bool strong_read_value(struct slice text, struct search_value *ret)
{
    char head[TEXT_BYTES + 1] = "", again[SIM_VALUE_MAX];
    struct slice bare = strong_patches_skip_head(text);
    uint64_t document;

    if (values_read(text, &document)) {
        *ret = (struct search_value){true, (int64_t)document};
        return true;
    }
    if (text.len == 0)
        return false;
    memcpy(head, bare.data, bare.len < TEXT_BYTES ? bare.len : TEXT_BYTES);
    ret->is_text = head[0] == 't';
    ret->number = strtoll(head + ret->is_text, NULL, 10);
    return (!ret->is_text || ret->number >= 0) &&
           slice_compare(write_value(*ret, again), text) == 0;
}

static struct search_value document_of(uint64_t name, uint32_t kind)
{
    return (struct search_value){true, SEARCH_DOCUMENTS + (int64_t)(name * VALUES_KINDS + kind)};
}

struct search_value strong_draw_value(struct world *w, uint64_t name)
{
    uint64_t r = sim_below(w, 100);
    uint32_t kind = queries_draw_kind(w);

    if (kind)
        return document_of(name, kind);
    if (r < 15)
        return (struct search_value){true, (int64_t)name};
    return (struct search_value){false,
                                 r < 20 ? INT64_MAX - (int64_t)name : (int64_t)name * VALUE_STEP};
}

/* ---- drawing a task ---------------------------------------------------------------------- */

static struct wire_life draw_life(struct world *w, uint32_t per_mille)
{
    struct wire_life life = {0};
    uint64_t r = sim_below(w, 100);

    if (!sim_chance(w, per_mille))
        return life;
    if (r < 20 || !w->strong->timed)
        life.forever = true;
    else if (r < 40)
        life.expires_ms = verdict_true_ms(w) - 500 + sim_below(w, 2000);
    else
        life.ttl_ms = 1 + sim_delay(w, 2000);
    return life;
}

void strong_draw_condition(struct world *w, struct task *t)
{
    const struct search_seen *latest = &strong_past_of(w, t->key)->latest;
    enum wire_condition condition = (enum wire_condition)sim_below(w, IF_VALUE + 1);

    if (version_is_none(latest->version) && condition >= IF_VERSION)
        condition = IF_ABSENT;
    t->what.condition = condition;
    if (condition == IF_VALUE)
        t->what.if_value = latest->value;
    if (condition != IF_VERSION)
        return;
    t->what.if_version = latest->version;
    if (sim_chance(w, 200))
        t->what.if_version.actor = 0;
}

void strong_draw_update(struct world *w, struct task *t)
{
    static const enum wire_update_kind kinds[] = {UPDATE_PUT, UPDATE_PUT,    UPDATE_PUT,
                                                  UPDATE_ADD, UPDATE_ADD,    UPDATE_ADD,
                                                  UPDATE_ADD, UPDATE_DELETE, UPDATE_EXPIRE};
    struct search_op *op = &t->what;

    op->kind = kinds[sim_below(w, sizeof(kinds) / sizeof(kinds[0]))];
    if (op->kind == UPDATE_PUT || sim_chance(w, 300))
        strong_draw_condition(w, t);
    if (op->kind == UPDATE_ADD)
        op->value = (struct search_value){false, (int64_t)sim_below(w, 2000000) - 500000};
    if (w->txn && op->kind == UPDATE_ADD && op->condition == IF_ANY && sim_chance(w, 300)) {
        op->condition = IF_AT_LEAST;
        op->if_value.number = -op->value.number;
    }
    if (op->kind == UPDATE_PUT || op->kind == UPDATE_DELETE)
        t->gives_old = sim_chance(w, 300);
    if (op->kind != UPDATE_DELETE)
        op->life = draw_life(w, op->kind == UPDATE_EXPIRE ? 1000 : w->strong->timed);
    if (op->kind == UPDATE_PUT || op->kind == UPDATE_ADD)
        op->keeps_life = sim_chance(w, 200);
}

/* Often the version that the key has, or just below it. */
static void draw_stamp(struct world *w, struct task *t)
{
    uint64_t latest = strong_past_of(w, t->key)->latest.version.hlc;
    uint64_t past = version_hlc_from_ms(verdict_true_ms(w) - 200 - sim_delay(w, 2000));

    t->what.condition = IF_NOT_AFTER;
    t->what.if_version.hlc = latest && !w->demanding && !w->is_calm && sim_chance(w, 500)
                                 ? latest - sim_below(w, 2)
                                 : past;
}

static void draw_scan(struct world *w, struct task *t)
{
    t->scan.is_range = sim_chance(w, 800);
    if (t->scan.is_range && sim_chance(w, 300))
        t->scan.gives = GIVES_KEYS;
    if (t->scan.is_range && sim_chance(w, 600)) {
        t->scan.range.key = strong_key(w, t->key).partition;
        t->scan.range.reverse = sim_chance(w, 500);
        t->scan.limit = (uint32_t)sim_below(w, 3);
        return;
    }
    if (bucket_is_own(strong_key(w, t->key).bucket)) {
        t->selects = t->scan.is_range = true;
        t->scan.range.reverse =
            bucket_scheme(strong_key(w, t->key).bucket) == SCHEME_RANGE && sim_chance(w, 500);
        return;
    }
    t->scan.partition = check_partition(w, t->key);
    t->scan.n_partitions = SIM_PARTITIONS;
}

static enum wire_op draw_op(struct world *w)
{
    uint64_t r = sim_below(w, sim_chance(w, w->strong->reading) ? 32 : 100);

    if (w->txn && sim_chance(w, w->txn->share))
        return OP_TXN;
    if (w->is_duel && r > 10)
        return r % 3 ? OP_PUT : OP_DELETE;
    if (w->txn && w->txn->forgets && sim_chance(w, 400))
        return OP_PUT;
    return r < 22 ? OP_GET : r < 32 ? OP_SCAN : r < 42 ? OP_PUT : r < 52 ? OP_DELETE : OP_UPDATE;
}

static struct task *task_new(struct world *w, enum wire_op op, uint32_t key)
{
    struct strong_run *s = w->strong;
    struct task *t;

    s->tasks = strong_grow(s->tasks, s->n_tasks, &s->cap_tasks, sizeof(*s->tasks));
    t = &s->tasks[s->n_tasks];
    *t = (struct task){.op = op, .level = LEVEL_QUORUM, .key = key};
    t->what.name = s->n_tasks++;
    t->what.call_us = strong_now_us(w);
    t->what.kind = op == OP_PUT ? UPDATE_PUT : op == OP_DELETE ? UPDATE_DELETE : UPDATE_GET;
    t->what.value = strong_draw_value(w, t->what.name);
    if (op != OP_GET && op != OP_SCAN && sim_chance(w, 850))
        t->what.request_id = t->attempt.id = t->what.name + 1;
    for (uint32_t i = 0; i < w->n_strong_keys; i++)
        t->eras[i] = parts_era(w, strong_first_key(w) + i);
    s->n_open++;
    return t;
}

/* ---- attempts ---------------------------------------------------------------------------- */

struct slice strong_fill_update(const struct task *t, struct strong_texts *texts,
                                struct wire_update *ret)
{
    const struct search_op *op = &t->what;
    struct slice value = {0};

    *ret = (struct wire_update){.kind = (uint8_t)op->kind,
                                .condition = (uint8_t)op->condition,
                                .gives_old = t->gives_old,
                                .keeps_life = op->keeps_life,
                                .amount = op->kind == UPDATE_ADD ? op->value.number : 0,
                                .at_least = op->condition == IF_AT_LEAST ? op->if_value.number : 0,
                                .if_version = op->if_version,
                                .life = op->life};
    if (op->condition == IF_VALUE)
        ret->if_value = write_value(op->if_value, texts->if_value);
    if (op->kind == UPDATE_PUT)
        value = write_value(op->value, texts->value);
    return strong_patches_convert(t, value, texts, ret);
}

void strong_fill_request(const struct world *w, const struct call *c, struct wire_request *req)
{
    static struct strong_texts texts; /* until the request is packed */
    static struct wire_selection selection;
    const struct task *t = &w->strong->tasks[c->task - 1];
    const struct search_op *op = &t->what;
    struct wire_update update;

    req->attempt = t->attempt;
    if (t->txn) {
        txn_fill_request(w, t, req);
        return;
    }
    req->key.bucket = strong_key(w, t->key).bucket;
    if (t->op == OP_SCAN) {
        req->u.scan = t->scan;
        selection.key_start =
            t->scan.range.reverse ? slice_of(NULL, 0) : strong_key(w, t->key).partition;
        req->u.scan.select = t->selects ? &selection : NULL;
        return;
    }
    req->key = strong_key(w, t->key);
    req->value = strong_fill_update(t, &texts, &update);
    if (t->op == OP_PUT)
        req->u.life = op->life;
    if (t->op == OP_DELETE)
        req->u.stamp = op->if_version.hlc;
    if (t->op == OP_UPDATE)
        req->u.update = update;
}

static uint64_t draw_mark(struct world *w)
{
    uint64_t r = sim_below(w, 100), now_ms = verdict_true_ms(w);

    if (r < 70)
        return version_hlc_from_ms(now_ms);
    if (r < 85)
        return version_hlc_from_ms(now_ms - sim_delay(w, 8000));
    if (r < 97)
        return version_hlc_from_ms(now_ms + sim_delay(w, 3000));
    return r < 99 ? 1 : UINT64_MAX - sim_below(w, 2);
}

static void end_task(struct world *w, struct task *t, const char *how)
{
    t->has_ended = true;
    w->strong->n_open--;
    sim_trace(w, "task %" PRIu64 " ends: %s", t->what.name, how);
}

static void give_up(struct world *w, struct task *t)
{
    if (t->must_succeed)
        sim_fail(w, "task %" PRIu64 " is not done after %u attempts although nothing is wrong",
                 t->what.name, t->n_attempts);
    if (t->is_in_doubt)
        strong_note_unknown(w, t);
    w->stats.covers[t->is_in_doubt ? COVER_STRONG_UNKNOWN : COVER_STRONG_REFUSED]++;
    end_task(w, t, t->is_in_doubt ? "unknown" : "refused");
}

static void retry(struct world *w, struct task *t)
{
    bool is_wanted = t->must_succeed || w->clients[SIM_CLIENT_STRONG].active;
    bool stays = t->next_mark || (t->txn && t->txn->home_advice); /* as the library does */

    if (!t->attempt.id || t->n_attempts >= ATTEMPTS_MAX || !is_wanted) {
        give_up(w, t);
        return;
    }
    if (!stays)
        t->node = (uint32_t)sim_below(w, w->n_nodes);
    sim_push(w, w->now_us + (stays ? 0 : sim_delay(w, 300 * MS)),
             (struct item){.type = ITEM_ATTEMPT, .a = t->what.name});
}

static void trace_attempt(struct world *w, const struct task *t)
{
    const struct search_op *op = &t->what;

    sim_trace(w,
              "  task %" PRIu64 ": kind %d, value %" PRId64 ", if %d %" PRIx64 " %" PRId64
              "; id %" PRIu64 ", mark %" PRIx64 ", doubts %" PRIx64 " to %" PRIx64,
              op->name, op->kind, op->value.number, op->condition, op->if_version.hlc,
              op->if_value.number, t->attempt.id, t->attempt.mark, t->attempt.doubt_first,
              t->attempt.doubt_last);
}

void strong_attempt(struct world *w, uint64_t name)
{
    struct task *t = &w->strong->tasks[name];
    struct call call = {.op = t->op,
                        .level = t->level,
                        .node = t->node,
                        .key = t->key,
                        .partition = check_partition(w, t->key),
                        .deadline_us = 3 * SECOND,
                        .task = (uint32_t)name + 1,
                        .must_succeed = t->must_succeed};
    bool is_hasty = !t->must_succeed && !w->healed && sim_chance(w, w->strong->hasty);

    t->n_attempts++;
    t->n_locks_before = txn_n_locks_of_others(w, t);
    if (t->attempt.id)
        t->attempt.mark = t->next_mark ? t->next_mark : draw_mark(w);
    if (t->txn)
        txn_prepare(w, t);
    t->next_mark = 0;
    if (!w->nodes[t->node].alive) {
        retry(w, t);
        return;
    }
    if (!t->must_succeed && !w->demanding)
        client_draw_deadline(w, &call);
    if (!t->must_succeed && w->is_dense && sim_chance(w, 400))
        call.deadline_us = (10 + sim_below(w, 150)) * MS;
    if (is_hasty) {
        call.late_us = sim_chance(w, 500) ? sim_delay(w, 4 * SECOND) : 0;
        sim_push(w, w->now_us + sim_delay(w, 40 * MS),
                 (struct item){.type = ITEM_CLOSED, .a = w->history.n_calls});
    }
    client_call(w, SIM_CLIENT_STRONG, call);
    trace_attempt(w, t);
}

/* ---- answers ----------------------------------------------------------------------------- */

/* False for a read, and for a request for a transaction's outcome. */
static bool sends_write(const struct task *t)
{
    return t->what.kind != UPDATE_GET && !(t->txn && t->txn->asks);
}

static void doubt(struct task *t)
{
    if (!sends_write(t))
        return;
    t->is_in_doubt = true;
    retry_rule_unanswered(&t->attempt);
}

/* The answer is lost, and the next attempt comes after a pause. */
static void lose_answer(struct world *w, struct task *t, uint64_t pause_us)
{
    doubt(t);
    sim_push(w, w->now_us + pause_us, (struct item){.type = ITEM_ATTEMPT, .a = t->what.name});
}

/* True if a transaction may have to be repeated although nothing is wrong now: its mark is
 * too far ahead for one leader, blind puts have replaced its intents, or a backup pauses it. */
static bool may_repeat(const struct world *w, const struct task *t, const struct wire_error *error)
{
    if (w->backups && !w->demanding && error->code == ERR_NOT_YET &&
        slice_begins(error->text, slice_str("a backup has paused")))
        return t->txn && t->what.kind == UPDATE_PUT && error->retryable;
    return t->txn && (error->code == ERR_CLOCK
                          ? version_wall_ms(t->attempt.mark) > verdict_true_ms(w)
                          : error->code == ERR_OVERLOADED &&
                                (w->txn->forgets || w->txn->replaced_us >= t->what.call_us));
}

/* True if a purge floor may have passed the mark of a transaction before its commit came. */
static bool is_outrun(const struct world *w, const struct task *t, const struct wire_error *error)
{
    return t->txn && error->code == ERR_UNKNOWN_OUTCOME && !error->retryable && w->purge_age_ms &&
           version_wall_ms(t->attempt.mark) + w->purge_age_ms <= verdict_true_ms(w) + SKEW_MS;
}

/* Between regions each holder of a lock needs several long round trips, so a queue may outlast a
 * deadline. The queue must have moved meanwhile: a lock that stays is no excuse. */
static bool timed_out_in_queue(const struct world *w, const struct task *t, const struct call *c,
                               int code)
{
    return w->options.regions && (code == ERR_DEADLINE || code == ERR_UNKNOWN_OUTCOME) &&
           w->now_us - c->start_us + EARLY_US >= c->deadline_us &&
           txn_n_locks_of_others(w, t) >= t->n_locks_before + QUEUE_LOCKS_MIN;
}

/* True if the task ends after an attempt that had no effect. */
static bool stops_early(struct world *w, const struct task *t, const struct wire_error *error)
{
    if (error->code == ERR_UNKNOWN_OUTCOME)
        return !error->retryable;
    return !t->is_in_doubt && !t->must_succeed && sim_chance(w, 600);
}

void strong_answer(struct world *w, uint64_t id, const struct wire_response *answer)
{
    struct task *t = &w->strong->tasks[w->history.calls[id].task - 1];
    struct wire_response room;
    const struct wire_response *res = strong_read_reply(w, t, answer, &room);
    int code = res ? res->error.code : ERR_UNKNOWN_OUTCOME;
    enum attempt_verdict verdict = ATTEMPT_IN_DOUBT;
    bool is_result;

    if (res && t->must_succeed && timed_out_in_queue(w, t, &w->history.calls[id], code))
        t->must_succeed = false;
    if (t->txn && t->txn->reserves) {
        txn_answer_reservation(w, t, res);
        return;
    }
    if (t->loses_answer) {
        doubt(t);
        w->strong->n_open--;
        return;
    }
    if (!res)
        doubt(t);
    else if (code)
        verdict = retry_rule_answered(&t->attempt, t->op, sends_write(t), &res->error);
    is_result = code == 0 || (verdict == ATTEMPT_REFUSED && code != ERR_NOT_STRONG);
    if (t->txn && res)
        t->txn->home_advice = retry_rule_home_advice(&res->error);
    if (t->txn && is_result)
        txn_check_outcome(w, t, res);
    if (code == 0 && t->attempt.id && !t->must_succeed && parts_strike(w, t->key)) {
        lose_answer(w, t, 300 * MS + sim_below(w, 3 * SECOND)); /* until after the open */
        return;
    }
    if (code == 0 && t->txn && !w->healed && sim_chance(w, w->txn->unheard)) {
        lose_answer(w, t, sim_below(w, sim_chance(w, 800) ? 100 * MS : 12 * SECOND));
        return;
    }
    if (is_result) {
        w->stats.covers[COVER_STRONG_RESOLVED] += t->is_in_doubt;
        strong_note_result(w, t, res);
        end_task(w, t, "answered");
        return;
    }
    if (res && is_outrun(w, t, &res->error))
        t->must_succeed = false;
    if (res && code == ERR_UNKNOWN_OUTCOME && !w->demanding &&
        parts_was_cut(w, t->what.call_us - WALL_BASE_MS * MS))
        t->must_succeed &= res->error.retryable && t->attempt.id; /* then its repeat must */
    else if (code == ERR_INTERNAL || code == ERR_BAD_REQUEST || code == ERR_NOT_STRONG ||
             (t->must_succeed && (code != ERR_TERM || !t->attempt.id) &&
              !(res && may_repeat(w, t, &res->error))))
        sim_fail(w,
                 "call %" PRIu64 " of task %" PRIu64 " fails although nothing is wrong: %s: %.*s",
                 id, t->what.name, err_name(code), res ? (int)res->error.text.len : 0,
                 res ? (const char *)res->error.text.data : "");
    if (t->txn && res && code == ERR_UNKNOWN_OUTCOME && !res->error.retryable)
        txn_check_forgotten(w, t);
    t->is_in_doubt |= sends_write(t) && (verdict == ATTEMPT_IN_DOUBT || verdict == ATTEMPT_UNKNOWN);
    if (res && verdict == ATTEMPT_NEW_MARK) {
        w->stats.covers[COVER_STRONG_MARK]++;
        t->next_mark = res->error.limit;
    }
    if (verdict == ATTEMPT_UNKNOWN ||
        (res && verdict == ATTEMPT_NO_EFFECT && stops_early(w, t, &res->error)))
        give_up(w, t);
    else
        retry(w, t);
}

/* ---- beginning --------------------------------------------------------------------------- */

/* A scan meets the damaged records of other keys, too. */
static bool meets_rot(const struct world *w, const struct task *t)
{
    for (uint32_t key = strong_first_key(w); t->selects && key < w->n_keys; key++)
        if (w->rotten[key])
            return true;
    return t->op == OP_SCAN ? rings_has_rot(w, check_partition(w, t->key))
                            : t->level != LEVEL_QUORUM && w->rotten[t->key];
}

void strong_offer(struct world *w, enum wire_op op, uint32_t key, uint32_t node)
{
    struct task *t = task_new(w, op, key);

    t->node = node;
    strong_attempt(w, t->what.name);
}

void strong_offer_document(struct world *w, uint32_t key, uint32_t node, uint32_t kind)
{
    struct task *t = task_new(w, OP_PUT, key);

    t->node = node;
    t->what.value = document_of(t->what.name, kind);
    t->what.life.forever = true;
    strong_attempt(w, t->what.name);
}

void strong_demand(struct world *w, enum wire_op op, uint32_t key, uint32_t node)
{
    struct task *t = task_new(w, op, key);

    t->node = node;
    t->must_succeed = !meets_rot(w, t);
    t->scan.is_range = true;
    t->scan.range.key = strong_key(w, key).partition;
    strong_attempt(w, t->what.name);
}

uint64_t strong_put_unanswered(struct world *w, uint32_t key, uint32_t node)
{
    struct task *t = task_new(w, OP_PUT, key);

    t->node = node;
    t->loses_answer = true;
    t->what.request_id = t->attempt.id = t->what.name + 1;
    t->next_mark = version_hlc_from_ms(verdict_true_ms(w));
    strong_attempt(w, t->what.name);
    return t->what.name;
}

void strong_repeat(struct world *w, uint64_t name)
{
    struct task *t = &w->strong->tasks[name];

    t->loses_answer = false;
    t->next_mark = version_hlc_from_ms(verdict_true_ms(w));
    w->strong->n_open++;
    strong_attempt(w, name);
}

uint32_t strong_draw_key(struct world *w)
{
    uint32_t key = strong_first_key(w) + (uint32_t)sim_below(w, w->n_strong_keys);

    return expiry_is_dropped(w, key) && (w->healed || sim_chance(w, 900)) ? strong_first_key(w)
                                                                          : key;
}

static void begin_task(struct world *w, uint32_t key)
{
    struct task *t = task_new(w, draw_op(w), key);

    t->node = (uint32_t)sim_below(w, w->n_nodes);
    if (sim_chance(w, 150) && t->op != OP_TXN)
        t->level = client_draw_level(w);
    if (t->op == OP_TXN)
        txn_draw(w, t);
    else if (t->op == OP_PUT)
        t->what.life = draw_life(w, w->strong->timed);
    else if (t->op == OP_DELETE && sim_chance(w, 300))
        draw_stamp(w, t);
    else if (t->op == OP_UPDATE)
        strong_draw_update(w, t);
    else if (t->op == OP_SCAN)
        draw_scan(w, t);
    t->must_succeed = (w->demanding || w->is_calm) && w->nodes[t->node].alive && !meets_rot(w, t);
    strong_attempt(w, t->what.name);
}

static void begin_tasks(struct world *w)
{
    uint32_t n = !sim_chance(w, 200)     ? 1
                 : w->strong->is_crowded ? CROWD
                                         : 3,
             key = strong_draw_key(w);

    if (w->is_duel)
        n = 1;
    for (uint32_t i = 0; i < n; i++)
        begin_task(w, i == 0 || n == CROWD ? key : strong_draw_key(w));
}

void strong_act(struct world *w)
{
    const struct strong_run *s = w->strong;

    if (w->clients[SIM_CLIENT_STRONG].active && s->n_open < s->n_open_max &&
        !rests_spare(w, strong_first_key(w)))
        begin_tasks(w);
    sim_push(w, w->now_us + 100 + sim_delay(w, w->healed ? 600 * MS : s->pause_us),
             (struct item){.type = ITEM_TASK});
}
