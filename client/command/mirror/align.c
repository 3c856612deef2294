/* align: gives an existing bucket of the target the source's definition. Each cluster splits and
 * merges partitions by itself. A tenant's mirror changes nothing that other tenants depend on. */
#include <poll.h>

#include "client/command/mirror/mirror.h"
#include "client/command/shared/schema/apply.h"
#include "client/command/shared/schema/archive_marks.h"
#include "client/command/shared/schema/limit_json.h"
#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/results/policy.h"
#include "proto/time_period.h"

#define CUTOVER_LIMIT_MS 5000u /* after which the target ends the pause by itself */

/* ---- open, closed and pinned keys ---------------------------------------------------------- */

/* Clusters hash keys differently, so only the key or key prefix of a bound counts. */
static struct slice bound_of(const struct definition *d, size_t i)
{
    struct slice low = definition_span(d, i).low;

    return slice_of(low.data, low.len ? strnlen((const char *)low.data, low.len) : 0);
}

/* Advances *i to the last interval that begins at or before `low`, and returns its span. */
static struct order_span seek(const struct definition *d, struct slice low, size_t *i)
{
    while (*i + 1 < d->n_intervals && slice_compare(bound_of(d, *i + 1), low) <= 0)
        ++*i;
    return (struct order_span){low, *i + 1 < d->n_intervals ? bound_of(d, *i + 1) : slice_str("")};
}

static struct quoit_edit edit_of(const struct mirrored *b, enum quoit_change_kind kind,
                                 struct order_span span)
{
    struct quoit_edit e = {.size = sizeof(e), .kind = kind, .bucket = b->target};

    if (b->wanted.scheme == QUOIT_SCHEME_LIST && span.low.len > 0 &&
        span.high.len == span.low.len + 1 && slice_begins(span.high, span.low) &&
        span.high.data[span.low.len] == 1) {
        e.prefix = (struct quoit_bytes){span.low.data, span.low.len};
    } else {
        e.start = (struct quoit_bytes){span.low.data, span.low.len};
        e.end = (struct quoit_bytes){span.high.data, span.high.len};
    }
    return e;
}

static int commit(struct mirrored *b, const struct quoit_edit *edits, size_t n)
{
    struct mirror *m = b->mirror;
    struct quoit_result r;

    m->n_orders++;
    apply_edits(m->to.q, edits, n, &r);
    return mirror_judge(m, m->to.q, b->name, &r);
}

/* The watch may have missed a drop and its undrop, so the keys are compared. */
static int open_keys(struct mirrored *b, struct order_span span, size_t i)
{
    struct quoit_edit e = edit_of(b, QUOIT_CHANGE_OPEN, span),
                      erase = edit_of(b, QUOIT_CHANGE_DROP, span);
    const struct quoit_interval *v = b->wanted.intervals[i];
    struct quoit_result r;
    int code = tokens_forget(b);

    if (code != CLI_OK || (code = records_mark_dirty(b, span)) != CLI_OK)
        return code;
    e.tag = *v->tag ? v->tag : "any";
    e.lead = *v->lead ? v->lead : NULL;
    e.n_replicas = v->n_replicas;
    while (e.prefix.len > 0 && e.n_parts <= i &&
           slice_equal(bound_of(&b->wanted, i - e.n_parts), span.low))
        e.n_parts++;
    b->mirror->n_orders++;
    if (apply_edits(b->mirror->to.q, &e, 1, &r) != -QUOIT_ERR_REFUSED)
        return mirror_judge(b->mirror, b->mirror->to.q, b->name, &r);
    erase.is_now = true; /* the keys may be in the target's trash; and no node may have the lead */
    e.lead = NULL;
    apply_edits(b->mirror->to.q, &erase, 1, &r);
    return commit(b, &e, 1);
}

/* The mark comes first, or the period would read as empty in between. */
static int archive_period(struct mirrored *b, struct quoit_edit drop, uint64_t archive_id)
{
    struct quoit_fence_request mark = {.size = sizeof(mark),
                                       .order = QUOIT_FENCE_MARK,
                                       .bucket = b->target,
                                       .prefix = drop.prefix,
                                       .archive_id = archive_id};
    struct quoit_result r;

    drop.is_now = true;
    b->mirror->n_orders++;
    if (quoit_fence(b->mirror->to.q, &mark, NULL, NULL, &r) == 0)
        apply_edits(b->mirror->to.q, &drop, 1, &r);
    return mirror_judge(b->mirror, b->mirror->to.q, b->name, &r);
}

