/* write: a schema as YAML. It leaves out what has its default, and gives each partition, index,
 * limit and grant one line. */
#include <ctype.h>
#include <inttypes.h>
#include <strings.h>

#include "client/command/admin/schema/bucket_setting.h"
#include "client/command/admin/schema/schema.h"
#include "client/command/shared/text/permissions.h"
#include "proto/base/utf8.h"
#include "proto/time_period.h"

/* ---- scalars ------------------------------------------------------------------------------- */

/* Other readers of YAML must see the same string, so numbers and words like `no` get quotes. */
static bool can_be_plain(struct slice s)
{
    static const char *const words[] = {"null", "true", "false", "yes",  "no",  "y",
                                        "n",    "on",   "off",   ".inf", ".nan"};
    size_t at = s.len > 1 && s.data[0] == '.';

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (s.len == strlen(words[i]) && !strncasecmp((const char *)s.data, words[i], s.len))
            return false;
    for (size_t i = 0; i < s.len; i++)
        if (!isalnum(s.data[i]) && s.data[i] != '_' && s.data[i] != '-' && s.data[i] != '.')
            return false;
    return s.len > 0 && (isalpha(s.data[at]) || s.data[at] == '_');
}

static void put_string(struct slice s)
{
    CLEANUP(buf_deinit) struct buf base64 = {0};
    uint32_t code;

    if (can_be_plain(s)) {
        printf("%.*s", (int)s.len, (const char *)s.data);
        return;
    }
    if (!utf8_is_sound(s) && text_base64_encode(s, &base64) == 0) {
        printf("!!binary \"%.*s\"", (int)base64.len, (const char *)base64.data);
        return;
    }
    putchar('"');
    for (size_t n; s.len > 0 && (n = utf8_read(s, &code)) > 0; s = slice_from(s, n)) {
        if (text_is_unseen(code) || code == '\t' || code == '\n' || (code | 1) == 0xffff)
            printf(code > 0xffff ? "\\U%08x" : code > 0xff ? "\\u%04x" : "\\x%02x", code);
        else
            printf("%s%.*s", code == '"' || code == '\\' ? "\\" : "", (int)n, (const char *)s.data);
    }
    putchar('"');
}

/* The keys of one mapping: each on its own line, or all between braces. */
struct line {
    bool is_flow;
    size_t n_keys;
};

static void put_key(struct line *l, const char *key)
{
    printf("%s%s: ", !l->is_flow ? "\n    " : l->n_keys++ > 0 ? ", " : "{", key);
}

static void put_bytes(struct line *l, const char *key, struct slice value)
{
    put_key(l, key);
    put_string(value);
}

/* These three leave out an empty text, 0 and false. */

static void put_text(struct line *l, const char *key, const char *value)
{
    if (*value)
        put_bytes(l, key, slice_str(value));
}

static void put_number(struct line *l, const char *key, uint64_t n, bool is_size)
{
    if (n == 0)
        return;
    put_key(l, key);
    fputs(is_size ? setting_size_text(n).s : text_format("%" PRIu64, n).s, stdout);
}

static void put_flag(struct line *l, const char *key, bool is_set)
{
    if (!is_set)
        return;
    put_key(l, key);
    fputs("true", stdout);
}

/* ---- partitions ---------------------------------------------------------------------------- */

/* What all open ranges share. The bucket's own keys give it, and the entries inherit it. */
static struct placement common_placement(struct ranges all)
{
    struct placement common = {"", ""};
    bool is_first = true;

    for (const struct schema_range *r = all.list; r < all.list + all.n; r++) {
        const struct placement *p = &r->placement;

        if (p->is_closed)
            continue;
        common.tag = is_first || !strcmp(common.tag, p->tag) ? p->tag : "";
        common.lead = is_first || !strcmp(common.lead, p->lead) ? p->lead : "";
        common.n_replicas = is_first || common.n_replicas == p->n_replicas ? p->n_replicas : 0;
        is_first = false;
    }
    return common;
}

static void put_placement(struct line *l, const struct placement *p, const struct placement *common)
{
    put_text(l, "on", *common->tag ? "" : p->tag);
    put_text(l, "lead", *common->lead ? "" : p->lead);
    put_number(l, "replicas", common->n_replicas ? 0 : p->n_replicas, false);
}

static void put_range(const struct definition *d, const struct schema_range *r,
                      const struct placement *common)
{
    struct slice key = range_key(d, r->low);
    struct line l = {.is_flow = true};

    fputs("\n      - ", stdout);
    if (d->scheme == QUOIT_SCHEME_RANGE || r->low.len == 0 ||
        (d->scheme == QUOIT_SCHEME_LIST && r->low.len == key.len + 1))
        put_bytes(&l, r->is_tenant ? "tenant" : "start", key);
    else
        put_bytes(&l, "bound", r->low);
    put_flag(&l, "closed", r->placement.is_closed);
    if (!r->placement.is_closed)
        put_placement(&l, &r->placement, common);
    put_number(&l, "parts", r->n_parts > 1 ? r->n_parts : 0, false);
    putchar('}');
}

