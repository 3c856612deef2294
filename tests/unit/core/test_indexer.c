/* test_indexer: the filling of global indexes, on the stage of index_scene.h. */
#include "proto/level.h"
#include "proto/query/index_fields.h"
#include "proto/query/program_build.h"
#include "server/core/index/indexer.h"
#include "server/core/request/scan_merge.h"
#include "server/core/seam/turns.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/purge.h"
#include "tests/unit/core/index_scene.h"

/* ---- building and following ---------------------------------------------------------------- */

static void each_kind_of_bucket_is_built_and_then_followed(void **state)
{
    for (uint32_t i = 0; i < 6; i++) {
        enum scheme scheme = (enum scheme[]){SCHEME_SHARED, SCHEME_RANGE, SCHEME_HASH}[i / 2];
        uint32_t id;

        begin_with((struct cluster_options){0}, scheme, i % 2 ? BUCKET_STRONG : BUCKET_LWW);
        for (uint32_t n = 460; n < 540; n++)
            put(n, n);
        write_value(539, (struct slice){0});
        write_value(538, slice_str("no document"));
        id = build("a");
        assert_entries(id, 460, 538);
        assert_int_equal(s.n_entry_puts, 2 * 78);
        assert_int_equal(feeding_of(id).n_fed, ((uint32_t[]){64, 2, 1})[i / 2]);
        put(460, 1);
        put(900, 1);
        cluster_pass(s.c, CLUSTER_TICK_MS);
        assert_true(has_entry(id, 460, 1) && has_entry(id, 900, 1));
        assert_int_equal(s.n_entry_puts, 2 * 80);
        end(NULL);
    }
}

static void charge_last_page(struct cluster *c, uint32_t node, enum effect_type type,
                             uint64_t cookie)
{
    turns_charge(c->workers[node], 200);
    turns_end(c->workers[node], 0);
}

static void a_build_is_slow_only_while_there_are_clients(void **state)
{
    uint32_t id;

    begin();
    load(0, 300);
    cluster_pass_with_clients(s.c, 1);
    id = define("a", true);
    s.c->on_read = charge_last_page;
    publish();
    cluster_pass_with_clients(s.c, 40);
    assert_in_range(s.n_entry_puts / 2, 40, 100);
    s.c->now_ms += 1000;
    s.c->wall_ms += 1000;
    cluster_pass(s.c, 1);
    assert_true(s.n_entry_puts / 2 > 200); /* then a get of the index's mark counts as load */
    cluster_pass(s.c, CLUSTER_TICK_MS);
    assert_entries(id, 0, 300);
}

static void one_get_serves_all_indexes_and_all_writes_of_a_hot_key(void **state)
{
    uint32_t a, b;

    begin();
    a = build("a");
    b = build("b");
    for (uint32_t number = 0; number <= 50; number++)
        put(1, number);
    cluster_pass(s.c, CLUSTER_TICK_MS);
    assert_true(has_entry(a, 1, 50) && has_entry(b, 1, 50));
    assert_int_equal(s.n_gets, 1);
    put(1, 51);
    cluster_pass(s.c, CLUSTER_TICK_MS);
    assert_true(has_entry(a, 1, 51) && has_entry(b, 1, 51));
}

static void a_new_index_gets_a_write_whose_key_an_older_index_was_about_to_read(void **state)
{
    uint32_t id;

    begin();
    build("a");
    put(1, 1);
    id = define("b", true);
    publish();
    assert_true(has_entry(id, 1, 1));
    put(1, 2);
    cluster_pass(s.c, CLUSTER_TICK_MS);
    assert_true(has_entry(id, 1, 2));
}

static void a_record_that_one_slot_holds_is_fed_whenever_it_comes(void **state)
{
    uint32_t id;

    begin();
    cluster_write_record(s.c, 0, key_of(1), OLD_MS, document(1), false);
    id = build("a");
    assert_true(has_entry(id, 1, 1));
    cluster_write_record(s.c, 2, key_of(2), OLD_MS, document(2), false);
    put(3, 3);
    AWAIT(has_entry(id, 2, 2));
}