/* The target's steward would open the present period and those ahead again. */
static int drop_keys(struct mirrored *b, struct order_span span)
{
    const struct quoit_policy *p = &b->wanted.policy;
    const struct quoit_archive_mark *mark;
    struct quoit_edit e = edit_of(b, QUOIT_CHANGE_DROP, span);
    char now[QUOIT_PERIOD_NAME_BYTES] = "";
    uint32_t period;

    if (p->every && e.prefix.len > 0 && period_parse((enum period)p->every, span.low, &period) &&
        (mark = marks_find(p, period)))
        return archive_period(b, e, mark->id);
    if (!p->is_manual && quoit_period_name(p->every, quoit_time_ms(b->mirror->to.q), now) == 0 &&
        slice_compare(span.low, slice_str(now)) >= 0)
        return CLI_OK;
    return commit(b, &e, 1);
}

/* Steps back to an open interval that has other hashes of the key prefix `low`. */
static bool previous_part(const struct definition *d, struct slice low, size_t *i)
{
    return *i > 0 && slice_equal(bound_of(d, --*i), low) && !d->intervals[*i]->is_closed;
}

/* Has neither tag nor replicas if the target is placed well. A pin of some hashes holds for all,
 * since the target hashes differently. Its steward may be the first to cool an unpinned period. */
static struct quoit_edit pin_of(const struct mirrored *b, struct order_span span, size_t i,
                                size_t k, uint32_t n_shared)
{
    struct quoit_edit e = edit_of(b, QUOIT_CHANGE_PIN, span);
    const char *tag = b->wanted.intervals[i]->tag;
    uint32_t n_wanted = b->wanted.intervals[i]->n_replicas, n_there = 0;

    while (!*tag && previous_part(&b->wanted, span.low, &i))
        tag = b->wanted.intervals[i]->tag;
    do {
        const struct quoit_interval *there = b->there.intervals[k];

        if (strcmp(tag, there->tag) != 0 &&
            (*tag || strcmp(there->tag, b->wanted.policy.cold) != 0))
            e.tag = *tag ? tag : "any";
        n_there = max_u32(n_there, there->n_replicas ? there->n_replicas : n_shared);
    } while (previous_part(&b->there, span.low, &k));
    e.n_replicas = n_wanted > n_there ? n_wanted : 0; /* they cannot be lowered */
    return e;
}

/* Pins go into one plan, since a global index may need one tag for the whole bucket. The bucket's
 * records wait until a pass finds all its tags in place. */
static int align_intervals(struct mirrored *b, uint32_t n_shared)
{
    const struct mirror *m = b->mirror;
    struct order_span rest = key_range_span(b->wanted.scheme == QUOIT_SCHEME_LIST ? &m->bare_key
                                                                                  : &m->keys),
                      span;
    struct quoit_edit pins[LIMIT_CHANGES_MAX];
    size_t i = 0, k = 0, n_pins = 0;
    int code = CLI_OK;

    do {
        bool is_closed;

        span = order_span_common(
            rest, order_span_common(seek(&b->wanted, rest.low, &i), seek(&b->there, rest.low, &k)));
        is_closed = b->wanted.intervals[i]->is_closed;
        if (is_closed != b->there.intervals[k]->is_closed) {
            if (code == CLI_OK)
                code = is_closed ? drop_keys(b, span) : open_keys(b, span, i);
        } else if (!is_closed) {
            struct quoit_edit pin = pin_of(b, span, i, k, n_shared);

            b->is_held |= pin.tag && strcmp(pin.tag, "any") != 0;
            if ((pin.tag || pin.n_replicas) && n_pins < LIMIT_CHANGES_MAX)
                pins[n_pins++] = pin;
        }
        rest.low = span.high;
    } while (!slice_equal(span.high, rest.high));
    return code <= CLI_OK && n_pins > 0 ? mirror_worse(code, commit(b, pins, n_pins)) : code;
}

/* ---- settings, indexes and limits ---------------------------------------------------------- */

/* Names a newer field only if one side uses it, since the target's nodes may not know it. */
static uint32_t fields_to_set(const struct definition *d, const struct definition *there)
{
    struct wire_policy wanted = policy_to_wire(&d->policy), held = policy_to_wire(&there->policy);

    return policy_fields_of(wanted.every) &
           (POLICY_FIELDS_0_4 | policy_fields_used(&wanted) | policy_fields_used(&held));
}

