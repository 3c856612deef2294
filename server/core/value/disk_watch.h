/* disk_watch: decides whether a node is running out of disk space for writes, and how soon. Pure.
 * See disk_watch.c. */
#ifndef QUOIT_CORE_DISK_WATCH_H
#define QUOIT_CORE_DISK_WATCH_H

#include <stdbool.h>
#include <stdint.h>

/* Percentage of used space from which the state is DISK_LOW; see DISK_WATCH_ROOM_MAX. */
#define DISK_WATCH_PERCENT 85u
/* Free bytes from which DISK_WATCH_PERCENT does not apply: four times the reserve that a large disk
 * keeps for deletes. */
#define DISK_WATCH_ROOM_MAX (16ull << 30)
/* Percentage of used space from which the state is DISK_LOW if the room will run out within
 * DISK_WATCH_SOON_MS. The rate of filling is measured over DISK_WATCH_PACE_MS, with
 * DISK_WATCH_MARKS samples. */
#define DISK_WATCH_PACE_PERCENT 50u
#define DISK_WATCH_SOON_MS (60u * 60000u)
#define DISK_WATCH_PACE_MS (10u * 60000u)
#define DISK_WATCH_MARKS 10u
/* An improvement is reported only after it has lasted this long: near a limit the state flips back
 * and forth. */
#define DISK_WATCH_CALM_MS 10000u

enum disk_state {
    DISK_HAS_ROOM = 0,
    DISK_LOW, /* little room is left */
    DISK_FULL /* writes are refused */
};

/* One measurement: the space open to writes, in the map or on the disk, whichever has less room. */
struct disk_look {
    uint64_t used_bytes, room_bytes;
    bool refuses; /* writes are refused for lack of room */
    bool planned; /* a job is filling this node, and its plan has checked the room */
};

/* All zero before the first measurement. `state` is the current state, `told` the reported one. */
struct disk_watch {
    enum disk_state state, told;
    uint32_t percent;  /* of the space is used; 100: writes are refused */
    uint64_t left_ms;  /* time until full at the current rate; 0: not soon */
    uint64_t worse_ms; /* when `state` was last at least as bad as `told` */
    uint64_t marked_ms[DISK_WATCH_MARKS], marked_room[DISK_WATCH_MARKS]; /* samples, newest first */
    uint32_t n_marks;
};

/* Takes a measurement. now_ms must not be 0 and must not decrease. Returns true if `told` has
 * changed: the caller should log it. */
bool disk_watch_look(struct disk_watch *w, uint64_t now_ms, const struct disk_look *look);

#endif
