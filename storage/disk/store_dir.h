/* store_dir: the file STORE, which records that a directory holds a store, and in which format. */
#ifndef QUOIT_STORAGE_STORE_DIR_H
#define QUOIT_STORAGE_STORE_DIR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STORE_DIR_NAME "STORE"
#define STORE_DIR_DATA "data.mdb"
#define STORE_DIR_LOCK "lock.mdb"
#define STORE_DIR_WHY_BYTES 256

/* The message for a store whose format this build does not know (store.h). */
#define STORE_FORMAT_WHY                                                                           \
    "written by another version of quoit, in a store format that this one does not know; start "   \
    "that version or a newer one"

/* Checks the directory before the data file is opened, and removes the remains of an unfinished
 * creation. 0: open it; *ret_format is the format in STORE. 1: the directory has no STORE, is new
 * or was unfinished; call store_dir_mark after the first commit. -ERR_FORMAT, -ERR_CORRUPT, -ERR_IO
 * with a message in why. */
int store_dir_begin(const char *dir, uint32_t *ret_format, char why[STORE_DIR_WHY_BYTES]);
/* Writes the format into STORE, durably. From then on a missing data file means lost data, not a
 * new store. Errors, with a message in why: -ERR_NO_SPACE, -ERR_NO_MEMORY: STORE is unchanged;
 * -ERR_IO: a write or sync has failed. */
int store_dir_mark(const char *dir, uint32_t format, char why[STORE_DIR_WHY_BYTES]);

#endif
