/* definition_diff: see definition_diff.h. Two values differ if their untruncated descriptions
 * differ. */
#include "client/command/shared/schema/definition_diff.h"

#include "client/command/shared/text/ttl.h"
#include "client/command/shared/views/index_view.h"
#include "proto/json/status_json.h"
#include "proto/order_span_text.h"
#include "proto/results/policy.h"
#include "proto/time_period.h"

#define DEFINITION_DIFF_SHOWN_BYTES 140u /* of each value: two lines of a screen */

static void put(struct buf *out, const char *text)
{
    buf_append_slice(out, slice_str(text));
}

/* Begins an item of a list. */
static void put_item(struct buf *out, const char *text)
{
    put(out, out->len ? ", " : "");
    put(out, text);
}

/* ---- intervals ----------------------------------------------------------------------------- */

static struct slice low_of(const struct definition *d, size_t i)
{
    return i < d->n_intervals ? slice_of(d->intervals[i]->low.data, d->intervals[i]->low.len)
                              : (struct slice){0};
}

/* An item for the keys of the intervals from `first` to below `end`. */
static void put_keys(struct buf *out, const struct definition *d, size_t first, size_t end)
{
    uint8_t words[ORDER_SPAN_TEXT_BYTES];

    put_item(out, "");
    buf_append_slice(
        out, order_span_text((enum scheme)d->scheme, low_of(d, first), low_of(d, end), words));
}

/* Periods come and go, so those of a time bucket are not listed. */
static void put_intervals(struct buf *out, const struct definition *d, bool are_closed)
{
    for (size_t i = 0; i < d->n_intervals && !d->policy.every; i++)
        if (d->intervals[i]->is_closed == are_closed)
            put_keys(out, d, i, i + 1);
}

/* " on eu", " led by eu" or " with 5"; "" where the cluster decides. */
static struct text placement(enum property property, const char *tag, const char *lead,
                             uint32_t n_replicas)
{
    if (property == PROPERTY_LEADS)
        return *lead ? text_format(" led by %s", lead) : (struct text){""};
    if (property == PROPERTY_PINS)
        return *tag ? text_format(" on %s", tag) : (struct text){""};
    return n_replicas ? text_format(" with %u", n_replicas) : (struct text){""};
}

static struct text placement_at(enum property property, const struct definition *d, size_t i)
{
    return placement(property, d->intervals[i]->tag, d->intervals[i]->lead,
                     d->intervals[i]->n_replicas);
}

static size_t next_open(const struct definition *d, size_t i)
{
    while (i < d->n_intervals && d->intervals[i]->is_closed)
        i++;
    return i;
}

/* Neighbours that are placed alike make one item, so that a split changes nothing. */
static void put_placements(struct buf *out, enum property property, const struct definition *d)
{
    struct text coming = placement(property, d->policy.tag, d->policy.lead, d->policy.n_replicas);
    size_t start = next_open(d, 0), first = start;

    while (first < d->n_intervals) {
        struct text value = placement_at(property, d, first);
        size_t last = first, next;

        while ((next = next_open(d, last + 1)) < d->n_intervals &&
               !strcmp(placement_at(property, d, next).s, value.s))
            last = next;
        if (first == start && next == d->n_intervals &&
            (!d->policy.every || !strcmp(value.s, coming.s))) {
            put(out, *value.s ? text_format("all keys%s", value.s).s : "");
            return;
        }
        if (*value.s)
            put_keys(out, d, first, last + 1);
        put(out, value.s);
        first = next;
    }
    if (*coming.s)
        put_item(out, text_format("new periods%s", coming.s).s);
}

/* ---- the rest ------------------------------------------------------------------------------ */

/* By name, since the order in which they were made does not matter. */
static void put_indexes(struct buf *out, const struct definition *d)
{
    const char *last = "";

    for (size_t n = 0; n < d->n_indexes; n++) {
        const struct quoit_index *next = NULL;

        for (const struct quoit_index *x = d->indexes; x < d->indexes + d->n_indexes; x++)
            if (strcmp(x->name, last) > 0 && (!next || strcmp(x->name, next->name) < 0))
                next = x;
        if (!next)
            return;
        put_item(out, text_format("%s (%s%s%s%s)", next->name, index_definition(next).s,
                                  next->is_global ? ", global" : "",
                                  *next->tag ? ", --index-on " : "", next->tag)
                          .s);
        last = next->name;
    }
}

/* Two times that differ must not read alike, and ttl_show rounds all but its two largest units. */
static struct text show_time(uint64_t ms)
{
    uint64_t step_ms = ms >= 86400000 ? 3600000 : ms >= 3600000 ? 60000 : ms >= 10000 ? 1000 : 1;

    return ms % step_ms ? text_format("%s ms", text_count(ms).s) : ttl_show(ms);
}

