/* definition: see definition.h. */
#include "client/command/shared/schema/definition.h"

#include "client/command/shared/cli/login.h"
#include "client/command/shared/schema/archive_marks.h"
#include "client/command/shared/schema/json_members.h"
#include "client/command/shared/schema/limit_json.h"
#include "client/command/shared/text/ttl.h"
#include "proto/base/c_string.h"
#include "proto/json/status_json.h"
#include "proto/level.h"
#include "proto/order_key.h"
#include "proto/order_span_text.h"
#include "proto/time_period.h"
#include "proto/wire/on_demand_periods.h"
#include "proto/wire/steward_policy.h"

/* The largest map, with each bound in base64, takes less than half of it. */
#define DEFINITION_BYTES_MAX (32u << 20)

static struct slice slice_of_bytes(struct quoit_bytes bytes)
{
    return slice_of(bytes.data, bytes.len);
}

/* ---- from a cluster ------------------------------------------------------------------------ */

/* For nodes before 0.4.0, which do not say whose number of replicas an interval has. 0 if the user
 * may not know, so that every interval names its replicas. */
static uint32_t shared_replicas(struct quoit *q)
{
    struct quoit_whoami who = {.size = sizeof(who)};
    struct quoit_result r;

    if (quoit_whoami(q, &who, NULL, &r) < 0 ||
        login_reach_of(&who, QUOIT_RIGHT_MONITOR, 0) != LOGIN_REACH_ALL ||
        quoit_status(q, false, NULL, &r) < 0)
        return 0;
    return r.status->n_replicas;
}

/* The map of a user who may read only some keys has holes. They count as closed, since their pins
 * are not known. */
static int add_hole(json_t *list, struct slice from, struct slice to)
{
    if (slice_equal(from, to))
        return 0;
    return json_array_append_new(list,
                                 FIELDS({field_bytes("low", from), field_bool("closed", true)}));
}

static json_t *intervals_json(const struct quoit_map *map, uint32_t n_shared)
{
    json_t *list = json_array();
    struct slice end = {0};
    int r = 0;

    for (size_t i = 0; list && i < map->n_intervals; i++) {
        const struct quoit_interval *v = map->intervals[i];
        bool has_own = v->has_own_replicas ||
                       (!v->is_closed && !v->has_shared_replicas && v->n_replicas != n_shared);

        r |= add_hole(list, end, slice_of_bytes(v->low));
        end = slice_of_bytes(v->high);
        r |=
            json_array_append_new(list, FIELDS({
                                            field_bytes("low", slice_of_bytes(v->low)),
                                            FIELD_IF(v->is_closed, field_bool("closed", true)),
                                            FIELD_IF(*v->tag, field_text("tag", v->tag)),
                                            FIELD_IF(*v->lead, field_text("lead", v->lead)),
                                            FIELD_IF(has_own, field_int("replicas", v->n_replicas)),
                                            FIELD_IF(v->is_auto, field_bool("auto", true)),
                                        }));
    }
    if (r < 0 || add_hole(list, end, slice_str("")) < 0)
        json_array_clear(list);
    return list;
}

static json_t *on_demand_json(const struct quoit_policy *policy)
{
    json_t *list = json_array();

    for (size_t i = 0; list && i < policy->n_on_demand; i++)
        json_array_append_new(list, json_integer(policy->on_demand[i]));
    return list;
}

static json_t *indexes_json(const struct quoit_indexes *told)
{
    json_t *list = json_array();

    for (size_t i = 0; list && i < told->n_indexes; i++) {
        const struct quoit_index *index = told->indexes[i];

        json_array_append_new(
            list, FIELDS({
                      field_text("name", index->name),
                      field_bytes("path", slice_str(index->path)),
                      FIELD_IF(*index->order_by, field_text("order_by", index->order_by)),
                      field_bool("global", index->is_global),
                      FIELD_IF(*index->tag, field_text("tag", index->tag)),
                  }));
    }
    return list;
}

static json_t *limits_json(const struct quoit_limits *told)
{
    json_t *list = json_array();

    for (size_t i = 0; list && i < told->n_limits; i++)
        json_array_append_new(list, limit_json_build(told->limits[i]));
    return list;
}

/* What the nodes tell of one bucket or of all, besides the list of buckets. */
struct details {
    struct quoit_map map;
    struct quoit_indexes indexes;
    struct quoit_limits limits;
    uint32_t n_shared;
};

