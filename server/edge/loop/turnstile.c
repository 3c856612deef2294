/* turnstile: see turnstile.h. */
#include "server/edge/loop/turnstile.h"

#include "server/base/prng.h"
#include <netinet/in.h>
#include <string.h>

void turnstile_init(struct turnstile *t, uint64_t salt)
{
    *t = (struct turnstile){.salt = salt};
    list_init(&t->under_way);
    for (size_t i = 0; i < TURNSTILE_LANES; i++)
        list_init(&t->lanes[i]);
}

/* Of IPv6 only the network counts, since one machine has all the addresses in it. */
static uint64_t machine_of(const struct sockaddr_storage *from)
{
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)from)->sin6_addr;
    uint64_t machine = 0;

    if (from->ss_family == AF_INET)
        memcpy(&machine, &((const struct sockaddr_in *)from)->sin_addr, sizeof(struct in_addr));
    else if (from->ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(v6))
        memcpy(&machine, v6->s6_addr + sizeof(*v6) - sizeof(struct in_addr),
               sizeof(struct in_addr));
    else if (from->ss_family == AF_INET6)
        memcpy(&machine, v6->s6_addr, sizeof(machine));
    return machine;
}

void turnstile_wait(struct turnstile *t, struct list *entry, const struct sockaddr_storage *from)
{
    struct prng mix;

    prng_init(&mix, t->salt ^ machine_of(from));
    list_append(&t->lanes[prng_next(&mix) % TURNSTILE_LANES], entry);
    t->n_waiting++;
}

struct list *turnstile_pass(struct turnstile *t, uint64_t now_ms)
{
    struct list *entry;

    if (t->n_waiting == 0 || t->n_under_way >= TURNSTILE_UNDER_WAY_MAX ||
        t->paid_ms >= now_ms + (uint64_t)TURNSTILE_BURST * TURNSTILE_GAP_MS)
        return NULL;
    t->paid_ms = (t->paid_ms > now_ms ? t->paid_ms : now_ms) + TURNSTILE_GAP_MS;
    while (list_empty(&t->lanes[t->next_lane]))
        t->next_lane = (t->next_lane + 1) % TURNSTILE_LANES;
    entry = t->lanes[t->next_lane].next;
    t->next_lane = (t->next_lane + 1) % TURNSTILE_LANES;
    turnstile_leave(t, entry, false);
    list_append(&t->under_way, entry);
    t->n_under_way++;
    return entry;
}

void turnstile_leave(struct turnstile *t, struct list *entry, bool has_passed)
{
    if (list_empty(entry))
        return;
    list_remove(entry);
    if (has_passed)
        t->n_under_way--;
    else
        t->n_waiting--;
}
