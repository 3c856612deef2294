/* address: "host:port" and lists of it, as text. See address.c. */
#ifndef QUOIT_PROTO_BASE_ADDRESS_H
#define QUOIT_PROTO_BASE_ADDRESS_H

#include "proto/base/limits.h"
#include "proto/base/slice.h"

struct address {
    char host[LIMIT_ADDRESS_BYTES + 1]; /* without brackets */
    uint16_t port;
};

#define ADDRESS_TEXT_BYTES (LIMIT_ADDRESS_BYTES + 10)

/* default_port is used if the text has no port; 0: a port is required. An explicit port 0 is kept:
 * a listener then gets a free port. 0 or -ERR_CONFIG. */
int address_parse(struct slice text, uint16_t default_port, struct address *ret);
/* "host:port", brackets added where needed. */
void address_text(const struct address *a, char out[ADDRESS_TEXT_BYTES]);

/* Takes the next entry of a NUL-terminated list and moves *cursor past it. Returns 1 with the entry
 * trimmed of blanks, 0 at the end, -ERR_CONFIG for an empty entry. */
int address_next(const char **cursor, struct slice *ret_entry);

#endif
