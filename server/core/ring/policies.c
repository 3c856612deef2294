/* policies: see policies.h. */
#include "server/core/ring/policies.h"

#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/time_period.h"
#include "server/core/ring/archive_marks.h"

/* What the administrator of a bucket may ask for. The longest retention of any feed holds for the
 * tombstones of all buckets with a feed; a week covers a reader's outage over a holiday. */
#define TENANT_FEED_MS_MAX (7ull * 24 * 3600 * 1000)
#define TENANT_PARTITIONS_MAX (LIMIT_PARTITIONS_MAX / 16)

_Static_assert(POLICY_BYTES_MIN == 64000 && POLICY_AHEAD_MAX == 100 && POLICY_PARTS_MAX == 256 &&
                   LIMIT_TAG_BYTES == 32 && LIMIT_REPLICAS_MAX == 7 &&
                   TENANT_PARTITIONS_MAX == 1024,
               "the sentences below name the limits");

static const char *periods_fault(const struct wire_policy *p)
{
    if (p->ahead > POLICY_AHEAD_MAX)
        return "--ahead is at most 100";
    if (p->parts > POLICY_PARTS_MAX)
        return "--parts of a time bucket is at most 256";
    if (p->replicas > LIMIT_REPLICAS_MAX)
        return "--replicas is at most 7";
    if (p->keep_ms > LIMIT_TTL_MS || p->cold_after_ms > LIMIT_TTL_MS)
        return "--keep and --cold-after are at most 100 years";
    if ((p->tag.len && !wire_tag_is_valid(p->tag)) ||
        (p->cold.len && !wire_tag_is_valid(p->cold)) ||
        (p->lead.len && !wire_tag_is_valid(p->lead)))
        return "a tag has 1 to 32 letters, digits, '-', '_' and '.', and begins with a letter or a "
               "digit";
    if (p->cold_after_ms && !p->cold.len)
        return "--cold-after needs the tag of the cold nodes, as in --cold hdd";
    if (p->cold.len && p->keep_ms && p->cold_after_ms >= p->keep_ms)
        return "periods would be dropped before they move: make --cold-after shorter than --keep";
    return NULL;
}

const char *policies_fault(enum scheme scheme, const struct wire_policy *p)
{
    if (scheme == SCHEME_SHARED)
        return "a bucket on the shared ring has no partitions of its own to split or to keep: "
               "create one with --by range, --by list, --by time or --by hash";
    if (p->split_bytes && p->split_bytes < POLICY_BYTES_MIN)
        return "--split-size is at least 64K";
    if (p->every > PERIOD_YEAR || (p->every && scheme != SCHEME_LIST))
        return "--every goes with --by time, and is hour, day, month or year";
    if (!archive_marks_are_sound(p))
        return "archive marks are ascending ranges of a time bucket's periods";
    if (p->every)
        return periods_fault(p);
    if (policy_fields_used(p) & policy_fields(POLICY_SCOPE_PERIODS) & ~(uint32_t)POLICY_PARTS)
        return "--ahead, --keep and --cold are for a bucket that was created with --by time";
    if (p->parts || p->tag.len || p->replicas)
        return "only a time bucket has settings for new partitions: use `quoit admin partitions "
               "split` for --parts, and `pin` for --on and --replicas";
    if (p->lead.len)
        return "only a time bucket has a --lead for new partitions: use `quoit admin partitions "
               "pin`";
    return NULL;
}

struct wire_policy policies_of_order(const struct wire_bucket_request *order,
                                     const struct wire_policy *held)
{
    const struct wire_policy *asked = policy_of(&order->bucket);
    const struct wire_layout *l = order->layout;
    struct wire_policy p = held ? *held : (struct wire_policy){.every = asked->every};

    policy_merge(&p, asked, held ? order->sets : UINT32_MAX);
    if (!held) {
        p.archived = asked->archived;
        p.n_archived = asked->n_archived;
    }
    if (l && p.every) {
        p.parts = l->parts ? l->parts : p.parts;
        p.replicas = l->replicas ? l->replicas : p.replicas;
        p.lead = l->lead.len ? policy_tag_of(l->lead) : p.lead;
        p.tag = l->tag.len ? policy_tag_of(l->tag) : p.tag;
    }
    return p;
}

