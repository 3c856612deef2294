/* auth_rate_limit: enforces the rate limits of a data request's tenant. See auth.h.
 *
 * Each limit that applies is charged one request, and the bytes of the keys and values that it
 * covers. If one limit refuses, the others are refunded. The response's bytes are charged when it
 * arrives; until then the connection keeps a *bill* for each limit.
 *
 * A short request, such as a patch, may read or rewrite a long value. Its response tells that
 * length, and the request costs at least as much.
 *
 * Backups and mirrors read on behalf of the operator, so they use no tenant's allowance.
 *
 * The holder of a lock may always renew and release it. Above the rate, such a request does not
 * return the key's value, so it cannot be used for anything else.
 */
#include "server/edge/front/auth_impl.h"

#include "proto/base/array.h"
#include "proto/base/number.h"
#include "proto/lock_holder.h"
#include "proto/unfiltered.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/tenant_limits.h"

/* Empty pages that cost one request together. A scan asks each partition, of which a bucket has
 * 1024 by default, however few its records. */
#define EMPTY_PAGES_PER_REQUEST 64u

/* ---- which limits apply -------------------------------------------------------------------- */

static void add_bill(struct bills *b, const struct limiters *g, const struct wire_limit *limit,
                     struct rate_cost cost, uint32_t item)
{
    struct auth_bill *bill;
    size_t i = 0;

    if (!limit)
        return;
    while (i < b->n && b->list[i].limit != limit->id)
        i++;
    bill = &b->list[i];
    if (i == b->n)
        b->list[b->n++] = (struct auth_bill){
            .limit = limit->id, .index = (uint32_t)(limit - ring_wire(g->ring)->limits)};
    bill->cost.bytes += cost.bytes;
    bill->cost.reads |= cost.reads;
    bill->items[item / 8] |= (uint8_t)(1u << item % 8);
}

/* of_user: NULL if the user has no limit. */
static void add_bills(struct bills *b, const struct limiters *g, const struct wire_limit *of_user,
                      struct wire_limit subject, struct rate_cost cost, uint32_t item)
{
    int at;

    add_bill(b, g, of_user, cost, item);
    if (!g->marks[subject.bucket % LIMITERS_MARKS])
        return;
    if ((at = buckets_find(ring_wire(g->ring), subject.bucket)) >= 0)
        add_bill(b, g, g->inherited[at], cost, item);
    if (subject.first_part.len > 0)
        add_bill(b, g, tenant_limits_find(ring_wire(g->ring), &subject), cost, item);
    subject.first_part.len = 0;
    add_bill(b, g, tenant_limits_find(ring_wire(g->ring), &subject), cost, item);
}

static struct wire_limit subject_of_key(const struct key *key)
{
    return (struct wire_limit){.bucket = key->bucket,
                               .first_part = order_first_part(key->bucket, key->partition)};
}

/* The first part of all keys with this prefix; empty if they may have several. */
static struct slice part_of_prefix(uint32_t bucket, struct slice prefix)
{
    struct slice part = order_first_part(bucket, prefix);

    return slice_of(part.data, part.len < prefix.len ? part.len : 0);
}

/* A read of many keys falls under the limit of a first part if it can give no other keys: by its
 * key, its prefix, its start and end, or the prefixes that its user may `only` read. */
static struct wire_limit subject_of_range(uint32_t bucket, const struct range *range,
                                          struct slice start, struct slice end, struct slice only)
{
    struct slice part = range->key.len > 0 ? order_first_part(bucket, range->key)
                                           : part_of_prefix(bucket, range->prefix);
    struct slice first = part_of_prefix(bucket, start), prefix;

    if (part.len == 0 && end.len > first.len && slice_begins(end, first) &&
        (end.data[first.len] == ORDER_PART_END ||
         (end.data[first.len] == ORDER_PART_END + 1 && end.len == first.len + 1)))
        part = first;
    if (part.len == 0 && scan_prefixes_next(&only, &prefix)) {
        part = part_of_prefix(bucket, prefix);
        while (part.len > 0 && scan_prefixes_next(&only, &prefix))
            part.len = slice_equal(part, part_of_prefix(bucket, prefix)) ? part.len : 0;
    }
    return (struct wire_limit){.bucket = bucket, .first_part = part};
}