static void align_settings(struct mirrored *b, uint32_t level)
{
    const struct definition *d = &b->wanted, *there = &b->there;
    struct quoit_bucket bucket = {.id = b->target,
                                  .name = json_string_value(json_object_get(there->json, "name")),
                                  .ttl_ms = d->ttl_ms};
    uint32_t fields = fields_to_set(d, there);
    struct quoit *q = b->mirror->to.q;

    if (d->ttl_ms != there->ttl_ms)
        mirror_sent(b,
                    quoit_buckets_async(q, QUOIT_BUCKET_SET, &bucket, NULL, NULL, mirror_done, b));
    if (d->feed_ms && d->feed_ms != there->feed_ms)
        mirror_sent(
            b, quoit_bucket_set_feed_async(q, &bucket, d->feed_ms, NULL, NULL, mirror_done, b));
    if (d->is_redis != there->is_redis && !b->replaced)
        mirror_sent(
            b, quoit_buckets_async(q, d->is_redis ? QUOIT_BUCKET_REDIS_ON : QUOIT_BUCKET_REDIS_OFF,
                                   &bucket, NULL, NULL, mirror_done, b));
    if (b->state.is_restoring != b->is_marked && level >= LEVEL_RESTORE_MARKS)
        mirror_sent(b, quoit_buckets_async(
                           q, b->is_marked ? QUOIT_BUCKET_RESTORING_OFF : QUOIT_BUCKET_RESTORING_ON,
                           &bucket, NULL, NULL, mirror_done, b));
    if (d->scheme &&
        !json_equal(json_object_get(d->json, "policy"), json_object_get(there->json, "policy")))
        mirror_sent(b, quoit_bucket_set_policy_async(q, &bucket, &d->policy, fields, NULL, NULL,
                                                     mirror_done, b));
}

/* True if it drops any. One that has changed may block a pin, and is created in the next pass. */
static bool drop_indexes(struct mirrored *b)
{
    struct quoit *q = b->mirror->to.q;
    size_t n_before = b->mirror->n_orders;

    for (size_t i = 0; i < b->there.n_indexes && b->mirror->tenant.len == 0; i++) {
        struct quoit_index index = b->there.indexes[i];
        const struct quoit_index *wanted = definition_index(&b->wanted, index.name);

        index.bucket = b->sync.target.bucket;
        if (!wanted || !definition_same_index(wanted, &index) ||
            strcmp(wanted->tag, index.tag) != 0)
            mirror_sent(b, quoit_index_drop_async(q, &index, NULL, NULL, mirror_done, b));
    }
    return b->mirror->n_orders > n_before;
}

static void create_indexes(struct mirrored *b)
{
    struct quoit *q = b->mirror->to.q;

    for (size_t i = 0; i < b->wanted.n_indexes; i++) {
        struct quoit_index index = b->wanted.indexes[i];

        index.bucket = b->sync.target.bucket;
        if (!definition_index(&b->there, index.name))
            mirror_sent(b, quoit_index_create_async(q, &index, NULL, NULL, mirror_done, b));
    }
}

static void align_limits(struct mirrored *b, const struct definition *naming)
{
    const struct mirror *m = b->mirror;

    for (size_t i = 0; i < naming->n_limits; i++) {
        const char *part = naming->limits[i].first_part;
        struct quoit_limit l = definition_limit(&b->wanted, part);
        struct quoit_limit old = definition_limit(&b->there, part);

        l.bucket = b->target;
        if ((m->tenant.len == 0 || slice_equal(m->tenant, slice_str(part))) &&
            !limits_equal(&l, &old))
            mirror_sent(
                b, quoit_limit_set_async(m->to.q, &l, QUOIT_LIMIT_ALL, NULL, NULL, mirror_done, b));
    }
}

/* Returns an exit code for a switchover, which would make the tenant writable in two clusters. */
static int report_unfenced(struct mirrored *b, const struct standby_tenant *t)
{
    const struct mirror *m = b->mirror;
    struct text why = text_format(
        "the tenant %s of %s has its primary in another cluster, and would become writable in the "
        "target. Drop its partitions in the source%s",
        text_shown(t->prefix, CLI_REASON_BYTES).s, b->name,
        m->tenant.len ? "" : ", or run `quoit admin upgrade 7` on the target");

    if (m->follows_replicas)
        return report_exit(CLI_SAFETY, "mirror: refused: %s.", why.s);
    if (!b->has_warned)
        report("mirror: warning: after a promotion, %s.", why.s);
    b->has_warned = true;
    return CLI_OK;
}

