/* passwords: checks passwords for all loops of a node, on a thread of its own. See passwords.c. */
#ifndef QUOIT_EDGE_PASSWORDS_H
#define QUOIT_EDGE_PASSWORDS_H

#include "server/core/access/access.h"
#include <sys/socket.h>

/* Addresses that may have checks waiting: a thousand clients that come back at once all fit. */
#define PASSWORDS_ADDRESSES_MAX 1024u
/* Checks that may wait behind the first of their address: of one address, and of all together. The
 * longest passwords then take 10 MiB. */
#define PASSWORDS_LINE_MAX 2048u
#define PASSWORDS_BEHIND_MAX 8192u

enum password_verdict {
    PASSWORD_RIGHT = 1,
    PASSWORD_WRONG,   /* or there is no such user, or it has no password: all take the same time */
    PASSWORD_BLOCKED, /* too many wrong ones came from this address; this one was not looked at */
    PASSWORD_BUSY,    /* the queue is full, or memory is short */
    PASSWORD_LATER    /* `done` follows */
};

struct password_check {
    struct slice name, password;    /* copied */
    const struct access_user *user; /* NULL: there is none of this name. Borrowed for the call */
    const struct sockaddr_storage *from; /* the client's address */
    uint64_t caller;                     /* as in struct guesser */
    /* After PASSWORD_LATER: called once, on the passwords' thread or inside passwords_stop, with
     * another verdict than LATER. It is about the user's password as it was at the call. */
    void (*done)(void *ctx, enum password_verdict verdict);
    void *ctx;
};

struct passwords;

/* The thread is started by the first check that needs it. 0, -ERR_NO_MEMORY or -ERR_IO. */
int passwords_new(struct passwords **ret);
/* Ends waiting checks with PASSWORD_BUSY and joins the thread; later checks get PASSWORD_BUSY. */
void passwords_stop(struct passwords *p);
void passwords_free(struct passwords *p); /* accepts NULL */

/* Any thread. A password that was right before is known at once, until it is changed, unless other
 * checks of the same address wait. */
enum password_verdict passwords_check(struct passwords *p, const struct password_check *check);

/* The same limit for other secrets: whether an address is blocked, and one wrong guess of it. */
bool passwords_is_blocked(struct passwords *p, const struct sockaddr_storage *from);
void passwords_count_wrong(struct passwords *p, const struct sockaddr_storage *from);

struct password_counts {
    uint64_t verdicts[PASSWORD_LATER]; /* by verdict, since the start */
    uint64_t hashes;                   /* runs of scrypt, since the start */
    uint32_t n_waiting;
};

void passwords_count(struct passwords *p, struct password_counts *ret);

#endif
