/* watcher_drop: handles spans whose partition was dropped, which shows as a changed area
 * (proto/order_key.h). See watcher.h.
 *
 * An application cannot compute a key's hash, so a DROP event names whole key prefixes, or a whole
 * hash bucket. The application then discards more than was dropped, and so does the watcher: it
 * lists all of that again.
 *
 * While a DROP is pending, only probes are sent. It is delivered once the application has consumed
 * all responses, so no event for a dropped key can follow it.
 */
#include "client/library/watch/watcher_state.h"

bool watcher_drops(const struct quoit_event *event, struct slice key)
{
    struct order_span named = {slice_of(event->start, event->start_len),
                               slice_of(event->end, event->end_len)};
    const uint8_t *end = key.len ? memchr(key.data, ORDER_PART_END, key.len) : NULL;

    if (event->by_first_part && end)
        key.len = (size_t)(end - key.data);
    return event->kind == QUOIT_EVENT_DROP && order_span_has(named, key);
}

/* What stands before the zero byte of an order key in a list bucket. */
static struct slice first_part(struct slice bound)
{
    return slice_of(bound.data, strnlen((const char *)bound.data, bound.len));
}

/* The lowest first part that has no key below the bound. `out` has room for the bound. */
static struct slice first_part_above(struct slice bound, uint8_t *out)
{
    struct slice part = first_part(bound);
    bool has_keys_below = part.len == 0 && bound.len > 0; /* an empty end would be none */

    for (size_t i = part.len; i < bound.len; i++)
        has_keys_below |= bound.data[i] != 0;
    slice_put(out, part);
    out[part.len] = 1;
    return slice_of(out, part.len + has_keys_below);
}

/* The keys or first parts that the event of these order keys names. They lie in the watcher. */
static struct order_span widen(struct watcher *w, struct order_span span)
{
    struct slice key = w->config.range.key;
    uint8_t *start = w->drop_start, *end = w->drop_end;

    if (key.len > 0) {
        *slice_put(end, key) = 0;
        return (struct order_span){key, slice_of(end, key.len + 1)};
    }
    if (bucket_scheme(w->config.bucket) == SCHEME_HASH)
        return (struct order_span){0};
    if (bucket_scheme(w->config.bucket) == SCHEME_RANGE)
        return (struct order_span){slice_keep(&start, span.low), slice_keep(&end, span.high)};
    return (struct order_span){slice_keep(&start, first_part(span.low)),
                               first_part_above(span.high, end)};
}

/* Makes the bound that of a span, unless it lies outside of all. 0 or -ERR_NO_MEMORY. */
static int cut_at(struct watcher *w, struct slice bound)
{
    size_t i = watch_spans_find(&w->watch_spans, bound);
    struct watch_span *s = w->watch_spans.list[i];

    if (!watch_span_is_cut_by(s, bound))
        return 0;
    catching_abandon(s);
    if (watch_spans_cut(&w->watch_spans, i, bound) < 0)
        return -ERR_NO_MEMORY;
    w->n_behind += s->is_behind;
    return 0;
}

static bool overlaps(const struct watch_span *s, struct order_span span)
{
    return !order_span_is_empty(order_span_common(s->span, span));
}

/* Makes one span that is yet to be listed of the i-th and all that lie in `named`. */
static int forget(struct watcher *w, size_t i, struct order_span named)
{
    struct watch_spans *all = &w->watch_spans;
    struct watch_span *s = all->list[i];
    size_t first, last, n_behind = 0;

    if (watcher_has_intervals(w) && (cut_at(w, named.low) < 0 || cut_at(w, named.high) < 0))
        return -ERR_NO_MEMORY;
    first = last = watch_spans_find(all, s->span.low);
    while (first > 0 && overlaps(all->list[first - 1], named))
        first--;
    while (last + 1 < all->n && overlaps(all->list[last + 1], named))
        last++;
    for (size_t k = first; k <= last; k++) {
        catching_abandon(all->list[k]);
        n_behind += all->list[k]->is_behind;
    }
    following_prune(w);
    if (watch_spans_join(all, first, last) < 0)
        return -ERR_NO_MEMORY;
    s = all->list[first];
    s->mark = (struct watch_span_checkpoint){.lists = true};
    s->source = (struct watch_span_source){0};
    s->is_fresh = s->is_synced = false;
    s->is_behind = !w->has_told_ready;
    watch_span_note_success(s);
    w->n_behind = w->n_behind - n_behind + s->is_behind;
    dedup_deinit(&w->dedup);
    catching_line_up(w);
    return 0;
}

/* True if a probe is about to tell whether the i-th was dropped too. i may lie outside. */
static bool is_in_doubt(const struct watch_spans *all, size_t i)
{
    return i < all->n && all->list[i]->step == WATCH_SPAN_PROBE && all->list[i]->mark.area &&
           !all->list[i]->code;
}

bool watcher_take_drop(struct watcher *w, struct quoit_event *ret)
{
    const struct watch_spans *all = &w->watch_spans;
    struct order_span dropped, named, forgotten;
    size_t i = 0, last;

    while (i < all->n && all->list[i]->step != WATCH_SPAN_DROPPED)
        i++;
    if (i == all->n)
        return false;
    for (last = i; last + 1 < all->n && all->list[last + 1]->step == WATCH_SPAN_DROPPED;)
        last++;
    if (is_in_doubt(all, i - 1) || is_in_doubt(all, last + 1))
        return false;
    dropped = (struct order_span){all->list[i]->span.low, all->list[last]->span.high};
    named = widen(w, dropped);
    forgotten = named;
    if (named.high.len > 0 && slice_compare(named.high, dropped.high) < 0) /* no key lies between */
        forgotten.high = dropped.high;
    if (forget(w, i, forgotten) < 0) {
        watcher_fail(w, -ERR_NO_MEMORY, (struct slice){0});
        return false;
    }
    w->has_dropped = false;
    for (i = 0; i < all->n; i++)
        w->has_dropped |= all->list[i]->step == WATCH_SPAN_DROPPED;
    *ret = (struct quoit_event){.size = sizeof(*ret),
                                .kind = QUOIT_EVENT_DROP,
                                .start = named.low.data,
                                .start_len = named.low.len,
                                .end = named.high.data,
                                .end_len = named.high.len,
                                .by_first_part = watcher_has_intervals(w) &&
                                                 bucket_scheme(w->config.bucket) == SCHEME_LIST};
    return true;
}
