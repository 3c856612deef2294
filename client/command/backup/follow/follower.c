/* follower: see follower.h. */
#include "client/command/backup/follow/follower.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <poll.h>
#include <sys/random.h>
#include <unistd.h>

#include "client/command/backup/cmd_backup.h"
#include "client/command/backup/last_backup.h"
#include "client/command/shared/backups/backup_args.h"
#include "client/command/shared/backups/log_reader.h"
#include "client/command/shared/backups/staging.h"
#include "proto/base/number.h"
#include "proto/tls/secret_file.h"

#define SECOND_MS 1000u
#define ROUND_LEAD_MS 300u /* a round begins this long before its block ends */
#define BLOCK_BYTES (4u << 20)
#define BATCH_EVENTS 256u
#define IDLE_MS 10
#define RUN_EVERY_MS 300000u
#define WARN_LAG_MS 30000u
#define REPORT_EVERY_MS 60000u
#define STOP_NS 5000000000ull  /* for a last round after a signal, and as much again to store it */
#define REQUESTS_MAX 65536u    /* one waits for each bucket at each worker of each node */
#define AHEAD_BYTES (4u << 20) /* that each watch reads ahead */
#define FOLLOW_OVERFLOW (-2)   /* an outcome of follower_tick: the session ends */

int follower_out_of_memory(void)
{
    return report_exit(CLI_ERROR, "backup: out of memory");
}

void follower_say(struct follower *f, struct text text)
{
    progress_clear(&f->progress);
    if (cli_talks(f->cli))
        layout_words("", 0, "%s", text.s);
    fflush(stdout);
}

static uint64_t next_second_ms(uint64_t ms)
{
    return ms - ms % SECOND_MS + SECOND_MS;
}

static bool are_apart(uint64_t a_ms, uint64_t b_ms)
{
    return min_u64(a_ms - b_ms, b_ms - a_ms) > SECOND_MS;
}

/* ---- blocks -------------------------------------------------------------------------------- */

static int write_block(struct follower *f, bool is_point, bool begins_folder)
{
    CLEANUP(buf_deinit) struct buf frames = {0};
    struct session *s = &f->session;
    json_t *lacks = json_object_size(s->lacks) > 0 ? s->lacks : NULL;
    json_auto_t *header = json_pack(
        "{si sI sb sI sI sI sO* sO* sO* s[]}", "format", lacks ? LOG_FORMAT : LOG_FORMAT_COMPLETE,
        "block", (json_int_t)++s->n_blocks, "point", is_point, "point_ms", (json_int_t)s->point_ms,
        "caught_up_ms", (json_int_t)s->point_caught_up_ms, "whole_ms",
        (json_int_t)s->whole.point_ms, "torn", whole_is_torn(f) ? json_true() : NULL, "lacks",
        lacks, "gaps", begins_folder ? s->gaps : NULL, "buckets");
    json_t *entries = json_object_get(header, "buckets");

    if (!entries || !buckets_pack(s, begins_folder, entries, &frames))
        return follower_out_of_memory();
    if (!is_point && !begins_folder && !s->has_stopped && json_array_size(entries) == 0) {
        s->n_blocks--;
        return CLI_OK;
    }
    if ((begins_folder && json_object_set_new(header, "base",
                                              json_pack("{ss sI}", "sha256", s->base.sum.hex,
                                                        "from", (json_int_t)s->base.from)) < 0) ||
        !log_writer_add(&f->writer, &s->folder, begins_folder,
                        &(struct block){header, buf_slice(&frames)}))
        return follower_out_of_memory();
    log_writer_pump(&f->writer, false);
    return f->writer.n_waiting < LOG_WRITER_BYTES_MAX ? CLI_OK : FOLLOW_OVERFLOW;
}

/* The round with which all buckets have caught up, apart from those that are behind. 0: there is no
 * restore point. A window begins only with all buckets. */
static uint64_t caught_up_ms(const struct session *s, bool begins_window)
{
    uint64_t ms = UINT64_MAX;
    bool has_behind = false, has_watched = false;

    for (const struct followed *b = s->buckets; b; b = b->next) {
        if (b->is_gone)
            continue;
        if (buckets_is_behind(b)) {
            has_behind = true;
        } else {
            has_watched |= b->feed != 0;
            ms = min_u64(ms, b->caught_up_ms);
        }
    }
    if (s->is_changing || (has_behind && (begins_window || !has_watched)))
        return 0;
    return min_u64(ms, s->round_ms);
}

