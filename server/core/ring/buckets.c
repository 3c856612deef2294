/* buckets: see buckets.h.
 *
 * A bucket id passes through three states, in this order only: unassigned, in use, dropped. Dropped
 * ids are listed explicitly, because slots destroy their records: a bucket that a recovered ring
 * has never heard of must not be mistaken for a dropped one. The list holds their numbers
 * (proto/order_key.h), so that buckets of different schemes share a range.
 *
 * Requests state the desired definition rather than an edit, so each can be retried after an
 * unknown outcome.
 */
#include "server/core/ring/buckets.h"

#include "proto/base/array.h"
#include "proto/level.h"
#include "server/core/ring/backup_times.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/ring/drop_fence.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/policies.h"
#include "server/core/ring/tenant_limits.h"
#include "server/core/ring/trash.h"
#include "server/core/ring/write_fence.h"

/* ---- rules --------------------------------------------------------------------------------- */

int buckets_find(const struct wire_ring *ring, uint32_t id)
{
    return array_search_u32(ring->buckets, ring->n_buckets, id);
}

uint32_t buckets_next_id(const struct wire_ring *ring)
{
    return ring->next_bucket ? ring->next_bucket : BUCKET_DEFAULT + 1;
}

static uint32_t level_of_kind(uint32_t kind)
{
    return kind == BUCKET_STRONG ? LEVEL_STRONG : LEVEL_BUCKETS;
}

static bool kind_is_sound(const struct wire_ring *ring, const struct bucket *b)
{
    if (b->id == BUCKET_DEFAULT)
        return b->kind == BUCKET_LWW;
    return b->kind <= BUCKET_STRONG && ring->level >= level_of_kind(b->kind);
}

static bool definition_is_sound(const struct wire_ring *ring, size_t i)
{
    const struct bucket *b = &ring->definitions[i];

    return b->id == ring->buckets[i] && bucket_number(b->id) < ring->next_bucket &&
           kind_is_sound(ring, b) && b->ttl_ms <= LIMIT_TTL_MS && bucket_name_is_valid(b->name) &&
           wire_ring_find_bucket(ring, b->name) == (int)i && !buckets_has_dropped(ring, b->id) &&
           !b->feed == !b->feed_ms && (!b->feed || ring->level >= LEVEL_FEED) &&
           (!b->policy || !policies_fault(bucket_scheme(b->id), b->policy));
}

static bool dropped_are_sound(const struct wire_ring *ring)
{
    uint64_t least = BUCKET_DEFAULT + 1;

    if (ring->dropped.n > LIMIT_DROPPED_MAX)
        return false;
    for (size_t i = 0; i < ring->dropped.n; i++) {
        uint32_t first = ring->dropped.ranges[2 * i], last = ring->dropped.ranges[2 * i + 1];

        if (first < least || last < first || last >= ring->next_bucket)
            return false;
        least = last + 2ull;
    }
    return true;
}

bool buckets_are_sound(const struct wire_ring *ring)
{
    for (size_t i = 0; i < ring->n_buckets; i++)
        if (ring->buckets[i] <= (i ? ring->buckets[i - 1] : 0))
            return false;
    if (!ring->definitions)
        return ring->dropped.n == 0;
    if (ring->level < LEVEL_BUCKETS || ring->buckets[0] != BUCKET_DEFAULT ||
        !dropped_are_sound(ring))
        return false;
    for (size_t i = 0; i < ring->n_buckets; i++)
        if (!definition_is_sound(ring, i))
            return false;
    return cutover_are_sound(ring) && indexes_are_sound(ring);
}

const char *buckets_next_fault(const struct wire_ring *held, const struct wire_ring *next)
{
    if (buckets_next_id(next) < buckets_next_id(held))
        return "its next bucket id goes backward";
    if (indexes_next_id(next) < indexes_next_id(held))
        return "its next index id goes backward";
    for (size_t i = 0; i < held->n_buckets; i++)
        if (buckets_find(next, held->buckets[i]) < 0 &&
            !buckets_has_dropped(next, held->buckets[i]))
            return "it lacks a bucket that was not dropped: was it recovered from an older ring?";
    if (!bucket_ids_cover(next->dropped, held->dropped))
        return "it does not know of a dropped bucket: was it recovered from an older ring?";
    return cutover_next_fault(held, next);
}

/* ---- orders -------------------------------------------------------------------------------- */

static bool creates(const struct wire_bucket_request *order)
{
    return order->order == BUCKET_CREATE || order->order == BUCKET_CREATE_OWN;
}

