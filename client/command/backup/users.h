/* users: the users of a cluster with the hashes of their passwords, its roles and its revoked keys,
 * as the text of a file. Whoever stores that text gives it the mode 0600. */
#ifndef QUOIT_CLIENT_BACKUP_USERS_H
#define QUOIT_CLIENT_BACKUP_USERS_H

#include "client/command/cli.h"

struct users_text {
    struct buf bytes; /* JSON; secret_file_forget wipes and frees it */
    size_t n_users, n_roles, n_revoked;
    /* A sentence for the user, or "": why the text is empty, or that it lacks the passwords. */
    struct text note;
};

/* Fills the zeroed *ret. Its bytes stay empty, with a note, if the user is no administrator; and
 * without one if the cluster is too old to have users. Ends the handle's last list of buckets. 0,
 * or -QUOIT_ERR_x with *ret_result for report_request. */
int users_fetch(struct quoit *q, struct users_text *ret, struct quoit_result *ret_result);

#endif
