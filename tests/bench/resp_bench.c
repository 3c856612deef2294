/* resp_bench: a mix of GET and SET for a store that speaks RESP as Redis does. redis-benchmark
 * runs one command at a time.
 *
 *     resp_bench PORT SECONDS KEYS VALUE_BYTES CLIENTS DEPTH READS_PERCENT
 *
 * The load is that of `quoit bench`: one thread, a closed loop, and a random key and command for
 * each request. Each reply is followed by a new request on its connection, and the requests that
 * follow one read share a write. The keys, key:000000000000 and so on, must be stored.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define KEY_DIGITS 12u
#define GET_HEAD "*2\r\n$3\r\nGET\r\n$16\r\nkey:"
#define SET_HEAD "*3\r\n$3\r\nSET\r\n$16\r\nkey:"
#define SET_REPLY "+OK\r\n"
/* The requests of a connection fit into its socket's buffer, so that a write never waits. */
#define VALUE_BYTES_MAX 1000u
#define DEPTH_MAX 32u
#define MESSAGE_BYTES_MAX (VALUE_BYTES_MAX + 64u)
#define CLIENTS_MAX 256u
#define REPLY_TIMEOUT_MS 60000

struct client {
    int fd;
    size_t n_unread; /* bytes of a reply that has not arrived whole */
    char in[DEPTH_MAX * MESSAGE_BYTES_MAX];
};

struct load {
    uint64_t n_keys, reads_percent, random, n_sent, n_done;
    char value[MESSAGE_BYTES_MAX]; /* as a bulk string: in a SET, and in the reply to a GET */
    size_t value_len;
};

static double now_s(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void require(bool holds, const char *what)
{
    if (holds)
        return;
    fprintf(stderr, "resp_bench: %s failed\n", what);
    exit(1);
}

static uint64_t random_below(struct load *l, uint64_t n)
{
    l->random = l->random * 6364136223846793005u + 1442695040888963407u; /* Knuth's MMIX */
    return (l->random >> 32) % n;
}

static void connect_client(struct client *c, const char *port, int poller)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)strtoul(port, NULL, 10)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = c};
    int on = 1;

    c->fd = socket(AF_INET, SOCK_STREAM, 0);
    require(c->fd >= 0 && setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0 &&
                connect(c->fd, (const struct sockaddr *)&to, sizeof(to)) == 0 &&
                epoll_ctl(poller, EPOLL_CTL_ADD, c->fd, &event) == 0,
            "connecting");
}

static void send_requests(struct load *l, const struct client *c, size_t n)
{
    char out[DEPTH_MAX * MESSAGE_BYTES_MAX], *at = out;

    for (size_t i = 0; i < n; i++) {
        bool is_get = random_below(l, 100) < l->reads_percent;
        uint64_t key = random_below(l, l->n_keys);

        at = stpcpy(at, is_get ? GET_HEAD : SET_HEAD);
        for (size_t digit = KEY_DIGITS; digit-- > 0; key /= 10)
            at[digit] = (char)('0' + key % 10);
        at = stpcpy(at + KEY_DIGITS, "\r\n");
        if (!is_get)
            at = mempcpy(at, l->value, l->value_len);
    }
    require(n == 0 || write(c->fd, out, (size_t)(at - out)) == at - out, "sending");
    l->n_sent += n;
}

/* Returns the number of whole replies. */
static size_t read_replies(const struct load *l, struct client *c)
{
    ssize_t got = read(c->fd, c->in + c->n_unread, sizeof(c->in) - c->n_unread);
    const char *at = c->in;
    size_t n = 0;

    require(got > 0, "receiving");
    for (c->n_unread += (size_t)got; c->n_unread > 1; n++) {
        size_t len = at[0] == '+' ? strlen(SET_REPLY) : l->value_len;

        require(at[0] == '+' || (at[0] == '$' && at[1] != '-'), "a command");
        if (c->n_unread < len)
            break;
        at += len;
        c->n_unread -= len;
    }
    memmove(c->in, at, c->n_unread);
    return n;
}

static void run(struct load *l, int poller, double until_s)
{
    struct epoll_event events[CLIENTS_MAX];

    while (l->n_done < l->n_sent) {
        int n_events = epoll_wait(poller, events, CLIENTS_MAX, REPLY_TIMEOUT_MS);
        bool goes_on = now_s() < until_s;

        require(n_events > 0, "waiting for a reply");
        for (int i = 0; i < n_events; i++) {
            size_t n = read_replies(l, events[i].data.ptr);

            l->n_done += n;
            send_requests(l, events[i].data.ptr, goes_on ? n : 0);
        }
    }
}

static void make_value(struct load *l, size_t n_bytes)
{
    char *at = l->value + snprintf(l->value, sizeof(l->value), "$%zu\r\n", n_bytes);

    for (size_t i = 0; i < n_bytes; i++)
        *at++ = (char)random_below(l, 256);
    l->value_len = (size_t)(stpcpy(at, "\r\n") - l->value);
}

int main(int argc, char **argv)
{
    static struct client clients[CLIENTS_MAX];
    struct load l = {.random = (uint64_t)(now_s() * 1e9)};
    size_t value_bytes, n_clients, depth;
    int poller = epoll_create1(0);
    double began_s;

    if (argc != 8) {
        fprintf(stderr, "usage: resp_bench PORT SECONDS KEYS VALUE_BYTES CLIENTS DEPTH "
                        "READS_PERCENT\n");
        return 2;
    }
    l.n_keys = strtoul(argv[3], NULL, 10);
    value_bytes = strtoul(argv[4], NULL, 10);
    n_clients = strtoul(argv[5], NULL, 10);
    depth = strtoul(argv[6], NULL, 10);
    l.reads_percent = strtoul(argv[7], NULL, 10);
    require(l.n_keys > 0 && value_bytes <= VALUE_BYTES_MAX && n_clients <= CLIENTS_MAX &&
                depth <= DEPTH_MAX,
            "reading the numbers");
    make_value(&l, value_bytes);
    for (size_t i = 0; i < n_clients; i++)
        connect_client(&clients[i], argv[1], poller);
    began_s = now_s();
    for (size_t i = 0; i < n_clients; i++)
        send_requests(&l, &clients[i], depth);
    run(&l, poller, began_s + strtod(argv[2], NULL));
    printf("{\"ops\": %llu, \"ops_per_s\": %.1f}\n", (unsigned long long)l.n_done,
           (double)l.n_done / (now_s() - began_s));
    return 0;
}
