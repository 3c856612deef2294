/* cmd_heal: `quoit admin heal` shows and sets the delay of self-healing, and `quoit admin
 * maintenance` exempts nodes from it for a while. Both print the settings after their change.
 */
#include "client/command/shared/cli/cli.h"
#include "client/command/shared/text/ttl.h"

#define NODES_MAX 256       /* as many as a cluster has */
#define HEALING_NODES_MIN 4 /* three must be left after a death */

/* ---- output -------------------------------------------------------------------------------- */

static json_t *settings_json(const struct quoit_heal_settings *s)
{
    json_t *list = json_array();

    for (size_t i = 0; i < s->maintenance.n; i++)
        json_array_append_new(list, FIELDS({field_text("node", s->maintenance.names[i]),
                                            field_int("left_ms", s->maintenance_left_ms[i])}));
    return FIELDS({field_int("epoch", s->epoch),
                   field_known("heal_after_ms", s->after_ms > 0, s->after_ms),
                   field_json("maintenance", list)});
}

static void print_delay(const struct quoit_heal_settings *s)
{
    if (s->after_ms)
        printf("Self-healing rebuilds the replicas of a node that is down for %s.\n",
               ttl_show(s->after_ms).s);
    else
        printf("Self-healing is off. To turn it on: quoit admin heal --after 15m\n");
}

/* Times are rounded up, so that a maintenance of 4h does not begin with 3 h 59 min. */
static void print_maintenance(const struct quoit_heal_settings *s)
{
    for (size_t i = 0; i < s->maintenance.n; i++)
        printf("%s is in maintenance for another %s.\n", text_safe(s->maintenance.names[i]).s,
               text_seconds((s->maintenance_left_ms[i] + 999) / 1000).s);
    if (s->maintenance.n == 0)
        printf("No node is in maintenance.\n");
}

/* Prints what self-healing does about each member, and the command that overrides it. */
static int print_members(const struct cli *cli)
{
    struct quoit_result r;

    if (quoit_status(cli->q, false, &cli_at_once, &r) < 0)
        return report_request(cli, cli->verb->name, &r);
    if (r.status->n_members < HEALING_NODES_MIN)
        printf("This cluster cannot heal: that takes four nodes, or three and a spare.\n");
    for (size_t i = 0; i < r.status->n_members; i++) {
        const struct quoit_healing *h = r.status->healing[i];

        if (*h->text)
            layout_words("-", 2, "%s", h->text);
        if (*h->advice)
            layout_words("", 2, "To do: %s", h->advice);
    }
    return CLI_OK;
}

/* ---- the request --------------------------------------------------------------------------- */

static int run(struct cli *cli, const struct quoit_heal_request *request)
{
    struct quoit_heal_settings settings = {.size = sizeof(settings)};
    struct quoit_result r;
    int code = cli_connect(cli);

    if (code != CLI_OK)
        return code;
    if (quoit_heal(cli->q, request, &settings, &cli_at_once, &r) < 0)
        return report_level_6(cli, cli->verb->name, request->order != QUOIT_HEAL_LOOK, &r);
    if (cli_is_json(cli))
        return cli_json_print(cli, settings_json(&settings));
    if (cli->quiet)
        return CLI_OK;
    if (cli_is_verb(cli, "admin maintenance")) {
        print_maintenance(&settings);
        return CLI_OK;
    }
    print_delay(&settings);
    return request->order == QUOIT_HEAL_LOOK ? print_members(cli) : CLI_OK;
}

/* ---- the subcommands ----------------------------------------------------------------------- */

/* Leaves *ret_ms as it is if the option is not given. `range` describes the valid times. */
static int read_time(const struct cli *cli, enum opt_id id, uint64_t max_ms, const char *range,
                     uint64_t *ret_ms)
{
    const char *text = cli->opt.of[id];

    if (text && (text_duration_ms(text, ret_ms) < 0 || *ret_ms < QUOIT_HEAL_AFTER_MS_MIN ||
                 *ret_ms > max_ms))
        return report_usage(cli, "--%s %s: give one number with its unit, %s", opt_find(id)->name,
                            text_safe(text).s, range);
    return CLI_OK;
}

static int cmd_admin_heal(struct cli *cli)
{
    const struct opt_values *o = &cli->opt;
    struct quoit_heal_request request = {.size = sizeof(request)};
    bool is_off = o->n_args > 1;

    if (is_off && strcmp(o->args[1], "off") != 0)
        return report_usage(cli,
                            "admin heal takes off, or --after TIME, as in --after 15m, which turns "
                            "it on. To rebuild a node's replicas now, use `quoit admin remove` or "
                            "`quoit admin replace`");
    if (is_off && o->of[OPT_AFTER])
        return report_usage(cli, "admin heal takes --after TIME or off, not both");
    if (read_time(cli, OPT_AFTER, QUOIT_HEAL_AFTER_MS_MAX,
                  "from 1s to 30d; `quoit admin heal off` turns self-healing off",
                  &request.ms) != CLI_OK)
        return CLI_USAGE;
    if (is_off || request.ms)
        request.order = QUOIT_HEAL_SET_DELAY;
    return run(cli, &request);
}