static void an_idle_index_writes_nothing_and_a_restart_repeats_nothing(void **state)
{
    uint32_t id;

    begin();
    load(490, 510);
    id = build("a");
    put(1, 1);
    let_settle();
    s.n_entry_puts = s.n_token_puts = 0;
    s.c->wall_ms += 2 * PURGE_IDLE_SETTLE_MS;
    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        cluster_judge_clock(s.c, node, true);
    let_settle();
    assert_true(floor_settled(s.c->workers[0], s.row) > version_hlc_from_ms(s.c->wall_ms - OLD_MS));
    cluster_restart(s.c, 0);
    assert_int_equal(feeding_of(id).lag_ms, 0);
    await_fed(id);
    let_settle();
    assert_int_equal(s.n_entry_puts + s.n_token_puts, 0);
}

static void a_journal_that_is_lost_again_and_again_does_not_starve_the_build(void **state)
{
    uint32_t id, n_rounds = 0;

    begin_with((struct cluster_options){.journal_bytes = 4 * LIMIT_KEY_BYTES, .ops_max = 64},
               SCHEME_RANGE, BUCKET_LWW);
    load(0, 100);
    id = define("a", true);
    s.holds_pages = true;
    publish();
    for (; !feeding_of(id).is_built; n_rounds++) {
        assert_true(n_rounds < 400);
        for (uint32_t n = 100; n < 140; n++)
            put(n, n + 1000 * n_rounds);
        cluster_pass(s.c, CLUSTER_TICK_MS);
        s.n_pages_spared = 2;
        cluster_release(s.c);
    }
    assert_true(n_rounds > 10);
    assert_entries(id, 0, 100);
    s.holds_pages = false;
    cluster_release(s.c);
    for (uint32_t n = 100; n < 200; n++)
        put(n, n);
    await_fed(id);
    assert_entries(id, 0, 200);
}

#define BULK_RECORDS 400u

/* A rewrite of all records that overruns the journal. */
static void rewrite_in_bulk(uint32_t number)
{
    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        for (uint32_t n = 0; n < BULK_RECORDS; n++)
            cluster_write_record(s.c, node, key_of(n), 0, document(number), false);
        journal_note_gap(s.c->workers[node], s.row);
    }
    cluster_pass(s.c, CLUSTER_TICK_MS);
}

static void release_pages_until(uint32_t n_entries)
{
    for (uint32_t i = 0; s.n_entry_puts < 2 * n_entries; i++) {
        assert_true(i < BULK_RECORDS);
        s.n_pages_spared = 2;
        cluster_release(s.c);
        cluster_pass(s.c, CLUSTER_TICK_MS);
    }
}

static void await_bulk(uint32_t id, uint32_t number)
{
    s.holds_pages = false;
    cluster_release(s.c);
    await_fed(id);
    for (uint32_t n = 0; n < BULK_RECORDS; n++)
        assert_true(has_entry(id, n, number));
}

static void a_gap_during_a_pass_repeats_only_what_that_has_read(void **state)
{
    for (uint32_t i = 0; i < 6; i++) {
        enum scheme scheme = (enum scheme[]){SCHEME_SHARED, SCHEME_RANGE, SCHEME_HASH}[i / 2];
        uint32_t id, is_interrupted = i % 2;
        struct key key;

        begin_with((struct cluster_options){0}, scheme, BUCKET_LWW);
        s.has_one_key = scheme == SCHEME_SHARED;
        key = key_of(0);
        s.row = ring_locate(s.c->ring, &key).partition;
        id = build("a");
        s.holds_pages = true;
        rewrite_in_bulk(1);
        release_pages_until(BULK_RECORDS / 4);
        rewrite_in_bulk(2);
        if (is_interrupted) { /* the second pass, which then may not stop early */
            release_pages_until(BULK_RECORDS + 1);
            rewrite_in_bulk(3);
        }
        await_bulk(id, 2 + is_interrupted);
        assert_in_range(s.n_entry_puts / 2, 0, (1 + is_interrupted) * BULK_RECORDS + 200);
        end(NULL);
    }
}

