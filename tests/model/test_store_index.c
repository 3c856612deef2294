/* test_store_index: the address cache spares searches, and never changes what a get answers.
 *
 * Each way in which records change has a case: a record is read until its address is known, changed
 * in the data file, and read again. The old page is intact then, so a stale address would show.
 * Random transactions then split and merge pages, and each get must end where a search does.
 */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdalign.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "storage/disk/store_dir.h"
#include "storage/engine/store_log_impl.h"
#include "storage/lmdb/store_lmdb_impl.h"
#include "tests/model/store_rig.h"

#define TABLES_BYTES (1u << 20)

static _Thread_local unsigned n_searches;
static _Thread_local bool hashes_collide;
static _Thread_local bool free_list_fails;
static _Thread_local void (*around_commit)(bool is_done);

int __real_mdb_get(MDB_txn *txn, MDB_dbi dbi, MDB_val *key, MDB_val *value);
int __wrap_mdb_get(MDB_txn *txn, MDB_dbi dbi, MDB_val *key, MDB_val *value);
int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);
int __real_mdb_cursor_open(MDB_txn *txn, MDB_dbi dbi, MDB_cursor **ret);
int __wrap_mdb_cursor_open(MDB_txn *txn, MDB_dbi dbi, MDB_cursor **ret);
uint64_t __real_XXH3_64bits(const void *data, size_t len);
uint64_t __wrap_XXH3_64bits(const void *data, size_t len);

int __wrap_mdb_get(MDB_txn *txn, MDB_dbi dbi, MDB_val *key, MDB_val *value)
{
    n_searches++;
    return __real_mdb_get(txn, dbi, key, value);
}

int __wrap_mdb_txn_commit(MDB_txn *txn)
{
    int rc;

    if (around_commit)
        around_commit(false);
    rc = __real_mdb_txn_commit(txn);
    if (around_commit)
        around_commit(true);
    return rc;
}

int __wrap_mdb_cursor_open(MDB_txn *txn, MDB_dbi dbi, MDB_cursor **ret)
{
    return free_list_fails && dbi == 0 ? ENOMEM : __real_mdb_cursor_open(txn, dbi, ret);
}

uint64_t __wrap_XXH3_64bits(const void *data, size_t len)
{
    return hashes_collide ? 1 : __real_XXH3_64bits(data, len);
}

/* ---- the table ----------------------------------------------------------------------------- */

static const void *address_of(uint64_t i)
{
    return (const void *)(uintptr_t)(2 * i + 2);
}

/* No page has been freed, unless a test says so. */
static _Atomic uint64_t commit_of[64];
static struct address_cache_freed freed = {commit_of, ARRAY_LEN(commit_of)};

static struct address_cache cache_of(size_t bytes_max)
{
    address_cache_freed_note_all(&freed, 0);
    return (struct address_cache){.bytes_max = bytes_max, .freed = &freed};
}

static uint64_t hash_of(uint64_t i)
{
    return test_random_u64(&(struct test_random){.s = i});
}

/* Reads n records once each. Returns how many addresses were known. */
static uint64_t read_all(struct address_cache *x, uint64_t n)
{
    uint64_t n_known = 0;

    for (uint64_t i = 0; i < n; i++) {
        if (address_cache_find(x, hash_of(i)) == address_of(i))
            n_known++;
        else
            address_cache_add(x, hash_of(i), address_of(i), n);
    }
    return n_known;
}

static void an_index_grows_to_what_the_records_need(void **state)
{
    struct address_cache x = cache_of(SIZE_MAX);

    read_all(&x, 100000);
    read_all(&x, 100000);
    for (unsigned i = 0; i < 10; i++)
        assert_in_range(read_all(&x, 100000), 97000, 100000);
    assert_in_range(address_cache_bytes(&x), 16 * 100000, 32 * 100000);
    address_cache_deinit(&x);
}

