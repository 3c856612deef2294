/* plan: see plan.h. */
#include "client/command/admin/schema/plan.h"

#include <inttypes.h>
#include <stdarg.h>

#include "client/command/admin/schema/bucket_setting.h"
#include "client/command/shared/schema/definition_diff.h"
#include "client/command/shared/schema/limit_json.h"
#include "client/command/shared/schema/members.h"
#include "client/command/shared/text/permissions.h"
#include "client/command/shared/views/index_view.h"
#include "proto/base/c_string.h"
#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/time_period.h"

#define KEY_SHOWN_BYTES 100u

__attribute__((format(printf, 4, 5))) static struct step *add(struct schema_plan *p,
                                                              enum step_kind kind,
                                                              struct schema_bucket *bucket,
                                                              const char *format, ...)
{
    struct step *step = arena_alloc(p->arena, sizeof(*step));
    const char *kept;
    struct text text;
    va_list list;

    va_start(list, format);
    vsnprintf(text.s, sizeof(text.s), format, list);
    va_end(list);
    kept = c_string_keep(p->arena, slice_str(text.s));
    p->has_failed |= !step || !kept;
    if (!step || !kept)
        return &p->spare;
    *step = (struct step){.kind = kind, .text = kept, .bucket = bucket};
    *p->end = step;
    p->end = &step->next;
    return step;
}

static struct text shown(struct slice key)
{
    return text_shown(key, KEY_SHOWN_BYTES);
}

/* ---- properties ---------------------------------------------------------------------------- */

/* 0 stands for an endless time. */
static bool is_shorter(uint64_t ms, uint64_t before_ms)
{
    return ms && (!before_ms || ms < before_ms);
}

static uint64_t retention_ms(const struct definition *d)
{
    return d->policy.is_manual ? 0 : d->policy.keep_ms;
}

/* "ttl 30d -> 7d", or "" if it stays. */
static struct text change_of(const struct bucket_setting *s, const struct definition *d,
                             const struct definition *there)
{
    struct text from = setting_text(s, there), to = setting_text(s, d);

    return setting_applies(s, d) && strcmp(from.s, to.s) != 0
               ? text_format("%s %s -> %s", s->name, text_safe(from.s).s, to.s)
               : (struct text){""};
}

static void plan_policy(struct schema_plan *p, struct schema_bucket *b,
                        const struct definition *there)
{
    const struct definition *d = &b->definition;
    const struct bucket_setting *s;
    struct text changes = {""};
    uint32_t fields = 0;
    struct step *step;

    for (size_t i = SETTING_POLICY; (s = setting_at(i)); i++) {
        struct text change = change_of(s, d, there);

        if (*change.s)
            text_append(&changes, "%s%s", fields ? ", " : "", change.s);
        fields |= *change.s ? s->policy_bit : 0;
    }
    if (!fields)
        return;
    step = add(p, STEP_POLICY, b, "set bucket %s: %s", b->name, changes.s);
    step->policy_fields = fields;
    if (is_shorter(retention_ms(d), retention_ms(there)))
        step->risk = "older periods will be dropped";
    else if (fields & QUOIT_POLICY_TAG && *there->policy.tag)
        step->risk = "new periods will leave the nodes that the bucket is pinned to";
}

static void plan_properties(struct schema_plan *p, struct schema_bucket *b,
                            const struct definition *there)
{
    const struct definition *d = &b->definition;
    const struct {
        enum step_kind kind;
        const char *risk;
    } rows[] = {
        [SETTING_TTL] = {STEP_TTL, is_shorter(d->ttl_ms, there->ttl_ms)
                                       ? "values that are put from now on will expire sooner"
                                       : NULL},
        [SETTING_FEED] = {STEP_FEED, d->feed_ms < there->feed_ms
                                         ? "watches and backups may lose their place in the feed"
                                         : NULL},
        [SETTING_REDIS] = {STEP_REDIS}};

    for (size_t i = 0; i < SETTING_POLICY; i++) {
        struct text change = change_of(setting_at(i), d, there);

        if (*change.s)
            add(p, rows[i].kind, b, "set bucket %s: %s", b->name, change.s)->risk = rows[i].risk;
    }
    plan_policy(p, b, there);
}

