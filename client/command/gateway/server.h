/* server: the gateway's threads, connections and requests. Route handlers need only exchange.h.
 *
 * The main thread accepts a connection, and passes it to the event loop that has the fewest. While
 * a request waits, its connection is suspended in libmicrohttpd. Whoever has news for a request,
 * in any thread, *posts* it to its loop, which resumes the connection. A request is freed once it
 * is both finished and detached from its connection; either may come first.
 */
#ifndef QUOIT_COMMAND_GATEWAY_SERVER_H
#define QUOIT_COMMAND_GATEWAY_SERVER_H

#include "client/command/gateway/exchange.h"
#include "client/command/gateway/https.h"
#include "client/command/gateway/login_cache.h"
#include "client/command/gateway/share.h"

/* The data of an epoll event points to a flag to set or, with this bit, to a connection. See also
 * LOGIN_EVENT. */
#define EVENT_OF_CONNECTION (1ull << 63)
#define SERVER_TICK_MS 100         /* how often time limits are checked */
#define REQUEST_SMALL_BYTES 16384u /* each request may use these beyond the memory budget */

struct server {
    struct gateway_config config;
    struct https https;
    struct event_loop *loops;
    unsigned n_loops, connections_max;
    unsigned idle_descriptors_max; /* for all handles without a request */
    struct share *anonymous;       /* of requests that have not logged in */
    atomic_uint n_connections, n_requests;
    atomic_bool is_ready;        /* a node has answered the last ping */
    atomic_bool has_standby;     /* and has told of a read-only bucket */
    atomic_bool has_warned;      /* of an unusable --idempotency-bucket */
    _Atomic uint64_t stop_at_ms; /* after SIGTERM, when the remaining connections are closed */
    struct route_metrics *metrics;
};

struct event_loop {
    struct server *server;
    pthread_t thread;
    int epoll_fd;
    int inbox[2]; /* a pipe of accepted descriptors; -1 only wakes the loop */
    bool has_mail, needs_run;
    uint64_t now_ms;
    struct MHD_Daemon *daemon;
    struct login_cache logins;
    LIST_HEAD(connection_list, connection) connections;
    SLIST_HEAD(handshake_list, connection) handshakes; /* resumed for one run of libmicrohttpd */
    atomic_uint n_connections;                         /* with those in the inbox */
    unsigned n_requests;
    pthread_mutex_t lock;
    STAILQ_HEAD(request_queue, request) posted; /* under the lock */
};

struct connection {
    LIST_ENTRY(connection) link;
    SLIST_ENTRY(connection) handshake_link;
    struct event_loop *loop;
    struct MHD_Connection *http; /* NULL once libmicrohttpd has closed it */
    int fd;                      /* -1: the next tick frees the struct */
    struct in6_addr peer;
    gnutls_session_t session; /* or NULL */
    struct https_certificate *certificate;
    struct request *request;       /* or NULL */
    uint64_t idle_ms, deadline_ms; /* since when it waits for a request; when it is closed */
    uint64_t login_id;             /* of its last request; or 0 */
    struct in6_addr caller;        /* of that request: a proxy has many */
    uint64_t hung_up_ms;           /* when the client closed its side; or 0 */
    bool is_suspended, is_handshaking, is_aborted;
    bool is_surplus; /* over the limit: it gets one response */
};

struct header {
    struct header *next;
    const char *name, *value;
};

struct request {
    struct exchange x; /* first, for request_of */
    struct event_loop *loop;
    struct connection *connection; /* NULL: detached */
    enum request_phase {
        REQUEST_HEADERS,
        REQUEST_ADMISSION,
        REQUEST_BODY,
        REQUEST_HANDLER
    } phase;
    struct arena arena;
    size_t charged_bytes;
    char *url, method[16], address[INET6_ADDRSTRLEN];
    struct header *headers, *response_headers;
    struct in6_addr caller;
    struct cached_login *login;
    struct buf body;
    uint64_t start_ns;
    bool is_admitted_first; /* before its body is read */
    bool needs_fresh_login, has_connection_share;
    bool awaits_login, is_responding, was_told_gone;
    bool is_delayed;   /* its response waits for the next tick */
    bool lacks_header; /* there was no memory for one of the response */

    /* Written under the loop's lock. */
    STAILQ_ENTRY(request) link;
    pthread_cond_t has_room;
    struct buf out;
    atomic_uint status; /* 0: no response yet. Setting it publishes the headers */
    bool is_posted, is_stream;
    atomic_bool is_finished, is_gone, is_broken;
};

static inline struct request *request_of(const struct exchange *x)
{
    return (struct request *)x;
}

/* server.c: sets the limits that depend on that on open files, and raises that one. */
void server_set_limits(struct server *s);
/* Serves until SIGTERM, and closes listen_fd. Returns the exit code. */
int server_run(struct server *s, unsigned n_loops, int listen_fd, struct quoit *probe);

/* event_loop.c */
bool event_loop_start(struct event_loop *loop, struct server *s, unsigned n_loops);
bool event_loop_send(const struct event_loop *loop, int fd); /* any thread */
void event_loop_join(struct event_loop *loop);               /* after stop_at_ms is set */

/* connection.c */
void connection_notify(void *ctx, struct MHD_Connection *http, void **socket_ctx,
                       enum MHD_ConnectionNotificationCode what);
void connection_on_event(struct connection *c, uint32_t events);
void connection_suspend(struct connection *c);
void connection_resume(struct connection *c);
void connection_end_request(struct connection *c);
void connections_park_handshakes(struct event_loop *loop);
void connections_tick(struct event_loop *loop);

/* http_io.c */
struct MHD_Daemon *http_io_start(struct event_loop *loop);
/* Sends a refusal while the request is still arriving. The connection must then be closed. */
void http_io_interrupt(struct request *r);

/* admission.c. Either may finish the request with a refusal. */
void admission_check_headers(struct request *r);
bool admission_log_in(struct request *r); /* false: refused, or awaits_login */

/* exchange.c */
struct request *exchange_request_new(struct connection *c, const char *url);
bool exchange_request_add_header(struct request *r, struct header **list, const char *name,
                                 const char *value);
void exchange_request_refuse_memory(struct request *r);
void exchange_request_refuse_size(struct request *r);
void exchange_request_detach(struct request *r);
void exchange_request_free(struct request *r);

/* monitoring.c */
struct route_metrics *monitoring_new(void);
void monitoring_record(const struct request *r);
/* Warns once. Clients that get the 501 go on without retries, so nobody else may notice. */
void monitoring_unusable_bucket(struct exchange *x);
void monitoring_log(const char *level, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
