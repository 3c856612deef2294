/* inspect: see inspect.h. An explicit --bucket restricts --list and --verify. An implied one does
 * not, because a check of one bucket could be mistaken for a check of all. */
#include "client/command/backup/inspect.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/command/backup/restorability.h"
#include "client/command/shared/backups/backup_args.h"
#include "client/command/shared/backups/lease.h"
#include "client/command/shared/backups/log_reader.h"
#include "client/command/shared/backups/retain.h"
#include "client/command/shared/cli/progress.h"
#include "client/command/shared/schema/json_members.h"

static const char *bucket_of(const struct cli *cli)
{
    return cli_implied_bucket(cli) ? NULL : cli->opt.of[OPT_BUCKET];
}

static bool is_wanted(const struct cli *cli, const struct part *part)
{
    return !bucket_of(cli) || !strcmp(bucket_of(cli), part->bucket);
}

/* The sums over the wanted parts of a run. */
struct totals {
    uint64_t n_parts, n_full, n_lines, n_bytes;
    const char *last_bucket;
};

static struct totals totals_of(const struct cli *cli, const struct manifest *run)
{
    struct totals t = {.n_bytes = bucket_of(cli) ? 0 : run->users.n_bytes, .last_bucket = ""};

    for (size_t i = 0; i < run->n_parts; i++) {
        const struct part *part = &run->parts[i];

        if (!is_wanted(cli, part))
            continue;
        t.n_parts++;
        t.n_full += part->parent == 0;
        t.n_lines += part->n_puts + part->n_deletes;
        t.n_bytes += part->lines.n_bytes + part->token.n_bytes;
        t.last_bucket = part->bucket;
    }
    return t;
}

static json_t *run_json(const struct cli *cli, const struct manifest *run)
{
    json_t *buckets = json_array();

    for (size_t i = 0; i < run->n_parts; i++) {
        const struct part *part = &run->parts[i];

        if (is_wanted(cli, part))
            json_array_append_new(buckets,
                                  FIELDS({
                                      field_text("name", part->bucket),
                                      field_known("parent", part->parent > 0, part->parent),
                                      field_text("why_full", part->why_full),
                                      field_int("puts", part->n_puts),
                                      field_int("deletes", part->n_deletes),
                                      field_int("drops", part->n_drops),
                                      field_int("bytes", part->lines.n_bytes + part->token.n_bytes),
                                  }));
    }
    return FIELDS({
        field_int("run", run->run),
        field_said("cluster", run->cluster),
        field_int("began_ms", run->began_ms),
        field_int("ended_ms", run->ended_ms),
        field_bool("all_buckets", run->has_all_buckets),
        FIELD_IF(!key_range_is_all(&run->keys), field_json("keys", key_range_json(&run->keys))),
        field_bool("exact", run->is_exact),
        field_bool("consistent", run->barrier_ms > 0),
        field_bool("torn", run->is_torn),
        field_int("pause_ms", run->pause_ms),
        field_bool("users", run->users.name != NULL),
        field_int("bytes", totals_of(cli, run).n_bytes),
        field_json("buckets", buckets),
    });
}

static struct text part_text(const struct part *part)
{
    struct text t = text_format(
        "%s %s", part->bucket,
        text_counted(part->n_puts + part->n_deletes, part->parent ? "change" : "record").s);

    if (part->n_drops > 0)
        text_append(&t, " and %s", text_counted(part->n_drops, "drop").s);
    if (part->why_full)
        text_append(&t, " (full: %s)", part->why_full);
    return t;
}

/* Warnings are printed also with --quiet, which is how a timer runs the command. */
static void report_restore_check(const struct cli *cli, const struct restorability *r)
{
    for (size_t i = 0; cli_talks(cli) && i < json_array_size(r->needs); i++)
        layout_words("", 0, "A restore needs %s.", json_string_value(json_array_get(r->needs, i)));
    fflush(stdout);
    for (size_t i = 0; i < json_array_size(r->warnings); i++)
        report("backup: warning: %s.", json_string_value(json_array_get(r->warnings, i)));
}

