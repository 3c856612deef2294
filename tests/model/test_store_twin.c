/* test_store_twin: random operations given to the model and a node's store at once, which must
 * agree in every answer: outcomes, reads, scans with random bounds, directions, cursors and
 * budgets, facts, counts, leaves, before and after restarts. Few keys and few versions, so that
 * merges meet; few tokens, so that ranges do. Keys lie in three buckets; some records have a
 * moment, and some arrive hollow. The last bucket is strong. A scrub between any two operations has
 * nothing to complain of.
 *
 * In most runs there are also keys of buckets with their own partitions, of all three schemes, in
 * areas behind the hashed keys. Cells are tiny, and intervals begin and end anywhere.
 *
 * Indexes of stamps and of whole values come and go. In both stores a scan by them must have what a
 * plain one finds in their ranges, and in the end they must count the same entries.
 */
#include <stdio.h>
#include <stdlib.h>

#include "storage/engine/store_log_impl.h"
#include "storage/merge.h"
#include "storage/zone.h"
#include "tests/model/index_rig.h"

#define N_STEPS 1500u
#define N_STEPS_QUICK 500u
#define N_HASHED 40u
#define AREA_KEYS 24u
#define N_AREAS 5u
#define N_KEYS (N_HASHED + N_AREAS * AREA_KEYS)
#define CHUNK_RECORDS 8u
#define N_BUCKETS 3u
#define MOMENT_MAX 50u
#define BATCH_MAX 20u
#define SCANS_IN_A_ROW 16u /* random bounds often admit nothing */
/* So few that tables freeze and go to disk all the time. */
#define TABLES_BYTES (96u << 10)
#define SLICE_RECORDS 40u /* many to a pass: ranges of a table are given back between them */
#define VALUE_MAX 6000u   /* beyond a page, and beyond where values are taken by reference */

#define OWN_ID(scheme, number) (BUCKET_OWN | (uint32_t)(scheme) << BUCKET_NUMBER_BITS | (number))
#define BUCKET_RANGE OWN_ID(SCHEME_RANGE, 6)
#define BUCKET_LIST OWN_ID(SCHEME_LIST, 7) /* strong */
#define BUCKET_HASH OWN_ID(SCHEME_HASH, 8)

static const struct rig_area areas[N_AREAS] = {{0, BUCKET_RANGE, 3},
                                               {0, BUCKET_HASH, 1},
                                               {ORDER_BANDS - 1, BUCKET_RANGE, 4},
                                               {ORDER_BANDS - 1, BUCKET_RANGE, 5},
                                               {ORDER_BANDS - 1, BUCKET_LIST, 2}};

static const uint32_t indexed[] = {1, 2, N_BUCKETS, BUCKET_RANGE, BUCKET_LIST, BUCKET_HASH};
#define N_INDEXES (2u * (unsigned)ARRAY_LEN(indexed))

struct twins {
    struct rig mem, disk;
    struct test_random random;
    struct blob *values; /* what values are cut from */
    unsigned n_keys;     /* that are used */
    char keys[N_KEYS][48];
    struct rig_bounds bounds;                 /* of the last random interval */
    uint8_t hashes[61 * 3][STATE_HASH_BYTES]; /* of hollow records, by version */
    uint64_t floors[3];
    struct store_scrub_place at;    /* of the scrub */
    uint32_t defined;               /* a bit for each index_of */
    size_t n_left_out[RIG_ENGINES]; /* by scans with an index */
};

static uint64_t below(struct twins *t, uint64_t n)
{
    return test_random_below(&t->random, n);
}

/* Tokens collide often and reach both ends. */
static uint64_t hashed_token(uint64_t i)
{
    return i % 8 == 7 ? UINT64_MAX : i % 8 == 1 ? order_band_last(0) : i % 8 << 61;
}

static struct rig_area area_of(unsigned i)
{
    return areas[(i - N_HASHED) / AREA_KEYS];
}

static uint64_t token_of_key(const struct twins *t, unsigned i)
{
    return i < N_HASHED ? hashed_token(i) : rig_area_token(area_of(i), slice_str(t->keys[i]));
}

