/* audit_quota: limits how many logins and refusals per window get an entry in the audit log.
 *
 * Every user has one quota for logins and one for refusals, which nobody else can use up.
 * Unauthenticated clients have a quota per host, and a common one. Changes are not limited.
 */
#include "server/edge/security/audit_quota.h"

static void source_name(const struct audit_entry *entry, char ret[LIMIT_NAME_BYTES + 1])
{
    struct slice name = entry->who;

    if (name.len == 0 && entry->from) {
        const char *port = strrchr(entry->from, ':');

        name = slice_of(entry->from, port ? (size_t)(port - entry->from) : strlen(entry->from));
    }
    memset(ret, 0, LIMIT_NAME_BYTES + 1);
    if (name.len > 0)
        memcpy(ret, name.data, name.len < LIMIT_NAME_BYTES ? name.len : LIMIT_NAME_BYTES);
}

/* NULL: it is new, and there is no room. */
static struct audit_source *source_find(struct audit_quota *q, const struct audit_entry *entry)
{
    struct audit_source like = {.kind = entry->kind, .is_user = entry->who.len > 0};

    source_name(entry, like.name);
    for (uint32_t i = 0; i < q->n_sources; i++) {
        struct audit_source *s = &q->sources[i];

        if (s->kind == like.kind && s->is_user == like.is_user && strcmp(s->name, like.name) == 0)
            return s;
    }
    if (like.is_user ? q->n_sources - q->n_strangers >= AUDIT_USERS_MAX
                     : q->n_strangers >= AUDIT_STRANGERS_MAX)
        return NULL;
    q->n_strangers += !like.is_user;
    q->sources[q->n_sources] = like;
    return &q->sources[q->n_sources++];
}

bool audit_quota_take(struct audit_quota *q, const struct audit_entry *entry, uint64_t now_ms)
{
    if (q->until_ms == 0)
        q->until_ms = now_ms + AUDIT_WINDOW_MS;
    if (entry->kind == AUDIT_CHANGE)
        return true;
    struct audit_source *s = source_find(q, entry);

    if (!s) {
        q->n_left_out++;
        return false;
    }
    if (s->n_taken >= AUDIT_SOURCE_ENTRIES_MAX ||
        (!s->is_user && q->n_stranger_entries >= AUDIT_STRANGER_ENTRIES_MAX)) {
        s->n_left_out++;
        return false;
    }
    s->n_taken++;
    q->n_stranger_entries += !s->is_user;
    return true;
}

void audit_quota_reset(struct audit_quota *q)
{
    q->until_ms = q->n_left_out = 0;
    q->n_sources = q->n_strangers = q->n_stranger_entries = 0;
}
