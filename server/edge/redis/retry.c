/* retry: sends the requests of jobs, and retries them until they have an outcome.
 *
 * Writes follow the rule of wire/write_retry_rule.h, so none is applied twice. The worker is in
 * this thread and answers every attempt, so one is in doubt only if the answer says so. Each
 * attempt carries the deadline as `until`, so one that waits in a paused node does not start after
 * its command was answered.
 */
#include "proto/base/bytes.h"
#include "proto/base/c_string.h"
#include "proto/wire/write_retry_rule.h"
#include "server/core/seam/forwarding.h"
#include "server/edge/loop/backoff.h"
#include "server/edge/redis/pipeline_impl.h"
#include <stdio.h>
#include <stdlib.h>

/* Time for all attempts of a request: that of any client which names none. */
#define RETRY_MS LIMIT_DEADLINE_DEFAULT_MS
/* No attempt begins with less time than this: a write would end in doubt. */
#define RETRY_LAST_MS (RETRY_MS / 8)
/* Retries without a pause: a change of the leader takes a doubt and a TERM or two. */
#define RETRY_QUICK 4u
#define RETRY_PAUSE_MIN_MS 4u
#define RETRY_PAUSE_MAX_MS 250u
/* Factor by which a script's allowance grows: four steps reach the largest value. */
#define ALLOWANCE_FACTOR 16

struct redis_request {
    struct list link; /* in `unsent` or `sent` */
    struct redis_job *job;
    redis_then *then;
    size_t tag;
    uint64_t begun_ms, deadline_ms;
    struct backoff pause;
    uint32_t n_quick;
    uint64_t named;      /* the mark that TERM has asked for; or 0 */
    size_t unpaid_bytes; /* see retry_bill */
    bool lacks_bucket;   /* missing_database.c makes this attempt */
    struct wire_request wire;
};

static struct redis_request *request_at(struct list *link)
{
    return list_entry(link, struct redis_request, link);
}

static bool writes(const struct wire_request *req)
{
    return req->op == OP_TXN ? wire_txn_writes(&req->u.txn) : op_writes(req->op);
}

static bool is_add(const struct wire_request *req)
{
    return req->op == OP_UPDATE && req->u.update.kind == UPDATE_ADD;
}

static bool is_in_doubt(const struct redis_request *r)
{
    return retry_rule_is_in_doubt(&r->wire.attempt);
}

void redis_job_ask(struct redis_job *job, const struct wire_request *req, redis_then *then,
                   size_t tag)
{
    struct pipeline_requests *all = &job->rc->pipeline.requests;
    struct redis_request *r = spares_take(&job->rc->client.wl->spare_requests, sizeof(*r));
    uint64_t now_ms = loop_now_ms(&job->rc->client.wl->loop);

    if (!r) {
        job_fail_with(job, ERR_NO_MEMORY);
        return;
    }
    memset(r, 0, offsetof(struct redis_request, wire)); /* an initializer would clear `wire` too */
    r->job = job;
    r->then = then;
    r->tag = tag;
    r->begun_ms = now_ms;
    r->deadline_ms = now_ms + RETRY_MS;
    r->wire = *req;
    list_append(&all->unsent, &r->link);
    job->n_requests++;
}

void redis_job_limit(struct redis_job *job, uint32_t timeout_ms)
{
    struct redis_request *r = request_at(job->rc->pipeline.requests.unsent.prev);

    if (!job->has_failed)
        r->deadline_ms = r->begun_ms + timeout_ms;
}

void retry_delay(struct redis_conn *rc, uint64_t until_ms)
{
    request_at(rc->pipeline.requests.unsent.prev)->pause.retry_ms = until_ms;
}

void retry_bill(struct redis_job *job, size_t bytes)
{
    if (!job->has_failed)
        request_at(job->rc->pipeline.requests.unsent.prev)->unpaid_bytes = bytes;
}

/* ---- answers ------------------------------------------------------------------------------- */

/* r is in no list. */
static void finish(struct redis_request *r, const struct wire_response *res)
{
    struct redis_job *job = r->job;
    redis_then *then = r->then;
    size_t tag = r->tag;

    spares_give(&job->rc->client.wl->spare_requests, r);
    job->n_requests--;
    if (!job->has_failed)
        then(job, tag, res);
    pipeline_job_called(job);
}

