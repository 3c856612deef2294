/* library: libquoit as a program outside the tree sees it: the installed header, the shared
 * library.
 *
 *     library ENDPOINT DEAD_ENDPOINT        exit 0 if everything is as quoit.h says
 *     library again ENDPOINT                puts, waits for a line, puts again
 *     library statuses ENDPOINT             asks for two at once
 */
#include <dlfcn.h>
#include <link.h>
#include <poll.h>
#include <stdalign.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library.c:%d: %s\n", __LINE__, #condition);                           \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define MANY 5000

static struct quoit *open_handle(const char *endpoints, bool direct, uint32_t max_requests)
{
    struct quoit_config config;
    struct quoit *q;

    quoit_config_init(&config);
    config.endpoints = endpoints;
    config.direct = direct;
    config.max_requests = max_requests;
    CHECK(quoit_new(&config, &q) == 0);
    return q;
}

static void blocking_calls(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, false, 100);
    struct quoit_result r;
    struct quoit_version first;

    CHECK(quoit_put(q, "lib", 3, "value", 5, NULL, &r) == 0);
    CHECK(r.code == 0 && r.replicas == 1 && r.attempts == 1 && !*r.text);
    CHECK(!strcmp(r.node, endpoint));
    first = r.version;
    CHECK(quoit_get(q, "lib", 3, NULL, &r) == 0);
    CHECK(r.value_len == 5 && !memcmp(r.value, "value", 5));
    CHECK(r.version.hlc == first.hlc && r.version.actor == first.actor);
    CHECK(quoit_del(q, "lib", 3, NULL, NULL) == 0);
    CHECK(quoit_get(q, "lib", 3, NULL, &r) == QUOIT_NOT_FOUND);
    CHECK(r.code == QUOIT_NOT_FOUND && r.version.hlc > first.hlc);
    CHECK(quoit_ping(q, NULL, &r) == 0);
    CHECK(r.serving && !strcmp(r.name, "n1") && !strncmp(r.software, "quoitd ", 7));
    quoit_free(q);
}

static void sort_keys(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, false, 100);
    struct quoit_options a = {.sort_key = "a", .sort_key_len = 1};
    struct quoit_options b = {.sort_key = "b", .sort_key_len = 1, .level = QUOIT_ALL};
    struct quoit_place pa, pb;
    struct quoit_result r;

    CHECK(quoit_put(q, "sorted", 6, "1", 1, &a, NULL) == 0);
    CHECK(quoit_put(q, "sorted", 6, "2", 1, &b, NULL) == 0);
    CHECK(quoit_get(q, "sorted", 6, &a, &r) == 0 && *(const char *)r.value == '1');
    CHECK(quoit_get(q, "sorted", 6, &b, &r) == 0 && *(const char *)r.value == '2');
    CHECK(quoit_get(q, "sorted", 6, NULL, &r) == QUOIT_NOT_FOUND);
    CHECK(quoit_locate(q, "sorted", 6, &a, &pa) == -QUOIT_ERR_NOT_READY);
    CHECK(quoit_ring(q, NULL, &r) == 0 && r.epoch == 1 && r.n_partitions == 1024);
    CHECK(quoit_locate(q, "sorted", 6, &a, &pa) == 0);
    CHECK(quoit_locate(q, "sorted", 6, &b, &pb) == 0);
    CHECK(pa.token == pb.token && pa.partition == pa.token >> 54 && pa.n_owners == 1);
    CHECK(!strcmp(pb.owners[0].client, endpoint) && pb.owners[0].primary);
    CHECK(quoit_del(q, "sorted", 6, &a, NULL) == 0 && quoit_del(q, "sorted", 6, &b, NULL) == 0);
    quoit_free(q);
}

/* It is whole, and outlives other calls. */
static void status(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, false, 100);
    const struct quoit_status *s;
    struct quoit_result r;

    CHECK(quoit_status(q, true, NULL, &r) == 0);
    s = r.status;
    CHECK(s && s->verdict == QUOIT_HEALTHY && s->n_members == 1 && s->n_up == 1);
    CHECK(s->n_partitions == 1024 && s->n_by_live[1] == 1024 && s->n_problems == 0);
    CHECK(s->partitions && s->partitions[7].n_live == 1);
    CHECK(s->partitions[7].replicas[0].member == &s->members[0]);
    CHECK(quoit_put(q, "meanwhile", 9, "1", 1, NULL, &r) == 0 && !r.status);
    CHECK(!strcmp(s->members[0].client, endpoint) && s->members[0].state == QUOIT_UP);
    CHECK(quoit_status(q, false, NULL, &r) == 0 && !r.status->partitions);
    quoit_free(q);
}