static void a_pass_that_stops_early_leaves_later_keys_to_the_journal(void **state)
{
    uint32_t id;

    begin();
    id = build("a");
    s.holds_pages = true;
    rewrite_in_bulk(1);
    release_pages_until(BULK_RECORDS / 4);
    rewrite_in_bulk(2);
    for (uint32_t number = 3; s.n_entry_puts < 2 * (BULK_RECORDS + 100); number++) {
        put(BULK_RECORDS / 2, number);
        release_pages_until(s.n_entry_puts / 2 + 1);
        assert_true(has_entry(id, BULK_RECORDS / 2, number));
    }
}

static void a_pass_that_stops_early_takes_the_floors_that_came_meanwhile(void **state)
{
    uint32_t id;

    begin();
    id = build("a");
    s.holds_pages = true;
    rewrite_in_bulk(1);
    release_pages_until(BULK_RECORDS / 4);
    rewrite_in_bulk(2);
    let_settle();
    await_bulk(id, 2);
    cluster_pass(s.c, CLUSTER_TICK_MS);
    s.n_entry_puts = 0;
    cluster_restart(s.c, 0);
    await_fed(id);
    assert_int_equal(s.n_entry_puts, 0);
}

/* ---- faults -------------------------------------------------------------------------------- */

static void a_build_has_no_token_before_its_entries_are_acknowledged(void **state)
{
    uint32_t id;

    begin();
    load(0, 3);
    s.lost_entries = ANY;
    id = define("a", true);
    publish();
    cluster_pass(s.c, 12000);
    assert_int_equal(n_tokens(id), 1); /* of the empty row */
    assert_int_equal(feeding_of(id).n_built, 1);
    assert_int_equal(feeding_of(id).lag_ms, 12000);
    assert_int_equal(ask(2, id), TOLD_NO);
    s.lost_entries = 0;
    await_fed(id);
    assert_entries(id, 0, 3);
}

static void a_token_does_not_pass_a_put_that_hangs_or_has_failed(void **state)
{
    for (uint32_t ms = 4 * AGE_MS; ms < 15000; ms *= 3) {
        struct wire_request req = {.op = OP_PUT};
        uint32_t id;

        begin_with((struct cluster_options){.never_compares = true}, SCHEME_RANGE, BUCKET_LWW);
        id = build("a");
        s.lost_entries = ANY;
        req.key = key_of(1);
        req.value = document(1);
        cluster_request(s.c, 1, &req);
        cluster_pass(s.c, ms);
        assert_true(floor_settled(s.c->workers[0], s.row) > s.c->answer.version.hlc);
        assert_int_equal(feeding_of(id).lag_ms, ms);
        cluster_tell_links(s.c, 0, false);
        s.lost_entries = 0;
        await_fed(id);
        assert_true(has_entry(id, 1, 1));
        end(NULL);
    }
}

static void a_key_that_cannot_be_read_holds_up_only_its_partition(void **state)
{
    uint32_t id;

    begin();
    id = build("a");
    put(1, 1);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        struct key key = key_of(1);

        assert_int_equal(store_mem_corrupt(s.c->stores[node], ring_token(s.c->ring, &key), &key),
                         0);
    }
    cluster_pass(s.c, LONG_MS);
    assert_int_equal(feeding_of(id).lag_ms, LONG_MS);
    s.c->n_sent[PEER_SCAN] = 0;
    cluster_pass(s.c, 2 * INDEXER_PAUSE_MAX_MS);
    assert_in_range(s.c->n_sent[PEER_SCAN], 1, 6);
    put(600, 600);
    cluster_pass(s.c, CLUSTER_TICK_MS);
    assert_true(has_entry(id, 600, 600));
}

