/* restorability: see restorability.h. */
#include "client/command/backup/restorability.h"

#include "client/command/shared/schema/definition.h"
#include "client/command/shared/schema/users.h"
#include "client/command/shared/transfer/fencing_token_check.h"
#include "proto/tls/secret_file.h"

/* What the buckets take of a cluster. */
struct demand {
    size_t n_buckets, n_partitions;
    json_t *tags; /* a set */
};

static void add(json_t *list, struct text sentence)
{
    json_array_append_new(list, json_string(text_safe(sentence.s).s));
}

static void add_demand(struct demand *all, const struct definition *d)
{
    all->n_buckets++;
    for (size_t i = 0; i < d->n_intervals; i++) {
        const struct quoit_interval *v = d->intervals[i];

        all->n_partitions += !v->is_closed;
        if (!v->is_closed && *v->tag)
            json_object_set_new(all->tags, v->tag, json_true());
    }
    for (const struct quoit_index *index = d->indexes; index < d->indexes + d->n_indexes; index++) {
        all->n_buckets += index->is_global;
        if (*index->tag && strcmp(index->tag, "any") != 0)
            json_object_set_new(all->tags, index->tag, json_true());
    }
}

/* A part has the newest_ms of its parent too. */
static void check_bucket(struct restorability *r, const struct part *part, uint64_t now_ms,
                         struct demand *all)
{
    CLEANUP(definition_deinit) struct definition d = {0};

    if (!definition_read(manifest_part_definition(part), &d) || !definition_open_hashes(&d)) {
        add(r->warnings, text_format("the bucket %s needs a later version of quoit", part->bucket));
        return;
    }
    add_demand(all, &d);
    if (d.kind == QUOIT_BUCKET_STRONG && fencing_is_far_ahead(part->newest_ms, now_ms))
        add(r->warnings,
            text_format("the strong bucket %s has record versions dated %s, from a clock that was "
                        "ahead. Until that time a restore needs --reset-fencing-tokens",
                        part->bucket, text_moment(part->newest_ms).s));
    if (d.n_intervals > DEFINITION_INTERVALS_MAX)
        add(r->warnings,
            text_format("the bucket %s has more than %s open and closed intervals. A restore "
                        "cannot create it: create it first, and add --overwrite",
                        part->bucket, text_count(DEFINITION_INTERVALS_MAX).s));
}

static void check_demand(struct restorability *r, const struct demand *all)
{
    struct text tags = {""};

    for (void *at = json_object_iter(all->tags); at; at = json_object_iter_next(all->tags, at))
        text_append(&tags, "%s%s", *tags.s ? ", " : "", json_object_iter_key(at));
    if (*tags.s)
        add(r->needs, text_format("nodes with the tag%s %s",
                                  json_object_size(all->tags) > 1 ? "s" : "", tags.s));
    if (all->n_buckets > LIMIT_BUCKETS_MAX)
        add(r->warnings,
            text_format("the backup has %zu buckets and global indexes, and a cluster has room for "
                        "%u: restore them one by one, with -b",
                        all->n_buckets, LIMIT_BUCKETS_MAX));
    if (all->n_partitions > LIMIT_PARTITIONS_MAX - LIMIT_PARTITIONS_DEFAULT)
        add(r->warnings,
            text_format("the buckets have %s of their own, and a new cluster has room for %s "
                        "unless its --partitions is lower",
                        text_counted(all->n_partitions, "partition").s,
                        text_count(LIMIT_PARTITIONS_MAX - LIMIT_PARTITIONS_DEFAULT).s));
}

static void check_users(struct restorability *r, struct catalog *a, const struct manifest *newest)
{
    CLEANUP(secret_file_forget) struct buf text = {0};
    CLEANUP(users_deinit) struct users u = {0};
    const struct manifest *run;

    if (!catalog_users(a, newest, &run) || (run && !catalog_load(a, run, &run->users, &text)))
        add(r->warnings, text_format("a restore needs --no-users, because %s", a->why.s));
    else if (run && !users_read(buf_slice(&text), &u))
        add(r->warnings, text_format("the users need a later version of quoit"));
    else if (u.n_users + u.n_roles + u.n_revoked > 0)
        add(r->needs, text_format("an administrator over TLS or loopback%s, or --no-users",
                                  u.n_revoked ? ", and keys that the backup does not revoke" : ""));
}

struct restorability restorability_of(struct catalog *a, const char *bucket, uint64_t now_ms)
{
    CLEANUP(catalog_links_deinit) struct links lasts = {0};
    struct restorability r = {.warnings = json_array(), .needs = json_array()};
    struct demand all = {.tags = json_object()};
    const struct manifest *newest = catalog_manifest(a, 0);

    if (newest && !key_range_is_all(&newest->keys) && (!bucket || manifest_find(newest, bucket)))
        a->keys = key_range_span(&newest->keys);
    if (!newest || !catalog_buckets(a, newest, bucket, &lasts))
        add(r.warnings, text_format("a restore without --run is refused: %s", a->why.s));
    for (size_t i = 0; i < lasts.n; i++)
        check_bucket(&r, lasts.at[i].part, now_ms, &all);
    check_demand(&r, &all);
    if (newest && !bucket)
        check_users(&r, a, newest);
    a->keys = (struct order_span){0};
    json_decref(all.tags);
    return r;
}

void restorability_deinit(struct restorability *r)
{
    json_decref(r->warnings);
    json_decref(r->needs);
}
