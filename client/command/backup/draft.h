/* draft: the folder of the run that is being written.
 *
 * It is called run-N.unfinished until all its files, the manifest last, are synced. One rename then
 * makes it a run. So a crash leaves a whole run or none, and a run that has lost its manifest is
 * not mistaken for an unfinished one. The next draft removes what a crash has left.
 *
 * A lock on a file in the archive keeps out a second backup; it ends with the process. Functions
 * return CLI_OK, or an exit code after a message.
 */
#ifndef QUOIT_CLIENT_BACKUP_DRAFT_H
#define QUOIT_CLIENT_BACKUP_DRAFT_H

#include "client/command/backup/archive.h"

struct draft {
    uint32_t run;
    struct text path;
    int lock_fd, dir_fd; /* -1: not open */
};

#define DRAFT_NONE                                                                                 \
    {                                                                                              \
        .lock_fd = -1, .dir_fd = -1                                                                \
    }

/* Makes the folder `path` if need be, locks it, and opens *archive with the runs that it has. */
int draft_begin(struct draft *d, struct archive *archive, const char *path);
/* Writes the manifest, and makes the draft a run. */
int draft_finish(struct draft *d, const struct archive *archive, struct manifest *m);
/* Removes the draft unless it is finished, and gives up the lock. */
void draft_deinit(struct draft *d);

/* Opens a file of the draft for writing: at its end, or emptied. */
int draft_open(const struct draft *d, const char *name, bool appends, int *ret_fd);
/* Writes and syncs a small file, whose name is set, and sets its size and checksum. */
int draft_put(const struct draft *d, struct stored *file, struct slice bytes);
/* Fills the empty *ret with a file of draft_put; there is room for one more byte. */
int draft_get(const struct draft *d, const struct stored *file, struct buf *ret);
/* Removes the file if it has a name, and forgets that. */
void draft_remove(const struct draft *d, struct stored *file);
/* Reports errno of a write to the file. */
int draft_cannot_write(const struct draft *d, const char *name);

#endif
