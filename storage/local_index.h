/* local_index: the format of local index entries, and of the *mark* that records how far an index
 * is built. Pure.
 *
 * An entry is a key without a value. It is derived from one record, so it is never logged, hashed
 * or replicated, and can always be rebuilt. Numbers are big-endian:
 *
 *   entry   u32 serial of the index | u16 zone | u32 area, or 0 | encoded value | store key
 *
 * The first three fields name a *region*: a zone of the shared ring, or an area of a bucket with
 * its own partitions. So a pass dirties few pages, and partition splits change nothing. The store
 * chooses a new serial for each build, so leftovers from an earlier build cannot interfere.
 *
 * A record that was unreadable when the index was built is indexed under LOCAL_INDEX_DAMAGED, and
 * every scan of the index encounters it.
 *
 * A mark is a fact of the data file. Its name is big-endian, its value little-endian:
 *
 *   name    "s:index" | u32 bucket | u32 id
 *   value   u32 serial | u8 1 if built | u64 entries | u64 their bytes | u64 of them damaged
 *           | u16 length of the path | path | the store key up to which it is built
 */
#ifndef QUOIT_STORAGE_LOCAL_INDEX_H
#define QUOIT_STORAGE_LOCAL_INDEX_H

#include "proto/query/field_path.h"
#include "proto/query/index_value.h"
#include "storage/store.h"

#define LOCAL_INDEX_SERIAL_BYTES 4u
#define LOCAL_INDEX_REGION_BYTES 10u
#define LOCAL_INDEX_KEY_BYTES_MAX                                                                  \
    (LOCAL_INDEX_REGION_BYTES + INDEX_VALUE_BYTES_MAX + STORE_CURSOR_BYTES_MAX)
_Static_assert(LOCAL_INDEX_KEY_BYTES_MAX <= 511, "an entry is a key of LMDB");

/* A value of one byte, with which no encoded value begins. */
#define LOCAL_INDEX_DAMAGED 0xffu

/* Writes the value of a record's entry in the index with this path, and returns its length; 0: the
 * record has no entry. */
size_t local_index_value(struct slice path, const struct state *state,
                         uint8_t out[INDEX_VALUE_BYTES_MAX]);

/* Writes the beginning of all entries in the region of a store key. A bound will do for the key if
 * it has a token and, if is_own, an area. */
void local_index_region(uint32_t serial, struct slice store_key, bool is_own,
                        uint8_t out[LOCAL_INDEX_REGION_BYTES]);
/* Appends value and store key to the region in `out`, and returns the whole. */
struct slice local_index_key_in(uint8_t out[LOCAL_INDEX_KEY_BYTES_MAX], struct slice value,
                                struct slice store_key);
struct slice local_index_key(uint32_t serial, struct slice value, struct slice store_key,
                             uint8_t out[LOCAL_INDEX_KEY_BYTES_MAX]);
/* False if the bytes are no entry. The store key is not checked. */
bool local_index_key_split(struct slice entry, struct slice *ret_value,
                           struct slice *ret_store_key);
/* Estimated size on disk of an entry of this length, allowing for partly filled pages. */
uint64_t local_index_disk_bytes(size_t len);

#define LOCAL_INDEX_MARK_PREFIX "s:index"
#define LOCAL_INDEX_MARK_NAME_BYTES (sizeof(LOCAL_INDEX_MARK_PREFIX) - 1 + 8)
#define LOCAL_INDEX_MARK_HEADER_BYTES 31u
#define LOCAL_INDEX_MARK_BYTES_MAX                                                                 \
    (LOCAL_INDEX_MARK_HEADER_BYTES + LIMIT_PATH_BYTES + STORE_CURSOR_BYTES_MAX)

struct local_index_mark {
    uint32_t bucket, id, serial;
    bool is_built;
    bool is_changed; /* not stored: the transaction has to write it */
    uint64_t n_entries, n_bytes, n_damaged;
    struct path path;
    struct store_bound built; /* unless is_built: records up to this key have their entries */
};

/* True if the records up to this key have their entries. */
static inline bool local_index_mark_covers(const struct local_index_mark *mark,
                                           struct slice store_key)
{
    return mark->is_built || slice_compare(store_key, store_bound_slice(&mark->built)) <= 0;
}

struct slice local_index_mark_name(uint32_t bucket, uint32_t id,
                                   uint8_t out[LOCAL_INDEX_MARK_NAME_BYTES]);
struct slice local_index_mark_encode(const struct local_index_mark *mark,
                                     uint8_t out[LOCAL_INDEX_MARK_BYTES_MAX]);
/* False if it is no mark. */
bool local_index_mark_decode(struct slice name, struct slice value, struct local_index_mark *ret);

/* All marks of a data file, ascending by bucket and id. Zeroed: none. */
struct local_index_marks {
    struct local_index_mark *list; /* release it with free */
    size_t n, cap;
};

/* The place of the bucket's first mark, or of the next bucket's. */
size_t local_index_marks_from(const struct local_index_marks *marks, uint32_t bucket);

#endif
