/* test_store_cold: reads in a try do not wait for the disk, and give what a waiting read gives. The
 * apply thread reads ahead. The data file is really evicted, and major page faults are counted. */
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/engine/store_log_impl.h"
#include "storage/lmdb/store_lmdb_impl.h"
#include "storage/merge.h"
#include "tests/model/index_rig.h"

#define N_RECORDS 12000u /* of the shared ring, and as many in an area */
#define N_ZONES 32u      /* in which the former lie */
#define SMALL_BYTES 400u
#define LARGE_BYTES 9000u
#define LARGE_ONE_IN 50u
#define BATCH 500u
/* A thread may wait for one page in this many, because the kernel evicts pages by itself too. */
#define PAGES_PER_WAIT 32
/* The apply thread waits once for each level of each batch, and until it notices. */
#define APPLY_PAGES_PER_WAIT 5

static const struct rig_area area = {3, BUCKET_OWN | SCHEME_RANGE << BUCKET_NUMBER_BITS | 2, 1};
static const struct store_index stamps = {.bucket = BUCKET_DEFAULT};
static const struct store_range shared = {.first = 0, .last = UINT64_MAX / ZONES * N_ZONES};
static struct rig rig;
static uint64_t last_hlc;
static uint8_t values[N_RECORDS * SMALL_BYTES + LARGE_BYTES];

/* ---- data ---------------------------------------------------------------------------------- */

static struct store_item item_of(unsigned i, bool is_own, char name[16])
{
    struct slice key = slice_of(name, (size_t)snprintf(name, 16, "%05u", i));
    struct slice value =
        slice_of(values + (size_t)i * SMALL_BYTES, i % LARGE_ONE_IN ? SMALL_BYTES : LARGE_BYTES);

    return (struct store_item){
        .token = is_own ? rig_area_token(area, key) : shared.last / N_RECORDS * i,
        .key = {.bucket = is_own ? area.bucket : BUCKET_DEFAULT, .partition = key},
        .state = {.kind = STATE_LWW, .version = {++last_hlc, 1}, .value = value}};
}

static void write_records(unsigned step, bool is_own, bool loads)
{
    static struct store_item items[BATCH];
    static struct store_op ops[BATCH];
    static struct store_done dones[BATCH];
    static char names[BATCH][16];
    uint64_t lsn;

    for (unsigned i = 0; i < N_RECORDS;) {
        size_t n = 0;

        for (; n < BATCH && i < N_RECORDS; n++, i += step) {
            items[n] = item_of(i, is_own, names[n]);
            ops[n] = (struct store_op){.type = STORE_OP_MERGE,
                                       .token = items[n].token,
                                       .key = items[n].key,
                                       .state = items[n].state};
        }
        assert_int_equal(loads ? rig_load(&rig, items, n) : rig_submit(&rig, 0, ops, n, &lsn), 0);
        if (!loads)
            rig_reap(&rig, 0, dones, n);
    }
}

static void flush(void)
{
    struct part *p = &log_of(rig.s)->parts[0];
    time_t since = 0;

    while (p->frozen || !table_is_empty(p->active)) {
        atomic_store(&p->wants_freeze, true);
        rig_be_patient(&rig, &since);
    }
}

static int set_up(void **state)
{
    char why[STORE_WHY_BYTES];

    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    assert_int_equal(rig.s->ops->mark(rig.s, STORE_FORMAT_RELEASED + LEVEL_QUERIES, why), 0);
    write_records(1, false, true);
    write_records(1, true, false);
    flush();
    return 0;
}

static int tear_down(void **state)
{
    rig_close(&rig);
    return 0;
}

/* ---- the page cache ------------------------------------------------------------------------ */

static struct rusage usage_of(int who)
{
    struct rusage usage;

    assert_int_equal(getrusage(who, &usage), 0);
    return usage;
}

static void evict_file(int fd, const uint8_t *map)
{
    struct stat file;

    assert_non_null(map);
    assert_int_equal(fstat(fd, &file), 0);
    assert_int_equal(madvise((void *)(uintptr_t)map, (size_t)file.st_size, MADV_DONTNEED), 0);
    assert_int_equal(fdatasync(fd), 0);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    if (lmdb_is_in_memory(slice_of(map + file.st_size / 2, 1)) != 0)
        test_skip("files stay in memory on this file system");
}

static void evict(void)
{
    struct store_log *s = log_of(rig.s);
    int fd;

    assert_int_equal(mdb_env_get_fd(s->env.env, &fd), 0);
    evict_file(fd, s->env.map);
    digest_cache_clear(&s->parts[0].known);
}

