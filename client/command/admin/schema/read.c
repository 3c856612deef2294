/* read: a schema from its YAML file. It checks all that needs no cluster, so that a mistake in the
 * last line stops the command before its first change. */
#include <stdlib.h>

#include "client/command/admin/schema/bucket_setting.h"
#include "client/command/admin/schema/schema.h"
#include "client/command/admin/schema/yaml_file.h"
#include "client/command/shared/text/permissions.h"
#include "proto/base/c_string.h"
#include "proto/order_key.h"
#include "proto/query/index_fields.h"
#include "proto/results/policy.h"
#include "server/core/ring/policies.h"

#define BY_TIME 4u             /* the place of "time" among the values of `by` */
#define KEEP_USUAL_MS 3600000u /* a shorter retention probably has the wrong unit */
#define NAME_RULE "up to 64 letters, digits, '-', '_' and '.', and begins with a letter or a digit"
#define TENANT_RULE "what comes before the ':' of its keys: 1 to 64 bytes, without ':'"

static bool is_list(const struct definition *d)
{
    return d->scheme == QUOIT_SCHEME_LIST && !d->policy.every;
}

/* Refuses a key that this kind of bucket does not have. */
static void refuse_unless(struct yaml_map *m, const char *key, bool applies, const char *needs)
{
    const yaml_node_t *node = yaml_map_take(m, key);

    if (node && !applies)
        yaml_file_refuse(m->file, node, "`%s` needs a bucket with %s", key, needs);
}

static const char *read_name(struct yaml_file *f, const yaml_node_t *key, const char *kind)
{
    const char *name = yaml_file_text(f, key, kind);

    if (name && !bucket_name_is_valid(slice_str(name)))
        yaml_file_refuse(f, key, "the name of %s has " NAME_RULE, kind);
    return f->has_failed ? "" : name;
}

/* ---- partitions ---------------------------------------------------------------------------- */

/* Keeps what is not given. */
static void read_placement(struct yaml_map *m, struct placement *p)
{
    const char *tag = yaml_map_text(m, "on"), *lead = yaml_map_text(m, "lead");
    uint32_t n_replicas = (uint32_t)yaml_map_number(m, "replicas", LIMIT_REPLICAS_MAX);

    yaml_map_require(m, "on", tag ? setting_parse_tag(tag, &p->tag) : NULL);
    yaml_map_require(m, "lead", lead ? setting_parse_tag(lead, &p->lead) : NULL);
    p->n_replicas = n_replicas ? n_replicas : p->n_replicas;
}

/* The order key of a tenant ends with a zero byte, as each text of the file does. */
static void read_bound(struct yaml_map *m, const struct definition *d, struct schema_range *r)
{
    struct slice tenant = yaml_map_bytes(m, "tenant"), start = yaml_map_bytes(m, "start");
    struct slice bound = yaml_map_bytes(m, "bound");

    refuse_unless(m, "tenant", is_list(d), "`by: list`");
    if (!yaml_map_end(m))
        return;
    if (!!tenant.data + !!start.data + !!bound.data != 1)
        yaml_file_refuse(m->file, m->node, "a partition needs either `tenant` or `start`");
    r->is_tenant = tenant.data != NULL;
    r->low = tenant.data ? tenant : start.data ? start : bound;
    if (r->low.len > QUOIT_KEY_BYTES_MAX || (start.data && memchr(start.data, 0, start.len)))
        yaml_file_refuse(m->file, m->node, "a key has at most %u bytes, and no zero byte",
                         QUOIT_KEY_BYTES_MAX);
    if (!(tenant.data || start.data) || d->scheme == QUOIT_SCHEME_RANGE ||
        (start.data && start.len == 0))
        return;
    if (d->scheme == QUOIT_SCHEME_HASH)
        yaml_file_refuse(m->file, m->node, "a hash bucket is not split at keys: give it `parts`");
    if (!order_is_first_part(r->low))
        yaml_map_require(m, tenant.data ? "tenant" : "start", "a tenant, which is " TENANT_RULE);
    r->low.len++;
}

static void read_range(struct yaml_file *f, const yaml_node_t *node, const struct definition *d,
                       struct schema_range *r)
{
    struct yaml_map m = yaml_map_open(f, node, "a partition");
    uint32_t n_parts = (uint32_t)yaml_map_number(&m, "parts", LIMIT_PARTITIONS_MAX);

