/* library_switch: programs that hold a bucket's id while a copy takes its place.
 *
 *     library_switch ENDPOINTS CASE      exit 0 if everything is as quoit.h says
 *
 * test_bucket_switch.py runs it. Each case makes buckets of its own.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_switch.c:%d: %s (%s: %s)\n", __LINE__, #condition,            \
                    quoit_error_name(r.code), r.text ? r.text : "");                               \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define IN(id) (&(struct quoit_options){.bucket = (id)})
#define PATIENT_MS 60000u
#define IDLE_MS 2001 /* after which a handle's ring may be out of date */
#define N_WRITERS 4
#define N_SWITCHES 4
#define N_ADDS 20 /* between two switches, at least */

static const char *endpoints;
static struct quoit *admin;
static _Thread_local struct quoit_result r;
static struct quoit_buckets told = {.size = sizeof(told)};

/* A direct handle fetches no ring, so it learns of a switch only by a refusal. */
static struct quoit *new_handle(bool direct)
{
    struct quoit_config config;
    struct quoit *q = NULL;

    quoit_config_init(&config);
    config.endpoints = endpoints;
    config.timeout_ms = PATIENT_MS;
    config.direct = direct;
    CHECK(quoit_new(&config, &q) == 0);
    return q;
}

/* A handle that has not looked a new bucket up may ask a node that does not know it yet. */
static struct quoit *new_handle_for(const char *name, bool direct)
{
    struct quoit *q = new_handle(direct);

    CHECK(quoit_bucket_id(q, name, &(uint32_t){0}, NULL, &r) == 0);
    return q;
}

static uint32_t id_of(const char *name)
{
    uint32_t id = 0;

    CHECK(quoit_bucket_id(admin, name, &id, NULL, &r) == 0);
    return id;
}

static uint32_t create(const char *name, enum quoit_bucket_kind kind, enum quoit_scheme scheme)
{
    struct quoit_layout layout = {.size = sizeof(layout), .scheme = scheme};
    struct quoit_bucket bucket = {.name = name, .kind = kind};

    CHECK(quoit_bucket_create(admin, &bucket, &layout, &told, NULL, &r) == 0);
    return id_of(name);
}

static struct quoit_bucket_state state_of(uint32_t id)
{
    size_t i = 0;

    CHECK(quoit_buckets(admin, QUOIT_BUCKET_LIST, NULL, &told, NULL, &r) == 0);
    while (told.buckets[i].id != id)
        CHECK(++i < told.n_buckets);
    return *told.states[i];
}

static long now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void nap(void)
{
    nanosleep(&(struct timespec){.tv_nsec = 2000000}, NULL);
}

/* `admin` asks one node, whose lists never go back. */
static uint64_t pause_for(uint32_t old, uint32_t copy)
{
    struct quoit_bucket bucket = {.id = old, .name = "old"};

    CHECK(quoit_bucket_switch(admin, QUOIT_SWITCH_PAUSE, &bucket, copy, 0, NULL, NULL, &r) == 0);
    while (!state_of(old).is_quiet)
        nap();
    CHECK(state_of(old).paused_for == copy);
    return state_of(old).pause;
}

static void exchange(uint32_t old, uint32_t copy, uint64_t pause)
{
    struct quoit_bucket bucket = {.id = old, .name = "old"};

    CHECK(quoit_bucket_switch(admin, QUOIT_SWITCH_EXCHANGE, &bucket, copy, pause, NULL, NULL, &r) ==
          0);
    while (state_of(copy).pause)
        nap();
    CHECK(state_of(old).successor == copy);
}

static void put(struct quoit *q, uint32_t bucket, const char *key, const char *value)
{
    CHECK(quoit_put(q, key, strlen(key), value, strlen(value), IN(bucket), &r) == 0);
}

static bool holds(struct quoit *q, uint32_t bucket, const char *key, const char *value)
{
    return quoit_get(q, key, strlen(key), IN(bucket), &r) == 0 && r.value_len == strlen(value) &&
           !memcmp(r.value, value, r.value_len);
}

static uint64_t count(struct quoit *q, uint32_t bucket)
{
    struct quoit_query all = {.size = sizeof(all)};
    struct quoit_progress progress = {.size = sizeof(progress)};

    r.code = quoit_count(q, &all, IN(bucket), NULL, NULL, &progress);
    r.text = progress.text;
    CHECK(r.code == 0);
    return progress.n_records;
}

