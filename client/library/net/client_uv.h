/* client_uv: the "edge" of a session: its sockets, TLS, host names and clock. No other part of the
 * library uses libuv.
 *
 * One turn polls the sockets if they were not polled recently, carries out the session's actions,
 * writes what those queued (one write per connection), waits, reads, and hands whole frames to the
 * session. Callbacks of libuv only move bytes into buffers; all decisions are made between two
 * calls of uv_run.
 */
#ifndef QUOIT_CLIENT_CLIENT_UV_H
#define QUOIT_CLIENT_CLIENT_UV_H

#include "client/library/session/session.h"
#include "proto/tls/tls_files.h"

struct client_uv;

/* Called inside client_uv_turn for each finished request; may submit new requests. */
typedef void (*client_uv_done)(void *ctx, const struct session_done *done);

/* 0, -ERR_NO_MEMORY, -ERR_IO. The session must outlive the edge. */
int client_uv_new(struct session *session, client_uv_done done, void *ctx, struct client_uv **ret);
/* Makes all connections use TLS, with the files of this folder. Call it before the first turn. 0,
 * -ERR_NO_MEMORY, or -ERR_CONFIG with a sentence. */
int client_uv_use_tls(struct client_uv *e, const char *dir, char why[TLS_WHY_BYTES]);
/* Call in a forked child before client_uv_free, so that the sockets that the child closes stay open
 * and watched in the parent. 0, or -ERR_IO: the edge must then not be freed. */
int client_uv_fork(struct client_uv *e);
void client_uv_free(struct client_uv *e); /* accepts NULL */

/* Runs one turn; waits at most timeout_ms (0: not at all) if nothing is ready. Returns the number
 * of finished requests. */
int client_uv_turn(struct client_uv *e, uint64_t timeout_ms);
/* From a client_uv_done: hands over the buffer that holds the reply, so that it need not be copied.
 * False: `within` does not point into that buffer, or further replies wait in it. */
bool client_uv_take_reply(struct client_uv *e, const void *within, struct buf *ret);
/* Carries out the session's actions and hands out finished requests, without waiting. */
int client_uv_flush(struct client_uv *e);
/* Time in ms at which the next turn is due even without an event; or SESSION_WAIT_FOREVER. */
uint64_t client_uv_deadline(const struct client_uv *e);
/* True if the caller must run another turn before sleeping on client_uv_fd, because the descriptor
 * would not signal all pending work. */
bool client_uv_pending(const struct client_uv *e);

uint64_t client_uv_now(const struct client_uv *e); /* ms, as of the last turn or refresh */
/* Updates the cached time. Do not call from a callback: replies that arrived in time but are still
 * unread would count as late. */
void client_uv_refresh(struct client_uv *e);
uint64_t client_uv_clock(void); /* ms on the same clock, not cached */
int client_uv_fd(const struct client_uv *e);
/* A seed for jitter and for ids: another in each call and each process, but not secret. */
uint64_t client_uv_seed(void);

#endif
