/* request_counts: see request_counts.h. */
#include "server/core/activity/request_counts.h"
#include "proto/base/err.h"
#include "proto/base/hash_index.h"
#include "proto/base/number.h"
#include <assert.h>
#include <stdlib.h>

#define ONE_SECOND (1ull << 32) /* in request_counts.mark */

/* The most memory that counting takes for one worker: its counts, the two sheets that control
 * keeps, and one on its way there. A row of a table has two cells. */
#define TABLE_ROWS (SKETCH_KEYS_MAX + REQUEST_COUNTS_BUCKETS_MAX + REQUEST_COUNTS_USERS_MAX)
#define USER_NAMES_BYTES ((size_t)REQUEST_COUNTS_USERS_MAX * LIMIT_NAME_BYTES)
#define REQUEST_COUNTS_BYTES                                                                       \
    (sizeof(struct request_counts) +                                                               \
     TABLE_ROWS * (sizeof(struct usage_row) + 2 * sizeof(void *)) +                                \
     LIMIT_PARTITIONS_MAX * sizeof(struct usage) + SKETCH_NAMES_BYTES + USER_NAMES_BYTES)
#define SHEET_ROWS                                                                                 \
    (SKETCH_KEPT_MAX + LIMIT_PARTITIONS_MAX + REQUEST_COUNTS_BUCKETS_MAX + REQUEST_COUNTS_USERS_MAX)
#define SHEET_BYTES                                                                                \
    (SHEET_ROWS * sizeof(struct usage_row) + (size_t)SKETCH_KEPT_MAX * LIMIT_KEY_BYTES +           \
     USER_NAMES_BYTES)
#define TREND_BYTES                                                                                \
    (REQUEST_COUNTS_ORIGINS_MAX * sizeof(struct wire_origin) + sizeof(struct scan_counts))
_Static_assert(REQUEST_COUNTS_BYTES + 3 * SHEET_BYTES + 4 * TREND_BYTES <= 16u << 20,
               "the manual promises 16 MiB");
_Static_assert(offsetof(struct blob, data) % _Alignof(struct sheet) == 0,
               "the bytes of a blob are aligned for a sheet");

static void begin_second(struct request_counts *t, uint64_t now_ms)
{
    sketch_begin(&t->sketch);
    usage_table_clear(&t->buckets);
    usage_table_clear(&t->users);
    t->mark += ONE_SECOND;
    t->begin_ms = now_ms;
    t->until_timed = 1;
    t->n_sampled = 0;
    t->scans.n = 0;
    t->n_origins = 0;
}

int request_counts_init(struct request_counts *t, uint64_t seed, uint64_t now_ms)
{
    *t = (struct request_counts){
        .partitions = calloc(1 + LIMIT_PARTITIONS_MAX, sizeof *t->partitions),
        .user_names = malloc(USER_NAMES_BYTES),
        .origins = malloc(REQUEST_COUNTS_ORIGINS_MAX * sizeof *t->origins)};
    if (!t->partitions || !t->user_names || !t->origins || sketch_init(&t->sketch, seed) < 0 ||
        usage_table_init(&t->buckets, REQUEST_COUNTS_BUCKETS_MAX, NUMBER_GOLDEN) < 0 ||
        usage_table_init(&t->users, REQUEST_COUNTS_USERS_MAX, NUMBER_GOLDEN) < 0)
        return -ERR_NO_MEMORY;
    begin_second(t, now_ms);
    return 0;
}

void request_counts_deinit(struct request_counts *t)
{
    sketch_deinit(&t->sketch);
    usage_table_deinit(&t->buckets);
    usage_table_deinit(&t->users);
    free(t->partitions);
    free(t->user_names);
    free(t->origins);
}

/* ---- counting ------------------------------------------------------------------------------ */

static bool is_used(const struct usage *u)
{
    return u->n[USAGE_READS] > 0 || u->n[USAGE_WRITES] > 0;
}

