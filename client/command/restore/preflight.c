/* preflight: checks that the cluster has everything that the buckets of a restore require.
 *
 * The nodes validate each request again. These checks duplicate their rules only to report all
 * problems at once, before the first bucket is created.
 */
#include <inttypes.h>

#include "client/command/restore/restore.h"
#include "client/command/shared/cli/login.h"
#include "client/command/shared/schema/definition_diff.h"
#include "client/command/shared/schema/members.h"
#include "client/command/shared/transfer/fencing_token_check.h"
#include "proto/base/limits.h"
#include "proto/base/number.h"
#include "proto/bucket_definition.h"
#include "proto/level.h"
#include "proto/standby_progress.h"

bool preflight_has_permission(const struct restore *r, enum quoit_right right, uint32_t bucket)
{
    return login_reach_of(&r->who, right, bucket_plain_id(bucket)) == LOGIN_REACH_ALL;
}

bool preflight_is_origin(const struct quoit_status *status, const struct manifest *run)
{
    return !strcmp(text_hex(status->cluster_id, sizeof(status->cluster_id)).s, run->cluster);
}

/* ---- buckets that exist -------------------------------------------------------------------- */

int preflight_scan(struct restore *r, const struct target *t, const struct quoit_query *query,
                   bool (*take)(void *ctx, const struct line_record *record), void *ctx)
{
    struct quoit_progress progress = {.size = sizeof(progress), .text = ""};
    struct quoit_options options = {.flags = QUOIT_BULK, .bucket = t->id};
    struct quoit_record record;
    struct quoit_iter *it = NULL;
    int found = quoit_iter_new(r->cli->q, query, &options, &it), code = CLI_OK;

    while (found == 0 && (found = quoit_iter_next(it, &record)) == 0) {
        struct line_record line =
            line_record_of(&record, quoit_iter_expires_ms(it), quoit_iter_type(it));

        if (!take(ctx, &line))
            break;
    }
    if (found < 0 && it)
        quoit_iter_progress(it, &progress);
    if (found < 0)
        code = outcome_failed(
            r, text_format("looking for records in the bucket %s", t->name).s,
            &(struct quoit_result){.code = found,
                                   .text = *progress.text ? progress.text : quoit_error_text(found),
                                   .node = ""});
    quoit_iter_free(it);
    return code;
}

static bool on_first_record(void *ctx, const struct line_record *record)
{
    (void)record;
    ((struct target *)ctx)->has_records = true;
    return false;
}

/* Indexes, and a feed, a Redis mark or a --keep that the bucket lacks, are dealt with elsewhere. */
static void note_differences(struct restore *r, const struct target *t,
                             const struct definition *there)
{
    for (enum property p = 0; p < N_PROPERTIES; p++) {
        struct difference d;

        if (p != PROPERTY_INDEXES && !(p == PROPERTY_POLICY_KEEP && t->lacks_keep) &&
            !(p == PROPERTY_FEED && !there->feed_ms) &&
            !(p == PROPERTY_REDIS && !there->is_redis) &&
            definition_diff_find(p, &t->definition, there, &d))
            outcome_note(r, "the bucket %s keeps its own %s: %s (the backup has %s)", t->name,
                         d.property, d.to.s, d.from.s);
    }
}

/* The bucket belongs to other tenants too, so it gains no property. One of --as may lack some,
 * because an earlier attempt was interrupted. */