    read_placement(&m, &r->placement);
    r->placement.is_closed = yaml_map_bool(&m, "closed");
    read_bound(&m, d, r);
    if (n_parts && !r->is_tenant)
        yaml_file_refuse(f, node, "`parts` splits one `tenant`");
    r->n_parts = !r->is_tenant ? 0 : n_parts ? n_parts : r->n_parts;
}

/* A tenant comes after the range that starts with it. */
static int compare_ranges(const void *left, const void *right)
{
    const struct schema_range *a = left, *b = right;
    int order = slice_compare(a->low, b->low);

    return order ? order : a->is_tenant - b->is_tenant;
}

static void lay_out(struct yaml_map *m, const yaml_node_t *list, struct ranges entries,
                    struct definition *d)
{
    size_t n_intervals = 0;

    qsort(entries.list + 1, entries.n - 1, sizeof(*entries.list), compare_ranges);
    for (size_t i = 0; i < entries.n; i++) {
        const struct schema_range *r = &entries.list[i];

        n_intervals += 1 + r->n_parts;
        if (i > 1 && compare_ranges(r - 1, r) == 0)
            yaml_file_refuse(m->file, list, "`partitions` has `%s` twice",
                             text_shown(range_key(d, r->low), CLI_REASON_BYTES).s);
    }
    if (n_intervals > DEFINITION_INTERVALS_MAX)
        yaml_file_refuse(m->file, m->node, "the bucket has too many partitions");
    if (!m->file->has_failed && !ranges_lay_out(entries, m->file->arena, d))
        yaml_file_refuse(m->file, m->node, "out of memory");
}

/* The entries inherit the bucket's placement and parts. */
static void read_partitions(struct yaml_map *m, struct definition *d)
{
    const yaml_node_t *list = yaml_map_take(m, "partitions");
    size_t n = yaml_file_count(m->file, list, YAML_SEQUENCE_NODE, "`partitions`",
                               DEFINITION_INTERVALS_MAX);
    struct schema_range all = {.placement = {"", ""}};
    struct ranges entries = {yaml_file_alloc(m->file, (n + 1) * sizeof(all)), n + 1};

    refuse_unless(m, "parts", is_list(d) || (d->scheme == QUOIT_SCHEME_HASH && n == 0),
                  "`by: list`, `by: time`, or `by: hash` without `partitions`");
    read_placement(m, &all.placement);
    all.n_parts = (uint32_t)yaml_map_number(m, "parts", LIMIT_PARTITIONS_MAX);
    for (size_t i = 0; entries.list && i < n; i++) {
        entries.list[i + 1] = all;
        read_range(m->file, yaml_file_item(m->file, list, i), d, &entries.list[i + 1]);
    }
    all.placement.is_closed = yaml_map_bool(m, "only-listed");
    all.n_parts = d->scheme == QUOIT_SCHEME_HASH ? all.n_parts : 0;
    if (!entries.list || m->file->has_failed)
        return;
    entries.list[0] = all;
    lay_out(m, list, entries, d);
}

/* ---- indexes and limits -------------------------------------------------------------------- */

/* Spells the fields as the cluster does, so that they can be compared. */
static void normalize_fields(struct yaml_map *m, struct quoit_index *index)
{
    char paths[PATH_TEXT_BYTES] = "", order[PATH_TEXT_BYTES] = "";
    struct index_fields fields;
    struct path packed;
    struct slice rest;
    const char *why =
        index_fields_parse(slice_str(index->path), slice_str(index->order_by), &packed, &rest);

    if (why || !index_fields_read(path_slice(&packed), &fields) ||
        (!fields.is_composite && path_root(path_slice(&packed)) != PATH_VALUE)) {
        yaml_file_refuse(m->file, m->node, "the fields of the index are wrong: %s",
                         why ? why : "give the path of a field of the value, such as .email");
        return;
    }
    if (fields.is_composite && !index->is_global)
        yaml_file_refuse(m->file, m->node,
                         "an index with several fields or an order needs `global: true`");
    index_fields_print(&fields, paths);
    if (fields.order.len > 0)
        path_print(fields.order, true, order);
    index->path = c_string_keep(m->file->arena, slice_str(paths));
    index->order_by = c_string_keep(m->file->arena, slice_str(order));
    if (!index->path || !index->order_by)
        yaml_file_refuse(m->file, m->node, "out of memory");
}

