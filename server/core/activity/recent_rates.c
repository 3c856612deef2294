/* recent_rates: see recent_rates.h. */
#include "server/core/activity/recent_rates.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include <stdlib.h>

/* The sheets that count now, each with the time that all sheets of its worker cover. */
struct window {
    const struct ring *ring;
    struct usage total; /* per minute */
    uint32_t n;
    const struct sheet *sheets[LIMIT_WORKERS_MAX * RECENT_SHEETS];
    uint64_t ms[LIMIT_WORKERS_MAX * RECENT_SHEETS];
};

void recent_deinit(struct recent *r)
{
    for (uint32_t worker = 0; worker < LIMIT_WORKERS_MAX; worker++)
        for (uint32_t i = 0; i < RECENT_SHEETS; i++)
            blob_unref(r->sheets[worker][i]);
}

void recent_add(struct recent *r, uint32_t worker, struct blob *sheet)
{
    struct blob **sheets = r->sheets[worker];

    blob_unref(sheets[RECENT_SHEETS - 1]);
    for (uint32_t i = RECENT_SHEETS - 1; i > 0; i--)
        sheets[i] = sheets[i - 1];
    sheets[0] = blob_ref(sheet);
}

bool recent_row_holds(const struct ring *ring, enum sheet_list list, const struct usage_row *row)
{
    if (list == SHEET_USERS)
        return true;
    if (list != SHEET_PARTITIONS)
        return ring_has_bucket(ring, list == SHEET_KEYS ? row->bucket : (uint32_t)row->id);
    if (row->id < wire_ring_n_shared(ring_wire(ring)))
        return true;
    const struct wire_bound *bound =
        row->id < ring_wire(ring)->n_partitions ? ring_bound(ring, (uint32_t)row->id) : NULL;
    return bound && bound->bucket == row->bucket;
}

/* ---- adding up ----------------------------------------------------------------------------- */

static void window_add_worker(struct window *w, struct blob *const *sheets)
{
    uint32_t first = w->n;
    uint64_t ms = 0;

    for (uint32_t i = 0; i < RECENT_SHEETS && sheets[i]; i++) {
        w->sheets[w->n++] = sheet_of(sheets[i]);
        ms += sheet_of(sheets[i])->end_ms - sheet_of(sheets[i])->begin_ms;
    }
    for (uint32_t i = first; i < w->n; i++) {
        w->ms[i] = max_u64(ms, 1);
        struct usage rates = usage_per_minute(&w->sheets[i]->total, w->ms[i]);
        usage_add(&w->total, &rates);
    }
}

static void window_init(struct window *w, const struct recent *r, const struct ring *ring,
                        uint64_t now_ms)
{
    *w = (struct window){.ring = ring};
    for (uint32_t worker = 0; ring && worker < LIMIT_WORKERS_MAX; worker++) {
        const struct blob *newest = r->sheets[worker][0];

        if (newest && now_ms < sheet_of(newest)->end_ms + RECENT_STALE_MS)
            window_add_worker(w, r->sheets[worker]);
    }
}

/* Adds up one list of all sheets, as rates per minute. The caller deinits *ret in any case. */
static int window_sum(const struct window *w, enum sheet_list list, struct usage_table *ret)
{
    uint32_t n_rows = 0;

    for (uint32_t i = 0; i < w->n; i++)
        n_rows += w->sheets[i]->n_rows[list];
    if (usage_table_init(ret, n_rows, mix_u64(w->total.took_us + NUMBER_GOLDEN)) < 0)
        return -ERR_NO_MEMORY;
    for (uint32_t i = 0; i < w->n; i++)
        for (uint32_t j = 0; j < w->sheets[i]->n_rows[list]; j++) {
            const struct usage_row *row = &w->sheets[i]->rows[list][j];
            struct usage rates = usage_per_minute(&row->usage, w->ms[i]);

            if (!recent_row_holds(w->ring, list, row))
                continue;
            struct usage_row *sum = usage_table_take(ret, row->id);
            sum->name = row->name;
            sum->bucket = row->bucket;
            usage_add(&sum->usage, &rates);
        }
    return 0;
}

/* The row of a list that has most requests: its id, and its share of all. */
static int find_hottest(const struct window *w, enum sheet_list list, uint64_t *ret_id,
                        uint32_t *ret_permille)
{
    uint64_t most = 0, all = usage_weight(&w->total, RANK_REQUESTS);
    struct usage_table sums;
    int rc = window_sum(w, list, &sums);

    for (uint32_t i = 0; i < sums.n; i++) {
        uint64_t n = usage_weight(&sums.rows[i].usage, RANK_REQUESTS);

        if (n > most && all > 0) {
            most = n;
            *ret_id = sums.rows[i].id;
            *ret_permille = (uint32_t)(min_u64(n, all) * 1000 / all); /* rates are rounded */
        }
    }
    usage_table_deinit(&sums);
    return rc;
}