static void an_index_keeps_to_its_limit_and_knows_the_last_address(void **state)
{
    static const size_t limits[] = {0, 4095, 4096, 100000};

    for (size_t l = 0; l < ARRAY_LEN(limits); l++) {
        struct address_cache x = cache_of(limits[l]);

        for (uint64_t i = 0; i < 50000; i++) {
            address_cache_add(&x, hash_of(i), address_of(i), UINT64_MAX);
            assert_ptr_equal(address_cache_find(&x, hash_of(i)),
                             limits[l] < 4096 ? NULL : address_of(i));
        }
        assert_true(address_cache_bytes(&x) <= limits[l]);
        address_cache_deinit(&x);
    }
}

/* All lie in one line, each on a page of its own. One has the tag 0, so that its way looks
 * free once its address is cleared. */
static void an_address_is_forgotten_with_its_page_and_stays_so(void **state)
{
    const uint64_t n = 6;

    for (uint64_t gone = 0; gone < 1u << n; gone++) {
        struct address_cache x = cache_of(SIZE_MAX);

        address_cache_add(&x, n << 48, address_of(2048 * n), 1);
        for (uint64_t i = 0; i < n; i++)
            address_cache_add(&x, i << 48, address_of(2048 * i), 1);
        for (uint64_t step = 0; step < n; step++) {
            x.commit++;
            if (gone >> step & 1)
                address_cache_freed_note(&freed, 4096 * step, 4096, x.commit);
            if (step % 2) /* the line moves on to this commit */
                address_cache_add(&x, n << 48, address_of(2048 * n), 1);
            for (uint64_t i = 0; i < n; i++)
                assert_ptr_equal(address_cache_find(&x, i << 48),
                                 i <= step && (gone >> i & 1) ? NULL : address_of(2048 * i));
        }
        address_cache_deinit(&x);
    }
}

/* The first key's way is free when the second is added again. */
static void a_key_has_one_address_even_behind_a_free_way(void **state)
{
    struct address_cache x = cache_of(SIZE_MAX);

    address_cache_add(&x, 0, address_of(0), 1);
    address_cache_add(&x, 1ull << 48, address_of(2048), 1);
    address_cache_freed_note(&freed, 0, 4096, ++x.commit);
    address_cache_add(&x, 1ull << 48, address_of(4096), 1);
    address_cache_freed_note(&freed, (uintptr_t)address_of(4096), 1, ++x.commit);
    assert_null(address_cache_find(&x, 1ull << 48));
    address_cache_deinit(&x);
}

static void keys_that_move_ask_for_neighbours_and_take_no_more_memory(void **state)
{
    struct address_cache x = cache_of(SIZE_MAX), crowded = cache_of(SIZE_MAX);

    for (uint64_t commit = 1; commit < 100; commit++) {
        x.commit = crowded.commit = commit;
        address_cache_freed_note_all(&freed, commit);
        for (uint64_t i = 0; i < 5; i++) {
            assert_null(address_cache_find(&x, hash_of(i)));
            assert_int_equal(address_cache_add(&x, hash_of(i), address_of(i), 200), commit > 1);
        }
        for (uint64_t i = 0; i < 200; i++) /* there is no room for the neighbours of these */
            assert_false(address_cache_add(&crowded, hash_of(i), address_of(i), 1u << 20));
    }
    assert_int_equal(address_cache_bytes(&crowded), 16384);
    address_cache_deinit(&x);
    address_cache_deinit(&crowded);
}

/* ---- in a store ---------------------------------------------------------------------------- */

static void load(struct rig *rig, struct store_op op)
{
    struct store_item item = {.token = op.token, .key = op.key, .state = op.state};

    assert_int_equal(rig_load(rig, &item, 1), 0);
}

static struct store_op k_op(uint64_t hlc)
{
    return rig_merge_op(slice_str("k"), hlc, slice_str("the value of k"));
}

/* The version of "k" in a wake-up of its own; 0: it is absent. */
static uint64_t read_k(struct rig *rig)
{
    uint64_t hlc = rig_get(rig, "k").version.hlc;

    rig->s->ops->read_end(rig->s, 0);
    return hlc;
}

