/* recover: commands for the directory of a stopped node, after a majority of the nodes has failed.
 * See recover.c and accept_loss.c. */
#ifndef QUOIT_EDGE_RECOVER_H
#define QUOIT_EDGE_RECOVER_H

#include "server/edge/process/config.h"

/* The command is the first argument; the rest are options of quoitd, and --yes. Exit status. */
int recover_run(int argc, char **argv);
int accept_loss_run(int argc, char **argv);

/* Reads such arguments, checks that this user may write to the directory, and calls `run`. */
int recover_run_with(int argc, char **argv, const char *help,
                     int (*run)(const struct config *k, bool yes));

#endif
