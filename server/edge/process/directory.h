/* directory: the process-wide numbers of nodes, and what was last heard of each. Thread-safe. */
#ifndef QUOIT_EDGE_DIRECTORY_H
#define QUOIT_EDGE_DIRECTORY_H

#include "proto/wire/wire.h"
#include "server/core/membership/token_history.h"
#include "server/edge/process/sockaddr.h"
#include <pthread.h>

/* Nodes that one process can number in its lifetime: members of rings, and some candidates. The
 * core has the same limit. */
#define DIRECTORY_NODES_MAX LIMIT_NODES_MAX
#define DIRECTORY_NONE UINT32_MAX
/* Entries of the hash table of ids, which is thus at most half full. */
#define DIRECTORY_ENTRIES (2 * DIRECTORY_NODES_MAX)

/* The versions that a node supports, from its own hello. Reports by other nodes are ignored. */
struct directory_speech {
    uint32_t protocol;                /* 0: no hello yet */
    uint32_t level_least, level_most; /* cluster levels that it supports */
    char software[LIMIT_NAME_BYTES + 1];
};

struct directory {
    pthread_mutex_t lock;
    uint32_t n;
    uint64_t started_ms; /* wall clock */
    struct directory_node {
        struct wire_id id;
        uint64_t boot;          /* highest heard of; 0 = none yet */
        uint64_t start;         /* start number of the first process heard with that boot */
        struct blob *past;      /* the earlier starts in that process's hello; may be NULL */
        struct address address; /* the peer address that it announced; host "": unknown */
        struct directory_speech speech;
    } nodes[DIRECTORY_NODES_MAX];
    uint16_t by_id[DIRECTORY_ENTRIES]; /* 1 + a handle, or 0; with linear probing */
    struct disk_rollback rollback;     /* changed by control alone */
};

/* This node gets handle 0. */
void directory_init(struct directory *d, const struct wire_id *own_id, uint64_t own_boot,
                    uint64_t own_start);
void directory_deinit(struct directory *d);
/* The node's handle, assigned if it has none; DIRECTORY_NONE when the directory is full. */
uint32_t directory_intern(struct directory *d, const struct wire_id *id);
uint32_t directory_find(struct directory *d, const struct wire_id *id);
/* The peer address that the node last announced. False: it has announced none. */
bool directory_address(struct directory *d, uint32_t node, struct address *ret);
void directory_set_address(struct directory *d, uint32_t node, const struct address *address);
/* All zero for DIRECTORY_NONE, the handle of members that came after the directory was full. */
void directory_speech(struct directory *d, uint32_t node, struct directory_speech *ret);
/* Records the versions in a hello; true if they are new or changed. The hello of an old copy of the
 * node is ignored, with false. */
bool directory_set_speech(struct directory *d, uint32_t node, const struct wire_hello *hello);
/* Handles given out. */
uint32_t directory_n(struct directory *d);
/* Checks a node's boot and start. 0: they are recorded. -ERR_STALE_BOOT: a higher boot was heard
 * before, or the same boot with another start. */
int directory_check_boot(struct directory *d, uint32_t node, const struct wire_hello *hello);
/* Checks and renews a feed consumer's history. 0; -ERR_TOO_OLD: it was abandoned; -ERR_NOT_YET: or
 * else this node is an old copy, which it is about to learn. */
int directory_renew_history(struct directory *d, const struct wire_ring *ring, uint64_t wall_ms,
                            struct wire_feed_history *history);

/* The rollback state, for use until directory_unlock. */
struct disk_rollback *directory_lock_rollback(struct directory *d);
void directory_unlock(struct directory *d);
/* Adds the rollback state to a hello for that node; DIRECTORY_NONE: it is not known who gets it. */
void directory_say_rollback(struct directory *d, uint32_t node, struct wire_hello *hello);

#endif