void inspect_report_restore_check(const struct cli *cli, struct catalog *a)
{
    CLEANUP(restorability_deinit)
    struct restorability r = restorability_of(a, cli->opt.of[OPT_BUCKET], clock_wall_ms());

    report_restore_check(cli, &r);
}

int inspect_tell_run(const struct cli *cli, const struct manifest *run, const char *users)
{
    if (cli_is_json(cli))
        return cli_json_print(cli, run_json(cli, run));
    if (cli->quiet)
        return CLI_OK;
    printf("Run %" PRIu32 " is complete%s:\n", run->run,
           run->is_exact     ? " and exact"
           : run->barrier_ms ? " and consistent"
           : run->is_torn    ? ", but " MANIFEST_TORN
                             : "");
    for (size_t i = 0; i < run->n_parts; i++)
        layout_words("", 2, "%s", part_text(&run->parts[i]).s);
    if (!key_range_is_all(&run->keys))
        layout_words("", 0, "It holds only the keys with %s", key_range_text(&run->keys).s);
    if (run->pause_ms > 0)
        printf("Transactions were paused for %" PRIu32 " ms.\n", run->pause_ms);
    if (*users)
        layout_words("", 0, "%s", users);
    return CLI_OK;
}

/* Fails for a folder without runs, and for a bucket that none of them holds. */
static int open_runs(const struct cli *cli, struct catalog *a, const char *path)
{
    const char *name = bucket_of(cli);
    bool is_there = !name;

    if (name && cli_bucket_name(cli, name) != CLI_OK)
        return CLI_USAGE;
    if (!catalog_open(a, path) || (a->n_runs == 0 && !catalog_manifest(a, 0)))
        return report_exit(CLI_ERROR, "backup: %s.", a->why.s);
    for (size_t i = a->n_runs; i-- > 0 && !is_there;) {
        const struct manifest *run = catalog_at(a, i);

        is_there = !run || manifest_find(run, name); /* a damaged one may hold it */
    }
    if (is_there)
        return CLI_OK;
    return report_exit(CLI_ERROR, "backup: no run in %s holds a bucket %s.", path, name);
}

/* ---- --list -------------------------------------------------------------------------------- */

static void mark(const struct catalog *a, uint32_t run, bool *is_needed)
{
    for (size_t i = 0; i < a->n_runs; i++)
        is_needed[i] |= a->runs[i].number == run;
}

/* A run is needed if a restore of the newest reads it, or a needed run builds on it. The last run
 * of all buckets is always read, since it tells which buckets have gone. */
static bool mark_needed(struct catalog *a, bool *is_needed)
{
    CLEANUP(catalog_links_deinit) struct links last = {0};
    const struct manifest *newest = catalog_manifest(a, 0), *users;

    if (!newest || !catalog_find(a, newest, NULL, &last))
        return false;
    for (size_t i = 0; i < last.n; i++)
        mark(a, last.at[i].run->run, is_needed);
    for (size_t i = a->n_runs; i-- > 0 && a->runs[i].manifest;) {
        if (a->runs[i].manifest->has_all_buckets) {
            is_needed[i] |= manifest_same_cluster(a->runs[i].manifest, newest);
            break;
        }
    }
    if (!catalog_users(a, newest, &users))
        return false;
    if (users)
        mark(a, users->run, is_needed);
    return retain_mark_rest(a, is_needed);
}

static void add_row(struct table *table, const struct manifest *run, struct totals t,
                    bool is_needed)
{
    struct text bucket = text_format("%s", t.last_bucket);
    char began[CLOCK_TEXT_BYTES];

    if (!key_range_is_all(&run->keys))
        text_append(&bucket, " %s", key_range_text(&run->keys).s);
    layout_table_row(table, "%" PRIu32 "\t%s\t%s\t%s%s\t%s\t%s\t%s", run->run,
                     clock_text(run->began_ms, false, began),
                     t.n_parts == 1 && !run->has_all_buckets ? bucket.s : text_count(t.n_parts).s,
                     t.n_full == t.n_parts ? "full"
                     : t.n_full == 0       ? "changes"
                                           : "both",
                     run->barrier_ms ? ", consistent"
                     : run->is_torn  ? ", torn"
                                     : "",
                     text_count(t.n_lines).s, text_bytes(t.n_bytes).s, is_needed ? "yes" : "no");
}

