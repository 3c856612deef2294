/* library_order: queries of libquoit against real nodes, as a program outside the tree makes them.
 *
 *     library_order ENDPOINTS CASE [TOKEN]      exit 0 if everything is as quoit.h says
 *
 * `fill_users` and `fill_room` come first. Some cases print a line and wait for one, while
 * test_queries.py stops or starts nodes.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_order.c:%d: %s\n", __LINE__, #condition);                     \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define N_ROOM 5000u /* records of the key "room": two pages */
#define N_USERS 600u /* keys "user:00000" ... */
#define N_FIRST 250u /* users that the first of two processes reads */
#define NUMBER_BYTES 5u
#define PATIENT_MS 60000u

static const char *endpoints, *token;
static struct quoit *q;

static void open_handle(uint32_t max_requests, size_t max_bytes)
{
    struct quoit_config config;

    quoit_free(q);
    quoit_config_init(&config);
    config.endpoints = endpoints;
    config.timeout_ms = PATIENT_MS;
    config.max_requests = max_requests;
    config.max_bytes = max_bytes;
    CHECK(quoit_new(&config, &q) == 0);
}

static void let_the_test_act(void)
{
    char line[16];

    puts("now");
    fflush(stdout);
    CHECK(fgets(line, sizeof(line), stdin));
}

static struct quoit_query of_key(const char *key)
{
    return (struct quoit_query){
        .size = sizeof(struct quoit_query), .key = key, .key_len = strlen(key)};
}

static struct quoit_query of_prefix(const char *prefix)
{
    return (struct quoit_query){
        .size = sizeof(struct quoit_query), .prefix = prefix, .prefix_len = strlen(prefix)};
}

static struct quoit_iter *iterate(struct quoit_query query, const struct quoit_options *options)
{
    struct quoit_iter *it;

    CHECK(quoit_iter_new(q, &query, options, &it) == 0);
    return it;
}

static struct quoit_progress progress_of(struct quoit_iter *it)
{
    struct quoit_progress p = {.size = sizeof(p)};

    CHECK(quoit_iter_progress(it, &p) == 0);
    return p;
}

static uint64_t count(struct quoit_query query)
{
    struct quoit_progress p = {.size = sizeof(p)};

    CHECK(quoit_count(q, &query, NULL, NULL, NULL, &p) == 0);
    CHECK(p.n_done == p.n_partitions && !p.page && !*p.text);
    return p.n_records;
}

/* Puts n records whose value is their number. With `is_sorted` that is the sort key of `name`,
 * otherwise the end of a key that begins with `name`. */
static void put_numbered(const char *name, unsigned n, bool is_sorted)
{
    static struct quoit_record records[N_ROOM];
    static char texts[N_ROOM][24];
    struct quoit_options all = {.level = QUOIT_ALL};
    size_t len = strlen(name);

    for (unsigned i = 0; i < n; i++) {
        snprintf(texts[i], sizeof(texts[i]), "%s%05u", name, i);
        records[i] = (struct quoit_record){.key = texts[i],
                                           .key_len = len + (is_sorted ? 0 : NUMBER_BYTES),
                                           .sort_key = texts[i] + len,
                                           .sort_key_len = is_sorted ? NUMBER_BYTES : 0,
                                           .value = texts[i] + len,
                                           .value_len = NUMBER_BYTES};
    }
    CHECK(quoit_put_many(q, records, n, &all, NULL) == 0);
}

static unsigned number_of(const struct quoit_record *r)
{
    char text[NUMBER_BYTES + 1] = "";

    CHECK(r->value_len == NUMBER_BYTES);
    memcpy(text, r->value, NUMBER_BYTES);
    return (unsigned)strtoul(text, NULL, 10);
}

static void expect_numbers(struct quoit_iter *it, unsigned first, unsigned last)
{
    struct quoit_record r;

    for (unsigned i = first;; i = first < last ? i + 1 : i - 1) {
        CHECK(quoit_iter_next(it, &r) == 0 && number_of(&r) == i);
        CHECK(r.sort_key_len == NUMBER_BYTES && !memcmp(r.sort_key, r.value, NUMBER_BYTES));
        if (i == last)
            return;
    }
}

static void expect_end(struct quoit_iter *it)
{
    struct quoit_record r;

    CHECK(quoit_iter_next(it, &r) == QUOIT_END && quoit_iter_next(it, &r) == QUOIT_END);
    quoit_iter_free(it);
}

/* Takes up to n users, each for the first time. Returns the last code. */
static int take_users(struct quoit_iter *it, unsigned n, unsigned *n_seen)
{
    static bool seen[N_USERS];
    struct quoit_record r;
    int code = 0;

    for (; n > 0 && (code = quoit_iter_next(it, &r)) == 0; n--) {
        CHECK(!r.sort_key && number_of(&r) < N_USERS && !seen[number_of(&r)]);
        seen[number_of(&r)] = true;
        ++*n_seen;
    }
    return code;
}

/* ---- cases --------------------------------------------------------------------------------- */

