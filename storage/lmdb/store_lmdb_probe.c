/* store_lmdb_probe: finds the pages that a read would need and that are not in memory.
 *
 * LMDB touches a page before it tells where that page is. So a probe goes down the tree by itself,
 * and asks the kernel (mincore) about each page before it looks at it. A branch page lists its
 * children, so one probe finds many missing leaves, which the disk can then read side by side.
 * What lies below a missing page is unknown until that page has been read and the probe repeated.
 *
 * A probe only decides when a read is done, never what it returns. It passes over whatever looks
 * damaged, and leaves that for LMDB to report.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/array.h"
#include "proto/base/number.h"
#include "storage/disk/fault_guard.h"

#ifndef MADV_POPULATE_READ
#define MADV_POPULATE_READ 22
#endif

/* Bytes per madvise call: the kernel's default read-ahead, and its limit for one call. */
#define ADVICE_BYTES_MAX (128u << 10)
/* Most pages of a record, on a system with the smallest pages. */
#define RECORD_PAGES_MAX ((RECORD_HEADER_BYTES_MAX + LIMIT_VALUE_BYTES) / 4096u + 2)
/* Most bytes of an entry that a page of a scan does not count. */
#define OVERHEAD_BYTES (STORE_KEY_BYTES_MAX - LIMIT_KEY_BYTES + RECORD_HEADER_BYTES_MAX)
/* A missing leaf is taken to hold this part of the records and bytes of an average one, so that a
 * probe lists too many leaves rather than too few. */
#define LEAF_RECORDS_PART 2u
#define LEAF_BYTES_PART 3u

/* ---- the page cache ------------------------------------------------------------------------ */

static uintptr_t page_of(const uint8_t *at)
{
    return (uintptr_t)at - (uintptr_t)at % (uintptr_t)sysconf(_SC_PAGESIZE);
}

int lmdb_is_in_memory(struct slice bytes)
{
    uintptr_t at = page_of(bytes.data), len = (uintptr_t)bytes.data + bytes.len - at;
    size_t n = (len - 1) / (size_t)sysconf(_SC_PAGESIZE) + 1, i = 0;
    unsigned char present[RECORD_PAGES_MAX];

    if (n > sizeof(present) || mincore((void *)at, len, present) != 0)
        return -ERR_IO;
    while (i < n && (present[i] & 1))
        i++;
    return i == n;
}

bool lmdb_note_if_missing(struct lmdb_missing *m, struct slice bytes)
{
    struct slice *list;

    if (lmdb_is_in_memory(bytes) != 0)
        return false;
    list = array_grow(m->list, &m->cap, m->n + 1, sizeof(*list));
    if (!list)
        return false;
    m->list = list;
    m->list[m->n++] = bytes;
    return true;
}

void lmdb_advise(struct slice bytes)
{
    uintptr_t end = (uintptr_t)bytes.data + bytes.len;

    for (uintptr_t at = page_of(bytes.data); at < end; at += ADVICE_BYTES_MAX)
        (void)madvise((void *)at, min_u64(end - at, ADVICE_BYTES_MAX), MADV_WILLNEED);
}

bool lmdb_populate(struct slice bytes)
{
    uintptr_t at = page_of(bytes.data), end = (uintptr_t)bytes.data + bytes.len;

    return madvise((void *)at, end - at, MADV_POPULATE_READ) == 0 || errno == EFAULT;
}

/* ---- a probe ------------------------------------------------------------------------------- */

struct descent {
    const struct lmdb_env *e;
    struct lmdb_probe *p;
    struct lmdb_missing *missing;
    struct lmdb_tree tree;
    uint64_t n_pages; /* of the file */
    bool is_over;
};

static bool is_past_end(const struct lmdb_probe *p, struct slice key)
{
    return p->end.len > 0 && (slice_compare(key, p->end) < 0) == p->reverse;
}

static void spend(struct descent *d, uint64_t n_records, uint64_t n_bytes)
{
    struct lmdb_amount *left = &d->p->left;

    left->n_records = minus_u64(left->n_records, n_records);
    left->n_bytes = minus_u64(left->n_bytes, n_bytes);
    d->is_over |= lmdb_amount_is_spent(left);
}

static bool is_missing(struct descent *d, uint64_t first, size_t len)
{
    bool is = lmdb_note_if_missing(d->missing, slice_of(d->e->map + first * d->e->page_bytes, len));

    d->p->has_missed |= is;
    return is;
}

