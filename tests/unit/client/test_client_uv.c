/* client_uv: the waiting of a turn, against a listener that takes connections and says nothing. */
#include "tests/unit/test.h"

#include <arpa/inet.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "client/library/handle.h"
#include "client/library/net/client_uv.h"
#include "proto/os/lookup.h"

#define TURNS_MAX 1000
#define HANG_SECONDS 60u /* then SIGALRM ends the program */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static bool dead; /* the resolver does not answer while this is set */
static int n_inside;

typedef int resolver(const char *, const char *, const struct addrinfo *, struct addrinfo **);

/* "two" has two addresses, and so has "far": the second cannot be connected to, which the kernel
 * says at once. */
static int two(resolver *real, const char *host, const char *port, const struct addrinfo *hints,
               struct addrinfo **ret)
{
    const char *second = strcmp(host, "far") ? "127.0.0.2" : "255.255.255.255";

    assert_int_equal(real("127.0.0.1", port, hints, ret), 0);
    return real(second, port, hints, &(*ret)->ai_next);
}

/* Instead of the system's. */
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **ret)
{
    resolver *real;
    int status;

    *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
    pthread_mutex_lock(&lock);
    n_inside++;
    pthread_cond_broadcast(&changed);
    while (dead)
        pthread_cond_wait(&changed, &lock);
    pthread_mutex_unlock(&lock);
    if (strcmp(host, "two") != 0 && strcmp(host, "far") != 0)
        status = real(host, port, hints, ret);
    else
        status = two(real, host, port, hints, ret);
    pthread_mutex_lock(&lock);
    n_inside--;
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&lock);
    return status;
}

struct test {
    int listener;
    uint16_t port;
    struct session session;
    struct client_uv *edge;
    int done_code;
    unsigned n_done;
};

static void on_done(void *ctx, const struct session_done *done)
{
    struct test *t = ctx;

    t->n_done++;
    t->done_code = done->code;
}

static void open_edge(struct test *t, const char *host)
{
    struct session_config config = {
        .requests_max = 4, .lanes = 1, .bytes_max = 1 << 20, .direct = true, .client = "test"};
    char address[32];

    snprintf(address, sizeof(address), "%s:%u", host, t->port);
    assert_int_equal(session_init(&t->session, &config), 0);
    assert_true(session_add_endpoint(&t->session, slice_str(address)) >= 0);
    assert_int_equal(client_uv_new(&t->session, on_done, t, &t->edge), 0);
}

static void close_edge(struct test *t)
{
    session_close(&t->session);
    client_uv_free(t->edge);
    session_deinit(&t->session);
}

static int setup(void **state)
{
    static struct test test;
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(to);
    struct test *t = &test;

    memset(t, 0, sizeof(*t));
    t->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(t->listener >= 0);
    assert_int_equal(bind(t->listener, (struct sockaddr *)&to, sizeof(to)), 0);
    assert_int_equal(listen(t->listener, 4), 0);
    assert_int_equal(getsockname(t->listener, (struct sockaddr *)&to, &size), 0);
    t->port = ntohs(to.sin_port);
    open_edge(t, "127.0.0.1");
    alarm(HANG_SECONDS);
    *state = t;
    return 0;
}

static int teardown(void **state)
{
    struct test *t = *state;

    alarm(0);
    close_edge(t);
    close(t->listener);
    return 0;
}

static void ping(struct test *t, uint32_t timeout_ms)
{
    struct session_request req = {
        .wire.op = OP_PING, .wire.level = LEVEL_QUORUM, .timeout_ms = timeout_ms};

    client_uv_refresh(t->edge);
    assert_int_equal(session_submit(&t->session, client_uv_now(t->edge), &req), 0);
}

/* The clock goes on while the loop's idea of it stands still. */
static void let_time_pass(uint32_t ms)
{
    struct timespec now, end;

    clock_gettime(CLOCK_MONOTONIC, &end);
    end.tv_nsec += (long)ms * 1000000;
    end.tv_sec += end.tv_nsec / 1000000000;
    end.tv_nsec %= 1000000000;
    do
        clock_gettime(CLOCK_MONOTONIC, &now);
    while (now.tv_sec < end.tv_sec || (now.tv_sec == end.tv_sec && now.tv_nsec < end.tv_nsec));
}

