/* secret_file: small files that only their owner may read: keys, tokens and what belongs to them.
 * All functions block, and return 0, or -1 with errno set. */
#ifndef QUOIT_PROTO_TLS_SECRET_FILE_H
#define QUOIT_PROTO_TLS_SECRET_FILE_H

#include "proto/os/file.h"

/* Fills the empty *ret, in one allocation. EFBIG: there are more than bytes_max bytes. */
int secret_file_read(const char *path, size_t bytes_max, struct buf *ret);
int secret_file_read_fd(int fd, size_t bytes_max, struct buf *ret);
/* Wipes the bytes, and leaves the buf empty. */
void secret_file_forget(struct buf *bytes);

/* Makes or replaces the file, with mode 0600. After a crash the file is the old or the new one. */
int secret_file_write(const char *path, struct slice bytes);
/* Makes the folder and those above it that are missing, with mode 0700. It may exist. */
int secret_file_make_folder(const char *path);
/* Makes the entry of `path` in its folder durable. */
int secret_file_sync_parent(const char *path);

#endif