static struct key key_of(const struct twins *t, unsigned i)
{
    static const char *const sorts[] = {"", "s"};

    if (i >= N_HASHED)
        return (struct key){.bucket = area_of(i).bucket,
                            .partition = slice_str(t->keys[i]),
                            .sort = slice_str(sorts[i % 2])};
    return (struct key){.bucket = 1 + i % N_BUCKETS, .partition = slice_str(t->keys[i])};
}

/* The stamp lies up to 20 above the term, so that floors fall between the two. Origin and request
 * id follow from the version. */
static void make_strong(struct state *state)
{
    uint64_t at = state->version.hlc * 3 + state->version.actor;

    state->kind = STATE_STRONG;
    state->version.actor = state->version.hlc + 10 * state->version.actor;
    state->origin = state->version;
    state->origin.hlc -= at % 2;
    state->request_id = at % 13 < 4 ? 0 : ~at;
}

static struct store_op random_op(struct twins *t, uint64_t cookie)
{
    unsigned i = (unsigned)below(t, t->n_keys);
    size_t len = below(t, 4) ? below(t, 60) : below(t, VALUE_MAX);
    struct store_op op = rig_merge_op(slice_str(t->keys[i]), 1 + below(t, 60), (struct slice){0});
    static const char *const names[] = {"ring", "floor", "x"};

    op.cookie = cookie;
    op.token = token_of_key(t, i);
    op.key = key_of(t, i);
    op.state.version.actor = below(t, 3);
    /* Equal versions are the same write. */
    op.state.deleted = (op.state.version.hlc * 5 + op.state.version.actor) % 7 == 0;
    if (!op.state.deleted) {
        /* The value follows from the version, as it does in life. */
        uint64_t at = op.state.version.hlc * 3 + op.state.version.actor;

        op.state.value = slice_of(t->values->data + at, len);
        op.state.value.len = (at * 2654435761u) % 4 ? at % 60 : at * 31 % VALUE_MAX;
        op.owner = below(t, 2) ? t->values : NULL;
        op.state.type = at % 7 <= TYPE_SET ? (uint8_t)(at % 7) : TYPE_STRING;
        op.state.expires_ms = at % 5 < 3 ? 1 + at * 17 % MOMENT_MAX : 0;
        if (op.state.expires_ms && at % 11 == 0) {
            op.state = merge_hollow(&op.state, t->hashes[at]);
            op.owner = NULL;
        }
    }
    if (op.key.bucket == N_BUCKETS || op.key.bucket == BUCKET_LIST)
        make_strong(&op.state);
    if (below(t, 4) == 0)
        op.floor = &t->floors[below(t, ARRAY_LEN(t->floors))];
    if (below(t, 12) == 0)
        op = (struct store_op){.type = STORE_OP_CLOCK, .cookie = cookie, .clock = below(t, 1000)};
    else if (below(t, 12) == 0)
        op = (struct store_op){.type = STORE_OP_META,
                               .cookie = cookie,
                               .name = slice_str(names[below(t, 3)]),
                               .value = slice_of(t->values->data, len)};
    return op;
}

static void assert_same_done(const struct store_done *a, const struct store_done *b)
{
    assert_int_equal(a->cookie, b->cookie);
    assert_int_equal(a->error, b->error);
    assert_int_equal(a->outcome, b->outcome);
    assert_int_equal(version_compare(a->version, b->version), 0);
}

static void assert_same_state(const struct state *a, const struct state *b)
{
    assert_int_equal(a->kind, b->kind);
    if (a->kind == STATE_NONE)
        return;
    assert_int_equal(a->deleted, b->deleted);
    assert_int_equal(a->hollow, b->hollow);
    assert_int_equal(a->type, b->type);
    assert_int_equal(a->expires_ms, b->expires_ms);
    assert_int_equal(version_compare(a->version, b->version), 0);
    assert_int_equal(version_compare(a->origin, b->origin), 0);
    assert_int_equal(a->request_id, b->request_id);
    assert_true(slice_equal(a->value, b->value));
}

