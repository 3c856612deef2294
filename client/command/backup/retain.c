/* retain: see retain.h. */
#include "client/command/backup/retain.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>

#include "client/command/backup/log_reader.h"
#include "client/command/progress.h"
#include "proto/base/number.h"
#include "proto/os/file.h"

#define HIDDEN_SUFFIX ".deleted"
/* A younger upload may still be running. If an older one is, it finds its files gone, and fails. */
#define ABANDONED_MS (2 * 86400000ull)

static uint64_t window_ms(const struct cli *cli)
{
    uint64_t ms = 0;

    return cli->opt.of[OPT_RETAIN] && text_duration_ms(cli->opt.of[OPT_RETAIN], &ms) == 0 ? ms : 0;
}

int retain_check(const struct cli *cli)
{
    if (!cli->opt.of[OPT_RETAIN] || window_ms(cli) > 0)
        return CLI_OK;
    return report_usage(cli, "--retain %s: a time like 36h, 14d or 6mo",
                        text_safe(cli->opt.of[OPT_RETAIN]).s);
}

/* By the slower of two clocks: one that has jumped ahead would delete the whole history. */
static uint64_t time_ago(const struct cli *cli, uint64_t ms)
{
    uint64_t cluster_ms = quoit_time_ms(cli->q);
    uint64_t now_ms = min_u64(clock_wall_ms(), cluster_ms ? cluster_ms : UINT64_MAX);

    return now_ms - min_u64(now_ms, ms);
}

/* ---- which runs stay ----------------------------------------------------------------------- */

static bool replaces(const struct manifest *later, const struct manifest *run)
{
    struct order_span ours = key_range_span(&run->keys), theirs = key_range_span(&later->keys);

    if (later->archive_id || !key_range_covers(ours, theirs) || !key_range_covers(theirs, ours))
        return false;
    return later->has_all_buckets || (!run->has_all_buckets && run->n_parts == 1 &&
                                      manifest_find(later, run->parts[0].bucket));
}

/* A restore takes the newest users, whatever its time. */
static bool is_superseded(const struct catalog *a, size_t i, uint64_t start_ms, bool needs_barrier)
{
    const struct manifest *run = a->runs[i].manifest;
    bool is_replaced = false, has_last_users = run->users.name != NULL;

    if (run->archive_id || run->ended_ms >= start_ms)
        return false;
    while (++i < a->n_runs && (!is_replaced || has_last_users)) {
        const struct manifest *later = a->runs[i].manifest;

        if (!later || !manifest_same_cluster(later, run))
            continue;
        has_last_users &= !later->users.name;
        is_replaced |= later->ended_ms < start_ms && replaces(later, run) &&
                       (!needs_barrier || !run->barrier_ms || later->barrier_ms);
    }
    return is_replaced && !has_last_users;
}

static void mark(const struct catalog *a, const struct manifest *run, bool *is_needed)
{
    is_needed[catalog_run_of(a, run->run, &run->sum) - a->runs] = true;
}

static bool mark_ancestors(struct catalog *a, bool *is_needed)
{
    for (size_t i = a->n_runs; i-- > 0;) {
        const struct manifest *run = is_needed[i] ? a->runs[i].manifest : NULL;
        struct link parent;

        for (size_t j = 0; run && j < run->n_parts; j++) {
            if (run->parts[j].parent == 0)
                continue;
            if (!catalog_parent(a, (struct link){run, &run->parts[j]}, &parent))
                return false;
            mark(a, parent.run, is_needed);
        }
    }
    return true;
}

bool retain_mark_rest(struct catalog *a, bool *is_needed)
{
    for (size_t i = a->n_runs; i-- > 0;) {
        const struct manifest *run = catalog_at(a, i);

        if (run && !key_range_is_all(&run->keys))
            is_needed[i] |= !is_superseded(a, i, UINT64_MAX, false);
    }
    return mark_ancestors(a, is_needed);
}

/* It looks at all buckets of those runs, so that their chains end together. */
bool retain_ends_chain(const struct cli *cli, struct catalog *a, const struct manifest *parent)
{
    bool *is_needed = window_ms(cli) > 0 ? calloc(a->n_runs, sizeof(bool)) : NULL, ends;
    uint64_t start_ms = time_ago(cli, window_ms(cli));

    if (!is_needed)
        return false;
    mark(a, parent, is_needed);
    ends = !mark_ancestors(a, is_needed);
    for (size_t i = 0; i < a->n_runs; i++)
        ends |= is_needed[i] && a->runs[i].manifest->ended_ms < start_ms;
    free(is_needed);
    return ends;
}

/* A restore takes strong buckets back to the last barrier, so that stays while barriers are in
 * use. */
static bool mark_window(struct catalog *a, uint64_t start_ms, bool *is_needed)
{
    bool needs_barrier = false;

    for (size_t i = a->n_runs; i-- > 0;) {
        const struct manifest *run = catalog_at(a, i);

        if (!run) /* its chain is unknown */
            return false;
        if (run->ended_ms >= start_ms || i + 1 == a->n_runs)
            needs_barrier |= run->barrier_ms || run->is_torn;
        is_needed[i] = !is_superseded(a, i, start_ms, needs_barrier);
    }
    return mark_ancestors(a, is_needed);
}