static void wait_for_cookie(uint64_t cookie)
{
    uint64_t got;

    while (rig.s->ops->fetched(rig.s, 0, &got, 1) == 0)
        rig_wait_notified(&rig, 0);
    assert_int_equal(got, cookie);
}

/* ---- reads, in turns ----------------------------------------------------------------------- */

struct reading {
    uint64_t sum; /* of all that has been read */
    struct store_bound at;
    bool goes_on;
};

typedef void turn_fn(struct reading *r);

static void add(struct reading *r, uint64_t number)
{
    r->sum = r->sum * 31 + number;
}

static struct store_range rest_of_area(const struct reading *r, struct rig_bounds *bytes)
{
    struct store_range range = rig_area_range(area, bytes);

    range.low = r->at.len ? store_bound_slice(&r->at) : range.low;
    return range;
}

static void scan(struct reading *r, struct store_scan what)
{
    static struct wire_record items[1000];
    struct store_page page = {.items = items, .cap = ARRAY_LEN(items)};

    what.cursor = store_bound_slice(&r->at);
    what.bytes_max = LIMIT_SCAN_PAGE_BYTES;
    add(r, (uint64_t)rig.s->ops->scan(rig.s, 0, &what, &page));
    add(r, page.is_sifted);
    for (size_t i = 0; i < page.n; i++)
        add(r, merge_digest(&items[i].key, &items[i].state));
    store_bound_set(&r->at, slice_of(page.cursor, page.cursor_len));
    r->goes_on = page.more;
}

static void scan_forward(struct reading *r)
{
    scan(r, (struct store_scan){.range = shared});
}

static void scan_area_in_reverse(struct reading *r)
{
    struct rig_bounds bytes;

    scan(r, (struct store_scan){.range = rig_area_range(area, &bytes), .reverse = true});
}

static void scan_by_index(struct reading *r)
{
    struct index_scan by = {.via.bucket = BUCKET_DEFAULT};

    index_scan_add_stamps(&by, BUCKET_DEFAULT, N_RECORDS / 2, UINT64_MAX);
    scan(r, (struct store_scan){.range = shared, .via = &by.via});
}

static void read_leaves(struct reading *r)
{
    static uint64_t leaves[N_ZONES * ZONE_LEAVES];
    uint64_t lsn;

    add(r, (uint64_t)rig.s->ops->leaves(
               rig.s, 0, (struct store_range){0, zone_range(N_ZONES - 1).last}, leaves, &lsn));
    for (size_t i = 0; i < ARRAY_LEN(leaves); i++)
        add(r, leaves[i]);
}

static void count_area(struct reading *r)
{
    struct store_info info = {0};
    struct rig_bounds bytes;

    add(r, (uint64_t)rig.s->ops->vnode_info(rig.s, 0, rig_area_range(area, &bytes), &info));
    add(r, info.n_bytes);
}

static void estimate_zones(struct reading *r)
{
    struct store_buckets buckets;
    struct store_info info = {0};

    for (uint32_t zone = 0; zone < N_ZONES; zone++) {
        add(r, (uint64_t)rig.s->ops->estimate(rig.s, 0, zone, &info, &buckets));
        add(r, info.n_bytes);
    }
}

/* Where a turn ends depends on the digests that are cached. */
static void sum_area(struct reading *r)
{
    size_t budget = STORE_SUM_BUDGET;
    struct rig_bounds bytes;
    struct store_sum sum;

    r->sum ^= (uint64_t)rig.s->ops->sum(rig.s, 0, rest_of_area(r, &bytes), NULL, &budget, &sum);
    r->sum ^= sum.digest;
    r->at = sum.rest;
    r->goes_on = sum.rest.len > 0;
}

static void weigh_area(struct reading *r)
{
    struct store_weight weight = {.bytes_max = INT64_MAX};
    size_t budget = STORE_SUM_BUDGET;
    struct rig_bounds bytes;

    add(r, (uint64_t)rig.s->ops->weigh(rig.s, 0, rest_of_area(r, &bytes), &budget, &weight));
    add(r, (uint64_t)weight.n_bytes);
    r->at = weight.rest;
    r->goes_on = weight.rest.len > 0;
}

static uint64_t read_waiting(turn_fn *turn)
{
    struct reading r = {0};

    do {
        turn(&r);
        rig.s->ops->read_end(rig.s, 0);
    } while (r.goes_on);
    return r.sum;
}

