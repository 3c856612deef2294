/* bucket_cutover: see bucket_cutover.h. */
#include "server/core/ring/bucket_cutover.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "server/core/ring/archive_marks.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/drop_fence.h"
#include "server/core/ring/indexes.h"
#include "server/core/ring/tenant_limits.h"
#include "server/core/ring/write_fence.h"
#include "server/core/value/quorum.h"

#define CUTOVER_LIMITED                                                                            \
    "limits follow the name, and those on key prefixes need a list bucket, which only one of the " \
    "two is: remove them with `quoit admin limit remove`, and retry the cutover"

static size_t n_defined(const struct wire_ring *ring)
{
    return ring->definitions ? ring->n_buckets : 0;
}

const struct bucket *cutover_bucket(const struct wire_ring *ring, uint32_t id)
{
    int at = ring->definitions ? buckets_find(ring, id) : -1;

    return at < 0 ? NULL : &ring->definitions[at];
}

static const struct bucket *successor_of(const struct wire_ring *ring, uint32_t id)
{
    return bucket_successor(ring->definitions, n_defined(ring), id);
}

bool cutover_any(const struct wire_ring *ring)
{
    for (size_t i = 0; i < n_defined(ring); i++)
        if (ring->definitions[i].pause.epoch || ring->definitions[i].n_formers > 0)
            return true;
    return false;
}

bool cutover_involve(const struct wire_ring *ring, uint32_t id)
{
    for (size_t i = 0; i < n_defined(ring); i++) {
        const struct bucket *b = &ring->definitions[i];

        if (b->pause.epoch && (b->id == id || b->pause.copy == id))
            return true;
    }
    return false;
}

bool cutover_is_retired(const struct wire_ring *ring, uint32_t id)
{
    return successor_of(ring, id) != NULL;
}

struct wire_error cutover_error(const struct bucket *successor)
{
    return (struct wire_error){.code = ERR_SWITCHED,
                               .text = slice_str(err_text(ERR_SWITCHED)),
                               .limit = successor ? successor->id : 0,
                               .actual = successor ? successor->kind : 0};
}

/* ---- rules --------------------------------------------------------------------------------- */

/* A former leads to one bucket, and no further. */
static bool formers_are_sound(const struct wire_ring *ring, const struct bucket *b)
{
    for (size_t k = 0; k < b->n_formers; k++)
        if (b->formers[k] <= BUCKET_DEFAULT || successor_of(ring, b->formers[k]) != b)
            return false;
    return b->n_formers == 0 || !successor_of(ring, b->id);
}

bool cutover_are_sound(const struct wire_ring *ring)
{
    for (size_t i = 0; i < n_defined(ring); i++) {
        const struct bucket *b = &ring->definitions[i];

        if (!b->pause.epoch && b->n_formers == 0)
            continue;
        if (ring->level < LEVEL_FEED || b->id == BUCKET_DEFAULT || b->pause.epoch > ring->epoch ||
            !formers_are_sound(ring, b))
            return false;
        if (b->pause.limit_ms && ring->level < LEVEL_TIMED_PAUSE)
            return false;
        if (b->pause.copy && (b->pause.copy == b->id || !cutover_bucket(ring, b->pause.copy)))
            return false;
    }
    return true;
}

const char *cutover_next_fault(const struct wire_ring *held, const struct wire_ring *next)
{
    for (size_t i = 0; i < n_defined(held); i++) {
        const struct bucket *now = cutover_bucket(next, held->buckets[i]);

        if (now && now->switched < held->definitions[i].switched)
            return "it does not know of a bucket's cutover: was it recovered from an older ring?";
    }
    return NULL;
}

/* ---- orders -------------------------------------------------------------------------------- */

/* The place of the former that makes room for one more: the copy, or else the oldest that is
 * dropped if the list is full. n_formers: none has to. -1: none can. */
static int find_leaving(const struct wire_ring *ring, const struct bucket *old, uint32_t copy)
{
    int dropped = -1;

    for (size_t k = old->n_formers; k-- > 0;) {
        if (old->formers[k] == copy)
            return (int)k;
        if (!cutover_bucket(ring, old->formers[k]))
            dropped = (int)k;
    }
    return old->n_formers < LIMIT_FORMERS_MAX ? (int)old->n_formers : dropped;
}

