/* store_lmdb_layout: what the store knows of LMDB's pages, which lmdb.h does not promise.
 *
 * Two things need it: punching holes (store_lmdb_holes.c) and removing a damaged entry
 * (store_lmdb_sift.c). With a wrong idea of the layout either would destroy intact records. So both
 * are left undone unless the library that is loaded is a 64-bit LMDB 0.9. LMDB 1.0 has a longer
 * page header, and its previews call themselves 0.9.90.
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
#define PAGE_FLAG_OVERFLOW 0x04u
#define PAGE_FLAG_DIRTY 0x10u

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
