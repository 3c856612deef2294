/* access_change_certs_tokens: changes to revoked certificate keys and join tokens.
 *
 * A revoked key is only forgotten when its space is needed: a wrong clock could make a certificate
 * look expired, and a CA may certify the same key again.
 *
 * A used join token is kept until it expires, so that its machine can retry after a lost response.
 * If the list is full, the oldest used one is evicted. A join token that is not listed is refused.
 */
#include "server/core/access/access_edit.h"

/* ---- revoked keys -------------------------------------------------------------------------- */

void access_forget_expired_keys(struct access_edit *e, const struct fingerprint *kept)
{
    size_t n = 0;

    for (size_t i = 0; i < e->next.n_revoked; i++) {
        struct wire_revoked r = e->revoked[i];

        if (r.expires_ms == 0 || r.expires_ms >= e->wall_ms || fingerprint_equal(&r.key, kept))
            e->revoked[n++] = r;
    }
    e->next.n_revoked = n;
}

static size_t key_at(const struct access_edit *e, const struct fingerprint *key)
{
    size_t at = 0;

    while (at < e->next.n_revoked && memcmp(e->revoked[at].key.b, key->b, FINGERPRINT_BYTES) < 0)
        at++;
    return at;
}

/* A key that has several certificates is remembered until the last one ends. */
static int revoke_again(struct wire_revoked *held, uint64_t expires_ms)
{
    if (held->expires_ms == 0 || (expires_ms != 0 && expires_ms <= held->expires_ms))
        return 0;
    held->expires_ms = expires_ms;
    return ACCESS_TO_CHANGE;
}

int access_revoke_key(struct access_edit *e, const struct wire_revoked *key)
{
    size_t at = key_at(e, &key->key);
    struct wire_revoked *gap;

    if (at < e->next.n_revoked && fingerprint_equal(&e->revoked[at].key, &key->key))
        return revoke_again(&e->revoked[at], key->expires_ms);
    if (e->next.n_revoked == ACCESS_REVOKED_MAX)
        access_forget_expired_keys(e, &key->key);
    if (e->next.n_revoked == ACCESS_REVOKED_MAX)
        return access_edit_refuse(e, ERR_REFUSED,
                                  "a cluster lists at most %u revoked keys whose certificates have "
                                  "not expired: drop the user, or change the CA",
                                  ACCESS_REVOKED_MAX);
    gap = access_edit_insert(e->revoked, &e->next.n_revoked, sizeof(*gap), key_at(e, &key->key));
    *gap = *key;
    return ACCESS_TO_CHANGE;
}

/* ---- join tokens --------------------------------------------------------------------------- */

const struct wire_join_token *access_find_token(const struct wire_access *access,
                                                const uint8_t lock[ACCESS_SECRET_BYTES])
{
    for (size_t i = 0; i < access->n_tokens; i++)
        if (memcmp(access->tokens[i].lock, lock, ACCESS_SECRET_BYTES) == 0)
            return &access->tokens[i];
    return NULL;
}

/* False: there is no token for that node. */
static bool remove_token(struct access_edit *e, struct slice name)
{
    for (size_t i = 0; i < e->next.n_tokens; i++)
        if (slice_equal(e->tokens[i].name, name)) {
            access_edit_remove(e->tokens, &e->next.n_tokens, sizeof(*e->tokens), i);
            return true;
        }
    return false;
}

/* It replaces an earlier token for the same node. Tokens are listed oldest first. */
int access_add_token(struct access_edit *e, const struct wire_join_token *token)
{
    struct wire_join_token added = *token;

    if (access_find_token(&e->next, token->lock))
        return 0;
    remove_token(e, token->name);
    for (size_t i = 0; e->next.n_tokens == ACCESS_TOKENS_MAX && i < ACCESS_TOKENS_MAX; i++)
        if (!wire_id_is_zero(&e->tokens[i].used_by))
            access_edit_remove(e->tokens, &e->next.n_tokens, sizeof(*e->tokens), i);
    if (e->next.n_tokens == ACCESS_TOKENS_MAX)
        return access_edit_refuse(e, ERR_REFUSED,
                                  "%u join tokens have not been used yet: start those nodes "
                                  "first, or wait until the tokens expire, an hour at most",
                                  ACCESS_TOKENS_MAX);
    added.expires_ms = e->wall_ms + ACCESS_TOKEN_MS;
    added.used_by = (struct wire_id){0};
    e->tokens[e->next.n_tokens++] = added;
    return ACCESS_TO_CHANGE;
}

int access_drop_token(struct access_edit *e, struct slice name)
{
    if (remove_token(e, name))
        return ACCESS_TO_CHANGE;
    return access_edit_refuse(e, ERR_REFUSED,
                              "there is no join token for node %.*s: it has expired, or the name "
                              "is wrong",
                              ACCESS_NAME(name));
}

int access_use_token(struct access_edit *e, const struct wire_join_token *use)
{
    const struct wire_join_token *held = access_find_token(&e->next, use->lock);

    if (!held)
        return access_edit_refuse(
            e, ERR_LOGIN,
            "the join token has expired or is not known: create a new one with `quoit cert token`");
    if (wire_id_equal(&held->used_by, &use->used_by))
        return 0;
    if (!wire_id_is_zero(&held->used_by))
        return access_edit_refuse(
            e, ERR_LOGIN,
            "the join token has been used: create a new one with `quoit cert token`. If it was not "
            "you who used it, first run `quoit cert revoke node %.*s`",
            ACCESS_NAME(held->name));
    e->tokens[held - e->tokens].used_by = use->used_by;
    return ACCESS_TO_CHANGE;
}
