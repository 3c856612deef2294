/* intent_resolver: resolves an intent whose coordinator is silent, on behalf of the key's leader.
 * It tries to abort (*bar*) the attempt, and follows the decision that is then chosen (X3 and X4 in
 * README.md). */
#include "server/core/record/intent.h"
#include "server/core/record/txn_decision.h"
#include "server/core/txn/step.h"
#include "server/core/txn/txn.h"

/* Lies in a blob that its steps hold. */
struct resolver {
    struct op_internal asker;
    struct key key;
    struct version origin;
    uint32_t place;
    uint8_t decision_key[DECISION_KEY_BYTES];
    uint8_t bytes[]; /* of the key */
};

static void recv_bar(struct worker *w, struct op_internal *asker, const struct op *bar,
                     const struct wire_lead_reply *reply, struct effects *out)
{
    const struct resolver *r = list_entry(asker, struct resolver, asker);
    struct decision decision = decision_read(reply->result.value);
    struct wire_lead step = {.key = r->key, .update.if_version = r->origin};

    if (reply->error.code || decision.kind == DECISION_NONE)
        return;
    step.update.kind = decision_lists(&decision, r->place, r->origin) ? UPDATE_APPLY : UPDATE_UNDO;
    w->stats.n_txn_resolved += step_begin(w, &step, bar->bytes, w->now_ms + STEP_MS, NULL, 0);
}

void txn_resolve(struct worker *w, const struct key *key, const struct state *record)
{
    struct blob *blob = blob_new(sizeof(struct resolver) + key->partition.len + key->sort.len);
    struct intent intent = intent_read(record);
    struct wire_lead bar = {.update = {.kind = UPDATE_BAR, .is_vouched = true},
                            .attempt.mark = intent.mark};
    struct resolver *r;
    uint8_t *to;

    if (!blob)
        return;
    r = (struct resolver *)(void *)blob->data;
    *r = (struct resolver){.asker.recv = recv_bar,
                           .key.bucket = key->bucket,
                           .origin = record->origin,
                           .place = intent.place};
    to = r->bytes;
    r->key.partition = slice_keep(&to, key->partition);
    r->key.sort = slice_keep(&to, key->sort);
    bar.key = decision_key(&intent.id, intent.home, r->decision_key);
    (void)step_begin(w, &bar, blob, w->now_ms + STEP_MS, &r->asker, 0);
    blob_unref(blob);
}
