/* ask: the commands of one connection, from their arrival to their replies. */
#ifndef QUOIT_EDGE_REDIS_ASK_H
#define QUOIT_EDGE_REDIS_ASK_H

#include "proto/wire.h"

struct redis_conn;

struct ask {
    bool in_multi;
};

void ask_init(struct redis_conn *rc); /* rc->ask is zero, and the socket is not open yet */
void ask_deinit(struct redis_conn *rc);

/* A command; argc > 0. argv and its bytes are borrowed for the call. */
void ask_command(struct redis_conn *rc, const struct slice *argv, size_t argc);
/* In place of a command that was too large to be read: its error, without '-' and line end. */
void ask_refuse(struct redis_conn *rc, const char *error);
/* The response to a client_ask, as for client_protocol.on_response. Its id is not 0. */
void ask_response(struct redis_conn *rc, const struct wire_response *res);
/* The time of client_wake has come. */
void ask_wake(struct redis_conn *rc);
/* The reply of the command that got GREET_LATER; borrowed. Not inside a step of the core. */
void ask_greeted(struct redis_conn *rc, struct slice reply);

#endif