static void end_wake_up(struct twins *t)
{
    t->mem.s->ops->read_end(t->mem.s, 0);
    t->disk.s->ops->read_end(t->disk.s, 0);
}

static void submit_a_batch(struct twins *t)
{
    struct store_op ops[BATCH_MAX];
    struct store_done a[BATCH_MAX], b[BATCH_MAX];
    size_t n = 1 + below(t, BATCH_MAX);
    uint32_t queue = (uint32_t)below(t, RIG_WORKERS + 1);
    uint64_t lsn;

    for (size_t i = 0; i < n; i++) {
        ops[i] = random_op(t, i);
        if (ops[i].type == STORE_OP_MERGE)
            queue = 0; /* which owns all tokens */
    }
    assert_int_equal(rig_submit(&t->mem, queue, ops, n, &lsn), 0);
    assert_int_equal(rig_submit(&t->disk, queue, ops, n, &lsn), 0);
    rig_reap(&t->mem, queue, a, n);
    rig_reap(&t->disk, queue, b, n);
    for (size_t i = 0; i < n; i++)
        assert_same_done(&a[i], &b[i]);
    /* A snapshot is promised to show only what its own queue has reaped. */
    if (queue != 0)
        end_wake_up(t);
}

static int by_key(const void *a, const void *b)
{
    const struct store_item *x = a, *y = b;
    uint8_t p[STORE_KEY_BYTES_MAX], q[STORE_KEY_BYTES_MAX];

    return slice_compare(slice_of(p, store_key_encode(x->token, &x->key, p)),
                         slice_of(q, store_key_encode(y->token, &y->key, q)));
}

static void load_some(struct twins *t)
{
    struct store_item items[BATCH_MAX];
    size_t n = below(t, BATCH_MAX);

    for (size_t i = 0; i < n;) {
        struct store_op op = random_op(t, 0);

        if (op.type != STORE_OP_MERGE)
            continue;
        items[i++] = (struct store_item){.token = op.token, .key = op.key, .state = op.state};
    }
    qsort(items, n, sizeof(*items), by_key);
    assert_int_equal(rig_load(&t->mem, items, n), rig_load(&t->disk, items, n));
}

/* The store key of a key of the area, whole or cut short. */
static struct slice bound_in(struct twins *t, uint64_t area, uint8_t *out)
{
    unsigned i = (unsigned)(N_HASHED + area * AREA_KEYS + below(t, AREA_KEYS));
    struct key key = key_of(t, i);
    size_t len = store_cursor_encode(token_of_key(t, i), &key, out);

    return slice_of(out, len - (below(t, 2) ? 0 : below(t, len - STORE_AREA_BYTES)));
}

/* An area, a part of one, or one that reaches over several; sometimes an empty one. */
static struct store_range random_interval(struct twins *t)
{
    static struct store_band_bytes band_bytes;
    uint64_t area = below(t, N_AREAS);
    struct store_range range = rig_area_range(areas[area], &t->bounds),
                       band = store_band_range(areas[area].band, &band_bytes);

    if (below(t, 2))
        range.low = below(t, 4) ? bound_in(t, area, t->bounds.low) : band.low;
    if (below(t, 2))
        range.high = below(t, 4) ? bound_in(t, area, t->bounds.high) : band.high;
    if (slice_compare(range.low, range.high) > 0)
        return (struct store_range){range.first, range.last, range.high, range.low};
    return range;
}

static struct store_range random_range(struct twins *t)
{
    uint64_t a = hashed_token(below(t, 8)), b = hashed_token(below(t, 8));

    if (t->n_keys > N_HASHED && below(t, 3) > 0)
        return random_interval(t);
    a += below(t, 3);
    return (struct store_range){a < b ? a : b, a < b ? b : a};
}

static void wipe_some(struct twins *t)
{
    struct store_range range = random_range(t);

    rig_wipe_range(&t->mem, range);
    rig_wipe_range(&t->disk, range);
}

static void compare_key(struct twins *t, unsigned i)
{
    struct key key = key_of(t, i);
    struct state a, b;
    uint64_t lsn;

    assert_int_equal(t->mem.s->ops->get(t->mem.s, 0, token_of_key(t, i), &key, &a, &lsn), 0);
    assert_int_equal(t->disk.s->ops->get(t->disk.s, 0, token_of_key(t, i), &key, &b, &lsn), 0);
    assert_same_state(&a, &b);
}

