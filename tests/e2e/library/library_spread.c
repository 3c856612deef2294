/* library_spread: what only a program in C can ask of a key that spreads.
 *
 *     library_spread ENDPOINT      exit 0 if everything is as quoit.h says
 *
 * The cluster has the strong bucket "bank".
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_spread.c:%d: %s (%s: %s)\n", __LINE__, #condition,            \
                    quoit_error_name(r.code), r.text ? r.text : "");                               \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define N 5u
#define N_RECORDS 150u /* with their values, several of the smallest pages for each key */

static struct quoit *q;
static struct quoit_options spread = {.flags = QUOIT_SPREAD(N)};
static struct quoit_result r;
static const struct quoit_query of_wall = {
    .size = sizeof(of_wall), .key = "wall", .key_len = 4, .spread = N};

static void open_handle(const char *endpoint, uint32_t max_requests, size_t max_bytes)
{
    struct quoit_config config;

    quoit_free(q);
    quoit_config_init(&config);
    config.endpoints = endpoint;
    config.timeout_ms = QUOIT_TIMEOUT_MS_MAX;
    config.max_requests = max_requests;
    config.max_bytes = max_bytes;
    CHECK(quoit_new(&config, &q) == 0);
    CHECK(quoit_bucket_id(q, "bank", &spread.bucket, NULL, &r) == 0);
}

static void on_put(struct quoit *handle, const struct quoit_result *result, void *ctx)
{
    CHECK(result->code == 0);
}

static void fill(void)
{
    static const char value[1000];
    struct quoit_options o = spread;
    char sort[8];

    o.sort_key = sort;
    for (unsigned i = 0; i < N_RECORDS; i++) {
        o.sort_key_len = (size_t)snprintf(sort, sizeof(sort), "%03u", i);
        CHECK(quoit_put_async(q, "wall", 4, value, sizeof(value), &o, on_put, NULL) == 0);
    }
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
}

static void read_all(uint64_t limit)
{
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct quoit_query query = of_wall;
    struct quoit_record record;
    struct quoit_iter *it = NULL;
    char sort[8];

    query.limit = limit;
    CHECK(quoit_iter_new(q, &query, &(struct quoit_options){.bucket = spread.bucket}, &it) == 0);
    for (unsigned i = 0; i < N_RECORDS; i++) {
        snprintf(sort, sizeof(sort), "%03u", i);
        CHECK(quoit_iter_next(it, &record) == 0 && record.value_len == 1000);
        CHECK(record.sort_key_len == 3 && !memcmp(record.sort_key, sort, 3));
    }
    CHECK(quoit_iter_next(it, &record) == QUOIT_END && quoit_iter_next(it, &record) == QUOIT_END);
    CHECK(quoit_iter_progress(it, &progress) == 0 && progress.n_records == N_RECORDS);
    CHECK(!progress.page && progress.n_done == 1 && progress.n_gaps == 0);
    quoit_iter_free(it);
}

static void leave_early(void)
{
    struct quoit_record record;
    struct quoit_iter *it = NULL;

    CHECK(quoit_iter_new(q, &of_wall, &(struct quoit_options){.bucket = spread.bucket}, &it) == 0);
    CHECK(quoit_iter_next(it, &record) == 0);
    quoit_iter_free(it);
    CHECK(quoit_ping(q, NULL, &r) == 0); /* late pages find no iterator */
}

static void count(void)
{
    int64_t sum = 1;

    CHECK(quoit_spread_sum(q, "wall", 4, N, &sum, &spread, &r) == 0 && sum == 0);
    CHECK(quoit_add(q, "wall", 4, 7, &sum, &spread, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_add(q, "wall", 4, -7, NULL, &spread, &r) == 0 && r.value_len == 0);
    CHECK(quoit_spread_sum(q, "wall", 4, N, &sum, &spread, &r) == 0 && sum == -7);
    CHECK(quoit_spread_sum(q, "wall", 4, 0, &sum, &spread, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_spread_sum(q, "wall", 4, N + (1u << 24), &sum, &spread, &r) < 0);
    CHECK(quoit_spread_sum(q, "", 0, N, &sum, &spread, &r) == -QUOIT_ERR_KEY_EMPTY);
}

static int get_in_body(struct quoit_tx *tx, void *ctx)
{
    return quoit_tx_get(tx, "wall", 4, &spread, NULL);
}

/* Each would otherwise use the key as it is. */
static void be_refused(void)
{
    struct quoit_options plain = {.bucket = spread.bucket};
    struct quoit_record record = {.key = "wall", .key_len = 4};
    struct quoit_item item = {.key = "wall", .key_len = 4};
    struct quoit_reach reach = {.size = sizeof(reach)};
    struct quoit_watch *watch;
    struct quoit_iter *it;

    CHECK(quoit_get_many(q, &record, 1, &spread, NULL) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_iter_new(q, &of_wall, &spread, &it) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_ping(q, &spread, &r) < 0 && strstr(r.text, "QUOIT_SPREAD"));
    CHECK(quoit_txn(q, &item, 1, NULL, &spread, &r) < 0 && strstr(r.text, "QUOIT_SPREAD"));
    CHECK(quoit_transact(q, get_in_body, NULL, NULL, &plain, &r) < 0 &&
          strstr(r.text, "QUOIT_SPREAD"));
    CHECK(quoit_explain(q, &of_wall, &reach, &plain, &r) < 0 && strstr(r.text, "`spread`"));
    CHECK(quoit_watch_open(q, &of_wall, NULL, &plain, &watch, &r) < 0 &&
          strstr(r.text, "`spread`"));
}

int main(int argc, char **argv)
{
    CHECK(argc == 2);
    open_handle(argv[1], 4096, 32u << 20);
    fill();
    count();
    read_all(N_RECORDS + 1);
    be_refused();
    open_handle(argv[1], 4096, 16u << 10);
    leave_early();
    open_handle(argv[1], N - 3, 16u << 10);
    read_all(0);
    quoit_free(q);
    return 0;
}
