/* store_lmdb_cold: keeps a queue's reads from waiting for the disk.
 *
 * During a *try*, each read of the data file probes its pages first (store_lmdb_probe.c). If one is
 * missing, the read notes it and finds nothing: no record, no summary, the end of a walk. The
 * caller goes on, so that one try notes the pages of many reads, and then discards its result. So
 * there is no second copy of what a scan or a digest reads.
 *
 * A probe costs a system call for each page, which cached data must not pay. So reads are probed
 * only after the thread has had a major page fault, and until many in a row have missed nothing:
 *
 *                    a major fault
 *     not probed -----------------------> probed --.
 *                <-----------------------    ^-----' a missing page
 *                  COLD_GETS or COLD_TRIES
 *
 * Gets have a count of their own. So the cached gets beside a cold scan are not probed, and however
 * many of them there are, the scan stays probed.
 *
 * Where probing is impossible, all gets count as cold after several faults, except a few samples
 * whose faults keep it so. Tries then wait for the disk.
 */
#include "storage/lmdb/store_lmdb_impl.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "proto/base/number.h"

/* Reads after which a try that is not probed first looks at the faults, and most reads between two
 * looks. Each of them may wait unnoticed. */
#define LOOK_READS_MIN 16u
#define LOOK_READS_MAX 256u
/* What one try reads ahead, unless it says otherwise: a turn of a digest (STORE_SUM_BUDGET). */
#define AHEAD_RECORDS 4096u
#define AHEAD_BYTES (8u << 20)
/* Entries on each side of its position that a cursor looks at, to check their order. */
#define NEIGHBOURS 2u
/* A walk over index entries does not know its end, and probes this multiple of what it has read. */
#define ENTRIES_GROWTH 4u
/* A read of other files may note this multiple of the expected bytes: it needs pages of several. */
#define OTHER_FILES_FACTOR 64u
/* Without probes: the faults between two looks that make gets cold, and for how many gets. One in
 * SAMPLE_ONE_IN of those is not deferred, and may wait. */
#define UNPROBED_FAULTS 2
#define UNPROBED_GETS 1024u
#define SAMPLE_ONE_IN 128u

static struct lmdb_cold *cold_of(const struct lmdb_env *e, uint32_t queue)
{
    return &e->readers[queue].cold;
}

static struct lmdb_amount records(uint64_t n)
{
    return (struct lmdb_amount){n, UINT64_MAX};
}

/* ---- when reads are probed ----------------------------------------------------------------- */

/* True if the thread has had a major fault since the last call, and can probe. Tries are then
 * probed. */
static bool look_at_faults(struct lmdb_cold *c)
{
    struct rusage usage;
    long n_new;

    if (getrusage(RUSAGE_THREAD, &usage) != 0 || usage.ru_majflt == c->n_faults)
        return false;
    n_new = usage.ru_majflt - c->n_faults;
    c->n_faults = usage.ru_majflt;
    c->cannot_probe = lmdb_is_in_memory(slice_of(c, 1)) < 0;
    if (!c->cannot_probe)
        c->n_tries = LMDB_COLD_TRIES;
    else if (c->n_gets > 0 || n_new >= UNPROBED_FAULTS)
        c->n_gets = UNPROBED_GETS;
    return !c->cannot_probe;
}

void lmdb_note_gets(struct lmdb_env *e, uint32_t queue)
{
    if (look_at_faults(cold_of(e, queue)))
        cold_of(e, queue)->n_gets = LMDB_COLD_GETS;
}

bool lmdb_gets_are_probed(const struct lmdb_env *e, uint32_t queue)
{
    return cold_of(e, queue)->n_gets > 0;
}

bool lmdb_tries_are_probed(struct lmdb_env *e, uint32_t queue)
{
    return cold_of(e, queue)->n_tries > 0 || look_at_faults(cold_of(e, queue));
}

/* In a try, before n more reads. */
static bool must_probe(struct lmdb_cold *c, size_t n)
{
    if (c->n_tries == 0 && c->n_reads >= c->look_at) {
        c->look_at = c->n_reads + min_u64(c->n_reads, LOOK_READS_MAX);
        look_at_faults(c);
    }
    c->n_reads += n;
    return c->n_tries > 0;
}

static void forget_pages(struct lmdb_missing *m)
{
    m->n = 0;
    memset(m->seen, 0, sizeof(m->seen));
}

static bool is_in_memory(void *unused, struct slice bytes)
{
    return lmdb_is_in_memory(bytes) == 1;
}

struct lmdb_page_check lmdb_memory_check(void)
{
    return (struct lmdb_page_check){is_in_memory};
}