/* One path, several with commas, or a list of them. */
static const char *read_paths(struct yaml_map *m)
{
    const yaml_node_t *node = yaml_map_take(m, "path");
    struct text paths = {""};

    if (!node || node->type != YAML_SEQUENCE_NODE)
        return node ? yaml_file_text(m->file, node, "path") : "";
    for (size_t i = 0; i < yaml_file_count(m->file, node, node->type, "`path`", INDEX_FIELDS_MAX);
         i++) {
        const char *path = yaml_file_text(m->file, yaml_file_item(m->file, node, i), "path");

        text_append(&paths, "%s%s", i > 0 ? ", " : "", path ? path : "");
    }
    return c_string_keep(m->file->arena, slice_str(paths.s));
}

static void read_indexes(struct yaml_file *f, const yaml_node_t *all, struct definition *d)
{
    size_t n = yaml_file_count(f, all, YAML_MAPPING_NODE, "`indexes`", QUOIT_INDEXES_MAX);

    for (; d->n_indexes < n; d->n_indexes++) {
        const yaml_node_t *key, *node = yaml_file_entry(f, all, d->n_indexes, &key);
        struct yaml_map m = yaml_map_open(f, node, "an index");
        const char *order = yaml_map_text(&m, "order-by"), *tag = yaml_map_text(&m, "index-on");
        struct quoit_index *index = &d->indexes[d->n_indexes];

        *index = (struct quoit_index){.size = sizeof(*index),
                                      .name = read_name(f, key, "an index"),
                                      .order_by = order ? order : "",
                                      .tag = tag ? tag : ""};
        index->path = read_paths(&m);
        index->is_global = yaml_map_bool(&m, "global");
        refuse_unless(&m, "index-on", index->is_global && d->scheme, "`by`, and `global: true`");
        yaml_map_require(&m, "index-on", tag ? setting_parse_tag(tag, &tag) : NULL);
        if (yaml_map_end(&m) && index->path)
            normalize_fields(&m, index);
    }
}

static void read_limits(struct yaml_file *f, const yaml_node_t *list, struct definition *d)
{
    size_t n = yaml_file_count(f, list, YAML_SEQUENCE_NODE, "`limits`", LIMIT_LIMITS_MAX);

    d->limits = yaml_file_alloc(f, n * sizeof(*d->limits));
    for (; d->limits && d->n_limits < n && !f->has_failed; d->n_limits++) {
        struct yaml_map m = yaml_map_open(f, yaml_file_item(f, list, d->n_limits), "a limit");
        const char *tenant = yaml_map_text(&m, "tenant");
        struct quoit_limit *l = &d->limits[d->n_limits];

        *l = (struct quoit_limit){.size = sizeof(*l), .first_part = tenant ? tenant : ""};
        l->quota_bytes = yaml_map_number(&m, "quota", LIMIT_QUOTA_BYTES);
        l->rate = yaml_map_number(&m, "rate", LIMIT_RATE_MAX);
        l->byte_rate = yaml_map_number(&m, "byte-rate", LIMIT_BYTE_RATE_MAX);
        refuse_unless(&m, "tenant", d->scheme == QUOIT_SCHEME_LIST, "`by: list`");
        if (tenant && !order_is_first_part(slice_str(tenant)))
            yaml_map_require(&m, "tenant", TENANT_RULE);
        if (yaml_map_end(&m) && !l->quota_bytes && !l->rate && !l->byte_rate)
            yaml_file_refuse(f, m.node, "a limit needs `quota`, `rate` or `byte-rate`");
        for (size_t i = 0; i < d->n_limits; i++)
            if (!strcmp(d->limits[i].first_part, l->first_part))
                yaml_file_refuse(f, m.node, "the %s has a limit already",
                                 tenant ? "tenant" : "bucket");
    }
}

/* ---- buckets ------------------------------------------------------------------------------- */