static const char *pause_fault(const struct wire_ring *ring, const struct bucket *old,
                               const struct bucket *copy)
{
    const struct bucket *successor = successor_of(ring, copy->id);

    if (old == copy)
        return "a bucket cannot be cut over to itself: name its copy";
    if (cutover_involve(ring, old->id) || cutover_involve(ring, copy->id))
        return CUTOVER_BUSY;
    if (successor_of(ring, old->id))
        return "this bucket is retired: a cutover has replaced it with another. Copy that one, or "
               "reverse the cutover first";
    if (copy->n_formers > 0 || (successor && successor != old))
        return "the copy was part of another bucket's cutover, and programs may still know it from "
               "that: copy into a new bucket";
    if (find_leaving(ring, old, copy->id) < 0)
        return "too many buckets that once had this name are still there: drop one first";
    return NULL;
}

static const char *switch_fault(const struct bucket *old, const struct wire_bucket_request *order)
{
    if (old->pause.epoch != order->pause || old->pause.copy != order->copy)
        return "the pause has ended, so the copy may lack writes: copy again";
    return old->pause.is_reached ? NULL : "not all nodes have paused the bucket yet: wait for that";
}

/* True if RESUME ends this bucket's pause: it is that of the named bucket, or is made for it. */
static bool is_resumed(const struct wire_ring *ring, const struct bucket *b,
                       const struct wire_bucket_request *order)
{
    const struct bucket *next = b->pause.epoch && !b->pause.copy ? successor_of(ring, b->id) : NULL;
    uint32_t id = order->bucket.id;

    if (!b->pause.epoch || (order->pause && order->pause != b->pause.epoch))
        return false;
    return b->id == id || b->pause.copy == id || (next && next->id == id) ||
           (!b->pause.copy && successor_of(ring, id) == b);
}

static int judge_resume(const struct wire_ring *ring, const struct wire_bucket_request *order)
{
    for (size_t i = 0; i < n_defined(ring); i++)
        if (is_resumed(ring, &ring->definitions[i], order))
            return BUCKETS_TO_CHANGE;
    return buckets_find(ring, order->bucket.id) < 0 ? -ERR_UNKNOWN_BUCKET : 0;
}

int cutover_judge(const struct wire_ring *ring, const struct wire_bucket_request *order,
                  const char **ret_why)
{
    const struct bucket *old = cutover_bucket(ring, order->bucket.id);
    const struct bucket *copy = cutover_bucket(ring, order->copy);
    const char *fault, *fenced;

    if (order->order == BUCKET_RESUME)
        return judge_resume(ring, order);
    if (order->order == BUCKET_SWITCH && copy && order->pause && copy->switched == order->pause)
        return 0;
    if (order->bucket.id == BUCKET_DEFAULT || order->copy == BUCKET_DEFAULT)
        fault = "the bucket `default` cannot be cut over, since programs use it without its name: "
                "copy it, and give them the copy's name";
    else if (!old || !copy)
        return -ERR_UNKNOWN_BUCKET;
    else if (!tenant_limits_can_exchange(ring, old->id, copy->id))
        fault = CUTOVER_LIMITED;
    else if ((fenced = write_fence_fault(ring, old->id, (struct order_span){0}, order->mirror)) ||
             (fenced = write_fence_fault(ring, copy->id, (struct order_span){0}, order->mirror)))
        fault = fenced;
    else if (!archive_marks_equal(policy_of(old), policy_of(copy)))
        fault = "the bucket and its copy differ in their archived periods: restore those, or "
                "remove their marks with `quoit admin partitions forget`";
    else if (order->order == BUCKET_SWITCH)
        fault = switch_fault(old, order);
    else if (old->pause.copy == copy->id) /* a caller without a limit must not inherit one */
        return old->pause.limit_ms && !order->pause_limit_ms ? BUCKETS_TO_CHANGE : 0;
    else
        fault = pause_fault(ring, old, copy);
    if (fault)
        *ret_why = fault;
    return fault ? -ERR_REFUSED : BUCKETS_TO_CHANGE;
}

static void exchange(const struct wire_ring *ring, struct bucket *old, struct bucket *copy)
{
    int leaving = find_leaving(ring, old, copy->id);
    struct slice name = old->name;

    for (size_t k = 0; k < old->n_formers; k++)
        if ((int)k != leaving)
            copy->formers[copy->n_formers++] = old->formers[k];
    copy->formers[copy->n_formers++] = old->id;
    old->n_formers = 0;
    old->name = copy->name;
    copy->name = name;
    copy->backup_ms = old->backup_ms; /* backups go by name */
    copy->restore_point_ms = old->restore_point_ms;
    old->backup_ms = old->restore_point_ms = 0;
    copy->is_redis = old->is_redis && copy->kind == BUCKET_STRONG && !bucket_is_own(copy->id);
    old->is_redis = false;
    copy->is_restoring = old->is_restoring; /* it has the same records */
    copy->switched = old->pause.epoch;
    old->pause = (struct bucket_pause){
        .epoch = ring->epoch, .since_ms = old->pause.since_ms, .limit_ms = old->pause.limit_ms};
    copy->pause = old->pause;
}

