/* stretch: see stretch.h. A weight is fixed before its stretch begins, so it does not depend on the
 * stretch's length. */
#include "server/edge/worker/stretch.h"

static uint32_t bucket_of(uint64_t ns)
{
    uint32_t i = 0;

    while (i + 1 < STRETCH_BUCKETS && ns > (uint64_t)STRETCH_FIRST_US * 1000 << i)
        i++;
    return i;
}

uint64_t stretch_note(struct stretches *s, uint64_t cpu_ns)
{
    uint64_t ns = s->weight ? cpu_ns - s->begun_ns : 0;

    meter_add(&s->ns[bucket_of(ns)], ns * s->weight);
    s->begun_ns = cpu_ns;
    if (s->n_watched > 0) {
        s->n_watched--;
        s->weight = 1;
    } else if (s->weight == 0) {
        s->weight = STRETCH_SAMPLE;
    } else {
        s->weight = 0;
        s->n_skipped = STRETCH_SAMPLE - 2;
    }
    return ns;
}