static void assert_known(struct rig *rig, uint64_t hlc)
{
    n_searches = 0;
    assert_int_equal(read_k(rig), hlc);
    assert_int_equal(n_searches, 0);
}

/* A store whose index knows where "k" is. */
static void set_up(struct rig *rig, struct store_op op)
{
    rig_open_with(rig, RIG_LOG, RIG_MAP_BYTES, TABLES_BYTES);
    load(rig, op);
    n_searches = 0;
    assert_int_equal(read_k(rig), 1);
    assert_int_equal(n_searches, 1);
    assert_known(rig, 1);
}

/* Waits until the tables are on disk and gone. */
static void apply(struct rig *rig)
{
    struct part *p = &log_of(rig->s)->parts[0];

    atomic_store(&p->wants_freeze, true);
    for (rig->s->ops->read_end(rig->s, 0); p->frozen; rig->s->ops->read_end(rig->s, 0))
        rig_wait_notified(rig, 0);
    assert_true(table_is_empty(p->active));
}

static void a_put_is_seen_before_and_after_its_apply(void **state)
{
    struct rig rig;

    set_up(&rig, k_op(1));
    rig_put(&rig, "k", 2, "new");
    assert_int_equal(read_k(&rig), 2);
    apply(&rig);
    assert_int_equal(read_k(&rig), 2);
    assert_known(&rig, 2);
    rig_close(&rig);
}

/* Before there is a cache, and while it has a stale address. */
static void a_get_many_searches_once_and_then_knows_the_address(void **state)
{
    const struct store_op op = k_op(1);
    struct store_reads reads = {.n = 2, .tokens = {op.token, op.token}, .keys = {op.key, op.key}};
    struct rig rig;

    rig_open_with(&rig, RIG_LOG, RIG_MAP_BYTES, TABLES_BYTES);
    for (uint64_t hlc = 1; hlc <= 2; hlc++) {
        rig_put(&rig, "k", hlc, "value");
        apply(&rig);
        n_searches = 0;
        rig.s->ops->get_many(rig.s, 0, &reads);
        assert_int_equal(n_searches, 1);
        for (uint32_t i = 0; i < reads.n; i++) {
            assert_int_equal(reads.found[i].error, 0);
            assert_int_equal(reads.found[i].state.version.hlc, hlc);
        }
        rig.s->ops->read_end(rig.s, 0);
        assert_known(&rig, hlc);
    }
    rig_close(&rig);
}

static void a_wipe_is_seen_before_and_after_its_apply(void **state)
{
    struct rig rig;

    set_up(&rig, k_op(1));
    rig_wipe(&rig, k_op(1).token, k_op(1).token);
    assert_int_equal(read_k(&rig), 0);
    apply(&rig);
    assert_int_equal(read_k(&rig), 0);
    rig_close(&rig);
}

static void a_purge_is_seen(void **state)
{
    struct store_op op = rig_merge_op(slice_str("k"), 1, (struct slice){0});
    struct rig rig;

    op.state.deleted = true;
    set_up(&rig, op);
    rig_purge(&rig, 0, UINT64_MAX, 1);
    assert_int_equal(read_k(&rig), 0);
    rig_close(&rig);
}

/* The load's outcome renews the snapshot that the first get holds open. */
static void a_load_is_seen_within_a_wake_up(void **state)
{
    struct rig rig;

    set_up(&rig, k_op(1));
    assert_int_equal(rig_get(&rig, "k").version.hlc, 1);
    load(&rig, k_op(2));
    assert_int_equal(read_k(&rig), 2);
    assert_known(&rig, 2);
    rig_close(&rig);
}

static void a_commit_of_facts_keeps_the_addresses(void **state)
{
    struct lmdb_txn t;
    struct rig rig;

    set_up(&rig, k_op(1));
    for (uint64_t i = 0; i < 5; i++) {
        assert_int_equal(lmdb_txn_begin(&log_of(rig.s)->env, &t), 0);
        assert_int_equal(lmdb_txn_number_put(&t, "f:test", i), 0);
        assert_int_equal(lmdb_txn_commit(&t), 0);
        assert_known(&rig, 1);
    }
    rig_close(&rig);
}

