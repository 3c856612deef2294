/* cmd_status: `quoit admin status`: the verdict, a line per member, what is wrong and what to do.
 *
 * The facts come from the answering node; this file only lays them out, in at most 80 columns.
 * Members that are not up come first. The running job is fetched too, more than once, to get its
 * rate. The JSON names are in docs/json.md.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/command/admin/endpoints.h"
#include "client/command/admin/job.h"
#include "client/command/admin/status_json.h"
#include "client/command/cli.h"
#include "client/command/text/text.h"

#define COUNT_TIMEOUT_MS 1500u /* a node counts for one second at most */
#define NAME_COLUMNS 11        /* longer names are cut */
#define ZONE_COLUMNS 6
#define ID_DIGITS 6
#define WAIT_SHOWN_MS 1000u /* shorter waits of requests are ordinary */

static bool is_up(const struct quoit_member *m)
{
    return m->state == QUOIT_UP || m->state == QUOIT_SUSPECT;
}

/* ---- the screen -------------------------------------------------------------------------- */

/* True if a slot is not live. `all` needs every replica, and fails while one is being filled. */
static bool misses_replica(const struct quoit_status *s)
{
    uint64_t n_slots = 0, n_live = 0;

    for (size_t i = 0; i < s->n_members; i++)
        n_slots += s->members[i].n_slots;
    for (uint32_t i = 0; i <= s->n_replicas; i++)
        n_live += (uint64_t)i * s->n_by_live[i];
    return n_live < n_slots;
}

/* A sentence on how missing or full replicas affect requests; NULL if they do not. */
static const char *consequence(const struct quoit_status *s)
{
    if (s->n_no_quorum > 0)
        return "Requests for the keys there are refused (exit 8), except at `one` while one "
               "replica is up.";
    if (s->n_no_write > 0)
        return "Gets and deletes go on; puts there are refused for lack of space (exit 1), or have "
               "an unknown outcome where a replica still has room (exit 6).";
    if (!misses_replica(s))
        return NULL;
    return "Requests at `one` and `quorum` go on; `all` fails there (exit 8).";
}

/* Colour is never the only carrier of meaning. */
static void print_verdict(const struct cli *cli, const struct quoit_status *s,
                          const struct job_view *job)
{
    static const char *const colours[] = {"", "32", "33", "31"};
    const char *word = status_verdict_word(s->verdict), *text = consequence(s);
    char told[1200];
    bool colour = cli->out_tty && !getenv("NO_COLOR");
    int len = (int)strlen(word), indent = len < 8 ? 10 : len + 2;

    if (colour)
        printf("\033[1;%sm%s\033[0m%*s", colours[s->verdict], word, indent - len, "");
    else
        printf("%-*s", indent, word);
    snprintf(told, sizeof(told), "%s%s%s", s->text, job ? "; 1 job " : "",
             job ? job_state_word(job->job) : "");
    cli_words(told, indent);
    if (!text)
        return;
    printf("%*s", indent, "");
    cli_words(text, indent);
}

static const struct quoit_member *answerer(const struct quoit_status *s)
{
    for (size_t i = 0; i < s->n_members; i++)
        if (!memcmp(s->members[i].id, s->node_id, sizeof(s->node_id)))
            return &s->members[i];
    return NULL;
}

static void print_cluster(const struct quoit_status *s)
{
    const struct quoit_member *by = answerer(s);
    char id[33], text[1024];
    size_t n = 0, n_away = 0;

    cli_id_hex(s->cluster_id, id);
    printf("\ncluster %.*s   epoch %" PRIu64 "   %u partitions x %u   seen by %s\n", ID_DIGITS, id,
           s->epoch, s->n_partitions, s->n_replicas, by ? by->name : "a node outside the ring");
    for (size_t i = 0; i < s->n_members && n < sizeof(text) - 1; i++) {
        if (!s->members[i].voter)
            continue;
        n_away += !is_up(&s->members[i]);
        n += (size_t)snprintf(text + n, sizeof(text) - n, "%s ", s->members[i].name);
    }
    if (n == 0 || n >= sizeof(text))
        return;
    n--;
    if (n_away > 0)
        snprintf(text + n, sizeof(text) - n, ", %zu not up", n_away);
    else
        snprintf(text + n, sizeof(text) - n, ", all up");
    printf("voters ");
    cli_words(text, 7);
}

