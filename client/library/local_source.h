/* local_source: how the command answers some reads of its handle in place of the nodes, for
 * archived periods. Not part of the public API.
 *
 * It gets the pages of scans and selects, and the gets of joins. Everything above those requests,
 * such as limits, page tokens and SQLite, cannot tell who has answered.
 */
#ifndef QUOIT_CLIENT_LOCAL_SOURCE_H
#define QUOIT_CLIENT_LOCAL_SOURCE_H

#include "proto/wire/wire.h"

struct quoit;

enum local_state {
    LOCAL_NONE,  /* the request is for the nodes */
    LOCAL_READY, /* `answer` is quick */
    LOCAL_SLOW   /* `answer` may block for longer than any time-out */
};

struct local_source {
    /* The first order key above `low` that no page may cross; empty if there is none. */
    struct slice (*next_bound)(void *ctx, uint32_t bucket, struct slice low);
    enum local_state (*state)(void *ctx, const struct wire_request *req);
    /* 0, or -ERR_x with a sentence. Both outputs stay valid until the next call. */
    int (*answer)(void *ctx, const struct wire_request *req, struct wire_response *ret,
                  struct slice *ret_why);
    void *ctx;
};

/* Borrows the source until it is called with NULL. No scan or select may be open. */
void local_source_attach(struct quoit *q, const struct local_source *source);

#endif
