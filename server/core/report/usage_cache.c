/* usage_cache: see usage_cache.h. One count is under way at a time. A reader that needs another
 * finishes that one first. */
#include "server/core/report/usage_cache.h"

#include "proto/base/number.h"

#include <stdlib.h>

struct usage_cache *usage_cache_new(uint32_t worker, uint32_t n_workers)
{
    struct usage_cache *t = malloc(sizeof(*t));

    if (t)
        *t = (struct usage_cache){.worker = worker, .n_workers = n_workers};
    return t;
}

void usage_cache_free(struct usage_cache *t)
{
    if (!t)
        return;
    for (uint32_t p = 0; p < t->n; p++)
        free(t->entries[p].rows);
    ring_unref(t->ring);
    free(t->entries);
    free(t->count);
    free(t);
}

/* ---- changes ------------------------------------------------------------------------------- */

static uint64_t identity_of(const struct ring *ring, uint32_t partition)
{
    struct ring_home home = ring_home(ring, partition, 0);
    const struct wire_row *row = ring_row(ring, partition);
    uint64_t slot = mix_u64(mix_u64(home.incarnation) + home.stay);

    return row ? mix_u64(mix_u64(slot + row->area) + row->cut_epoch) : slot;
}

/* Without memory, new partitions have no entry until the next look. */
static void follow_ring(struct usage_cache *t, struct ring *ring)
{
    uint32_t n = ring_wire(ring)->n_partitions;
    struct usage_entry *entries = n > t->n ? realloc(t->entries, n * sizeof(*entries)) : NULL;

    for (t->entries = entries ? entries : t->entries; entries && t->n < n; t->n++)
        entries[t->n] = (struct usage_entry){0};
    for (uint32_t p = 0; p < t->n; p++) {
        uint64_t identity = p < n ? identity_of(ring, p) : 0;

        if (t->entries[p].identity == identity)
            continue;
        free(t->entries[p].rows);
        t->entries[p] = (struct usage_entry){.identity = identity};
        t->is_counting &= t->counted != p;
    }
    ring_ref(ring);
    ring_unref(t->ring);
    t->ring = ring;
    t->version++;
}

void usage_cache_look(struct usage_cache *t, struct ring *ring, uint64_t wall_ms,
                      uint64_t n_in_memory)
{
    bool has_flushed = n_in_memory < t->n_in_memory, is_set_back = wall_ms < t->wall_ms;

    if (ring != t->ring || t->n < ring_wire(ring)->n_partitions)
        follow_ring(t, ring);
    t->n_in_memory = n_in_memory;
    t->wall_ms = wall_ms;
    if (!has_flushed && !is_set_back && (!t->next_end_ms || wall_ms < t->next_end_ms))
        return;
    t->next_end_ms = 0;
    for (uint32_t p = 0; p < t->n; p++) {
        struct usage_entry *e = &t->entries[p];
        bool has_ended = e->next_end_ms && e->next_end_ms <= wall_ms;

        if (has_ended)
            e->next_end_ms = 0;
        if (has_ended || (has_flushed && (e->is_estimate || (t->is_counting && t->counted == p))) ||
            (is_set_back && usage_total(e->rows, e->n_rows).first_end_ms))
            usage_cache_note(t, p, 0);
        t->next_end_ms = store_earlier_end(t->next_end_ms, e->next_end_ms);
    }
}

void usage_cache_note_digest(struct usage_cache *t, uint32_t partition, uint64_t digest)
{
    struct usage_entry *e = partition < t->n ? &t->entries[partition] : NULL;

    if (!e)
        return;
    if (e->digest != digest)
        usage_cache_note(t, partition, 0);
    e->digest = digest;
    e->digest_changes = e->n_changes;
    e->has_digest = true;
}

bool usage_cache_digest(const struct usage_cache *t, uint32_t partition, uint64_t *ret)
{
    const struct usage_entry *e = partition < t->n ? &t->entries[partition] : NULL;

    if (!e || !e->has_digest || e->digest_changes != e->n_changes)
        return false;
    *ret = e->digest;
    return true;
}

/* ---- counts -------------------------------------------------------------------------------- */

