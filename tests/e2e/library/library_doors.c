/* library_doors: TLS, users and rights through libquoit, as a program outside the tree uses them.
 *
 *     library_doors ENDPOINTS CASE FOLDER...      exit 0 if everything is as quoit_access.h says
 *
 * test_library_doors.py says which folders of certificates each case gets.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/api/quoit_access.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_doors.c:%d: %s (%s: %s)\n", __LINE__, #condition,             \
                    quoit_error_name(r.code), r.text ? r.text : "");                               \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define ORDER(q, order, ...)                                                                       \
    quoit_access(                                                                                  \
        q, QUOIT_ACCESS_##order,                                                                   \
        &(struct quoit_access_change){.size = sizeof(struct quoit_access_change), __VA_ARGS__},    \
        NULL, NULL, &r)
#define ROLE(name) .roles = (const char *[]){name}, .n_roles = 1

#define PATIENT_MS 60000u /* a refusal that waited for it would fail the test */
#define N_IN_FLIGHT 200
#define LARGE_BYTES (3u << 20)

static struct quoit_config config;
static struct quoit_result r;
static char **folders;

static struct quoit *open_as(const char *folder, const char *user, const char *password)
{
    struct quoit_security security = {
        .size = sizeof(security), .tls_dir = folder, .user = user, .password = password};
    char why[QUOIT_WHY_BYTES];
    struct quoit *q;

    r.text = why;
    CHECK(quoit_new_secure(&config, &security, why, &q) == 0 && !*why);
    r.text = NULL;
    return q;
}

static void on_counted(struct quoit *q, const struct quoit_result *result, void *ctx)
{
    r = *result;
    CHECK(result->code >= 0);
    ++*(int *)ctx;
}

static void wait_for_all(struct quoit *q)
{
    while (quoit_pending(q) > 0)
        quoit_poll(q, -1);
}

/* Lets the script act, and waits for it. */
static void hand_over(void)
{
    char line[16];

    puts("ready");
    fflush(stdout);
    CHECK(fgets(line, sizeof(line), stdin));
}

static void refuses(struct quoit_security security, const char *words)
{
    char why[QUOIT_WHY_BYTES];
    struct quoit *q = NULL;

    security.size = sizeof(security);
    r.text = why;
    CHECK(quoit_new_secure(&config, &security, why, &q) == -QUOIT_ERR_CONFIG && !q);
    CHECK(strstr(why, words));
    r.text = NULL;
}

