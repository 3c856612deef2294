/* file_owner: see file_owner.h. */
#include "server/edge/process/file_owner.h"
#include <fcntl.h>
#include <fts.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* Levels below a directory at which a node has files: DATA/store/log/SEGMENT. */
#define FILE_OWNER_DEPTH_MAX 3

static void name_user(uid_t uid, char ret[FILE_OWNER_NAME_BYTES])
{
    const struct passwd *entry = getpwuid(uid);

    if (entry)
        snprintf(ret, FILE_OWNER_NAME_BYTES, "%s", entry->pw_name);
    else
        snprintf(ret, FILE_OWNER_NAME_BYTES, "%u", uid);
}

bool file_owner_is_another(const char *data, char ret_user[FILE_OWNER_NAME_BYTES])
{
    char path[CONFIG_PATH_BYTES + sizeof("/quoit.json")];
    struct stat st;

    snprintf(path, sizeof(path), "%s/quoit.json", data);
    if (geteuid() != 0 || stat(path, &st) != 0 || st.st_uid == 0)
        return false;
    name_user(st.st_uid, ret_user);
    return true;
}

static bool is_foreign(const FTSENT *e)
{
    return (e->fts_info == FTS_F || e->fts_info == FTS_D) && e->fts_statp->st_uid != geteuid() &&
           faccessat(AT_FDCWD, e->fts_path, R_OK, AT_EACCESS) != 0;
}

static void tell(const FTSENT *e, const struct config *c)
{
    char owner[FILE_OWNER_NAME_BYTES], self[FILE_OWNER_NAME_BYTES];
    bool is_audit_log = strcmp(e->fts_path, c->audit_log) == 0;

    name_user(e->fts_statp->st_uid, owner);
    name_user(geteuid(), self);
    log_give_up("%s belongs to user %s, and this process of user %s cannot read it. If %s has "
                "started this node by mistake, give the files back: chown -R %s %s%s%s%s%s",
                e->fts_path, owner, self, owner, self, c->data, c->log_dir[0] ? " " : "",
                c->log_dir, is_audit_log ? " " : "", is_audit_log ? c->audit_log : "");
}

/* True if a foreign file was found at or below the path. */
static bool search(const char *path, const struct config *c)
{
    char *paths[] = {(char *)(uintptr_t)path, NULL};
    FTS *walk = path[0] ? fts_open(paths, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL) : NULL;
    bool is_found = false;
    FTSENT *e;

    while (walk && !is_found && (e = fts_read(walk))) {
        bool is_of_file_system = strcmp(e->fts_name, "lost+found") == 0;

        is_found = !is_of_file_system && is_foreign(e);
        if (is_found)
            tell(e, c);
        else if (is_of_file_system || e->fts_level == FILE_OWNER_DEPTH_MAX)
            fts_set(walk, e, FTS_SKIP);
    }
    if (walk)
        fts_close(walk);
    return is_found;
}

void file_owner_report_foreign(const struct config *c)
{
    if (c->data[0] && !search(c->data, c) && !search(c->log_dir, c))
        search(c->audit_log, c);
}