/* This also leaves the address of every record on disk in the address cache. */
static void compare_keys(struct twins *t)
{
    for (unsigned i = 0; i < t->n_keys; i++)
        compare_key(t, i);
}

/* A pass that does nothing but wipe. The first purge that names a dropped bucket waits for it. */
static void wipe_alone(struct twins *t)
{
    static const uint32_t unused[] = {N_BUCKETS + 1, N_BUCKETS + 1};
    uint64_t token = hashed_token(below(t, 8));

    end_wake_up(t);
    rig_reopen(&t->mem);
    rig_reopen(&t->disk);
    compare_keys(t);
    end_wake_up(t);
    rig_wipe(&t->mem, token, token);
    rig_wipe(&t->disk, token, token);
    rig_purge_with(&t->disk, (struct store_range){0, 0},
                   &(struct store_purge){.dropped = {unused, 1}});
    compare_keys(t);
    end_wake_up(t);
}

/* The queue that purges owns all tables, so nothing that is due may stay. A dropped bucket is
 * written again here, which no node does: the restart makes the store forget the last drop. */
static void purge_some(struct twins *t)
{
    static const uint32_t ids[] = {2, 2, 3, 3, BUCKET_RANGE, BUCKET_RANGE};
    struct store_range range = random_range(t);
    struct store_purge what = {.closed = {below(t, 70), below(t, MOMENT_MAX)}};

    what.opened = purge_floor_max(what.closed, (struct purge_floor){below(t, 90), below(t, 70)});
    what.feeds = (struct bucket_ids){ids + 2 * (what.opened.hlc % 3), what.closed.hlc % 2};
    what.kept = what.opened.expiry_ms % 90;
    end_wake_up(t);
    if (below(t, 7) == 0) {
        rig_reopen(&t->mem);
        rig_reopen(&t->disk);
        for (uint64_t n = below(t, 3); n > 0; n--)
            submit_a_batch(t);
        what.dropped = (struct bucket_ids){ids + 2 * below(t, 3), below(t, 4) > 0};
    }
    compare_keys(t);
    end_wake_up(t);
    rig_purge_with(&t->disk, range, &what);
    rig_purge_with(&t->mem, range, &what);
    compare_keys(t);
    end_wake_up(t);
}

/* None, or a store key: as it is, cut short, with one more byte, or at the greatest length. */
static struct slice random_bound(struct twins *t, uint8_t out[STORE_CURSOR_BYTES_MAX])
{
    unsigned i = (unsigned)below(t, t->n_keys);
    struct key key = key_of(t, i);
    size_t len;

    memset(out, below(t, 2) ? 0xff : 0, STORE_CURSOR_BYTES_MAX);
    len = store_cursor_encode(token_of_key(t, i), &key, out);
    if (below(t, 2))
        return (struct slice){0};
    if (below(t, 2))
        return slice_of(out, len);
    return slice_of(out, below(t, 4) ? 1 + below(t, len + 1) : STORE_CURSOR_BYTES_MAX);
}