/* "12 s", "4 min", "3 h", "2 d" */
static void show_duration(uint64_t ms, char *ret, size_t size)
{
    static const struct {
        uint64_t ms;
        const char *unit;
    } units[] = {{86400000, "d"}, {3600000, "h"}, {60000, "min"}, {1000, "s"}, {1, "ms"}};
    size_t i = 0;

    while (i < 4 && ms < units[i].ms)
        i++;
    snprintf(ret, size, "%" PRIu64 " %s", ms / units[i].ms, units[i].unit);
}

/* True if slots are moving to the member. The job tells, since the ring names a moving slot's old
 * owner. */
static bool is_filling(const struct quoit_member *m, const struct job_view *job)
{
    for (size_t i = 0; job && i < job->all->n_steps; i++)
        if (job->all->steps[i].begun && !strcmp(job->all->steps[i].to, m->name))
            return true;
    return job && m->n_joining > 0;
}

static void show_state(const struct quoit_member *m, const struct job_view *job, char *ret,
                       size_t size)
{
    const char *word = status_state_word(m->state);
    char since[32];

    show_duration(m->state_ms, since, sizeof(since));
    if (m->state == QUOIT_DOWN)
        snprintf(ret, size, "DOWN %s", since);
    else if (m->candidate)
        snprintf(ret, size, "candidate");
    else if (is_up(m) && m->weight == 0)
        snprintf(ret, size, "leaving");
    else
        snprintf(ret, size, "%s",
                 is_up(m) && m->has_load && m->hangs    ? "hangs"
                 : is_up(m) && is_filling(m, job)       ? "filling"
                 : is_up(m) && m->has_load && m->behind ? "behind"
                                                        : word);
}

static void show_rate(uint64_t n, char *ret, size_t size)
{
    if (n < 1000)
        snprintf(ret, size, "%" PRIu64, n);
    else if (n < 1000000)
        snprintf(ret, size, "%.1fk", (double)n / 1e3);
    else
        snprintf(ret, size, "%.1fM", (double)n / 1e6);
}

/* The load that a member reports, as text; "-" for a member that is not up. */
struct shown_load {
    char data[32], disk[16], ops[24], p99[32];
};

static void show_load(const struct quoit_member *m, struct shown_load *ret)
{
    *ret = (struct shown_load){.data = "-", .disk = "-", .ops = "-", .p99 = "-"};
    if (!m->has_load || !is_up(m))
        return;
    text_show_bytes(m->n_bytes, ret->data, sizeof(ret->data));
    snprintf(ret->disk, sizeof(ret->disk), "%u %%", m->disk_percent);
    show_rate(m->ops_per_s, ret->ops, sizeof(ret->ops));
    if (m->p99_us)
        text_show_us(m->p99_us, ret->p99, sizeof(ret->p99));
}

static int compare_members(const void *a, const void *b)
{
    const struct quoit_member *m = *(const struct quoit_member *const *)a;
    const struct quoit_member *n = *(const struct quoit_member *const *)b;

    if (m->candidate != n->candidate)
        return m->candidate ? 1 : -1;
    if (is_up(m) != is_up(n))
        return is_up(m) ? 1 : -1;
    return strverscmp(m->name, n->name);
}

static int cut_columns(const char *text, int max)
{
    int len = (int)strlen(text);

    return len < max ? len : max;
}

static void print_row(const struct quoit_member *m, const struct job_view *job, int name_columns,
                      int zone_columns)
{
    char name[NAME_COLUMNS + 1], zone[ZONE_COLUMNS + 1], state[48];
    struct shown_load load;

    text_show(slice_str(m->name), name, sizeof(name));
    text_show(slice_str(*m->zone ? m->zone : "-"), zone, sizeof(zone));
    show_state(m, job, state, sizeof(state));
    show_load(m, &load);
    printf("%-*s %c  %-10s  %-*s  %6u  %5u  %9s  %5s  %6s  %7s\n", name_columns, name,
           m->voter ? 'v' : ' ', state, zone_columns, zone, m->weight, m->n_slots, load.data,
           load.disk, load.ops, load.p99);
}

