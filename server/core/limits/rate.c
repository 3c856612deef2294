/* rate: see rate.h. */
#include "server/core/limits/rate.h"

#include "proto/base/number.h"

/* If a node's share of the pool is less than one token, it may still overdraw by one, provided that
 * the pool pays for all nodes within this time. Otherwise it must ask before its first request. */
#define FIRST_REQUESTS_S 5u
/* The pause for a refused request while its node asks the keeper at once. */
#define HASTY_MS 10u
/* A repeat gets no more than others once the pool's debt takes this long to pay. */
#define REPEAT_DEBT_MS 1000u
/* A request may cause a debt of this share of the time that it has waited, up to RATE_POOL_MS. So
 * requests are told apart by age for 4 s, which is most of the default time-out. */
#define WAITED_SHARE 8u
/* The longest pause that is told: the limit may be raised meanwhile. */
#define WAIT_MS_MAX 60000u
/* A read counts as this large until the first one is answered. */
#define FIRST_READ_BYTES (64u << 10)
/* A debt beyond this is forgiven, so that no sum overflows. */
#define DEBT_MILLIS_MAX (INT64_MAX / 4)

static void purse_set(struct purse *p, uint64_t per_s, size_t n_nodes)
{
    int64_t share = (int64_t)(per_s * RATE_POOL_MS / 1000 / n_nodes);

    if (share == 0 && n_nodes <= per_s * FIRST_REQUESTS_S)
        share = 1;
    if (!p->per_s || !per_s)
        *p = (struct purse){0};
    if (!p->is_closed && share != p->share)
        p->overdraft = share;
    if (per_s > p->per_s) /* the debt is paid sooner; the keeper's next answer says when */
        p->dry_ms = 0;
    p->per_s = per_s;
    p->share = share;
}

void rate_set(struct rate *r, const struct wire_limit *limit, size_t n_nodes)
{
    purse_set(&r->purses[RATE_REQUESTS], limit->rate, n_nodes);
    purse_set(&r->purses[RATE_BYTES], limit->byte_rate, n_nodes);
    for (enum rate_measure m = 0; m < RATE_MEASURES; m++)
        if (!r->purses[m].per_s)
            r->pools[m] = (struct pool_of_rate){0};
    if (r->spent[RATE_REQUESTS] == 0)
        r->read_bytes = FIRST_READ_BYTES;
}

/* ---- requests ------------------------------------------------------------------------------ */

/* Tokens by which a request may overdraw because it has waited: this node's share of the debt that
 * it may still cause. */
static int64_t seniority(const struct purse *p, uint64_t now_ms, uint32_t waited_ms)
{
    uint64_t allowed_ms = min_u32(waited_ms / WAITED_SHARE, RATE_POOL_MS);
    int64_t left_ms = (int64_t)minus_u64(allowed_ms, minus_u64(p->dry_ms, now_ms));

    return (p->share * left_ms + RATE_POOL_MS - 1) / RATE_POOL_MS;
}

/* promised: tokens that reads under way are expected to take. */
static bool can_pay(const struct purse *p, uint64_t now_ms, uint64_t promised,
                    struct rate_cost cost)
{
    int64_t left = p->credit + p->overdraft - (int64_t)promised;

    if (cost.is_repeat && p->dry_ms <= now_ms + REPEAT_DEBT_MS)
        left += p->share + (int64_t)p->usual;
    else if (cost.waited_ms)
        left += seniority(p, now_ms, cost.waited_ms);
    return !p->per_s || left > 0;
}

/* Gives the refused request the next place in the line of those that are to come back. */
static uint32_t line_up(struct purse *p, uint64_t now_ms, bool hurries)
{
    uint64_t first_ms = p->dry_ms > now_ms ? p->dry_ms + RATE_ROUND_MS
                                           : now_ms + (hurries ? HASTY_MS : RATE_ROUND_MS);

    first_ms = min_u64(first_ms, now_ms + WAIT_MS_MAX);
    p->back_us += max_u64(1, p->usual * 1000000 / p->per_s);
    if (p->back_us < first_ms * 1000 || p->back_us >= (first_ms + RATE_SPREAD_MS) * 1000)
        p->back_us = first_ms * 1000;
    p->held_ms = max_u64(p->held_ms, p->back_us / 1000 + (uint64_t)2 * RATE_ROUND_MS);
    return (uint32_t)(p->back_us / 1000 - now_ms);
}

