/* cmd_bucket: `quoit admin bucket` creates, lists, shows, sets, resumes and drops buckets.
 *
 * A drop sends the id of the bucket that the user confirmed, so a bucket created under the same
 * name while the prompt is open is not dropped. A set sends the id too, because the admin
 * permission on a single bucket is granted by id.
 */
#include "client/command/admin/bucket_list.h"
#include "client/command/admin/cmd_trash.h"
#include "client/command/admin/copy/cmd_copy.h"
#include "client/command/shared/cli/confirm.h"
#include "client/command/shared/text/ttl.h"
#include "client/command/shared/views/index_view.h"
#include "proto/base/number.h"
#include "proto/bucket_definition.h"
#include "proto/order_key.h"
#include "proto/os/clocks.h"
#include "proto/text/text.h"
#include "proto/time_period.h"

#define OPTS_OF_COPY                                                                               \
    OPT_KIND, OPT_TTL, OPT_FEED, OPTS_OF_LAYOUT, OPT_SWITCH, OPT_OVERWRITE, OPT_BACK, OPT_YES,     \
        OPT_DRY_RUN, OPT_INDEX_ON, OPT_RESET_FENCING

/* ---- create, set ------------------------------------------------------------------------- */

static void print_life(const struct quoit_bucket *bucket, const char *state)
{
    printf("%s %s is %s: values put without --ttl %s%s.\n",
           bucket->kind == QUOIT_BUCKET_STRONG ? "Strong bucket" : "Bucket", bucket->name, state,
           bucket->ttl_ms ? "expire after " : "never expire",
           bucket->ttl_ms ? ttl_show(bucket->ttl_ms).s : "");
}

static int end_definition(const struct bucket_task *t, const struct quoit_bucket *bucket)
{
    struct status_bucket_view v = bucket_task_view(t, bucket, t->policy, t->state);

    if (cli_talks(t->cli) && t->cli->opt.of[OPT_FEED] && t->state->feed)
        printf("Its change feed is retained for %s.\n", bucket_list_feed_text(t->state->feed_ms).s);
    else if (cli_talks(t->cli) && t->cli->opt.of[OPT_FEED])
        printf("It has no change feed.\n");
    if (cli_talks(t->cli) && t->cli->opt.of[OPT_REDIS_DATABASE])
        printf("It is %s as a Redis database. Reconnect the clients that use SELECT.\n",
               t->state->is_redis ? "marked" : "not marked");
    if (cli_talks(t->cli) && t->policy)
        bucket_policy_print(t->policy);
    return cli_is_json(t->cli) ? cli_json_print(t->cli, status_bucket_view_json(&v)) : CLI_OK;
}

/* A `create` that is run again changes no feed that is there. */
static int create_feed(struct bucket_task *t, struct quoit_bucket *bucket)
{
    if (t->state->feed && t->state->feed_ms != t->feed_ms) {
        report("%s: refused, nothing was changed: a bucket of this name exists, with another "
               "change feed: `quoit admin bucket set` changes that.",
               t->what);
        return CLI_SAFETY;
    }
    snprintf(t->what, sizeof(t->what), "bucket %s was created, but its change feed was not enabled",
             t->name);
    return t->feed_ms ? bucket_task_give_and_find(t, BUCKET_SET_FEED, bucket->id, bucket) : CLI_OK;
}

static int create(struct bucket_task *t)
{
    struct quoit_bucket bucket = {0};
    int code = bucket_task_give_and_find(t, BUCKET_CREATE, 0, &bucket);

    if (code == CLI_OK && t->cli->opt.of[OPT_FEED])
        code = create_feed(t, &bucket);
    if (code == CLI_OK && t->cli->opt.of[OPT_REDIS_DATABASE] && !t->redis_is_off) {
        snprintf(t->what, sizeof(t->what),
                 "bucket %s was created, but not marked as a Redis database", t->name);
        code = bucket_task_give_and_find(t, BUCKET_SET_REDIS, bucket.id, &bucket);
    }
    if (code != CLI_OK)
        return code;
    if (cli_talks(t->cli))
        print_life(&bucket, "ready");
    if (cli_talks(t->cli) && t->policy)
        printf("Its partitions: quoit admin partitions %s\n", t->name);
    return end_definition(t, &bucket);
}