/* The first request of a bucket or user in each second is timed, so that each has a latency. */
static struct usage *usage_of(struct request_counts *t, struct usage_row *row)
{
    if (row && !is_used(&row->usage))
        t->until_timed = 1;
    return row ? &row->usage : &t->nowhere;
}

static struct usage_row *user_row(struct request_counts *t, struct slice name)
{
    struct usage_row *row;
    uint64_t hash = 0;

    assert(name.len <= LIMIT_NAME_BYTES);
    for (size_t i = 0; i < name.len; i++)
        hash = mix_u64(hash + NUMBER_GOLDEN + name.data[i]);
    row = usage_table_take(&t->users, hash);
    if (row) {
        uint8_t *to = t->user_names + (size_t)(row - t->users.rows) * LIMIT_NAME_BYTES;

        row->name = slice_keep(&to, name);
    }
    return row;
}

void request_counts_tab_open(struct request_counts *t, struct request_counts_tab *tab,
                             const struct subject *s, struct slice user)
{
    if (tab->mark < t->mark)
        tab->user = usage_of(t, user_row(t, user));
    tab->bucket = usage_of(t, usage_table_take(&t->buckets, s->bucket));
    tab->mark = t->mark + s->bucket;
}

/* Chooses the next request that is timed. Returns the number of requests that this one stands for.
 */
static uint32_t draw_timed(struct request_counts *t)
{
    uint32_t every = min_u32(++t->n_sampled, REQUEST_COUNTS_TIMED_EVERY);

    t->until_timed = 1 + (uint32_t)(mix_u64(t->mark + t->n_sampled) % (2 * every - 1));
    return every;
}

void request_counts_time(struct request_counts *t, const struct request_counts_tab *tab,
                         const struct subject *s, uint64_t began_us)
{
    uint32_t every = draw_timed(t);
    struct usage_row *key = usage_table_find(&t->sketch.keys, s->token);

    if (t->n_timed == REQUEST_COUNTS_TIMED_MAX)
        return;
    t->timed[t->n_timed++] = (struct request_counts_timed){
        .of = {[SHEET_KEYS] = key ? &key->usage : &t->nowhere,
               [SHEET_PARTITIONS] = request_counts_partition(t, s->partition),
               [SHEET_BUCKETS] = tab->bucket,
               [SHEET_USERS] = tab->user},
        .began_us = began_us,
        .weight = every};
}

void request_counts_note_origin(struct request_counts *t, const struct ring *ring, uint32_t first,
                                uint32_t region)
{
    for (uint32_t i = first; region && i < t->n_timed && t->n_origins < REQUEST_COUNTS_ORIGINS_MAX;
         i++) {
        const struct usage *of = t->timed[i].of[SHEET_PARTITIONS];
        uint32_t partition =
            of == &t->nowhere ? RING_CLOSED : (uint32_t)(of - request_counts_partition(t, 0));

        if (partition != RING_CLOSED && partition >= wire_ring_n_shared(ring_wire(ring)))
            t->origins[t->n_origins++] =
                (struct wire_origin){.partition = partition,
                                     .region = region,
                                     .requests = (uint32_t)t->timed[i].weight,
                                     .n_samples = 1};
    }
}

void request_counts_end_times(struct request_counts *t, uint64_t now_us)
{
    while (t->n_timed > 0) {
        const struct request_counts_timed *timed = &t->timed[--t->n_timed];

        for (uint32_t list = 0; list < SHEET_LISTS; list++) {
            timed->of[list]->n_timed += timed->weight;
            timed->of[list]->took_us += timed->weight * minus_u64(now_us, timed->began_us);
        }
    }
}

/* ---- transactions -------------------------------------------------------------------------- */

