/* cmd_restore: `quoit restore` restores a backup into a cluster.
 *
 * The cluster is checked before the checksums are verified, which may take a long time. All buckets
 * are created before the first is loaded, so that a rejection also comes early.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "client/command/restore/restore.h"
#include "client/command/restore/target_time.h"
#include "client/command/shared/backups/backup_args.h"
#include "client/command/shared/backups/lease.h"
#include "client/command/shared/transfer/sender.h"
#include "proto/base/number.h"
#include "proto/tls/secret_file.h"

#define LAG_NOTED_MS 5000u /* a follower catches up every second or so */

static void restore_deinit(struct restore *r)
{
    for (size_t i = 0; i < r->n_targets; i++) {
        catalog_links_deinit(&r->targets[i].chain);
        definition_deinit(&r->targets[i].definition);
        definition_deinit(&r->targets[i].there);
        json_decref(r->targets[i].closed);
        delta_deinit(&r->targets[i].delta);
    }
    free(r->targets);
    users_deinit(&r->users);
    json_decref(r->blockers);
    json_decref(r->notes);
    instant_deinit(&r->instant);
    key_range_deinit(&r->keys);
    catalog_close(&r->catalog);
}

/* ---- the backup ---------------------------------------------------------------------------- */

static bool choose_target(struct restore *r, struct link last, struct target *t)
{
    t->name = r->cli->opt.of[OPT_AS] ? r->cli->opt.of[OPT_AS] : last.part->bucket;
    if (!catalog_chain(&r->catalog, last, &t->chain))
        return false;
    for (const struct link *link = t->chain.at; link < t->chain.at + t->chain.n; link++) {
        t->n_lines += link->part->n_puts + link->part->n_deletes;
        t->has_types |= link->part->has_types;
        t->newest_ms = max_u64(t->newest_ms, link->part->newest_ms);
    }
    r->n_lines += t->n_lines;
    if (definition_read(manifest_part_definition(last.part), &t->definition) &&
        definition_open_hashes(&t->definition))
        return true;
    return catalog_fail(&r->catalog,
                        "the bucket %s in run %" PRIu32 " needs a later version of quoit",
                        last.part->bucket, last.run->run);
}

/* Without --prefix, a partial run stands for its own keys if no other run can be meant. */
static bool adopt_keys(struct restore *r, bool is_named)
{
    const struct manifest *run = r->run;

    if (restore_is_partial(r) || key_range_is_all(&run->keys) || run->n_parts != 1 ||
        (r->bucket && !manifest_find(run, r->bucket)) ||
        !(is_named || catalog_is_of_one_range(&r->catalog)))
        return true;
    r->bucket = run->parts[0].bucket;
    outcome_note(r, "run %" PRIu32 " holds only the keys with %s of the bucket %s", run->run,
                 key_range_text(&run->keys).s, r->bucket);
    return key_range_init(&r->keys, slice_str(""), key_range_span(&run->keys)) ||
           catalog_fail(&r->catalog, "out of memory");
}

/* Sets r->run, and the last part of each bucket. `number` is that of --run, or 0. */
static bool choose_state(struct restore *r, uint32_t number)
{
    struct catalog *a = &r->catalog;
    const struct links *lasts = &r->instant.lasts;

    if (!catalog_open(a, r->cli->opt.args[1]) || !archived_enter(r))
        return false;
    if (r->at_ms == INSTANT_LATEST) {
        const struct manifest *copy;

        r->run = catalog_manifest(a, number);
        copy = r->run && !number ? archived_choose(r) : NULL;
        if (copy) {
            r->run = copy;
            number = copy->run;
        }
        if (!r->run || !adopt_keys(r, number > 0))
            return false;
    }
    a->keys = key_range_span(&r->keys);
    if (number ? !catalog_buckets(a, r->run, r->bucket, &r->instant.lasts)
               : !instant_find(a, r->at_ms, r->cli->opt.of[OPT_PER_KEY] != NULL, r->bucket,
                               &r->instant))
        return false;
    if (!number)
        r->run = r->instant.run;
    if (lasts->n > 0 && !catalog_wants(a, r->run)) {
        outcome_note(r, "run %" PRIu32 " is not used, since it holds only the keys with %s",
                     r->run->run, key_range_text(&r->run->keys).s);
        r->run = lasts->at[0].run;
    }
    return true;
}