static void an_index_that_hangs_delays_neither_clients_nor_another_index(void **state)
{
    uint32_t a, b;

    begin_with((struct cluster_options){.ops_max = 128}, SCHEME_RANGE, BUCKET_LWW);
    a = build("a");
    b = build("b");
    s.lost_entries = index_of(a)->entries;
    for (uint32_t n = 0; n < 200; n++) {
        uint64_t now_ms = s.c->now_ms;

        put(n, n);
        assert_int_equal(s.c->now_ms, now_ms);
        cluster_pass(s.c, 2 * CLUSTER_TICK_MS);
        assert_in_range(s.c->workers[0]->ops_used, 0, 128 / 4);
    }
    assert_entries(b, 0, 200);
    assert_int_equal(feeding_of(b).lag_ms, 0);
    assert_int_equal(feeding_of(a).lag_ms, 200 * 2 * CLUSTER_TICK_MS);
    s.lost_entries = 0;
    await_fed(a);
    assert_entries(a, 0, 200);
}

static void a_crowded_worker_feeds_later_without_a_pass(void **state)
{
    uint32_t id;

    begin();
    id = build("a");
    put(1, 1);
    s.c->n_sent[PEER_SCAN] = 0;
    s.c->workers[0]->n_writes += ADMISSION_FIRST;
    s.c->workers[0]->ops_used += ADMISSION_FIRST;
    cluster_pass(s.c, 200);
    assert_int_equal(feeding_of(id).lag_ms, 200);
    s.c->workers[0]->n_writes -= ADMISSION_FIRST;
    s.c->workers[0]->ops_used -= ADMISSION_FIRST;
    await_fed(id);
    assert_true(has_entry(id, 1, 1));
    assert_int_equal(s.c->n_sent[PEER_SCAN], 0);
}

static void the_next_slot_feeds_while_the_primary_is_away(void **state)
{
    uint32_t id;

    begin();
    load(495, 505);
    cluster_tell_links(s.c, 0, false);
    id = build("a");
    put(1, 1);
    cluster_pass(s.c, CLUSTER_TICK_MS);
    assert_entries(id, 495, 505);
    assert_true(has_entry(id, 1, 1));
    put(2, 2);
    cluster_tell_links(s.c, 0, true);
    AWAIT(has_entry(id, 2, 2));
    await_fed(id);
    assert_int_equal(feeding_of(id).n_fed, 2);
    assert_int_equal(indexer_of(s.c->workers[0], id)->n_spans, 2);
}

static void a_record_whose_key_the_journal_lacks_is_found_by_a_pass(void **state)
{
    uint32_t id;

    begin();
    id = build("a");
    let_settle();
    journal_note_gap(s.c->workers[0], s.row);
    cluster_write_record(s.c, 0, key_of(2), 0, document(2), false);
    await_fed(id);
    assert_true(has_entry(id, 2, 2));
}

static void tokens_that_cannot_be_stored_do_not_stop_the_entries(void **state)
{
    uint32_t id;

    begin();
    s.loses_tokens = true;
    id = define("a", true);
    publish();
    cluster_pass(s.c, 7000);
    put(1, 1);
    cluster_pass(s.c, CLUSTER_TICK_MS);
    assert_true(has_entry(id, 1, 1));
    assert_int_equal(feeding_of(id).n_built, 0);
    s.loses_tokens = false;
    await_fed(id);
}

/* ---- built --------------------------------------------------------------------------------- */

static void nobody_says_built_before_a_majority_holds_the_mark(void **state)
{
    uint32_t id;

    begin();
    s.loses_marks = true;
    id = define("a", true);
    publish();
    assert_int_equal(feeding_of(id).n_built, 2);
    for (uint32_t node = 1; node < CLUSTER_NODES; node++)
        store_mem_set_full(s.c->stores[node], true);
    s.loses_marks = false;
    assert_int_equal(ask(0, id), TOLD_ERROR);
    assert_false(feeding_of(id).is_built);
    store_mem_set_full(s.c->stores[1], false);
    await_fed(id);
    for (uint32_t node = 0; node < CLUSTER_NODES; node++) {
        assert_int_equal(ask(node, id), TOLD_BUILT);
        assert_true(checkpoints_are_built(s.c->workers[node], id));
    }
}