static void read_scheme(struct yaml_map *m, struct definition *d)
{
    static const char *const kinds[] = {"lww", "strong"};
    static const char *const schemes[] = {"shared", "range", "list", "hash", "time"};
    static const char *const periods[] = {"hour", "day", "month", "year"};
    unsigned by = yaml_map_choice(m, "by", schemes, BY_TIME + 1, 0);

    d->kind = (enum quoit_bucket_kind)yaml_map_choice(m, "kind", kinds, 2, 0);
    d->scheme = by == BY_TIME ? QUOIT_SCHEME_LIST : (enum quoit_scheme)by;
    d->policy = (struct quoit_policy){.size = sizeof(d->policy), .tag = "", .lead = "", .cold = ""};
    if (by == BY_TIME)
        d->policy.every =
            (enum quoit_period)(QUOIT_PERIOD_HOUR + yaml_map_choice(m, "every", periods, 4, 0));
    (void)yaml_map_take(m, "every");
}

/* Before any value is judged, since a misspelled `by` would make the other keys look wrong. */
static bool has_only_known_keys(struct yaml_map *m)
{
    static const char *const keys[] = {"only-listed", "partitions", "indexes", "limits"};

    for (size_t i = 0; setting_at(i); i++)
        (void)yaml_map_take(m, setting_at(i)->name);
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        (void)yaml_map_take(m, keys[i]);
    return yaml_map_end(m);
}

static void read_properties(struct yaml_map *m, struct definition *d)
{
    const uint32_t of_partitions = policy_fields(POLICY_SCOPE_PLACEMENT) | POLICY_PARTS;
    const struct bucket_setting *p;

    for (size_t i = 0; (p = setting_at(i)); i++) {
        const char *text = yaml_map_text(m, p->name);
        bool is_of_any = p->policy_bit & (of_partitions | policy_fields(POLICY_SCOPE_ALWAYS));

        if (text && setting_applies(p, d))
            yaml_map_require(m, p->name, setting_parse(p, text, d));
        else if (text)
            refuse_unless(m, p->name, d->scheme && is_of_any, is_of_any ? "`by`" : "`by: time`");
    }
}

static void check_bucket(struct yaml_map *m, const yaml_node_t *key, const struct definition *d)
{
    struct wire_policy policy = policy_to_wire(&d->policy);
    const char *fault = d->scheme ? policies_fault((enum scheme)d->scheme, &policy) : NULL;

    refuse_unless(m, "every", d->policy.every, "`by: time`");
    refuse_unless(m, "only-listed", is_list(d), "`by: list`");
    refuse_unless(m, "partitions", d->scheme && !d->policy.every, "`by: range` or `by: list`");
    refuse_unless(m, "redis-database",
                  !d->is_redis || (d->kind == QUOIT_BUCKET_STRONG && !d->scheme),
                  "`kind: strong`, and no `by`");
    if (d->policy.every && !yaml_map_take(m, "every"))
        yaml_file_refuse(m->file, key, "`by: time` needs `every`: hour, day, month or year");
    if (*d->policy.cold && !yaml_map_take(m, "cold-after"))
        yaml_file_refuse(m->file, key, "`cold` needs `cold-after`");
    if (fault)
        yaml_file_refuse(m->file, key, "%s", fault);
    if (!m->file->has_failed && d->policy.keep_ms && d->policy.keep_ms < KEEP_USUAL_MS)
        report("warning: `keep: %s` is less than an hour. The unit m is minutes; months are mo.",
               yaml_map_text(m, "keep"));
}

static void read_bucket(struct yaml_file *f, const yaml_node_t *key, const yaml_node_t *node,
                        struct schema_bucket *b)
{
    struct yaml_map m = yaml_map_open(f, node, "a bucket");
    struct definition *d = &b->definition;

    b->name = read_name(f, key, "a bucket");
    read_scheme(&m, d);
    if (!has_only_known_keys(&m))
        return;
    read_properties(&m, d);
    check_bucket(&m, key, d);
    if (d->scheme && !d->policy.every)
        read_partitions(&m, d);
    read_indexes(f, yaml_map_take(&m, "indexes"), d);
    read_limits(f, yaml_map_take(&m, "limits"), d);
}

/* ---- roles --------------------------------------------------------------------------------- */