static bool has_strong_bucket(const struct quoit_status *s)
{
    for (size_t i = 0; i < s->n_buckets; i++)
        if (s->buckets[i].bucket.kind == QUOIT_BUCKET_STRONG)
            return true;
    return false;
}

static void print_strong_row(const struct quoit_member *m, const struct quoit_strong_status *strong,
                             int name_columns)
{
    const uint64_t numbers[] = {strong->n_led, strong->n_terms, strong->n_settled,
                                strong->n_conflicts, strong->n_waiting};
    char name[NAME_COLUMNS + 1], shown[24] = "-";

    text_show(slice_str(m->name), name, sizeof(name));
    printf("%-*s", name_columns, name);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        if (m->has_load && is_up(m))
            show_rate(numbers[i], shown, sizeof(shown));
        printf("  %9s", shown);
    }
    putchar('\n');
}

/* Writes "a request at n1 has waited 2 s for the leader: n2 has not answered".
 * False: none has waited long. */
static bool show_wait(const struct quoit_member *m, const struct quoit_strong_status *strong,
                      char *ret, size_t size)
{
    static const char *const reasons[] = {"an answer", "the leader", "the start of a term",
                                          "earlier requests for its key",
                                          "a majority of the replicas"};
    const struct quoit_member *on = strong->longest_on;
    char time[32], who[128] = "";

    if (!m->has_load || !is_up(m) || strong->longest_ms < WAIT_SHOWN_MS)
        return false;
    show_duration(strong->longest_ms, time, sizeof(time));
    if (on)
        snprintf(who, sizeof(who), ": %s has not answered", on->name);
    snprintf(ret, size, "a request at %s has waited %s for %s%s", m->name, time,
             reasons[strong->longest_for], who);
    return true;
}

/* A second table, of the members' work for strong buckets, and the requests that wait there. */
static void print_strong(const struct quoit_status *s, const struct quoit_member *const *sorted,
                         int name_columns)
{
    int columns = name_columns > 6 ? name_columns : 6;
    char text[320];
    size_t n = 0;

    printf("\n%-*s  %9s  %9s  %9s  %9s  %9s\n", columns, "STRONG", "LEADS", "TERMS", "SETTLED",
           "CONFLICTS", "WAITING");
    for (size_t i = 0; i < s->n_members; i++)
        print_strong_row(sorted[i], status_strong_of(s, sorted[i]), columns);
    for (size_t i = 0; i < s->n_members; i++) {
        if (!show_wait(sorted[i], status_strong_of(s, sorted[i]), text, sizeof(text)))
            continue;
        printf("%s", n++ ? "        " : "\nWAITS   ");
        cli_words(text, 8);
    }
}

/* The same for one member. */
static void print_strong_member(const struct quoit_member *m,
                                const struct quoit_strong_status *strong)
{
    char text[320];

    if (m->candidate || !m->has_load || !is_up(m))
        return;
    snprintf(text, sizeof(text),
             "partitions led %u, terms %" PRIu64 ", settled reads %" PRIu64 ", conflicts %" PRIu64
             ", waiting %u",
             strong->n_led, strong->n_terms, strong->n_settled, strong->n_conflicts,
             strong->n_waiting);
    printf("%-9s ", "strong");
    cli_words(text, 10);
    if (!show_wait(m, strong, text, sizeof(text)))
        return;
    printf("%-9s ", "waits");
    cli_words(text, 10);
}

/* Candidates last. */
static int print_members(const struct quoit_status *s, const struct job_view *job)
{
    size_t n_all = s->n_members + s->n_candidates;
    const struct quoit_member **sorted = calloc(n_all + 1, sizeof(*sorted));
    int name_columns = 4, zone_columns = 4, n;

    if (!sorted)
        return report_exit(CLI_ERROR, "out of memory");
    for (size_t i = 0; i < n_all; i++) {
        sorted[i] = i < s->n_members ? &s->members[i] : &s->candidates[i - s->n_members];
        n = cut_columns(sorted[i]->name, NAME_COLUMNS);
        name_columns = n > name_columns ? n : name_columns;
        n = cut_columns(sorted[i]->zone, ZONE_COLUMNS);
        zone_columns = n > zone_columns ? n : zone_columns;
    }
    qsort(sorted, n_all, sizeof(*sorted), compare_members);
    printf("\n%-*s    %-10s  %-*s  %6s  %5s  %9s  %5s  %6s  %7s\n", name_columns, "NODE", "STATE",
           zone_columns, "ZONE", "WEIGHT", "SLOTS", "DATA", "DISK", "OPS/S", "P99");
    for (size_t i = 0; i < n_all; i++)
        print_row(sorted[i], job, name_columns, zone_columns);
    if (has_strong_bucket(s))
        print_strong(s, sorted, name_columns);
    free(sorted);
    return CLI_OK;
}

