/* test_txn_records: the bytes of intents and decisions. */
#include "server/core/record/intent.h"
#include "server/core/record/txn_decision.h"
#include "tests/unit/test.h"

#define TEXT(s) slice_of(s, sizeof(s) - 1)

static const struct version taken = {30, 90}, restamped = {31, 95};

/* ---- intents ------------------------------------------------------------------------------- */

/* value NULL: a tombstone. */
static struct state state_of(const char *value, uint64_t expires_ms)
{
    return (struct state){.kind = STATE_STRONG,
                          .deleted = !value,
                          .value = slice_str(value ? value : ""),
                          .expires_ms = value ? expires_ms : 0};
}

static struct intent intent_of(const char *before, const char *after)
{
    struct intent intent = {.id.b = {1, [WIRE_ID_BYTES - 1] = 2},
                            .mark = 3,
                            .time_ms = 4,
                            .place = LIMIT_TXN_SMALL_ITEMS - 1,
                            .changes = true,
                            .before = state_of(before, 8),
                            .after = state_of(after, 9)};

    intent.before.origin = (struct version){5, 6};
    intent.before.request_id = 7;
    return intent;
}

/* Lasts until the next. */
static struct state record_of(const struct intent *intent)
{
    static uint8_t bytes[STATE_INTENT_BYTES + 16];

    memset(bytes, 0xff, sizeof bytes);
    intent_write(intent, bytes);
    assert_int_equal(bytes[intent_bytes(intent)], 0xff);
    return (struct state){.kind = STATE_STRONG,
                          .intent = true,
                          .version = restamped,
                          .origin = taken,
                          .request_id = 11,
                          .value = slice_of(bytes, intent_bytes(intent))};
}

static void assert_state(struct state state, struct state expected)
{
    assert_true(state.kind == STATE_STRONG && !state.intent && state_is_sound(&state));
    assert_int_equal(state.deleted, expected.deleted);
    assert_true(slice_equal(state.value, expected.value));
    assert_int_equal(state.expires_ms, expected.expires_ms);
    assert_int_equal(state.request_id, expected.request_id);
    assert_int_equal(version_compare(state.origin, expected.origin), 0);
    assert_int_equal(version_compare(state.version, expected.version), 0);
}

static void an_intent_has_the_bytes_that_its_header_draws(void **state)
{
    struct intent intent = intent_of("old", "new!");

    assert_true(slice_equal(record_of(&intent).value,
                            TEXT("\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\2"
                                 "\3\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0"
                                 "\5\0\0\0\0\0\0\0\6\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0"
                                 "\10\0\0\0\0\0\0\0\11\0\0\0\0\0\0\0"
                                 "\3\0\0\0\143\3oldnew!")));
}

static void a_place_above_255_takes_the_last_byte_of_an_intents_time(void **state)
{
    struct intent intent = intent_of("old", "new!");
    struct state record;

    intent.place = 0x3e7;
    record = record_of(&intent);
    assert_true(record.value.data[31] == 3 && record.value.data[76] == 0xe7);
    assert_true(intent_read(&record).place == 0x3e7 && intent_read(&record).time_ms == 4);
}

static void an_intent_gives_way_to_the_old_state_or_the_new(void **state)
{
    static const char *const values[] = {NULL, "", "old", "other"};

    for (size_t i = 0; i < ARRAY_LEN(values) * ARRAY_LEN(values); i++) {
        struct intent intent =
            intent_of(values[i / ARRAY_LEN(values)], values[i % ARRAY_LEN(values)]);
        struct state record = record_of(&intent);
        struct intent read = intent_read(&record);

        assert_memory_equal(read.id.b, intent.id.b, WIRE_ID_BYTES);
        assert_true(read.mark == 3 && read.time_ms == 4 && read.place == intent.place);
        intent.before.version = intent.after.version = restamped;
        intent.after.origin = taken;
        assert_state(intent_outcome(&record, false), intent.before);
        assert_state(intent_outcome(&record, true), intent.after);
    }
}

