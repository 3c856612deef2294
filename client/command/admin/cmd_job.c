/* cmd_job: `quoit admin jobs` lists the recent changes of the cluster. `quoit admin job` shows one
 * job's progress and what it waits for, and gives it orders.
 *
 * At most one job is under way; without a number, the newest job is meant. The JSON names are in
 * docs/reference/json.md.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/command/admin/job.h"
#include "client/command/shared/cli/cli.h"
#include "client/command/shared/text/partition_bounds.h"

#define LABEL_COLUMNS 11
#define WHEN_COLUMNS 18
#define MOMENT_COLUMNS 26
#define GROUPS_SHOWN 8 /* lines of waiting slots, and of moving ones; more do not fit a screen */
#define VALUE_MAX 1000000u /* a terabyte a second: anything above is a typing error */

/* ---- JSON -------------------------------------------------------------------------------- */

static json_t *change_json(const struct quoit_admin_change *change)
{
    return FIELDS({field_int("at_ms", change->at_ms), field_text("asked", change->text),
                   field_said("by", change->by)});
}

static json_t *jobs_json(const struct quoit_jobs *all)
{
    json_t *list = json_array(), *deeds = json_array(), *changes = json_array();

    for (size_t i = 0; i < all->n_jobs; i++)
        json_array_append_new(list, job_json(&all->jobs[i]));
    for (size_t i = 0; i < all->n_deeds; i++)
        json_array_append_new(deeds, job_deed_json(all->deeds[i]));
    for (size_t i = 0; i < all->n_changes; i++)
        json_array_append_new(changes, change_json(all->changes[i]));
    return FIELDS({field_int("epoch", all->epoch), field_json("jobs", list),
                   field_json("steward", deeds), field_json("changes", changes)});
}

static json_t *step_json(const struct quoit_job_step *step, const struct quoit_interval *own)
{
    return FIELDS({
        field_text("kind", job_step_word(step->kind)),
        field_int("partition", step->partition),
        field_text("bucket", own ? own->bucket_name : NULL),
        field_text("keys", own ? bounds_show(own).s : NULL),
        field_int("slot", step->slot),
        field_said("from", step->from),
        field_text("to", step->to),
        field_bool("begun", step->begun),
        field_said("why", step->why),
    });
}

/* The job's JSON, plus the fields that are known only while it is under way. */
static json_t *view_json(const struct job_view *v)
{
    json_t *steps = json_array();
    bool ended = job_has_ended(v->job);

    for (size_t i = 0; !ended && i < v->all->n_steps; i++)
        json_array_append_new(steps, step_json(&v->all->steps[i], v->all->intervals[i]));
    return FIELDS({
        field_json(NULL, job_json(v->job)),
        field_int("slots_left", ended ? 0 : v->all->n_left),
        field_int("slots_under_way", ended ? 0 : v->all->n_begun),
        field_known("seconds_left", v->seconds_left > 0, v->seconds_left),
        field_int("pause_us", v->all->pause_us),
        field_said("why", ended || v->all->n_steps > 0 ? "" : v->all->why),
        field_json("steps", steps),
    });
}

/* ---- jobs -------------------------------------------------------------------------------- */

static struct text show_time(uint64_t ms)
{
    time_t seconds = (time_t)(ms / 1000);
    struct text t;
    struct tm tm;

    if (!localtime_r(&seconds, &tm) || strftime(t.s, sizeof(t.s), "%Y-%m-%d %H:%M", &tm) == 0)
        return text_format("?");
    return t;
}

static struct text show_took(const struct quoit_job *job)
{
    if (job->ended_ms < job->begun_ms)
        return text_format("-");
    return text_seconds((job->ended_ms - job->begun_ms) / 1000);
}

/* "add n4 n5 (ann@desk), replaced by job 13" */
static struct text show_what(const struct quoit_job *job)
{
    struct text t = text_safe(job->text);

    if (*job->by)
        text_append(&t, " (%s)", job->by);
    if (job->replaced_by)
        text_append(&t, ", replaced by job %u", job->replaced_by);
    return t;
}

