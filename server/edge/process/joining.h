/* joining: --join-token, which turns a new machine into a node with one command.
 *
 *   1. joining_plan, while the options are parsed: reads the join token, which supplies the options
 *      that were not given: --tls (DATA/tls), --join, and the host of --listen and --peer-listen.
 *   2. joining_run, before the node starts: checks the directory, exchanges the join token for the
 *      node's certificates, and writes them.
 *
 *   DATA/join.by     during step 2: the random id under which this machine uses the token. The
 *                    cluster answers the same id again, so a crash does not lose the token
 *   DATA/join.json   written last: {"host": "10.0.0.2", "peers": "10.0.0.1:7401", "name": "n2",
 *                    "cluster": ID, "tls": PATH, "used": [the lock of each token so far]}
 *
 * With join.json, a later start takes the same defaults from that file and needs no join token. So
 * the first command line keeps working, and so does `quoitd --data DIR` alone. But a join token
 * that is not among the used ones goes through both steps again, and replaces the node's
 * certificates.
 */
#ifndef QUOIT_EDGE_JOINING_H
#define QUOIT_EDGE_JOINING_H

#include "server/edge/process/config.h"

#define JOINING_FILE_DONE "join.json"
#define JOINING_MARK_BYTES (2u * ACCESS_SECRET_BYTES + 1u)

/* Refuses a token that stands where a file's name belongs, without repeating it. 0 or
 * -ERR_CONFIG. */
int joining_refuse_token(const char *text, char why[CONFIG_WHY_BYTES]);
/* What join.json keeps of a used token: its lock in hexadecimal. 0 or -ERR_NO_MEMORY. */
int joining_mark(const struct join_token *token, char ret[JOINING_MARK_BYTES]);
/* Call before config_check. Sets c->has_token if joining_run has work to do. 0, or -ERR_CONFIG with
 * a sentence. */
int joining_plan(struct config *c, char why[CONFIG_WHY_BYTES]);
/* Blocks for some seconds at most, and wipes c->token. 0, or -1 after a sentence on stderr. */
int joining_run(struct config *c);

#endif
