/* frame_room: memory for the large frames that clients have begun to send. See frame_room.c. */
#ifndef QUOIT_EDGE_FRAME_ROOM_H
#define QUOIT_EDGE_FRAME_ROOM_H

#include "server/base/list.h"
#include <stdbool.h>
#include <stddef.h>

#define FRAME_ROOMS 3u

struct frame_room {
    size_t frame_bytes_max; /* largest frame that this room takes */
    size_t bytes_max;
    size_t bytes;        /* sum of the announced lengths of its frames */
    struct list waiting; /* connections whose frame did not fit, oldest first */
};

/* Bytes of all rooms together, unless memory is short. */
#define FRAME_ROOMS_BYTES (96u << 20)

/* percent: share of FRAME_ROOMS_BYTES; at least 25, so that two frames of each size fit. */
void frame_rooms_init(struct frame_room *rooms, unsigned percent);
/* The room for a frame of this length, which is at most LIMIT_FRAME_BYTES. */
struct frame_room *frame_room_of(struct frame_room *rooms, size_t frame_len);
bool frame_room_fits(const struct frame_room *room, size_t frame_len);

#endif
