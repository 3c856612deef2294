/* update: see update.h. */
#include "client/command/keys/update.h"

#include "client/command/keys/cmd_kv.h"
#include "client/command/keys/kv_view.h"
#include "client/command/keys/spread_counter.h"
#include "client/command/shared/cli/condition.h"
#include "client/command/shared/cli/progress.h"
#include "client/command/shared/script/update_parse.h"
#include "client/command/shared/text/lines.h"
#include "proto/text/text.h"

struct outcome {
    struct cli *cli;
    const char *what;
    struct slice key;
    const struct quoit_update *update;
    struct quoit_result r;
    struct quoit_expiry expiry;
    struct quoit_types types;  /* a conflict with a hash or set shows no value */
    enum quoit_existed before; /* after a lost answer it may not be known */
    bool existed;
};

/* ---- the command line ---------------------------------------------------------------------- */

int update_refuse_many(const struct cli *cli, const char *many)
{
    const char *name = condition_option(&cli->opt);

    if (!name && cli->opt.of[OPT_WITH_VERSION])
        return report_usage(
            cli,
            "%s takes --with-version for one key, not for %s; -o jsonl shows the version of each",
            cli->verb->name, many);
    if (name)
        return report_usage(cli, "%s takes --%s for one key, not for %s: run it once for each key",
                            cli->verb->name, name, many);
    return CLI_OK;
}

/* ---- the outcome --------------------------------------------------------------------------- */

static struct slice value_of(const struct outcome *o)
{
    return slice_of(o->r.value, o->r.value_len);
}

static json_t *outcome_json(const struct outcome *o)
{
    struct quoit_result r = o->r;
    bool is_done = r.code == 0;
    json_t *object;

    if (!is_done && !o->existed)
        r.version = (struct quoit_version){0}; /* that of a deletion is no use in a condition */
    object = kv_view_write_json(o->cli, o->key, &r, &o->expiry);
    fields_add(object, field_bool("done", is_done));
    if (o->before != QUOIT_EXISTED_NOT_KNOWN)
        fields_add(object, field_bool("existed", o->existed));
    if (!is_done && o->types.type)
        fields_add(object, field_bytes("type", line_type_name((enum value_type)o->types.type)));
    else if (is_done ? condition_gives_new(o->update) : o->existed)
        fields_add(object, field_bytes("value", value_of(o)));
    else if (is_done && o->existed && o->update->gives_old)
        fields_add(object, field_bytes("old_value", value_of(o)));
    return object;
}

static int print_raw(const struct outcome *o)
{
    bool is_done = o->r.code == 0, with_version = o->cli->opt.of[OPT_WITH_VERSION] != NULL;
    bool has_value = is_done ? o->update->kind != QUOIT_UPDATE_DEL : o->existed;
    int code = CLI_OK;

    kv_view_version_line(o->cli, has_value ? &o->r.version : NULL);
    if (is_done && condition_gives_new(o->update)) {
        code = kv_view_value(o->cli, value_of(o));
        if (!o->cli->out_tty && o->update->kind == QUOIT_UPDATE_ADD)
            putchar('\n');
    } else if (o->existed && (o->update->gives_old || (!is_done && with_version))) {
        code = kv_view_value(o->cli, value_of(o));
    }
    return code;
}

static void say_conflict(const struct outcome *o, const char *key)
{
    struct text reason = condition_refusal(o->update, o->existed);

    if (!o->existed) {
        report("%s %s: refused, nothing was written: the key %s.", o->what, key, reason.s);
        return;
    }
    report("%s %s: refused, nothing was written: the key %s.\nversion %s\nvalue   %s", o->what, key,
           reason.s, condition_show_version(&o->r.version).s, cli_show_present(o->cli, &o->r).s);
}