/* Pages of both, side by side, through a whole range. */
static void scan_some(struct twins *t)
{
    uint8_t cursor[STORE_CURSOR_BYTES_MAX], low[STORE_CURSOR_BYTES_MAX],
        high[STORE_CURSOR_BYTES_MAX];
    struct wire_record items_a[N_KEYS], items_b[N_KEYS];
    struct store_page a = {.items = items_a}, b;
    struct store_scan what_a = {.range = {0, UINT64_MAX}}, what_b;

    if (below(t, 2))
        what_a.range = random_range(t);
    what_a.cursor = random_bound(t, cursor);
    what_a.low = random_bound(t, low);
    what_a.high = random_bound(t, high);
    what_a.reverse = below(t, 2);
    what_a.bytes_max = below(t, 10000);
    a.cap = 1 + below(t, below(t, 2) ? 3 : N_KEYS);
    what_b = what_a;
    b = a;
    b.items = items_b;
    do {
        assert_int_equal(t->mem.s->ops->scan(t->mem.s, 0, &what_a, &a), 0);
        assert_int_equal(t->disk.s->ops->scan(t->disk.s, 0, &what_b, &b), 0);
        what_a.cursor = slice_of(a.cursor, a.cursor_len);
        what_b.cursor = slice_of(b.cursor, b.cursor_len);
        assert_int_equal(a.n, b.n);
        assert_int_equal(a.bytes, b.bytes);
        assert_int_equal(a.more, b.more);
        assert_true(slice_equal(what_a.cursor, what_b.cursor));
        for (size_t i = 0; i < a.n; i++) {
            assert_true(slice_equal(items_a[i].key.partition, items_b[i].key.partition));
            assert_same_state(&items_a[i].state, &items_b[i].state);
        }
    } while (a.more);
}

/* Each bucket has two. */
static struct store_index index_of(unsigned i)
{
    return (struct store_index){indexed[i / 2], i % 2,
                                i % 2 ? path_of_root(PATH_VALUE) : (struct slice){0}};
}

static void define_indexes(struct twins *t)
{
    struct store_index list[N_INDEXES];
    size_t n = 0;

    for (unsigned i = N_INDEXES; i-- > 0;)
        if (t->defined & 1u << i)
            list[n++] = index_of(i);
    assert_int_equal(t->mem.s->ops->define(t->mem.s, list, n), 0);
    assert_int_equal(t->disk.s->ops->define(t->disk.s, list, n), 0);
}

/* The entry of some record that may be there. */
static struct slice random_value(struct twins *t, struct slice path, uint8_t *out)
{
    struct state state = random_op(t, 0).state;

    return slice_of(out, local_index_value(path, &state, out));
}

static void add_random_range(struct twins *t, struct index_scan *scan, unsigned i)
{
    uint8_t bytes_a[INDEX_VALUE_BYTES_MAX], bytes_b[INDEX_VALUE_BYTES_MAX];
    struct store_index index = index_of(i);
    struct slice a = random_value(t, index.path, bytes_a),
                 b = below(t, 3) ? random_value(t, index.path, bytes_b) : a;
    bool ascends = slice_compare(a, b) <= 0;

    index_scan_add(scan, &index, ascends ? a : b, ascends ? b : a);
}

static void scan_by_index(struct twins *t)
{
    uint8_t bounds[3][STORE_CURSOR_BYTES_MAX];
    struct index_scan scan = {.what.range = {0, UINT64_MAX}};
    struct rig *rigs[RIG_ENGINES] = {[RIG_MEM] = &t->mem, [RIG_LOG] = &t->disk};
    unsigned i = (unsigned)below(t, N_INDEXES);

    scan.cap = 1 + below(t, below(t, 2) ? 3 : N_KEYS);
    scan.what.bytes_max = below(t, 10000);
    scan.what.reverse = below(t, 10) == 0;
    if (bucket_is_own(index_of(i).bucket) || below(t, 2))
        scan.what.range = random_range(t);
    if (below(t, 3) == 0) {
        scan.what.cursor = random_bound(t, bounds[0]);
        scan.what.low = random_bound(t, bounds[1]);
        scan.what.high = random_bound(t, bounds[2]);
    }
    add_random_range(t, &scan, i);
    if (below(t, 3) == 0)
        add_random_range(t, &scan, i ^ 1);
    for (int e = 0; e < RIG_ENGINES; e++) {
        const char *fault = index_scan_check(rigs[e]->s, 0, &scan);

        if (fault)
            fail_msg("engine %d: %s", e, fault);
        t->n_left_out[e] += scan.n_left_out;
    }
}

