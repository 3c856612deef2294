/* admission: limits the number of requests that a worker has in flight.
 *
 * An overloaded node that admits every request finishes none in time: the queue grows until each
 * request waits longer than its client does, and all work is wasted. A worker therefore admits only
 * as many requests as it can finish within a part of their time-out. The rest waits on its
 * connections for a while (../seam/backpressure.h), and is then refused.
 *
 * A fixed limit does not do: with 8192 requests, 1 to 13 % of the peak rate are left at twice that
 * load. So the limit is found the way TCP finds its window:
 *   - If most requests of a window were late, the node is saturated. The limit falls to the number
 *     of requests that the node finishes in half of the allowed time (in flight = rate x time,
 *     Little's law).
 *   - If most were in time and a request found no room, the limit grows. It doubles until it has
 *     been too high once; from then on it grows by an eighth.
 *
 * Only requests that began under the current limit count, so the limit does not change again before
 * its effect is seen. As a result, requests use only a part of their time-out, and the node stays
 * busy.
 *
 * The rule says "most" because one hanging replica makes every write at level ALL late, and no
 * other request.
 *
 * Reads and writes have separate limits. When the disk of another node hangs, writes fill their
 * limit until they time out, and new writes replace them at once; reads go on.
 */
#include "server/core/value/admission.h"

void admission_init(struct admission *a, uint32_t max)
{
    *a = (struct admission){.max = max, .limit = max < ADMISSION_FIRST ? max : ADMISSION_FIRST};
}

bool admission_takes(struct admission *a, uint32_t in_flight)
{
    if (in_flight < a->limit)
        return true;
    a->full = true;
    return false;
}

uint64_t admission_note_full(struct admission *a, uint64_t now_ms)
{
    a->full = true;
    if (!a->full_ms)
        a->full_ms = now_ms;
    return a->full_ms;
}

static uint64_t late_ms(uint64_t patience_ms)
{
    uint64_t ms = patience_ms / ADMISSION_LATE_PART;

    return ms > ADMISSION_LATE_MS ? ms : ADMISSION_LATE_MS;
}

static void shrink(struct admission *a, uint64_t now_ms)
{
    uint32_t least = a->max < ADMISSION_MIN ? a->max : ADMISSION_MIN;
    uint64_t to = a->allowed_ms / 2 / (now_ms - a->window_ms); /* n / time x mean / 2 */

    if (to < a->limit / 16) /* one bad window must not cut the limit further */
        to = a->limit / 16;
    if (to > a->limit - a->limit / 8)
        to = a->limit - a->limit / 8;
    a->limit = to > least ? (uint32_t)to : least;
    a->fell = true;
}

static void grow(struct admission *a)
{
    uint32_t to = a->limit + (a->fell ? a->limit / 8 + 1 : a->limit);

    a->limit = to < a->max ? to : a->max;
}

/* Only requests that begin from now on show whether the limit is right. */
static void begin_window(struct admission *a, uint64_t now_ms)
{
    a->changed_ms = now_ms;
    a->n = a->n_late = 0;
    a->allowed_ms = 0;
    a->full = false;
}

void admission_ended(struct admission *a, uint64_t now_ms, uint64_t begun_ms, uint64_t patience_ms)
{
    uint64_t took_ms = now_ms - begun_ms, allowed_ms = late_ms(patience_ms);

    a->n_ended++;
    if (took_ms < allowed_ms)
        a->full_ms = 0;
    if (begun_ms < a->changed_ms)
        return;
    if (a->n == 0)
        a->window_ms = now_ms;
    a->n++;
    a->n_late += took_ms >= allowed_ms;
    a->allowed_ms += allowed_ms;
    if (now_ms - a->window_ms < ADMISSION_WINDOW_MS || a->n < ADMISSION_WINDOW_MIN)
        return;
    if (2 * a->n_late > a->n)
        shrink(a, now_ms);
    else if (a->full)
        grow(a);
    begin_window(a, now_ms);
}