static int tell(const struct outcome *o)
{
    int code = cli_is_json(o->cli) ? cli_json_print(o->cli, outcome_json(o)) : print_raw(o);

    if (o->r.code == 0) {
        /* Exit code 1 would say that nothing was written. */
        if (kv_view_is_lost(o->what, code))
            return CLI_PARTIAL;
        if (!condition_gives_new(o->update) || o->cli->verbose)
            kv_view_say_written(o->cli, o->what, o->key, &o->r, &o->expiry, o->before);
        return CLI_OK;
    }
    fflush(stdout);
    if (o->r.code == QUOIT_NOT_FOUND) {
        if (!o->cli->quiet)
            report("%s %s: not found; nothing was written%s", o->what,
                   cli_show_key(o->cli, o->key).s,
                   o->update->kind == QUOIT_UPDATE_PATCH ? ". --upsert creates it." : "");
        return CLI_NOT_FOUND;
    }
    if (cli_talks(o->cli))
        say_conflict(o, cli_show_key(o->cli, o->key).s);
    return CLI_CONFLICT;
}

static int send_update(struct outcome *o)
{
    struct quoit_options options = cli_key_options(o->cli);

    interrupt_in_write(true);
    quoit_update(o->cli->q, o->key.data, o->key.len, o->update, &options, &o->r);
    interrupt_in_write(false);
    if (o->r.code < 0)
        return report_result(o->cli, o->what, o->key, &o->r);
    quoit_expiry(o->cli->q, &o->expiry);
    o->types.size = sizeof(o->types);
    quoit_types(o->cli->q, &o->types);
    o->before = quoit_existed(o->cli->q);
    o->existed = o->before == QUOIT_EXISTED_YES;
    return tell(o);
}

int update_run(struct cli *cli)
{
    CLEANUP(parsed_update_deinit) struct parsed_update update = {0};
    CLEANUP(buf_deinit) struct buf key = {0};
    struct outcome o = {
        .cli = cli, .what = cli->verb->name, .update = &update.u, .expiry.size = sizeof(o.expiry)};
    int code = update_parse(cli, &update);

    if (code == CLI_OK && cli_is_spread_counter(cli))
        return spread_run_counter(cli, &update.u);
    if (code == CLI_OK && cli->opt.of[OPT_REPEAT])
        code = report_usage(cli,
                            "--repeat does not go with --%s: such a write is retried "
                            "automatically, and never applied twice",
                            condition_option(&cli->opt));
    if (code == CLI_OK)
        code = cli_key(cli, cli->opt.args[1], &key);
    if (code == CLI_OK)
        code = cli_connect_bucket(cli);
    o.key = buf_slice(&key);
    if (code == CLI_OK)
        code = send_update(&o);
    if (code == CLI_OK && update.u.kind == QUOIT_UPDATE_DEL)
        hint_sort_keys(cli);
    else if (code == CLI_OK)
        spread_hint_split(cli, o.key);
    return code;
}

/* ---- add, expire, persist, patch ----------------------------------------------------------- */

#define EXITS_OF_EXPIRE                                                                            \
    "0 done, 3 not found, 4 the condition does not hold, 6 outcome unknown;\n"                     \
    "      not done: 5 no node reachable, 8 no quorum, 1 other refusals"

const struct verb verb_expire = {
    .name = "expire",
    .usage = "KEY TIME",
    .summary = "Make KEY expire after TIME; needs a strong bucket.",
    .about = "The value is unchanged but gets a new version. TIME counts from now, and is a\n"
             "number with a unit, such as 10m. In an lww bucket, write the value again\n"
             "instead: `quoit put --ttl 10m KEY VALUE`.",
    .examples = "  quoit expire -b seats 14C 10m\n"
                "  quoit expire -b seats 14C 10m --if-value Ada      only if it is Ada's\n",
    .outputs = "raw|json|jsonl",
    .options =
        OPTIONS(OPT_SORT, OPT_SPREAD, OPT_HEX, OPTS_OF_CONDITION, OPT_HEX_VALUE, OPT_WITH_VERSION),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .exits = EXITS_OF_EXPIRE,
    .see_also = "quoit persist, quoit ttl, quoit put",
    .min_args = 2,
    .max_args = 2,
    .writes = true,
    .needs_strong = true,
    .run = update_run,
};