/* Appends them to `list`, the oldest first. */
static bool list_windows(const struct log *log, json_t *list)
{
    for (size_t i = log->n_windows; i-- > 0;) {
        const struct log_window *w = &log->windows[i];
        json_t *gaps = json_array();
        bool is_read = log_find_gaps(log, w, gaps);

        json_array_append_new(list,
                              FIELDS({field_int("from_ms", w->from_ms),
                                      field_int("to_ms", w->to_ms), field_json("gaps", gaps)}));
        if (!is_read)
            return false;
    }
    return true;
}

static void print_gaps(const json_t *gaps)
{
    for (size_t i = 0; i < json_array_size(gaps); i++) {
        const json_t *gap = json_array_get(gaps, i);
        const char *bucket = member_text(gap, "bucket");

        printf("    a gap from %s to %s: %s%s\n", text_moment(member_number(gap, "from_ms")).s,
               text_moment(member_number(gap, "to_ms")).s,
               *bucket ? "bucket " : "whole transactions", text_safe(bucket).s);
    }
}

static void print_windows(const struct log *log, const json_t *listed)
{
    if (log->n_windows > 0)
        printf("Restore points, for `quoit restore --at`; they need the runs of their time:\n");
    for (size_t i = log->n_windows; i-- > 0;) {
        const struct log_window *w = &log->windows[i];

        printf("  %s to %s%s\n", text_moment(w->from_ms).s, text_moment(w->to_ms).s,
               w->is_damaged ? ", then DAMAGED" : "");
        print_gaps(json_object_get(json_array_get(listed, log->n_windows - 1 - i), "gaps"));
        if (i > 0 && w[-1].from_ms > w->to_ms)
            printf("  a gap of %s\n", text_seconds((w[-1].from_ms - w->to_ms) / 1000).s);
    }
}

static int print_runs(const struct cli *cli, struct catalog *a, const bool *is_needed)
{
    struct table table = {.columns = {{"RUN", COLUMN_RIGHT | COLUMN_GROWS},
                                      {"BEGAN", COLUMN_GROWS},
                                      {"BUCKETS", COLUMN_YIELDS},
                                      {"HOLDS", COLUMN_GROWS},
                                      {"RECORDS", COLUMN_RIGHT | COLUMN_GROWS},
                                      {"SIZE", COLUMN_RIGHT | COLUMN_GROWS},
                                      {"NEEDED", COLUMN_LEFT}}};
    json_t *list = cli_is_json(cli) ? json_array() : NULL;
    json_auto_t *windows = json_array();
    CLEANUP(log_close) struct log log = {0};
    int code = CLI_OK;

    if (!log_open(&log, a) || !log_find_windows(&log) || !list_windows(&log, windows))
        code = report_exit(CLI_ERROR, "backup: %s.", a->why.s);
    for (size_t i = 0; i < a->n_runs; i++) {
        const struct manifest *run = catalog_at(a, i);

        if (!run)
            code = report_exit(CLI_ERROR, "backup: %s.", a->why.s);
        else if (totals_of(cli, run).n_parts == 0)
            continue;
        else if (cli_is_json(cli))
            json_array_append_new(
                list, fields_add(run_json(cli, run), field_bool("needed", is_needed[i])));
        else
            add_row(&table, run, totals_of(cli, run), is_needed[i]);
    }
    if (!cli_is_json(cli)) {
        layout_table_print(&table);
        print_windows(&log, windows);
    } else if (cli_json_print(cli,
                              FIELDS({field_json("runs", list),
                                      FIELD_IF(log.n_windows > 0,
                                               field_json("windows", json_incref(windows)))})) !=
               CLI_OK) {
        return CLI_ERROR;
    }
    return code;
}

