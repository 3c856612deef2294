/* cmd_change: `quoit admin add`, drain, remove, replace, weight, tag and untag: changes of the
 * cluster's nodes.
 *
 * All share one implementation: the arguments are read as a sentence, "add n4 n5 drain n1", and
 * give one plan. Two plans in a row would move some slots twice. A node whose name is one of these
 * verbs must be given by its id.
 */
#include "client/command/admin/change.h"

#define CHANGES_MAX 259 /* also of arguments, since each has one; a plan names 256 nodes at most */
#define WEIGHT_MAX 65535u /* as of --weight of quoitd */

struct sentence {
    struct cli *cli;
    struct quoit_edit list[CHANGES_MAX];
    size_t n;
    bool has_tags, has_spares, accepts_loss;
};

/* ---- the sentence ------------------------------------------------------------------------ */

static const struct word {
    const char *word;
    enum quoit_change_kind kind;
    const char *needs;
    int n_args;
} words[] = {
    {"add", QUOIT_CHANGE_ADD, "NODE...", 1},
    {"drain", QUOIT_CHANGE_DRAIN, "NODE...", 1},
    {"remove", QUOIT_CHANGE_REMOVE, "NODE...", 1},
    {"replace", QUOIT_CHANGE_REPLACE, "DEAD NEW", 2},
    {"weight", QUOIT_CHANGE_WEIGHT, "NODE WEIGHT", 2},
    {"tag", QUOIT_CHANGE_TAG, "NODE TAG...", 2},
    {"untag", QUOIT_CHANGE_UNTAG, "NODE [TAG...]", 1},
};

static const struct word *find_word(const char *text)
{
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (!strcmp(words[i].word, text))
            return &words[i];
    return NULL;
}

static const char *word_of(enum quoit_change_kind kind)
{
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (words[i].kind == kind)
            return words[i].word;
    return "";
}

static int read_weight(const struct cli *cli, const char *text, uint32_t *ret)
{
    uint64_t value;

    if (text_size(text, &value) < 0 || value < 1 || value > WEIGHT_MAX)
        return report_usage(
            cli, "weight %s: a %snumber from 1 to %u; to move all data off a node, use drain", text,
            strchr(text, '.') ? "whole " : "", WEIGHT_MAX);
    *ret = (uint32_t)value;
    return CLI_OK;
}

/* One change from args[0..n_args of the word). */
static int read_change(struct sentence *c, const struct word *word, const char *const *args)
{
    struct quoit_edit *change = &c->list[c->n++];

    *change = (struct quoit_edit){.size = sizeof(*change), .kind = word->kind, .node = args[0]};
    change->is_spare = word->kind == QUOIT_CHANGE_ADD && c->cli->opt.of[OPT_SPARE];
    c->has_spares |= change->is_spare;
    change->accepts_loss = c->cli->opt.of[OPT_ACCEPT_LOSS] && (word->kind == QUOIT_CHANGE_REMOVE ||
                                                               word->kind == QUOIT_CHANGE_REPLACE);
    c->accepts_loss |= change->accepts_loss;
    if (word->kind == QUOIT_CHANGE_REPLACE)
        change->by = args[1];
    return word->kind == QUOIT_CHANGE_WEIGHT ? read_weight(c->cli, args[1], &change->weight)
                                             : CLI_OK;
}

/* The verb at args[i], or NULL. At the end of the line `tag` and `untag` are names. */
static const struct word *word_at(const struct opt_values *o, int i)
{
    const struct word *word = i < o->n_args ? find_word(o->args[i]) : NULL;

    return word && word->kind >= QUOIT_CHANGE_TAG && i + 1 == o->n_args ? NULL : word;
}

/* The last change takes the arguments from args[i] up to the next verb. Returns where that is. */
static int read_tags(struct sentence *c, int i)
{
    const struct opt_values *o = &c->cli->opt;
    struct quoit_edit *change = &c->list[c->n - 1];

    change->is_only = o->of[OPT_ONLY] != NULL;
    change->tags.names = &o->args[i];
    for (; i < o->n_args && !word_at(o, i); i++)
        change->tags.n++;
    c->has_tags = true;
    return i;
}

