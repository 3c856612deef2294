/* A watcher and its token, as stories; watch_story.h has the cluster and the vocabulary. */
#include "tests/unit/client/watch_story.h"

#include "client/library/session/partition_map_cache.h"

#include "client/library/scan/page_token.h"

#define Q LIMIT_PARTITIONS_MIN

static const enum scheme schemes[] = {SCHEME_SHARED, SCHEME_RANGE, SCHEME_LIST, SCHEME_HASH};

static void follow(enum scheme scheme)
{
    begin_story(scheme, Q);
    begin_watch();
    EXPECT("ready");
}

static void put_all(void)
{
    for (uint32_t i = 0; i < N_KEYS; i++)
        write_key(i, false);
}

/* ---- following ----------------------------------------------------------------------------- */

static void a_listing_is_followed_by_ready_and_changes(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(schemes); i++) {
        begin_story(schemes[i], Q);
        put("a:1");
        settle();
        put("c:2");
        del("d:0");
        begin_watch();
        EXPECT("+a:1 +c:2 ready");
        t.n_probes = t.n_pages = t.n_changes = 0;
        del("a:1");
        EXPECT("-a:1");
        assert_int_equal(t.n_probes + t.n_pages, 0);
        assert_int_equal(t.n_changes, 1);
        assert_int_equal(t.n_flights, N_NODES);
    }
}

static void a_watch_that_begins_now_never_gives_what_was_before(void **state)
{
    begin_story(SCHEME_RANGE, Q);
    t.config.initial = false;
    put("a:1");
    begin_watch();
    while (t.n_pages == 0) {
        assert_false(watcher_is_open(t.w));
        send_all();
        serve(0);
    }
    put("f:7"); /* the catch-up meets it too */
    EXPECT("ready +f:7");
    t.journals[0]++;
    EXPECT("");
    resume();
    EXPECT("ready");
}

static void only_an_unfinished_listing_is_complete_up_to_zero(void **state)
{
    begin_story(SCHEME_SHARED, Q);
    for (uint32_t i = 0; i < t.n_rows; i++)
        t.rows[i].settled = 0;
    put("a:1");
    begin_watch();
    assert_int_equal(watcher_complete_hlc(t.w), 0);
    EXPECT("+a:1 ready");
    assert_int_equal(version_wall_ms(watcher_complete_hlc(t.w)), 1);

    t.config.initial = false;
    begin_watch();
    EXPECT("ready");
    assert_int_equal(version_wall_ms(watcher_complete_hlc(t.w)),
                     version_wall_ms(t.clock) - 2ull * LIMIT_CLOCK_AHEAD_MS);
    resume();
    EXPECT("ready");
    assert_int_equal(version_wall_ms(watcher_complete_hlc(t.w)), 1);
}

static void a_lazy_watch_probes_only_for_a_listing_that_it_follows(void **state)
{
    begin_story(SCHEME_SHARED, Q);
    t.config.lazy = t.config.once = true;
    put("a:1");
    begin_watch();
    EXPECT("+a:1");
    assert_int_equal(t.step, WATCHER_END);
    del("a:1");
    t.config.once = false;
    resume();
    EXPECT("-a:1 ready");
    put("c:2");
    EXPECT("+c:2");
    assert_int_equal(t.n_probes, 0);
    assert_int_equal(t.n_pages, 2 * Q);
    begin_watch();
    EXPECT("+c:2 ready");
    assert_int_equal(t.n_probes, Q);
}

static void a_watch_that_begins_beside_another_only_follows(void **state)
{
    struct watcher *other;

    begin_story(SCHEME_SHARED, Q);
    put("a:1");
    t.config.initial = false;
    begin_watch();
    EXPECT("ready");
    other = t.w;
    t.w = NULL;
    put("b:1");
    t.config.initial = t.config.lazy = true;
    begin_watch();
    watcher_begin_beside(t.w, other);
    watcher_free(other);
    t.n_probes = t.n_pages = 0;
    EXPECT("ready +b:1");
    assert_int_equal(t.n_probes + t.n_pages, 0);
    del("b:1");
    settle();
    t.journals[row_of("b:1")->node]++;
    EXPECT("-b:1");
}

