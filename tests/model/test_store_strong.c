/* test_store_strong: what strong buckets ask of a store: records with an origin and a request id,
 * whose version's clock is an old term, and a fact for each partition.
 *
 * All records lie under one token. Their term is TERM, far below their stamps.
 */
#include <stdio.h>
#include <unistd.h>

#include "storage/lmdb/store_lmdb_env.h"
#include "storage/merge.h"
#include "tests/model/store_rig.h"

#define STRONG_BUCKET 2u
#define TOKEN (5ull << 54)
#define HLC(ms) ((uint64_t)(ms) << 16)
#define TERM HLC(10)
#define SEGMENT_BYTES (4u << 20)
#define FACT_BYTES 64u

static const struct store_range everything = {0, UINT64_MAX};
static uint8_t values[5000];

/* Reads of the data file, by any thread. */
static atomic_uint n_lookups;

int __real_lmdb_env_get(struct lmdb_env *e, uint32_t queue, struct slice key, uint64_t hash,
                        struct state *ret);
int __wrap_lmdb_env_get(struct lmdb_env *e, uint32_t queue, struct slice key, uint64_t hash,
                        struct state *ret);

int __wrap_lmdb_env_get(struct lmdb_env *e, uint32_t queue, struct slice key, uint64_t hash,
                        struct state *ret)
{
    n_lookups++;
    return __real_lmdb_env_get(e, queue, key, hash, ret);
}

/* ---- records ------------------------------------------------------------------------------- */

/* The bits of a shape say which fields a record has. A shape is also its record's key. */
enum {
    RESTAMPED = 1,
    WITH_ID = 2,
    EXPIRING = 4, /* at 500 ms */
    LARGE = 8,
    DELETED = 16,         /* goes with the first two only */
    INTENT = DELETED + 4, /* no bit: the shapes from here on, which go with the first two only */
    N_SHAPES = INTENT + 4
};

static struct store_op op_of(unsigned shape, uint64_t stamp_ms)
{
    unsigned bits = shape < INTENT ? shape : shape - INTENT;
    size_t len = bits & DELETED ? 0 : bits & LARGE ? sizeof(values) : STATE_INTENT_BYTES;
    struct store_op op = rig_merge_op(slice_of(values + shape, 1), TERM, slice_of(values, len));

    op.token = TOKEN;
    op.key.bucket = STRONG_BUCKET;
    op.state.kind = STATE_STRONG;
    op.state.version.actor = HLC(stamp_ms);
    op.state.origin =
        shape & RESTAMPED ? (struct version){HLC(3), HLC(4) + shape} : op.state.version;
    op.state.request_id = shape & WITH_ID ? UINT64_MAX - shape : 0;
    op.state.expires_ms = bits & EXPIRING ? 500 : 0;
    op.state.deleted = bits & DELETED;
    op.state.intent = shape >= INTENT;
    op.state.type = shape < DELETED ? (uint8_t)(shape % (TYPE_SET + 1)) : TYPE_STRING;
    return op;
}

static enum wire_outcome put(struct rig *rig, unsigned shape, uint64_t stamp_ms)
{
    struct store_op op = op_of(shape, stamp_ms);

    return rig_do(rig, &op).outcome;
}

static void put_shapes(struct rig *rig, uint64_t stamp_ms)
{
    for (unsigned shape = 0; shape < N_SHAPES; shape++)
        assert_int_equal(put(rig, shape, stamp_ms), OUTCOME_STORED);
}

static void assert_is_write(const struct state *found, const struct store_op *op, bool hollow)
{
    assert_int_equal(found->kind, STATE_STRONG);
    assert_int_equal(merge_digest(&op->key, found), merge_digest(&op->key, &op->state));
    assert_int_equal(version_compare(found->origin, op->state.origin), 0);
    assert_int_equal(found->request_id, op->state.request_id);
    assert_int_equal(found->hollow, hollow);
    assert_int_equal(found->intent, op->state.intent);
    assert_int_equal(found->type, op->state.type);
}

