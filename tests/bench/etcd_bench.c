/* etcd_bench: load for etcd, as `quoit bench` makes it for quoit: clients that each send the next
 * request when the last is answered.
 *
 *   etcd_bench PORT,... get|put|get2|put2|load CLIENTS SECONDS KEYS VALUE_BYTES
 *
 * Prints operations, and those per second. load: every key once, whatever SECONDS says. get2: one
 * linearizable Txn that reads two keys. put2: one Txn with two comparisons that always hold, and
 * two puts. A real transfer would also need a read before it, and a repeat after each conflict.
 *
 * etcd speaks gRPC: HTTP/2, here with a request at a time on each connection, and messages so small
 * that their protobuf is written by hand.
 */
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define CLIENTS_MAX 256u
#define VALUE_BYTES_MAX 120u
#define PORTS_MAX 8u
#define GRPC_HEAD_BYTES 5u /* one for compression, four for the length */

struct message {
    uint8_t bytes[2 * (VALUE_BYTES_MAX + 96)]; /* two values, each with its key twice, and heads */
    size_t len;
};

struct client {
    struct bench *b;
    nghttp2_session *session;
    int fd;
    char authority[32];
    struct message body;
    size_t body_at;
    bool has_data; /* the answer's first piece has come */
};

struct bench {
    struct client clients[CLIENTS_MAX];
    size_t n_clients, n_keys, value_len;
    uint8_t value[VALUE_BYTES_MAX];
    bool puts, loads, is_txn;
    size_t n_begun, n_done;
    double until_s;
    uint64_t random;
};

static void die(const char *why)
{
    fprintf(stderr, "etcd_bench: %s\n", why);
    exit(1);
}

static double now_s(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static size_t next_key(struct bench *b)
{
    b->random = b->random * 6364136223846793005u + 1442695040888963407u;
    return b->loads ? b->n_begun : (size_t)(b->random >> 33) % b->n_keys;
}

/* ---- a request ----------------------------------------------------------------------------- */

/* Appends a field of protobuf that has a length: bytes, or a message. */
static void add_field(struct message *m, unsigned number, const void *data, size_t len)
{
    m->bytes[m->len++] = (uint8_t)(number << 3 | 2);
    if (len >= 0x80)
        m->bytes[m->len++] = (uint8_t)(len | 0x80);
    m->bytes[m->len++] = (uint8_t)(len >= 0x80 ? len >> 7 : len);
    memcpy(m->bytes + m->len, data, len);
    m->len += len;
}

static void add_key(struct message *m, unsigned number, size_t key)
{
    char text[32];

    add_field(m, number, text, (size_t)snprintf(text, sizeof(text), "bench:%zu", key));
}

/* The fields of a RangeRequest or a PutRequest. */
static void add_request(struct message *m, const struct bench *b, size_t key)
{
    add_key(m, 1, key);
    if (b->puts)
        add_field(m, 2, b->value, b->value_len);
}

/* One key's part of a TxnRequest. A put comes with the comparison "its version is above 0". */
static void add_txn_part(struct message *m, const struct bench *b, size_t key)
{
    struct message compare = {.bytes = {0x08, 1 /* GREATER */, 0x20, 0 /* version */}, .len = 4};
    struct message request = {0}, op = {0};

    if (b->puts) {
        add_key(&compare, 3, key);
        add_field(m, 1, compare.bytes, compare.len);
    }
    add_request(&request, b, key);
    add_field(&op, b->puts ? 2 : 1, request.bytes, request.len);
    add_field(m, 2, op.bytes, op.len);
}

static void make_body(struct client *c)
{
    struct bench *b = c->b;
    size_t key = next_key(b), other;

    c->body = (struct message){.len = GRPC_HEAD_BYTES};
    if (b->is_txn) {
        other = next_key(b);
        add_txn_part(&c->body, b, key);
        add_txn_part(&c->body, b, other != key ? other : (key + 1) % b->n_keys);
    } else {
        add_request(&c->body, b, key);
    }
    c->body.bytes[3] = (uint8_t)((c->body.len - GRPC_HEAD_BYTES) >> 8);
    c->body.bytes[4] = (uint8_t)(c->body.len - GRPC_HEAD_BYTES);
    c->body_at = 0;
}

static ssize_t on_send_body(nghttp2_session *session, int32_t stream, uint8_t *buf, size_t len,
                            uint32_t *flags, nghttp2_data_source *source, void *ctx)
{
    struct client *c = ctx;
    size_t n = c->body.len - c->body_at;

    n = n < len ? n : len;
    memcpy(buf, c->body.bytes + c->body_at, n);
    c->body_at += n;
    if (c->body_at == c->body.len)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)n;
}

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
                        strlen(value), NGHTTP2_NV_FLAG_NONE};
}

static void begin(struct client *c)
{
    const char *path = c->b->is_txn ? "/etcdserverpb.KV/Txn"
                       : c->b->puts ? "/etcdserverpb.KV/Put"
                                    : "/etcdserverpb.KV/Range";
    nghttp2_data_provider body = {.read_callback = on_send_body};
    nghttp2_nv headers[] = {header(":method", "POST"),
                            header(":scheme", "http"),
                            header(":path", path),
                            header(":authority", c->authority),
                            header("content-type", "application/grpc"),
                            header("te", "trailers")};

    make_body(c);
    c->has_data = false;
    c->b->n_begun++;
    if (nghttp2_submit_request(c->session, NULL, headers, sizeof(headers) / sizeof(*headers), &body,
                               NULL) < 0)
        die("no memory");
}

