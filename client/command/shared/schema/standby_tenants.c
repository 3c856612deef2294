/* standby_tenants: see standby_tenants.h. */
#include "client/command/shared/schema/standby_tenants.h"

#include <poll.h>

#include "client/command/shared/schema/json_members.h"
#include "proto/base/limits.h"
#include "proto/bucket_definition.h"
#include "proto/os/clocks.h"
#include "proto/standby_progress.h"

#define CONFIRM_POLL_MS 20

json_t *standby_tenants_json(const struct quoit_map *map, uint32_t bucket)
{
    json_auto_t *list = json_array();

    for (size_t i = 0; i < map->n_standby_tenants; i++) {
        const struct quoit_standby *s = map->standby_tenants[i];

        if (s->bucket == bucket &&
            json_array_append_new(
                list, FIELDS({field_bytes("prefix", slice_of(s->prefix.data, s->prefix.len)),
                              FIELD_IF(*s->primary, field_text("primary", s->primary))})) < 0)
            return NULL;
    }
    return json_incref(list);
}

bool standby_tenants_read(const json_t *json, struct arena *arena, struct standby_tenants *ret)
{
    size_t n = json_array_size(json);

    ret->list = arena_alloc(arena, (n + 1) * sizeof(*ret->list));
    for (ret->n = 0; ret->list && ret->n < n; ret->n++) {
        const json_t *item = json_array_get(json, ret->n);
        struct standby_tenant *t = &ret->list[ret->n];

        t->primary = member_text(item, "primary");
        if (!member_bytes(item, "prefix", arena, &t->prefix) || t->prefix.len == 0 ||
            t->prefix.len > LIMIT_KEY_BYTES)
            return false;
    }
    return ret->list != NULL;
}

const struct standby_tenant *standby_tenants_find(const struct standby_tenants *all,
                                                  struct slice prefix)
{
    for (size_t i = 0; i < all->n; i++)
        if (slice_equal(all->list[i].prefix, prefix))
            return &all->list[i];
    return NULL;
}

/* Sends the order for one tenant. *s has the expected generation, and gets the tenant's state. */
static int send_order(const struct cli *cli, struct quoit_standby_request order, uint32_t bucket,
                      const struct standby_tenant *t, struct quoit_standby *s,
                      struct quoit_result *ret)
{
    struct quoit_standby_target target = {
        .bucket = bucket, .prefix = {t->prefix.data, t->prefix.len}, .generation = s->generation};
    struct quoit_standbys all = {.size = sizeof(all)};

    order.size = sizeof(order);
    order.targets = &target;
    order.n_targets = order.order == QUOIT_STANDBY_SET;
    order.primary = t->primary;
    if (quoit_standby(cli->q, &order, &all, NULL, ret) < 0)
        return ret->code;
    *s = (struct quoit_standby){.is_confirmed = true};
    for (size_t i = 0; i < all.n; i++)
        if (all.list[i]->bucket == bucket_plain_id(bucket) &&
            slice_equal(slice_of(all.list[i]->prefix.data, all.list[i]->prefix.len), t->prefix))
            *s = *all.list[i];
    return 0;
}

int standby_tenant_carry(const struct cli *cli, uint32_t bucket, const struct standby_tenant *t,
                         bool is_fenced, uint64_t mirror, struct quoit_result *ret)
{
    struct quoit_standby_request set = {.order = QUOIT_STANDBY_SET,
                                        .state = is_fenced ? QUOIT_STANDBY_FOLLOWING
                                                           : QUOIT_STANDBY_NONE,
                                        .mirror = mirror};

    return send_order(cli, set, bucket, t, &(struct quoit_standby){0}, ret);
}

bool standby_tenant_is_loading(const struct cli *cli, uint32_t bucket,
                               const struct standby_tenant *t)
{
    struct quoit_standby s = {0};
    struct quoit_result result;

    return send_order(cli, (struct quoit_standby_request){0}, bucket, t, &s, &result) == 0 &&
           s.mirror == STANDBY_LOADER;
}

static bool may_change(const struct quoit_standby *s, enum tenant_fence fence)
{
    if (fence == TENANT_LOADING)
        return !s->peer || s->state == QUOIT_STANDBY_PROMOTED;
    return fence == TENANT_WRITABLE ? s->state && !s->peer : s->mirror == STANDBY_LOADER;
}

static int set_confirmed(const struct cli *cli, struct quoit_standby_request set, uint32_t bucket,
                         const struct standby_tenant *t, struct quoit_standby *s,
                         struct quoit_result *ret)
{
    uint64_t until_ms = clock_ms() + cli->config.timeout_ms;

    while (send_order(cli, set, bucket, t, s, ret) == 0 && !s->is_confirmed) {
        if (clock_ms() >= until_ms) {
            ret->text = "too few nodes have confirmed the change in time: see `quoit admin status`";
            return ret->code = -QUOIT_ERR_UNKNOWN_OUTCOME;
        }
        poll(NULL, 0, CONFIRM_POLL_MS);
    }
    return ret->code;
}

int standby_tenant_fence(const struct cli *cli, uint32_t bucket, const struct standby_tenant *t,
                         enum tenant_fence fence, struct quoit_result *ret)
{
    struct quoit_standby_request set = {.order = QUOIT_STANDBY_SET,
                                        .state = fence == TENANT_WRITABLE ? QUOIT_STANDBY_PROMOTED
                                                                          : QUOIT_STANDBY_FOLLOWING,
                                        .mirror = fence == TENANT_LOADING ? STANDBY_LOADER : 0};
    struct quoit_standby s = {0};

    if (send_order(cli, (struct quoit_standby_request){0}, bucket, t, &s, ret) < 0 ||
        !may_change(&s, fence))
        return ret->code;
    return set_confirmed(cli, set, bucket, t, &s, ret);
}

int standby_tenants_release(const struct cli *cli, uint32_t bucket,
                            const struct standby_tenants *all, struct quoit_result *ret)
{
    const struct standby_tenant whole = {.primary = ""};
    struct quoit_standby_request set = {
        .order = QUOIT_STANDBY_SET, .state = QUOIT_STANDBY_PROMOTED, .mirror = STANDBY_LOADER};
    struct quoit_standby s = {0};

    if (send_order(cli, (struct quoit_standby_request){0}, bucket, &whole, &s, ret) < 0 ||
        s.mirror != STANDBY_LOADER)
        return ret->code;
    for (size_t i = 0; s.state == QUOIT_STANDBY_FOLLOWING && i < all->n; i++)
        if (standby_tenant_carry(cli, bucket, &all->list[i], true, STANDBY_LOADER, ret) < 0)
            return ret->code;
    if (set_confirmed(cli, set, bucket, &whole, &s, ret) < 0)
        return ret->code;
    set.state = QUOIT_STANDBY_NONE;
    return send_order(cli, set, bucket, &whole, &s, ret);
}
