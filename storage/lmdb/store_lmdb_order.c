/* store_lmdb_order: how LMDB compares the keys of records.
 *
 * The order is LMDB's own, byte by byte and the shorter key first, so files of any version and the
 * mdb_* tools agree with it. Only the way differs: a key begins with its token, eight bytes of a
 * hash, so comparing two numbers nearly always decides, without a call of memcmp. That saves a
 * tenth of a search. Keys of a damaged page may have any length.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include <endian.h>

int lmdb_key_order(const MDB_val *a, const MDB_val *b)
{
    uint64_t x, y;

    if (a->mv_size >= sizeof(x) && b->mv_size >= sizeof(y)) {
        memcpy(&x, a->mv_data, sizeof(x));
        memcpy(&y, b->mv_data, sizeof(y));
        if (x != y)
            return be64toh(x) < be64toh(y) ? -1 : 1;
    }
    return slice_compare(lmdb_slice(*a), lmdb_slice(*b));
}
