/* cmd_limit: `quoit admin limit` lists, sets and removes the limits for tenants. */
#include "client/command/shared/cli/login.h"
#include "client/command/shared/cli/tenant_args.h"
#include "client/command/shared/views/limit_view.h"
#include "proto/base/c_string.h"
#include "proto/order_key.h"

struct task {
    struct cli *cli;
    struct text what;         /* "admin limit set", for messages */
    struct quoit_limit limit; /* the subject, with its bucket's name; all "": none is named */
    uint32_t fields;          /* the figures that are given */
    char first_part[LIMIT_FIRST_PART_BYTES + 1];
    int (*run)(struct task *t);
    struct quoit_limits told;
};

static bool has_subject(const struct task *t)
{
    return *t->limit.user || *t->limit.bucket_name;
}

/* ---- requests ------------------------------------------------------------------------------ */

static int fetch(struct task *t, bool details)
{
    struct quoit_result r;

    if (quoit_limit_list(t->cli->q, has_subject(t) ? &t->limit : NULL, details, &t->told,
                         &cli_at_once, &r) == 0)
        return CLI_OK;
    return r.code == -QUOIT_ERR_UNSUPPORTED ? report_too_old(t->what.s, &r)
                                            : report_request(t->cli, t->what.s, &r);
}

static int give(struct task *t, uint32_t fields)
{
    struct quoit_result r;

    if (quoit_limit_set(t->cli->q, &t->limit, fields, &t->told, &cli_at_once, &r) == 0)
        return CLI_OK;
    if (r.code == -QUOIT_ERR_UNKNOWN_OUTCOME)
        return report_unknown_change(t->what.s, text_safe(r.text).s, NULL);
    return r.code == -QUOIT_ERR_UNSUPPORTED ? report_too_old(t->what.s, &r)
                                            : report_change(t->cli, t->what.s, &r);
}

/* ---- actions ------------------------------------------------------------------------------- */

static int list(struct task *t)
{
    int code = fetch(t, true);
    struct quoit_names unheard = t->told.unheard;

    if (code != CLI_OK)
        return code;
    if (cli_is_json(t->cli))
        return cli_json_print(t->cli, FIELDS({
                                          field_int("epoch", t->told.epoch),
                                          t->told.n_limits > 0 ? limit_field(t->told)
                                                               : field_json("limits", json_array()),
                                          field_texts("unheard", unheard.names, unheard.n),
                                      }));
    if (t->told.n_limits > 0)
        limit_print_table(t->cli, t->told);
    else if (!t->cli->quiet)
        report("there is no limit%s%s%s. `quoit admin limit set` creates one.",
               has_subject(t) ? " for the " : "", has_subject(t) ? limit_subject(&t->limit).s : "",
               cli_logs_in(t->cli) ? " that you may see" : "");
    return CLI_OK;
}

/* Prints what the subject has after a change. */
static int tell(const struct task *t)
{
    const struct quoit_limit *l = t->told.n_limits > 0 ? t->told.limits[0] : NULL;
    struct text figures = {""};

    if (cli_is_json(t->cli))
        return cli_json_print(t->cli,
                              FIELDS({field_int("epoch", t->told.epoch),
                                      field_json("limit", l ? limit_json(l) : json_null())}));
    if (l && l->quota_bytes)
        text_append(&figures, ", %s stored", text_bytes(l->quota_bytes).s);
    if (l && l->rate)
        text_append(&figures, ", %s a second", text_counted(l->rate, "request").s);
    if (l && l->byte_rate)
        text_append(&figures, ", %s a second", text_bytes(l->byte_rate).s);
    if (cli_talks(t->cli))
        layout_words("", 0, "The %s %s%s.", limit_subject(&t->limit).s,
                     l ? "is limited to" : "has no limit now", l ? figures.s + 1 : "");
    return CLI_OK;
}

static int set(struct task *t)
{
    int code = give(t, t->fields);

    return code == CLI_OK ? tell(t) : code;
}

/* The order is given even if this node knows of no limit: it may be behind. */
static int remove_limit(struct task *t)
{
    int code = fetch(t, false);
    uint64_t epoch = t->told.epoch;
    bool was_there =
        t->told.n_limits > 0 && !strcmp(t->told.limits[0]->first_part, t->limit.first_part);

    if (code == CLI_OK)
        code = give(t, QUOIT_LIMIT_ALL);
    if (code == CLI_OK && !was_there && t->told.epoch == epoch)
        return report_exit(CLI_NOT_FOUND,
                           "%s: the %s has no limit; `quoit admin limit list` shows the limits.",
                           t->what.s, limit_subject(&t->limit).s);
    return code == CLI_OK ? tell(t) : code;
}

