/* promise: a program of a user of a released libquoit. test_promise.py compiles it with the quoit.h
 * of the release, links it with the library of the release, and runs it with today's.
 *
 *     promise calls ENDPOINT        the functions that library*.c leave out; exit 0 if all is well
 *     promise steady ENDPOINTS KEY  puts and gets KEY in turn until standard input ends
 *
 * From 0.2.0 on, with a bucket and a folder of certificates:
 *
 *     promise steady ENDPOINTS KEY BUCKET TLS
 *     promise counts ENDPOINTS KEY BUCKET TLS    adds 1 in place of each put; each must count once
 *
 * From 0.3.0 on:
 *
 *     promise transfers ENDPOINTS KEY BUCKET TLS   like counts, in a transaction of two keys
 *     promise ticket ENDPOINTS KEY BUCKET TLS      one such transaction; prints its ticket
 *     promise page ENDPOINTS SQL BUCKET TLS        prints five rows, and the token for the rest
 *
 * steady, counts and transfers print a line for each stretch of time in which requests failed, and
 * one at their end:
 *
 *     failed FROM_MS UNTIL_MS REQUESTS ERROR: SENTENCE    of the monotonic clock; the first error
 *     ended REQUESTS SLOWEST_MS                           of those that succeeded
 *
 * A stretch lasts from the beginning of the first request that fails to the end of the next one
 * that does not. What is read must be the last value that was acknowledged, or a later one that was
 * left open: anything else ends the program with exit code 1.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <quoit.h>
#ifdef QUOIT_VERSION_NUMBER
#include <quoit_access.h>
#endif

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "promise.c:%d: %s\n", __LINE__, #condition);                           \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

/* timeout_ms 0: the default. */
static struct quoit *open_handle(const char *endpoints, uint32_t timeout_ms)
{
    struct quoit_config config;
    struct quoit *q;

    quoit_config_init(&config);
    config.endpoints = endpoints;
    config.timeout_ms = timeout_ms ? timeout_ms : config.timeout_ms;
    CHECK(quoit_new(&config, &q) == 0);
    return q;
}

/* ---- calls --------------------------------------------------------------------------------- */

static void count(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    (void)q;
    CHECK(r->code == 0);
    ++*(int *)ctx;
}

#ifdef QUOIT_VERSION_NUMBER
static void calls_of_0_2(struct quoit *q)
{
    struct quoit_upgrade levels = {.size = sizeof(levels)};
    struct quoit_buckets buckets = {.size = sizeof(buckets)};
    struct quoit_whoami me = {.size = sizeof(me)};
    struct quoit_result r;
    int n = 0;

    CHECK(quoit_upgrade(q, 0, &levels, NULL, &r) == 0 && levels.level >= 4);
    CHECK(levels.n_nodes == 1 && !strcmp(levels.nodes[0].name, "n1"));
    CHECK(quoit_upgrade_async(q, 0, &levels, NULL, count, &n) == 0);
    CHECK(quoit_buckets_async(q, QUOIT_BUCKET_LIST, NULL, &buckets, NULL, count, &n) == 0);
    CHECK(quoit_whoami_async(q, &me, NULL, count, &n) == 0);
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
    CHECK(n == 3 && buckets.n_buckets == 1 && !strcmp(buckets.buckets[0].name, "default"));
}
#endif

#if QUOIT_VERSION_NUMBER >= 300
/* Waits for the request that an asynchronous call has queued, with `count` and `n`. */
static void await(struct quoit *q, int queued, int *n)
{
    CHECK(queued == 0);
    *n = 0;
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
    CHECK(*n == 1);
}

#define AWAIT(call, ...) await(q, call(q, __VA_ARGS__, NULL, count, &n), &n)

/* A range bucket with a feed, in two partitions. */
static struct quoit_bucket partition_calls(struct quoit *q)
{
    struct quoit_bucket bucket = {.name = "ranged"};
    struct quoit_layout layout = {.size = sizeof(layout),
                                  .scheme = QUOIT_SCHEME_RANGE,
                                  .at = &(struct quoit_bytes){"m", 1},
                                  .n_at = 1};
    struct quoit_policy policy = {.size = sizeof(policy), .is_manual = true, .split_rate = 77};
    struct quoit_edit tag = {.size = sizeof(tag),
                             .kind = QUOIT_CHANGE_TAG,
                             .node = "n1",
                             .tags = {(const char *[]){"ssd"}, 1}};
    struct quoit_buckets told = {.size = sizeof(told)};
    struct quoit_map map = {.size = sizeof(map)};
    int n;

