/* strong_client: libquoit behind a pipe, for the clients of strong_load.py.
 *
 *   strong_client BUCKET_ID ENDPOINTS [DIRECT_ENDPOINTS...]
 *
 * The environment may name a folder of certificates (STRONG_TLS), and a user with its password
 * (STRONG_USER, STRONG_PASSWORD).
 *
 * Handle 0 routes by the ring; each further argument makes a direct handle. A line of input is a
 * call, a line of output its result. Calls run side by side, and end in any order.
 *
 *   in    NUMBER HANDLE VERB KEY TIMEOUT_MS CONDITION EXPECTED VALUE TTL_MS
 *   out   NUMBER CODE_NAME HLC EXISTED ATTEMPTS VALUE_IN_HEX
 *
 * The verbs get, put and del are the plain calls, and peek is a get at `one`. learn looks up the
 * bucket named KEY, so that the handle knows its kind. outcome asks about the ticket KEY. All
 * others but txn are quoit_update. CONDITION and EXISTED are numbers of quoit.h. A key of another
 * bucket is written ID@KEY.
 *
 * The KEY of txn lists its items, with commas: KEY is a get, and KEY=AMOUNT an add, on the
 * condition that it leaves nothing negative. Its result goes on:
 *
 *   out   ... ITEM TICKET [HLC:VALUE_IN_HEX...]
 *
 * It is a program, not a library loaded into Python, so that it also runs with sanitizers.
 */
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/api/quoit_access.h"

#define HANDLES_MAX 16
#define INPUT_BYTES 65536u

enum field {
    NUMBER,
    HANDLE,
    VERB,
    KEY,
    TIMEOUT_MS,
    CONDITION,
    EXPECTED,
    VALUE,
    TTL_MS,
    FIELDS
};

struct client {
    struct quoit *handles[HANDLES_MAX];
    size_t n_handles;
    uint32_t bucket;
    char input[INPUT_BYTES];
    size_t input_len;
};

/* A call that is under way. */
struct call {
    uint64_t number;
    struct quoit_txn txn; /* size 0: it is no transaction */
};

static const struct verb {
    const char *name;
    enum quoit_update_kind kind;
    bool gives_old;
} UPDATES[] = {{"set", QUOIT_UPDATE_PUT, false},
               {"swap", QUOIT_UPDATE_PUT, true},
               {"remove", QUOIT_UPDATE_DEL, false},
               {"add", QUOIT_UPDATE_ADD, false},
               {"expire", QUOIT_UPDATE_EXPIRE, false}};

static _Noreturn void die(const char *why)
{
    fprintf(stderr, "strong_client: %s\n", why);
    _Exit(1);
}

static uint64_t number_of(const char *text)
{
    return strtoull(text, NULL, 10);
}

/* Returns the bucket of a key, and takes "ID@" off its front. */
static uint32_t bucket_of(const struct client *c, char **key)
{
    char *at = strchr(*key, '@');
    uint32_t bucket = at ? (uint32_t)number_of(*key) : c->bucket;

    if (at)
        *key = at + 1;
    return bucket;
}

static void print_hex(const uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++)
        printf("%02x", bytes[i]);
}

static void print_txn(const struct quoit_txn *txn)
{
    printf(" %zu %s", txn->item, txn->ticket);
    for (size_t i = 0; i < txn->n_results; i++) {
        printf(" %" PRIu64 ":", txn->results[i].version.hlc);
        print_hex(txn->results[i].value, txn->results[i].value_len);
    }
}

static void on_result(struct quoit *q, const struct quoit_result *result, void *ctx)
{
    struct call *call = ctx;

    printf("%" PRIu64 " %s %" PRIu64 " %d %" PRIu32 " ", call->number,
           result->code == 0 ? "OK" : quoit_error_name(result->code), result->version.hlc,
           (int)quoit_existed(q), result->attempts);
    print_hex(result->value, result->value_len);
    if (call->txn.size > 0)
        print_txn(&call->txn);
    putchar('\n');
    free(call);
}

static int begin_txn(const struct client *c, struct quoit *q, char *list,
                     const struct quoit_options *options, struct call *call)
{
    struct quoit_item items[QUOIT_TXN_ITEMS_MAX] = {0};
    struct quoit_update adds[QUOIT_TXN_ITEMS_MAX];
    char *rest = NULL;
    size_t n = 0;

    for (char *key = strtok_r(list, ",", &rest); key; key = strtok_r(NULL, ",", &rest), n++) {
        if (n == QUOIT_TXN_ITEMS_MAX)
            die("a transaction has too many items");
        items[n].bucket = bucket_of(c, &key);
        items[n].key = key;
        items[n].key_len = strcspn(key, "=");
        if (key[items[n].key_len] == '\0')
            continue;
        adds[n] = (struct quoit_update){.size = sizeof(adds[n]),
                                        .kind = QUOIT_UPDATE_ADD,
                                        .amount = strtoll(key + items[n].key_len + 1, NULL, 10)};
        if (adds[n].amount < 0) {
            adds[n].condition = QUOIT_IF_AT_LEAST;
            adds[n].at_least = -adds[n].amount;
        }
        items[n].update = &adds[n];
    }
    call->txn.size = sizeof(call->txn);
    return quoit_txn_async(q, items, n, &call->txn, options, on_result, call);
}