static void give_up(struct redis_request *r, const struct wire_error *error)
{
    struct wire_response res = {.error = *error};
    char text[LIMIT_ERROR_TEXT_BYTES];
    const char *why = err_text(error->code);

    if (is_in_doubt(r)) { /* behind a semicolon `why` may say that nothing was written */
        snprintf(text, sizeof(text),
                 "the write may or may not have been done, so read the keys before you send it "
                 "again (%.*s)",
                 (int)strcspn(why, error->code == ERR_UNKNOWN_OUTCOME ? ":" : ";:"), why);
        res.error = (struct wire_error){.code = ERR_UNKNOWN_OUTCOME, .text = slice_str(text)};
    } else if (error->code == ERR_UNKNOWN_OUTCOME) { /* of a read */
        res.error = (struct wire_error){.code = ERR_DEADLINE};
    } else if (writes(&r->wire) && error->text.len > 0) {
        c_string_copy(text, sizeof(text), error->text);
        if (!strstr(text, "; nothing was"))
            c_string_append(text, sizeof(text), "; nothing was written");
        res.error.text = slice_str(text);
    }
    finish(r, &res);
}

/* A connection that has waited for a majority in vain does not wait again with each command. */
static bool may_pass(const struct redis_request *r, const struct wire_error *e)
{
    switch (e->code) {
    case ERR_UNKNOWN_BUCKET:
    case ERR_SWITCHED:
        return true; /* the next ring has the bucket's name */
    case ERR_OVERFLOW:
        return !is_add(&r->wire); /* with a larger allowance */
    case ERR_NO_SPACE:
        return is_in_doubt(r);
    case ERR_NO_QUORUM:
        return is_in_doubt(r) || !r->job->rc->pipeline.requests.lacks_quorum;
    case ERR_UNKNOWN_OUTCOME:
        return true; /* a read, or a write that a retry can resolve */
    default:
        return e->retryable || err_retryable(e->code);
    }
}

/* Sets the time of the next attempt. False: there is no time left for one. */
static bool plan_retry(struct redis_request *r, const struct wire_error *e)
{
    struct redis_conn *rc = r->job->rc;
    struct loop *loop = &rc->client.wl->loop;
    uint64_t now_ms = loop_now_ms(loop), wait_ms = min_u64(e->retry_after_ms, RETRY_MS);

    if (wait_ms > 0) {
        r->pause.retry_ms = now_ms + wait_ms + prng_below(&loop->prng, (uint32_t)wait_ms / 8 + 1);
        /* A rate slows a pipeline down, and fails it only if nothing gets through. */
        if (!is_in_doubt(r) &&
            now_ms < max_u64(r->begun_ms, rc->pipeline.requests.served_ms) + RETRY_MS)
            r->deadline_ms = r->pause.retry_ms + RETRY_MS;
        else if (!is_in_doubt(r))
            return false;
    } else if ((e->code == ERR_TERM || e->code == ERR_UNKNOWN_OUTCOME || e->code == ERR_OVERFLOW) &&
               r->n_quick++ < RETRY_QUICK) {
        r->pause.retry_ms = now_ms;
    } else {
        backoff_failed(&r->pause, now_ms, &loop->prng, RETRY_PAUSE_MIN_MS, RETRY_PAUSE_MAX_MS);
    }
    return r->pause.retry_ms + RETRY_LAST_MS <= r->deadline_ms;
}

static void raise_allowance(struct wire_update *update)
{
    update->amount =
        ALLOWANCE_FACTOR * (update->amount > 0 ? update->amount : REDIS_ALLOWANCE_FIRST);
}

/* A script would add more than its quota has granted (server/core/redis/run.h). */
static void raise_allowances(struct wire_request *req)
{
    if (req->op == OP_UPDATE)
        raise_allowance(&req->u.update);
    for (size_t i = 0; req->op == OP_TXN && i < req->u.txn.n_items; i++)
        if (req->u.txn.items[i].update.amount)
            raise_allowance((struct wire_update *)(uintptr_t)&req->u.txn.items[i].update);
}

