/* read_modify_write: transactions whose writes depend on what they have read (X9 in README.md).
 *
 * Round 1 has only read and locked the keys. The Redis commands run here on its results, and each
 * key that they change gets its new state from an AMEND step, which is that key's round 2. In the
 * same way a transaction can store its own results in one of its keys.
 */
#include "server/core/txn/txn_impl.h"

#include "proto/base/number.h"
#include "proto/wire/stored_results.h"
#include "server/core/record/intent.h"
#include "server/core/redis/run.h"

#include <stdlib.h>

/* The new values of all keys: what the transaction may read, and what it may send. */
#define AMEND_BYTES_MAX (2u * LIMIT_TXN_BYTES)

#define TEXT_TOO_LARGE                                                                             \
    "the values that the commands write, or their replies, have more than 8 MiB together; "        \
    "nothing was written"

static bool fail(struct txn *txn, int err)
{
    struct wire_error error = {.code = err, .retryable = err_retryable(err)};

    if (err == ERR_FRAME_TOO_LARGE)
        error = (struct wire_error){.code = ERR_VALUE_TOO_LARGE,
                                    .text = slice_str(TEXT_TOO_LARGE),
                                    .limit = AMEND_BYTES_MAX};
    reply_keep_error(txn, &error, 0);
    return false;
}

/* Only a leader says that a value has expired (T12), so the time stays below all moments. A run's
 * keys are in the order of the items, in which the commands look them up fastest. */
static void read_keys(struct txn *txn, struct state *states, struct redis_input *in)
{
    reply_place_values(txn);
    for (uint32_t i = 0; i < txn->n_keys; i++) {
        struct wire_update_result *shown = &txn->results[i];

        states[i] = (struct state){.kind = STATE_STRONG,
                                   .type = shown->type,
                                   .expires_ms = shown->expires_ms,
                                   .value = shown->value};
        in->keys[i] = (struct redis_key){.name = txn->shown.items[i].key.partition,
                                         .present = shown->existed ? &states[i] : NULL};
        if (shown->existed && shown->expires_ms)
            in->time_ms = min_u64(in->time_ms, shown->expires_ms - 1);
        shown->value = (struct slice){0};
    }
}

/* The client's operation holds the replies. */
static bool keep_replies(struct worker *w, struct txn *txn, struct slice replies)
{
    struct blob **kept = &txn->op->strong.found[TXN_FOUND_REPLIES];

    if (!op_charge(w, txn->op, replies.len))
        return fail(txn, ERR_OVERLOADED);
    blob_unref(*kept);
    *kept = blob_copy(replies);
    return *kept || fail(txn, ERR_NO_MEMORY);
}

/* The key and the value of an AMEND must lie in one blob. Returns the end of their bytes. */
static uint8_t *write_amendment(struct txn_key *key, const struct state *next, uint8_t *to)
{
    struct intent wanted = {.changes = true, .before.deleted = true, .after = *next};
    uint8_t *value = slice_put(slice_put(to, key->key.partition), key->key.sort);

    intent_write(&wanted, value);
    key->sight.amendment = slice_of(to, (size_t)(value - to) + intent_bytes(&wanted));
    return to + key->sight.amendment.len;
}

/* False: no key changes, or an error is noted. */
static bool write_amendments(struct worker *w, struct txn *txn, const struct redis_key *keys)
{
    struct blob **kept = &txn->op->strong.found[TXN_FOUND_AMENDMENTS];
    size_t n_bytes = 0, n_other_bytes = 0;
    uint8_t *to;

    for (const struct txn_key *key = txn->keys; key < txn->keys + txn->n_keys; key++) {
        size_t len = keys[key->first_item].next.value.len;

        if (!keys[key->first_item].changed)
            continue;
        if (!key->needs.write)
            return fail(txn, ERR_BAD_REQUEST);
        if (len > LIMIT_VALUE_BYTES - STATE_INTENT_BYTES)
            return fail(txn, ERR_VALUE_TOO_LARGE);
        n_bytes += len;
        n_other_bytes += key->key.partition.len + key->key.sort.len + STATE_INTENT_BYTES;
        reply_note_stored(txn, key, len);
    }
    if (n_other_bytes == 0)
        return false;
    if (n_bytes > AMEND_BYTES_MAX)
        return fail(txn, ERR_FRAME_TOO_LARGE);
    if (!op_charge(w, txn->op, n_bytes))
        return fail(txn, ERR_OVERLOADED);
    blob_unref(*kept);
    *kept = blob_new(n_bytes + n_other_bytes);
    if (!*kept)
        return fail(txn, ERR_NO_MEMORY);
    to = (*kept)->data;
    for (struct txn_key *key = txn->keys; key < txn->keys + txn->n_keys; key++)
        if (keys[key->first_item].changed)
            to = write_amendment(key, &keys[key->first_item].next, to);
    return true;
}

/* The keys under quotas that are not full share one allowance. */
static bool exceeds_allowance(const struct txn *txn, const struct redis_key *keys)
{
    uint64_t shared = 0;

    for (uint32_t i = 0; i < txn->n_keys; i++) {
        int64_t allowance = txn->shown.items[i].update.amount;
        uint64_t growth = redis_run_key_growth(&keys[i]);

        shared += allowance > 0 ? growth : 0;
        if (redis_exceeds_allowance(allowance, txn->shown.commands,
                                    allowance > 0 ? shared : growth))
            return true;
    }
    return false;
}

