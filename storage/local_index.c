/* local_index: see local_index.h. */
#include "storage/local_index.h"

#include "storage/zone.h"

/* What LMDB adds to a key: its header, and its place in the page's index. */
#define NODE_BYTES 10u

size_t local_index_value(struct slice path, const struct state *state,
                         uint8_t out[INDEX_VALUE_BYTES_MAX])
{
    if (state->kind == STATE_NONE)
        return 0;
    if (path.len == 0)
        return index_value_of_stamp(state->intent ? UINT64_MAX : state_stamp(state), out);
    return state->intent || state_is_gone(state) ? 0 : index_value_of(state->value, path, out);
}

void local_index_region(uint32_t serial, struct slice store_key, bool is_own,
                        uint8_t out[LOCAL_INDEX_REGION_BYTES])
{
    bytes_put_be(out, serial, LOCAL_INDEX_SERIAL_BYTES);
    bytes_put_be(out + 4, zone_of(store_cursor_token(store_key)), 2);
    bytes_put_be(out + 6, is_own ? bytes_get_be(store_key.data + STORE_BAND_BYTES, 4) : 0, 4);
}

struct slice local_index_key_in(uint8_t out[LOCAL_INDEX_KEY_BYTES_MAX], struct slice value,
                                struct slice store_key)
{
    slice_put(out + LOCAL_INDEX_REGION_BYTES, value);
    slice_put(out + LOCAL_INDEX_REGION_BYTES + value.len, store_key);
    return slice_of(out, LOCAL_INDEX_REGION_BYTES + value.len + store_key.len);
}

struct slice local_index_key(uint32_t serial, struct slice value, struct slice store_key,
                             uint8_t out[LOCAL_INDEX_KEY_BYTES_MAX])
{
    local_index_region(serial, store_key, store_key_is_own(store_key), out);
    return local_index_key_in(out, value, store_key);
}

bool local_index_key_split(struct slice entry, struct slice *ret_value, struct slice *ret_store_key)
{
    struct slice rest;
    size_t len;

    if (entry.len <= LOCAL_INDEX_REGION_BYTES)
        return false;
    rest = slice_of(entry.data + LOCAL_INDEX_REGION_BYTES, entry.len - LOCAL_INDEX_REGION_BYTES);
    len = rest.data[0] == LOCAL_INDEX_DAMAGED ? 1 : index_value_len(rest);
    *ret_value = slice_of(rest.data, len);
    *ret_store_key = slice_of(rest.data + len, rest.len - len);
    return len > 0;
}

/* Pages may stay half full: stamps ascend, and so are put in front of the next region's. */
uint64_t local_index_disk_bytes(size_t len)
{
    return (len + NODE_BYTES) * 2;
}

/* ---- marks --------------------------------------------------------------------------------- */

struct slice local_index_mark_name(uint32_t bucket, uint32_t id,
                                   uint8_t out[LOCAL_INDEX_MARK_NAME_BYTES])
{
    slice_put(out, slice_str(LOCAL_INDEX_MARK_PREFIX));
    bytes_put_be(out + LOCAL_INDEX_MARK_NAME_BYTES - 8, bucket, 4);
    bytes_put_be(out + LOCAL_INDEX_MARK_NAME_BYTES - 4, id, 4);
    return slice_of(out, LOCAL_INDEX_MARK_NAME_BYTES);
}

struct slice local_index_mark_encode(const struct local_index_mark *mark,
                                     uint8_t out[LOCAL_INDEX_MARK_BYTES_MAX])
{
    size_t len = LOCAL_INDEX_MARK_HEADER_BYTES + mark->path.len;

    bytes_put_le(out, mark->serial, 4);
    out[4] = mark->is_built;
    bytes_put_le(out + 5, mark->n_entries, 8);
    bytes_put_le(out + 13, mark->n_bytes, 8);
    bytes_put_le(out + 21, mark->n_damaged, 8);
    bytes_put_le(out + 29, mark->path.len, 2);
    slice_put(out + LOCAL_INDEX_MARK_HEADER_BYTES, path_slice(&mark->path));
    slice_put(out + len, store_bound_slice(&mark->built));
    return slice_of(out, len + mark->built.len);
}

bool local_index_mark_decode(struct slice name, struct slice value, struct local_index_mark *ret)
{
    struct slice path;
    size_t len;

    if (name.len != LOCAL_INDEX_MARK_NAME_BYTES || value.len < LOCAL_INDEX_MARK_HEADER_BYTES)
        return false;
    path = slice_of(value.data + LOCAL_INDEX_MARK_HEADER_BYTES,
                    (size_t)bytes_get_le(value.data + 29, 2));
    len = LOCAL_INDEX_MARK_HEADER_BYTES + path.len;
    if (path.len > LIMIT_PATH_BYTES || len > value.len ||
        value.len - len > STORE_CURSOR_BYTES_MAX || (path.len > 0 && !path_is_sound(path)))
        return false;
    ret->bucket = (uint32_t)bytes_get_be(name.data + name.len - 8, 4);
    ret->id = (uint32_t)bytes_get_be(name.data + name.len - 4, 4);
    ret->serial = (uint32_t)bytes_get_le(value.data, 4);
    ret->is_built = value.data[4] != 0;
    ret->is_changed = false;
    ret->n_entries = bytes_get_le(value.data + 5, 8);
    ret->n_bytes = bytes_get_le(value.data + 13, 8);
    ret->n_damaged = bytes_get_le(value.data + 21, 8);
    ret->path.len = (uint16_t)path.len;
    slice_put(ret->path.bytes, path);
    store_bound_set(&ret->built, slice_of(value.data + len, value.len - len));
    return true;
}

size_t local_index_marks_from(const struct local_index_marks *marks, uint32_t bucket)
{
    size_t low = 0, high = marks->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (marks->list[middle].bucket < bucket)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}
