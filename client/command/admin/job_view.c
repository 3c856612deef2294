/* job_view: computes a job's progress, its rate, and why it is stalled. Pure. Nodes report how many
 * slots are left; bytes are estimated from that, since the slots of a cluster are of similar size.
 */
#include "client/command/admin/job.h"

#include <stdio.h>
#include <string.h>

#include "client/command/text/text.h"
#include "proto/limits.h"

/* MB/s that a node is assumed to take in, as in plans. A limit up to this rate slows the job. */
#define JOB_LIMIT_BINDS_MB_S 50

bool job_has_ended(const struct quoit_job *job)
{
    return job->state == QUOIT_JOB_DONE || job->state == QUOIT_JOB_CANCELLED;
}

const char *job_state_word(const struct quoit_job *job)
{
    static const char *const words[] = {"?",    "running",   "paused",
                                        "done", "cancelled", "cancelling"};

    if (job->replaced_by)
        return "replaced";
    return (size_t)job->state < sizeof(words) / sizeof(words[0]) ? words[job->state] : words[0];
}

const char *job_step_word(enum quoit_step_kind kind)
{
    static const char *const words[] = {"?", "move", "replace", "grow"};

    return words[kind];
}

/* Why the job is stalled; NULL while any slot makes progress, since the others then only wait for
 * their turn. */
static const char *why_it_waits(const struct quoit_jobs *all)
{
    const char *why = *all->why ? all->why : NULL;
    uint32_t n_halted = 0;

    for (size_t i = 0; i < all->n_steps; i++) {
        const struct quoit_job_step *step = &all->steps[i];

        why = why || !*step->why ? why : step->why;
        n_halted += step->begun && *step->why;
    }
    return n_halted >= all->n_begun ? why : NULL;
}

/* Sets the rate and the time left. Until a rate is measured, the time follows from the job's limit,
 * if that is below what a node can do. A rate that reaches the limit is not shown: it counts bytes
 * on disk, more than cross the network, so the limit would seem to be exceeded. */
static void view_pace(struct job_view *v, const struct pace *pace)
{
    double steps_per_s = pace ? pace_rate(pace) : 0, limit = v->job->limit_mb_s, seconds = 0;
    double step_bytes = (double)v->job->n_bytes / v->job->n_steps;
    double most = (double)v->all->n_left_most * step_bytes; /* into one node */

    if (v->job->state != QUOIT_JOB_RUNNING || v->why)
        return;
    if (steps_per_s > 0) {
        seconds = v->all->n_left / steps_per_s;
        if (limit <= 0 || most / seconds < limit * 1e6)
            v->bytes_per_s = (uint64_t)(steps_per_s * step_bytes);
    } else if (limit > 0 && limit <= JOB_LIMIT_BINDS_MB_S) {
        seconds = most / (limit * 1e6);
    }
    if (seconds > 0)
        v->seconds_left = 1 + (uint64_t)seconds;
}

bool job_view(const struct quoit_jobs *all, uint32_t number, const struct pace *pace,
              struct job_view *ret)
{
    const struct quoit_job *job = NULL;

    for (size_t i = 0; i < all->n_jobs; i++)
        if (number == 0 || all->jobs[i].number == number)
            job = &all->jobs[i];
    if (!job)
        return false;
    *ret = (struct job_view){.all = all, .job = job, .fraction = 1, .bytes_done = job->n_bytes};
    ret->n_done = job->n_steps;
    if (job_has_ended(job) || job->n_steps == 0)
        return true;
    if (job->state == QUOIT_JOB_CANCELLING) {
        ret->fraction = -1;
        return true;
    }
    ret->n_done -= all->n_left < job->n_steps ? all->n_left : job->n_steps;
    ret->fraction = (double)ret->n_done / job->n_steps;
    ret->bytes_done = (uint64_t)(ret->fraction * (double)job->n_bytes);
    ret->why = why_it_waits(all);
    view_pace(ret, pace);
    return true;
}

struct text job_show(const struct job_view *v)
{
    struct text t = text_bytes_pair(v->bytes_done, "/", v->job->n_bytes);