static struct wire_limit subject_of(const struct wire_request *req)
{
    static const struct wire_selection all;

    if (req->op == OP_CHANGES) {
        const struct wire_changes_request *c = req->u.changes;

        return subject_of_range(c->bucket, &c->range, c->key_start, c->key_end, c->only);
    }
    if (req->op == OP_SCAN) {
        const struct wire_scan_request *s = &req->u.scan;
        const struct wire_selection *keys = s->select ? s->select : &all;

        return subject_of_range(req->key.bucket, &s->range, keys->key_start, keys->key_end,
                                s->only);
    }
    return subject_of_key(&req->key);
}

/* Any client can set the mark, but a tenant may not read all buckets. */
static bool is_operators_copy(const struct auth *d, const struct wire_request *req)
{
    return req->mirror == MIRROR_UNFILTERED && !op_writes(req->op) &&
           (!d->user || access_has(d->user, RIGHT_READ, 0, (struct slice){0}));
}

/* True if it usually costs more bytes than it brings, so that few may be under way at once. */
static bool costs_value(const struct wire_update *u)
{
    return u->kind == UPDATE_GET || u->kind == UPDATE_PATCH || u->kind == UPDATE_COMMANDS;
}

static void find_bills(const struct auth *d, const struct wire_request *req, struct bills *ret)
{
    const struct limiters *g = d->way->limiters;
    const struct wire_limit *of_user = NULL;
    struct rate_cost cost;

    ret->n = 0;
    if (d->user && g->has_users)
        of_user = tenant_limits_find(ring_wire(g->ring),
                                     &(struct wire_limit){.user = slice_str(d->name)});
    if (req->op != OP_TXN) {
        cost = (struct rate_cost){
            .bytes = req->key.partition.len + req->key.sort.len + wire_request_value_bytes(req),
            .reads = !op_writes(req->op) || (req->op == OP_UPDATE && costs_value(&req->u.update))};
        if (is_operators_copy(d, req))
            add_bill(ret, g, of_user, cost, 0);
        else
            add_bills(ret, g, of_user, subject_of(req), cost, 0);
        return;
    }
    for (uint32_t i = 0; i < req->u.txn.n_items; i++) {
        const struct wire_txn_item *item = &req->u.txn.items[i];

        cost = (struct rate_cost){.bytes = item->key.partition.len + item->key.sort.len +
                                           item->value.len + item->update.if_value.len,
                                  .reads = costs_value(&item->update)};
        add_bills(ret, g, of_user, subject_of_key(&item->key), cost, i);
    }
    for (size_t i = 0; i < ret->n; i++) /* commands and replies may concern any of the keys */
        ret->list[i].cost.bytes += req->u.txn.commands.len;
}

bool auth_has_rate(struct auth *d, const struct key *key)
{
    struct auth_bill few[BILLS_FEW];
    struct bills b = {.list = few};

    if (!d->way->limiters)
        return false;
    auth_refresh(d);
    find_bills(d, &(struct wire_request){.op = OP_GET, .key = *key}, &b);
    for (size_t i = 0; i < b.n; i++) {
        const struct wire_limit *limit =
            &ring_wire(d->way->limiters->ring)->limits[b.list[i].index];

        if (limit->rate || limit->byte_rate)
            return true;
    }
    return false;
}

/* ---- refusing ------------------------------------------------------------------------------ */

/* Refusals come in floods, so the last sentence is kept. */
static int refuse_rate(struct auth *d, const struct auth_bill *bill, struct rate_refusal refusal)
{
    struct doorway *way = d->way;
    const struct wire_limit *limit = &ring_wire(way->limiters->ring)->limits[bill->index];
    const uint64_t *figure = refusal.measure == RATE_BYTES ? &limit->byte_rate : &limit->rate;

    if (refusal.hurries && !atomic_exchange(&way->node->limiters.is_urgent, true))
        loop_wake(way->node->control_loop);
    if (way->rate_told != figure)
        rate_tell_reached(ring_wire(way->limiters->ring), limit, refusal.measure, way->rate_why,
                          sizeof(way->rate_why));
    way->rate_told = figure;
    memcpy(way->why, way->rate_why, sizeof(way->rate_why));
    way->retry_after_ms = refusal.wait_ms;
    way->limit = *figure;
    if (!d->refused_ms)
        d->refused_ms = loop_now_ms(d->conn->loop);
    return -ERR_OVERLOADED;
}