/* Reads groups of a verb and its arguments. The first verb is the command's own. */
static int read_sentence(struct sentence *c)
{
    const struct opt_values *o = &c->cli->opt;
    const struct word *word = find_word(strchr(o->args[0], ' ') + 1);
    int i = 1, code;

    while (word) {
        do {
            if (o->n_args - i < word->n_args)
                return report_usage(c->cli, "%s needs %s", word->word, word->needs);
            code = read_change(c, word, &o->args[i]);
            if (code != CLI_OK)
                return code;
            i = word->kind >= QUOIT_CHANGE_TAG ? read_tags(c, i + 1) : i + word->n_args;
        } while (i < o->n_args && !word_at(o, i));
        word = word_at(o, i++);
    }
    if (o->of[OPT_ONLY] && !c->has_tags)
        return report_usage(c->cli, "--only goes with a tag: add n7 tag n7 TAG --only");
    if (o->of[OPT_SPARE] && !c->has_spares)
        return report_usage(c->cli, "--spare goes with add: quoit admin add n6 --spare");
    if (o->of[OPT_ACCEPT_LOSS] && !c->accepts_loss)
        return report_usage(c->cli, "--accept-loss goes with remove or replace");
    return CLI_OK;
}

/* Words the request as nodes word the resulting job: "add n4 n5, drain n1". */
static struct text describe(const struct sentence *c)
{
    struct text t = {""};

    for (size_t i = 0; i < c->n; i++) {
        const struct quoit_edit *change = &c->list[i];

        if (i == 0 || c->list[i - 1].kind != change->kind || change->kind >= QUOIT_CHANGE_TAG)
            text_append(&t, "%s%s", i ? ", " : "", word_of(change->kind));
        text_append(&t, " %s", change->node);
        if (change->is_spare)
            text_append(&t, " as a spare");
        if (change->by)
            text_append(&t, " by %s", change->by);
        if (change->weight)
            text_append(&t, " to %u", change->weight);
        for (size_t k = 0; k < change->tags.n; k++)
            text_append(&t, " %s", change->tags.names[k]);
        if (change->is_only)
            text_append(&t, " --only");
    }
    return text_safe(t.s);
}

/* ---- the verbs --------------------------------------------------------------------------- */

static int cmd_admin_change(struct cli *cli)
{
    struct sentence c = {.cli = cli};
    int code = read_sentence(&c);

    if (code != CLI_OK)
        return code;
    return change_run(
        &(struct change){.cli = cli, .edits = c.list, .n = c.n, .asked = describe(&c)});
}

/* What the verbs that change the cluster have in common. */
#define ABOUT_CHANGE                                                                               \
    "The plan is shown first: what each node will store, how much data is copied, and\n"           \
    "how long that takes. Nothing changes until you confirm it. Reads and writes\n"                \
    "continue throughout. Ctrl-C leaves the job running.\n\n"                                      \
    "One plan can combine several changes:\n"                                                      \
    "  add NODE...   drain NODE...   remove NODE...   replace DEAD NEW\n"                          \
    "  weight NODE WEIGHT   tag NODE TAG...   untag NODE [TAG...]\n"                               \
    "Only one job runs at a time. A new plan replaces the running job, and shows how\n"            \
    "far that job got."
#define CHANGE_TAKES                                                                               \
    .outputs = "table|json|jsonl",                                                                 \
    .options = OPTIONS(OPT_ONLY, OPT_SPARE, OPT_ACCEPT_LOSS, OPT_YES, OPT_DRY_RUN, OPT_DETACH),    \
    .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET), .exits = CHANGE_EXITS, .run = cmd_admin_change

const struct verb verb_admin_add = {
    .name = "admin add",
    .usage = "NODE...",
    .summary = "Add nodes to the cluster and rebalance data onto them.",
    .about = "With --spare, the nodes store nothing until self-healing gives one the replicas\n"
             "of a dead node, or until `quoit admin weight` puts it to use.\n\n" ABOUT_CHANGE,
    .examples = "  quoit admin add n4                  show the plan, confirm, watch the job\n"
                "  quoit admin add n4 n5 drain n1      one plan: no slot moves twice\n"
                "  quoit admin add n4 --dry-run        only the plan\n"
                "  quoit admin add n6 --spare          keep n6 in reserve\n"
                "  quoit admin add n4 --yes --detach   for scripts\n",
    CHANGE_TAKES,
    .see_also = "quoit admin job, quoit admin status, quoit admin heal",
    .min_args = 1,
    .max_args = CHANGES_MAX,
};