/* Sets *ret_has_gap if the point ends a gap, which the first block of a folder has to record. */
static int make_point(struct follower *f, uint64_t round_ms, bool begins_window, bool *ret_has_gap)
{
    struct session *s = &f->session;
    size_t n_gaps = json_array_size(s->gaps);
    bool is_whole;
    int code = whole_confirm(f, &is_whole);

    if (code != CLI_OK)
        return code;
    if (!gaps_note_point(s, begins_window, is_whole))
        return follower_out_of_memory();
    s->window_ms = begins_window ? s->block_ms : s->window_ms;
    s->point_ms = s->block_ms;
    s->point_caught_up_ms = round_ms;
    *ret_has_gap = json_array_size(s->gaps) > n_gaps;
    return CLI_OK;
}

/* `is_over`: the block has all that was read before block_ms. A run starts a folder if it can, so
 * that a restore from it replays no more than it must. */
static int end_block(struct follower *f, bool is_over)
{
    struct session *s = &f->session;
    bool begins_window = s->is_window_over || s->block_ms > s->point_ms + LOG_GAP_MS;
    uint64_t round_ms = is_over ? caught_up_ms(s, begins_window) : 0;
    bool is_point, begins_run, begins_folder, has_gap = false;
    int code;

    if (round_ms && s->awaited.run && round_ms >= s->awaited.round_ms) {
        s->base = s->awaited;
        s->awaited.run = 0;
    }
    is_point = s->base.run && round_ms + LOG_LAG_MS >= s->block_ms;
    begins_window &= is_point;
    code = is_point ? make_point(f, round_ms, begins_window, &has_gap) : CLI_OK;
    if (code != CLI_OK)
        return code;
    begins_run = is_over && runs_is_due(f);
    begins_folder = s->n_blocks == 0 || begins_window || has_gap ||
                    (is_point && (begins_run || s->base.run != s->folder.base));
    s->whole.is_resting &= !is_over;
    if (begins_folder) {
        s->folder.number++;
        s->folder.window += begins_window;
        s->folder.first_ms = s->block_ms;
        s->folder.base = s->base.run;
        s->folder.base_nonce = s->base.nonce;
    }
    code = write_block(f, is_point, begins_folder);
    return code == CLI_OK && begins_run ? runs_start(f) : code;
}

/* Returns the wall clock. After a step, no time that was noted before it counts. */
static uint64_t read_clock(struct follower *f)
{
    struct session *s = &f->session;
    uint64_t now_ms, steady_ms;

    do { /* a pause between the readings is no step */
        steady_ms = clock_ms();
        now_ms = clock_wall_ms();
    } while (clock_ms() > steady_ms + 1);
    if (are_apart(now_ms - steady_ms, f->clock_offset_ms)) {
        progress_clear(&f->progress);
        report("backup: warning: this machine's clock has jumped from %s to %s.",
               text_moment(steady_ms + f->clock_offset_ms).s, text_moment(now_ms).s);
        s->is_window_over = true;
        s->round_ms = s->next_round_ms = s->base.round_ms = s->awaited.round_ms = 0;
        s->whole.point_ms = 0;
        for (struct followed *b = s->buckets; b; b = b->next)
            b->round_ms = b->caught_up_ms = 0;
        s->block_ms = next_second_ms(now_ms);
    }
    f->clock_offset_ms = now_ms - steady_ms;
    return now_ms;
}

int follower_tick(struct follower *f)
{
    struct session *s = &f->session;
    uint64_t now_ms = read_clock(f);
    int code;

    if (now_ms < s->block_ms)
        return s->n_line_bytes < BLOCK_BYTES ? CLI_OK : end_block(f, false);
    code = s->has_buckets ? end_block(f, true) : CLI_OK;
    s->block_ms = next_second_ms(now_ms);
    return code;
}

/* ---- rounds -------------------------------------------------------------------------------- */

/* The watches stand still meanwhile. So those that are catching up then get as much time, up to a
 * second. Otherwise a slow round would leave them one step before the next. */
