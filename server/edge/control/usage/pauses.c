/* pauses: see pauses.h. Pauses are kept exactly, not in a histogram: they are few, and operators
 * compare them with a time that they have promised. */
#include "server/edge/control/usage/pauses.h"

#include <stdlib.h>

void pauses_add(struct pauses *p, uint64_t now_ms, uint64_t us)
{
    size_t i = p->n++ % PAUSES_MAX;

    p->list[i].at_ms = now_ms;
    p->list[i].us = us;
}

static int compare_us(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

uint64_t pauses_p99_us(const struct pauses *p, uint64_t now_ms)
{
    uint64_t us[PAUSES_MAX];
    size_t n = 0, n_kept = p->n < PAUSES_MAX ? (size_t)p->n : PAUSES_MAX;

    for (size_t i = 0; i < n_kept; i++)
        if (now_ms - p->list[i].at_ms < PAUSES_MS)
            us[n++] = p->list[i].us;
    if (n == 0)
        return 0;
    qsort(us, n, sizeof(us[0]), compare_us);
    return us[(99 * n + 99) / 100 - 1];
}