/* ---- partitions ---------------------------------------------------------------------------- */

/* Keys that lie in one range of the file, and in one of the cluster. */
struct overlap {
    struct schema_bucket *bucket;
    const struct schema_range *wanted, *there;
    struct order_span span;
};

static struct text keys_of(const struct overlap *o)
{
    const struct definition *d = &o->bucket->definition;
    struct text keys = text_format("%s", order_span_is_all(o->span) ? "all keys" : "the keys");

    if (o->wanted->is_tenant)
        return text_format("tenant %s of %s", shown(range_key(d, o->span.low)).s, o->bucket->name);
    if (o->span.low.len > 0)
        text_append(&keys, " from %s", shown(range_key(d, o->span.low)).s);
    if (o->span.high.len > 0)
        text_append(&keys, " below %s", shown(range_key(d, o->span.high)).s);
    text_append(&keys, " of %s", o->bucket->name);
    return keys;
}

static struct step *add_edit(struct schema_plan *p, const struct overlap *o, struct quoit_edit e,
                             const char *verb)
{
    const struct definition *d = &o->bucket->definition;
    struct slice low = range_key(d, o->span.low), high = range_key(d, o->span.high);
    bool is_nameable =
        !range_splits_hashes(d, o->span.low) && !range_splits_hashes(d, o->span.high);
    struct text text = text_format("%s %s", verb, keys_of(o).s);
    struct step *step;

    if (e.tag)
        text_append(&text, ", on %s", e.tag);
    if (e.lead)
        text_append(&text, ", lead %s", e.lead);
    if (e.n_replicas)
        text_append(&text, ", replicas %u", e.n_replicas);
    if (e.n_parts > 1)
        text_append(&text, ", with each partition split into %u", e.n_parts);
    if (!is_nameable)
        return add(p, STEP_REFUSED, NULL,
                   "cannot %s: its partitions are placed one by one. Use `quoit admin partitions`",
                   text.s);
    e.size = sizeof(e);
    if (o->wanted->is_tenant) {
        e.prefix = (struct quoit_bytes){low.data, low.len};
    } else {
        e.start = (struct quoit_bytes){low.data, low.len};
        e.end = (struct quoit_bytes){high.data, high.len};
    }
    step = add(p, STEP_PARTITIONS, o->bucket, "%s", text.s);
    step->edit = e;
    return step;
}

static void plan_split(struct schema_plan *p, const struct overlap *o)
{
    const struct schema_range *w = o->wanted, *t = o->there;
    uint32_t n_there = w->is_tenant && !t->is_tenant ? 1 : t->n_parts;
    uint32_t n_parts = n_there ? (w->n_parts + n_there - 1) / n_there : 0;
    bool lacks_bound = slice_equal(o->span.low, w->low) && !slice_equal(t->low, w->low) &&
                       (w == o->bucket->ranges.list || !w[-1].is_tenant);

    if (w->n_parts && w->n_parts < n_there)
        add(p, STEP_KEPT, NULL, "the %u parts of %s", n_there, keys_of(o).s);
    if (n_parts > 1 && n_parts * n_there != w->n_parts)
        add(p, STEP_REFUSED, NULL,
            "cannot split the %u parts of %s into %u: choose a multiple of %u", n_there,
            keys_of(o).s, w->n_parts, n_there);
    else if (n_parts > 1 || lacks_bound)
        add_edit(
            p, o,
            (struct quoit_edit){.kind = QUOIT_CHANGE_SPLIT, .n_parts = n_parts > 1 ? n_parts : 0},
            "partition");
}