/* Prints all details of one member. */
static void print_member(const struct quoit_member *m, const struct job_view *job)
{
    char id[33], state[48], heard[32] = "never", keys[32];
    struct shown_load load;

    cli_id_hex(m->id, id);
    show_state(m, job, state, sizeof(state));
    show_load(m, &load);
    if (m->heard_ms >= 0)
        show_duration((uint64_t)m->heard_ms, heard, sizeof(heard));
    text_show_count(m->n_keys, keys, sizeof(keys));
    printf("%-9s %s%s\n", "node", m->name, m->voter ? ", a voter" : "");
    printf("%-9s %s; heard %s%s\n", "state", state, heard, m->heard_ms >= 0 ? " ago" : "");
    printf("%-9s %s, start %" PRIu64 ", %s\n", "id", id, m->boot,
           *m->software ? m->software : "software not known");
    printf("%-9s %s\n%-9s %s\n", "clients", m->client, "peers", m->peer);
    printf("%-9s %s, weight %u\n", "zone", *m->zone ? m->zone : "none", m->weight);
    printf("%-9s %u, %u of them being filled\n", "slots", m->n_slots, m->n_joining);
    if (m->has_load && is_up(m))
        printf("%-9s %s in %s; %s of the disk used\n%-9s %s per second, p99 %s\n", "keys", keys,
               load.data, load.disk, "requests", load.ops, load.p99);
}

/* True if an earlier problem had the same advice. */
static bool is_told(const struct quoit_status *s, size_t i, const struct quoit_member *only)
{
    for (size_t j = 0; j < i; j++)
        if (status_concerns(s->problems[j].member, only) &&
            !strcmp(s->problems[j].advice, s->problems[i].advice))
            return true;
    return false;
}

/* "JOB 12  add n7 n8 n9   54 %   52.0/95.9 GiB  287 MiB/s  2 min 33 s left" */
static void print_job(const struct job_view *v)
{
    char label[24], text[512], progress[160], asked[300], pause[32];

    snprintf(label, sizeof(label), "JOB %u", v->job->number);
    text_show(slice_str(v->job->text), asked, sizeof(asked));
    job_show(v, progress, sizeof(progress));
    if (v->fraction < 0)
        snprintf(text, sizeof(text), "%s   %s", asked, progress);
    else
        snprintf(text, sizeof(text), "%s   %.0f %%   %s", asked, v->fraction * 100, progress);
    printf("\n%-7s ", label);
    cli_words(text, 8);
    printf("%8s%u slot%s under way, %u to go", "", v->all->n_begun, text_plural(v->all->n_begun),
           v->all->n_left);
    text_show_us(v->all->pause_us, pause, sizeof(pause));
    if (v->all->pause_us)
        printf("; slot pause p99 %s", pause);
    putchar('\n');
}

/* True for a member that lost its disk and came back as a new node. Its advice is printed with that
 * problem, not with the candidates. */
static bool has_name_of_member(const struct quoit_status *s, const struct quoit_member *candidate)
{
    for (size_t i = 0; i < s->n_members; i++)
        if (!strcmp(s->members[i].name, candidate->name))
            return true;
    return false;
}

/* Lists the nodes that hold no data yet, and how to add them. */
static void print_candidates(const struct quoit_status *s)
{
    char names[1024] = "", text[2200];
    size_t n = 0;

    for (size_t i = 0; i < s->n_candidates && n < sizeof(names); i++)
        if (is_up(&s->candidates[i]) && !has_name_of_member(s, &s->candidates[i]))
            n += (size_t)snprintf(names + n, sizeof(names) - n, " %s", s->candidates[i].name);
    if (n == 0)
        return;
    snprintf(text, sizeof(text), "in no ring yet, so without data:%s. To use: quoit admin add%s",
             names, names);
    printf("%-8s", "NEW");
    cli_words(text, 8);
}

