/* disk: the data directory: its lock, and this node's identity. See disk.c. */
#ifndef QUOIT_EDGE_DISK_H
#define QUOIT_EDGE_DISK_H

#include "proto/wire/wire.h"

#define DISK_FORMAT 1
#define DISK_WHY_BYTES 1024
#define DISK_PATH_BYTES 4200

/* What to do with an old copy. A format that takes the node's name twice. */
#define DISK_OUTDATED_ADVICE                                                                       \
    "Remove it, and its --log-dir if it has one. Start with --join and the peer address of a "     \
    "member, and run: quoit admin replace %s %s. Only if most nodes were rolled back, see: "       \
    "quoitd accept-loss --help."

struct disk {
    char dir[DISK_PATH_BYTES];
    char store[DISK_PATH_BYTES]; /* DATA/store: exists after disk_open */
    int lock_fd, dir_fd;
    struct wire_id node_id;
    struct wire_id cluster_id; /* zero: none yet */
    bool candidate;            /* no ring of that cluster has ever named this node */
    uint64_t boot;             /* of this run: synced before disk_open returns */
    uint64_t accepted_boot;    /* what lower boots wrote may be lost: disk_accept_loss; 0: none */
    char name[LIMIT_NAME_BYTES + 1];
    bool fresh;    /* the directory was empty: a new node */
    bool outdated; /* an old copy: disk_set_outdated */
    bool retired;  /* was a member, and was removed: disk_set_retired */
    bool stray;    /* formed a cluster by mistake: disk_set_stray */
};

/* Creates the directory if needed, locks it, reads or creates quoit.json, and syncs boot + 1. name
 * "": keep the name on disk, or derive one from the id. 0, or -ERR_IN_USE, -ERR_FORMAT,
 * -ERR_CORRUPT, -ERR_STALE_BOOT, -ERR_WRONG_CLUSTER, -ERR_IO with a sentence in why; after a
 * failure nothing is held. */
int disk_open(struct disk *d, const char *dir, const char *name, char why[DISK_WHY_BYTES]);
void disk_close(struct disk *d);
/* Durably records the node's name. */
int disk_set_name(struct disk *d, const char *name, char why[DISK_WHY_BYTES]);
/* Durably records the cluster, and whether this node is still a candidate in it. */
int disk_set_cluster(struct disk *d, const struct wire_id *cluster_id, bool candidate,
                     char why[DISK_WHY_BYTES]);
/* Durably bars the directory from starting again, because the node has had a later state. If the
 * write fails, the other nodes report it again at the next start. */
int disk_set_outdated(struct disk *d, char why[DISK_WHY_BYTES]);
/* Lifts that bar, and raises the boot above any that the later state has had. Without `is_meant` it
 * only checks that it could. Takes and releases the directory. Errors as of disk_open. */
int disk_accept_loss(const char *dir, bool is_meant, char why[DISK_WHY_BYTES]);

/* Durably bars the directory from starting again, because the node was removed from the cluster. */
int disk_set_retired(struct disk *d, char why[DISK_WHY_BYTES]);

/* Durably bars the directory from starting again, because it was empty and formed its own cluster
 * at an address where another cluster misses a member. */
int disk_set_stray(struct disk *d, char why[DISK_WHY_BYTES]);

void disk_id_text(const struct wire_id *id, char out[2 * WIRE_ID_BYTES + 1]);
int disk_id_parse(const char *text, struct wire_id *ret);

#endif
