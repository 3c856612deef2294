/* fs_kind: file systems that need special care.
 *
 * A store relies on being able to overwrite allocated blocks on a full disk. The log needs that,
 * and so does LMDB's lock.mdb, which is written through a memory map: without a block for the write
 * the process gets a signal.
 *
 *   btrfs       copies on write, so overwriting needs space. Files made in a directory with the
 *               attribute "no copy on write" (chattr +C) are exempt: new directories get it
 *   XFS         `cp` makes a copy that shares blocks (a reflink), and writing to either file then
 *               needs space. Files that must never need space are given their own blocks again
 *   network     locks and maps of two machines do not agree: lmdb.h says not to use it there
 */
#include "storage/disk/fs_kind.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

/* Not in linux/magic.h. */
#define LUSTRE_SUPER_MAGIC 0x0bd00bd0u

static unsigned magic_of(int fd)
{
    struct statfs fs;

    return fstatfs(fd, &fs) == 0 ? (unsigned)fs.f_type : 0;
}

static bool is_network(unsigned magic)
{
    switch (magic) {
    case NFS_SUPER_MAGIC:
    case SMB_SUPER_MAGIC:
    case CIFS_SUPER_MAGIC:
    case SMB2_SUPER_MAGIC:
    case AFS_SUPER_MAGIC:
    case CEPH_SUPER_MAGIC:
    case CODA_SUPER_MAGIC:
    case V9FS_MAGIC:
    case LUSTRE_SUPER_MAGIC:
        return true;
    default:
        return false;
    }
}

void fs_kind_prepare(int dir_fd)
{
    int flags = 0;

    if (magic_of(dir_fd) != BTRFS_SUPER_MAGIC || ioctl(dir_fd, FS_IOC_GETFLAGS, &flags) != 0)
        return;
    flags |= FS_NOCOW_FL;
    (void)ioctl(dir_fd, FS_IOC_SETFLAGS, &flags); /* on failure fs_kind_warning reports it */
}

static bool is_copied_on_write(int fd, unsigned magic)
{
    int flags = 0;

    return magic == BTRFS_SUPER_MAGIC && ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 &&
           !(flags & FS_NOCOW_FL);
}

bool fs_kind_warning(int fd, const char *dir, char why[FS_KIND_WHY_BYTES])
{
    unsigned magic = magic_of(fd);

    if (is_network(magic))
        snprintf(
            why, FS_KIND_WHY_BYTES,
            "%.250s is on a network file system: locks and memory maps are not reliable there, "
            "and data may be lost. Use a disk of this machine",
            dir);
    else if (is_copied_on_write(fd, magic))
        snprintf(why, FS_KIND_WHY_BYTES,
                 "btrfs copies %.250s on each write: if its disk is ever full, the node ends. Stop "
                 "it, and copy its files with `cp -r --reflink=never` into a new directory that "
                 "has had `chattr +C`",
                 dir);
    else
        return false;
    return true;
}

bool fs_kind_unshare(int fd)
{
    struct stat st;

    if (magic_of(fd) != XFS_SUPER_MAGIC || fstat(fd, &st) != 0 || st.st_size == 0)
        return true;
    return fallocate(fd, FALLOC_FL_UNSHARE_RANGE, 0, st.st_size) == 0 ||
           (errno != ENOSPC && errno != EDQUOT); /* other errors: a file system without reflinks */
}
