/* audit: the audit log of logins, refusals and changes. Thread-safe. See audit.c. */
#ifndef QUOIT_EDGE_AUDIT_H
#define QUOIT_EDGE_AUDIT_H

#include "server/edge/process/log.h"

#define AUDIT_WHY_BYTES 512u

enum audit_kind {
    AUDIT_LOGIN = 1, /* somebody was let in */
    AUDIT_REFUSAL,   /* of a connection, a login or a request */
    AUDIT_CHANGE     /* of the cluster, a bucket or the access value: never left out */
};

/* No field may hold a value, a password or a token. audit_write makes each safe as text. */
struct audit_entry {
    enum audit_kind kind;
    /* Empty: nobody is logged in. A name that is only claimed belongs in `what`: each name here has
     * a quota of entries, which a stranger must not be able to use up. */
    struct slice who;
    const char *from;    /* host:port */
    const char *what;    /* "login by password", "put", "user add ann" */
    struct slice key;    /* of a refused request; may be empty */
    uint32_t bucket;     /* of a refused request; 0: none */
    const char *outcome; /* "ok", or the name of an error */
    const char *why;     /* a sentence, or NULL */
    const char *via;     /* host:port of the trusted proxy that has forwarded `from`, or NULL */
};

struct audit;

/* Entries go to the file at `path`, or with "" to the log. 0, -ERR_NO_MEMORY, or -ERR_CONFIG; both
 * with a sentence. */
int audit_new(struct logger *log, const char *path, struct audit **ret, char why[AUDIT_WHY_BYTES]);
/* Writes what still waits. No other thread may use it any more. Accepts NULL. */
void audit_free(struct audit *a);

/* Copies the entry, and never waits for a disk or a reader. With a NULL audit it does nothing. */
void audit_write(struct audit *a, const struct audit_entry *entry);

/* Since the start. */
struct audit_counts {
    uint64_t written, left_out;
    bool file_fails; /* at present, so entries go to the log */
};

void audit_count(struct audit *a, struct audit_counts *ret); /* accepts NULL */

#endif
