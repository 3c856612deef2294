/* mirror: the state and steps of `quoit mirror`. README.md explains why no write is lost.
 *
 * Functions return CLI_OK, an exit code after printing a message (none for CLI_INTERRUPTED), or
 * MIRROR_AGAIN. Times are on clock_ms, unless they say otherwise.
 */
#ifndef QUOIT_CLIENT_MIRROR_H
#define QUOIT_CLIENT_MIRROR_H

#include "client/command/shared/schema/definition.h"
#include "client/command/shared/schema/settings.h"
#include "client/command/shared/schema/users.h"
#include "client/command/shared/transfer/feed_loop.h"
#include "client/command/shared/transfer/key_sync.h"
#include "client/library/cluster_identity.h"

/* A failure that may pass, or the deadline. `trouble` says which. The call may be repeated. */
#define MIRROR_AGAIN (-1)
#define MIRROR_ROUND_MS 1000u
#define MIRROR_IN_FLIGHT 4096u /* writes: 50,000 a second over 80 ms */
#define MIRROR_RECENT 65536u   /* versions whose repeats by other replicas are dropped */
#define MIRROR_RUN_BITS 24     /* the low bits of a run id count one process's runs */

/* Keys for which the change feed is not enough. */
struct dirty_range {
    struct dirty_range *next;
    struct key_range keys;
    bool is_mended; /* but a replica of the target was down, so they must be compared again */
};

struct mirrored {
    struct mirrored *next;
    struct mirror *mirror;
    char name[LIMIT_NAME_BYTES + 1];
    uint32_t source, target; /* bucket ids; target 0: none follows this run yet */
    uint32_t replaced;       /* `target` is a staging bucket, to be cut over from this one */
    struct quoit_bucket_state state; /* in the source */
    struct definition wanted, there;
    uint64_t generation, since; /* of the standby */
    uint32_t n_watches;
    bool is_empty;    /* this run has created it, and has not written to it */
    bool is_held;     /* the target lacks a tag or a pin for it */
    bool has_warned;  /* of tenants that the target cannot fence */
    bool is_broken;   /* a watch has failed permanently */
    bool is_marked;   /* as partly restored, in the target */
    uint64_t seen_ms; /* when it appeared; 0: before the start */

    char *token;  /* as the target has it; NULL: none */
    char *resume; /* one that was forgotten before the watches were opened; valid with `dirty` */
    struct quoit_version token_version; /* of that record; 0: not loaded */
    uint64_t history;                   /* the id of the token's (watch_history.h) */
    struct feed_loop feeds;
    struct key_sync sync;
    struct dirty_range *dirty;
    uint64_t opened_ms;
    bool has_events;                 /* since then */
    bool has_caught_up, is_noted;    /* since then; the target was told so */
    uint64_t round_ns, caught_up_ns; /* starts of the round under way, and of the last; or 0 */
};

struct mirror_service {
    uint64_t checkpoint_ms, retry_ms;
    uint64_t warn_ms;   /* when the present trouble is reported next; 0: there is none */
    uint64_t behind_ns; /* it has not caught up since this time */
    bool is_told;       /* its last word was that it has caught up */
};

struct mirror {
    struct cli *cli, to; /* source and target */
    struct password to_password;
    struct key_range keys;
    struct slice tenant;       /* of --prefix, as a standby names it; or empty */
    struct key_range bare_key; /* in a list bucket, the tenant's key without a ':' */
    bool has_bare_key;         /* and the user may read it */
    bool is_service;           /* it also outwaits refusals that an operator can fix */
    /* For a switchover: watch every replica, and accept a draining source. Set it at first. */
    bool follows_replicas;
    bool is_surveying;    /* mirror_read_source accepts a source in any role */
    bool must_finish;     /* no signal or deadline ends a request */
    uint64_t deadline_ms; /* 0: none */

    uint64_t peer;    /* the source's identity */
    uint64_t run;     /* the id that its writes carry */
    bool has_claimed; /* the target has followed this process */
    bool must_restart;
    bool is_full; /* the target lacks space: this run sends no put, and stores no token */
    struct mirrored *buckets;
    struct users users;
    struct settings settings; /* of the source */
    bool has_told_settings;   /* those in which the target differs */
    uint32_t token_bucket;
    uint64_t source_epoch, target_epoch; /* of the last complete look; 0: look again */
    bool is_aligned;                     /* the target has the source's definitions and users */

    struct mirror_service service;
    struct mirrored *compared; /* by records_mend; NULL once that bucket is closed */
    uint64_t serve_ms;         /* when the comparison next lets the loop run */
    bool is_mending;

    struct sender sender;
    struct rejects rejects;
    struct progress progress;   /* never shown */
    uint64_t *recent;           /* digests of the versions that a replica has reported */
    size_t n_pending, n_orders; /* of mirror_sent: under way; all */
    int outcome;                /* the worst of theirs */
    struct text trouble;
    uint64_t newest_hlc; /* highest version that was read from a strong bucket */
    uint64_t n_changes;
};

/* What one cluster has. Valid until the handle's next request of the same kind. */
struct mirror_view {
    struct quoit_whoami who;
    struct quoit_standbys standbys;
    struct quoit_buckets told;
    const struct quoit_status *status;
    json_t *definitions; /* in the order of `told` */
};

static inline bool mirror_is_own_bucket(const char *name)
{
    return !strcmp(name, MIRROR_OWN_BUCKET) ||
           slice_begins(slice_str(name), slice_str(MIRROR_OWN_BUCKET "."));
}

