/* row_scene: see row_scene.h. */
#include "tests/unit/core/row_scene.h"

#include <stdio.h>

static void count_scans(struct cluster *c, uint32_t node, enum effect_type type, uint64_t cookie)
{
    struct row_scene *s = c->ctx;

    s->n_scans += type == EFFECT_SCAN;
}

void row_init(struct row_scene *s, const struct cluster_options *options, enum bucket_kind kind,
              uint32_t replicas)
{
    struct own_bucket bucket = {.name = "o", .kind = kind, .at = "t", .replicas = replicas};

    *s = (struct row_scene){.c = cluster_new(options)};
    s->c->ctx = s;
    s->c->on_read = count_scans;
    s->p = ring_wire(s->c->ring)->n_partitions;
    cluster_start(s->c);
    s->bucket = own_ring_create(&s->c->ring, bucket);
    cluster_publish_all(s->c);
    cluster_pass(s->c, 100);
    for (uint32_t i = 0; i < CLUSTER_NODES; i++)
        cluster_judge_clock(s->c, i, true);
}

struct key row_key(struct row_scene *s, uint32_t number)
{
    snprintf(s->text, sizeof(s->text), "k%06u", number);
    return (struct key){.bucket = s->bucket, .partition = slice_str(s->text)};
}

struct key row_neighbour(const struct row_scene *s)
{
    return (struct key){.bucket = s->bucket, .partition = slice_str("t")};
}

void row_load(struct row_scene *s, uint32_t n_nodes, uint32_t n)
{
    for (uint32_t node = 0; node < n_nodes; node++)
        for (uint32_t i = 0; i < n; i++)
            cluster_write_record(s->c, node, row_key(s, i), ROW_OLD_MS, slice_str("old"), false);
}

void row_set(struct row_scene *s, uint32_t number, const char *value)
{
    struct wire_request r = {.op = OP_PUT, .key = row_key(s, number), .value = slice_str(value)};

    cluster_request(s->c, 0, &r);
    cluster_await_answer(s->c);
    assert_int_equal(s->c->answer.error, 0);
}

void row_put_some(struct row_scene *s, uint32_t n, uint32_t n_keys)
{
    for (uint32_t i = 0; i < n; i++)
        row_set(s, s->n_written++ * 7919 % n_keys, "new");
}

void row_pass(struct row_scene *s, uint32_t ms)
{
    for (; ms > 0; ms--)
        cluster_pass(s->c, 1);
}

uint64_t row_count(struct row_scene *s, uint32_t node, struct store_range interval)
{
    struct store *store = s->c->stores[node];
    struct store_info info;

    assert_int_equal(store->ops->vnode_info(store, 0, interval, &info), 0);
    return info.n_records;
}

static uint64_t digest_of(struct row_scene *s, uint32_t node)
{
    struct store *store = s->c->stores[node];
    uint64_t digest, lsn;

    assert_int_equal(store->ops->leaves(store, 0, ring_range(s->c->ring, s->p), &digest, &lsn), 0);
    return digest;
}

bool row_is_equal(struct row_scene *s, uint32_t node, uint32_t other)
{
    return digest_of(s, node) == digest_of(s, other);
}

struct worker_stats row_stats(const struct row_scene *s, uint32_t node)
{
    struct worker_stats stats;

    worker_stats(s->c->workers[node], &stats);
    return stats;
}

void row_begin_step(struct row_scene *s, enum wire_step_kind kind, uint32_t slot, uint32_t member)
{
    struct draft d;

    draft_begin(s->c, 0, &d);
    d.steps[d.wire.n_steps++] = (struct wire_step){kind, s->p, slot, member, MOVED};
    if (kind != STEP_MOVE) {
        set_slot(&d, s->p, slot, member, kind == STEP_GROW ? SLOT_JOINING : SLOT_REPLACING, MOVED);
        d.fence[s->p]++;
    }
    draft_decide(s->c, &d);
    cluster_publish_all(s->c);
    cluster_settle(s->c);
}

void row_end_step(struct row_scene *s, uint32_t slot, uint32_t member)
{
    struct draft d;

    draft_begin(s->c, 0, &d);
    set_slot(&d, s->p, slot, member, SLOT_READY, MOVED);
    draft_decide(s->c, &d);
    cluster_publish_all(s->c);
    cluster_settle(s->c);
}
