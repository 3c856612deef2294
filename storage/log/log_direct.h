/* log_direct: groups go to disk past the page cache. See log_direct.c.
 */
#ifndef QUOIT_STORAGE_LOG_DIRECT_H
#define QUOIT_STORAGE_LOG_DIRECT_H

#include "storage/log/log_segment.h"

struct log_direct {
    const struct log_segment *segment; /* the segment that fd is open on, or NULL */
    int fd;
    bool refused; /* the file system does not support direct writes */
    uint8_t *buffer;
};

/* 0 or -ERR_NO_MEMORY. */
int log_direct_init(struct log_direct *d);
void log_direct_deinit(struct log_direct *d);

/* Writes a group, a whole number of blocks, and syncs it. 1: it is on disk; 0: a direct write is
 * not possible, so write all of it with log_segment_write; -ERR_IO: the disk's content is
 * unknown. */
int log_direct_write(struct log_direct *d, const struct log_segment *s, const struct iovec *iov,
                     size_t n_iov, uint64_t offset, char why[LOG_WHY_BYTES]);

#endif
