/* library_txn: transactions through libquoit, as a program outside the tree uses them.
 *
 *     library_txn ENDPOINTS CASE      exit 0 if everything is as quoit.h says
 *
 * test_updates.py runs it. `create` comes first.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/api/quoit.h"

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "library_txn.c:%d: %s (%s: %s)\n", __LINE__, #condition,               \
                    quoit_error_name(r.code), r.text ? r.text : "");                               \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define UPDATE(...) (&(struct quoit_update){.size = sizeof(struct quoit_update), __VA_ARGS__})
#define GET(name)                                                                                  \
    {                                                                                              \
        .key = (name), .key_len = strlen(name)                                                     \
    }
#define ITEM(name, ...)                                                                            \
    {                                                                                              \
        .key = (name), .key_len = strlen(name), .update = UPDATE(__VA_ARGS__)                      \
    }
#define VALUE(text) .value = (text), .value_len = strlen(text)
#define ADD(n) .kind = QUOIT_UPDATE_ADD, .amount = (n)
#define AT_LEAST(n) .condition = QUOIT_IF_AT_LEAST, .at_least = (n)
#define TXN(...)                                                                                   \
    quoit_txn(q, (struct quoit_item[]){__VA_ARGS__},                                               \
              sizeof((struct quoit_item[]){__VA_ARGS__}) / sizeof(struct quoit_item), &told,       \
              &bank, &r)

#define PATIENT_MS 60000u
#define N_TRANSFERS 40
#define N_RUNS 15

static struct quoit *q;
static struct quoit_options bank;
static struct quoit_result r;
static struct quoit_txn told = {.size = sizeof(told)};

static long number(const void *value, size_t len)
{
    char text[32];

    snprintf(text, sizeof(text), "%.*s", (int)len, len ? (const char *)value : "");
    return strtol(text, NULL, 10);
}

static long result(size_t i)
{
    CHECK(i < told.n_results);
    return number(told.results[i].value, told.results[i].value_len);
}

static void create(void)
{
    struct quoit_bucket bucket = {.name = "bank", .kind = QUOIT_BUCKET_STRONG};

    CHECK(quoit_buckets(q, QUOIT_BUCKET_CREATE, &bucket, NULL, NULL, &r) == 0);
    bucket.name = "outbox";
    CHECK(quoit_buckets(q, QUOIT_BUCKET_CREATE, &bucket, NULL, NULL, &r) == 0);
}

static void items(void)
{
    struct quoit_life hour = {.size = sizeof(hour), .ttl_ms = 3600000};
    struct quoit_item event = ITEM("event", VALUE("paid"), .life = &hour);
    struct quoit_options outbox = {.sort_key = "1", .sort_key_len = 1};
    struct quoit_version version;

    CHECK(quoit_bucket_id(q, "outbox", &outbox.bucket, NULL, &r) == 0);
    event.bucket = outbox.bucket;
    event.sort_key = "1";
    event.sort_key_len = 1;
    CHECK(TXN(ITEM("ann", VALUE("100")), ITEM("text", VALUE("x"))) == 0);
    CHECK(TXN(ITEM("text", VALUE("y"))) == 0 && told.results[0].existed != QUOIT_EXISTED_NO);
    CHECK(TXN(ITEM("ann", ADD(-30), AT_LEAST(30)), ITEM("bob", ADD(30)), event, GET("ann"),
              GET("nobody")) == 0);
    CHECK(result(0) == 70 && result(1) == 30 && result(3) == 70 && told.results[2].expires_ms > 0);
    CHECK(told.results[3].existed == QUOIT_EXISTED_YES &&
          told.results[4].existed == QUOIT_EXISTED_NO);
    version = told.results[2].version;
    CHECK(quoit_txn_outcome(q, told.ticket, NULL, &r) == 0);
    CHECK(quoit_get(q, "event", 5, &outbox, &r) == 0 && r.version.hlc == version.hlc);

    CHECK(TXN(ITEM("bob", ADD(71)), ITEM("ann", ADD(-71), AT_LEAST(71))) == QUOIT_CONFLICT);
    CHECK(told.item == 1 && quoit_txn_outcome(q, told.ticket, NULL, &r) == QUOIT_NOT_DONE);
    CHECK(TXN(ITEM("bob", ADD(1)), ITEM("text", ADD(1))) == -QUOIT_ERR_NOT_NUMBER &&
          told.item == 1);
    event.bucket = outbox.bucket + 100;
    CHECK(TXN(ITEM("bob", ADD(1)), event) == -QUOIT_ERR_UNKNOWN_BUCKET && told.item == 1);
    CHECK(TXN(GET("ann"), GET("bob")) == 0 && result(0) == 70 && result(1) == 30 && !*told.ticket);

    CHECK(quoit_update(q, "ann", 3, UPDATE(ADD(-71), AT_LEAST(71)), &bank, &r) == QUOIT_CONFLICT);
    CHECK(quoit_update(q, "ann", 3, UPDATE(ADD(-70), AT_LEAST(70)), &bank, &r) == 0);
}

/* The most items, bytes and key bytes that the library lets through, in both directions. */
static void limits(void)
{
    static char value[QUOIT_TXN_BYTES_MAX / QUOIT_TXN_LARGE_ITEMS_MAX];
    static char keys[QUOIT_TXN_LARGE_ITEMS_MAX][QUOIT_KEY_BYTES_MAX];
    const struct quoit_update *put = UPDATE(.value = value, .value_len = sizeof(value));
    struct quoit_item list[QUOIT_TXN_LARGE_ITEMS_MAX];

    for (size_t i = 0; i < QUOIT_TXN_LARGE_ITEMS_MAX; i++) {
        keys[i][0] = (char)i;
        keys[i][1] = (char)(i >> 8);
        list[i] = (struct quoit_item){.key = keys[i], .key_len = sizeof(keys[i]), .update = put};
    }
    CHECK(quoit_txn(q, list, QUOIT_TXN_LARGE_ITEMS_MAX, &told, &bank, &r) == 0);
    for (size_t i = 0; i < QUOIT_TXN_LARGE_ITEMS_MAX; i++)
        list[i].update = NULL;
    CHECK(quoit_txn(q, list, QUOIT_TXN_LARGE_ITEMS_MAX, &told, &bank, &r) == 0);
    for (size_t i = 0; i < QUOIT_TXN_LARGE_ITEMS_MAX; i++)
        CHECK(told.results[i].value_len == sizeof(value));
}

