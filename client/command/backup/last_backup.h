/* last_backup: tells the cluster about finished backups, for its status and metrics. */
#ifndef QUOIT_CLIENT_BACKUP_LAST_BACKUP_H
#define QUOIT_CLIENT_BACKUP_LAST_BACKUP_H

#include "client/command/backup/manifest.h"

/* Reports the buckets of which the finished run has all keys. A failure is only a warning. */
void last_backup_report(const struct cli *cli, const struct manifest *run);
/* `backup --unmonitor`. Returns the exit code. */
int last_backup_forget(struct cli *cli);

#endif
