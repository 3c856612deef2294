/* compare: finds the keys that differ between source and target, in constant memory, while clients
 * keep writing.
 *
 * The buckets return their keys in different orders. So each key is hashed to one of COMPARE_CELLS
 * cells, and the digests of both buckets' records are XORed into their cells, where equal records
 * cancel out. If any cells remain non-zero, both buckets are read again, and the keys in those
 * cells are synced (key_sync.c).
 *
 * A key that differs and is not written in the meantime leaves its cell non-zero, so it is synced.
 * A key that is written may do so too, which only costs reads: the change feed reports it anyway.
 * Syncing also deletes records that an earlier copy left in the target, or that the source has
 * dropped.
 */
#include <stdlib.h>

#include "client/command/copy/copy.h"
#include "proto/base/number.h"

/* 32 MiB. With ten million records, a key that differs has two or three others read with it. */
#define COMPARE_CELLS (4u << 20)
#define COMPARE_PASSES 4u

struct comparison {
    struct copy *copy;
    uint64_t *cells;
    uint64_t n_unequal; /* cells that are not zero */
    uint32_t pass;      /* 0, 1: fold source and target; 2, 3: sync their keys */
};

static bool folds(const struct comparison *m)
{
    return m->pass < COMPARE_PASSES / 2;
}

static int visit(struct comparison *m, const struct quoit_iter *it, const struct quoit_record *from)
{
    struct line_record record =
        line_record_of(from, quoit_iter_expires_ms(it), quoit_iter_type(it));
    struct line_record key = {.key = record.key, .sort_key = record.sort_key};
    uint64_t *cell;

    if (m->pass == 0)
        copy_note_version(m->copy, from->version.hlc);
    cell = &m->cells[key_sync_digest(&key) % COMPARE_CELLS];
    if (!folds(m))
        return *cell ? key_sync_suspect(m->copy, &key) : CLI_OK;
    m->n_unequal -= *cell != 0;
    *cell ^= key_sync_digest(&record);
    m->n_unequal += *cell != 0;
    return CLI_OK;
}

static void show(const struct comparison *m, struct quoit_iter *it)
{
    struct quoit_progress p = {.size = sizeof(p)};

    if (m->copy->progress.shown && quoit_iter_progress(it, &p) == 0 && p.n_partitions > 0)
        progress_text(&m->copy->progress,
                      (m->pass + (double)p.n_done / p.n_partitions) / COMPARE_PASSES, "");
}

static int report_gap(struct copy *c, struct quoit_iter *it, int code)
{
    struct quoit_progress p = {.size = sizeof(p)};

    return copy_failed(c, code, quoit_iter_progress(it, &p) == 0 ? p.text : "");
}

static int read_bucket(struct comparison *m)
{
    struct copy *c = m->copy;
    struct quoit_query all = {.size = sizeof(all), .keys_only = !folds(m)};
    struct quoit_options options = {
        .flags = QUOIT_BULK, .bucket = (m->pass % 2 ? &c->target : &c->source)->state.request_id};
    struct quoit_record record;
    struct quoit_iter *it;
    int code = CLI_OK, r = quoit_iter_new(c->cli->q, &all, &options, &it);

    if (r < 0)
        return copy_failed(c, r, "");
    for (uint64_t n = 1; code == CLI_OK && (r = quoit_iter_next(it, &record)) == 0; n++) {
        code = visit(m, it, &record);
        if (code == CLI_OK && n % COPY_BATCH_KEYS == 0) {
            show(m, it);
            code = follow_some(c);
        }
    }
    if (r < 0)
        code = report_gap(c, it, r);
    quoit_iter_free(it);
    return code == CLI_OK ? key_sync_all(c) : code;
}

int compare_buckets(struct copy *c)
{
    struct comparison m = {.copy = c, .cells = calloc(COMPARE_CELLS, sizeof(*m.cells))};
    int code;

    if (!m.cells)
        return copy_failed(c, -QUOIT_ERR_NO_MEMORY, "");
    code = key_sync_all(c);
    c->needs_comparison = false;
    c->progress.what = "Comparing";
    for (; code == CLI_OK && m.pass < COMPARE_PASSES && (folds(&m) || m.n_unequal); m.pass++)
        code = read_bucket(&m);
    free(m.cells);
    if (code == CLI_OK)
        copy_say(c, "Compared",
                 text_format("%s", m.n_unequal ? "the differences are fixed" : "both are equal"));
    return code;
}