/* True: the turn is taken. */
static bool try_turn(turn_fn *turn, struct reading *r, struct store_try *t)
{
    struct reading next = *r;
    enum store_fetch when;

    store_try_begin(rig.s, 0, t);
    turn(&next);
    when = store_try_end(rig.s, 0, t);
    rig.s->ops->read_end(rig.s, 0);
    assert_int_not_equal(when, STORE_FETCH_FULL);
    if (when == STORE_FETCH_NOW)
        *r = next;
    return when == STORE_FETCH_NOW;
}

static uint64_t read_trying(turn_fn *turn)
{
    struct store_try t = {.cookie = 7};
    struct reading r = {0};

    do {
        while (!try_turn(turn, &r, &t))
            wait_for_cookie(t.cookie);
    } while (r.goes_on);
    return r.sum;
}

static void assert_never_waits(turn_fn *turn)
{
    uint64_t sum = read_waiting(turn);
    long n_waits, n_pages;

    evict();
    n_waits = -usage_of(RUSAGE_THREAD).ru_majflt;
    n_pages = -usage_of(RUSAGE_SELF).ru_inblock;
    assert_int_equal(read_trying(turn), sum);
    n_waits += usage_of(RUSAGE_THREAD).ru_majflt;
    n_pages = (n_pages + usage_of(RUSAGE_SELF).ru_inblock) / 8;
    print_message("# %ld waits for %ld pages\n", n_waits, n_pages);
    assert_true(n_pages > 500);
    assert_in_range(n_waits, 0, n_pages / PAGES_PER_WAIT);
}

/* ---- tries --------------------------------------------------------------------------------- */

static void scans_do_not_wait(void **state)
{
    assert_never_waits(scan_forward);
    assert_never_waits(scan_area_in_reverse);
}

static void digests_and_counts_do_not_wait_for_what_the_tables_replace(void **state)
{
    turn_fn *const turns[] = {read_leaves, estimate_zones, count_area,
                              sum_area,    weigh_area,     scan_forward};

    for (size_t i = 0; i < ARRAY_LEN(turns); i++) {
        write_records(7, false, false); /* each time, or an idle table would be flushed */
        write_records(7, true, false);
        assert_never_waits(turns[i]);
    }
    flush();
}

static void a_try_waits_in_the_end_if_its_pages_never_stay(void **state)
{
    struct reading r = {0}, waiting = {0};
    struct store_try t = {.cookie = 7};
    unsigned n = 0;

    for (evict(); !try_turn(scan_forward, &r, &t); evict()) {
        wait_for_cookie(t.cookie);
        assert_true(++n <= STORE_TRIES_MAX);
    }
    assert_int_equal(n, STORE_TRIES_MAX);
    assert_int_equal(t.n_failed, 0);
    scan_forward(&waiting);
    rig.s->ops->read_end(rig.s, 0);
    assert_int_equal(r.sum, waiting.sum);
}

static void tries_by_a_timer_are_deferred_one_at_a_time(void **state)
{
    struct store_try t = {.cookie = STORE_COOKIE_NONE};
    struct reading r = {0};

    evict();
    assert_false(try_turn(scan_forward, &r, &t));
    assert_false(try_turn(scan_forward, &r, &t));
    assert_int_equal(t.n_failed, 1);
    wait_for_cookie(STORE_COOKIE_NONE);
    assert_false(try_turn(scan_forward, &r, &t));
    assert_int_equal(t.n_failed, 2);
    wait_for_cookie(STORE_COOKIE_NONE);
}

/* Flips a bit in about every fourth page of entries; the same seed flips them back. */
static void flip_pages(uint64_t seed, const bool *has_entries, size_t n_pages)
{
    const struct lmdb_env *e = &log_of(rig.s)->env;
    struct test_random r = {seed};
    int fd;

    assert_int_equal(mdb_env_get_fd(e->env, &fd), 0);
    for (size_t page = 0; page < n_pages; page += 1 + test_random_below(&r, 8)) {
        size_t within = test_random_below(&r, seed % 2 ? 32 : e->page_bytes);
        size_t at = page * e->page_bytes + within;
        uint8_t byte = e->map[at] ^ (uint8_t)(1u << test_random_below(&r, 8));

        if (has_entries[page])
            assert_int_equal(pwrite(fd, &byte, 1, (off_t)at), 1);
    }
}