static bool choose_buckets(struct restore *r)
{
    struct links lasts = r->instant.lasts;

    r->targets = calloc(lasts.n + 1, sizeof(*r->targets));
    if (!r->targets)
        return catalog_fail(&r->catalog, "out of memory");
    for (size_t i = 0; i < lasts.n; i++) {
        if (!choose_target(r, lasts.at[i], &r->targets[r->n_targets++]))
            return false;
    }
    return true;
}

static bool choose_users(struct restore *r)
{
    CLEANUP(secret_file_forget) struct buf text = {0};
    const struct manifest *run;

    if (r->bucket || r->cli->opt.of[OPT_NO_USERS])
        return true;
    if (!catalog_users(&r->catalog, r->run, &run) ||
        (run && !catalog_load(&r->catalog, run, &run->users, &text)))
        return catalog_fail(&r->catalog, "%s; --no-users leaves out users and revoked keys",
                            r->catalog.why.s);
    if (run && !users_read(buf_slice(&text), &r->users))
        return catalog_fail(&r->catalog,
                            "the users in run %" PRIu32 " need a later version of quoit", run->run);
    if (r->users.n_users + r->users.n_roles + r->users.n_revoked > 0)
        r->users_run = run;
    if (!run && r->cli->opt.of[OPT_TLS])
        outcome_note(r, "no run holds users, roles or revoked keys, so none is restored");
    return true;
}

/* Strong buckets fit together only if they come from the same consistent run. */
static void note_torn(struct restore *r)
{
    const struct manifest *other = NULL;

    for (const struct target *t = r->targets; t < r->targets + r->n_targets; t++) {
        const struct manifest *run = target_last(t).run;

        if (t->definition.kind != QUOIT_BUCKET_STRONG)
            continue;
        if (run->is_torn) {
            outcome_note(r, "run %" PRIu32 " " MANIFEST_TORN, run->run);
            return;
        }
        if (other && other != run && (other->barrier_ms || run->barrier_ms)) {
            outcome_note(r, "the strong buckets come from different runs, so they " MANIFEST_TORN);
            return;
        }
        other = run;
    }
}

/* Where the restore may take less, or older records, than the operator expects. A timer that has
 * backed up the empty successor of a lost cluster has made the newest run. */
static void note_choice(struct restore *r)
{
    const struct cli *cli = r->cli;
    uint32_t foreign = cli->opt.of[OPT_RUN] ? 0 : catalog_foreign_run(&r->catalog);

    if (cli_implied_bucket(cli))
        outcome_note(r, "only the bucket %s is restored, which %s", cli->opt.of[OPT_BUCKET],
                     cli_implied_bucket(cli));
    if (foreign)
        outcome_note(r,
                     "run %" PRIu32 " is from another cluster than the newest, and is not used; "
                     "for that cluster's records give --run %" PRIu32,
                     foreign, foreign);
}

static void note_instant(struct restore *r)
{
    const struct instant *at = &r->instant;

    if (at->strong_ms && at->strong_ms < at->ms)
        outcome_note(r,
                     "strong buckets go back to %s, the last point with whole transactions; "
                     "--per-key takes %s instead",
                     text_moment(at->strong_ms).s, text_moment(at->ms).s);
    if (at->open_end.s[0])
        outcome_note(r, "%s", at->open_end.s);
    if (at->without_feed.s[0])
        outcome_note(r, "buckets without a change feed are as of run %" PRIu32 ", or absent: %s",
                     at->run->run, at->without_feed.s);
    if (at->may_split)
        outcome_note(r, "strong buckets " MANIFEST_TORN);
    else
        note_torn(r);
    if (at->ms > at->caught_up_ms + LAG_NOTED_MS)
        outcome_note(r, "the backup was lagging at that time, and may lack writes after %s",
                     text_moment(at->caught_up_ms).s);
}