static bool is_over(const struct bench *b)
{
    return b->loads ? b->n_begun >= b->n_keys : now_s() >= b->until_s;
}

/* ---- answers ------------------------------------------------------------------------------- */

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags,
                     void *ctx)
{
    if (name_len == 11 && memcmp(name, "grpc-status", 11) == 0 &&
        (value_len != 1 || value[0] != '0'))
        die("a request was refused");
    return 0;
}

/* A Txn whose comparisons fail writes nothing, and would flatter etcd. A TxnResponse begins with
 * its header, of less than 128 bytes, and then has `succeeded`. */
static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data,
                   size_t len, void *ctx)
{
    struct client *c = ctx;
    size_t at = GRPC_HEAD_BYTES + 2;

    if (!c->b->is_txn || c->has_data)
        return 0;
    c->has_data = true;
    at += len > at ? data[at - 1] : 0;
    if (len < at + 2 || data[at] != 0x10 || data[at + 1] != 1)
        die("a Txn has not succeeded: load the keys first");
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream, uint32_t error, void *ctx)
{
    struct client *c = ctx;

    if (error)
        die("a request was broken off");
    c->b->n_done++;
    if (!is_over(c->b))
        begin(c);
    return 0;
}

/* ---- connections --------------------------------------------------------------------------- */

static void client_connect(struct client *c, uint16_t port)
{
    struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK), .sin_port = htons(port)};
    nghttp2_session_callbacks *callbacks;
    int one = 1;

    snprintf(c->authority, sizeof(c->authority), "127.0.0.1:%u", port);
    c->fd = socket(AF_INET, SOCK_STREAM, 0);
    if (c->fd < 0 || connect(c->fd, (struct sockaddr *)&to, sizeof(to)) != 0)
        die("no connection");
    setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    fcntl(c->fd, F_SETFL, O_NONBLOCK);
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    if (nghttp2_session_client_new(&c->session, callbacks, c) != 0)
        die("no memory");
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(c->session, NGHTTP2_FLAG_NONE, NULL, 0);
}

/* What is written is some hundred bytes: a socket that answers takes them. */
static void client_send(struct client *c)
{
    const uint8_t *data;
    ssize_t n;

    while ((n = nghttp2_session_mem_send(c->session, &data)) > 0)
        if (write(c->fd, data, (size_t)n) != n)
            die("a connection is stuck");
}

static void client_read(struct client *c)
{
    uint8_t buf[16384];
    ssize_t n = read(c->fd, buf, sizeof(buf));

    if (n <= 0 || nghttp2_session_mem_recv(c->session, buf, (size_t)n) < 0)
        die("a connection was closed");
    client_send(c);
}

static void run(struct bench *b)
{
    struct pollfd fds[CLIENTS_MAX];

    for (size_t i = 0; i < b->n_clients; i++) {
        fds[i] = (struct pollfd){.fd = b->clients[i].fd, .events = POLLIN};
        begin(&b->clients[i]);
        client_send(&b->clients[i]);
    }
    while (b->n_done < b->n_begun) {
        if (poll(fds, b->n_clients, 10000) <= 0)
            die("nothing was answered for 10 s");
        for (size_t i = 0; i < b->n_clients; i++)
            if (fds[i].revents)
                client_read(&b->clients[i]);
    }
}

int main(int argc, char **argv)
{
    static struct bench b;
    uint16_t ports[PORTS_MAX];
    size_t n_ports = 0;
    double began_s;

    if (argc != 7)
        die("usage: etcd_bench PORT,... get|put|get2|put2|load CLIENTS SECONDS KEYS VALUE_BYTES");
    for (char *at = argv[1]; *at && n_ports < PORTS_MAX; at += strspn(at, ",")) {
        ports[n_ports] = (uint16_t)strtoul(at, &at, 10);
        if (ports[n_ports++] == 0)
            die("that is no port");
    }
    if (n_ports == 0)
        die("no port is given");
    b = (struct bench){.loads = strcmp(argv[2], "load") == 0,
                       .puts = strncmp(argv[2], "get", 3) != 0,
                       .is_txn = strchr(argv[2], '2') != NULL,
                       .n_clients = strtoul(argv[3], NULL, 10),
                       .n_keys = strtoul(argv[5], NULL, 10),
                       .value_len = strtoul(argv[6], NULL, 10)};
    if (b.n_clients == 0 || b.n_clients > CLIENTS_MAX || b.value_len > VALUE_BYTES_MAX ||
        b.n_keys < (b.loads ? b.n_clients : 2))
        die("too many clients, too large values, or too few keys");
    memset(b.value, 'v', b.value_len);
    for (size_t i = 0; i < b.n_clients; i++) {
        b.clients[i].b = &b;
        client_connect(&b.clients[i], ports[i % n_ports]);
    }
    began_s = now_s();
    b.until_s = began_s + strtod(argv[4], NULL);
    run(&b);
    printf("{\"ops\": %zu, \"ops_per_s\": %.1f}\n", b.n_done,
           (double)b.n_done / (now_s() - began_s));
    return 0;
}