static struct rig *committing;

static void read_around_commit(bool is_done)
{
    assert_int_equal(read_k(committing), is_done ? 0 : 1);
}

static void a_read_just_before_or_after_a_commit_sees_its_snapshot(void **state)
{
    struct lmdb_record rec;
    struct lmdb_txn t;
    struct rig rig;

    set_up(&rig, k_op(1));
    assert_int_equal(lmdb_txn_begin(&log_of(rig.s)->env, &t), 0);
    assert_int_equal(
        lmdb_txn_seek(&t, (struct store_range){0, UINT64_MAX}, (struct slice){0}, &rec), 0);
    assert_int_equal(lmdb_txn_delete(&t), 0);
    committing = &rig;
    around_commit = read_around_commit;
    assert_int_equal(lmdb_txn_commit(&t), 0);
    around_commit = NULL;
    rig_close(&rig);
}

static void damage_at_a_known_address_is_an_error(void **state)
{
    static char file[1u << 20];
    struct store_op op = k_op(1);
    struct state got;
    struct rig rig;
    char path[128];
    const char *at;
    uint64_t lsn;
    ssize_t n;
    int fd;

    set_up(&rig, op);
    snprintf(path, sizeof(path), "%s/" STORE_DIR_DATA, rig.dir);
    fd = open(path, O_RDWR);
    assert_true(fd >= 0);
    n = read(fd, file, sizeof(file));
    assert_true(n > 0);
    at = memmem(file, (size_t)n, op.state.value.data, op.state.value.len);
    assert_non_null(at);
    assert_int_equal(pwrite(fd, "T", 1, at - file), 1);
    close(fd);
    assert_int_equal(rig.s->ops->get(rig.s, 0, op.token, &op.key, &got, &lsn), -ERR_CORRUPT);
    rig_close(&rig);
}

/* One key begins with the other, and a third has a value on pages of its own. */
static void keys_with_one_hash_are_kept_apart(void **state)
{
    static const uint8_t large[5000];
    struct store_op ops[] = {k_op(1), k_op(2), k_op(3), k_op(4)};
    struct state got;
    struct rig rig;
    uint64_t lsn;

    ops[1].key.sort = slice_str("a");
    ops[2].key.sort = slice_str("b");
    ops[3].key.sort = slice_str("c");
    ops[3].state.value = slice_of(large, sizeof(large));
    set_up(&rig, ops[0]);
    for (size_t i = 1; i < ARRAY_LEN(ops); i++)
        load(&rig, ops[i]);
    hashes_collide = true;
    for (size_t i = 0; i < 32; i++) { /* each after each */
        const struct store_op *op = &ops[i % 2 ? i / 8 : i / 2 % 4];

        assert_int_equal(rig.s->ops->get(rig.s, 0, op->token, &op->key, &got, &lsn), 0);
        assert_int_equal(got.version.hlc, op->state.version.hlc);
        assert_true(slice_equal(got.value, op->state.value));
    }
    hashes_collide = false;
    rig_close(&rig);
}

/* Each is read once, so only a neighbour's search can have made its address known. */
static void neighbours_are_known_and_forgotten(void **state)
{
    static const uint8_t large[5000];
    static struct store_item items[2000];
    static char sort[ARRAY_LEN(items)][8];
    struct state got;
    struct rig rig;
    uint64_t lsn;

    set_up(&rig, k_op(1));
    for (uint64_t hlc = 1; hlc <= 3; hlc++) {
        for (unsigned i = 0; i < ARRAY_LEN(items); i++) {
            struct store_op op = k_op(hlc);

            snprintf(sort[i], sizeof(sort[i]), "%04u", i);
            op.key.sort = slice_str(sort[i]);
            op.state.value = i % 100 ? op.key.sort : slice_of(large, sizeof(large));
            items[i] = (struct store_item){.token = op.token, .key = op.key, .state = op.state};
        }
        assert_int_equal(rig_load(&rig, items, ARRAY_LEN(items)), 0);
        n_searches = 0;
        for (unsigned i = 0; i < ARRAY_LEN(items); i++) {
            const struct store_item *it = &items[i * 7 % ARRAY_LEN(items)];

            assert_int_equal(rig.s->ops->get(rig.s, 0, it->token, &it->key, &got, &lsn), 0);
            assert_int_equal(got.version.hlc, hlc);
            assert_true(slice_equal(got.value, it->state.value));
        }
        rig.s->ops->read_end(rig.s, 0);
        assert_in_range(n_searches, 1, ARRAY_LEN(items) / 3);
    }
    rig_close(&rig);
}