    AWAIT(quoit_bucket_create_async, &bucket, &layout, &told);
    CHECK(told.n_buckets == 2 && quoit_bucket_scheme(told.buckets[1].id) == QUOIT_SCHEME_RANGE);
    bucket.id = told.buckets[1].id;
    CHECK(quoit_bucket_set_policy(q, &bucket, &policy, QUOIT_POLICY_IS_MANUAL, &told, NULL, NULL) ==
          0);
    AWAIT(quoit_bucket_set_policy_async, &bucket, &policy, QUOIT_POLICY_SPLIT_RATE, &told);
    CHECK(told.policies[1]->is_manual && told.policies[1]->split_rate == 77);
    CHECK(quoit_bucket_set_feed(q, &bucket, 60000, &told, NULL, NULL) == 0);
    AWAIT(quoit_bucket_set_feed_async, &bucket, 3600000, &told);
    CHECK(told.states[1]->feed && told.states[1]->feed_ms == 3600000);
    AWAIT(quoit_bucket_switch_async, QUOIT_SWITCH_RESUME, &bucket, 0, 0, &told);
    CHECK(told.states[1]->pause == 0);
    CHECK(quoit_map(q, bucket.id, false, &map, NULL, NULL) == 0 && map.n_intervals == 2);
    AWAIT(quoit_map_async, bucket.id, true, &map);
    CHECK(map.intervals[1]->low.len == 1 && !memcmp(map.intervals[1]->low.data, "m", 1));
    CHECK(map.intervals[1]->nodes.n == 1 && !strcmp(map.intervals[1]->nodes.names[0], "n1"));
    AWAIT(quoit_plan_edits_async, &tag, 1, 0);
    return bucket;
}

static void index_calls(struct quoit *q, uint32_t bucket)
{
    struct quoit_index index = {
        .size = sizeof(index), .bucket = bucket, .name = "by_age", .path = "age"};
    struct quoit_indexes told = {.size = sizeof(told)};
    uint32_t id;
    int n;

    AWAIT(quoit_index_create_async, &index, &told);
    CHECK(told.n_indexes == 1 && !strcmp(told.indexes[0]->name, "by_age"));
    id = told.indexes[0]->id;
    AWAIT(quoit_index_rebuild_async, &index, NULL);
    AWAIT(quoit_index_list_async, bucket, false, &told);
    CHECK(told.n_indexes == 1 && told.indexes[0]->id != id);
    AWAIT(quoit_index_drop_async, &index, &told);
    CHECK(told.n_indexes == 0);
}

static void limit_calls(struct quoit *q, uint32_t bucket)
{
    struct quoit_limit limit = {
        .size = sizeof(limit), .bucket = bucket, .quota_bytes = 1u << 30, .rate = 5000};
    struct quoit_limits told = {.size = sizeof(told)};
    int n;

    CHECK(quoit_limit_set(q, &limit, QUOIT_LIMIT_QUOTA, NULL, NULL, NULL) == 0);
    CHECK(quoit_limit_list(q, NULL, false, &told, NULL, NULL) == 0 && told.n_limits == 1);
    CHECK(told.limits[0]->quota_bytes == 1u << 30 && told.limits[0]->rate == 0);
    AWAIT(quoit_limit_set_async, &limit, QUOIT_LIMIT_RATE, NULL);
    AWAIT(quoit_limit_list_async, &limit, false, &told);
    CHECK(told.limits[0]->rate == 5000 && !strcmp(told.limits[0]->bucket_name, "ranged"));
}

static void watch_calls(struct quoit *q, uint32_t bucket)
{
    struct quoit_options options = {.bucket = bucket};
    struct quoit_event event = {.size = sizeof(event)};
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct quoit_watch *watch;

    CHECK(quoit_watch_open(q, NULL, NULL, &options, &watch, NULL) == 0);
    CHECK(quoit_watch_next(watch, -1, &event, NULL) == 0 && event.kind == QUOIT_EVENT_READY);
    CHECK(quoit_put(q, "key", 3, "value", 5, &options, NULL) == 0);
    quoit_watch_sync(watch);
    CHECK(quoit_watch_next(watch, -1, &event, NULL) == 0 && event.kind == QUOIT_EVENT_PUT);
    CHECK(event.record.value_len == 5 && !memcmp(event.record.value, "value", 5));
    CHECK(!quoit_event_drops(&event, "key", 3));
    CHECK(quoit_watch_next(watch, -1, &event, NULL) == 0 && event.kind == QUOIT_EVENT_READY);
    CHECK(quoit_watch_progress(watch, &progress) == 0 && progress.n_gaps == 0);
    CHECK(*quoit_watch_token(watch) && !quoit_watch_has_failed(watch));
    quoit_watch_close(watch);
}

