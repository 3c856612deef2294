/* feed_bench: what feed.py times through the library, so that Python's own time does not count.
 *
 *     feed_bench delay ENDPOINTS BUCKET SECONDS
 *     feed_bench wait ENDPOINTS BUCKET
 *
 * `delay` puts a key, waits for its event on a second handle, and gets the key, again and again. It
 * prints the medians from the acknowledgement to the event, and of the get. `wait` prints a line
 * when it has begun, puts one key after the other until SIGTERM, and prints the longest put.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/api/quoit.h"

#define KEY_BYTES 16
#define VALUE_BYTES 100
#define TIMES_MAX (1u << 20) /* that are kept: 100 s at 100 us each */
#define PATIENCE_MS 60000

struct client {
    struct quoit *q;
    struct quoit_options options;
    char key[KEY_BYTES + 1];
};

static volatile sig_atomic_t is_to_end;

static uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static void require(bool holds, const struct quoit_result *r)
{
    if (holds)
        return;
    fprintf(stderr, "feed_bench: %s\n", r && r->code < 0 ? r->text : "a call has failed");
    exit(1);
}

static void open_client(struct client *c, const char *endpoints, const char *bucket)
{
    struct quoit_config config;
    struct quoit_result r;

    quoit_config_init(&config);
    config.endpoints = endpoints;
    config.timeout_ms = PATIENCE_MS;
    require(quoit_new(&config, &c->q) == 0, NULL);
    require(quoit_bucket_id(c->q, bucket, &c->options.bucket, NULL, &r) == 0, &r);
}

static void put(struct client *c, size_t number)
{
    static const char value[VALUE_BYTES];
    struct quoit_result r;

    snprintf(c->key, sizeof(c->key), "own:%012u", (unsigned)number);
    require(quoit_put(c->q, c->key, KEY_BYTES, value, sizeof(value), &c->options, &r) == 0, &r);
}

static int compare_times(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

static double median_us(uint64_t *times_ns, size_t n)
{
    size_t middle = n / 2;

    qsort(times_ns, n, sizeof(*times_ns), compare_times);
    return (double)times_ns[middle] / 1e3;
}

/* Until the put of this key; NULL: until the watch is ready. */
static void await_event(struct quoit_watch *watch, const char *key)
{
    struct quoit_event event = {.size = sizeof(event)};
    struct quoit_result r;

    do
        require(quoit_watch_next(watch, PATIENCE_MS, &event, &r) == 0, &r);
    while (key ? event.record.key_len != KEY_BYTES || memcmp(event.record.key, key, KEY_BYTES) != 0
               : event.kind != QUOIT_EVENT_READY);
}

static void time_events(struct client *writer, const struct client *reader, double seconds)
{
    static uint64_t event_ns[TIMES_MAX], get_ns[TIMES_MAX];
    struct quoit_event event = {.size = sizeof(event)};
    struct quoit_watch *watch;
    struct quoit_result r;
    uint64_t until_ns, at_ns;
    size_t n = 0;

    require(quoit_watch_open(reader->q, NULL, NULL, &reader->options, &watch, &r) == 0, &r);
    await_event(watch, NULL);
    until_ns = now_ns() + (uint64_t)(seconds * 1e9);
    do {
        /* A program would be waiting in this call, which sends the next request. */
        require(quoit_watch_next(watch, 0, &event, &r) >= 0, &r);
        put(writer, n);
        at_ns = now_ns();
        await_event(watch, writer->key);
        event_ns[n] = now_ns() - at_ns;
        at_ns = now_ns();
        require(quoit_get(writer->q, writer->key, KEY_BYTES, &writer->options, &r) == 0, &r);
        get_ns[n++] = now_ns() - at_ns;
    } while (at_ns < until_ns && n < TIMES_MAX);
    quoit_watch_close(watch);
    printf("{\"event_us\": %.1f, \"get_us\": %.1f}\n", median_us(event_ns, n),
           median_us(get_ns, n));
}

static void on_signal(int number)
{
    is_to_end = 1;
}

static void time_puts(struct client *writer)
{
    uint64_t longest_ns = 0;

    signal(SIGTERM, on_signal);
    put(writer, 0);
    puts("begun");
    fflush(stdout);
    for (size_t n = 1; !is_to_end; n++) {
        uint64_t began_ns = now_ns(), took_ns;

        put(writer, n);
        took_ns = now_ns() - began_ns;
        longest_ns = took_ns > longest_ns ? took_ns : longest_ns;
    }
    printf("{\"longest_s\": %.3f}\n", (double)longest_ns / 1e9);
}

int main(int argc, char **argv)
{
    struct client writer = {0}, reader = {0};
    bool times_events = argc == 5 && strcmp(argv[1], "delay") == 0;

    if (!times_events && (argc != 4 || strcmp(argv[1], "wait") != 0)) {
        fprintf(stderr,
                "usage: feed_bench delay ENDPOINTS BUCKET SECONDS | wait ENDPOINTS BUCKET\n");
        return 2;
    }
    open_client(&writer, argv[2], argv[3]);
    if (times_events) {
        open_client(&reader, argv[2], argv[3]);
        time_events(&writer, &reader, strtod(argv[4], NULL));
        quoit_free(reader.q);
    } else {
        time_puts(&writer);
    }
    quoit_free(writer.q);
    return 0;
}
