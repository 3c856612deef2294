/* change: the course of every verb that makes a plan.
 *
 *     ask for the plan -> show it -> ask the operator -> commit it -> follow the job to its end
 *
 * A plan is committed with the epoch that it was made for. If another plan was committed since, the
 * commit is refused and changes nothing. A running job goes on while the operator reads the plan,
 * and the commit replaces it; if its progress has changed the plan's figures, the new ones are
 * printed. A plan that moves nothing may take effect at once, without a job.
 */
#ifndef QUOIT_CLIENT_CHANGE_H
#define QUOIT_CLIENT_CHANGE_H

#include "client/command/cli.h"

#define CHANGE_EXITS                                                                               \
    "0 done, 1 not confirmed, 5 no node reachable, 6 outcome unknown,\n"                           \
    "      9 refused or out of date: nothing was changed, 10 cancelled or replaced,\n"             \
    "      130 Ctrl-C: a job that was committed continues"

struct change {
    struct cli *cli;
    const struct quoit_edit *edits;
    size_t n;
    struct text asked; /* the request in words, safe to show */
};

/* Connects, and goes the whole course. Returns the exit code. */
int change_run(const struct change *c);

#endif
