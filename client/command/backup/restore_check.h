/* restore_check: what would make a restore of the newest backup refuse a new, empty cluster.
 * `backup` and `--verify` report it, so that nobody learns of it on the day of the disaster.
 *
 * It reads only manifests and users. Each refusal in ../restore/ that follows from the backup has
 * its counterpart here. Those that follow from what a cluster holds already are left to
 * `restore --dry-run`.
 */
#ifndef QUOIT_CLIENT_BACKUP_RESTORE_CHECK_H
#define QUOIT_CLIENT_BACKUP_RESTORE_CHECK_H

#include "client/command/backup/archive.h"

/* Arrays of sentences without a full stop. */
struct restore_check {
    json_t *warnings; /* a plain restore fails, however the cluster is set up */
    json_t *needs;    /* what the cluster must be given first */
};

/* With `bucket`, that is restored alone. now_ms is the time since 1970. */
struct restore_check restore_check_of(struct archive *a, const char *bucket, uint64_t now_ms);
void restore_check_deinit(struct restore_check *r);

#endif