static void strong_calls(struct quoit *q)
{
    struct quoit_bucket bucket = {.name = "bank", .kind = QUOIT_BUCKET_STRONG};
    struct quoit_update put = {.size = sizeof(put), .value = "v", .value_len = 1};
    struct quoit_item item = {.key = "key", .key_len = 3, .update = &put};
    struct quoit_txn txn = {.size = sizeof(txn)};
    struct quoit_query query = {.size = sizeof(query), .key = "key", .key_len = 3};
    struct quoit_options options = {0};
    struct quoit_record record;
    struct quoit_iter *it;
    int n;

    CHECK(quoit_buckets(q, QUOIT_BUCKET_CREATE, &bucket, NULL, NULL, NULL) == 0);
    CHECK(quoit_bucket_id(q, "bank", &options.bucket, NULL, NULL) == 0);
    CHECK(quoit_txn(q, &item, 1, &txn, &options, NULL) == 0);
    AWAIT(quoit_txn_outcome_async, txn.ticket);
    CHECK(quoit_iter_new(q, &query, &options, &it) == 0);
    CHECK(quoit_iter_next(it, &record) == 0 && quoit_iter_type(it) == QUOIT_TYPE_STRING);
    quoit_iter_free(it);
}

static void calls_of_0_3(struct quoit *q)
{
    struct quoit_options options = {.bucket = partition_calls(q).id};
    struct quoit_activity activity = {.size = sizeof(activity)};
    int n;

    index_calls(q, options.bucket);
    limit_calls(q, options.bucket);
    watch_calls(q, options.bucket);
    strong_calls(q);
    CHECK(quoit_trace(q, "4bf92f3577b34da6a3ce929d0e0e4736") == 0 && quoit_trace(q, "no id") < 0);
    CHECK(quoit_activity(q, NULL, &activity, NULL, NULL) == 0 && activity.n_nodes == 1);
    activity.n_nodes = 0;
    AWAIT(quoit_activity_async, NULL, &activity);
    CHECK(activity.n_nodes == 1);
    CHECK(quoit_ping(q, NULL, NULL) == 0);
    CHECK(llabs((long long)(quoit_time_ms(q) / 1000) - time(NULL)) < 600);
}
#endif

#if QUOIT_VERSION_NUMBER >= 400
static void settings_calls(struct quoit *q)
{
    struct quoit_heal_request heal = {
        .size = sizeof(heal), .order = QUOIT_HEAL_SET_DELAY, .ms = 3600000};
    struct quoit_heal_settings settings = {.size = sizeof(settings)};
    struct quoit_compaction compaction = {.size = sizeof(compaction)};
    int n;

    CHECK(quoit_heal(q, &heal, &settings, NULL, NULL) == 0 && settings.after_ms == heal.ms);
    heal.order = QUOIT_HEAL_MAINTENANCE;
    heal.all = true;
    AWAIT(quoit_heal_async, &heal, &settings);
    CHECK(settings.maintenance.n == 1 && !strcmp(settings.maintenance.names[0], "n1"));
    CHECK(quoit_compact(q, 0, &compaction, NULL, NULL) == 0);
    CHECK(compaction.state == QUOIT_COMPACTION_NONE);
    AWAIT(quoit_compact_async, settings.epoch, &compaction);
    CHECK(compaction.state == QUOIT_COMPACTION_RUNNING ||
          compaction.state == QUOIT_COMPACTION_DONE);
}

