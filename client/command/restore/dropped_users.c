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

void dropped_users_learn(struct restore *r, const struct quoit_status *status)
{
    r->is_in_use = is_in_use(r, status);
    r->is_users_origin = preflight_is_origin(status, r->users_run);
}

/* For a name that the run has, and the cluster lacks. */
static bool was_dropped(const struct restore *r, const char *name, bool is_role)
{
    const struct quoit_access *a = &r->access;
    const struct manifest *run = r->users_run;

    for (size_t i = 0; i < a->n_dropped; i++)
        if (a->dropped[i].is_role == is_role && !strcmp(a->dropped[i].name, name))
            return r->is_users_origin || a->dropped[i].at_ms >= run->began_ms;
    return r->is_users_origin &&
           (run->settings.level < LEVEL_DROPPED_NAMES || a->forgotten_ms >= run->began_ms);
}

void dropped_users_note_created(struct restore *r, const char *name, bool is_role)
{
    bool is_dropped = was_dropped(r, name, is_role);

    if (is_dropped || r->is_in_use)
        outcome_note(r, "it creates the %s %s%s", is_role ? "role" : "user", name,
                     is_dropped ? ", which was dropped since the run" : "");
}

static bool skips(struct restore *r, const char *name, bool is_role)
{
    if (!r->is_in_use || r->cli->opt.of[OPT_READMIT] || !was_dropped(r, name, is_role))
        return false;
    outcome_note(r, "it skips the %s %s, which was dropped since the run; --readmit creates it",
                 is_role ? "role" : "user", name);
    return true;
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

void dropped_users_skip(struct restore *r)
{
    struct users *u = &r->users;
    size_t n_users = 0, n_roles = 0;

    for (size_t i = 0; i < u->n_users; i++) {
        const char *name = u->users[i].user.name;

        if (restore_users_find(&r->access, name) || !skips(r, name, false))
            u->users[n_users++] = u->users[i];
    }
    u->n_users = n_users;
    for (size_t i = 0; i < u->n_roles; i++) {
        const char *name = u->roles[i].name;

        if (restore_users_find_role(r->access.roles, r->access.n_roles, name) ||
            !skips(r, name, true))
            u->roles[n_roles++] = u->roles[i];
        else
            take_from_users(u, name);
    }
    u->n_roles = n_roles;
}