/* Gets and a scan show all shapes, and a scrub finds no fault. hollow: those that expire are. */
static void assert_shapes(struct rig *rig, uint64_t stamp_ms, bool hollow)
{
    struct wire_record items[N_SHAPES + 1];
    struct store_page page = {.items = items, .cap = ARRAY_LEN(items)};
    struct store_scan what = {.range = everything, .bytes_max = SIZE_MAX};
    struct store_scrub slice;

    assert_int_equal(rig->s->ops->scan(rig->s, 0, &what, &page), 0);
    assert_int_equal(page.n, N_SHAPES);
    for (unsigned shape = 0; shape < N_SHAPES; shape++) {
        struct store_op op = op_of(shape, stamp_ms);
        struct state found;
        uint64_t lsn;

        assert_int_equal(rig->s->ops->get(rig->s, 0, TOKEN, &op.key, &found, &lsn), 0);
        assert_is_write(&found, &op, hollow && op.state.expires_ms);
        assert_is_write(&items[shape].state, &op, found.hollow);
    }
    rig->s->ops->read_end(rig->s, 0);
    slice = rig_scrub(rig, RIG_WORKERS, &(struct store_scrub_place){.zone = 5}, SIZE_MAX);
    assert_true(slice.error == 0 && slice.n_bad == 0 && !slice.remade);
}

static struct store_stats stats_of(struct rig *rig)
{
    struct store_stats stats;

    assert_int_equal(rig->s->ops->stats(rig->s, 0, &stats), 0);
    return stats;
}

static void origin_and_request_id_are_kept_in_memory_and_on_disk(void **state)
{
    for (uint64_t stamp_ms = 100; stamp_ms <= 101; stamp_ms++) { /* new keys, then replaced */
        put_shapes(*state, stamp_ms);
        assert_shapes(*state, stamp_ms, false);
        rig_reopen(*state);
        assert_shapes(*state, stamp_ms, false);
    }
}

static void origin_and_request_id_are_replayed(void **state)
{
    put_shapes(*state, 100);
    rig_kill_and_reopen(*state);
    assert_shapes(*state, 100, false);
}

static void origin_and_request_id_are_loaded(void **state)
{
    struct store_item items[N_SHAPES];

    for (unsigned shape = 0; shape < N_SHAPES; shape++) {
        struct store_op op = op_of(shape, 100);

        items[shape] = (struct store_item){.token = TOKEN, .key = op.key, .state = op.state};
    }
    assert_int_equal(rig_load(*state, items, N_SHAPES), 0);
    assert_shapes(*state, 100, false);
    assert_int_equal(put(*state, 0, 99), OUTCOME_SUPERSEDED);
}

static void only_strong_records_have_origin_and_request_id(void **state)
{
    static const struct state bad[] = {{.kind = STATE_LWW, .origin = {1, 0}},
                                       {.kind = STATE_LWW, .origin = {0, 1}},
                                       {.kind = STATE_LWW, .request_id = 1},
                                       {.kind = STATE_LWW + 1},
                                       {.kind = STATE_STRONG + 1}};
    struct store_op op = op_of(0, 100);
    uint64_t lsn;

    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        op.state = bad[i];
        assert_int_equal(rig_submit(*state, 0, &op, 1, &lsn), -ERR_BAD_REQUEST);
    }
}

/* ---- floors -------------------------------------------------------------------------------- */

static void purge(struct rig *rig, uint64_t closed_hlc, uint64_t opened_hlc)
{
    struct store_purge what = {.closed = {closed_hlc, closed_hlc ? 500 : 0},
                               .opened = {opened_hlc, 500}};

    rig_purge_with(rig, everything, &what);
}

