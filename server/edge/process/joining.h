/* joining: --join-token, which makes a node of a new machine in one command.
 *
 *   1. joining_plan, among the options: reads the token, which stands in for the options that were
 *      not given: --tls (DATA/tls), --join, and the host of --listen and --peer-listen
 *   2. joining_run, before the node starts: checks the directory, trades the token for the node's
 *      certificates, and writes them
 *
 *   DATA/join.by     during step 2: the random id under which this machine uses the token. The
 *                    cluster answers the same id again, so a crash does not lose the token
 *   DATA/join.json   written last: {"host": "10.0.0.2", "peers": "10.0.0.1:7401"}
 *
 * With join.json a start takes the same defaults from there, and reads no token: the command line
 * of the first start keeps working, and so does `quoitd --data DIR` alone.
 */
#ifndef QUOIT_EDGE_JOINING_H
#define QUOIT_EDGE_JOINING_H

#include "server/edge/process/config.h"

#define JOINING_FILE_DONE "join.json"

/* Refuses a token that stands where a file's name belongs, without repeating it. 0 or
 * -ERR_CONFIG. */
int joining_refuse_token(const char *text, char why[CONFIG_WHY_BYTES]);
/* Call before config_check. Sets c->has_token if joining_run has work to do. 0, or -ERR_CONFIG with
 * a sentence. */
int joining_plan(struct config *c, char why[CONFIG_WHY_BYTES]);
/* Blocks for some seconds at most, and wipes c->token. 0, or -1 after a sentence on stderr. */
int joining_run(struct config *c);

#endif