/* With --for, every argument is a name, so a node may be named `off`. */
static int cmd_admin_maintenance(struct cli *cli)
{
    const struct opt_values *o = &cli->opt;
    bool is_off = !o->of[OPT_FOR] && o->n_args > 1 && !strcmp(o->args[o->n_args - 1], "off");
    struct quoit_heal_request request = {
        .size = sizeof(request),
        .nodes = {.names = &o->args[1], .n = (size_t)(o->n_args - 1 - is_off)},
        .zone = opt_is_typed(o, OPT_ZONE) ? o->of[OPT_ZONE] : NULL, /* not the client's own */
        .all = o->of[OPT_ALL] != NULL};
    int n_subjects = (request.nodes.n > 0) + (request.zone != NULL) + request.all;
    bool is_change = is_off || o->of[OPT_FOR];

    if (n_subjects > 1 || (is_change && n_subjects == 0) || (request.zone && !*request.zone) ||
        o->is_repeated[OPT_ZONE])
        return report_usage(cli, "admin maintenance needs one of NODE..., --zone ZONE and --all");
    if (n_subjects > 0 && !is_change)
        return report_usage(cli, "admin maintenance needs --for TIME, such as --for 4h, or off");
    if (read_time(cli, OPT_FOR, QUOIT_MAINTENANCE_MS_MAX,
                  "from 1s to 7d. Maintenance always expires, and you can renew it",
                  &request.ms) != CLI_OK)
        return CLI_USAGE;
    if (is_change)
        request.order = QUOIT_HEAL_MAINTENANCE;
    return run(cli, &request);
}

#define HEAL_TAKES                                                                                 \
    .outputs = "table|json|jsonl", .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET),                  \
    .exits = "0 done, 5 no node reachable, 6 outcome unknown (run it again),\n"                    \
             "      7 permission denied, 8 no quorum, 9 refused"

const struct verb verb_admin_heal = {
    .name = "admin heal",
    .usage = "[off]",
    .summary = "Show or set when a dead node's replicas are rebuilt.",
    .about = "A node that has been down for the delay is marked out, and a job rebuilds its\n"
             "replicas on a spare or on the other nodes. The delay is 15m in a new cluster,\n"
             "and off in one that was created before 0.4.0. A new delay counts the time that a\n"
             "node has already been down. Without arguments, shows each node's countdown or\n"
             "guard.\n\n"
             "These guards block self-healing (the names are those of JSON and metrics):\n"
             "  off, maintenance  self-healing is off; the node is in maintenance\n"
             "  voters            no majority of the voters is up\n"
             "  zone_down         a whole zone or region of two or more nodes is down\n"
             "  many_down         more than one node and more than a fifth are down or out\n"
             "                    (each spare, idle or in use, offsets one that is out)\n"
             "  few_nodes         fewer than three nodes would be left\n"
             "  job_paused        the running job is paused\n"
             "These block single partitions, while the others are rebuilt:\n"
             "  no_target, pin    no other healthy node can take it, or has its tag\n"
             "  zone_spread       one zone or region would get more of its replicas\n"
             "  disk              the target would be more than 75 % full\n"
             "  few_replicas      it has fewer than three replicas\n"
             "  no_majority       most of its replicas are down\n"
             "`quoit admin remove NODE` and `replace` rebuild at once, and override the delay\n"
             "and the guards for zones, many nodes and 75 %.",
    .examples = "  quoit admin heal\n"
                "  quoit admin heal --after 30m\n"
                "  quoit admin heal off\n",
    .options = OPTIONS(OPT_AFTER),
    HEAL_TAKES,
    .see_also = "quoit admin maintenance, quoit admin add, quoit admin job",
    .max_args = 1,
    .run = cmd_admin_heal,
};

const struct verb verb_admin_maintenance = {
    .name = "admin maintenance",
    .usage = "[NODE...] [off]",
    .summary = "Exempt nodes from self-healing for a while.",
    .about = "Use it before planned downtime: stopping a node cleanly does not postpone\n"
             "self-healing. A node in maintenance serves as usual while it is up. It is not\n"
             "marked out, and self-healing rebuilds no replica on it.\n\n"
             "Maintenance always expires, after 7d at most; run the command again to renew\n"
             "it. The delay of self-healing starts when it ends. Without arguments, lists the\n"
             "nodes that are in maintenance.",
    .examples = "  quoit admin maintenance n3 --for 4h\n"
                "  quoit admin maintenance --zone eu-1 --for 30m\n"
                "  quoit admin maintenance n3 off\n"
                "  quoit admin maintenance --all off\n",
    .options = OPTIONS(OPT_FOR, OPT_ZONE, OPT_ALL),
    .wordings =
        WORDINGS({OPT_ZONE, "ZONE", "all nodes of this zone"}, {OPT_ALL, NULL, "all nodes"}),
    HEAL_TAKES,
    .see_also = "quoit admin heal, quoit admin status",
    .max_args = NODES_MAX + 1,
    .run = cmd_admin_maintenance,
};
