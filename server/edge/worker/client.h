/* client: a connection of a client. See client.c. */
#ifndef QUOIT_EDGE_CLIENT_H
#define QUOIT_EDGE_CLIENT_H

#include "server/edge/loop/conn.h"

struct request_counts_tab;
struct store_reads;
struct worker_loop;

/* At the connection limit, a client idle for this long is closed to admit a new one. Longer than
 * the pauses of an active client, which would have to reconnect for its next request. */
#define CLIENT_YIELDS_MS 10000u
/* The same for a client that has not logged in, idle or not: time for a handshake and a password
 * on a busy node. */
#define CLIENT_LOGIN_MS 2000u
/* An address with this many such clients on one worker yields one at once to another address. So a
 * flood from one machine cannot keep the others out. */
#define CLIENT_CROWD 4u

/* Set in the tag of a request that has passed the auth layer as AUTH_BLIND. Meters do not use the
 * bit. */
#define CLIENT_TAG_BLIND (1ull << 63)

/* A connection as `admin clients` tells it. The texts of `wire` lie in the other members. */
struct client_entry {
    struct wire_connection wire; /* of `software` only the length is set */
    struct asker asker;
    uint8_t software[LIMIT_NAME_BYTES];
};

/* The entries of this worker's clients, one after the other. NULL: no memory. */
struct blob *client_list(struct worker_loop *wl);

/* Call before wl->ring is replaced. */
void client_keep_routes(struct worker_loop *wl);

/* A new connection that speaks protobuf. */
void client_accept_frames(void *worker_loop, int fd);
/* Takes a connection that another worker has handed over (already counted). */
void client_take(struct worker_loop *wl, struct letter *letter);
/* The worker `acceptor` has got a new connection. If the node is getting full, an optional one
 * makes room: here, or else at the next worker that has one (client_optional.c). */
void client_optional_yield(struct worker_loop *wl, uint32_t acceptor);

/* Finishes a connection. If all its requests are answered, a goodbye (SHUTTING_DOWN, id 0) is sent
 * first: it tells the client that its unanswered requests had no effect. */
void client_goodbye(struct conn *c);

/* Appends an error response, or closes the connection if there is no memory for one. */
void client_send_error(struct conn *c, uint64_t id, int error, uint64_t limit, uint64_t actual);

void client_wakes_init(struct worker_loop *wl);
/* Wakes the clients whose time has come. Not from inside a step of the core. */
void client_wakes_run(struct worker_loop *wl);

/* Wakes the clients that have waited for room, as far as there is some. Not inside a step. */
void client_wakes_release(struct worker_loop *wl);

/* Call between the reads of a batch and its step, if a value is large (client_postpone.c). */
void client_postpone_gets(struct worker_loop *wl, const struct store_reads *reads);

/* Takes a LETTER_LOGIN. */
void client_password_checked(struct worker_loop *wl, const struct letter *letter);
void client_asker(const struct conn *c, struct asker *ret);
/* Empty if nobody is logged in. */
struct slice client_user(const struct conn *c);
/* Where its requests come from (core/activity/origins.h). */
uint32_t client_region(const struct conn *c);

static inline struct request_counts_tab *client_tab(struct conn *c)
{
    return (struct request_counts_tab *)(c + 1);
}

#endif
