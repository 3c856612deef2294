/* What the steps of transactions carry between nodes, and records keep. The first byte chooses: the
 * value of an intent, of a decision, or the items for one key. What is read lies within the bytes,
 * and is the same after it has been written and read again.
 */
#include "server/core/record/intent.h"
#include "server/core/record/txn_decision.h"
#include "server/core/record/txn_items.h"
#include "tests/fuzz/fuzz_check.h"

static bool lies_in(struct slice part, struct slice whole)
{
    return part.len == 0 ||
           (part.data >= whole.data && part.data + part.len <= whole.data + whole.len);
}

static void check_same(struct state a, struct state b)
{
    FUZZ_CHECK(a.deleted == b.deleted && a.expires_ms == b.expires_ms);
    FUZZ_CHECK(a.type == b.type && a.type <= TYPE_SET);
    FUZZ_CHECK(slice_equal(a.value, b.value) && version_compare(a.origin, b.origin) == 0);
    FUZZ_CHECK(a.request_id == b.request_id && !a.intent && a.expires_ms <= LIMIT_EXPIRES_MS);
}

static void look_at_intent(struct slice value)
{
    struct state record = {.kind = STATE_STRONG, .intent = true, .value = value}, again = record;
    struct intent intent;
    uint8_t *bytes;

    if (value.len < STATE_INTENT_BYTES) /* state_is_sound refuses it */
        return;
    intent = intent_read(&record);
    FUZZ_CHECK(lies_in(intent.before.value, value) && lies_in(intent.after.value, value));
    bytes = malloc(intent_bytes(&intent));
    FUZZ_CHECK(bytes);
    intent_write(&intent, bytes);
    again.value = slice_of(bytes, intent_bytes(&intent));
    check_same(intent_outcome(&record, false), intent_outcome(&again, false));
    check_same(intent_outcome(&record, true), intent_outcome(&again, true));
    free(bytes);
}

static void look_at_decision(struct slice value)
{
    struct decision decision = decision_read(value);
    struct slice rest = decision.intents;
    struct decision_intent listed;
    uint8_t *bytes, *end;

    if (decision.kind == DECISION_NONE)
        return;
    bytes = malloc(value.len);
    FUZZ_CHECK(bytes);
    end = decision_write(&decision, bytes);
    while (decision_next(&rest, &listed)) {
        FUZZ_CHECK(lies_in(listed.first, value) && lies_in(listed.second, value));
        end = decision_write_intent(&listed, end);
    }
    FUZZ_CHECK(slice_begins(value, slice_of(bytes, (size_t)(end - bytes))));
    (void)decision_lists(&decision, 0, (struct version){0});
    free(bytes);
}

/* Items that the survey calls read-only must write nothing: their key is not taken. */
static void look_at_items(struct slice items, const struct state *before)
{
    struct txn_items_needs needs;
    struct txn_items_walk walk;

    if (!txn_items_survey(items, &needs))
        return;
    txn_items_begin(&walk, &(struct key){.partition = slice_str("k")}, items, before, 1000);
    while (txn_items_next(&walk) && !txn_items_refuse(&walk)) {
        FUZZ_CHECK(needs.write || !walk.ruling.writes);
        FUZZ_CHECK(needs.value || walk.ruling.result.value.len == 0);
    }
    FUZZ_CHECK(walk.state.expires_ms <= LIMIT_EXPIRES_MS);
    FUZZ_CHECK(!walk.state.deleted || walk.state.value.len == 0);
    txn_items_end(&walk);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct state absent = {.kind = STATE_STRONG, .deleted = true};
    const struct state number = {.kind = STATE_STRONG, .value = slice_str("41")};

    if (size == 0)
        return 0;
    struct slice bytes = slice_of(data + 1, size - 1);

    if (data[0] % 4 == 0)
        look_at_intent(bytes);
    else if (data[0] % 4 == 1)
        look_at_decision(bytes);
    else
        look_at_items(bytes, data[0] % 4 == 2 ? &absent : &number);
    return 0;
}