static int fetch_details(struct quoit *q, uint32_t bucket, bool has_map, struct details *d,
                         struct quoit_result *r)
{
    struct quoit_limit subject = {.size = sizeof(subject), .bucket = bucket};

    d->map.size = sizeof(d->map);
    d->indexes.size = sizeof(d->indexes);
    if (has_map && quoit_map(q, bucket, true, &d->map, NULL, r) < 0)
        return r->code;
    if (quoit_index_list(q, bucket, false, &d->indexes, NULL, r) < 0 &&
        r->code != -QUOIT_ERR_UNSUPPORTED)
        return r->code;
    return limit_json_fetch(q, bucket ? &subject : NULL, &d->limits, r);
}

/* Narrows a list that is sorted by bucket to the entries of one. */
#define KEEP_BUCKET(list, n, id)                                                                   \
    do {                                                                                           \
        for (; (n) > 0 && (list)[0]->bucket != (id); (n)--)                                        \
            (list)++;                                                                              \
        while ((n) > 0 && (list)[(n)-1]->bucket != (id))                                           \
            (n)--;                                                                                 \
    } while (0)

/* NULL: no memory. */
static json_t *definition_json(const struct quoit_buckets *told, size_t index,
                               const struct details *d)
{
    const struct quoit_bucket *bucket = &told->buckets[index];
    const struct quoit_policy *policy = told->policies[index];
    struct status_bucket_view view = {.bucket = *bucket};
    struct quoit_map map = d->map;
    struct quoit_indexes indexes = d->indexes;
    struct quoit_limits limits = d->limits;
    size_t n_on_demand = policy ? policy->n_on_demand : 0;
    size_t n_archived = policy ? policy->n_archived : 0;
    json_auto_t *tenants = standby_tenants_json(&map, bucket->id);
    json_t *json;

    KEEP_BUCKET(map.intervals, map.n_intervals, bucket->id);
    KEEP_BUCKET(indexes.indexes, indexes.n_indexes, bucket->id);
    KEEP_BUCKET(limits.limits, limits.n_limits, bucket->id);
    json = FIELDS({
        field_text("name", bucket->name),
        field_text("kind", status_bucket_view_kind(&view)),
        field_text("scheme", status_bucket_scheme_word(bucket->id, policy)),
        field_int("ttl_ms", bucket->ttl_ms),
        field_int("feed_ms", told->states[index]->feed_ms),
        FIELD_IF(told->states[index]->is_redis, field_bool("redis_database", true)),
        FIELD_IF(policy, field_json("policy", status_bucket_policy_json(policy))),
        FIELD_IF(policy, field_json("intervals", intervals_json(&map, d->n_shared))),
        FIELD_IF(n_on_demand > 0, field_json("on_demand", on_demand_json(policy))),
        FIELD_IF(n_archived > 0, field_json("archived", partition_view_marks_json(policy))),
        FIELD_IF(indexes.n_indexes > 0, field_json("indexes", indexes_json(&indexes))),
        FIELD_IF(limits.n_limits > 0, field_json("limits", limits_json(&limits))),
        FIELD_IF(json_array_size(tenants), field_json("standby_tenants", json_incref(tenants))),
    });
    if (json && tenants && json_array_size(json_object_get(json, "intervals")) >= map.n_intervals &&
        json_array_size(json_object_get(json, "on_demand")) == n_on_demand &&
        json_array_size(json_object_get(json, "archived")) == n_archived &&
        json_array_size(json_object_get(json, "indexes")) == indexes.n_indexes &&
        json_array_size(json_object_get(json, "limits")) == limits.n_limits)
        return json;
    json_decref(json);
    return NULL;
}

static int fail(int code, struct quoit_result *ret)
{
    *ret = (struct quoit_result){.code = code, .text = quoit_error_text(code), .node = ""};
    return code;
}

int definition_fetch(struct quoit *q, const struct quoit_buckets *told, size_t index, json_t **ret,
                     struct quoit_result *ret_result)
{
    struct details d = {.n_shared = told->policies[index] ? shared_replicas(q) : 0};

    if (fetch_details(q, told->buckets[index].id, told->policies[index], &d, ret_result) < 0)
        return ret_result->code;
    *ret = definition_json(told, index, &d);
    return *ret ? 0 : fail(-QUOIT_ERR_NO_MEMORY, ret_result);
}

