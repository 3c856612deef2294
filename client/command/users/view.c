/* view: see view.h. */
#include "client/command/users/view.h"

#include "client/command/text/text.h"
#include "client/command/users/rights.h"
#include "proto/chars.h"
#include "proto/wire.h"

#define NAME_BYTES 272u    /* a name of 64 bytes, all escaped */
#define KEY_BYTES_SHOWN 8u /* of a fingerprint in a table; JSON has all */
#define ALL "(all)"        /* no name of a bucket has brackets, and a prefix has quotes */

static const char *shown(const char *name, char ret[NAME_BYTES])
{
    text_show(slice_str(name), ret, NAME_BYTES);
    return ret;
}

static int widen(int width, const char *name)
{
    return (int)strlen(name) > width ? (int)strlen(name) : width;
}

/* ---- users --------------------------------------------------------------------------------- */

static const struct quoit_user root = {
    .name = ACCESS_ROOT, .roles = (const char *const[]){"admin"}, .n_roles = 1};

/* Root comes first, whether the node lists it or not. NULL: skip this place. */
static const struct quoit_user *user_at(const struct quoit_access *a, size_t place)
{
    if (place == 0)
        return &root;
    return strcmp(a->users[place - 1].name, ACCESS_ROOT) != 0 ? &a->users[place - 1] : NULL;
}

static void print_user(const struct quoit_user *u, int width)
{
    char name[NAME_BYTES], limit[16] = "default";

    if (u->connections)
        snprintf(limit, sizeof(limit), "%u", u->connections);
    printf("%-*s  %-8s  %11s  ", width, shown(u->name, name), u->has_password ? "yes" : "no",
           limit);
    for (size_t i = 0; i < u->n_roles; i++)
        printf("%s%s", i ? "," : "", shown(u->roles[i], name));
    printf("%s\n", u->n_roles == 0 ? "(none)" : u == &root ? " (built in)" : "");
}

static void print_revoked(const struct quoit_access *a)
{
    char key[2 * KEY_BYTES_SHOWN + 1], moment[64], name[NAME_BYTES];

    if (a->n_revoked > 0)
        printf("\n%-16s  %-24s  %s\n", "REVOKED KEY", "ITS CERTIFICATE ENDS", "OF");
    for (size_t i = 0; i < a->n_revoked; i++) {
        chars_hex(a->revoked[i].key, KEY_BYTES_SHOWN, key);
        text_show_moment(a->revoked[i].expires_ms, moment, sizeof(moment));
        printf("%-16s  %-24s  %s\n", key, moment, shown(a->revoked[i].name, name));
    }
}

static void print_open_tokens(const struct quoit_access *a)
{
    char moment[64], name[NAME_BYTES];
    bool is_first = true;

    for (size_t i = 0; i < a->n_tokens; i++) {
        if (a->tokens[i].is_used)
            continue;
        if (is_first)
            printf("\n%-24s  %s\n", "JOIN TOKEN OPEN UNTIL", "FOR NODE");
        is_first = false;
        text_show_moment(a->tokens[i].expires_ms, moment, sizeof(moment));
        printf("%-24s  %s\n", moment, shown(a->tokens[i].name, name));
    }
}

void view_users(const struct quoit_access *access)
{
    int width = widen(0, "USER");

    for (size_t i = 0; i < access->n_users; i++)
        width = widen(width, access->users[i].name);
    printf("%-*s  %-8s  %11s  %s\n", width, "USER", "PASSWORD", "CONNECTIONS", "ROLES");
    for (size_t i = 0; i <= access->n_users; i++) {
        if (user_at(access, i))
            print_user(user_at(access, i), width);
    }
    print_revoked(access);
    print_open_tokens(access);
}

static json_t *user_json(const struct quoit_user *u)
{
    json_t *object = json_object(), *roles = json_array();

    for (size_t i = 0; i < u->n_roles; i++)
        json_array_append_new(roles, json_string(u->roles[i]));
    cli_json_text(object, "user", u->name);
    json_object_set_new(object, "password", json_boolean(u->has_password));
    cli_json_known(object, "connections", u->connections > 0, u->connections);
    json_object_set_new(object, "roles", roles);
    return object;
}

static json_t *revoked_json(const struct quoit_revoked *r)
{
    json_t *object = json_object();
    char key[2 * QUOIT_FINGERPRINT_BYTES + 1];

    chars_hex(r->key, sizeof(r->key), key);
    cli_json_text(object, "fingerprint", key);
    cli_json_bytes(object, "of", slice_str(r->name));
    cli_json_moment(object, r->expires_ms);
    return object;
}

static json_t *token_json(const struct quoit_join_token *t)
{
    json_t *object = json_object();

    cli_json_bytes(object, "node", slice_str(t->name));
    json_object_set_new(object, "used", json_boolean(t->is_used));
    cli_json_moment(object, t->expires_ms);
    return object;
}

json_t *view_users_json(const struct quoit_access *access)
{
    json_t *object = json_object(), *users = json_array(), *revoked = json_array();
    json_t *tokens = json_array();

    for (size_t i = 0; i <= access->n_users; i++) {
        if (user_at(access, i))
            json_array_append_new(users, user_json(user_at(access, i)));
    }
    for (size_t i = 0; i < access->n_revoked; i++)
        json_array_append_new(revoked, revoked_json(&access->revoked[i]));
    for (size_t i = 0; i < access->n_tokens; i++)
        json_array_append_new(tokens, token_json(&access->tokens[i]));
    cli_json_int(object, "epoch", access->epoch);
    json_object_set_new(object, "users", users);
    json_object_set_new(object, "revoked", revoked);
    json_object_set_new(object, "tokens", tokens);
    return object;
}