/* Each call is the first that a handle makes after the switch. */
static void assert_followed(uint32_t old, uint32_t copy, bool direct)
{
    struct quoit_query query = {.size = sizeof(query), .prefix = "gone", .prefix_len = 4};
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct quoit *q[4];

    for (size_t i = 0; i < 4; i++)
        q[i] = new_handle(direct);
    CHECK(holds(q[0], old, "k", "new"));
    put(q[1], old, "gone", "soon");
    CHECK(holds(admin, copy, "gone", "soon"));
    CHECK(count(q[2], old) == 3);
    CHECK(quoit_del_range(q[3], &query, IN(old), NULL, NULL, &progress) == 0);
    CHECK(progress.n_records == 1 && count(admin, copy) == 2);
    for (size_t i = 0; i < 4; i++)
        quoit_free(q[i]);
}

static void follow(const char *name, const char *other, enum quoit_scheme from,
                   enum quoit_scheme to)
{
    uint32_t old = create(name, QUOIT_BUCKET_LWW, from);
    uint32_t copy = create(other, QUOIT_BUCKET_STRONG, to);
    struct quoit_bucket retired = {.name = other};
    struct quoit *idle = new_handle(false);
    uint32_t found = 0;
    long heard_ms;

    do
        CHECK(quoit_ring(idle, NULL, &r) == 0);
    while (r.epoch < told.epoch);
    heard_ms = now_ms();
    put(admin, old, "k", "old");
    put(admin, copy, "k", "new");
    put(admin, copy, "more", "new");
    exchange(old, copy, pause_for(old, copy));
    CHECK(id_of(name) == copy && id_of(other) == state_of(old).request_id);
    assert_followed(old, copy, true);
    CHECK(holds(admin, id_of(other), "k", "old") && count(admin, id_of(other)) == 1);
    CHECK(holds(admin, old, "k", "new"));
    while (now_ms() < heard_ms + IDLE_MS)
        nap();
    while (quoit_bucket_id(idle, other, &found, NULL, &r) == 0 && found != id_of(other))
        CHECK(r.attempts > 0); /* a node may be behind, but the handle's old ring does not count */
    CHECK(found == id_of(other));
    quoit_free(idle);
    CHECK(quoit_buckets(admin, QUOIT_BUCKET_DROP, &retired, NULL, NULL, &r) == 0);
    assert_followed(old, copy, true);
    assert_followed(old, copy, false);
}

static void schemes(void)
{
    follow("shared", "shared2", QUOIT_SCHEME_SHARED, QUOIT_SCHEME_RANGE);
    follow("hashed", "hashed2", QUOIT_SCHEME_HASH, QUOIT_SCHEME_SHARED);
}

static void scans(void)
{
    uint32_t old = create("pages", QUOIT_BUCKET_LWW, QUOIT_SCHEME_RANGE);
    uint32_t copy = create("pages2", QUOIT_BUCKET_LWW, QUOIT_SCHEME_RANGE);
    struct quoit_query query = {.size = sizeof(query), .limit = 1};
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct quoit *q = new_handle_for("pages", true);
    struct quoit_iter *first, *it;
    struct quoit_record record;

    put(admin, old, "a", "old");
    put(admin, old, "b", "old");
    put(admin, copy, "a", "new");
    CHECK(quoit_iter_new(q, &query, IN(old), &first) == 0);
    CHECK(quoit_iter_next(first, &record) == 0);
    CHECK(quoit_iter_next(first, &record) == QUOIT_END);
    CHECK(quoit_iter_progress(first, &progress) == 0 && progress.page);
    query.page = progress.page;
    exchange(old, copy, pause_for(old, copy));
    for (int i = 0; i < 2; i++) { /* before and after the handle knows of the switch */
        CHECK(quoit_iter_new(q, &query, IN(old), &it) == 0);
        CHECK(quoit_iter_next(it, &record) == -QUOIT_ERR_SWITCHED);
        CHECK(quoit_iter_progress(it, &progress) == 0 && strstr(progress.text, "start over"));
        quoit_iter_free(it);
    }
    quoit_iter_free(first);
    quoit_free(q);
}

struct doubling {
    uint32_t old, copy;
    int n_runs;
};

/* The switch comes between its first read and its commit. */
static int double_it(struct quoit_tx *tx, void *ctx)
{
    struct quoit_update add = {.size = sizeof(add), .kind = QUOIT_UPDATE_ADD};
    struct doubling *d = ctx;

    CHECK(quoit_tx_get(tx, "n", 1, NULL, &r) == 0 && r.value_len == 1);
    add.amount = *(const char *)r.value - '0';
    if (d->n_runs++ == 0)
        exchange(d->old, d->copy, pause_for(d->old, d->copy));
    return quoit_tx_update(tx, "n", 1, &add, NULL);
}

