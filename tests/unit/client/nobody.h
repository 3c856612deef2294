/* An address at which every connection is refused: a socket that is bound, but does not listen. */
#ifndef QUOIT_TESTS_NOBODY_H
#define QUOIT_TESTS_NOBODY_H

#include "tests/unit/test.h"

#include <arpa/inet.h>
#include <stdio.h>

#define NOBODY_BYTES 32u

/* Returns the socket, which the caller closes. */
static inline int nobody_open(char address[NOBODY_BYTES])
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t size = sizeof(at);

    assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &size), 0);
    snprintf(address, NOBODY_BYTES, "127.0.0.1:%u", ntohs(at.sin_port));
    return fd;
}

#endif