/* Its n_written has the bytes that were read, too. */
static struct subject subject_of_item(const struct ring *ring, const struct wire_txn_item *item,
                                      size_t read_bytes)
{
    struct ring_place place = ring_locate(ring, &item->key);

    return (struct subject){.bucket = item->key.bucket,
                            .partition = place.partition,
                            .key = item->key.partition,
                            .token = place.token,
                            .n_written = (uint32_t)(item->value.len + read_bytes),
                            .is_write = update_kind_writes(item->update.kind)};
}

static uint64_t row_of(enum sheet_list list, const struct subject *s)
{
    return list == SHEET_KEYS         ? s->token
           : list == SHEET_PARTITIONS ? s->partition
           : list == SHEET_BUCKETS    ? s->bucket
                                      : 0;
}

static struct usage *usage_in(struct request_counts *t, enum sheet_list list,
                              const struct subject *s, struct slice user)
{
    struct usage_row *key;

    if (list == SHEET_PARTITIONS)
        return request_counts_partition(t, s->partition);
    if (list == SHEET_BUCKETS)
        return usage_of(t, usage_table_take(&t->buckets, s->bucket));
    if (list == SHEET_USERS)
        return usage_of(t, user_row(t, user));
    key = sketch_find(&t->sketch, s, s->n_written);
    return key ? &key->usage : &t->nowhere;
}

/* Counts the items of one row together. Of the first n_timed items, each that is the first of its
 * row gets the row's usage in t->timed, and the others t->nowhere. */
static void count_rows(struct request_counts *t, enum sheet_list list, const struct subject *items,
                       size_t n, struct slice user, size_t n_timed)
{
    struct {
        uint64_t row;
        uint32_t n_written;
        bool is_first, is_write;
    } sums[LIMIT_TXN_ITEMS];
    uint16_t slots[HASH_INDEX_SLOTS(LIMIT_TXN_ITEMS)], *slot;
    struct hash_index index = hash_index_empty(slots, n);

    memset(sums, 0, n * sizeof(*sums));
    for (size_t i = 0; i < n; i++) {
        uint64_t row = row_of(list, &items[i]), hash = mix_u64(row);

        while (*(slot = hash_index_probe(&index, &hash)) && sums[*slot - 1].row != row)
            ;
        sums[i].row = row;
        sums[i].is_first = *slot == 0;
        if (sums[i].is_first)
            *slot = (uint16_t)(i + 1);
        sums[*slot - 1].n_written += items[i].n_written;
        sums[*slot - 1].is_write |= items[i].is_write;
    }
    for (size_t i = 0; i < n; i++) {
        struct usage *usage = &t->nowhere;

        if (sums[i].is_first) {
            struct subject sum = items[i];

            sum.n_written = sums[i].n_written;
            sum.is_write = sums[i].is_write;
            usage = usage_in(t, list, &sum, user);
            usage_count(usage, sum.is_write ? USAGE_WRITES : USAGE_READS, sum.n_written);
        }
        if (i < n_timed)
            t->timed[t->n_timed + i].of[list] = usage;
    }
}

void request_counts_count_txn(struct request_counts *t, const struct ring *ring,
                              const struct wire_txn_request *txn, const struct wire_response *res,
                              struct slice user, uint64_t began_us)
{
    bool has_values = !res->error.code && res->u.txn.outcome == TXN_DONE;
    struct subject items[LIMIT_TXN_ITEMS];
    struct request_counts_timed *timed = &t->timed[t->n_timed];
    size_t n = txn->n_items, n_timed = min_u64(n, REQUEST_COUNTS_TIMED_MAX - t->n_timed);

    assert(n > 0 && n <= LIMIT_TXN_ITEMS);
    for (size_t i = n; i-- > 0;) /* upwards, gcc's analyzer takes some for unset */
        items[i] =
            subject_of_item(ring, &txn->items[i], has_values ? res->u.txn.results[i].value.len : 0);
    items[0].n_written += (uint32_t)(txn->commands.len + (has_values ? res->u.txn.replies.len : 0));
    for (enum sheet_list list = 0; list < SHEET_LISTS; list++)
        count_rows(t, list, items, n, user, n_timed);
    if (--t->until_timed > 0)
        return;
    for (uint32_t i = 0, every = draw_timed(t); i < n_timed; i++, t->n_timed++) {
        timed[i].began_us = began_us;
        timed[i].weight = every;
    }
}

