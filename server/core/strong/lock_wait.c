/* lock_wait: manages the requests that wait for a key that a transaction has locked with an intent,
 * or has reserved. A reservation is only in memory, stops only writers, and ends with its lease.
 *
 * The first request waits on the intent, and the others behind it in arrival order. Requests that
 * do not need the intent to end go ahead of them, one at a time. So the intent's APPLY or UNDO gets
 * through, and the request that has waited longest is next.
 *
 * A step whose transaction holds other keys already overtakes the steps that hold none, since its
 * wait blocks those keys too. No step is overtaken more than LOCK_WAIT_OVERTAKES times.
 *
 * Clients decide how many reservations there are, and may renew them. So a write that has waited
 * for a whole lease goes before the next reservation, and after two it ignores the present one.
 *
 * If the intent stays, the first request has its transaction aborted (*barred*). The clock only
 * decides when: one second after the coordinator's last sign of life. The same deadline applies to
 * that transaction's TAKEs that are still queued. Otherwise each TAKE of a dead coordinator would
 * lock the key for another second.
 */
#include "server/core/strong/strong_impl.h"

#include "proto/base/number.h"
#include "server/core/record/txn_items.h"
#include "server/core/txn/txn.h"

#include <assert.h>

/* A request that waits looks this often whether we still lead: the intent may have been finished
 * through another leader. */
#define LOCK_WAIT_LOOK_MS 100u
/* With 64 clients on ten keys, a higher bound gains about 1 % of throughput. */
#define LOCK_WAIT_OVERTAKES 8u
/* Waiting reservations get this part of a worker's lowest admission limit. The present limit would
 * not do, since long waits lower it. */
#define RESERVATION_PARTS 4u

bool lock_wait_count_reservation(struct worker *w)
{
    if (w->strong->n_reservations >= min_u32(w->writes.limit, ADMISSION_MIN) / RESERVATION_PARTS)
        return false;
    w->strong->n_reservations++;
    return true;
}

void lock_wait_uncount_reservation(struct worker *w, const struct op *op)
{
    if (!strong_reserves(op))
        return;
    assert(w->strong->n_reservations > 0);
    w->strong->n_reservations--;
}

bool lock_wait_is_own(const struct op *op, const struct state *record)
{
    return strong_is_step(op) && record->intent && record->request_id == op->strong.attempt.id;
}

static bool is_overdue_write(const struct worker *w, const struct op *op, uint64_t n_leases)
{
    return (strong_writes(op) || op->strong.update.kind == UPDATE_TAKE) &&
           w->now_ms - op->begun_ms >= n_leases * TXN_PATIENCE_MS;
}

bool lock_wait_is_reserved(const struct worker *w, const struct op *op)
{
    const struct strong_key *key = op->strong.key;

    return w->now_ms < key->reserved_ms && key->reservation != strong_reservation(op) &&
           !is_overdue_write(w, op, 2);
}

static const struct state *intent_of(const struct blob *known)
{
    return known && copy_state(known)->intent ? copy_state(known) : NULL;
}

