/* scan_global_index: see scan_global_index.h. */
#include "server/core/request/scan_global_index.h"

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
    index_entry_key(scan->question->sought, &ring_wire(w->ring)->space, room->key);
    scan->range.key = slice_of(room->key, sizeof room->key);
    scan->is_screened = false; /* the auth layer has seen that the user may read all of the base */
    if (after.partition.len > 0) {
        scan->after_key = scan->range.key;
        scan->after_sort = entry_sort_key(w, &after, room->sort);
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
    m->path = slice_keep(&at, index->path);
}

size_t scan_lookup_cursor(const struct worker *w, const struct op *op, const struct key *record,
                          uint8_t *to)
{
    uint8_t sort[ENTRY_SORT_BYTES];
    struct key entry = {op->key.bucket, op->key.partition, entry_sort_key(w, record, sort)};

    return scan_cursor_after(w, &entry, to);
}

bool scan_lookup_judge(struct worker *w, const struct op *op, const struct wire_record *entry,
                       const struct wire_update_result *found)
{
    if (found->existed && entry_fits(w, op->scan.match->path, found->value, entry->key.partition))
        return true;
    if (!version_is_none(entry->state.version))
        entry_delete(w, &entry->key, entry->state.version);
    return false;
}