/* The worker that owns a row's partition; n_workers for one of the shared ring. */
static uint32_t owner_of(const struct window *w, const struct usage_row *row, uint32_t n_workers)
{
    if (row->id < wire_ring_n_shared(ring_wire(w->ring)))
        return n_workers;
    return ring_owner(w->ring, (uint32_t)row->id, n_workers);
}

static uint64_t requests_of(const struct usage_row *row)
{
    return usage_weight(&row->usage, RANK_REQUESTS);
}

static int find_busiest_worker(const struct window *w, uint32_t n_workers, struct traffic_skew *ret)
{
    uint64_t of_worker[LIMIT_WORKERS_MAX + 1] = {0}, of_bucket = 0;
    uint64_t all = usage_weight(&w->total, RANK_REQUESTS);
    const struct usage_row *top = NULL;
    struct usage_table sums;
    uint32_t worker = 0;
    int rc = window_sum(w, SHEET_PARTITIONS, &sums);

    for (uint32_t i = 0; i < sums.n; i++)
        of_worker[owner_of(w, &sums.rows[i], n_workers)] += requests_of(&sums.rows[i]);
    for (uint32_t i = 1; i < n_workers; i++)
        worker = of_worker[i] > of_worker[worker] ? i : worker;
    for (uint32_t i = 0; i < sums.n; i++)
        if (owner_of(w, &sums.rows[i], n_workers) == worker &&
            (!top || requests_of(&sums.rows[i]) > requests_of(top)))
            top = &sums.rows[i];
    for (uint32_t i = 0; top && i < sums.n; i++)
        if (owner_of(w, &sums.rows[i], n_workers) == worker && sums.rows[i].bucket == top->bucket)
            of_bucket += requests_of(&sums.rows[i]);
    if (top && all > 0) {
        ret->worker_partition = (uint32_t)top->id;
        ret->worker_permille = (uint32_t)(min_u64(of_bucket, all) * 1000 / all);
    }
    usage_table_deinit(&sums);
    return rc;
}

struct traffic_skew recent_skew(const struct recent *r, const struct ring *ring, uint32_t n_workers,
                                uint64_t now_ms)
{
    struct traffic_skew skew = {0};
    uint64_t token, partition = 0;
    struct window w;

    window_init(&w, r, ring, now_ms);
    if (find_hottest(&w, SHEET_KEYS, &token, &skew.key_permille) < 0 ||
        find_hottest(&w, SHEET_PARTITIONS, &partition, &skew.partition_permille) < 0 ||
        (n_workers > 1 && find_busiest_worker(&w, n_workers, &skew) < 0))
        return (struct traffic_skew){0};
    skew.requests = usage_weight(&w.total, RANK_REQUESTS);
    skew.partition = (uint32_t)partition;
    return skew;
}

/* ---- choosing rows ------------------------------------------------------------------------- */

/* bucket: as in the request. */
static bool is_key_told(const struct window *w, const struct usage_row *row, uint32_t bucket)
{
    struct key key = {.bucket = row->bucket, .partition = row->name};

    return (!bucket || key.bucket == bucket) &&
           usage_stands_out(&row->usage, &w->total, RECENT_PARTS) &&
           ring_locate(w->ring, &key).partition != RING_CLOSED;
}

/* Highest first. Equal ones go by id, so that all nodes choose the same. */
static int compare_rows(const void *a, const void *b, void *ranking)
{
    const struct usage_row *x = a, *y = b;
    uint64_t of_x = usage_weight(&x->usage, *(enum wire_ranking *)ranking);
    uint64_t of_y = usage_weight(&y->usage, *(enum wire_ranking *)ranking);

    return of_x != of_y ? (of_x < of_y) - (of_x > of_y) : (x->id > y->id) - (x->id < y->id);
}

/* Brings the first rows of each ranking to the front, and returns their number. */
static size_t choose_top(struct usage_row *rows, size_t n, const struct wire_activity_request *req)
{
    size_t n_chosen = 0, n_max = min_u64(n, LIMIT_ACTIVITY_ENTRIES);

    for (uint32_t i = 0; i <= RANK_BYTES && n_chosen < n_max; i++) {
        enum wire_ranking by = (enum wire_ranking)((req->ranking + i) % (RANK_BYTES + 1));
        size_t end = min_u64(n_chosen + max_u64(i == 0 ? req->limit : 0, RECENT_TOP), n_max);

        qsort_r(rows + n_chosen, n - n_chosen, sizeof *rows, compare_rows, &by);
        while (n_chosen < end && usage_weight(&rows[n_chosen].usage, by) > 0)
            n_chosen++;
    }
    return n_chosen;
}

