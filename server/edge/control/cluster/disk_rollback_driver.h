/* disk_rollback_driver: runs the protocol of server/core/membership that detects a node whose disk
 * was restored to an earlier state. Control thread.
 *
 * The driver stores this node's position (a counter of its durable writes), sends it to a few other
 * nodes, its witnesses, and stores the positions that other nodes send. The protocol's state is
 * kept in the node directory (process/directory.h), because workers need it for their handshakes
 * too.
 */
#ifndef QUOIT_EDGE_DISK_ROLLBACK_DRIVER_H
#define QUOIT_EDGE_DISK_ROLLBACK_DRIVER_H

#include "server/edge/control/cluster/control_links.h"
#include "storage/store.h"

struct disk_rollback_driver {
    uv_timer_t timer;
    bool is_running;
};

/* Reads the rollback state from the store. Call before any thread exchanges a hello. 0 or
 * negative. */
int disk_rollback_driver_load(struct cluster *c);
/* Call with each ring, before the workers get it. */
void disk_rollback_driver_set_ring(struct disk_rollback_driver *d, struct cluster *c);
/* Dials the witnesses that this start waits for. Call when the links know the ring. */
void disk_rollback_driver_ask(struct cluster *c);

/* Checks the hello of a member or a candidate. True: the sender runs on an old copy. Ends the
 * process if this node does. */
bool disk_rollback_driver_is_copy(struct cluster *c, const struct wire_hello *hello);
/* Our own dial has ended: the node has accepted our hello, or was not reached. */
void disk_rollback_driver_dialled(struct cluster *c, const struct control_peer *p);
void disk_rollback_driver_link_up(struct cluster *c, const struct control_peer *p);
void disk_rollback_driver_recv(struct cluster *c, const struct control_peer *from,
                               const struct wire_position *at);
/* Takes every outcome of control's queue, and ignores those of others. */
void disk_rollback_driver_synced(struct cluster *c, const struct store_done *done);

/* Hands the store what is not written yet. Call before the loop's handles are closed. */
void disk_rollback_driver_close(struct disk_rollback_driver *d, struct cluster *c);

#endif
