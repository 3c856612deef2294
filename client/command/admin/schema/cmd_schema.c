/* cmd_schema: `quoit admin schema` exports the schema as YAML, and applies such a file.
 *
 * Each step is one change of the cluster, and the next plan omits those that are done. So a command
 * that has stopped halfway is simply run again.
 */
#include "client/command/admin/change.h"
#include "client/command/admin/schema/plan.h"
#include "client/command/shared/cli/confirm.h"
#include "client/command/shared/cli/login.h"
#include "client/command/shared/schema/apply.h"
#include "client/command/shared/schema/build_wait.h"
#include "client/command/shared/schema/json_members.h"
#include "proto/tls/secret_file.h"

#define FETCH_TRIES_MAX 8u /* the ring may change between the requests for its parts */

struct task {
    struct cli *cli;
    struct text what; /* "admin schema apply", for messages */
    struct schema wanted, there;
    struct schema_plan plan;
    size_t n_steps, n_risky, n_done;
};

/* ---- the cluster's schema ------------------------------------------------------------------ */

static int report_no_memory(const struct task *t)
{
    return report_exit(CLI_ERROR, "%s: out of memory.", t->what.s);
}

static int report_unreadable(const struct task *t)
{
    return report_exit(
        CLI_ERROR,
        "%s: the cluster's schema cannot be read. It may have a property of a later version.",
        t->what.s);
}

static int fetch_buckets(struct task *t)
{
    struct quoit_buckets told = {.size = sizeof(told)};
    json_auto_t *list = json_array();
    struct quoit_result r = {.code = -QUOIT_ERR_NOT_YET};
    struct schema *s = &t->there;

    for (unsigned n = 0; n < FETCH_TRIES_MAX && r.code == -QUOIT_ERR_NOT_YET; n++) {
        json_array_clear(list);
        if (quoit_buckets(t->cli->q, QUOIT_BUCKET_LIST, NULL, &told, &cli_at_once, &r) == 0)
            r.code = definition_fetch_all(t->cli->q, &told, list, &r);
    }
    if (r.code < 0)
        return report_request(t->cli, t->what.s, &r);
    s->buckets = arena_alloc(&s->arena, (told.n_buckets + 1) * sizeof(*s->buckets));
    for (size_t i = 0; s->buckets && i < told.n_buckets; i++) {
        struct schema_bucket *b = &s->buckets[s->n_buckets++];
        json_t *json = json_incref(json_array_get(list, i));

        *b = (struct schema_bucket){member_text(json, "name"), told.buckets[i].id};
        if (!definition_read(json, &b->definition))
            return report_unreadable(t);
    }
    return s->buckets ? CLI_OK : report_no_memory(t);
}

static int fetch_roles(struct task *t)
{
    struct users_text text = {0};
    struct quoit_result r;
    int code = CLI_OK;

    if (users_fetch(t->cli->q, &text, &r) < 0)
        code = report_request(t->cli, t->what.s, &r);
    else if (text.bytes.len == 0 && *text.note.s)
        code = report_exit(CLI_DENIED,
                           "%s: it needs the admin permission for the cluster, and --tls if the "
                           "nodes have TLS. " CLI_SEE_RIGHTS,
                           t->what.s);
    else if (text.bytes.len > 0 && !users_read(buf_slice(&text.bytes), &t->there.users))
        code = report_unreadable(t);
    secret_file_forget(&text.bytes);
    t->there.roles = t->there.users.roles;
    t->there.n_roles = t->there.users.n_roles;
    return code;
}

static int fetch(struct task *t)
{
    int code = cli_connect(t->cli);

    arena_init(&t->there.arena, SCHEMA_BYTES_MAX);
    if (code == CLI_OK)
        code = cli_greet(t->cli);
    if (code == CLI_OK)
        code = fetch_roles(t);
    if (code == CLI_OK)
        code = fetch_buckets(t);
    return code != CLI_OK || schema_normalize(&t->there) ? code : report_no_memory(t);
}

static int export(struct task *t)
{
    int code = fetch(t);

    if (code == CLI_OK)
        schema_write(&t->there);
    return code;
}

/* ---- the plan ------------------------------------------------------------------------------ */

static bool is_change(const struct step *s)
{
    return s->kind < STEP_KEPT;
}

/* The nodes judge a change of partitions without making it. */
static int check_edit(const struct task *t, struct step *s)
{
    struct quoit_result r;
    const char *why = NULL;

    s->edit.bucket = s->bucket->id;
    if (quoit_plan_edits(t->cli->q, &s->edit, 1, 0, NULL, &r) < 0)
        return report_request(t->cli, s->text, &r);
    if (r.plan->n_refusals > 0)
        why = r.plan->refusals[0];
    else if (r.plan->replaces && !r.plan->is_at_once)
        why = "another job is moving data. `quoit admin jobs` shows it";
    return why ? report_exit(CLI_SAFETY, "cannot %s: %s.", s->text, text_safe(why).s) : CLI_OK;
}