static void pay(struct rate *r, enum rate_measure m, int64_t tokens)
{
    r->spent[m] += (uint64_t)tokens;
    if (r->purses[m].per_s)
        r->purses[m].credit -= tokens;
}

bool rate_take(struct rate *r, uint64_t now_ms, struct rate_cost cost, struct rate_refusal *ret)
{
    struct purse *requests = &r->purses[RATE_REQUESTS], *bytes = &r->purses[RATE_BYTES];
    bool has_requests, has_bytes;

    requests->usual = 1;
    bytes->usual = max_u64(1, cost.bytes + (cost.reads ? r->read_bytes : 0));
    has_requests = can_pay(requests, now_ms, 0, cost);
    has_bytes = can_pay(bytes, now_ms, r->n_reading * r->read_bytes, cost);
    /* A purse that could pay does not stock up for what the other one refuses. */
    requests->asked += has_bytes || !has_requests;
    bytes->asked += has_requests || !has_bytes ? bytes->usual : 0;
    if (has_requests && has_bytes) {
        pay(r, RATE_REQUESTS, 1);
        pay(r, RATE_BYTES, (int64_t)cost.bytes);
        r->n_reading += cost.reads;
        return true;
    }
    if (!ret)
        return false;
    r->n_refused++;
    ret->hurries = r->haste == RATE_MAY_HURRY;
    if (ret->hurries)
        r->haste = RATE_HURRIES;
    ret->measure = has_bytes || (!has_requests && requests->dry_ms >= bytes->dry_ms) ? RATE_REQUESTS
                                                                                     : RATE_BYTES;
    ret->wait_ms = line_up(&r->purses[ret->measure], now_ms, r->haste != RATE_WAITS);
    return false;
}

void rate_give_back(struct rate *r, struct rate_cost cost)
{
    pay(r, RATE_REQUESTS, -1);
    pay(r, RATE_BYTES, -(int64_t)cost.bytes);
    r->n_reading -= cost.reads && r->n_reading > 0;
    for (struct purse *p = r->purses; p < r->purses + RATE_MEASURES; p++)
        p->asked = minus_u64(p->asked, p->usual);
}

void rate_answered(struct rate *r, struct rate_cost cost, uint64_t bytes)
{
    bool is_first = r->read_bytes == FIRST_READ_BYTES;

    pay(r, RATE_BYTES, (int64_t)bytes);
    if (!cost.reads)
        return;
    r->n_reading -= r->n_reading > 0;
    r->read_bytes = is_first ? bytes : (3 * r->read_bytes + bytes) / 4;
}

/* ---- settling with the keeper -------------------------------------------------------------- */

/* A purse wants twice what this round has asked for, but no more than a full pool. It keeps that
 * for one more round, because refused requests may come back late. False: nothing to tell. */
static bool purse_ask(struct purse *p, uint64_t now_ms, struct wire_rate_ask *ret)
{
    uint64_t most = max_u64(1, p->per_s * RATE_POOL_MS / 1000), least = min_u64(p->usual, most);
    uint64_t wants = max_u64(minus_u64(min_u64(2 * p->asked, most), (uint64_t)p->overdraft),
                             now_ms < p->held_ms && p->overdraft == 0 ? least : 0);
    int64_t keeps = (int64_t)max_u64(wants, min_u64(2 * p->asked_before, most));
    int64_t owed = p->credit < 0 ? -p->credit : p->credit > keeps ? keeps - p->credit : 0;

    p->credit += owed;
    if (owed > 0) /* until the answer, which may never come */
        p->overdraft = (int64_t)minus_u64((uint64_t)p->overdraft, (uint64_t)owed);
    *ret = (struct wire_rate_ask){
        .owed = owed, .wants = minus_u64(wants, (uint64_t)p->credit), .least = least};
    return p->per_s && (owed || ret->wants || p->is_closed || p->overdraft < p->share);
}