static void a_lost_span_catches_up_without_repeats(void **state)
{
    follow(SCHEME_SHARED);
    put("a:0");
    EXPECT("+a:0");
    t.n_pages = 0;
    del("a:3");
    t.journals[0]++;
    EXPECT("-a:3");
    assert_int_equal(t.n_pages, Q / N_NODES + 1);
    put("a:0");
    EXPECT("+a:0");
}

static void a_failed_request_costs_no_catch_up_while_the_position_holds(void **state)
{
    follow(SCHEME_SHARED);
    t.n_pages = 0;
    while (t.n_flights > 0) {
        refuse(t.flights[0].id, -ERR_UNREACHABLE);
        land(0);
    }
    t.now_ms += 2 * (uint64_t)TIMEOUT_MS; /* the program is away */
    assert_false(take());
    put("b:1");
    EXPECT("+b:1");
    pass(3 * (uint64_t)TIMEOUT_MS);
    EXPECT("");
    assert_int_equal(t.n_pages, 0);
}

static void a_page_from_another_replica_makes_a_second_catch_up(void **state)
{
    begin_story(SCHEME_RANGE, Q);
    t.config.range.key = slice_str("a:0");
    begin_watch();
    send_all();
    serve(0);
    row_of("a:0")->node = 1;
    send_all();
    serve(0);
    row_of("a:0")->node = 0; /* so the first position would still be taken */
    EXPECT("ready");
    assert_int_equal(t.n_pages, 2);
}

static void failing_partitions_pause_and_hold_up_no_other(void **state)
{
    struct quoit_progress progress;
    const char *text;

    begin_story(SCHEME_SHARED, Q);
    put_all();
    for (uint32_t i = 1; i < N_KEYS - 1; i++)
        t.rows[i].refusal = -ERR_NO_QUORUM;
    begin_watch();
    EXPECT("+a:0 +f:7");
    pass(TIMEOUT_MS);
    EXPECT("trouble");
    assert_int_equal(watcher_failure(t.w, &text), -ERR_NO_QUORUM);
    assert_string_equal(text, "46 of 64 partitions were not read completely (1-46): n2 is down");
    assert_int_equal(watcher_progress(t.w, &progress), 0);
    assert_int_equal(progress.n_done, Q - 46);
    t.n_probes = 0;
    pass(10 * (uint64_t)WATCHER_PAUSE_MAX_MS);
    assert_in_range(t.n_probes, 46 * 9, 46 * 10);
    for (uint32_t i = 1; i < N_KEYS - 1; i++)
        t.rows[i] = (struct row){.is_mute = true};
    pass(2 * (uint64_t)WATCHER_PAUSE_MAX_MS);
    t.journals[0]++;
    del("a:0");
    pass(0);
    assert_int_equal(t.copy[0], 0);
    for (uint32_t i = 1; i < N_KEYS - 1; i++)
        t.rows[i].is_mute = false;
    pass(2 * (uint64_t)WATCHER_PAUSE_MAX_MS);
    assert_copy_is_equal();
    assert_int_equal(watcher_failure(t.w, &text), 0);
}

static void some_refusals_end_it(void **state)
{
    static const int codes[][2] = {{ERR_DENIED, ERR_DENIED},
                                   {ERR_UNKNOWN_BUCKET, ERR_UNKNOWN_BUCKET},
                                   {ERR_SWITCHED, ERR_TOO_OLD}};
    const char *text;

    for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
        follow(SCHEME_HASH);
        refuse(t.flights[0].id, -codes[i][0]);
        put("a:0");
        EXPECT("");
        assert_int_equal(t.step, WATCHER_FAILED);
        assert_int_equal(watcher_failure(t.w, &text), -codes[i][1]);
        assert_non_null(strstr(text, codes[i][0] == ERR_SWITCHED ? "cut over" : "n2 is down"));
        assert_int_equal(t.n_flights, 0);
    }
}

static void a_sync_is_ready_after_all_that_was_stored(void **state)
{
    follow(SCHEME_RANGE);
    watcher_sync(t.w);
    assert_false(take());
    pass(0);
    assert_string_equal(t.told, " ready");
    put("b:1");
    t.journals[row_of("b:1")->node]++;
    watcher_sync(t.w);
    EXPECT("ready +b:1 ready");
    row_of("c:0")->refusal = -ERR_NO_QUORUM;
    watcher_sync(t.w);
    EXPECT("");
    row_of("c:0")->refusal = 0;
    EXPECT("ready");
}