static void compare_partly(struct restore *r, struct target *t, const struct definition *there)
{
    struct text difference = definition_difference(&t->definition, there);

    t->has_ttl = there->ttl_ms > 0;
    if (r->cli->opt.of[OPT_AS])
        t->gets_feed = t->definition.feed_ms && !there->feed_ms &&
                       preflight_has_permission(r, QUOIT_RIGHT_ADMIN, t->id);
    else
        t->definition.n_indexes = t->definition.n_limits = 0;
    indexes_compare(r, t, there);
    limits_compare(r, t, there);
    if (t->has_records && !r->mode)
        outcome_blocker(r,
                        "the bucket %s has records with %s: --missing writes only absent records, "
                        "--overwrite also those that differ, and --replace also deletes the "
                        "others; --as NAME restores beside it",
                        t->name, key_range_text(&r->keys).s);
    if (difference.s[0] && !r->mode)
        outcome_blocker(
            r, "the bucket %s has another definition (%s): add --overwrite to fill it as it is",
            t->name, difference.s);
    else if (difference.s[0])
        outcome_note(r, "the bucket %s keeps its own definition: %s", t->name, difference.s);
    if (there->kind == QUOIT_BUCKET_STRONG && !r->cli->opt.of[OPT_AS])
        outcome_note(r, "a transaction that also wrote other keys is undone only in part");
}

static void compare(struct restore *r, struct target *t, struct definition *there)
{
    struct text difference;
    bool is_admin = preflight_has_permission(r, QUOIT_RIGHT_ADMIN, t->id);
    const char *drop = t->id == QUOIT_BUCKET_DEFAULT ? "" : "drop it, or ";

    /* Every cluster has that bucket, so it cannot be made as it was. */
    t->gets_ttl = t->id == QUOIT_BUCKET_DEFAULT && !there->ttl_ms && t->definition.ttl_ms &&
                  !t->has_records && is_admin;
    there->ttl_ms = t->gets_ttl ? t->definition.ttl_ms : there->ttl_ms;
    t->has_ttl = there->ttl_ms > 0;
    t->lacks_keep = t->definition.policy.keep_ms && there->policy.every && !there->policy.keep_ms;
    t->gets_feed = t->definition.feed_ms && !there->feed_ms && is_admin;
    if (t->definition.feed_ms && !there->feed_ms && !is_admin)
        outcome_note(r, "the bucket %s gets no change feed, since you lack the admin permission",
                     t->name);
    indexes_compare(r, t, there);
    limits_compare(r, t, there);
    difference = definition_difference(&t->definition, there);
    if (t->has_records && !r->mode)
        outcome_blocker(
            r,
            "the bucket %s has records: %srestore it under another name (-b %s --as "
            "NAME), or write over it with --overwrite (see also --missing and --replace)",
            t->name, drop, target_last(t).part->bucket);
    if (difference.s[0] && !r->mode)
        outcome_blocker(r,
                        "the bucket %s exists with another definition (%s): %sadd "
                        "--overwrite to fill it as it is",
                        t->name, difference.s, drop);
    else if (r->mode || !t->has_records)
        note_differences(r, t, there);
}

static void check_closed(struct restore *r, const struct target *t)
{
    struct text closed = definition_closed(&t->definition, &t->there, quoit_time_ms(r->cli->q));

    if (closed.s[0])
        outcome_blocker(r,
                        "the bucket %s has closed keys that the backup needs (%s): open them with "
                        "`quoit admin partitions open %s`, or use another name",
                        t->name, closed.s, t->name);
}

static int check_existing(struct restore *r, struct target *t, const struct quoit_buckets *told,
                          size_t index)
{
    struct quoit_query query = key_range_query(&r->keys, true);
    struct quoit_result result;
    size_t n_blockers;
    json_t *json;
    int code;

    t->existed = true;
    t->is_marked = told->states[index]->is_restoring;
    t->id = told->states[index]->request_id;
    if (!key_range_is_granted(&r->keys, &r->who, QUOIT_RIGHT_READ, bucket_plain_id(t->id)) ||
        !key_range_is_granted(&r->keys, &r->who, QUOIT_RIGHT_WRITE, bucket_plain_id(t->id))) {
        r->lacks_right = true;
        outcome_blocker(r, "you need the read and write permissions for %s bucket %s",
                        restore_is_partial(r) ? "all these keys of the" : "the whole", t->name);
        return CLI_OK;
    }
    if (told->states[index]->pause && told->states[index]->paused_for)
        outcome_blocker(r,
                        "the bucket %s is paused for a cutover: wait for it to finish, or run "
                        "`quoit admin bucket resume %s`",
                        t->name, t->name);
    if (definition_fetch(r->cli->q, told, index, &json, &result) < 0)
        return outcome_failed(r, text_format("inspecting the bucket %s", t->name).s, &result);
    if (!definition_read(json, &t->there))
        return report_exit(CLI_ERROR, "restore: the bucket %s is from a later version of quoit.",
                           t->name);
    query.limit = 1;
    code = preflight_scan(r, t, &query, on_first_record, t);
    if (code != CLI_OK)
        return code;
    if (restore_is_partial(r))
        compare_partly(r, t, &t->there);
    else
        compare(r, t, &t->there);
    n_blockers = r->n_blockers;
    code = reopen_check_marks(r, t);
    /* An archived period is closed too, but opening it would not help. */
    if (!restore_is_partial(r) && r->n_blockers == n_blockers)
        check_closed(r, t);
    return code;
}