static int begin_round(struct follower *f)
{
    struct session *s = &f->session;
    uint64_t now_ms = read_clock(f), offset_ms = f->clock_offset_ms, start_ms = clock_ms();
    int code;

    if (now_ms < s->next_round_ms || (s->is_in_round && start_ms < s->yield_ms))
        return CLI_OK;
    s->next_round_ms = next_second_ms(now_ms + ROUND_LEAD_MS) - ROUND_LEAD_MS;
    code = follower_tick(f);
    if (code == CLI_OK)
        code = whole_read(f);
    if (code == CLI_OK)
        code = buckets_refresh(f);
    if (code == CLI_OK)
        code = whole_cover(f);
    s->yield_ms = clock_ms() + min_u64(clock_ms() - start_ms, SECOND_MS);
    if (code != CLI_OK || are_apart(offset_ms, f->clock_offset_ms))
        return code == FOLLOW_AGAIN ? CLI_OK : code;
    buckets_sync(s, now_ms);
    s->round_ms = now_ms;
    if (s->ended.run) {
        s->awaited = s->ended;
        s->awaited.round_ms = now_ms;
    }
    s->ended.run = 0;
    f->is_round_open = true;
    return CLI_OK;
}

static void end_round(struct follower *f)
{
    f->is_round_open = false;
    f->trouble.s[0] = '\0';
    malloc_trim(0); /* or the heap would stay as large as the largest backlog */
}

/* ---- the lag ------------------------------------------------------------------------------- */

/* Also with --quiet, and repeatedly: a backup must not stall in silence. */
static void warn_of_lag(struct follower *f, uint64_t lag_ms)
{
    const struct log_writer *w = &f->writer;
    const char *why = *w->why.s ? w->why.s : f->trouble.s;
    const char *why_torn = f->session.whole.why.s;
    bool is_overdue = f->has_run && clock_ms() - f->first_run_ms >= WARN_LAG_MS;
    bool is_behind = *w->why.s || (w->point_ms ? lag_ms >= WARN_LAG_MS : *why || is_overdue);

    if (is_behind ? f->warned_ms && clock_ms() - f->warned_ms < REPORT_EVERY_MS : !f->warned_ms)
        return;
    progress_clear(&f->progress);
    f->warned_ms = is_behind ? clock_ms() : 0;
    if (!*why)
        why = *why_torn ? why_torn : w->upload.pid ? "the remote is slow" : "it has not caught up";
    if (!is_behind)
        report("backup: the backup is making progress again.");
    else if (!w->point_ms)
        report("backup: warning: there is no restore point yet: %s. Retrying.", why);
    else
        report("backup: warning: the backup is %s behind: %s. Retrying.",
               text_seconds(lag_ms / SECOND_MS).s, why);
}

/* The time for which restore points have not been whole, although they should be. */
static uint64_t whole_lag_ms(const struct follower *f)
{
    const struct session *s = &f->session;

    return whole_is_torn(f) ? 0 : s->point_ms - max_u64(s->whole.point_ms, s->window_ms);
}

static void report_lag(struct follower *f)
{
    const struct log_writer *w = &f->writer;
    uint64_t lag_ms = minus_u64(clock_wall_ms(), w->caught_up_ms);
    struct text line;

    warn_of_lag(f, max_u64(lag_ms, whole_lag_ms(f)));
    last_backup_report_point(f->cli, minus_u64(w->caught_up_ms, whole_lag_ms(f)), &f->reported_ms);
    if (w->point_ms == f->said_point_ms)
        return;
    line = text_format("Restorable up to %s: lag %s, %s.", text_moment(w->point_ms).s,
                       text_us(lag_ms * 1000).s, text_counted(f->n_changes, "change").s);
    if (cli_is_json(f->cli)) {
        (void)cli_json_print(
            f->cli,
            FIELDS({field_int("point_ms", w->point_ms), field_int("caught_up_ms", w->caught_up_ms),
                    field_int("whole_ms", w->whole_ms), field_int("lag_ms", lag_ms),
                    field_int("changes", f->n_changes)}));
        fflush(stdout);
    } else if (f->progress.shown) {
        progress_text(&f->progress, -1, line.s);
    } else if (!f->said_point_ms || clock_ms() - f->said_ms >= REPORT_EVERY_MS) {
        follower_say(f, line);
        f->said_ms = clock_ms();
    }
    f->said_point_ms = w->point_ms;
}

/* ---- sessions ------------------------------------------------------------------------------ */

