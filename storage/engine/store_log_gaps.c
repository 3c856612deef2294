/* store_log_gaps: lists the gaps (struct store_gap), and closes what the caller has healed.
 *
 * The summaries still count the lost records, and the healed ones again. So the apply thread closes
 * a gap one zone at a time, each after it has rebuilt that zone's summaries.
 */
#include <errno.h>

#include "storage/engine/store_log_slice.h"

size_t store_log_gaps(struct store *store, struct store_gap out[STORE_GAPS_MAX])
{
    struct run_set *set = layers_current(&log_of(store)->layers);
    size_t n = set->n_gaps;

    for (size_t i = 0; i < n; i++)
        out[i] = set->gaps[i];
    run_set_unref(set);
    return n;
}

void store_log_close_gap(struct store *store, uint64_t serial, struct slice below)
{
    struct apply *a = &log_of(store)->apply;

    pthread_mutex_lock(&a->lock);
    log_of(store)->runs.healed.serial = serial;
    store_bound_set(&log_of(store)->runs.healed.high, below);
    pthread_cond_signal(&a->more);
    pthread_mutex_unlock(&a->lock);
}

static int close_gap(struct slice_run *run, void *what)
{
    const struct store_gap *part = what;
    struct run_set *draft = layers_txn_draft(&run->txn);

    if (draft)
        run_set_close_gap(draft, part->serial, store_bound_slice(&part->high));
    return draft ? 0 : ENOMEM;
}

/* Cuts the gap down to its first zone, or the own records of its first band, and returns what
 * counts those. */
static struct remake first_part(struct store_gap *gap)
{
    struct slice low = store_bound_slice(&gap->low), end;
    struct remake what = {.zone = zone_of(store_cursor_token(low))};
    struct store_range zone = zone_range(what.zone);
    struct scan_span_tokens bytes;

    end = scan_span_of(&zone, &bytes).high;
    if (store_key_is_own(low)) {
        bytes_put_token(bytes.first, zone.last + 1);
        end = zone.last == UINT64_MAX ? slice_str(RUN_FILTER_KEY) : slice_of(bytes.first, 8);
    }
    if (slice_compare(end, store_bound_slice(&gap->high)) < 0)
        store_bound_set(&gap->high, end);
    if (store_key_is_own(low)) {
        struct store_band_bytes band_bytes;
        struct slice last = store_band_range(order_band(zone.last), &band_bytes).high;

        what.first = gap->low;
        what.last = gap->high;
        if (slice_compare(store_bound_slice(&what.last), last) > 0)
            store_bound_set(&what.last, last);
    }
    return what;
}

/* Sets gap->low to where the gap begins now. False: nothing below gap->high is left of it. */
static bool find_rest(const struct run_set *set, struct store_gap *gap)
{
    for (size_t i = 0; i < set->n_gaps; i++) {
        const struct store_gap *open = &set->gaps[i];

        if (open->serial != gap->serial)
            continue;
        gap->low = open->low;
        if (slice_compare(store_bound_slice(&open->high), store_bound_slice(&gap->high)) < 0)
            gap->high = open->high;
        return slice_compare(store_bound_slice(&gap->low), store_bound_slice(&gap->high)) < 0;
    }
    return false;
}

int gaps_close_some(struct store_log *s)
{
    struct store_gap healed, part;
    int r = COMMIT_FULL;

    pthread_mutex_lock(&s->apply.lock);
    part = healed = s->runs.healed;
    pthread_mutex_unlock(&s->apply.lock);
    if (healed.serial == 0)
        return 0;
    if (find_rest(s->layers.current, &part)) {
        struct remake what = first_part(&part);

        r = remake_now(s, &what);
        if (r == COMMIT_OK && what.error) /* the summaries would hide the loss */
            r = COMMIT_FULL;
    }
    if (r == COMMIT_OK)
        r = runs_commit(s, close_gap, &part);
    pthread_mutex_lock(&s->apply.lock);
    if (r != COMMIT_OK && s->runs.healed.serial == healed.serial &&
        slice_equal(store_bound_slice(&s->runs.healed.high), store_bound_slice(&healed.high)))
        s->runs.healed.serial = 0;
    pthread_mutex_unlock(&s->apply.lock);
    return r;
}