/* ---- buckets to be made -------------------------------------------------------------------- */

/* The most replicas that the intervals with this tag want, or the periods to come. */
static uint32_t count_wanted(const struct definition *d, const char *tag, uint32_t n_shared)
{
    uint32_t n = 0;

    if (d->policy.every && (!strcmp(tag, d->policy.tag) || (*tag && !strcmp(tag, d->policy.cold))))
        n = d->policy.n_replicas ? d->policy.n_replicas : n_shared;
    for (size_t i = 0; i < d->n_intervals; i++) {
        const struct quoit_interval *v = d->intervals[i];

        if (!v->is_closed && !strcmp(v->tag, tag))
            n = (uint32_t)max_u64(n, v->n_replicas ? v->n_replicas : n_shared);
    }
    return n;
}

/* As in the cluster, a partition may have fewer replicas only for a lack of nodes, not of tags. */
static void check_tag(struct restore *r, const struct target *t, const struct quoit_status *s,
                      const char *tag, bool is_used)
{
    uint32_t n_wanted = count_wanted(&t->definition, tag, s->n_replicas);
    uint32_t n_needed = min_u32(n_wanted, members_count(s, NULL)), n_fit = members_count(s, tag);

    if (*tag && n_fit < n_needed && is_used)
        outcome_blocker(r,
                        "the bucket %s needs %s with the tag %s, and the cluster has %" PRIu32
                        ": `quoit admin tag NODE %s` gives it to a node",
                        t->name, text_counted(n_needed, "node").s, tag, n_fit, tag);
    else if (*tag && n_fit < n_needed)
        outcome_note(r,
                     "the steward cannot place periods of the bucket %s until %" PRIu32 " nodes "
                     "have the tag %s",
                     t->name, n_needed, tag);
    else if (n_fit == 0 && n_wanted > 0)
        outcome_blocker(r, "the bucket %s needs a node that is not tagged with --only", t->name);
    else if (n_fit < n_wanted && n_wanted > s->n_replicas)
        outcome_note(r,
                     "the bucket %s wants %" PRIu32 " replicas, and gets %" PRIu32 " until nodes "
                     "are added",
                     t->name, n_wanted, n_fit);
}

static void check_tags(struct restore *r, const struct target *t, const struct quoit_status *s)
{
    const struct definition *d = &t->definition;
    json_t *seen = json_object();

    for (size_t i = 0; i < d->n_intervals + 2; i++) {
        bool is_used = i < d->n_intervals;
        const char *tag = is_used               ? d->intervals[i]->tag
                          : i == d->n_intervals ? d->policy.tag
                                                : d->policy.cold;

        if ((is_used && d->intervals[i]->is_closed) || json_object_get(seen, tag))
            continue;
        json_object_set_new(seen, tag, json_true());
        check_tag(r, t, s, tag, is_used);
    }
    json_decref(seen);
}

