/* trouble_backup: the status note for buckets whose backups have stopped. See trouble.h. */
#include "server/core/membership/trouble.h"

#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "server/core/ring/backup_times.h"

#include <inttypes.h>

#define DAY_MS (24 * 3600 * 1000ul)

int trouble_of_backup(const struct wire_ring *ring, uint64_t now_ms, struct arena *arena,
                      struct wire_problem *ret)
{
    char text[TROUBLE_TEXT_BYTES] = "", advice[TROUBLE_TEXT_BYTES] = "";
    uint64_t oldest_ms = backup_times_oldest(ring);
    struct slice name = slice_str("");
    uint32_t n = 0;

    for (size_t i = 0; i < ring->n_buckets; i++) {
        uint64_t ms = backup_times_at(ring, i);

        n += ms && minus_u64(now_ms, ms) > BACKUP_TIMES_OLD_MS;
        if (ms == oldest_ms)
            name = wire_ring_bucket(ring, i).name;
    }
    if (n == 0)
        return 0;
    chars_append(text, sizeof(text), "bucket %.*s was last backed up %" PRIu64 " days ago",
                 (int)name.len, (const char *)name.data, (now_ms - oldest_ms) / DAY_MS);
    if (n > 1)
        chars_append(text, sizeof(text), " (and %u more like it)", n - 1);
    chars_append(advice, sizeof(advice),
                 "check the backup job; if it was stopped on purpose: quoit backup --unmonitor "
                 "-b %.*s",
                 (int)name.len, (const char *)name.data);
    return trouble_keep_problem(PROBLEM_BACKUP_OLD, text, advice, arena, ret);
}