int definition_fetch_all(struct quoit *q, const struct quoit_buckets *told, json_t *list,
                         struct quoit_result *ret_result)
{
    struct details d = {0};
    bool has_map = false;

    for (size_t i = 0; i < told->n_buckets; i++)
        has_map |= told->policies[i] != NULL;
    if (fetch_details(q, 0, has_map, &d, ret_result) < 0)
        return ret_result->code;
    if ((has_map && d.map.epoch < told->epoch) || d.indexes.epoch < told->epoch ||
        d.limits.epoch < told->epoch)
        return fail(-QUOIT_ERR_NOT_YET, ret_result);
    for (size_t i = 0; i < told->n_buckets; i++)
        if (json_array_append_new(list, definition_json(told, i, &d)) < 0)
            return fail(-QUOIT_ERR_NO_MEMORY, ret_result);
    return 0;
}

/* ---- from JSON ----------------------------------------------------------------------------- */

#define READ_OFF(name) json_is_false(json_object_get(json, name))
#define READ_NUMBER(name) member_number(json, name)
#define READ_MS(name) member_number(json, name)
#define READ_TAG(name) member_text(json, name)

static bool read_policy(const json_t *json, struct quoit_policy *p)
{
    const char *every = member_text(json, "every");

    *p = (struct quoit_policy){.size = sizeof(*p)};
#define X(bit, kind, scope, member, field, option, word, name)                                     \
    p->field = (__typeof__(p->field))READ_##kind(name);
    POLICY_TABLE(X)
#undef X
    for (enum period period = PERIOD_NONE; period <= PERIOD_YEAR; period++) {
        p->every = (enum quoit_period)period;
        if (!strcmp(every, period_word(period)))
            return true;
    }
    return false;
}

static bool read_on_demand(const json_t *list, struct definition *d)
{
    size_t n = json_array_size(list);
    uint32_t *numbers = arena_alloc(&d->arena, (n + 1) * sizeof(*numbers));

    for (size_t i = 0; numbers && i < n; i++)
        numbers[d->policy.n_on_demand++] = (uint32_t)json_integer_value(json_array_get(list, i));
    d->policy.on_demand = numbers;
    return numbers && n <= LIMIT_ON_DEMAND_MAX;
}

static bool read_intervals(const json_t *list, struct definition *d)
{
    size_t n = json_array_size(list);
    struct quoit_interval *all = arena_alloc(&d->arena, (n + 1) * sizeof(*all));

    d->intervals = arena_alloc(&d->arena, (n + 1) * sizeof(struct quoit_interval *));
    for (size_t i = 0; all && d->intervals && i < n; i++) {
        const json_t *json = json_array_get(list, i);
        struct slice low;

        if (!member_bytes(json, "low", &d->arena, &low))
            return false;
        all[i] = (struct quoit_interval){.low = {low.data, low.len},
                                         .is_closed = json_is_true(json_object_get(json, "closed")),
                                         .tag = member_text(json, "tag"),
                                         .lead = member_text(json, "lead"),
                                         .n_replicas = (uint32_t)member_number(json, "replicas"),
                                         .is_auto = json_is_true(json_object_get(json, "auto"))};
        d->intervals[d->n_intervals++] = &all[i];
    }
    return d->n_intervals == n && (n > 0) == (d->scheme != QUOIT_SCHEME_SHARED);
}

static bool read_indexes(const json_t *list, struct definition *d)
{
    size_t n = json_array_size(list);

    for (; d->n_indexes < n && d->n_indexes < QUOIT_INDEXES_MAX; d->n_indexes++) {
        const json_t *json = json_array_get(list, d->n_indexes);
        struct slice path;
        char *text = member_bytes(json, "path", &d->arena, &path)
                         ? arena_alloc(&d->arena, path.len + 1)
                         : NULL;

        if (!text)
            return false;
        d->indexes[d->n_indexes] =
            (struct quoit_index){.size = sizeof(struct quoit_index),
                                 .name = member_text(json, "name"),
                                 .path = c_string_copy(text, path.len + 1, path),
                                 .is_global = json_is_true(json_object_get(json, "global")),
                                 .tag = member_text(json, "tag"),
                                 .order_by = member_text(json, "order_by")};
    }
    return d->n_indexes == n;
}