static int turn(struct follower *f)
{
    struct session *s = &f->session;
    size_t n = 0;
    int code = runs_poll(f);

    if (code == CLI_OK)
        code = begin_round(f);
    if (code == CLI_OK && s->has_buckets)
        code = buckets_take(s, &n);
    if (code == CLI_OK)
        code = follower_tick(f);
    if (code == CLI_OK && f->is_round_open && !s->is_in_round)
        end_round(f);
    log_writer_pump(&f->writer, interrupted());
    report_lag(f);
    /* Between rounds, a short sleep lets the nodes answer with many changes at once. */
    if (s->is_in_round ? n == 0 : n < BATCH_EVENTS)
        (void)poll(&(struct pollfd){.fd = quoit_fd(f->cli->q), .events = POLLIN},
                   s->is_in_round ? 1 : 0, IDLE_MS);
    return code;
}

static bool is_to_stop(void *follower)
{
    const struct follower *f = follower;

    return interrupt_is_older(STOP_NS) || (interrupted() && !f->has_run);
}

static bool is_point_whole(const struct follower *f)
{
    return f->session.whole.point_ms == f->session.point_ms || whole_is_torn(f);
}

static bool has_point_after(const struct follower *f, uint64_t ms)
{
    const struct session *s = &f->session;

    return s->point_caught_up_ms >= ms && json_object_size(s->lacks) == 0 && is_point_whole(f);
}

/* After a signal it goes on until a whole point has all that was written before that. */
static int run_session(struct follower *f, uint32_t number, uint64_t *stop_ms)
{
    struct session *s = &f->session;
    int code = CLI_OK;

    *s = (struct session){.folder.session = number, .is_stale = true};
    if (getrandom(&s->folder.nonce, sizeof(s->folder.nonce), 0) < 0)
        s->folder.nonce = (uint32_t)clock_ns();
    f->wants_run = true;
    while (code == CLI_OK && !is_to_stop(f) && !has_point_after(f, *stop_ms)) {
        if (interrupted() && *stop_ms == UINT64_MAX)
            *stop_ms = s->next_round_ms = clock_wall_ms();
        code = turn(f);
    }
    if (code == CLI_OK && s->point_ms) {
        s->has_stopped = true;
        log_writer_seal(&f->writer);
        code = write_block(f, false, false);
        if (code == CLI_OK && !log_writer_end(&f->writer, s->folder, s->point_ms))
            code = follower_out_of_memory();
    }
    progress_clear(&f->progress);
    f->has_ended_whole = is_point_whole(f);
    buckets_deinit(s);
    json_decref(s->lacks);
    json_decref(s->gaps);
    return code;
}

/* Only if the command goes on afterwards does it wait for a place that fails. */
static void drain(struct follower *f, bool goes_on)
{
    while (f->writer.n_waiting > 0 && !interrupt_is_older(2 * STOP_NS) &&
           (goes_on || interrupted() || !*f->writer.why.s)) {
        log_writer_pump(&f->writer, true);
        report_lag(f);
        poll(NULL, 0, IDLE_MS);
    }
    progress_clear(&f->progress);
    background_stop(&f->run);
}

static int follow(struct follower *f, uint32_t session)
{
    uint64_t stop_ms = UINT64_MAX;
    int code;

    follower_say(f, text_format("Following the changes. Restore points begin after the next run."));
    do {
        code = run_session(f, session++, &stop_ms);
        if (code == FOLLOW_OVERFLOW)
            report(
                "backup: warning: %s of changes are waiting for %s. The log will have a gap, and "
                "goes on after a new run once they are stored.",
                text_bytes(f->writer.n_waiting).s, f->path);
        drain(f, code == FOLLOW_OVERFLOW);
    } while (code == FOLLOW_OVERFLOW && !interrupted());
    if (code > CLI_OK)
        return code;
    if (!f->writer.point_ms)
        return report_exit(CLI_INTERRUPTED, "backup: interrupted before the first restore point.");
    if (f->writer.caught_up_ms < stop_ms)
        return report_exit(CLI_PARTIAL, "backup: stopped, but changes since %s may be missing.",
                           text_moment(f->writer.caught_up_ms).s);
    if (!f->has_ended_whole)
        return report_exit(CLI_PARTIAL,
                           "backup: stopped, but the last restore point is not whole, so strong "
                           "buckets may lack recent changes.");
    follower_say(f, text_format("Stopped. The last restore point is %s.",
                                text_moment(f->writer.point_ms).s));
    return CLI_OK;
}

