/* session_strong_retry: requests to strong buckets: retries a write without applying it twice, and
 * decides when to give up on an unresponsive node. The at-most-once rule is in
 * proto/wire/write_retry_rule.h.
 *
 * A late reply to an abandoned attempt is ignored: even if it says that nothing was written, the
 * next attempt may have written.
 *
 * A retry makes the leader start a new term, and fails if others have written the key in the
 * meantime. So a node is abandoned only if it is silent, not if it is slow. When nothing has
 * arrived for half of SESSION_SILENT_MS, the connection is *probed* with a ping. The node is silent
 * if nothing arrives in the second half either.
 *
 * A transaction follows the same rules, with a 128-bit id. A read-only transaction is never in
 * doubt, nor is a query for an outcome, but both carry a mark.
 *
 * A routing handle may write to a bucket before it has learned the bucket's kind from the ring.
 * Such a write also carries an attempt, which other kinds of bucket ignore, and follows these rules
 * as soon as the bucket turns out to be strong.
 */
#include <stdio.h>

#include "client/library/session/session_slot.h"
#include "proto/base/bytes.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/wire/write_retry_rule.h"

static uint32_t target_of(const struct session *s, const struct session_slot *r)
{
    return r->conn / s->pool.lanes;
}

/* ---- silence ------------------------------------------------------------------------------- */

/* The time without bytes before a probe, and the time that the probe gets. */
static uint32_t quiet_ms(const struct session_slot *r)
{
    return (slot_share_ms(r) < SESSION_SILENT_MS ? slot_share_ms(r) + 1 : SESSION_SILENT_MS) / 2;
}

/* When the request's connection is due for a probe or, if it has one, counts as silent. A probe
 * travels behind the bytes in flight. */
static uint64_t watch_ms(const struct session *s, const struct session_slot *r)
{
    const struct pool_conn *c = pool_conn(&s->pool, r->conn);

    if (c->is_probed)
        return c->probed_ms + quiet_ms(r) + c->flight_bytes / SESSION_STAMP_BYTES_PER_MS;
    return (c->rx_ms > r->sent_ms ? c->rx_ms : r->sent_ms) + quiet_ms(r);
}

void strong_watch(struct session *s, struct session_slot *r)
{
    r->attempt_ms = watch_ms(s, r);
    slot_wake_at(s, r->attempt_ms);
}

static void probe(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    struct pool_conn *c = pool_conn(&s->pool, r->conn);

    c->is_probed = c->want_probe = true;
    c->probed_ms = now_ms;
    session_mark(s, r->conn);
}

void strong_tick(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    struct pool_conn *c = pool_conn(&s->pool, r->conn);
    bool is_due = now_ms >= watch_ms(s, r), is_silent = is_due && c->is_probed;
    /* A read costs nothing to repeat, so it leaves a slow node too. A transaction would lose its
     * place behind the others that wait for its keys. */
    bool is_free = r->wire.op == OP_TXN ? slot_asks_outcome(r) : !slot_is_write(r);
    bool is_slow = is_free && r->wire.op != OP_CHANGES && now_ms >= r->sent_ms + slot_share_ms(r);

    if (is_silent)
        pool_suspect_node(&s->pool, r->conn, c->probed_ms, now_ms + SESSION_SUSPECT_MS);
    else if (is_due)
        probe(s, r, now_ms);
    if ((is_silent || is_slow) && session_has_other(s, r, now_ms)) {
        if (is_silent)
            session_route_queued(s, now_ms, c);
        else
            late_note_unanswered(s, r, now_ms);
        slot_lose(s, r, now_ms);
    } else if (is_silent) {
        r->attempt_ms =
            now_ms + (session_start_others(s, r, now_ms) ? SESSION_LOOK_AGAIN_MS : quiet_ms(r));
    } else {
        if (is_due) /* so that another node is ready if this one stays silent */
            session_start_others(s, r, now_ms);
        strong_watch(s, r);
    }
}

/* ---- attempts ------------------------------------------------------------------------------ */

/* splitmix64: no id comes twice from one handle, and handles begin at random places. */
uint64_t session_next_id(struct session *s)
{
    uint64_t id;

    do
        id = mix_u64(s->id_state += NUMBER_GOLDEN);
    while (id == 0);
    return id;
}

static struct wire_id next_txn_id(struct session *s)
{
    uint64_t half = session_next_id(s);
    struct wire_id id = {0};

    bytes_put_le(id.b, half, 8);
    bytes_put_le(id.b + 8, mix_u64(half ^ s->config.txn_seed), 8);
    return id;
}

/* The home that the written keys share, or all keys if none is written. A wrong guess costs a round
 * trip. Without a map, a handle's transactions are taken to be alike. */
