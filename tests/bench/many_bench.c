/* many_bench: keys per second of one client, with quoit_get and with quoit_get_many.
 *
 *     many_bench ENDPOINTS [ROUNDS]
 *
 * Stores its keys (many:0 and so on, 100 B each), reads them in both ways in turn, and deletes
 * them.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/api/quoit.h"

#define KEYS 10000
#define AT_ONCE 100
#define ROUNDS_DEFAULT 7

static char keys[KEYS][16], value[100];
static struct quoit_record records[KEYS];

static double seconds(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void require(bool holds, const char *what)
{
    if (holds)
        return;
    fprintf(stderr, "many_bench: %s failed\n", what);
    exit(1);
}

static double rate_one_by_one(struct quoit *q)
{
    double began = seconds();

    for (size_t i = 0; i < KEYS; i++)
        require(quoit_get(q, records[i].key, records[i].key_len, NULL, NULL) == 0, "a get");
    return KEYS / (seconds() - began);
}

static double rate_at_once(struct quoit *q)
{
    struct quoit_many many = {.size = sizeof(many)};
    double began = seconds();

    for (size_t i = 0; i < KEYS; i += AT_ONCE) {
        require(quoit_get_many(q, &records[i], AT_ONCE, NULL, &many) == 0, "a get of many keys");
        for (size_t k = 0; k < AT_ONCE; k++)
            require(many.results[k].value_len == sizeof(value), "finding a key");
    }
    return KEYS / (seconds() - began);
}

int main(int argc, char **argv)
{
    long rounds = argc > 2 ? strtol(argv[2], NULL, 10) : ROUNDS_DEFAULT;
    struct quoit_config config;
    struct quoit *q;

    if (argc < 2 || rounds < 1) {
        fprintf(stderr, "usage: many_bench ENDPOINTS [ROUNDS]\n");
        return 2;
    }
    quoit_config_init(&config);
    config.endpoints = argv[1];
    require(quoit_new(&config, &q) == 0, "reading the endpoints");
    for (size_t i = 0; i < KEYS; i++) {
        snprintf(keys[i], sizeof(keys[i]), "many:%zu", i);
        records[i] = (struct quoit_record){
            .key = keys[i], .key_len = strlen(keys[i]), .value = value, .value_len = sizeof(value)};
    }
    require(quoit_put_many(q, records, KEYS, NULL, NULL) == 0, "storing the keys");
    for (long i = 0; i < rounds; i++) {
        double one = rate_one_by_one(q), many = rate_at_once(q);

        printf("one by one %7.0f keys/s   %d at once %7.0f keys/s   %5.1f x\n", one, AT_ONCE, many,
               many / one);
    }
    require(quoit_del_many(q, records, KEYS, NULL, NULL) == 0, "deleting the keys");
    quoit_free(q);
    return 0;
}
