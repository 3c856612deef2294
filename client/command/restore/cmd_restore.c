/* cmd_restore: `quoit restore` restores a backup into a cluster.
 *
 * The cluster is checked before the checksums are verified, which may take a long time. All buckets
 * are created before the first is loaded, so that a rejection also comes early.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "client/command/backup/backup_args.h"
#include "client/command/import/sender.h"
#include "client/command/restore/restore.h"
#include "proto/base/number.h"
#include "proto/tls/secret_file.h"

static void restore_deinit(struct restore *r)
{
    for (size_t i = 0; i < r->n_targets; i++) {
        links_deinit(&r->targets[i].chain);
        definition_deinit(&r->targets[i].definition);
    }
    free(r->targets);
    users_deinit(&r->users);
    json_decref(r->blockers);
    json_decref(r->notes);
    catalog_close(&r->catalog);
}

/* ---- the backup ---------------------------------------------------------------------------- */

static int unreadable(struct restore *r)
{
    progress_clear(&r->progress);
    if (interrupted())
        return CLI_INTERRUPTED;
    return report_exit(CLI_ERROR, "restore: %s. Nothing was changed.", r->catalog.why.s);
}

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
    if (definition_read(part_definition(last.part), &t->definition) &&
        definition_open_hashes(&t->definition))
        return true;
    return catalog_fail(&r->catalog,
                        "the bucket %s in run %" PRIu32 " needs a later version of quoit",
                        last.part->bucket, last.run->run);
}

static bool choose_buckets(struct restore *r)
{
    CLEANUP(links_deinit) struct links lasts = {0};

    if (!catalog_buckets(&r->catalog, r->run, r->cli->opt.of[OPT_BUCKET], &lasts))
        return false;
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

    if (r->cli->opt.of[OPT_BUCKET] || r->cli->opt.of[OPT_NO_USERS])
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

/* Where the restore may take less, or older records, than the operator expects. A timer that has
 * backed up the empty successor of a lost cluster has made the newest run. */
static void note_choice(struct restore *r)
{
    const struct cli *cli = r->cli;
    uint32_t foreign = cli->opt.of[OPT_RUN] ? 0 : catalog_foreign_run(&r->catalog);

    if (backup_args_implied(cli))
        outcome_note(r, "only the bucket %s is restored, which %s", cli->opt.of[OPT_BUCKET],
                     backup_args_implied(cli));
    if (foreign)
        outcome_note(r,
                     "run %" PRIu32 " is from another cluster than the newest, and is not used; "
                     "for that cluster's records give --run %" PRIu32,
                     foreign, foreign);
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
                return unreadable(r);
        }
    }
    return CLI_OK;
}

/* ---- the cluster --------------------------------------------------------------------------- */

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
    code = preflight_check(r);
    if (code == CLI_OK)
        code = outcome_refuse(r);
    for (size_t i = 0; i < r->n_targets && code == CLI_OK; i++)
        load_note_omissions(r, &r->targets[i]);
    return code == CLI_OK ? check_files(r) : code;
}

static int change(struct restore *r)
{
    bool is_whole = true;
    int code;

    r->start_ms = clock_ms();
    code = restore_users_revoke_keys(r);
    for (size_t i = 0; i < r->n_targets && code == CLI_OK; i++)
        code = interrupted() ? CLI_INTERRUPTED : load_create_bucket(r, &r->targets[i]);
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
    return code == CLI_OK && !is_whole ? CLI_PARTIAL : code;
}

/* ---- the verb ------------------------------------------------------------------------------ */

static int read_options(struct restore *r, uint64_t *ret_run)
{
    struct cli *cli = r->cli;
    const char *as = cli->opt.of[OPT_AS];

    if (backup_args_check(cli) != CLI_OK)
        return CLI_USAGE;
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
    return CLI_OK;
}

static int cmd_restore(struct cli *cli)
{
    CLEANUP(restore_deinit)
    struct restore r = {.cli = cli,
                        .overwrites = cli->opt.of[OPT_OVERWRITE] != NULL,
                        .who = {.size = sizeof(r.who), .user = ""},
                        .access.size = sizeof(r.access),
                        .blockers = json_array(),
                        .notes = json_array(),
                        .in_flight = SENDER_IN_FLIGHT_DEFAULT};
    uint64_t run = 0;
    int code = read_options(&r, &run);

    if (code != CLI_OK)
        return code;
    progress_init(&r.progress, cli, "restore");
    if (catalog_open(&r.catalog, cli->opt.args[1]))
        r.run = catalog_manifest(&r.catalog, (uint32_t)run);
    if (!r.run || !choose_buckets(&r) || !choose_users(&r))
        return unreadable(&r);
    note_choice(&r);
    code = check(&r);
    if (code == CLI_OK && !cli->opt.of[OPT_DRY_RUN])
        code = change(&r);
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
             "Bucket and user limits are set last, so that they do not reject any record.\n\n"
             "A bucket that has records or a different definition needs --overwrite. It then\n"
             "keeps its definition, and any keys that are not in the backup. Users and roles\n"
             "that differ are also replaced, except your own. To get exactly the backup's\n"
             "records, drop the bucket first or use --as. After Ctrl-C or a failure, run the\n"
             "same command with --overwrite.\n\n"
             "Stop all lock holders before a restore, which cannot know their fencing tokens.\n"
             "If a clock was once far ahead, a strong bucket needs --reset-fencing-tokens, and\n"
             "its new fencing tokens are then lower than the old ones.",
    .examples = "  quoit restore /backups/shop --dry-run\n"
                "  quoit restore /backups/shop\n"
                "  quoit restore /backups/shop -b orders --as orders-old --run 5\n",
    .outputs = "table|json|jsonl",
    .options = OPTIONS(OPT_AS, OPT_RUN, OPT_OVERWRITE, OPT_NO_USERS, OPT_DRY_RUN, OPT_IN_FLIGHT,
                       OPT_RESET_FENCING),
    .common = OPTIONS(OPTS_OF_RECORDS, OPT_QUIET),
    .wordings = WORDINGS({OPT_BUCKET, "NAME", "only this bucket, and no users [all]"},
                         {OPT_DRY_RUN, NULL, "check cluster and files, change nothing"},
                         {OPT_CONSISTENCY, "one|quorum|all", "quorum, or all [quorum]"}),
    .exits = "0 done, 10 incomplete; nothing was changed: 1 a file is damaged or\n"
             "      missing, 5 no node reachable, 7 permission denied, 8 no quorum,\n"
             "      9 the cluster lacks something",
    .see_also = "quoit backup, quoit import",
    .min_args = 1,
    .max_args = 1,
    .run = cmd_restore,
};