static void on_end(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    (void)q;
    *(int *)ctx = r->code;
}

/* The answer to the first comes behind that to the second, mostly in the same turn. */
static int two_statuses(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, true, 100);
    struct quoit_result r;
    int code = 1;

    CHECK(quoit_status_async(q, false, NULL, on_end, &code) == 0);
    CHECK(quoit_status(q, true, NULL, &r) == 0);
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
    CHECK(code == 0 && r.status->partitions);
    quoit_free(q);
    return 0;
}

static void wrong_arguments(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, false, 100);
    struct quoit_options o = {.timeout_ms = QUOIT_TIMEOUT_MS_MAX + 1};
    struct quoit_config config;
    struct quoit *none = NULL;
    struct quoit_result r;
    char key[QUOIT_KEY_BYTES_MAX + 1] = {0};
    char *big = calloc(1, QUOIT_VALUE_BYTES_MAX + 1);

    CHECK(big);
    CHECK(quoit_get(q, "", 0, NULL, &r) == -QUOIT_ERR_KEY_EMPTY);
    CHECK(quoit_get(q, key, sizeof(key), NULL, &r) == -QUOIT_ERR_KEY_TOO_LARGE);
    CHECK(r.limit == QUOIT_KEY_BYTES_MAX && r.actual == sizeof(key) && *r.text);
    CHECK(quoit_put(q, "k", 1, big, QUOIT_VALUE_BYTES_MAX + 1, NULL, &r) ==
          -QUOIT_ERR_VALUE_TOO_LARGE);
    CHECK(r.limit == QUOIT_VALUE_BYTES_MAX && r.actual == QUOIT_VALUE_BYTES_MAX + 1);
    CHECK(quoit_get(q, "k", 1, &o, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_scan(q, 0, NULL, 0, 0, NULL, &r) == -QUOIT_ERR_NOT_READY);
    quoit_free(q);
    quoit_config_init(&config);
    config.endpoints = "a:b:c";
    CHECK(quoit_new(&config, &none) == -QUOIT_ERR_CONFIG && !none);
    config.endpoints = "";
    CHECK(quoit_new(&config, &none) == -QUOIT_ERR_CONFIG);
    quoit_config_init(&config);
    config.connections = 0;
    CHECK(quoit_new(&config, &none) == -QUOIT_ERR_CONFIG);
    quoit_config_init(&config);
    config.client = "caf\xc3\xa9"; /* no node would talk to it */
    CHECK(quoit_new(&config, &none) == -QUOIT_ERR_CONFIG);
    CHECK(!strcmp(quoit_error_name(-QUOIT_ERR_NO_QUORUM), "NO_QUORUM"));
    free(big);
    quoit_free(NULL);
}

/* ---- asynchronous ------------------------------------------------------------------------ */

struct counter {
    int done, failed, left, refused;
};

static void put_next(struct quoit *q, struct counter *c);

static void on_put(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    struct counter *c = ctx;

    c->done++;
    c->failed += r->code != 0;
    c->refused += quoit_poll(q, 0) == -QUOIT_ERR_BAD_REQUEST &&
                  quoit_get(q, "k", 1, NULL, NULL) == -QUOIT_ERR_BAD_REQUEST;
    put_next(q, c); /* callbacks may queue */
}

static void put_next(struct quoit *q, struct counter *c)
{
    char key[16];
    int n;

    if (c->left == 0)
        return;
    n = snprintf(key, sizeof(key), "async%d", --c->left);
    CHECK(quoit_put_async(q, key, (size_t)n, key, (size_t)n, NULL, on_put, c) == 0);
}