    if (v->job->state == QUOIT_JOB_CANCELLING)
        return text_format("cancelled: %u %s finished first", v->all->n_left,
                           v->all->n_left == 1 ? "slot is" : "slots are");
    if (v->job->state == QUOIT_JOB_PAUSED)
        text_append(&t, "  paused");
    else if (v->seconds_left && v->bytes_per_s)
        text_append(&t, "  %s/s  %s left", text_bytes(v->bytes_per_s).s,
                    text_seconds(v->seconds_left).s);
    else if (v->seconds_left)
        text_append(&t, "  %s left", text_seconds(v->seconds_left).s);
    else if (v->why) /* only the cause; `quoit admin job` shows the advice too */
        text_append(&t, "  waits: %s", text_shown(slice_of(v->why, strcspn(v->why, ":")), 56).s);
    return t;
}

/* The text of such a job has bounds in it, which may look like anything. */
static bool is_of_partitions(const char *asked)
{
    return !strncmp(asked, "pin ", 4) || !strncmp(asked, "open ", 5) || !strncmp(asked, "drop ", 5);
}

struct text job_drained(const struct quoit_job *job)
{
    const char *at = strncmp(job->text, "drain ", 6) ? strstr(job->text, ", drain ") : job->text;

    if (!at || job->state != QUOIT_JOB_DONE || is_of_partitions(job->text))
        return (struct text){""};
    at += *at == ',' ? 8 : 6;
    return text_shown(slice_of(at, strcspn(at, ",")), TEXT_BYTES);
}

/* ---- the keys of nodes that leave ---------------------------------------------------------- */

/* Reads the nodes of a job's text, "add n4, replace n1 by n5 n2 by n6". Begin with only `at`. */
struct naming {
    const char *at;
    struct slice verb, node;
    bool leaves, joins;
};

static struct slice next_word(struct naming *n)
{
    struct slice word;

    n->at += strspn(n->at, ", ");
    word = slice_of(n->at, strcspn(n->at, ", "));
    n->at += word.len;
    return word;
}

static bool has_verb(const struct naming *n, const char *verb)
{
    return slice_equal(n->verb, slice_str(verb));
}

static bool next_node(struct naming *n)
{
    bool is_successor = n->leaves && has_verb(n, "replace");

    if (is_successor)
        next_word(n); /* "by" */
    else if (n->verb.len == 0 || *n->at == ',')
        n->verb = next_word(n);
    n->node = next_word(n);
    n->joins = is_successor || has_verb(n, "add");
    n->leaves =
        !n->joins && (has_verb(n, "drain") || has_verb(n, "remove") || has_verb(n, "replace"));
    return n->node.len > 0;
}

static bool joins(const char *asked, struct slice node)
{
    for (struct naming n = {.at = asked}; next_node(&n);)
        if (n.joins && slice_equal(n.node, node))
            return true;
    return false;
}

/* As a word for the shell; a name has no quotes. Certificates do not know a node by its id. */
static struct text show_node(struct slice node)
{
    struct text name = text_shown(node, LIMIT_NAME_BYTES + 1);

    if (node.len == 32 && strspn(name.s, "0123456789abcdefABCDEF") == node.len)
        return text_format("NAME");
    return strpbrk(name.s, "!#$&()*;<>?[]`{|}~") ? text_format("'%s'", name.s) : name;
}

void job_print_keys(FILE *to, const char *asked)
{
    size_t n_told = 0;

    if (is_of_partitions(asked))
        return;
    for (struct naming n = {.at = asked}; next_node(&n);) {
        bool has_namesake = joins(asked, n.node);

        if (!n.leaves)
            continue;
        if (n_told++ == 0)
            fputs("A node that leaves keeps its key to the whole cluster. Once it has left:\n", to);
        if (has_namesake)
            fprintf(
                to,
                "  quoit cert node %s    # and copy it over, unless the new node has a new key\n",
                show_node(n.node).s);
        fprintf(to, "  quoit cert revoke node %s%s\n", show_node(n.node).s,
                has_namesake ? " --older" : "");
    }
}
