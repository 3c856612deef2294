/* dropped_users: keeps a restore from readmitting a user or role that was dropped since its run.
 *
 * From level 7 on a cluster lists its last drops. Where that list does not reach back to the run,
 * the run's own cluster still tells: what it had then and lacks now was dropped. A cluster that is
 * not in use is being rebuilt, and gets everybody.
 */
#include "client/command/restore/restore.h"
#include "proto/level.h"

static bool is_in_use(const struct restore *r, const struct quoit_status *status)
{
    size_t n_restored = 0;

    for (size_t i = 0; i < r->access.n_users; i++)
        if (strcmp(r->access.users[i].name, r->who.user) != 0)
            return true;
    for (size_t i = 0; i < r->n_targets; i++)
        n_restored += r->targets[i].existed;
    return r->mode != RESTORE_IF_EMPTY || status->n_buckets > n_restored;
}

/* For a name that the run has, and the cluster lacks. */
static bool was_dropped(const struct restore *r, const struct quoit_status *status,
                        const char *name, bool is_role)
{
    const struct quoit_access *a = &r->access;
    const struct manifest *run = r->users_run;
    bool is_origin = preflight_is_origin(status, run);

    for (size_t i = 0; i < a->n_dropped; i++)
        if (a->dropped[i].is_role == is_role && !strcmp(a->dropped[i].name, name))
            return is_origin || a->dropped[i].at_ms >= run->began_ms;
    return is_origin &&
           (run->settings.level < LEVEL_DROPPED_NAMES || a->forgotten_ms >= run->began_ms);
}

/* Says what becomes of such a name. */
static bool skips(struct restore *r, const struct quoit_status *status, const char *name,
                  bool is_role)
{
    const char *kind = is_role ? "role" : "user";
    bool is_dropped = was_dropped(r, status, name, is_role), is_used = is_in_use(r, status);
    bool is_skipped = is_dropped && is_used && !r->cli->opt.of[OPT_READMIT];

    if (is_skipped)
        outcome_note(r, "it skips the %s %s, which was dropped since the run; --readmit creates it",
                     kind, name);
    else if (is_dropped || is_used)
        outcome_note(r, "it creates the %s %s%s", kind, name,
                     is_dropped ? ", which was dropped since the run" : "");
    return is_skipped;
}

static void take_from_users(struct users *u, const char *role)
{
    for (struct saved_user *saved = u->users; saved < u->users + u->n_users; saved++) {
        size_t n = 0;

        for (size_t i = 0; i < saved->user.n_roles; i++)
            if (strcmp(saved->roles[i], role) != 0)
                saved->roles[n++] = saved->roles[i];
        saved->user.n_roles = n;
    }
}

void dropped_users_skip(struct restore *r, const struct quoit_status *status)
{
    struct users *u = &r->users;
    size_t n_users = 0, n_roles = 0;

    for (size_t i = 0; i < u->n_users; i++) {
        const char *name = u->users[i].user.name;

        if (restore_users_find(&r->access, name) || !skips(r, status, name, false))
            u->users[n_users++] = u->users[i];
    }
    u->n_users = n_users;
    for (size_t i = 0; i < u->n_roles; i++) {
        const char *name = u->roles[i].name;

        if (restore_users_find_role(r->access.roles, r->access.n_roles, name) ||
            !skips(r, status, name, true))
            u->roles[n_roles++] = u->roles[i];
        else
            take_from_users(u, name);
    }
    u->n_roles = n_roles;
}
