/* store_lmdb_page_layout: what the store knows of LMDB's pages, which lmdb.h does not promise.
 *
 * These need it: punching holes, erasing, removing a damaged entry (store_lmdb_sift.c), the address
 * cache (store_lmdb_read.c, store_lmdb_freed_pages.c), probes, and the files of sorted runs
 * (lmdb_file.c). With a wrong idea of the layout the first three would destroy intact records.
 * So all are left undone unless the library that is loaded is a 64-bit LMDB 0.9. LMDB 1.0 has a
 * longer page header, and its previews call themselves 0.9.90.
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
 *
 * Its entry then has the flag 1, and that page number in place of the value. A branch page is like
 * a leaf, but the first six bytes of an entry are the number of a child page. The unnamed database
 * has a `struct tree_record` for each named one.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include <stdio.h>
#include <unistd.h>

#define PREVIEW_PATCH 90
#define PAGE_FLAGS_AT 10u
#define PAGE_COUNT_AT 12u
#define PAGE_OFFSETS_END_AT 12u
#define PAGE_FLAG_BRANCH 0x01u
#define PAGE_FLAG_LEAF 0x02u
#define PAGE_FLAG_OVERFLOW 0x04u
#define ENTRY_FLAG_LARGE 0x01u
#define META_MAGIC 0xbeefc0deu /* follows the header of the first page */
#define META_TREES_AT 40u      /* of the databases 0 and 1, in a meta page */
#define MAIN_DBI 1u
#define PAGE_BYTES_MIN 4096u

struct entry_header {
    uint32_t value_len;
    uint16_t flags, key_len;
};

_Static_assert(sizeof(struct entry_header) == LMDB_ENTRY_HEADER_BYTES, "it has no padding");

struct tree_record {
    uint32_t unused;
    uint16_t flags, depth;
    uint64_t n_branches, n_leaves, n_value_pages, n_entries, root;
};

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
             "space back, uncached reads delay all others, and records with a damaged key stay",
             mdb_version(NULL, NULL, NULL));
    return true;
}

bool lmdb_value_has_pages(const MDB_val *value, size_t page_bytes)
{
    const uint8_t *page = (const uint8_t *)value->mv_data - LMDB_PAGE_HEADER_BYTES;
    uint16_t flags;
    uint32_t n;

    memcpy(&flags, page + PAGE_FLAGS_AT, sizeof(flags));
    memcpy(&n, page + PAGE_COUNT_AT, sizeof(n));
    return flags == PAGE_FLAG_OVERFLOW &&
           n == (LMDB_PAGE_HEADER_BYTES + value->mv_size + page_bytes - 1) / page_bytes;
}

/* A value on pages of its own begins right behind a page header, where no entry's value can. */
const void *lmdb_entry_of(struct slice value, size_t key_len)
{
    if ((uintptr_t)value.data % PAGE_BYTES_MIN == LMDB_PAGE_HEADER_BYTES)
        return NULL;
    return value.data - key_len - LMDB_ENTRY_HEADER_BYTES;
}