/* An exit code goes before MIRROR_AGAIN, and that before CLI_OK. */
static inline int mirror_worse(int a, int b)
{
    return a > CLI_OK || b == CLI_OK ? a : b;
}

/* ---- cmd_mirror.c ---- */

/* Reads the options and makes both handles. mirror_deinit must follow, also after a failure. */
int mirror_init(struct mirror *m, struct cli *cli);
void mirror_deinit(struct mirror *m);

/* ---- mirror.c: the loop ---- */

/* Returns when the target has the source's definitions, and has acknowledged all that the followed
 * replicas had stored before the call. The first call takes over from any other mirror. */
int mirror_catch_up(struct mirror *m);
/* Stores the resume tokens, and the times that the target's status shows. */
int mirror_checkpoint(struct mirror *m);
/* One turn of mirror_run's loop. It may free any bucket. */
int mirror_serve(struct mirror *m);
/* Until a signal or a refusal; with --once, until it has caught up. Returns the exit code. */
int mirror_run(struct mirror *m);

/* ---- requests.c ---- */

/* Judges signals, the deadline, and the outcomes of writes. */
int mirror_check(struct mirror *m);
int mirror_trouble(struct mirror *m, struct text text);
/* The outcome of a failed request of handle q. `about` is a bucket or the like, or "". */
int mirror_failed(struct mirror *m, const struct quoit *q, const char *about, int code,
                  const char *text);
/* The same for any result. */
int mirror_judge(struct mirror *m, const struct quoit *q, const char *about,
                 const struct quoit_result *r);
int mirror_out_of_memory(void);
void mirror_say(const struct mirror *m, struct text text);
/* Requests for many buckets share a round trip: submit each with mirror_done and its bucket, pass
 * the result to mirror_sent, and then await them all. */
void mirror_sent(struct mirrored *b, int code);
void mirror_done(struct quoit *q, const struct quoit_result *r, void *mirrored);
int mirror_await(struct mirror *m, struct quoit *q);
/* Fills the zeroed *v, with a ring that was the newest during the call. */
int mirror_view_fetch(struct mirror *m, struct quoit *q, struct mirror_view *v);
void mirror_view_deinit(struct mirror_view *v);
/* The index of the bucket with this name, or -1. */
int mirror_view_find(const struct mirror_view *v, const char *name);
/* The standby of the mirror's keys in this bucket, or NULL. */
const struct quoit_standby *mirror_standby(const struct mirror *m, const struct quoit_standbys *all,
                                           uint32_t bucket);

/* ---- source.c, target.c, align.c, settings.c, users.c: everything but the records ---- */

/* Updates the buckets and users if the source's ring has changed. */
int mirror_read_source(struct mirror *m);
/* Fails unless the source is writable. It comes between reading the target and claiming it, so that
 * no mirror takes over from a switchover that has stopped the writes. */
int mirror_check_source(struct mirror *m);
int mirror_turn_on_feeds(struct mirror *m);
void mirrored_free(struct mirrored *b);
/* Refuses a target that cannot hold the buckets. Changes nothing. */
int mirror_check_target(struct mirror *m, const struct mirror_view *v);
/* Makes the target follow this run, and gives it what mirror_read_source has found. */
int mirror_align_target(struct mirror *m);
/* Ends a mirror that was replaced, or whose target was promoted, even while it is idle. */
int mirror_check_claim(struct mirror *m);
/* Sends the orders that bring `there` closer to `wanted`; mirror_await must follow. */
int align_bucket(struct mirrored *b, const struct quoit_status *target);
/* The changes that need all records first: removing archive marks, and a cutover. */
int align_complete_bucket(struct mirrored *b);
void mirror_read_settings(struct mirror *m, const struct mirror_view *source);
int mirror_align_settings(struct mirror *m, const struct mirror_view *target);
int mirror_read_users(struct mirror *m);
/* Refuses a target with users or roles that mirror_align_users would drop. */
int mirror_check_users(struct mirror *m);
int mirror_align_users(struct mirror *m, const struct quoit_status *target);

/* ---- tokens.c ---- */

int tokens_create_bucket(struct mirror *m);
/* Reads the tokens that are not loaded, and keeps earlier runs from replacing them. */
int tokens_load(struct mirror *m);
/* Begins to store one, or with NULL its absence; mirror_await must follow. A full target can store
 * only the absence. */
void tokens_store(struct mirrored *b, const char *token);
/* Must precede each change of the target that a replay from the token would not repeat. */
int tokens_forget(struct mirrored *b);
/* Must precede the write of each event, so that a rollback of the source voids the token. */
int tokens_renew_history(struct mirrored *b);
void tokens_delete(struct mirror *m, uint32_t bucket);
/* True if the target is known to have no token for these keys. Changes nothing. */
bool tokens_is_missing(const struct mirror *m, const struct quoit_standby *role);

/* ---- records.c ---- */

extern const struct key_sync_hooks records_hooks;
int records_exist(struct mirror *m, uint32_t target_bucket, enum quoit_level level, bool *ret);
/* span: keys; in a list bucket, key prefixes. */
int records_mark_dirty(struct mirrored *b, struct order_span span);
bool records_need_mending(const struct mirrored *b);
/* Opens the bucket's watches if it has none. */
int records_prepare(struct mirrored *b);
/* Compares the dirty ranges. That can take hours, so it calls mirror_serve once a round. */
int records_mend(struct mirror *m);
void records_close(struct mirrored *b);
/* Passes on the events that have arrived. If there are none, waits for up to wait_ms. */
int records_pump(struct mirror *m, int wait_ms);
/* Waits until the target has acknowledged all events that were taken. */
int records_flush(struct mirror *m);

#endif
