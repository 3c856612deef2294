/* atomic_dir: replaces a folder of keys and certificates as a whole.
 *
 * The new files are written and synced in a hidden folder beside the old one, and then the two
 * change places in one rename. So a crash or a full disk leaves the old files or the new ones, and
 * never a key with another key's certificate. The caller holds the lock of ca.h.
 *
 * What is replaced keeps its owner, group and mode, but a key gives no rights to others.
 */
#ifndef QUOIT_CLIENT_CERT_ATOMIC_DIR_H
#define QUOIT_CLIENT_CERT_ATOMIC_DIR_H

#include "proto/tls/secret_file.h"

struct atomic_dir_file {
    const char *name;
    struct slice bytes; /* empty: the folder is to have no such file */
};

/* Files of the old folder that `files` does not name are kept. CLI_OK, or CLI_ERROR after a
 * message. */
int atomic_dir_replace(const char *path, const struct atomic_dir_file *files, size_t n_files);
/* Writes one file of a folder, which it makes if need be. CLI_OK, or CLI_ERROR after a message. */
int atomic_dir_put(const char *path, const char *name, struct slice bytes);
/* Fills the empty *ret; the caller ends it with secret_file_forget. CLI_OK, or CLI_ERROR after a
 * message. */
int atomic_dir_read(const char *file, struct buf *ret);
/* Like atomic_dir_read, and tidies what editors do to a PEM file. */
int atomic_dir_read_pem(const char *file, struct buf *ret);
/* True unless the entry is known to be missing. */
bool atomic_dir_has(const char *path, const char *name);

#endif