static bool read_limits(const json_t *list, struct definition *d)
{
    size_t n = json_array_size(list);

    d->limits = arena_alloc(&d->arena, (n + 1) * sizeof(*d->limits));
    while (d->limits && d->n_limits < n &&
           limit_json_read(json_array_get(list, d->n_limits), &d->arena, &d->limits[d->n_limits]))
        d->n_limits++;
    return d->n_limits == n;
}

static const char *kind_word(const struct definition *d)
{
    return status_bucket_view_kind(&(struct status_bucket_view){.bucket.kind = d->kind});
}

static const char *scheme_word(const struct definition *d)
{
    return status_bucket_scheme_word(bucket_id((enum scheme)d->scheme, 0), &d->policy);
}

bool definition_read(json_t *json, struct definition *d)
{
    const char *kind = member_text(json, "kind"), *scheme = member_text(json, "scheme");

    d->json = json;
    arena_init(&d->arena, DEFINITION_BYTES_MAX);
    d->ttl_ms = member_number(json, "ttl_ms");
    d->feed_ms = member_number(json, "feed_ms");
    d->is_redis = json_is_true(json_object_get(json, "redis_database"));
    if (!read_policy(json_object_get(json, "policy"), &d->policy))
        return false;
    d->kind = strcmp(kind, kind_word(d)) ? QUOIT_BUCKET_STRONG : QUOIT_BUCKET_LWW;
    d->scheme = d->policy.every ? QUOIT_SCHEME_LIST : QUOIT_SCHEME_SHARED;
    while (d->scheme < QUOIT_SCHEME_HASH && strcmp(scheme, scheme_word(d)) != 0)
        d->scheme++;
    d->standby_tenants.is_of_list = d->scheme == QUOIT_SCHEME_LIST;
    return !strcmp(kind, kind_word(d)) && !strcmp(scheme, scheme_word(d)) &&
           read_intervals(json_object_get(json, "intervals"), d) &&
           read_on_demand(json_object_get(json, "on_demand"), d) &&
           marks_read(json_object_get(json, "archived"), &d->arena, &d->policy) &&
           standby_tenants_read(json_object_get(json, "standby_tenants"), &d->arena,
                                &d->standby_tenants) &&
           read_indexes(json_object_get(json, "indexes"), d) &&
           read_limits(json_object_get(json, "limits"), d);
}

void definition_deinit(struct definition *d)
{
    json_decref(d->json);
    arena_deinit(&d->arena);
    *d = (struct definition){0};
}

/* ---- in another cluster -------------------------------------------------------------------- */

/* A bound among the hashes of a first part goes to where that part begins (0) or ends (1). */
static bool move_out(struct quoit_bytes *bound, uint8_t to, struct arena *arena)
{
    const uint8_t *zero = bound->len ? memchr(bound->data, 0, bound->len - 1) : NULL;
    size_t len = zero ? (size_t)(zero - (const uint8_t *)bound->data) : 0;
    uint8_t *moved = zero ? arena_alloc(arena, len + 1) : NULL;

    if (moved) {
        *slice_put(moved, slice_of(bound->data, len)) = to;
        *bound = (struct quoit_bytes){moved, len + 1};
    }
    return moved || !zero;
}

bool definition_open_hashes(struct definition *d)
{
    struct quoit_interval *all;
    size_t n = 0;

    if (d->scheme == QUOIT_SCHEME_RANGE || d->n_intervals < 2)
        return true;
    all = d->intervals[0]; /* read_intervals has laid them side by side */
    for (size_t i = 0; i < d->n_intervals; i++) {
        struct quoit_interval *v = &all[i];
        struct quoit_interval *next = i + 1 < d->n_intervals ? v + 1 : NULL;
        struct quoit_bytes low = v->low, high = {0};
        bool is_hash = d->scheme == QUOIT_SCHEME_HASH;

        if (next)
            high = next->low;
        if (v->is_closed && !is_hash &&
            (!move_out(&v->low, 1, &d->arena) || !move_out(&high, 0, &d->arena)))
            return false;
        if (v->is_closed && (is_hash || (next && slice_compare(slice_of_bytes(v->low),
                                                               slice_of_bytes(high)) >= 0))) {
            /* Nothing of it is left. A neighbour of another first part must not grow. */
            if (next && (i == 0 || (!is_hash && v->low.data == low.data)))
                next->low = low;
            continue;
        }
        if (next)
            next->low = high;
        d->intervals[n++] = v;
    }
    d->n_intervals = n;
    return true;
}

