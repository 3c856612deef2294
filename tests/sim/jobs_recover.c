/* jobs_recover: most voters are lost for good, and one node is made the only one
 * (server/core/register/register_recover.h); the others follow it.
 *
 * All nodes end at once. The one that knows the latest ring is recovered, as an operator should
 * choose it, and starts. The others start later, and hear of its ring before they ask anybody: of
 * those who voted before, too few are left to decide anything else. If a machine that is lost was
 * the only one to know the latest ring, nobody is recovered, and all just start again.
 */
#include "tests/sim/jobs.h"

#include <stdlib.h>

#include "server/core/register/register_facts.h"
#include "server/core/register/register_recover.h"

struct latest {
    uint64_t epoch;
    bool is_kept; /* known to be decided; else accepted, under this ballot: */
    struct wire_ballot ballot;
};

static uint64_t epoch_of(struct world *w, struct slice packed)
{
    struct wire_ring ring;

    arena_reset(&w->arena, WIRE_ARENA_BUDGET_RING);
    if (wire_ring_unpack(packed, &w->arena, &ring) < 0)
        failed("what is on a disk is no ring");
    return ring.epoch;
}

static struct latest latest_of(struct world *w, const struct sim_node *n)
{
    struct latest latest = {.epoch = epoch_of(w, buf_slice(&n->kept)), .is_kept = true};
    struct register_accepted accepted;
    uint64_t epoch;

    if (n->accepted.len == 0)
        return latest;
    if (register_accepted_unpack(buf_slice(&n->accepted), &accepted) < 0)
        failed("what node %u has accepted cannot be read", n->index);
    epoch = epoch_of(w, accepted.ring);
    return epoch > latest.epoch ? (struct latest){.epoch = epoch, .ballot = accepted.ballot}
                                : latest;
}

/* Of rivals, the one that was accepted under the highest ballot is decided, if any is. */
static bool is_later(const struct latest *a, const struct latest *b)
{
    if (a->epoch != b->epoch)
        return a->epoch > b->epoch;
    if (a->is_kept != b->is_kept)
        return a->is_kept;
    return a->ballot.counter != b->ballot.counter
               ? a->ballot.counter > b->ballot.counter
               : memcmp(&a->ballot.node, &b->ballot.node, sizeof(a->ballot.node)) > 0;
}

/* NULL: it is lost. */
static struct sim_node *find_latest(struct world *w)
{
    struct sim_node *found = NULL;
    struct latest best = {0};

    for (uint32_t i = 0; i < w->n; i++) {
        struct latest latest = latest_of(w, &w->nodes[i]);

        if (found && !is_later(&latest, &best))
            continue;
        best = latest;
        found = &w->nodes[i];
    }
    return !found || w->gone == found->index + 1 || best.epoch < ring_epoch(w->ring) ? NULL : found;
}

static void end_all(struct world *w)
{
    for (uint32_t i = 0; i < w->n; i++) {
        struct sim_node *n = &w->nodes[i];

        if (!n->r)
            continue;
        node_crash(w, n);
        later(w, draw(w, 0, 3000000),
              (struct item){.type = ITEM_START, .node = (uint16_t)i, .generation = n->life});
    }
}

/* What it goes on from is decided by that, if it was not before. */
static void note_recovered(struct world *w, const struct register_recovery *r)
{
    struct buf before;

    buf_init(&before);
    if (wire_ring_pack(&r->before, &before) < 0)
        abort();
    check_decided(w, buf_slice(&before));
    buf_deinit(&before);
    check_recovered(w, blob_slice(r->ring));
    keep(&w->recovered, blob_slice(r->ring));
    w->totals->n_recovered++;
}

void recover(struct world *w)
{
    struct register_recovery r;
    struct wire_id id;
    struct sim_node *n;
    struct arena arena;
    int rc;

    end_all(w);
    n = find_latest(w);
    if (!n)
        return;
    id = id_of(n->index);
    arena_init(&arena, 2 * WIRE_ARENA_BUDGET_RING);
    rc = register_recover(&id, n->boot, stewards_wall_ms(w, n), buf_slice(&n->kept),
                          buf_slice(&n->accepted), 0, &arena, &r);
    if (rc < 0 && rc != -ERR_REFUSED) /* it is no member */
        failed("node %u cannot be recovered: %d", n->index, rc);
    if (rc == 0) {
        note_recovered(w, &r);
        keep(&n->kept, blob_slice(r.ring));
        keep(&n->accepted, blob_slice(r.accepted));
        blob_unref(r.ring);
        blob_unref(r.accepted);
        node_start(w, n);
    }
    arena_deinit(&arena);
}
