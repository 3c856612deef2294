/* index_edit: see index_edit.h. */
#include "server/core/schema/index_edit.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/query/index_fields.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/choose_replicas.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/trash.h"

#define ANY slice_str("any")

/* ---- where entries lie --------------------------------------------------------------------- */

/* What the partitions of a bucket have, and its future periods will. */
struct base {
    struct slice tag; /* ANY: none */
    bool differs;     /* then `tag` is one of several */
    uint32_t n_replicas;
};

static struct base look_at_base(const struct wire_ring *w, const struct bucket *b)
{
    const struct wire_policy *p = policy_of(b);
    struct base base = {.tag = p->tag, .differs = p->cold.len > 0};
    size_t first, end = key_bounds_find(w, (struct cut){.bucket = b->id}, &first);
    bool has_tag = p->every != PERIOD_NONE;

    for (size_t i = first; i < end; i++) {
        const struct wire_row *row = wire_ring_row(w, w->bounds[i].partition);

        if (!row)
            continue;
        base.differs |= has_tag && !slice_equal(base.tag, row->tag);
        base.tag = row->tag;
        base.n_replicas =
            (uint32_t)max_u64(base.n_replicas, wire_ring_replicas(w, w->bounds[i].partition));
        has_tag = true;
    }
    if (base.tag.len == 0)
        base.tag = ANY;
    return base;
}

/* What of the records the entries hold. */
static const char *contents_of(const struct bucket_index *x)
{
    return index_fields_have_order(x->path) ? "keys and order values" : "keys";
}

/* The tag for the entries of a global index, or ANY. */
static int choose_tag(struct partitions_edit *e, const struct bucket *b,
                      const struct bucket_index *x, struct slice *ret)
{
    struct base base = look_at_base(e->ring, b);

    if (x->on.len == 0 && base.differs)
        return key_bounds_refuse(
            e->why,
            "the entries of the global index %s hold %s of %s, whose partitions "
            "do not all belong on the same nodes: add --index-on TAG or --index-on "
            "any to say where the entries may be stored",
            key_bounds_show(x->name).s, contents_of(x), key_bounds_show(b->name).s);
    *ret = x->on.len ? x->on : base.tag;
    return 0;
}

int index_edit_pin(struct partitions_edit *e, uint32_t bucket, struct slice on)
{
    struct bucket *list = buckets_copy(e->ring, e->arena);
    struct bucket *b = list ? &list[buckets_find(e->ring, bucket)] : NULL;
    struct bucket_index *indexes = b ? indexes_copy(b, e->arena) : NULL;
    int r = 0;

    if (!indexes)
        return -ERR_NO_MEMORY;
    if (on.len && !bucket_has_global_index(b))
        return key_bounds_refuse(e->why, "%s has no global index: leave --index-on out",
                                 key_bounds_show(b->name).s);
    for (struct bucket_index *x = indexes; x < indexes + b->n_indexes && r == 0; x++) {
        struct wire_change change = {0};

        if (!x->entries)
            continue;
        x->on = on.len ? on : x->on;
        r = choose_tag(e, b, x, &change.tag);
        if (r == 0)
            r = partitions_pin(e, (struct cut){.bucket = x->entries}, &change);
    }
    return r;
}

int index_edit_check(struct partitions_edit *e, uint32_t bucket)
{
    const struct wire_ring *w = e->ring;
    const struct bucket *b = &w->definitions[buckets_find(w, bucket)];
    struct base base = look_at_base(w, b);

    for (size_t k = 0; k < b->n_indexes; k++) {
        const struct bucket_index *x = &b->indexes[k];

        if (!x->entries || x->on.len)
            continue;
        if (base.differs ||
            !(slice_equal(base.tag, ANY) ||
              slice_equal(base.tag,
                          look_at_base(w, &w->definitions[buckets_find(w, x->entries)]).tag)))
            return key_bounds_refuse(
                e->why,
                "the entries of the global index %s hold %s of %s, and would not be stored on "
                "the same nodes as all of those: first say where they may be stored, with `quoit "
                "admin partitions pin %s --index-on TAG` or `--index-on any`",
                key_bounds_show(x->name).s, contents_of(x), key_bounds_show(b->name).s,
                key_bounds_show(b->name).s);
    }
    return 0;
}

/* ---- orders -------------------------------------------------------------------------------- */