const struct quoit_index *definition_index(const struct definition *d, const char *name)
{
    for (size_t i = 0; i < d->n_indexes; i++)
        if (!strcmp(d->indexes[i].name, name))
            return &d->indexes[i];
    return NULL;
}

struct quoit_limit definition_limit(const struct definition *d, const char *first_part)
{
    for (size_t i = 0; i < d->n_limits; i++)
        if (!strcmp(d->limits[i].first_part, first_part))
            return d->limits[i];
    return (struct quoit_limit){.size = sizeof(struct quoit_limit), .first_part = first_part};
}

bool definition_same_index(const struct quoit_index *a, const struct quoit_index *b)
{
    return a->is_global == b->is_global && !strcmp(a->path, b->path) &&
           !strcmp(a->order_by, b->order_by);
}

struct quoit_layout definition_layout(const struct definition *d)
{
    return (struct quoit_layout){.size = sizeof(struct quoit_layout),
                                 .scheme = d->scheme,
                                 .policy = d->scheme ? &d->policy : NULL,
                                 .intervals = (const struct quoit_interval *const *)d->intervals,
                                 .n_intervals = d->n_intervals};
}

uint32_t definition_level(const struct definition *d)
{
    if (d->scheme || d->feed_ms || d->n_indexes > 0 || d->n_limits > 0)
        return LEVEL_PARTITIONS;
    return d->kind == QUOIT_BUCKET_STRONG ? LEVEL_STRONG : LEVEL_BUCKETS;
}

size_t definition_interval_at(const struct definition *d, struct slice order_key)
{
    size_t first = 0, end = d->n_intervals;

    while (end - first > 1) {
        size_t middle = first + (end - first) / 2;

        if (slice_compare(slice_of_bytes(d->intervals[middle]->low), order_key) <= 0)
            first = middle;
        else
            end = middle;
    }
    return first;
}

struct order_span definition_span(const struct definition *d, size_t interval)
{
    struct order_span span = {.low = slice_of_bytes(d->intervals[interval]->low)};

    if (interval + 1 < d->n_intervals)
        span.high = slice_of_bytes(d->intervals[interval + 1]->low);
    return span;
}

static bool may_hold(const struct definition *d, struct order_span interval, struct order_span keys)
{
    struct order_room room;
    struct order_span span;
    size_t at = 0;

    while (order_span_next(bucket_id((enum scheme)d->scheme, 0), slice_str(""), keys, &at, &room,
                           &span)) {
        if (!order_span_is_empty(order_span_common(span, interval)))
            return true;
    }
    return false;
}

static bool mark_may_hold(const struct definition *d, size_t i, struct order_span keys)
{
    struct period_name first =
        period_name((enum period)d->policy.every, d->policy.archived[i].first);
    struct text last = text_format(
        "%s\1", period_name((enum period)d->policy.every, d->policy.archived[i].end - 1).s);

    return may_hold(d, (struct order_span){slice_str(first.s), slice_str(last.s)}, keys);
}

void definition_narrow(struct definition *d, struct order_span keys)
{
    struct quoit_policy *p = &d->policy;
    size_t n = 0;

    for (size_t i = 0; i < d->n_intervals; i++) {
        struct quoit_interval *v = d->intervals[i];

        if (!may_hold(d, definition_span(d, i), keys))
            *v = (struct quoit_interval){.low = v->low, .is_closed = true, .tag = "", .lead = ""};
        if (n == 0 || !v->is_closed || !d->intervals[n - 1]->is_closed)
            d->intervals[n++] = v;
    }
    d->n_intervals = n;
    while (p->n_archived > 0 && !mark_may_hold(d, p->n_archived - 1, keys))
        p->n_archived--;
    for (; p->n_archived > 0 && !mark_may_hold(d, 0, keys); p->n_archived--)
        p->archived++;
}

/* The bucket that is to get the records of `wanted`. */
struct fitting {
    const struct definition *wanted, *there;
    uint64_t now_ms; /* the cluster's time; 0: not known */
};

typedef bool (*misfit)(const struct fitting *f, const struct quoit_interval *v,
                       const struct quoit_interval *there);

/* The first open interval of `wanted` that overlaps one `there` which does not fit it, in words. */
static struct text find_misfit(struct fitting f, misfit is_misfit)
{
    const struct definition *wanted = f.wanted, *there = f.there;
    uint8_t words[ORDER_SPAN_TEXT_BYTES];

