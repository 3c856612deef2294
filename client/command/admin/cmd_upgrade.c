/* cmd_upgrade: `quoit admin upgrade` shows which levels the nodes support and what to do next, and
 * raises the cluster's level. The level is the cluster version: it determines which message and
 * file formats are used.
 *
 *     request the levels -> show them and the consequences -> confirm -> raise
 *
 * A raise that is certain to fail is rejected here, before the prompt. Otherwise the nodes decide,
 * since they may know more than the one that responded. The JSON field names are in
 * docs/reference/json.md.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/command/shared/cli/cli.h"
#include "client/command/shared/cli/confirm.h"
#include "proto/level.h"
#include "proto/text/text.h"

#define NAME_BYTES 36 /* a name on the screen, with its NUL; longer ones are cut */
#define SOFTWARE_BYTES 28
#define NAMES_SHOWN 8 /* names in one sentence; further nodes are only counted */

struct upgrade {
    struct cli *cli;
    uint32_t wanted; /* the level to raise to; 0: only show */
    struct quoit_upgrade told;
    struct quoit_node_levels *nodes; /* the nodes of `told`, sorted by name */
};

/* ---- what is to be done ------------------------------------------------------------------ */

static bool has_told(const struct quoit_node_levels *n)
{
    return n->most > 0;
}

/* The first version of quoitd reports its software, but no levels. */
static bool has_none(const struct quoit_node_levels *n)
{
    return !has_told(n) && *n->software;
}

static bool lacks(const struct quoit_node_levels *n, uint32_t level)
{
    return has_none(n) || (has_told(n) && (level < n->least || level > n->most));
}

/* True if the node lacks `level`; for level 0, if nothing is known of the node. */
static bool is_named(const struct quoit_node_levels *n, uint32_t level)
{
    return level ? lacks(n, level) : !has_told(n) && !has_none(n);
}

/* Lists the nodes that is_named selects, as "n1, n2 and n3"; "" if there are none. */
static struct text name_nodes(const struct quoit_upgrade *u, uint32_t level)
{
    struct text t = {""};
    size_t n = 0, total = 0;

    for (size_t i = 0; i < u->n_nodes; i++)
        total += is_named(&u->nodes[i], level);
    for (size_t i = 0; i < u->n_nodes && n < NAMES_SHOWN; i++) {
        if (!is_named(&u->nodes[i], level))
            continue;
        if (n++ > 0)
            text_append(&t, n == total ? " and " : ", ");
        text_append(&t, "%s", text_safe(u->nodes[i].name).s);
    }
    if (total > n)
        text_append(&t, " and %zu other%s", total - n, text_plural(total - n));
    return t;
}

/* The next level to aim for: the lowest of the nodes' highest levels that is above the cluster's.
 * It can be reached once the nodes below it are upgraded. If no node knows more, the cluster's
 * level. */
static uint32_t next_level(const struct quoit_upgrade *u)
{
    uint32_t next = u->level;

    for (size_t i = 0; i < u->n_nodes; i++)
        if (u->nodes[i].most > u->level && (next == u->level || u->nodes[i].most < next))
            next = u->nodes[i].most;
    return next;
}

/* What to do next, in one sentence; "" if nothing. */
static struct text advise(const struct quoit_upgrade *u)
{
    uint32_t next = next_level(u);
    struct text lacking = name_nodes(u, next), silent = name_nodes(u, 0);

    if (*lacking.s)
        return text_format("upgrade quoitd on %s first: level %u is not known there", lacking.s,
                           next);
    if (next > u->level && *silent.s)
        return text_format(
            "find out why the levels of %s are not known: `quoit admin status` shows which "
            "nodes are not up",
            silent.s);
    if (u->possible > u->level)
        return text_format("every node knows level %u: `quoit admin upgrade %u` raises the cluster",
                           u->possible, u->possible);
    return (struct text){""};
}

/* Why the raise is certain to fail; "" if it is not. */
static struct text refusal(const struct upgrade *u)
{
    struct text names = name_nodes(&u->told, u->wanted);

    if (u->wanted < u->told.level)
        return text_format("the cluster is at level %u, and a level is never lowered",
                           u->told.level);
    if (*names.s)
        return text_format("level %u is not known on %s. Upgrade quoitd there first", u->wanted,
                           names.s);
    return (struct text){""};
}

/* ---- the screen -------------------------------------------------------------------------- */

