/* log_segment: the files of the log. See log_segment.c.
 */
#ifndef QUOIT_STORAGE_LOG_SEGMENT_H
#define QUOIT_STORAGE_LOG_SEGMENT_H

#include <sys/uio.h>

#include "storage/log/log.h"

#define LOG_SEGMENTS_MAX 4096u
/* Fewest segments: one to write into while the other waits to be released. */
#define LOG_SEGMENTS_MIN 2u
#define LOG_SEGMENT_BYTES_MIN (64u << 10)
/* Bytes of zeroes written per sync when a segment is made, so that groups wait behind few. */
#define LOG_STEP_BYTES (2u << 20)
#define LOG_FILE_NAME_BYTES 24

enum log_segment_use {
    LOG_SEGMENT_FREE, /* holds nothing needed; will be overwritten from its start */
    LOG_SEGMENT_HEAD, /* the segment that groups are added to */
    LOG_SEGMENT_USED
};

struct log_segment {
    struct log_segment *next; /* next in the free list */
    uint32_t number;
    int fd;
    uint64_t size;
    /* Under the lock of the log. */
    enum log_segment_use use;
    bool is_tainted;     /* it may hold groups from before log_erase */
    uint64_t last_seq;   /* last durable group in it; 0: none since it became the head */
    uint64_t lsn_max;    /* highest LSN of those groups' records */
    uint64_t lsn_before; /* all of those records have a higher LSN */
};

void log_segment_name(uint32_t number, char name[LOG_FILE_NAME_BYTES]);

/* Lists the numbers of all finished segments, ascending, removes unfinished ones and syncs the
 * directory. The caller frees *ret. 0, -ERR_IO, -ERR_NO_SPACE, -ERR_NO_MEMORY, -ERR_CORRUPT. */
int log_segment_list(int dir_fd, uint32_t **ret, size_t *ret_n, char why[LOG_WHY_BYTES]);
int log_segment_open(int dir_fd, uint32_t number, struct log_segment **ret,
                     char why[LOG_WHY_BYTES]);
/* Makes a segment, zero-written and synced with its directory. 0; 1: cancelled; -ERR_NO_SPACE,
 * -ERR_NO_MEMORY: nothing is left behind; -ERR_IO. */
int log_segment_make(int dir_fd, uint32_t number, uint64_t size, const atomic_bool *cancel,
                     struct log_segment **ret, char why[LOG_WHY_BYTES]);
/* Fills it with zeroes again. Returns as log_segment_make. */
int log_segment_clear(const struct log_segment *s, const atomic_bool *cancel,
                      char why[LOG_WHY_BYTES]);
/* Removes the segment's file and frees s. Syncs the directory, so that a crash leaves no gap in the
 * segment numbers. 0 or -ERR_IO. */
int log_segment_remove(int dir_fd, struct log_segment *s, char why[LOG_WHY_BYTES]);
void log_segment_free(struct log_segment *s); /* accepts NULL */

/* As strerror, for a write into a segment. */
const char *log_segment_write_error(int error);
/* Writes to `why` which step failed at which offset of the segment. Returns -ERR_IO. */
int log_segment_explain(const struct log_segment *s, uint64_t offset, const char *what,
                        const char *error, char why[LOG_WHY_BYTES]);
/* Writes all of iov, which it modifies, and syncs. 0 or -ERR_IO. */
int log_segment_write(const struct log_segment *s, struct iovec *iov, size_t n_iov, uint64_t offset,
                      char why[LOG_WHY_BYTES]);
int log_segment_read(const struct log_segment *s, uint64_t offset, void *to, size_t len,
                     char why[LOG_WHY_BYTES]);

#endif
