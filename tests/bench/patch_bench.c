/* patch_bench: the rate of adds to one key, or of patches of one document of 1 KB with 40 members.
 * Each client is one request in flight, on one handle. Afterwards the counter must equal the
 * number of answers.
 *
 *     patch_bench ENDPOINTS BUCKET add|increment|all CLIENTS SECONDS
 *
 * `increment` adds 1 to a field; `all` also has a merge patch and a condition.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/api/quoit.h"

#define KEY "hot"
#define OTHER_MEMBERS 38
#define TEXT_BYTES 2048
#define MERGE "{\"state\":\"sold\"}"

struct run {
    struct quoit_options options;
    struct quoit_update update;
    long n_sent, n_done;
    bool is_over;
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
    fprintf(stderr, "patch_bench: %s\n", quoit_error_text(code));
    exit(1);
}

static size_t value_after(const struct run *run, char text[TEXT_BYTES])
{
    int len;

    if (run->update.kind == QUOIT_UPDATE_ADD)
        return (size_t)snprintf(text, TEXT_BYTES, "%ld", run->n_done);
    len = snprintf(text, TEXT_BYTES, "{\"state\":\"sold\",");
    for (int i = 0; i < OTHER_MEMBERS; i++)
        len += snprintf(text + len, (size_t)(TEXT_BYTES - len), "\"field_%02d\":%s,", i,
                        i % 2 ? "12345.67" : "\"some words of text.\"");
    len += snprintf(text + len, (size_t)(TEXT_BYTES - len), "\"n\":%ld}", run->n_done);
    return (size_t)len;
}

/* result: NULL for a client's first request. */
static void send_next(struct quoit *q, const struct quoit_result *result, void *ctx)
{
    struct run *run = ctx;

    require(result ? result->code : 0);
    run->n_done += result != NULL;
    if (run->is_over)
        return;
    run->n_sent++;
    require(quoit_update_async(q, KEY, strlen(KEY), &run->update, &run->options, send_next, run));
}

static struct quoit_update update_of(const char *load)
{
    static const struct quoit_increment increment = {"n", "1"};
    struct quoit_update u = {
        .size = sizeof(u), .kind = QUOIT_UPDATE_PATCH, .increments = &increment, .n_increments = 1};

    if (strcmp(load, "add") == 0)
        return (struct quoit_update){.size = sizeof(u), .kind = QUOIT_UPDATE_ADD, .amount = 1};
    if (strcmp(load, "all") == 0) {
        u.value = MERGE;
        u.value_len = strlen(MERGE);
        u.condition = QUOIT_IF_MATCHES;
        u.where = "n >= 0";
    }
    return u;
}

int main(int argc, char **argv)
{
    char text[TEXT_BYTES] = "";
    struct quoit_config config;
    struct quoit_result got;
    struct run run = {0};
    struct quoit *q;
    double began_s, until_s;
    bool is_right;

    if (argc != 6) {
        fputs("usage: patch_bench ENDPOINTS BUCKET add|increment|all CLIENTS SECONDS\n", stderr);
        return 2;
    }
    run.update = update_of(argv[3]);
    quoit_config_init(&config);
    config.endpoints = argv[1];
    require(quoit_new(&config, &q));
    require(quoit_bucket_id(q, argv[2], &run.options.bucket, NULL, NULL));
    require(quoit_put(q, KEY, strlen(KEY), text, value_after(&run, text), &run.options, NULL));
    began_s = now_s();
    until_s = began_s + strtod(argv[5], NULL);
    for (long n = strtol(argv[4], NULL, 10); n > 0; n--)
        send_next(q, NULL, &run);
    for (; run.n_done < run.n_sent; run.is_over = now_s() >= until_s)
        quoit_poll(q, -1);
    printf("%.1f\n", (double)run.n_done / (now_s() - began_s));
    require(quoit_get(q, KEY, strlen(KEY), &run.options, &got));
    is_right = got.value_len == value_after(&run, text) && !memcmp(got.value, text, got.value_len);
    if (!is_right)
        fputs("patch_bench: the value is wrong\n", stderr);
    quoit_free(q);
    return !is_right;
}