static void a_purge_goes_by_the_stamp_and_not_by_the_term(void **state)
{
    struct rig *rig = *state;

    put_shapes(rig, 1000);
    purge(rig, HLC(1000) - 1, HLC(1000) - 1);
    if (rig->engine == RIG_LOG) /* nothing was due, so the table was not written early */
        assert_int_equal(stats_of(rig).n_in_memory, N_SHAPES);
    rig_reopen(rig);
    purge(rig, HLC(1000) - 1, HLC(1000) - 1);
    assert_shapes(rig, 1000, false);
    purge(rig, HLC(1000) - 1, HLC(1000));
    assert_shapes(rig, 1000, true);
    put_shapes(rig, 1001);
    purge(rig, HLC(1001), HLC(1001));
    assert_int_equal(stats_of(rig).n_records, 8 + 4); /* neither deleted nor expiring; intents */
}

static void a_floor_refuses_by_the_term(void **state)
{
    struct store_op op = op_of(0, 1000);
    uint64_t floor = TERM;

    op.floor = &floor;
    assert_int_equal(rig_do(*state, &op).outcome, OUTCOME_SUPERSEDED_FLOOR);
    floor--;
    assert_int_equal(rig_do(*state, &op).outcome, OUTCOME_STORED);
}

/* ---- blind puts ---------------------------------------------------------------------------- */

static void a_later_term_wins_whatever_the_stamps(void **state)
{
    struct store_op later = op_of(0, 100);

    later.state.version.hlc++;
    assert_int_equal(put(*state, 0, 200), OUTCOME_STORED);
    assert_int_equal(rig_do(*state, &later).outcome, OUTCOME_STORED);
    assert_int_equal(put(*state, 0, 300), OUTCOME_SUPERSEDED);
    rig_reopen(*state);
    assert_int_equal(put(*state, 0, 400), OUTCOME_SUPERSEDED);
}

static void strong_puts_are_blind_beside_newer_puts_to_another_bucket(void **state)
{
    struct store_op other = rig_merge_op(slice_str("k"), HLC(5000), slice_str("v"));

    other.token = TOKEN;
    assert_int_equal(rig_do(*state, &other).outcome, OUTCOME_STORED);
    n_lookups = 0;
    assert_int_equal(put(*state, 0, 100), OUTCOME_STORED);
    assert_int_equal(put(*state, 1, 102), OUTCOME_STORED);
    assert_int_equal(n_lookups, 0);
    assert_int_equal(put(*state, 2, 101), OUTCOME_STORED);
    assert_int_equal(n_lookups, 1);
    rig_kill_and_reopen(*state);
    assert_int_equal(put(*state, 1, 101), OUTCOME_SUPERSEDED);
}

/* ---- facts --------------------------------------------------------------------------------- */

struct slot_fact {
    char name[16], value[FACT_BYTES];
};

/* The result borrows *f. */
static struct store_op fact_op(struct slot_fact *f, unsigned partition, unsigned round)
{
    *f = (struct slot_fact){0};
    snprintf(f->name, sizeof(f->name), "floor/%05u", partition);
    snprintf(f->value, sizeof(f->value), "%u in round %u", partition, round);
    return (struct store_op){
        .type = STORE_OP_META, .name = slice_str(f->name), .value = slice_of(f->value, FACT_BYTES)};
}

/* Each partition has moved to another band, and has left a fact behind. */
#define N_FACTS (2 * LIMIT_PARTITIONS_MAX)

/* Writes the facts of the partitions 0, step, 2 * step and so on. */
static void set_facts(struct rig *rig, unsigned step, unsigned round)
{
    static struct slot_fact facts[1024];
    static struct store_op ops[ARRAY_LEN(facts)];
    static struct store_done dones[ARRAY_LEN(facts)];
    uint64_t lsn;

    for (unsigned partition = 0; partition < N_FACTS;) {
        for (size_t i = 0; i < ARRAY_LEN(ops); i++, partition += step)
            ops[i] = fact_op(&facts[i], partition, round);
        assert_int_equal(rig_submit(rig, 0, ops, ARRAY_LEN(ops), &lsn), 0);
        rig_reap(rig, 0, dones, ARRAY_LEN(dones));
        for (size_t i = 0; i < ARRAY_LEN(dones); i++)
            assert_int_equal(dones[i].error, 0);
    }
}