static void an_index_stays_built_when_an_interval_is_opened_anew(void **state)
{
    uint32_t id;

    begin();
    id = build("a");
    put(600, 600);
    let_settle();
    own_ring_drop(&s.c->ring, s.row + 1);
    publish();
    AWAIT(n_tokens(id) == 2);
    s.loses_tokens = true;
    own_ring_open(&s.c->ring, s.bucket, "k500");
    own_ring_admit(&s.c->ring, 1);
    load(700, 701); /* older than the token of the dropped row */
    publish();
    cluster_restart(s.c, 2);
    assert_int_equal(ask(2, id), TOLD_BUILT);
    s.loses_tokens = false;
    await_fed(id);
    assert_true(has_entry(id, 700, 700));
}

static void splits_and_merges_go_on_from_the_old_tokens_and_remove_them(void **state)
{
    uint32_t id;

    begin();
    load(0, 20);
    id = build("a");
    let_settle();
    s.n_entry_puts = 0;
    for (uint32_t i = 0; i < 2; i++) {
        put(100 + i, 100 + i); /* its indexer ends before it has read the key */
        if (i == 0)
            own_ring_split(&s.c->ring, s.bucket, "k010");
        else
            own_ring_merge(&s.c->ring, s.bucket, "k010");
        publish();
        await_fed(id);
        assert_int_equal(feeding_of(id).n_fed, 3 - i);
        assert_true(has_entry(id, 100 + i, 100 + i));
        /* The merged row goes on from the token of its idle half, and so meets k100 again. */
        assert_int_equal(s.n_entry_puts, 2 * (1 + 2 * i));
        AWAIT(n_tokens(id) == 1 + 3 - i);
        let_settle();
    }
}

static void a_rebuild_puts_all_entries_again_and_removes_the_old_tokens(void **state)
{
    uint32_t old, id;

    begin_with((struct cluster_options){.ops_max = 256}, SCHEME_SHARED, BUCKET_LWW);
    load(0, 20);
    old = build("a");
    s.lost_entries = ANY;
    put(20, 20);
    cluster_pass(s.c, CLUSTER_TICK_MS);
    id = rebuild();
    assert_int_equal(ask(0, id), TOLD_NO);
    assert_false(checkpoints_are_built(s.c->workers[0], old));
    assert_int_equal(checkpoints_ask(s.c->workers[0], s.bucket, old, recv_told, 7), ERR_NOT_YET);
    s.lost_entries = s.n_entry_puts = 0;
    await_fed(id);
    assert_true(s.n_entry_puts >= 2 * 21);
    AWAIT(n_tokens(id) == 1 + 64);
}

static void askers_are_told_when_their_index_ends_or_the_worker_stops(void **state)
{
    uint32_t id;

    begin();
    load(0, 1);
    s.lost_entries = ANY;
    id = define("a", true);
    publish();
    begin_asking(0, id);
    id = rebuild();
    assert_int_equal(s.told, TOLD_ERROR);
    begin_asking(0, id);
    cluster_step(s.c, 0, &(struct event){.type = EVENT_STOP});
    cluster_settle(s.c);
    assert_int_equal(s.told, TOLD_ERROR);
    AWAIT(worker_idle(s.c->workers[0]));
    s.n_entry_puts = 0;
    cluster_pass(s.c, 2 * INDEXER_PAUSE_MAX_MS);
    assert_int_equal(s.n_entry_puts, 0);
    begin_asking(1, id); /* it is freed with its worker */
}

/* ---- floors and feeds ---------------------------------------------------------------------- */

static void an_indexed_bucket_keeps_no_tombstones_and_has_no_feed_for_clients(void **state)
{
    struct wire_since since = {.feed = FEED_OF_WORKER};
    struct wire_changes_request changes = {.feed = FEED_OF_WORKER};
    struct wire_request req = {
        .op = OP_SCAN, .u.scan = {.is_range = true, .range.key = slice_str("k"), .since = &since}};

    begin();
    build("a");
    write_value(1, (struct slice){0});
    AWAIT(cluster_state(s.c, 2, key_of(1)).kind == STATE_NONE);
    assert_int_equal(floor_kept(s.c->workers[0], s.row), 0);
    req.key.bucket = changes.bucket = s.bucket;
    cluster_request(s.c, 0, &req);
    assert_int_equal(s.c->answer.error, ERR_TOO_OLD);
    cluster_request(s.c, 0, &(struct wire_request){.op = OP_CHANGES, .u.changes = &changes});
    assert_int_equal(s.c->answer.error, ERR_TOO_OLD);
}