/* ---- the verb ------------------------------------------------------------------------------ */

static const struct action {
    struct verb verb;
    int (*run)(struct task *t);
} actions[] = {
    {{.name = "list",
      .usage = "[BUCKET [PREFIX...]]",
      .summary = "List limits and their current usage.",
      .about = "Without the monitor permission, it shows only your own limit and those on keys\n"
               "that you can access. This is the default action.",
      .examples = "  quoit admin limit list\n"
                  "  quoit admin limit list tenants -o json\n",
      .options = OPTIONS(OPT_OF_USER, OPT_HEX)},
     list},
    {{.name = "set",
      .usage = "[BUCKET [PREFIX...]]",
      .summary = "Set or change a quota or rate limit.",
      .about = "Give a BUCKET or --of-user. Only the values that you give are changed, and\n"
               "`none` removes one. If you name several key prefixes, each gets its own limit.",
      .examples = "  quoit admin limit set orders --quota 10GiB --rate 500\n"
                  "  quoit admin limit set tenants acme --byte-rate 5MB\n"
                  "  quoit admin limit set --of-user ann --rate 100\n"
                  "  quoit admin limit set orders --rate none\n",
      .options = OPTIONS(OPT_OF_USER, OPT_HEX, OPT_QUOTA, OPT_RATE, OPT_BYTE_RATE)},
     set},
    {{.name = "remove",
      .usage = "[BUCKET [PREFIX...]]",
      .summary = "Remove a limit: its quota and both rates.",
      .about = "Give a BUCKET or --of-user. A limit is also removed when its bucket or user is\n"
               "dropped.",
      .examples = "  quoit admin limit remove tenants acme\n",
      .options = OPTIONS(OPT_OF_USER, OPT_HEX)},
     remove_limit},
};

/* 0 is refused: it would read as "nothing is allowed", and mean "no limit". */
static int read_figures(struct task *t)
{
    const struct {
        enum opt_id id;
        enum quoit_limit_field field;
        uint64_t *to, max;
        const char *like;
    } rows[] = {{OPT_QUOTA, QUOIT_LIMIT_QUOTA, &t->limit.quota_bytes, LIMIT_QUOTA_BYTES,
                 "a size above 0, like 10GiB"},
                {OPT_RATE, QUOIT_LIMIT_RATE, &t->limit.rate, LIMIT_RATE_MAX,
                 "a whole number of requests per second, from 1 to 1G, like 500"},
                {OPT_BYTE_RATE, QUOIT_LIMIT_BYTE_RATE, &t->limit.byte_rate, LIMIT_BYTE_RATE_MAX,
                 "bytes per second, from 1 to 1TiB, like 5MB"}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const char *text = t->cli->opt.of[rows[i].id];

        t->fields |= text ? rows[i].field : 0;
        if (text && strcmp(text, "none") != 0 &&
            (text_size(text, rows[i].to) < 0 || *rows[i].to == 0 || *rows[i].to > rows[i].max))
            return report_usage(t->cli, "--%s %s: write %s; or none", opt_find(rows[i].id)->name,
                                text_safe(text).s, rows[i].like);
    }
    return CLI_OK;
}

static int check_first_part(const struct task *t, struct slice part)
{
    if (!order_is_first_part(part))
        return report_usage(t->cli,
                            "%s: a PREFIX is what comes before the ':' of its keys, like eu "
                            "for eu:ada: 1 to 64 bytes, without ':' and zero bytes",
                            t->what.s);
    if (bucket_scheme(t->limit.bucket) != SCHEME_LIST)
        return report_exit(
            CLI_SAFETY,
            "%s: refused: only a bucket created with --by list can have limits per key prefix. "
            "Limit the whole bucket %s, or the tenant's user with --of-user.",
            t->what.s, t->limit.bucket_name);
    return CLI_OK;
}

static int run_for_first_part(void *ctx, struct slice part)
{
    struct task *t = ctx;

    t->limit.first_part = c_string_copy(t->first_part, sizeof(t->first_part), part);
    return t->run(t);
}

static bool lacks_unit(const char *size)
{
    return size && !size[strspn(size, ".0123456789")];
}

/* `acme --quota 10 GiB` would limit acme and GiB to 10 bytes each. */
static int refuse_lone_unit(const struct task *t)
{
    const struct opt_values *o = &t->cli->opt;
    bool may_be_torn = lacks_unit(o->of[OPT_QUOTA]) || lacks_unit(o->of[OPT_BYTE_RATE]);
    uint64_t size;

    for (int i = 4; may_be_torn && i < o->n_plain; i++)
        if (*o->args[i] && !strpbrk(o->args[i], ".0123456789") &&
            text_size(text_format("1%s", o->args[i]).s, &size) == 0)
            return report_usage(t->cli,
                                "%s: write the unit %s without a space, as in 10%s. A key prefix "
                                "of that name goes after `--`",
                                t->what.s, o->args[i], o->args[i]);
    return CLI_OK;
}