static void trash_calls(struct quoit *q, uint32_t id)
{
    struct quoit_bucket bucket = {.name = "ranged", .id = id};
    struct quoit_trash_request grace = {
        .size = sizeof(grace), .order = QUOIT_TRASH_SET_GRACE, .grace_ms = 3600000};
    struct quoit_trash_request list = {.size = sizeof(list)};
    struct quoit_trash_request undrop = {
        .size = sizeof(undrop), .order = QUOIT_TRASH_UNDROP_BUCKET, .bucket = id, .name = "back"};
    struct quoit_trash told = {.size = sizeof(told)};
    int n;

    CHECK(quoit_trash(q, &grace, &told, NULL, NULL) == 0 && told.grace_ms == grace.grace_ms);
    CHECK(quoit_buckets(q, QUOIT_BUCKET_DROP, &bucket, NULL, NULL, NULL) == 0);
    AWAIT(quoit_trash_async, &list, &told);
    CHECK(told.n_items == 1 && told.items[0]->is_bucket && told.items[0]->keys->bucket == id);
    CHECK(quoit_trash(q, &undrop, &told, NULL, NULL) == 0 && told.n_items == 0);
}

static void fence_calls(struct quoit *q, const struct quoit_options *options)
{
    struct quoit_fence_request request = {.size = sizeof(request), .bucket = options->bucket};
    struct quoit_fence told = {.size = sizeof(told)};
    int n;

    while (!told.is_confirmed)
        CHECK(quoit_fence(q, &request, &told, NULL, NULL) == 0 && told.generation > 0);
    CHECK(quoit_put(q, "key", 3, "late", 4, options, NULL) == -QUOIT_ERR_REFUSED);
    request.order = QUOIT_FENCE_LIFT;
    AWAIT(quoit_fence_async, &request, &told);
    CHECK(told.generation == 0);
}

static void standby_calls(struct quoit *q, const struct quoit_options *options)
{
    struct quoit_standby_target target = {.bucket = options->bucket};
    struct quoit_standby_request request = {.size = sizeof(request),
                                            .order = QUOIT_STANDBY_SET,
                                            .state = QUOIT_STANDBY_FOLLOWING,
                                            .targets = &target,
                                            .n_targets = 1,
                                            .peer = 5,
                                            .mirror = 7};
    struct quoit_standbys told = {.size = sizeof(told)};
    int n;

    AWAIT(quoit_standby_async, &request, &told);
    CHECK(told.n == 1 && told.list[0]->peer == 5 && told.list[0]->mirror == 7);
    while (!told.list[0]->is_confirmed)
        CHECK(quoit_standby(q, &request, &told, NULL, NULL) == 0);
    CHECK(quoit_standby(q, &request, NULL, NULL, NULL) == 0);
    CHECK(quoit_put(q, "key", 3, "mine", 4, options, NULL) == -QUOIT_ERR_STANDBY);
    quoit_set_mirror(q, 7);
    CHECK(quoit_put(q, "key", 3, "copy", 4, options, NULL) == 0);
    quoit_set_mirror(q, 0);
}

/* A transaction reserves its key and writes it. A barrier lists that key. */
static void barrier_calls(struct quoit *q, const struct quoit_options *options)
{
    struct quoit_update put = {.size = sizeof(put), .value = "{\"n\":1}", .value_len = 7};
    struct quoit_item item = {.key = "key", .key_len = 3};
    struct quoit_txn txn = {.size = sizeof(txn)};
    struct quoit_barrier_key key = {.size = sizeof(key)};
    struct quoit_barrier *barrier;
    int n, code;

    CHECK(quoit_barrier_open(q, &options->bucket, 1, NULL, &barrier, NULL) == 0);
    await(q, quoit_txn_reserved_async(q, &item, 1, 9, 1000, &txn, options, count, &n), &n);
    item.update = &put;
    CHECK(quoit_txn_reserved(q, &item, 1, 9, 0, &txn, options, NULL) == 0);
    CHECK(quoit_barrier_hold(barrier, NULL) == 0);
    for (n = 0; (code = quoit_barrier_next(barrier, &key, NULL)) == 0; n++)
        CHECK(key.bucket == options->bucket && key.key_len == 3 && !memcmp(key.key, "key", 3));
    CHECK(code == QUOIT_END && n > 0);
    CHECK(quoit_barrier_release(barrier, NULL) == 0);
    quoit_barrier_close(barrier);
}

