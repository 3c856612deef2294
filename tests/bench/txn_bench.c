/* txn_bench: runs transactions that add to several counters, and prints their rate.
 * Each client is one transaction in flight, on one handle, and has counters of its own. So no
 * transaction waits for another.
 *
 *     txn_bench ENDPOINTS BUCKET across|within KEYS CLIENTS TRANSACTIONS [TLS_DIR]
 *
 * `across`: each counter has a partition key of its own. `within`: those of a transaction differ
 * only in their sort keys. Half of the counters gain 1, and half lose 1.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/api/quoit_access.h"

#define NAME_BYTES 32
/* A client takes its sets of counters in turn, so that it never meets its own last intents. */
#define SETS 8

struct run {
    struct quoit_options options;
    bool is_within;
    long n_keys, n_left, n_open;
};

struct client {
    struct run *run;
    long number, n_sent;
};

static double now_s(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void require(int code)
{
    if (code == 0)
        return;
    fprintf(stderr, "txn_bench: %s\n", quoit_error_text(code));
    exit(1);
}

/* result: NULL for a client's first transaction. */
static void send_next(struct quoit *q, const struct quoit_result *result, void *ctx)
{
    static const struct quoit_update adds[] = {
        {.size = sizeof(adds[0]), .kind = QUOIT_UPDATE_ADD, .amount = 1},
        {.size = sizeof(adds[0]), .kind = QUOIT_UPDATE_ADD, .amount = -1}};
    static char names[QUOIT_TXN_LARGE_ITEMS_MAX][NAME_BYTES];
    static struct quoit_item items[QUOIT_TXN_LARGE_ITEMS_MAX];
    struct client *c = ctx;
    struct run *run = c->run;

    require(result ? result->code : 0);
    run->n_open -= result != NULL;
    if (run->n_left == 0)
        return;
    for (long i = 0; i < run->n_keys; i++) {
        size_t set_len =
            (size_t)snprintf(names[i], NAME_BYTES, "%ld:%ld:", c->number, c->n_sent % SETS);
        size_t len = set_len + (size_t)snprintf(names[i] + set_len, NAME_BYTES - set_len, "%ld", i);

        items[i] = (struct quoit_item){.key = names[i],
                                       .key_len = run->is_within ? set_len : len,
                                       .sort_key = names[i] + set_len,
                                       .sort_key_len = run->is_within ? len - set_len : 0,
                                       .update = &adds[i % 2]};
    }
    c->n_sent++;
    run->n_left--;
    run->n_open++;
    require(quoit_txn_async(q, items, (size_t)run->n_keys, NULL, &run->options, send_next, c));
}

int main(int argc, char **argv)
{
    long n_keys = argc > 6 ? strtol(argv[4], NULL, 10) : 0, n_clients, n_all;
    struct quoit_security security = {.size = sizeof(security)};
    struct quoit_config config;
    struct client *clients;
    struct run run;
    struct quoit *q;
    double began_s;

    if (argc > 8 || n_keys < 1 || n_keys > (long)QUOIT_TXN_LARGE_ITEMS_MAX) {
        fputs(
            "usage: txn_bench ENDPOINTS BUCKET across|within KEYS CLIENTS TRANSACTIONS [TLS_DIR]\n",
            stderr);
        return 2;
    }
    n_clients = strtol(argv[5], NULL, 10);
    n_all = strtol(argv[6], NULL, 10);
    run = (struct run){.is_within = !strcmp(argv[3], "within"), .n_keys = n_keys, .n_left = n_all};
    clients = calloc((size_t)n_clients, sizeof(*clients));
    require(clients ? 0 : -QUOIT_ERR_NO_MEMORY);
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = 60000; /* for nodes under callgrind */
    security.tls_dir = argv[7];
    require(quoit_new_secure(&config, &security, NULL, &q));
    require(quoit_bucket_id(q, argv[2], &run.options.bucket, NULL, NULL));
    began_s = now_s();
    for (long i = 0; i < n_clients; i++) {
        clients[i] = (struct client){.run = &run, .number = i};
        send_next(q, NULL, &clients[i]);
    }
    while (run.n_open > 0)
        quoit_poll(q, -1);
    printf("{\"ops\": %ld, \"ops_per_s\": %.1f}\n", n_all, (double)n_all / (now_s() - began_s));
    quoit_free(q);
    free(clients);
    return 0;
}
