/* cmd_balance: `quoit admin balance`. Without options it evens out the number of slots per node;
 * --by, --auto, --lead and --forget each request one change. */
#include "client/command/admin/change.h"
#include "proto/json/status_json.h"

static int read_budget(const struct cli *cli, uint64_t *ret)
{
    const char *text = cli->opt.of[OPT_BUDGET];

    if (text && (text_size(text, ret) < 0 || *ret == 0 || *ret > INT64_MAX))
        return report_usage(cli, "--budget %s: give the bytes per hour, like 500MiB or 10G",
                            text_shown(slice_str(text), CLI_REASON_BYTES).s);
    return CLI_OK;
}

/* Leaves ret->kind 0 if no option names a change. */
static int read_edit(const struct cli *cli, struct quoit_edit *ret)
{
    const char *const *of = cli->opt.of;
    unsigned is_by_size = 0, is_off = 0;

    if (cli_choice(cli, OPT_BY, &is_by_size) != CLI_OK ||
        cli_choice(cli, OPT_AUTO, &is_off) != CLI_OK ||
        cli_tag(cli, OPT_LEAD, &ret->lead) != CLI_OK ||
        read_budget(cli, &ret->budget_bytes) != CLI_OK)
        return CLI_USAGE;
    if (of[OPT_FORGET] && (of[OPT_BY] || of[OPT_AUTO]))
        return report_usage(cli, "--forget cannot be combined with --by or --auto: run it alone");
    if (of[OPT_BUDGET] && (!of[OPT_AUTO] || is_off))
        return report_usage(cli, "--budget goes with --auto on; `quoit admin job limit` slows a "
                                 "balance that you have asked for");
    if (of[OPT_BY] && is_off)
        return report_usage(cli, "--auto off takes no --by: it turns off both kinds");
    if (ret->lead && (of[OPT_BY] || of[OPT_AUTO] || of[OPT_FORGET]))
        return report_usage(
            cli, "--lead cannot be combined with --by, --auto or --forget: run it alone");
    if (ret->lead) {
        ret->kind = QUOIT_CHANGE_LEAD;
    } else if (of[OPT_FORGET]) {
        ret->kind = QUOIT_CHANGE_FORGET_BALANCE;
    } else if (of[OPT_AUTO] || of[OPT_BY]) {
        ret->kind = of[OPT_AUTO] ? QUOIT_CHANGE_AUTO_BALANCE : QUOIT_CHANGE_BALANCE;
        if (!is_off)
            ret->balance_by = is_by_size ? QUOIT_BALANCE_BY_SIZE : QUOIT_BALANCE_BY_LOAD;
    }
    return CLI_OK;
}

static struct text describe(const struct quoit_edit *e)
{
    struct text t = {"balance"};

    if (e->kind == QUOIT_CHANGE_FORGET_BALANCE)
        text_append(&t, " --forget");
    if (e->kind == QUOIT_CHANGE_AUTO_BALANCE)
        text_append(&t, " --auto %s", e->balance_by ? "on" : "off");
    if (e->lead)
        text_append(&t, " --lead %s", text_shown(slice_str(e->lead), CLI_REASON_BYTES).s);
    if (e->balance_by)
        text_append(&t, " --by %s", status_balance_word(e->balance_by));
    return t;
}

static int cmd_admin_balance(struct cli *cli)
{
    struct quoit_edit edit = {.size = sizeof(edit)};
    int code = read_edit(cli, &edit);

    if (code != CLI_OK)
        return code;
    return change_run(&(struct change){
        .cli = cli, .edits = &edit, .n = edit.kind != 0, .asked = describe(&edit)});
}

const struct verb verb_admin_balance = {
    .name = "admin balance",
    .usage = "",
    .summary = "Rebalance nodes by slot count, request load or data size.",
    .about = "Without options, evens out the number of slots (partition replicas) per node, as\n"
             "every other cluster change does. Use it after a replacement or a cancelled job,\n"
             "or to reach the replication factor once there are enough nodes.\n\n"
             "With --by, plans a small set of changes that bring the busiest or fullest node\n"
             "close to its fair share. It changes primaries first, which copies no data, and\n"
             "then moves slots. Zones and pins are respected. Run --by load while the cluster\n"
             "is under load. Later plans keep this placement, or warn if they cannot. With\n"
             "--auto on, the cluster rebalances automatically.\n\n"
             "--lead puts the shared ring's primaries on the nodes with a tag, or in a region.\n"
             "It copies no data. Where regions have unequal numbers of replicas, the next\n"
             "balance gives that region the most.\n\n"
             "The plan is shown first, and nothing changes until you confirm it. Reads and\n"
             "writes continue throughout. Ctrl-C leaves the job running.",
    .examples = "  quoit admin balance --by load --dry-run    show each node before and after\n"
                "  quoit admin balance --by size\n"
                "  quoit admin balance --auto on --budget 10GiB\n"
                "  quoit admin balance --lead eu\n"
                "  quoit admin balance\n",
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_BY, OPT_AUTO, OPT_BUDGET, OPT_FORGET, OPT_LEAD, OPT_YES, OPT_DRY_RUN,
                       OPT_DETACH),
    .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET),
    .wordings = WORDINGS({OPT_BY, "load|size", "balance request load, or data size"},
                         {OPT_LEAD, "TAG", "tag or region of primaries; any: none"}),
    .exits = CHANGE_EXITS,
    .see_also = "quoit admin hot, quoit admin weight, quoit admin status",
    .run = cmd_admin_balance,
};