static void plan_pin(struct schema_plan *p, const struct overlap *o, uint32_t n_shared)
{
    const struct placement *w = &o->wanted->placement, *t = &o->there->placement;
    uint32_t n_there = t->n_replicas ? t->n_replicas : n_shared;
    struct quoit_edit e = {.kind = QUOIT_CHANGE_PIN,
                           .tag = *w->tag && strcmp(w->tag, t->tag) != 0 ? w->tag : NULL,
                           .lead = *w->lead && strcmp(w->lead, t->lead) != 0 ? w->lead : NULL,
                           .n_replicas = w->n_replicas > n_there ? w->n_replicas : 0};

    if (w->n_replicas && w->n_replicas < n_there)
        add(p, STEP_REFUSED, NULL,
            "cannot lower the replicas of %s from %u to %u: `quoit admin bucket copy` can",
            keys_of(o).s, n_there, w->n_replicas);
    if (!w->n_replicas && n_there != n_shared)
        add(p, STEP_KEPT, NULL, "the %s of %s", text_counted(n_there, "replica").s, keys_of(o).s);
    if (*t->tag && !*w->tag)
        add(p, STEP_KEPT, NULL, "the pin of %s on %s", keys_of(o).s, t->tag);
    if (*t->lead && !*w->lead)
        add(p, STEP_KEPT, NULL, "the lead %s of %s", t->lead, keys_of(o).s);
    if (e.tag || e.lead || e.n_replicas)
        add_edit(p, o, e, "pin")->risk =
            e.tag && *t->tag ? "the data will leave the nodes that it is pinned to" : NULL;
}

static void plan_overlap(struct schema_plan *p, const struct overlap *o, uint32_t n_shared)
{
    const struct placement *w = &o->wanted->placement;

    if (w->is_closed && !o->there->placement.is_closed) {
        add(p, STEP_KEPT, NULL, "%s, which are open", keys_of(o).s);
    } else if (!w->is_closed && o->there->placement.is_closed) {
        add_edit(p, o,
                 (struct quoit_edit){.kind = QUOIT_CHANGE_OPEN,
                                     .tag = *w->tag ? w->tag : NULL,
                                     .lead = *w->lead ? w->lead : NULL,
                                     .n_replicas = w->n_replicas,
                                     .n_parts = o->wanted->n_parts},
                 "open");
    } else if (!w->is_closed) {
        plan_split(p, o);
        plan_pin(p, o, n_shared);
    }
}

static struct order_span span_of(struct ranges all, const struct schema_range *r)
{
    return (struct order_span){r->low, r + 1 < all.list + all.n ? r[1].low : slice_str("")};
}

/* A tenant that the file does not name has been opened, pinned or dropped at run time. */
static void plan_partitions(struct schema_plan *p, struct schema_bucket *b, struct ranges there,
                            uint32_t n_shared)
{
    struct overlap o = {b, b->ranges.list, there.list};
    size_t n_others = 0;

    do {
        struct order_span w = span_of(b->ranges, o.wanted), t = span_of(there, o.there);

        o.span = order_span_common(w, t);
        if (o.there->is_tenant && !o.wanted->is_tenant)
            n_others += !o.there->placement.is_closed;
        else
            plan_overlap(p, &o, n_shared);
        o.wanted += slice_equal(w.high, o.span.high);
        o.there += slice_equal(t.high, o.span.high);
    } while (o.span.high.len > 0);
    if (n_others > 0)
        add(p, STEP_KEPT, NULL, "%s of %s", text_counted(n_others, "tenant").s, b->name);
}

/* ---- indexes and limits -------------------------------------------------------------------- */

static bool has_several_pins(const struct schema_bucket *a, const struct schema_bucket *b)
{
    const char *tag = NULL;

    for (size_t i = 0; i < a->ranges.n + b->ranges.n; i++) {
        const struct placement *p =
            &(i < a->ranges.n ? &a->ranges.list[i] : &b->ranges.list[i - a->ranges.n])->placement;

        if (p->is_closed || (i >= a->ranges.n && !*p->tag))
            continue;
        if (tag && strcmp(tag, p->tag) != 0)
            return true;
        tag = p->tag;
    }
    return false;
}

