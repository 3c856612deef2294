/* sockaddr: an address (proto/base/address.h) as a socket address. */
#ifndef QUOIT_EDGE_SOCKADDR_H
#define QUOIT_EDGE_SOCKADDR_H

#include "proto/base/address.h"
#include <sys/socket.h>

/* Returns 0 and fills *ret if the host is numeric, 1 if it is a name. */
int address_numeric(const struct address *a, struct sockaddr_storage *ret, socklen_t *ret_len);

/* The socket addresses of one host, without duplicates: "localhost" is ::1 and 127.0.0.1. A name
 * with more than this many stands for many machines; only the first addresses are kept. */
#define ADDRESS_ANSWERS_MAX 16u
struct address_answers {
    uint32_t n;
    struct sockaddr_storage list[ADDRESS_ANSWERS_MAX];
};

/* Numeric, or looked up by the system's resolver (blocks). 0; -ERR_UNREACHABLE: there is no such
 * host; -ERR_NOT_YET: the resolver has failed. */
int address_resolve(const struct address *a, struct address_answers *ret);
bool address_all_loopback(const struct address_answers *answers);
bool address_any_wildcard(const struct address_answers *answers);

socklen_t address_sockaddr_len(const struct sockaddr_storage *ss);
uint16_t address_sockaddr_port(const struct sockaddr_storage *ss);
void address_sockaddr_set_port(struct sockaddr_storage *ss, uint16_t port);
/* Formats it as a numeric host:port. */
void address_sockaddr_text(const struct sockaddr_storage *ss, char out[ADDRESS_TEXT_BYTES]);
bool address_is_loopback(const struct sockaddr_storage *ss);
bool address_is_wildcard(const struct sockaddr_storage *ss);

#endif
