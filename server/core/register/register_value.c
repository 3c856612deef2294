/* register_value: a ring as the register sees it: immutable bytes, an epoch and the voters. A ring
 * is unpacked and checked once, on arrival. After that only its packed bytes are kept, because the
 * register stores, compares and sends bytes. */
#include "server/core/register/register_impl.h"
#include "server/core/ring/ring.h"

#include <stdlib.h>

int ballot_compare(const struct wire_ballot *a, const struct wire_ballot *b)
{
    int by_node = memcmp(a->node.b, b->node.b, WIRE_ID_BYTES);

    if (a->counter != b->counter)
        return a->counter < b->counter ? -1 : 1;
    if (by_node != 0)
        return by_node < 0 ? -1 : 1;
    return a->attempt < b->attempt ? -1 : a->attempt > b->attempt;
}

/* ---- sets of voters ------------------------------------------------------------------------ */

bool set_has(const struct voter_set *set, const struct wire_id *id)
{
    for (uint32_t i = 0; i < set->n; i++)
        if (wire_id_equal(&set->ids[i], id))
            return true;
    return false;
}

void set_add(struct voter_set *set, const struct wire_id *id)
{
    if (!set_has(set, id))
        set->ids[set->n++] = *id;
}

static uint32_t n_lacking(const struct voter_set *a, const struct voter_set *of)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < a->n; i++)
        n += !set_has(of, &a->ids[i]);
    return n;
}

uint32_t set_distance(const struct voter_set *a, const struct voter_set *b)
{
    return n_lacking(a, b) + n_lacking(b, a);
}

bool set_equal(const struct voter_set *a, const struct voter_set *b)
{
    return set_distance(a, b) == 0;
}

bool set_majority(const struct voter_set *set, const struct voter_set *answered)
{
    return set->n - n_lacking(set, answered) > set->n / 2;
}

/* ---- rings --------------------------------------------------------------------------------- */

/* Returns 0 and a ring with one reference, or a negative error. */
static int unpack(struct slice bytes, struct ring **ret)
{
    struct wire_ring wire;
    struct arena arena;
    int r;

    if (bytes.len > LIMIT_REGISTER_RING_BYTES)
        return -ERR_BAD_REQUEST;
    arena_init(&arena, WIRE_ARENA_BUDGET_RING);
    r = wire_ring_unpack(bytes, &arena, &wire);
    if (r == 0)
        r = ring_new(&wire, NULL, NULL, ret);
    arena_deinit(&arena);
    return r;
}

int value_cluster(struct slice ring, struct wire_id *ret)
{
    struct ring *good = NULL;
    int r = unpack(ring, &good);

    if (r < 0)
        return r;
    *ret = ring_wire(good)->cluster_id;
    ring_unref(good);
    return 0;
}

static bool take_sets(struct register_value *v, const struct wire_ring *w,
                      const struct wire_id *before, size_t n_before)
{
    for (size_t i = 0; i < w->n_voters; i++)
        set_add(&v->voters, &w->members[w->voters[i]].id);
    for (size_t i = 0; i < n_before; i++)
        set_add(&v->before, &before[i]);
    if (n_before == 0)
        v->before = v->voters;
    return v->before.n <= LIMIT_VOTERS_MAX && set_distance(&v->before, &v->voters) <= 1;
}

int value_new(struct slice ring, const struct wire_id *before, size_t n_before,
              const struct wire_id *cluster, struct register_value **ret)
{
    struct register_value *v;
    struct ring *good = NULL;
    int r = n_before > LIMIT_VOTERS_MAX ? -ERR_BAD_REQUEST : unpack(ring, &good);

    if (r < 0)
        return r;
    v = calloc(1, sizeof(*v));
    if (!v || !(v->bytes = blob_copy(ring))) {
        r = -ERR_NO_MEMORY;
    } else {
        v->refs = 1;
        v->epoch = ring_epoch(good);
        v->level = ring_wire(good)->level;
        if (!take_sets(v, ring_wire(good), before, n_before) ||
            (cluster && !wire_id_equal(cluster, &ring_wire(good)->cluster_id)))
            r = -ERR_BAD_REQUEST;
    }
    ring_unref(good);
    if (r < 0) {
        if (v)
            blob_unref(v->bytes);
        free(v);
        return r;
    }
    *ret = v;
    return 0;
}

struct register_value *value_ref(struct register_value *v)
{
    if (v)
        v->refs++;
    return v;
}

void value_unref(struct register_value *v)
{
    if (!v || --v->refs > 0)
        return;
    blob_unref(v->bytes);
    free(v);
}

bool value_same(const struct register_value *a, const struct register_value *b)
{
    return a == b || slice_equal(blob_slice(a->bytes), blob_slice(b->bytes));
}

/* Packs the ring again without the fields that this version does not know. */
static int pack_known(struct slice bytes, struct buf *out)
{
    struct wire_member *members;
    struct wire_ring w;
    struct wire_job *jobs;
    struct arena arena;
    int r;

    arena_init(&arena, 2 * WIRE_ARENA_BUDGET_RING);
    r = wire_ring_unpack(bytes, &arena, &w);
    members = r == 0 ? arena_alloc(&arena, w.n_members * sizeof(*members)) : NULL;
    jobs = r == 0 ? arena_alloc(&arena, (w.n_jobs + 1) * sizeof(*jobs)) : NULL;
    if (members && jobs) {
        for (size_t i = 0; i < w.n_members; i++) {
            members[i] = w.members[i];
            members[i].extra = (struct slice){0};
        }
        for (size_t i = 0; i < w.n_jobs; i++) {
            jobs[i] = w.jobs[i];
            jobs[i].extra = (struct slice){0};
        }
        w.members = members;
        w.jobs = jobs;
        w.extra = (struct slice){0};
        r = wire_ring_pack(&w, out);
    } else if (r == 0) {
        r = -ERR_NO_MEMORY;
    }
    arena_deinit(&arena);
    return r;
}

bool value_same_known(const struct register_value *a, const struct register_value *b)
{
    struct buf x, y;
    bool same = value_same(a, b);

    if (same)
        return true;
    buf_init(&x);
    buf_init(&y);
    same = pack_known(blob_slice(a->bytes), &x) == 0 && pack_known(blob_slice(b->bytes), &y) == 0 &&
           slice_equal(buf_slice(&x), buf_slice(&y));
    buf_deinit(&x);
    buf_deinit(&y);
    return same;
}

const char *value_next_fault(const struct register_value *held, const struct register_value *next)
{
    struct ring *before = NULL, *after = NULL;
    const char *why;

    if (next->epoch != held->epoch + 1)
        return "it does not follow the current ring";
    if (set_distance(&held->voters, &next->voters) > 1)
        return "it changes more than one voter";
    if (unpack(blob_slice(held->bytes), &before) < 0)
        return "there is no memory to check it";
    if (unpack(blob_slice(next->bytes), &after) < 0) {
        ring_unref(before);
        return "there is no memory to check it";
    }
    why = ring_next_fault(before, after);
    ring_unref(before);
    ring_unref(after);
    return why;
}
