/* unpack: decompresses gzip and zstd piece by piece, so that memory stays bounded for files of any
 * size. Pure; uses zlib and libzstd.
 *
 * A file may have several parts one after the other, as `cat a.gz b.gz` makes it. zstd keeps a
 * window of the text in memory: a few MiB, or as much as `zstd --long` has chosen, up to 2 GiB.
 */
#ifndef QUOIT_CLIENT_UNPACK_H
#define QUOIT_CLIENT_UNPACK_H

#include "proto/slice.h"

enum packing {
    PACKING_NONE,
    PACKING_GZ,
    PACKING_ZST
};

struct unpack;

/* The compression that the first bytes of a file indicate. */
enum packing unpack_kind(struct slice first);

/* `kind` must not be PACKING_NONE. NULL: out of memory. */
struct unpack *unpack_new(enum packing kind);
void unpack_free(struct unpack *u);

/* Consumes bytes from the front of *in and appends the decompressed bytes. 1: call again, even
 * without more input; 0: *in is used up; -ERR_CORRUPT: another format, or damaged;
 * -ERR_NO_MEMORY. */
int unpack_some(struct unpack *u, struct slice *in, struct buf *out);
/* True if the input read up to now ends at the end of a part. */
bool unpack_is_whole(const struct unpack *u);

#endif