/* Asks if the new policy lets the steward drop records that are there now. */
static int ask_about_old(struct bucket_task *t, const struct quoit_bucket *bucket)
{
    const struct quoit_policy *asked = &t->layout.policy;
    uint64_t keep_ms = (t->layout.fields & QUOIT_POLICY_KEEP ? asked : t->policy)->keep_ms;
    bool is_manual = (t->layout.fields & QUOIT_POLICY_IS_MANUAL ? asked : t->policy)->is_manual;
    enum period every = (enum period)t->policy->every;
    struct period_name oldest;
    uint64_t n_records = 0;
    bool is_counted = true;
    struct quoit_result r;

    if (!every || !keep_ms || is_manual ||
        (!t->policy->is_manual && t->policy->keep_ms && keep_ms >= t->policy->keep_ms))
        return CLI_OK;
    if (quoit_map(t->cli->q, bucket->id, true, &t->map, &cli_at_once, &r) < 0)
        return report_request(t->cli, t->what, &r);
    oldest = period_name(every, period_at(every, minus_u64(clock_wall_ms(), keep_ms)));
    for (size_t i = 0; i < t->map.n_intervals; i++) {
        const struct quoit_interval *v = t->map.intervals[i];

        if (v->is_closed ||
            slice_compare(slice_of(v->low.data, v->low.len), slice_str(oldest.s)) > 0)
            continue;
        n_records += v->n_records;
        is_counted &= v->is_counted;
    }
    if (is_counted && n_records == 0)
        return CLI_OK;
    report("warning: with --keep %s the periods before %s will be dropped permanently, with %s%s "
           "record%s.",
           ttl_show(keep_ms).s, oldest.s, is_counted ? "" : "at least ", text_count(n_records).s,
           text_plural(n_records));
    if (t->cli->opt.of[OPT_DRY_RUN])
        return CLI_OK;
    if (confirm_possible(t->cli, "sets it", "changes nothing") != CLI_OK)
        return CLI_USAGE;
    return confirm(t->cli, "Set it?");
}

/* The time to live goes last, since only the others can be refused for what was typed. */
static int set(struct bucket_task *t)
{
    bool sets_life = t->cli->opt.of[OPT_TTL] != NULL;
    struct quoit_bucket bucket = {0};
    int code = bucket_task_give_and_find(t, BUCKET_FIND, 0, &bucket);

    if (code == CLI_OK && t->policy && t->policy->every)
        code = bucket_policy_confirm_keep(t->cli, t->policy->every, t->layout.policy.keep_ms);
    if (code == CLI_OK && t->policy)
        code = ask_about_old(t, &bucket);
    if (t->cli->opt.of[OPT_DRY_RUN])
        return code;
    if (code == CLI_OK && t->cli->opt.of[OPT_REDIS_DATABASE])
        code = bucket_task_give_and_find(t, BUCKET_SET_REDIS, bucket.id, &bucket);
    if (code == CLI_OK && t->cli->opt.of[OPT_RESTORED])
        code = bucket_task_give_and_find(t, BUCKET_SET_RESTORING, bucket.id, &bucket);
    if (code == CLI_OK && t->layout.fields)
        code = bucket_task_give_and_find(t, BUCKET_SET_POLICY, bucket.id, &bucket);
    if (code == CLI_OK && t->cli->opt.of[OPT_FEED])
        code = bucket_task_give_and_find(t, BUCKET_SET_FEED, bucket.id, &bucket);
    if (code == CLI_OK && sets_life)
        code = bucket_task_give_and_find(t, BUCKET_SET, bucket.id, &bucket);
    if (code != CLI_OK)
        return code;
    if (cli_talks(t->cli) && sets_life) {
        print_life(&bucket, "set");
        printf("Existing values keep their expiry time.\n");
    } else if (cli_talks(t->cli)) {
        printf("Bucket %s is set.\n", t->name);
    }
    return end_definition(t, &bucket);
}

/* The order is given even if this node knows of no pause: it may be behind. */
static int resume(struct bucket_task *t)
{
    struct quoit_bucket bucket = {0};
    struct status_bucket_view v;
    int code = bucket_task_give_and_find(t, BUCKET_FIND, 0, &bucket);
    bool was_paused = code == CLI_OK && t->state->pause;

    if (code == CLI_OK)
        code = bucket_task_give_and_find(t, BUCKET_RESUME, bucket.id, &bucket);
    if (code != CLI_OK)
        return code;
    if (cli_talks(t->cli))
        printf("Bucket %s accepts writes%s.\n", t->name, was_paused ? " again" : "");
    v = bucket_task_view(t, &bucket, t->policy, t->state);
    return cli_is_json(t->cli) ? cli_json_print(t->cli, status_bucket_view_json(&v)) : CLI_OK;
}

