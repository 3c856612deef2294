/* file_owner: diagnoses files in the data directory that belong to another user.
 *
 * A node's files are readable only by their owner. So a single start as root, for instance to
 * investigate an error, leaves files that the service's user cannot open. Which of them fails first
 * is a matter of chance, and the error rarely shows the cause. These functions report the cause and
 * the fix.
 */
#ifndef QUOIT_EDGE_FILE_OWNER_H
#define QUOIT_EDGE_FILE_OWNER_H

#include "server/edge/process/config.h"

#define FILE_OWNER_NAME_BYTES 40u

/* True if this process is root's and the node in `data` is another user's, who is then named. */
bool file_owner_is_another(const char *data, char ret_user[FILE_OWNER_NAME_BYTES]);
/* For a start that has failed. If the node's directories or its audit log hold a file of another
 * user that this process cannot read, writes a sentence about the first one to stderr. */
void file_owner_report_foreign(const struct config *c);

#endif
