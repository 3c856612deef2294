/* range_digest: see range_digest.h. */
#include "server/core/upkeep/range_digest.h"
#include <assert.h>

static struct store_range between(const struct store_bound *low, const struct store_bound *high)
{
    uint64_t last = store_cursor_token(store_bound_slice(low));

    return (struct store_range){last, last, store_bound_slice(low), store_bound_slice(high)};
}

bool digest_interval_in(const struct worker *w, uint32_t partition, struct slice low,
                        struct slice high, struct store_range *ret)
{
    struct store_range row = ring_range(w->ring, partition);

    if (!ring_bound(w->ring, partition))
        return false;
    if (low.len > 0 || high.len > 0) {
        if (slice_compare(row.low, low) > 0 || slice_compare(low, high) >= 0 ||
            slice_compare(high, row.high) > 0)
            return false;
        row.low = low;
        row.high = high;
    }
    *ret = row;
    return true;
}

bool digest_interval_has_leaf(const struct worker *w, uint32_t partition, struct slice low,
                              struct slice high, uint32_t leaf)
{
    struct store_range interval;

    if (ring_row(w->ring, partition))
        return leaf == 0 && digest_interval_in(w, partition, low, high, &interval);
    return leaf < ring_n_leaves(w->ring) && low.len == 0;
}

/* ---- sums ---------------------------------------------------------------------------------- */

void digest_sums_init(struct digest_sums *s, struct store_range interval)
{
    *s = (struct digest_sums){.n = 1};
    store_bound_set(&s->bounds[0], interval.low);
    store_bound_set(&s->bounds[1], interval.high);
    s->from = s->bounds[0];
}

bool digest_sums_cut_at(struct digest_sums *s, struct slice bound)
{
    if (s->n == LIMIT_COMPARE_SUMS ||
        slice_compare(bound, store_bound_slice(&s->bounds[s->n - 1])) <= 0 ||
        slice_compare(bound, store_bound_slice(&s->bounds[s->n])) >= 0)
        return false;
    s->bounds[s->n + 1] = s->bounds[s->n];
    store_bound_set(&s->bounds[s->n++], bound);
    return true;
}

void digest_sums_emit(const struct digest_sums *s, uint64_t cookie, struct effects *out)
{
    assert(s->at < s->n);
    worker_emit(out, EFFECT_SUM)->u.sum =
        (struct sum_order){.cookie = cookie,
                           .range = between(&s->from, &s->bounds[s->at + 1]),
                           .cuts = s->cuts,
                           .filters = s->filters,
                           .filter = s->filter,
                           .budget = STORE_SUM_BUDGET};
}

/* Takes LIMIT_COMPARE_SUMS parts at most, evenly from those that the store offers. */
static void take_cut(struct digest_sums *s, const struct store_cut *cut)
{
    uint32_t n_offered = cut->n + 1;
    uint32_t n = n_offered < LIMIT_COMPARE_SUMS ? n_offered : LIMIT_COMPARE_SUMS;

    for (uint32_t i = 1; i < n; i++)
        digest_sums_cut_at(s, store_bound_slice(&cut->bounds[i * n_offered / n - 1]));
    s->cuts = false;
}

bool digest_sums_take(struct digest_sums *s, const struct digest_result *summed)
{
    const struct store_sum *sum = &summed->sum;

    if (s->cuts) {
        take_cut(s, &summed->cut);
        return false;
    }
    s->digests[s->at] ^= sum->digest;
    s->lsn = sum->lsn > s->lsn ? sum->lsn : s->lsn;
    s->from = sum->rest.len > 0 ? sum->rest : s->bounds[++s->at];
    return s->at == s->n;
}

/* ---- descents ------------------------------------------------------------------------------ */

void digest_descent_init(struct digest_descent *d, struct store_range interval)
{
    d->n = 1;
    d->parts[0].need = PART_COMPARE;
    store_bound_set(&d->low, interval.low);
    store_bound_set(&d->parts[0].high, interval.high);
}

struct store_range digest_descent_interval(const struct digest_descent *d)
{
    assert(d->n > 0);
    return between(&d->low, &d->parts[d->n - 1].high);
}

bool digest_descent_split(struct digest_descent *d, const struct digest_sums *s,
                          const enum part_need *needs)
{
    if (s->n == 1 || d->n - 1 + s->n > DIGEST_DESCENT_PARTS_MAX)
        return false;
    d->n--;
    for (uint32_t i = s->n; i > 0; i--)
        d->parts[d->n++] = (struct descent_part){s->bounds[i], needs[i - 1]};
    return true;
}

void digest_descent_done(struct digest_descent *d)
{
    d->parts[d->n - 1].need = PART_NOTHING;
}

enum part_need digest_descent_next(struct digest_descent *d)
{
    while (d->n > 0 && d->parts[d->n - 1].need == PART_NOTHING)
        d->low = d->parts[--d->n].high;
    return d->n > 0 ? d->parts[d->n - 1].need : PART_NOTHING;
}

uint32_t digest_descent_n_waiting(const struct digest_descent *d)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i + 1 < d->n; i++)
        n += d->parts[i].need != PART_NOTHING;
    return n;
}

void digest_descent_give_last(struct digest_descent *d, struct digest_descent *ret)
{
    uint32_t i = 0;

    while (d->parts[i].need == PART_NOTHING)
        i++;
    assert(i + 1 < d->n);
    ret->n = 1;
    ret->low = d->parts[i + 1].high;
    ret->parts[0] = d->parts[i];
    d->parts[i].need = PART_NOTHING;
}
