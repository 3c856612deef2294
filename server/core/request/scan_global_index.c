/* scan_global_index: see scan_global_index.h. */
#include "server/core/request/scan_global_index.h"

#include "proto/scan_cursor.h"
#include "server/core/request/scan_merge.h"
#include "server/core/request/scan_query.h"
#include "server/core/ring/indexes.h"

int scan_lookup_refusal(const struct worker *w, const struct wire_request *req)
{
    uint32_t entries = req->u.scan.question->entries;
    uint32_t base = indexes_base_of(ring_wire(w->ring), entries);

    if (base && req->key.bucket == (req->is_inside ? entries : base))
        return 0;
    return req->ring_epoch > ring_epoch(w->ring) ? ERR_NOT_YET : ERR_REFUSED;
}

const char *scan_lookup_wrong(const struct worker *w, const struct wire_request *req)
{
    const struct bucket *base;
    const struct bucket_index *index =
        indexes_held_by(ring_wire(w->ring), req->u.scan.question->entries, &base);

    /* Or `sought` and the scope together could spell a value of an index that has no scope. */
    if (scan_range_scope(&req->u.scan.range).len > 0 &&
        req->u.scan.question->sought.len != INDEX_HASH_BYTES)
        return WIRE_MALFORMED "with a key or a prefix, sought has 16 bytes";
    return req->u.scan.after_key.len > 0 && index && index_fields_have_order(index->path)
               ? WIRE_MALFORMED "a lookup in an ordered index resumes by its cursor or its bounds"
               : NULL;
}

const struct wire_request *scan_lookup_request(const struct worker *w,
                                               const struct wire_request *req,
                                               struct lookup_room *room)
{
    struct wire_scan_request *scan = &room->request.u.scan;
    struct key after = {req->key.bucket, req->u.scan.after_key, req->u.scan.after_sort};

    if (req->is_inside)
        return req;
    room->request = *req;
    room->request.key.bucket = scan->question->entries;
    index_entry_key(scan->question->sought, scan_range_scope(&scan->range),
                    &ring_wire(w->ring)->space, room->key);
    scan->range = (struct range){.key = slice_of(room->key, sizeof room->key),
                                 .from = scan->question->low,
                                 .to = scan->question->high,
                                 .reverse = scan->question->reverse};
    scan->is_screened = false; /* the auth layer has seen that the user may read the whole scope */
    if (after.partition.len > 0) {
        scan->after_key = scan->range.key;
        scan->after_sort =
            entry_sort_key(w, &(struct index_fields){0}, &after, (struct slice){0}, room->sort);
    }
    return &room->request;
}

void scan_lookup_take(const struct worker *w, struct op *op)
{
    const struct bucket *base;
    const struct bucket_index *index = indexes_held_by(ring_wire(w->ring), op->key.bucket, &base);
    struct op_match *m = op->scan.match;
    uint8_t *at = m->path_bytes;

    op->is_strong = false; /* the entries are not, whatever their records are */
    m->index = index->id;
    m->base = base->id;
    (void)index_fields_read(slice_keep(&at, index->path), &m->fields);
    if (m->fields.order.len > 0 && !m->gives_nothing) /* scan_lookup_cursor may need them */
        op->scan.gives = GIVES_VALUES;
}

/* A listing that has met deleted entries asks for more, to pass them in fewer requests. */
uint32_t scan_lookup_limit(const struct op *op)
{
    bool skips = !op->is_inside && op->scan.match->fields.order.len > 0 &&
                 op->scan.limit > SCAN_LOOKUP_READ && op->scan.limit < LIMIT_SCAN_PAGE_RECORDS;

    return skips ? op->scan.limit : SCAN_LOOKUP_READ;
}

size_t scan_lookup_cursor(const struct worker *w, const struct op *op,
                          const struct wire_record *record, uint8_t *to)
{
    uint8_t sort[ENTRY_SORT_BYTES_MAX];
    struct key entry = {
        op->key.bucket, op->key.partition,
        entry_sort_key(w, &op->scan.match->fields, &record->key, record->state.value, sort)};

    return scan_cursor_after(w, &entry, to);
}

void scan_lookup_finish(const struct op *op, struct wire_scan_result *page)
{
    struct cursor at;
    uint64_t token;

    if (op->scan.match->fields.order.len == 0)
        return;
    page->n_stale = op->scan.match->n_stale;
    if ((bucket_is_own(op->key.bucket) ? cursor_read(page->cursor, &at)
                                       : store_cursor_decode(page->cursor, &token, &at.key) == 0) &&
        slice_equal(at.key.partition, op->key.partition) && at.key.sort.len > ENTRY_SORT_BYTES &&
        at.key.sort.len <= ENTRY_SORT_BYTES_MAX)
        page->position = slice_of(at.key.sort.data, at.key.sort.len - ENTRY_SORT_BYTES);
}

bool scan_lookup_judge(struct worker *w, const struct op *op, const struct wire_record *entry,
                       const struct key *record, const struct wire_update_result *found)
{
    if (found->existed && entry_fits(w, &op->scan.match->fields, record, found->value, &entry->key))
        return true;
    op->scan.match->n_stale++;
    if (!version_is_none(entry->state.version))
        entry_delete(w, &entry->key, entry->state.version);
    return false;
}