static void print_jobs(const struct quoit_jobs *all)
{
    struct table t = {.columns = {{"JOB", COLUMN_RIGHT, 4},
                                  {"STATE", COLUMN_LEFT, 9},
                                  {"BEGUN", COLUMN_LEFT, 16},
                                  {"TOOK", COLUMN_LEFT, 12},
                                  {"SLOTS", COLUMN_RIGHT, 6},
                                  {"DATA", COLUMN_RIGHT, 9},
                                  {"WHAT"}}};

    for (size_t i = 0; i < all->n_jobs; i++) {
        const struct quoit_job *job = &all->jobs[i];

        layout_table_row(&t, "%u\t%s\t%s\t%s\t%u\t%s\t%s", job->number, job_state_word(job),
                         show_time(job->begun_ms).s, show_took(job).s, job->n_steps,
                         text_bytes(job->n_bytes).s, show_what(job).s);
    }
    layout_table_print(&t);
}

/* With times that `quoit restore --at` takes. */
static void print_changes(const struct quoit_jobs *all)
{
    printf("%s%-*sWHAT WAS CHANGED WITHOUT A JOB, AND BY WHOM\n", all->n_jobs > 0 ? "\n" : "",
           MOMENT_COLUMNS, "WHEN");
    for (size_t i = 0; i < all->n_changes; i++) {
        const struct quoit_admin_change *c = all->changes[i];

        layout_words(text_moment(c->at_ms).s, MOMENT_COLUMNS, "%s (%s)", c->text,
                     *c->by ? c->by : "not known");
    }
}

static void print_deeds(const struct quoit_jobs *all)
{
    printf("%s%-*sWHAT THE STEWARD AND SELF-HEALING DID, AND WHY\n",
           all->n_jobs + all->n_changes > 0 ? "\n" : "", WHEN_COLUMNS, "WHEN");
    for (size_t i = 0; i < all->n_deeds; i++) {
        const struct quoit_deed *d = all->deeds[i];

        layout_words(show_time(d->at_ms).s, WHEN_COLUMNS, "%s %s%s%s: %s", d->verb, d->bucket,
                     d->bucket[0] ? " " : "", d->what, d->why);
    }
}

static int cmd_admin_jobs(struct cli *cli)
{
    bool is_history = cli_is_verb(cli, "admin history");
    struct quoit_result r;
    int code = cli_connect(cli);

    if (code != CLI_OK)
        return code;
    if (quoit_job(cli->q, QUOIT_JOB_LOOK, 0, 0, NULL, &r) < 0)
        return report_request(cli, "admin jobs", &r);
    if (cli_is_json(cli))
        return cli_json_print(cli, jobs_json(r.jobs));
    if (r.jobs->n_jobs > 0)
        print_jobs(r.jobs);
    if (is_history && r.jobs->n_changes > 0)
        print_changes(r.jobs);
    if (is_history && r.jobs->n_deeds > 0)
        print_deeds(r.jobs);
    if (r.jobs->n_jobs == 0 && (!is_history || r.jobs->n_changes + r.jobs->n_deeds == 0))
        report("there has been no job yet%s", is_history
                                                  ? ", and no other change is recorded"
                                                  : "; `quoit admin history` lists other changes");
    return CLI_OK;
}

/* ---- one job ----------------------------------------------------------------------------- */

/* Steps with the same source and destination, or the same reason to wait, share a line. */
static bool is_alike(const struct quoit_job_step *a, const struct quoit_job_step *b)
{
    if (*a->why || *b->why)
        return !strcmp(a->why, b->why);
    return a->kind == b->kind && !strcmp(a->from, b->from) && !strcmp(a->to, b->to);
}

static void print_group(const char *label, const struct quoit_job_step *s, size_t n)
{
    struct text head = text_format("%-*s%4zu  ", LABEL_COLUMNS, label, n);

    if (*s->why)
        layout_words(head.s, LABEL_COLUMNS + 6, "%s",
                     text_shown(slice_str(s->why), CLI_REASON_BYTES).s);
    else
        printf("%s%s%s%s -> %s\n", head.s, job_step_word(s->kind), *s->from ? " " : "",
               text_safe(s->from).s, text_safe(s->to).s);
}

