/* How fast a scrub asks, over a store that only says what it is told to: the pause after each slice
 * is looked at, none is waited for. */
#include "tests/unit/test.h"

#include "proto/base/err.h"
#include "server/edge/control/control.h"
#include <stdlib.h>

#define RATE_NOT_GIVEN UINT64_MAX

#define SLICE_RECORDS 100u

struct rig {
    struct control control;
    struct node node;
    struct store store;
    int error;                /* of the next slices */
    struct store_bound after; /* where the next slices end; empty: among hashed records */
    struct store_bound fact;
};

static struct rig *rig_of(struct store *s)
{
    return (struct rig *)((char *)s - offsetof(struct rig, store));
}

/* Every slice is one in the middle of a zone, in which no record is wrong. */
static bool told_scrubbed(struct store *s, uint32_t queue, struct store_scrub *ret)
{
    const struct rig *r = rig_of(s);

    *ret = (struct store_scrub){.next.after_len = 1,
                                .error = r->error,
                                .n_records = SLICE_RECORDS,
                                .n_bytes = SCRUB_SLICE_BYTES};
    if (r->after.len > 0) {
        ret->next.after_len = r->after.len;
        memcpy(ret->next.after, r->after.bytes, r->after.len);
    }
    return true;
}

static int told_submit(struct store *s, uint32_t queue, const struct store_op *ops, size_t n,
                       uint64_t *ret_lsn)
{
    store_bound_set(&rig_of(s)->fact, ops[0].value);
    *ret_lsn = 1;
    return 0;
}

static int told_meta_get(struct store *s, uint32_t queue, struct slice name, struct buf *out)
{
    return buf_append_slice(out, store_bound_slice(&rig_of(s)->fact));
}

static void told_read_end(struct store *s, uint32_t queue)
{
}

static const struct store_ops told_ops = {.submit = told_submit,
                                          .meta_get = told_meta_get,
                                          .scrubbed = told_scrubbed,
                                          .read_end = told_read_end};

static void nothing(struct loop *l)
{
}

static const struct loop_hooks hooks = {nothing, nothing, nothing};

static struct rig *rig_start(uint64_t rate, uint64_t used_bytes, struct slice fact)
{
    struct loop_limits limits = {60000, 60000, 60000, 0};
    struct rig *r = calloc(1, sizeof(*r));

    assert_non_null(r);
    r->store.ops = &told_ops;
    store_bound_set(&r->fact, fact);
    r->node.store = &r->store;
    r->node.config.given.scrub_rate = rate != RATE_NOT_GIVEN;
    r->node.config.scrub_rate = rate != RATE_NOT_GIVEN ? rate : 0;
    r->control.node = r->control.cluster.node = &r->node;
    r->control.cluster.loop = &r->control.loop;
    r->control.usage.load.store.used_bytes = used_bytes;
    log_init(&r->node.log, LOG_ERROR, 2);
    assert_int_equal(loop_init(&r->control.loop, 0, &hooks, &limits, &r->node.log), 0);
    scrub_start(&r->control.scrub, &r->control);
    return r;
}

static struct rig *rig_new(uint64_t rate, uint64_t used_bytes)
{
    return rig_start(rate, used_bytes, (struct slice){0});
}

static void rig_free(struct rig *r)
{
    scrub_stop(&r->control.scrub);
    loop_close_all(&r->control.loop);
    loop_run(&r->control.loop);
    loop_deinit(&r->control.loop);
    log_deinit(&r->node.log);
    free(r);
}

/* The outcome of a slice comes, as if the pause before it were over; the pause after it. */
static uint64_t pause_after_a_slice(struct rig *r)
{
    r->control.scrub.asked = true;
    scrub_woken(&r->control.scrub);
    return uv_timer_get_due_in(&r->control.scrub.timer);
}

static uint64_t pause_at(uint64_t rate)
{
    return scrub_pause_ms(
        SCRUB_SLICE_COST_BYTES + SCRUB_SLICE_BYTES + SLICE_RECORDS * SCRUB_RECORD_COST_BYTES, rate);
}