/* ---- in a data file ------------------------------------------------------------------------ */

#define N_KEYS 3000u
#define N_ROUNDS 300u

/* A data file without an engine. Its keys are tokens 0 .. N_KEYS - 1, with a value of zeroes. */
struct file {
    struct lmdb_env env;
    char dir[64];
    struct test_random random; /* of the writer */
    uint64_t hlc;
    atomic_bool is_written;
};

static struct slice key_at(uint64_t token, uint8_t bytes[STORE_KEY_BYTES_MAX])
{
    struct key key = rig_key(slice_str("k"));

    return slice_of(bytes, store_key_encode(token, &key, bytes));
}

/* This and the next two use assert, because cmocka's checks belong to one thread. */
static void put_at(struct file *f, struct lmdb_txn *t, uint64_t token, size_t value_bytes)
{
    static const uint8_t zeroes[5000];
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    struct slice key = key_at(token, bytes);
    struct state old, new = k_op(++f->hlc).state;
    int error, rc;

    new.value = slice_of(zeroes, value_bytes);
    rc = lmdb_txn_insert(t, key, &new, &old, &error);
    if (rc == 0)
        rc = lmdb_txn_replace(t, key, &new);
    assert(rc == 0 || rc == LMDB_INSERTED);
}

static void delete_at(struct lmdb_txn *t, uint64_t token)
{
    struct lmdb_record rec;
    int rc = lmdb_txn_seek(t, (struct store_range){token, token}, (struct slice){0}, &rec);

    if (rc == 0 && rec.store_key.len)
        rc = lmdb_txn_delete(t);
    assert(rc == 0);
}

/* Puts or deletes a run of keys, so that pages split, merge, and give records to their siblings.
 * Some transactions are aborted, and some are followed by a commit of facts or by holes. */
static void change_some(struct file *f)
{
    uint64_t r = test_random_u64(&f->random), first = r % N_KEYS, n = 1u << (r >> 16) % 9;
    size_t value_bytes = (r >> 24) % 8 ? (r >> 32) % 300 : (r >> 32) % 5000;
    struct lmdb_txn t;
    int rc = lmdb_txn_begin(&f->env, &t);

    for (uint64_t i = first; rc == 0 && i < first + n && i < N_KEYS; i++) {
        if ((r >> 48) % 2)
            put_at(f, &t, i, value_bytes);
        else
            delete_at(&t, i);
    }
    if (rc == 0 && (r >> 50) % 16 == 0)
        lmdb_txn_abort(&t);
    else if (rc == 0)
        rc = lmdb_txn_commit(&t);
    if (rc == 0 && (r >> 54) % 8 == 0)
        rc = lmdb_env_number_put(&f->env, "f:test", r);
    if ((r >> 58) % 16 == 0)
        lmdb_give_back(&f->env, &(uint64_t){0});
    assert(rc == 0);
}

static void put_run(struct file *f, uint64_t first, uint64_t n)
{
    struct lmdb_txn t;

    assert_int_equal(lmdb_txn_begin(&f->env, &t), 0);
    for (uint64_t i = first; i < first + n; i++)
        put_at(f, &t, i, 100);
    assert_int_equal(lmdb_txn_commit(&t), 0);
}

