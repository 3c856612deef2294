/* store_lmdb_purge: a walk over a range, in a write transaction, that looks for records to
 * remove or to hollow (storage/purge_rule.h).
 *
 * It recognises them by their headers and verifies the checksum of those alone. So other values
 * are not read, and damaged records stay for a scrub to report.
 *
 * After each delete it seeks again, as wipes do (store_lmdb_txn.c). `after` only rises: if a
 * damaged key breaks the order, the walk skips the records that it cannot reach, and still ends.
 */
#include "proto/base/bytes.h"
#include "storage/lmdb/store_lmdb_impl.h"

#define PAGE_BYTES 4096

static int go_on(struct lmdb_txn *t, struct lmdb_purge *p, struct slice low, MDB_val *k, MDB_val *v)
{
    struct slice after = slice_of(p->after, p->after_len);
    int rc;

    if (!p->seeks)
        return mdb_cursor_get(t->kv, k, v, MDB_NEXT);
    p->seeks = false;
    *k = lmdb_val(after.len ? after : low);
    rc = mdb_cursor_get(t->kv, k, v, MDB_SET_RANGE);
    if (rc == 0 && slice_equal(lmdb_slice(*k), after))
        rc = mdb_cursor_get(t->kv, k, v, MDB_NEXT);
    return rc;
}

static void note_place(struct lmdb_purge *p, struct slice store_key)
{
    if (store_key.len > sizeof(p->after) ||
        slice_compare(store_key, slice_of(p->after, p->after_len)) <= 0)
        return;
    memcpy(p->after, store_key.data, store_key.len);
    p->after_len = store_key.len;
}

/* Counts the page that a delete will dirty, unless the last delete dirtied it. */
static void count_page(struct lmdb_txn *t, const uint8_t *where)
{
    if (!t->where || where - t->where >= PAGE_BYTES || t->where - where >= PAGE_BYTES)
        t->n_pages++;
    t->where = where;
}

/* True if the header claims that the record is to be purged. Notes the moment of one that stays. */
static bool is_due(struct lmdb_purge *p, struct slice record, const struct lmdb_record *at)
{
    struct state claimed;

    if (!record_peek(record, &claimed))
        return false;
    if ((store_range_is_interval(&p->range) ||
         (at->token >= p->purged.first && at->token <= p->purged.last)) &&
        purge_rule_apply(p->what, at->key.bucket, &claimed) != PURGE_RULE_STAYS)
        return true;
    if (claimed.expires_ms && !claimed.hollow)
        purge_expiries_add(&p->ends, claimed.expires_ms, 1);
    return false;
}

bool lmdb_purge_examine(struct lmdb_purge *p, struct slice store_key, struct slice header,
                        struct lmdb_record *ret)
{
    note_place(p, store_key);
    return store_key_decode(store_key, &ret->token, &ret->key) == 0 && is_due(p, header, ret);
}

int lmdb_txn_purge_next(struct lmdb_txn *t, struct lmdb_purge *p, size_t *n, size_t n_max,
                        struct lmdb_record *ret)
{
    struct scan_span_tokens bytes;
    struct scan_span span = scan_span_of(&p->range, &bytes);
    MDB_val k, v;

    *ret = (struct lmdb_record){0};
    while (!p->ended && *n < n_max) {
        int rc = go_on(t, p, span.low, &k, &v);

        if (rc != 0 && rc != MDB_NOTFOUND)
            return rc;
        p->ended = rc == MDB_NOTFOUND ||
                   (k.mv_size >= sizeof(p->range.last) && scan_span_is_above(&span, lmdb_slice(k)));
        if (p->ended)
            break;
        ++*n;
        if (!lmdb_purge_examine(p, lmdb_slice(k), lmdb_slice(v), ret) ||
            lmdb_record_decode(lmdb_slice(k), lmdb_slice(v), &ret->state) < 0)
            continue;
        ret->store_key = lmdb_slice(k);
        count_page(t, v.mv_data);
        t->n_pages += v.mv_size / PAGE_BYTES; /* read for checksum and digest */
        p->seeks = true;
        return 0;
    }
    return 0;
}