static void a_local_index_brings_settling_rounds_only_to_a_strong_bucket(void **state)
{
    for (uint32_t is_strong = 0; is_strong < 2; is_strong++) {
        uint64_t hlc, n_sent;

        begin_with((struct cluster_options){0}, SCHEME_RANGE,
                   is_strong ? BUCKET_STRONG : BUCKET_LWW);
        define("a", false);
        publish();
        let_settle();
        put(1, 1);
        hlc = s.c->answer.version.hlc;
        let_settle();
        assert_int_equal(floor_settled(s.c->workers[1], s.row) >= hlc, is_strong);
        assert_int_equal(floor_settled(s.c->workers[1], 0), 0);
        n_sent = s.c->n_sent[PEER_PURGE];
        let_settle();
        assert_int_equal(s.c->n_sent[PEER_PURGE], n_sent);
        assert_null(s.c->workers[0]->journal);
        end(NULL);
    }
}

/* ---- tokens as values ---------------------------------------------------------------------- */

#define LETTERS 6u

/* From letter `low` to below `high`. The first and the last bound are empty. */
static struct extent letters(uint32_t low, uint32_t high, uint32_t area)
{
    static const char all[] = "abcdef";

    return (struct extent){
        .area = area,
        .bounds = {slice_of(all + low, low > 0), slice_of(all + high, high < LETTERS)}};
}

static void tokens_cover_what_each_key_of_the_extent_has(void **state)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (uint32_t round = 0; round < 2000; round++) {
        uint8_t sort[CHECKPOINT_SORT_BYTES], value[CHECKPOINT_VALUE_BYTES_MAX];
        uint64_t best[LETTERS] = {0}, least = UINT64_MAX, time = 0; /* 1 + a time */
        struct checkpoint *list = NULL;
        struct extent extent;

        for (uint32_t i = 0; i < 9; i++) {
            uint32_t low = (uint32_t)prng_below(&prng, LETTERS), index = 1u + (i > 0) + (i > 6);
            uint32_t high = low + 1 + (uint32_t)prng_below(&prng, LETTERS - low);

            time = prng_below(&prng, 9);
            extent = letters(low, high, i == 3);
            for (uint32_t k = low; i == 8 && k < high; k++)
                least = min_u64(least, best[k]);
            for (uint32_t k = low; index == 2 && i != 3 && k < high; k++)
                best[k] = max_u64(best[k], 1 + time);
            assert_int_equal(
                checkpoint_add(&list, checkpoint_sort_key(index, &extent, sort),
                               checkpoint_value(&extent, time, (struct wire_timeline){0}, value)),
                0);
        }
        assert_int_equal(checkpoint_cover(list, 2, &extent, &time) ? 1 + time : 0, least);
        checkpoint_free_all(list);
    }
}

static void a_token_outlives_a_split_of_the_shared_ring(void **state)
{
    uint8_t sort[CHECKPOINT_SORT_BYTES], value[CHECKPOINT_VALUE_BYTES_MAX];
    struct checkpoint *list = NULL;
    struct extent extent;
    uint64_t time;

    s.c = cluster_new(NULL);
    for (uint32_t p = 1; p < 64; p += 62) {
        assert_true(checkpoint_extent_of(s.c->ring, BUCKET_DEFAULT, p, &extent));
        checkpoint_add(&list, checkpoint_sort_key(1, &extent, sort),
                       checkpoint_value(&extent, p, (struct wire_timeline){0}, value));
    }
    assert_false(checkpoint_is_past(list, s.c->ring, BUCKET_DEFAULT));
    s.c->options.n_partitions = 128;
    cluster_make_ring(s.c, 2);
    assert_true(checkpoint_is_past(list, s.c->ring, BUCKET_DEFAULT));
    for (uint32_t p = 0; p < 128; p++) {
        assert_true(checkpoint_extent_of(s.c->ring, BUCKET_DEFAULT, p, &extent));
        assert_int_equal(checkpoint_cover(list, 1, &extent, &time) ? time : 0,
                         p / 2 % 62 == 1 ? p / 2 : 0);
    }
    checkpoint_free_all(list);
}