bool lock_wait_stops(const struct worker *w, const struct op *op, const struct blob *known)
{
    const struct wire_update *update = &op->strong.update;

    if (!intent_of(known))
        return lock_wait_is_reserved(w, op) && (strong_writes(op) || strong_waits_turn(op));
    return update_kind_writes(update->kind) || update->kind == UPDATE_GET ||
           (update->waits && !lock_wait_is_own(op, intent_of(known)));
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

static void renew_reservation(struct worker *w, struct strong_key *key, uint64_t lease_ms)
{
    key->reserved_ms = w->now_ms + lease_ms;
    if (!list_empty(&key->queue) && first_of(key)->stage == STAGE_HELD)
        strong_wake(w, first_of(key));
}

bool lock_wait_takes_sign(struct worker *w, struct strong_key *key, const struct op *sign)
{
    const struct wire_update *update = &sign->strong.update;
    uint64_t reservation = strong_reservation(sign);
    bool is_own;

    if (update->kind != UPDATE_LOOK || !sign->strong.attempt.id || update->waits)
        return false;
    is_own = key->known && lock_wait_is_own(sign, copy_state(key->known));
    if (list_empty(&key->queue) && !reservation && !is_own)
        return false;
    if (reservation && reservation == key->reservation)
        renew_reservation(w, key, update->life.ttl_ms);
    for (struct list *at = key->queue.next; at != &key->queue; at = at->next) {
        struct op *op = list_entry(at, struct op, strong.in_key);

        if (op->strong.attempt.id == sign->strong.attempt.id)
            op->strong.heard_ms = w->now_ms;
    }
    if (is_own)
        lock_wait_renew(w, key);
    return true;
}

/* Transactions wait for their keys in order, so one that waits for a later key holds the first. */
static bool holds_keys(const struct op *op)
{
    return strong_waits_turn(op) && txn_items_place(op->strong.value) > 0;
}

static bool gives_way(const struct op *op)
{
    return strong_is_step(op) && !holds_keys(op) && op->strong.n_overtaken < LOCK_WAIT_OVERTAKES &&
           (op != first_of(op->strong.key) || op->stage == STAGE_HELD);
}

/* Moves the last step of a queue ahead of those that give way. */
static void move_up(struct worker *w, struct op *op)
{
    const struct strong_key *key = op->strong.key;

    while (op != first_of(key)) {
        struct op *ahead = list_entry(op->strong.in_key.prev, struct op, strong.in_key);

        if (!gives_way(ahead))
            return;
        ahead->strong.n_overtaken++;
        assert(ahead->strong.n_overtaken <= LOCK_WAIT_OVERTAKES); /* X8 */
        if (ahead == first_of(key)) {
            overtake(w, op);
        } else {
            list_remove(&op->strong.in_key);
            list_append(&ahead->strong.in_key, &op->strong.in_key);
        }
    }
}

void lock_wait_enqueued(struct worker *w, struct op *op)
{
    const struct strong_key *key = op->strong.key;
    bool is_held = first_of(key)->stage == STAGE_HELD;

    if (first_of(key)->stage == STAGE_PAUSED && first_of(key)->strong.has_lingered)
        strong_wake(w, first_of(key));
    /* The first may take the key over, or the lease has ended and its timer is yet to fire. */
    if (is_held &&
        (op->strong.update.kind == UPDATE_APPLY || !lock_wait_stops(w, first_of(key), key->known)))
        strong_wake(w, first_of(key));
    else if (is_held && !lock_wait_stops(w, op, key->known))
        overtake(w, op);
    else if (holds_keys(op))
        move_up(w, op);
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
    take->strong.key->reservation = take->strong.key->reserved_ms = 0;
}

bool lock_wait_reserve(struct worker *w, const struct op *look)
{
    struct strong_key *key = look->strong.key;

    key->reservation = key->reserved_ms = 0;
    for (struct list *at = look->strong.in_key.next; at != &key->queue; at = at->next) {
        struct op *behind = list_entry(at, struct op, strong.in_key);

        if (is_overdue_write(w, behind, 1)) {
            overtake(w, behind);
            return false;
        }
    }
    key->reservation = strong_reservation(look);
    key->reserved_ms = patience_end_ms(look);
    key->stays = true;
    return true;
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
    key->resolve_ms -= min_u64(version_wall_ms(minus_u64(election_now(w), stamp)), TXN_PATIENCE_MS);
    key->stays = true;
}

static bool is_apply_of(const struct op *op, const struct state *intent)
{
    return intent && op->strong.update.kind == UPDATE_APPLY &&
           version_compare(op->strong.update.if_version, intent->origin) == 0;
}

/* No step reaches a key of a dropped bucket, or a worker that stops. */
void lock_wait_wait(struct worker *w, struct op *op, struct blob *known, struct effects *out)
{
    struct strong_key *key = op->strong.key;
    const struct state *intent = intent_of(known);

    if (w->stopping || ring_has_dropped(w->ring, op->key.bucket)) {
        route_pass(w, op, w->stopping ? ERR_SHUTTING_DOWN : ERR_UNKNOWN_BUCKET, out);
        return;
    }
    if (intent)
        note_intent(w, key);
    if (intent && key->resolve_ms <= w->now_ms) {
        txn_resolve(w, &op->key, intent);
        lock_wait_renew(w, key);
    }
    for (struct list *at = op->strong.in_key.next; at != &key->queue; at = at->next) {
        struct op *behind = list_entry(at, struct op, strong.in_key);

        if (lock_wait_stops(w, behind, known))
            continue;
        if (op->strong.update.kind != UPDATE_TAKE || !is_apply_of(behind, intent) ||
            !txn_steps_take_over(w, op, known, out))
            overtake(w, behind);
        return;
    }
    if (route_has_lost_lead(w, op)) { /* the step that frees the key goes to the new leader */
        route_pass(w, op, ERR_NOT_YET, out);
        return;
    }
    op_move(op, STAGE_HELD);
    op_arm(w, op,
           min_u64(intent ? key->resolve_ms : key->reserved_ms, w->now_ms + LOCK_WAIT_LOOK_MS));
}
