/* apply: the requests that give a cluster part of another's schema. The caller decides what to
 * change: a restore keeps what exists, and a mirror overwrites it.
 *
 * Each returns 0, or -QUOIT_ERR_x with *ret, and may be repeated. */
#ifndef QUOIT_CLIENT_SCHEMA_APPLY_H
#define QUOIT_CLIENT_SCHEMA_APPLY_H

#include "client/command/shared/cli/cli.h"

/* Plans the edits and commits them, without a prompt. */
int apply_edits(struct quoit *q, const struct quoit_edit *edits, size_t n_edits,
                struct quoit_result *ret);
/* The same, but -QUOIT_ERR_REFUSED if the plan would replace a running job or remove a node, which
 * only an operator who reads it may decide. */
int apply_edits_alone(struct quoit *q, const struct quoit_edit *edits, size_t n_edits,
                      struct quoit_result *ret);
/* One change of users, roles or revoked keys. It sets change.size. */
int apply_access(struct quoit *q, enum quoit_access_order what, struct quoit_access_change change,
                 struct quoit_result *ret);
/* These two turn an existing role or user into the wanted one. They revoke before they grant, so
 * nobody ever has more permissions than before or afterwards. Without wanted.hash, the password
 * stays. */
int apply_role(struct quoit *q, const struct quoit_role *held, struct quoit_access_change wanted,
               struct quoit_result *ret);
int apply_user(struct quoit *q, const struct quoit_user *held, struct quoit_access_change wanted,
               struct quoit_result *ret);

#endif