static void a_record_that_is_cut_short_is_no_token(void **state)
{
    uint8_t sort[CHECKPOINT_SORT_BYTES], value[CHECKPOINT_VALUE_BYTES_MAX];
    struct extent extent = letters(1, LETTERS, 1);
    struct slice key = checkpoint_sort_key(1, &extent, sort),
                 bytes = checkpoint_value(&extent, 1, (struct wire_timeline){2, 3}, value);
    struct checkpoint *list = NULL;

    for (size_t n = 0; n < bytes.len; n++)
        assert_int_equal(checkpoint_add(&list, key, slice_of(value, n)), -ERR_CORRUPT);
    for (size_t n = 0; n < key.len; n++)
        assert_int_equal(checkpoint_add(&list, slice_of(sort, n), bytes), -ERR_CORRUPT);
    assert_null(list);
}

/* ---- reading and cleaning ------------------------------------------------------------------ */

static void a_lookup_gives_the_rows_of_all_large_records_that_it_has_read(void **state)
{
    static char value[LIMIT_SCAN_PAGE_BYTES / 2];
    uint8_t sought[INDEX_HASH_BYTES] = {0};
    struct wire_question question = {.sought = slice_of(sought, sizeof sought)};
    struct datum field;
    struct wire_request req = {.op = OP_SCAN, .u.scan = {.is_range = true, .question = &question}};
    struct program_builder b;
    struct buf program = {0};
    uint32_t id;

    begin();
    id = build("a");
    snprintf(value, sizeof value, "%-*s", (int)sizeof value - 1, "{\"a\":1}");
    for (uint32_t n = 0; n < 5; n++)
        write_value(n, slice_str(value));
    let_settle();
    program_build_init(&b);
    program_build_item(&b, ITEM_PATH, index_of(id)->path);
    assert_int_equal(program_build_finish(&b, &program), 0);
    field = index_fields_find(index_of(id)->path, &(struct key){0}, document(1));
    index_hash_of_datum(&field, sought);
    question.program = buf_slice(&program);
    question.entries = index_of(id)->entries;
    req.key.bucket = s.bucket;
    cluster_request(s.c, 1, &req);
    cluster_await_answer(s.c);
    assert_int_equal(s.c->answer.n_records, 5);
    buf_deinit(&program);
}

static uint32_t n_first_pages, n_later_pages;

/* Counts the pages of cleaning passes, and loses all but the first of each partition. */
static enum cluster_fate lose_later_pages(struct cluster *c, uint32_t from, uint32_t to,
                                          const struct wire_peer *msg)
{
    if (msg->type != PEER_SCAN || msg->u.scan.bucket == s.bucket || msg->u.scan.range.key.len > 0)
        return CLUSTER_CARRY;
    n_first_pages += msg->u.scan.cursor.len == 0;
    n_later_pages += msg->u.scan.cursor.len > 0;
    return msg->u.scan.cursor.len > 0 ? CLUSTER_LOSE : CLUSTER_CARRY;
}

static void cleaning_keeps_its_place_when_a_page_fails(void **state)
{
    uint32_t id, n_stale = 0;

    begin();
    id = build("a");
    s.c->fate = lose_later_pages;
    for (uint32_t n = 0; n < 100; n++)
        put(n, n);
    AWAIT(n_later_pages > 0);
    for (uint32_t n = 0; n < 100; n++)
        put(n, n + 100);
    n_first_pages = 0;
    cluster_pass(s.c, 2 * LIMIT_DEADLINE_DEFAULT_MS);
    assert_int_equal(n_first_pages, 0);
    s.c->fate = NULL;
    cluster_pass(s.c, LONG_MS);
    for (uint32_t n = 0; n < 100; n++) {
        assert_true(has_entry(id, n, n + 100));
        n_stale += has_entry(id, n, n);
    }
    assert_in_range(n_stale, 0, SCAN_PLACES_MAX); /* the first page was read before the writes */
}