bool lmdb_get_would_wait(struct lmdb_env *e, uint32_t queue, struct slice store_key,
                         bool has_missed)
{
    struct lmdb_probe p = {LMDB_KV_NAME, store_key, .is_point = true, .left = records(1)};
    struct lmdb_cold *c = cold_of(e, queue);

    if (c->cannot_probe || !e->map) {
        c->n_gets = (uint32_t)minus_u64(c->n_gets, 1);
        return c->n_gets % SAMPLE_ONE_IN != 0;
    }
    forget_pages(&c->missing);
    p.has_missed = has_missed;
    if (store_key.len > 0)
        lmdb_probe(e, queue, &p);
    c->missing.n = 0;
    c->n_gets = p.has_missed ? LMDB_COLD_GETS : (uint32_t)minus_u64(c->n_gets, 1);
    if (p.has_missed)
        c->n_tries = LMDB_COLD_TRIES;
    return p.has_missed;
}

/* ---- a try --------------------------------------------------------------------------------- */

void lmdb_try_begin(struct lmdb_env *e, uint32_t queue)
{
    struct lmdb_cold *c = cold_of(e, queue);

    c->is_trying = true;
    c->is_probed = c->n_tries > 0;
    c->n_reads = 0;
    c->look_at = LOOK_READS_MIN;
    forget_pages(&c->missing);
    lmdb_try_expect(e, queue, AHEAD_RECORDS, AHEAD_BYTES);
}

void lmdb_try_expect(struct lmdb_env *e, uint32_t queue, size_t n_records, size_t n_bytes)
{
    struct lmdb_cold *c = cold_of(e, queue);

    c->ahead = (struct lmdb_amount){max_u64(min_u64(n_records, AHEAD_RECORDS), 1),
                                    max_u64(min_u64(n_bytes, AHEAD_BYTES), 1)};
}

void lmdb_try_expected(const struct lmdb_env *e, uint32_t queue, uint64_t *ret_n_records,
                       uint64_t *ret_n_bytes)
{
    *ret_n_records = cold_of(e, queue)->ahead.n_records;
    *ret_n_bytes = cold_of(e, queue)->ahead.n_bytes;
}

bool lmdb_try_has_missed(const struct lmdb_env *e, uint32_t queue)
{
    return cold_of(e, queue)->missing.n > 0;
}

static int compare_addresses(const void *a, const void *b)
{
    const uint8_t *x = ((const struct slice *)a)->data, *y = ((const struct slice *)b)->data;

    return (x > y) - (x < y);
}

/* Sorts the list and joins neighbours, which the disk then reads in one request. */
static size_t join(struct slice *list, size_t n)
{
    struct slice *last = list;

    qsort(list, n, sizeof(*list), compare_addresses);
    for (const struct slice *s = list + 1; s < list + n; s++) {
        if (s->data > last->data + last->len)
            *++last = *s;
        else
            last->len = max_u64(last->len, (size_t)(s->data - last->data) + s->len);
    }
    return (size_t)(last - list) + 1;
}

struct slice lmdb_try_end(struct lmdb_env *e, uint32_t queue)
{
    struct lmdb_cold *c = cold_of(e, queue);
    size_t n = c->missing.n > 0 ? join(c->missing.list, c->missing.n) : 0;

    if (n > 0)
        c->n_tries = LMDB_COLD_TRIES;
    else if (c->is_probed)
        c->n_tries--;
    if (look_at_faults(c) && c->is_probed) /* then they were not its own */
        c->n_gets = LMDB_COLD_GETS;
    c->is_trying = c->is_probed = false;
    c->missing.n = 0;
    return slice_of(c->missing.list, n * sizeof(*c->missing.list));
}

static bool is_of_data_file(const struct lmdb_env *e, struct slice bytes)
{
    uintptr_t at = (uintptr_t)bytes.data - (uintptr_t)e->map, len = e->map_bytes + e->spare_bytes;

    return at < len && bytes.len <= len - at;
}

void lmdb_fetch(const struct lmdb_env *e, struct slice missing, bool has_snapshot)
{
    struct slice bytes;

    for (size_t at = 0; at < missing.len; at += sizeof(bytes)) {
        memcpy(&bytes, missing.data + at, sizeof(bytes));
        lmdb_advise(bytes);
    }
    for (size_t at = 0; at < missing.len; at += sizeof(bytes)) {
        memcpy(&bytes, missing.data + at, sizeof(bytes));
        /* Touching a hole of a full tmpfs is SIGBUS, and another file may be unmapped by now. */
        if (!has_snapshot && (lmdb_populate(bytes) || !is_of_data_file(e, bytes)))
            continue;
        for (size_t i = 0; i < bytes.len; i += e->page_bytes)
            (void)((const volatile uint8_t *)bytes.data)[i];
    }
}

/* ---- the reads of a try -------------------------------------------------------------------- */