/* ---- drop -------------------------------------------------------------------------------- */

static uint64_t grace_of(const struct bucket_task *t)
{
    return t->cli->opt.of[OPT_NOW] ? 0 : t->told.trash_ms;
}

static void print_loss(const struct status_bucket_view *v, uint64_t grace_ms)
{
    if (grace_ms)
        layout_words("", 0,
                     "Dropping bucket %s moves %s record%s to the trash. For %s, `quoit admin "
                     "bucket undrop %s` brings it back.",
                     v->bucket.name, v->is_counted ? bucket_list_records_text(v).s : "its",
                     text_plural(v->n_records), ttl_show(grace_ms).s, v->bucket.name);
    else if (v->is_counted)
        layout_words("", 0, "Dropping bucket %s permanently deletes %s record%s (%s).",
                     v->bucket.name, bucket_list_records_text(v).s, text_plural(v->n_records),
                     text_bytes(v->n_bytes).s);
    else
        layout_words(
            "", 0,
            "Dropping bucket %s permanently deletes all its records; they could not be counted.",
            v->bucket.name);
}

static int drop_json(const struct bucket_task *t, const struct status_bucket_view *v, bool dropped)
{
    return cli_json_print(t->cli,
                          fields_add(status_bucket_view_json(v), field_bool("dropped", dropped)));
}

static int drop(struct bucket_task *t)
{
    bool json = cli_is_json(t->cli), talks = cli_talks(t->cli);
    struct quoit_bucket bucket = {0};
    struct status_bucket_view v;
    int code;

    if (!strcmp(t->name, BUCKET_DEFAULT_NAME)) {
        report("%s: refused, nothing was changed: the default bucket cannot be dropped.", t->what);
        return CLI_SAFETY;
    }
    code = bucket_task_give_and_find(t, BUCKET_FIND, 0, &bucket);
    if (code != CLI_OK)
        return code;
    bucket_task_count(t, &bucket, 1);
    v = bucket_task_view(t, &bucket, t->policy, t->state);
    if (talks) {
        print_loss(&v, grace_of(t));
        bucket_task_fetch_indexes(t, bucket.id, false);
    }
    if (t->indexes.n_indexes > 0)
        layout_words("", 0, "It also drops %s.", index_names(&t->indexes).s);
    if (t->cli->opt.of[OPT_DRY_RUN])
        return json ? drop_json(t, &v, false) : CLI_OK;
    trash_advise(t->cli, grace_of(t));
    code = confirm(t->cli, text_format("Drop bucket %s?", t->name).s);
    if (code == CLI_OK)
        code = bucket_task_give(t, BUCKET_DROP, bucket.id);
    if (code != CLI_OK)
        return code;
    if (talks)
        printf("Bucket %s is dropped.\n", t->name);
    return json ? drop_json(t, &v, true) : CLI_OK;
}

static int undrop(struct bucket_task *t)
{
    return trash_undrop_bucket(t->cli, t->what, t->name);
}

/* ---- copy -------------------------------------------------------------------------------- */

/* Without these options a copy has the scheme of its source, for which all others hold. */
static bool names_scheme(const struct cli *cli)
{
    const char *const *of = cli->opt.of;

    return of[OPT_BY] || of[OPT_AT] || of[OPT_LISTED] || of[OPT_ONLY_LISTED] || of[OPT_HEX] ||
           of[OPT_EVERY];
}

static int copy(struct bucket_task *t)
{
    struct copy_asked asked = {.layout = &t->layout.asked, .kind = t->kind, .feed_ms = t->feed_ms};

    if (bucket_policy_read(t->cli, &asked.policy, &asked.fields) != CLI_OK)
        return CLI_USAGE;
    return cmd_bucket_copy(t->cli, &asked);
}

/* ---- the verb ---------------------------------------------------------------------------- */