static int check_plan(struct task *t)
{
    int code = CLI_OK;

    for (struct step *s = t->plan.first; s; s = s->next) {
        int of_step = s->kind == STEP_REFUSED      ? report_exit(CLI_SAFETY, "%s.", s->text)
                      : s->kind == STEP_PARTITIONS ? check_edit(t, s)
                                                   : CLI_OK;

        if (of_step != CLI_OK && of_step != CLI_SAFETY)
            return of_step;
        code = code == CLI_OK ? of_step : code;
        t->n_steps += is_change(s);
        t->n_risky += s->risk != NULL;
    }
    return code == CLI_OK ? code
                          : report_exit(code, "%s: refused, nothing was changed.", t->what.s);
}

static void print_plan(const struct task *t)
{
    struct text kept = {""};

    if (t->n_steps > 0)
        printf("Plan: %s\n", text_counted(t->n_steps, "change").s);
    for (const struct step *s = t->plan.first; s; s = s->next) {
        if (s->kind == STEP_KEPT)
            text_append(&kept, "%s%s", *kept.s ? "; " : "", s->text);
        else
            layout_words(s->risk ? "  !" : "", 4, "%s%s%s%s", s->text, s->risk ? " (" : "",
                         s->risk ? s->risk : "", s->risk ? ")" : "");
    }
    if (*kept.s)
        layout_words("", 0, "Not in the file, and kept: %s.", kept.s);
    if (t->n_steps == 0)
        printf("Nothing to change.\n");
    fflush(stdout);
}

static int print_json(const struct task *t)
{
    json_t *changes = json_array(), *kept = json_array();

    for (const struct step *s = t->plan.first; s; s = s->next) {
        if (is_change(s))
            json_array_append_new(
                changes, FIELDS({field_text("change", s->text), field_text("risk", s->risk)}));
        else
            json_array_append_new(kept, json_string(s->text));
    }
    return cli_json_print(t->cli, FIELDS({field_json("changes", changes), field_json("kept", kept),
                                          field_int("done", t->n_done)}));
}

static int ask(const struct task *t)
{
    if (t->n_risky == 0)
        return CLI_OK;
    for (const struct step *s = t->plan.first; s && !cli_talks(t->cli); s = s->next)
        if (s->risk && !t->cli->opt.of[OPT_YES])
            report("%s: %s.", s->text, s->risk);
    if (confirm_possible(t->cli, "also makes the changes that delete data or revoke something",
                         "only shows them") != CLI_OK)
        return CLI_USAGE;
    return confirm(t->cli, "Make these changes, also those marked with !?");
}

/* ---- the steps ----------------------------------------------------------------------------- */

static void create_bucket(struct quoit *q, struct schema_bucket *b, struct quoit_result *ret)
{
    const struct definition *d = &b->definition;
    struct quoit_bucket bucket = {.kind = d->kind, .name = b->name, .ttl_ms = d->ttl_ms};
    struct quoit_buckets told = {.size = sizeof(told)};
    struct quoit_layout layout = definition_layout(d);

    if (quoit_bucket_create(q, &bucket, &layout, &told, NULL, ret) < 0)
        return;
    if (*told.warning)
        report("warning: bucket %s: %s.", b->name, told.warning);
    quoit_bucket_id(q, b->name, &b->id, NULL, ret);
}

static void set_role(struct quoit *q, const struct step *s, struct quoit_result *ret)
{
    struct quoit_grant grants[ACCESS_ROLE_GRANTS_MAX], held_grants[ACCESS_ROLE_GRANTS_MAX];
    struct quoit_access_change wanted = {.name = s->role->name, .grants = grants};
    struct quoit_buckets told = {.size = sizeof(told)};
    struct quoit_role held = {.grants = held_grants};

    if (quoit_buckets(q, QUOIT_BUCKET_LIST, NULL, &told, NULL, ret) < 0)
        return;
    wanted.n_grants = users_resolve_grants(s->role, &told, NULL, NULL, grants);
    held.n_grants = s->held ? users_resolve_grants(s->held, &told, NULL, NULL, held_grants) : 0;
    if (wanted.n_grants < s->role->n_grants)
        *ret = (struct quoit_result){.code = -QUOIT_ERR_REFUSED,
                                     .text = "a bucket of the role is not there now",
                                     .node = ""};
    else if (s->held)
        apply_role(q, &held, wanted, ret);
    else
        apply_access(q, QUOIT_ACCESS_ROLE_ADD, wanted, ret);
}

