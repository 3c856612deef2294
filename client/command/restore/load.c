/* load: creates the buckets of a restore, and loads their records.
 *
 * A record is written with its original expiry time, even if that has passed: the put then deletes
 * what an earlier run stored under its key. The change feed is enabled last, because it slows down
 * puts, and no consumer can have a resume token for it yet.
 */
#include <errno.h>
#include <poll.h>

#include "client/command/restore/restore.h"
#include "client/command/shared/backups/replay.h"
#include "client/command/shared/schema/archive_marks.h"
#include "client/command/shared/text/ttl.h"
#include "client/command/shared/transfer/fencing_token_check.h"
#include "client/command/shared/transfer/sender.h"
#include "proto/base/number.h"
#include "proto/level.h"
#include "proto/standby_progress.h"

#define LOAD_CHECK_MS 100u   /* between two looks at the cluster's time */
#define LOAD_SHOW_LINES 256u /* between two looks at the clock, for the progress line */

struct filling {
    struct restore *r;
    struct target *t;
    struct sender sender;
    struct rejects rejects;
    uint64_t n_lines, n_closed;
    int error; /* errno of the walk for deletes, or 0 */
};

/* ---- the bucket ---------------------------------------------------------------------------- */

/* --keep is left off, since it would drop old periods at once. */
static int create(const struct restore *r, const struct target *t, struct quoit_buckets *told,
                  struct quoit_result *ret)
{
    struct quoit *q = r->cli->q;
    const struct definition *d = &t->definition;
    struct quoit_bucket bucket = {.kind = d->kind, .name = t->name, .ttl_ms = d->ttl_ms};
    struct quoit_policy policy = d->policy;
    struct quoit_layout layout = definition_layout(d);

    layout.policy = d->scheme ? &policy : NULL;
    policy.keep_ms = 0;
    if (t->existed)
        return quoit_buckets(q, QUOIT_BUCKET_SET, &bucket, told, NULL, ret);
    if (d->standby_tenants.n > 0 && r->level >= LEVEL_STANDBY_ROLES) /* see tenants.c */
        quoit_set_mirror(q, STANDBY_LOADER);
    quoit_bucket_create(q, &bucket, &layout, told, NULL, ret);
    quoit_set_mirror(q, 0);
    return ret->code;
}

/* The mark changes what Redis clients see. So a bucket gets it only under its old name, and only
 * while it is empty. */
static int mark_for_redis(struct restore *r, const struct target *t)
{
    struct quoit_bucket bucket = {.id = t->id, .name = t->name};
    struct quoit_result result;

    if (!t->definition.is_redis || t->there.is_redis)
        return CLI_OK;
    if (!strcmp(t->name, target_last(t).part->bucket) &&
        !(t->existed && (t->has_records || restore_is_partial(r)))) {
        int rc = quoit_buckets(r->cli->q, QUOIT_BUCKET_REDIS_ON, &bucket, NULL, NULL, &result);

        if (rc == 0)
            return CLI_OK;
        if (rc != -QUOIT_ERR_LEVEL_LOW && rc != -QUOIT_ERR_UNSUPPORTED && rc != -QUOIT_ERR_DENIED &&
            rc != -QUOIT_ERR_REFUSED)
            return outcome_failed(r, text_format("marking %s as a Redis database", t->name).s,
                                  &result);
    }
    outcome_note(r,
                 "the bucket %s is not marked as a Redis database, as it was in the backup: `quoit "
                 "admin bucket set %s --redis-database on` marks it",
                 t->name, t->name);
    return CLI_OK;
}

int load_create_bucket(struct restore *r, struct target *t)
{
    struct quoit_buckets told = {.size = sizeof(told)};
    struct quoit_result result;

    if (t->existed && !t->gets_ttl)
        return mark_for_redis(r, t);
    if (create(r, t, &told, &result) < 0 ||
        quoit_bucket_id(r->cli->q, t->name, &t->id, NULL, &result) < 0)
        return outcome_failed(r, text_format("creating the bucket %s", t->name).s, &result);
    t->has_ttl = t->definition.ttl_ms > 0;
    t->gets_feed = t->definition.feed_ms > 0 && (t->gets_feed || !t->existed);
    return mark_for_redis(r, t);
}

void load_note_omissions(struct restore *r, const struct target *t)
{
    if (t->existed ? t->lacks_keep : t->definition.policy.keep_ms > 0)
        outcome_note(r,
                     "the bucket %s keeps all its periods, so that none is dropped at once; `quoit "
                     "admin bucket set %s --keep %s` restores the retention",
                     t->name, t->name, ttl_typed(t->definition.policy.keep_ms).s);
    if (!t->existed && r->bucket && cli_logs_in(r->cli))
        outcome_note(r,
                     "-b restores no roles, so the bucket %s gets none of its former grants: "
                     "`quoit admin role grant` gives them",
                     t->name);
}

static int finish_bucket(struct restore *r, const struct target *t)
{
    struct quoit_bucket bucket = {.id = t->id, .name = t->name};
    struct quoit_result result;

    if (t->gets_feed &&
        quoit_bucket_set_feed(r->cli->q, &bucket, t->definition.feed_ms, NULL, NULL, &result) < 0)
        return outcome_failed(r, text_format("turning on the change feed of %s", t->name).s,
                              &result);
    return CLI_OK;
}

/* ---- the cluster's time -------------------------------------------------------------------- */

uint64_t load_wait_ms(const struct restore *r, const struct target *t)
{
    uint64_t now_ms = quoit_time_ms(r->cli->q);

    if (t->definition.kind != QUOIT_BUCKET_STRONG || now_ms == 0)
        return 0;
    return fencing_wait_ms(t->newest_ms, now_ms);
}