/* Reads every step-th key in the open snapshot. Returns how many of the records were searched
 * for. */
static unsigned compare_with_searches(struct file *f, uint64_t first, uint64_t step)
{
    unsigned n_missed = 0;

    for (uint64_t i = first; i < N_KEYS; i += step) {
        uint8_t bytes[STORE_KEY_BYTES_MAX];
        struct slice key = key_at(i, bytes);
        MDB_val k = lmdb_val(key), v;
        bool is_there = mdb_get(lmdb_snapshot_txn(&f->env, 0), f->env.kv, &k, &v) == 0;
        struct state got;

        n_searches = 0;
        assert_int_equal(lmdb_env_get(&f->env, 0, key, store_key_hash(key), &got), 0);
        assert_int_equal(got.kind != STATE_NONE, is_there);
        if (is_there)
            assert_ptr_equal(got.value.data, (const uint8_t *)v.mv_data + RECORD_HEADER_BYTES);
        n_missed += is_there && n_searches > 0;
    }
    return n_missed;
}

static unsigned compare_in_new_snapshot(struct file *f, uint64_t first, uint64_t step)
{
    lmdb_snapshots_end(&f->env, 0);
    assert_int_equal(lmdb_snapshot_next(&f->env, 0), 0);
    return compare_with_searches(f, first, step);
}

/* All keys are stored, and their addresses known. */
static void file_open(struct file *f, uint64_t cache_bytes, uint64_t seed)
{
    char why[STORE_WHY_BYTES];

    *f = (struct file){.env = {.dir = f->dir, .n_queues = 1}, .random.s = seed};
    rig_dir_make_in_memory(f->dir);
    assert_int_equal(
        lmdb_env_open(&f->env, &(struct store_lmdb_options){f->dir, RIG_MAP_BYTES}, why), 0);
    lmdb_index_reads(&f->env, 1, cache_bytes);
    put_run(f, 0, N_KEYS);
    for (unsigned i = 0; i < 2; i++) /* the cache grows meanwhile */
        compare_in_new_snapshot(f, 0, 1);
}

static void file_close(struct file *f)
{
    lmdb_snapshots_end(&f->env, 0);
    lmdb_env_close(&f->env);
    rig_dir_remove(f->dir);
}

/* A page holds some 30 of these records. The first search in a new page adds them all. */
static void a_commit_forgets_only_the_addresses_in_its_pages(void **state)
{
    struct file f;
    unsigned n_evicted;

    file_open(&f, 1u << 20, 0);
    n_evicted = compare_in_new_snapshot(&f, 0, 1);
    assert_in_range(n_evicted, 0, N_KEYS / 30);
    for (uint64_t i = 0; i < 20; i++) {
        put_run(&f, i * 100, 1);
        assert_in_range(compare_in_new_snapshot(&f, 0, 1), 1, n_evicted + 20);
    }
    file_close(&f);
}

static void a_commit_whose_freed_pages_are_unknown_forgets_all_addresses(void **state)
{
    struct file f;

    file_open(&f, 1u << 20, 0);
    free_list_fails = true;
    put_run(&f, 0, N_KEYS);
    free_list_fails = false;
    compare_in_new_snapshot(&f, 0, 1);
    file_close(&f);
}

/* Most rounds read few keys, so that addresses outlive many commits. Some read on in a snapshot
 * from before the commit. In the small cache many pages share an entry of freed_pages. */
static void gets_end_where_searches_do_while_pages_split_and_merge(void **state)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct file f;

        print_message("# seed %llu\n", (unsigned long long)seed);
        file_open(&f, seed % 2 ? 1u << 20 : 1u << 14, seed);
        for (unsigned round = 0; round < N_ROUNDS; round++) {
            uint64_t r = test_random_u64(&f.random), step = r % 16 ? 1 + (r >> 8) % 50 : 1;

            change_some(&f);
            if ((r >> 16) % 4)
                compare_in_new_snapshot(&f, (r >> 24) % step, step);
            else
                compare_with_searches(&f, (r >> 24) % step, step);
        }
        file_close(&f);
    }
}

