/* outcome: prints the blockers, notes and result of a restore. */
#include <inttypes.h>
#include <stdarg.h>

#include "client/command/restore/restore.h"

__attribute__((format(printf, 2, 0))) static struct text keep(json_t *list, const char *format,
                                                              va_list args)
{
    struct text text;

    vsnprintf(text.s, sizeof(text.s), format, args);
    text = text_safe(text.s);
    json_array_append_new(list, json_string(text.s));
    return text;
}

void outcome_blocker(struct restore *r, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    keep(r->blockers, format, args);
    va_end(args);
    r->n_blockers++;
}

void outcome_note(struct restore *r, const char *format, ...)
{
    va_list args;

    progress_clear(&r->progress);
    fflush(stdout);
    va_start(args, format);
    report("restore: %s.", keep(r->notes, format, args).s);
    va_end(args);
}

/* The usual advice for an unknown outcome is to look first. Here every step may be repeated. */
int outcome_failed(struct restore *r, const char *doing, const struct quoit_result *result)
{
    progress_clear(&r->progress);
    fflush(stdout);
    if (interrupted())
        return CLI_INTERRUPTED;
    if (result->code == -QUOIT_ERR_UNKNOWN_OUTCOME)
        return report_exit(CLI_UNKNOWN, "restore: %s: %s.", doing, text_safe(result->text).s);
    return report_request(r->cli, text_format("restore: %s", doing).s, result);
}

int outcome_refuse(const struct restore *r)
{
    if (r->n_blockers == 0)
        return CLI_OK;
    report("restore: refused, nothing was changed:");
    for (size_t i = 0; i < json_array_size(r->blockers); i++)
        screen_words_to(stderr, "  -", 4,
                        text_format("%s.", json_string_value(json_array_get(r->blockers, i))).s);
    return r->lacks_right ? CLI_DENIED : CLI_SAFETY;
}

void outcome_of_bucket(struct restore *r, const struct target *t)
{
    const struct manifest *run = target_last(t).run;
    struct text line = text_format("Bucket %s: %s", t->name, text_counted(t->n_puts, "put").s);

    progress_clear(&r->progress);
    if (t->n_expired > 0)
        text_append(&line, " (%s expired)", text_count(t->n_expired).s);
    if (t->n_deletes > 0)
        text_append(&line, ", %s", text_counted(t->n_deletes, "delete").s);
    if (run != r->run)
        text_append(&line, ", as of run %" PRIu32 " of %s", run->run, text_moment(run->began_ms).s);
    if (cli_talks(r->cli))
        printf("%s.\n", line.s);
    fflush(stdout);
}

static json_t *buckets_json(const struct restore *r)
{
    json_t *list = json_array();

    for (const struct target *t = r->targets; t < r->targets + r->n_targets; t++)
        json_array_append_new(list, FIELDS({
                                        field_text("bucket", t->name),
                                        field_text("from", target_last(t).part->bucket),
                                        field_int("run", target_last(t).run->run),
                                        field_bool("existed", t->existed),
                                        field_bool("complete", t->is_done),
                                        field_int("puts", t->n_puts),
                                        field_int("deletes", t->n_deletes),
                                        field_int("expired", t->n_expired),
                                        field_int("failed", t->n_failed),
                                    }));
    return list;
}

static json_t *users_json(const struct restore *r)
{
    if (!r->users_run)
        return json_null();
    return FIELDS({field_int("run", r->users_run->run), field_int("users", r->n_users),
                   field_int("roles", r->n_roles), field_int("revoked", r->n_revoked)});
}

static void print_done(const struct restore *r, bool is_trial)
{
    struct text run =
        text_format("Run %" PRIu32 " of %s", r->run->run, text_moment(r->run->began_ms).s);
    struct text users = {""};

    if (r->users_run)
        users = text_format("; %s, %s and %s of run %" PRIu32,
                            text_counted(is_trial ? r->users.n_users : r->n_users, "user").s,
                            text_counted(is_trial ? r->users.n_roles : r->n_roles, "role").s,
                            text_counted(r->users.n_revoked, "revoked key").s, r->users_run->run);
    if (is_trial)
        screen_words("", 0, "%s can be restored: %s with %s%s. Nothing was changed.", run.s,
                     text_counted(r->n_targets, "bucket").s, text_counted(r->n_lines, "line").s,
                     users.s);
    else
        screen_words("", 0, "%s is restored: %s%s.", run.s, text_counted(r->n_targets, "bucket").s,
                     users.s);
}

int outcome_end(struct restore *r, int code)
{
    bool is_trial = r->cli->opt.of[OPT_DRY_RUN] != NULL;
    int printed = CLI_OK;

    progress_clear(&r->progress);
    if (code != CLI_OK && r->start_ms > 0)
        report("restore: %s. To complete it, run the same command %s.",
               code == CLI_INTERRUPTED ? "interrupted" : "it is incomplete",
               r->overwrites ? "again" : "with --overwrite");
    else if (code == CLI_INTERRUPTED)
        report("restore: interrupted; nothing was changed.");
    if (code == CLI_OK && cli_talks(r->cli))
        print_done(r, is_trial);
    if (cli_is_json(r->cli))
        printed = cli_json_print(r->cli, FIELDS({
                                             field_int("run", r->run->run),
                                             field_int("began_ms", r->run->began_ms),
                                             field_bool("complete", code == CLI_OK && !is_trial),
                                             field_json("buckets", buckets_json(r)),
                                             field_json("users", users_json(r)),
                                             field_json("missing", json_incref(r->blockers)),
                                             field_json("notes", json_incref(r->notes)),
                                         }));
    if (code == CLI_OK || code == CLI_INTERRUPTED)
        return code == CLI_OK ? printed : code;
    return r->start_ms > 0 ? CLI_PARTIAL : code; /* the others say that nothing was changed */
}
