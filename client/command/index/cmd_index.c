/* cmd_index: `quoit admin index` creates, lists, shows, rebuilds and drops indexes.
 *
 * A drop or rebuild sends the id of the index that the user confirmed, so an index created under
 * the same name while the prompt is open is not affected.
 */
#include "client/command/shared/cli/confirm.h"
#include "client/command/shared/schema/build_wait.h"
#include "client/command/shared/views/index_view.h"
#include "client/command/shared/views/partition_view.h"
#include "proto/bucket_definition.h"
#include "proto/level.h"

struct task {
    struct cli *cli;
    struct text what;        /* "admin index drop by_age", for messages */
    const char *bucket_name; /* NULL: list all buckets */
    struct quoit_index index;
    struct buf paths; /* of index.path */
    struct quoit_indexes told;
};

/* ---- requests ------------------------------------------------------------------------------ */

static unsigned level_needed(const struct task *t)
{
    return t->index.order_by || t->cli->opt.n_args > 4 ? LEVEL_COMPOSITE_INDEXES : LEVEL_QUERIES;
}

static int report_order(const struct task *t, const struct quoit_result *r)
{
    switch (-r->code) {
    case QUOIT_ERR_UNKNOWN_OUTCOME:
        return report_unknown_change(t->what.s, text_safe(r->text).s, NULL);
    case QUOIT_ERR_UNSUPPORTED:
        return report_older_node(t->what.s, r, level_needed(t));
    case QUOIT_ERR_BAD_REQUEST:
        return report_usage(t->cli, "%s: %s", t->what.s, r->text);
    default:
        return report_change(t->cli, t->what.s, r);
    }
}

static int fetch(struct task *t, uint32_t bucket, bool details)
{
    struct quoit_result r;

    if (quoit_index_list(t->cli->q, bucket, details, &t->told, &cli_at_once, &r) == 0)
        return CLI_OK;
    return r.code == -QUOIT_ERR_UNSUPPORTED ? report_older_node(t->what.s, &r, level_needed(t))
                                            : report_request(t->cli, t->what.s, &r);
}

/* Names an index that may have been meant: one of another bucket, or with a similar name. */
static int report_missing(struct task *t)
{
    struct quoit_options hint = {.timeout_ms = CLI_HINT_TIMEOUT_MS, .flags = QUOIT_FAIL_FAST};
    struct text advice = text_format("`quoit admin index list` shows the indexes.");
    const char *names[QUOIT_INDEXES_MAX], *meant;
    size_t n = 0;

    if (quoit_index_list(t->cli->q, 0, false, &t->told, &hint, NULL) < 0)
        t->told.n_indexes = 0;
    for (size_t i = 0; i < t->told.n_indexes; i++) {
        const struct quoit_index *index = t->told.indexes[i];

        if (index->bucket != t->index.bucket && !strcmp(index->name, t->index.name))
            advice = text_format("one of that name needs -b %s.", index->bucket_name);
        else if (index->bucket == t->index.bucket && n < QUOIT_INDEXES_MAX)
            names[n++] = index->name;
    }
    meant = opt_suggest(t->index.name, names, n);
    if (meant)
        advice = text_format("did you mean %s?", meant);
    return report_exit(CLI_NOT_FOUND, "%s: the bucket %s has no such index; %s", t->what.s,
                       t->bucket_name, advice.s);
}

/* *ret lies in t->told. */
static int find(struct task *t, bool details, const struct quoit_index **ret)
{
    int code = fetch(t, t->index.bucket, details);

    if (code != CLI_OK)
        return code;
    *ret = index_find(&t->told, t->index.bucket, t->index.name);
    if (!*ret)
        return report_missing(t);
    t->index.id = (*ret)->id;
    return CLI_OK;
}

/* ---- list, show ---------------------------------------------------------------------------- */

static void note_unheard(const struct task *t)
{
    fflush(stdout);
    if (t->told.unheard.n > 0 && !t->cli->quiet)
        report("no answer from %s, so this is the state of the other nodes; see `quoit admin "
               "status`.",
               partition_view_show_names(t->told.unheard).s);
}

static struct field field_unheard(const struct task *t)
{
    return field_texts("unheard", t->told.unheard.names, t->told.unheard.n);
}

static int print_json(const struct task *t, const struct quoit_index *index)
{
    return cli_json_print(t->cli, fields_add(index_json(index), field_unheard(t)));
}