static void print_steps(const struct quoit_jobs *all, bool waiting)
{
    size_t n_groups = 0, n, j;

    for (size_t i = 0; i < all->n_steps && n_groups < GROUPS_SHOWN; i++) {
        const struct quoit_job_step *s = &all->steps[i];

        for (j = 0; j < i && !is_alike(&all->steps[j], s); j++)
            ;
        if (waiting != (*s->why != '\0') || j < i)
            continue;
        for (n = 0; j < all->n_steps; j++)
            n += is_alike(&all->steps[j], s);
        print_group(n_groups++ ? "" : waiting ? "Waiting" : "Under way", s, n);
    }
}

/* Names the partitions of buckets among those steps. */
static void print_partitions(const struct quoit_jobs *all)
{
    size_t n = 0;

    for (size_t i = 0; i < all->n_steps && n < GROUPS_SHOWN; i++) {
        const struct quoit_job_step *s = &all->steps[i];
        const struct quoit_interval *own = all->intervals[i];

        if (own)
            layout_words(n++ ? "" : "Of buckets", LABEL_COLUMNS, "%s %s: %s%s%s -> %s%s",
                         own->bucket_name, bounds_show(own).s, job_step_word(s->kind),
                         *s->from ? " " : "", s->from, s->to, *s->why ? ", waiting" : "");
    }
}

/* Prints the settings that were given. The limit is always printed, so that users learn that they
 * can set one. */
static void print_bounds(const struct quoit_job *job)
{
    if (job->limit_mb_s)
        printf("Limit      %u MB/s into each node\n", job->limit_mb_s);
    else
        printf("Limit      none: as much as requests allow\n");
    if (job->least_mb_s)
        printf("Least      %u MB/s into each node, however long requests wait\n", job->least_mb_s);
    if (job->slots_at_once)
        printf("At once    %u slot%s into each node\n", job->slots_at_once,
               text_plural(job->slots_at_once));
}

static void print_progress(const struct job_view *v)
{
    if (v->job->state == QUOIT_JOB_CANCELLING) {
        printf("Slots      %s\n", job_show(v).s);
        return;
    }
    printf("Data       %s\n", job_show(v).s);
    printf("Slots      %u of %u %s moved, %u %s under way\n", v->n_done, v->job->n_steps,
           v->n_done == 1 ? "has" : "have", v->all->n_begun, v->all->n_begun == 1 ? "is" : "are");
    if (v->all->pause_us)
        printf("Pauses     %s (p99) per slot handover\n", text_us(v->all->pause_us).s);
    print_bounds(v->job);
}

static void print_job(const struct job_view *v)
{
    const struct quoit_job *job = v->job;
    bool ended = job_has_ended(job);

    printf("Job %u  %s   %s", job->number, text_safe(job->text).s, job_state_word(job));
    if (!ended && v->fraction >= 0)
        printf(", %.0f %%", v->fraction * 100);
    printf("\n\n");
    printf("Begun      %s%s%s%s%s\n", show_time(job->begun_ms).s, *job->by ? " by " : "", job->by,
           ended ? ", took " : "", ended ? show_took(job).s : "");
    if (job->replaced_by)
        printf("Replaced   by job %u\n", job->replaced_by);
    if (ended) {
        printf("Planned    %u slot%s, %s\n", job->n_steps, text_plural(job->n_steps),
               text_bytes(job->n_bytes).s);
        if (*job_drained(job).s)
            printf("Left       %s: can be shut down\n", job_drained(job).s);
        return;
    }
    print_progress(v);
    if (v->all->n_steps == 0 && *v->all->why)
        layout_words("Waiting", LABEL_COLUMNS, "%s", v->all->why);
    print_steps(v->all, true);
    print_steps(v->all, false);
    print_partitions(v->all);
}

/* ---- orders ------------------------------------------------------------------------------ */

