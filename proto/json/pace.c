/* pace: see pace.h. */
#include "proto/json/pace.h"

void pace_look(struct pace *p, uint64_t now_ms, uint32_t n_left)
{
    struct pace_look look = {.ms = now_ms, .n_left = n_left};

    if (!p->has_begun || n_left > p->last.n_left) { /* the first look, or another job */
        *p = (struct pace){.has_begun = true, .from = look, .next = look};
    } else if (now_ms - p->next.ms >= PACE_WINDOW_MS) {
        p->from = p->next;
        p->next = look;
    }
    p->last = look;
}

double pace_rate(const struct pace *p)
{
    uint64_t ms = p->last.ms - p->from.ms;
    uint32_t n = p->from.n_left - p->last.n_left;

    return ms >= PACE_MS_MIN && n >= PACE_STEPS_MIN ? (double)n * 1000 / (double)ms : 0;
}