static int run_for_subjects(struct task *t)
{
    CLEANUP(tenant_args_deinit) struct tenant_args parts = {.cli = t->cli, .what = t->what.s};
    int code = refuse_lone_unit(t);

    if (code == CLI_OK)
        code = tenant_args_read(&parts, 3, t->limit.bucket);
    for (size_t i = 0; i < parts.n && code == CLI_OK; i++)
        code = check_first_part(t, parts.names[i]);
    if (code != CLI_OK)
        return code;
    return parts.n > 0 ? tenant_args_each(&parts, t->run != list, run_for_first_part, t)
                       : t->run(t);
}

static int read_subject(struct task *t, bool is_needed)
{
    const struct opt_values *o = &t->cli->opt;
    const char *user = o->of[OPT_OF_USER];

    if (opt_is_typed(o, OPT_BUCKET))
        return report_usage(t->cli, "%s does not take --bucket; the BUCKET is an argument",
                            t->what.s);
    if (user && o->n_args > 2)
        return report_usage(t->cli,
                            "%s takes a BUCKET or --of-user, not both: a user's limit "
                            "holds in all buckets",
                            t->what.s);
    if (user) {
        t->limit.user = user;
        return login_check_name(t->cli, "user", user);
    }
    if (o->n_args <= 2 && is_needed)
        return report_usage(t->cli, "%s needs a BUCKET, or --of-user NAME%s", t->what.s,
                            opt_is_typed(o, OPT_USER) ? "; --user is who logs in" : "");
    if (o->n_args <= 2)
        return CLI_OK;
    t->limit.bucket_name = o->args[2];
    return cli_bucket_name(t->cli, o->args[2]);
}

static int run(struct task *t, const struct action *action)
{
    struct quoit_limit *l = &t->limit;
    int code = cli_check_options(t->cli, t->what.s, action->verb.options);

    if (code == CLI_OK)
        code = read_subject(t, action->run != list);
    if (code == CLI_OK)
        code = read_figures(t);
    if (code == CLI_OK && action->run == set && !t->fields)
        code = report_usage(t->cli, "%s needs --quota, --rate or --byte-rate", t->what.s);
    if (code == CLI_OK)
        code = cli_connect(t->cli);
    if (code == CLI_OK && *l->bucket_name)
        code = cli_admin_bucket(t->cli, t->what.s, l->bucket_name, &l->bucket);
    t->run = action->run;
    return code == CLI_OK ? run_for_subjects(t) : code;
}

static int cmd_admin_limit(struct cli *cli)
{
    const char *word = cli->opt.n_args > 1 ? cli->opt.args[1] : "list";
    const struct action *action = verb_action_find(cli->verb, word);
    struct task t = {
        .cli = cli,
        .what = text_format("admin limit %s", word),
        .limit = {.size = sizeof(t.limit), .user = "", .first_part = "", .bucket_name = ""},
        .told.size = sizeof(t.told)};

    return action ? run(&t, action) : report_usage(cli, "%s: choose list, set or remove", t.what.s);
}

const struct verb verb_admin_limit = {
    .name = "admin limit",
    .usage = "[list|set|remove] [BUCKET [PREFIX...]]",
    .summary = "Set quotas and rate limits for a bucket, tenant or user.",
    .about = "A limit applies to a bucket, to one key prefix (tenant) of a list bucket, or\n"
             "with --of-user to a user. Limits are cluster-wide, and a request is subject to\n"
             "every limit that matches it. Above a rate limit, requests wait. Above a quota,\n"
             "writes are refused, while reads and deletes still work. Changes require the\n"
             "cluster-wide admin permission.",
    .examples = "  quoit admin limit set orders --quota 10GiB --rate 500\n"
                "  quoit admin limit list\n",
    .actions = {ACTIONS(actions)},
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_OF_USER, OPT_QUOTA, OPT_RATE, OPT_BYTE_RATE, OPT_HEX),
    .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET),
    .wordings = WORDINGS({OPT_RATE, "N|none", "maximum requests per second"},
                         {OPT_HEX, NULL, "PREFIX is hexadecimal"}),
    .exits = "0 done, 3 no such bucket or limit, 5 no node reachable, 6 outcome unknown\n"
             "      (run it again), 7 permission denied, 8 no quorum, 9 refused,\n"
             "      10 only some key prefixes are done",
    .see_also = "quoit admin bucket, quoit admin user, quoit admin hot",
    .max_args = 2 + TENANT_ARGS_MAX,
    .run = cmd_admin_limit,
};
