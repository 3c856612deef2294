/* lmdb_file: an LMDB file that is written once, in key order, and then only read.
 *
 * LMDB writes it, and the mdb_* tools open it (-n, database "blocks"). Readers go down its tree by
 * themselves, with the layout in store_lmdb_page_layout.c. That gives three things that LMDB's
 * cursors cannot: a damaged page is an error instead of a crash, a reader can ask before it touches
 * each page, and an open file needs no descriptor and no transaction.
 */
#ifndef QUOIT_STORAGE_LMDB_FILE_H
#define QUOIT_STORAGE_LMDB_FILE_H

#include "proto/base/slice.h"

/* Levels of a tree. With the longest keys, twelve hold a terabyte. */
#define LMDB_FILE_DEPTH_MAX 12u
/* Bytes of a page that a value cannot use. */
#define LMDB_FILE_PAGE_OVERHEAD 16u

/* What a reader must know of a file. The caller stores it, so LMDB's meta pages are never read. */
struct lmdb_file_shape {
    uint64_t bytes, root;
    uint32_t page_bytes, depth;
};

/* False if this version of LMDB has pages that the reader does not know. */
bool lmdb_file_is_supported(void);

/* ---- writing. All return LMDB's codes, as in store_lmdb_env.h ---- */

struct lmdb_file_writer {
    struct MDB_env *env;
    struct MDB_txn *txn;
    unsigned dbi;
    uint32_t page_bytes;
    uint64_t bytes, unsynced_bytes; /* of all values; of those in the open transaction */
};

/* Call lmdb_file_writer_close whatever the result. The file must not exist. */
int lmdb_file_create(struct lmdb_file_writer *w, const char *path);
/* Adds a key above all others. The caller fills *ret_value before the next call. */
int lmdb_file_append(struct lmdb_file_writer *w, struct slice key, size_t len, uint8_t **ret_value);
/* Makes the content durable, but not the name. There must be a value. */
int lmdb_file_finish(struct lmdb_file_writer *w, struct lmdb_file_shape *ret);
void lmdb_file_writer_close(struct lmdb_file_writer *w);

/* ---- reading: any thread, inside the fault guard ---- */

struct lmdb_file {
    const uint8_t *map; /* NULL: not open */
    struct lmdb_file_shape shape;
};

/* 0; -ERR_CORRUPT: the file is missing or too short; -ERR_NO_MEMORY; -ERR_IO. */
int lmdb_file_open(struct lmdb_file *f, const char *path);
void lmdb_file_close(struct lmdb_file *f);
/* Has the kernel begin to read these bytes of a file. */
void lmdb_file_read_ahead(struct slice bytes);

/* Lets a reader do without pages that are not in memory. */
struct lmdb_page_check {
    bool (*may_touch)(void *ctx, struct slice bytes); /* NULL: all may be touched */
    void *ctx;
};

static inline bool lmdb_may_touch(const struct lmdb_page_check *check, struct slice bytes)
{
    return !check->may_touch || check->may_touch(check->ctx, bytes);
}

/* The caller sets the first two fields. */
struct lmdb_file_cursor {
    const struct lmdb_file *file;
    const struct lmdb_page_check *check;
    struct slice key, value; /* not verified, and the value is not touched */
    unsigned n_levels;
    struct {
        const uint8_t *page;
        int index, n_entries;
    } path[LMDB_FILE_DEPTH_MAX];
};

#define LMDB_FILE_END 1

/* Moves to the first entry above the key; or on by one entry. Returns
 *
 *   0              the cursor has an entry
 *   LMDB_FILE_END  there is none; a step in the other direction comes back
 *   -ERR_CORRUPT   the entry, or a whole subtree, makes no sense; steps go on beyond it
 *   -ERR_NOT_YET   a page may not be touched; the cursor is of no further use */
int lmdb_file_seek(struct lmdb_file_cursor *c, struct slice key);
int lmdb_file_step(struct lmdb_file_cursor *c, bool reverse);

#endif
