/* clocks: reads the clocks of the system, and writes dates. Any thread. */
#ifndef QUOIT_PROTO_OS_CLOCKS_H
#define QUOIT_PROTO_OS_CLOCKS_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#define CLOCK_TEXT_BYTES 32u /* any uint64_t of milliseconds fits */

static inline uint64_t clock_read_ms(clockid_t clock)
{
    struct timespec t;

    clock_gettime(clock, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static inline uint64_t clock_read_ns(clockid_t clock)
{
    struct timespec t;

    clock_gettime(clock, &t);
    return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

/* The monotonic clock, for durations and deadlines. */
static inline uint64_t clock_ns(void)
{
    return clock_read_ns(CLOCK_MONOTONIC);
}

/* The processor time of the calling thread. */
static inline uint64_t clock_thread_ns(void)
{
    return clock_read_ns(CLOCK_THREAD_CPUTIME_ID);
}

static inline uint64_t clock_ms(void)
{
    return clock_read_ms(CLOCK_MONOTONIC);
}

/* Milliseconds since 1970. This clock can jump either way. */
static inline uint64_t clock_wall_ms(void)
{
    return clock_read_ms(CLOCK_REALTIME);
}

/* The wall clock minus the monotonic one, rounded up. A stall of the thread cannot raise it. */
int64_t clock_offset_ms(void);
/* User and system time of this process. */
double clock_cpu_seconds(void);
/* Milliseconds since 1970 as 2031-05-01T12:00:00Z or, with_ms, as 2031-05-01T12:00:00.250Z.
 * Returns ret. */
const char *clock_text(uint64_t ms, bool with_ms, char ret[CLOCK_TEXT_BYTES]);

#endif