/* Begins a sync that waits only for the partition of "f:0". */
static void sync_all_but_one(uint32_t replica)
{
    begin_story(SCHEME_RANGE, Q);
    t.config.replica = replica;
    begin_watch();
    EXPECT("ready");
    row_of("f:0")->refusal = -ERR_NO_QUORUM;
    put("f:0");
    watcher_sync(t.w);
    EXPECT("");
    row_of("f:0")->refusal = 0;
}

static void a_sync_waits_for_each_span_only_once(void **state)
{
    sync_all_but_one(0);
    assign(2, 4, row_of("a:2")->area);
    row_of("a:2")->is_mute = row_of("b:0")->is_mute = true;
    row_of("b:0")->tenure = tick();
    EXPECT("+f:0 ready");
    watcher_sync(t.w);
    EXPECT("");
}

static void a_sync_of_a_named_replica_waits_until_all_spans_follow(void **state)
{
    sync_all_but_one(1);
    row_of("b:0")->refusal = -ERR_NO_QUORUM;
    EXPECT("+f:0");
    row_of("b:0")->refusal = 0;
    EXPECT("ready");
}

static void a_sync_ends_although_events_are_always_waiting(void **state)
{
    follow(SCHEME_RANGE);
    put("a:0");
    watcher_sync(t.w);
    serve_all();
    put("a:1");
    serve_all();
    EXPECT("+a:0 ready +a:1");
}

static void follow_closed(void)
{
    begin_story(SCHEME_LIST, Q);
    assign(0, N_KEYS, 0);
    begin_watch();
    EXPECT("ready");
}

static void a_sync_finds_the_first_partition_of_a_bucket(void **state)
{
    follow_closed();
    watcher_sync(t.w);
    EXPECT("ready");
    assign(0, PART_KEYS, ++t.n_areas);
    put("a:1");
    watcher_sync(t.w);
    EXPECT("+a:1 ready");
}

static void a_sync_does_not_trust_a_probe_from_before_it(void **state)
{
    struct wire_response closed = {.type = RESULT_SCAN, .u.scan.source = &(struct wire_source){0}};

    follow_closed();
    t.now_ms += WATCHER_CLOSED_MS;
    send_all();
    assert_int_equal(t.n_flights, 1);
    closed.ring_epoch = t.epoch;
    assign(0, PART_KEYS, ++t.n_areas);
    put("a:1");
    watcher_sync(t.w);
    watcher_answer(t.w, t.now_ms, t.flights[0].id, &closed);
    EXPECT("+a:1 ready");
}

static void a_sync_probes_only_one_of_the_closed_spans(void **state)
{
    begin_story(SCHEME_LIST, Q);
    assign(0, PART_KEYS, 0);
    assign(2 * PART_KEYS, 3 * PART_KEYS, 0);
    begin_watch();
    EXPECT("ready");
    t.n_probes = 0;
    watcher_sync(t.w);
    EXPECT("ready");
    assert_int_equal(t.n_probes, 1);
}

/* Round trips of 80 ms, for probes and pages. */
static void far_rounds(uint32_t n_rounds)
{
    for (send_all(); n_rounds > 0; n_rounds--) {
        t.now_ms += 80;
        for (uint32_t n = t.n_flights; n > 0; n--, send_all())
            assert_true(serve(0));
    }
}

static void a_distant_watch_opens_in_few_round_trips(void **state)
{
    begin_story(SCHEME_SHARED, N_ROWS);
    t.config.initial = false;
    begin_watch();
    far_rounds(14);
    assert_true(watcher_is_open(t.w));
    assert_int_equal(t.n_flights_most, SCAN_WINDOW_MAX);
    put("a:1");
    EXPECT("ready +a:1");
}