int inspect_list(const struct cli *cli, const char *path)
{
    CLEANUP(catalog_close) struct catalog a = {0};
    int code = open_runs(cli, &a, path);
    bool *is_needed, is_known, has_spare = false, has_torn = false;
    uint32_t foreign;

    if (code != CLI_OK)
        return code;
    is_needed = calloc(a.n_runs, sizeof(*is_needed));
    if (!is_needed)
        return report_exit(CLI_ERROR, "backup: out of memory");
    is_known = mark_needed(&a, is_needed);
    if (!is_known)
        report("backup: all runs count as needed, because %s.", a.why.s);
    for (size_t i = 0; i < a.n_runs; i++) {
        is_needed[i] |= !is_known;
        has_spare |= !is_needed[i];
    }
    code = print_runs(cli, &a, is_needed);
    for (size_t i = 0; i < a.n_runs; i++)
        has_torn |= a.runs[i].manifest && a.runs[i].manifest->is_torn;
    if (has_torn && cli_talks(cli))
        printf("A torn run " MANIFEST_TORN ": its --consistent has failed.\n");
    if (has_spare && cli_talks(cli))
        layout_words("", 0,
                     "The latest backup does not depend on the runs marked as not needed. To "
                     "delete them, remove their folders, the newest first.");
    foreign = catalog_foreign_run(&a);
    fflush(stdout);
    if (foreign)
        report("backup: run %" PRIu32
               " is from another cluster than the newest. Keep it and the runs before it, unless "
               "that cluster's records are restored or not wanted.",
               foreign);
    free(is_needed);
    return is_known ? code : CLI_ERROR;
}

/* ---- --verify ------------------------------------------------------------------------------ */

struct check {
    const struct cli *cli;
    struct catalog catalog;
    struct progress progress;
    uint64_t n_runs, n_files, n_bytes, n_bytes_all, n_faults;
    json_t *faults;
    struct text last_fault, open_end;
};

/* Each bucket of a run would tell of the same missing parent. */
static void note_fault(struct check *c)
{
    const char *why = c->catalog.why.s;

    if (interrupted() || c->catalog.place.is_down || !strcmp(why, c->last_fault.s))
        return;
    c->last_fault = c->catalog.why;
    c->n_faults++;
    progress_clear(&c->progress);
    report("backup: %s.", why);
    json_array_append_new(c->faults, json_string(text_safe(why).s));
}

static bool count_bytes(void *ctx, struct slice bytes)
{
    struct check *c = ctx;

    c->n_bytes += bytes.len;
    if (c->progress.shown)
        progress_text(&c->progress, (double)c->n_bytes / (double)c->n_bytes_all,
                      text_bytes(c->n_bytes).s);
    return true;
}

static void check_file(struct check *c, const struct manifest *run, const struct stored *file)
{
    if (!file->name)
        return;
    c->n_files++;
    if (!catalog_read(&c->catalog, run, file, count_bytes, c))
        note_fault(c);
}

static void check_run(struct check *c, const struct manifest *run)
{
    struct link parent;

    c->n_runs += totals_of(c->cli, run).n_parts > 0;
    if (!bucket_of(c->cli))
        check_file(c, run, &run->users);
    for (size_t i = 0; i < run->n_parts; i++) {
        const struct part *part = &run->parts[i];

        if (!is_wanted(c->cli, part))
            continue;
        if (part->parent && !catalog_parent(&c->catalog, (struct link){run, part}, &parent))
            note_fault(c);
        check_file(c, run, &part->lines);
        check_file(c, run, &part->token);
    }
}

static void expect_run(struct check *c, const struct manifest *run)
{
    if (!bucket_of(c->cli))
        catalog_expect(&c->catalog, run, &run->users);
    for (size_t i = 0; i < run->n_parts; i++) {
        if (is_wanted(c->cli, &run->parts[i])) {
            catalog_expect(&c->catalog, run, &run->parts[i].lines);
            catalog_expect(&c->catalog, run, &run->parts[i].token);
        }
    }
    c->n_bytes_all += totals_of(c->cli, run).n_bytes;
}

