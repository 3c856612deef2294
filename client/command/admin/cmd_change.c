/* cmd_change: `quoit admin add`, drain, remove, replace, weight and balance: changes of the
 * cluster.
 *
 *     ask for the plan -> show it -> ask the operator -> commit it -> follow the job to its end
 *
 * All six share one implementation: the arguments are read as a sentence, "add n4 n5 drain n1", and
 * give one plan. Two plans in a row would move some slots twice. A node whose name is one of these
 * verbs must be given by its id.
 *
 * A plan is committed with the epoch that it was made for. If another plan was committed since, the
 * commit is refused and changes nothing. A running job goes on while the operator reads the plan,
 * and the commit replaces it; if its progress has changed the plan's figures, the new ones are
 * printed.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/command/admin/job.h"
#include "client/command/admin/plan_view.h"
#include "client/command/ask.h"
#include "client/command/cli.h"
#include "client/command/text/text.h"
#include "proto/chars.h"

#define CHANGES_MAX 259 /* also of arguments, since each has one; a plan names 256 nodes at most */
#define WEIGHT_MAX 65535u /* as of --weight of quoitd */
#define ASKED_BYTES 1024  /* the request in words; a longer one is cut */

struct change {
    struct cli *cli;
    struct quoit_change list[CHANGES_MAX];
    size_t n;
    char asked[ASKED_BYTES];
    bool json;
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
            cli, "weight %s: a number from 1 to %u; to move all data off a node, use drain", text,
            WEIGHT_MAX);
    *ret = (uint32_t)value;
    return CLI_OK;
}

/* One change from args[0..n_args of the word). */
static int read_change(struct change *c, const struct word *word, const char *const *args)
{
    struct quoit_change *change = &c->list[c->n++];

    *change = (struct quoit_change){.kind = word->kind, .node = args[0]};
    if (word->kind == QUOIT_CHANGE_REPLACE)
        change->by = args[1];
    return word->kind == QUOIT_CHANGE_WEIGHT ? read_weight(c->cli, args[1], &change->weight)
                                             : CLI_OK;
}

/* Reads groups of a verb and its arguments. The first verb is the command's own. */
static int read_sentence(struct change *c)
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
            i += word->n_args;
        } while (i < o->n_args && !find_word(o->args[i]));
        word = i < o->n_args ? find_word(o->args[i++]) : NULL;
    }
    return CLI_OK;
}

/* Words the request as nodes word the resulting job: "add n4 n5, drain n1". */
static void describe(struct change *c)
{
    if (c->n == 0)
        snprintf(c->asked, sizeof(c->asked), "balance");
    for (size_t i = 0; i < c->n; i++) {
        const struct quoit_change *change = &c->list[i];

        if (i == 0 || c->list[i - 1].kind != change->kind)
            chars_append(c->asked, sizeof(c->asked), "%s%s", i ? ", " : "", word_of(change->kind));
        chars_append(c->asked, sizeof(c->asked), " %s", change->node);
        if (change->by)
            chars_append(c->asked, sizeof(c->asked), " by %s", change->by);
        if (change->weight)
            chars_append(c->asked, sizeof(c->asked), " to %u", change->weight);
    }
}

/* ---- refusals ---------------------------------------------------------------------------- */

static int report_refused(const struct change *c, const struct quoit_plan *plan)
{
    fprintf(stderr, "Refused: %s. Nothing was changed.\n", c->asked);
    for (size_t i = 0; i < plan->n_refusals; i++)
        screen_words_to(stderr, "  -", 4, text_safe(plan->refusals[i]).s);
    return CLI_SAFETY;
}

/* Reports that another plan was committed first, and whose it was if that is known. */
static int report_stale(struct change *c, uint64_t epoch)
{
    struct quoit_result r;
    struct job_view v;
    char since[400] = "another plan was committed since";

    if (quoit_job(c->cli->q, QUOIT_JOB_LOOK, 0, 0, NULL, &r) == 0 && job_view(r.jobs, 0, NULL, &v))
        snprintf(since, sizeof(since), "job %u (%s%s%s) was committed since", v.job->number,
                 v.job->text, *v.job->by ? ", by " : "", v.job->by);
    report("this plan was made at epoch %" PRIu64
           "; %s. Nothing was changed. Run the command again "
           "for a new plan.",
           epoch, since);
    return CLI_SAFETY;
}