/* A map with the partitions of begin_story, each in two intervals. */
static void give_map(void)
{
    static struct map_interval intervals[N_KEYS / 2];
    static struct map map = {.intervals = intervals, .n_intervals = N_KEYS / 2};
    static const struct map_cache maps = {.list = &map, .n = 1};

    for (uint32_t i = 0; i < N_KEYS; i += 2)
        intervals[i / 2] = (struct map_interval){.span = {t.bounds[i], t.bounds[i + 2]},
                                                 .partition = 1 + t.row_of[i]};
    map.bucket = t.config.bucket;
    map.epoch = t.epoch;
    t.config.maps = &maps;
}

static void a_map_lets_a_watch_probe_all_partitions_together(void **state)
{
    begin_story(SCHEME_LIST, 0);
    give_map();
    put("c:1");
    begin_watch();
    far_rounds(2);
    assert_true(watcher_is_open(t.w));
    assert_int_equal(t.n_probes, t.n_rows);
    EXPECT("+c:1 ready");
}

static void a_map_that_is_outdated_meanwhile_loses_no_key(void **state)
{
    begin_story(SCHEME_RANGE, 0);
    give_map();
    begin_watch();
    assign(6, 18, ++t.n_areas);
    assign(22, 30, 0);
    for (uint32_t round = 0; round < 2; round++) { /* by pages, then from the journals */
        for (uint32_t i = 0; i < N_KEYS; i++)
            write_key(i, false);
        pass(500);
        assert_copy_is_equal();
    }
    assert_null(strstr(t.told, "drop"));
}

static void refusals_and_a_crowded_handle_narrow_a_distant_watch(void **state)
{
    const char *why;

    begin_story(SCHEME_SHARED, N_ROWS);
    put("a:1");
    begin_watch();
    far_rounds(3);
    watcher_note_retried(t.w, t.flights[127].id);
    far_rounds(1);
    assert_int_equal(t.n_flights, 64);
    watcher_limit_catch_up(t.w, SCAN_WINDOW_MIN);
    far_rounds(1);
    assert_int_equal(t.n_flights, SCAN_WINDOW_MIN);
    watcher_limit_catch_up(t.w, 1);
    far_rounds(1);
    assert_int_equal(t.n_flights, 1);
    watcher_limit_catch_up(t.w, SCAN_WINDOW_MIN);
    for (; t.n_flights > 0; land(0))
        refuse(t.flights[0].id, -ERR_OVERLOADED);
    assert_int_equal(watcher_failure(t.w, &why), 0);
    EXPECT("+a:1 ready");
}

static void a_program_that_takes_nothing_stops_the_requests(void **state)
{
    begin_story(SCHEME_SHARED, N_ROWS);
    begin_watch();
    serve_all();
    assert_int_equal(t.n_flights_most, SCAN_WINDOW_MIN);
    EXPECT("ready");
    assert_true(t.n_changes <= 3 * N_NODES);
    t.config.bytes_max = 1000;
    resume();
    EXPECT("ready");
    for (int round = 0; round < 50; round++) {
        put_all();
        serve_all();
    }
    assert_int_equal(t.n_flights, 0);
    assert_in_range(t.w->bytes, 1000, 4000);
    pass(0);
    assert_copy_is_equal();
}

static void one_request_at_a_time_serves_all_journals(void **state)
{
    begin_story(SCHEME_LIST, Q);
    t.config.requests_max = 1;
    begin_watch();
    pass(10 * (uint64_t)WATCHER_WAIT_MS);
    put_all();
    pass(N_NODES * (uint64_t)WATCHER_BRISK_MS);
    assert_copy_is_equal();
    assert_int_equal(t.n_flights_most, 1);
}

/* ---- partitions that change ---------------------------------------------------------------- */

static void a_split_and_a_merge_make_no_event(void **state)
{
    uint32_t area;

    follow(SCHEME_RANGE);
    area = row_of("b:0")->area;
    put("b:1");
    EXPECT("+b:1");
    assign(index_of("b:2"), index_of("b:4"), area);
    put("b:3");
    EXPECT("+b:3");
    assign(index_of("b:0"), index_of("b:4"), area);
    EXPECT("");
    del("b:1");
    del("b:3");
    EXPECT("-b:1 -b:3");
}