static void execute_calls(struct quoit *q, const struct quoit_options *options)
{
    const char *sql = "UPDATE bank SET n = n + 1";
    struct quoit_select_plan plan = {.size = sizeof(plan)};
    struct quoit_execute_progress told = {.size = sizeof(told)};
    struct quoit_execute *execute;
    struct quoit_result r;

    CHECK(quoit_sql_writes(sql) && !quoit_sql_writes("SELECT n FROM bank"));
    for (int is_stopped = 0; is_stopped < 2; is_stopped++) {
        CHECK(quoit_execute_open(q, sql, NULL, NULL, &execute, NULL) == 0);
        CHECK(quoit_execute_explain(execute, -1, &plan, NULL) == 0);
        CHECK(quoit_execute_count(execute, -1, NULL) == 0);
        if (is_stopped)
            quoit_execute_stop(execute);
        CHECK(quoit_execute_write(execute, -1, NULL) == (is_stopped ? -QUOIT_ERR_CLOSED : 0));
        CHECK(quoit_execute_progress(execute, &told) == 0 && !strcmp(told.bucket, "bank"));
        CHECK(told.n_matched == 1 && told.n_changed == !is_stopped);
        quoit_execute_close(execute);
    }
    CHECK(quoit_get(q, "key", 3, options, &r) == 0);
    CHECK(r.value_len == 7 && !memcmp(r.value, "{\"n\":2}", 7));
}

static void local_calls(void)
{
    struct quoit_update patch = {.size = sizeof(patch),
                                 .kind = QUOIT_UPDATE_PATCH,
                                 .increments = &(struct quoit_increment){"n", "0.5"},
                                 .n_increments = 1};
    char name[QUOIT_PERIOD_NAME_BYTES];
    void *patched;
    size_t len;

    CHECK(quoit_patch_apply(&patch, "{\"n\":1}", 7, &patched, &len) == 0);
    CHECK(len == 9 && !memcmp(patched, "{\"n\":1.5}", len));
    free(patched);
    CHECK(quoit_period_name(QUOIT_PERIOD_DAY, 86400000, name) == 0 && !strcmp(name, "1970-01-02"));
    CHECK(quoit_retry_after_ms(-QUOIT_ERR_OVERLOADED, "limit; retry after 20 ms") == 20);
}

static void calls_of_0_4(const char *endpoint)
{
    struct quoit_options ranged = {0}, bank = {0};
    struct quoit_event event = {.size = sizeof(event)};
    struct quoit_config config;
    struct quoit_watch *watch;
    struct quoit_result r;
    struct quoit *q;

    quoit_config_init(&config);
    quoit_config_set_per_worker(&config, false);
    quoit_config_set_zone(&config, "north");
    config.endpoints = endpoint;
    config.timeout_ms = QUOIT_TIMEOUT_MS_MAX;
    CHECK(quoit_new(&config, &q) == 0);
    quoit_set_live_only(q, true);
    CHECK(quoit_bucket_id(q, "ranged", &ranged.bucket, NULL, NULL) == 0);
    CHECK(quoit_bucket_id(q, "bank", &bank.bucket, NULL, NULL) == 0);
    CHECK(quoit_note_backup(q, &bank.bucket, 1, 0, NULL, NULL) == 0);
    CHECK(quoit_watch_open(q, NULL, NULL, &ranged, &watch, NULL) == 0);
    CHECK(quoit_watch_next(watch, -1, &event, NULL) == 0 && event.kind == QUOIT_EVENT_READY);
    CHECK(quoit_put(q, "key", 3, "not given", 9, &ranged, &r) == 0);
    CHECK(quoit_watch_complete_ms(watch) <= r.version.hlc >> 16);
    quoit_watch_close(watch);
    local_calls();
    barrier_calls(q, &bank);
    execute_calls(q, &bank);
    fence_calls(q, &bank);
    trash_calls(q, ranged.bucket);
    standby_calls(q, &ranged);
    settings_calls(q);
    quoit_free(q);
}
#endif

