/* bucket_list: see bucket_list.h. */
#include "client/command/admin/bucket_list.h"

#include "client/command/shared/text/ttl.h"
#include "client/command/shared/views/index_view.h"
#include "client/command/shared/views/limit_view.h"
#include "client/command/shared/views/partition_view.h"
#include "proto/json/standby_json.h"
#include "proto/os/clocks.h"

#define STANDBY_NOTES_MAX 10u /* more would push the table off the screen, so they share one note */

static struct quoit_hot_bucket weight_of(const struct bucket_task *t, uint32_t bucket)
{
    for (size_t i = 0; i < t->activity.n_buckets; i++)
        if (t->activity.buckets[i]->bucket == bucket && t->activity.buckets[i]->is_counted)
            return *t->activity.buckets[i];
    return (struct quoit_hot_bucket){0};
}

struct text bucket_list_records_text(const struct status_bucket_view *v)
{
    return text_format("%s%s", v->is_estimate ? "about " : "",
                       v->is_counted ? text_count(v->n_records).s : "?");
}

struct text bucket_list_feed_text(uint64_t feed_ms)
{
    return feed_ms ? ttl_show(feed_ms) : text_format("off");
}

static bool any_feed(const struct quoit_bucket_state *const *states, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (states[i]->feed)
            return true;
    return false;
}

static void note_switch(const struct bucket_task *t, const char *name,
                        const struct quoit_bucket_state *state)
{
    fflush(stdout);
    if (state->pause)
        fprintf(stderr, "Bucket %s is paused for a cutover, and accepts no writes.\n", name);
    for (size_t i = 0; i < t->told.n_buckets; i++)
        if (t->told.buckets[i].id == state->successor)
            fprintf(stderr, "Bucket %s is retired: it was %s until a cutover.\n", name,
                    t->told.buckets[i].name);
}

/* bucket 0: all. */
static void note_standbys(const struct bucket_task *task, uint32_t bucket)
{
    struct text standbys = standbys_text(task->status, bucket, clock_wall_ms());

    if (*standbys.s)
        fprintf(stderr, "Read-only standby: %s.\n", standbys.s);
}

/* Scripts read this table. So it has the column SCHEME, and narrower ones to make room for it, only
 * if a bucket has a scheme, and FEED only if one has a feed; DISK and its mark come last; and the
 * notes go to stderr. */
static void print_buckets(const struct bucket_task *task, const struct quoit_bucket *buckets,
                          const struct quoit_policy *const *policies,
                          const struct quoit_bucket_state *const *states, size_t n)
{
    bool has_own = bucket_task_count_own(buckets, n) > 0, has_feed = any_feed(states, n),
         has_mark = false;
    bool is_narrow = has_own || has_feed;
    bool has_many_standbys =
        n > STANDBY_NOTES_MAX && task->status && task->status->n_standbys > STANDBY_NOTES_MAX;
    struct table t = {.columns = {{"BUCKET", COLUMN_GROWS},
                                  {"ID", COLUMN_RIGHT | COLUMN_GROWS, 4},
                                  {"KIND", COLUMN_LEFT, 6},
                                  {"TTL", COLUMN_GROWS, is_narrow ? 5 : 12},
                                  {"RECORDS", COLUMN_RIGHT | COLUMN_GROWS, is_narrow ? 10 : 18},
                                  {"SIZE", COLUMN_RIGHT, 10}}};
    struct column *next = &t.columns[6];

    if (has_own)
        *next++ = (struct column){"SCHEME", COLUMN_GROWS};
    if (has_feed)
        *next++ = (struct column){"FEED", COLUMN_GROWS};
    *next++ = (struct column){"DISK", COLUMN_RIGHT | COLUMN_GROWS};
    *next = (struct column){"", COLUMN_CLOSE};
    for (size_t i = 0; i < n; i++) {
        struct status_bucket_view v = bucket_task_view(task, &buckets[i], policies[i], states[i]);
        struct quoit_hot_bucket w = weight_of(task, v.bucket.id);

        has_mark |= w.may_have_expired;
        layout_table_row(
            &t, "%s\t%u\t%s\t%s\t%s\t%s%s%s%s%s\t%s%s", v.bucket.name, v.bucket.id,
            status_bucket_view_kind(&v), ttl_show(v.bucket.ttl_ms).s,
            bucket_list_records_text(&v).s, v.is_counted ? text_bytes(v.n_bytes).s : "?",
            has_own ? "\t" : "", has_own ? status_bucket_scheme_word(v.bucket.id, v.policy) : "",
            has_feed ? "\t" : "", has_feed ? bucket_list_feed_text(v.state->feed_ms).s : "",
            w.is_counted ? text_bytes(w.disk_bytes).s : "?", w.may_have_expired ? "\t*" : "");
    }
    layout_table_print(&t);
    if (has_mark && fflush(stdout) == 0)
        fputs("* Its counts may include expired records, until they are purged.\n", stderr);
    for (size_t i = 0; i < n; i++) {
        note_switch(task, buckets[i].name, states[i]);
        if (states[i]->is_restoring)
            fprintf(stderr, "Bucket %s is only partly restored.\n", buckets[i].name);
        if (!has_many_standbys)
            note_standbys(task, buckets[i].id);
    }
    if (has_many_standbys)
        note_standbys(task, 0);
}