bool read_modify_write_prepare(struct worker *w, struct txn *txn)
{
    struct redis_input in = {
        .n_keys = txn->n_keys,
        .bucket_ttl_ms = ring_bucket_ttl_ms(w->ring, txn->keys[0].key.bucket),
        .scripting = {w->refuses_scripts, w->now_ms, &w->long_script_ms, false}};
    struct redis_needs needs = {0};
    struct buf replies = {0};
    bool changes = false;
    int rc;

    (void)redis_run_survey(txn->shown.commands, &needs);
    if ((needs.time || (needs.space && in.bucket_ttl_ms)) &&
        !clock_expiry_ms(&w->clock, w->now_ms, ring_wire(w->ring)->n_slots == 1, &in.time_ms))
        return fail(txn, ERR_CLOCK);
    in.keys = malloc(txn->n_keys * (sizeof(*in.keys) + sizeof(struct state)));
    if (!in.keys)
        return fail(txn, ERR_NO_MEMORY);
    read_keys(txn, (struct state *)(void *)&in.keys[txn->n_keys], &in);
    rc = redis_run(txn->shown.commands, &in, &replies);
    if (rc < 0)
        fail(txn, -rc);
    else if (exceeds_allowance(txn, in.keys))
        fail(txn, ERR_OVERFLOW);
    else if (keep_replies(w, txn, slice_of(replies.data, replies.len)))
        changes = write_amendments(w, txn, in.keys);
    for (uint32_t i = 0; i < txn->n_keys; i++)
        blob_unref(in.keys[i].owned);
    free(in.keys);
    buf_deinit(&replies);
    return changes;
}

/* Until the reply, a result's time_ms tells where its value lies. */
static uint8_t *write_results(const struct txn *txn, const struct txn_key *key, uint8_t *to)
{
    struct slice items = slice_from(key->items, TXN_ITEMS_HEAD_BYTES);
    struct wire_txn_item item;
    uint32_t index;

    while (txn_items_take(&items, &item, &index)) {
        const struct wire_update_result *r = &txn->results[index];
        struct stored_result entry = {.index = index,
                                      .hlc = r->version.hlc,
                                      .actor = r->version.actor,
                                      .expires_ms = r->expires_ms};

        if (update_rule_looks(&item.update))
            entry.existed = r->existed ? EXISTED_YES : EXISTED_NO;
        if (r->value.len > 0)
            entry.value = slice_of(txn->op->strong.shown->data + r->time_ms, r->value.len);
        to = stored_result_write(&entry, to);
    }
    return to;
}

static struct slice pin_of(const struct ring *ring, const struct txn_key *key)
{
    uint32_t partition = ring_locate(ring, &key->key).partition;
    const struct wire_row *row = partition == RING_CLOSED ? NULL : ring_row(ring, partition);

    return row ? row->tag : slice_str("");
}

/* A pinned value must not be stored on other nodes. The sum of an add may: it is what a client
 * cannot read again. */
static bool would_leave_a_pin(const struct ring *ring, const struct txn *txn)
{
    struct slice target = pin_of(ring, txn->results_key);

    for (const struct txn_key *k = txn->keys; k < txn->keys + txn->n_keys; k++) {
        struct slice items = slice_from(k->items, TXN_ITEMS_HEAD_BYTES), pin = pin_of(ring, k);
        struct wire_txn_item item;
        uint32_t index;

        while (pin.len > 0 && !slice_equal(pin, target) && txn_items_take(&items, &item, &index))
            if (txn->results[index].value.len > 0 && item.update.kind != UPDATE_ADD)
                return true;
    }
    return false;
}

void read_modify_write_store_results(struct worker *w, struct txn *txn)
{
    struct blob **kept = &txn->op->strong.found[TXN_FOUND_AMENDMENTS];
    struct txn_key *key = txn->results_key;
    size_t len = (size_t)(txn->n_items - 1) * STORED_RESULT_HEAD_BYTES + txn->n_value_bytes;
    struct state next = {.kind = STATE_STRONG};
    uint8_t *to;

    if (len > STORED_RESULTS_BYTES_MAX || would_leave_a_pin(w->ring, txn))
        len = 0;
    if (!clock_expiry_ms(&w->clock, w->now_ms, ring_wire(w->ring)->n_slots == 1,
                         &next.expires_ms)) {
        fail(txn, ERR_CLOCK);
        return;
    }
    if (!op_charge(w, txn->op, 2 * len)) {
        fail(txn, ERR_OVERLOADED);
        return;
    }
    blob_unref(*kept);
    *kept = blob_new(2 * len + key->key.partition.len + key->key.sort.len + STATE_INTENT_BYTES);
    if (!*kept) {
        fail(txn, ERR_NO_MEMORY);
        return;
    }
    to = (*kept)->data;
    for (const struct txn_key *k = txn->keys; len > 0 && k < txn->keys + txn->n_keys; k++)
        to = k == key ? to : write_results(txn, k, to);
    next.value = slice_of((*kept)->data, (size_t)(to - (*kept)->data));
    next.expires_ms += txn->results_ttl_ms;
    reply_note_stored(txn, key, len);
    (void)write_amendment(key, &next, to);
}

struct wire_lead read_modify_write_step(const struct txn *txn, const struct txn_key *key)
{
    struct wire_lead step = {.key.bucket = key->key.bucket,
                             .value = key->sight.amendment,
                             .update = {.kind = UPDATE_AMEND, .if_version = key->sight.intent},
                             .attempt.id = txn->pass_id};

    (void)slice_take(&step.value, key->key.partition.len, &step.key.partition);
    (void)slice_take(&step.value, key->key.sort.len, &step.key.sort);
    return step;
}