static void wait_for_time(struct restore *r, const struct target *t)
{
    uint64_t left_ms;

    while (!interrupted() && (left_ms = load_wait_ms(r, t)) > 0) {
        progress_text(
            &r->progress, -1,
            text_format("waiting %s for the cluster's time", text_seconds(left_ms / 1000 + 1).s).s);
        poll(NULL, 0, (int)min_u64(left_ms, LOAD_CHECK_MS));
    }
}

/* ---- the records --------------------------------------------------------------------------- */

static bool on_line(void *ctx, const struct line_record *record, bool is_delete)
{
    struct filling *f = ctx;
    struct restore *r = f->r;
    const struct delta *delta = &f->t->delta;

    f->n_lines++;
    if (definition_closes(&f->t->definition, record->key))
        f->n_closed += !is_delete;
    else if (is_delete && !delta->is_made)
        sender_del(&f->sender, f->n_lines, record);
    else if (!delta->is_made || delta_has_line(delta, f->n_lines))
        sender_add(&f->sender, f->n_lines, record, (struct slice){0});
    if (f->n_lines % LOAD_SHOW_LINES == 0) {
        uint64_t n = r->n_passed + f->n_lines;

        progress_show(&r->progress, (double)n / (double)r->n_lines, n,
                      (double)n * 1e3 / (double)(clock_ms() - r->start_ms + 1));
    }
    return !f->sender.stopped && !interrupted();
}

static bool on_compared(void *ctx, enum diff_kind kind, uint64_t line,
                        const struct line_record *key)
{
    struct filling *f = ctx;

    (void)line;
    if (delta_deletes(f->r, kind))
        sender_del(&f->sender, ++f->n_lines, key);
    return !f->sender.stopped && !interrupted();
}

static int judge(struct filling *f, bool is_read)
{
    struct restore *r = f->r;
    const char *name = f->t->name;

    progress_clear(&r->progress);
    if (interrupted())
        return CLI_INTERRUPTED;
    if (f->sender.stopped)
        return report_exit(CLI_PARTIAL,
                           "restore: the bucket %s accepts no more records: %s. `quoit admin "
                           "status` suggests a fix.",
                           name, f->sender.stop_text);
    if (!is_read)
        return report_exit(CLI_ERROR, "restore: %s.", r->catalog.why.s);
    if (f->error)
        return delta_failed(r, f->error);
    if (f->sender.n_spared > 0)
        outcome_note(r, "the bucket %s keeps %s written during the restore", name,
                     text_counted(f->sender.n_spared, "record").s);
    if (f->n_closed > 0)
        outcome_note(
            r, "%s of the bucket %s were skipped: their partitions were dropped during the backup",
            text_counted(f->n_closed, "record").s, name);
    if (f->t->n_failed > 0)
        outcome_note(r, "the bucket %s rejected %s; the first has the key %s: %s", name,
                     text_counted(f->t->n_failed, "record").s, f->sender.refused_key,
                     f->rejects.named[0].text);
    return CLI_OK;
}

static int send_lines(struct filling *f)
{
    struct restore *r = f->r;
    struct target *t = f->t;
    bool is_read;

    f->sender.q = r->cli->q;
    f->sender.bucket = t->id;
    f->sender.loading = &t->definition.standby_tenants;
    f->sender.life.forever = t->has_ttl;
    if (r->mode == RESTORE_MISSING)
        f->sender.guard = (t->existed ? t->there.kind : t->definition.kind) == QUOIT_BUCKET_STRONG
                              ? SENDER_IF_ABSENT
                              : SENDER_READS_FIRST;
    is_read =
        (t->delta.is_made && t->delta.n_puts == 0) || replay(&r->catalog, &t->chain, on_line, f);
    if (is_read && t->delta.n_deletes > 0 && !record_diff_walk(t->delta.diff, on_compared, f))
        f->error = errno;
    sender_finish(&f->sender);
    r->n_passed += t->n_lines;
    t->n_puts = f->sender.stored - f->sender.n_deleted;
    t->n_deletes = f->sender.n_deleted;
    t->n_expired = f->sender.n_expired;
    t->n_failed = rejects_all(&f->rejects) + f->sender.n_left;
    return judge(f, is_read);
}

/* A new bucket has got the archive marks with its definition. */
static int carry_marks(struct restore *r, const struct target *t)
{
    struct quoit_result result;

    if (t->existed && key_range_is_all(&r->keys) &&
        marks_carry(r->cli->q, t->id, &t->definition.policy, &t->there.policy, &result) < 0)
        return outcome_failed(r, "marking the archived periods", &result);
    return CLI_OK;
}

int load_bucket(struct restore *r, struct target *t)
{
    struct filling f = {.r = r, .t = t};
    int code;

    r->progress.what = t->name;
    wait_for_time(r, t);
    code = delta_is_needed(r, t) && !t->delta.is_made ? delta_make(r, t) : CLI_OK;
    if (code != CLI_OK)
        return code;
    if (rejects_init(&f.rejects, 1) < 0 ||
        sender_init(&f.sender, r->in_flight, r->cli->config.timeout_ms, &f.rejects) < 0)
        code = report_exit(CLI_ERROR, "restore: out of memory");
    else
        code = interrupted() ? CLI_INTERRUPTED : send_lines(&f);
    sender_deinit(&f.sender);
    rejects_deinit(&f.rejects);
    delta_deinit(&t->delta);
    if (code == CLI_OK && t->n_failed == 0)
        code = reopen_forget_mark(r, t);
    if (code == CLI_OK)
        code = carry_marks(r, t);
    if (code != CLI_OK)
        return code;
    outcome_of_bucket(r, t);
    code = finish_bucket(r, t);
    t->is_done = code == CLI_OK && t->n_failed == 0;
    return code;
}
