/* event_loop: a thread that runs one instance of libmicrohttpd and its users' handles.
 *
 * A turn reads all HTTP requests that have arrived before it polls the handles, so that requests
 * to the same node share a write.
 */
#include <fcntl.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "client/command/gateway/server.h"
#include "proto/os/clocks.h"
#include "proto/os/thread.h"

#define BATCH_MAX 64 /* events, or new connections, in one turn */

bool event_loop_send(const struct event_loop *loop, int fd)
{
    return write(loop->inbox[1], &fd, sizeof(fd)) == sizeof(fd);
}

static void read_inbox(struct event_loop *loop)
{
    int fds[BATCH_MAX];
    ssize_t n = read(loop->inbox[0], fds, sizeof(fds)) / (ssize_t)sizeof(int);

    loop->has_mail = false;
    for (ssize_t i = 0; i < n; i++) {
        struct sockaddr_storage from = {0};
        socklen_t len = sizeof(from);

        if (fds[i] < 0)
            continue;
        if (getpeername(fds[i], (struct sockaddr *)&from, &len) < 0)
            close(fds[i]);
        else /* if it fails, it closes the descriptor */
            mhd.add_connection(loop->daemon, fds[i], (struct sockaddr *)&from, len);
        loop->n_connections--; /* connection.c has counted it again */
        loop->needs_run = true;
    }
}

/* Acts on one posted request. False: there is none. */
static bool take_posted(struct event_loop *loop, int *wait_ms)
{
    pthread_mutex_lock(&loop->lock);
    struct request *r = STAILQ_FIRST(&loop->posted);
    bool is_finished = r && r->is_finished;

    if (r) {
        STAILQ_REMOVE_HEAD(&loop->posted, link);
        r->is_posted = false;
    }
    pthread_mutex_unlock(&loop->lock);
    if (!r)
        return false;
    if (r->connection) {
        connection_resume(r->connection);
    } else if (is_finished) {
        exchange_request_free(r);
    } else if (r->x.on_gone && !r->was_told_gone) {
        r->was_told_gone = true;
        login_cache_wake(r->login);
        r->x.on_gone(&r->x);
        *wait_ms = 0;
    }
    return true;
}

/* Returns how long the handles can wait. */
static int run_handles(struct event_loop *loop)
{
    int wait_ms = SERVER_TICK_MS;

    login_cache_poll(&loop->logins, &wait_ms);
    if (loop->logins.has_settled)
        for (struct connection *c = LIST_FIRST(&loop->connections); c; c = LIST_NEXT(c, link))
            if (c->request && c->request->awaits_login)
                connection_resume(c);
    loop->logins.has_settled = false;
    while (take_posted(loop, &wait_ms))
        continue;
    return wait_ms;
}

static void wait_for_events(struct event_loop *loop, int wait_ms)
{
    struct epoll_event events[BATCH_MAX];
    MHD_UNSIGNED_LONG_LONG due_ms = 0;

    loop->needs_run |= mhd.get_timeout(loop->daemon, &due_ms) == MHD_YES && due_ms == 0;
    int n = epoll_wait(loop->epoll_fd, events, BATCH_MAX, loop->needs_run ? 0 : wait_ms);

    loop->now_ms = clock_ms();
    for (int i = 0; i < n; i++) {
        uint64_t data = events[i].data.u64;

        if (data & EVENT_OF_CONNECTION)
            connection_on_event((void *)(uintptr_t)(data ^ EVENT_OF_CONNECTION), events[i].events);
        else if (data & LOGIN_EVENT)
            login_cache_wake((void *)(uintptr_t)(data ^ LOGIN_EVENT));
        else
            *(bool *)(uintptr_t)data = true;
    }
}

static void *run(void *arg)
{
    struct event_loop *loop = arg;
    uint64_t tick_ms = 0;

    while (!loop->server->stop_at_ms || loop->n_connections > 0 || loop->n_requests > 0) {
        wait_for_events(loop, run_handles(loop));
        if (loop->has_mail)
            read_inbox(loop);
        run_handles(loop);
        if (loop->needs_run) {
            loop->needs_run = false;
            mhd.run(loop->daemon);
            connections_park_handshakes(loop);
        }
        if (loop->now_ms >= tick_ms) {
            tick_ms = loop->now_ms + SERVER_TICK_MS;
            connections_tick(loop);
            login_cache_tick(&loop->logins, loop->now_ms);
        }
    }
    connections_tick(loop);
    login_cache_deinit(&loop->logins);
    return NULL;
}

static bool watch(const struct event_loop *loop, int fd, void *flag)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u64 = (uintptr_t)flag};

    return epoll_ctl(loop->epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0;
}

static void deinit(struct event_loop *loop)
{
    if (loop->daemon)
        mhd.stop_daemon(loop->daemon);
    close(loop->epoll_fd);
    close(loop->inbox[0]);
    close(loop->inbox[1]);
}

bool event_loop_start(struct event_loop *loop, struct server *s, unsigned n_loops)
{
    *loop = (struct event_loop){.server = s, .inbox = {-1, -1}, .lock = PTHREAD_MUTEX_INITIALIZER};
    STAILQ_INIT(&loop->posted);
    loop->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    loop->logins = (struct login_cache){.config = &s->config,
                                        .epoll_fd = loop->epoll_fd,
                                        .n_loops = n_loops,
                                        .descriptors_max = s->idle_descriptors_max / 4 * 3};
    loop->daemon = http_io_start(loop);
    if (loop->daemon && pipe2(loop->inbox, O_CLOEXEC | O_NONBLOCK) == 0 &&
        watch(loop, loop->inbox[0], &loop->has_mail) &&
        watch(loop, mhd.get_daemon_info(loop->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd,
              &loop->needs_run) &&
        thread_start(&loop->thread, "gateway-loop", run, loop) == 0)
        return true;
    deinit(loop);
    return false;
}

void event_loop_join(struct event_loop *loop)
{
    (void)event_loop_send(loop, -1);
    pthread_join(loop->thread, NULL);
    deinit(loop);
}
