/* layout: see layout.h. */
#include "client/command/admin/layout.h"

#include "proto/limits.h"

int layout_read_placing(const struct cli *cli, struct quoit_layout *ret)
{
    uint64_t n_parts = 0, n_replicas = 0;
    const char *tag = cli->opt.of[OPT_ON];

    if (cli_number(cli, OPT_PARTS, 1, LIMIT_PARTITIONS_MAX, &n_parts) != CLI_OK ||
        cli_number(cli, OPT_REPLICAS, 1, LIMIT_REPLICAS_MAX, &n_replicas) != CLI_OK)
        return CLI_USAGE;
    if (tag && (!*tag || cli->opt.is_repeated[OPT_ON]))
        return report_usage(cli, "--on takes one tag, like --on eu; --on any means no pin");
    ret->n_parts = (uint32_t)n_parts;
    ret->n_replicas = (uint32_t)n_replicas;
    ret->tag = tag;
    return CLI_OK;
}

static int read_bounds(const struct cli *cli, enum opt_id id, struct bounds *ret)
{
    const char *text = cli->opt.of[id], *name = opt_find(id)->name, *why;

    if (cli->opt.is_repeated[id])
        return report_usage(cli, "give --%s once, with commas: --%s a,b", name, name);
    why = text ? bounds_read(text, cli->opt.of[OPT_HEX] != NULL, ret) : NULL;
    return why ? report_usage(cli, "--%s %s: %s", name,
                              text_shown(slice_str(text), CLI_REASON_BYTES).s, why)
               : CLI_OK;
}

/* The options that mean nothing without --by, and the scheme to suggest for each. */
static int refuse_without_scheme(const struct cli *cli)
{
    static const struct {
        enum opt_id id;
        const char *scheme;
    } needs[] = {{OPT_LISTED, "list"}, {OPT_ONLY_LISTED, "list"}, {OPT_AT, "range"},
                 {OPT_HEX, "range"},   {OPT_PARTS, "hash"},       {OPT_REPLICAS, "hash"},
                 {OPT_ON, "hash"}};

    for (size_t i = 0; i < sizeof(needs) / sizeof(needs[0]); i++)
        if (cli->opt.of[needs[i].id])
            return report_usage(cli, "--%s is for a bucket with partitions of its own: add --by %s",
                                opt_find(needs[i].id)->name, needs[i].scheme);
    return CLI_OK;
}

int layout_read(const struct cli *cli, struct layout *ret)
{
    unsigned place = 0;

    ret->asked.size = sizeof(ret->asked);
    if (!cli->opt.of[OPT_BY])
        return refuse_without_scheme(cli);
    if (cli_choice(cli, OPT_BY, &place) != CLI_OK || read_bounds(cli, OPT_AT, &ret->at) != CLI_OK ||
        read_bounds(cli, OPT_LISTED, &ret->listed) != CLI_OK)
        return CLI_USAGE;
    ret->asked.scheme = (enum quoit_scheme)(QUOIT_SCHEME_RANGE + place);
    ret->asked.at = ret->at.items;
    ret->asked.n_at = ret->at.n;
    ret->asked.listed = ret->listed.items;
    ret->asked.n_listed = ret->listed.n;
    ret->asked.is_only_listed = cli->opt.of[OPT_ONLY_LISTED] != NULL;
    return layout_read_placing(cli, &ret->asked);
}

void layout_tell_if_uncut(const struct layout *l)
{
    static const char *const cuts[] = {[QUOIT_SCHEME_RANGE] = "--at g,n,t",
                                       [QUOIT_SCHEME_LIST] = "--listed eu,us",
                                       [QUOIT_SCHEME_HASH] = "--parts 16"};
    const struct quoit_layout *a = &l->asked;

    if (a->scheme && !a->n_at && !a->n_listed && !a->n_parts && !a->is_only_listed)
        screen_words("", 0,
                     "It has only one, which is not split as it grows. For more, drop the bucket "
                     "and create it with an option like %s.",
                     cuts[a->scheme]);
}

void layout_deinit(struct layout *l)
{
    bounds_deinit(&l->at);
    bounds_deinit(&l->listed);
}