/* ---- the start ----------------------------------------------------------------------------- */

/* Child processes do not inherit this kind of lock, so it ends with the follower. */
static int lock(const struct follower *f, int *ret_fd)
{
    if (secret_file_make_folder(place_path(&f->writer.place, LOG_FOLDER).s) == 0)
        *ret_fd = open(place_path(&f->writer.place, LOG_FOLDER "/lock").s,
                       O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (*ret_fd >= 0 && lockf(*ret_fd, F_TLOCK, 0) == 0)
        return CLI_OK;
    if (*ret_fd >= 0 && (errno == EAGAIN || errno == EACCES))
        return report_exit(CLI_CONFLICT, "backup: another backup is writing to %s, with --follow.",
                           f->path);
    return report_exit(CLI_ERROR, "backup: cannot lock the folder %s: %s.", f->path,
                       strerror(errno));
}

/* A run that is begun and given up refuses a wrong place before the log is written there. */
static int open_place(struct follower *f, uint32_t *ret_session, int *ret_lock_fd)
{
    CLEANUP(catalog_close) struct catalog a = {0};
    CLEANUP(staging_deinit) struct staging staging = STAGING_NONE;
    CLEANUP(log_close) struct log log = {0};
    const struct manifest *last;
    int code;

    backup_args_warn_of_place(f->path);
    code = staging_begin(&staging, &a, f->path);
    if (code != CLI_OK)
        return code;
    if (!log_open(&log, &a))
        return report_exit(CLI_ERROR, "backup: %s.", a.why.s);
    if (!place_open(&f->writer.place, f->path))
        return report_exit(CLI_ERROR, "backup: %s.", f->writer.place.why.s);
    last = catalog_manifest(&a, 0);
    f->cluster = text_format("%s", last ? last->cluster : "");
    *ret_session = log.n_folders > 0 ? log.folders[log.n_folders - 1].session + 1 : 1;
    return f->writer.place.remote ? CLI_OK : lock(f, ret_lock_fd);
}

static int read_options(struct follower *f)
{
    const char *every = f->cli->opt.of[OPT_CONSISTENT_EVERY];

    f->is_consistent = !every || strcmp(every, "off") != 0;
    if (every && f->is_consistent &&
        (text_duration_ms(every, &f->every_ms) < 0 || f->every_ms < SECOND_MS))
        return report_usage(f->cli, "--consistent-every %s: a time from 1s, like 5m, or off",
                            text_safe(every).s);
    if (!f->is_consistent && f->cli->opt.of[OPT_CONSISTENT])
        return report_usage(f->cli, "--consistent contradicts --consistent-every off");
    return cli_check_options(f->cli, "backup --follow",
                             OPTIONS(OPT_FOLLOW, OPT_CONSISTENT, OPT_CONSISTENT_EVERY, OPT_RETAIN,
                                     OPT_YES, OPT_FULL, OPT_NO_USERS));
}

int cmd_backup_follow(struct cli *cli, const char *path)
{
    struct follower f = {.cli = cli, .path = path, .writer.cli = cli, .every_ms = RUN_EVERY_MS};
    int code = read_options(&f), lock_fd = -1;
    struct quoit_config of_runs = cli->config;
    uint32_t session = 0;

    cli->config.max_requests = REQUESTS_MAX;
    cli->config.max_bytes = AHEAD_BYTES;
    if (code == CLI_OK)
        code = backup_connect(cli);
    cli->config = of_runs;
    if (code == CLI_OK)
        code = open_place(&f, &session, &lock_fd);
    if (code == CLI_OK) {
        if (quoit_time_ms(cli->q) && are_apart(quoit_time_ms(cli->q), clock_wall_ms()))
            report("backup: warning: restore points go by this machine's clock, which shows %s, "
                   "while the cluster's shows %s.",
                   text_moment(clock_wall_ms()).s, text_moment(quoit_time_ms(cli->q)).s);
        f.clock_offset_ms = clock_wall_ms() - clock_ms();
        progress_init(&f.progress, cli, "backup");
        interrupt_catch_all(true); /* timeout(1) sends its signal twice */
        quoit_stop_when(cli->q, is_to_stop, &f);
        code = follow(&f, session);
        quoit_stop_when(cli->q, NULL, NULL);
    }
    log_writer_deinit(&f.writer);
    if (lock_fd >= 0)
        close(lock_fd);
    return code;
}