/* may_remove: the keys that the source has dropped are closed in the target. */
static int align_standby_tenants(struct mirrored *b, uint32_t level, bool may_remove)
{
    const struct standby_tenants *wanted = &b->wanted.standby_tenants,
                                 *there = &b->there.standby_tenants;
    struct mirror *m = b->mirror;
    bool can_fence = level >= LEVEL_STANDBY_ROLES && m->tenant.len == 0;
    struct quoit_result r = {0};

    for (size_t i = 0; i < wanted->n && r.code == 0; i++) {
        const struct standby_tenant *t = &wanted->list[i],
                                    *old = standby_tenants_find(there, t->prefix);

        if (!can_fence && (!m->tenant.len ||
                           (b->wanted.scheme == QUOIT_SCHEME_RANGE &&
                            t->prefix.len > m->tenant.len && slice_begins(t->prefix, m->tenant))))
            return report_unfenced(b, t);
        if (!can_fence || (old && !strcmp(old->primary, t->primary)))
            continue;
        m->n_orders++;
        standby_tenant_carry(&m->to, b->target, t, true, m->run, &r);
    }
    for (size_t i = 0; can_fence && may_remove && i < there->n && r.code == 0; i++) {
        if (standby_tenants_find(wanted, there->list[i].prefix))
            continue;
        m->n_orders++;
        standby_tenant_carry(&m->to, b->target, &there->list[i], false, m->run, &r);
    }
    return mirror_judge(m, m->to.q, b->name, &r);
}

int align_bucket(struct mirrored *b, const struct quoit_status *target)
{
    struct mirror *m = b->mirror;
    struct quoit_result r = {0};
    int code = drop_indexes(b) ? mirror_await(m, m->to.q) : CLI_OK;

    if (b->wanted.scheme && code <= CLI_OK)
        code = mirror_worse(code, align_intervals(b, target->n_replicas));
    if (!marks_equal(&b->wanted.policy, &b->there.policy))
        marks_carry(m->to.q, b->target, &b->wanted.policy, &b->there.policy, &r);
    code = mirror_worse(code, mirror_judge(m, m->to.q, b->name, &r));
    if (code <= CLI_OK)
        code = mirror_worse(code, align_standby_tenants(b, target->level, code == CLI_OK));
    if (m->tenant.len == 0)
        align_settings(b, target->level);
    if (!b->is_held)
        create_indexes(b);
    if (!b->replaced) { /* limits stay with the name */
        align_limits(b, &b->wanted);
        align_limits(b, &b->there);
    }
    return code;
}

/* ---- once the records are complete --------------------------------------------------------- */

static void forget_mark(struct mirrored *b, struct quoit_archive_mark mark)
{
    for (uint32_t n = mark.first; n < mark.end; n++) {
        const struct quoit_archive_mark *wanted = marks_find(&b->wanted.policy, n);
        struct period_name name = period_name((enum period)b->there.policy.every, n);
        struct quoit_fence_request forget = {.size = sizeof(forget),
                                             .order = QUOIT_FENCE_FORGET,
                                             .bucket = b->target,
                                             .prefix = {name.s, strlen(name.s)}};

        if (wanted && wanted->id == mark.id)
            continue;
        mirror_sent(b, quoit_fence_async(b->mirror->to.q, &forget, NULL, NULL, mirror_done, b));
        b->mirror->is_aligned = false;
    }
}

static int cut_over(struct mirrored *b)
{
    struct quoit_bucket old = {.id = b->replaced, .name = b->name};
    struct quoit_buckets told = {.size = sizeof(told)};
    uint64_t last_ms = clock_ms() + CUTOVER_LIMIT_MS, pause = 0;
    struct quoit *q = b->mirror->to.q;
    struct quoit_result r;

    b->mirror->is_aligned = false;
    quoit_bucket_switch(q, QUOIT_SWITCH_PAUSE_FOR, &old, b->target, CUTOVER_LIMIT_MS, &told, NULL,
                        &r);
    for (size_t i = 0; i < told.n_buckets; i++)
        pause = told.buckets[i].id == old.id ? told.states[i]->pause : pause;
    while (pause &&
           quoit_bucket_switch(q, QUOIT_SWITCH_EXCHANGE, &old, b->target, pause, NULL, NULL, &r) ==
               -QUOIT_ERR_REFUSED &&
           clock_ms() < last_ms)
        poll(NULL, 0, COPY_POLL_MS);
    return mirror_judge(b->mirror, q, b->name, &r);
}

int align_complete_bucket(struct mirrored *b)
{
    int code;

    if (!marks_equal(&b->wanted.policy, &b->there.policy))
        for (size_t i = 0; i < b->there.policy.n_archived; i++)
            forget_mark(b, b->there.policy.archived[i]);
    code = mirror_await(b->mirror, b->mirror->to.q);
    return code == CLI_OK && b->replaced ? cut_over(b) : code;
}
