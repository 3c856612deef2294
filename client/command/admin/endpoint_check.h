/* endpoint_check: finds an endpoint that belongs to another cluster than a status.
 *
 * A handle stays with the first cluster that answers, so with nodes of two clusters among the
 * endpoints each command may meet another. The cluster's id does not tell them apart: two that were
 * formed with the same certificates share it. The ids of their nodes do.
 */
#ifndef QUOIT_CLIENT_ENDPOINT_CHECK_H
#define QUOIT_CLIENT_ENDPOINT_CHECK_H

#include "client/command/cli.h"
#include "proto/base/address.h"

/* True if a node that serves, and that the status does not know, answers at an endpoint. That
 * endpoint is then in `ret`. Endpoints that do not answer soon are passed over. */
bool endpoint_check_find_foreign(const struct cli *cli, const struct quoit_status *s,
                                 char ret[ADDRESS_TEXT_BYTES]);

#endif