static void a_drop_names_what_a_program_can_tell_and_the_rest_is_listed(void **state)
{
    static const char *const events[] = {[SCHEME_RANGE] = "drop b..b:4",
                                         [SCHEME_LIST] = "drop parts b..b\1 +b:5",
                                         [SCHEME_HASH] = "drop .. +b:5 +c:0"};

    for (enum scheme scheme = SCHEME_RANGE; scheme <= SCHEME_HASH; scheme++) {
        follow(scheme);
        put("b:1");
        put("b:5");
        put("c:0");
        pass(0);
        *t.told = '\0';
        assign(index_of("b:0"), index_of("b:4"), 0);
        EXPECT(events[scheme]);
        assign(index_of("b:0"), index_of("b:4"), ++t.n_areas);
        put("b:2");
        EXPECT("+b:2");
        assert_copy_is_equal();
    }
}

static void a_token_finds_a_drop_and_an_opening_that_it_has_missed(void **state)
{
    follow(SCHEME_LIST);
    put("b:1");
    EXPECT("+b:1");
    assign(index_of("b:0"), index_of("c:0"), 0);
    assign(index_of("b:0"), index_of("c:0"), ++t.n_areas);
    put("b:2");
    resume();
    serve_all();
    resume(); /* the drop is known, and was not taken */
    EXPECT("drop parts b..c +b:2 ready");
}

static void a_key_in_a_closed_interval_is_looked_for_each_second(void **state)
{
    begin_story(SCHEME_HASH, Q);
    t.config.range.key = slice_str("a:1");
    put("a:1");
    begin_watch();
    EXPECT("+a:1 ready");
    assign(0, 4, 0);
    EXPECT("drop a:1..a:1"); /* and a zero byte */
    assert_copy_is_equal();
    assign(0, 4, ++t.n_areas);
    put("a:1");
    EXPECT("+a:1");
}

/* ---- tokens -------------------------------------------------------------------------------- */

static void a_token_covers_only_what_was_taken(void **state)
{
    follow(SCHEME_RANGE);
    put("a:0");
    del("a:1");
    settle();
    serve_all();
    assert_true(take());
    resume();
    EXPECT("+a:0 -a:1 ready");
}

static void a_listing_that_is_resumed_tells_of_deletes(void **state)
{
    begin_story(SCHEME_RANGE, Q);
    t.config.page_records = 1;
    put("a:0");
    put("a:1");
    settle();
    begin_watch();
    serve_all();
    assert_true(take());
    del("a:0");
    settle();
    resume();
    EXPECT("+a:0 -a:0 +a:1 ready");
}

static void an_old_token_gets_no_event(void **state)
{
    const char *text;

    begin_story(SCHEME_SHARED, Q);
    put("a:0");
    begin_watch();
    EXPECT("+a:0 ready");
    put("a:1");
    settle();
    t.rows[Q - 1].kept = t.rows[Q - 1].settled;
    resume();
    EXPECT("");
    assert_int_equal(watcher_failure(t.w, &text), -ERR_TOO_OLD);
}

/* The program takes events after it has stored the token, and crashes. */
static void a_token_from_before_the_listing_tells_of_deletes_and_drops(void **state)
{
    const char *why;

    for (int story = 0; story < 4; story++) {
        bool is_shared = story % 2, was_probed = story / 2;

        begin_story(is_shared ? SCHEME_SHARED : SCHEME_RANGE, Q);
        put("a:0");
        row_of("a:0")->refusal = was_probed ? 0 : -ERR_NO_QUORUM;
        begin_watch();
        while (!watcher_is_open(t.w)) {
            send_all();
            serve(0);
        }
        token();
        row_of("a:0")->refusal = 0;
        EXPECT("+a:0 ready");
        if (is_shared || !was_probed)
            del("a:0");
        else
            assign(0, PART_KEYS / 2, 0);
        settle();
        assert_int_equal(open_watch((const char *)t.token.data, &why), 0);
        pass(500);
        assert_copy_is_equal();
    }
}