static void check_runs(struct check *c)
{
    struct catalog *a = &c->catalog;

    for (size_t i = 0; i < a->n_runs; i++) {
        const struct manifest *run = catalog_at(a, i);

        if (run)
            expect_run(c, run);
        else
            note_fault(c);
    }
    for (size_t i = 0; i < a->n_runs && !interrupted(); i++) {
        if (a->runs[i].manifest)
            check_run(c, a->runs[i].manifest);
    }
    progress_clear(&c->progress);
}

/* Reads all that a restore point of the window could need. */
static bool check_window(struct check *c, const struct log *log, const struct log_window *w)
{
    struct log_walk walk = {0};
    size_t run, from = 0;

    for (size_t i = w->last + 1; i-- > w->first;) {
        if ((i == w->first || log->folders[i - 1].base != log->folders[i].base) &&
            !log_find_base(log, i, &run, &from))
            return false;
    }
    if (!log_walk(log, from, w->last, &walk))
        return false;
    c->n_files += walk.n_files;
    c->n_bytes += walk.n_bytes;
    if (walk.is_torn)
        report("backup: the log has an incomplete block after %s, as a crash leaves it. A restore "
               "ignores that block.",
               text_moment(w->to_ms).s);
    return true;
}

static void check_log(struct check *c)
{
    CLEANUP(log_close) struct log log = {0};

    if (!log_open(&log, &c->catalog) || !log_find_windows(&log))
        note_fault(c);
    for (size_t i = log.n_windows; i-- > 0 && !interrupted();) {
        if (!check_window(c, &log, &log.windows[i]))
            note_fault(c);
    }
    for (size_t i = 0; i < log.n_ends; i++) {
        if (!log_check_end(&log, i))
            note_fault(c);
    }
    if (log.n_windows > 0)
        c->open_end = log_open_end(log.windows);
}

static int tell_check(struct check *c)
{
    CLEANUP(restorability_deinit)
    struct restorability r = restorability_of(&c->catalog, bucket_of(c->cli), clock_wall_ms());
    int code = c->n_faults > 0 ? CLI_ERROR : CLI_OK;

    if (c->catalog.place.is_down)
        return report_exit(CLI_ERROR, "backup: the check is INCOMPLETE: %s.",
                           c->catalog.place.why.s);
    if (c->n_faults > 0)
        report("backup: the backup in %s is DAMAGED: %s. `quoit backup --full` creates a full "
               "backup that needs no earlier run.",
               c->catalog.path, text_counted(c->n_faults, "fault").s);
    else if (cli_talks(c->cli))
        printf("The backup is intact: %s, %s, %s.\n", text_counted(c->n_runs, "run").s,
               text_counted(c->n_files, "file").s, text_bytes(c->n_bytes).s);
    if (c->n_faults == 0 && *c->open_end.s && !c->cli->quiet && fflush(stdout) == 0)
        report("backup: %s.", c->open_end.s);
    report_restore_check(c->cli, &r);
    if (cli_is_json(c->cli) &&
        cli_json_print(c->cli, FIELDS({
                                   field_bool("sound", c->n_faults == 0),
                                   field_int("runs", c->n_runs),
                                   field_int("files", c->n_files),
                                   field_int("bytes", c->n_bytes),
                                   field_json("faults", json_incref(c->faults)),
                                   field_json("warnings", json_incref(r.warnings)),
                                   field_json("needs", json_incref(r.needs)),
                               })) != CLI_OK)
        return CLI_ERROR;
    return code;
}

int inspect_verify(const struct cli *cli, const char *path)
{
    struct check c = {.cli = cli, .faults = json_array()};
    CLEANUP(lease_end) struct lease lease = {0};
    int code;

    lease_take(&lease, path, NULL);
    code = open_runs(cli, &c.catalog, path);
    if (code == CLI_OK) {
        interrupt_catch();
        progress_init(&c.progress, cli, "verify");
        check_runs(&c);
        check_log(&c);
        code = interrupted() ? CLI_INTERRUPTED : tell_check(&c);
    }
    json_decref(c.faults);
    catalog_close(&c.catalog);
    return code;
}