static int list(struct task *t)
{
    int code = fetch(t, t->index.bucket, true);
    json_t *all;

    if (code != CLI_OK)
        return code;
    if (cli_is_json(t->cli)) {
        all = json_array();
        for (size_t i = 0; i < t->told.n_indexes; i++)
            json_array_append_new(all, index_json(t->told.indexes[i]));
        return cli_json_print(t->cli, FIELDS({field_int("epoch", t->told.epoch),
                                              field_json("indexes", all), field_unheard(t)}));
    }
    if (t->told.n_indexes > 0) {
        index_print_table(&t->told);
        note_unheard(t);
    } else if (!t->cli->quiet) {
        report("there is no index%s%s. `quoit admin index create NAME -b BUCKET PATH` creates one.",
               t->bucket_name ? " of the bucket " : "", t->bucket_name ? t->bucket_name : "");
    }
    return CLI_OK;
}

static int show(struct task *t)
{
    const struct quoit_index *index;
    int code = find(t, true, &index);

    if (code != CLI_OK)
        return code;
    if (cli_is_json(t->cli))
        return print_json(t, index);
    index_print(index);
    note_unheard(t);
    return CLI_OK;
}

/* ---- create, rebuild ----------------------------------------------------------------------- */

static struct text how_to_look(const struct task *t)
{
    return text_format("quoit admin index show %s -b %s", t->index.name, t->bucket_name);
}

static void print_state(const struct task *t, const struct quoit_index *index)
{
    if (index->state != QUOIT_INDEX_READY)
        printf("Index %s is defined, and the nodes build it: %s\n", t->index.name,
               how_to_look(t).s);
    else if (index->is_global)
        printf("Index %s is ready. A query names it: USE INDEX (%s)\n", t->index.name,
               t->index.name);
    else
        printf("Index %s is ready. Queries use it automatically.\n", t->index.name);
}

/* Follows the build that an order has begun, unless --no-wait is given. */
static int end_order(struct task *t)
{
    struct progress progress;
    struct build build = {.cli = t->cli,
                          .what = t->what.s,
                          .progress = &progress,
                          .bucket = t->index.bucket,
                          .name = t->index.name,
                          .epoch = t->told.epoch};
    const struct quoit_index *index;

    if (!t->cli->opt.of[OPT_NO_WAIT]) {
        int code;

        progress_init(&progress, t->cli, "");
        quoit_stop_when(t->cli->q, interrupt_stops, NULL);
        quoit_ring(t->cli->q, NULL, NULL); /* learns other nodes: the endpoint may die */
        code = build_wait(&build);
        if (code == CLI_INTERRUPTED)
            report("the build continues. Its state: %s", how_to_look(t).s);
        if (code != CLI_OK)
            return code;
        t->told = build.told;
    }
    index = index_find(&t->told, t->index.bucket, t->index.name);
    if (!index)
        return report_exit(CLI_NOT_FOUND, "%s: the index was dropped meanwhile.", t->what.s);
    if (cli_is_json(t->cli))
        return print_json(t, index);
    if (cli_talks(t->cli))
        print_state(t, index);
    note_unheard(t);
    return CLI_OK;
}

static int create(struct task *t)
{
    struct slice field = slice_str(t->index.path);
    struct quoit_result r;

    interrupt_catch(); /* so that the user hears of an index that was made */
    if (quoit_index_create(t->cli->q, &t->index, &t->told, &cli_at_once, &r) < 0)
        return report_order(t, &r);
    if (slice_take_text(&field, t->bucket_name) && slice_begins(field, slice_str(".")))
        report("%s: in the path of an index, %s is a member of the records. If it is meant as the "
               "bucket, drop the index and leave that name out.",
               t->what.s, t->bucket_name);
    return end_order(t);
}

/* A local index changes no answer, so only a global one is asked about. */
static int rebuild(struct task *t)
{
    const struct quoit_index *index;
    struct quoit_result r;
    int code = find(t, false, &index);

    if (code != CLI_OK)
        return code;
    if (index->is_global &&
        confirm_possible(t->cli, "rebuilds the index", "shows what that means") != CLI_OK)
        return CLI_USAGE;
    if (cli_talks(t->cli))
        layout_words("", 0, "Until the index %s is rebuilt, %s.", t->index.name,
                     index->is_global ? "queries that name it fail" : "queries read more records");
    if (t->cli->opt.of[OPT_DRY_RUN])
        return cli_is_json(t->cli) ? print_json(t, index) : CLI_OK;
    fflush(stdout);
    interrupt_catch();
    code = index->is_global ? confirm(t->cli, "Rebuild it?") : CLI_OK;
    if (code != CLI_OK)
        return code;
    if (quoit_index_rebuild(t->cli->q, &t->index, &t->told, &cli_at_once, &r) < 0)
        return report_order(t, &r);
    return end_order(t);
}

/* ---- drop ---------------------------------------------------------------------------------- */

