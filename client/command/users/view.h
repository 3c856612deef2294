/* view: users and roles as tables and as JSON. Names and prefixes come from a node, so they are
 * escaped. `buckets` gives the names for the ids in grants. */
#ifndef QUOIT_CLIENT_USERS_VIEW_H
#define QUOIT_CLIENT_USERS_VIEW_H

#include "client/command/cli.h"

#define VIEW_PREFIX_BYTES (4 * QUOIT_KEY_BYTES_MAX + 8) /* the longest prefix, all escaped */
#define VIEW_GRANT_BYTES (VIEW_PREFIX_BYTES + 2 * TEXT_BYTES + 64)

/* The users, root among them; then revoked keys and open join tokens, if there are any. */
void view_users(const struct quoit_access *access);
json_t *view_users_json(const struct quoit_access *access);

/* One row for each grant. */
void view_roles(const struct quoit_role *roles, size_t n, const struct quoit_buckets *buckets);
json_t *view_roles_json(const struct quoit_role *roles, size_t n,
                        const struct quoit_buckets *buckets);

/* `read,write on the keys that begin with "eu:" in bucket orders`; `bucket` is its name or NULL. */
void view_grant(const struct quoit_grant *grant, const char *bucket, char ret[VIEW_GRANT_BYTES]);
json_t *view_grant_json(const struct quoit_grant *grant, const char *bucket);

/* "certificate" or "password" */
const char *view_login_by(enum quoit_login_by by);
json_t *view_whoami_json(const struct quoit_whoami *who, const struct quoit_buckets *buckets);

#endif
