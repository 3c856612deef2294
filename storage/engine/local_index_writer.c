/* local_index_writer: see local_index_writer.h. */
#include "storage/engine/local_index_writer.h"

#include "proto/base/number.h"

static const uint8_t damaged[] = {LOCAL_INDEX_DAMAGED};

void local_index_writer_open(struct local_index_writer *w, struct layers_txn *txn)
{
    if (w->txn)
        return;
    w->txn = txn;
    w->rc = lmdb_txn_marks(&txn->tree, &w->marks);
}

static void put(struct local_index_writer *w, struct local_index_mark *mark, struct slice value,
                struct slice store_key)
{
    uint8_t bytes[LOCAL_INDEX_KEY_BYTES_MAX];
    struct slice entry;
    bool is_done;

    if (w->rc != 0 || value.len == 0)
        return;
    entry = local_index_key(mark->serial, value, store_key, bytes);
    w->rc = layers_txn_entry_put(w->txn, entry, &is_done);
    if (!is_done)
        return;
    mark->is_changed = true;
    mark->n_entries++;
    mark->n_bytes += local_index_disk_bytes(entry.len);
    mark->n_damaged += value.data[0] == LOCAL_INDEX_DAMAGED;
}

static void take_away(struct local_index_writer *w, struct local_index_mark *mark,
                      struct slice value, struct slice store_key)
{
    uint8_t bytes[LOCAL_INDEX_KEY_BYTES_MAX];
    struct slice entry;
    bool is_done;

    if (w->rc != 0 || value.len == 0)
        return;
    entry = local_index_key(mark->serial, value, store_key, bytes);
    w->rc = layers_txn_entry_delete(w->txn, entry, mark->n_damaged == 0, &is_done);
    if (!is_done)
        return;
    mark->is_changed = true;
    mark->n_entries = minus_u64(mark->n_entries, 1);
    mark->n_bytes = minus_u64(mark->n_bytes, local_index_disk_bytes(entry.len));
    mark->n_damaged = minus_u64(mark->n_damaged, value.data[0] == LOCAL_INDEX_DAMAGED);
}

static void change_entry(struct local_index_writer *w, struct local_index_mark *mark,
                         struct slice store_key, const struct state *old, const struct state *new)
{
    uint8_t old_bytes[INDEX_VALUE_BYTES_MAX], new_bytes[INDEX_VALUE_BYTES_MAX];
    struct slice path = path_slice(&mark->path);
    struct slice before = slice_of(old_bytes, local_index_value(path, old, old_bytes));
    struct slice after = slice_of(new_bytes, local_index_value(path, new, new_bytes));

    if (mark->n_damaged > 0)
        take_away(w, mark, slice_of(damaged, sizeof(damaged)), store_key);
    else if (slice_equal(before, after))
        return;
    take_away(w, mark, before, store_key);
    put(w, mark, after, store_key);
}

void local_index_writer_change(struct local_index_writer *w, struct layers_txn *txn,
                               uint32_t bucket, struct slice store_key, const struct state *old,
                               const struct state *new)
{
    local_index_writer_open(w, txn);
    for (size_t i = local_index_marks_from(&w->marks, bucket);
         i < w->marks.n && w->marks.list[i].bucket == bucket; i++)
        if (local_index_mark_covers(&w->marks.list[i], store_key))
            change_entry(w, &w->marks.list[i], store_key, old, new);
}

void local_index_writer_add(struct local_index_writer *w, struct local_index_mark *mark,
                            struct slice store_key, const struct state *state)
{
    uint8_t bytes[INDEX_VALUE_BYTES_MAX] = {LOCAL_INDEX_DAMAGED};
    size_t len = state ? local_index_value(path_slice(&mark->path), state, bytes) : 1;

    put(w, mark, slice_of(bytes, len), store_key);
}

int local_index_writer_close(struct local_index_writer *w, int rc)
{
    if (!w->txn)
        return rc;
    rc = w->rc != 0 ? w->rc : rc; /* after its failure, LMDB has refused all else */
    for (size_t i = 0; rc == 0 && i < w->marks.n; i++)
        if (w->marks.list[i].is_changed)
            rc = lmdb_txn_mark_put(&w->txn->tree, &w->marks.list[i]);
    w->txn = NULL;
    return rc;
}
