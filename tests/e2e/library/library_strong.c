/* library_strong: strong buckets through libquoit, as a program outside the tree uses them.
 *
 *     library_strong ENDPOINTS CASE      exit 0 if everything is as quoit.h says
 *
 * `create` comes first. `outage` prints a node's address and waits for a line, while
 * test_updates.py stops that node.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_strong.c:%d: %s (%s: %s)\n", __LINE__, #condition,            \
                    quoit_error_name(r.code), r.text ? r.text : "");                               \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define UPDATE(key, ...)                                                                           \
    quoit_update(q, key, strlen(key),                                                              \
                 &(struct quoit_update){.size = sizeof(struct quoit_update), __VA_ARGS__},         \
                 &strong, &r)
#define VALUE(text) .value = (text), .value_len = strlen(text)

#define PATIENT_MS 60000u
#define N_ADDS 200
#define N_KEYS 50u
#define N_ROUNDS 15

static struct quoit *q;
static struct quoit_options strong;
static struct quoit_result r;

static bool value_is(const char *text)
{
    return r.value_len == strlen(text) && (!r.value_len || !memcmp(r.value, text, r.value_len));
}

static struct quoit_expiry expiry(void)
{
    struct quoit_expiry e = {.size = sizeof(e)};

    CHECK(quoit_expiry(q, &e) == 0);
    return e;
}

static void create(void)
{
    struct quoit_bucket bucket = {.name = "strong", .kind = QUOIT_BUCKET_STRONG};
    struct quoit_buckets told = {.size = sizeof(told)};

    CHECK(quoit_buckets(q, QUOIT_BUCKET_CREATE, &bucket, &told, NULL, &r) == 0);
    CHECK(told.n_buckets == 2 && told.buckets[1].kind == QUOIT_BUCKET_STRONG);
    CHECK(quoit_add(q, "n", 1, 1, NULL, NULL, &r) == -QUOIT_ERR_NOT_STRONG);
    CHECK(quoit_del(q, "n", 1, NULL, &r) == 0 && quoit_existed(q) == QUOIT_EXISTED_NOT_KNOWN);
}

static void conditions(void)
{
    struct quoit_version first, second;

    CHECK(UPDATE("c", VALUE("0"), .condition = QUOIT_IF_PRESENT) == QUOIT_CONFLICT);
    CHECK(quoit_existed(q) == QUOIT_EXISTED_NO && !*r.text);
    CHECK(UPDATE("c", VALUE("1"), .condition = QUOIT_IF_ABSENT) == 0 && r.replicas >= 2);
    first = r.version;
    CHECK(UPDATE("c", VALUE("2"), .condition = QUOIT_IF_ABSENT) == QUOIT_CONFLICT);
    CHECK(value_is("1") && r.version.hlc == first.hlc && quoit_existed(q) == QUOIT_EXISTED_YES);
    CHECK(UPDATE("c", VALUE("2"), .condition = QUOIT_IF_VERSION, .if_version = first) == 0);
    second = r.version;
    CHECK(second.hlc > first.hlc);
    CHECK(UPDATE("c", VALUE("3"), .condition = QUOIT_IF_VERSION, .if_version = first) ==
          QUOIT_CONFLICT);
    CHECK(quoit_get(q, "c", 1, &strong, &r) == 0 && value_is("2"));
    CHECK(r.version.hlc == second.hlc && r.version.actor == second.actor);
    CHECK(UPDATE("c", VALUE("three"), .condition = QUOIT_IF_VALUE, .if_value = "2",
                 .if_value_len = 1, .gives_old = true) == 0);
    CHECK(value_is("2"));
    CHECK(UPDATE("c", .kind = QUOIT_UPDATE_DEL, .gives_old = true) == 0 && value_is("three"));
    CHECK(quoit_del(q, "c", 1, &strong, &r) == 0 && quoit_existed(q) == QUOIT_EXISTED_NO);
    CHECK(quoit_put(q, "c", 1, "4", 1, &strong, &r) == 0 && r.version.hlc > second.hlc);
    CHECK(quoit_del(q, "c", 1, &strong, &r) == 0 && quoit_existed(q) == QUOIT_EXISTED_YES);
    CHECK(quoit_ping(q, NULL, &r) == 0 && quoit_existed(q) == QUOIT_EXISTED_NOT_KNOWN);
}

static void on_added(struct quoit *handle, const struct quoit_result *result, void *ctx)
{
    CHECK(result->code == 0);
    *(int *)ctx += quoit_existed(handle) == QUOIT_EXISTED_YES;
}

static void counters(void)
{
    struct quoit_update add = {.size = sizeof(add), .kind = QUOIT_UPDATE_ADD, .amount = 1};
    int n_existed = 0;
    int64_t sum = 0;

    for (int i = 0; i < N_ADDS; i++)
        CHECK(quoit_update_async(q, "n", 1, &add, &strong, on_added, &n_existed) == 0);
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
    CHECK(n_existed == N_ADDS - 1);
    CHECK(quoit_add(q, "n", 1, -N_ADDS - 5, &sum, &strong, &r) == 0 && sum == -5 && value_is("-5"));
    CHECK(quoit_add(q, "n", 1, INT64_MIN, &sum, &strong, &r) == -QUOIT_ERR_OVERFLOW && sum == -5);
    CHECK(quoit_put(q, "n", 1, "five", 4, &strong, &r) == 0);
    CHECK(quoit_add(q, "n", 1, 1, NULL, &strong, NULL) == -QUOIT_ERR_NOT_NUMBER);
}

static void lives(void)
{
    struct quoit_life hour = {.size = sizeof(hour), .ttl_ms = 3600000};
    struct quoit_life forever = {.size = sizeof(forever), .forever = true};
    uint64_t moment_ms;

    CHECK(UPDATE("l", .kind = QUOIT_UPDATE_EXPIRE, .life = &hour) == QUOIT_NOT_FOUND);
    CHECK(UPDATE("l", VALUE("1"), .life = &hour) == 0);
    moment_ms = expiry().expires_ms;
    CHECK(moment_ms > 0 && expiry().ttl_ms > hour.ttl_ms / 2);
    CHECK(quoit_add(q, "l", 1, 1, NULL, &strong, &r) == 0 && expiry().expires_ms == moment_ms);
    CHECK(UPDATE("l", VALUE("x"), .condition = QUOIT_IF_ABSENT) == QUOIT_CONFLICT);
    CHECK(expiry().expires_ms == moment_ms);
    CHECK(UPDATE("l", .kind = QUOIT_UPDATE_EXPIRE, .life = &forever) == 0);
    CHECK(expiry().expires_ms == 0);
    CHECK(quoit_get(q, "l", 1, &strong, &r) == 0 && value_is("2") && expiry().expires_ms == 0);
}

static void ranges(void)
{
    struct quoit_query room = {.size = sizeof(room), .key = "room", .key_len = 4};
    struct quoit_progress p = {.size = sizeof(p)};
    struct quoit_record records[N_KEYS];
    uint8_t sorts[N_KEYS];

    for (uint32_t i = 0; i < N_KEYS; i++) {
        sorts[i] = (uint8_t)i;
        records[i] = (struct quoit_record){
            .key = "room", .key_len = 4, .sort_key = &sorts[i], .sort_key_len = 1};
    }
    CHECK(quoit_put_many(q, records, N_KEYS, &strong, NULL) == 0);
    CHECK(quoit_del_many(q, records, 1, &strong, NULL) == 0);
    CHECK(quoit_count(q, &room, &strong, NULL, NULL, &p) == 0 && p.n_records == N_KEYS - 1);
    CHECK(quoit_del_range(q, &room, &strong, NULL, NULL, &p) == 0);
    CHECK(p.n_newer == 0 && p.n_records >= N_KEYS - 1);
    CHECK(quoit_count(q, &room, &strong, NULL, NULL, &p) == 0 && p.n_records == 0);
}

/* Behind a relay that loses answers. Nobody else writes, so no outcome stays unknown. */
static void lost_answers(void)
{
    int64_t sum;

    for (int i = 1; i <= N_ROUNDS; i++) {
        CHECK(quoit_add(q, "once", 4, 1, &sum, &strong, &r) == 0 && sum == i);
        CHECK(UPDATE("seat", VALUE("mine"), .condition = QUOIT_IF_ABSENT) == 0);
        CHECK(quoit_put(q, "seat", 4, "still", 5, &strong, &r) == 0);
        CHECK(quoit_del(q, "seat", 4, &strong, &r) == 0 && quoit_existed(q) == QUOIT_EXISTED_YES);
    }
}

