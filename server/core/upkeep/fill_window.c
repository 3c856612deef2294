/* fill_window: how many more requests the fills of a worker keep in flight to a distant source.
 *
 * A comparison has one request in flight, so a long link needs many comparisons. The window grows
 * by one with each timely reply, and so doubles in a round trip. It shrinks by one with each late
 * reply: the link is then full, and clients' requests queue behind the copies. The rate
 * (fill_pace.c) applies all the same.
 */
#include "proto/base/number.h"
#include "server/core/upkeep/fill.h"

/* A reply that takes more round trips than this has waited in a queue. */
#define TIMELY_TRIPS 3u

uint32_t fill_window(const struct worker *w, uint32_t node)
{
    return w->fills->windows.of[node];
}

static void set_window(struct fill_windows *windows, uint32_t node, uint32_t n)
{
    windows->sum = windows->sum - windows->of[node] + n;
    windows->of[node] = n;
}

void fill_note_reply(struct worker *w, uint32_t node, uint64_t took_ms)
{
    uint64_t rtt_ms = worker_distance_ms(w, node), n = fill_window(w, node);

    n = took_ms <= TIMELY_TRIPS * rtt_ms ? n + 1 : minus_u64(n, 1);
    n = min_u64(n, FILL_BYTES_PER_S / FILL_QUESTION_BYTES * rtt_ms / 1000);
    n = min_u64(n, rtt_ms < FILL_FAR_MS ? 0 : ANTIENTROPY_FAR_COPIES);
    set_window(&w->fills->windows, node, (uint32_t)n);
}

void fill_note_timeout(struct worker *w, uint32_t node)
{
    set_window(&w->fills->windows, node, 0);
}