/* Reminds of a level that can be raised. That is not a problem, so it would be forgotten. */
static void print_levels(const struct quoit_status *s)
{
    char text[200];

    if (s->level_possible <= s->level)
        return;
    snprintf(text, sizeof(text),
             "every node knows level %u, and the cluster has level %u: see quoit admin upgrade",
             s->level_possible, s->level);
    printf("%-8s", "UPGRADE");
    cli_words(text, 8);
}

static void print_problems(const struct quoit_status *s, const struct quoit_member *only)
{
    bool first = true, in_notes = false;

    putchar('\n');
    for (size_t i = 0; i < s->n_problems; i++) {
        if (!status_concerns(s->problems[i].member, only))
            continue;
        bool begins_notes = !in_notes && status_is_note(&s->problems[i]);

        in_notes |= begins_notes;
        printf("%-8s", begins_notes ? "NOTE" : first ? "WRONG" : "");
        cli_words(s->problems[i].text, 8);
        first = false;
    }
    printf("%-8s", "TO DO");
    if (first)
        puts("nothing");
    for (size_t i = 0, n = 0; i < s->n_problems; i++) {
        const char *advice = s->problems[i].advice;

        if (!status_concerns(s->problems[i].member, only) || !*advice || is_told(s, i, only))
            continue;
        printf("%s", n++ ? "        " : "");
        cli_words(advice, 8);
    }
}

static int print_screen(const struct cli *cli, const struct quoit_status *s,
                        const struct quoit_member *only, const struct job_view *job)
{
    int code = CLI_OK;

    if (only) {
        print_member(only, job);
        if (has_strong_bucket(s))
            print_strong_member(only, status_strong_of(s, only));
    } else {
        print_verdict(cli, s, job);
        print_cluster(s);
        code = print_members(s, job);
        if (job)
            print_job(job);
    }
    print_problems(s, only);
    if (!only) {
        print_candidates(s);
        print_levels(s);
    }
    return code;
}

/* ---- the verb ---------------------------------------------------------------------------- */

/* A name that a member and a candidate share means the member; the candidate is found by its id. */
static int find_member(const struct quoit_status *s, const char *name,
                       const struct quoit_member **ret)
{
    size_t len = strlen(name);
    char id[33], names[512];
    size_t n = 0;

    for (size_t i = 0; i < s->n_members + s->n_candidates; i++) {
        const struct quoit_member *m =
            i < s->n_members ? &s->members[i] : &s->candidates[i - s->n_members];

        cli_id_hex(m->id, id);
        if (!strcmp(m->name, name) || (len >= 4 && !strncmp(id, name, len))) {
            *ret = m;
            return CLI_OK;
        }
        if (n < sizeof(names) - 1)
            n += (size_t)snprintf(names + n, sizeof(names) - n, " %s", m->name);
    }
    report("admin status: there is no node %s; there are%s", name, names);
    return CLI_NOT_FOUND;
}

/* The cluster's verdict; or, with `only`, whether that member is up and has no problem. */
static bool is_healthy(const struct quoit_status *s, const struct quoit_member *only)
{
    if (!only)
        return s->verdict == QUOIT_HEALTHY;
    for (size_t i = 0; i < s->n_problems; i++)
        if (s->problems[i].member == only && !status_is_note(&s->problems[i]))
            return false;
    return is_up(only);
}

/* Fetches the running job. False if there is none, or the node is too old to know jobs. */
static bool look_for_job(struct quoit *q, struct job_view *ret)
{
    struct pace pace = {0};
    struct quoit_result r;

    return job_look(q, 0, &pace, &r) == 0 && job_view(r.jobs, 0, &pace, ret) &&
           !job_has_ended(ret->job);
}