static uint64_t clock_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* Prints the ms that the first write without the key's primary took. */
static void outage(void)
{
    struct quoit_place place;
    const char *primary = "";
    int64_t before, sum;
    uint64_t start_ms;
    char line[16];

    CHECK(quoit_ring(q, NULL, &r) == 0 && quoit_locate(q, "out", 3, &strong, &place) == 0);
    for (uint32_t i = 0; i < place.n_owners; i++)
        primary = place.owners[i].primary ? place.owners[i].client : primary;
    do
        CHECK(quoit_add(q, "out", 3, 1, &before, &strong, &r) == 0);
    while (strcmp(r.node, primary) != 0);
    puts(primary);
    fflush(stdout);
    CHECK(fgets(line, sizeof(line), stdin));
    start_ms = clock_ms();
    CHECK(quoit_add(q, "out", 3, 1, &sum, &strong, &r) == 0 && sum == before + 1);
    CHECK(strcmp(r.node, primary) != 0);
    printf("%d\n", (int)(clock_ms() - start_ms));
    fflush(stdout);
    /* A stopped node goes on now, and finds the first attempt in its socket. */
    CHECK(fgets(line, sizeof(line), stdin));
    CHECK(quoit_add(q, "out", 3, 1, &sum, &strong, &r) == 0 && sum == before + 2);
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {{"create", create}, {"conditions", conditions}, {"counters", counters},
                 {"lives", lives},   {"ranges", ranges},         {"lost_answers", lost_answers},
                 {"outage", outage}};
    struct quoit_config config;
    size_t i = 0;

    CHECK(argc == 3);
    while (strcmp(cases[i].name, argv[2]) != 0)
        CHECK(++i < sizeof(cases) / sizeof(cases[0]));
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = PATIENT_MS;
    config.direct = cases[i].run == lost_answers || cases[i].run == counters;
    CHECK(quoit_new(&config, &q) == 0);
    if (cases[i].run != create)
        CHECK(quoit_bucket_id(q, "strong", &strong.bucket, NULL, &r) == 0);
    cases[i].run();
    quoit_free(q);
    return 0;
}