    if (strcmp(scheme_word(wanted), scheme_word(there)) != 0 ||
        wanted->policy.every != there->policy.every)
        return (struct text){""};
    for (size_t i = 0; i < wanted->n_intervals; i++) {
        const struct quoit_interval *v = wanted->intervals[i];
        struct slice low = slice_of_bytes(v->low), high = {0};

        if (i + 1 < wanted->n_intervals)
            high = slice_of_bytes(wanted->intervals[i + 1]->low);
        for (size_t k = definition_interval_at(there, low); !v->is_closed && k < there->n_intervals;
             k++) {
            if (high.len && slice_compare(slice_of_bytes(there->intervals[k]->low), high) >= 0)
                break;
            if (is_misfit(&f, v, there->intervals[k]))
                return text_shown(order_span_text((enum scheme)wanted->scheme, low, high, words),
                                  CLI_REASON_BYTES);
        }
    }
    return (struct text){""};
}

/* True if a write opens the period of the interval, and that loses no pin. */
static bool opens_on_demand(const struct fitting *f, const struct quoit_interval *v)
{
    const struct quoit_policy *theirs = &f->there->policy;
    struct wire_policy p = {.is_manual = theirs->is_manual,
                            .every = (enum period)theirs->every,
                            .ahead = theirs->n_ahead,
                            .keep_ms = theirs->keep_ms,
                            .n_on_demand = theirs->n_on_demand};
    uint32_t number;

    memcpy(p.on_demand, theirs->on_demand, p.n_on_demand * sizeof(*p.on_demand));
    return p.every && f->now_ms &&
           (!*v->tag || !strcmp(v->tag, theirs->tag) || !strcmp(v->tag, theirs->cold)) &&
           period_parse(p.every, slice_of(v->low.data, strnlen(v->low.data, v->low.len)),
                        &number) &&
           on_demand_judge(&p, number, f->now_ms) == ON_DEMAND_OPENS;
}

static bool is_closed(const struct fitting *f, const struct quoit_interval *v,
                      const struct quoit_interval *there)
{
    return there->is_closed && !(v->low.len && opens_on_demand(f, v));
}

/* The steward may have cooled a period since. */
static bool is_unpinned(const struct fitting *f, const struct quoit_interval *v,
                        const struct quoit_interval *there)
{
    const struct definition *wanted = f->wanted;

    return !there->is_closed && *v->tag && strcmp(v->tag, there->tag) != 0 &&
           !(*wanted->policy.cold && !strcmp(wanted->policy.cold, there->tag));
}

struct text definition_closed(const struct definition *wanted, const struct definition *there,
                              uint64_t now_ms)
{
    return find_misfit((struct fitting){wanted, there, now_ms}, is_closed);
}

struct text definition_difference(const struct definition *wanted, const struct definition *there)
{
    struct text keys = find_misfit((struct fitting){wanted, there}, is_unpinned);

    if (wanted->kind != there->kind)
        return text_format("its kind is %s, not %s", kind_word(there), kind_word(wanted));
    if (strcmp(scheme_word(wanted), scheme_word(there)) != 0)
        return text_format("its scheme is %s, not %s", scheme_word(there), scheme_word(wanted));
    if (wanted->policy.every != there->policy.every)
        return text_format("its periods are %ss, not %ss",
                           period_word((enum period)there->policy.every),
                           period_word((enum period)wanted->policy.every));
    if (wanted->ttl_ms != there->ttl_ms)
        return text_format("its --ttl is %s, not %s", ttl_show(there->ttl_ms).s,
                           ttl_show(wanted->ttl_ms).s);
    return keys.s[0] ? text_format("its keys %s lack their pin", keys.s) : keys;
}

bool definition_closes(const struct definition *d, struct slice key)
{
    uint8_t room[ORDER_KEY_BYTES];

    return d->n_intervals > 0 &&
           d->intervals[definition_interval_at(
                            d, order_key(bucket_id((enum scheme)d->scheme, 0), key, 0, room))]
               ->is_closed;
}

bool definition_is_archived(const struct definition *d, struct slice key)
{
    uint32_t period;

    return d->policy.n_archived > 0 &&
           period_parse((enum period)d->policy.every,
                        order_first_part(bucket_id(SCHEME_LIST, 0), key), &period) &&
           marks_find(&d->policy, period);
}