/* ---- the answer ---------------------------------------------------------------------------- */

static void tell_keys(const struct window *w, const struct usage_row *rows, size_t n, void *room,
                      struct wire_activity_result *ret)
{
    struct wire_hot_key *keys = room;

    for (size_t i = 0; i < n; i++) {
        struct key key = {.bucket = rows[i].bucket, .partition = rows[i].name};

        keys[i] = (struct wire_hot_key){.bucket = key.bucket,
                                        .key = key.partition,
                                        .partition = ring_locate(w->ring, &key).partition,
                                        .traffic = usage_traffic(&rows[i].usage)};
    }
    ret->keys = keys;
    ret->n_keys = n;
}

static void tell_partitions(const struct window *w, const struct usage_row *rows, size_t n,
                            void *room, struct wire_activity_result *ret)
{
    struct wire_hot_partition *partitions = room;

    for (size_t i = 0; i < n; i++)
        partitions[i] = (struct wire_hot_partition){.partition = (uint32_t)rows[i].id,
                                                    .bucket = rows[i].bucket,
                                                    .traffic = usage_traffic(&rows[i].usage)};
    ret->partitions = partitions;
    ret->n_partitions = n;
}

static void tell_buckets(const struct window *w, const struct usage_row *rows, size_t n, void *room,
                         struct wire_activity_result *ret)
{
    struct wire_hot_bucket *buckets = room;

    for (size_t i = 0; i < n; i++)
        buckets[i] = (struct wire_hot_bucket){.bucket = (uint32_t)rows[i].id,
                                              .traffic = usage_traffic(&rows[i].usage)};
    ret->buckets = buckets;
    ret->n_buckets = n;
}

static void tell_users(const struct window *w, const struct usage_row *rows, size_t n, void *room,
                       struct wire_activity_result *ret)
{
    struct wire_hot_user *users = room;

    for (size_t i = 0; i < n; i++)
        users[i] =
            (struct wire_hot_user){.name = rows[i].name, .traffic = usage_traffic(&rows[i].usage)};
    ret->users = users;
    ret->n_users = n;
}

static const struct {
    uint32_t part;
    bool is_cut; /* to the first of each ranking */
    size_t entry_bytes;
    void (*tell)(const struct window *w, const struct usage_row *rows, size_t n, void *room,
                 struct wire_activity_result *ret);
} lists[SHEET_LISTS] = {
    [SHEET_KEYS] = {ACTIVITY_KEYS, true, sizeof(struct wire_hot_key), tell_keys},
    [SHEET_PARTITIONS] = {ACTIVITY_PARTITIONS, false, sizeof(struct wire_hot_partition),
                          tell_partitions},
    [SHEET_BUCKETS] = {ACTIVITY_BUCKETS, false, sizeof(struct wire_hot_bucket), tell_buckets},
    [SHEET_USERS] = {ACTIVITY_USERS, true, sizeof(struct wire_hot_user), tell_users}};

/* Reorders the rows of `sums`, which is no table afterwards. */
static int tell_list(const struct window *w, enum sheet_list list, struct usage_table *sums,
                     const struct wire_activity_request *req, struct arena *arena,
                     struct wire_activity_result *ret)
{
    struct usage_row *rows = sums->rows;
    size_t n = 0, names_bytes = 0;

    for (uint32_t i = 0; i < sums->n; i++)
        if (list != SHEET_KEYS || is_key_told(w, &rows[i], req->bucket))
            rows[n++] = rows[i];
    n = lists[list].is_cut ? choose_top(rows, n, req) : n;
    if (n == 0)
        return 0;
    for (size_t i = 0; i < n; i++)
        names_bytes += rows[i].name.len;
    uint8_t *room = arena_alloc(arena, n * lists[list].entry_bytes + names_bytes);
    if (!room)
        return -ERR_NO_MEMORY;
    uint8_t *names = room + n * lists[list].entry_bytes;
    for (size_t i = 0; i < n; i++)
        rows[i].name = slice_keep(&names, rows[i].name);
    lists[list].tell(w, rows, n, room, ret);
    return 0;
}

int recent_look(const struct recent *r, const struct ring *ring, uint64_t now_ms,
                const struct wire_activity_request *req, struct arena *arena,
                struct wire_activity_result *ret)
{
    struct window w;
    int rc = 0;

    window_init(&w, r, ring, now_ms);
    ret->total = usage_traffic(&w.total);
    for (enum sheet_list list = 0; rc == 0 && list < SHEET_LISTS; list++) {
        struct usage_table sums;

        if (!(req->parts & lists[list].part))
            continue;
        rc = window_sum(&w, list, &sums);
        if (rc == 0)
            rc = tell_list(&w, list, &sums, req, arena, ret);
        usage_table_deinit(&sums);
    }
    return rc;
}