static void mistakes(void)
{
    struct quoit *q = open_as(folders[0], NULL, NULL);
    struct quoit_grant none = {0};

    refuses((struct quoit_security){.tls_dir = "no-such-folder"}, "no-such-folder");
    refuses((struct quoit_security){.tls_dir = ""}, "empty");
    refuses((struct quoit_security){.user = "ann"}, "needs a password");
    refuses((struct quoit_security){.forwarded_for = "::1"}, "needs a user");
    refuses((struct quoit_security){.user = "a", .password = "x", .forwarded_for = "a"}, "numeric");
    refuses((struct quoit_security){.user = "a n", .password = "x"}, "letters");
    refuses((struct quoit_security){.user = "ann", .password = ""}, "1 to 1024");
    CHECK(quoit_use_password(q, "x") == -QUOIT_ERR_BAD_REQUEST);
    CHECK(ORDER(q, USER_ADD, .name = "a n") == -QUOIT_ERR_BAD_REQUEST && !r.attempts && *r.text);
    CHECK(ORDER(q, USER_ADD, .name = "x", .password = "") == -QUOIT_ERR_BAD_REQUEST);
    CHECK(ORDER(q, USER_ADD, .name = "x", .n_roles = 9) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(ORDER(q, ROLE_ADD, .name = "x", .n_grants = 33) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(ORDER(q, ROLE_ADD, .name = "x", .grants = &none, .n_grants = 1) ==
          -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_access(q, QUOIT_ACCESS_USER_DROP, NULL, NULL, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    CHECK(quoit_whoami(q, &(struct quoit_whoami){0}, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
    quoit_free(q);
}

static struct quoit_access list(struct quoit *q)
{
    struct quoit_access told = {.size = sizeof(told)};

    CHECK(quoit_access(q, QUOIT_ACCESS_LIST, NULL, &told, NULL, &r) == 0 && told.epoch > 0);
    return told;
}

static const struct quoit_user *user_in(struct quoit_access told, const char *name)
{
    for (size_t i = 0; i < told.n_users; i++)
        if (!strcmp(told.users[i].name, name))
            return told.users + i;
    return NULL;
}

static const struct quoit_role *role_in(struct quoit_access told, const char *name)
{
    for (size_t i = 0; i < told.n_roles; i++)
        if (!strcmp(told.roles[i].name, name))
            return told.roles + i;
    return NULL;
}

static void orders(void)
{
    struct quoit_grant grants[] = {
        {.rights = QUOIT_RIGHT_READ, .bucket = 1, .prefix = "a\0b", .prefix_len = 3},
        {.rights = QUOIT_RIGHT_MONITOR}};
    struct quoit *q = open_as(folders[0], NULL, NULL);
    const struct quoit_role *role;
    const struct quoit_user *user;
    struct quoit_access told;

    CHECK(ORDER(q, ROLE_ADD, .name = "some", .grants = &grants[1], .n_grants = 1) == 0);
    CHECK(ORDER(q, ROLE_GRANT, .name = "some", .grants = &grants[0], .n_grants = 1) == 0);
    CHECK(ORDER(q, ROLE_REVOKE, .name = "some", .grants = &grants[1], .n_grants = 1) == 0);
    CHECK(ORDER(q, USER_ADD, .name = "eve", ROLE("reader"), .password = "x") == 0);
    CHECK(ORDER(q, USER_GRANT, .name = "eve", ROLE("some")) == 0);
    CHECK(ORDER(q, USER_REVOKE, .name = "eve", ROLE("reader")) == 0);
    CHECK(ORDER(q, USER_LIMIT, .name = "eve", .connections = 7) == 0);
    CHECK(ORDER(q, KEY_REVOKE, .name = "user x", .key = {9}, .expires_ms = 1ull << 44) == 0);
    CHECK(ORDER(q, TOKEN_ADD, .name = "n9", .lock = {1}, .parcel = "p", .parcel_len = 1) == 0);
    told = list(q);
    CHECK(ORDER(q, USER_PASSWORD, .name = "eve") == 0); /* it leaves `told` valid */
    CHECK((role = role_in(told, "some")) && role->n_grants == 1 && role_in(told, "admin"));
    CHECK(role->grants[0].rights == QUOIT_RIGHT_READ && role->grants[0].bucket == 1);
    CHECK(role->grants[0].prefix_len == 3 && !memcmp(role->grants[0].prefix, "a\0b", 3));
    CHECK((user = user_in(told, "eve")) && user->has_password && user->connections == 7);
    CHECK(user->n_roles == 1 && !strcmp(user->roles[0], "some"));
    CHECK(told.n_revoked == 1 && told.revoked[0].key[0] == 9);
    CHECK(!strcmp(told.revoked[0].name, "user x") && told.revoked[0].expires_ms == 1ull << 44);
    CHECK(told.n_tokens == 1 && !strcmp(told.tokens[0].name, "n9") && !told.tokens[0].is_used);
    CHECK((user = user_in(list(q), "eve")) && !user->has_password);
    CHECK(ORDER(q, USER_DROP, .name = "eve") == 0 && ORDER(q, ROLE_DROP, .name = "some") == 0);
    CHECK(ORDER(q, TOKEN_DROP, .name = "n9") == 0);
    told = list(q);
    CHECK(!user_in(told, "eve") && !role_in(told, "some") && told.n_tokens == 0);
    quoit_free(q);
}

/* folders[1]: the address of a member in the ring, whose host its certificate does not name. */
static void routes(void)
{
    struct quoit *q = open_as(folders[0], NULL, NULL);
    struct quoit_whoami me = {.size = sizeof(me)};
    char key[24];
    int i = 0;

    CHECK(quoit_whoami(q, &me, NULL, &r) == 0 && me.by == QUOIT_LOGIN_BY_CERTIFICATE);
    CHECK(!strcmp(me.user, "root"));
    do {
        snprintf(key, sizeof(key), "route%d", i++);
        CHECK(quoit_get(q, key, strlen(key), NULL, &r) == QUOIT_NOT_FOUND);
    } while (strcmp(r.node, folders[1]) != 0);
    quoit_free(q);
}

static void on_large(struct quoit *q, const struct quoit_result *result, void *ctx)
{
    CHECK(result->code == 0 && result->value_len == LARGE_BYTES);
    CHECK(!memcmp(result->value, ctx, LARGE_BYTES));
}

/* Large values through a loop of our own, which would sleep if decrypted bytes were left behind. */
static void own_loop(void)
{
    struct quoit *q = open_as(folders[0], NULL, NULL);
    char *value = malloc(LARGE_BYTES);
    int n = 0;

    CHECK(value);
    for (size_t i = 0; i < LARGE_BYTES; i++)
        value[i] = (char)(i * 7 + i / 251);
    CHECK(quoit_put(q, "large", 5, value, LARGE_BYTES, NULL, &r) == 0);
    for (int i = 0; i < N_IN_FLIGHT; i++) {
        if (i % 100 == 0)
            CHECK(quoit_get_async(q, "large", 5, NULL, on_large, value) == 0);
        CHECK(quoit_get_async(q, "none", 4, NULL, on_counted, &n) == 0);
    }
    while (quoit_pending(q) > 0) {
        poll(&(struct pollfd){.fd = quoit_fd(q), .events = POLLIN}, 1, quoit_wait_ms(q));
        quoit_poll(q, 0);
    }
    CHECK(n == N_IN_FLIGHT);
    free(value);
    quoit_free(q);
}

/* A goodbye from the child would end the parent's connection. */
static void forks(void)
{
    struct quoit *q = open_as(folders[0], NULL, NULL);
    int status;
    pid_t child;

    CHECK(quoit_put(q, "fork", 4, "1", 1, NULL, &r) == 0);
    child = fork();
    if (child == 0) {
        CHECK(quoit_get(q, "fork", 4, NULL, &r) == -QUOIT_ERR_BAD_REQUEST);
        quoit_free(q);
        q = open_as(folders[0], NULL, NULL);
        CHECK(quoit_get(q, "fork", 4, NULL, &r) == 0);
        quoit_free(q);
        _exit(0);
    }
    CHECK(waitpid(child, &status, 0) == child && status == 0);
    CHECK(quoit_put(q, "fork", 4, "2", 1, NULL, &r) == 0 && r.attempts == 1);
    quoit_free(q);
}

/* Each kind of call ends with `code`, and the write is certain not to be done. */
static void all_fail(struct quoit *q, int code)
{
    struct quoit_record records[] = {{.key = "a", .key_len = 1}, {.key = "b", .key_len = 1}};
    struct quoit_query query = {.size = sizeof(query), .prefix = "a", .prefix_len = 1};
    struct quoit_many many = {.size = sizeof(many)};
    struct quoit_record record;
    struct quoit_iter *it;

    CHECK(quoit_put(q, "a", 1, "1", 1, NULL, &r) == -code);
    CHECK(strcmp(r.text, quoit_error_text(code)) != 0 && *r.node);
    CHECK(quoit_add(q, "a", 1, 1, NULL, NULL, &r) == -code);
    CHECK(quoit_put_many(q, records, 2, NULL, &many) == 2 && many.results[1].code == -code);
    CHECK(quoit_count(q, &query, NULL, NULL, NULL, NULL) == -code);
    CHECK(quoit_del_range(q, &query, NULL, NULL, NULL, NULL) == -code);
    CHECK(quoit_iter_new(q, &query, NULL, &it) == 0 && quoit_iter_next(it, &record) == -code);
    quoit_iter_free(it);
    quoit_free(q);
}

static void refused_tls(void)
{
    all_fail(open_as(NULL, NULL, NULL), QUOIT_ERR_TLS);
    for (char **folder = folders; *folder; folder++)
        all_fail(open_as(*folder, NULL, NULL), QUOIT_ERR_TLS);
}

static void refused_users(void)
{
    all_fail(open_as(folders[0], NULL, NULL), QUOIT_ERR_LOGIN);
    all_fail(open_as(folders[0], "watch", "wrong"), QUOIT_ERR_LOGIN);
    all_fail(open_as(folders[0], "watch", "right"), QUOIT_ERR_DENIED);
    all_fail(open_as(folders[1], NULL, NULL), QUOIT_ERR_LOGIN);
}

/* ann may read and write below ann/. Its password is changed under load, then by root. */
static void passwords(void)
{
    struct quoit_access_change change = {.size = sizeof(change), .name = "ann", .password = "two"};
    struct quoit *root = open_as(folders[0], NULL, NULL), *q = open_as(folders[1], "ann", "one");
    struct quoit_whoami me = {.size = sizeof(me)};
    int n = 0, n_changed = 0;

    CHECK(quoit_whoami(q, &me, NULL, &r) == 0 && me.by == QUOIT_LOGIN_BY_PASSWORD);
    CHECK(!strcmp(me.user, "ann") && me.n_roles == 1 && me.roles[0].grants[0].prefix_len == 4);
    CHECK(quoit_put(q, "bob/1", 5, "x", 1, NULL, &r) == -QUOIT_ERR_DENIED);
    CHECK(quoit_access_async(q, QUOIT_ACCESS_USER_PASSWORD, &change, NULL, NULL, on_counted,
                             &n_changed) == 0);
    for (int n_after = 0; n_after < N_IN_FLIGHT; n_after += n_changed) {
        CHECK(quoit_put_async(q, "ann/1", 5, "x", 1, NULL, on_counted, &n) == 0);
        if (quoit_pending(q) > 16)
            quoit_poll(q, -1);
    }
    wait_for_all(q);
    quoit_free(q);
    q = open_as(folders[1], "ann", "two");
    CHECK(quoit_get(q, "ann/1", 5, NULL, &r) == 0);
    CHECK(ORDER(root, USER_PASSWORD, .name = "ann", .password = "three") == 0);
    while (quoit_get(q, "ann/1", 5, NULL, &r) == 0) /* until every node knows */
        ;
    CHECK(r.code == -QUOIT_ERR_LOGIN && quoit_use_password(q, "three") == 0);
    CHECK(quoit_get(q, "ann/1", 5, NULL, &r) == 0);
    quoit_free(q);
    quoit_free(root);
}

/* On a node without TLS, nobody may do everything. A failed login must not become that. */
static void plain(void)
{
    struct quoit *nobody = open_as(NULL, NULL, NULL);
    struct quoit_whoami me = {.size = sizeof(me)};

    CHECK(quoit_whoami(nobody, &me, NULL, &r) == 0 && me.by == QUOIT_LOGIN_BY_NOTHING && !*me.user);
    CHECK(ORDER(nobody, USER_ADD, .name = "watch", ROLE("monitor"), .password = "right") == 0);
    all_fail(open_as(NULL, "watch", "wrong"), QUOIT_ERR_LOGIN);
    all_fail(open_as(NULL, "watch", "right"), QUOIT_ERR_DENIED);
    all_fail(open_as(folders[0], NULL, NULL), QUOIT_ERR_TLS);
    CHECK(quoit_get(nobody, "a", 1, NULL, &r) == QUOIT_NOT_FOUND);
    quoit_free(nobody);
}

static void in_the_open(void)
{
    struct quoit *q = open_as(NULL, NULL, NULL);

    all_fail(open_as(NULL, "ann", "one"), QUOIT_ERR_TLS);
    CHECK(ORDER(q, USER_ADD, .name = "ann", .password = "one") == -QUOIT_ERR_TLS && !r.attempts);
    CHECK(ORDER(q, USER_ADD, .name = "ann") == 0);
    quoit_free(q);
}

/* The script revokes the certificate, and later puts a new one into the folder. */
static void renews(void)
{
    struct quoit *q = open_as(folders[0], NULL, NULL);

    CHECK(quoit_put(q, "renew", 5, "1", 1, NULL, &r) == 0);
    hand_over();
    CHECK(quoit_put(q, "renew", 5, "2", 1, NULL, &r) == -QUOIT_ERR_LOGIN);
    hand_over();
    while (quoit_get(q, "renew", 5, NULL, &r) == -QUOIT_ERR_LOGIN) /* until its next look */
        quoit_poll(q, 20);
    CHECK(r.code == 0 && r.value_len == 1 && *(const char *)r.value == '1');
    quoit_free(q);
}

/* folders[1]: the number of connections. The script restarts the node between the rounds. */
static void crowd(void)
{
    struct quoit *q;

    config.connections = (uint32_t)strtoul(folders[1], NULL, 10);
    config.direct = true;
    q = open_as(folders[0], "watch", "right");
    for (int round = 0; round < 2; round++) {
        int n = 0;

        for (uint32_t lane = 1; lane <= config.connections; lane++)
            CHECK(quoit_ping_async(q, &(struct quoit_options){.lane = lane}, on_counted, &n) == 0);
        wait_for_all(q);
        CHECK(n == (int)config.connections);
        if (round == 0)
            hand_over();
    }
    quoit_free(q);
}

/* folders: root's, cyd's, and one without a certificate. cyd has a password too. */
static void tickets(void)
{
    struct quoit *root = open_as(folders[0], NULL, NULL), *cyd = open_as(folders[1], NULL, NULL);
    struct quoit *by_password = open_as(folders[2], "cyd", "right");
    struct quoit_bucket bank = {.name = "bank", .kind = QUOIT_BUCKET_STRONG};
    struct quoit_update put = {.size = sizeof(put)};
    struct quoit_item item = {.key = "k", .key_len = 1, .update = &put};
    struct quoit_txn told = {.size = sizeof(told)};

    CHECK(quoit_buckets(root, QUOIT_BUCKET_CREATE, &bank, NULL, NULL, &r) == 0);
    CHECK(quoit_bucket_id(cyd, "bank", &item.bucket, NULL, &r) == 0);
    CHECK(quoit_txn(cyd, &item, 1, &told, NULL, &r) >= 0);
    CHECK(quoit_txn_outcome(root, told.ticket, NULL, &r) == -QUOIT_ERR_DENIED && !r.attempts);
    CHECK(quoit_txn_outcome(by_password, told.ticket, NULL, &r) == 0);
    quoit_free(root);
    quoit_free(cyd);
    quoit_free(by_password);
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {{"mistakes", mistakes},   {"orders", orders}, {"routes", routes},
                 {"own_loop", own_loop},   {"forks", forks},   {"refused_tls", refused_tls},
                 {"passwords", passwords}, {"plain", plain},   {"refused_users", refused_users},
                 {"renews", renews},       {"crowd", crowd},   {"in_the_open", in_the_open},
                 {"tickets", tickets}};
    size_t i = 0;

    CHECK(argc >= 3);
    while (strcmp(cases[i].name, argv[2]) != 0)
        CHECK(++i < sizeof(cases) / sizeof(cases[0]));
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = PATIENT_MS;
    folders = argv + 3;
    cases[i].run();
    return 0;
}