/* It begins as one partition, which the steward splits by the limits of its base. It has fewer
 * replicas than the shared ring only if all partitions of its base do. */
static int lay_out(struct partitions_edit *e, const struct bucket *b, const struct bucket_index *x,
                   struct wire_layout *ret)
{
    const struct wire_ring *w = e->ring;
    uint32_t n_base = look_at_base(w, b).n_replicas, n_fit, n_needed;
    int r = choose_tag(e, b, x, &ret->tag);

    ret->scheme = SCHEME_HASH;
    ret->replicas = n_base < w->n_replicas ? n_base : 0;
    if (r < 0)
        return r;
    if (slice_equal(ret->tag, ANY))
        return choose_replicas_n_fit(w->members, w->n_members, (struct slice){0})
                   ? 0
                   : key_bounds_refuse(
                         e->why,
                         "all nodes are reserved for pinned partitions: add --index-on TAG");
    n_fit = choose_replicas_n_fit_or_out(w->members, w->n_members, ret->tag);
    n_needed = choose_replicas_n_needed(w->members, w->n_members,
                                        ret->replicas ? ret->replicas : w->n_replicas);
    if (n_fit >= n_needed)
        return 0;
    return key_bounds_refuse(
        e->why,
        "the entries need %u %s with the tag %s, one for each replica, and there %s "
        "%u: `quoit admin tag NODE %s` gives it to a node",
        n_needed, n_needed == 1 ? "node" : "nodes", key_bounds_show(ret->tag).s,
        n_fit == 1 ? "is" : "are", n_fit, key_bounds_show(ret->tag).s);
}

/* Sets x->entries. */
static int create_hidden(struct partitions_edit *e, const struct bucket *b, struct bucket_index *x)
{
    struct wire_policy policy = {.split_bytes = policy_of(b)->split_bytes,
                                 .split_rate = policy_of(b)->split_rate};
    struct wire_bucket_request order = {
        .order = BUCKET_CREATE,
        .bucket.name = indexes_hidden_name(e->ring, b->name, x->name, e->arena)};
    struct wire_layout layout = {0};
    const char *why = "";
    int r = order.bucket.name.len ? 0 : -ERR_NO_MEMORY;

    if (r == 0 && buckets_judge(e->ring, &order, &why) < 0)
        r = key_bounds_refuse(e->why, "a global index counts as a bucket, and %s", why);
    if (r == 0 && bucket_is_own(b->id)) {
        order.order = BUCKET_CREATE_OWN;
        order.bucket.policy = &policy;
        order.layout = &layout;
        r = lay_out(e, b, x, &layout);
    }
    return r < 0 ? r : partitions_change_bucket(e, &order, &x->entries);
}

int index_edit_change(struct partitions_edit *e, const struct wire_index_request *order)
{
    struct wire_ring *w = e->ring;
    struct bucket b = wire_ring_bucket(w, (size_t)buckets_find(w, order->bucket)), *list;
    struct bucket_index *indexes = indexes_copy(&b, e->arena);
    struct bucket_index *x = indexes ? (struct bucket_index *)indexes_named(&b, order->name) : NULL;
    int r = 0;

    if (!indexes)
        return -ERR_NO_MEMORY;
    if (!x) {
        x = &indexes[b.n_indexes++];
        *x = (struct bucket_index){.name = order->name, .path = order->path, .on = order->on};
        r = order->is_global ? create_hidden(e, &b, x) : 0;
    }
    if (order->order == INDEX_DROP) {
        r = x->entries ? partitions_drop_bucket(e, x->entries) : 0;
        memmove(x, x + 1, (size_t)(indexes + --b.n_indexes - x) * sizeof(*x));
    } else {
        x->id = indexes_next_id(w);
        w->next_index = x->id + 1;
    }
    if (r < 0)
        return r;
    list = buckets_copy(w, e->arena);
    if (!list)
        return -ERR_NO_MEMORY;
    list[buckets_find(w, b.id)] = b;
    if (order->order == INDEX_CREATE && x->entries)
        list[buckets_find(w, x->entries)].base = b.id;
    return 0;
}

