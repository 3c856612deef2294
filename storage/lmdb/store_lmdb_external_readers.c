/* store_lmdb_external_readers: snapshots that other processes hold, as mdb_copy and mdb_stat do.
 *
 * A snapshot keeps the writer from reusing pages replaced since it was taken, so the file grows. A
 * live reader's snapshot shows in stats. A killed reader stays in LMDB's reader table and would
 * hold its snapshot for ever, so LMDB is asked to clear dead readers.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include <stdio.h>
#include <unistd.h>

struct others {
    int pid;         /* whose snapshots are left out */
    uint64_t oldest; /* 0: there are none */
};

/* A line of mdb_reader_list: pid, thread in hexadecimal digits, and the commit that is read or "-".
 * The first one is a title. */
static int note_reader(const char *line, void *ctx)
{
    struct others *o = ctx;
    unsigned long long commit;
    int pid;

    if (sscanf(line, "%d %*x %llu", &pid, &commit) == 2 && pid != o->pid &&
        (o->oldest == 0 || commit < o->oldest))
        o->oldest = commit;
    return 0;
}

static uint64_t oldest_without(struct lmdb_env *e, int pid)
{
    struct others o = {.pid = pid};

    return mdb_reader_list(e->env, note_reader, &o) < 0 ? 0 : o.oldest;
}

uint64_t lmdb_oldest_snapshot(struct lmdb_env *e)
{
    return oldest_without(e, 0);
}

void lmdb_look_at_others(struct lmdb_env *e)
{
    uint64_t oldest = oldest_without(e, getpid());
    int n_dead = 0;

    if (oldest != 0 && mdb_reader_check(e->env, &n_dead) == 0 && n_dead > 0)
        oldest = oldest_without(e, getpid());
    atomic_store_explicit(&e->others_oldest, oldest, memory_order_relaxed);
}