void policies_begin_on_demand(struct wire_policy *p, const struct wire_bucket_request *order,
                              uint32_t level)
{
    const struct wire_policy *asked = policy_of(&order->bucket);

    if (!p->every || level < LEVEL_ON_DEMAND)
        return;
    memcpy(p->on_demand, asked->on_demand, sizeof(p->on_demand));
    p->n_on_demand = asked->n_on_demand;
    if (p->n_on_demand == 0 && order->layout->n_pieces == 0)
        p->on_demand[p->n_on_demand++] = 0;
}

bool policies_has_room(const struct wire_ring *ring, const struct wire_policy *p, uint32_t number,
                       size_t n_before, uint64_t wall_ms)
{
    size_t n = ring->n_partitions + (n_before + 1) * max_u64(p->parts, 1);
    size_t n_max = LIMIT_PARTITIONS_MAX * POLICIES_ON_DEMAND_PERCENT / 100;

    for (size_t i = 0; i < ring->n_rows && n > n_max; i++)
        n -= ring->rows[i].area == 0;
    return n <= n_max || number >= period_at(p->every, wall_ms);
}

uint64_t policies_n_kept(const struct wire_policy *p)
{
    return (period_at(p->every, p->keep_ms) + 1ull + policy_ahead(p)) * max_u64(p->parts, 1);
}

static bool keeps_too_many(const struct wire_policy *held, const struct wire_policy *p)
{
    if (!held->every || !held->keep_ms)
        return false;
    return !p->keep_ms ||
           (p->keep_ms > held->keep_ms && policies_n_kept(p) > TENANT_PARTITIONS_MAX);
}

/* A setting that the cluster's administrator has made may be repeated, and made more modest. */
const char *policies_shared_cost(const struct bucket *held, const struct wire_bucket_request *order)
{
    const struct wire_policy *old = policy_of(held ? held : &(struct bucket){0});
    struct wire_policy p;

    if (order->order == BUCKET_SET_FEED &&
        order->bucket.feed_ms > max_u64(held ? held->feed_ms : 0, TENANT_FEED_MS_MAX))
        return "a --feed of more than 7 days, which keeps other buckets' tombstones too,";
    if (order->order != BUCKET_SET_POLICY)
        return NULL;
    p = policies_of_order(order, old);
    if (policy_split_bytes(&p) < min_u64(policy_split_bytes(old), POLICY_BYTES_DEFAULT))
        return "a --split-size below the default, which uses up partitions,";
    if (policy_split_rate(&p) < min_u32(policy_split_rate(old), POLICY_RATE_DEFAULT))
        return "a --split-rate below the default, which uses up partitions,";
    if (held ? keeps_too_many(old, &p) : (order->sets & POLICY_KEEP) != 0)
        return "a longer --keep that takes more than 1024 partitions";
    return NULL;
}

bool policies_shortens_grace(const struct bucket *held, const struct wire_bucket_request *order,
                             uint64_t grace_ms)
{
    const struct wire_policy *old = policy_of(held ? held : &(struct bucket){0});
    struct wire_policy p;

    if (order->order != BUCKET_SET_POLICY)
        return false;
    p = policies_of_order(order, old);
    if (!held)
        return (order->sets & (POLICY_KEEP | POLICY_IS_MANUAL)) != 0;
    return p.every && p.keep_ms && !p.is_manual && grace_ms > period_begin_ms(p.every, 1) &&
           (!old->keep_ms || old->is_manual || p.keep_ms < old->keep_ms);
}