static void plan_indexes(struct schema_plan *p, struct schema_bucket *b,
                         const struct schema_bucket *held)
{
    const struct definition *d = &b->definition, *there = &held->definition;
    size_t n_all = d->n_indexes;

    for (const struct quoit_index *x = d->indexes; x < d->indexes + d->n_indexes; x++) {
        const struct quoit_index *old = definition_index(there, x->name);

        if (old && (!definition_same_index(x, old) || (*x->tag && strcmp(x->tag, old->tag) != 0)))
            add(p, STEP_REFUSED, NULL,
                "index %s of %s exists with another definition: give the new one another name, "
                "or drop the old one with `quoit admin index drop`",
                x->name, b->name);
        else if (!old && x->is_global && !*x->tag && has_several_pins(b, held))
            add(p, STEP_REFUSED, NULL,
                "the partitions of %s have different pins, so its global index %s needs "
                "`index-on`, with a tag or any",
                b->name, x->name);
        else if (!old)
            add(p, STEP_INDEX, b, "create %s index %s of %s: %s", index_kind(x), x->name, b->name,
                text_safe(index_definition(x).s).s)
                ->index = x;
    }
    for (size_t i = 0; i < there->n_indexes; i++) {
        if (definition_index(d, there->indexes[i].name))
            continue;
        add(p, STEP_KEPT, NULL, "index %s of %s", there->indexes[i].name, b->name);
        n_all++;
    }
    if (n_all > QUOIT_INDEXES_MAX)
        add(p, STEP_REFUSED, NULL, "bucket %s would have more than %u indexes: drop one first",
            b->name, QUOIT_INDEXES_MAX);
}

static struct text limit_text(const struct quoit_limit *l)
{
    struct text text = {""};

    if (l->quota_bytes)
        text_append(&text, ", quota %s", setting_size_text(l->quota_bytes).s);
    if (l->rate)
        text_append(&text, ", rate %" PRIu64, l->rate);
    if (l->byte_rate)
        text_append(&text, ", byte-rate %s", setting_size_text(l->byte_rate).s);
    return text_format("%s", *text.s ? text.s + 2 : "none");
}

static void plan_limits(struct schema_plan *p, struct schema_bucket *b,
                        const struct definition *there)
{
    const struct definition *d = &b->definition;
    size_t n_named = 0;

    for (const struct quoit_limit *l = d->limits; l < d->limits + d->n_limits; l++) {
        struct quoit_limit old = definition_limit(there, l->first_part);

        n_named += !limits_equal(&old, &(struct quoit_limit){0});
        if (!limits_equal(l, &old))
            add(p, STEP_LIMIT, b, "limit %s%s%s%s: %s -> %s", *l->first_part ? "tenant " : "bucket",
                shown(slice_str(l->first_part)).s, *l->first_part ? " of " : " ", b->name,
                limit_text(&old).s, limit_text(l).s)
                ->limit = l;
    }
    if (there->n_limits > n_named)
        add(p, STEP_KEPT, NULL, "%s of %s", text_counted(there->n_limits - n_named, "limit").s,
            b->name);
}

/* ---- buckets ------------------------------------------------------------------------------- */

static const struct schema_bucket *find_bucket(const struct schema *s, const char *name)
{
    for (size_t i = 0; i < s->n_buckets; i++)
        if (!strcmp(s->buckets[i].name, name))
            return &s->buckets[i];
    return NULL;
}

static uint32_t level_of(const struct definition *d)
{
    uint32_t level = max_u32(definition_level(d), d->is_redis ? LEVEL_DATABASES : 0);

    for (size_t i = 0; i < d->n_intervals; i++)
        level = max_u32(level, *d->intervals[i]->lead ? LEVEL_REGIONS : 0);
    for (const struct quoit_index *x = d->indexes; x < d->indexes + d->n_indexes; x++)
        level = max_u32(level, *x->order_by || strchr(x->path, ',') ? LEVEL_COMPOSITE_INDEXES : 0);
    return level;
}