static void calls(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, QUOIT_TIMEOUT_MS_MAX);
    struct quoit_change heavier = {.kind = QUOIT_CHANGE_WEIGHT, .node = "n1", .weight = 2};
    struct quoit_result r;
    int n = 0;

    CHECK(strchr(quoit_version_string(), '.'));
    CHECK(*quoit_error_text(-QUOIT_ERR_NO_QUORUM));
    CHECK(quoit_ring(q, NULL, &r) == 0);
    CHECK(quoit_plan(q, &heavier, 1, 0, NULL, &r) == 0 && r.plan->job == 0);
    CHECK(r.plan->n_shares == 1 && !strcmp(r.plan->shares[0].name, "n1"));
    CHECK(r.plan->shares[0].weight == 2 && r.plan->shares[0].slots_after == 1024);
    CHECK(quoit_job(q, QUOIT_JOB_LOOK, 0, 0, NULL, &r) == 0 && r.jobs->n_jobs == 0);
    CHECK(quoit_plan_async(q, &heavier, 1, 0, NULL, count, &n) == 0);
    CHECK(quoit_job_async(q, QUOIT_JOB_LOOK, 0, 0, NULL, count, &n) == 0);
    CHECK(quoit_scan_async(q, 0, NULL, 0, 0, NULL, count, &n) == 0);
    CHECK(quoit_ring_async(q, NULL, count, &n) == 0);
    CHECK(quoit_del_async(q, "nothing", 7, NULL, count, &n) == 0);
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
    CHECK(n == 5);
#ifdef QUOIT_VERSION_NUMBER
    calls_of_0_2(q);
#endif
#if QUOIT_VERSION_NUMBER >= 300
    calls_of_0_3(q);
#endif
#if QUOIT_VERSION_NUMBER >= 400
    calls_of_0_4(endpoint);
#endif
    quoit_free(q);
}

/* ---- steady -------------------------------------------------------------------------------- */

#define PAUSE_MS 2

struct steady {
    struct quoit *q;
    struct quoit_options options;
    const char *key;
    int (*write)(struct steady *s, struct quoit_result *r);
    unsigned long put, acknowledged; /* the last values, which are numbers */
    unsigned long n_requests, n_failed;
    long long slowest_ms, failed_ms; /* when the first request of this stretch began */
    char error[200];
#if QUOIT_VERSION_NUMBER >= 300
    struct quoit_txn txn; /* the last one */
#endif
};

static long long now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000ll + t.tv_nsec / 1000000;
}

static int put_next(struct steady *s, struct quoit_result *r)
{
    char value[24];
    int n = snprintf(value, sizeof(value), "%lu", ++s->put);
    int code = quoit_put(s->q, s->key, strlen(s->key), value, (size_t)n, &s->options, r);

    if (code == 0)
        s->acknowledged = s->put;
    return code;
}

static int get_last(struct steady *s, struct quoit_result *r)
{
    int code = quoit_get(s->q, s->key, strlen(s->key), &s->options, r);
    char value[24] = "";
    unsigned long found;

    if (code < 0)
        return code;
    CHECK(code == 0 && r->value_len < sizeof(value));
    memcpy(value, r->value, r->value_len);
    found = strtoul(value, NULL, 10);
    CHECK(found >= s->acknowledged && found <= s->put);
    return 0;
}

static void note(struct steady *s, const struct quoit_result *r, long long began_ms)
{
    long long ended_ms = now_ms();

    s->n_requests++;
    if (r->code < 0) {
        if (s->n_failed++ == 0) {
            s->failed_ms = began_ms;
            snprintf(s->error, sizeof(s->error), "%s: %s", quoit_error_name(r->code), r->text);
        }
        return;
    }
    if (ended_ms - began_ms > s->slowest_ms)
        s->slowest_ms = ended_ms - began_ms;
    if (s->n_failed > 0)
        printf("failed %lld %lld %lu %s\n", s->failed_ms, ended_ms, s->n_failed, s->error);
    s->n_failed = 0;
}

static void steady(struct steady s)
{
    struct pollfd end = {.fd = STDIN_FILENO, .events = POLLIN};
    struct quoit_result r;
    long long began_ms;

    CHECK(s.write(&s, &r) == 0);
    while (poll(&end, 1, PAUSE_MS) == 0 || s.n_failed > 0) {
        began_ms = now_ms();
        if (s.n_requests % 2 == 0)
            s.write(&s, &r);
        else
            get_last(&s, &r);
        note(&s, &r, began_ms);
    }
    printf("ended %lu %lld\n", s.n_requests, s.slowest_ms);
    quoit_free(s.q);
}

#ifdef QUOIT_VERSION_NUMBER
static int add_next(struct steady *s, struct quoit_result *r)
{
    int64_t sum;
    int code = quoit_add(s->q, s->key, strlen(s->key), 1, &sum, &s->options, r);

    s->put++;
    if (code == 0) {
        CHECK((unsigned long)sum > s->acknowledged && (unsigned long)sum <= s->put);
        s->acknowledged = (unsigned long)sum;
    }
    return code;
}