/* ---- paying -------------------------------------------------------------------------------- */

/* Pays all bills, or none. Returns the one that was refused, or NULL. ret: as for rate_take. */
static const struct auth_bill *pay_bills(const struct auth *d, const struct bills *b,
                                         struct rate_refusal *ret)
{
    struct limiter *const *limiters = d->way->limiters->list;
    uint64_t now_ms = loop_now_ms(d->conn->loop);
    size_t n_paid = 0;

    for (bool passes = true; passes && n_paid < b->n; n_paid += passes) {
        struct limiter *limiter = limiters[b->list[n_paid].index];

        pthread_mutex_lock(&limiter->lock);
        passes = rate_take(&limiter->rate, now_ms, b->list[n_paid].cost, ret);
        pthread_mutex_unlock(&limiter->lock);
    }
    if (n_paid == b->n)
        return NULL;
    for (size_t i = 0; i < n_paid; i++) {
        struct limiter *limiter = limiters[b->list[i].index];

        pthread_mutex_lock(&limiter->lock);
        rate_give_back(&limiter->rate, b->list[i].cost);
        pthread_mutex_unlock(&limiter->lock);
    }
    return &b->list[n_paid];
}

/* Redis clients and those before 0.4.0 do not say how long they have waited. */
static uint32_t waited_ms(const struct auth *d, const struct wire_request *req)
{
    uint64_t seen_ms = d->refused_ms ? loop_now_ms(d->conn->loop) - d->refused_ms : 0;

    return (uint32_t)max_u64(req->waited_ms, min_u64(seen_ms, UINT32_MAX));
}

static bool keeps_lock(const struct wire_request *req)
{
    const struct wire_update *u = &req->u.update;

    return req->op == OP_UPDATE && (u->kind == UPDATE_EXPIRE || u->kind == UPDATE_DELETE) &&
           u->condition == IF_VALUE && !u->gives_old && lock_holder_is_valid(u->if_value);
}

static int charge(struct auth *d, struct wire_request *req, struct bills *b)
{
    bool is_lock = keeps_lock(req);
    struct rate_refusal refusal = {0};
    const struct auth_bill *refused;
    struct auth_bill *kept;
    int rc;

    d->way->item = 0;
    rc = op_writes(req->op) ? auth_check_quotas(d, req, b) : 0;
    if (rc < 0)
        return rc;
    for (size_t i = 0; i < b->n; i++) {
        b->list[i].request = req->id;
        b->list[i].cost.is_repeat = op_writes(req->op) && req->attempt.doubt_last;
        b->list[i].cost.waited_ms = waited_ms(d, req);
    }
    kept = array_grow(d->bills, &d->bills_cap, d->n_bills + b->n, sizeof(*kept));
    if (!kept)
        return auth_refuse(d, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY));
    d->bills = kept;
    refused = pay_bills(d, b, is_lock ? NULL : &refusal);
    if (refused && !is_lock)
        return refuse_rate(d, refused, refusal);
    d->refused_ms = 0;
    if (op_writes(req->op))
        auth_charge_quotas(d, req, b);
    if (refused) {
        kept[d->n_bills++] = (struct auth_bill){.request = req->id};
    } else if (req->attempt.id || (req->op != OP_PUT && req->op != OP_DELETE)) {
        memcpy(kept + d->n_bills, b->list, b->n * sizeof(*kept));
        d->n_bills += b->n;
    }
    return 0;
}

int auth_limit(struct auth *d, struct wire_request *req)
{
    size_t n_max = min_u64(BILLS_OF_ITEMS(req->op == OP_TXN ? req->u.txn.n_items : 1),
                           ring_wire(d->way->limiters->ring)->n_limits);
    struct auth_bill few[BILLS_FEW];
    struct bills b;
    int rc;

    if (!op_touches_records(req->op) || (req->mirror && op_writes(req->op) && req->op != OP_TXN))
        return 0; /* a mirror's writes have passed the limits of its source */
    b.list = n_max <= BILLS_FEW ? few : malloc(n_max * sizeof(*b.list));
    if (!b.list)
        return auth_refuse(d, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY));
    find_bills(d, req, &b);
    rc = b.n > 0 ? charge(d, req, &b) : 0;
    if (b.list != few)
        free(b.list);
    return rc;
}

