/* script_pause: lets scripts that run at a connection share the pauses of their worker's core. */
#ifndef QUOIT_CORE_SCRIPT_PAUSE_H
#define QUOIT_CORE_SCRIPT_PAUSE_H

#include "server/core/seam/worker.h"

/* For redis_scripting.pause_end_ms (../redis/run.h). */
uint64_t *worker_script_pause(struct worker *w);

#endif
