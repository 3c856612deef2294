/* state_file: the file in which `quoit watch --state` saves its resume token, as one line.
 *
 * The file is replaced by rename, so a lock on it would be lost. The lock is therefore on
 * FILE.lock, which is removed on exit; one left behind by a killed watch is harmless.
 */
#ifndef QUOIT_CLIENT_STATE_FILE_H
#define QUOIT_CLIENT_STATE_FILE_H

#include "proto/os/file.h"

/* Zeroed: there is none. */
struct state_file {
    const char *name; /* as it was typed */
    char path[FILE_PATH_BYTES], lock_path[FILE_PATH_BYTES + sizeof(".lock")];
    bool is_locked;
    int lock_fd;
    struct buf line; /* the last token, and a byte for its end; empty: there is none yet */
    bool is_stale;   /* the file has an older one */
};

void state_file_deinit(struct state_file *state);

/* Locks the file, and reads it if it exists. CLI_OK, or an exit code after a message. */
int state_file_open(struct state_file *state, const char *name);
/* The last token, or NULL. */
const char *state_file_token(const struct state_file *state);
/* Keeps the token for the next state_file_save. 0 or -QUOIT_ERR_NO_MEMORY. */
int state_file_note(struct state_file *state, const char *token);
/* CLI_OK, or an exit code after a message. */
int state_file_save(struct state_file *state);

#endif
