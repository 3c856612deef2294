/* clean_mark: see clean_mark.h. */
#include "storage/log/clean_mark.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/os/file.h"
#include "storage/record.h"

#define MARK_VALUE_BYTES 28
#define MARK_BYTES (FACT_HEADER_BYTES + MARK_VALUE_BYTES)

bool clean_mark_write(const char *dir, uint64_t log_id, const struct log_place *last)
{
    uint8_t bytes[MARK_BYTES], *value = bytes + FACT_HEADER_BYTES;
    char path[FILE_PATH_BYTES];
    bool ok;
    int fd;

    bytes_put_le(value, log_id, 8);
    bytes_put_le(value + 8, last->seq, 8);
    bytes_put_le(value + 16, last->offset, 8);
    bytes_put_le(value + 24, last->segment, 4);
    fact_header_encode(slice_str(CLEAN_MARK_NAME), slice_of(value, MARK_VALUE_BYTES), bytes);
    if (file_path(dir, CLEAN_MARK_NAME, path) < 0)
        return false;
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    ok = write(fd, bytes, sizeof(bytes)) == (ssize_t)sizeof(bytes) && fsync(fd) == 0;
    close(fd);
    if (!ok)
        clean_mark_clear(dir);
    return ok && file_sync_dir(dir) == 0;
}

bool clean_mark_read(const char *dir, uint64_t log_id, struct log_place *ret)
{
    char bytes[MARK_BYTES + 1];
    char path[FILE_PATH_BYTES];
    struct slice value;
    bool ok;

    *ret = (struct log_place){0};
    ok = file_path(dir, CLEAN_MARK_NAME, path) == 0 &&
         file_read_text(AT_FDCWD, path, bytes, sizeof(bytes)) == MARK_BYTES &&
         fact_decode(slice_str(CLEAN_MARK_NAME), slice_of(bytes, MARK_BYTES), &value) == 0 &&
         bytes_get_le(value.data, 8) == log_id;
    if (ok)
        *ret = (struct log_place){.seq = bytes_get_le(value.data + 8, 8),
                                  .offset = bytes_get_le(value.data + 16, 8),
                                  .segment = (uint32_t)bytes_get_le(value.data + 24, 4)};
    return ok;
}

bool clean_mark_clear(const char *dir)
{
    char path[FILE_PATH_BYTES];

    if (file_path(dir, CLEAN_MARK_NAME, path) < 0 || (unlink(path) != 0 && errno != ENOENT))
        return false;
    return file_sync_dir(dir) == 0;
}