bool buckets_awaits_drop(const struct wire_ring *ring, const struct wire_bucket_request *order)
{
    return creates(order) && drop_fence_holds_name(ring, order->bucket.name);
}

static enum scheme scheme_of(const struct wire_bucket_request *order)
{
    return order->order == BUCKET_CREATE_OWN ? (enum scheme)order->layout->scheme : SCHEME_SHARED;
}

/* The index of the bucket that the order is about, or -1. */
static int find_ordered(const struct wire_ring *ring, const struct wire_bucket_request *order)
{
    int at = wire_ring_find_bucket(ring, order->bucket.name);
    bool pinned = order->order >= BUCKET_SET && !creates(order) && order->bucket.id != 0;

    return at >= 0 && pinned && ring->buckets[at] != order->bucket.id ? -1 : at;
}

static int refuse(const char *why, const char **ret_why)
{
    *ret_why = why;
    return -ERR_REFUSED;
}

_Static_assert(LIMIT_BUCKETS_MAX == 256, "the sentence below names the limit");

static int judge_new(const struct wire_ring *ring, const char **ret_why)
{
    if (ring->n_buckets == LIMIT_BUCKETS_MAX && (ring->n_trash || ring->trash_ms))
        return refuse(
            "a cluster has at most 256 buckets, with those in `quoit admin trash`: erase one first",
            ret_why);
    if (ring->n_buckets == LIMIT_BUCKETS_MAX)
        return refuse("a cluster has at most 256 buckets: drop one first", ret_why);
    /* Each bucket may need a range of its own when it is dropped. */
    if (buckets_next_id(ring) >= BUCKET_ITSELF ||
        ring->dropped.n + ring->n_buckets > LIMIT_DROPPED_MAX)
        return refuse("the cluster has used up its ids for buckets", ret_why);
    return BUCKETS_TO_CHANGE;
}

/* CREATE under the name of a bucket that exists. */
static int judge_taken(struct bucket held, const struct wire_bucket_request *order,
                       const char **ret_why)
{
    const struct bucket *ordered = &order->bucket;
    struct wire_policy policy = policies_of_order(order, NULL);

    if (bucket_scheme(held.id) != scheme_of(order) || policy_of(&held)->every != policy.every)
        return refuse("a bucket of this name exists and is partitioned differently, and a bucket's "
                      "--by cannot be changed: choose another name",
                      ret_why);
    if (held.kind != ordered->kind)
        return refuse(held.kind == BUCKET_STRONG
                          ? "a bucket of this name exists and is strong, and a bucket's kind "
                            "cannot be changed: choose another name"
                          : "a bucket of this name exists and is not strong, and a bucket's kind "
                            "cannot be changed: choose another name",
                      ret_why);
    if (held.ttl_ms != ordered->ttl_ms)
        return refuse("a bucket of this name exists, with another time to live: "
                      "`quoit admin bucket set` changes that",
                      ret_why);
    if (!policy_equal(policy_of(&held), &policy))
        return refuse("a bucket of this name exists, with other settings for its partitions: "
                      "`quoit admin bucket set` changes those",
                      ret_why);
    return 0;
}

static int judge_policy(struct bucket held, const struct wire_bucket_request *order,
                        const char **ret_why)
{
    struct wire_policy policy = policies_of_order(order, policy_of(&held));
    const char *fault = policies_fault(bucket_scheme(held.id), &policy);

    if (fault)
        return refuse(fault, ret_why);
    return policy_equal(policy_of(&held), &policy) ? 0 : BUCKETS_TO_CHANGE;
}

static bool suits_redis(uint32_t id, uint32_t kind)
{
    return kind == BUCKET_STRONG && !bucket_is_own(id);
}

static int judge_redis(struct bucket held, bool is_redis, const char **ret_why)
{
    if (is_redis && !suits_redis(held.id, held.kind))
        return refuse("a Redis database must be a strong bucket on the shared ring", ret_why);
    return held.is_redis == is_redis ? 0 : BUCKETS_TO_CHANGE;
}

static const char *creation_fault(const struct wire_bucket_request *order)
{
    const struct wire_layout *l = order->layout;
    struct wire_policy policy = policies_of_order(order, NULL);

    if (!l)
        return order->bucket.policy ? policies_fault(SCHEME_SHARED, &policy) : NULL;
    if (l->scheme < SCHEME_RANGE || l->scheme > SCHEME_HASH)
        return "this node knows --by range, --by list, --by time and --by hash";
    if (policy.every && (l->n_at || l->n_listed || l->only_listed))
        return "a time bucket is partitioned by period: leave --at, --listed and --only-listed out";
    return policies_fault((enum scheme)l->scheme, &policy);
}

