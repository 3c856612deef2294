/* log_reader: lists, reads and prunes the log of a continuous backup (segment.h).
 *
 * A function that returns false leaves a message in the catalog's `why`.
 */
#ifndef QUOIT_CLIENT_BACKUP_LOG_READER_H
#define QUOIT_CLIENT_BACKUP_LOG_READER_H

#include "client/command/shared/backups/catalog.h"
#include "client/command/shared/backups/segment.h"

struct log_window {
    size_t first, last;      /* indexes of its folders */
    uint64_t from_ms, to_ms; /* its first and last restore point */
    uint64_t caught_up_ms;   /* as of the last one */
    bool is_damaged;         /* at its end, which may really be later */
    json_t *header;          /* of its last block; may be NULL */
};

struct log {
    struct catalog *catalog;
    struct segment_folder *folders; /* by session, then by number */
    size_t n_folders;
    struct log_window *windows; /* the newest first */
    size_t n_windows;
    struct segment_folder *ends; /* the end markers */
    size_t n_ends;
};

/* A pass over consecutive folders of one session, which fails if a block is missing. */
struct log_walk {
    bool (*take)(struct log_walk *walk, const struct block *block); /* may be NULL */
    void *ctx;
    bool is_done; /* `take` sets it to end the pass */

    size_t folder;  /* of the present block */
    uint64_t block; /* its number */
    uint64_t n_files, n_bytes;
    bool is_torn;    /* the last segment that was read ends in a torn block */
    bool is_damaged; /* the pass has failed over the contents of a file */
};

/* Lists the folders, of which there may be none. The log is to be closed also after a failure. */
bool log_open(struct log *log, struct catalog *a);
void log_close(struct log *log);
/* Finds the windows. It leaves out restore points whose base has been deleted. */
bool log_find_windows(struct log *log);
/* False if the windows do not reach end marker i, unless that has been pruned with its base. */
bool log_check_end(const struct log *log, size_t i);
/* "" after a clean stop. Otherwise a sentence, since nothing shows whether files are missing. */
struct text log_open_end(const struct log_window *w);
bool log_walk(const struct log *log, size_t first, size_t last, struct log_walk *walk);
/* Reads the first block of folder i, whose window is not 0. Gives the catalog's index of the base,
 * and the index of the folder from which the log is replayed on top of it. */
bool log_find_base(const struct log *log, size_t i, size_t *ret_run, size_t *ret_from);
/* Appends the window's gaps to `list`, in the form of segment.h. */
bool log_find_gaps(const struct log *log, const struct log_window *w, json_t *list);
/* The manifest of a folder's base. NULL: it is deleted or unreadable. */
const struct manifest *log_base(const struct log *log, size_t folder);
/* Flags the catalog's runs on which restore points since start_ms may build. */
bool log_mark_bases(const struct log *log, uint64_t start_ms, bool *is_base);
/* Deletes the folders that no remaining run can use. A session that has begun a folder since
 * abandoned_ms may still add runs. */
bool log_prune(const struct log *log, uint64_t abandoned_ms);

#endif
