/* mark: tells the cluster which buckets are partly restored, for status and `admin bucket list`.
 *
 * The mark needs level 7 and the admin permission for the bucket; without them a restore does
 * without it. A restore of some keys into a bucket that others use neither sets nor clears it.
 */
#include "client/command/restore/restore.h"

static bool concerns_bucket(const struct restore *r)
{
    return !restore_is_partial(r) || r->cli->opt.of[OPT_AS];
}

static int set(struct restore *r, struct target *t, bool is_restoring)
{
    struct quoit_bucket bucket = {.id = t->id, .name = t->name};
    struct quoit_result result;
    int code;

    if (!concerns_bucket(r) || t->is_marked == is_restoring ||
        !preflight_has_permission(r, QUOIT_RIGHT_ADMIN, t->id))
        return CLI_OK;
    code = quoit_buckets(r->cli->q,
                         is_restoring ? QUOIT_BUCKET_RESTORING_ON : QUOIT_BUCKET_RESTORING_OFF,
                         &bucket, NULL, NULL, &result);
    if (code == 0)
        t->is_marked = is_restoring;
    else if (code != -QUOIT_ERR_LEVEL_LOW && code != -QUOIT_ERR_UNSUPPORTED)
        return outcome_failed(r, text_format("marking the bucket %s", t->name).s, &result);
    return CLI_OK;
}

int mark_begin(struct restore *r, struct target *t)
{
    return set(r, t, true);
}

int mark_end(struct restore *r, struct target *t)
{
    int code = t->is_done ? set(r, t, false) : CLI_OK;

    if (code == CLI_OK && t->is_done && t->is_marked && concerns_bucket(r))
        outcome_note(r,
                     "the bucket %s still counts as partly restored, until an administrator runs "
                     "`quoit admin bucket set %s --restored`",
                     t->name, t->name);
    return code;
}
