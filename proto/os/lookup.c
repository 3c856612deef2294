/* lookup: lets the connections of one loop share their name look-ups, in clients and in nodes.
 *
 * A connection gives up after a time-out and the next one asks again, but the thread of a
 * look-up (proto/os/resolve.h) lives until the resolver answers. So a connection joins a look-up of
 * the same name that is under way, and a look-up without users is kept until its answer. A resolver
 * that is silent for half a minute then holds six threads per name. Answers are not cached here,
 * because a node may move.
 */
#include "proto/os/lookup.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct lookup {
    struct lookup *next;
    struct resolve *question;
    unsigned users;
    uint64_t asked_ms;
    struct address address;
};

static bool is_answered(struct lookup *l)
{
    const struct addrinfo *list;
    int status;

    return resolve_answer(l->question, &status, &list);
}

struct lookup *lookup_join(struct lookups *all, const struct address *address, uint64_t now_ms)
{
    struct lookup *l;

    for (l = all->first; l; l = l->next) {
        if (l->address.port == address->port && !strcmp(l->address.host, address->host) &&
            now_ms - l->asked_ms < LOOKUP_JOIN_MS && !is_answered(l)) {
            l->users++;
            return l;
        }
    }
    l = calloc(1, sizeof(*l));
    if (l)
        l->question = resolve_ask(address->host, address->port, all->wake, all->ctx);
    if (!l || !l->question) {
        free(l);
        return NULL;
    }
    l->users = 1;
    l->asked_ms = now_ms;
    l->address = *address;
    l->next = all->first;
    all->first = l;
    return l;
}

bool lookup_answer(struct lookup *l, int *ret_status, const struct addrinfo **ret_list)
{
    return resolve_answer(l->question, ret_status, ret_list);
}

void lookups_tidy(struct lookups *all, bool unanswered)
{
    struct lookup **at = &all->first, *l;

    while ((l = *at)) {
        if (l->users > 0 || (!unanswered && !is_answered(l))) {
            at = &l->next;
            continue;
        }
        *at = l->next;
        resolve_drop(l->question);
        free(l);
    }
}

void lookup_leave(struct lookups *all, struct lookup *l)
{
    assert(l->users > 0);
    l->users--;
    lookups_tidy(all, false);
}