static void fill_users(void)
{
    put_numbered("user:", N_USERS, false);
}

static void fill_room(void)
{
    put_numbered("room", N_ROOM, true);
}

static void one_key(void)
{
    struct quoit_query query = of_key("room");
    struct quoit_iter *it = iterate(query, NULL), *rest;
    struct quoit_record r;

    expect_numbers(it, 0, N_ROOM - 1);
    CHECK(!progress_of(it).page && progress_of(it).n_records == N_ROOM);
    expect_end(it);

    query.reverse = true;
    query.limit = 10;
    query.prefix = "012";
    query.prefix_len = 3;
    query.from = "01250";
    query.from_len = 5;
    it = iterate(query, NULL);
    expect_numbers(it, 1299, 1295);
    CHECK(quoit_pending(q) == 0);
    query.page = progress_of(it).page;
    query.limit = 0;
    rest = iterate(query, NULL);
    expect_numbers(rest, 1294, 1250);
    expect_end(rest);
    CHECK(count(query) == 45);
    query.reverse = false;
    CHECK(quoit_iter_new(q, &query, NULL, &rest) == -QUOIT_ERR_BAD_REQUEST);
    expect_numbers(it, 1294, 1290);
    expect_end(it);

    query = of_key("room");
    query.keys_only = true;
    it = iterate(query, NULL);
    CHECK(quoit_iter_next(it, &r) == 0 && r.value_len == 0 && r.version.hlc > 0);
    quoit_iter_free(it);
    CHECK(quoit_pending(q) == 0);
    CHECK(count(query) == N_ROOM && count(of_prefix("user:")) == N_USERS);
    expect_end(iterate(of_key("nobody"), NULL));
}

static void moments_and_refusals(void)
{
    struct quoit_life life = {.size = sizeof(life), .expires_ms = QUOIT_EXPIRES_MS_MAX};
    struct quoit_options nowhere = {.bucket = 77};
    struct quoit_progress p = {.size = sizeof(p)};
    struct quoit_query query = of_prefix("user:");
    struct quoit_iter *it;
    struct quoit_record r;

    CHECK(quoit_put_timed(q, "timed", 5, "v", 1, &life, NULL, NULL) == 0);
    it = iterate(of_key("timed"), NULL);
    CHECK(quoit_iter_next(it, &r) == 0 && quoit_iter_expires_ms(it) == life.expires_ms);
    expect_end(it);
    CHECK(quoit_count(q, &query, &nowhere, NULL, NULL, &p) == -QUOIT_ERR_UNKNOWN_BUCKET);
    CHECK(p.n_gaps == 1 && p.gaps[0].first == 0 && p.gaps[0].last == p.n_partitions - 1);
    query.limit = 1;
    CHECK(quoit_del_range(q, &query, NULL, NULL, NULL, &p) == -QUOIT_ERR_BAD_REQUEST && *p.text);
}

/* Two iterators and the program's own calls share a handle that has room for one request. */
static void narrow_handle(void)
{
    struct quoit_iter *users, *room;
    unsigned n = 0;

    for (uint32_t max_requests = 1; max_requests <= 2; max_requests++) {
        open_handle(max_requests, 1);
        users = iterate(of_prefix("user:"), NULL);
        room = iterate(of_key("room"), NULL);
        for (unsigned i = 0; i < 100; i++) {
            struct quoit_record r;

            CHECK(quoit_iter_next(users, &r) == 0);
            expect_numbers(room, 2 * i, 2 * i + 1);
            CHECK(quoit_get(q, "user:00001", 10, NULL, NULL) == 0);
        }
        quoit_iter_free(users);
        quoit_iter_free(room);
        CHECK(quoit_pending(q) == 0);
    }
    users = iterate(of_prefix("user:"), NULL);
    CHECK(take_users(users, N_USERS, &n) == 0);
    expect_end(users);
}

static void first_process(void)
{
    struct quoit_iter *it = iterate(of_prefix("user:"), NULL);
    struct quoit_record r;

    for (unsigned i = 0; i < N_FIRST; i++) {
        CHECK(quoit_iter_next(it, &r) == 0);
        printf("%u\n", number_of(&r));
    }
    puts(progress_of(it).page);
    quoit_iter_free(it);
}

static void second_process(void)
{
    struct quoit_query query = of_prefix("user:");
    struct quoit_iter *it;
    struct quoit_record r;
    int code;

    query.page = token;
    it = iterate(query, NULL);
    while ((code = quoit_iter_next(it, &r)) == 0)
        printf("%u\n", number_of(&r));
    printf("%s: %s\n", quoit_error_name(code), progress_of(it).text);
    quoit_iter_free(it);
}

