/* etcd_bench: load for etcd, as `quoit bench` makes it for quoit: clients that each send the next
 * request when the last is answered.
 *
 *   etcd_bench PORT,... get|put|get2|put2|transfer|load CLIENTS SECONDS KEYS VALUE_BYTES [PAUSE_MS]
 *
 * Prints operations: all, per second, and the fewest and most of one client. load: every key once,
 * whatever SECONDS says. get2: one linearizable Txn that reads two keys. put2: one Txn with two
 * comparisons that always hold, and two puts.
 *
 * transfer: one Txn reads both keys from the member's own copy, and a second one writes them if
 * their revisions are unchanged. If not, its else branch reads them again, so an immediate retry is
 * one request. With PAUSE_MS, a client backs off for a random time before it reads again; the bound
 * doubles from 1 ms up to that. The arithmetic is left out, since it costs etcd nothing.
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
#define SILENCE_MS 10000

struct message {
    uint8_t bytes[2 * (VALUE_BYTES_MAX + 192)]; /* two values, each with its keys and heads */
    size_t len;
};

struct client {
    struct bench *b;
    nghttp2_session *session;
    int fd;
    char authority[32];
    struct message body, answer;
    size_t body_at;
    size_t keys[2];
    bool puts;
    uint64_t revisions[2];  /* transfer: of the keys, as last read */
    double pause_s, wake_s; /* transfer: the bound of the last pause; its end, or 0 */
    size_t n_done;
};