static void check_index_tags(struct restore *r, const struct target *t,
                             const struct quoit_status *s)
{
    uint32_t n_needed = min_u32(s->n_replicas, members_count(s, NULL));

    for (size_t i = 0; i < t->definition.n_indexes; i++) {
        const struct quoit_index *index = &t->definition.indexes[i];
        const char *tag = index->tag;

        if (*tag && strcmp(tag, "any") != 0 && members_count(s, tag) < n_needed)
            outcome_blocker(
                r,
                "the index %s of the bucket %s needs %s with the tag %s, and the cluster "
                "has %" PRIu32 ": `quoit admin tag NODE %s` gives it to a node",
                index->name, t->name, text_counted(n_needed, "node").s, tag, members_count(s, tag),
                tag);
    }
}

/* Each global index takes the place of a bucket. */
static size_t count_hidden(struct restore *r)
{
    struct quoit_indexes told = {.size = sizeof(told)};
    size_t n = 0;

    quoit_index_list(r->cli->q, 0, false, &told, NULL, NULL);
    for (size_t i = 0; i < told.n_indexes; i++)
        n += told.indexes[i]->is_global;
    return n;
}

static void check_room(struct restore *r, const struct quoit_status *s)
{
    size_t n_free = minus_u64(LIMIT_BUCKETS_MAX, s->n_buckets + count_hidden(r));
    size_t n_buckets = 0, n_partitions = 0;
    size_t n_left = members_free_partitions(s);

    for (const struct target *t = r->targets; t < r->targets + r->n_targets; t++) {
        n_buckets += !t->existed;
        for (size_t i = 0; i < t->definition.n_indexes; i++)
            n_buckets += t->definition.indexes[i].is_global;
        if (!t->existed && t->definition.n_intervals > DEFINITION_INTERVALS_MAX)
            outcome_blocker(
                r,
                "the bucket %s has more than %s open and closed intervals: create it and "
                "open its keys yourself, then add --overwrite",
                t->name, text_count(DEFINITION_INTERVALS_MAX).s);
        for (size_t i = 0; !t->existed && i < t->definition.n_intervals; i++)
            n_partitions += !t->definition.intervals[i]->is_closed;
    }
    if (n_buckets > n_free)
        outcome_blocker(r, "it needs %s more, and the cluster has room for %zu: drop some",
                        text_counted(n_buckets, "bucket").s, n_free);
    if (n_partitions > n_left)
        outcome_blocker(r,
                        "the buckets need %s of their own, and the cluster has room for %s: drop "
                        "or merge some",
                        text_counted(n_partitions, "partition").s, text_count(n_left).s);
}

static void check_level(struct restore *r, const struct quoit_status *s)
{
    uint64_t level = r->users_run ? LEVEL_ACCESS : LEVEL_FIRST,
             held = max_u64(s->level, LEVEL_FIRST);

    if (r->users.has_limits)
        level = LEVEL_LIMITS;
    for (const struct target *t = r->targets; t < r->targets + r->n_targets; t++) {
        if (!t->existed || t->gets_ttl || t->gets_feed || t->definition.n_indexes > 0 ||
            t->definition.n_limits > 0)
            level = max_u64(level, definition_level(&t->definition));
        if (t->has_types)
            level = max_u64(level, LEVEL_TYPES);
        if (t->definition.standby_tenants.n > 0)
            level = max_u64(level, LEVEL_FENCES);
    }
    if (level > held)
        outcome_blocker(r,
                        "it needs level %" PRIu64 ", and the cluster has level %" PRIu64
                        ": run this "
                        "version on all nodes, then `quoit admin upgrade %" PRIu64 "`",
                        level, held, level);
}

/* A tenant's standby is left to tenants.c: the backup may have none of its keys. So is a bucket
 * that an interrupted restore has created. */
static void check_writable(struct restore *r, const struct target *t, const struct quoit_status *s)
{
    for (size_t i = 0; i < s->n_standbys; i++)
        if (s->standbys[i]->bucket == bucket_plain_id(t->id) && s->standbys[i]->prefix.len == 0 &&
            s->standbys[i]->state != QUOIT_STANDBY_PROMOTED &&
            !(s->standbys[i]->mirror == STANDBY_LOADER && t->definition.standby_tenants.n > 0))
            outcome_blocker(r,
                            "the bucket %s is a read-only standby: restore into its source, or "
                            "run `quoit admin promote` first",
                            t->name);
}

