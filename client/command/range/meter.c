/* meter: see meter.h. */
#include "client/command/range/meter.h"

#define METER_SILENT_NS 300000000ull

void meter_init(struct meter *m, const struct cli *cli, const char *what)
{
    progress_init(&m->progress, cli, what);
    m->start_ns = clock_ns();
}

bool meter_tell(const struct quoit_progress *p, void *ctx)
{
    struct meter *m = ctx;
    uint64_t took_ns = clock_ns() - m->start_ns;

    if (took_ns >= METER_SILENT_NS)
        progress_show(&m->progress, p->n_partitions > 1 ? (double)p->n_done / p->n_partitions : -1,
                      p->n_records, (double)p->n_records * 1e9 / (double)took_ns);
    return !interrupted();
}