struct bench {
    struct client clients[CLIENTS_MAX];
    size_t n_clients, n_keys, value_len;
    uint8_t value[VALUE_BYTES_MAX];
    bool puts, loads, is_txn, transfers;
    size_t n_begun, n_done, n_dropped; /* dropped: transfers that the end of the run has cut off */
    double until_s, pause_max_s;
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

static size_t random_below(struct bench *b, size_t n)
{
    b->random = b->random * 6364136223846793005u + 1442695040888963407u;
    return (size_t)(b->random >> 33) % n;
}

/* ---- a request ----------------------------------------------------------------------------- */

static void add_varint(struct message *m, uint64_t n)
{
    for (; n >= 0x80; n >>= 7)
        m->bytes[m->len++] = (uint8_t)(n | 0x80);
    m->bytes[m->len++] = (uint8_t)n;
}

static void add_number(struct message *m, unsigned number, uint64_t n)
{
    add_varint(m, number << 3);
    add_varint(m, n);
}

/* Appends a field of protobuf that has a length: bytes, or a message. */
static void add_field(struct message *m, unsigned number, const void *data, size_t len)
{
    add_varint(m, number << 3 | 2);
    add_varint(m, len);
    memcpy(m->bytes + m->len, data, len);
    m->len += len;
}

static void add_key(struct message *m, unsigned number, size_t key)
{
    char text[32];

    add_field(m, number, text, (size_t)snprintf(text, sizeof(text), "bench:%zu", key));
}

/* The fields of a RangeRequest or a PutRequest. */
static void add_request(struct message *m, const struct bench *b, size_t key, bool puts)
{
    add_key(m, 1, key);
    if (puts)
        add_field(m, 2, b->value, b->value_len);
    else if (b->transfers)
        add_number(m, 7, 1); /* serializable: the comparison catches a stale read */
}

/* branch: 2 for "then", 3 for "else". */
static void add_txn_op(struct client *c, unsigned branch, size_t key, bool puts)
{
    struct message request = {0}, op = {0};

    add_request(&request, c->b, key, puts);
    add_field(&op, puts ? 2 : 1, request.bytes, request.len);
    add_field(&c->body, branch, op.bytes, op.len);
}

/* One key's part of a TxnRequest. */
static void add_txn_part(struct client *c, size_t i)
{
    struct message compare = {0};

    add_txn_op(c, 2, c->keys[i], c->puts);
    if (!c->puts)
        return;
    add_key(&compare, 3, c->keys[i]);
    if (c->b->transfers) {
        add_number(&compare, 2, 2); /* its mod_revision equals */
        add_number(&compare, 6, c->revisions[i]);
    } else {
        add_number(&compare, 1, 1); /* its version is greater than */
        add_number(&compare, 4, 0);
    }
    add_field(&c->body, 1, compare.bytes, compare.len);
    if (c->b->transfers && c->b->pause_max_s <= 0)
        add_txn_op(c, 3, c->keys[i], false);
}

static void make_body(struct client *c)
{
    c->body = (struct message){.len = GRPC_HEAD_BYTES};
    if (c->b->is_txn) {
        add_txn_part(c, 0);
        add_txn_part(c, 1);
    } else {
        add_request(&c->body, c->b, c->keys[0], c->puts);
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

static void send_request(struct client *c)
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
    c->answer.len = 0;
    if (nghttp2_submit_request(c->session, NULL, headers, sizeof(headers) / sizeof(*headers), &body,
                               NULL) < 0)
        die("no memory");
}

static void begin(struct client *c)
{
    struct bench *b = c->b;

    c->keys[0] = b->loads ? b->n_begun : random_below(b, b->n_keys);
    if (b->is_txn)
        c->keys[1] = (c->keys[0] + 1 + random_below(b, b->n_keys - 1)) % b->n_keys;
    c->puts = b->puts && !b->transfers;
    c->pause_s = 0;
    b->n_begun++;
    send_request(c);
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

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data,
                   size_t len, void *ctx)
{
    struct client *c = ctx;

    if (!c->b->is_txn)
        return 0;
    if (len > sizeof(c->answer.bytes) - c->answer.len)
        die("an answer is too long");
    memcpy(c->answer.bytes + c->answer.len, data, len);
    c->answer.len += len;
    return 0;
}

/* A field of protobuf: a number, or a message with `n` bytes. All zero: it is absent. */
struct field {
    uint64_t n;
    const uint8_t *data;
};

static uint64_t take_varint(struct field message, size_t *at)
{
    uint64_t n = 0;

    for (unsigned shift = 0; *at < message.n && shift < 64; shift += 7) {
        n |= (uint64_t)(message.data[*at] & 0x7f) << shift;
        if (message.data[(*at)++] < 0x80)
            break;
    }
    return n;
}

/* index: among the fields with this number. */
static struct field field_of(struct field message, unsigned number, size_t index)
{
    for (size_t at = 0; message.data && at < message.n;) {
        uint64_t tag = take_varint(message, &at);
        struct field field = {.n = take_varint(message, &at)};

        if ((tag & 7) == 2) {
            field.data = message.data + at;
            at += field.n;
        }
        if (tag >> 3 == number && at <= message.n && index-- == 0)
            return field;
    }
    return (struct field){0};
}

/* Takes a transfer one request further, after an answer that has not written it. */
static void go_on(struct client *c, struct field answer)
{
    struct bench *b = c->b;

    if (c->puts && b->pause_max_s > 0) {
        c->pause_s = c->pause_s > 0 ? 2 * c->pause_s : 1e-3;
        c->pause_s = c->pause_s < b->pause_max_s ? c->pause_s : b->pause_max_s;
        c->wake_s = now_s() + c->pause_s * (double)random_below(b, 1000) / 1000;
        c->puts = false;
        return;
    }
    for (size_t i = 0; i < 2; i++) { /* responses[i].response_range.kvs[0].mod_revision */
        c->revisions[i] = field_of(field_of(field_of(field_of(answer, 3, i), 1, 0), 2, 0), 3, 0).n;
        if (c->revisions[i] == 0)
            die("an account is missing: load the keys first");
    }
    c->puts = true;
    send_request(c);
}

static int on_stream_close(nghttp2_session *session, int32_t stream, uint32_t error, void *ctx)
{
    struct client *c = ctx;
    struct bench *b = c->b;
    struct field answer = {c->answer.len - GRPC_HEAD_BYTES, c->answer.bytes + GRPC_HEAD_BYTES};
    bool has_succeeded;

    if (error || (b->is_txn && c->answer.len < GRPC_HEAD_BYTES))
        die("a request was broken off");
    has_succeeded = !b->is_txn || field_of(answer, 2, 0).n;
    if (!has_succeeded && !b->transfers) /* it writes nothing, and would flatter etcd */
        die("a Txn has not succeeded: load the keys first");
    if (has_succeeded && c->puts == b->puts) {
        b->n_done++;
        c->n_done++;
        if (!is_over(b))
            begin(c);
    } else if (is_over(b)) {
        b->n_dropped++;
    } else {
        go_on(c, answer);
    }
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

/* Ends the pauses that are due. Returns the milliseconds until the next one is, or SILENCE_MS. */
static int wake(struct bench *b)
{
    double at_s = now_s(), wait_ms = SILENCE_MS;

    for (struct client *c = b->clients; c < b->clients + b->n_clients; c++) {
        double left_ms = 1e3 * ((c->wake_s < b->until_s ? c->wake_s : b->until_s) - at_s);

        if (c->wake_s > 0 && left_ms <= 0) {
            c->wake_s = 0;
            send_request(c);
            client_send(c);
        } else if (c->wake_s > 0 && left_ms + 1 < wait_ms) {
            wait_ms = left_ms + 1;
        }
    }
    return (int)wait_ms;
}

static void run(struct bench *b)
{
    struct pollfd fds[CLIENTS_MAX];

    for (size_t i = 0; i < b->n_clients; i++) {
        fds[i] = (struct pollfd){.fd = b->clients[i].fd, .events = POLLIN};
        begin(&b->clients[i]);
        client_send(&b->clients[i]);
    }
    while (b->n_done + b->n_dropped < b->n_begun) {
        int wait_ms = wake(b);

        if (poll(fds, b->n_clients, wait_ms) <= 0 && wait_ms == SILENCE_MS)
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
    size_t n_ports = 0, n_least = SIZE_MAX, n_most = 0;
    double began_s;

    if (argc != 7 && argc != 8)
        die("usage: etcd_bench PORT,... get|put|get2|put2|transfer|load CLIENTS SECONDS KEYS "
            "VALUE_BYTES [PAUSE_MS]");
    for (char *at = argv[1]; *at && n_ports < PORTS_MAX; at += strspn(at, ",")) {
        ports[n_ports] = (uint16_t)strtoul(at, &at, 10);
        if (ports[n_ports++] == 0)
            die("that is no port");
    }
    if (n_ports == 0)
        die("no port is given");
    b = (struct bench){.loads = strcmp(argv[2], "load") == 0,
                       .puts = strncmp(argv[2], "get", 3) != 0,
                       .transfers = strcmp(argv[2], "transfer") == 0,
                       .pause_max_s = argc == 8 ? strtod(argv[7], NULL) / 1e3 : 0,
                       .n_clients = strtoul(argv[3], NULL, 10),
                       .n_keys = strtoul(argv[5], NULL, 10),
                       .value_len = strtoul(argv[6], NULL, 10)};
    b.is_txn = b.transfers || strchr(argv[2], '2') != NULL;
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
    for (const struct client *c = b.clients; c < b.clients + b.n_clients; c++) {
        n_least = c->n_done < n_least ? c->n_done : n_least;
        n_most = c->n_done > n_most ? c->n_done : n_most;
    }
    printf("{\"ops\": %zu, \"ops_per_s\": %.1f, "
           "\"client_ops_min\": %zu, \"client_ops_max\": %zu}\n",
           b.n_done, (double)b.n_done / (now_s() - began_s), n_least, n_most);
    return 0;
}