static struct text show_levels(const struct quoit_node_levels *n)
{
    if (!has_told(n))
        return text_format(has_none(n) ? "none" : "not known");
    return n->least == n->most ? text_format("%u", n->most)
                               : text_format("%u to %u", n->least, n->most);
}

static void print_nodes(const struct quoit_upgrade *u)
{
    struct table t = {.columns = {{"NODE", COLUMN_GROWS}, {"SOFTWARE", COLUMN_GROWS}, {"LEVELS"}}};

    for (size_t i = 0; i < u->n_nodes; i++) {
        const struct quoit_node_levels *n = &u->nodes[i];

        layout_table_row(&t, "%s\t%s\t%s", text_shown(slice_str(n->name), NAME_BYTES).s,
                         text_shown(slice_str(*n->software ? n->software : "-"), SOFTWARE_BYTES).s,
                         show_levels(n).s);
    }
    putchar('\n');
    layout_table_print(&t);
    putchar('\n');
}

static void print_levels(const struct upgrade *u)
{
    struct text advice = advise(&u->told);

    printf("The cluster is at level %u.\n", u->told.level);
    print_nodes(&u->told);
    layout_words("TO DO", 8, "%s", *advice.s ? advice.s : "nothing");
}

static void print_raise(const struct upgrade *u)
{
    printf("Raise the cluster from level %u to level %u. Nothing has been changed yet.\n",
           u->told.level, u->wanted);
    print_nodes(&u->told);
    layout_words("Rollback", 11,
                 "only from a backup: once the level is raised, no older version of quoitd starts "
                 "on the data directories of these nodes");
}

/* ---- JSON -------------------------------------------------------------------------------- */

static json_t *node_json(const struct quoit_node_levels *n)
{
    return FIELDS({
        field_text("node", n->name),
        field_id("id", n->id),
        field_text("software", n->software),
        field_known("least", has_told(n), n->least),
        field_known("most", has_told(n), n->most),
    });
}

static int print_json(const struct upgrade *u, bool raised)
{
    json_t *nodes = json_array(), *object;

    for (size_t i = 0; i < u->told.n_nodes; i++)
        json_array_append_new(nodes, node_json(&u->told.nodes[i]));
    object = FIELDS({
        field_int("level", u->told.level),
        field_int("possible", u->told.possible),
        field_bool("raised", raised),
        field_text("advice", advise(&u->told).s),
        field_json("nodes", nodes),
    });
    return cli_json_print(u->cli, object);
}

/* ---- asking ------------------------------------------------------------------------------ */

static int report_raise(const struct upgrade *u, const struct quoit_result *r)
{
    struct text text = text_shown(slice_str(r->text), CLI_REASON_BYTES);

    switch (-r->code) {
    case QUOIT_ERR_UNKNOWN_OUTCOME:
        report(
            "admin upgrade %u: %s. OUTCOME UNKNOWN: the level may have been raised, or may still "
            "be. `quoit admin upgrade` shows the current level; raising it again does no harm.",
            u->wanted, text.s);
        break;
    case QUOIT_ERR_REFUSED:
    case QUOIT_ERR_NO_QUORUM:
    case QUOIT_ERR_DEADLINE:
        if (r->attempts == 0)
            return report_change(u->cli, "admin upgrade", r);
        report("admin upgrade %u: the level was not raised: %s.\n"
               "Other nodes may be prepared for level %u already. These cannot go back to an older "
               "version. The same command continues from there.",
               u->wanted, text.s, u->wanted);
        return r->code == -QUOIT_ERR_DEADLINE ? CLI_ERROR : exit_of_code(r->code);
    case QUOIT_ERR_LEVEL:
        report("admin upgrade %u: refused, nothing was changed: %s.", u->wanted, text.s);
        break;
    default:
        return report_change(u->cli, "admin upgrade", r);
    }
    return exit_of_code(r->code);
}

static int report_look(const struct upgrade *u, const struct quoit_result *r)
{
    if (r->code != -QUOIT_ERR_UNSUPPORTED)
        return report_request(u->cli, "admin upgrade", r);
    report("admin upgrade: %s runs an older quoitd, which has no levels. Start the new quoitd on "
           "every node first, one after the other; then ask again.",
           r->node);
    return CLI_ERROR;
}

static int compare_names(const void *a, const void *b)
{
    const struct quoit_node_levels *m = a, *n = b;

    return strverscmp(m->name, n->name);
}

/* Asks for the levels, or raises the cluster to `level`. Returns the exit code: CLI_OK with the
 * nodes in order of their names, or another one with a message given. */