static void the_token_of_once_carries_what_has_not_settled(void **state)
{
    size_t len;

    begin_story(SCHEME_RANGE, Q);
    t.config.once = true;
    put_all();
    begin_watch();
    pass(0);
    *t.told = '\0';
    len = strlen(token());
    for (int run = 0; run < 3; run++) {
        resume();
        EXPECT("");
        assert_int_equal(t.step, WATCHER_END);
        assert_int_equal(strlen(token()), len);
    }
    settle();
    resume();
    EXPECT("");
    assert_in_range(len - strlen(token()), N_KEYS * 21, N_KEYS * 22);
    assert_int_equal(t.n_changes, 0);
}

static void a_token_of_1024_times_is_exact_and_takes_a_few_kilobytes(void **state)
{
    struct test_random random = {1};

    begin_story(SCHEME_SHARED, N_ROWS);
    for (uint32_t i = 0; i < N_ROWS; i++)
        t.rows[i].settled =
            version_hlc_from_ms(1700000000000u + test_random_u64(&random) % 3600000);
    t.rows[5].settled |= 0xffff;
    t.rows[6].settled = 0;
    begin_watch();
    assert_true(strlen(token()) < 64);
    EXPECT("ready");
    assert_true(strlen(token()) < 6000);
    resume();
    for (uint32_t i = 0; i < N_ROWS; i++)
        assert_int_equal(t.w->watch_spans.list[i]->mark.time, t.rows[i].settled);
}

/* The first byte of the token's format. */
static uint8_t format_of_token(void)
{
    struct buf bytes = {0};
    uint8_t format;

    assert_int_equal(page_token_unseal(slice_str(token()), &bytes), 0);
    format = bytes.data[0];
    buf_deinit(&bytes);
    return format;
}

static void a_token_has_watermarks_only_until_all_replicas_agree(void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(schemes); i++) {
        follow(schemes[i]);
        assert_int_equal(format_of_token(), 0x58); /* that of version 0.3 */
        put("a:1");
        advance(1ull << 63);
        put("b:1");
        pass(500);
        assert_int_equal(format_of_token(), 0x59);
        *t.told = '\0';
        resume();
        EXPECT("ready");
        settle();
        EXPECT("");
        assert_int_equal(format_of_token(), 0x58);
    }
}

static void a_catch_up_repeats_what_a_watermark_has_passed_only_after_its_timeline(void **state)
{
    begin_story(SCHEME_RANGE, Q);
    t.config.once = true;
    put("a:1");
    advance(100);
    begin_watch();
    EXPECT("+a:1");
    resume();
    EXPECT("");
    advance(200);
    resume();
    EXPECT("+a:1");
    t.rows[0].kept = t.rows[0].timeline.watermark;
    resume();
    EXPECT("");
    assert_int_equal(t.step, WATCHER_END);
}

static void refuses(const char *text, int code, const char *words)
{
    const char *why;

    assert_int_equal(open_watch(text, &why), code);
    assert_non_null(strstr(why, words));
}

static void a_token_is_refused_if_it_is_damaged_or_foreign(void **state)
{
    struct watcher_config good;
    struct buf page = {0};
    char text[512];

    follow(SCHEME_RANGE);
    good = t.config;
    snprintf(text, sizeof(text), "%s", token());
    for (size_t i = 0; text[i]; i++) {
        char was = text[i];

        text[i] = was == 'g' ? 'w' : 'g';
        refuses(text, -ERR_BAD_REQUEST, "damaged");
        text[i] = '\0';
        refuses(text, -ERR_BAD_REQUEST, "damaged");
        text[i] = was;
    }
    t.config.feed++;
    refuses(text, -ERR_TOO_OLD, "turned off");
    t.config.range.prefix = slice_str("a");
    refuses(text, -ERR_BAD_REQUEST, "another watch");
    t.config.bucket++;
    refuses(text, -ERR_TOO_OLD, "another bucket");
    t.config.cluster.b[15]++;
    refuses(text, -ERR_TOO_OLD, "another cluster");
    t.config = good;
    assert_int_equal(page_token_write(&(struct page_token){0}, &page), 0);
    refuses((const char *)page.data, -ERR_BAD_REQUEST, "not a resume token");
    buf_deinit(&page);
}

