/* tenants: makes the tenants that had moved to another cluster read-only again.
 *
 * Their fences come before their records, and admit only the writes of a restore until it ends.
 * From level 7 on, a new bucket is created as a standby, and stays one until they are in place.
 *
 * Keys that are in use keep their role, since the tenant may have moved back, or this may be its
 * home. A tenant that is read-only already must need no change, unless an earlier restore left it
 * unfinished.
 */
#include "client/command/restore/restore.h"
#include "proto/base/number.h"

enum fate {
    NOT_RESTORED,
    KEEPS_ROLE,
    IS_FENCED
};

static bool is_restored(const struct restore *r, const struct target *t,
                        const struct standby_tenant *tenant, bool *ret_is_whole)
{
    CLEANUP(key_range_deinit) struct key_range keys = {0};
    uint8_t prefix[LIMIT_KEY_BYTES + 1];
    size_t len = tenant->prefix.len + (t->definition.scheme == QUOIT_SCHEME_LIST);

    *slice_put(prefix, tenant->prefix) = ORDER_PART_END;
    if (!key_range_init(&keys, slice_of(prefix, min_u64(len, LIMIT_KEY_BYTES)),
                        (struct order_span){0}) ||
        order_span_is_empty(order_span_common(key_range_span(&keys), key_range_span(&r->keys))))
        return false;
    *ret_is_whole = key_range_covers(key_range_span(&r->keys), key_range_span(&keys));
    return true;
}

/* True if the tenant is open in a bucket that this restore creates, or an interrupted one has. */
static bool is_created_open(const struct restore *r, const struct target *t,
                            const struct standby_tenant *tenant)
{
    if (!t->existed)
        return !definition_closes(&t->definition, tenant->prefix);
    return standby_tenant_is_loading(r->cli, t->id, &(struct standby_tenant){.primary = ""}) &&
           !definition_closes(&t->there, tenant->prefix);
}

static enum fate fate_of(const struct restore *r, const struct target *t,
                         const struct standby_tenant *tenant)
{
    bool is_whole;

    if (!is_restored(r, t, tenant, &is_whole))
        return is_created_open(r, t, tenant) ? IS_FENCED : NOT_RESTORED;
    if (t->existed && standby_tenant_is_loading(r->cli, t->id, tenant))
        return IS_FENCED;
    if (standby_tenants_find(&t->there.standby_tenants, tenant->prefix))
        return NOT_RESTORED;
    if (t->existed && t->there.scheme == t->definition.scheme &&
        definition_closes(&t->there, tenant->prefix))
        return IS_FENCED; /* it was dropped, so it is not in use even if its neighbours are */
    if (t->existed && (t->has_records || t->there.scheme != t->definition.scheme || !is_whole))
        return KEEPS_ROLE;
    return IS_FENCED;
}

void tenants_check(struct restore *r, struct target *t)
{
    struct standby_tenants *all = &t->definition.standby_tenants;
    size_t n_fenced = 0;

    for (const struct standby_tenant *tenant = all->list; tenant < all->list + all->n; tenant++) {
        struct text shown = text_shown(tenant->prefix, CLI_REASON_BYTES);
        struct text what =
            text_format("the tenant %s of %s had its primary in another cluster", shown.s, t->name);
        enum fate fate = fate_of(r, t, tenant);

        if (fate == IS_FENCED)
            all->list[n_fenced++] = *tenant;
        if (fate == KEEPS_ROLE) {
            outcome_note(r, "%s, and stays writable here, where the bucket is in use", what.s);
        } else if (fate == IS_FENCED && !preflight_has_permission(r, QUOIT_RIGHT_ADMIN, 0)) {
            r->lacks_right = true;
            outcome_blocker(r, "%s: you need the admin permission to make it read-only", what.s);
        } else if (fate == IS_FENCED) {
            outcome_note(r,
                         "%s, so it is read-only. If that cluster is lost: `quoit admin promote -b "
                         "%s --prefix %s`",
                         what.s, t->name, shown.s);
        }
    }
    all->n = n_fenced;
}

const struct standby_tenant *tenants_find_read_only(const struct target *t, struct slice key)
{
    return standby_tenants_of_key(&t->definition.standby_tenants, key)
               ? NULL
               : standby_tenants_of_key(&t->there.standby_tenants, key);
}

void tenants_check_records(struct restore *r, const struct target *t)
{
    if (t->delta.read_only)
        outcome_blocker(r,
                        "the tenant %s of %s differs from the backup, and is read-only because its "
                        "primary is in another cluster: restore it there, and the other keys with "
                        "--prefix, --start or --end",
                        text_shown(t->delta.read_only->prefix, CLI_REASON_BYTES).s, t->name);
}

int tenants_fence(struct restore *r, const struct target *t, enum tenant_fence fence)
{
    const struct standby_tenants *all = &t->definition.standby_tenants;
    struct quoit_result result;

    if (all->n > 0 && standby_tenants_release(r->cli, t->id, all, &result) < 0)
        return outcome_failed(r, text_format("fencing the moved tenants of %s", t->name).s,
                              &result);
    for (size_t i = 0; i < all->n; i++) /* one that stays empty is left to a later restore */
        if ((fence == TENANT_LOADING || is_restored(r, t, &all->list[i], &(bool){false})) &&
            standby_tenant_fence(r->cli, t->id, &all->list[i], fence, &result) < 0)
            return outcome_failed(r, text_format("fencing a moved tenant of %s", t->name).s,
                                  &result);
    return CLI_OK;
}