static void end_round(struct rate *r)
{
    bool is_in_use = false;

    for (struct purse *p = r->purses; p < r->purses + RATE_MEASURES; p++) {
        is_in_use |= p->asked || p->asked_before;
        p->asked_before = p->asked;
        p->asked = 0;
    }
    r->haste = is_in_use ? RATE_WAITS : RATE_MAY_HURRY;
    r->n_reading = 0; /* the answer to a client that has gone is never told */
}

size_t rate_ask(struct rate *r, uint64_t now_ms, bool is_hasty,
                struct wire_rate_ask ret[RATE_MEASURES])
{
    size_t n = 0;

    if (is_hasty && r->haste != RATE_HURRIES)
        return 0;
    for (enum rate_measure m = 0; m < RATE_MEASURES; m++)
        if (purse_ask(&r->purses[m], now_ms, &ret[n]))
            ret[n++].measure = m;
    if (is_hasty)
        r->haste = RATE_HAS_ASKED;
    else
        end_round(r);
    return n;
}

/* Adds what has flowed in since the last time, and takes what a purse owes. */
static void pool_fill(struct pool_of_rate *pool, uint64_t per_s, uint64_t now_ms, int64_t owed)
{
    int64_t full = (int64_t)(per_s * RATE_POOL_MS), most = DEBT_MILLIS_MAX / 1000;
    uint64_t room = pool->millis < full ? (uint64_t)(full - pool->millis) : 0;

    if (!pool->filled_ms || now_ms - pool->filled_ms > room / per_s)
        pool->millis = full;
    else
        pool->millis += (int64_t)((now_ms - pool->filled_ms) * per_s);
    pool->filled_ms = now_ms;
    pool->millis -= 1000 * (owed > most ? most : owed < -most ? -most : owed);
    if (pool->millis < -DEBT_MILLIS_MAX)
        pool->millis = -DEBT_MILLIS_MAX;
    if (pool->millis > full)
        pool->millis = full;
}

/* A grant pays for whole requests, and for at least one. Crumbs would let every node pass a large
 * value at the same time. */
struct wire_rate_grant rate_grant(struct rate *r, uint64_t now_ms, const struct wire_rate_ask *ask)
{
    struct wire_rate_grant grant = {.limit = ask->limit, .measure = ask->measure, .is_open = true};
    struct pool_of_rate *pool = &r->pools[ask->measure];
    uint64_t per_s = r->purses[ask->measure].per_s;
    uint64_t least = max_u64(1, min_u64(ask->least, per_s / 2));
    int64_t debt_ms;

    if (!per_s) /* the rings of the two nodes differ */
        return grant;
    pool_fill(pool, per_s, now_ms, ask->owed);
    if (ask->wants && pool->millis > 0)
        grant.tokens =
            max_u64(1, min_u64(ask->wants, (uint64_t)pool->millis / 1000) / least) * least;
    pool->millis -= (int64_t)grant.tokens * 1000;
    grant.is_open = pool->millis >= (int64_t)(per_s * RATE_POOL_MS / 2);
    debt_ms = -pool->millis / (int64_t)per_s;
    grant.debt_ms = debt_ms > 0 ? (uint32_t)min_u64((uint64_t)debt_ms, WAIT_MS_MAX) : 0;
    return grant;
}

void rate_granted(struct rate *r, uint64_t now_ms, const struct wire_rate_grant *grant)
{
    struct purse *p = &r->purses[grant->measure];
    const struct purse *other = &r->purses[!grant->measure];

    if (!p->per_s)
        return;
    p->credit += (int64_t)grant->tokens;
    p->is_closed = !grant->is_open;
    p->overdraft = grant->is_open ? p->share : 0;
    p->dry_ms = grant->debt_ms ? now_ms + grant->debt_ms : 0;
    if (r->haste != RATE_HURRIES && grant->is_open && !other->is_closed)
        r->haste = RATE_MAY_HURRY;
    else if (r->haste == RATE_HAS_ASKED)
        r->haste = RATE_WAITS;
}