static void *write_rounds(void *arg)
{
    struct file *f = arg;

    for (unsigned round = 0; round < 3 * N_ROUNDS; round++)
        change_some(f);
    atomic_store(&f->is_written, true);
    return NULL;
}

static void gets_beside_a_writing_thread_end_where_searches_do(void **state)
{
    static struct file f; /* the thread outlives a failed check */
    pthread_t writer;

    file_open(&f, 1u << 20, 5);
    assert_int_equal(pthread_create(&writer, NULL, write_rounds, &f), 0);
    for (uint64_t i = 0; !atomic_load(&f.is_written); i++)
        compare_in_new_snapshot(&f, i % 61, 61);
    pthread_join(writer, NULL);
    compare_in_new_snapshot(&f, 0, 1);
    file_close(&f);
}

/* The bytes of a stored key in the map. */
static const uint8_t *find_key(struct file *f, uint64_t token)
{
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    struct slice key = key_at(token, bytes);
    MDB_val k = lmdb_val(key), v;

    assert_int_equal(mdb_get(lmdb_snapshot_txn(&f->env, 0), f->env.kv, &k, &v), 0);
    return (const uint8_t *)v.mv_data - key.len;
}

static bool share_a_page(struct file *f, uint64_t a, uint64_t b)
{
    return (uintptr_t)find_key(f, a) / f->env.page_bytes ==
           (uintptr_t)find_key(f, b) / f->env.page_bytes;
}

/* The first key from `token` on that is the last of its page. */
static uint64_t last_of_page(struct file *f, uint64_t token)
{
    while (share_a_page(f, token, token + 1))
        token++;
    return token;
}

/* Overwrites a stored key with another, as flipped bits may do to a sort key. */
static void damage_key(struct file *f, uint64_t token, uint64_t becomes)
{
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    struct slice key = key_at(becomes, bytes);
    int fd;

    assert_int_equal(mdb_env_get_fd(f->env.env, &fd), 0);
    assert_int_equal(pwrite(fd, key.data, key.len, find_key(f, token) - f->env.map), key.len);
}

static uint64_t version_at(struct file *f, uint64_t token)
{
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    struct state got;

    struct slice key = key_at(token, bytes);

    assert_int_equal(lmdb_env_get(&f->env, 0, key, store_key_hash(key), &got), 0);
    return got.version.hlc;
}

/* A get of a key whose page has moved adds its neighbours. */
static void move_page_and_read(struct file *f, uint64_t token)
{
    put_run(f, token, 1);
    lmdb_snapshots_end(&f->env, 0);
    assert_int_equal(lmdb_snapshot_next(&f->env, 0), 0);
    version_at(f, token);
}

static void a_damaged_neighbour_does_not_hide_the_record_whose_key_it_has(void **state)
{
    const uint64_t intact = N_KEYS - 1;
    struct file f;
    uint64_t last;

    file_open(&f, 1u << 20, 0);
    last = last_of_page(&f, last_of_page(&f, 0) + 1);
    damage_key(&f, last, intact);
    move_page_and_read(&f, last - 10);
    assert_int_equal(version_at(&f, intact), intact + 1);
    file_close(&f);
}

/* A damaged key that misleads a put leaves two intact versions of a record in one page. */
static void a_page_out_of_order_gives_no_older_version_than_a_search(void **state)
{
    for (uint64_t back = 2; back < 12; back++) {
        struct file f;
        uint64_t last;

        file_open(&f, 1u << 20, 0);
        last = last_of_page(&f, last_of_page(&f, 0) + 1);
        damage_key(&f, last - back, N_KEYS);
        put_run(&f, last - back + 1, 1);
        move_page_and_read(&f, last - 13);
        compare_with_searches(&f, last - back + 1, N_KEYS);
        file_close(&f);
    }
}