/* libuv runs due timers first and then waits for the next, which need not exist: such a turn went
 * on until the socket said something, which was never. */
static void a_turn_whose_time_is_up_before_it_waits_ends(void **state)
{
    struct test *t = *state;

    ping(t, 60000);
    for (int i = 0; i < 3; i++)
        client_uv_turn(t->edge, 0); /* the connection stands, a greeting is outstanding */
    let_time_pass(5);
    assert_int_equal(client_uv_turn(t->edge, 2), 0);
}

static void turn_until_done(struct test *t)
{
    for (int i = 0; t->n_done == 0; i++) {
        assert_true(i < TURNS_MAX);
        client_uv_turn(t->edge, 60000);
    }
}

static void a_silent_node_costs_the_timeout_only(void **state)
{
    struct test *t = *state;

    ping(t, 20);
    turn_until_done(t);
    assert_true(t->done_code < 0);
}

static int option(int fd, int level, int name)
{
    int value = 0;
    socklen_t size = sizeof(value);

    assert_int_equal(getsockopt(fd, level, name, &value, &size), 0);
    return value;
}

/* Else a put after a pause would go into one that nobody has heard the end of. */
static void an_idle_connection_without_a_node_is_lost_in_half_a_minute(void **state)
{
    struct test *t = *state;
    struct sockaddr_in peer = {0};
    socklen_t size = sizeof(peer);
    int fd = 0;

    ping(t, 60000);
    for (int i = 0; i < 3; i++)
        client_uv_turn(t->edge, 0);
    while (getpeername(fd, (struct sockaddr *)&peer, &size) < 0 ||
           peer.sin_port != htons(t->port)) {
        assert_true(++fd < 1024);
        size = sizeof(peer);
    }
    assert_int_equal(option(fd, SOL_SOCKET, SO_KEEPALIVE), 1);
    assert_in_range(option(fd, IPPROTO_TCP, TCP_KEEPIDLE) +
                        option(fd, IPPROTO_TCP, TCP_KEEPINTVL) *
                            option(fd, IPPROTO_TCP, TCP_KEEPCNT),
                    1, 30);
}

static void set_dead(bool value)
{
    pthread_mutex_lock(&lock);
    dead = value;
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&lock);
}

static void wait_inside(int n)
{
    pthread_mutex_lock(&lock);
    while (n_inside != n)
        pthread_cond_wait(&changed, &lock);
    pthread_mutex_unlock(&lock);
}

static void a_resolver_that_does_not_answer_keeps_nobody(void **state)
{
    struct test *t = *state;
    int client = -1;

    close_edge(t);
    open_edge(t, "localhost");
    set_dead(true);
    ping(t, 20);
    turn_until_done(t);
    assert_true(t->done_code < 0);
    wait_inside(1);
    close_edge(t); /* at once */
    set_dead(false);
    wait_inside(0);
    open_edge(t, "localhost");
    ping(t, 1000 * HANG_SECONDS);
    assert_int_equal(fcntl(t->listener, F_SETFL, O_NONBLOCK), 0);
    while (client < 0) { /* the listener is found now, and no lookup outlives the test */
        client_uv_turn(t->edge, 10);
        client = accept(t->listener, NULL, NULL);
    }
    close(client);
}

static void nobody_to_wake(void *ctx)
{
    (void)ctx;
}

static void who_asks_for_the_same_name_waits_together(void **state)
{
    struct address one = {.host = "localhost", .port = 1}, other = {.host = "localhost", .port = 2};
    struct lookups all = {.wake = nobody_to_wake};
    struct lookup *first, *second;

    (void)state;
    set_dead(true);
    first = lookup_join(&all, &one, 7);
    assert_non_null(first);
    assert_ptr_equal(lookup_join(&all, &one, 7), first);
    second = lookup_join(&all, &other, 7);
    assert_ptr_not_equal(second, first);
    lookup_leave(&all, first);
    lookup_leave(&all, first); /* given up, but the thread is still there */
    assert_ptr_equal(lookup_join(&all, &one, 7), first);
    wait_inside(2);
    lookup_leave(&all, first);
    lookup_leave(&all, second);
    second = lookup_join(&all, &one, 7 + LOOKUP_JOIN_MS); /* whoever was asked may be gone */
    assert_ptr_not_equal(second, first);
    wait_inside(3);
    lookup_leave(&all, second);
    lookups_tidy(&all, true);
    assert_null(all.first);
    set_dead(false);
    wait_inside(0);
}