/* ---- commitment -------------------------------------------------------------------------- */

/* n_seen: the number of slots in the plan that the operator agreed to. */
static void report_committed(const struct change *c, const struct quoit_plan *plan, size_t n_seen)
{
    bool detach = c->cli->opt.of[OPT_DETACH] != NULL;

    printf("Job %u is committed.%s\n", plan->job,
           detach            ? ""
           : c->cli->err_tty ? " Ctrl-C leaves it running."
                             : "");
    if (plan->n_steps == n_seen)
        return;
    printf("Job %u made progress meanwhile, so the plan now has %zu slot%s, %s.\n",
           plan->replaces ? plan->replaces->number : plan->job - 1, plan->n_steps,
           text_plural(plan->n_steps), text_bytes(plan->n_bytes).s);
}

static int commit(struct change *c, uint64_t epoch, size_t n_seen)
{
    bool detach = c->cli->opt.of[OPT_DETACH] != NULL;
    struct quoit_result r;
    uint32_t job;
    int code = quoit_plan(c->cli->q, c->list, c->n, epoch, NULL, &r);

    if (code == -QUOIT_ERR_STALE_PLAN)
        return report_stale(c, epoch);
    if (code < 0)
        return report_change(c->cli, c->asked, &r);
    if (r.plan->job == 0)
        return report_refused(c, r.plan);
    job = r.plan->job;
    if (c->json)
        cli_json_print(c->cli, plan_json(r.plan, c->asked));
    else if (!c->cli->quiet)
        report_committed(c, r.plan, n_seen);
    if (detach)
        job_advise_keys(c->cli, c->asked);
    fflush(stdout);
    return detach ? CLI_OK : job_follow(c->cli, job);
}

/* With --yes, refuses a plan that would also take out a node that an earlier job left half drained.
 * An operator who reads the plan sees that node; --yes agrees only to the nodes on the command
 * line. */
static int refuse_unnamed(const struct change *c, const struct quoit_plan *plan)
{
    int code = CLI_OK;

    if (!c->cli->opt.of[OPT_YES] || plan->replaces) /* the running job already takes it out */
        return CLI_OK;
    for (size_t i = 0; i < plan->n_shares; i++) {
        const struct quoit_share *s = &plan->shares[i];

        if (!s->leaving || s->slots_after > 0)
            continue;
        report("this plan would also take %s away, because an earlier plan was draining it, but "
               "this command does not name it: add `drain %s` to the command, or keep the node "
               "with `weight %s 1`. Nothing was changed.",
               s->name, s->name, s->name);
        code = CLI_SAFETY;
    }
    return code;
}

/* ---- the verb ---------------------------------------------------------------------------- */

static int plan_and_commit(struct change *c)
{
    bool dry_run = c->cli->opt.of[OPT_DRY_RUN] != NULL;
    struct quoit_result r;
    uint64_t epoch;
    size_t n_steps;

    if (quoit_plan(c->cli->q, c->list, c->n, 0, NULL, &r) < 0)
        return r.code == -QUOIT_ERR_DEADLINE ? report_request(c->cli, c->asked, &r)
                                             : report_change(c->cli, c->asked, &r);
    epoch = r.plan->epoch;
    n_steps = r.plan->n_steps;
    if (c->json && (dry_run || r.plan->n_refusals > 0))
        cli_json_print(c->cli, plan_json(r.plan, c->asked));
    if (r.plan->n_refusals > 0)
        return report_refused(c, r.plan);
    if (!c->json && !c->cli->quiet && plan_print(r.plan, c->asked) != CLI_OK)
        return CLI_ERROR;
    if (dry_run)
        return CLI_OK;
    int code = refuse_unnamed(c, r.plan);
    if (code == CLI_OK)
        code = ask(c->cli, "Commit this plan?");
    return code == CLI_OK ? commit(c, epoch, n_steps) : code;
}