static uint32_t guess_home(const struct session *s, const struct wire_txn_request *txn)
{
    bool writes = wire_txn_writes(txn);
    uint32_t shared = 0;

    for (size_t i = 0; i < txn->n_items; i++) {
        const struct key *key = &txn->items[i].key;
        const struct map *map = s->route ? map_cache_find(&s->maps, key->bucket) : NULL;
        uint64_t token;
        const struct map_interval *in = map ? map_locate(map, s->route, key, &token) : NULL;
        uint32_t home = in ? in->home : s->last_home;

        if (writes && !update_kind_writes(txn->items[i].update.kind))
            continue;
        if (!bucket_is_own(key->bucket) || !home || (shared && home != shared))
            return 0;
        shared = home;
    }
    return shared;
}

static void prepare_txn(struct session *s, struct session_slot *r)
{
    const struct pool_target *to = pool_target_of(&s->pool, r->conn);
    struct wire_txn_request *txn = &r->wire.u.txn;

    if (r->home_advice)
        s->last_home = r->home_advice - 1;
    retry_rule_set_home(&r->wire, r->named.hlc, guess_home(s, txn), &r->home_advice);
    if (!retry_rule_needs_txn_id(&r->wire.attempt, r->named.hlc))
        return;
    txn->id = txn_id_in_home(next_txn_id(s), txn->home);
    if (!txn->home && s->route && r->has_token)
        route_place_decision(s->route, &to->node_id, to->n_workers, r->token, &txn->id);
}

/* Sets is_strong if the bucket is. Returns whether the next attempt gets an id and a mark. */
static bool classify(const struct session *s, struct session_slot *r)
{
    enum bucket_cache_kind kind = r->wire.op == OP_UPDATE
                                      ? BUCKET_CACHE_STRONG
                                      : bucket_cache_find(&s->bucket_cache, r->wire.key.bucket);

    if (r->wire.op == OP_TXN) {
        r->is_strong = true;
        return true;
    }
    if (r->is_strong)
        return slot_is_write(r);
    /* An attempt that was given up under the rules of other buckets cannot be asked about. */
    if (!op_has_key(r->wire.op) || r->lost || (slot_has_stamp(r) && r->attempts > 0))
        return false;
    r->is_strong = kind == BUCKET_CACHE_STRONG;
    return slot_is_write(r) &&
           (r->is_strong || (kind == BUCKET_CACHE_NOT_KNOWN && !s->config.direct));
}

void strong_prepare(struct session *s, struct session_slot *r, uint64_t now_ms)
{
    uint64_t mark, clock;

    if (!classify(s, r)) {
        r->wire.attempt = (struct wire_attempt){0};
        return;
    }
    if (!r->wire.attempt.id)
        r->wire.attempt.id = session_next_id(s);
    if (r->wire.op == OP_TXN)
        prepare_txn(s, r);
    mark = r->named.hlc ? hlc_estimate_retry_mark(&s->hlc_estimate, &s->pool, target_of(s, r),
                                                  now_ms, r->named)
                        : hlc_estimate_mark(&s->hlc_estimate, &s->pool, target_of(s, r), now_ms);
    r->named.hlc = 0;
    r->wire.attempt.mark = mark ? mark : 1;
    /* An attempt that lies in a stopped node is not carried out long after the call has ended. Of
     * two clocks the later one counts here: a bound that is too early refuses every attempt. */
    clock = hlc_estimate_advance(pool_target_of(&s->pool, r->conn)->clock, now_ms);
    clock = clock > mark ? clock : mark;
    r->until_ms = r->deadline_ms;
    r->until = clock ? clock + version_hlc_from_ms(r->deadline_ms - now_ms) : 0;
}

int strong_check_sender(struct session *s, struct session_slot *r)
{
    const char *certified = pool_conn(&s->pool, r->conn)->certified;
    struct slice user = login_is_set(&s->login) ? login_user(&s->login) : slice_str(certified);
    struct txn_id_sender we = txn_id_sender_of(user, &s->cluster_id);

    if (!retry_rule_is_in_doubt(&r->wire.attempt)) {
        r->sender = we;
    } else if (we.cluster && r->sender.cluster && we.cluster != r->sender.cluster) {
        slot_fail(s, r, ERR_WRONG_CLUSTER, SESSION_OTHER_CLUSTER);
        return -ERR_WRONG_CLUSTER;
    } else if (we.user != r->sender.user) {
        slot_fail(s, r, ERR_DENIED, SESSION_OTHER_USER);
        return -ERR_DENIED;
    }
    return 0;
}

void strong_note_buckets(struct session *s)
{
    for (uint32_t i = 0; i < s->n_used; i++) {
        struct session_slot *r = &s->slots[i];

        if (r->state == SLOT_FLIGHT && r->wire.attempt.id && !r->is_strong &&
            bucket_cache_find(&s->bucket_cache, r->wire.key.bucket) == BUCKET_CACHE_STRONG) {
            r->is_strong = true;
            strong_watch(s, r);
        }
    }
}

