/* conn_commands: what connection.c, conn_commands.c and info_commands.c share. Private to them. */
#ifndef QUOIT_EDGE_REDIS_CONN_COMMANDS_H
#define QUOIT_EDGE_REDIS_CONN_COMMANDS_H

#include "server/core/redis/command.h"
#include "server/edge/redis/connection.h"

/* Clients choose their commands by this number. This version brought CLIENT SETINFO; the next has
 * times for the fields of a hash, which we lack. */
#define REDIS_VERSION "7.2.0"

/* Bytes of a client's word that an error repeats, as in Redis. */
#define CONN_COMMANDS_SHOWN_BYTES 128u
#define CONN_COMMANDS_NO_INTEGER "ERR value is not an integer or out of range"

/* The id of the request of a login; no other gets so high. */
#define CONN_COMMANDS_LOGIN_ID UINT64_MAX

/* Frees the connection's names, and sets what a new one has. */
void conn_commands_forget(struct redis_conn *rc);
/* select.c: whether a SELECT of this number would succeed, and the command itself. */
bool select_is_enabled(const struct redis_conn *rc, int64_t database);
void select_run(struct redis_conn *rc, const struct redis_call *call, struct resp *out);
/* Takes the response with CONN_COMMANDS_LOGIN_ID. */
void conn_commands_logged_in(struct redis_conn *rc, const struct wire_error *error);
/* How the error begins with which the auth layer has refused a user. of_login: for ERR_LOGIN. */
const char *conn_commands_prefix(int error, const char *of_login);

struct subcommand {
    const char *name;       /* NULL ends a list */
    size_t n_least, n_most; /* words, with the names of command and subcommand */
    void (*run)(struct redis_conn *rc, const struct redis_call *call, struct resp *out);
};

/* Runs the one that the second word names, or writes the error. */
void conn_commands_subcommand(struct redis_conn *rc, const struct redis_call *call,
                              const struct subcommand *list, struct resp *out);
/* COMMAND, CONFIG, INFO, ROLE, TIME and WAIT. */
void conn_commands_about_node(struct redis_conn *rc, const struct redis_call *call,
                              struct resp *out);

#endif
