/* query_bench: what queries.py times through the library, so that a process's start does not count.
 *
 *     query_bench ENDPOINTS BUCKET SECONDS N SELECT...
 *
 * It runs the select again and again, and prints the median time and the rows of the last run. Its
 * one parameter is a random number below N.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/api/quoit.h"

#define TIMES_MAX (1u << 20) /* that are kept: 100 s at 100 us each */
#define PATIENCE_MS 60000

static struct quoit *q;
static struct quoit_options options;
static struct quoit_result result;

static uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static void require(bool holds)
{
    if (holds)
        return;
    fprintf(stderr, "query_bench: %s\n", result.code < 0 ? result.text : "a call has failed");
    exit(1);
}

static size_t select_rows(const char *text, int64_t number)
{
    struct quoit_value parameter = {.kind = QUOIT_VALUE_INTEGER, .integer = number};
    struct quoit_select_how how = {.size = sizeof how, .parameters = &parameter, .n_parameters = 1};
    const struct quoit_value *row;
    struct quoit_select *select;
    size_t n = 0;
    int rc;

    require(quoit_select_open(q, text, &how, &options, &select, NULL) == 0);
    while ((rc = quoit_select_next(select, -1, &row, &result)) == 0)
        n++;
    require(rc == QUOIT_END);
    quoit_select_close(select);
    return n;
}

static int compare_times(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

int main(int argc, char **argv)
{
    static uint64_t times_ns[TIMES_MAX];
    struct quoit_config config;
    uint64_t until_ns, at_ns, n_numbers = argc == 6 ? strtoull(argv[4], NULL, 10) : 0;
    size_t n = 0, n_rows;

    if (n_numbers == 0) {
        fprintf(stderr, "usage: query_bench ENDPOINTS BUCKET SECONDS N SELECT...\n");
        return 2;
    }
    quoit_config_init(&config);
    config.endpoints = argv[1];
    config.timeout_ms = PATIENCE_MS;
    require(quoit_new(&config, &q) == 0);
    require(quoit_bucket_id(q, argv[2], &options.bucket, NULL, &result) == 0);
    until_ns = now_ns() + (uint64_t)(strtod(argv[3], NULL) * 1e9);
    do {
        at_ns = now_ns();
        n_rows = select_rows(argv[5], (int64_t)((at_ns * 0x9e3779b97f4a7c15u >> 20) % n_numbers));
        times_ns[n++] = now_ns() - at_ns;
    } while (at_ns < until_ns && n < TIMES_MAX);
    qsort(times_ns, n, sizeof *times_ns, compare_times);
    n /= 2;
    printf("{\"us\": %.1f, \"rows\": %zu}\n", (double)times_ns[n] / 1e3, n_rows);
    quoit_free(q);
    return 0;
}
