/* tls_watch: polls the certificate files and reloads them when they change. It also logs when the
 * period ends in which the node accepts plain text beside TLS (--plain-until). Control thread. */
#ifndef QUOIT_EDGE_TLS_WATCH_H
#define QUOIT_EDGE_TLS_WATCH_H

#include "server/edge/loop/loop.h"
#include "server/edge/process/node.h"

/* Pause between two looks at the files: a change holds within a second. */
#define TLS_WATCH_MS 500u

struct tls_watch {
    struct loop *loop;
    struct node *node;
    uv_timer_t timer;
    bool takes_plain; /* as logged last */
};

/* Does nothing on a node without TLS. The timer is closed with the loop. */
void tls_watch_start(struct tls_watch *w, struct loop *l, struct node *n);

#endif
