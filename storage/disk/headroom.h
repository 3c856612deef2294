/* headroom: computes the space left for puts from the usage of map and file system. Pure. See
 * headroom.c. */
#ifndef QUOIT_STORAGE_HEADROOM_H
#define QUOIT_STORAGE_HEADROOM_H

#include <stdbool.h>
#include <stdint.h>

/* Free space kept for deletes: a percentage of the file system, up to a maximum in bytes. */
#define HEADROOM_KEPT_PERCENT 15u
#define HEADROOM_KEPT_BYTES_MAX (4ull << 30)
/* The log's surplus segments may take 1/HEADROOM_LOG_PART of the space that they and puts share. */
#define HEADROOM_LOG_PART 4u
/* Size of the reserve file: 1/HEADROOM_RESERVE_PART of the file system, up to a maximum in
 * bytes. */
#define HEADROOM_RESERVE_PART 16u
#define HEADROOM_RESERVE_BYTES_MAX (64ull << 20)

struct headroom_look {
    uint64_t map_bytes, used_bytes; /* of the map */
    uint64_t reusable_bytes;        /* unused pages of the data file that occupy disk blocks */
    uint64_t fs_bytes;              /* 0: the file system's size is unknown */
    uint64_t fs_free_bytes;
    uint64_t log_surplus_bytes; /* log segments beyond the minimum, on this file system */
    bool has_reserve;           /* the reserve file is there */
    bool has_runs;              /* records are written to new files */
};

struct room {
    uint64_t puts;    /* bytes left for puts; 0: puts are refused */
    uint64_t needed;  /* bytes left for puts that a read needs (store_op.needed) */
    uint64_t missing; /* bytes that must become free before puts are accepted again; 0: none */
    bool of_map;      /* the map has less room than the file system */
    /* Bytes of the file system that the log may take for more surplus segments. Negative: bytes
     * that the log must give back. */
    int64_t log_spare;
    /* Bytes of unused pages that the data file should give back to the file system. */
    uint64_t file_gives;
};

uint64_t headroom_kept_bytes(uint64_t fs_bytes);
uint64_t headroom_reserve_bytes(uint64_t fs_bytes);
struct room headroom_of(const struct headroom_look *look);

#endif