static void a_key_that_is_only_held_keeps_its_state_also_after_a_commit(void **state)
{
    struct intent intent = intent_of("old", "other");
    struct state record;

    intent.changes = false;
    record = record_of(&intent);
    intent.before.version = restamped;
    assert_int_equal(record.value.len, STATE_INTENT_BYTES + 3);
    assert_state(intent_outcome(&record, true), intent.before);
}

static void a_value_that_stays_is_stored_once(void **state)
{
    struct intent intent = intent_of("old", "old");

    assert_int_equal(intent_bytes(&intent), STATE_INTENT_BYTES + 3);
}

static void an_intent_that_is_cut_is_not_read_past_its_end(void **state)
{
    struct intent intent = intent_of("old", "other");
    struct state record = record_of(&intent);

    for (; record.value.len >= STATE_INTENT_BYTES; record.value.len--) {
        struct intent read = intent_read(&record);

        assert_int_equal(read.before.value.len + read.after.value.len,
                         record.value.len - STATE_INTENT_BYTES);
        assert_true(!read.before.deleted && read.before.expires_ms == 8);
    }
}

static void an_intent_of_any_bytes_gives_way_to_a_sound_state(void **state)
{
    struct test_random random = {1};
    uint8_t bytes[STATE_INTENT_BYTES + 4];

    for (uint32_t i = 0; i < 200; i++) {
        struct state record = {.intent = true, .value = slice_of(bytes, sizeof bytes)}, outcome;

        for (size_t k = 0; k < sizeof bytes; k++)
            bytes[k] = (uint8_t)test_random_u64(&random);
        outcome = intent_outcome(&record, i % 2);
        assert_true(state_is_sound(&outcome) && outcome.value.len <= 4);
    }
}

/* ---- decisions ----------------------------------------------------------------------------- */

/* Lasts until the next. */
static struct slice value_of(struct decision decision)
{
    const struct decision_intent intents[] = {{0, 2, {3, 4}, TEXT("key"), TEXT("s")},
                                              {5, 6, {7, 8}, TEXT("k"), TEXT("")}};
    static uint8_t bytes[128];
    uint8_t *to = decision_write(&decision, bytes);

    for (size_t i = 0; decision.kind == DECISION_COMMITTED && i < ARRAY_LEN(intents); i++) {
        const uint8_t *end = to + decision_intent_bytes(&intents[i]);

        to = decision_write_intent(&intents[i], to);
        assert_ptr_equal(to, end);
    }
    return slice_of(bytes, (size_t)(to - bytes));
}

static const struct decision barred = {.kind = DECISION_BARRED, .bar = 4, .forgotten = 5},
                             committed = {.kind = DECISION_COMMITTED, .epoch = 9},
                             closed = {.kind = DECISION_CLOSED};

static void decisions_have_the_bytes_that_their_header_draws(void **state)
{
    assert_true(slice_equal(value_of(barred), TEXT("\1\4\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0")));
    assert_true(slice_equal(value_of(closed), TEXT("\3")));
    assert_true(slice_equal(value_of(committed),
                            TEXT("\2\11\0\0\0\0\0\0\0"
                                 "\0\2\0\0\0\3\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0\3\0\1\0keys"
                                 "\5\6\0\0\0\7\0\0\0\0\0\0\0\10\0\0\0\0\0\0\0\1\0\0\0k")));
}

static void a_place_above_255_takes_two_bits_of_the_first_length(void **state)
{
    struct decision_intent intent = {0x3e7, 2, {3, 4}, TEXT("key"), TEXT("s")};
    uint8_t bytes[64];
    struct slice rest = slice_of(bytes, (size_t)(decision_write_intent(&intent, bytes) - bytes));

    assert_true(
        slice_equal(rest, TEXT("\347\2\0\0\0\3\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0\3\300\1\0keys")));
    intent = (struct decision_intent){0};
    assert_true(decision_next(&rest, &intent) && intent.place == 0x3e7);
    assert_true(slice_equal(intent.first, TEXT("key")) && slice_equal(intent.second, TEXT("s")));
}

