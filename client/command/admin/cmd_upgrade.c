/* cmd_upgrade: `quoit admin upgrade` shows which levels the nodes know and what to do next, and
 * raises the cluster's level.
 *
 *     ask for the levels -> show them, and what follows -> ask the operator -> raise
 *
 * A raise that is certain to fail is refused here, before the operator is asked. Otherwise the
 * nodes decide, since they may know more than the one that answered. The JSON names are in
 * docs/json.md.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/command/ask.h"
#include "client/command/cli.h"
#include "client/command/text/text.h"

#define NAME_BYTES 36 /* a name on the screen, with its NUL; longer ones are cut */
#define SOFTWARE_BYTES 28
#define NAMES_SHOWN 8 /* names in one sentence; further nodes are only counted */
#define SENTENCE_BYTES 1024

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

/* Lists the nodes that is_named selects, as "n1, n2 and n3". Returns their number. */
static size_t name_nodes(const struct quoit_upgrade *u, uint32_t level, char *ret, size_t size)
{
    size_t n = 0, total = 0, len = 0;
    char name[80];

    for (size_t i = 0; i < u->n_nodes; i++)
        total += is_named(&u->nodes[i], level);
    for (size_t i = 0; i < u->n_nodes && n < NAMES_SHOWN; i++) {
        if (!is_named(&u->nodes[i], level))
            continue;
        text_show(slice_str(u->nodes[i].name), name, sizeof(name));
        len += (size_t)snprintf(ret + len, size - len, "%s%s",
                                n == 0           ? ""
                                : n + 1 == total ? " and "
                                                 : ", ",
                                name);
        n++;
    }
    if (total > n)
        snprintf(ret + len, size - len, " and %zu other%s", total - n, text_plural(total - n));
    return total;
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
static void advise(const struct quoit_upgrade *u, char *ret, size_t size)
{
    char names[SENTENCE_BYTES / 2 + 200];
    uint32_t next = next_level(u);

    *ret = '\0';
    if (name_nodes(u, next, names, sizeof(names)) > 0)
        snprintf(ret, size, "upgrade quoitd on %s first: level %u is not known there", names, next);
    else if (next > u->level && name_nodes(u, 0, names, sizeof(names)) > 0)
        snprintf(ret, size,
                 "find out why the levels of %s are not known: `quoit admin status` shows which "
                 "nodes are not up",
                 names);
    else if (u->possible > u->level)
        snprintf(ret, size,
                 "every node knows level %u: `quoit admin upgrade %u` raises the cluster",
                 u->possible, u->possible);
}

/* True, with the reason in `ret`, if the raise is certain to fail. */
static bool is_refused(const struct upgrade *u, char *ret, size_t size)
{
    char names[SENTENCE_BYTES / 2 + 200];

    if (u->wanted < u->told.level)
        snprintf(ret, size, "the cluster is at level %u, and a level is never lowered",
                 u->told.level);
    else if (name_nodes(&u->told, u->wanted, names, sizeof(names)) > 0)
        snprintf(ret, size, "level %u is not known on %s. Upgrade quoitd there first", u->wanted,
                 names);
    else
        return false;
    return true;
}

/* ---- the screen -------------------------------------------------------------------------- */

struct row {
    char name[NAME_BYTES], software[SOFTWARE_BYTES], levels[32];
};

static void fill_row(const struct quoit_node_levels *n, struct row *ret)
{
    text_show(slice_str(n->name), ret->name, sizeof(ret->name));
    text_show(slice_str(*n->software ? n->software : "-"), ret->software, sizeof(ret->software));
    if (!has_told(n))
        snprintf(ret->levels, sizeof(ret->levels), has_none(n) ? "none" : "not known");
    else if (n->least == n->most)
        snprintf(ret->levels, sizeof(ret->levels), "%u", n->most);
    else
        snprintf(ret->levels, sizeof(ret->levels), "%u to %u", n->least, n->most);
}

static void print_nodes(const struct quoit_upgrade *u)
{
    int name = 4, software = 8;
    struct row row;

    for (size_t i = 0; i < u->n_nodes; i++) {
        fill_row(&u->nodes[i], &row);
        name = (int)strlen(row.name) > name ? (int)strlen(row.name) : name;
        software = (int)strlen(row.software) > software ? (int)strlen(row.software) : software;
    }
    printf("\n%-*s  %-*s  %s\n", name, "NODE", software, "SOFTWARE", "LEVELS");
    for (size_t i = 0; i < u->n_nodes; i++) {
        fill_row(&u->nodes[i], &row);
        printf("%-*s  %-*s  %s\n", name, row.name, software, row.software, row.levels);
    }
    putchar('\n');
}

static void print_line(const char *label, const char *text)
{
    int columns = (int)strlen(label) + 3;

    printf("%-*s", columns, label);
    cli_words(text, columns);
}

static void print_levels(const struct upgrade *u)
{
    char advice[SENTENCE_BYTES];

    printf("The cluster is at level %u.\n", u->told.level);
    print_nodes(&u->told);
    advise(&u->told, advice, sizeof(advice));
    print_line("TO DO", *advice ? advice : "nothing");
}

static void print_raise(const struct upgrade *u)
{
    printf("Raise the cluster from level %u to level %u. Nothing has been changed yet.\n",
           u->told.level, u->wanted);
    print_nodes(&u->told);
    print_line("Way back", "only a backup: once the level is raised, no older version of quoitd "
                           "starts on the data directories of these nodes");
}

/* ---- JSON -------------------------------------------------------------------------------- */

static json_t *node_json(const struct quoit_node_levels *n)
{
    json_t *object = json_object();

    cli_json_text(object, "node", n->name);
    cli_json_id(object, "id", n->id);
    cli_json_text(object, "software", n->software);
    cli_json_known(object, "least", has_told(n), n->least);
    cli_json_known(object, "most", has_told(n), n->most);
    return object;
}

static int print_json(const struct upgrade *u, bool raised)
{
    json_t *root = json_object(), *nodes = json_array();
    char advice[SENTENCE_BYTES];

    advise(&u->told, advice, sizeof(advice));
    cli_json_int(root, "level", u->told.level);
    cli_json_int(root, "possible", u->told.possible);
    json_object_set_new(root, "raised", json_boolean(raised));
    cli_json_text(root, "advice", advice);
    for (size_t i = 0; i < u->told.n_nodes; i++)
        json_array_append_new(nodes, node_json(&u->told.nodes[i]));
    json_object_set_new(root, "nodes", nodes);
    return cli_json_print(u->cli, root);
}

/* ---- asking ------------------------------------------------------------------------------ */

static int report_raise(const struct upgrade *u, const struct quoit_result *r)
{
    char text[300];

    text_show(slice_str(r->text), text, sizeof(text));
    switch (-r->code) {
    case QUOIT_ERR_UNKNOWN_OUTCOME:
        report(
            "admin upgrade %u: %s. OUTCOME UNKNOWN: the level may have been raised, or may still "
            "be. `quoit admin upgrade` shows the current level; raising it again does no harm.",
            u->wanted, text);
        break;
    case QUOIT_ERR_REFUSED:
    case QUOIT_ERR_NO_QUORUM:
    case QUOIT_ERR_DEADLINE:
        if (r->attempts == 0)
            return report_change(u->cli, "admin upgrade", r);
        report("admin upgrade %u: the level was not raised: %s.\nOther nodes may be prepared for "
               "level %u already. These cannot go back to an older version. The same command goes "
               "on from there.",
               u->wanted, text, u->wanted);
        return r->code == -QUOIT_ERR_DEADLINE ? CLI_ERROR : exit_of_code(r->code);
    case QUOIT_ERR_LEVEL:
        report("admin upgrade %u: refused, nothing was changed: %s.", u->wanted, text);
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
    char why[SENTENCE_BYTES], question[64];
    int code;

    if (u->wanted == u->told.level)
        return show_done(u, "already");
    if (is_refused(u, why, sizeof(why))) {
        if (json)
            print_json(u, false);
        report("admin upgrade %u: refused, nothing was changed: %s.", u->wanted, why);
        return CLI_SAFETY;
    }
    if (json && dry_run)
        return print_json(u, false);
    if (!json && !u->cli->quiet)
        print_raise(u);
    if (dry_run)
        return CLI_OK;
    snprintf(question, sizeof(question), "Raise the level to %u?", u->wanted);
    code = ask(u->cli, question);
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
    return ask_possible(cli, "raises the level", "shows what follows and changes nothing");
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
    .summary = "Show the nodes' versions, or raise the cluster's level.",
    .about = "A cluster's level says which formats and messages all its nodes know. To\n"
             "upgrade, start the new version on one node after another. Until the level is\n"
             "raised, each node can go back to the older version.\n"
             "\n"
             "Without LEVEL, shows which levels each node knows and what to do next. With\n"
             "LEVEL, raises the cluster to it. After that no older version starts on these\n"
             "nodes' data directories; the only way back is a backup.",
    .examples = "  quoit admin upgrade                 each node's levels, and what to do next\n"
                "  quoit admin upgrade 2               shows the consequences, asks, raises\n"
                "  quoit admin upgrade 2 --yes         for scripts\n",
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_YES, OPT_DRY_RUN),
    .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET),
    .exits = "0 shown, raised, or already at that level; 1 not confirmed, or timed out;\n"
             "      5 no node reachable, 6 outcome unknown, 8 no quorum, 9 refused",
    .see_also = "quoit admin status",
    .max_args = 1,
    .run = cmd_admin_upgrade,
};