static void many_at_once(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, false, 64);
    struct counter c = {.left = MANY};
    struct quoit_result r;
    int i;

    for (i = 0; i < 64; i++)
        put_next(q, &c);
    CHECK(quoit_put_async(q, "k", 1, "v", 1, NULL, on_put, &c) == -QUOIT_ERR_FULL);
    CHECK(quoit_pending(q) == 64);
    while (c.done < MANY)
        CHECK(quoit_poll(q, -1) > 0);
    CHECK(c.failed == 0 && c.refused == MANY && quoit_pending(q) == 0);
    CHECK(quoit_poll(q, 0) == 0 && quoit_poll(q, -1) == 0);
    CHECK(quoit_get(q, "async0", 6, NULL, &r) == 0 && r.value_len == 6);
    quoit_free(q);
}

static void on_own_key(struct quoit *q, const struct quoit_result *r, void *key)
{
    (void)q;
    CHECK(r->code == 0 && r->value_len == strlen(key) && !memcmp(r->value, key, r->value_len));
    CHECK((uintptr_t)r->value % alignof(max_align_t) == 0);
}

/* Replies that arrive together lie at any offset. many_at_once has written the keys. */
static void values_are_aligned(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, false, 64);
    char keys[32][16];

    for (int i = 0; i < 32; i++) {
        size_t len = (size_t)snprintf(keys[i], sizeof(keys[i]), "async%d", i);

        CHECK(quoit_get_async(q, keys[i], len, NULL, on_own_key, keys[i]) == 0);
    }
    while (quoit_pending(q) > 0)
        CHECK(quoit_poll(q, -1) > 0);
    quoit_free(q);
}

static void in_another_loop(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, false, 64);
    struct counter c = {.left = 500};
    struct pollfd fd = {.fd = quoit_fd(q), .events = POLLIN};

    CHECK(quoit_wait_ms(q) == -1);
    put_next(q, &c);
    while (c.done < 500) {
        quoit_poll(q, 0);
        if (c.done < 500)
            poll(&fd, 1, quoit_wait_ms(q));
    }
    CHECK(c.failed == 0);
    quoit_free(q);
}

static const struct quoit_options patient = {.timeout_ms = QUOIT_TIMEOUT_MS_MAX};

struct big {
    struct counter counter;
    void *value;
};

static void put_big(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    struct big *b = ctx;

    CHECK(r->code == 0);
    CHECK(quoit_put_async(q, "big", 3, b->value, QUOIT_VALUE_BYTES_MAX, &patient, on_put,
                          &b->counter) == 0);
}

/* A value that does not fit into the socket goes out at the very end of a turn, because a callback
 * queued it: the loop must hear when there is room, and not at the next timer. */
static void writing_in_another_loop(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, true, 64);
    struct pollfd fd = {.fd = quoit_fd(q), .events = POLLIN};
    struct big b = {.value = calloc(1, QUOIT_VALUE_BYTES_MAX)};
    int wait_ms;

    CHECK(b.value && quoit_ping(q, NULL, NULL) == 0);
    while ((wait_ms = quoit_wait_ms(q)) != -1) { /* timers of the connection, now without use */
        poll(&fd, 1, wait_ms);
        quoit_poll(q, 0);
    }
    CHECK(quoit_ping_async(q, &patient, put_big, &b) == 0);
    while (quoit_poll(q, 0), b.counter.done == 0) {
        wait_ms = quoit_wait_ms(q);
        CHECK(poll(&fd, 1, wait_ms) != 0 || wait_ms < (int)QUOIT_TIMEOUT_MS_MAX / 6);
    }
    CHECK(b.counter.failed == 0);
    CHECK(quoit_del(q, "big", 3, NULL, NULL) == 0); /* a later scan would get an empty page */
    quoit_free(q);
    free(b.value);
}

static void count_scan(struct quoit *q, uint32_t partition, int *records)
{
    struct quoit_result r;
    char cursor[1024];
    size_t cursor_len = 0;

    do {
        CHECK(quoit_scan(q, partition, cursor, cursor_len, 1, NULL, &r) == 0);
        CHECK(r.cursor_len <= sizeof(cursor));
        *records += (int)r.n_records;
        cursor_len = r.cursor_len;
        if (cursor_len)
            memcpy(cursor, r.cursor, cursor_len);
    } while (cursor_len);
}

