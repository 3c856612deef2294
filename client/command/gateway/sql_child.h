/* sql_child: runs a statement in a process of its own, so that SQLite never runs in the gateway.
 *
 * The child is a fresh start of this program, and inherits no memory and no connection. It gets the
 * caller's login through a socket, limits its own resources, and dies with the gateway. Once it has
 * read its TLS files, it gives up the file system (landlock.h), except for a temporary directory
 * that the gateway makes for it alone.
 *
 *     gateway                       child
 *     JOB            ------------>
 *                    <------------  ROWS ...
 *                    <------------  WRITE     before the first write, which waits for the answer:
 *     WRITE          ------------>            a child that is lost earlier has written nothing
 *                    <------------  TAIL, STATUS
 */
#ifndef QUOIT_COMMAND_GATEWAY_SQL_CHILD_H
#define QUOIT_COMMAND_GATEWAY_SQL_CHILD_H

#include "client/command/gateway/exchange.h"
#include "client/command/gateway/sql_job.h"

/* Like sql_job_run, with the login of the exchange. */
void sql_child_run(const struct sql_job *job, const struct exchange *x, struct sql_sink *sink,
                   struct sql_outcome *outcome);

#endif