bool lmdb_page_number_is_right(const struct lmdb_env *e, const void *entry)
{
    uint64_t place = (uint64_t)((const uint8_t *)entry - e->map) / e->page_bytes, number;

    memcpy(&number, e->map + place * e->page_bytes, sizeof(number));
    return number == place;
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

/* ---- trees --------------------------------------------------------------------------------- */

/* The bytes of a database's record, or NULL. */
static const uint8_t *find_tree(MDB_txn *txn, const char *database)
{
    MDB_val k = lmdb_val(slice_str(database)), v;

    return mdb_get(txn, MAIN_DBI, &k, &v) == 0 && v.mv_size == sizeof(struct tree_record)
               ? v.mv_data
               : NULL;
}

/* Any page of the map tells its own number. Pages that are larger than the system's do not begin at
 * multiples of their size. */
static const uint8_t *map_of(const uint8_t *inside, size_t page_bytes, uint64_t last_page)
{
    const uint8_t *page = inside - (uintptr_t)inside % page_bytes;
    uint64_t number;
    uint32_t magic;

    if (page_bytes > (size_t)sysconf(_SC_PAGESIZE))
        return NULL;
    memcpy(&number, page, sizeof(number));
    if (number > last_page)
        return NULL;
    page -= number * page_bytes;
    memcpy(&magic, page + LMDB_PAGE_HEADER_BYTES, sizeof(magic));
    return magic == META_MAGIC ? page : NULL;
}

const uint8_t *lmdb_find_map(MDB_env *env)
{
    const uint8_t *at;
    MDB_envinfo info;
    MDB_txn *txn;
    MDB_stat st;

    if (!lmdb_layout_is_known() || mdb_env_stat(env, &st) != 0 || mdb_env_info(env, &info) != 0 ||
        mdb_txn_begin(env, NULL, MDB_RDONLY, &txn) != 0)
        return NULL;
    at = find_tree(txn, LMDB_KV_NAME);
    at = at ? map_of(at, st.ms_psize, info.me_last_pgno) : NULL;
    mdb_txn_abort(txn);
    return at;
}

static bool read_tree(const uint8_t *bytes, struct lmdb_tree *ret)
{
    struct tree_record r;

    if (!bytes)
        return false;
    memcpy(&r, bytes, sizeof(r));
    *ret = (struct lmdb_tree){r.depth, r.root, r.n_leaves, r.n_value_pages, r.n_entries};
    return r.depth <= LMDB_DEPTH_MAX && r.n_leaves > 0 && r.n_entries > 0;
}

bool lmdb_tree_of(MDB_txn *txn, const char *database, struct lmdb_tree *ret)
{
    return read_tree(find_tree(txn, database), ret);
}

bool lmdb_own_tree_of(const struct lmdb_env *e, uint64_t commit, unsigned dbi,
                      struct lmdb_tree *ret)
{
    return read_tree(e->map + commit % 2 * e->page_bytes + META_TREES_AT +
                         dbi * sizeof(struct tree_record),
                     ret);
}

bool lmdb_page_open(const uint8_t *bytes, size_t page_bytes, struct lmdb_page *ret)
{
    uint16_t flags, end;

    memcpy(&flags, bytes + PAGE_FLAGS_AT, sizeof(flags));
    memcpy(&end, bytes + PAGE_OFFSETS_END_AT, sizeof(end));
    if ((flags != PAGE_FLAG_BRANCH && flags != PAGE_FLAG_LEAF) || end > page_bytes ||
        end < LMDB_PAGE_HEADER_BYTES + sizeof(end))
        return false;
    *ret =
        (struct lmdb_page){slice_of(bytes, page_bytes),
                           (end - LMDB_PAGE_HEADER_BYTES) / sizeof(end), flags == PAGE_FLAG_LEAF};
    return true;
}

bool lmdb_page_entry(const struct lmdb_page *page, size_t i, struct lmdb_entry *ret)
{
    const uint8_t *bytes = page->bytes.data;
    struct entry_header h;
    bool is_large;
    uint16_t at;

    memcpy(&at, bytes + LMDB_PAGE_HEADER_BYTES + i * sizeof(at), sizeof(at));
    if (at + sizeof(h) > page->bytes.len)
        return false;
    memcpy(&h, bytes + at, sizeof(h));
    is_large = page->is_leaf && (h.flags & ENTRY_FLAG_LARGE);
    if (at + sizeof(h) + h.key_len + (is_large ? sizeof(ret->page) : 0) > page->bytes.len)
        return false;
    *ret = (struct lmdb_entry){slice_of(bytes + at + sizeof(h), h.key_len), 0, h.value_len};
    if (is_large)
        memcpy(&ret->page, ret->key.data + h.key_len, sizeof(ret->page));
    else if (!page->is_leaf)
        ret->page = (uint64_t)h.flags << 32 | h.value_len;
    return true;
}

/* It ends at the lowest entry, whatever the header says of that. */
struct slice lmdb_page_slack(struct slice bytes)
{
    size_t from, to = bytes.len;
    struct lmdb_entry entry;
    struct lmdb_page page;

    if (!lmdb_page_open(bytes.data, bytes.len, &page))
        return slice_of(bytes.data, 0);
    from = LMDB_PAGE_HEADER_BYTES + page.n_entries * sizeof(uint16_t);
    for (size_t i = 0; i < page.n_entries; i++) {
        size_t at = lmdb_page_entry(&page, i, &entry)
                        ? (size_t)(entry.key.data - bytes.data) - LMDB_ENTRY_HEADER_BYTES
                        : 0;

        to = at < to ? at : to;
    }
    return slice_of(bytes.data + from, to > from ? to - from : 0);
}