static void scan_everything(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, false, 64);
    struct quoit_result r;
    uint32_t p;
    int records = 0;

    CHECK(quoit_ring(q, NULL, &r) == 0);
    for (p = 0; p < 1024; p++)
        count_scan(q, p, &records);
    CHECK(records >= MANY);
    CHECK(quoit_scan(q, 1024, NULL, 0, 0, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    quoit_free(q);
}

/* ---- failures ---------------------------------------------------------------------------- */

static void put_later(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    struct quoit_options o = {.timeout_ms = 2000};

    CHECK(r->code == 0 && poll(NULL, 0, 2500) == 0);
    CHECK(quoit_put_async(q, "later", 5, "v", 1, &o, on_end, ctx) == 0);
}

/* Its time begins when it is queued. */
static void queued_by_a_slow_callback(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, true, 64);
    int code = 1;

    CHECK(quoit_ping_async(q, NULL, put_later, &code) == 0);
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
    CHECK(code == 0);
    quoit_free(q);
}

static void ask_late(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    (void)ctx;
    CHECK(r->code == 0 && poll(NULL, 0, 400) == 0);
    quoit_wait_ms(q);
}

/* What came in time meanwhile is not too late because somebody asked for the time. */
static void asked_by_a_slow_callback(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, true, 64);
    struct quoit_options o = {.timeout_ms = 300};
    int code = 1;

    CHECK(quoit_ping(q, NULL, NULL) == 0);
    CHECK(quoit_ping_async(q, NULL, ask_late, NULL) == 0);
    CHECK(quoit_put_async(q, "late", 4, "v", 1, &o, on_end, &code) == 0);
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
    CHECK(code == 0);
    quoit_free(q);
}

static void nobody_there(const char *dead)
{
    struct quoit *q = open_handle(dead, true, 64);
    struct quoit_options fast = {.flags = QUOIT_FAIL_FAST}, slow = {.timeout_ms = 300};
    struct quoit_result r;
    int code = 0;

    CHECK(quoit_get(q, "k", 1, &fast, &r) == -QUOIT_ERR_UNREACHABLE);
    CHECK(strstr(r.text, "refused") && r.attempts == 0);
    CHECK(quoit_put(q, "k", 1, "v", 1, &slow, &r) == -QUOIT_ERR_UNREACHABLE);
    CHECK(quoit_get_async(q, "k", 1, NULL, on_end, &code) == 0);
    quoit_free(q); /* tells those who wait */
    CHECK(code == -QUOIT_ERR_CLOSED);
}

static void freed_under_way(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, true, 64);
    int read_code = 0, write_code = 0;

    CHECK(quoit_ping(q, NULL, NULL) == 0);
    CHECK(quoit_get_async(q, "k", 1, NULL, on_end, &read_code) == 0);
    CHECK(quoit_put_async(q, "k", 1, "v", 1, NULL, on_end, &write_code) == 0);
    quoit_free(q); /* neither had been sent */
    CHECK(read_code == -QUOIT_ERR_CLOSED && write_code == -QUOIT_ERR_CLOSED);
}

static void in_the_child(struct quoit *inherited, const char *endpoint)
{
    struct quoit *own = open_handle(endpoint, true, 64);
    struct quoit_result r;

    CHECK(quoit_get(inherited, "forked", 6, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(strstr(r.text, "fork"));
    CHECK(quoit_poll(inherited, 0) == -QUOIT_ERR_BAD_REQUEST);
    quoit_free(inherited);
    CHECK(quoit_get(own, "forked", 6, NULL, &r) == 0);
    quoit_free(own);
    _exit(0);
}

/* Parent and child would read each other's answers, and the child would stop the parent's ears. */
static void forked(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, true, 64);
    int code = 1, status;
    struct quoit_result r;
    pid_t child;

    CHECK(quoit_put(q, "forked", 6, "v", 1, NULL, NULL) == 0);
    CHECK(quoit_get_async(q, "forked", 6, NULL, on_end, &code) == 0);
    child = fork();
    if (child == 0)
        in_the_child(q, endpoint);
    CHECK(child > 0 && waitpid(child, &status, 0) == child && status == 0);
    CHECK(quoit_poll(q, -1) == 1 && code == 0);
    CHECK(quoit_get(q, "forked", 6, NULL, &r) == 0 && r.attempts == 1);
    quoit_free(q);
}

static void free_in_the_child(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    pid_t child = fork();

    CHECK(r->code == 0 && child >= 0);
    if (child == 0) {
        quoit_free(q);
        _exit(0);
    }
    CHECK(waitpid(child, ctx, 0) == child);
}

/* As if another thread were inside a call. */
static void forked_in_a_call(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, true, 64);
    int status = -1;

    CHECK(quoit_ping_async(q, NULL, free_in_the_child, &status) == 0);
    CHECK(quoit_poll(q, -1) == 1 && status == 0);
    CHECK(quoit_ping(q, NULL, NULL) == 0);
    quoit_free(q);
}