static struct steady in_bucket(char **argv)
{
    struct steady s = {.key = argv[3]};
    struct quoit_security security = {.size = sizeof(security), .tls_dir = argv[5]};
    struct quoit_options patient = {.timeout_ms = QUOIT_TIMEOUT_MS_MAX};
    struct quoit_config config;

    quoit_config_init(&config);
    config.endpoints = argv[2];
    CHECK(quoit_new_secure(&config, &security, NULL, &s.q) == 0);
    CHECK(quoit_bucket_id(s.q, argv[4], &s.options.bucket, &patient, NULL) == 0);
    s.write = strcmp(argv[1], "counts") ? put_next : add_next;
    return s;
}
#endif

#if QUOIT_VERSION_NUMBER >= 300
/* Adds 1 to the key, and takes 1 from a key in another partition. */
static int transfer_next(struct steady *s, struct quoit_result *r)
{
    struct quoit_update give = {.size = sizeof(give), .kind = QUOIT_UPDATE_ADD, .amount = 1};
    struct quoit_update take = {.size = sizeof(take), .kind = QUOIT_UPDATE_ADD, .amount = -1};
    char payer[100], sum[24];
    size_t payer_len = (size_t)snprintf(payer, sizeof(payer), "a payer of %s", s->key);
    size_t sum_len = (size_t)snprintf(sum, sizeof(sum), "-%lu", ++s->put);
    struct quoit_item items[] = {{.key = payer, .key_len = payer_len, .update = &take},
                                 {.key = s->key, .key_len = strlen(s->key), .update = &give}};
    const struct quoit_item_result *got;
    int code;

    s->txn.size = sizeof(s->txn);
    code = quoit_txn(s->q, items, 2, &s->txn, &s->options, r);
    if (code < 0)
        return code;
    CHECK(code == 0 || code == QUOIT_DONE_BEFORE);
    if (s->acknowledged + 1 < s->put) /* after a failure, which is reported, the sum is unknown */
        return 0;
    s->acknowledged = s->put;
    got = s->txn.results;
    if (code == 0) {
        CHECK(got[0].value_len == sum_len && !memcmp(got[0].value, sum, sum_len));
        CHECK(got[1].value_len == sum_len - 1 && !memcmp(got[1].value, sum + 1, sum_len - 1));
    }
    return 0;
}

static void transfers(struct steady s)
{
    s.write = transfer_next;
    steady(s);
}

static void print_ticket(struct steady s)
{
    s.options.timeout_ms = QUOIT_TIMEOUT_MS_MAX;
    CHECK(transfer_next(&s, NULL) == 0);
    puts(s.txn.ticket);
    quoit_free(s.q);
}

static void print_page(struct steady s, const char *sql)
{
    struct quoit_select_progress progress = {.size = sizeof(progress)};
    struct quoit_select *select;
    const struct quoit_value *row;

    s.options.timeout_ms = QUOIT_TIMEOUT_MS_MAX;
    CHECK(quoit_select_open(s.q, sql, NULL, &s.options, &select, NULL) == 0);
    for (int i = 0; i < 5; i++) {
        CHECK(quoit_select_next(select, -1, &row, NULL) == 0);
        printf("%.*s\n", (int)row->text_len, row->text);
    }
    CHECK(quoit_select_progress(select, &progress) == 0 && progress.page);
    puts(progress.page);
    quoit_select_close(select);
    quoit_free(s.q);
}
#endif

int main(int argc, char **argv)
{
    if (argc == 3 && !strcmp(argv[1], "calls"))
        calls(argv[2]);
    else if (argc == 4 && !strcmp(argv[1], "steady"))
        steady((struct steady){.q = open_handle(argv[2], 0), .key = argv[3], .write = put_next});
#if QUOIT_VERSION_NUMBER >= 300
    else if (argc == 6 && !strcmp(argv[1], "transfers"))
        transfers(in_bucket(argv));
    else if (argc == 6 && !strcmp(argv[1], "ticket"))
        print_ticket(in_bucket(argv));
    else if (argc == 6 && !strcmp(argv[1], "page"))
        print_page(in_bucket(argv), argv[3]);
#endif
#ifdef QUOIT_VERSION_NUMBER
    else if (argc == 6)
        steady(in_bucket(argv));
#endif
    else
        return 2;
    return 0;
}
