/* admission: limits the number of requests that a worker has in flight. Pure. See admission.c. */
#ifndef QUOIT_CORE_ADMISSION_H
#define QUOIT_CORE_ADMISSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Lowest limit, in requests: enough to share syncs and wake-ups, and few enough that a node which
 * serves a thousand requests a second still answers in time. */
#define ADMISSION_MIN 256u
/* Initial limit, in requests. It holds until replies show that more can be served in time. */
#define ADMISSION_FIRST 1024u
/* A request is late once it has used 1/ADMISSION_LATE_PART of its time-out: after that, clients
 * begin to ask other nodes, and the work done here is wasted. No request is late before
 * ADMISSION_LATE_MS, so that a client with a very short time-out cannot lower the limit for all. */
#define ADMISSION_LATE_PART 4u
#define ADMISSION_LATE_MS 100u
/* The limit is reviewed once a window has lasted ADMISSION_WINDOW_MS and at least
 * ADMISSION_WINDOW_MIN requests have ended in it. */
#define ADMISSION_WINDOW_MS 50u
#define ADMISSION_WINDOW_MIN 16u

struct admission {
    uint32_t max, limit;
    uint64_t changed_ms; /* time of the last review; only requests begun since then count */
    uint64_t window_ms;  /* when the first counted request ended */
    uint32_t n, n_late;
    uint64_t allowed_ms; /* sum, over counted requests, of the time after which each is late */
    uint64_t n_ended;
    uint64_t full_ms; /* see admission_note_full; 0: a request has ended in time since */
    bool full;        /* a request found no room in this window */
    bool fell;        /* the limit was too high once, so it now grows slowly */
};

/* The part of a worker's capacity that one kind of request may use: writes, of the requests and of
 * the bytes; reads, of the bytes. When another node hangs, requests of one kind may hold their
 * resources until they time out; the other kind must still find room. */
static inline size_t admission_share(size_t max)
{
    return max - max / 4;
}

void admission_init(struct admission *a, uint32_t max);
/* True if one more request may be admitted while `in_flight` requests are under way. */
bool admission_takes(struct admission *a, uint32_t in_flight);
/* A request has to wait for room. Returns since when that has been so without any request ending in
 * time. */
uint64_t admission_note_full(struct admission *a, uint64_t now_ms);
/* Records the end of a request, whatever its result. patience_ms: its time-out when it began. */
void admission_ended(struct admission *a, uint64_t now_ms, uint64_t begun_ms, uint64_t patience_ms);

#endif
