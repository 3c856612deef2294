/* data_path_check: see data_path_check.h. A path that cannot be checked for another reason (no
 * memory, an I/O error) does not count as lost: disk errors are reported elsewhere. */
#include "server/edge/process/data_path_check.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_SEGMENT "log."

static void drop(struct data_path *a)
{
    struct stat st;

    if (stat(a->path, &st) < 0)
        return; /* no file: this path is never checked */
    a->device = st.st_dev;
    a->inode = st.st_ino;
}

void data_paths_record(struct data_paths *a, const struct disk *disk, const char *log_dir)
{
    memset(a, 0, sizeof(*a));
    snprintf(a->list[0].path, sizeof(a->list[0].path), "%s/LOCK", disk->dir);
    snprintf(a->list[1].path, sizeof(a->list[1].path), "%s/data.mdb", disk->store);
    if (log_dir[0])
        snprintf(a->list[2].path, sizeof(a->list[2].path), "%s", log_dir);
    else
        snprintf(a->list[2].path, sizeof(a->list[2].path), "%s/log", disk->store);
    for (uint32_t i = 0; i < DATA_PATH_FILES; i++)
        drop(&a->list[i]);
}

static bool is_lost(const struct data_path *a)
{
    struct stat st;

    if (a->inode == 0)
        return false;
    if (stat(a->path, &st) < 0)
        return errno == ENOENT || errno == ENOTDIR;
    return st.st_dev != a->device || st.st_ino != a->inode;
}

/* O_NOATIME: updating the access time would block on a hung disk. Only the owner may use it. */
static DIR *open_quietly(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOATIME);
    DIR *d = fd < 0 ? opendir(dir) : fdopendir(fd);

    if (!d && fd >= 0)
        close(fd);
    return d;
}

static bool has_no_segment(const char *dir)
{
    bool found = false;
    DIR *d = open_quietly(dir);

    if (!d)
        return false;
    for (struct dirent *e = readdir(d); e && !found; e = readdir(d))
        found = strncmp(e->d_name, LOG_SEGMENT, strlen(LOG_SEGMENT)) == 0;
    closedir(d);
    return !found;
}

const char *data_paths_lost(const struct data_paths *a)
{
    const struct data_path *log = &a->list[DATA_PATH_FILES - 1];

    for (uint32_t i = 0; i < DATA_PATH_FILES; i++)
        if (is_lost(&a->list[i]))
            return a->list[i].path;
    return log->inode && has_no_segment(log->path) ? log->path : NULL;
}
