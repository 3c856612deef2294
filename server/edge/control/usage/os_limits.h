/* os_limits: how many memory mappings and file descriptors this process has, and may have. Each
 * sorted run takes a mapping, and a node that gets no more of either refuses writes. Control
 * thread. */
#ifndef QUOIT_EDGE_OS_LIMITS_H
#define QUOIT_EDGE_OS_LIMITS_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

/* Between two counts. The kernel lists all mappings for one, so it runs in libuv's thread pool. */
#define OS_LIMITS_EVERY_MS 10000u

struct os_use {
    uint64_t used, limit; /* both 0: not known */
};

struct os_limits {
    struct os_use mappings, descriptors;
    struct os_use next_mappings, next_descriptors; /* the pool's, while is_counting */
    uv_work_t work;
    bool is_counting;
    uint64_t due_ms;
};

/* Begins a count if one is due or urgent. Its result replaces the last one later. */
void os_limits_tick(struct os_limits *l, uv_loop_t *loop, bool is_urgent);
/* LOAD_FEW_MAPPINGS and LOAD_FEW_DESCRIPTORS, as far as they apply. */
uint32_t os_limits_flags(const struct os_limits *l);

#endif