static const struct action {
    struct verb verb;
    int (*run)(struct bucket_task *t);
} actions[] = {
    {{.name = "list",
      .usage = "",
      .summary = "List all buckets, with their records and sizes.",
      .about = "SIZE counts keys and values, without replication. DISK is the bucket's share of\n"
               "all nodes' data files. Until the next purge, counts include expired records, and\n"
               "sizes also include tombstones; * marks a bucket that may have expired records.",
      .examples = "  quoit admin bucket list\n"
                  "  quoit admin bucket list -o json\n"},
     bucket_list_all},
    {{.name = "create",
      .usage = "NAME",
      .summary = "Create a bucket.",
      .about = "NAME has up to 64 letters, digits, '-', '_' and '.', and starts with a letter or\n"
               "a digit. The command also succeeds if the bucket exists with the same options.\n\n"
               "In an lww bucket the last writer wins. A strong bucket is linearizable, and\n"
               "supports conditional writes, counters and locks. --ttl is the time to live of\n"
               "values that are put without one.\n\n"
               "--feed TIME enables the change feed, which `quoit watch` and incremental backups\n"
               "need. A consumer can resume after a gap of up to TIME. Tombstones stay on disk\n"
               "for up to twice as long.\n\n"
               "By default, a bucket is hashed over the partitions of the shared ring. With --by\n"
               "it gets its own partitions, which can be pinned to nodes and dropped:\n"
               "  range  keeps keys in order, and splits them at the keys given in --at\n"
               "  list   partitions by key prefix (a key up to its first ':'). Each prefix in\n"
               "         --listed gets --parts partitions; the others share the gaps between\n"
               "  hash   creates --parts equal partitions\n"
               "  time   partitions by a key prefix that names a UTC period, such as 2026-12-29\n"
               "         for --every day. Each period gets --parts partitions\n"
               "In --at and --listed, write \\, for a comma and \\\\ for a backslash (inside\n"
               "quotes), or use --hex.\n\n"
               "The steward, the cluster's automatic partition manager, splits large or busy\n"
               "partitions, spreads them over the nodes and merges small ones. In a time bucket\n"
               "it also opens periods --ahead, pins old ones to --cold, and drops them after the\n"
               "retention time --keep. A late write opens its period, unless you have dropped\n"
               "that period or the steward is off.\n\n"
               "--on pins the partitions to the nodes with a tag. --lead puts their primaries on\n"
               "the nodes with a tag or in a region; --lead auto lets the steward choose where\n"
               "it sees most requests.\n\n"
               "For --redis-database, see `quoit admin bucket set --help`.",
      .examples = "  quoit admin bucket create orders\n"
                  "  quoit admin bucket create cache --ttl 30d\n"
                  "  quoit admin bucket create accounts --kind strong\n"
                  "  quoit admin bucket create sales --by range --at g,n,t\n"
                  "  quoit admin bucket create users --by list --listed eu,us --parts 4\n"
                  "  quoit admin bucket create hot --by hash --parts 64 --replicas 5 --on ssd\n"
                  "  quoit admin bucket create events --by time --every day --parts 8 --keep 90d\n",
      .options = OPTIONS(OPT_KIND, OPT_TTL, OPT_FEED, OPTS_OF_LAYOUT, OPT_REDIS_DATABASE, OPT_YES)},
     create},
    {{.name = "show",
      .usage = "NAME",
      .summary = "Show one bucket's settings, records and size.",
      .about = "Sizes are counted as in `quoit admin bucket list`. `quoit admin partitions NAME`\n"
               "shows the partitions of a bucket that was created with --by.",
      .examples = "  quoit admin bucket show cache\n"
                  "  quoit admin bucket show cache -o json\n"},
     bucket_list_one},
    {{.name = "set",
      .usage = "NAME",
      .summary = "Change a bucket's time to live, change feed or policy.",
      .about = "Changes only the options that you give; `quoit admin bucket create --help`\n"
               "explains them, and brackets show its defaults. To change the kind or the scheme,\n"
               "use `quoit admin bucket copy`.\n\n"
               "A new --ttl affects only later puts. --feed off invalidates all resume tokens.\n"
               "In a time bucket, --parts, --replicas and --on apply only to periods that are\n"
               "not open yet. If a new --keep would delete existing records, the command asks\n"
               "for confirmation.\n\n"
               "--redis-database on, for the bucket NAME of `quoitd --redis-bucket`, lets Redis\n"
               "clients select the databases 1 to 15: the buckets NAME-1 to NAME-15, created on\n"
               "first use. An existing bucket of such a name is used only if it has the option\n"
               "too. Clients that have ignored a refused SELECT leave their keys in database 0.",
      .examples = "  quoit admin bucket set cache --ttl never\n"
                  "  quoit admin bucket set orders --feed 2d\n"
                  "  quoit admin bucket set events --cold hdd --cold-after 7d\n"
                  "  quoit admin bucket set sales --steward off\n",
      .options = OPTIONS(OPT_TTL, OPT_FEED, OPTS_OF_POLICY, OPT_REDIS_DATABASE, OPT_RESTORED,
                         OPT_YES, OPT_DRY_RUN)},
     set},
    {{.name = "copy",
      .usage = "NAME NEW",
      .summary = "Copy a live bucket, and optionally cut over to the copy.",
      .about = "Copies all records and indexes to the bucket NEW while clients keep writing. If\n"
               "you give options of `quoit admin bucket create`, it creates NEW, which inherits\n"
               "all other settings from NAME, including the partitioning scheme and pins, in\n"
               "place of the defaults in brackets. The plan lists every difference. All nodes\n"
               "must be up. To retry after a failure, add --overwrite.\n\n"
               "--switch adds a cutover: once the indexes are ready, writes pause for up to 3 s,\n"
               "and the two buckets swap names, permissions and limits. Use it to change a\n"
               "bucket's kind, scheme or replication factor.",
      .examples = "  quoit admin bucket copy orders orders2 --by range --switch\n"
                  "  quoit admin bucket copy orders orders2 --switch --back    undo that cutover\n",
      .options = OPTIONS(OPTS_OF_COPY),
      .wordings = WORDINGS({OPT_OVERWRITE, NULL, "replace everything in NEW"},
                           {OPT_INDEX_ON, "TAG", "node tag for the global indexes of NEW"},
                           {OPT_TIMEOUT, "TIME", "for each request [30s]"})},
     copy},
    {{.name = "resume",
      .usage = "NAME",
      .summary = "End the write pause of a cutover that has died.",
      .about = "Use it if `quoit admin bucket copy --switch` was killed while writes were\n"
               "paused. It works even while a node is down.",
      .examples = "  quoit admin bucket resume orders\n"},
     resume},
    {{.name = "drop",
      .usage = "NAME",
      .summary = "Delete a bucket with all its records and indexes.",
      .about = "Shows how many records it will delete, and asks for confirmation. A drop is\n"
               "permanent, unless `quoit admin trash` has a grace period. The default bucket\n"
               "cannot be dropped.",
      .examples = "  quoit admin bucket drop cache --dry-run\n"
                  "  quoit admin bucket drop cache --yes\n",
      .options = OPTIONS(OPT_YES, OPT_DRY_RUN, OPT_NOW)},
     drop},
    {{.name = "undrop",
      .usage = "NAME",
      .summary = "Bring a dropped bucket back from the trash.",
      .about = "The bucket returns with its indexes, limits and permissions. `quoit admin trash`\n"
               "lists what can be brought back.",
      .examples = "  quoit admin bucket undrop orders\n"
                  "  quoit admin bucket undrop orders --as old-orders\n",
      .options = OPTIONS(OPT_AS, OPT_DROP_ID)},
     undrop},
};