static int cmd_admin_change(struct cli *cli)
{
    struct change c = {.cli = cli, .json = cli_is_json(cli)};
    int code = read_sentence(&c);

    describe(&c);
    if (code == CLI_OK)
        code = ask_possible(cli, "commits the plan", "shows it and changes nothing");
    if (code == CLI_OK)
        code = cli_connect(cli);
    return code == CLI_OK ? plan_and_commit(&c) : code;
}

/* What the verbs that change the cluster have in common. */
#define ABOUT_CHANGE                                                                               \
    "The command first shows the plan: what each node will hold, how much is copied\n"             \
    "and how long that takes. Nothing changes until you confirm. Keys can be read\n"               \
    "and written throughout. Ctrl-C leaves the job running. One plan can combine:\n"               \
    "add NODE... drain NODE... remove NODE... replace DEAD NEW weight NODE WEIGHT\n"               \
    "Only one job runs at a time: a new plan replaces the running job, and shows how\n"            \
    "far that job got."
#define CHANGE_TAKES                                                                               \
    .outputs = "table|json|jsonl", .options = OPTIONS(OPT_YES, OPT_DRY_RUN, OPT_DETACH),           \
    .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET),                                                 \
    .exits = "0 done, 1 not confirmed, 5 no node reachable, 6 outcome unknown,\n"                  \
             "      9 refused or out of date: nothing was changed, 10 cancelled or replaced,\n"    \
             "      130 Ctrl-C: a job that was committed goes on",                                 \
    .run = cmd_admin_change

const struct verb verb_admin_add = {
    .name = "admin add",
    .usage = "NODE...",
    .summary = "Give new nodes their share of the data.",
    .about = ABOUT_CHANGE,
    .examples = "  quoit admin add n4                  shows the plan, asks, follows the job\n"
                "  quoit admin add n4 n5 drain n1      one plan: no slot moves twice\n"
                "  quoit admin add n4 --dry-run        only the plan\n"
                "  quoit admin add n4 --yes --detach   for scripts\n",
    CHANGE_TAKES,
    .see_also = "quoit admin job, quoit admin status",
    .min_args = 1,
    .max_args = CHANGES_MAX,
};

const struct verb verb_admin_drain = {
    .name = "admin drain",
    .usage = "NODE...",
    .summary = "Move all data off nodes that are up; then they leave.",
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
    .summary = "Give up nodes that are down for good.",
    .about =
        "Their data is copied from the other replicas to the remaining nodes.\n"
        "To put a new node in the place of a lost one, use quoit admin replace.\n" ABOUT_CHANGE,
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
    .summary = "Put a new node in the place of one that is lost.",
    .about = "NEW gets exactly what DEAD held, copied from the other replicas.\n" ABOUT_CHANGE,
    .examples = "  quoit admin replace n4 n9 --dry-run\n"
                "  quoit admin replace n4 n9\n",
    CHANGE_TAKES,
    .see_also = "quoit admin remove, quoit admin status",
    .min_args = 2,
    .max_args = CHANGES_MAX,
};

const struct verb verb_admin_weight = {
    .name = "admin weight",
    .usage = "NODE WEIGHT",
    .summary = "Give a node more or less of the data than others.",
    .about = "A node of weight 2 holds twice as much as one of weight 1, as far as zones\n"
             "allow.\n" ABOUT_CHANGE,
    .examples = "  quoit admin weight n4 2\n"
                "  quoit admin weight n4 2 n5 2 --dry-run\n",
    CHANGE_TAKES,
    .see_also = "quoit admin add, quoit admin balance",
    .min_args = 2,
    .max_args = CHANGES_MAX,
};

const struct verb verb_admin_balance = {
    .name = "admin balance",
    .usage = "",
    .summary = "Even out the data across the nodes.",
    .about = "Seldom needed, since every other change balances too. Use it after a\n"
             "replacement or a cancelled job, or to reach the wanted number of replicas once\n"
             "there are enough nodes.\n" ABOUT_CHANGE,
    .examples = "  quoit admin balance --dry-run\n"
                "  quoit admin balance\n",
    CHANGE_TAKES,
    .see_also = "quoit admin weight, quoit admin status",
};
