/* rebalancer_address: keeps this node's addresses in the ring up to date.
 *
 * A node may restart with another address. Running nodes learn the new address by gossip, but a
 * node that starts later has only the ring. If all members had moved since the ring was decided, no
 * node would find another. So a member that finds old addresses of its own in the served ring
 * proposes a ring with the current ones, until a decided ring has them.
 */
#include "server/core/rebalancer/rebalancer_impl.h"

/* This node's member index if the ring has outdated addresses for it; else -1. */
static int misplaced(const struct rebalancer *r)
{
    int member = r->ring && r->peer_address.len > 0 ? ring_member_of(r->ring, &r->self) : -1;
    const struct wire_member *m = member >= 0 ? &ring_wire(r->ring)->members[member] : NULL;

    return m && (!slice_equal(m->client_address, r->client_address) ||
                 !slice_equal(m->peer_address, r->peer_address))
               ? member
               : -1;
}

void rebalancer_set_addresses(struct rebalancer *r, struct slice client, struct slice peer)
{
    r->client_address = client;
    r->peer_address = peer;
}

void address_go_on(struct rebalancer *r)
{
    int member = misplaced(r);
    struct job_edit edit;
    struct arena arena;

    if (member < 0 || r->now_ms < r->address_ms || !put_is_free(r))
        return;
    r->address_ms = r->now_ms + REBALANCER_ADDRESS_MS;
    arena_init(&arena, JOB_ARENA_BUDGET);
    if (job_open(&edit, r->ring, &arena) == 0) {
        job_set_addresses(&edit, (uint32_t)member, r->client_address, r->peer_address);
        (void)put_ring(r, PUT_CHANGE, job_close(&edit), r->now_ms + REBALANCER_CHANGE_MS);
    }
    arena_deinit(&arena);
}

uint64_t address_deadline_ms(const struct rebalancer *r)
{
    uint64_t free_ms = put_deadline_ms(r);

    if (misplaced(r) < 0)
        return REBALANCER_NEVER;
    return free_ms > r->address_ms ? free_ms : r->address_ms;
}