static void composed(void)
{
    struct doubling d = {.old = create("locks", QUOIT_BUCKET_STRONG, QUOIT_SCHEME_SHARED),
                         .copy = create("locks2", QUOIT_BUCKET_STRONG, QUOIT_SCHEME_RANGE)};
    struct quoit *holder = new_handle_for("locks", false), *q = new_handle_for("locks", false);
    struct quoit *late = new_handle(true);
    struct quoit_record keys[] = {{.key = "n", .key_len = 1}, {.key = "lock", .key_len = 4}};
    struct quoit_many many = {.size = sizeof(many)};
    struct quoit_lease *lease;

    put(admin, d.old, "n", "1");
    put(admin, d.copy, "n", "2");
    CHECK(quoit_lease_new(holder, "lock", 4, 10 * PATIENT_MS, IN(d.old), &lease) == 0);
    CHECK(quoit_lease_take(lease, 0, NULL, NULL, &r) == 0);
    CHECK(quoit_get(q, "lock", 4, IN(d.old), &r) == 0);
    CHECK(quoit_put(admin, "lock", 4, r.value, r.value_len, IN(d.copy), &r) == 0);
    CHECK(quoit_transact(q, double_it, &d, NULL, IN(d.old), &r) == 0);
    CHECK(d.n_runs == 2 && holds(admin, d.copy, "n", "4"));
    CHECK(quoit_lease_renew(lease, &r) == 0 && quoit_lease_release(lease, &r) == 0);
    CHECK(quoit_get_many(late, keys, 2, IN(d.old), &many) == 0);
    CHECK(many.results[0].code == 0 && many.results[1].code == QUOIT_NOT_FOUND);
    quoit_lease_free(lease);
    quoit_free(holder);
    quoit_free(q);
    quoit_free(late);
}

struct writer {
    pthread_t thread;
    uint32_t bucket;
    bool direct, uses_txn;
};

static atomic_long n_acknowledged;
static atomic_bool is_over;

static void *add_until_over(void *arg)
{
    const struct writer *w = arg;
    struct quoit_update add = {.size = sizeof(add), .kind = QUOIT_UPDATE_ADD, .amount = 1};
    struct quoit_item item = {.key = "n", .key_len = 1, .update = &add};
    struct quoit_txn outcome = {.size = sizeof(outcome)};
    struct quoit *q = new_handle_for("sum", w->direct);

    while (!is_over) {
        CHECK((w->uses_txn ? quoit_txn(q, &item, 1, &outcome, IN(w->bucket), &r)
                           : quoit_update(q, "n", 1, &add, IN(w->bucket), &r)) == 0);
        n_acknowledged++;
    }
    quoit_free(q);
    return NULL;
}

static void await_adds(void)
{
    for (long enough = n_acknowledged + N_ADDS; n_acknowledged < enough;)
        nap();
}

/* The counter is copied in the pause, so an add that came later would be lost. */
static void counter(void)
{
    uint32_t ids[] = {create("sum", QUOIT_BUCKET_STRONG, QUOIT_SCHEME_SHARED),
                      create("sum2", QUOIT_BUCKET_STRONG, QUOIT_SCHEME_HASH)};
    struct writer writers[N_WRITERS];
    char text[32];

    for (int i = 0; i < N_WRITERS; i++) {
        writers[i] = (struct writer){.bucket = ids[0], .direct = i & 1, .uses_txn = i & 2};
        CHECK(pthread_create(&writers[i].thread, NULL, add_until_over, &writers[i]) == 0);
    }
    for (int i = 0; i < N_SWITCHES; i++) {
        uint32_t old = ids[i % 2], copy = ids[1 - i % 2];
        uint64_t pause;
        long begun_ms;

        await_adds();
        begun_ms = now_ms();
        pause = pause_for(old, copy);
        CHECK(quoit_get(admin, "n", 1, IN(old), &r) == 0);
        snprintf(text, sizeof(text), "%.*s", (int)r.value_len, (const char *)r.value);
        put(admin, id_of("sum2"), "n", text);
        exchange(old, copy, pause);
        printf("# a switch under load took %ld ms\n", now_ms() - begun_ms);
    }
    await_adds();
    is_over = true;
    for (int i = 0; i < N_WRITERS; i++)
        pthread_join(writers[i].thread, NULL);
    snprintf(text, sizeof(text), "%ld", (long)n_acknowledged);
    CHECK(holds(admin, id_of("sum"), "n", text));
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {
        {"schemes", schemes}, {"scans", scans}, {"composed", composed}, {"counter", counter}};
    char first[256];
    size_t i = 0;

    CHECK(argc == 3);
    while (strcmp(cases[i].name, argv[2]) != 0)
        CHECK(++i < sizeof(cases) / sizeof(cases[0]));
    snprintf(first, sizeof(first), "%.*s", (int)strcspn(argv[1], ","), argv[1]);
    endpoints = first;
    admin = new_handle(true);
    endpoints = argv[1];
    cases[i].run();
    quoit_free(admin);
    return 0;
}