/* Through a relay that drops answers. */
static void lost_answers(void)
{
    int n_lost = 0;

    for (int i = 0; i < N_TRANSFERS; i++) {
        int code = TXN(ITEM("from", ADD(-1)), ITEM("to", ADD(1)));

        CHECK(code == QUOIT_DONE_BEFORE || (code == 0 && result(1) == i + 1));
        n_lost += code == QUOIT_DONE_BEFORE;
    }
    CHECK(TXN(GET("from"), GET("to")) == 0 && result(0) == -N_TRANSFERS &&
          result(1) == N_TRANSFERS);
    CHECK(n_lost > 0);
}

static void on_end(struct quoit *handle, const struct quoit_result *end, void *ctx)
{
    *(int *)ctx = end->code;
}

/* Each is stopped right after it was sent, so its commit races with the question. */
static void tickets(void)
{
    const struct quoit_item list[] = {ITEM("left", ADD(1)), ITEM("right", ADD(1))};
    long n_done = 0, n_asked = 0;

    CHECK(TXN(GET("left")) == 0);
    for (int i = 0; i < N_TRANSFERS; i++) {
        int code = 0, again;

        CHECK(quoit_txn_async(q, list, 2, &told, &bank, on_end, &code) == 0);
        quoit_poll(q, i % 4);
        quoit_cancel(q, on_end, NULL);
        quoit_poll(q, -1);
        if (code == -QUOIT_ERR_UNKNOWN_OUTCOME) {
            n_asked++;
            code = quoit_txn_outcome(q, told.ticket, NULL, &r);
            again = quoit_txn_outcome(q, told.ticket, NULL, &r);
            CHECK((code == 0 || code == QUOIT_NOT_DONE) && again == code);
        }
        n_done += code == 0 || code == QUOIT_DONE_BEFORE;
    }
    CHECK(TXN(GET("left"), GET("right")) == 0 && result(0) == n_done && result(1) == n_done);
    CHECK(n_asked > 0);
}

/* Sets both keys to their common number plus 1. Aborts if they differ. */
static int raise_both(struct quoit_tx *tx, void *ctx)
{
    struct quoit_result x, y;
    char text[32];

    if (quoit_tx_get(tx, "x", 1, NULL, &x) < 0 || quoit_tx_get(tx, "y", 1, NULL, &y) < 0 ||
        number(x.value, x.value_len) != number(y.value, y.value_len))
        return QUOIT_ABORTED;
    snprintf(text, sizeof(text), "%ld", number(x.value, x.value_len) + 1);
    quoit_tx_update(tx, "x", 1, UPDATE(VALUE(text)), NULL);
    return quoit_tx_update(tx, "y", 1, UPDATE(VALUE(text)), NULL);
}

/* Several of these run at once. */
static void races(void)
{
    for (int i = 0; i < N_RUNS; i++)
        CHECK(quoit_transact(q, raise_both, NULL, &told, &bank, &r) == 0);
}

/* In its first two runs, another transaction comes between its reads. */
static int is_disturbed(struct quoit_tx *tx, void *ctx)
{
    struct quoit_result u, v;
    int *n_runs = ctx;

    CHECK(quoit_tx_get(tx, "u", 1, NULL, &u) >= 0);
    if (++*n_runs <= 2)
        CHECK(TXN(ITEM("u", ADD(1)), ITEM("v", ADD(1))) == 0);
    CHECK(quoit_tx_get(tx, "v", 1, NULL, &v) == 0);
    if (number(u.value, u.value_len) != number(v.value, v.value_len))
        return QUOIT_ABORTED;
    quoit_tx_update(tx, "u", 1, UPDATE(ADD(1)), NULL);
    return quoit_tx_update(tx, "v", 1, UPDATE(ADD(-3), AT_LEAST(3)), NULL);
}

static void bodies(void)
{
    int n_runs = 0;

    CHECK(quoit_transact(q, is_disturbed, &n_runs, &told, &bank, &r) == QUOIT_CONFLICT);
    CHECK(n_runs == 3 && told.item == 1);
    CHECK(TXN(GET("u"), GET("v")) == 0 && result(0) == 2 && result(1) == 2);
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {
        {"create", create},   {"items", items}, {"limits", limits}, {"lost_answers", lost_answers},
        {"tickets", tickets}, {"races", races}, {"bodies", bodies}};
    struct quoit_config config;
    size_t i = 0;

    CHECK(argc == 3);
    while (strcmp(cases[i].name, argv[2]) != 0)
        CHECK(++i < sizeof(cases) / sizeof(cases[0]));
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = PATIENT_MS;
    config.direct = cases[i].run == lost_answers;
    CHECK(quoit_new(&config, &q) == 0);
    if (cases[i].run != create)
        CHECK(quoit_bucket_id(q, "bank", &bank.bucket, NULL, &r) == 0);
    cases[i].run();
    quoit_free(q);
    return 0;
}
