/* store_lmdb_page_layout: what the store knows of LMDB's pages, which lmdb.h does not promise.
 *
 * Three things need it: punching holes (store_lmdb_punch_holes.c), removing a damaged entry
 * (store_lmdb_sift.c), and the address cache (store_lmdb_read.c, store_lmdb_freed_pages.c). With a
 * wrong idea of the layout the first two would destroy intact records. So all are left undone
 * unless the library that is loaded is a 64-bit LMDB 0.9. LMDB 1.0 has a longer page header, and
 * its previews call themselves 0.9.90.
 *
 * A small value lies in its entry of a leaf page, whose numbers are in the machine's byte order:
 *
 *   0                  4          6                8
 *   | length of value  | flags, 0 | length of key  | the key ... | the value ...
 *
 * The leaf page begins with the offsets of its entries, 16 bits each:
 *
 *   0             8     12                   14   16
 *   | page number | ... | end of the offsets | .. | the offsets ... | free | the entries ... |
 *
 * A large value lies on pages of its own, behind one header in the machine's byte order:
 *
 *   0            8         10       12               16
 *   | page number | unused  | flags  | number of pages | the value ...
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include <stdio.h>

#define PREVIEW_PATCH 90
#define PAGE_FLAGS_AT 10u
#define PAGE_COUNT_AT 12u
#define PAGE_OFFSETS_END_AT 12u
#define PAGE_FLAG_OVERFLOW 0x04u
#define PAGE_FLAG_DIRTY 0x10u
#define PAGE_BYTES_MIN 4096u

struct entry_header {
    uint32_t value_len;
    uint16_t flags, key_len;
};

_Static_assert(sizeof(struct entry_header) == LMDB_ENTRY_HEADER_BYTES, "it has no padding");

bool lmdb_layout_is_known(void)
{
    int major, minor, patch;

    mdb_version(&major, &minor, &patch);
    return sizeof(size_t) == 8 && major == 0 && minor == 9 && patch < PREVIEW_PATCH;
}

bool lmdb_layout_warning(char why[FS_KIND_WHY_BYTES])
{
    if (lmdb_layout_is_known())
        return false;
    snprintf(why, FS_KIND_WHY_BYTES,
             "quoit is made for LMDB 0.9 on 64 bits, and runs with %.60s: the data file gives no "
             "space back to a full disk, and records with a damaged key are not removed",
             mdb_version(NULL, NULL, NULL));
    return true;
}

bool lmdb_value_pages(const MDB_val *value, size_t page_bytes, bool is_new, uint64_t *ret_first)
{
    const uint8_t *page = (const uint8_t *)value->mv_data - LMDB_PAGE_HEADER_BYTES;
    uint16_t flags;
    uint32_t n;

    memcpy(&flags, page + PAGE_FLAGS_AT, sizeof(flags));
    memcpy(&n, page + PAGE_COUNT_AT, sizeof(n));
    if (flags != (PAGE_FLAG_OVERFLOW | (is_new ? PAGE_FLAG_DIRTY : 0)) ||
        n != (LMDB_PAGE_HEADER_BYTES + value->mv_size + page_bytes - 1) / page_bytes)
        return false;
    memcpy(ret_first, page, sizeof(*ret_first));
    return true;
}

uintptr_t lmdb_map_of(const void *key, size_t page_bytes)
{
    const uint8_t *page = (const uint8_t *)key - (uintptr_t)key % page_bytes;
    uint64_t number;

    memcpy(&number, page, sizeof(number));
    return (uintptr_t)page - number * page_bytes;
}

/* A value on pages of its own begins right behind a page header, where no entry's value can. */
const void *lmdb_entry_of(struct slice value, size_t key_len)
{
    if ((uintptr_t)value.data % PAGE_BYTES_MIN == LMDB_PAGE_HEADER_BYTES)
        return NULL;
    return value.data - key_len - LMDB_ENTRY_HEADER_BYTES;
}

size_t lmdb_entries_beside(const void *entry, size_t page_bytes, size_t max, const void **ret,
                           struct slice *ret_keys)
{
    const uint8_t *page = (const uint8_t *)entry - (uintptr_t)entry % page_bytes;
    struct entry_header h;
    uint16_t end, at;
    size_t n = 0;

    memcpy(&end, page + PAGE_OFFSETS_END_AT, sizeof(end));
    if (end > page_bytes)
        return 0;
    for (size_t i = LMDB_PAGE_HEADER_BYTES; i < end && n < max; i += sizeof(at)) {
        memcpy(&at, page + i, sizeof(at));
        if (at + sizeof(h) > page_bytes)
            continue;
        memcpy(&h, page + at, sizeof(h));
        if (h.flags != 0 || at + sizeof(h) + h.key_len + h.value_len > page_bytes)
            continue;
        ret[n] = page + at;
        ret_keys[n++] = slice_of(page + at + sizeof(h), h.key_len);
    }
    return n;
}

bool lmdb_entry_value(const void *entry, struct slice key, struct slice *ret)
{
    const uint8_t *its_key = (const uint8_t *)entry + LMDB_ENTRY_HEADER_BYTES;
    struct entry_header h;

    memcpy(&h, entry, sizeof(h));
    if (h.flags != 0 || !slice_equal(slice_of(its_key, h.key_len), key))
        return false;
    *ret = slice_of(its_key + h.key_len, h.value_len);
    return true;
}
