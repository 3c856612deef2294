/* audit: who came in, who was refused, and who changed what. Thread-safe. See audit.c. */
#ifndef QUOIT_EDGE_AUDIT_H
#define QUOIT_EDGE_AUDIT_H

#include "proto/slice.h"

enum audit_kind {
    AUDIT_LOGIN = 1, /* somebody was let in */
    AUDIT_REFUSAL,   /* of a connection, a login or a request */
    AUDIT_CHANGE     /* of the cluster, a bucket or the access value: never left out */
};

/* No field may hold a value, a password or a token. audit_write makes each safe as text. */
struct audit_entry {
    enum audit_kind kind;
    struct slice who;    /* empty: nobody is logged in */
    const char *from;    /* host:port */
    const char *what;    /* "login by password", "put", "user add ann" */
    struct slice key;    /* of a refused request; may be empty */
    uint32_t bucket;     /* of a refused request; 0: none */
    const char *outcome; /* "ok", or the name of an error */
    const char *why;     /* a sentence, or NULL */
};

struct audit;

void audit_write(struct audit *a, const struct audit_entry *entry);

#endif