/* It neither crashes nor loops, and never ends a walk without noting a page. */
static void a_probe_passes_over_damage(void **state)
{
    struct lmdb_env *e = &log_of(rig.s)->env;
    size_t n_pages = atomic_load(&e->file_bytes) / e->page_bytes;
    bool *has_entries = calloc(n_pages, sizeof(*has_entries));
    struct scan_span_tokens bytes;
    struct lmdb_page page;

    assert_non_null(has_entries);
    assert_int_equal(lmdb_snapshot_next(e, 0), 0);
    for (size_t i = 0; i < n_pages; i++) /* LMDB itself reads the few entries that name the trees */
        has_entries[i] =
            lmdb_page_open(e->map + i * e->page_bytes, e->page_bytes, &page) && page.n_entries > 4;
    for (uint64_t seed = 0; seed < 20; seed++) {
        flip_pages(seed, has_entries, n_pages);
        for (uint32_t zone = 0; zone < 2 * N_ZONES; zone++) {
            struct store_range range = zone_range(zone / 2);
            struct scan_span span = scan_span_of(&range, &bytes);
            struct lmdb_probe p = {LMDB_KV_NAME, zone % 2 ? span.high : span.low,
                                   .reverse = zone % 2, .left = {1000, UINT64_MAX}};

            lmdb_probe(e, 0, &p);
            assert_true(p.has_missed || p.n_cached > 0);
        }
        flip_pages(seed, has_entries, n_pages);
    }
    (void)lmdb_try_end(e, 0);
    lmdb_snapshots_end(e, 0);
    free(has_entries);
}

/* ---- gets ---------------------------------------------------------------------------------- */

static enum store_fetch get(unsigned i)
{
    char name[16];
    struct store_item item = item_of(i, false, name);
    enum store_fetch when = rig.s->ops->fetch(rig.s, 0, i, item.token, &item.key, NULL);
    uint64_t lsn;

    if (when == STORE_FETCH_LATER)
        wait_for_cookie(i);
    assert_int_equal(rig.s->ops->get(rig.s, 0, item.token, &item.key, &item.state, &lsn), 0);
    assert_int_equal(item.state.kind, STATE_LWW);
    rig.s->ops->read_end(rig.s, 0);
    return when;
}

static void only_the_cold_ones_of_mixed_gets_are_deferred(void **state)
{
    unsigned n = 0, n_cold_deferred = 0, n_cached_deferred = 0;

    evict();
    for (unsigned i = 0; i < N_RECORDS; i += LARGE_ONE_IN / 2, n++) {
        n_cold_deferred += get(i) == STORE_FETCH_LATER;
        n_cached_deferred += get(i / 2 - i / 2 % (LARGE_ONE_IN / 2)) == STORE_FETCH_LATER;
    }
    assert_in_range(n_cold_deferred, n - 2 * GETS_PER_LOOK, n);
    assert_in_range(n_cached_deferred, 0, n / PAGES_PER_WAIT);
}

/* ---- the apply thread ---------------------------------------------------------------------- */

static void assert_reads_ahead(void (*work)(void))
{
    long n_waits, n_pages;

    evict();
    n_waits = usage_of(RUSAGE_THREAD).ru_majflt - usage_of(RUSAGE_SELF).ru_majflt;
    n_pages = -usage_of(RUSAGE_SELF).ru_inblock;
    work();
    n_waits += usage_of(RUSAGE_SELF).ru_majflt - usage_of(RUSAGE_THREAD).ru_majflt;
    n_pages = (n_pages + usage_of(RUSAGE_SELF).ru_inblock) / 8;
    print_message("# %ld waits for %ld pages\n", n_waits, n_pages);
    assert_true(n_pages > 500);
    assert_in_range(n_waits, 0, n_pages / APPLY_PAGES_PER_WAIT);
}

static void pass(void)
{
    write_records(3, false, false);
    flush();
}

static void load(void)
{
    write_records(3, false, true);
}

static void build(void)
{
    assert_int_equal(rig.s->ops->define(rig.s, &stamps, 1), 0);
    rig_wait_built(&rig, &stamps);
}

static void wipe(void)
{
    rig_wipe(&rig, 0, zone_range(N_ZONES - 1).last);
    flush();
}

static void drop(void)
{
    const uint32_t ids[] = {area.bucket, area.bucket};
    struct rig_bounds bytes;

    rig_purge_with(&rig, rig_area_range(area, &bytes), &(struct store_purge){.dropped = {ids, 1}});
}

static void passes_and_loads_read_ahead(void **state)
{
    assert_reads_ahead(pass);
    assert_reads_ahead(load);
}

static void an_index_is_built_and_scanned_without_waiting(void **state)
{
    assert_reads_ahead(build);
    assert_never_waits(scan_by_index);
}

static void wipes_and_purges_read_ahead(void **state)
{
    assert_reads_ahead(drop);
    assert_reads_ahead(wipe);
}

