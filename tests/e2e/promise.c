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
 * Both print a line for each stretch of time in which requests failed, and one at its end:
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

static struct quoit *open_handle(const char *endpoints)
{
    struct quoit_config config;
    struct quoit *q;

    quoit_config_init(&config);
    config.endpoints = endpoints;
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

static void calls(const char *endpoint)
{
    struct quoit *q = open_handle(endpoint);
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

static void steady_in_bucket(char **argv)
{
    struct steady s = {.key = argv[3], .write = strcmp(argv[1], "counts") ? put_next : add_next};
    struct quoit_security security = {.size = sizeof(security), .tls_dir = argv[5]};
    struct quoit_config config;
    struct quoit_result r;

    quoit_config_init(&config);
    config.endpoints = argv[2];
    CHECK(quoit_new_secure(&config, &security, NULL, &s.q) == 0);
    CHECK(quoit_bucket_id(s.q, argv[4], &s.options.bucket, NULL, &r) == 0);
    steady(s);
}
#endif

int main(int argc, char **argv)
{
    if (argc == 3 && !strcmp(argv[1], "calls"))
        calls(argv[2]);
    else if (argc == 4 && !strcmp(argv[1], "steady"))
        steady((struct steady){.q = open_handle(argv[2]), .key = argv[3], .write = put_next});
#ifdef QUOIT_VERSION_NUMBER
    else if (argc == 6)
        steady_in_bucket(argv);
#endif
    else
        return 2;
    return 0;
}
