/* scan_counts: see scan_counts.h. */
#include "server/core/activity/scan_counts.h"

#include "proto/order_span.h"

static const struct wire_selection *selection_of(const struct wire_scan_request *scan)
{
    static const struct wire_selection all;

    return scan->select ? scan->select : &all;
}

static struct order_span keys_of(const struct wire_scan_request *scan)
{
    return (struct order_span){selection_of(scan)->key_start, selection_of(scan)->key_end};
}

/* Where the lowest key that a scan wants would lie. Exactly one of its subranges contains that. */
static struct slice first_order_key(uint32_t bucket, struct slice prefix, struct order_span keys,
                                    struct order_room *room)
{
    if (bucket_scheme(bucket) != SCHEME_LIST)
        return order_span_of(bucket, prefix, keys, room).low;
    return order_key(bucket, slice_compare(prefix, keys.low) > 0 ? prefix : keys.low, 0, room->low);
}

bool scan_is_first_page(const struct wire_request *req)
{
    const struct wire_scan_request *scan = &req->u.scan;
    const struct wire_selection *select = selection_of(scan);
    struct order_room room;

    if (scan->cursor.len + scan->after_key.len > 0 || scan->partition || scan->since ||
        select->probes || scan->range.prefix.len > LIMIT_KEY_BYTES)
        return false;
    return !scan->select || order_span_has((struct order_span){select->low, select->high},
                                           first_order_key(req->key.bucket, scan->range.prefix,
                                                           keys_of(scan), &room));
}

static bool is_full(const struct wire_request *req)
{
    const struct wire_scan_request *scan = &req->u.scan;
    enum scheme scheme = bucket_scheme(req->key.bucket);

    if (scan->range.key.len > 0 || scan->is_lookup)
        return false;
    return (scheme != SCHEME_RANGE && scheme != SCHEME_LIST) ||
           (scan->range.prefix.len == 0 && order_span_is_all(keys_of(scan)));
}

void scan_counts_note(struct scan_counts *c, const struct wire_request *req)
{
    if (scan_is_first_page(req))
        scan_counts_add(
            c, &(struct wire_scans){.bucket = req->key.bucket, .n_all = 1, .n_full = is_full(req)},
            1);
}

void scan_counts_add(struct scan_counts *c, const struct wire_scans *list, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        size_t at = 0;

        while (at < c->n && c->buckets[at].bucket != list[i].bucket)
            at++;
        if (at < c->n) {
            c->buckets[at].n_all += list[i].n_all;
            c->buckets[at].n_full += list[i].n_full;
        } else if (at < LIMIT_BUCKETS_MAX) {
            c->buckets[c->n++] = list[i];
        }
    }
}