/* ---- roles --------------------------------------------------------------------------------- */

/* NULL for all buckets; "#7" for one that was dropped, and has only its id. */
static const char *bucket_of(const struct quoit_grant *g, const struct quoit_buckets *buckets,
                             char ret[NAME_BYTES])
{
    if (g->bucket == 0)
        return NULL;
    for (size_t i = 0; i < buckets->n_buckets; i++) {
        if (buckets->buckets[i].id == g->bucket)
            return shown(buckets->buckets[i].name, ret);
    }
    snprintf(ret, NAME_BYTES, "#%u", g->bucket);
    return ret;
}

static void print_grant(const struct quoit_grant *g, const char *bucket, int bucket_width)
{
    char rights[RIGHTS_TEXT_BYTES], prefix[VIEW_PREFIX_BYTES];

    rights_show(g->rights, rights);
    text_show(slice_of(g->prefix, g->prefix_len), prefix, sizeof(prefix));
    printf("%-24s  %-*s  ", rights, bucket_width, bucket ? bucket : ALL);
    if (g->prefix_len > 0)
        printf("\"%s\"\n", prefix);
    else
        puts(g->rights & (QUOIT_RIGHT_READ | QUOIT_RIGHT_WRITE) ? ALL : "-");
}

void view_roles(const struct quoit_role *roles, size_t n, const struct quoit_buckets *buckets)
{
    int width = widen(0, "ROLE"), bucket_width = widen(0, "BUCKET");
    char name[NAME_BYTES];

    for (size_t i = 0; i < n; i++) {
        width = widen(width, roles[i].name);
        for (size_t j = 0; j < roles[i].n_grants; j++) {
            if (bucket_of(&roles[i].grants[j], buckets, name))
                bucket_width = widen(bucket_width, name);
        }
    }
    printf("%-*s  %-24s  %-*s  %s\n", width, "ROLE", "RIGHTS", bucket_width, "BUCKET",
           "KEYS BEGIN WITH");
    for (size_t i = 0; i < n; i++) {
        if (roles[i].n_grants == 0)
            printf("%-*s  (none)\n", width, shown(roles[i].name, name));
        for (size_t j = 0; j < roles[i].n_grants; j++) {
            const struct quoit_grant *g = &roles[i].grants[j];

            printf("%-*s  ", width, shown(roles[i].name, name));
            print_grant(g, bucket_of(g, buckets, name), bucket_width);
        }
    }
}

json_t *view_grant_json(const struct quoit_grant *grant, const char *bucket)
{
    json_t *object = json_object(), *list = json_array();
    char rights[RIGHTS_TEXT_BYTES], *rest = rights;

    rights_show(grant->rights, rights);
    while (rest)
        json_array_append_new(list, json_string(strsep(&rest, ",")));
    json_object_set_new(object, "rights", list);
    cli_json_text(object, "bucket", bucket);
    cli_json_known(object, "bucket_id", grant->bucket > 0, grant->bucket);
    cli_json_bytes(object, "prefix", slice_of(grant->prefix, grant->prefix_len));
    return object;
}

json_t *view_roles_json(const struct quoit_role *roles, size_t n,
                        const struct quoit_buckets *buckets)
{
    json_t *list = json_array();
    char name[NAME_BYTES];

    for (size_t i = 0; i < n; i++) {
        json_t *object = json_object(), *grants = json_array();

        for (size_t j = 0; j < roles[i].n_grants; j++) {
            const struct quoit_grant *g = &roles[i].grants[j];

            json_array_append_new(grants, view_grant_json(g, bucket_of(g, buckets, name)));
        }
        cli_json_text(object, "role", roles[i].name);
        json_object_set_new(object, "grants", grants);
        json_array_append_new(list, object);
    }
    return list;
}

void view_grant(const struct quoit_grant *grant, const char *bucket, char ret[VIEW_GRANT_BYTES])
{
    char rights[RIGHTS_TEXT_BYTES], prefix[VIEW_PREFIX_BYTES], where[128] = "ALL buckets";
    bool has_keys = grant->rights & (QUOIT_RIGHT_READ | QUOIT_RIGHT_WRITE);
    bool has_cluster = !bucket && (grant->rights & (QUOIT_RIGHT_ADMIN | QUOIT_RIGHT_MONITOR));

    rights_show(grant->rights, rights);
    text_show(slice_of(grant->prefix, grant->prefix_len), prefix, sizeof(prefix));
    if (bucket)
        snprintf(where, sizeof(where), "bucket %s", bucket);
    if (grant->prefix_len > 0)
        snprintf(ret, VIEW_GRANT_BYTES, "%s on the keys that begin with \"%s\" in %s", rights,
                 prefix, where);
    else if (has_keys)
        snprintf(ret, VIEW_GRANT_BYTES, "%s on %sall keys in %s", rights,
                 has_cluster ? "the cluster and " : "", where);
    else
        snprintf(ret, VIEW_GRANT_BYTES, "%s on %s", rights, has_cluster ? "the cluster" : where);
}
