/* library_stop: stops every kind of blocking call of libquoit, while its node does not answer.
 *
 *     library_stop ENDPOINT      exit 0 if everything is as quoit.h says
 *
 * Twice it prints a line and waits for one: test_leases.py stops the node, and lets it go on. The
 * cluster has the strong bucket "locks".
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_stop.c:%d: %s (%s: %s)\n", __LINE__, #condition,              \
                    quoit_error_name(r.code), r.text ? r.text : "");                               \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define N_KEYS 300u /* more than are sent at a time */

static struct quoit *q;
static struct quoit_options locks;
static struct quoit_result r;
static struct quoit_query of_room = {.size = sizeof(of_room), .key = "room", .key_len = 4};
static unsigned n_asked;

/* Says no and yes in turns. */
static bool is_to_stop(void *ctx)
{
    CHECK(quoit_ping(ctx, NULL, NULL) == -QUOIT_ERR_BAD_REQUEST);
    return ++n_asked % 2 == 0;
}

static void let_the_test_act(void)
{
    char line[16];

    puts("now");
    fflush(stdout);
    CHECK(fgets(line, sizeof(line), stdin));
}

static void stop_single_requests(void)
{
    char *lent = calloc(1, 1000);

    CHECK(lent && quoit_put(q, "k", 1, lent, 1000, NULL, &r) == -QUOIT_ERR_UNKNOWN_OUTCOME);
    free(lent);
    CHECK(n_asked == 2 && strstr(r.text, "stopped"));
    CHECK(quoit_get(q, "k", 1, NULL, &r) == -QUOIT_ERR_CLOSED);
    CHECK(quoit_add(q, "n", 1, 1, NULL, &locks, &r) == -QUOIT_ERR_UNKNOWN_OUTCOME);
    CHECK(quoit_status(q, false, NULL, &r) == -QUOIT_ERR_CLOSED);
    CHECK(quoit_bucket_id(q, "none", &(uint32_t){0}, NULL, &r) == -QUOIT_ERR_CLOSED);
}

static void stop_many_keys(void)
{
    static unsigned numbers[N_KEYS];
    static struct quoit_record records[N_KEYS];
    struct quoit_many many = {.size = sizeof(many)};

    for (unsigned i = 0; i < N_KEYS; i++) {
        numbers[i] = i;
        records[i] = (struct quoit_record){.key = &numbers[i], .key_len = sizeof(numbers[i])};
    }
    CHECK(quoit_put_many(q, records, N_KEYS, NULL, &many) == N_KEYS);
    CHECK(many.results[0].code == -QUOIT_ERR_UNKNOWN_OUTCOME);
    CHECK(many.results[N_KEYS - 1].code == -QUOIT_ERR_CLOSED);
}

/* Returns an iterator that goes on where one was stopped. */
static struct quoit_iter *stop_queries(void)
{
    struct quoit_progress progress = {.size = sizeof(progress)};
    struct quoit_query rest = of_room;
    struct quoit_iter *it, *next;
    struct quoit_record record;

    CHECK(quoit_count(q, &of_room, NULL, NULL, NULL, &progress) == -QUOIT_ERR_CLOSED);
    CHECK(quoit_del_range(q, &of_room, NULL, NULL, NULL, &progress) == -QUOIT_ERR_CLOSED);
    CHECK(quoit_iter_new(q, &of_room, NULL, &it) == 0);
    CHECK(quoit_iter_next(it, &record) == -QUOIT_ERR_CLOSED);
    CHECK(quoit_iter_next(it, &record) == -QUOIT_ERR_CLOSED);
    CHECK(quoit_iter_progress(it, &progress) == 0 && strstr(progress.text, "stopped"));
    rest.page = progress.page;
    CHECK(rest.page && quoit_iter_new(q, &rest, NULL, &next) == 0);
    quoit_iter_free(it);
    return next;
}

static void stop_lease(void)
{
    struct quoit_lease *lease;

    CHECK(quoit_lease_new(q, "stop", 4, QUOIT_LEASE_TTL_MS_MIN, &locks, &lease) == 0);
    CHECK(quoit_lease_take(lease, QUOIT_LEASE_WAIT_FOREVER, NULL, NULL, &r) ==
          -QUOIT_ERR_UNKNOWN_OUTCOME);
    CHECK(quoit_lease_release(lease, &r) == -QUOIT_ERR_UNKNOWN_OUTCOME);
    quoit_lease_free(lease);
}

static void note_code(struct quoit *handle, const struct quoit_result *result, void *ctx)
{
    *(int *)ctx = result->code;
}

static void cancel_requests(void)
{
    int sent = 0, unsent = 0;

    CHECK(quoit_put_async(q, "sent", 4, "v", 1, NULL, note_code, &sent) == 0);
    CHECK(quoit_poll(q, 0) == 0);
    CHECK(quoit_put_async(q, "unsent", 6, "v", 1, NULL, note_code, &unsent) == 0);
    quoit_cancel(q, note_code, &unsent);
    CHECK(quoit_poll(q, -1) == 1 && unsent == -QUOIT_ERR_CLOSED);
    quoit_cancel(q, note_code, NULL);
    CHECK(quoit_poll(q, -1) == 1 && sent == -QUOIT_ERR_UNKNOWN_OUTCOME);
}

int main(int argc, char **argv)
{
    struct quoit_config config;
    struct quoit_record record;
    struct quoit_iter *rest;

    CHECK(argc == 2);
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = QUOIT_TIMEOUT_MS_MAX;
    config.direct = true;
    CHECK(quoit_new(&config, &q) == 0);
    CHECK(quoit_bucket_id(q, "locks", &locks.bucket, NULL, &r) == 0);
    CHECK(quoit_put(q, "room", 4, "v", 1, NULL, &r) == 0);
    let_the_test_act();
    quoit_stop_when(q, is_to_stop, q);
    stop_single_requests();
    stop_many_keys();
    rest = stop_queries();
    stop_lease();
    cancel_requests();
    CHECK(quoit_pending(q) == 0 && n_asked == 2 * 11);
    quoit_stop_when(q, NULL, NULL);
    let_the_test_act();
    CHECK(quoit_iter_next(rest, &record) == 0 && record.value_len == 1);
    CHECK(quoit_iter_next(rest, &record) == QUOIT_END);
    CHECK(quoit_get(q, "unsent", 6, NULL, &r) == QUOIT_NOT_FOUND);
    quoit_iter_free(rest);
    quoit_free(q);
    return 0;
}
