/* cgroup: the CPU and memory limits of this process's control group. See cgroup.c. */
#ifndef QUOIT_EDGE_CGROUP_H
#define QUOIT_EDGE_CGROUP_H

#include <stdint.h>

struct cgroup_limits {
    uint64_t cpu_thousandths; /* of the time of one processor; UINT64_MAX: no limit */
    uint64_t memory_bytes;    /* UINT64_MAX: no limit */
};

/* The tightest limits of the process's control group and its ancestors. root: "", or a directory
 * that holds proc/self and the cgroup mounts. A limit that cannot be read counts as none. */
void cgroup_read(const char *root, struct cgroup_limits *ret);

#endif