/* `admin partitions` takes such a word for one tenant, and `ls` for the start of any name. */
static int check_prefix(const struct restore *r)
{
    const struct definition *d = &r->targets[0].definition;
    const char *prefix = r->cli->opt.of[OPT_PREFIX];

    if (!prefix || r->cli->opt.of[OPT_HEX] || d->scheme != QUOIT_SCHEME_LIST || d->policy.every ||
        strchr(prefix, ORDER_PART_END))
        return CLI_OK;
    return report_usage(r->cli,
                        "restore: --prefix %s would also select tenants with longer names: write "
                        "`--prefix %s:` for one tenant, or --start and --end for several",
                        text_safe(prefix).s, text_safe(prefix).s);
}

struct checking {
    struct progress *progress;
    uint64_t n_bytes, n_read;
};

static bool on_checked(void *ctx, struct slice bytes)
{
    struct checking *c = ctx;

    c->n_read += bytes.len;
    progress_text(c->progress, (double)c->n_read / (double)c->n_bytes, "checking the files");
    return true;
}

static int check_files(struct restore *r)
{
    struct checking c = {.progress = &r->progress, .n_bytes = 1};

    for (const struct target *t = r->targets; t < r->targets + r->n_targets; t++) {
        for (size_t i = 0; i < t->chain.n; i++)
            c.n_bytes += t->chain.at[i].part->lines.n_bytes;
    }
    for (const struct target *t = r->targets; t < r->targets + r->n_targets; t++) {
        for (const struct link *link = t->chain.at; link < t->chain.at + t->chain.n; link++) {
            if (!catalog_read(&r->catalog, link->run, &link->part->lines, on_checked, &c))
                return outcome_unreadable(r);
        }
    }
    return CLI_OK;
}

/* ---- the cluster --------------------------------------------------------------------------- */

/* A wrong prefix or run would seem to succeed, and --replace would only delete. */
static int check_keys(struct restore *r, struct target *t)
{
    const uint64_t *n = t->delta.counts;
    int code = delta_make(r, t);

    if (code != CLI_OK)
        return code;
    if (t->definition.policy.n_archived > 0)
        outcome_note(
            r, "the backup lacks the periods that were archived: restore those from their archive");
    if (n[DIFF_MISSING] + n[DIFF_CHANGED] + n[DIFF_SAME] == 0 && !t->archived.s[0])
        outcome_blocker(r,
                        "at that point the backup has no record with %s: check the keys, or choose "
                        "an earlier point with --run or --at",
                        key_range_text(&r->keys).s);
    else
        code = reopen_check(r, t);
    progress_clear(&r->progress);
    return code == CLI_OK ? outcome_refuse(r) : code;
}

static int rehearse(struct restore *r)
{
    int code = CLI_OK;

    for (struct target *t = r->targets; t < r->targets + r->n_targets && code == CLI_OK; t++) {
        if (delta_is_needed(r, t) && !t->delta.is_made)
            code = delta_make(r, t);
        delta_deinit(&t->delta);
    }
    if (code == CLI_OK)
        code = restore_users_put(r);
    return code == CLI_OK ? limits_put(r) : code;
}

/* An older state than was asked for must not replace good records. */
static void check_time(struct restore *r)
{
    const struct instant *at = &r->instant;
    struct text older = {"--at with an earlier time"};
    bool destroys = false;

    for (const struct target *t = r->targets; t < r->targets + r->n_targets; t++) {
        const struct manifest *run = target_last(t).run;

        if (!restore_overwrites(r) || !t->has_records)
            continue;
        destroys |= !at->is_only_strong || t->definition.kind == QUOIT_BUCKET_STRONG;
        if (r->at_ms != INSTANT_LATEST && !run->read && run != at->barrier)
            outcome_blocker(r,
                            "the bucket %s had no change feed, so it has no restore point: --run "
                            "%" PRIu32 " restores it as of %s",
                            target_last(t).part->bucket, run->run, text_moment(run->began_ms).s);
    }
    if (!*at->shortfall.s)
        return;
    if (at->barrier)
        older = text_format("--run %" PRIu32, at->barrier->run);
    if (destroys)
        outcome_blocker(r, "%s: %s restores an older state%s", at->shortfall.s, older.s,
                        at->is_only_strong ? ", and --per-key may split a transaction" : "");
    else
        outcome_note(r, "%s", at->shortfall.s);
}