static void read_grant(struct yaml_file *f, const yaml_node_t *node, struct saved_role *role)
{
    struct yaml_map m = yaml_map_open(f, node, "a grant");
    struct quoit_grant *g = &role->grants[role->n_grants];
    const char *permissions = yaml_map_text(&m, "allow"), *bucket = yaml_map_text(&m, "bucket");
    struct slice prefix = yaml_map_bytes(&m, "prefix");
    bool is_for_all = yaml_map_bool(&m, "all-buckets");
    const char *misfit;

    *g = (struct quoit_grant){.prefix = prefix.data, .prefix_len = prefix.len};
    role->buckets[role->n_grants++] = bucket ? bucket : "";
    if (!yaml_map_end(&m))
        return;
    if (!permissions || !permissions_parse(permissions, &g->rights))
        yaml_file_refuse(f, node,
                         "a grant needs `allow`: read, write, admin or monitor, or several, as in "
                         "`allow: \"read,write\"`");
    if (bucket ? is_for_all : !is_for_all && g->rights != QUOIT_RIGHT_MONITOR)
        yaml_file_refuse(f, node, "a grant needs either `bucket` or `all-buckets: true`");
    if (bucket && !bucket_name_is_valid(slice_str(bucket)))
        yaml_map_require(&m, "bucket", "the name of a bucket");
    if (prefix.data && (prefix.len == 0 || prefix.len > QUOIT_KEY_BYTES_MAX))
        yaml_map_require(&m, "prefix", "1 to 400 bytes, or leave it out for all keys");
    misfit = permissions_misfit(g->rights, bucket != NULL, prefix.data != NULL);
    if (misfit)
        yaml_file_refuse(f, node, "%s", misfit);
}

static void read_role(struct yaml_file *f, const yaml_node_t *key, const yaml_node_t *list,
                      struct saved_role *role)
{
    size_t n = yaml_file_count(f, list, YAML_SEQUENCE_NODE, "a role", ACCESS_ROLE_GRANTS_MAX);

    role->name = yaml_file_text(f, key, "a role");
    if (role->name && !access_name_is_valid(slice_str(role->name)))
        yaml_file_refuse(f, key, "the name of a role is wrong: " ACCESS_NAME_RULE);
    if (role->name && users_role_is_built_in(role->name))
        yaml_file_refuse(f, key, "the role %s is built in, and cannot be changed", role->name);
    for (size_t i = 0; i < n; i++)
        read_grant(f, yaml_file_item(f, list, i), role);
}

static void read_root(struct yaml_file *f, const yaml_node_t *root, struct schema *s)
{
    struct yaml_map m = yaml_map_open(f, root, "the file");
    const yaml_node_t *buckets = yaml_map_take(&m, "buckets"), *roles = yaml_map_take(&m, "roles");
    const yaml_node_t *key, *value;
    size_t n_buckets, n_roles;

    if (yaml_map_end(&m) && !buckets && !roles)
        yaml_file_refuse(f, root, "the file has neither `buckets` nor `roles`");
    n_buckets = yaml_file_count(f, buckets, YAML_MAPPING_NODE, "`buckets`", LIMIT_BUCKETS_MAX);
    n_roles = yaml_file_count(f, roles, YAML_MAPPING_NODE, "`roles`", ACCESS_ROLES_MAX);
    s->buckets = yaml_file_alloc(f, n_buckets * sizeof(*s->buckets));
    s->roles = yaml_file_alloc(f, n_roles * sizeof(*s->roles));
    while (s->buckets && s->n_buckets < n_buckets && !f->has_failed) {
        value = yaml_file_entry(f, buckets, s->n_buckets, &key);
        read_bucket(f, key, value, &s->buckets[s->n_buckets++]);
    }
    while (s->roles && s->n_roles < n_roles && !f->has_failed) {
        value = yaml_file_entry(f, roles, s->n_roles, &key);
        read_role(f, key, value, &s->roles[s->n_roles++]);
    }
}

int schema_read(const char *path, struct schema *ret)
{
    CLEANUP(yaml_file_deinit) struct yaml_file f = {.arena = &ret->arena};
    const yaml_node_t *root = NULL;
    int code;

    arena_init(&ret->arena, SCHEMA_BYTES_MAX);
    code = yaml_file_load(&f, path, &root);
    if (code != CLI_OK)
        return code;
    read_root(&f, root, ret);
    if (!f.has_failed && !schema_normalize(ret))
        yaml_file_refuse(&f, root, "out of memory");
    return f.has_failed ? CLI_USAGE : CLI_OK;
}