static int call(struct upgrade *u, uint32_t level)
{
    struct quoit_result r;

    if (quoit_upgrade(u->cli->q, level, &u->told, NULL, &r) < 0)
        return level ? report_raise(u, &r) : report_look(u, &r);
    free(u->nodes);
    u->nodes = calloc(u->told.n_nodes + 1, sizeof(*u->nodes));
    if (!u->nodes) /* they stay in the order of the ring */
        return CLI_OK;
    memcpy(u->nodes, u->told.nodes, u->told.n_nodes * sizeof(*u->nodes));
    qsort(u->nodes, u->told.n_nodes, sizeof(*u->nodes), compare_names);
    u->told.nodes = u->nodes;
    return CLI_OK;
}

/* ---- the verb ---------------------------------------------------------------------------- */

/* `since` is "now" or "already". */
static int show_done(const struct upgrade *u, const char *since)
{
    if (cli_is_json(u->cli))
        return print_json(u, strcmp(since, "now") == 0);
    if (!u->cli->quiet)
        printf("The cluster is at level %u %s.\n", u->told.level, since);
    return CLI_OK;
}

static int raise_level(struct upgrade *u)
{
    bool json = cli_is_json(u->cli), dry_run = u->cli->opt.of[OPT_DRY_RUN] != NULL;
    struct text why = refusal(u);
    int code;

    if (level_is_reached(u->told.level, u->wanted))
        return show_done(u, "already");
    if (*why.s) {
        if (json)
            print_json(u, false);
        report("admin upgrade %u: refused, nothing was changed: %s.", u->wanted, why.s);
        return CLI_SAFETY;
    }
    if (json && dry_run)
        return print_json(u, false);
    if (cli_talks(u->cli))
        print_raise(u);
    if (dry_run)
        return CLI_OK;
    code = confirm(u->cli, text_format("Raise the level to %u?", u->wanted).s);
    if (code == CLI_OK)
        code = call(u, u->wanted);
    return code == CLI_OK ? show_done(u, "now") : code;
}

static int tell(const struct upgrade *u)
{
    if (cli_is_json(u->cli))
        return print_json(u, false);
    if (!u->cli->quiet)
        print_levels(u);
    return CLI_OK;
}

static int read_level(const struct cli *cli, uint32_t *ret)
{
    uint64_t value;

    *ret = 0;
    if (cli->opt.n_args < 2)
        return cli->opt.of[OPT_YES] ? report_usage(cli, "--yes needs the LEVEL to raise it to")
                                    : CLI_OK;
    if (text_size(cli->opt.args[1], &value) < 0 || value < 1 || value > UINT32_MAX)
        return report_usage(cli, "%s: a level is a number, from 1", cli->opt.args[1]);
    *ret = (uint32_t)value;
    return confirm_possible(cli, "raises the level", "shows what follows and changes nothing");
}

static int cmd_admin_upgrade(struct cli *cli)
{
    struct upgrade u = {.cli = cli, .told.size = sizeof(u.told)};
    int code = read_level(cli, &u.wanted);

    if (code == CLI_OK)
        code = cli_connect(cli);
    if (code == CLI_OK)
        code = call(&u, 0);
    if (code == CLI_OK)
        code = u.wanted ? raise_level(&u) : tell(&u);
    free(u.nodes);
    return code;
}

const struct verb verb_admin_upgrade = {
    .name = "admin upgrade",
    .usage = "[LEVEL]",
    .summary = "Show node versions, or raise the cluster's level.",
    .about = "The level is the cluster's compatibility version: it determines which disk\n"
             "formats and messages the nodes use. For a rolling upgrade, restart the nodes\n"
             "with the new version one at a time. Until you raise the level, any node can be\n"
             "rolled back.\n\n"
             "Without LEVEL, shows which levels each node supports and what to do next. With\n"
             "LEVEL, raises the cluster to that level. After that, older versions refuse to\n"
             "start on these data directories, and the only way back is to restore a backup.",
    .examples = "  quoit admin upgrade                 each node's levels, and what to do next\n"
                "  quoit admin upgrade 7               show the effects, confirm, raise\n"
                "  quoit admin upgrade 7 --yes         for scripts\n",
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_YES, OPT_DRY_RUN),
    .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET),
    .exits = "0 shown, raised, or already at that level; 1 not confirmed, or timed out;\n"
             "      5 no node reachable, 6 outcome unknown, 8 no quorum, 9 refused",
    .see_also = "quoit admin status",
    .max_args = 1,
    .run = cmd_admin_upgrade,
};