static json_t *listed_json(const struct bucket_task *t, const struct status_bucket_view *v)
{
    struct quoit_hot_bucket w = weight_of(t, v->bucket.id);
    json_t *mark = w.is_counted ? json_boolean(w.may_have_expired) : json_null();

    return FIELDS({
        field_json(NULL, status_bucket_view_json(v)),
        field_known("disk_bytes", w.is_counted, w.disk_bytes),
        field_json("may_have_expired", mark),
        field_json("indexes", index_names_json(&t->indexes, v->bucket.id)),
        field_json("standbys", t->status
                                   ? standbys_json(t->status, v->bucket.id, clock_wall_ms(), true)
                                   : json_null()),
        limit_field(limit_only(t->limits, v->bucket.id)),
    });
}

static int list_json(struct bucket_task *t)
{
    json_t *list = json_array();

    bucket_task_fetch_indexes(t, 0, false);
    t->limits = limit_fetch(t->cli, NULL);
    for (size_t i = 0; i < t->told.n_buckets; i++) {
        struct status_bucket_view v =
            bucket_task_view(t, &t->told.buckets[i], t->told.policies[i], t->told.states[i]);

        json_array_append_new(list, listed_json(t, &v));
    }
    return cli_json_print(t->cli,
                          FIELDS({field_int("epoch", t->told.epoch), field_json("buckets", list)}));
}

int bucket_list_all(struct bucket_task *t)
{
    int code = bucket_task_give(t, BUCKET_LIST, 0);

    if (code != CLI_OK)
        return code;
    bucket_task_count(t, t->told.buckets, t->told.n_buckets);
    if (cli_is_json(t->cli))
        return list_json(t);
    print_buckets(t, t->told.buckets, t->told.policies, t->told.states, t->told.n_buckets);
    return CLI_OK;
}

int bucket_list_one(struct bucket_task *t)
{
    struct quoit_bucket bucket = {0};
    struct status_bucket_view v;
    int code = bucket_task_give_and_find(t, BUCKET_FIND, 0, &bucket);

    if (code != CLI_OK)
        return code;
    bucket_task_count(t, &bucket, 1);
    bucket_task_fetch_indexes(t, bucket.id, !cli_is_json(t->cli));
    t->limits = limit_fetch(
        t->cli, &(struct quoit_limit){.size = sizeof(struct quoit_limit), .bucket = bucket.id});
    v = bucket_task_view(t, &bucket, t->policy, t->state);
    if (cli_is_json(t->cli))
        return cli_json_print(t->cli, listed_json(t, &v));
    print_buckets(t, &bucket, &t->policy, &t->state, 1);
    partition_view_note_dead(&v);
    if (t->state->is_redis && fflush(stdout) == 0)
        fputs("It is a Redis database.\n", stderr);
    if (t->policy) {
        putchar('\n');
        bucket_policy_print(t->policy);
    }
    if (t->indexes.n_indexes > 0) {
        putchar('\n');
        index_print_table(&t->indexes);
    }
    limit_print_apart(t->cli, t->limits);
    return CLI_OK;
}
