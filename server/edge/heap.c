/* heap: see heap.h. */
#include "server/edge/heap.h"

#include "proto/base/limits.h"
#include "proto/base/number.h"
#include "proto/os/file.h"
#include <fcntl.h>
#include <malloc.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

/* Free bytes that each arena keeps at its end, even when it is trimmed. With malloc's default
 * (twice the largest freed block) a node that is being filled spends half of its time on page
 * faults. */
#define KEPT_BYTES_MAX (16u << 20)
#define KEPT_PART_OF_MEMORY 64u
/* Blocks larger than this get their own mapping. The blocks of tables and of messages with many
 * records stay below it. So does the largest value: an edit copies it three times, and a fresh
 * mapping's page faults take four times as long as the copy. */
#define BLOCK_BYTES (LIMIT_VALUE_BYTES + (1 << 20))
/* Above this part, memory is short: the page cache needs the rest. */
#define SHORT_PART_OF_MEMORY 2u
#define LIGHT_LOAD_MS (HEAP_CHECK_MS / 5) /* a fifth of one processor */

uint64_t heap_anonymous_bytes(void)
{
    char text[128], *at; /* in pages: mapped, resident, and resident of files */
    uint64_t n_resident;

    if (file_read_text(AT_FDCWD, "/proc/self/statm", text, sizeof(text)) < 0)
        return 0;
    (void)strtoull(text, &at, 10);
    n_resident = strtoull(at, &at, 10);
    return minus_u64(n_resident, strtoull(at, NULL, 10)) * (uint64_t)sysconf(_SC_PAGESIZE);
}

void heap_check(const struct heap *h, uint64_t busy_ms)
{
    if (busy_ms < LIGHT_LOAD_MS || heap_anonymous_bytes() > h->memory_bytes / SHORT_PART_OF_MEMORY)
        malloc_trim(0);
}

static void on_timer(uv_timer_t *timer)
{
    struct heap *h = timer->data;
    uint64_t cpu_ms = (uint64_t)clock() / (CLOCKS_PER_SEC / 1000);

    heap_check(h, cpu_ms - h->cpu_ms);
    h->cpu_ms = cpu_ms;
}

void heap_start(struct heap *h, uv_loop_t *loop, uint64_t memory_bytes)
{
    mallopt(M_TRIM_THRESHOLD, (int)min_u64(memory_bytes / KEPT_PART_OF_MEMORY, KEPT_BYTES_MAX));
    mallopt(M_MMAP_THRESHOLD, BLOCK_BYTES);
    *h = (struct heap){.memory_bytes = memory_bytes};
    uv_timer_init(loop, &h->timer);
    h->timer.data = h;
    uv_timer_start(&h->timer, on_timer, HEAP_CHECK_MS, HEAP_CHECK_MS);
}
