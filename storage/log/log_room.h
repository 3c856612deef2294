/* log_room: computes how many bytes the log can admit and be sure to fit. Pure. See log_room.c. */
#ifndef QUOIT_STORAGE_LOG_ROOM_H
#define QUOIT_STORAGE_LOG_ROOM_H

#include "storage/log/log.h"

/* Limits that follow from the segment size. */
struct log_room_limits {
    uint64_t group_bytes; /* largest size on disk of a group of several records */
    uint64_t atom_bytes;  /* largest size on disk of any group: the largest record alone */
    uint64_t reserve_bytes;
    uint64_t ahead_bytes;   /* least space to keep ready ahead of the head */
    uint64_t segment_bytes; /* size of a new segment; next field: its least size */
    uint64_t segment_bytes_min;
};

#define LOG_ROOM_CLASSES 20u

/* Accounts for the lists that are admitted and not yet placed in a group. */
struct log_room {
    struct log_room_limits limits;
    uint64_t charged;
    uint32_t classes; /* a bit for each class whose n_of_class is not 0 */
    uint32_t n_of_class[LOG_ROOM_CLASSES];
    uint64_t atom_of_class[LOG_ROOM_CLASSES]; /* largest since the class was empty */
};

/* segment_bytes: of log_options, not 0. */
void log_room_init(struct log_room *r, uint32_t segment_bytes);

/* Most bytes of records in one piece, record headers included. */
size_t log_room_piece_bytes(const struct log_room *r);
/* The largest record, header included. */
size_t log_room_record_bytes(const struct log_room *r);

/* Most disk space that a list of `bytes` can take; 0 for an empty list. */
uint64_t log_room_charge(const struct log_room *r, size_t bytes);
/* Size on disk of the largest group to expect from the lists charged and one more of `bytes`. */
uint64_t log_room_atom(const struct log_room *r, size_t bytes);
void log_room_take(struct log_room *r, size_t bytes);
void log_room_give(struct log_room *r, size_t bytes);

/* Sums the space in consecutive stretches of free blocks that groups of at most `atom` bytes are
 * sure to be able to use. Start with {0}. */
struct log_room_sum {
    uint64_t before; /* usable bytes of all stretches but the last */
    uint64_t last;
};
void log_room_add(struct log_room_sum *sum, uint64_t atom, uint64_t bytes);

static inline uint64_t log_room_total(const struct log_room_sum *sum)
{
    return sum->before + sum->last;
}

#endif