/* As buckets_judge, whatever the level. */
static int judge(const struct wire_ring *ring, const struct wire_bucket_request *order,
                 const char **ret_why)
{
    int at = find_ordered(ring, order);
    const char *fault;

    if (!creates(order) &&
        (trash_of_bucket(ring, order->bucket.id) || trash_of_bucket(ring, order->copy)))
        return order->order == BUCKET_DROP && !order->is_now ? 0 : -ERR_UNKNOWN_BUCKET;
    if (order->order >= BUCKET_PAUSE && order->order < BUCKET_SET_REDIS)
        return indexes_base_of(ring, order->bucket.id) || indexes_base_of(ring, order->copy)
                   ? refuse(INDEXES_HIDDEN, ret_why)
                   : cutover_judge(ring, order, ret_why);
    if (at >= 0 && wire_ring_bucket(ring, (size_t)at).base)
        return refuse(creates(order)
                          ? "the entries of a global index have this name: choose another"
                          : INDEXES_HIDDEN,
                      ret_why);
    if (at >= 0 && wire_ring_bucket(ring, (size_t)at).trashed)
        return refuse(TRASH_HAS_BUCKET, ret_why);
    if (creates(order) && creation_fault(order))
        return refuse(creation_fault(order), ret_why);
    if (at < 0 && creates(order))
        return judge_new(ring, ret_why);
    if (at < 0)
        return order->order == BUCKET_DROP && buckets_has_dropped(ring, order->bucket.id)
                   ? 0
                   : -ERR_UNKNOWN_BUCKET;
    switch (order->order) {
    case BUCKET_CREATE:
    case BUCKET_CREATE_OWN:
        return judge_taken(wire_ring_bucket(ring, (size_t)at), order, ret_why);
    case BUCKET_SET:
        return wire_ring_bucket(ring, (size_t)at).ttl_ms == order->bucket.ttl_ms
                   ? 0
                   : BUCKETS_TO_CHANGE;
    case BUCKET_SET_FEED:
        return wire_ring_bucket(ring, (size_t)at).feed_ms == order->bucket.feed_ms
                   ? 0
                   : BUCKETS_TO_CHANGE;
    case BUCKET_SET_REDIS:
        return judge_redis(wire_ring_bucket(ring, (size_t)at), order->bucket.is_redis, ret_why);
    case BUCKET_SET_RESTORING:
        return wire_ring_bucket(ring, (size_t)at).is_restoring == order->bucket.is_restoring
                   ? 0
                   : BUCKETS_TO_CHANGE;
    case BUCKET_DROP:
        if (cutover_involve(ring, ring->buckets[at]))
            return refuse(CUTOVER_BUSY, ret_why);
        fault = write_fence_fault(ring, ring->buckets[at], (struct order_span){0}, order->mirror);
        if (fault && (order->mirror ||
                      write_fence_find_other(ring, ring->buckets[at], write_fence_is_left_behind)))
            return refuse(fault, ret_why);
        if (fault && ring->trash_ms && !order->is_now && ring->level < LEVEL_STANDBY_ROLES)
            return refuse(
                "a tenant has moved away, and an undrop would make it writable: add --now",
                ret_why);
        if (ring->n_drops == LIMIT_DROPS_MAX)
            return refuse(DROP_FENCE_FULL, ret_why);
        return ring->buckets[at] == BUCKET_DEFAULT
                   ? refuse("the bucket `default` cannot be dropped", ret_why)
                   : BUCKETS_TO_CHANGE;
    case BUCKET_SET_POLICY:
        return judge_policy(wire_ring_bucket(ring, (size_t)at), order, ret_why);
    case BUCKET_LIST:
    case BUCKET_FIND:
    case BUCKET_PAUSE:
    case BUCKET_SWITCH:
    case BUCKET_NOTE_BACKUP:
    case BUCKET_FORGET_BACKUP:
    case BUCKET_NOTE_RESTORE_POINT:
    case BUCKET_NOTE_BULK_WRITE:
    case BUCKET_RESUME:
        break;
    }
    return 0;
}

