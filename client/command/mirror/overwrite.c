/* overwrite: `quoit mirror --overwrite DIR`, for a target that has writes of its own.
 *
 *     primary --> diverged --> export what differs --> standby
 *
 * No mirror writes to a diverged bucket, so after a kill the export can start over. Each run writes
 * new files, and never replaces an earlier export. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/command/confirm.h"
#include "client/command/mirror/roles.h"
#include "proto/os/file.h"

#define PARTIAL ".partial" /* ends a file's name until it is complete */

struct export_file {
    struct mirror *m;
    const char *dir;
    int fd;
    struct buf lines;
    uint64_t n;
};

static int report_io(const char *dir)
{
    return report_exit(CLI_ERROR, "mirror: cannot write to %s: %s.", text_safe(dir).s,
                       strerror(errno));
}

static int check(void *file)
{
    (void)file;
    return interrupted() ? CLI_INTERRUPTED : CLI_OK;
}

static int failed(void *file, const struct quoit *q, int code, const char *text)
{
    return mirror_failed(((struct export_file *)file)->m, q, "", code, text);
}

static void ignore_version(void *file, uint64_t hlc)
{
    (void)file, (void)hlc;
}

static int save(void *file, const struct line_record *old)
{
    struct export_file *f = file;

    f->n += old != NULL;
    if (old)
        return line_write_json(old, &f->lines) < 0 ? mirror_out_of_memory() : CLI_OK;
    if (file_write_all(f->fd, buf_slice(&f->lines)) < 0)
        return report_io(f->dir);
    buf_deinit(&f->lines);
    return CLI_OK;
}

static int export_bucket(struct mirror *m, const struct role_pair *p, const char *dir)
{
    static const struct key_sync_hooks hooks = {.check = check,
                                                .failed = failed,
                                                .note_version = ignore_version,
                                                .meanwhile = check,
                                                .before_overwrite = save};
    struct text name =
        text_format("%s.%010" PRIx64 ".jsonl", p->bucket->name, m->run >> MIRROR_RUN_BITS);
    char path[FILE_PATH_BYTES], partial[FILE_PATH_BYTES];
    struct export_file f = {.m = m, .dir = dir};
    struct key_sync sync = p->bucket->sync;
    bool were_equal;
    int code;

    if (file_path(dir, name.s, path) < 0 ||
        file_path(dir, text_format("%s" PARTIAL, name.s).s, partial) < 0 ||
        (f.fd = open(partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)) < 0)
        return report_io(dir);
    sync.target = (struct key_sync_side){m->to.q, p->target_request_id, QUOIT_ALL};
    sync.hooks = &hooks;
    sync.ctx = &f;
    sync.is_blind = false;
    sync.is_dry = true;
    code = key_sync_compare(&sync, &m->keys, &were_equal);
    if (code == CLI_OK && m->has_bare_key)
        code = key_sync_compare(&sync, &m->bare_key, &were_equal);
    if (code == CLI_OK && f.n > 0 &&
        (fsync(f.fd) < 0 || rename(partial, path) < 0 || file_sync_dir(dir) < 0))
        code = report_io(dir);
    close(f.fd);
    unlink(partial);
    buf_deinit(&f.lines);
    if (code == CLI_OK)
        mirror_say(m, f.n ? text_format("Exported %s of %s to %s",
                                        text_counted(f.n, "differing record").s, p->bucket->name,
                                        text_safe(path).s)
                          : text_format("Nothing to export from %s.", p->bucket->name));
    return code;
}

static bool has_diverged(const struct mirror *m, const struct quoit_standby *s)
{
    return s->bucket && (s->state != QUOIT_STANDBY_FOLLOWING || s->peer != m->peer);
}

int overwrite_run(struct mirror *m, const char *dir)
{
    struct role_group g = {.cli = &m->to};
    struct role_pair pairs[ROLES_MAX];
    struct quoit_result r;
    size_t n;
    int code = roles_survey(m, pairs, &n);

    g.peer = m->peer;
    for (const struct role_pair *p = pairs; p < pairs + n; p++) {
        if (!role_is_primary(&p->source))
            return report_exit(CLI_SAFETY, "mirror: refused: %s in the source is a standby itself.",
                               p->bucket->name);
        if (has_diverged(m, &p->target))
            role_group_add(&g, &p->target);
    }
    if (code != CLI_OK || g.n == 0 || (m->users.json && (code = mirror_check_users(m)) != CLI_OK) ||
        (code = roles_need_members(m, m->to.q)) != CLI_OK ||
        (code = confirm_on_terminal(
             m->cli, text_format("Stop the writes to %s of %s, and replace the records there?",
                                 text_counted(g.n, "bucket").s, text_safe(m->to.config.endpoints).s)
                         .s)) != CLI_OK)
        return code;
    if ((mkdir(dir, 0700) < 0 && errno != EEXIST) || access(dir, W_OK) < 0 ||
        file_sync_above(dir) < 0)
        return report_io(dir);
    role_group_set(&g, QUOIT_STANDBY_DIVERGED, m->run,
                   clock_ms() + MIRROR_ROUND_MS + m->to.config.timeout_ms, &r);
    for (const struct role_pair *p = pairs; p < pairs + n && r.code == 0 && code == CLI_OK; p++)
        if (has_diverged(m, &p->target))
            code = export_bucket(m, p, dir);
    if (code == CLI_OK && r.code == 0 &&
        role_group_set(&g, QUOIT_STANDBY_FOLLOWING, 0, 0, &r) == 0) {
        mirror_say(m, text_format("The export omits deletes: keys that only the target has deleted "
                                  "will return. It includes old values of keys that the source has "
                                  "changed or deleted since, so review it before any import."));
        return CLI_OK;
    }
    code = mirror_worse(code, mirror_judge(m, m->to.q, "", &r));
    report("mirror: the target has all its records, but may be read-only. Run this again to go on, "
           "or `quoit admin promote` on the target to undo it.");
    return code;
}