/* No entry has been lost, or left behind. */
static void compare_entries(struct twins *t)
{
    uint64_t n = 0;

    rig_slice_records = 0; /* in tiny slices, the rest of a build is a sync for each zone */
    rig_reopen(&t->mem);
    rig_reopen(&t->disk);
    rig_slice_records = SLICE_RECORDS;
    t->defined = (1u << N_INDEXES) - 1;
    define_indexes(t);
    for (unsigned i = 0; i < N_INDEXES; i++) {
        struct store_index index = index_of(i);
        struct store_index_info a, b;

        a = rig_wait_built(&t->mem, &index);
        b = rig_wait_built(&t->disk, &index);
        assert_int_equal(a.n_entries, b.n_entries);
        assert_int_equal(a.n_bytes, b.n_bytes);
        n += i % 2 ? b.n_entries : 0;
    }
    assert_true(n > 0);
    assert_false(rig_has_warned(&t->disk, "rebuilt"));
}

/* What is on disk differs: in the model it is there at once, with a log it comes later. */
static void scrub_some(struct twins *t)
{
    static const size_t budgets[] = {1, 500, SIZE_MAX};
    size_t bytes_max = budgets[below(t, ARRAY_LEN(budgets))];
    struct store_scrub slice;

    if (store_scrub_at_zone(&t->at))
        t->at.zone = zone_of(hashed_token(below(t, 8)));
    slice = rig_scrub(&t->disk, 0, &t->at, bytes_max);
    assert_int_equal(slice.error, 0);
    assert_int_equal(slice.n_bad, 0);
    assert_false(slice.remade);
    t->at = slice.next;
}

static void assert_same_buckets(const struct store_buckets *a, const struct store_buckets *b)
{
    assert_int_equal(a->n, b->n);
    for (uint32_t i = 0; i < a->n; i++) {
        assert_int_equal(a->list[i].id, b->list[i].id);
        assert_int_equal(a->list[i].n_records, b->list[i].n_records);
        assert_int_equal(a->list[i].n_tombstones, b->list[i].n_tombstones);
        assert_int_equal(a->list[i].n_bytes, b->list[i].n_bytes);
    }
}

/* Returns the number of records. */
static uint64_t compare_counts(struct twins *t, struct store_range range)
{
    size_t n_leaves = store_range_is_interval(&range) ? 1 : (size_t)1 << STORE_LEAF_BITS;
    uint64_t *a = malloc(n_leaves * sizeof(*a)), *b = malloc(n_leaves * sizeof(*b));
    struct store_info info_a, info_b;
    struct store_buckets buckets_a = {0}, buckets_b = {0};
    uint64_t lsn;

    assert_true(a && b);
    assert_int_equal(t->mem.s->ops->leaves(t->mem.s, 0, range, a, &lsn), 0);
    assert_int_equal(t->disk.s->ops->leaves(t->disk.s, 0, range, b, &lsn), 0);
    assert_memory_equal(a, b, n_leaves * sizeof(*a));
    assert_int_equal(t->mem.s->ops->bucket_info(t->mem.s, 0, range, &info_a, &buckets_a), 0);
    assert_int_equal(t->disk.s->ops->bucket_info(t->disk.s, 0, range, &info_b, &buckets_b), 0);
    assert_same_buckets(&buckets_a, &buckets_b);
    /* The model knows the first moment; the store a bound and an estimate. */
    assert_true(info_a.n_expiring == 0 || info_b.first_end_ms <= info_a.first_end_ms);
    assert_true(info_a.n_expiring == 0 || info_b.first_end_ms <= info_b.due_ms);
    info_b.first_end_ms = info_a.first_end_ms;
    info_b.due_ms = info_a.due_ms;
    assert_true(version_compare(info_b.max_version, info_a.max_version) >= 0);
    info_b.max_version = info_a.max_version; /* it remembers those that are gone */
    assert_memory_equal(&info_a, &info_b, sizeof(info_a));
    free(a);
    free(b);
    return info_b.n_records;
}

/* Each cell on disk has records, and not too many. That it counts them right is the scrub's word,
 * and follows from the sums. */
static void check_chunks(struct twins *t, struct store_range band)
{
    struct store_log *s = log_of(t->disk.s);
    struct lmdb_piece piece;
    struct store_bound at;

    assert_int_equal(part_look(s, 0), 0);
    for (store_bound_set(&at, band.low); slice_compare(store_bound_slice(&at), band.high) < 0;
         at = piece.high) {
        assert_int_equal(lmdb_env_piece(&s->env, 0, store_bound_slice(&at), &piece), 0);
        assert_int_not_equal(piece.kind, LMDB_PIECE_DAMAGED);
        if (piece.kind == LMDB_PIECE_CHUNK)
            assert_in_range(piece.chunk.info.n_records, 1, CHUNK_RECORDS);
    }
}