static void take_error(struct redis_request *r, const struct wire_error *e)
{
    struct redis_conn *rc = r->job->rc;
    enum attempt_verdict verdict =
        retry_rule_answered(&r->wire.attempt, r->wire.op, writes(&r->wire), e);

    r->job->was_overloaded |= e->code == ERR_OVERLOADED;
    if (e->code == ERR_OVERFLOW && !is_add(&r->wire))
        raise_allowances(&r->wire);
    if (verdict == ATTEMPT_NEW_MARK)
        r->named = e->limit;
    if (verdict != ATTEMPT_UNKNOWN && may_pass(r, e) && !rc->client.wl->stopping &&
        plan_retry(r, e)) {
        list_append(&rc->pipeline.requests.unsent, &r->link);
        rc->pipeline.has_news = true;
        return;
    }
    rc->pipeline.requests.lacks_quorum |= e->code == ERR_NO_QUORUM;
    give_up(r, e);
}

void retry_note_served(struct redis_conn *rc)
{
    rc->pipeline.requests.served_ms = loop_now_ms(&rc->client.wl->loop);
    rc->pipeline.requests.lacks_quorum = false;
}

void retry_answered(struct redis_conn *rc, const struct wire_response *res)
{
    struct pipeline_requests *all = &rc->pipeline.requests;
    struct list *at = all->sent.prev;
    struct wire_response empty;

    if (at != &all->sent && request_at(at)->wire.id != res->id) /* else it was answered at once */
        for (at = all->sent.next; at != &all->sent && request_at(at)->wire.id != res->id;)
            at = at->next;
    if (at == &all->sent)
        return;
    list_remove(at);
    if (request_at(at)->lacks_bucket) {
        empty = missing_database_answer(&request_at(at)->wire, res);
        res = &empty;
    }
    if (res->error.code) {
        struct wire_error error = res->error;

        error.code = abs(error.code);
        take_error(request_at(at), &error);
        return;
    }
    retry_note_served(rc);
    finish(request_at(at), res);
}

/* ---- attempts ------------------------------------------------------------------------------ */

/* True if it means nothing in a copy of the bucket, or in a new one of that name. */
static bool is_fixed(const struct wire_request *req)
{
    for (size_t i = 0; req->op == OP_TXN && i < req->u.txn.n_items; i++)
        if (req->u.txn.items[i].update.condition == IF_UNCHANGED)
            return true;
    return req->op == OP_SCAN || req->is_watch ||
           (req->op == OP_UPDATE && req->u.update.condition == IF_UNCHANGED);
}

/* False: the request cannot follow the bucket's name to this id. An attempt in doubt may lie in the
 * old bucket, and so in its copy, where nobody could tell it from another write. */
static bool aim(struct redis_request *r, uint32_t bucket)
{
    struct wire_request *req = &r->wire;

    if (!r->job->bucket)
        r->job->bucket = bucket;
    if ((bucket != r->job->bucket && is_fixed(req)) ||
        (bucket != req->key.bucket && is_in_doubt(r)))
        return false;
    req->key.bucket = bucket;
    for (size_t i = 0; req->op == OP_TXN && i < req->u.txn.n_items; i++)
        ((struct wire_txn_item *)(uintptr_t)req->u.txn.items)[i].key.bucket = bucket;
    return true;
}

static void mark(struct redis_request *r, struct worker_loop *wl)
{
    struct wire_request *req = &r->wire;
    uint64_t now = worker_told_hlc(wl->core, loop_wall_ms(&wl->loop));

    while (!req->attempt.id)
        req->attempt.id = prng_next(&wl->loop.prng);
    if (req->op == OP_TXN && retry_rule_needs_txn_id(&req->attempt, r->named)) {
        bytes_put_le(req->u.txn.id.b, prng_next(&wl->loop.prng), 8);
        bytes_put_le(req->u.txn.id.b + 8, prng_next(&wl->loop.prng), 8);
        if (writes(req))
            forwarding_place_decision(wl->core, &req->u.txn);
    }
    req->attempt.mark = r->named ? r->named : now;
    req->until = max_u64(now, r->named) + version_hlc_from_ms(req->deadline_ms);
    r->named = 0;
}

static bool pay(struct redis_conn *rc, struct redis_request *r, struct wire_error *ret)
{
    int code = auth_pay(&rc->client.auth, rc->pipeline.bucket.payer, r->unpaid_bytes);

    if (code < 0)
        *ret = auth_doorway_error(&rc->client.wl->doorway, -code);
    else
        r->unpaid_bytes = 0;
    return code == 0;
}