static void only_the_last_events_are_remembered(void **state)
{
    struct dedup seen = {.n_max = 700};

    for (uint64_t i = 0; i < 3000; i++) {
        dedup_add(&seen, (struct dedup_hash){{mix_u64(i), 1}}, i);
        assert_int_equal(dedup_at(&seen, 0)->hlc, minus_u64(i, 699));
        assert_non_null(dedup_find(&seen, (struct dedup_hash){{mix_u64(minus_u64(i, 699)), 1}}));
        assert_null(dedup_find(&seen, (struct dedup_hash){{mix_u64(i - 700), 1}}));
        assert_null(dedup_find(&seen, (struct dedup_hash){{mix_u64(i), 2}}));
    }
    dedup_deinit(&seen);
}

/* ---- storms -------------------------------------------------------------------------------- */

/* Splits, merges, drops or opens from key i on. */
static void change_rows(uint32_t i, uint32_t n, bool drops)
{
    uint32_t end = i, area = t.row_of[i] == CLOSED ? 0 : t.rows[t.row_of[i]].area;

    while (end < N_KEYS && (t.row_of[end] == CLOSED ? 0 : t.rows[t.row_of[end]].area) == area &&
           (end < i + n || (area && t.row_of[end] == t.row_of[end - 1])))
        end++;
    assign(i, end, !area ? ++t.n_areas : drops ? 0 : area);
}

static void go_on(void)
{
    const char *why;

    if (watcher_has_failed(t.w))
        assert_int_equal(watcher_failure(t.w, &why), -ERR_NO_MEMORY);
    token();
    while (open_watch((const char *)t.token.data, &why) < 0)
        assert_string_equal(why, err_text(-ERR_NO_MEMORY));
}

static void stir(struct test_random *random)
{
    uint64_t what = test_random_u64(random) % 200, n = test_random_u64(random) >> 8;

    if (what < 30) {
        write_key((uint32_t)(n % N_KEYS), what < 10);
    } else if (what < 32) {
        settle();
    } else if (what < 33) {
        t.journals[n % N_NODES] += N_NODES;
    } else if (what < 37 && bucket_is_own(t.config.bucket)) {
        change_rows((uint32_t)(n % N_KEYS), (uint32_t)(n / N_KEYS % 12 + 1), what == 36);
    } else if (what == 37 || watcher_has_failed(t.w)) {
        go_on();
    } else if (what < 42 && t.n_flights > 0) {
        refuse(t.flights[n % t.n_flights].id, -ERR_DEADLINE);
    } else if (what < 50) {
        t.now_ms += n % 200;
    } else if (what < 90) {
        take();
    } else if (t.n_flights > 0) {
        serve((uint32_t)(n % t.n_flights));
    }
    for (uint32_t i = t.n_flights; i > 0; i--) {
        if (!watcher_awaits(t.w, t.flights[i - 1].id))
            land(i - 1);
    }
    send_all();
}

static void storm(uint64_t seed, unsigned n_steps, unsigned n_allocations)
{
    struct test_random random = {seed};

    begin_story(schemes[seed % ARRAY_LEN(schemes)], Q);
    t.config.page_records = (uint32_t)(seed % 3);
    t.config.n_remembered = seed % 5 ? 0 : 4;
    put_all();
    settle();
    begin_watch();
    left = n_allocations;
    for (unsigned i = 0; i < n_steps; i++)
        stir(&random);
    pass(20 * (uint64_t)WATCHER_PAUSE_MAX_MS);
    if (watcher_has_failed(t.w))
        go_on();
    pass(0);
    assert_copy_is_equal();
    assert_true(t.w->has_told_ready);
}

static void a_copy_ends_equal_in_any_order_of_events(void **state)
{
    for (uint64_t seed = 0; seed < (test_is_quick() ? 40 : 200); seed++)
        storm(seed, 1500, UINT32_MAX);
}

static void a_sync_misses_no_write_in_any_order_of_events(void **state)
{
    for (uint64_t seed = 0; seed < 40; seed++) {
        struct test_random random = {seed};

        follow(schemes[seed % ARRAY_LEN(schemes)]);
        for (unsigned round = 0; round < 5; round++) {
            uint64_t before = t.clock;

            watcher_sync(t.w);
            while (t.w->is_syncing) /* until READY, or until it is resumed */
                stir(&random);
            for (uint32_t i = 0; t.w->has_told_ready && i < N_KEYS; i++) {
                const struct state *s = &t.states[i];

                if (s->version.hlc > 0 && s->version.hlc <= before)
                    assert_int_equal(t.copy[i], s->deleted ? 0 : s->version.hlc);
            }
            if (!t.w->has_told_ready)
                pass(WATCHER_PAUSE_MAX_MS);
            put_all();
        }
    }
}