/* The connection closes in the pause: the put must not go into it. */
static int put_again(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, true, 64);
    struct quoit_options fast = {.flags = QUOIT_FAIL_FAST};
    struct quoit_result r;

    CHECK(quoit_put(q, "again", 5, "1", 1, NULL, &r) == 0);
    puts("stored");
    fflush(stdout);
    CHECK(getchar() == '\n');
    quoit_put(q, "again", 5, "2", 1, &fast, &r);
    printf("%s %u %s\n", quoit_error_name(r.code), r.attempts, r.text);
    quoit_free(q);
    return r.code != 0;
}

/* ---- many keys in one call --------------------------------------------------------------- */

static struct quoit_record *numbered_records(void)
{
    static struct quoit_record records[MANY];
    static char keys[MANY][16];

    for (int i = 0; i < MANY; i++) {
        size_t len = (size_t)snprintf(keys[i], sizeof(keys[i]), "call:%d", i);

        records[i] = (struct quoit_record){
            .key = keys[i], .key_len = len, .value = keys[i], .value_len = len};
    }
    return records;
}

static bool has_value(const struct quoit_result *r, const void *value, size_t len)
{
    return r->code == 0 && r->value_len == len && !memcmp(r->value, value, len);
}

/* The handle has room for fewer requests than the call has keys. */
static void many_keys_have_one_result_each(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, false, 100);
    struct quoit_record *records = numbered_records();
    struct quoit_many many = {.size = sizeof(many)};

    records[7].key_len = 0;
    CHECK(quoit_put_many(q, records, MANY, NULL, &many) == 1);
    CHECK(many.n_results == MANY && !*many.text && many.results[7].code == -QUOIT_ERR_KEY_EMPTY);
    CHECK(many.results[8].replicas == 1 && !strcmp(many.results[8].node, endpoint));
    CHECK(quoit_del_many(q, records, 7, NULL, NULL) == 0);
    CHECK(quoit_get_many(q, records, MANY, NULL, &many) == 1);
    CHECK(quoit_get(q, "lib", 3, NULL, NULL) >= 0); /* leaves the results alone */
    for (int i = 0; i < 7; i++)
        CHECK(many.results[i].code == QUOIT_NOT_FOUND);
    for (int i = 8; i < MANY; i++)
        CHECK(has_value(&many.results[i], records[i].key, records[i].key_len));
    CHECK(quoit_get_many(q, NULL, 0, NULL, &many) == 0 && many.n_results == 0);
    quoit_free(q);
}

static void many_puts_keep_the_last_of_each_key(const char *endpoint)
{
    struct quoit_record records[] = {{"same", 4, "a", 1, "1", 1, {0, 0}},
                                     {"same", 4, "b", 1, "2", 1, {0, 0}},
                                     {"same", 4, "a", 1, "3", 1, {0, 0}}};
    struct quoit *q = open_handle(endpoint, false, 100);
    struct quoit_many many = {.size = sizeof(many)};

    CHECK(quoit_put_many(q, records, 3, NULL, &many) == 0);
    CHECK(many.results[0].version.hlc == many.results[2].version.hlc);
    CHECK(quoit_get_many(q, records, 2, NULL, &many) == 0);
    CHECK(has_value(&many.results[0], "3", 1) && has_value(&many.results[1], "2", 1));
    records[0].value = many.results[1].value; /* swaps them, out of the last results */
    records[1].value = many.results[0].value;
    CHECK(quoit_put_many(q, records, 2, NULL, NULL) == 0);
    CHECK(quoit_get_many(q, records, 2, NULL, &many) == 0);
    CHECK(has_value(&many.results[0], "2", 1) && has_value(&many.results[1], "3", 1));
    quoit_free(q);
}

