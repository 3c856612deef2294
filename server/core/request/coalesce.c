/* coalesce: see coalesce.h. Each cell of the worker's hot key table points to its most recent
 * asker. That entry is never cleared: the operation's generation and stage show whether it can
 * still be joined. */
#include "server/core/request/coalesce.h"

/* The cell's asker, if it has asked no slot yet; else NULL. */
static struct op *open_asker(const struct share_cell *cell)
{
    struct op *asker = cell->asker;

    if (!asker || asker->generation != cell->generation)
        return NULL;
    return asker->stage == STAGE_NEW ? asker : NULL;
}

static bool asks_the_same(const struct op *a, const struct op *b)
{
    return a->level == b->level && a->key.bucket == b->key.bucket &&
           slice_equal(a->key.partition, b->key.partition) && slice_equal(a->key.sort, b->key.sort);
}

static void make_asker(struct worker *w, struct share_cell *cell, struct op *op)
{
    cell->asker = op;
    cell->generation = op->generation;
    list_append(&w->gathered, &op->sharing);
}

static void join(struct worker *w, struct share_cell *cell, struct op *op)
{
    struct op *asker = cell->asker;

    cell->n_gets++;
    w->stats.n_shared++;
    if (op->deadline_ms <= asker->deadline_ms) {
        list_append(&asker->sharers, &op->sharing);
        return;
    }
    list_remove(&asker->sharing);
    list_append(&op->sharers, &asker->sharing);
    list_splice(&op->sharers, &asker->sharers);
    make_asker(w, cell, op);
}

bool coalesce_gathers(struct worker *w, struct op *op)
{
    struct share_cell *cell = &w->shares[hot_detector_cell(op->token)];
    const struct op *asker;

    if (!hot_detector_add(&cell->heat, op->token))
        return false;
    op->spreads = true;
    asker = open_asker(cell);
    if (asker && !asks_the_same(asker, op))
        return false;
    op_arm(w, op, op->deadline_ms);
    if (asker && cell->n_gets < COALESCE_GETS_MAX) {
        join(w, cell, op);
    } else {
        cell->n_gets = 1;
        make_asker(w, cell, op);
    }
    return true;
}
