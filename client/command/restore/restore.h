/* restore: the state shared by the stages of `quoit restore`. Functions that return int return
 * CLI_OK, or an exit code after printing a message. A *blocker* (something the cluster lacks for
 * the restore) is not such a failure: it is recorded and checking continues, so that the operator
 * sees all blockers at once. */
#ifndef QUOIT_CLIENT_RESTORE_H
#define QUOIT_CLIENT_RESTORE_H

#include "client/command/restore/record_diff.h"
#include "client/command/shared/backups/catalog.h"
#include "client/command/shared/backups/instant.h"
#include "client/command/shared/cli/progress.h"
#include "client/command/shared/schema/definition.h"
#include "client/command/shared/schema/users.h"
#include "proto/time_period.h"

/* What happens to the records that a bucket has. */
enum restore_mode {
    RESTORE_IF_EMPTY,
    RESTORE_MISSING,
    RESTORE_OVERWRITE,
    RESTORE_REPLACE
};

/* The result of comparing a chain with its bucket. Without one, all lines are sent. */
struct delta {
    bool is_made;
    uint64_t counts[DIFF_KINDS], n_puts, n_deletes;
    struct record_diff *diff;
    uint8_t *chosen; /* a bit for each line of the replay, from 1 to n_lines */
    uint64_t n_lines;
    const struct standby_tenant *read_only; /* one in which it would change a record, or NULL */
};

/* A bucket to restore. */
struct target {
    const char *name; /* in the cluster */
    struct links chain;
    struct definition definition;
    uint64_t n_lines, newest_ms; /* of the whole chain */
    bool has_types;              /* the chain has a hash or set */
    /* What the cluster has. */
    uint32_t id; /* for requests; 0: the bucket is yet to be made */
    bool existed, has_records, has_ttl;
    bool is_marked;           /* as partly restored */
    bool gets_ttl, gets_feed; /* from the definition */
    bool lacks_keep;          /* the definition drops old periods, and the bucket does not */
    struct definition there;
    json_t *closed; /* a set: the tenants, periods or starts of ranges to open; or NULL */
    struct period_name archived; /* that the restore brings back; or "" */
    struct delta delta;
    /* What was done. */
    uint64_t n_puts, n_deletes, n_expired, n_failed;
    bool lacks_index, is_done;
};

struct restore {
    struct cli *cli;
    enum restore_mode mode;
    const char *bucket; /* in the backup; NULL: all */
    struct key_range keys;
    uint64_t at_ms; /* of --at, or INSTANT_LATEST */
    struct instant instant;
    struct catalog catalog;
    struct text period_path; /* the catalog's, after archived_enter */
    const struct manifest *run;
    struct target *targets;
    size_t n_targets;
    const struct manifest *users_run; /* NULL: no users are restored */
    struct users users;
    bool is_in_use, is_users_origin; /* the cluster is not being rebuilt; users_run is its own */
    struct settings settings, settings_there; /* zeroed if none is restored */
    struct quoit_whoami who;
    uint64_t level;                     /* of the cluster; 0 without the monitor permission */
    struct quoit_access access;         /* as the cluster had it */
    size_t n_users, n_roles, n_revoked; /* of the backup, that the cluster has as they were */
    json_t *blockers, *notes;           /* sentences */
    size_t n_blockers;
    bool lacks_right;                      /* one of the lacks is a right */
    uint64_t in_flight, n_lines, n_passed; /* lines of all targets; those that were sent */
    uint64_t start_ms; /* of the first change, on clock_ms; 0: nothing was changed */
    struct progress progress;
};

static inline struct link target_last(const struct target *t)
{
    return t->chain.at[t->chain.n - 1];
}

static inline bool restore_is_dry(const struct restore *r)
{
    return r->cli->opt.of[OPT_DRY_RUN] != NULL;
}

static inline bool restore_overwrites(const struct restore *r)
{
    return r->mode == RESTORE_OVERWRITE || r->mode == RESTORE_REPLACE;
}

/* A partial restore has one target. */
static inline bool restore_is_partial(const struct restore *r)
{
    return !key_range_is_all(&r->keys);
}

/* ---- preflight.c ---- */

/* Notes the lacks of the buckets, and what the cluster has of each. Changes nothing. */
int preflight_check(struct restore *r);
/* True if the user has the right for a whole bucket, or with 0 for the cluster. */
bool preflight_has_permission(const struct restore *r, enum quoit_right right, uint32_t bucket);
/* True if the run is known to come from this cluster. */
bool preflight_is_origin(const struct quoit_status *status, const struct manifest *run);
/* Gives the bucket's records to `take`, until that returns false. */
int preflight_scan(struct restore *r, const struct target *t, const struct quoit_query *query,
                   bool (*take)(void *ctx, const struct line_record *record), void *ctx);

/* ---- delta.c ---- */