static void many_values_are_bounded_but_the_first_comes(const char *endpoint)
{
    struct quoit_record *records = numbered_records() + 1000;
    struct quoit_many many = {.size = sizeof(many)};
    struct quoit_config config;
    struct quoit *q;

    quoit_config_init(&config);
    config.endpoints = endpoint;
    config.max_bytes = 4;
    CHECK(quoit_new(&config, &q) == 0);
    CHECK(quoit_put_many(q, records, 3, NULL, NULL) == 0);
    CHECK(quoit_get_many(q, records, 3, NULL, &many) == 2);
    CHECK(has_value(&many.results[0], "call:1000", 9));
    CHECK(many.results[1].code == -QUOIT_ERR_FULL && many.results[2].code == -QUOIT_ERR_FULL);
    quoit_free(q);
}

static void call_many_inside(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    (void)r;
    *(int *)ctx = quoit_del_many(q, numbered_records(), 1, NULL, NULL);
}

static void many_keys_are_refused_as_a_whole(const char *dead)
{
    struct quoit_options sorted = {.sort_key = "s", .sort_key_len = 1}, slow = {.timeout_ms = ~0u};
    struct quoit_options fast = {.flags = QUOIT_FAIL_FAST};
    struct quoit_many many = {.size = sizeof(many)}, unset = {0};
    struct quoit_record *records = numbered_records();
    struct quoit *q = open_handle(dead, false, 100);
    int inside = 0;

    CHECK(quoit_get_many(q, records, 1, NULL, &unset) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_get_many(q, records, 1, &sorted, &many) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_get_many(q, records, 1, &slow, &many) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_get_many(q, records, QUOIT_MANY_MAX + 1, NULL, &many) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(many.n_results == 0 && strstr(many.text, "QUOIT_MANY_MAX"));
    CHECK(quoit_ping_async(q, &fast, call_many_inside, &inside) == 0);
    CHECK(quoit_del_many(q, records, MANY, &fast, &many) == MANY);
    CHECK(many.results[MANY - 1].code == -QUOIT_ERR_UNREACHABLE);
    CHECK(quoit_poll(q, -1) >= 0 && inside == -QUOIT_ERR_BAD_REQUEST);
    quoit_free(q);
}

static struct quoit_expiry expiry_of(const struct quoit *q)
{
    struct quoit_expiry e = {.size = sizeof(e)};

    CHECK(quoit_expiry(q, &e) == 0);
    return e;
}

static void note_moment(struct quoit *q, const struct quoit_result *r, void *ctx)
{
    CHECK(r->code == 0);
    *(uint64_t *)ctx = expiry_of(q).expires_ms;
}

#define MOMENT_MS 4000000000123ull /* in 2096 */

static void each_result_has_its_own_moment(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, false, 100);
    struct quoit_life minute = {.size = sizeof(minute), .ttl_ms = 60000};
    struct quoit_life fixed = {.size = sizeof(fixed), .expires_ms = MOMENT_MS};
    struct quoit_record records[] = {{.key = "t:1", .key_len = 3},
                                     {.key = "t:2", .key_len = 3},
                                     {.key = "t:none", .key_len = 6}};
    struct quoit_many many = {.size = sizeof(many)};
    uint64_t written, in_callback = 0;

    CHECK(quoit_put_timed(q, "t:1", 3, "v", 1, &minute, NULL, NULL) == 0);
    written = expiry_of(q).expires_ms;
    CHECK(quoit_get(q, "t:1", 3, NULL, NULL) == 0);
    CHECK(quoit_put_timed_async(q, "t:2", 3, "v", 1, &fixed, NULL, note_moment, &in_callback) == 0);
    CHECK(quoit_poll(q, -1) == 1 && in_callback == MOMENT_MS);
    CHECK(written > 0 && expiry_of(q).expires_ms == written); /* still that of the get */
    CHECK(expiry_of(q).ttl_ms > 0 && expiry_of(q).ttl_ms <= 60000);
    CHECK(quoit_get(q, "", 0, NULL, NULL) < 0 && expiry_of(q).expires_ms == 0);

    CHECK(quoit_get_many(q, records, 3, NULL, &many) == 0);
    CHECK(many.expires_ms[0] == written && many.expires_ms[1] == MOMENT_MS);
    CHECK(many.ttl_ms[0] > 0 && many.expires_ms[2] == 0 && many.ttl_ms[2] == 0);
    records[1] = records[0];
    CHECK(quoit_put_many_timed(q, records, 2, &fixed, NULL, &many) == 0);
    CHECK(many.expires_ms[0] == MOMENT_MS && many.expires_ms[1] == MOMENT_MS);
    fixed.expires_ms = 1;
    CHECK(quoit_put_timed(q, "t:1", 3, "v", 1, &fixed, NULL, NULL) == 0);
    CHECK(quoit_get(q, "t:1", 3, NULL, NULL) == QUOIT_NOT_FOUND);
    CHECK(quoit_del(q, "t:2", 3, NULL, NULL) == 0);
    quoit_free(q);
}

