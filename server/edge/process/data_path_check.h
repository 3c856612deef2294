/* data_path_check: checks that the data paths still lead to the files that this node has open.
 *
 * A process keeps working on files that were deleted, replaced, or hidden by a mount, and loses the
 * data at its next start. So device and inode of each path are recorded once and compared every
 * second. Control thread only.
 */
#ifndef QUOIT_EDGE_DATA_PATH_CHECK_H
#define QUOIT_EDGE_DATA_PATH_CHECK_H

#include "server/edge/process/disk.h"
#include <sys/types.h>

/* The lock, the data file, the log's directory. Log segments come and go: at least one must
 * exist. */
#define DATA_PATH_FILES 3u

struct data_paths {
    struct data_path {
        char path[DISK_PATH_BYTES + 16];
        dev_t device;
        ino_t inode;
    } list[DATA_PATH_FILES];
};

/* Records the paths; the store must be open. log_dir "": inside the store's directory. */
void data_paths_record(struct data_paths *a, const struct disk *disk, const char *log_dir);
/* The first path that no longer leads to its file, or NULL. */
const char *data_paths_lost(const struct data_paths *a);

#endif
