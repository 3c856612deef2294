/* user_conns: see user_conns.h. A list will do: it is searched once per connection, and has an
 * entry for each user that is connected, about a thousand at most. */
#include "server/edge/process/user_conns.h"

#include "proto/base/err.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct user_conn_count {
    struct list link;
    uint32_t n_connections;
    char user[LIMIT_NAME_BYTES + 1];
};

void user_conns_init(struct user_conns *s)
{
    pthread_mutex_init(&s->lock, NULL);
    list_init(&s->taken);
}

void user_conns_deinit(struct user_conns *s)
{
    pthread_mutex_destroy(&s->lock);
}

static struct user_conn_count *find(const struct user_conns *s, const char *user)
{
    for (struct list *at = s->taken.next; at != &s->taken; at = at->next)
        if (strcmp(list_entry(at, struct user_conn_count, link)->user, user) == 0)
            return list_entry(at, struct user_conn_count, link);
    return NULL;
}

static int take(struct user_conns *s, const char *user, uint32_t limit,
                struct user_conn_count **ret)
{
    struct user_conn_count *seat = find(s, user);

    if ((seat ? seat->n_connections : 0) >= limit)
        return -ERR_TOO_MANY_CONNECTIONS;
    if (!seat) {
        seat = calloc(1, sizeof(*seat));
        if (!seat)
            return -ERR_NO_MEMORY;
        snprintf(seat->user, sizeof(seat->user), "%s", user);
        list_append(&s->taken, &seat->link);
    }
    seat->n_connections++;
    *ret = seat;
    return 0;
}

int user_conns_take(struct user_conns *s, const char *user, uint32_t limit,
                    struct user_conn_count **ret)
{
    pthread_mutex_lock(&s->lock);
    int rc = take(s, user, limit, ret);
    pthread_mutex_unlock(&s->lock);
    return rc;
}

void user_conns_leave(struct user_conns *s, struct user_conn_count *seat)
{
    if (!seat)
        return;
    pthread_mutex_lock(&s->lock);
    if (--seat->n_connections == 0) {
        list_remove(&seat->link);
        free(seat);
    }
    pthread_mutex_unlock(&s->lock);
}