/* Round 0 has written all facts, round 1 every second, round 2 every fourth. */
static void assert_facts(struct rig *rig)
{
    for (unsigned partition = 0; partition < N_FACTS; partition++) {
        struct slot_fact fact;
        struct store_op op = fact_op(&fact, partition, partition % 2 ? 0 : partition % 4 ? 1 : 2);
        struct buf found;

        buf_init(&found);
        assert_int_equal(rig->s->ops->meta_get(rig->s, 0, op.name, &found), 0);
        assert_true(slice_equal(buf_slice(&found), op.value));
        buf_deinit(&found);
    }
    rig->s->ops->read_end(rig->s, 0);
}

/* A purge waits for a pass over the table that holds its tombstone, and a pass writes the facts. */
static void run_a_pass(struct rig *rig)
{
    assert_int_equal(put(rig, DELETED, 1000), OUTCOME_STORED);
    purge(rig, HLC(1000), HLC(1000));
}

static void every_partition_can_have_a_fact(void **state)
{
    set_facts(*state, 1, 0);
    run_a_pass(*state);
    set_facts(*state, 2, 1);
    run_a_pass(*state);
    set_facts(*state, 4, 2);
    assert_facts(*state);
    rig_kill_and_reopen(*state);
    assert_facts(*state);
    rig_reopen(*state);
    assert_facts(*state);
}

static void a_fact_and_a_merge_share_one_sync(void **state)
{
    struct slot_fact fact;
    struct store_op ops[] = {fact_op(&fact, 7, 0), op_of(0, 100)};
    struct store_done dones[ARRAY_LEN(ops)];
    uint64_t n_before = stats_of(*state).n_syncs, lsn;

    assert_int_equal(rig_submit(*state, 0, ops, ARRAY_LEN(ops), &lsn), 0);
    rig_reap(*state, 0, dones, ARRAY_LEN(dones));
    assert_true(dones[0].error == 0 && dones[1].outcome == OUTCOME_STORED);
    assert_int_equal(stats_of(*state).n_syncs, n_before + 1);
}

/* ---- the table ----------------------------------------------------------------------------- */

static int set_up(void **state, enum rig_engine engine)
{
    static struct rig rig;

    rig_open(&rig, engine, RIG_MAP_BYTES);
    *state = &rig;
    return 0;
}

static int set_up_mem(void **state)
{
    return set_up(state, RIG_MEM);
}

static int set_up_log(void **state)
{
    return set_up(state, RIG_LOG);
}

static int tear_down(void **state)
{
    rig_close(*state);
    return 0;
}

#define CASE(engine, run)                                                                          \
    {                                                                                              \
#engine ": " #run, run, set_up_##engine, tear_down, NULL                                   \
    }
#define BOTH(run) CASE(mem, run), CASE(log, run)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(origin_and_request_id_are_kept_in_memory_and_on_disk),
        CASE(log, origin_and_request_id_are_replayed),
        BOTH(origin_and_request_id_are_loaded),
        BOTH(only_strong_records_have_origin_and_request_id),
        BOTH(a_purge_goes_by_the_stamp_and_not_by_the_term),
        BOTH(a_floor_refuses_by_the_term),
        BOTH(a_later_term_wins_whatever_the_stamps),
        CASE(log, strong_puts_are_blind_beside_newer_puts_to_another_bucket),
        CASE(log, every_partition_can_have_a_fact),
        CASE(log, a_fact_and_a_merge_share_one_sync),
    };

    /* No case needs its syncs to reach a disk. */
    rig_prefer_memory();
    for (size_t i = 0; i < sizeof(values); i++)
        values[i] = (uint8_t)(i % 251);
    rig_segment_bytes = SEGMENT_BYTES;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
