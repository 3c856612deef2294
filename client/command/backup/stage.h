/* stage: the folder of the run that is being written.
 *
 * It is called run-N.unfinished until all its files, the manifest last, are synced. One rename then
 * makes it a run. So a crash leaves a whole run or none, and a run that has lost its manifest is
 * not mistaken for an unfinished one. The next stage removes what a crash has left.
 *
 * A lock on a file in the archive keeps out a second backup; it ends with the process. Functions
 * return CLI_OK, or an exit code after a message.
 */
#ifndef QUOIT_CLIENT_BACKUP_STAGE_H
#define QUOIT_CLIENT_BACKUP_STAGE_H

#include "client/command/backup/archive.h"

struct stage {
    uint32_t run;
    struct text path;
    int lock_fd, dir_fd; /* -1: not open */
};

#define STAGE_NONE                                                                                 \
    {                                                                                              \
        .lock_fd = -1, .dir_fd = -1                                                                \
    }

/* Makes the folder `path` if need be, locks it, and opens *archive with the runs that it has. */
int stage_begin(struct stage *s, struct archive *archive, const char *path);
/* Writes the manifest, and makes the stage a run. */
int stage_finish(struct stage *s, const struct archive *archive, struct manifest *m);
/* Removes the stage unless it is finished, and gives up the lock. */
void stage_deinit(struct stage *s);

/* Opens a file of the stage for writing: at its end, or emptied. */
int stage_open(const struct stage *s, const char *name, bool appends, int *ret_fd);
/* Writes and syncs a small file, whose name is set, and sets its size and checksum. */
int stage_put(const struct stage *s, struct stored *file, struct slice bytes);
/* Fills the empty *ret with a file of stage_put; there is room for one more byte. */
int stage_get(const struct stage *s, const struct stored *file, struct buf *ret);
/* Removes the file if it has a name, and forgets that. */
void stage_remove(const struct stage *s, struct stored *file);
/* Reports errno of a write to the file. */
int stage_cannot_write(const struct stage *s, const char *name);

#endif