/* From the first missing page on, all probes of a try share one amount, so that it notes no more
 * than its caller needs. False: that is spent. */
static bool may_note_more(struct lmdb_cold *c)
{
    if (c->missing.n == 0)
        c->left = c->ahead;
    return !lmdb_amount_is_spent(&c->left);
}

/* Returns how many entries are in memory, up to n_max; 0: a page is missing. */
static size_t probe(struct lmdb_env *e, uint32_t queue, struct lmdb_probe p, uint64_t n_max)
{
    struct lmdb_cold *c = cold_of(e, queue);
    uint64_t n;

    if (!may_note_more(c))
        return 0;
    n = min_u64(c->left.n_records, n_max);
    p.left = (struct lmdb_amount){n, c->left.n_bytes};
    lmdb_probe(e, queue, &p);
    c->left = (struct lmdb_amount){c->left.n_records - (n - p.left.n_records), p.left.n_bytes};
    assert(p.has_missed || p.n_cached > 0); /* or a result that lacks records would be valid */
    return p.has_missed ? 0 : p.n_cached;
}

static bool may_touch(void *cold, struct slice bytes)
{
    struct lmdb_cold *c = cold;

    if (!must_probe(c, 1))
        return true;
    if (!may_note_more(c))
        return false;
    if (!lmdb_note_if_missing(&c->missing, bytes))
        return true;
    c->left.n_bytes = minus_u64(c->left.n_bytes, bytes.len / OTHER_FILES_FACTOR);
    return false;
}

struct lmdb_page_check lmdb_try_check(struct lmdb_env *e, uint32_t queue)
{
    return (struct lmdb_page_check){lmdb_is_trying(e, queue) ? may_touch : NULL, cold_of(e, queue)};
}

/* Probes the entries that a cursor looks at before it begins at p.from. True: one is missing. */
static bool misses_behind(struct lmdb_env *e, uint32_t queue, struct lmdb_probe p)
{
    p = (struct lmdb_probe){p.database, p.from, .reverse = !p.reverse, .skips_values = true,
                            .left = records(NEIGHBOURS)};
    lmdb_probe(e, queue, &p);
    return p.has_missed;
}

static bool finds(struct lmdb_env *e, uint32_t queue, const char *database, struct slice key)
{
    return !must_probe(cold_of(e, queue), 1) ||
           probe(e, queue, (struct lmdb_probe){database, key, .is_point = true}, 1) > 0;
}

bool lmdb_try_record(struct lmdb_env *e, uint32_t queue, struct slice store_key)
{
    return finds(e, queue, LMDB_KV_NAME, store_key);
}

bool lmdb_try_zone(struct lmdb_env *e, uint32_t queue, uint32_t number)
{
    uint8_t key[LMDB_ZONE_KEY_BYTES];

    bytes_put_be(key, number, sizeof(key));
    return finds(e, queue, LMDB_ZONES_NAME, slice_of(key, sizeof(key)));
}

/* Callers go from chunk to chunk, so a missing one is read with those that follow in its band. */
bool lmdb_try_piece(struct lmdb_env *e, uint32_t queue, struct slice key)
{
    struct lmdb_probe p = {LMDB_ZONES_NAME, key, .left = records(NEIGHBOURS)};
    struct store_band_bytes bytes;

    if (!must_probe(cold_of(e, queue), 1))
        return true;
    lmdb_probe(e, queue, &p);
    if (!misses_behind(e, queue, p) && !p.has_missed)
        return true;
    p.end = store_band_range(order_band(store_cursor_token(key)), &bytes).high;
    p.left = records(AHEAD_RECORDS);
    lmdb_probe(e, queue, &p);
    return false;
}

size_t lmdb_try_walk(struct lmdb_env *e, uint32_t queue, const struct scan_span *span,
                     struct slice after)
{
    struct lmdb_probe p = {LMDB_KV_NAME, after.len ? after : scan_span_start(span),
                           scan_span_end(span), span->reverse, .is_after = after.len > 0};
    bool has_missed;
    size_t n;

    if (!must_probe(cold_of(e, queue), LOOK_READS_MIN))
        return LOOK_READS_MIN;
    has_missed = may_note_more(cold_of(e, queue)) && !p.is_after && misses_behind(e, queue, p);
    n = probe(e, queue, p, UINT64_MAX);
    return has_missed ? 0 : n;
}

size_t lmdb_try_entries(struct lmdb_env *e, uint32_t queue, struct slice from, size_t n_read)
{
    struct lmdb_probe p = {LMDB_DERIVED_NAME, from, .is_after = n_read > 0};

    if (!must_probe(cold_of(e, queue), 1))
        return n_read > 0 ? LOOK_READS_MIN : 1;
    return probe(e, queue, p, 1 + ENTRIES_GROWTH * n_read);
}