static int check_line(const struct bucket_task *t, const struct action *action)
{
    const struct cli *cli = t->cli;
    char verb[32];

    snprintf(verb, sizeof(verb), "admin bucket %s", action->verb.name);
    if (cli_check_options(cli, verb, action->verb.options) != CLI_OK)
        return CLI_USAGE;
    if (opt_is_typed(&cli->opt, OPT_BUCKET))
        return report_usage(cli, "%s does not take --bucket; a bucket's NAME is an argument", verb);
    if (action->run != copy && cli->opt.n_args > 3)
        return report_usage(cli, "admin bucket: too many arguments; quote what belongs together");
    if (action->run == bucket_list_all)
        return t->name ? report_usage(cli, "%s takes no NAME; `show NAME` does", verb) : CLI_OK;
    if (!t->name)
        return report_usage(cli, "%s needs the NAME of the bucket", verb);
    if (cli_bucket_name(cli, t->name) != CLI_OK)
        return CLI_USAGE;
    if (action->run == drop)
        return confirm_possible(cli, "drops the bucket", "counts its records and changes nothing");
    return CLI_OK;
}

static int read_feed(struct bucket_task *t)
{
    const char *text = t->cli->opt.of[OPT_FEED];

    if (!text || !strcmp(text, "off"))
        return CLI_OK;
    if (text_duration_ms(text, &t->feed_ms) < 0 || !text[strspn(text, "0123456789.")] ||
        t->feed_ms < LIMIT_FEED_MS_MIN || t->feed_ms > LIMIT_FEED_MS_MAX)
        return report_usage(t->cli, "--feed %s: write a time from 1s to 366d, like 2d; or off",
                            text_safe(text).s);
    return CLI_OK;
}