static int show(struct cli *cli, const struct quoit_status *s)
{
    struct job_view job;
    const struct quoit_member *only = NULL;
    bool json = cli_is_json(cli);
    int code = CLI_OK;

    if (cli->opt.n_args > 1)
        code = find_member(s, cli->opt.args[1], &only);
    if (code != CLI_OK)
        return code;
    if (json)
        code = status_print_json(cli, s, only);
    else if (!cli->quiet)
        code = print_screen(cli, s, only, look_for_job(cli->q, &job) ? &job : NULL);
    if (code == CLI_OK && cli->opt.of[OPT_CHECK] && !is_healthy(s, only))
        return CLI_ASSERTION;
    return code;
}

/* Adds the one problem that no node can see: an endpoint of another cluster. */
static int show_with_endpoints(struct cli *cli, const struct quoit_status *s)
{
    char endpoint[ADDRESS_TEXT_BYTES], text[ADDRESS_TEXT_BYTES + 128];
    struct quoit_status more = *s;
    struct quoit_problem *problems;
    int code;

    if (!endpoints_find_foreign(cli, s, endpoint))
        return show(cli, s);
    problems = calloc(s->n_problems + 1, sizeof(*problems));
    if (!problems)
        return report_exit(CLI_ERROR, "out of memory");
    snprintf(text, sizeof(text),
             "the endpoint %s is no node of this cluster: a command may read and write there "
             "instead",
             endpoint);
    problems[0] = (struct quoit_problem){
        .text = text, .advice = "give only nodes of one cluster in --endpoints or QUOIT_ENDPOINTS"};
    for (size_t i = 0; i < s->n_problems; i++)
        problems[i + 1] = s->problems[i];
    more.problems = problems;
    more.n_problems++;
    if (s->verdict == QUOIT_HEALTHY) {
        more.verdict = QUOIT_DEGRADED;
        more.text = "the endpoints belong to more than one cluster";
    }
    code = show(cli, &more);
    free(problems);
    return code;
}

/* Returns a status whose buckets have counts, or else `s`. Counting is a request of its own: it
 * waits for every worker of the node, and a status is needed most when one of them hangs. */
static const struct quoit_status *with_counts(const struct cli *cli, const struct quoit_status *s)
{
    struct quoit_options options = {.flags = QUOIT_FAIL_FAST, .timeout_ms = COUNT_TIMEOUT_MS};
    struct quoit_result r;

    if (s->partitions || s->n_buckets == 0)
        return s;
    if (cli->config.timeout_ms / 2 < COUNT_TIMEOUT_MS)
        options.timeout_ms = cli->config.timeout_ms / 2 + 1;
    return quoit_status(cli->q, true, &options, &r) == 0 ? r.status : s;
}

static int cmd_admin_status(struct cli *cli)
{
    bool json = cli_is_json(cli);
    struct quoit_result r;
    int code;

    if (cli->opt.of[OPT_VNODES] && !json)
        return report_usage(cli, "--vnodes needs -o json: there are thousands of them");
    code = cli_connect(cli);
    if (code != CLI_OK)
        return code;
    if (quoit_status(cli->q, cli->opt.of[OPT_VNODES] != NULL, &cli_at_once, &r) < 0)
        return report_request(cli, "admin status", &r);
    return show_with_endpoints(cli, json ? with_counts(cli, r.status) : r.status);
}

const struct verb verb_admin_status = {
    .name = "admin status",
    .usage = "[NODE]",
    .summary = "Is the cluster healthy? If not, what to do.",
    .about = "The first word is the verdict. HEALTHY: every key has all its replicas.\n"
             "DEGRADED: something is wrong, but every key can be read and written at quorum.\n"
             "UNAVAILABLE: some keys cannot. Any node can answer, and gives its own view.\n"
             "With NODE (a name, or the start of an id), only that node is shown.",
    .examples = "  quoit admin status\n"
                "  quoit admin status n4\n"
                "  quoit admin status --check -q       for a monitor: only the exit code\n"
                "  quoit admin status -o json | jq '.nodes[] | select(.state != \"up\")'\n",
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_CHECK, OPT_VNODES),
    .common = OPTIONS(OPTS_OF_REQUEST, OPT_QUIET),
    .exits = "0 shown, 3 no such node, 5 no node reachable, 11 with --check: not healthy",
    .see_also = "quoit ping, quoit where",
    .max_args = 1,
    .run = cmd_admin_status,
};