static uint64_t n_client_requests(void)
{
    uint64_t n = 0;

    for (uint32_t node = 0; node < CLUSTER_NODES; node++)
        n += s.c->workers[node]->scheduler.n_requests;
    return n;
}

/* Otherwise all background work of an idle cluster would slow down for as long as a pass takes.
 * Nodes of an earlier level do not know the flag that says so. */
static void the_gets_of_a_cleaning_pass_are_no_load(void **state)
{
    for (uint32_t i = 0; i < 4; i++) {
        bool is_flagged = i % 2;
        uint64_t n_before;
        uint32_t id;

        begin_with((struct cluster_options){0}, SCHEME_RANGE, i / 2 ? BUCKET_STRONG : BUCKET_LWW);
        id = build("a");
        cluster_set_level(s.c, LEVEL_CLEANUP_GETS - !is_flagged);
        publish();
        for (uint32_t n = 0; n < 200; n++) {
            put(n % 100, n);
            cluster_pass(s.c, 1);
        }
        AWAIT(has_entry(id, 99, 199));
        n_before = n_client_requests();
        cluster_pass(s.c, LONG_MS);
        assert_false(has_entry(id, 99, 99));
        assert_int_equal(n_client_requests() - n_before < 10, is_flagged);
        end(NULL);
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_kind_of_bucket_is_built_and_then_followed),
        TEST(a_build_is_slow_only_while_there_are_clients),
        TEST(one_get_serves_all_indexes_and_all_writes_of_a_hot_key),
        TEST(a_new_index_gets_a_write_whose_key_an_older_index_was_about_to_read),
        TEST(a_record_that_one_slot_holds_is_fed_whenever_it_comes),
        TEST(an_idle_index_writes_nothing_and_a_restart_repeats_nothing),
        TEST(a_journal_that_is_lost_again_and_again_does_not_starve_the_build),
        TEST(a_gap_during_a_pass_repeats_only_what_that_has_read),
        TEST(a_pass_that_stops_early_leaves_later_keys_to_the_journal),
        TEST(a_pass_that_stops_early_takes_the_floors_that_came_meanwhile),
        TEST(a_build_has_no_token_before_its_entries_are_acknowledged),
        TEST(a_token_does_not_pass_a_put_that_hangs_or_has_failed),
        TEST(a_key_that_cannot_be_read_holds_up_only_its_partition),
        TEST(an_index_that_hangs_delays_neither_clients_nor_another_index),
        TEST(a_crowded_worker_feeds_later_without_a_pass),
        TEST(the_next_slot_feeds_while_the_primary_is_away),
        TEST(a_record_whose_key_the_journal_lacks_is_found_by_a_pass),
        TEST(tokens_that_cannot_be_stored_do_not_stop_the_entries),
        TEST(nobody_says_built_before_a_majority_holds_the_mark),
        TEST(an_index_stays_built_when_an_interval_is_opened_anew),
        TEST(splits_and_merges_go_on_from_the_old_tokens_and_remove_them),
        TEST(a_rebuild_puts_all_entries_again_and_removes_the_old_tokens),
        TEST(askers_are_told_when_their_index_ends_or_the_worker_stops),
        TEST(an_indexed_bucket_keeps_no_tombstones_and_has_no_feed_for_clients),
        TEST(a_local_index_brings_settling_rounds_only_to_a_strong_bucket),
        TEST(tokens_cover_what_each_key_of_the_extent_has),
        TEST(a_token_outlives_a_split_of_the_shared_ring),
        TEST(a_record_that_is_cut_short_is_no_token),
        TEST(a_lookup_gives_the_rows_of_all_large_records_that_it_has_read),
        TEST(cleaning_keeps_its_place_when_a_page_fails),
        TEST(the_gets_of_a_cleaning_pass_are_no_load),
    };

    return cmocka_run_group_tests_name("indexer", tests, NULL, NULL);
}