/* The first accepts and says nothing, as the kernel of a stopped process does. */
static void behind_a_silent_address_the_next_is_tried(void **state)
{
    struct test *t = *state;
    struct sockaddr_in second = {.sin_family = AF_INET,
                                 .sin_port = htons(t->port),
                                 .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), client = -1;

    /* An earlier run may have left this address in TIME_WAIT. */
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&second, sizeof(second)), 0);
    assert_int_equal(listen(fd, 4), 0);
    close_edge(t);
    open_edge(t, "two");
    ping(t, 1500); /* less than a connection may take */
    for (int i = 0; client < 0 && t->n_done == 0; i++) {
        assert_true(i < TURNS_MAX);
        client_uv_turn(t->edge, 60000);
        client = accept(fd, NULL, NULL);
    }
    assert_true(client >= 0);
    close(client);
    close(fd);
}

/* Else an address that needs more than ADDRESS_MS would never be reached. */
static void a_silent_address_has_another_turn_when_the_others_fail(void **state)
{
    static const char *const hosts[] = {"two", "far"};
    struct test *t = *state;

    assert_int_equal(fcntl(t->listener, F_SETFL, O_NONBLOCK), 0);
    for (size_t i = 0; i < 2; i++) {
        int clients[2] = {-1, -1}, n = 0;

        close_edge(t);
        open_edge(t, hosts[i]);
        t->n_done = 0;
        ping(t, 1500);
        for (int turns = 0; n < 2 && t->n_done == 0; turns++) {
            assert_true(turns < TURNS_MAX);
            client_uv_turn(t->edge, 10);
            clients[n] = accept(t->listener, NULL, NULL);
            n += clients[n] >= 0;
        }
        assert_int_equal(n, 2);
        assert_int_equal(t->session.pool.targets[0]->failures, 0); /* still the same attempt */
        close(clients[0]);
        close(clients[1]);
    }
}

/* After a change with an unknown outcome, the new password may be the only one that is valid. */
static void a_blocking_call_inside_a_turn_is_refused_before_it_changes_anything(void **state)
{
    const struct quoit_access_change change = {sizeof(change), "ann", .password = "third"};
    struct quoit_config config;
    struct quoit *q;

    quoit_config_init(&config);
    assert_int_equal(quoit_new(&config, &q), 0);
    login_set(&q->session.login, slice_str("ann"), slice_str("first"));
    assert_true(login_begin_change(&q->session.login, slice_str("second")));
    q->session.login.is_next_sent = true;
    login_end_change(&q->session.login, LOGIN_MAYBE_CHANGED);
    q->in_turn = true;
    assert_int_equal(quoit_access(q, QUOIT_ACCESS_USER_PASSWORD, &change, NULL, NULL, NULL),
                     -QUOIT_ERR_BAD_REQUEST);
    q->in_turn = false;
    assert_int_equal(q->session.login.next.len, strlen("second"));
    quoit_free(q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_turn_whose_time_is_up_before_it_waits_ends, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_silent_node_costs_the_timeout_only, setup, teardown),
        cmocka_unit_test_setup_teardown(an_idle_connection_without_a_node_is_lost_in_half_a_minute,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(behind_a_silent_address_the_next_is_tried, setup, teardown),
        cmocka_unit_test_setup_teardown(a_silent_address_has_another_turn_when_the_others_fail,
                                        setup, teardown),
        cmocka_unit_test(a_blocking_call_inside_a_turn_is_refused_before_it_changes_anything),
        cmocka_unit_test(who_asks_for_the_same_name_waits_together),
        cmocka_unit_test_setup_teardown(a_resolver_that_does_not_answer_keeps_nobody, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
