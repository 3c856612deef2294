/* heap: returns freed memory to the kernel.
 *
 * malloc keeps an arena for each thread, and by itself returns only an arena's free end. So each
 * would stay at its peak. Trimming returns the free pages in between, but locks each arena
 * meanwhile, and pages that are needed again must be zeroed. So a busy node is trimmed only if its
 * memory is short.
 */
#ifndef QUOIT_EDGE_HEAP_H
#define QUOIT_EDGE_HEAP_H

#include <stdint.h>
#include <uv.h>

#define HEAP_CHECK_MS 5000u

struct heap {
    uint64_t memory_bytes; /* that the node may use */
    uint64_t cpu_ms;       /* of the process, at the last check */
    uv_timer_t timer;
};

/* Configures malloc for the process, and starts a timer, which the loop's owner closes. */
void heap_start(struct heap *h, uv_loop_t *loop, uint64_t memory_bytes);
/* Trims if that is due. busy_ms: the CPU time that was used in the last HEAP_CHECK_MS. */
void heap_check(const struct heap *h, uint64_t busy_ms);
/* The resident memory of the process without mapped files; 0 if it is unknown. */
uint64_t heap_anonymous_bytes(void);

#endif
