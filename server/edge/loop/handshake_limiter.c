/* handshake_limiter: see handshake_limiter.h. */
#include "server/edge/loop/handshake_limiter.h"

#include "server/base/prng.h"
#include <netinet/in.h>
#include <string.h>

void handshake_limiter_init(struct handshake_limiter *t, uint64_t salt)
{
    *t = (struct handshake_limiter){.salt = salt};
    list_init(&t->under_way);
    for (size_t i = 0; i < HANDSHAKE_LIMITER_LANES; i++)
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

void handshake_limiter_wait(struct handshake_limiter *t, struct list *entry,
                            const struct sockaddr_storage *from)
{
    struct prng mix;

    prng_init(&mix, t->salt ^ machine_of(from));
    list_append(&t->lanes[prng_next(&mix) % HANDSHAKE_LIMITER_LANES], entry);
    t->n_waiting++;
}

struct list *handshake_limiter_pass(struct handshake_limiter *t, uint64_t now_ms)
{
    struct list *entry;

    if (t->n_waiting == 0 || t->n_under_way >= HANDSHAKE_LIMITER_UNDER_WAY_MAX ||
        t->paid_ms >= now_ms + (uint64_t)HANDSHAKE_LIMITER_BURST * HANDSHAKE_LIMITER_GAP_MS)
        return NULL;
    t->paid_ms = (t->paid_ms > now_ms ? t->paid_ms : now_ms) + HANDSHAKE_LIMITER_GAP_MS;
    while (list_empty(&t->lanes[t->next_lane]))
        t->next_lane = (t->next_lane + 1) % HANDSHAKE_LIMITER_LANES;
    entry = t->lanes[t->next_lane].next;
    t->next_lane = (t->next_lane + 1) % HANDSHAKE_LIMITER_LANES;
    handshake_limiter_leave(t, entry, false);
    list_append(&t->under_way, entry);
    t->n_under_way++;
    return entry;
}

void handshake_limiter_leave(struct handshake_limiter *t, struct list *entry, bool has_passed)
{
    if (list_empty(entry))
        return;
    list_remove(entry);
    if (has_passed)
        t->n_under_way--;
    else
        t->n_waiting--;
}