static bool find_bucket(struct redis_conn *rc, struct redis_request *r, struct wire_error *ret)
{
    int code = redis_bucket_find(&rc->pipeline.bucket, rc->client.wl, &rc->client.auth, ret);

    if (code == -ERR_UNKNOWN_BUCKET)
        code = missing_database_judge(r->job, &r->wire, writes(&r->wire), ret);
    r->lacks_bucket = code == MISSING_DATABASE_ASK;
    if (r->lacks_bucket) /* admission does not see it */
        r->unpaid_bytes = r->wire.key.partition.len + 1;
    return code >= 0;
}

/* r is in no list. */
static void send_attempt(struct redis_conn *rc, struct redis_request *r, uint64_t now_ms)
{
    struct worker_loop *wl = rc->client.wl;
    struct wire_request sent; /* auth changes it */
    struct wire_error error;

    if (r->job->has_failed || (r->wire.is_handed && !r->wire.op)) {
        finish(r, NULL);
    } else if (!find_bucket(rc, r, &error) || (r->unpaid_bytes && !pay(rc, r, &error))) {
        take_error(r, &error);
    } else if (!r->wire.is_handed && !aim(r, rc->pipeline.bucket.id)) {
        give_up(r, &(struct wire_error){.code = ERR_SWITCHED});
    } else if (!r->wire.op && !r->lacks_bucket) {
        finish(r, &(struct wire_response){0});
    } else {
        r->wire.id = ++rc->pipeline.requests.last_id;
        r->wire.deadline_ms = (uint32_t)max_u64(minus_u64(r->deadline_ms, now_ms), RETRY_LAST_MS);
        if (r->wire.op != OP_GET && r->wire.op != OP_SCAN)
            mark(r, wl);
        list_append(&rc->pipeline.requests.sent, &r->link);
        sent = r->wire;
        if (r->lacks_bucket)
            missing_database_ask(rc, &sent);
        else if (sent.is_handed) /* for stored scripts */
            client_ask_unchecked(&rc->client, &sent);
        else
            client_ask(&rc->client, &sent, (struct slice){0});
        return;
    }
    rc->pipeline.has_news = true;
}

void retry_note_sent(struct redis_job *job, uint64_t id, uint64_t sent_ms)
{
    struct pipeline *pipeline = &job->rc->pipeline;
    struct redis_request *r = request_at(pipeline->requests.unsent.prev);

    r->wire.id = id;
    r->wire.key.bucket = job->bucket;
    r->begun_ms = sent_ms;
    r->deadline_ms = sent_ms + RETRY_MS;
    list_remove(&r->link);
    list_append(&pipeline->requests.sent, &r->link);
}

/* The first request of a turn costs no look at the clock. */
static bool is_turn_over(uint64_t *turn_ns)
{
    uint64_t now_ns = *turn_ns ? uv_hrtime() : 1;

    if (*turn_ns <= 1)
        *turn_ns = now_ns;
    return now_ns - *turn_ns >= CONN_TURN_NS;
}

bool retry_send(struct redis_conn *rc, uint64_t *turn_ns)
{
    struct list *unsent = &rc->pipeline.requests.unsent, batch;
    uint64_t now_ms = loop_now_ms(&rc->client.wl->loop), next_ms = UINT64_MAX;
    bool is_over = false, is_held;

    list_init(&batch);
    list_splice(&batch, unsent);
    while (!list_empty(&batch)) {
        struct redis_request *r = request_at(batch.next);
        bool is_due = r->pause.retry_ms <= now_ms || r->job->has_failed || rc->client.wl->stopping;

        list_remove(&r->link);
        is_over = is_over || (is_due && is_turn_over(turn_ns));
        r->wire.is_overdue = false; /* each attempt may wait */
        is_held = is_due && !is_over &&
                  client_must_wait(&rc->client, &r->wire,
                                   min_u64(max_u64(r->begun_ms, r->pause.retry_ms), now_ms));
        if (is_due && !is_over && !is_held) {
            send_attempt(rc, r, now_ms);
            continue;
        }
        list_append(unsent, &r->link);
        if (is_held)
            list_splice(unsent, &batch);
        else
            next_ms = min_u64(next_ms, is_due ? now_ms : r->pause.retry_ms);
    }
    if (next_ms != UINT64_MAX)
        client_wake(&rc->client, next_ms);
    return !is_over;
}

void retry_deinit(struct pipeline_requests *requests)
{
    list_splice(&requests->sent, &requests->unsent);
    for (struct list *at = requests->sent.next, *next; at != &requests->sent; at = next) {
        next = at->next;
        free(request_at(at));
    }
}