static void check_cluster(struct restore *r, const struct quoit_status *s)
{
    r->level = s->level;
    check_level(r, s);
    check_room(r, s);
    for (const struct target *t = r->targets; t < r->targets + r->n_targets; t++) {
        if (t->existed)
            check_writable(r, t, s);
        else
            check_tags(r, t, s);
        check_index_tags(r, t, s);
    }
    if (s->verdict != QUOIT_HEALTHY)
        outcome_note(r, "the cluster is not healthy: `quoit admin status` says why");
}

/* ---- all ----------------------------------------------------------------------------------- */

static void check_time(struct restore *r, struct target *t)
{
    struct text fact;

    if (load_wait_ms(r, t) <= FENCING_WAIT_MS_MAX)
        return;
    fact = text_format(
        "the strong bucket %s has record versions dated %s, and the cluster's time is %s", t->name,
        text_moment(t->newest_ms).s, text_moment(quoit_time_ms(r->cli->q)).s);
    if (!r->cli->opt.of[OPT_RESET_FENCING]) {
        outcome_blocker(r,
                        "%s, so fencing tokens would decrease: correct the clocks, wait, or add "
                        "--reset-fencing-tokens",
                        fact.s);
        return;
    }
    outcome_note(r, "%s. It is restored without waiting; " FENCING_RESET_EFFECT, fact.s);
    t->newest_ms = 0;
}

static int check_buckets(struct restore *r)
{
    struct quoit_buckets told = {.size = sizeof(told)};
    struct quoit_result result;
    size_t n_new = 0;
    int code = CLI_OK;

    if (quoit_buckets(r->cli->q, QUOIT_BUCKET_LIST, NULL, &told, NULL, &result) < 0)
        return outcome_failed(r, "listing the buckets", &result);
    for (struct target *t = r->targets; t < r->targets + r->n_targets && code == CLI_OK; t++) {
        size_t i = 0;

        while (i < told.n_buckets && strcmp(told.buckets[i].name, t->name) != 0)
            i++;
        if (restore_is_partial(r) && (i < told.n_buckets || r->cli->opt.of[OPT_AS]))
            definition_narrow(&t->definition, key_range_span(&r->keys));
        if (i < told.n_buckets)
            code = check_existing(r, t, &told, i);
        n_new += !t->existed;
        check_time(r, t);
    }
    if (n_new > 0 && (!preflight_has_permission(r, QUOIT_RIGHT_ADMIN, 0) ||
                      !preflight_has_permission(r, QUOIT_RIGHT_WRITE, 0))) {
        r->lacks_right = true;
        outcome_blocker(
            r, "you need the admin and write permissions for all buckets, to create and fill %s",
            text_counted(n_new, "bucket").s);
    }
    return code;
}

int preflight_check(struct restore *r)
{
    struct quoit_result result;
    int code;

    if (quoit_ping(r->cli->q, NULL, &result) < 0 ||
        (quoit_whoami(r->cli->q, &r->who, NULL, &result) < 0 &&
         result.code != -QUOIT_ERR_UNSUPPORTED))
        return outcome_failed(r, "asking the cluster", &result);
    code = check_buckets(r);
    for (size_t i = 0; i < r->n_targets && code == CLI_OK; i++)
        tenants_check(r, &r->targets[i]);
    if (code != CLI_OK || !preflight_has_permission(r, QUOIT_RIGHT_MONITOR, 0))
        return code == CLI_OK ? restore_users_check(r, NULL) : code;
    if (quoit_status(r->cli->q, false, NULL, &result) < 0)
        return outcome_failed(r, "asking the cluster", &result);
    check_cluster(r, result.status);
    restore_settings_check(r, result.status);
    return restore_users_check(r, result.status);
}