/* All of a store in a day, however large it is. */
static void a_round_takes_a_day(void **state)
{
    const uint64_t day_ms = (uint64_t)SCRUB_ROUND_S * 1000;
    const uint64_t sizes[] = {1u << 20, 1ull << 30, 64ull << 30, 512ull << 30};

    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        uint64_t slice = 100000, n = sizes[i] / slice + 1, rate = scrub_rate_of(sizes[i]);

        assert_in_range(n * scrub_pause_ms(slice, rate), day_ms * 9 / 10, day_ms * 11 / 10);
    }
    assert_true(scrub_pause_ms(0, UINT64_MAX) > 0);
}

static void the_pace_follows_the_store_within_a_round(void **state)
{
    struct rig *r = rig_new(RATE_NOT_GIVEN, 0);
    const uint64_t grown = 20ull << 30, longest_ms = (uint64_t)SCRUB_ROUND_S * 1000 / STORE_ZONES;

    assert_int_equal(pause_after_a_slice(r), longest_ms);
    r->control.usage.load.store.used_bytes = grown;
    assert_int_equal(pause_after_a_slice(r), pause_at(scrub_rate_of(grown)));
    assert_true(pause_at(scrub_rate_of(grown)) * 10 < longest_ms);
    assert_int_equal(r->control.scrub.n_rounds, 0);
    rig_free(r);
}

static void a_rate_that_was_set_holds_whatever_is_stored(void **state)
{
    struct rig *r = rig_new(5u << 20, 0);

    assert_int_equal(pause_after_a_slice(r), pause_at(5u << 20));
    r->control.usage.load.store.used_bytes = 20ull << 30;
    assert_int_equal(pause_after_a_slice(r), pause_at(5u << 20));
    r->node.config.scrub_rate = 1000; /* slow: kept as well */
    assert_int_equal(pause_after_a_slice(r), pause_at(1000));
    rig_free(r);
}

static void without_a_rate_nothing_is_asked(void **state)
{
    struct rig *r = rig_new(0, 20ull << 30);

    assert_false(uv_is_active((const uv_handle_t *)&r->control.scrub.timer));
    scrub_woken(&r->control.scrub);
    assert_false(uv_is_active((const uv_handle_t *)&r->control.scrub.timer));
    rig_free(r);
}

/* But not those that are tried again. */
static void parts_that_cannot_be_read_are_counted(void **state)
{
    struct rig *r = rig_new(RATE_NOT_GIVEN, 0);

    r->error = -ERR_NO_SPACE;
    pause_after_a_slice(r);
    assert_int_equal(r->control.scrub.total.n_unreadable, 0);
    r->error = -ERR_CORRUPT;
    pause_after_a_slice(r);
    assert_int_equal(r->control.scrub.total.n_unreadable, 1);
    rig_free(r);
}

static void a_start_goes_on_once_from_a_position_among_rows(void **state)
{
    struct rig *r = rig_new(RATE_NOT_GIVEN, 0), *next;
    struct slice after = store_bound_encode(2, BUCKET_OWN + 1, 1, slice_str("k"), r->after.bytes);

    r->after.len = after.len;
    pause_after_a_slice(r);
    assert_int_equal(r->fact.len, 0);
    r->control.scrub.noted_ms -= SCRUB_NOTE_MS;
    pause_after_a_slice(r);
    next = rig_start(RATE_NOT_GIVEN, 0, store_bound_slice(&r->fact));
    assert_int_equal(next->control.scrub.at.zone, 3 * STORE_ZONES / ORDER_BANDS - 1);
    assert_true(slice_equal(
        slice_of(next->control.scrub.at.after, next->control.scrub.at.after_len), after));
    assert_int_equal(next->fact.len, 0);
    r->after.len = 0;
    pause_after_a_slice(r);
    assert_int_equal(r->fact.len, 0);
    rig_free(next);
    rig_free(r);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_round_takes_a_day),
        cmocka_unit_test(the_pace_follows_the_store_within_a_round),
        cmocka_unit_test(a_rate_that_was_set_holds_whatever_is_stored),
        cmocka_unit_test(without_a_rate_nothing_is_asked),
        cmocka_unit_test(a_start_goes_on_once_from_a_position_among_rows),
        cmocka_unit_test(parts_that_cannot_be_read_are_counted),
    };
    return cmocka_run_group_tests_name("edge_scrub", tests, NULL, NULL);
}