/* The runs of another backup may supersede the one on which a follower's log still builds. */
static bool mark_bases(struct catalog *a, uint64_t start_ms, bool *is_needed)
{
    CLEANUP(log_close) struct log log = {0};

    if (!log_open(&log, a) || !log_find_windows(&log))
        return false;
    log_mark_bases(&log, start_ms, is_needed);
    return mark_ancestors(a, is_needed);
}

static bool are_intact(struct catalog *a, const bool *is_needed)
{
    for (size_t i = 0; i < a->n_runs; i++) {
        const struct manifest *run = a->runs[i].manifest;

        if (!is_needed[i] || run->archive_id)
            continue;
        if (run->users.name && !catalog_glance(a, run, &run->users))
            return false;
        for (size_t j = 0; j < run->n_parts; j++) {
            if (!catalog_glance(a, run, &run->parts[j].lines))
                return false;
        }
    }
    return true;
}

/* ---- deleting ------------------------------------------------------------------------------ */

static bool hide(struct place *p, const char *run)
{
    struct text path = place_path(p, run);

    if (interrupted())
        return place_fail(p, "interrupted");
    if (p->remote)
        return place_put(p, text_format("%s/" CATALOG_DELETED, run).s, slice_str(CATALOG_MARK));
    if (rename(path.s, text_format("%s" HIDDEN_SUFFIX, path.s).s) == 0 &&
        (file_sync_dir(p->path) == 0 || errno == EINVAL))
        return true;
    return place_fail(p, "cannot delete %s: %s", path.s, strerror(errno));
}

static bool is_garbage(const struct listing *all, const char *folder, uint64_t abandoned_ms)
{
    uint64_t began_ms = catalog_remote_run_ms(folder);

    if (fnmatch(CATALOG_RUN_PREFIX "[0-9][0-9][0-9][0-9][0-9][0-9]*", folder, 0) != 0)
        return false;
    return fnmatch("*" HIDDEN_SUFFIX, folder, 0) == 0 ||
           listing_find(all, text_format("%s/" CATALOG_DELETED, folder).s) ||
           (began_ms > 0 && began_ms < abandoned_ms &&
            !listing_find(all, text_format("%s/" CATALOG_COMPLETE, folder).s));
}

/* Removes the files of hidden runs and of abandoned uploads. What hides a run goes last. In a
 * run that was copied to a remote it stays: an empty folder would look like a damaged run. */
static bool sweep(struct place *p, uint64_t abandoned_ms)
{
    CLEANUP(listing_deinit) struct listing all = {0}, files = {0}, markers = {0};

    if (!place_list(p, "", CATALOG_RUN_PREFIX, &all))
        return false;
    for (size_t i = 0; i < all.n; i++) {
        const char *name = all.at[i].name;
        struct text folder = place_folder_of(name);
        bool is_marker = fnmatch("*/" CATALOG_DELETED, name, 0) == 0;

        if (all.at[i].is_folder || !is_garbage(&all, folder.s, abandoned_ms) ||
            (is_marker && catalog_remote_run_ms(folder.s) == 0))
            continue;
        if (!listing_add(is_marker ? &markers : &files, name, 0))
            return place_fail(p, "out of memory");
    }
    return place_remove(p, &files) && place_remove(p, &markers);
}

static bool prune(const struct cli *cli, struct catalog *a, bool *is_needed)
{
    uint64_t start_ms = time_ago(cli, window_ms(cli));
    size_t n_hidden = 0;

    if (!mark_window(a, start_ms, is_needed) ||
        (memchr(is_needed, 0, a->n_runs) &&
         !(mark_bases(a, start_ms, is_needed) && are_intact(a, is_needed))))
        return false;
    for (size_t i = a->n_runs; i-- > 0;) {
        if (!is_needed[i] && !hide(&a->place, a->runs[i].name))
            return catalog_fail(a, "%s", a->place.why.s);
        n_hidden += !is_needed[i];
    }
    if (!sweep(&a->place, time_ago(cli, max_u64(window_ms(cli), ABANDONED_MS))))
        return catalog_fail(a, "%s", a->place.why.s);
    if (n_hidden > 0 && cli_talks(cli))
        printf("Deleted %s older than %s.\n", text_counted(n_hidden, "run").s,
               cli->opt.of[OPT_RETAIN]);
    return true;
}

/* The catalog is listed again, since it still has the runs that were just deleted. */
static bool prune_log(const struct cli *cli, struct catalog *a, const char *path)
{
    CLEANUP(log_close) struct log log = {0};

    if (!listing_find(&a->files, LOG_FOLDER))
        return true;
    catalog_close(a);
    return catalog_open(a, path) && log_open(&log, a) &&
           log_prune(&log, time_ago(cli, ABANDONED_MS));
}

int retain_apply(const struct cli *cli, const char *path)
{
    CLEANUP(catalog_close) struct catalog a = {0};
    bool is_done = window_ms(cli) == 0;

    if (!is_done && catalog_open(&a, path)) {
        bool *is_needed = calloc(a.n_runs + 1, sizeof(*is_needed));

        is_done = is_needed ? prune(cli, &a, is_needed) : catalog_fail(&a, "out of memory");
        free(is_needed);
        is_done = is_done && prune_log(cli, &a, path);
    }
    if (is_done)
        return CLI_OK;
    fflush(stdout);
    return report_exit(interrupted() ? CLI_OK : CLI_ERROR,
                       "backup: the run is complete, but --retain has stopped: %s.", a.why.s);
}
