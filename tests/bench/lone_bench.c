/* lone_bench: the median time of a blocking get, of quoit or of a store that speaks RESP as Redis
 * does. Both are timed by the same loop: redis-benchmark tells times only in steps of 8 us, and
 * leaves its own work out of them.
 *
 *     lone_bench quoit ENDPOINTS SECONDS KEYS VALUE_BYTES
 *     lone_bench resp PORT SECONDS KEYS VALUE_BYTES
 *
 * The keys, key:000000000000 and so on, must be stored. quoit is asked through its library. The
 * others get the least that a client can do: one write, and one read that blocks.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "proto/api/quoit.h"

#define KEY_BYTES 16
#define VALUE_BYTES_MAX 4000
#define GETS_MAX (1u << 22) /* whose times are kept: 40 s at 10 us each */
#define RESP_HEAD "*2\r\n$3\r\nGET\r\n$16\r\n"

struct asker {
    struct quoit *q; /* NULL: RESP on fd */
    int fd;
    size_t value_len, reply_len;
    char command[sizeof(RESP_HEAD) + KEY_BYTES + 2]; /* the key lies in it for quoit too */
};

static uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static void require(bool holds, const char *what)
{
    if (holds)
        return;
    fprintf(stderr, "lone_bench: %s failed\n", what);
    exit(1);
}

static void open_quoit(struct asker *a, const char *endpoints)
{
    struct quoit_config config;

    quoit_config_init(&config);
    config.endpoints = endpoints;
    require(quoit_new(&config, &a->q) == 0, "reading the endpoints");
}

static void open_resp(struct asker *a, const char *port)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)strtoul(port, NULL, 10)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int on = 1;

    a->fd = socket(AF_INET, SOCK_STREAM, 0);
    require(a->fd >= 0 && setsockopt(a->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0 &&
                connect(a->fd, (const struct sockaddr *)&to, sizeof(to)) == 0,
            "connecting");
    a->reply_len = (size_t)snprintf(NULL, 0, "$%zu\r\n\r\n", a->value_len) + a->value_len;
}

static bool get(const struct asker *a)
{
    char reply[2 * VALUE_BYTES_MAX];
    struct quoit_result r;

    if (a->q)
        return quoit_get(a->q, a->command + strlen(RESP_HEAD), KEY_BYTES, NULL, &r) == 0 &&
               r.value_len == a->value_len;
    return write(a->fd, a->command, sizeof(a->command) - 1) > 0 &&
           read(a->fd, reply, sizeof(reply)) == (ssize_t)a->reply_len;
}

static int compare_times(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

int main(int argc, char **argv)
{
    static uint64_t took_ns[GETS_MAX];
    struct asker a = {0};
    uint64_t n_keys, random = now_ns(), began_ns, until_ns, at_ns;
    size_t n = 0, middle;

    if (argc != 6) {
        fprintf(stderr, "usage: lone_bench quoit ENDPOINTS|resp PORT  SECONDS KEYS VALUE_BYTES\n");
        return 2;
    }
    n_keys = strtoul(argv[4], NULL, 10);
    a.value_len = strtoul(argv[5], NULL, 10);
    require(n_keys > 0 && a.value_len <= VALUE_BYTES_MAX, "reading the numbers");
    if (strcmp(argv[1], "quoit") == 0)
        open_quoit(&a, argv[2]);
    else
        open_resp(&a, argv[2]);
    began_ns = now_ns();
    until_ns = began_ns + (uint64_t)(strtod(argv[3], NULL) * 1e9);
    do {
        random = random * 6364136223846793005u + 1442695040888963407u; /* Knuth's MMIX */
        snprintf(a.command, sizeof(a.command), RESP_HEAD "key:%012u\r\n",
                 (unsigned)((random >> 32) % n_keys));
        at_ns = now_ns();
        require(get(&a), "a get");
        took_ns[n++] = now_ns() - at_ns;
    } while (at_ns < until_ns && n < GETS_MAX);
    at_ns = now_ns();
    qsort(took_ns, n, sizeof(took_ns[0]), compare_times);
    middle = n / 2;
    printf("{\"ops\": %zu, \"ops_per_s\": %.1f, \"p50_us\": %.2f}\n", n,
           (double)n * 1e9 / (double)(at_ns - began_ns), (double)took_ns[middle] / 1e3);
    quoit_free(a.q);
    return 0;
}
