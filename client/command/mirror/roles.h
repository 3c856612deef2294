/* roles: changes which of two clusters is the primary. Results are as in mirror.h. */
#ifndef QUOIT_CLIENT_MIRROR_ROLES_H
#define QUOIT_CLIENT_MIRROR_ROLES_H

#include "client/command/mirror/mirror.h"

#define ROLES_MAX (2 * LIMIT_BUCKETS_MAX) /* the two clusters may share no bucket */
#define ROLES_POLL_MS 20

/* Buckets or tenants of one cluster that change their role together, by compare-and-set. */
struct role_group {
    const struct cli *cli;
    uint64_t peer;
    char primary[LIMIT_ADDRESS_BYTES + 1]; /* as in the request; may be empty */
    struct quoit_standby_target targets[ROLES_MAX];
    size_t n;
};

/* A bucket on both sides. Keys that are no standby have the state NONE. */
struct role_pair {
    const struct mirrored *bucket; /* NULL: the source has none of that name */
    char name[LIMIT_NAME_BYTES + 1];
    struct quoit_standby source, target; /* target.bucket 0: there is none of that name */
    uint32_t target_request_id;
};

/* ---- roles.c ---- */

static inline bool role_is_primary(const struct quoit_standby *s)
{
    return s->state == QUOIT_STANDBY_NONE || s->state == QUOIT_STANDBY_PROMOTED;
}

/* A copy of what mirror_standby finds, without `primary`. It lasts as long as the mirror. */
struct quoit_standby role_of(const struct mirror *m, const struct quoit_standbys *all,
                             uint32_t bucket);
/* The group borrows the prefix. */
void role_group_add(struct role_group *g, const struct quoit_standby *s);
/* Updates the generations. Unless `until_ms` is 0, waits until then for the replicas to confirm.
 * Returns ret->code. */
int role_group_set(struct role_group *g, enum quoit_standby_state state, uint64_t mirror,
                   uint64_t until_ms, struct quoit_result *ret);
/* Reads both clusters, the target first, and changes nothing. For the --overwrite of a whole
 * cluster, it also lists the buckets that only the target has. */
int roles_survey(struct mirror *m, struct role_pair ret[ROLES_MAX], size_t *ret_n);
/* Refuses a bucket that was not typed, where the whole cluster may be meant. With --prefix, or if
 * the bucket is the only standby, that cannot be. */
int roles_check_implied(const struct cli *cli, bool is_only_standby);
/* Refuses while a member of this cluster is down. */
int roles_need_members(struct mirror *m, struct quoit *q);

/* ---- source_clock.c: times since 1970 ---- */

/* Raises m->newest_hlc to the highest version in the source's strong buckets. */
int source_clock_scan(struct mirror *m);
/* Time until the target's new versions exceed those that the source has made so far. */
uint64_t source_clock_wait_ms(const struct mirror *m);
/* Leaves a note in the target if the source's versions are ahead of the target's clock. */
int source_clock_store(struct mirror *m);
/* Raises *newest_ms to the highest such note of a source. 0 or -QUOIT_ERR_x. */
int source_clock_load(struct quoit *q, uint32_t token_bucket, uint64_t peer, uint64_t *newest_ms);

/* ---- switchover.c, overwrite.c ---- */

int switchover_run(struct mirror *m);
/* Makes the target a standby, once its records that differ are durable in `dir`. */
int overwrite_run(struct mirror *m, const char *dir);

#endif