/* It waits until opened keys accept writes, and until pinned ones have moved. */
static int change_partitions(const struct task *t, const struct step *s)
{
    struct cli quiet = *t->cli;
    struct change c = {.cli = &quiet, .edits = &s->edit, .n = 1, .asked = text_safe(s->text)};

    quiet.opt.of[OPT_YES] = "1";
    quiet.output = OUTPUT_DEFAULT;
    quiet.quiet = true;
    return change_run(&c);
}

static void change_bucket(struct quoit *q, const struct step *s, struct quoit_result *ret)
{
    const struct definition *d = &s->bucket->definition;
    struct quoit_bucket b = {.id = s->bucket->id, .name = s->bucket->name, .ttl_ms = d->ttl_ms};
    struct quoit_index index = s->kind == STEP_INDEX ? *s->index : (struct quoit_index){0};
    struct quoit_limit limit = s->kind == STEP_LIMIT ? *s->limit : (struct quoit_limit){0};

    index.bucket = limit.bucket = b.id;
    if (s->kind == STEP_TTL)
        quoit_buckets(q, QUOIT_BUCKET_SET, &b, NULL, NULL, ret);
    else if (s->kind == STEP_FEED)
        quoit_bucket_set_feed(q, &b, d->feed_ms, NULL, NULL, ret);
    else if (s->kind == STEP_REDIS)
        quoit_buckets(q, d->is_redis ? QUOIT_BUCKET_REDIS_ON : QUOIT_BUCKET_REDIS_OFF, &b, NULL,
                      NULL, ret);
    else if (s->kind == STEP_POLICY)
        quoit_bucket_set_policy(q, &b, &d->policy, s->policy_fields, NULL, NULL, ret);
    else if (s->kind == STEP_INDEX)
        quoit_index_create(q, &index, NULL, NULL, ret);
    else
        quoit_limit_set(q, &limit, QUOIT_LIMIT_ALL, NULL, NULL, ret);
}

static int run_step(const struct task *t, const struct step *s)
{
    struct quoit_result r = {0};

    if (s->kind == STEP_PARTITIONS)
        return change_partitions(t, s);
    if (s->kind == STEP_CREATE)
        create_bucket(t->cli->q, s->bucket, &r);
    else if (s->kind == STEP_ROLE)
        set_role(t->cli->q, s, &r);
    else
        change_bucket(t->cli->q, s, &r);
    if (r.code == -QUOIT_ERR_UNKNOWN_OUTCOME)
        return report_unknown_change(s->text, text_safe(r.text).s, NULL);
    return r.code < 0 ? report_change(t->cli, s->text, &r) : CLI_OK;
}

/* Also for those of an earlier run, so that exit code 0 means that queries can use them. */
static int await_indexes(const struct task *t)
{
    const struct schema *s = &t->wanted;
    struct quoit_buckets told = {.size = sizeof(told)};
    struct progress progress;
    int code = CLI_OK;

    progress_init(&progress, t->cli, "");
    quoit_stop_when(t->cli->q, interrupt_stops, NULL);
    quoit_buckets(t->cli->q, QUOIT_BUCKET_LIST, NULL, &told, NULL, NULL);
    for (size_t i = 0; i < s->n_buckets && code == CLI_OK; i++)
        if (s->buckets[i].definition.n_indexes > 0)
            code = build_wait(&(struct build){.cli = t->cli,
                                              .what = t->what.s,
                                              .progress = &progress,
                                              .bucket = s->buckets[i].id,
                                              .epoch = told.epoch});
    if (code == CLI_INTERRUPTED)
        report("all changes are made, and the nodes go on building the indexes.");
    return code;
}

static int run_steps(struct task *t)
{
    int code = CLI_OK;

    interrupt_catch();
    for (const struct step *s = t->plan.first; s && code == CLI_OK; s = s->next) {
        if (!is_change(s))
            continue;
        code = interrupted() ? CLI_INTERRUPTED : run_step(t, s);
        t->n_done += code == CLI_OK;
    }
    if (code == CLI_OK)
        return await_indexes(t);
    report("%zu of %s were made. Once the cause is gone, run it again for the rest.", t->n_done,
           text_counted(t->n_steps, "change").s);
    return t->n_done > 0 && code != CLI_INTERRUPTED && code != CLI_UNKNOWN ? CLI_PARTIAL : code;
}