/* ---- the sheet ----------------------------------------------------------------------------- */

/* Copies the table's rows to `rows`, and their names to *names. */
static void copy_rows(const struct usage_table *table, struct usage_row *rows, uint8_t **names)
{
    for (uint32_t i = 0; i < table->n; i++) {
        rows[i] = table->rows[i];
        rows[i].name = slice_keep(names, rows[i].name);
    }
}

static void copy_partitions(const struct request_counts *t, const struct ring *ring, uint32_t n,
                            struct usage_row *rows)
{
    for (uint32_t p = 0; n > 0; p++) {
        if (!is_used(request_counts_partition(t, p)))
            continue;
        const struct wire_bound *bound = ring_bound(ring, p);

        rows[--n] = (struct usage_row){
            .usage = *request_counts_partition(t, p), .id = p, .bucket = bound ? bound->bucket : 0};
    }
}

static struct blob *sheet_new(const struct request_counts *t, const struct ring *ring,
                              struct sheet sheet)
{
    const struct usage_table *tables[SHEET_LISTS] = {
        [SHEET_KEYS] = &t->sketch.keys, [SHEET_BUCKETS] = &t->buckets, [SHEET_USERS] = &t->users};
    size_t n_rows = 0, names_bytes = t->sketch.names_len + (size_t)t->users.n * LIMIT_NAME_BYTES;

    for (uint32_t list = 0; list < SHEET_LISTS; list++) {
        sheet.n_rows[list] = tables[list] ? tables[list]->n : sheet.n_rows[list];
        n_rows += sheet.n_rows[list];
    }
    struct slice scans = slice_of(t->scans.buckets, t->scans.n * sizeof *sheet.scans);
    struct slice origins = slice_of(t->origins, t->n_origins * sizeof *sheet.origins);
    struct blob *b = blob_new(sizeof sheet + n_rows * sizeof(struct usage_row) + scans.len +
                              origins.len + names_bytes);
    if (!b)
        return NULL;
    struct usage_row *rows = (struct usage_row *)(void *)(b->data + sizeof sheet);
    uint8_t *names = (uint8_t *)(rows + n_rows);

    sheet.scans = (const void *)slice_keep(&names, scans).data;
    sheet.n_scans = t->scans.n;
    sheet.origins = (const void *)slice_keep(&names, origins).data;
    sheet.n_origins = t->n_origins;
    for (uint32_t list = 0; list < SHEET_LISTS; list++) {
        if (tables[list])
            copy_rows(tables[list], rows, &names);
        else
            copy_partitions(t, ring, sheet.n_rows[list], rows);
        sheet.rows[list] = rows;
        rows += sheet.n_rows[list];
    }
    memcpy(b->data, &sheet, sizeof sheet);
    return b;
}

struct blob *request_counts_turn(struct request_counts *t, const struct ring *ring, uint64_t now_ms)
{
    struct sheet sheet = {.begin_ms = t->begin_ms, .end_ms = now_ms};
    uint32_t n_partitions = ring && t->buckets.n > 0 ? ring_wire(ring)->n_partitions : 0;
    struct blob *b;

    assert(t->n_timed == 0);
    for (uint32_t i = 0; i < t->users.n; i++)
        usage_add(&sheet.total, &t->users.rows[i].usage);
    for (uint32_t p = 0; p < n_partitions; p++)
        sheet.n_rows[SHEET_PARTITIONS] += is_used(request_counts_partition(t, p));
    sketch_sift(&t->sketch, &sheet.total);
    b = sheet_new(t, ring, sheet);
    memset(request_counts_partition(t, 0), 0, n_partitions * sizeof *t->partitions);
    begin_second(t, now_ms);
    return b;
}