static int read_setting(struct bucket_task *t)
{
    if (bucket_policy_read(t->cli, &t->layout.policy, &t->layout.fields) != CLI_OK)
        return CLI_USAGE;
    if (!t->layout.fields && !t->cli->opt.of[OPT_TTL] && !t->cli->opt.of[OPT_FEED] &&
        !t->cli->opt.of[OPT_REDIS_DATABASE] && !t->cli->opt.of[OPT_RESTORED])
        return report_usage(
            t->cli, "admin bucket set needs --ttl with a time, like 30d, or --ttl "
                    "never; or --feed 2d; or an option of the steward, like --split-size 1GiB");
    return CLI_OK;
}

static int cmd_admin_bucket(struct cli *cli)
{
    const char *word = cli->opt.n_args > 1 ? cli->opt.args[1] : "list";
    const struct action *action = verb_action_find(cli->verb, word);
    struct bucket_task t = {.cli = cli,
                            .name = cli->opt.n_args > 2 ? cli->opt.args[2] : NULL,
                            .told.size = sizeof(t.told),
                            .map.size = sizeof(t.map),
                            .indexes.size = sizeof(t.indexes),
                            .activity.size = sizeof(t.activity)};
    int code;

    if (!action)
        return report_usage(
            cli, "admin bucket %s: choose create, list, show, copy, resume, undrop, set or drop",
            word);
    snprintf(t.what, sizeof(t.what), "admin bucket %s%s%s", word, t.name ? " " : "",
             t.name ? t.name : "");
    code = check_line(&t, action);
    if (code == CLI_OK)
        code = cli_choice(cli, OPT_KIND, &t.kind);
    if (code == CLI_OK)
        code = read_feed(&t);
    if (code == CLI_OK)
        code = cli_choice(cli, OPT_REDIS_DATABASE, &t.redis_is_off);
    if (code == CLI_OK && action->run == create && cli->opt.of[OPT_REDIS_DATABASE] &&
        !t.redis_is_off && (t.kind != QUOIT_BUCKET_STRONG || cli->opt.of[OPT_BY]))
        code = report_usage(cli, "--redis-database on needs --kind strong, and no --by");
    if (code == CLI_OK && (action->run != copy || names_scheme(cli)))
        code = action->run == set ? read_setting(&t) : partition_options_read(cli, &t.layout);
    if (code == CLI_OK && action->run == create)
        code = bucket_policy_confirm_keep(cli, t.layout.policy.every, t.layout.policy.keep_ms);
    if (code == CLI_OK) {
        confirm_warn_of_minutes(cli, OPT_TTL);
        confirm_warn_of_minutes(cli, OPT_FEED);
    }
    if (code == CLI_OK && action->run != copy) /* which has a time-out of its own */
        code = cli_connect(cli);
    if (code == CLI_OK)
        code = action->run(&t);
    partition_options_deinit(&t.layout);
    return code;
}

const struct verb verb_admin_bucket = {
    .name = "admin bucket",
    .usage = "[list|create|show|set|copy|resume|drop|undrop] [NAME [NEW]]",
    .summary = "Create, list, change, copy and drop buckets (keyspaces).",
    .about = "A bucket is a separate keyspace. Commands use the bucket `default` unless\n"
             "--bucket or QUOIT_BUCKET names another. Without an action, lists the buckets.",
    .examples = "  quoit admin bucket create accounts --kind strong\n"
                "  quoit admin bucket list\n",
    .actions = {ACTIONS(actions)},
    .outputs = "table|json|jsonl",
    .options =
        OPTIONS(OPTS_OF_COPY, OPT_NOW, OPT_AS, OPT_DROP_ID, OPT_REDIS_DATABASE, OPT_RESTORED),
    .wordings = WORDINGS({OPT_AS, "NAME", "bring it back under this name"}),
    .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET),
    .exits = "0 done, 1 not confirmed, 3 no such bucket, 5 no node reachable,\n"
             "      6 outcome unknown (run it again), 8 no quorum, 9 refused",
    .see_also = "quoit put, quoit ttl, quoit admin partitions, quoit admin index",
    .max_args = 3,
    .run = cmd_admin_bucket,
};