uint32_t buckets_order_level(const struct wire_bucket_request *order)
{
    if (order->order == BUCKET_NOTE_BULK_WRITE)
        return LEVEL_BULK_HISTORY;
    if (order->order == BUCKET_NOTE_RESTORE_POINT)
        return LEVEL_POINT_TIMES;
    if (backup_times_is_order(order))
        return LEVEL_BACKUP_TIMES;
    if (order->order == BUCKET_SET_RESTORING)
        return LEVEL_RESTORE_MARKS;
    if (order->mirror)
        return LEVEL_FENCES;
    if (order->order == BUCKET_SET_REDIS)
        return LEVEL_DATABASES;
    if (order->order >= BUCKET_CREATE_OWN)
        return LEVEL_PARTITIONS;
    return order->order == BUCKET_CREATE ? level_of_kind(order->bucket.kind) : LEVEL_BUCKETS;
}

int buckets_judge(const struct wire_ring *ring, const struct wire_bucket_request *order,
                  const char **ret_why)
{
    int r = judge(ring, order, ret_why);

    return r == BUCKETS_TO_CHANGE && ring->level < buckets_order_level(order) ? -ERR_LEVEL_LOW : r;
}

static int compare_ids(const void *a, const void *b)
{
    const struct bucket *x = a, *y = b;

    return (x->id > y->id) - (x->id < y->id);
}

struct bucket *buckets_copy(struct wire_ring *ring, struct arena *arena)
{
    struct bucket *list = arena_alloc(arena, ring->n_buckets * sizeof(*list));

    if (!list)
        return NULL;
    for (size_t i = 0; i < ring->n_buckets; i++)
        list[i] = wire_ring_bucket(ring, i);
    ring->definitions = list;
    ring->next_bucket = buckets_next_id(ring);
    return list;
}

/* A feed that is on keeps its id, and so its tokens. */
static void set_feed(struct bucket *b, const struct bucket *ordered)
{
    if (!ordered->feed_ms || !b->feed)
        b->feed = ordered->feed_ms ? ordered->feed : 0;
    b->feed_ms = ordered->feed_ms;
}

int buckets_change(struct wire_ring *ring, const struct wire_bucket_request *order,
                   struct arena *arena, uint32_t *ret_id)
{
    int at = find_ordered(ring, order);
    uint32_t id = at < 0 ? bucket_id(scheme_of(order), buckets_next_id(ring)) : ring->buckets[at];
    struct bucket *list = arena_alloc(arena, (ring->n_buckets + 1) * sizeof(*list));
    uint32_t *ids = arena_alloc(arena, (ring->n_buckets + 1) * sizeof(*ids));
    uint32_t *dropped = arena_alloc(arena, 2 * (ring->dropped.n + 1) * sizeof(*dropped));
    struct wire_policy *policy = arena_alloc(arena, sizeof(*policy));
    size_t n = 0;

    if (!list || !ids || !dropped || !policy)
        return -ERR_NO_MEMORY;
    if (order->order == BUCKET_DROP && tenant_limits_end(ring, id, (struct slice){0}, arena) < 0)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < ring->n_buckets; i++)
        if (order->order != BUCKET_DROP || ring->buckets[i] != id)
            list[n++] = wire_ring_bucket(ring, i);
    ring->next_bucket = buckets_next_id(ring) + (at < 0);
    *policy =
        policies_of_order(order, order->order == BUCKET_SET_POLICY ? policy_of(&list[at]) : NULL);
    if (order->order == BUCKET_CREATE_OWN)
        policies_begin_on_demand(policy, order, ring->level);
    if (at < 0)
        list[n++] =
            (struct bucket){.id = id,
                            .kind = order->bucket.kind,
                            .name = order->bucket.name,
                            .ttl_ms = order->bucket.ttl_ms,
                            .is_redis = order->bucket.is_redis && ring->level >= LEVEL_DATABASES &&
                                        suits_redis(id, order->bucket.kind),
                            .policy = bucket_is_own(id) ? policy : NULL};
    else if (order->order == BUCKET_DROP)
        ring->dropped = bucket_ids_add(ring->dropped, bucket_number(id), dropped);
    else if (order->order == BUCKET_SET_POLICY)
        list[at].policy = policy;
    else if (order->order == BUCKET_SET_FEED)
        set_feed(&list[at], &order->bucket);
    else if (order->order == BUCKET_SET_REDIS)
        list[at].is_redis = order->bucket.is_redis;
    else if (order->order == BUCKET_SET_RESTORING)
        list[at].is_restoring = order->bucket.is_restoring;
    else
        list[at].ttl_ms = order->bucket.ttl_ms;
    qsort(list, n, sizeof(*list), compare_ids);
    for (size_t i = 0; i < n; i++)
        ids[i] = list[i].id;
    ring->buckets = ids;
    ring->definitions = list;
    ring->n_buckets = n;
    *ret_id = id;
    return 0;
}
