/* meter: the progress line of a query. It appears only when the query has run for a while. */
#ifndef QUOIT_CLIENT_METER_H
#define QUOIT_CLIENT_METER_H

#include "client/command/progress.h"
#include "client/quoit.h"

struct meter {
    struct progress progress;
    uint64_t start_ns;
};

void meter_init(struct meter *m, const struct cli *cli, const char *what);
/* A quoit_progress_callback, whose ctx is the meter. False after Ctrl-C. */
bool meter_tell(const struct quoit_progress *p, void *ctx);

#endif
