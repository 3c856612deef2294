/* access_edit: a mutable copy of the users and roles, used while a change is applied. Private to
 * access_change*.c and access_edit.c. */
#ifndef QUOIT_CORE_ACCESS_EDIT_H
#define QUOIT_CORE_ACCESS_EDIT_H

#include "server/core/access/access_change.h"

struct access_edit {
    const struct wire_ring *ring;
    uint64_t wall_ms;
    struct arena *arena;
    char *why; /* [ACCESS_WHY_BYTES] */
    struct wire_access next;
    /* The lists of `next`, each with room for more. */
    struct wire_user *users;
    struct wire_role *roles;
    struct wire_revoked *revoked;
    struct wire_join_token *tokens;
    struct wire_dropped_name *dropped;
};

/* Unpacks the value of e->ring into e->next, without expired tokens and grants for dropped buckets.
 * The first four fields must be set. 0 or -ERR_NO_MEMORY. */
int access_edit_open(struct access_edit *e);
/* A copy of n elements in the arena, with room for n_more. NULL: out of memory. */
void *access_edit_copy(struct access_edit *e, const void *list, size_t n, size_t n_more,
                       size_t size);
/* Moves the elements from `at` on up by one, and returns the gap. The list must have room. */
void *access_edit_insert(void *list, size_t *n, size_t size, size_t at);
void access_edit_remove(void *list, size_t *n, size_t size, size_t at);
/* The index of the user or role with this name, or where it would be inserted. */
size_t access_edit_user_at(const struct access_edit *e, struct slice name);
size_t access_edit_role_at(const struct access_edit *e, struct slice name);
/* Records that a user or role was dropped or added, from level 7 on. */
void access_edit_note_name(struct access_edit *e, struct slice name, bool is_role, bool is_dropped);
/* Evicts the oldest dropped names, until at most n are left. */
void access_edit_forget_names(struct access_edit *e, size_t n);
/* Writes the sentence to e->why, and returns -error. */
__attribute__((format(printf, 3, 4))) int access_edit_refuse(struct access_edit *e, int error,
                                                             const char *fmt, ...);
/* The arguments for "%.*s". */
#define ACCESS_NAME(name) (int)(name).len, (const char *)(name).data

/* access_change_users.c, access_change_roles.c, access_change_certs_tokens.c. Each carries out its
 * orders on e->next, and returns as access_change. */
int access_change_user(struct access_edit *e, enum wire_access_order order,
                       const struct wire_user *user);
int access_change_role(struct access_edit *e, enum wire_access_order order,
                       const struct wire_role *role);
int access_revoke_key(struct access_edit *e, const struct wire_revoked *key);
int access_add_token(struct access_edit *e, const struct wire_join_token *token);
int access_drop_token(struct access_edit *e, struct slice name);
int access_use_token(struct access_edit *e, const struct wire_join_token *use);

/* Removes the keys whose certificates have expired, but for the given one. */
void access_forget_expired_keys(struct access_edit *e, const struct fingerprint *kept);
bool access_role_is_built_in(struct slice name);
/* True for the built-in roles too. */
bool access_role_exists(const struct access_edit *e, struct slice name);

#endif
