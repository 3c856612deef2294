/* cold: decides whether a worker may read the data file itself, or would wait for the disk.
 *
 *        2 faults in one wake-up, or > 2 % of the last 1000 reads
 *   warm ---------------------------------------------------------> cold
 *        <---------------------------------------------------------
 *        1 in 64 is tried nevertheless: <= 0.5 % of the last 256 of those
 *
 * A read of a page that is not in memory blocks its thread, and every client of that thread, for
 * one disk read (60 us to milliseconds). That cannot be predicted, so the thread's count of major
 * page faults is checked afterwards. A few faults in large wake-ups may flip the state back and
 * forth; either state is acceptable then. Pure: no clock, no I/O.
 */
#ifndef QUOIT_STORAGE_COLD_H
#define QUOIT_STORAGE_COLD_H

#include <stdbool.h>
#include <stdint.h>

#define COLD_FAULTS_AT_ONCE 2u
#define COLD_WINDOW_READS 1000u
#define COLD_WINDOW_FAULTS 20u
#define COLD_TRY_ONE_IN 64u
#define COLD_TRIES 256u
#define COLD_TRY_FAULTS 1u
/* Reads that share one look at the faults while none was seen. Each may wait unnoticed. */
#define COLD_UNWATCHED_READS 16u

struct cold {
    bool on;
    uint32_t n_reads, n_faults; /* of the window; while cold n_reads counts the tries only */
    uint32_t turn;
};

/* True if the next read should be handed to a thread that may wait. */
bool cold_defers(struct cold *c);
/* Call after a wake-up with reads. n_reads: reads that the thread made without handing them over
 * first. n_faults: major page faults of all its reads. */
void cold_note(struct cold *c, uint32_t n_reads, uint64_t n_faults);

#endif