bool delta_is_needed(const struct restore *r, const struct target *t);
/* Reads and verifies the chain, and scans the bucket. Changes nothing. */
int delta_make(struct restore *r, struct target *t);
/* The counts stay. */
void delta_deinit(struct delta *delta);
bool delta_has_line(const struct delta *delta, uint64_t line);
/* Whether the mode deletes records of this kind. */
bool delta_deletes(const struct restore *r, enum diff_kind kind);
/* Reports the errno of a record_diff. */
int delta_failed(struct restore *r, int error);

/* ---- reopen.c ---- */

/* Notes that this key is to be written, in case it is closed. False: no memory. */
bool reopen_note_key(const struct restore *r, struct target *t, struct slice key);
/* These two add blockers: for archived periods, and for noted keys that cannot be opened. */
int reopen_check_marks(struct restore *r, struct target *t);
int reopen_check(struct restore *r, struct target *t);
/* Before the records are stored, and after all of them are. */
int reopen_keys(struct restore *r, const struct target *t);
int reopen_forget_mark(struct restore *r, const struct target *t);

/* ---- load.c ---- */

/* Notes what the bucket will not get back, before anything is changed. */
void load_note_omissions(struct restore *r, const struct target *t);
int load_create_bucket(struct restore *r, struct target *t);
/* Stores the records, and turns the feed on. Records that are refused for good only count. */
int load_bucket(struct restore *r, struct target *t);
/* How long the cluster's time has yet to run before the bucket may be written. */
uint64_t load_wait_ms(const struct restore *r, const struct target *t);

/* ---- tenants.c ---- */

/* Leaves in the target's definition only the tenants that the restore fences. */
void tenants_check(struct restore *r, struct target *t);
/* The tenant of the existing bucket that has this key, if the restore cannot write it; or NULL. */
const struct standby_tenant *tenants_find_read_only(const struct target *t, struct slice key);
/* Adds a blocker if the target's delta would change a record of such a tenant. */
void tenants_check_records(struct restore *r, const struct target *t);
int tenants_fence(struct restore *r, const struct target *t, enum tenant_fence fence);

/* ---- mark.c ---- */

/* Before the first write to a bucket, and after the last step. A target that is not done stays
 * marked. */
int mark_begin(struct restore *r, struct target *t);
int mark_end(struct restore *r, struct target *t);

/* ---- indexes.c ---- */

/* Leaves in the target's definition only those indexes that the bucket `there` is to get. */
void indexes_compare(struct restore *r, struct target *t, const struct definition *there);
/* Before the records are stored, and after. An index that is refused for good is only noted, and
 * its target is not done. */
int indexes_make_first(struct restore *r, struct target *t);
int indexes_make_last(struct restore *r, struct target *t);

/* ---- limits.c ---- */

/* Leaves in the target's definition only those limits that the bucket `there` can get. */
void limits_compare(struct restore *r, struct target *t, const struct definition *there);
/* Sets those of the buckets, and of the users that restore_users_put has restored. A dry run only
 * names the users. */
int limits_put(struct restore *r);

/* ---- settings.c ---- */

void restore_settings_check(struct restore *r, const struct quoit_status *status);
int restore_settings_put(struct restore *r);

/* ---- users.c: they do nothing without r->users_run ---- */

/* `status` may be NULL if the user is no administrator. */
int restore_users_check(struct restore *r, const struct quoit_status *status);
int restore_users_revoke_keys(struct restore *r);
/* A dry run only names what it would change. */
int restore_users_put(struct restore *r);
/* NULL: there is none of that name. */
const struct quoit_user *restore_users_find(const struct quoit_access *a, const char *name);
const struct quoit_role *restore_users_find_role(const struct quoit_role *roles, size_t n,
                                                 const char *name);

/* ---- dropped_users.c ---- */

/* Before anything is changed: sets r->is_in_use and r->is_users_origin. */
void dropped_users_learn(struct restore *r, const struct quoit_status *status);
/* Removes from r->users what is not to come back, according to r->access. */
void dropped_users_skip(struct restore *r);
/* Names a user or role that the cluster gets, unless it is being rebuilt. */
void dropped_users_note_created(struct restore *r, const char *name, bool is_role);

/* ---- outcome.c ---- */

/* Sentences without a full stop. A note is printed at once, also with --quiet. */
void outcome_blocker(struct restore *r, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void outcome_note(struct restore *r, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Reports a request that has failed while the restore was `doing` something. */
int outcome_failed(struct restore *r, const char *doing, const struct quoit_result *result);
/* Reports the catalog's failure. */
int outcome_unreadable(struct restore *r);
/* Prints the lacks, and returns their exit code; CLI_OK if there are none. */
int outcome_refuse(const struct restore *r);
void outcome_of_bucket(struct restore *r, const struct target *t);
/* Prints the result of a restore that ends with `code`, and returns the exit code. */
int outcome_end(struct restore *r, int code);

/* ---- archived.c ---- */

/* If the catalog has no runs and --prefix names a period, opens that period's folder instead. */
bool archived_enter(struct restore *r);
/* If r->run is one of several copies of a period: the one that its mark names, or NULL. */
const struct manifest *archived_choose(struct restore *r);

#endif
