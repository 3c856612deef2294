/* store_lmdb_erase: erases the remains of deleted values from the data file, in steps between the
 * apply thread's transactions. Both functions return 0, -ERR_IO, -ERR_NO_SPACE, -ERR_NO_MEMORY,
 * -ERR_CORRUPT, or -ERR_UNSUPPORTED if the layout of LMDB's pages is not known. */
#ifndef QUOIT_STORAGE_STORE_LMDB_ERASE_H
#define QUOIT_STORAGE_STORE_LMDB_ERASE_H

#include "storage/lmdb/store_lmdb_env.h"

/* Zeroed: at the beginning. */
struct lmdb_erasure {
    unsigned tree;
    size_t after_len;
    uint8_t after[511]; /* LMDB's longest key */
    uint64_t bytes;     /* of the pages that it has passed */
    bool has_begun, has_ended;
};

/* Clears the unused bytes of the pages that are in use. */
int lmdb_erase_slack(struct lmdb_env *e, struct lmdb_erasure *at);
/* As lmdb_give_back, and writes zeros where it cannot punch a hole. (store_lmdb_punch_holes.c) */
int lmdb_erase_free_pages(struct lmdb_env *e, uint64_t *at);
/* The oldest commit that any process reads; 0: none, or unknown. (store_lmdb_external_readers.c) */
uint64_t lmdb_oldest_snapshot(struct lmdb_env *e);

#endif
