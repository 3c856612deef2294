/* store_log_slice_load: one transaction of loads. See store_log_slice.c. */
#include "storage/engine/store_log_slice.h"

#include "storage/disk/fault_guard.h"

/* Most pages that a load slice dirties: 8 MB. Sorted records fill adjacent pages, which are quick
 * to write. With half as many, loads are about a tenth slower. */
#define LOAD_PAGES_MAX 2000u

/* Sets a fence if the load's last item is in the zone that begins now. */
static int load_fence(struct slice_run *run, const struct load *load, struct lmdb_fence *ret)
{
    struct slice last = load->items[load->n - 1].key;

    ret->len = 0;
    if (!run->fences || zone_of(store_cursor_token(last)) != run->number)
        return 0;
    return lmdb_txn_fence(&run->txn.tree, last, ret);
}

static int load_zone_end(struct slice_run *run, struct lmdb_fence *fence)
{
    int rc = lmdb_txn_fence_end(&run->txn.tree, fence);

    return rc == 0 ? slice_zone_end(run) : rc;
}

static int load_items(struct slice_run *run, struct load *load)
{
    struct lmdb_fence fence = {0};
    bool open = false;
    int rc = 0;

    run->met_damage = false;
    run->n_ahead = 0;
    for (; rc == 0 && load->tried_item < load->n && !slice_is_full(run); load->tried_item++) {
        const struct load_item *item = &load->items[load->tried_item];
        uint64_t token;
        struct key key;

        if (store_key_decode(item->key, &token, &key) < 0)
            continue; /* cannot happen: load_new encoded the key */
        if (slice_reads_ahead(run))
            read_ahead_of_load(run->s, load);
        if (open && zone_of(token) != run->number) {
            rc = load_zone_end(run, &fence);
            open = false;
        }
        if (rc == 0 && !open)
            rc = slice_zone_begin(run, zone_of(token));
        if (rc == 0 && !open)
            rc = load_fence(run, load, &fence);
        open = true;
        if (rc == 0)
            rc = slice_merge(run, token, &key, item->key, &item->state);
    }
    load->met_damage = run->met_damage;
    return rc == 0 && open ? load_zone_end(run, &fence) : rc;
}

static int load_all(struct slice_run *run, struct load *loads)
{
    int rc = 0;

    for (struct load *load = loads; load; load = load->next) {
        load->tried_item = load->next_item;
        load->met_damage = false;
    }
    for (struct load *load = loads; rc == 0 && load && !slice_is_full(run); load = load->next)
        rc = load_items(run, load);
    return rc;
}

/* Runs one transaction of loads. *ret_lost: a fence was lost and nothing was written; retry without
 * fences. */
static int try_load(struct store_log *s, struct load *loads, size_t records_max, bool fences,
                    bool *ret_lost, char why[COMMIT_WHY_BYTES])
{
    struct slice_run run = {.s = s,
                            .zone = s->apply.zone,
                            .n_max = records_max,
                            .pages_max = LOAD_PAGES_MAX,
                            .spares = true,
                            .fences = fences};
    int rc = layers_txn_begin(&s->layers, &run.txn);

    *ret_lost = false;
    if (rc != 0)
        return lmdb_txn_result(rc, false, why);
    rc = load_all(&run, loads);
    *ret_lost = rc == LMDB_FENCE_LOST;
    return slice_end(&run, rc, why);
}

int slice_load(struct store_log *s, struct load *loads, size_t records_max,
               char why[COMMIT_WHY_BYTES])
{
    bool lost;
    int r;

    fault_guard_enter();
    r = try_load(s, loads, records_max, !s->layers.flushes, &lost, why);
    if (lost)
        r = try_load(s, loads, records_max, false, &lost, why);
    fault_guard_leave();
    for (struct load *load = loads; r == COMMIT_OK && load; load = load->next) {
        load->next_item = load->tried_item;
        if (load->met_damage)
            load->error = -ERR_CORRUPT;
    }
    return r;
}