static int apply(struct task *t)
{
    struct text unpinned = {""};
    struct quoit_result r;
    int code = schema_read(t->cli->opt.args[2], &t->wanted);

    if (code == CLI_OK)
        code = fetch(t);
    if (code != CLI_OK)
        return code;
    if (quoit_status(t->cli->q, false, NULL, &r) < 0)
        return report_request(t->cli, t->what.s, &r);
    if (t->cli->opt.of[OPT_SINGLE_NODE] && r.status->n_members > 1)
        return report_exit(CLI_SAFETY,
                           "%s: --single-node is refused, since the cluster has %zu "
                           "nodes.",
                           t->what.s, r.status->n_members);
    if (t->cli->opt.of[OPT_SINGLE_NODE] && !schema_unpin(&t->wanted, &unpinned))
        return report_no_memory(t);
    if (*unpinned.s)
        report("warning: a single node ignores the pins and replicas of %s.", unpinned.s);
    schema_plan_make(&t->wanted, &t->there, r.status, &t->plan);
    code = t->plan.has_failed ? report_no_memory(t) : check_plan(t);
    if (code != CLI_OK)
        return code;
    if (cli_talks(t->cli))
        print_plan(t);
    if (!t->cli->opt.of[OPT_DRY_RUN] && (code = ask(t)) == CLI_OK)
        code = run_steps(t);
    if (code == CLI_OK && t->n_done > 0 && cli_talks(t->cli))
        printf("Done: %s.\n", text_counted(t->n_done, "change").s);
    return cli_is_json(t->cli) && print_json(t) != CLI_OK && code == CLI_OK ? CLI_ERROR : code;
}

/* ---- the verb ------------------------------------------------------------------------------ */

static const struct action {
    struct verb verb;
    int (*run)(struct task *t);
} actions[] = {
    {{.name = "export",
      .usage = "",
      .summary = "Print the buckets, indexes, limits and roles as YAML.",
      .about = "It omits users, the periods of time buckets, and the steward's splits.",
      .examples = "  quoit admin schema export > quoit.yaml\n"},
     export},
    {{.name = "apply",
      .usage = "FILE",
      .summary = "Create and change what a schema file describes.",
      .about = "Checks the whole file, shows the plan, and then makes its changes. It waits\n"
               "until indexes are built and pinned data has moved. Running it again is safe.\n"
               "FILE may be - for standard input.\n\n"
               "It never drops a bucket, index, limit, role or partition. But if a bucket or\n"
               "role is in the file, the settings and grants that the file omits are reset. A\n"
               "change that deletes data sooner, moves pinned data or revokes a permission needs\n"
               "confirmation.",
      .examples = "  quoit admin schema apply quoit.yaml --dry-run\n"
                  "  quoit admin schema apply quoit.yaml\n",
      .options = OPTIONS(OPT_YES, OPT_DRY_RUN, OPT_SINGLE_NODE)},
     apply},
};

static int cmd_admin_schema(struct cli *cli)
{
    const struct action *action = verb_action_find(cli->verb, cli->opt.args[1]);
    struct task t = {.cli = cli};
    int code;

    if (!action || cli->opt.n_args != (action->run == apply ? 3 : 2))
        return report_usage(cli, "admin schema takes `export`, or `apply FILE`");
    t.what = text_format("admin schema %s", action->verb.name);
    if (cli_check_options(cli, t.what.s, action->verb.options) != CLI_OK)
        return CLI_USAGE;
    if (opt_is_typed(&cli->opt, OPT_BUCKET))
        return report_usage(cli, "%s covers all buckets, and does not take --bucket", t.what.s);
    if (action->run == export && opt_is_typed(&cli->opt, OPT_OUTPUT))
        return report_usage(cli, "%s prints only YAML", t.what.s);
    code = action->run(&t);
    schema_deinit(&t.wanted);
    schema_deinit(&t.there);
    return code;
}

const struct verb verb_admin_schema = {
    .name = "admin schema",
    .usage = "export | apply FILE",
    .summary = "Export or apply buckets, indexes, limits and roles as YAML.",
    .about = "A schema file can be kept in version control, and applied to any cluster or to\n"
             "`quoit dev`. Its keys are named like the options of `quoit admin bucket create`.\n"
             "Both actions need the admin permission for the cluster.",
    .examples = "  quoit admin schema export > quoit.yaml\n"
                "  quoit admin schema apply quoit.yaml --dry-run\n",
    .actions = {ACTIONS(actions)},
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_YES, OPT_DRY_RUN, OPT_SINGLE_NODE),
    .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET),
    .exits = "0 done, 1 not confirmed, 2 a mistake in the file, 5 no node reachable,\n"
             "      6 outcome unknown (run it again), 9 refused, 10 partly done",
    .see_also = "quoit dev, quoit admin bucket, quoit admin index, quoit admin role",
    .min_args = 1,
    .max_args = 2,
    .run = cmd_admin_schema,
};