static int begin_update(struct quoit *q, const char *key, char *const *fields,
                        const struct quoit_options *options, void *ctx)
{
    const struct verb *verb = NULL;
    struct quoit_life life = {.size = sizeof(life), .ttl_ms = number_of(fields[TTL_MS])};
    struct quoit_update update = {.size = sizeof(update), .life = life.ttl_ms ? &life : NULL};

    for (size_t i = 0; i < sizeof(UPDATES) / sizeof(UPDATES[0]); i++)
        if (strcmp(UPDATES[i].name, fields[VERB]) == 0)
            verb = &UPDATES[i];
    if (!verb)
        die("unknown verb");
    update.kind = verb->kind;
    update.gives_old = verb->gives_old;
    update.condition = (enum quoit_condition)number_of(fields[CONDITION]);
    if (update.kind == QUOIT_UPDATE_PUT) {
        update.value = fields[VALUE];
        update.value_len = strlen(fields[VALUE]);
    }
    if (update.kind == QUOIT_UPDATE_ADD)
        update.amount = (int64_t)number_of(fields[VALUE]);
    if (update.condition == QUOIT_IF_VERSION)
        update.if_version.hlc = number_of(fields[EXPECTED]);
    if (update.condition == QUOIT_IF_VALUE) {
        update.if_value = fields[EXPECTED];
        update.if_value_len = strlen(fields[EXPECTED]);
    }
    return quoit_update_async(q, key, strlen(key), &update, options, on_result, ctx);
}

static int begin_call(const struct client *c, char *const *fields, struct call *ctx)
{
    struct quoit *q = c->handles[number_of(fields[HANDLE])];
    struct quoit_options options = {.timeout_ms = (uint32_t)number_of(fields[TIMEOUT_MS])};
    char *key = fields[KEY], *verb = fields[VERB];

    if (strcmp(verb, "learn") == 0)
        return quoit_buckets_async(q, QUOIT_BUCKET_FIND, &(struct quoit_bucket){.name = key}, NULL,
                                   &options, on_result, ctx);
    if (strcmp(verb, "txn") == 0)
        return begin_txn(c, q, key, &options, ctx);
    if (strcmp(verb, "outcome") == 0)
        return quoit_txn_outcome_async(q, key, &options, on_result, ctx);
    options.bucket = bucket_of(c, &key);
    if (strcmp(verb, "peek") == 0)
        options.level = QUOIT_ONE;
    if (strcmp(verb, "get") == 0 || strcmp(verb, "peek") == 0)
        return quoit_get_async(q, key, strlen(key), &options, on_result, ctx);
    if (strcmp(verb, "del") == 0)
        return quoit_del_async(q, key, strlen(key), &options, on_result, ctx);
    if (strcmp(verb, "put") == 0)
        return quoit_put_async(q, key, strlen(key), fields[VALUE], strlen(fields[VALUE]), &options,
                               on_result, ctx);
    return begin_update(q, key, fields, &options, ctx);
}

static void take_line(const struct client *c, char *line)
{
    char *fields[FIELDS], *rest = NULL;
    struct call *call;
    int r;

    for (size_t i = 0; i < FIELDS; i++) {
        fields[i] = strtok_r(i == 0 ? line : NULL, " ", &rest);
        if (!fields[i])
            die("a line has too few fields");
    }
    if (number_of(fields[HANDLE]) >= c->n_handles)
        die("no such handle");
    call = calloc(1, sizeof(*call));
    if (!call)
        die("out of memory");
    call->number = number_of(fields[NUMBER]);
    r = begin_call(c, fields, call);
    if (r < 0) {
        printf("%s %s 0 0 0 \n", fields[NUMBER], quoit_error_name(r));
        free(call);
    }
}

/* Returns false at the end of the input. */
static bool take_input(struct client *c)
{
    ssize_t n = read(STDIN_FILENO, c->input + c->input_len, sizeof(c->input) - c->input_len);
    size_t at = 0;
    char *end;

    if (n <= 0)
        return false;
    c->input_len += (size_t)n;
    while ((end = memchr(c->input + at, '\n', c->input_len - at))) {
        *end = '\0';
        take_line(c, c->input + at);
        at = (size_t)(end - c->input) + 1;
    }
    c->input_len -= at;
    memmove(c->input, c->input + at, c->input_len);
    return true;
}

static void serve(struct client *c)
{
    struct pollfd fds[HANDLES_MAX + 1] = {{.fd = STDIN_FILENO, .events = POLLIN}};

    do {
        int wait_ms = -1;

        for (size_t i = 0; i < c->n_handles; i++) {
            int ms;

            quoit_poll(c->handles[i], 0);
            ms = quoit_wait_ms(c->handles[i]);
            if (ms >= 0 && (wait_ms < 0 || ms < wait_ms))
                wait_ms = ms;
            fds[i + 1] = (struct pollfd){.fd = quoit_fd(c->handles[i]), .events = POLLIN};
        }
        fflush(stdout);
        if (poll(fds, c->n_handles + 1, wait_ms) < 0)
            fds[0].revents = 0;
    } while (!fds[0].revents || take_input(c));
}

int main(int argc, char **argv)
{
    struct client c = {0};
    struct quoit_security security = {.size = sizeof(security),
                                      .tls_dir = getenv("STRONG_TLS"),
                                      .user = getenv("STRONG_USER"),
                                      .password = getenv("STRONG_PASSWORD")};
    char why[QUOIT_WHY_BYTES];

    if (argc < 3 || argc - 2 > HANDLES_MAX)
        die("usage: strong_client BUCKET_ID ENDPOINTS [DIRECT_ENDPOINTS...]");
    c.bucket = (uint32_t)number_of(argv[1]);
    for (int i = 2; i < argc; i++) {
        struct quoit_config config;

        quoit_config_init(&config);
        config.endpoints = argv[i];
        config.direct = i > 2;
        if (quoit_new_secure(&config, &security, why, &c.handles[c.n_handles++]) < 0)
            die(why);
    }
    serve(&c);
    for (size_t i = 0; i < c.n_handles; i++)
        quoit_free(c.handles[i]);
    return 0;
}
