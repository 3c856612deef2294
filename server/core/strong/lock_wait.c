/* lock_wait: manages the requests that wait for a key that a transaction has locked with an intent.
 *
 * The first request waits on the intent, and the others behind it in arrival order. Requests that
 * do not need the intent to end go ahead of them, one at a time. So the intent's APPLY or UNDO gets
 * through, and the request that has waited longest is next.
 *
 * If the intent stays, the first request has its transaction aborted (*barred*). The clock only
 * decides when: one second after the coordinator's last sign of life. The same deadline applies to
 * that transaction's TAKEs that are still queued. Otherwise each TAKE of a dead coordinator would
 * lock the key for another second.
 */
#include "server/core/strong/strong_impl.h"

#include "proto/base/number.h"
#include "server/core/txn/txn.h"

/* A request that waits looks this often whether we still lead: the intent may have been finished
 * through another leader. */
#define LOCK_WAIT_LOOK_MS 100u

bool lock_wait_is_own(const struct op *op, const struct state *record)
{
    return strong_is_step(op) && record->intent && record->request_id == op->strong.attempt.id;
}

bool lock_wait_stops(const struct op *op, const struct state *record)
{
    const struct wire_update *update = &op->strong.update;

    return update_kind_writes(update->kind) || update->kind == UPDATE_GET ||
           (update->waits && !lock_wait_is_own(op, record));
}

static struct op *first_of(const struct strong_key *key)
{
    return list_entry(key->queue.next, struct op, strong.in_key);
}

/* Puts the request in front of the first one, which is woken when it is first again. */
static void overtake(struct worker *w, struct op *op)
{
    struct op *first = first_of(op->strong.key);

    if (first->stage == STAGE_HELD)
        op_move(first, STAGE_QUEUED);
    list_remove(&first->strong.link);
    op_arm(w, first, first->deadline_ms);
    list_remove(&op->strong.in_key);
    list_append(&first->strong.in_key, &op->strong.in_key);
    strong_wake(w, op);
}

bool lock_wait_takes_sign(const struct worker *w, struct strong_key *key, const struct op *sign)
{
    if (sign->strong.update.kind != UPDATE_LOOK || !sign->strong.attempt.id ||
        list_empty(&key->queue))
        return false;
    for (struct list *at = key->queue.next; at != &key->queue; at = at->next) {
        struct op *op = list_entry(at, struct op, strong.in_key);

        if (op->strong.attempt.id == sign->strong.attempt.id)
            op->strong.heard_ms = w->now_ms;
    }
    if (key->known && lock_wait_is_own(sign, copy_state(key->known)))
        lock_wait_renew(w, key);
    return true;
}

void lock_wait_enqueued(struct worker *w, struct op *op)
{
    const struct strong_key *key = op->strong.key;

    if (first_of(key)->stage == STAGE_HELD && !lock_wait_stops(op, copy_state(key->known)))
        overtake(w, op);
}

static uint64_t patience_end_ms(const struct op *take)
{
    return max_u64(take->begun_ms, take->strong.heard_ms) + TXN_PATIENCE_MS;
}

bool lock_wait_is_forsaken(const struct worker *w, const struct op *take)
{
    return patience_end_ms(take) <= w->now_ms;
}

void lock_wait_begin(const struct op *take)
{
    take->strong.key->held = take->state.origin.actor;
    take->strong.key->resolve_ms = patience_end_ms(take);
}

void lock_wait_renew(const struct worker *w, struct strong_key *key)
{
    key->held = copy_state(key->known)->origin.actor;
    key->resolve_ms = w->now_ms + TXN_PATIENCE_MS;
}

/* A new leader goes by the intent's stamp, so that the time of the old one counts. */
static void note_intent(const struct worker *w, struct strong_key *key)
{
    uint64_t stamp = copy_state(key->known)->origin.actor;

    if (key->held == stamp)
        return;
    lock_wait_renew(w, key);
    key->resolve_ms -= min_u64(version_wall_ms(minus_u64(term_now(w), stamp)), TXN_PATIENCE_MS);
    key->stays = true;
}

/* No step reaches a key of a dropped bucket, or a worker that stops. */
void lock_wait_wait(struct worker *w, struct op *op, struct effects *out)
{
    struct strong_key *key = op->strong.key;
    const struct state *record = copy_state(key->known);

    if (w->stopping || ring_has_dropped(w->ring, op->key.bucket)) {
        route_pass(w, op, w->stopping ? ERR_SHUTTING_DOWN : ERR_UNKNOWN_BUCKET, out);
        return;
    }
    note_intent(w, key);
    if (key->resolve_ms <= w->now_ms) {
        txn_resolve(w, &op->key, record);
        lock_wait_renew(w, key);
    }
    for (struct list *at = op->strong.in_key.next; at != &key->queue; at = at->next) {
        struct op *behind = list_entry(at, struct op, strong.in_key);

        if (!lock_wait_stops(behind, record)) {
            overtake(w, behind);
            return;
        }
    }
    op_move(op, STAGE_HELD);
    op_arm(w, op, min_u64(key->resolve_ms, w->now_ms + LOCK_WAIT_LOOK_MS));
}
