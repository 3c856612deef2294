/* tls_blocking: a blocking TLS connection to a node's client port, for callers without an event
 * loop: a machine that redeems its join token, and the command when it checks which key a node
 * presents.
 *
 * All waiting ends at one deadline; only the system's resolver has its own. Functions return 0, or
 * set a message in `why` and return -ERR_TLS if either side rejects the other, else
 * -ERR_UNREACHABLE.
 */
#ifndef QUOIT_PROTO_TLS_BLOCKING_H
#define QUOIT_PROTO_TLS_BLOCKING_H

#include "proto/base/address.h"
#include "proto/tls/tls_session.h"
#include "proto/wire/wire.h"

#define TLS_BLOCKING_READ_BYTES 4096u
/* Size limit of an answer: a sealed parcel, and room for the rest of the message. */
#define TLS_BLOCKING_ANSWER_BYTES (ACCESS_PARCEL_BYTES_MAX + 4096u)

struct tls_blocking {
    int fd;
    uint64_t deadline_ms; /* monotonic */
    struct tls_session *session;
    struct buf out;  /* encrypted, not sent yet */
    struct slice in; /* the part of `received` that the session has not taken */
    uint8_t received[TLS_BLOCKING_READ_BYTES];
    uint8_t answer[TLS_BLOCKING_ANSWER_BYTES];
    char why[TLS_WHY_BYTES];
};

/* Connects and shakes hands. tls_blocking_close must follow, also after a failure. */
int tls_blocking_open(struct tls_blocking *c, struct tls_files *files, const struct address *to,
                      const struct tls_expect *expect, uint32_t timeout_ms);
/* Sends a request and waits for its answer, which may be an error. *ret points into `arena` and
 * the call, until the next request. */
int tls_blocking_request(struct tls_blocking *c, const struct wire_request *request,
                         struct arena *arena, struct wire_response *ret);
/* Leaves `why` as it is. */
void tls_blocking_close(struct tls_blocking *c);

#endif