/* The backup has failed to get whole transactions, and the operator has not accepted that. */
static bool is_torn(const struct restore *r, const struct target *t)
{
    return t->definition.kind == QUOIT_BUCKET_STRONG && target_last(t).run->is_torn &&
           !r->cli->opt.of[OPT_PER_KEY];
}

/* The blockers that depend on which live records would change. */
static int check_records(struct restore *r)
{
    for (struct target *t = r->targets; t < r->targets + r->n_targets; t++) {
        bool may_tear = is_torn(r, t) && restore_overwrites(r) && t->has_records;
        bool compares = !t->delta.is_made && (may_tear || t->there.standby_tenants.n > 0);
        int code = compares ? delta_make(r, t) : CLI_OK;
        uint64_t n_lost = t->delta.counts[DIFF_CHANGED] + t->delta.n_deletes;

        if (code != CLI_OK)
            return code;
        if (may_tear && n_lost > 0)
            outcome_blocker(r,
                            "the backup of %s " MANIFEST_TORN ", and would overwrite or delete %s: "
                            "choose a point that is not torn with --run or --at, restore beside it "
                            "with --as, or accept that with --per-key",
                            t->name, text_counted(n_lost, "record").s);
        tenants_check_records(r, t);
    }
    progress_clear(&r->progress);
    return outcome_refuse(r);
}

static int check(struct restore *r)
{
    int code = cli_connect(r->cli);

    if (code == CLI_OK)
        code = cli_greet(r->cli);
    if (code != CLI_OK)
        return code;
    interrupt_catch();
    interrupt_catch_hangup();
    quoit_stop_when(r->cli->q, interrupt_stops, NULL);
    quoit_set_live_only(r->cli->q, true);
    code = preflight_check(r);
    if (code == CLI_OK)
        check_time(r);
    if (code == CLI_OK)
        code = outcome_refuse(r);
    for (size_t i = 0; i < r->n_targets && code == CLI_OK; i++)
        load_note_omissions(r, &r->targets[i]);
    if (code != CLI_OK)
        return code;
    code = restore_is_partial(r) ? check_keys(r, r->targets) : check_files(r);
    return code == CLI_OK ? check_records(r) : code;
}

static int prepare(struct restore *r, struct target *t)
{
    int code = load_create_bucket(r, t);

    if (code == CLI_OK)
        code = reopen_keys(r, t);
    if (code == CLI_OK)
        code = tenants_fence(r, t, TENANT_LOADING);
    return code == CLI_OK ? mark_begin(r, t) : code;
}

static int change(struct restore *r)
{
    bool is_whole = true;
    int code;

    r->start_ms = clock_ms();
    code = restore_users_revoke_keys(r);
    if (code == CLI_OK)
        code = restore_settings_put(r);
    for (size_t i = 0; i < r->n_targets && code == CLI_OK; i++)
        code = interrupted() ? CLI_INTERRUPTED : prepare(r, &r->targets[i]);
    for (size_t i = 0; i < r->n_targets && code == CLI_OK; i++)
        code = indexes_make_first(r, &r->targets[i]);
    for (size_t i = 0; i < r->n_targets && code == CLI_OK; i++)
        code = load_bucket(r, &r->targets[i]);
    for (size_t i = 0; i < r->n_targets && code == CLI_OK; i++) {
        code = indexes_make_last(r, &r->targets[i]);
        is_whole &= r->targets[i].is_done;
    }
    if (code == CLI_OK)
        code = restore_users_put(r);
    if (code == CLI_OK)
        code = limits_put(r);
    for (size_t i = 0; i < r->n_targets && code == CLI_OK; i++)
        code = r->targets[i].is_done ? tenants_fence(r, &r->targets[i], TENANT_READ_ONLY) : CLI_OK;
    for (size_t i = 0; i < r->n_targets && code == CLI_OK; i++)
        code = mark_end(r, &r->targets[i]);
    return code == CLI_OK && !is_whole ? CLI_PARTIAL : code;
}

