/* A node on a loopback port, in a process of its own, so that a test can make blocking calls. The
 * test defines `answer`. */
#ifndef QUOIT_TESTS_FORKED_NODE_H
#define QUOIT_TESTS_FORKED_NODE_H

#include "tests/unit/test.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/api/quoit.h"
#include "proto/wire/frame.h"
#include "proto/wire/wire.h"

struct node {
    pid_t pid;
    char address[32];
    unsigned *n_changes; /* that it was asked for; shared with it */
};

/* Appends the reply, if there is to be one. */
static void answer(struct node *node, const struct wire_request *req, struct buf *out);

static inline void serve(struct node *node, int fd)
{
    struct wire_request req;
    struct buf in, out;
    struct arena arena;
    struct slice body;
    size_t used, want;
    ssize_t n = 0;

    buf_init(&in);
    buf_init(&out);
    arena_init(&arena, WIRE_ARENA_BUDGET(0));
    do {
        in.len += (size_t)n;
        while (frame_next(buf_slice(&in), &body, &used, &want) == 1) {
            arena_reset(&arena, WIRE_ARENA_BUDGET_ANY(body.len));
            if (wire_request_unpack(body, &arena, &req) == 0)
                answer(node, &req, &out);
            buf_consume(&in, used);
        }
        send(fd, out.data, out.len, MSG_NOSIGNAL);
        out.len = 0;
        buf_reserve(&in, 4096);
        n = read(fd, in.data + in.len, 4096);
    } while (n > 0);
    buf_deinit(&in);
    buf_deinit(&out);
    arena_deinit(&arena);
    close(fd);
}

static inline int start_node(void **state)
{
    static struct node node;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t size = sizeof(at);

    assert_int_equal(bind(listener, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(listen(listener, 4), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &size), 0);
    snprintf(node.address, sizeof(node.address), "127.0.0.1:%u", ntohs(at.sin_port));
    node.n_changes = mmap(NULL, sizeof(*node.n_changes), PROT_READ | PROT_WRITE,
                          MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_ptr_not_equal(node.n_changes, MAP_FAILED);
    node.pid = fork();
    if (node.pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        while (true) /* one after the other: what one has sent is done before the next */
            serve(&node, accept(listener, NULL, NULL));
    }
    close(listener);
    *state = &node;
    return node.pid < 0;
}

static inline int stop_node(void **state)
{
    struct node *node = *state;

    kill(node->pid, SIGKILL);
    waitpid(node->pid, NULL, 0);
    return munmap(node->n_changes, sizeof(*node->n_changes));
}

static inline struct quoit *connect_to(const struct node *node)
{
    struct quoit_config config;
    struct quoit *q;

    quoit_config_init(&config);
    config.endpoints = node->address;
    config.direct = true;
    assert_int_equal(quoit_new(&config, &q), 0);
    return q;
}

#endif
