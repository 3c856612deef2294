/* runs_rig: see runs_rig.h. */
#include "tests/model/runs_rig.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/level.h"
#include "storage/engine/store_log_impl.h"

#define TABLES_BYTES (256u << 10)
#define BATCH 100u

void runs_start(struct runs_rig *r, enum store_runs_mode mode)
{
    char why[STORE_WHY_BYTES];

    rig_runs_mode = mode;
    rig_start(&r->rig);
    assert_int_equal(r->rig.s->ops->mark(r->rig.s, STORE_FORMAT_RELEASED + LEVEL_RUNS, why), 0);
}

void runs_restart(struct runs_rig *r, enum store_runs_mode mode)
{
    rig_stop(&r->rig);
    runs_start(r, mode);
}

void runs_open_rig(struct runs_rig *r, enum store_runs_mode mode)
{
    *r = (struct runs_rig){0};
    rig_segment_bytes = 1u << 20;
    rig_runs_mode = mode;
    rig_open_with(&r->rig, RIG_LOG, RIG_MAP_BYTES, TABLES_BYTES);
}

struct store_stats runs_stats(struct runs_rig *r)
{
    struct store_stats stats;
    struct store_done none;

    assert_int_equal(r->rig.s->ops->reap(r->rig.s, 0, &none, 1), 0);
    assert_int_equal(r->rig.s->ops->stats(r->rig.s, 0, &stats), 0);
    return stats;
}

void runs_flush(struct runs_rig *r)
{
    atomic_store(&log_of(r->rig.s)->parts[0].wants_freeze, true);
    RUNS_WAIT(runs_stats(r).n_in_memory == 0);
}

void runs_record(unsigned i, uint64_t hlc, struct runs_record *ret)
{
    int len = snprintf(ret->value, sizeof(ret->value),
                       "{\"key\":%u,\"version\":%" PRIu64 ",\"country\":\"Portugal\",\"plan\":"
                       "\"enterprise\",\"tags\":[\"newsletter\",\"invoice by mail\"],\"street\":"
                       "\"%u Market Street\",\"note\":\"prefers to be called in the morning\"}",
                       i, hlc, i * 7919 % 1000);

    snprintf(ret->name, sizeof(ret->name), "key%u", i);
    ret->op = rig_merge_op(slice_str(ret->name), hlc, slice_of(ret->value, (size_t)len));
}

static void write_keys(struct runs_rig *r, unsigned step, bool deletes)
{
    static struct runs_record records[BATCH];
    struct store_op ops[BATCH];
    struct store_done done[BATCH];
    uint64_t lsn;

    r->clock++;
    for (unsigned i = 0, n; i < RUNS_KEYS;) {
        for (n = 0; n < BATCH && i < RUNS_KEYS; n++, i += step) {
            runs_record(i, r->clock, &records[n]);
            ops[n] = records[n].op;
            ops[n].state.deleted = deletes;
            ops[n].state.value.len = deletes ? 0 : ops[n].state.value.len;
            r->hlc[i] = deletes ? 0 : r->clock;
        }
        assert_int_equal(rig_submit(&r->rig, 0, ops, n, &lsn), 0);
        rig_reap(&r->rig, 0, done, n);
        while (n-- > 0)
            assert_int_equal(done[n].error, 0);
    }
}

void runs_put(struct runs_rig *r, unsigned step)
{
    write_keys(r, step, false);
}

void runs_remove(struct runs_rig *r, unsigned step)
{
    write_keys(r, step, true);
    runs_flush(r);
    rig_purge(&r->rig, 0, UINT64_MAX, r->clock);
}

bool runs_is_intact(struct runs_rig *r, unsigned i)
{
    struct store *s = r->rig.s;
    struct runs_record want;
    struct state state;
    uint64_t lsn;
    int error;

    runs_record(i, r->hlc[i], &want);
    error = s->ops->get(s, 0, want.op.token, &want.op.key, &state, &lsn);
    assert_true(error == 0 || error == -ERR_CORRUPT);
    if (error == 0)
        assert_int_equal(state.kind == STATE_NONE ? 0 : state.version.hlc, r->hlc[i]);
    if (error == 0 && r->hlc[i])
        assert_true(slice_equal(state.value, want.op.state.value));
    s->ops->read_end(s, 0);
    return error == 0;
}

void runs_assert_whole(struct runs_rig *r)
{
    static struct wire_record items[RUNS_KEYS + 1];
    struct store_scan all = {.range = {0, UINT64_MAX}, .bytes_max = SIZE_MAX};
    struct store_page page = {.items = items, .cap = ARRAY_LEN(items)};
    struct store *s = r->rig.s;
    struct store_info info;
    size_t n = 0;

    for (unsigned i = 0; i < RUNS_KEYS; i++) {
        assert_true(runs_is_intact(r, i));
        n += r->hlc[i] != 0;
    }
    assert_int_equal(s->ops->scan(s, 0, &all, &page), 0);
    assert_int_equal(page.n, n);
    assert_int_equal(s->ops->vnode_info(s, 0, all.range, &info), 0);
    assert_int_equal(info.n_records, n);
    s->ops->read_end(s, 0);
}

void runs_compact(struct runs_rig *r)
{
    r->rig.s->ops->compact(r->rig.s);
    RUNS_WAIT(runs_stats(r).compact.n_ended == runs_stats(r).compact.n_asked);
    assert_int_equal(runs_stats(r).compact.error, 0);
}

glob_t runs_files(const struct runs_rig *r, const char *pattern)
{
    char path[128];
    glob_t found = {0};

    snprintf(path, sizeof(path), "%s/%s", r->rig.dir, pattern);
    (void)glob(path, GLOB_MARK, NULL, &found);
    return found;
}