/* ---- the verb ------------------------------------------------------------------------------ */

static int read_mode(struct restore *r)
{
    const char *const *of = r->cli->opt.of;

    if (of[OPT_MISSING] && (of[OPT_OVERWRITE] || of[OPT_REPLACE]))
        return report_usage(
            r->cli, "--missing changes no record, so it excludes --overwrite and --replace");
    r->mode = of[OPT_MISSING]     ? RESTORE_MISSING
              : of[OPT_REPLACE]   ? RESTORE_REPLACE
              : of[OPT_OVERWRITE] ? RESTORE_OVERWRITE
                                  : RESTORE_IF_EMPTY;
    return CLI_OK;
}

static int read_time(struct restore *r)
{
    const char *const *of = r->cli->opt.of, *at = of[OPT_AT];
    const char *why = at ? target_time_read(at, clock_wall_ms(), &r->at_ms) : NULL;

    if (of[OPT_RUN] && at)
        return report_usage(r->cli, "--run restores a run as it is, and excludes --at");
    if (why)
        return report_usage(r->cli, "--at: the time '%s' %s. It is now %s",
                            text_shown(slice_str(at), CLI_REASON_BYTES).s, why,
                            text_moment(clock_wall_ms()).s);
    return CLI_OK;
}

static int read_options(struct restore *r, uint64_t *ret_run)
{
    struct cli *cli = r->cli;
    const char *as = cli->opt.of[OPT_AS];

    if (backup_args_check(cli) != CLI_OK || read_mode(r) != CLI_OK || read_time(r) != CLI_OK)
        return CLI_USAGE;
    if (cli->opt.of[OPT_READMIT] && (cli->opt.of[OPT_BUCKET] || cli->opt.of[OPT_NO_USERS]))
        return report_usage(cli, "--readmit restores users, so it excludes -b and --no-users");
    if (as && !cli->opt.of[OPT_BUCKET])
        return report_usage(cli, "--as gives one bucket another name: say which, with -b NAME");
    if (cli->config.level == QUOIT_ONE && opt_is_typed(&cli->opt, OPT_CONSISTENCY))
        return report_usage(cli, "restore writes at quorum or all: one replica may lose writes");
    if (cli->config.level == QUOIT_ONE)
        cli->config.level = QUOIT_QUORUM;
    if ((as && cli_bucket_name(cli, as) != CLI_OK) ||
        cli_number(cli, OPT_RUN, 1, UINT32_MAX, ret_run) != CLI_OK ||
        cli_number(cli, OPT_IN_FLIGHT, 1, SENDER_IN_FLIGHT_MAX, &r->in_flight) != CLI_OK)
        return CLI_USAGE;
    cli->config.max_requests = (uint32_t)max_u64(r->in_flight, SENDER_IN_FLIGHT_DEFAULT);
    return backup_args_keys(cli, &r->keys);
}

static int cmd_restore(struct cli *cli)
{
    CLEANUP(restore_deinit)
    struct restore r = {.cli = cli,
                        .bucket = cli->opt.of[OPT_BUCKET],
                        .at_ms = INSTANT_LATEST,
                        .who = {.size = sizeof(r.who), .user = ""},
                        .access.size = sizeof(r.access),
                        .blockers = json_array(),
                        .notes = json_array(),
                        .in_flight = SENDER_IN_FLIGHT_DEFAULT};
    CLEANUP(lease_end) struct lease lease = {0};
    uint64_t run = 0;
    int code = read_options(&r, &run);

    if (code != CLI_OK)
        return code;
    lease_take(&lease, cli->opt.args[1], restore_is_dry(&r) ? NULL : cli);
    progress_init(&r.progress, cli, "restore");
    if (!choose_state(&r, (uint32_t)run) || !choose_buckets(&r) || !choose_users(&r))
        return outcome_unreadable(&r);
    if (check_prefix(&r) != CLI_OK)
        return CLI_USAGE;
    note_instant(&r);
    note_choice(&r);
    code = check(&r);
    if (code == CLI_OK)
        code = restore_is_dry(&r) ? rehearse(&r) : change(&r);
    return outcome_end(&r, code);
}