/* The nodes judge the pins of an existing bucket's partitions. What stays needs no check. */
static void check_cluster(struct schema_plan *p, const struct schema_bucket *b,
                          const struct definition *there, const struct quoit_status *status)
{
    const struct definition *d = &b->definition;
    const char *const tags[] = {d->policy.tag, d->policy.cold};
    const char *const old_tags[] = {there ? there->policy.tag : "",
                                    there ? there->policy.cold : ""};
    struct definition added = {.intervals = d->intervals,
                               .n_intervals = there ? 0 : d->n_intervals};
    const char *tag;

    for (size_t i = 0; i < d->n_indexes; i++)
        if (!there || !definition_index(there, d->indexes[i].name))
            added.indexes[added.n_indexes++] = d->indexes[i];
    tag = members_missing_tag(&added, status);
    for (size_t i = 0; i < 2 && !tag; i++)
        if (*tags[i] && strcmp(tags[i], old_tags[i]) != 0 && members_count(status, tags[i]) == 0)
            tag = tags[i];
    for (size_t i = 0; i < added.n_intervals; i++)
        p->n_new_partitions += !d->intervals[i]->is_closed;
    for (size_t i = 0; i < added.n_indexes; i++)
        p->n_new_buckets += added.indexes[i].is_global;
    p->n_new_buckets += !there;
    if (tag)
        add(p, STEP_REFUSED, NULL,
            "bucket %s has a pin to %s, and too few nodes have that tag: `quoit admin tag NODE %s`",
            b->name, tag, tag);
    if (level_of(d) > status->level)
        add(p, STEP_REFUSED, NULL, "bucket %s needs cluster level %u: run `quoit admin upgrade`",
            b->name, level_of(d));
}

static void describe_layout(const struct schema_bucket *b, struct text *out)
{
    const struct definition *d = &b->definition;

    if (d->policy.every)
        text_append(out, ", every %s", period_word((enum period)d->policy.every));
    for (const struct schema_range *r = b->ranges.list; r < b->ranges.list + b->ranges.n; r++) {
        const struct placement *at = &r->placement;
        bool is_rest = r > b->ranges.list && r[-1].is_tenant && !r->is_tenant;

        if (at->is_closed || is_rest)
            continue;
        if (r->low.len > 0)
            text_append(out, "; %s %s", r->is_tenant ? "tenant" : "from",
                        shown(range_key(d, r->low)).s);
        if (*at->tag)
            text_append(out, ", on %s", at->tag);
        if (*at->lead)
            text_append(out, ", lead %s", at->lead);
        if (at->n_replicas)
            text_append(out, ", replicas %u", at->n_replicas);
        if (r->n_parts > 1)
            text_append(out, ", parts %u", r->n_parts);
    }
}

/* Returns the bucket as its creation leaves it. */
static struct schema_bucket plan_create(struct schema_plan *p, struct schema_bucket *b)
{
    const struct definition *d = &b->definition;
    struct schema_bucket made = *b;
    struct text text = text_format("%s", d->kind == QUOIT_BUCKET_STRONG ? "strong" : "lww");
    const struct bucket_setting *s;

    if (d->scheme)
        text_append(&text, ", by %s", schema_scheme_word(d));
    for (size_t i = 0; (s = setting_at(i)); i++)
        if ((i == SETTING_TTL || s->policy_bit) && setting_applies(s, d) &&
            !setting_is_default(s, d))
            text_append(&text, ", %s %s", s->name, setting_text(s, d).s);
    describe_layout(b, &text);
    add(p, STEP_CREATE, b, "create bucket %s: %s", b->name, text.s);
    made.definition.feed_ms = 0;
    made.definition.is_redis = false;
    made.definition.n_indexes = made.definition.n_limits = 0;
    return made;
}

static void plan_bucket(struct schema_plan *p, struct schema_bucket *b,
                        const struct schema_bucket *old, const struct quoit_status *status)
{
    struct schema_bucket there = old ? *old : plan_create(p, b);
    struct difference diff;

    b->id = there.id;
    if (definition_diff_find(PROPERTY_KIND, &there.definition, &b->definition, &diff) ||
        definition_diff_find(PROPERTY_SCHEME, &there.definition, &b->definition, &diff)) {
        add(p, STEP_REFUSED, NULL,
            "the %s of bucket %s is %s, not %s: only `quoit admin bucket copy --switch` changes "
            "that",
            diff.property, b->name, diff.from.s, diff.to.s);
        return;
    }
    check_cluster(p, b, old ? &old->definition : NULL, status);
    plan_properties(p, b, &there.definition);
    if (b->ranges.n > 0)
        plan_partitions(p, b, there.ranges, status->n_replicas);
    plan_indexes(p, b, &there);
    plan_limits(p, b, &there.definition);
}