static void wrong_lives_and_names_are_not_sent(const char *dead)
{
    struct quoit *q = open_handle(dead, false, 100);
    const struct quoit_life wrong[] = {
        {.ttl_ms = 1},
        {.size = sizeof(wrong[0]), .ttl_ms = 1, .forever = true},
        {.size = sizeof(wrong[0]), .ttl_ms = QUOIT_TTL_MS_MAX + 1},
        {.size = sizeof(wrong[0]), .expires_ms = QUOIT_EXPIRES_MS_MAX + 1}};
    struct {
        struct quoit_life life;
        uint64_t later;
    } newer = {.life.size = sizeof(newer), .later = 1};
    struct quoit_result r;
    uint32_t id = 0;

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        CHECK(quoit_put_timed(q, "k", 1, "v", 1, &wrong[i], NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
        CHECK(strstr(r.text, "life"));
        CHECK(quoit_put_many_timed(q, numbered_records(), 1, &wrong[i], NULL, NULL) ==
              -QUOIT_ERR_BAD_REQUEST);
    }
    CHECK(quoit_put_timed(q, "k", 1, "v", 1, &newer.life, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_expiry(q, &(struct quoit_expiry){0}) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_bucket_id(q, "a b", &id, NULL, &r) == -QUOIT_ERR_BAD_REQUEST && id == 0);
    CHECK(quoit_buckets(q, QUOIT_BUCKET_DROP, NULL, NULL, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_bucket_id(q, "default", &id, NULL, &r) == 0 && id == QUOIT_BUCKET_DEFAULT);
    quoit_free(q);
}

/* The handle is direct, so it keeps the ring that it has fetched, with the dropped bucket. */
static void a_name_leads_to_the_bucket_that_has_it_now(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, true, 100);
    struct quoit_bucket bucket = {.name = "lib", .ttl_ms = 60000};
    struct quoit_buckets told = {.size = sizeof(told)};
    struct quoit_options o = {0};
    struct quoit_place place;
    struct quoit_result r;
    uint64_t written;

    CHECK(quoit_bucket_id(q, "lib", &o.bucket, NULL, &r) == -QUOIT_ERR_UNKNOWN_BUCKET);
    CHECK(quoit_buckets(q, QUOIT_BUCKET_CREATE, &bucket, &told, NULL, &r) == 0);
    CHECK(told.n_buckets == 2 && told.buckets[1].ttl_ms == 60000);
    CHECK(quoit_ring(q, NULL, &r) == 0);
    CHECK(quoit_bucket_id(q, "lib", &o.bucket, NULL, &r) == 0 && r.attempts == 0);
    CHECK(quoit_put(q, "k", 1, "v", 1, &o, &r) == 0);
    written = expiry_of(q).expires_ms;
    CHECK(written > 0 && quoit_locate(q, "k", 1, &o, &place) == 0);
    CHECK(quoit_scan(q, place.partition, NULL, 0, 0, &o, &r) == 0 && r.n_records == 1);
    CHECK(expiry_of(q).records_expires_ms[0] == written);

    bucket.id = o.bucket;
    CHECK(quoit_buckets(q, QUOIT_BUCKET_DROP, &bucket, &told, NULL, &r) == 0);
    CHECK(quoit_buckets(q, QUOIT_BUCKET_CREATE, &(struct quoit_bucket){.name = "lib"}, NULL, NULL,
                        &r) == 0);
    CHECK(quoit_buckets(q, QUOIT_BUCKET_DROP, &bucket, &told, NULL, &r) == 0);
    CHECK(told.n_buckets == 2); /* the old id does not name the new bucket */
    CHECK(quoit_get(q, "k", 1, &o, &r) == -QUOIT_ERR_UNKNOWN_BUCKET);
    CHECK(quoit_bucket_id(q, "lib", &o.bucket, NULL, &r) == 0 && o.bucket > bucket.id);
    CHECK(quoit_get(q, "k", 1, &o, &r) == QUOIT_NOT_FOUND);
    bucket.id = 0;
    CHECK(quoit_buckets(q, QUOIT_BUCKET_DROP, &bucket, NULL, NULL, &r) == 0);
    quoit_free(q);
}

/* The failure arrives in a read-ahead, after the call that returns READY. */
static void a_watch_returns_its_failure_before_it_counts_as_failed(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint, true, 100);
    const struct quoit_bucket bucket = {.name = "watched"};
    struct quoit_event event = {.size = sizeof(event)};
    struct quoit_options o = {0};
    struct quoit_watch *watch;

    CHECK(quoit_buckets(q, QUOIT_BUCKET_CREATE, &bucket, NULL, NULL, NULL) == 0);
    CHECK(quoit_bucket_set_feed(q, &bucket, 3600000, NULL, NULL, NULL) == 0);
    CHECK(quoit_bucket_id(q, bucket.name, &o.bucket, NULL, NULL) == 0);
    CHECK(quoit_watch_open(q, NULL, NULL, &o, &watch, NULL) == 0);
    CHECK(quoit_watch_next(watch, -1, &event, NULL) == 0 && event.kind == QUOIT_EVENT_READY);
    CHECK(quoit_buckets(q, QUOIT_BUCKET_DROP, &bucket, NULL, NULL, NULL) == 0);
    while (quoit_pending(q) > 0)
        CHECK(quoit_poll(q, -1) >= 0);
    CHECK(!quoit_watch_has_failed(watch));
    CHECK(quoit_watch_next(watch, -1, &event, NULL) == -QUOIT_ERR_UNKNOWN_BUCKET);
    CHECK(quoit_watch_has_failed(watch));
    quoit_watch_close(watch);
    quoit_free(q);
}

/* Also after dlclose: a thread of it may wait for the resolver. */
static void stays_loaded(void)
{
    struct link_map *map;
    const ElfW(Dyn) * d;
    Dl_info info;

    CHECK(dladdr1(dlsym(RTLD_DEFAULT, "quoit_new"), &info, (void **)&map, RTLD_DL_LINKMAP));
    for (d = map->l_ld; d->d_tag != DT_FLAGS_1; d++)
        CHECK(d->d_tag != DT_NULL);
    CHECK(d->d_un.d_val & DF_1_NODELETE);
}

int main(int argc, char **argv)
{
    CHECK(argc == 3);
    if (!strcmp(argv[1], "again"))
        return put_again(argv[2]);
    if (!strcmp(argv[1], "statuses"))
        return two_statuses(argv[2]);
    stays_loaded();
    blocking_calls(argv[1]);
    sort_keys(argv[1]);
    status(argv[1]);
    wrong_arguments(argv[1]);
    many_at_once(argv[1]);
    values_are_aligned(argv[1]);
    in_another_loop(argv[1]);
    writing_in_another_loop(argv[1]);
    scan_everything(argv[1]);
    queued_by_a_slow_callback(argv[1]);
    asked_by_a_slow_callback(argv[1]);
    nobody_there(argv[2]);
    freed_under_way(argv[1]);
    many_keys_have_one_result_each(argv[1]);
    many_puts_keep_the_last_of_each_key(argv[1]);
    many_values_are_bounded_but_the_first_comes(argv[1]);
    many_keys_are_refused_as_a_whole(argv[2]);
    each_result_has_its_own_moment(argv[1]);
    wrong_lives_and_names_are_not_sent(argv[2]);
    a_name_leads_to_the_bucket_that_has_it_now(argv[1]);
    a_watch_returns_its_failure_before_it_counts_as_failed(argv[1]);
    forked(argv[1]);
    forked_in_a_call(argv[1]);
    return 0;
}
