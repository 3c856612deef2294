/* machine: the processors and the memory that this process may use. See machine.c. */
#ifndef QUOIT_EDGE_MACHINE_H
#define QUOIT_EDGE_MACHINE_H

#include <stdint.h>

/* Memory for each worker. Its connection buffers cannot shrink below two fifths of this
 * (LOOP_PERCENT_LEAST), and all of them should fit in half of the memory. */
#define MACHINE_WORKER_BYTES (UINT64_C(256) << 20)

struct machine {
    uint32_t processors; /* at least 1 */
    uint64_t memory_bytes;
    uint32_t processors_all; /* of the whole machine, ignoring limits */
    uint64_t memory_bytes_all;
};

/* root: see cgroup_read; "" for the machine itself. */
void machine_look(const char *root, struct machine *ret);
/* The default number of workers; at least 1. */
uint32_t machine_workers(const struct machine *m);

#endif