static void compare_sums(struct twins *t)
{
    uint64_t n = compare_counts(t, (struct store_range){0, UINT64_MAX});
    struct store_band_bytes bytes;
    struct store_stats stats;

    for (uint32_t band = 0; band < ORDER_BANDS; band += ORDER_BANDS - 1) {
        n += compare_counts(t, store_band_range(band, &bytes));
        check_chunks(t, store_band_range(band, &bytes));
    }
    assert_int_equal(t->mem.s->ops->stats(t->mem.s, 0, &stats), 0);
    assert_int_equal(stats.n_records, n);
}

static void compare_sum(struct twins *t, struct store_range range,
                        const struct store_filter *filter)
{
    struct store_sum a = rig_sum(&t->mem, range, filter, SIZE_MAX),
                     b = rig_sum(&t->disk, range, filter, below(t, 2) ? below(t, 20) : SIZE_MAX);

    assert_int_equal(a.n_records, b.n_records);
    assert_int_equal(a.digest, b.digest);
}

static struct store_weight weight_of(struct store *s, struct store_range range, int64_t bytes_max,
                                     size_t turn)
{
    struct store_weight weight = {.bytes_max = bytes_max};

    do {
        size_t budget = turn;

        assert_int_equal(s->ops->weigh(s, 0, range, &budget, &weight), 0);
        range.low = store_bound_slice(&weight.rest);
    } while (range.low.len > 0 && !weight.is_full);
    return weight;
}

static void compare_weight(struct twins *t, struct store_range range)
{
    int64_t bytes_max = below(t, 2) ? (int64_t)below(t, 5000) : INT64_MAX;
    struct store_weight a = weight_of(t->mem.s, range, bytes_max, SIZE_MAX),
                        b = weight_of(t->disk.s, range, bytes_max, below(t, 40));

    assert_int_equal(a.n_records, b.n_records);
    assert_int_equal(a.n_tombstones, b.n_tombstones);
    assert_int_equal(a.n_bytes, b.n_bytes);
    assert_true(slice_equal(store_bound_slice(&a.rest), store_bound_slice(&b.rest)));
}

/* As a comparison of replicas does it: the whole, then the parts of a cut. */
static void compare_interval(struct twins *t)
{
    struct store_filter filter = {below(t, 90), {below(t, 40), below(t, MOMENT_MAX)}};
    struct store_range range = random_interval(t), part = range;
    struct store_cut cut;

    compare_counts(t, range);
    compare_sum(t, range, NULL);
    compare_sum(t, range, &filter);
    compare_weight(t, range);
    assert_int_equal(t->disk.s->ops->cut(t->disk.s, 0, range, &cut), 0);
    for (uint32_t i = 0; cut.n > 0 && i <= cut.n; i++, part.low = part.high) {
        part.high = i < cut.n ? store_bound_slice(&cut.bounds[i]) : range.high;
        assert_true(slice_compare(part.low, part.high) < 0);
        compare_sum(t, part, NULL);
    }
}

static void compare_facts(struct twins *t)
{
    static const char *const names[] = {"ring", "floor", "x", "never"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct buf a, b;

        buf_init(&a);
        buf_init(&b);
        assert_int_equal(t->mem.s->ops->meta_get(t->mem.s, 0, slice_str(names[i]), &a),
                         t->disk.s->ops->meta_get(t->disk.s, 0, slice_str(names[i]), &b));
        assert_true(slice_equal(buf_slice(&a), buf_slice(&b)));
        buf_deinit(&a);
        buf_deinit(&b);
    }
    assert_int_equal(t->mem.s->ops->clock_bound(t->mem.s), t->disk.s->ops->clock_bound(t->disk.s));
}

