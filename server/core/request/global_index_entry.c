/* global_index_entry: see global_index_entry.h. */
#include "server/core/request/global_index_entry.h"

#include "server/core/request/internal_request.h"
#include "storage/merge.h"

#define LENGTH_BYTES 2u
/* Nobody waits for a delete, so it must not hold its place in the table for long. */
#define DELETE_DEADLINE_MS 1000u

static bool key_of(const struct worker *w, const struct index_fields *fields,
                   const struct key *record, struct slice value, uint8_t ret[INDEX_ENTRY_KEY_BYTES])
{
    struct datum data[INDEX_FIELDS_MAX];
    uint8_t hashed[INDEX_HASH_BYTES];
    size_t len;

    for (size_t i = 0; i < fields->n_paths; i++)
        data[i] = index_fields_find(fields->paths[i], record, value);
    len = index_fields_hash(fields, data, hashed);
    if (len > 0)
        index_entry_key(slice_of(hashed, len), index_fields_scope(fields, record->partition),
                        &ring_wire(w->ring)->space, ret);
    return len > 0;
}

bool entry_fits(const struct worker *w, const struct index_fields *fields, const struct key *record,
                struct slice value, const struct key *entry)
{
    uint8_t key[INDEX_ENTRY_KEY_BYTES], sort[ENTRY_SORT_BYTES_MAX];

    return key_of(w, fields, record, value, key) &&
           slice_equal(slice_of(key, sizeof key), entry->partition) &&
           (fields->order.len == 0 ||
            slice_equal(entry_sort_key(w, fields, record, value, sort), entry->sort));
}

struct slice entry_sort_key(const struct worker *w, const struct index_fields *fields,
                            const struct key *record, struct slice value, uint8_t *out)
{
    uint8_t *at = out;

    if (fields->order.len > 0) {
        struct datum order = index_fields_find(fields->order, record, value);
        struct index_position position;

        index_position_of(fields, &order, record, &position);
        at = slice_put(out, index_position_slice(&position));
    }
    bytes_put_be(at, token_of(&ring_wire(w->ring)->space, record->bucket, record->partition), 8);
    bytes_put_be(at + 8, merge_key_hash(record), 8);
    return slice_of(out, (size_t)(at - out) + ENTRY_SORT_BYTES);
}

bool entry_record(struct slice value, uint32_t base, struct key *ret)
{
    size_t len = value.len < LENGTH_BYTES ? 0 : (size_t)bytes_get_be(value.data, LENGTH_BYTES);

    if (len == 0 || len > value.len - LENGTH_BYTES)
        return false;
    *ret = (struct key){base, slice_of(value.data + LENGTH_BYTES, len),
                        slice_of(value.data + LENGTH_BYTES + len, value.len - LENGTH_BYTES - len)};
    return key_check(ret) == 0;
}

int entry_put(struct worker *w, const struct bucket_index *index, const struct key *record,
              struct slice value, op_tell_fn *tell, uint64_t cookie)
{
    uint8_t key[INDEX_ENTRY_KEY_BYTES], sort[ENTRY_SORT_BYTES_MAX];
    uint8_t names[LENGTH_BYTES + LIMIT_KEY_BYTES], *end;
    struct wire_request req = {.op = OP_PUT, .level = LEVEL_QUORUM};
    struct op *op = NULL;
    struct index_fields fields;
    int err;

    if (!index_fields_read(index->path, &fields) || !key_of(w, &fields, record, value, key))
        return ENTRY_NONE;
    bytes_put_be(names, record->partition.len, LENGTH_BYTES);
    end = slice_put(slice_put(names + LENGTH_BYTES, record->partition), record->sort);
    req.key = (struct key){index->entries, slice_of(key, sizeof key),
                           entry_sort_key(w, &fields, record, value, sort)};
    req.value = slice_of(names, (size_t)(end - names));
    err = internal_request_begin(w, &req, tell, cookie, &op);
    if (op)
        op->is_entry = true;
    return err;
}

static void count_delete(struct worker *w, uint64_t cookie, const struct wire_response *res,
                         struct effects *out)
{
    (void)cookie;
    (void)out;
    w->stats.n_entries_cleaned += !res->error.code;
}

void entry_delete(struct worker *w, const struct key *entry, struct version version)
{
    struct wire_request req = {.op = OP_DELETE,
                               .level = LEVEL_QUORUM,
                               .deadline_ms = DELETE_DEADLINE_MS,
                               .key = *entry,
                               .u.stamp = version.hlc};
    struct op *op = NULL;

    if (internal_request_begin(w, &req, count_delete, 0, &op) != 0)
        return;
    op->is_entry = true;
    op->state.version = (struct version){.hlc = version.hlc, .actor = version.actor | 1};
}
