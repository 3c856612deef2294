/* library_lease: leases through libquoit, as a program outside the tree uses them.
 *
 *     library_lease ENDPOINTS CASE      exit 0 if everything is as quoit.h says
 *
 * The cluster has the strong bucket "locks".
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_lease.c:%d: %s (%s: %s)\n", __LINE__, #condition,             \
                    quoit_error_name(r.code), r.text ? r.text : "");                               \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define PATIENT_MS 60000u
#define LONG_TTL_MS 600000u /* no case lasts so long */
#define KEPT_TTL_MS 6000u   /* leaves a busy machine 2 s for a renewal */
#define LOOK_MS 10

static struct quoit *q, *other;
static struct quoit_options locks;
static struct quoit_result r;

static struct quoit_lease *lease_of(struct quoit *handle, const char *key, uint64_t ttl_ms)
{
    struct quoit_lease *lease;

    CHECK(quoit_lease_new(handle, key, strlen(key), ttl_ms, &locks, &lease) == 0);
    return lease;
}

static struct quoit_lease *taken(struct quoit *handle, const char *key, uint64_t ttl_ms)
{
    struct quoit_lease *lease = lease_of(handle, key, ttl_ms);

    CHECK(quoit_lease_take(lease, PATIENT_MS, NULL, NULL, &r) == 0 && quoit_lease_is_held(lease));
    return lease;
}

static struct quoit_lease_state state_of(struct quoit_lease *lease)
{
    struct quoit_lease_state state = {.size = sizeof(state)};

    CHECK(quoit_lease_state(lease, &state) == 0);
    return state;
}

static bool release_at_third(const struct quoit_result *last, void *ctx)
{
    static int n_calls;

    CHECK(last->code == QUOIT_CONFLICT);
    if (++n_calls == 3)
        CHECK(quoit_lease_release(ctx, NULL) == 0);
    return true;
}

static bool give_up(const struct quoit_result *last, void *ctx)
{
    return false;
}

static bool always(void *ctx)
{
    return true;
}

static void turns(void)
{
    struct quoit_lease *first = taken(other, "turns", LONG_TTL_MS);
    struct quoit_lease *second = lease_of(q, "turns", LONG_TTL_MS);
    struct quoit_lease_state state = state_of(first);

    CHECK(state.end_ms - state.stop_ms == 10000 && state.end_ms - state.renew_ms == 393000);
    CHECK(quoit_lease_take(second, 0, NULL, NULL, &r) == QUOIT_CONFLICT);
    CHECK(memmem(r.value, r.value_len, " pid ", 5) && !quoit_lease_is_held(second));
    CHECK(quoit_lease_take(second, 50, NULL, NULL, NULL) == QUOIT_CONFLICT);
    CHECK(quoit_lease_take(second, QUOIT_LEASE_WAIT_FOREVER, give_up, NULL, &r) ==
          -QUOIT_ERR_CLOSED);
    CHECK(quoit_lease_take(second, QUOIT_LEASE_WAIT_FOREVER, release_at_third, first, &r) == 0);
    CHECK(state_of(second).version.hlc > state.version.hlc && state.version.hlc > 0);
    CHECK(!quoit_lease_is_held(first) && !state_of(first).is_lost);
    CHECK(quoit_lease_release(first, &r) == 0 && r.attempts == 0);
    quoit_lease_free(first);

    first = lease_of(other, "turns", LONG_TTL_MS);
    quoit_stop_when(other, always, NULL);
    quoit_lease_take(first, QUOIT_LEASE_WAIT_FOREVER, NULL, NULL, &r);
    CHECK(r.code == -QUOIT_ERR_CLOSED || r.code == -QUOIT_ERR_UNKNOWN_OUTCOME); /* if it is slow */
    CHECK(quoit_lease_release(second, &r) == 0);
    quoit_lease_free(first);
    quoit_lease_free(second);
}