const struct verb verb_persist = {
    .name = "persist",
    .usage = "KEY",
    .summary = "Remove the expiry time of KEY; needs a strong bucket.",
    .about = "The value is unchanged but gets a new version. In an lww bucket, write the value\n"
             "again instead: `quoit put --ttl never KEY VALUE`.",
    .examples = "  quoit persist -b seats 14C\n"
                "  quoit persist -b seats 14C --if-value Ada         only if it is Ada's\n",
    .outputs = "raw|json|jsonl",
    .options =
        OPTIONS(OPT_SORT, OPT_SPREAD, OPT_HEX, OPTS_OF_CONDITION, OPT_HEX_VALUE, OPT_WITH_VERSION),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .exits = EXITS_OF_EXPIRE,
    .see_also = "quoit expire, quoit ttl, quoit put",
    .min_args = 1,
    .max_args = 1,
    .writes = true,
    .needs_strong = true,
    .run = update_run,
};

const struct verb verb_add = {
    .name = "add",
    .usage = "KEY N",
    .summary = "Add N to a counter and print the sum; needs a strong bucket.",
    .about = "A counter is a signed 64-bit integer stored in decimal; a missing key counts as\n"
             "0. The add is refused if the value is not such a number, or on overflow. A lost\n"
             "request is retried, and never counts twice.\n\n"
             "Without --ttl, an existing counter keeps its time to live and a new one gets the\n"
             "bucket's. --ttl resets it; with --keep-ttl, --ttl applies only to a new counter.\n\n"
             "For a hot counter, --spread N adds to one of N keys and prints nothing;\n"
             "`quoit get KEY --spread N` prints the total. A spread counter supports no\n"
             "conditions, and N must never change.\n\n"
             "To add nodes to the cluster, use `quoit admin add`.",
    .examples = "  quoit add -b counters visits 1\n"
                "  quoit add -b counters stock -5 --if-at-least 5            never below 0\n"
                "  quoit add -b counters calls:ann 1 --ttl 1m --keep-ttl     calls in a minute\n",
    .outputs = "raw|json|jsonl",
    .options = OPTIONS(OPT_SORT, OPT_SPREAD, OPT_TTL, OPT_KEEP_TTL, OPT_HEX, OPT_IF_ABSENT,
                       OPTS_OF_CONDITION, OPT_WITH_VERSION),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .exits = "0 added, 4 the condition does not hold, 6 outcome unknown; not added:\n"
             "      5 no node reachable, 8 no quorum, 1 no number, overflow, other refusals",
    .see_also = "quoit get, quoit put, quoit txn, quoit admin bucket",
    .max_args = INT_MAX, /* update_parse counts them, with a hint at `admin add` */
    .writes = true,
    .needs_strong = true,
    .run = update_run,
};

const struct verb verb_patch = {
    .name = "patch",
    .usage = "KEY [PATCH|-|@FILE]",
    .summary = "Change fields of a JSON value; needs a strong bucket.",
    .about = "PATCH is a JSON merge patch (RFC 7396): its members replace those of the value,\n"
             "objects are merged, and null removes a member. Then each --increment adds to a\n"
             "field; a missing one counts as 0. The whole change is atomic, and is never\n"
             "applied twice. Without --ttl, the key keeps its time to live.\n\n"
             "--where compares fields of the current value with constants, as in `quoit\n"
             "query`. Each ? takes a --param: 30 is a number, and text:30 a string.",
    .examples = "  quoit patch -b shop item:7 '{\"state\":\"sold\",\"offer\":null}'\n"
                "  quoit patch -b shop item:7 --increment stock=-1 --where 'stock >= 1'\n"
                "  quoit patch -b shop stats --increment views.home=1 --upsert --returning\n",
    .outputs = "raw|json|jsonl",
    .options =
        OPTIONS(OPTS_OF_PATCH, OPT_IF_VERSION, OPT_SORT, OPT_SPREAD, OPT_HEX, OPT_WITH_VERSION),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .exits = EXITS_OF_EXPIRE ",\n      9 the key is closed, or the cluster's level is below 6",
    .see_also = "quoit put, quoit txn, quoit query",
    .min_args = 1,
    .max_args = 2,
    .writes = true,
    .needs_strong = true,
    .run = update_run,
};