int auth_pay(struct auth *d, uint32_t bucket, size_t bytes)
{
    const struct wire_request req = {.op = OP_GET,
                                     .key = {.bucket = bucket, .partition = slice_str("")}};
    struct rate_refusal refusal = {0};
    const struct auth_bill *refused;
    struct auth_bill few[BILLS_FEW];
    struct bills b = {.list = few};

    if (!d->way->limiters)
        return 0;
    auth_refresh(d);
    find_bills(d, &req, &b);
    for (size_t i = 0; i < b.n; i++)
        b.list[i].cost = (struct rate_cost){.bytes = bytes, .waited_ms = waited_ms(d, &req)};
    if ((refused = pay_bills(d, &b, &refusal)))
        return refuse_rate(d, refused, refusal);
    d->refused_ms = 0;
    return 0;
}

/* ---- answers ------------------------------------------------------------------------------- */

static bool is_empty_page(const struct wire_response *res)
{
    const struct wire_scan_result *page = &res->u.scan;

    return !res->error.code && res->type == RESULT_SCAN && page->n_records == 0 &&
           page->count == 0 && page->cursor.len == 0 && (!page->tally || page->tally->n_read == 0);
}

static bool covers(const struct auth_bill *bill, size_t item)
{
    return bill->items[item / 8] >> item % 8 & 1;
}

/* After TERM the client sends the request again, and pays then. */
static void settle(const struct auth *d, const struct auth_bill *bill,
                   const struct wire_response *res, const struct wire_txn_request *txn,
                   size_t bytes)
{
    struct limiter *limiter = limiters_find(d->way->limiters, bill->limit);
    uint64_t stored_bytes = res->stored_bytes;

    if (!limiter)
        return;
    if (!res->error.code && res->type == RESULT_TXN) {
        bytes = res->u.txn.replies.len;
        for (size_t i = 0; i < res->u.txn.n_results; i++)
            if (covers(bill, i))
                bytes += res->u.txn.results[i].value.len;
    }
    for (size_t i = 0; txn && i < txn->n_items; i++)
        stored_bytes += covers(bill, i) ? txn->items[i].stored_bytes : 0;
    bytes = max_u64(bytes, minus_u64(stored_bytes, bill->cost.bytes));
    pthread_mutex_lock(&limiter->lock);
    limiter->n_over_quota += bill->is_full && res->error.code == ERR_NO_SPACE && res->error.limit;
    if (res->error.code == ERR_TERM ||
        (is_empty_page(res) && ++limiter->n_empty_pages % EMPTY_PAGES_PER_REQUEST != 0))
        rate_give_back(&limiter->rate, bill->cost);
    else
        rate_answered(&limiter->rate, bill->cost, bytes);
    pthread_mutex_unlock(&limiter->lock);
}

const struct wire_response *auth_settle(struct auth *d, const struct wire_response *res,
                                        const struct wire_txn_request *txn, size_t bytes,
                                        struct wire_response *room)
{
    bool hides_value = false;
    size_t first = 0, end;

    while (first < d->n_bills && d->bills[first].request != res->id)
        first++;
    for (end = first; end < d->n_bills && d->bills[end].request == res->id; end++) {
        hides_value |= !d->bills[end].limit;
        settle(d, &d->bills[end], res, txn, bytes);
    }
    memmove(d->bills + first, d->bills + end, (d->n_bills - end) * sizeof(*d->bills));
    d->n_bills -= end - first;
    if (!hides_value || res->error.code || res->type != RESULT_UPDATE)
        return res;
    *room = *res;
    room->u.update.value = (struct slice){0};
    return room;
}

void auth_doorway_follow(struct doorway *way)
{
    limiters_unref(way->limiters);
    way->limiters = limiter_cache_take(&way->node->limiters);
    way->rate_told = NULL;
}