static void without_memory_it_goes_on_or_keeps_a_good_token(void **state)
{
    unsigned n = 0;

    do
        storm(2, 600, n++);
    while (left > UINT32_MAX / 2);
    assert_true(n > 200);
    left = UINT32_MAX;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_listing_is_followed_by_ready_and_changes),
        cmocka_unit_test(a_watch_that_begins_now_never_gives_what_was_before),
        cmocka_unit_test(only_an_unfinished_listing_is_complete_up_to_zero),
        cmocka_unit_test(a_lazy_watch_probes_only_for_a_listing_that_it_follows),
        cmocka_unit_test(a_watch_that_begins_beside_another_only_follows),
        cmocka_unit_test(a_lost_span_catches_up_without_repeats),
        cmocka_unit_test(a_failed_request_costs_no_catch_up_while_the_position_holds),
        cmocka_unit_test(a_page_from_another_replica_makes_a_second_catch_up),
        cmocka_unit_test(failing_partitions_pause_and_hold_up_no_other),
        cmocka_unit_test(some_refusals_end_it),
        cmocka_unit_test(a_sync_is_ready_after_all_that_was_stored),
        cmocka_unit_test(a_sync_waits_for_each_span_only_once),
        cmocka_unit_test(a_sync_of_a_named_replica_waits_until_all_spans_follow),
        cmocka_unit_test(a_sync_ends_although_events_are_always_waiting),
        cmocka_unit_test(a_sync_finds_the_first_partition_of_a_bucket),
        cmocka_unit_test(a_sync_does_not_trust_a_probe_from_before_it),
        cmocka_unit_test(a_sync_probes_only_one_of_the_closed_spans),
        cmocka_unit_test(a_distant_watch_opens_in_few_round_trips),
        cmocka_unit_test(a_map_lets_a_watch_probe_all_partitions_together),
        cmocka_unit_test(a_map_that_is_outdated_meanwhile_loses_no_key),
        cmocka_unit_test(refusals_and_a_crowded_handle_narrow_a_distant_watch),
        cmocka_unit_test(a_program_that_takes_nothing_stops_the_requests),
        cmocka_unit_test(one_request_at_a_time_serves_all_journals),
        cmocka_unit_test(a_split_and_a_merge_make_no_event),
        cmocka_unit_test(a_drop_names_what_a_program_can_tell_and_the_rest_is_listed),
        cmocka_unit_test(a_token_finds_a_drop_and_an_opening_that_it_has_missed),
        cmocka_unit_test(a_key_in_a_closed_interval_is_looked_for_each_second),
        cmocka_unit_test(a_token_covers_only_what_was_taken),
        cmocka_unit_test(a_listing_that_is_resumed_tells_of_deletes),
        cmocka_unit_test(an_old_token_gets_no_event),
        cmocka_unit_test(a_token_from_before_the_listing_tells_of_deletes_and_drops),
        cmocka_unit_test(the_token_of_once_carries_what_has_not_settled),
        cmocka_unit_test(a_token_of_1024_times_is_exact_and_takes_a_few_kilobytes),
        cmocka_unit_test(a_token_has_watermarks_only_until_all_replicas_agree),
        cmocka_unit_test(a_catch_up_repeats_what_a_watermark_has_passed_only_after_its_timeline),
        cmocka_unit_test(a_token_is_refused_if_it_is_damaged_or_foreign),
        cmocka_unit_test(only_the_last_events_are_remembered),
        cmocka_unit_test(a_copy_ends_equal_in_any_order_of_events),
        cmocka_unit_test(a_sync_misses_no_write_in_any_order_of_events),
        cmocka_unit_test(without_memory_it_goes_on_or_keeps_a_good_token),
    };
    int n_failed = cmocka_run_group_tests_name("client_watcher", tests, NULL, NULL);

    end_story();
    return n_failed;
}