static int drop(struct task *t)
{
    bool is_trial = t->cli->opt.of[OPT_DRY_RUN] != NULL;
    const struct quoit_index *index;
    struct quoit_result r;
    json_t *json;
    int code = find(t, false, &index);

    if (code != CLI_OK)
        return code;
    if (cli_talks(t->cli))
        layout_words("", 0, "Without the index %s on %s, %s. No record is changed.", t->index.name,
                     text_safe(index_definition(index).s).s,
                     index->is_global ? "queries that name it fail" : "queries read more records");
    json = fields_add(index_json(index), field_bool("dropped", !is_trial));
    code = is_trial ? CLI_OK : confirm(t->cli, "Drop it?");
    if (code == CLI_OK && !is_trial &&
        quoit_index_drop(t->cli->q, &t->index, NULL, &cli_at_once, &r) < 0)
        code = report_order(t, &r);
    if (code == CLI_OK && cli_is_json(t->cli))
        return cli_json_print(t->cli, json);
    json_decref(json);
    if (code == CLI_OK && !is_trial && cli_talks(t->cli))
        printf("Index %s is dropped.\n", t->index.name);
    return code;
}

/* ---- the verb ------------------------------------------------------------------------------ */

static const struct action {
    struct verb verb;
    int (*run)(struct task *t);
    int n_args; /* behind the action's name */
    const char *needs;
} actions[] = {
    {{.name = "list",
      .usage = "",
      .summary = "List the indexes and their state.",
      .about = "Shows the indexes of all buckets unless you give --bucket. This is the default\n"
               "action.",
      .examples = "  quoit admin index list\n"
                  "  quoit admin index list -b users\n"},
     list,
     0,
     "no argument; -b names a bucket"},
    {{.name = "create",
      .usage = "NAME PATH...",
      .summary = "Create an index, and build it.",
      .about = "PATH looks like .age, .address.city or '.tags[0]'. A --global index may have up\n"
               "to four, among them _key or _tenant (the key up to its first ':'). A query must\n"
               "fix each of them. With --order-by, the index also serves ORDER BY and ranges on\n"
               "one more field, and PATH is optional.\n\n"
               "The entries of a --global index contain keys, and the values of --order-by. If\n"
               "the bucket's partitions have different pins, --index-on says which nodes may\n"
               "store them.\n\n"
               "The command waits for the build, while reads and writes continue. Ctrl-C only\n"
               "stops waiting; repeat the command to wait again. It gives up if a node is down\n"
               "or full and the build stalls for four times --timeout.",
      .examples =
          "  quoit admin index create by_age -b users .age\n"
          "  quoit admin index create by_mail -b users .email --global\n"
          "  quoit admin index create open -b orders --global _key .status --order-by .at\n",
      .options = OPTIONS(OPT_GLOBAL, OPT_ORDER_BY, OPT_INDEX_ON, OPT_NO_WAIT)},
     create,
     2,
     "a NAME and a PATH, like by_age .age; -b names the bucket"},
    {{.name = "show",
      .usage = "NAME",
      .summary = "Show one index and its state.",
      .about = "--bucket names the bucket of the index.",
      .examples = "  quoit admin index show by_mail -b users -o json\n"},
     show,
     1,
     "the NAME of the index; -b names its bucket"},
    {{.name = "rebuild",
      .usage = "NAME",
      .summary = "Build an index again from its records.",
      .about = "Waits for the build as `quoit admin index create` does. For a global index, it\n"
               "first asks for confirmation.",
      .examples = "  quoit admin index rebuild by_age -b users\n",
      .options = OPTIONS(OPT_NO_WAIT, OPT_YES, OPT_DRY_RUN)},
     rebuild,
     1,
     "the NAME of the index; -b names its bucket"},
    {{.name = "drop",
      .usage = "NAME",
      .summary = "Delete an index.",
      .about = "Asks for confirmation, and changes no record. Without a local index, queries\n"
               "read more records. Queries that name a dropped global index fail.",
      .examples = "  quoit admin index drop by_age -b users --yes\n",
      .options = OPTIONS(OPT_YES, OPT_DRY_RUN)},
     drop,
     1,
     "the NAME of the index; -b names its bucket"},
};

static bool has_its_arguments(const struct opt_values *o, const struct action *action)
{
    if (action->run == create)
        return o->n_args >= 2 + action->n_args - (o->of[OPT_ORDER_BY] != NULL);
    return o->n_args <= 1 || o->n_args == 2 + action->n_args;
}