const struct verb verb_admin_drain = {
    .name = "admin drain",
    .usage = "NODE...",
    .summary = "Decommission running nodes: move their data, then remove.",
    .about = ABOUT_CHANGE,
    .examples = "  quoit admin drain n1\n"
                "  quoit admin drain n1 add n4         one plan: no slot moves twice\n",
    CHANGE_TAKES,
    .see_also = "quoit admin remove, quoit admin job",
    .min_args = 1,
    .max_args = CHANGES_MAX,
};

const struct verb verb_admin_remove = {
    .name = "admin remove",
    .usage = "NODE...",
    .summary = "Remove nodes that are permanently down.",
    .about = "Their data is re-replicated from the surviving replicas to the remaining nodes.\n"
             "To swap in a new node for a lost one, use `quoit admin replace`.\n\n" ABOUT_CHANGE,
    .examples = "  quoit admin remove n4 --dry-run\n"
                "  quoit admin remove n4\n",
    CHANGE_TAKES,
    .see_also = "quoit admin replace, quoit admin drain",
    .min_args = 1,
    .max_args = CHANGES_MAX,
};

const struct verb verb_admin_replace = {
    .name = "admin replace",
    .usage = "DEAD NEW",
    .summary = "Replace a lost node with a new one.",
    .about = "NEW receives exactly the data that DEAD stored, copied from the other replicas.\n"
             "If it has the same name, it also inherits DEAD's tags, unless you give it\n"
             "others. NEW may also be a spare, which keeps its own tags.\n\n" ABOUT_CHANGE,
    .examples = "  quoit admin replace n4 n9 --dry-run\n"
                "  quoit admin replace n4 n9\n"
                "  quoit admin replace n4 n9 tag n9 eu     another name inherits no tags\n",
    CHANGE_TAKES,
    .see_also = "quoit admin remove, quoit admin status",
    .min_args = 2,
    .max_args = CHANGES_MAX,
};

const struct verb verb_admin_weight = {
    .name = "admin weight",
    .usage = "NODE WEIGHT",
    .summary = "Change a node's share of the data.",
    .about = "A node of weight 2 stores twice as much as a node of weight 1, as far as zones\n"
             "allow. A weight also puts a spare to use, or a node that is out.\n\n" ABOUT_CHANGE,
    .examples = "  quoit admin weight n4 2\n"
                "  quoit admin weight n4 2 n5 2 --dry-run\n",
    CHANGE_TAKES,
    .see_also = "quoit admin add, quoit admin balance",
    .min_args = 2,
    .max_args = CHANGES_MAX,
};

const struct verb verb_admin_tag = {
    .name = "admin tag",
    .usage = "NODE TAG...",
    .summary = "Tag a node, so that partitions can be pinned to it.",
    .about = "The node keeps its existing tags. Tagging moves no data and takes effect\n"
             "immediately, without confirmation. With --only, however, the node is dedicated\n"
             "to partitions that are pinned to its tags. Its other data then moves away, which\n"
             "needs a plan.\n\n" ABOUT_CHANGE,
    .examples = "  quoit admin tag n4 eu ssd\n"
                "  quoit admin tag n7 big tag n8 big tag n9 big --only\n"
                "  quoit admin add n7 tag n7 big --only    it never gets other data\n",
    CHANGE_TAKES,
    .see_also = "quoit admin untag, quoit admin partitions",
    .min_args = 2,
    .max_args = CHANGES_MAX,
};

const struct verb verb_admin_untag = {
    .name = "admin untag",
    .usage = "NODE [TAG...]",
    .summary = "Remove tags from a node.",
    .about = "Without TAG, removes all of the node's tags. With --only, the node accepts any\n"
             "data again and loses only the tags you name. Partitions pinned to a removed tag\n"
             "move to other nodes that have it.\n\n" ABOUT_CHANGE,
    .examples = "  quoit admin untag n4 ssd\n"
                "  quoit admin untag n7 --only\n"
                "  quoit admin untag n4 eu tag n7 eu       n7 takes over from n4\n",
    CHANGE_TAKES,
    .see_also = "quoit admin tag, quoit admin partitions",
    .min_args = 1,
    .max_args = CHANGES_MAX,
};