static void step(struct twins *t)
{
    uint64_t dice = below(t, 1000);

    if (dice < 400)
        submit_a_batch(t);
    else if (dice < 600 && t->n_keys > N_HASHED)
        compare_interval(t);
    else if (dice < 700)
        compare_keys(t);
    else if (dice < 850)
        for (unsigned i = 0; i < SCANS_IN_A_ROW; i++)
            scan_some(t);
    else if (dice < 880)
        load_some(t);
    else if (dice < 897)
        wipe_some(t);
    else if (dice < 900)
        wipe_alone(t);
    else if (dice < 925)
        purge_some(t);
    else if (dice < 940)
        compare_facts(t);
    else if (dice < 950)
        compare_sums(t);
    else if (dice < 990)
        scrub_some(t);
    if (below(t, 30) == 0) {
        t->defined = (t->defined | 1u << below(t, N_INDEXES) | 1u << below(t, N_INDEXES)) ^
                     1u << below(t, N_INDEXES);
        define_indexes(t);
    }
    scan_by_index(t);
    if (below(t, 3) == 0)
        end_wake_up(t);
    if (dice == 999 || dice == 998) {
        end_wake_up(t);
        rig_reopen(&t->mem);
        rig_reopen(&t->disk);
    }
}

static void twins_init(struct twins *t, uint64_t seed)
{
    *t = (struct twins){
        .random = {.s = seed}, .n_keys = seed % 4 == 1 ? N_HASHED : N_KEYS, .floors = {10, 30, 50}};
    rig_open(&t->mem, RIG_MEM, 0);
    rig_slice_records = SLICE_RECORDS;
    rig_chunk_records = CHUNK_RECORDS;
    rig_open_with(&t->disk, RIG_LOG, RIG_MAP_BYTES, TABLES_BYTES);
    if (t->n_keys > N_HASHED) {
        rig_mark_own(t->mem.s);
        rig_mark_own(t->disk.s);
    }
    t->defined = (1u << N_INDEXES) - 1;
    define_indexes(t);
    t->values = blob_new(VALUE_MAX + 1024);
    assert_non_null(t->values);
    for (size_t i = 0; i < t->values->len; i++)
        t->values->data[i] = (uint8_t)test_random_u64(&t->random);
    for (unsigned i = 0; i < N_HASHED; i++)
        snprintf(t->keys[i], sizeof(t->keys[i]), "%.*s%u", (int)(i % 30),
                 "kkkkkkkkkkkkkkkkkkkkkkkkkkkkkk", i);
    for (unsigned i = N_HASHED; i < N_KEYS; i++) /* two records to a key */
        snprintf(t->keys[i], sizeof(t->keys[i]), "%.*s:%u", (int)(1 + i / 2 % 3), "kkk", i / 2);
}

static void run(uint64_t seed)
{
    struct twins t;

    print_message("# seed %llu\n", (unsigned long long)seed);
    twins_init(&t, seed);
    for (unsigned i = 0; i < (test_is_quick() ? N_STEPS_QUICK : N_STEPS); i++) {
        step(&t);
        /* Snapshots of one wake-up are bounded. */
        if (i % 4 == 0)
            end_wake_up(&t);
    }
    compare_sums(&t);
    end_wake_up(&t);
    if (t.n_keys > N_HASHED) {
        compare_entries(&t);
        assert_true(t.n_left_out[RIG_MEM] > 0 && t.n_left_out[RIG_LOG] > 0);
    }
    rig_close(&t.mem);
    rig_close(&t.disk);
    assert_int_equal(atomic_load(&t.values->refs), 1);
    blob_unref(t.values);
}

static void store_and_model_agree_seed_1(void **state)
{
    run(1);
}

static void store_and_model_agree_seed_2(void **state)
{
    run(2);
}

static void store_and_model_agree_seed_3(void **state)
{
    run(3);
}

/* With an argument: that seed alone. */
int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(store_and_model_agree_seed_1),
        cmocka_unit_test(store_and_model_agree_seed_2),
        cmocka_unit_test(store_and_model_agree_seed_3),
    };

    if (argc > 1) {
        run(strtoull(argv[1], NULL, 0));
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
