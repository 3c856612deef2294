/* user_cert_expiry: see user_cert_expiry.h. A list will do: it is empty most of the year, and has
 * an entry for each user at most. */
#include "server/edge/process/user_cert_expiry.h"

#include "proto/wire/wire.h"
#include <stdlib.h>

void user_cert_expiry_init(struct user_cert_expiry *u)
{
    pthread_mutex_init(&u->lock, NULL);
    list_init(&u->entries);
}

void user_cert_expiry_deinit(struct user_cert_expiry *u)
{
    user_cert_expiry_walk(u, NULL, 0, NULL, NULL);
    pthread_mutex_destroy(&u->lock);
}

static struct user_cert_expiry_entry *find(const struct user_cert_expiry *u, const char *user)
{
    for (struct list *at = u->entries.next; at != &u->entries; at = at->next) {
        struct user_cert_expiry_entry *e = list_entry(at, struct user_cert_expiry_entry, link);

        if (strcmp(e->who.name, user) == 0)
            return e;
    }
    return NULL;
}

void user_cert_expiry_note(struct user_cert_expiry *u, const struct identity *who, uint64_t wall_ms)
{
    struct user_cert_expiry_entry *e;

    pthread_mutex_lock(&u->lock);
    e = find(u, who->name);
    if (!e && who->expires_ms < wall_ms + LOAD_EXPIRES_MS && (e = calloc(1, sizeof(*e)))) {
        e->who = *who;
        list_append(&u->entries, &e->link);
    }
    if (e)
        e->is_renewed = who->expires_ms > e->who.expires_ms;
    if (e && !e->is_renewed) {
        e->who = *who;
        e->used_ms = wall_ms;
    }
    pthread_mutex_unlock(&u->lock);
}

static bool has_lapsed(const struct user_cert_expiry_entry *e, const struct access *access,
                       uint64_t wall_ms)
{
    return !access || wall_ms >= e->who.expires_ms ||
           wall_ms >= e->used_ms + (e->is_renewed ? USER_CERT_EXPIRY_RENEWED_MS
                                                  : USER_CERT_EXPIRY_IDLE_MS) ||
           !access_find_user(access, slice_str(e->who.name)) ||
           access_is_revoked(access, &e->who.key);
}

void user_cert_expiry_walk(struct user_cert_expiry *u, const struct access *access,
                           uint64_t wall_ms,
                           void (*visit)(void *ctx, struct user_cert_expiry_entry *e), void *ctx)
{
    pthread_mutex_lock(&u->lock);
    for (struct list *at = u->entries.next, *next; at != &u->entries; at = next) {
        struct user_cert_expiry_entry *e = list_entry(at, struct user_cert_expiry_entry, link);

        next = at->next;
        if (has_lapsed(e, access, wall_ms)) {
            list_remove(at);
            free(e);
        } else {
            visit(ctx, e);
        }
    }
    pthread_mutex_unlock(&u->lock);
}
