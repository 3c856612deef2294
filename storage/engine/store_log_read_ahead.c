/* store_log_read_ahead: brings the pages that the apply thread is about to change into memory.
 *
 * A transaction reads each page before it replaces it, and would wait for one page at a time. So
 * the thread probes the next APPLY_AHEAD_RECORDS records in a try (store_lmdb_cold.c), and has the
 * disk read all missing pages at once. While it has no page faults, that costs one system call.
 *
 * The probes use a snapshot of the last commit, which has all pages that the open transaction has
 * not replaced yet.
 */
#include "storage/engine/store_log_impl.h"

/* A round reads one level of the tree, or the large values below it. */
#define ROUNDS_MAX 8u
/* Most bytes that are read ahead of a walk. A purge reads only the first page of most values. */
#define WALK_BYTES_MAX (2u << 20)

typedef void probe_fn(struct store_log *s, uint32_t queue, const void *what, unsigned round);

static void read_ahead(struct store_log *s, probe_fn *probe, const void *what)
{
    uint32_t queue = s->n_parts + READER_APPLY;
    struct slice missing;
    unsigned n = 0;

    if (!lmdb_tries_are_probed(&s->env, queue) || lmdb_snapshot_next(&s->env, queue) != 0)
        return;
    do {
        lmdb_try_begin(&s->env, queue);
        probe(s, queue, what, n);
        missing = lmdb_try_end(&s->env, queue);
        lmdb_fetch(&s->env, missing, true);
    } while (missing.len > 0 && ++n < ROUNDS_MAX);
    lmdb_snapshots_end(&s->env, queue);
}

/* A run tells a block's address at once, and walks over runs read ahead by themselves. */
static void probe_record(struct store_log *s, uint32_t queue, struct slice store_key,
                         unsigned round)
{
    if (round == 0)
        layers_read_ahead(&s->layers, store_key);
    (void)lmdb_try_record(&s->env, queue, store_key);
}

static void probe_pass(struct store_log *s, uint32_t queue, const void *what, unsigned round)
{
    const struct pass *pass = what;
    size_t n = 0;

    for (uint32_t zone = pass->zone; zone < ZONES && n < APPLY_AHEAD_RECORDS; zone++) {
        const struct table *t = pass->tables[part_of(s, zone_range(zone).first)];
        struct table_iter it = {0};
        size_t n_before = n;
        uint8_t first[8];

        bytes_put_token(first, zone_range(zone).first);
        if (t && zone == pass->zone)
            table_seek(t, slice_of(pass->after, pass->after_len), &it);
        else if (t)
            table_seek(t, slice_of(first, sizeof(first)), &it);
        for (; it.entry && n <= APPLY_AHEAD_RECORDS; table_next(&it), n++) {
            if (zone_of(store_cursor_token(memtable_key(it.entry))) != zone)
                break;
            probe_record(s, queue, memtable_key(it.entry), round);
        }
        if (n > n_before)
            (void)lmdb_try_zone(&s->env, queue, zone);
    }
}

void read_ahead_of_pass(struct store_log *s, const struct pass *pass)
{
    read_ahead(s, probe_pass, pass);
}

static void probe_load(struct store_log *s, uint32_t queue, const void *what, unsigned round)
{
    const struct load *load = what;

    for (size_t i = load->tried_item; i < load->n && i < load->tried_item + APPLY_AHEAD_RECORDS;
         i++)
        probe_record(s, queue, load->items[i].key, round);
}

void read_ahead_of_load(struct store_log *s, const struct load *load)
{
    read_ahead(s, probe_load, load);
}

static void probe_walk(struct store_log *s, uint32_t queue, const void *span, unsigned round)
{
    lmdb_try_expect(&s->env, queue, APPLY_AHEAD_RECORDS, WALK_BYTES_MAX);
    (void)lmdb_try_walk(&s->env, queue, span, (struct slice){0});
}

void read_ahead_of_walk(struct store_log *s, struct store_range range, struct slice from)
{
    struct scan_span_tokens bytes;
    struct scan_span span = scan_span_of(&range, &bytes);

    if (slice_compare(from, span.low) > 0)
        span.low = from;
    read_ahead(s, probe_walk, &span);
}