static void put_partitions(struct line *l, const struct schema_bucket *b)
{
    const struct schema_range *first = b->ranges.list;
    struct placement common = common_placement(b->ranges), around = common;
    bool has_list = false;

    around.is_closed = b->definition.scheme == QUOIT_SCHEME_LIST && first->placement.is_closed;
    put_flag(l, "only-listed", around.is_closed);
    put_placement(l, &common, &(struct placement){"", ""});
    put_number(l, "parts", first->n_parts > 1 ? first->n_parts : 0, false);
    for (const struct schema_range *r = first; r < first + b->ranges.n; r++) {
        if ((r == first || r[-1].is_tenant) && ranges_placement_equal(&r->placement, &around))
            continue;
        fputs(has_list ? "" : "\n    partitions:", stdout);
        has_list = true;
        put_range(&b->definition, r, &common);
        around = r->is_tenant ? around : r->placement;
    }
}

/* ---- buckets and roles --------------------------------------------------------------------- */

static void put_name(const char *indent, const char *name)
{
    fputs(indent, stdout);
    put_string(slice_str(name));
    putchar(':');
}

static void put_index(const struct quoit_index *index)
{
    struct line l = {.is_flow = true};

    put_name("\n      ", index->name);
    putchar(' ');
    put_text(&l, "path", index->path);
    put_text(&l, "order-by", index->order_by);
    put_flag(&l, "global", index->is_global);
    put_text(&l, "index-on", index->tag);
    putchar('}');
}

static void put_limit(const struct quoit_limit *limit)
{
    struct line l = {.is_flow = true};

    fputs("\n      - ", stdout);
    put_text(&l, "tenant", limit->first_part);
    put_number(&l, "quota", limit->quota_bytes, true);
    put_number(&l, "rate", limit->rate, false);
    put_number(&l, "byte-rate", limit->byte_rate, true);
    putchar('}');
}

static void put_properties(struct line *l, const struct definition *d)
{
    const struct bucket_setting *p;

    for (size_t i = 0; (p = setting_at(i)); i++) {
        bool is_needed = p->policy_bit == QUOIT_POLICY_COLD_AFTER && *d->policy.cold;

        if (!setting_applies(p, d) || (setting_is_default(p, d) && !is_needed))
            continue;
        put_key(l, p->name);
        if (p->type == SETTING_IS_TAG)
            put_string(slice_str(setting_text(p, d).s));
        else
            fputs(setting_text(p, d).s, stdout);
    }
}

static void put_bucket(const struct schema_bucket *b)
{
    const struct definition *d = &b->definition;
    struct line l = {0};

    put_name("\n  ", b->name);
    put_text(&l, "kind", d->kind == QUOIT_BUCKET_STRONG ? "strong" : "lww");
    put_text(&l, "by", d->scheme ? schema_scheme_word(d) : "");
    put_text(&l, "every", d->policy.every ? period_word((enum period)d->policy.every) : "");
    put_properties(&l, d);
    if (b->ranges.n > 0)
        put_partitions(&l, b);
    fputs(d->n_indexes > 0 ? "\n    indexes:" : "", stdout);
    for (size_t i = 0; i < d->n_indexes; i++)
        put_index(&d->indexes[i]);
    fputs(d->n_limits > 0 ? "\n    limits:" : "", stdout);
    for (size_t i = 0; i < d->n_limits; i++)
        put_limit(&d->limits[i]);
}

static void put_role(const struct saved_role *role)
{
    put_name("\n  ", role->name);
    fputs(role->n_grants > 0 ? "" : " []", stdout);
    for (size_t i = 0; i < role->n_grants; i++) {
        const struct quoit_grant *g = &role->grants[i];
        struct line l = {.is_flow = true};

        fputs("\n    - ", stdout);
        put_text(&l, "allow", permissions_show(g->rights).s);
        put_text(&l, "bucket", role->buckets[i]);
        put_flag(&l, "all-buckets", !*role->buckets[i] && g->rights != QUOIT_RIGHT_MONITOR);
        if (g->prefix_len > 0)
            put_bytes(&l, "prefix", slice_of(g->prefix, g->prefix_len));
        putchar('}');
    }
}

void schema_write(const struct schema *s)
{
    fputs("buckets:", stdout);
    for (size_t i = 0; i < s->n_buckets; i++)
        put_bucket(&s->buckets[i]);
    fputs(s->n_roles > 0 ? "\nroles:" : "", stdout);
    for (size_t i = 0; i < s->n_roles; i++)
        put_role(&s->roles[i]);
    putchar('\n');
}
