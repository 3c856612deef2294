/* activity: collects live activity from all members (hot keys, request rates, sizes, slow requests
 * and connections) for a client such as `quoit top`, or for the web console. Control thread.
 *
 *     activity_ask --> ACTIVITY, to each member that is up --> its counts, sizes and slow requests;
 *                                                              its workers list their connections,
 *                                                              and give the sample of a recording
 *     done         <-- ACTIVITY_REPLY from all, or ACTIVITY_WAIT_MS have passed
 *
 * core/activity merges the replies, and removes the keys that the viewer may not see.
 */
#ifndef QUOIT_EDGE_ACTIVITY_H
#define QUOIT_EDGE_ACTIVITY_H

#include "proto/wire/wire.h"

#include <uv.h>

struct activity_ask;
struct admin;
struct cluster;
struct letter;

/* Longest wait for a member: one that hangs is not known to be down for some seconds. */
#define ACTIVITY_WAIT_MS 1000u
/* Longest wait for a worker, so that the member's answer still comes in time. */
#define ACTIVITY_WORKER_MS (ACTIVITY_WAIT_MS / 2)
/* Questions that may be under way at one time, each of clients, of pages and of other nodes. */
#define ACTIVITY_ASKS_MAX 32u

struct activity {
    struct activity_ask *asks;
    uint64_t last_id;
    bool has_timer;
    uv_timer_t timer;
};

/* Who is to see the answer. The user's rights are looked up when that is ready. */
struct activity_viewer {
    bool is_free;                    /* nobody is logged in, and nobody has to */
    char user[LIMIT_NAME_BYTES + 1]; /* "": nobody is logged in */
};

/* The result is valid during the call. NULL: no memory. */
typedef void activity_done(struct cluster *c, void *ctx, const struct wire_activity_result *result);

/* `done` is called once, in a later wake-up, unless the question is cancelled or the node stops.
 * 0, -ERR_NOT_READY, -ERR_UNKNOWN_BUCKET, -ERR_OVERLOADED or -ERR_NO_MEMORY. */
int activity_ask(struct admin *admin, const struct wire_activity_request *req,
                 const struct activity_viewer *viewer, activity_done *done, void *ctx);
/* Gives up the questions with this ctx, if there are any. */
void activity_cancel(struct admin *admin, const void *ctx);

/* Answers an OP_ACTIVITY. Takes the letter. */
void activity_answer(struct admin *admin, struct letter *letter, const struct wire_request *req);
/* PEER_ACTIVITY and PEER_ACTIVITY_REPLY. */
void activity_recv(struct admin *admin, uint32_t node, const struct wire_peer *msg);
/* A LETTER_CLIENTS has come back. */
void activity_recv_clients(struct admin *admin, const struct letter *letter);
/* A LETTER_SAMPLE has come back. */
void activity_recv_sample(struct admin *admin, const struct letter *letter);
void activity_deinit(struct admin *admin);

#endif
