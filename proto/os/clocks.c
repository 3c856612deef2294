/* clocks: see clocks.h. */
#include "proto/os/clocks.h"

#include <stdio.h>
#include <sys/resource.h>

/* A thread hardly stalls in each of this many readings. */
#define OFFSET_READINGS 3

int64_t clock_offset_ms(void)
{
    int64_t most_ms = INT64_MIN;

    for (int i = 0; i < OFFSET_READINGS; i++) {
        struct timespec wall, now;

        clock_gettime(CLOCK_REALTIME, &wall);
        clock_gettime(CLOCK_MONOTONIC, &now);
        int64_t ns = wall.tv_nsec - now.tv_nsec;
        int64_t ms = (int64_t)(wall.tv_sec - now.tv_sec) * 1000 + ns / 1000000 + (ns % 1000000 > 0);
        if (ms > most_ms)
            most_ms = ms;
    }
    return most_ms;
}

double clock_cpu_seconds(void)
{
    struct rusage u = {0};

    getrusage(RUSAGE_SELF, &u);
    return (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
           (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

const char *clock_text(uint64_t ms, bool with_ms, char ret[CLOCK_TEXT_BYTES])
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm = {0};

    gmtime_r(&seconds, &tm);
    size_t len = strftime(ret, CLOCK_TEXT_BYTES, "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(ret + len, CLOCK_TEXT_BYTES - len, with_ms ? ".%03uZ" : "Z", (unsigned)(ms % 1000));
    return ret;
}