static int read_definition(struct task *t)
{
    const struct opt_values *o = &t->cli->opt;
    bool ok = true;

    for (int i = 3; i < o->n_args; i++)
        ok = ok && buf_append_slice(&t->paths, slice_str(i > 3 ? ", " : "")) == 0 &&
             buf_append_slice(&t->paths, slice_str(o->args[i])) == 0;
    if (!ok || buf_append(&t->paths, "", 1) < 0)
        return report_exit(CLI_ERROR, "%s: out of memory", t->what.s);
    t->index.path = (const char *)t->paths.data;
    t->index.order_by = o->of[OPT_ORDER_BY];
    t->index.is_global = o->of[OPT_GLOBAL] != NULL;
    if (t->index.order_by && !*t->index.order_by)
        return report_usage(t->cli, "--order-by takes the PATH of a field, like .created");
    if (t->index.tag && !t->index.is_global)
        return report_usage(t->cli,
                            "--index-on needs --global: a local index is stored with its records");
    if (!t->index.is_global && (t->index.order_by || o->n_args > 4))
        return report_usage(
            t->cli, "%s: a local index has one PATH and no --order-by: add --global", t->what.s);
    return CLI_OK;
}

static int read_line(struct task *t, const struct action *action)
{
    const struct cli *cli = t->cli;
    const struct opt_values *o = &cli->opt;

    if (cli_check_options(cli, t->what.s, action->verb.options) != CLI_OK ||
        cli_tag(cli, OPT_INDEX_ON, &t->index.tag) != CLI_OK)
        return CLI_USAGE;
    if (!has_its_arguments(o, action))
        return report_usage(cli, "%s takes %s", t->what.s, action->needs);
    if (action->run != list || opt_is_typed(o, OPT_BUCKET))
        t->bucket_name = o->of[OPT_BUCKET] ? o->of[OPT_BUCKET] : BUCKET_DEFAULT_NAME;
    if (t->bucket_name && cli_bucket_name(cli, t->bucket_name) != CLI_OK)
        return CLI_USAGE;
    if (action->run == list)
        return CLI_OK;
    t->index.name = o->args[2];
    if (!bucket_name_is_valid(slice_str(t->index.name)))
        return report_usage(cli,
                            "%s: %s is no NAME, which has 1 to 64 letters, digits, '-', '_' and "
                            "'.', and begins with a letter or a digit",
                            t->what.s, t->index.name);
    text_append(&t->what, " %s", t->index.name);
    if (action->run == create)
        return read_definition(t);
    return action->run == drop ? confirm_possible(cli, "drops the index", "shows what that means")
                               : CLI_OK;
}

static int cmd_admin_index(struct cli *cli)
{
    const char *word = cli->opt.n_args > 1 ? cli->opt.args[1] : "list";
    const struct action *action = verb_action_find(cli->verb, word);
    struct task t = {.cli = cli,
                     .what = text_format("admin index %s", word),
                     .index.size = sizeof(t.index),
                     .told.size = sizeof(t.told)};
    int code;

    if (!action)
        return report_usage(cli, "%s: choose list, create, show, rebuild or drop", t.what.s);
    code = read_line(&t, action);
    if (code == CLI_OK)
        code = cli_connect(cli);
    if (code == CLI_OK && t.bucket_name)
        code = cli_admin_bucket(cli, t.what.s, t.bucket_name, &t.index.bucket);
    t.index.bucket = bucket_plain_id(t.index.bucket);
    code = code == CLI_OK ? action->run(&t) : code;
    buf_deinit(&t.paths);
    return code;
}

const struct verb verb_admin_index = {
    .name = "admin index",
    .usage = "[list|create|show|rebuild|drop] [NAME [PATH...]]",
    .summary = "Create, list and drop secondary indexes on JSON fields.",
    .about = "An index lets `quoit query` find records by their fields without a full scan.\n"
             "A bucket can have 8 indexes.\n\n"
             "A local index supports =, IN, LIKE and ranges. Queries use it automatically and\n"
             "return the same results, but still contact every partition.\n\n"
             "A global index supports = and IN, and finds a value in a single partition. It is\n"
             "updated asynchronously (`list` shows its LAG), so a query must opt in with\n"
             "`USE INDEX (NAME)`. With --order-by it serves sorted listings, page by page.",
    .examples = "  quoit admin index create by_age -b users .age\n"
                "  quoit admin index list\n",
    .actions = {ACTIONS(actions)},
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_GLOBAL, OPT_ORDER_BY, OPT_INDEX_ON, OPT_NO_WAIT, OPT_YES, OPT_DRY_RUN),
    .common = OPTIONS(OPT_BUCKET, OPTS_OF_REQUEST, OPT_QUIET),
    .wordings = WORDINGS({OPT_BUCKET, "NAME", "the bucket of the index [default]"},
                         {OPT_NO_WAIT, NULL, "do not wait for the build to finish"}),
    .exits = "0 done, 1 not confirmed, 3 no such bucket or index, 5 no node reachable,\n"
             "      6 outcome unknown (run it again), 8 no quorum, 9 refused, 10 it is\n"
             "      defined, and its build has stalled, 130 Ctrl-C: the build continues",
    .see_also = "quoit query, quoit admin bucket",
    .max_args = INT_MAX,
    .run = cmd_admin_index,
};