static int check_definition(struct partitions_edit *e, const struct wire_index_request *order)
{
    struct index_fields fields;

    if (!index_fields_read(order->path, &fields) ||
        (!fields.is_composite && path_root(order->path) != PATH_VALUE))
        return key_bounds_refuse(e->why,
                                 "an index needs the path of a field of the value, such as .age "
                                 "or .address.city");
    if (fields.is_composite && !order->is_global)
        return key_bounds_refuse(e->why, "only a global index has several fields or an order: add "
                                         "--global");
    if (order->on.len && !(order->is_global && bucket_is_own(order->bucket)))
        return key_bounds_refuse(e->why,
                                 "--index-on is for a global index of a bucket with partitions "
                                 "of its own: leave it out");
    if (order->on.len && !wire_tag_is_valid(order->on) && !slice_equal(order->on, ANY))
        return key_bounds_refuse(e->why,
                                 "`%s` is not a tag: --index-on takes the tag of nodes, or `any`",
                                 key_bounds_show(order->on).s);
    return 0;
}

/* x: the index that has the name, or NULL. */
static int judge_create(struct partitions_edit *e, const struct bucket *b,
                        const struct bucket_index *x, const struct wire_index_request *order)
{
    int r = check_definition(e, order);

    if (r < 0)
        return r;
    if (!x && b->n_indexes == LIMIT_INDEXES_MAX)
        return key_bounds_refuse(e->why, "a bucket has at most %u indexes: drop one of %s first",
                                 LIMIT_INDEXES_MAX, key_bounds_show(b->name).s);
    if (!x)
        return BUCKETS_TO_CHANGE;
    if (!slice_equal(x->path, order->path) || !x->entries == order->is_global)
        return key_bounds_refuse(
            e->why,
            "%s has an index of this name, %s: drop it first, or choose another "
            "name",
            key_bounds_show(b->name).s,
            !slice_equal(x->path, order->path) ? "of another field"
            : x->entries                       ? "which is global"
                                               : "which is local");
    if (order->on.len && !slice_equal(x->on, order->on))
        return key_bounds_refuse(
            e->why,
            "%s has this index, with another place for its entries: `quoit admin "
            "partitions pin %s --index-on %s` changes that",
            key_bounds_show(b->name).s, key_bounds_show(b->name).s, key_bounds_show(order->on).s);
    return 0;
}

/* DROP and REBUILD. An id that is gone shows that the same order, or its like, was carried out. */
static int judge_held(struct partitions_edit *e, const struct bucket *b,
                      const struct bucket_index *x, const struct wire_index_request *order)
{
    const struct bucket *of = NULL;
    bool is_gone =
        order->id && order->id < indexes_next_id(e->ring) && !indexes_find(e->ring, order->id, &of);

    if (x && (!order->id || order->id == x->id))
        return BUCKETS_TO_CHANGE;
    if (is_gone && (order->order == INDEX_DROP ? !x : x != NULL))
        return 0;
    return key_bounds_refuse(
        e->why,
        x ? "the index %s of %s was rebuilt or re-created meanwhile: try again"
          : "there is no index %s of %s: `quoit admin index list` shows the indexes",
        key_bounds_show(order->name).s, key_bounds_show(b->name).s);
}

uint32_t index_edit_level(const struct wire_index_request *order)
{
    return index_fields_are_composite(order->path) ? LEVEL_COMPOSITE_INDEXES : LEVEL_QUERIES;
}

int index_edit_judge(struct partitions_edit *e, const struct wire_index_request *order)
{
    struct wire_ring *ring = e->ring, trial = *ring;
    int at = buckets_find(ring, order->bucket), r;
    struct bucket b;

    e->why[0] = '\0';
    if (at < 0 || trash_of_bucket(ring, order->bucket))
        return -ERR_UNKNOWN_BUCKET;
    if (ring->level < index_edit_level(order))
        return -ERR_LEVEL_LOW;
    b = wire_ring_bucket(ring, (size_t)at);
    if (b.base)
        return key_bounds_refuse(e->why, INDEXES_HIDDEN);
    r = order->order == INDEX_CREATE ? judge_create(e, &b, indexes_named(&b, order->name), order)
                                     : judge_held(e, &b, indexes_named(&b, order->name), order);
    if (r != BUCKETS_TO_CHANGE)
        return r;
    if (order->order != INDEX_DROP && indexes_next_id(ring) >= INDEXES_ID_END)
        return key_bounds_refuse(e->why, "the cluster has used up its ids for indexes");
    e->ring = &trial;
    r = index_edit_change(e, order);
    e->ring = ring;
    return r < 0 ? r : BUCKETS_TO_CHANGE;
}