/* ---- roles --------------------------------------------------------------------------------- */

static const struct saved_role *find_role(const struct schema *s, const char *name)
{
    for (size_t i = 0; i < s->n_roles; i++)
        if (!strcmp(s->roles[i].name, name))
            return &s->roles[i];
    return NULL;
}

/* Appends the permissions of `a` that `b` lacks. True if there are any. */
static bool describe_surplus(const struct saved_role *a, const struct saved_role *b,
                             const char *verb, struct text *out)
{
    bool has_any = false;

    for (size_t i = 0; i < a->n_grants; i++) {
        struct quoit_grant g = a->grants[i];

        for (size_t k = 0; k < b->n_grants; k++)
            g.rights &= schema_compare_grants(a, i, b, k) == 0 ? ~b->grants[k].rights : ~0u;
        if (!g.rights)
            continue;
        text_append(out, "%s%s %s on %s", *out->s ? "; " : ": ", verb, permissions_show(g.rights).s,
                    *a->buckets[i] ? a->buckets[i] : "all buckets");
        if (g.prefix_len > 0)
            text_append(out, " under %s", shown(slice_of(g.prefix, g.prefix_len)).s);
        has_any = true;
    }
    return has_any;
}

static void plan_role(struct schema_plan *p, const struct saved_role *role,
                      const struct schema *wanted, const struct schema *there)
{
    static const struct saved_role none;
    const struct saved_role *held = find_role(there, role->name);
    struct text changes = {""};
    bool revokes = describe_surplus(held ? held : &none, role, "revoke", &changes);
    struct step *step;

    for (size_t i = 0; i < role->n_grants; i++)
        if (*role->buckets[i] && !find_bucket(wanted, role->buckets[i]) &&
            !find_bucket(there, role->buckets[i]))
            add(p, STEP_REFUSED, NULL, "role %s names the bucket %s, which does not exist",
                role->name, role->buckets[i]);
    if (!describe_surplus(role, held ? held : &none, "allow", &changes) && !revokes && held)
        return;
    step =
        add(p, STEP_ROLE, NULL, "%s role %s%s", held ? "change" : "create", role->name, changes.s);
    step->role = role;
    step->held = held;
    step->risk = revokes ? "its users will lose permissions" : NULL;
}

void schema_plan_make(struct schema *wanted, const struct schema *there,
                      const struct quoit_status *status, struct schema_plan *ret)
{
    size_t n_buckets = there->n_buckets;

    *ret = (struct schema_plan){.end = &ret->first, .arena = &wanted->arena};
    for (struct schema_bucket *b = wanted->buckets; b < wanted->buckets + wanted->n_buckets; b++)
        plan_bucket(ret, b, find_bucket(there, b->name), status);
    for (size_t i = 0; i < wanted->n_roles; i++)
        plan_role(ret, &wanted->roles[i], wanted, there);
    for (const struct schema_bucket *b = there->buckets; b < there->buckets + there->n_buckets;
         b++) {
        for (size_t i = 0; i < b->definition.n_indexes; i++)
            n_buckets += b->definition.indexes[i].is_global;
        if (!find_bucket(wanted, b->name) && b->id != QUOIT_BUCKET_DEFAULT)
            add(ret, STEP_KEPT, NULL, "bucket %s", b->name);
    }
    for (size_t i = 0; i < there->n_roles; i++)
        if (!find_role(wanted, there->roles[i].name))
            add(ret, STEP_KEPT, NULL, "role %s", there->roles[i].name);
    if (n_buckets + ret->n_new_buckets > LIMIT_BUCKETS_MAX)
        add(ret, STEP_REFUSED, NULL,
            "the cluster would have more than %u buckets and global indexes", LIMIT_BUCKETS_MAX);
    if (ret->n_new_partitions > members_free_partitions(status))
        add(ret, STEP_REFUSED, NULL,
            "the new buckets need %zu partitions, and the cluster has room for %zu",
            ret->n_new_partitions, members_free_partitions(status));
}
