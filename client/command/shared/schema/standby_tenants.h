/* standby_tenants: the tenants of a bucket that are read-only because another cluster is their
 * primary, as after a tenant's move. A copy of the bucket that lacked their fences would make them
 * writable in two clusters. */
#ifndef QUOIT_CLIENT_SCHEMA_STANDBY_TENANTS_H
#define QUOIT_CLIENT_SCHEMA_STANDBY_TENANTS_H

#include "client/command/shared/cli/cli.h"
#include "proto/order_key.h"

struct standby_tenant {
    struct slice prefix; /* in a list bucket, without its colon */
    const char *primary; /* endpoints, or "" */
};

struct standby_tenants {
    struct standby_tenant *list;
    size_t n;
    bool is_of_list; /* the bucket's scheme is list */
};

/* Who may write a tenant of a writable bucket. */
enum tenant_fence {
    TENANT_WRITABLE,
    TENANT_LOADING, /* only a restore or a copy, as STANDBY_LOADER */
    TENANT_READ_ONLY
};

/* Those of one bucket in a map with details, which may be none. NULL: no memory. */
json_t *standby_tenants_json(const struct quoit_map *map, uint32_t bucket);
/* `json` may be NULL. False: it is malformed, or memory lacks. */
bool standby_tenants_read(const json_t *json, struct arena *arena, struct standby_tenants *ret);
/* NULL if there is none with this prefix. */
const struct standby_tenant *standby_tenants_find(const struct standby_tenants *all,
                                                  struct slice prefix);
/* False also if the cluster cannot be asked. */
bool standby_tenant_is_loading(const struct cli *cli, uint32_t bucket,
                               const struct standby_tenant *t);

/* The one that has this key, or NULL. */
static inline const struct standby_tenant *standby_tenants_of_key(const struct standby_tenants *all,
                                                                  struct slice key)
{
    for (size_t i = 0; i < all->n; i++) {
        struct slice prefix = all->list[i].prefix;

        if (slice_begins(key, prefix) &&
            (!all->is_of_list || key.len == prefix.len || key.data[prefix.len] == ORDER_PART_END))
            return &all->list[i];
    }
    return NULL;
}

/* These return 0, or -QUOIT_ERR_x with *ret. */

/* For the mirror of a whole bucket: adds the tenant's fence, or removes it. */
int standby_tenant_carry(const struct cli *cli, uint32_t bucket, const struct standby_tenant *t,
                         bool is_fenced, uint64_t mirror, struct quoit_result *ret);
/* In a writable bucket: changes the tenant's fence, and waits for the replicas. TENANT_READ_ONLY
 * only ends TENANT_LOADING. It leaves the fence of a mirror or a switchover alone. */
int standby_tenant_fence(const struct cli *cli, uint32_t bucket, const struct standby_tenant *t,
                         enum tenant_fence fence, struct quoit_result *ret);
/* If the whole bucket is a standby of STANDBY_LOADER, gives these tenants TENANT_LOADING, and then
 * makes its other keys writable. It continues an interrupted call. Needs level 7. */
int standby_tenants_release(const struct cli *cli, uint32_t bucket,
                            const struct standby_tenants *all, struct quoit_result *ret);

#endif