/* When LMDB replaces a page, it frees the one that the header names. */
static void a_page_with_a_wrong_number_gives_no_older_version_than_a_search(void **state)
{
    uint64_t page, wrong, token;
    struct file f;
    int fd;

    file_open(&f, 1u << 20, 0);
    token = last_of_page(&f, 0) + 5;
    put_run(&f, token, 1); /* into a page that the cache does not know */
    lmdb_snapshots_end(&f.env, 0);
    assert_int_equal(lmdb_snapshot_next(&f.env, 0), 0);
    page = (uint64_t)(find_key(&f, token) - f.env.map) / f.env.page_bytes;
    wrong = (uint64_t)(find_key(&f, N_KEYS / 2) - f.env.map) / f.env.page_bytes;
    assert_int_equal(mdb_env_get_fd(f.env.env, &fd), 0);
    assert_int_equal(pwrite(fd, &wrong, sizeof(wrong), (off_t)(page * f.env.page_bytes)),
                     sizeof(wrong));
    version_at(&f, token);
    move_page_and_read(&f, token);
    compare_with_searches(&f, token, N_KEYS);
    file_close(&f);
}

static void the_neighbours_of_a_damaged_page_lie_within_it(void **state)
{
    static alignas(4096) uint8_t page[4096];
    struct test_random random = {.s = 1};
    const void *entries[64];
    struct slice keys[ARRAY_LEN(entries)];
    size_t n_all = 0;

    for (unsigned round = 0; round < 1000; round++) {
        size_t n;

        for (size_t i = 0; i < sizeof(page); i++) /* mostly zeroes, so that some entries pass */
            page[i] = test_random_u64(&random) % 3 ? 0 : (uint8_t)(test_random_u64(&random) % 20);
        n = lmdb_entries_beside(page + 100, sizeof(page), ARRAY_LEN(entries), entries, keys);
        assert_true(n <= ARRAY_LEN(entries));
        for (size_t i = 0; i < n; i++)
            assert_true(keys[i].data > page && keys[i].data + keys[i].len <= page + sizeof(page));
        n_all += n;
    }
    assert_true(n_all > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_index_grows_to_what_the_records_need),
        cmocka_unit_test(an_index_keeps_to_its_limit_and_knows_the_last_address),
        cmocka_unit_test(an_address_is_forgotten_with_its_page_and_stays_so),
        cmocka_unit_test(a_key_has_one_address_even_behind_a_free_way),
        cmocka_unit_test(keys_that_move_ask_for_neighbours_and_take_no_more_memory),
        cmocka_unit_test(a_put_is_seen_before_and_after_its_apply),
        cmocka_unit_test(a_get_many_searches_once_and_then_knows_the_address),
        cmocka_unit_test(a_wipe_is_seen_before_and_after_its_apply),
        cmocka_unit_test(a_purge_is_seen),
        cmocka_unit_test(a_load_is_seen_within_a_wake_up),
        cmocka_unit_test(a_commit_of_facts_keeps_the_addresses),
        cmocka_unit_test(a_read_just_before_or_after_a_commit_sees_its_snapshot),
        cmocka_unit_test(damage_at_a_known_address_is_an_error),
        cmocka_unit_test(keys_with_one_hash_are_kept_apart),
        cmocka_unit_test(neighbours_are_known_and_forgotten),
        cmocka_unit_test(a_commit_forgets_only_the_addresses_in_its_pages),
        cmocka_unit_test(a_commit_whose_freed_pages_are_unknown_forgets_all_addresses),
        cmocka_unit_test(gets_end_where_searches_do_while_pages_split_and_merge),
        cmocka_unit_test(gets_beside_a_writing_thread_end_where_searches_do),
        cmocka_unit_test(a_damaged_neighbour_does_not_hide_the_record_whose_key_it_has),
        cmocka_unit_test(a_page_out_of_order_gives_no_older_version_than_a_search),
        cmocka_unit_test(a_page_with_a_wrong_number_gives_no_older_version_than_a_search),
        cmocka_unit_test(the_neighbours_of_a_damaged_page_lie_within_it),
    };

    rig_segment_bytes = 1u << 20;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