struct order {
    const char *word;
    enum quoit_job_order order;
    const char *said;  /* message after the order succeeded */
    const char *value; /* describes its argument; NULL: it takes none */
};

static const struct order orders[] = {
    {"watch", QUOIT_JOB_LOOK, NULL, NULL},
    {"pause", QUOIT_JOB_PAUSE,
     "pauses: slot moves in progress will finish, and no new ones start. To resume: quoit admin "
     "job resume",
     NULL},
    {"resume", QUOIT_JOB_RESUME, "continues. Follow it: quoit admin job watch", NULL},
    {"cancel", QUOIT_JOB_CANCEL,
     "ends early: slot moves in progress will finish, and the other slots stay where they are",
     NULL},
    {"limit", QUOIT_JOB_LIMIT, "has its new limit", "MB/s into each node; 0: no limit"},
    {"least", QUOIT_JOB_LEAST, "has its new minimum rate", "MB/s into each node; 0: the default"},
    {"slots", QUOIT_JOB_SLOTS, "has its new number of concurrent slots",
     "how many slots each node receives at a time; 0: the default"},
};

struct asked {
    const struct order *order; /* NULL: only look */
    uint32_t number, value;
};

static int read_number(const struct cli *cli, const char *text, uint64_t max, const char *what,
                       uint32_t *ret)
{
    uint64_t value;

    if (text_size(text, &value) < 0 || value > max)
        return report_usage(cli, "%s: %s%s", text, what,
                            strchr(text, '.') ? ", without a fraction" : "");
    *ret = (uint32_t)value;
    return CLI_OK;
}

/* [ID] [ORDER [VALUE]] */
static int read_asked(const struct cli *cli, struct asked *ret)
{
    const char *const *args = &cli->opt.args[1];
    int n = cli->opt.n_args - 1, code = CLI_OK;

    *ret = (struct asked){0};
    if (n > 0 && *args[0] >= '0' && *args[0] <= '9') {
        code = read_number(cli, *args++, UINT32_MAX,
                           "the number of a job, as listed by `quoit admin jobs`", &ret->number);
        n--;
    }
    for (size_t i = 0; n > 0 && i < sizeof(orders) / sizeof(orders[0]); i++)
        if (!strcmp(args[0], orders[i].word))
            ret->order = &orders[i];
    if (code != CLI_OK || n == 0)
        return code;
    if (!ret->order)
        return report_usage(cli, "%s: it is watch, pause, resume, cancel, limit, least or slots",
                            args[0]);
    if (n > 1 + (ret->order->value != NULL))
        return report_usage(cli, "too many arguments");
    if (n == 1 && ret->order->value)
        return report_usage(cli, "%s needs %s", ret->order->word, ret->order->value);
    if (n == 2)
        code = read_number(cli, args[1], VALUE_MAX, ret->order->value, &ret->value);
    return code;
}

static int no_job(const struct asked *a)
{
    if (a->number)
        report("admin job: job %u is not among the last ones; see `quoit admin jobs`", a->number);
    else
        report("admin job: there has been no job yet");
    return CLI_NOT_FOUND;
}

static int give_order(struct cli *cli, const struct asked *a)
{
    struct quoit_result r;
    struct job_view v;

    if (quoit_job(cli->q, a->order->order, a->number, a->value, NULL, &r) < 0)
        return report_change(cli, text_format("admin job %s", a->order->word).s, &r);
    if (!job_view(r.jobs, a->number, NULL, &v))
        return no_job(a);
    if (cli_is_json(cli))
        return cli_json_print(cli, view_json(&v));
    if (!cli->quiet)
        printf("Job %u %s.\n", v.job->number, a->order->said);
    return CLI_OK;
}

