/* machine: the processors and the memory that this process may use.
 *
 * The machine's resources, limited by the affinity mask (taskset, cpusets) and by the control group
 * (containers, services). A limit of 1.5 processors counts as 2, because it takes two threads to
 * use it up.
 */
#include "server/edge/process/machine.h"
#include "proto/base/limits.h"
#include "proto/base/number.h"
#include "server/edge/process/cgroup.h"
#include <sched.h>
#include <unistd.h>

static uint32_t count_processors(void)
{
    long n = sysconf(_SC_NPROCESSORS_ONLN);

    return n > 0 ? (uint32_t)n : 1;
}

/* Falls back to `all` if sched_getaffinity fails, as it does when cpu_set_t is too small. */
static uint32_t count_allowed(uint32_t all)
{
    cpu_set_t set;
    int n = sched_getaffinity(0, sizeof(set), &set) == 0 ? CPU_COUNT(&set) : 0;

    return n > 0 ? (uint32_t)n : all;
}

void machine_look(const char *root, struct machine *ret)
{
    struct cgroup_limits limits;

    cgroup_read(root, &limits);
    ret->processors_all = count_processors();
    ret->processors = count_allowed(ret->processors_all);
    if (limits.cpu_thousandths <= (ret->processors - 1) * 1000ull)
        ret->processors = (uint32_t)((limits.cpu_thousandths + 999) / 1000);
    if (ret->processors == 0)
        ret->processors = 1;
    ret->memory_bytes_all = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    ret->memory_bytes =
        limits.memory_bytes < ret->memory_bytes_all ? limits.memory_bytes : ret->memory_bytes_all;
}

/* One processor is left to the threads of control and of the store. */
uint32_t machine_workers(const struct machine *m)
{
    uint64_t n = min_u64(m->processors - 1, m->memory_bytes / MACHINE_WORKER_BYTES);

    return (uint32_t)min_u64(max_u64(n, 1), LIMIT_WORKERS_MAX);
}