static void a_decision_is_read_as_it_was_written(void **state)
{
    struct decision read = decision_read(value_of(barred));
    struct decision_intent intent;

    assert_true(read.kind == DECISION_BARRED && read.bar == 4 && read.forgotten == 5);
    assert_int_equal(decision_read(value_of(closed)).kind, DECISION_CLOSED);
    read = decision_read(value_of(committed));
    assert_true(read.kind == DECISION_COMMITTED && read.epoch == 9);
    assert_true(decision_next(&read.intents, &intent));
    assert_true(intent.place == 0 && intent.bucket == 2);
    assert_true(slice_equal(intent.first, TEXT("key")) && slice_equal(intent.second, TEXT("s")));
    assert_true(decision_next(&read.intents, &intent));
    assert_false(decision_next(&read.intents, &intent));
}

static void a_decision_lists_an_intent_by_its_place_and_its_origin(void **state)
{
    struct decision read = decision_read(value_of(committed));

    assert_true(decision_lists(&read, 0, (struct version){3, 4}));
    assert_true(decision_lists(&read, 5, (struct version){7, 8}));
    assert_false(decision_lists(&read, 0, (struct version){7, 8}));
    assert_false(decision_lists(&read, 5, (struct version){7, 9}));
    assert_false(decision_lists(&read, 5, (struct version){6, 8}));
    assert_false(decision_lists(&read, 1, (struct version){3, 4}));
    assert_false(decision_lists(&closed, 0, (struct version){3, 4}));
}

static void a_decision_that_is_cut_is_not_read_past_its_end(void **state)
{
    const struct decision *const all[] = {&barred, &committed, &closed};

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        for (struct slice value = value_of(*all[i]); value.len-- > 0;) {
            struct decision read = decision_read(value);

            assert_true(read.kind == DECISION_NONE || all[i] == &committed);
            assert_false(decision_lists(&read, 5, (struct version){7, 8}));
        }
}

static void only_a_mark_below_what_was_forgotten_is_in_doubt(void **state)
{
    assert_true(decision_may_have_expired(&barred, 4));
    assert_false(decision_may_have_expired(&barred, 5));
}

static void the_key_of_a_decision_is_a_list_and_the_id(void **state)
{
    const struct wire_id id = {.b = {0xab, 0xcd, [WIRE_ID_BYTES - 1] = 1}};
    uint8_t bytes[DECISION_KEY_BYTES], list[DECISION_LIST_BYTES];
    struct key key = decision_key(&id, 0, bytes);

    assert_int_equal(key.bucket, BUCKET_DECISIONS);
    assert_true(slice_equal(key.partition, TEXT("\x0b\xcd")));
    assert_true(slice_equal(key.partition, decision_list(0xbcd, list)));
    assert_true(slice_equal(key.sort, slice_of(id.b, WIRE_ID_BYTES)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_intent_has_the_bytes_that_its_header_draws),
        cmocka_unit_test(a_place_above_255_takes_the_last_byte_of_an_intents_time),
        cmocka_unit_test(a_place_above_255_takes_two_bits_of_the_first_length),
        cmocka_unit_test(an_intent_gives_way_to_the_old_state_or_the_new),
        cmocka_unit_test(a_key_that_is_only_held_keeps_its_state_also_after_a_commit),
        cmocka_unit_test(a_value_that_stays_is_stored_once),
        cmocka_unit_test(an_intent_that_is_cut_is_not_read_past_its_end),
        cmocka_unit_test(an_intent_of_any_bytes_gives_way_to_a_sound_state),
        cmocka_unit_test(decisions_have_the_bytes_that_their_header_draws),
        cmocka_unit_test(a_decision_is_read_as_it_was_written),
        cmocka_unit_test(a_decision_lists_an_intent_by_its_place_and_its_origin),
        cmocka_unit_test(a_decision_that_is_cut_is_not_read_past_its_end),
        cmocka_unit_test(only_a_mark_below_what_was_forgotten_is_in_doubt),
        cmocka_unit_test(the_key_of_a_decision_is_a_list_and_the_id),
    };

    return cmocka_run_group_tests_name("txn_records", tests, NULL, NULL);
}