struct usage_pass usage_cache_begin(const struct usage_cache *t, uint32_t n_ranges, bool is_exact)
{
    return (struct usage_pass){.worker = t->worker,
                               .n_workers = t->n_workers,
                               .wall_ms = t->wall_ms,
                               .since = t->version,
                               .share = USAGE_PASS_RECORDS / max_u64(n_ranges, 1),
                               .spare = USAGE_PASS_RECORDS,
                               .is_exact = is_exact};
}

static bool is_good_enough(const struct usage_entry *e, const struct usage_pass *pass)
{
    if (e->is_counted && pass->share > e->allowance)
        return false;
    return e->begun > pass->since ||
           (e->is_counted && e->n_changes == 0 && !(pass->is_exact && e->is_estimate) &&
            !(e->n_needed && usage_allowance(pass) >= e->n_needed));
}

/* An interval that has come to rest is counted exactly. Unlike a zone's, its count takes turns. */
static void begin_count(struct usage_cache *t, struct usage_pass pass, uint32_t partition)
{
    t->is_counting = true;
    t->counted = partition;
    t->before = t->entries[partition];
    t->before.begun = ++t->version;
    pass.is_exact |=
        ring_row(t->ring, partition) && t->before.n_changes <= 1 && t->before.is_estimate;
    usage_count_begin(t->count, pass, ring_range(t->ring, partition));
}

static void end_count(struct usage_cache *t, bool has_failed)
{
    const struct usage_count *c = t->count;
    struct usage_entry *e = &t->entries[t->counted];
    struct data_usage *rows = has_failed ? NULL : malloc((c->list.n + 1) * sizeof(*rows));

    free(e->rows);
    *e = (struct usage_entry){.n_changes = e->n_changes - t->before.n_changes,
                              .written_bytes = e->written_bytes - t->before.written_bytes,
                              .identity = e->identity,
                              .digest = e->digest,
                              .digest_changes = e->digest_changes - t->before.n_changes,
                              .has_digest = e->has_digest,
                              .begun = t->before.begun,
                              .ended = ++t->version,
                              .allowance = c->is_cut_short ? usage_allowance(&c->pass) : UINT64_MAX,
                              .n_needed = c->n_needed,
                              .next_end_ms = c->next_end_ms,
                              .rows = rows,
                              .n_rows = rows ? c->list.n : 0,
                              .is_counted = rows != NULL,
                              .is_partial = c->list.is_partial,
                              .is_estimate = c->is_estimate};
    if (rows)
        memcpy(rows, c->list.rows, c->list.n * sizeof(*rows));
    t->next_end_ms = store_earlier_end(t->next_end_ms, e->next_end_ms);
    t->is_counting = false;
}

bool usage_cache_update(struct usage_cache *t, struct usage_pass *pass, uint32_t partition,
                        struct store *store)
{
    int rc;

    if (partition >= t->n || is_good_enough(&t->entries[partition], pass))
        return false;
    if (!t->count && !(t->count = malloc(sizeof(*t->count))))
        return false;
    if (!t->is_counting)
        begin_count(t, *pass, partition);
    rc = usage_count_go_on(t->count, t->ring, store, &t->read);
    if (rc <= 0) {
        usage_pass_charge(pass, t->count->n_read);
        end_count(t, rc < 0);
    }
    return true;
}

/* ---- reading ------------------------------------------------------------------------------- */

bool usage_cache_holds(const struct usage_cache *t, uint32_t partition)
{
    return partition < ring_wire(t->ring)->n_partitions &&
           usage_is_held(t->ring, partition, t->worker, t->n_workers);
}

const struct usage_entry *usage_cache_entry(const struct usage_cache *t, uint32_t partition)
{
    return partition < t->n && t->entries[partition].is_counted ? &t->entries[partition] : NULL;
}

struct data_usage usage_cache_total(const struct usage_cache *t, uint32_t partition)
{
    const struct usage_entry *e = usage_cache_entry(t, partition);

    return e ? usage_total(e->rows, e->n_rows) : (struct data_usage){0};
}

void usage_cache_add_to(const struct usage_cache *t, uint32_t partition, struct usage_list *list)
{
    const struct usage_entry *e = usage_cache_entry(t, partition);

    list->is_partial |= !e || e->is_partial;
    for (uint32_t i = 0; e && i < e->n_rows; i++)
        usage_list_add(list, e->rows[i]);
}
