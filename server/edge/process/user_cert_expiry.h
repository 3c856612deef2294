/* user_cert_expiry: tracks user certificates that are in use on this node and expire soon.
 * Thread-safe.
 *
 * Only a node sees the certificate that a client actually uses. So for each user it keeps the one
 * that expires first, if that is within LOAD_EXPIRES_MS. The status, the metrics and the log report
 * them. An entry is removed when its certificate expires or is revoked, when its user is dropped,
 * and when it is no longer used. Nothing survives a restart.
 */
#ifndef QUOIT_EDGE_USER_CERT_EXPIRY_H
#define QUOIT_EDGE_USER_CERT_EXPIRY_H

#include "proto/wire/cert_identity.h"
#include "server/base/list.h"
#include "server/core/access/access.h"
#include <pthread.h>

/* An open connection notes its certificate this often at most, so that requests share no lock. */
#define USER_CERT_EXPIRY_NOTE_MS 10000u
/* A certificate counts as in use for this long after its last request: a nightly job, and slack. */
#define USER_CERT_EXPIRY_IDLE_MS (25ull * 3600 * 1000)
/* The same once its user has shown a later one. Not 0: another program may still have the old. */
#define USER_CERT_EXPIRY_RENEWED_MS 60000u

struct user_cert_expiry_entry {
    struct list link;
    struct identity who;
    uint64_t used_ms; /* since 1970, as all times here */
    uint64_t told_ms; /* for the caller of the walk; 0 at first */
    bool is_renewed;  /* its user has shown a later certificate since used_ms */
};

struct user_cert_expiry {
    pthread_mutex_t lock;
    struct list entries;
};

void user_cert_expiry_init(struct user_cert_expiry *u);
void user_cert_expiry_deinit(struct user_cert_expiry *u);
/* A user that exists has made a request with this certificate. Without memory nothing is kept. */
void user_cert_expiry_note(struct user_cert_expiry *u, const struct identity *who,
                           uint64_t wall_ms);
/* Forgets what has lapsed, and calls `visit` for the other entries, under the lock. access: NULL if
 * the node knows no users yet. */
void user_cert_expiry_walk(struct user_cert_expiry *u, const struct access *access,
                           uint64_t wall_ms,
                           void (*visit)(void *ctx, struct user_cert_expiry_entry *e), void *ctx);

#endif