static int look(struct cli *cli, const struct asked *a)
{
    bool watch = a->order != NULL,
         once = watch || cli_is_json(cli); /* a script computes a rate itself */
    struct pace pace = {0};
    struct quoit_result r;
    struct job_view v;
    int code = once ? quoit_job(cli->q, QUOIT_JOB_LOOK, 0, 0, NULL, &r)
                    : job_look(cli->q, a->number, &pace, &r);

    if (code < 0)
        return report_request(cli, "admin job", &r);
    if (!job_view(r.jobs, a->number, &pace, &v))
        return no_job(a);
    if (watch)
        return job_follow(cli, v.job->number);
    if (cli_is_json(cli))
        return cli_json_print(cli, view_json(&v));
    if (!cli->quiet)
        print_job(&v);
    if (v.job->state == QUOIT_JOB_DONE)
        job_advise_keys(cli, v.job->text);
    return CLI_OK;
}

static int cmd_admin_job(struct cli *cli)
{
    struct asked asked;
    int code = read_asked(cli, &asked);

    if (code == CLI_OK)
        code = cli_connect(cli);
    if (code != CLI_OK)
        return code;
    if (asked.order && asked.order->order != QUOIT_JOB_LOOK)
        return give_order(cli, &asked);
    return look(cli, &asked);
}

#define ABOUT_JOBS                                                                                 \
    "Prints one line per job, oldest first: the change, who requested it, when it\n"               \
    "started, how long it took and how much data it moved."
#define JOBS_TAKE                                                                                  \
    .outputs = "table|json|jsonl", .common = OPTIONS(OPTS_OF_REQUEST),                             \
    .exits = "0 shown, 5 no node reachable, 6 timed out", .run = cmd_admin_jobs

const struct verb verb_admin_job = {
    .name = "admin job",
    .usage = "[ID] [watch|pause|resume|cancel|limit N|least N|slots N]",
    .summary = "Show or control a job (a running cluster change).",
    .about = "Without ID, acts on the newest job; only one runs at a time. After `pause` or\n"
             "`cancel`, slot moves in progress finish, and completed moves are not undone.\n"
             "Only slots that were being rebuilt on a node that is down are abandoned.\n"
             "Cancelling also withdraws the change: nodes that were to leave stay.\n\n"
             "A job throttles itself when client requests start to queue. To tune it:\n"
             "  limit N   maximum MB/s into each node; overrides everything else\n"
             "  least N   minimum MB/s into each node, even under load, so the job finishes\n"
             "  slots N   slots that each node receives concurrently; N is at most 32\n"
             "A value of 0 restores the default. Without `limit` and `slots`, a node may\n"
             "receive up to 256 small slots at a time if round trips are long.",
    .examples = "  quoit admin job                     progress, rate, and what is blocked\n"
                "  quoit admin job watch               follow it until it finishes\n"
                "  quoit admin job limit 50            50 MB/s into each node at most\n"
                "  quoit admin job slots 4             4 slots into each node at a time\n"
                "  quoit admin job 12 pause\n",
    .outputs = "table|json|jsonl",
    .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET),
    .exits = "0 shown, or done; 3 no such job, 5 no node reachable, 6 outcome unknown,\n"
             "      10 the watched job was cancelled or replaced, 130 Ctrl-C: it continues",
    .see_also = "quoit admin jobs, quoit admin add",
    .max_args = 3,
    .run = cmd_admin_job,
};

const struct verb verb_admin_jobs = {
    .name = "admin jobs",
    .usage = "",
    .summary = "List recent jobs.",
    .about = ABOUT_JOBS " Bucket changes are not\n"
                        "jobs; `quoit admin history` lists them.",
    .examples = "  quoit admin jobs\n"
                "  quoit admin jobs -o json | jq '.jobs[-1].state'\n",
    JOBS_TAKE,
    .see_also = "quoit admin job",
};

const struct verb verb_admin_history = {
    .name = "admin history",
    .usage = "",
    .summary = "Show who changed the cluster, and what the steward did.",
    .about = ABOUT_JOBS
    "\n\nBelow the jobs are recent changes that needed no job, such as drops, range\n"
    "deletes and an UPDATE or DELETE of several records, and who made them. The\n"
    "steward's automatic actions and their reasons follow.",
    .examples = "  quoit admin history\n"
                "  quoit admin history -o json | jq '.steward[-1]'\n",
    JOBS_TAKE,
    .see_also = "quoit admin jobs",
};
