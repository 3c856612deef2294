/* stages: which turns of the table in server/core/upkeep/fill.c a run has taken.
 *
 * Looks into the workers after each of their steps. A turn that many seeds never take is a part of
 * the machine that nobody has tried; one that is not in the table is a mistake there or here. */
#include "tests/sim/sim.h"

#include "server/core/upkeep/fill.h"

#define NEW 255 /* there was no fill */

static const struct turn {
    uint8_t from, to;
    const char *text;
} turns[] = {
    {NEW, FILL_STAGE_WIPE, "begins"},
    {NEW, FILL_STAGE_COPY, "goes on after a restart"},
    {NEW, FILL_STAGE_FLOORS, "asks after a restart"},
    {FILL_STAGE_WIPE, FILL_STAGE_FLOORS, "wipe -> floors"},
    {FILL_STAGE_WIPE, FILL_STAGE_STUCK, "wipe -> stuck"},
    {FILL_STAGE_FLOORS, FILL_STAGE_NOTE, "floors -> note"},
    {FILL_STAGE_NOTE, FILL_STAGE_COPY, "note -> copy"},
    {FILL_STAGE_NOTE, FILL_STAGE_SEAL, "note -> seal"},
    {FILL_STAGE_NOTE, FILL_STAGE_STUCK, "note -> stuck"},
    {FILL_STAGE_COPY, FILL_STAGE_READY, "copy -> ready"},
    {FILL_STAGE_COPY, FILL_STAGE_WAIT, "copy -> wait"},
    {FILL_STAGE_COPY, FILL_STAGE_STUCK, "copy -> stuck"},
    {FILL_STAGE_WAIT, FILL_STAGE_COPY, "wait -> copy"},
    {FILL_STAGE_WAIT, FILL_STAGE_SEAL, "wait -> seal"},
    {FILL_STAGE_SEAL, FILL_STAGE_FINAL, "seal -> final"},
    {FILL_STAGE_SEAL, FILL_STAGE_WAIT, "seal -> wait"},
    {FILL_STAGE_SEAL, FILL_STAGE_STUCK, "seal -> stuck"},
    {FILL_STAGE_FINAL, FILL_STAGE_READY, "final -> ready"},
    {FILL_STAGE_FINAL, FILL_STAGE_TAKE, "final -> take"},
    {FILL_STAGE_FINAL, FILL_STAGE_STUCK, "final -> stuck"},
    {FILL_STAGE_TAKE, FILL_STAGE_READY, "take -> ready"},
    {FILL_STAGE_TAKE, FILL_STAGE_STUCK, "take -> stuck"},
    {FILL_STAGE_WIPE, FILL_STAGE_ENDED, "ends in wipe"},
    {FILL_STAGE_FLOORS, FILL_STAGE_ENDED, "ends in floors"},
    {FILL_STAGE_NOTE, FILL_STAGE_ENDED, "ends in note"},
    {FILL_STAGE_COPY, FILL_STAGE_ENDED, "ends in copy"},
    {FILL_STAGE_WAIT, FILL_STAGE_ENDED, "ends in wait"},
    {FILL_STAGE_SEAL, FILL_STAGE_ENDED, "ends in seal"},
    {FILL_STAGE_FINAL, FILL_STAGE_ENDED, "ends in final"},
    {FILL_STAGE_TAKE, FILL_STAGE_ENDED, "ends in take"},
    {FILL_STAGE_READY, FILL_STAGE_ENDED, "ends in ready"},
    {FILL_STAGE_STUCK, FILL_STAGE_ENDED, "ends in stuck"},
    {FILL_STAGE_COPY, FILL_STAGE_TAKE, "copy -> take"}, /* the last: only with strong keys */
};

#define N_TURNS (sizeof(turns) / sizeof(turns[0]))
_Static_assert(N_TURNS <= FILL_TURNS_MAX, "there is room for all turns");

const char *stages_text(uint32_t turn)
{
    return turn < N_TURNS ? turns[turn].text : NULL;
}

static void note(struct world *w, uint8_t from, uint8_t to)
{
    if (from == FILL_STAGE_COPY && to == FILL_STAGE_SEAL) { /* both in one step of the worker */
        note(w, from, FILL_STAGE_WAIT);
        from = FILL_STAGE_WAIT;
    }
    if (from == FILL_STAGE_WAIT && to == FILL_STAGE_STUCK) /* too rare to be demanded by itself */
        from = FILL_STAGE_COPY;
    for (uint32_t i = 0; i < N_TURNS; i++)
        if (turns[i].from == from && turns[i].to == to) {
            w->stats.turns[i]++;
            return;
        }
    sim_fail(w, "a slot that is filled went from stage %u to %u: no such turn is known", from, to);
}

void stages_look(struct world *w, struct node *n, uint32_t worker)
{
    const struct fills *fs = n->workers[worker]->fills;

    for (uint32_t i = 0; i < fs->n; i++) {
        const struct fill *f = &fs->list[i];
        struct stage *seen = &n->stages[worker][f->partition];

        if (f->stage == FILL_STAGE_ENDED ||
            (seen->incarnation == f->incarnation && seen->stage == f->stage))
            continue;
        sim_trace(w, "%s.%u fills %u.%u as %llu: stage %u", n->name, worker, f->partition, f->slot,
                  (unsigned long long)f->incarnation, f->stage);
        note(w, seen->incarnation == f->incarnation ? seen->stage : NEW, f->stage);
        *seen = (struct stage){f->incarnation, f->stage};
        ambush_look(w, n, f);
    }
}

void stages_ended(struct world *w, struct node *n, uint64_t incarnation)
{
    for (uint32_t k = 0; k < n->n_workers; k++)
        for (struct stage *s = n->stages[k]; s < n->stages[k] + SIM_ROWS_MAX; s++)
            if (incarnation && s->incarnation == incarnation) {
                note(w, s->stage, FILL_STAGE_ENDED);
                *s = (struct stage){0};
            }
}