int cutover_change(struct wire_ring *ring, const struct wire_bucket_request *order,
                   uint64_t wall_ms, struct arena *arena)
{
    struct bucket *list = buckets_copy(ring, arena), *old;

    if (!list)
        return -ERR_NO_MEMORY;
    if (order->order == BUCKET_RESUME) {
        for (size_t i = 0; i < ring->n_buckets; i++)
            if (is_resumed(ring, &list[i], order))
                list[i].pause = (struct bucket_pause){0};
        return 0;
    }
    old = &list[buckets_find(ring, order->bucket.id)];
    if (order->order == BUCKET_SWITCH) {
        exchange(ring, old, &list[buckets_find(ring, order->copy)]);
        if (tenant_limits_exchange(ring, order->bucket.id, order->copy, arena) < 0)
            return -ERR_NO_MEMORY;
        return indexes_rename(ring, list, arena);
    }
    old->pause =
        (struct bucket_pause){.epoch = ring->epoch, .copy = order->copy, .since_ms = wall_ms};
    if (ring->level >= LEVEL_TIMED_PAUSE)
        old->pause.limit_ms = order->pause_limit_ms;
    return 0;
}

/* ---- waiting for all members --------------------------------------------------------------- */

uint64_t cutover_awaited(const struct wire_ring *ring)
{
    uint64_t epoch = 0;

    for (size_t i = 0; i < n_defined(ring); i++)
        if (!ring->definitions[i].pause.is_reached)
            epoch = max_u64(epoch, ring->definitions[i].pause.epoch);
    return epoch;
}

int cutover_end_wait(struct wire_ring *ring, uint64_t epoch, struct arena *arena)
{
    struct bucket *list;

    if (!cutover_awaited(ring))
        return 0;
    list = buckets_copy(ring, arena);
    if (!list)
        return -ERR_NO_MEMORY;
    for (struct bucket *b = list; b < list + ring->n_buckets; b++) {
        if (!b->pause.epoch || b->pause.epoch > epoch)
            continue;
        if (b->pause.copy)
            b->pause.is_reached = true;
        else
            b->pause = (struct bucket_pause){0};
    }
    return 0;
}

/* ---- resuming without all members ---------------------------------------------------------- */

bool cutover_has_quorum(const struct wire_ring *ring, uint32_t partition, const bool *has_confirmed)
{
    uint32_t n_counted = 0, n_confirmed = 0;

    for (size_t at = partition * (size_t)ring->n_slots, s = 0; s < ring->n_slots; s++, at++) {
        n_counted += ring->slot_state[at] == SLOT_READY || ring->slot_state[at] == SLOT_REPLACING;
        n_confirmed += ring->slot_state[at] == SLOT_READY && has_confirmed[ring->slot_member[at]];
    }
    return n_confirmed >= quorum_need(LEVEL_QUORUM, n_counted);
}

/* True if the members that have not confirmed can finish no read of the bucket at quorum. A row
 * that waits may still be closed for them, and one that is being dropped may still be open. */
static bool is_fenced(const struct wire_ring *ring, uint32_t bucket, const bool *has_confirmed)
{
    if (bucket_is_own(bucket) && drop_fence_delays(ring, bucket, (struct order_span){0}))
        return false;
    for (uint32_t p = 0; !bucket_is_own(bucket) && p < wire_ring_n_shared(ring); p++)
        if (!cutover_has_quorum(ring, p, has_confirmed))
            return false;
    for (size_t i = 0; i < ring->n_bounds; i++) {
        uint32_t p = ring->bounds[i].partition;

        if (ring->bounds[i].bucket != bucket || (p == 0 && ring->level >= LEVEL_DROP_FENCE))
            continue;
        if (p == 0 || wire_own_row(ring, p)->waits_for ||
            !cutover_has_quorum(ring, p, has_confirmed))
            return false;
    }
    return true;
}

bool cutover_may_resume(const struct wire_ring *ring, const struct wire_bucket_request *order,
                        const bool *has_confirmed)
{
    bool have_all = true;

    for (size_t i = 0; i < ring->n_members; i++)
        have_all &= has_confirmed[i];
    for (size_t i = 0; i < n_defined(ring) && !have_all; i++) {
        const struct bucket *b = &ring->definitions[i];

        if (is_resumed(ring, b, order) && !b->pause.copy && successor_of(ring, b->id) &&
            !is_fenced(ring, b->id, has_confirmed))
            return false;
    }
    return true;
}