static void range_deletes(void)
{
    struct quoit_progress p = {.size = sizeof(p)};
    struct quoit_query query = of_key("log");

    put_numbered("log", 1000, true);
    put_numbered("tmp:", 300, false);
    query.from = "00100";
    query.to = "00900";
    query.from_len = query.to_len = 5;
    CHECK(quoit_del_range(q, &query, NULL, NULL, NULL, &p) == 0);
    CHECK(p.n_records == 800 && p.n_failed == 0 && p.n_newer == 0 && !*p.unheard && !*p.text);
    CHECK(count(of_key("log")) == 200);
    put_numbered("log", 1000, true); /* wins over the tombstones */
    CHECK(count(of_key("log")) == 1000);

    query = of_prefix("tmp:");
    CHECK(quoit_del_range(q, &query, NULL, NULL, NULL, &p) == 0 && p.n_records == 300);
    CHECK(count(query) == 0 && count(of_prefix("user:")) == N_USERS);

    open_handle(1, 1);
    query = of_key("log");
    query.prefix = "0001";
    query.prefix_len = 4;
    CHECK(quoit_del_range(q, &query, NULL, NULL, NULL, &p) == 0 && p.n_records == 10);
}

static bool stop_at_once(const struct quoit_progress *p, void *ctx)
{
    ++*(unsigned *)ctx;
    return false;
}

/* No node answers: the test has suspended them. */
static void silence(void)
{
    struct quoit_progress p = {.size = sizeof(p)};
    struct quoit_options short_time = {.timeout_ms = 100};
    struct quoit_query query = of_prefix("user:");
    struct quoit_iter *room = iterate(of_key("room"), NULL);
    struct pollfd answer = {.fd = quoit_fd(q), .events = POLLIN};
    time_t began;
    unsigned n_told = 0;

    expect_numbers(room, 0, 0); /* asks for the second page, which comes without a further call */
    CHECK(quoit_pending(q) == 0 || poll(&answer, 1, PATIENT_MS) == 1);
    CHECK(count(query) == N_USERS && quoit_poll(q, -1) >= 0);
    let_the_test_act();
    expect_numbers(room, 1, N_ROOM - 1);
    quoit_iter_free(room);
    began = time(NULL);
    CHECK(quoit_count(q, &query, NULL, stop_at_once, &n_told, &p) == -QUOIT_ERR_CLOSED);
    CHECK(quoit_del_range(q, &query, NULL, stop_at_once, &n_told, &p) == -QUOIT_ERR_CLOSED);
    CHECK(n_told == 2 && p.n_records == 0 && p.n_done == 0 && p.n_gaps == 1);
    query.deadline_ms = 50;
    CHECK(quoit_count(q, &query, NULL, NULL, NULL, &p) == -QUOIT_ERR_DEADLINE && p.page);
    query.deadline_ms = 0;
    CHECK(quoit_count(q, &query, &short_time, NULL, NULL, &p) < 0 && p.n_done == 0);
    CHECK(quoit_pending(q) == 0 && time(NULL) - began < PATIENT_MS / 2000);
}

/* The test stops a node at the pause, and starts it once the scan goes on. */
static void restart(void)
{
    struct quoit_options all = {.level = QUOIT_ALL, .flags = QUOIT_FAIL_FAST};
    struct quoit_iter *it = iterate(of_prefix("user:"), &all);
    unsigned n = 0;

    CHECK(take_users(it, 10, &n) == 0);
    let_the_test_act();
    CHECK(take_users(it, N_USERS, &n) == QUOIT_END && n == N_USERS);
    quoit_iter_free(it);
}

/* One of three nodes is down. */
static void gaps(void)
{
    struct quoit_options all = {.level = QUOIT_ALL};
    struct quoit_query query = of_prefix("user:"), doomed = of_key("log");
    struct quoit_iter *it = iterate(query, &all), *rest;
    struct quoit_progress p = {.size = sizeof(p)};
    unsigned n = 0;

    CHECK(quoit_del_range(q, &doomed, NULL, NULL, NULL, &p) == QUOIT_UNHEARD_REPLICAS);
    CHECK(!strcmp(p.unheard, "n2") && strstr(p.text, "n2"));
    CHECK(take_users(it, N_USERS, &n) == -QUOIT_ERR_NO_QUORUM);
    p = progress_of(it);
    CHECK(p.n_gaps == 1 && p.n_done == 0 && strstr(p.gaps[0].text, "n2") && strstr(p.text, "n2"));
    query.page = p.page;
    rest = iterate(query, NULL);
    quoit_iter_free(it);
    CHECK(take_users(rest, N_USERS, &n) == 0);
    expect_end(rest);
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {{"fill_users", fill_users},
                 {"fill_room", fill_room},
                 {"one_key", one_key},
                 {"moments_and_refusals", moments_and_refusals},
                 {"narrow_handle", narrow_handle},
                 {"first_process", first_process},
                 {"second_process", second_process},
                 {"range_deletes", range_deletes},
                 {"silence", silence},
                 {"restart", restart},
                 {"gaps", gaps}};

    CHECK(argc >= 3);
    endpoints = argv[1];
    token = argv[3];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        if (strcmp(argv[2], cases[i].name) != 0)
            continue;
        open_handle(4096, (size_t)32 << 20);
        cases[i].run();
        quoit_free(q);
        return 0;
    }
    return 2;
}