const struct verb verb_restore = {
    .name = "restore",
    .usage = "DIR",
    .summary = "Restore a backup into a cluster of any size.",
    .about = "Creates the buckets of the backup in DIR, with their partitions and pins, loads\n"
             "their records, and restores users, roles and revoked keys. Before changing\n"
             "anything, it verifies every file and reports everything the cluster lacks.\n\n"
             "Records get new versions and keep their expiry times. A time bucket gets all its\n"
             "periods, but no retention (--keep). Users always come from the newest run.\n"
             "Indexes are restored too; global ones are built after the restore finishes.\n"
             "Bucket and user limits are set last, so that they do not reject any record.\n"
             "Another cluster also gets the grace period of the trash, if that is longer.\n\n"
             "A bucket that has records or a different definition needs --as, or a mode:\n"
             "  --missing     writes only absent records, which undoes a delete\n"
             "  --overwrite   also changed ones; keeps keys that the backup does not know\n"
             "  --replace     also deletes those keys\n"
             "With a mode, the bucket keeps its definition. --overwrite and --replace also\n"
             "replace the users and roles that differ, except your own. --dry-run counts each\n"
             "kind of record. A restore is not atomic: after Ctrl-C or a failure, run the same\n"
             "command with its mode, or with --overwrite if it had none.\n\n"
             "In a cluster in use, it names the users and roles that it creates or replaces,\n"
             "also with --dry-run. It skips those that were dropped since the run, unless you\n"
             "give --readmit. --no-users keeps today's passwords and grants.\n\n"
             "--prefix, --start and --end restore only some keys of one bucket, and need\n"
             "permissions only for those. A dropped tenant or period is opened with its pin.\n\n"
             "--at restores a continuous backup to the last point at or before TIME, which is\n"
             "like '2027-01-05 14:03Z', '2027-01-05 15:03+01:00', @1799157780 or '10m ago'.\n"
             "Unless you give --per-key, strong buckets go up to 5 s further back, to a point\n"
             "that holds only whole transactions. If there is no such point, or the run is\n"
             "torn (it may hold part of a transaction), --overwrite and --replace refuse to\n"
             "change the records of strong buckets without --per-key.\n\n"
             "Stop all lock holders before a restore, which cannot know their fencing tokens.\n"
             "If a clock was once far ahead, a strong bucket needs --reset-fencing-tokens, and\n"
             "its new fencing tokens are then lower than the old ones.",
    .examples = "  quoit restore /backups/shop --dry-run\n"
                "  quoit restore /backups/shop\n"
                "  quoit restore /backups/shop -b orders --as orders-old --run 5\n"
                "  quoit restore /backups/shop -b users --prefix acme: --at '10m ago' --missing\n",
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_AS, OPT_RUN, OPT_AT, OPT_PER_KEY, OPT_PREFIX, OPT_START_KEY, OPT_END_KEY,
                       OPT_HEX, OPT_MISSING, OPT_OVERWRITE, OPT_REPLACE, OPT_NO_USERS, OPT_READMIT,
                       OPT_DRY_RUN, OPT_IN_FLIGHT, OPT_RESET_FENCING),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .wordings = WORDINGS({OPT_BUCKET, "NAME", "only this bucket, and no users [all]"},
                         {OPT_AT, "TIME", "the state at this time [the latest]"},
                         {OPT_PREFIX, "TEXT", "only the keys with this prefix; needs -b"},
                         {OPT_PER_KEY, NULL, "accept that transactions may be split"},
                         {OPT_DRY_RUN, NULL, "check cluster and files, change nothing"},
                         {OPT_CONSISTENCY, "one|quorum|all", "quorum, or all [quorum]"}),
    .exits = "0 done, 10 incomplete; nothing was changed: 1 a file is damaged or\n"
             "      missing, 5 no node reachable, 7 permission denied, 8 no quorum,\n"
             "      9 the cluster lacks something, or the backup lacks that time or those keys",
    .see_also = "quoit backup, quoit import",
    .min_args = 1,
    .max_args = 1,
    .run = cmd_restore,
};