static void pass_missing(struct descent *d, unsigned level)
{
    const struct lmdb_tree *t = &d->tree;
    uint64_t bytes = (t->n_leaves + t->n_value_pages) * d->e->page_bytes / LEAF_BYTES_PART;

    if (d->p->is_point)
        spend(d, 1, bytes / t->n_entries);
    else if (level + 1 == t->depth)
        spend(d, 1 + t->n_entries / t->n_leaves / LEAF_RECORDS_PART, bytes / t->n_leaves);
    else
        spend(d, UINT64_MAX, UINT64_MAX);
}

static void visit_record(struct descent *d, const struct lmdb_entry *entry)
{
    struct lmdb_probe *p = d->p;
    bool has_value = p->is_point ? slice_equal(entry->key, p->from) : !p->skips_values;
    size_t len = LMDB_PAGE_HEADER_BYTES + entry->value_len;

    if (has_value && entry->page > 0 && entry->page < d->n_pages &&
        len <= (d->n_pages - entry->page) * d->e->page_bytes)
        (void)is_missing(d, entry->page, len);
    spend(d, 1, has_value ? minus_u64(entry->key.len + entry->value_len, OVERHEAD_BYTES) : 0);
    p->n_cached++;
    if (is_past_end(p, entry->key)) {
        p->n_cached = SIZE_MAX;
        d->is_over = true;
    }
}

/* The entry at which the probe begins; outside the page if it begins in the next one. */
static size_t seek(const struct descent *d, const struct lmdb_page *page)
{
    size_t low = !page->is_leaf, high = page->n_entries; /* a branch's first entry has no key */
    struct lmdb_entry entry;

    while (low < high && lmdb_page_entry(page, (low + high) / 2, &entry)) {
        int order = slice_compare(entry.key, d->p->from);

        if (order < 0 || (order == 0 && (!page->is_leaf || (d->p->is_after && !d->p->reverse))))
            low = (low + high) / 2 + 1;
        else
            high = (low + high) / 2;
    }
    return page->is_leaf && !d->p->reverse ? low : low - 1;
}

/* False: the page is missing, or makes no sense. */
static bool open_page(struct descent *d, uint64_t number, unsigned level, struct lmdb_page *ret)
{
    bool exists = number < d->n_pages && level < d->tree.depth;

    if (exists && d->missing->seen[level] != number && is_missing(d, number, d->e->page_bytes)) {
        pass_missing(d, level);
        return false;
    }
    if (!exists || !lmdb_page_open(d->e->map + number * d->e->page_bytes, d->e->page_bytes, ret)) {
        d->is_over = true;
        return false;
    }
    d->missing->seen[level] = number;
    return true;
}

/* seeks: the probe begins below this page. */
static void visit(struct descent *d, uint64_t number, unsigned level, bool seeks)
{
    const struct lmdb_probe *p = d->p;
    struct lmdb_entry entry;
    struct lmdb_page page;
    size_t i;

    if (!open_page(d, number, level, &page))
        return;
    i = seeks ? seek(d, &page) : p->reverse ? page.n_entries - 1 : 0;
    for (; !d->is_over && i < page.n_entries; i = p->reverse ? i - 1 : i + 1) {
        bool ends; /* in a missing leaf no record can tell that */

        d->is_over = !lmdb_page_entry(&page, i, &entry);
        if (d->is_over)
            return;
        ends = !page.is_leaf && i > 0 && is_past_end(p, entry.key);
        if (page.is_leaf)
            visit_record(d, &entry);
        else if (!ends || p->reverse || !p->has_missed)
            visit(d, entry.page, level + 1, seeks);
        d->is_over |= p->is_point || (ends && p->has_missed);
        seeks = false;
    }
}

void lmdb_probe(struct lmdb_env *e, uint32_t queue, struct lmdb_probe *p)
{
    struct descent d = {.e = e, .p = p, .missing = &e->readers[queue].cold.missing};
    bool was_guarded = fault_guard_inside;
    MDB_envinfo info;

    p->has_missed = false;
    p->n_cached = 0;
    fault_guard_enter();
    if (e->map && mdb_env_info(e->env, &info) == 0 &&
        lmdb_tree_of(lmdb_snapshot_txn(e, queue), p->database, &d.tree)) {
        d.n_pages = info.me_last_pgno + 1;
        visit(&d, d.tree.root, 0, true);
    }
    fault_guard_inside = was_guarded;
    if (!lmdb_amount_is_spent(&p->left))
        p->n_cached = SIZE_MAX;
}