static void note_doubt(struct session_slot *r)
{
    r->lost = true;
    r->flags &= ~(uint32_t)SESSION_FAIL_FAST; /* a node that comes back can still tell */
}

void strong_doubt(struct session_slot *r)
{
    retry_rule_unanswered(&r->wire.attempt);
    note_doubt(r);
}

/* ---- answers ------------------------------------------------------------------------------- */

/* True if the program allows a put or delete whose outcome is unknown to be applied twice. */
static bool may_restart(const struct session_slot *r, const struct wire_error *e)
{
    return r->flags & SESSION_REPEAT && e->code != ERR_INTERNAL && r->wire.op != OP_UPDATE &&
           r->wire.op != OP_TXN;
}

static uint32_t pause_ms(struct session *s, const struct session_slot *r, uint32_t n, uint32_t free)
{
    return n > free ? slot_pause_ms(s, r) : 0;
}

/* The node is fine, so the request stays with it. */
static void recv_term(struct session *s, uint64_t now_ms, struct session_slot *r,
                      const struct wire_error *e)
{
    r->home_advice = retry_rule_home_advice(e);
    if (r->wire.attempt.id && e->limit) {
        r->is_strong = true; /* no other bucket answers this */
        r->named = (struct pool_reading){.hlc = e->limit, .at_ms = now_ms};
        hlc_estimate_note_leader(&s->hlc_estimate, &s->pool, target_of(s, r), now_ms, e->limit);
    }
    slot_note_refusal(
        r, &(struct wire_error){.code = ERR_DEADLINE, .text = slice_str(SESSION_NO_LEADER)});
    slot_retry(s, r, now_ms, pause_ms(s, r, ++r->n_terms, SESSION_QUICK_TERMS));
}

static void recv_unknown(struct session *s, uint64_t now_ms, struct session_slot *r,
                         const struct wire_error *e, bool is_final)
{
    slot_note_refusal(r, &(struct wire_error){.code = e->code, .text = e->text});
    note_doubt(r);
    if (is_final) {
        if (!may_restart(r, e)) {
            slot_fail(s, r, e->code, r->text);
            return;
        }
        r->wire.attempt = (struct wire_attempt){0}; /* a new write; `lost` remembers the old one */
        r->is_anew = true;
    }
    slot_again(s, r, now_ms, pause_ms(s, r, ++r->n_unknown, SESSION_QUICK_UNKNOWN));
}

bool strong_refused(struct session *s, uint64_t now_ms, struct session_slot *r,
                    const struct wire_error *e)
{
    enum attempt_verdict verdict =
        retry_rule_answered(&r->wire.attempt, r->wire.op, r->is_strong && slot_is_write(r), e);

    if (verdict == ATTEMPT_NEW_MARK)
        recv_term(s, now_ms, r, e);
    else if (verdict == ATTEMPT_IN_DOUBT || verdict == ATTEMPT_UNKNOWN)
        recv_unknown(s, now_ms, r, e, verdict == ATTEMPT_UNKNOWN);
    else if (verdict == ATTEMPT_REFUSED)
        r->lost = false;
    return verdict != ATTEMPT_NO_EFFECT && verdict != ATTEMPT_REFUSED;
}

static uint64_t latest_hlc(const struct wire_response *res)
{
    uint64_t hlc = 0;

    if (res->type != RESULT_TXN)
        return res->type == RESULT_GET     ? res->u.get.version.hlc
               : res->type == RESULT_WRITE ? res->u.write.version.hlc
                                           : res->u.update.version.hlc;
    for (size_t i = 0; i < res->u.txn.n_results; i++)
        hlc = max_u64(hlc, res->u.txn.results[i].version.hlc);
    return hlc;
}

void strong_answered(struct session *s, uint64_t now_ms, const struct session_slot *r,
                     const struct wire_response *res)
{
    hlc_estimate_note_version(&s->hlc_estimate, &s->pool, target_of(s, r), now_ms, latest_hlc(res));
    for (size_t i = 0; r->wire.op == OP_TXN && i < r->wire.u.txn.n_items; i++) {
        const struct wire_update *u = &r->wire.u.txn.items[i].update;

        s->is_blind[i] =
            u->kind == UPDATE_PUT && u->condition == IF_ANY && !u->gives_old && !u->keeps_life;
    }
}

void strong_tell_doubt(struct session_slot *r, int code)
{
    const char *why = err_text(code); /* behind a semicolon it may say that nothing was written */
    char limit[SESSION_TEXT_BYTES / 2];

    if (code == ERR_OVERLOADED && r->limit) /* of a tenant; the advice follows a colon */
        why = c_string_copy(limit, sizeof(limit), slice_of(r->text, strcspn(r->text, ":")));
    snprintf(r->text, sizeof(r->text),
             "the write was not confirmed, and the retry failed with %s: %.*s", err_name(code),
             (int)strcspn(why, ";"), why);
    r->limit = r->actual = 0;
}