static void mistakes(void)
{
    struct quoit_lease_state unsized = {0};
    struct quoit_lease *lease = NULL;

    CHECK(quoit_lease_new(q, "m", 1, QUOIT_LEASE_TTL_MS_MIN - 1, &locks, &lease) ==
          -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_lease_new(q, "m", 1, LONG_TTL_MS, NULL, &lease) == 0);
    CHECK(quoit_lease_take(lease, PATIENT_MS, NULL, NULL, &r) == -QUOIT_ERR_NOT_STRONG);
    CHECK(quoit_lease_keep(lease) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_lease_renew(lease, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_lease_state(lease, &unsized) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_lease_release(lease, &r) == 0 && r.attempts == 0);
    quoit_lease_free(lease);
    lease = lease_of(q, "", LONG_TTL_MS);
    CHECK(quoit_lease_take(lease, PATIENT_MS, NULL, NULL, &r) == -QUOIT_ERR_KEY_EMPTY);
    quoit_lease_free(lease);
    lease = taken(q, "m", LONG_TTL_MS);
    CHECK(quoit_lease_take(lease, 0, NULL, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_ping_async(q, NULL, NULL, NULL) == 0);
    CHECK(quoit_lease_keep(lease) == -QUOIT_ERR_BAD_REQUEST);
    quoit_lease_free(lease);
    quoit_lease_free(NULL);
}

static void broken(void)
{
    struct quoit_lease *first = taken(q, "broken", LONG_TTL_MS), *second;

    CHECK(quoit_lease_renew(first, &r) == 0 && !*state_of(first).why);
    CHECK(quoit_del(q, "broken", 6, &locks, &r) == 0);
    second = taken(q, "broken", LONG_TTL_MS);
    CHECK(quoit_lease_renew(first, &r) == QUOIT_CONFLICT && !quoit_lease_is_held(first));
    CHECK(state_of(first).is_lost && strstr(state_of(first).why, "held by another"));
    CHECK(quoit_lease_release(first, &r) == QUOIT_CONFLICT);
    CHECK(quoit_lease_renew(second, &r) == 0);
    CHECK(quoit_del(q, "broken", 6, &locks, &r) == 0 && quoit_lease_is_held(second));
    CHECK(quoit_lease_release(second, &r) == QUOIT_CONFLICT);
    CHECK(state_of(second).is_lost && strstr(state_of(second).why, "was deleted"));
    quoit_lease_free(first);
    quoit_lease_free(second);
}

static void leave_to_the_parent(struct quoit_lease *lease)
{
    int status;
    pid_t child = fork();

    if (child == 0) {
        CHECK(!quoit_lease_is_held(lease));
        CHECK(quoit_lease_renew(lease, &r) == -QUOIT_ERR_BAD_REQUEST);
        CHECK(quoit_lease_release(lease, &r) == -QUOIT_ERR_BAD_REQUEST);
        quoit_lease_free(lease);
        quoit_free(q);
        _exit(0);
    }
    CHECK(waitpid(child, &status, 0) == child && status == 0);
}

/* One lease has a thread, and one that nobody renews runs out beside it. */
static void kept(void)
{
    struct quoit_lease *idle = taken(other, "idle", QUOIT_LEASE_TTL_MS_MIN);
    struct quoit_lease *lease = taken(q, "kept", KEPT_TTL_MS);
    struct quoit_lease_state first = state_of(lease);

    CHECK(quoit_lease_keep(lease) == 0);
    CHECK(quoit_lease_keep(lease) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_poll(q, 0) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_lease_renew(lease, &r) == -QUOIT_ERR_BAD_REQUEST && strstr(r.text, "another"));
    leave_to_the_parent(lease);
    while (state_of(lease).stop_ms == first.stop_ms || quoit_lease_is_held(idle)) {
        CHECK(quoit_lease_is_held(lease));
        poll(NULL, 0, LOOK_MS);
    }
    CHECK(quoit_get(other, "kept", 4, &locks, &r) == 0 && r.version.hlc > first.version.hlc);
    CHECK(state_of(lease).version.hlc == first.version.hlc);
    CHECK(quoit_lease_release(lease, &r) == 0 && !state_of(lease).is_lost);
    CHECK(quoit_get(q, "kept", 4, &locks, &r) == QUOIT_NOT_FOUND);
    CHECK(quoit_lease_renew(idle, &r) == -QUOIT_ERR_DEADLINE && !quoit_lease_is_held(idle));
    CHECK(state_of(idle).is_lost && strstr(state_of(idle).why, "not renewed in time"));
    quoit_lease_free(idle);
    quoit_lease_free(lease);
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {{"turns", turns}, {"mistakes", mistakes}, {"broken", broken}, {"kept", kept}};
    struct quoit_config config;
    size_t i = 0;

    CHECK(argc == 3);
    while (strcmp(cases[i].name, argv[2]) != 0)
        CHECK(++i < sizeof(cases) / sizeof(cases[0]));
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = PATIENT_MS;
    CHECK(quoit_new(&config, &q) == 0 && quoit_new(&config, &other) == 0);
    CHECK(quoit_bucket_id(q, "locks", &locks.bucket, NULL, &r) == 0);
    cases[i].run();
    quoit_free(q);
    quoit_free(other);
    return 0;
}