/* Touching a page past the end of a file is SIGBUS, like touching a hole of a full tmpfs. */
static void a_fetch_survives_a_page_that_is_gone(void **state)
{
    size_t len = (size_t)sysconf(_SC_PAGESIZE);
    int fd = memfd_create("gone", MFD_CLOEXEC);
    void *map = mmap(NULL, len, PROT_READ, MAP_SHARED, fd, 0);
    struct slice page = slice_of(map, len);
    bool is_known; /* the advice that makes it possible */

    assert_ptr_not_equal(map, MAP_FAILED);
    is_known = madvise(map, 0, MADV_POPULATE_READ) == 0;
    if (is_known)
        lmdb_fetch(&log_of(rig.s)->env, slice_of(&page, sizeof(page)), false);
    munmap(map, len);
    close(fd);
    if (!is_known)
        skip();
}

/* ---- how much a try asks for --------------------------------------------------------------- */

/* Replaces the store by one that has the area in sorted runs, with values that do not compress. */
static int set_up_runs(void **state)
{
    struct test_random r = {1};

    for (size_t i = 0; i < sizeof(values); i++)
        values[i] = (uint8_t)test_random_below(&r, 256);
    rig_close(&rig);
    rig_runs_mode = STORE_RUNS_ALWAYS;
    rig_range_bytes = 0;
    rig_open(&rig, RIG_LOG, RIG_MAP_BYTES);
    write_records(1, true, false);
    flush();
    return 0;
}

static void evict_runs(void)
{
    struct store_log *s = log_of(rig.s);
    const struct run_set *set;

    assert_int_equal(layers_snapshot_next(&s->layers, 0), 0);
    set = s->layers.readers[0].set;
    for (size_t i = 0; i < set->n_runs; i++) {
        const struct run *run = set->runs[i];
        char path[FILE_PATH_BYTES];
        int fd;

        assert_int_equal(run_path(run->dir, run->id, path), 0);
        fd = open(path, O_RDONLY | O_CLOEXEC);
        evict_file(fd, run->file.map);
        close(fd);
    }
    layers_snapshots_end(&s->layers, 0);
    s->env.readers[0].cold.n_tries = LMDB_COLD_TRIES;
}

/* What the tries of a sum's first turn ask for. With a filter, as for a purge, it reads records. */
static size_t bytes_asked_by_a_turn(size_t budget)
{
    struct lmdb_env *e = &log_of(rig.s)->env;
    struct slice missing, pages;
    size_t n_bytes = 0, n_tries = 0;

    evict_runs();
    do {
        struct rig_bounds bytes;
        struct store_sum sum;
        size_t left = budget;

        lmdb_try_begin(e, 0);
        (void)rig.s->ops->sum(rig.s, 0, rig_area_range(area, &bytes), &(struct store_filter){0},
                              &left, &sum);
        missing = lmdb_try_end(e, 0);
        for (size_t at = 0; at < missing.len; at += sizeof(pages)) {
            memcpy(&pages, missing.data + at, sizeof(pages));
            n_bytes += pages.len;
        }
        lmdb_fetch(e, missing, true);
        rig.s->ops->read_end(rig.s, 0);
        assert_true(++n_tries <= STORE_TRIES_MAX / 4);
    } while (missing.len > 0);
    print_message("# budget %zu: %zu bytes in %zu tries\n", budget, n_bytes, n_tries);
    return n_bytes;
}

/* Or the turns that are in flight evict each other's pages. The area has about 7 MB. */
static void a_sum_reads_ahead_by_its_budget(void **state)
{
    assert_true(bytes_asked_by_a_turn(STORE_SUM_BUDGET) > (size_t)STORE_SUM_BUDGET * SMALL_BYTES);
    assert_in_range(bytes_asked_by_a_turn(STORE_SUM_BUDGET / 16), 1, 4 * CHUNK_BYTES_MAX);
}

int main(void)
{
    /* They share one store, which the last two empty and replace. */
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scans_do_not_wait),
        cmocka_unit_test(digests_and_counts_do_not_wait_for_what_the_tables_replace),
        cmocka_unit_test(a_try_waits_in_the_end_if_its_pages_never_stay),
        cmocka_unit_test(tries_by_a_timer_are_deferred_one_at_a_time),
        cmocka_unit_test(a_probe_passes_over_damage),
        cmocka_unit_test(a_fetch_survives_a_page_that_is_gone),
        cmocka_unit_test(only_the_cold_ones_of_mixed_gets_are_deferred),
        cmocka_unit_test(passes_and_loads_read_ahead),
        cmocka_unit_test(an_index_is_built_and_scanned_without_waiting),
        cmocka_unit_test(wipes_and_purges_read_ahead),
        cmocka_unit_test_setup(a_sum_reads_ahead_by_its_budget, set_up_runs),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
