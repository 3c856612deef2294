/* standby_tenants: the tenants of a bucket that are read-only because another cluster is their
 * primary, as after a tenant's move. A copy of the bucket that lacked their fences would make them
 * writable in two clusters. */
#ifndef QUOIT_CLIENT_SCHEMA_STANDBY_TENANTS_H
#define QUOIT_CLIENT_SCHEMA_STANDBY_TENANTS_H

#include "client/command/cli.h"

struct standby_tenant {
    struct slice prefix; /* in a list bucket, without its colon */
    const char *primary; /* endpoints, or "" */
};

struct standby_tenants {
    struct standby_tenant *list;
    size_t n;
};

/* Those of one bucket in a map with details, which may be none. NULL: no memory. */
json_t *standby_tenants_json(const struct quoit_map *map, uint32_t bucket);
/* `json` may be NULL. False: it is malformed, or memory lacks. */
bool standby_tenants_read(const json_t *json, struct arena *arena, struct standby_tenants *ret);
/* NULL if there is none with this prefix. */
const struct standby_tenant *standby_tenants_find(const struct standby_tenants *all,
                                                  struct slice prefix);

/* These return 0, or -QUOIT_ERR_x with *ret. */

/* For the mirror of a whole bucket: adds the tenant's fence, or removes it. */
int standby_tenant_carry(const struct cli *cli, uint32_t bucket, const struct standby_tenant *t,
                         bool is_fenced, uint64_t mirror, struct quoit_result *ret);
/* In a writable bucket: sets the tenant's fence, or lifts one that was set in this way, and waits
 * for the replicas. It leaves the fence of a mirror or a switchover alone. */
int standby_tenant_fence(const struct cli *cli, uint32_t bucket, const struct standby_tenant *t,
                         bool is_fenced, struct quoit_result *ret);

#endif
