/* record: `quoit admin hot --record FILE` writes a sample of the cluster's requests. */
#ifndef QUOIT_CLIENT_ADMIN_RECORD_H
#define QUOIT_CLIENT_ADMIN_RECORD_H

#include "client/command/cli.h"

/* Returns the exit code. */
int record_requests(struct cli *cli);

#endif