#define SHOW_OFF(value) text_format("%s", (value) ? "off" : "on")
#define SHOW_NUMBER(value) ((value) ? text_count(value) : none)
#define SHOW_MS(value) ((value) ? show_time(value) : none)
#define SHOW_TAG(value) none /* tags are shown with the pins, the leads and --cold */

/* A bucket on the shared ring counts as one with the default policy. */
static struct text show_policy(enum property property, const struct quoit_policy *policy)
{
    const struct wire_policy given = policy_to_wire(policy), p = policy_filled(&given);
    const struct text none = {""};

    switch (property) {
    case PROPERTY_POLICY_SPLIT_BYTES:
        return text_counted(p.split_bytes, "byte");
    case PROPERTY_POLICY_PARTS:
        return p.every ? text_format("%u for each period", p.parts) : none;
    case PROPERTY_POLICY_AHEAD:
        return p.every ? text_counted(p.ahead, period_word(p.every)) : none;
    case PROPERTY_POLICY_COLD:
        return p.cold.len ? text_format("%s after %s", policy->cold,
                                        p.cold_after_ms ? show_time(p.cold_after_ms).s : "0 s")
                          : none;
    case PROPERTY_POLICY_COLD_AFTER: /* a part of --cold */
    case PROPERTY_POLICY_REPLICAS:   /* a part of PROPERTY_REPLICAS */
        return none;
    default:
        break;
    }
#define X(bit, kind, scope, member, ...)                                                           \
    if (property == PROPERTY_POLICY_##bit)                                                         \
        return SHOW_##kind(p.member);
    POLICY_TABLE(X)
#undef X
    return none;
}

/* Writes nothing if the bucket does not have the property. */
static void describe(enum property property, const struct definition *d, struct buf *out)
{
    if (property == PROPERTY_KIND)
        put(out, status_bucket_view_kind(&(struct status_bucket_view){.bucket.kind = d->kind}));
    else if (property == PROPERTY_SCHEME && d->policy.every)
        put(out, text_format("time, every %s", period_word((enum period)d->policy.every)).s);
    else if (property == PROPERTY_SCHEME)
        put(out, order_scheme_name((enum scheme)d->scheme));
    else if (property == PROPERTY_PARTITIONS || property == PROPERTY_CLOSED)
        put_intervals(out, d, property == PROPERTY_CLOSED);
    else if (property == PROPERTY_PINS || property == PROPERTY_REPLICAS ||
             property == PROPERTY_LEADS)
        put_placements(out, property, d);
    else if (property == PROPERTY_TTL)
        put(out, d->ttl_ms ? show_time(d->ttl_ms).s : "");
    else if (property == PROPERTY_FEED)
        put(out, d->feed_ms ? show_time(d->feed_ms).s : "");
    else if (property == PROPERTY_REDIS)
        put(out, d->is_redis ? "on" : "");
    else if (property == PROPERTY_INDEXES)
        put_indexes(out, d);
    else
        put(out, show_policy(property, &d->policy).s);
}

/* clang-format off */
static const struct {
    const char *name, *none; /* `none` stands for an empty description */
} properties[] = {
    [PROPERTY_KIND] = {"kind", ""},
    [PROPERTY_SCHEME] = {"scheme", ""},
    [PROPERTY_PARTITIONS] = {"partitions", "none"},
    [PROPERTY_CLOSED] = {"closed keys", "none"},
    [PROPERTY_PINS] = {"pins", "none"},
    [PROPERTY_REPLICAS] = {"replicas", "the cluster's default"},
    [PROPERTY_LEADS] = {"leads", "none"},
    [PROPERTY_TTL] = {"--ttl", "never"},
    [PROPERTY_FEED] = {"--feed", "off"},
    [PROPERTY_REDIS] = {"--redis-database", "off"},
    [PROPERTY_INDEXES] = {"indexes", "none"},
#define X(bit, kind, scope, member, field, option, word, name)                                     \
    [PROPERTY_POLICY_##bit] = {"--" word, POLICY_##bit == POLICY_KEEP ? "forever" : "none"},
    POLICY_TABLE(X)
#undef X
};
/* clang-format on */

_Static_assert(sizeof(properties) / sizeof(properties[0]) == N_PROPERTIES, "each has a name");

static struct text show(enum property property, const struct buf *description)
{
    return text_shown(description->len ? buf_slice(description)
                                       : slice_str(properties[property].none),
                      DEFINITION_DIFF_SHOWN_BYTES);
}

bool definition_diff_find(enum property property, const struct definition *from,
                          const struct definition *to, struct difference *ret)
{
    CLEANUP(buf_deinit) struct buf a = {0}, b = {0};

    describe(property, from, &a);
    describe(property, to, &b);
    *ret = (struct difference){properties[property].name, show(property, &a), show(property, &b)};
    if (property == PROPERTY_PARTITIONS &&
        (from->scheme != to->scheme || from->policy.every != to->policy.every))
        return false;
    return !slice_equal(buf_slice(&a), buf_slice(&b));
}
