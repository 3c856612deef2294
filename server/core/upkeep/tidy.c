/* tidy: removes the records of slots that have left this node. See tidy.h. */
#include "server/core/upkeep/tidy.h"

#include "server/core/upkeep/floor.h"

#include <assert.h>
#include <stdlib.h>

/* The stages, for one partition at a time:
 *
 *   IDLE --due--> COUNT --records, or an error--> WIPE --> IDLE
 *                   '------------- no records --------------^
 */
static const uint16_t moves[] = {
    [TIDY_IDLE] = 1u << TIDY_COUNT,
    [TIDY_COUNT] = 1u << TIDY_WIPE | 1u << TIDY_IDLE,
    [TIDY_WIPE] = 1u << TIDY_IDLE,
};

static void tidy_move(struct tidy *t, enum tidy_stage to)
{
    assert(moves[t->stage] & 1u << to);
    t->stage = (uint8_t)to;
}

static bool is_left_behind(const struct worker *w, uint32_t partition)
{
    return ring_owner(w->ring, partition, w->n_workers) == w->index &&
           ring_home(w->ring, partition, w->node).stay == STAY_NONE;
}

static void look_at(struct tidy *t, uint64_t at_ms)
{
    t->look_ms = at_ms < t->look_ms ? at_ms : t->look_ms;
}

void tidy_recv_ring(struct worker *w, const struct ring *held)
{
    struct tidy *t = w->tidy;
    uint32_t n = ring_wire(w->ring)->n_partitions;
    bool afresh = t->n != n;

    if (afresh) {
        free(t->due_ms);
        t->due_ms = calloc(n, sizeof *t->due_ms);
        t->n = t->due_ms ? n : 0; /* no memory: retried with the next ring */
    }
    for (uint32_t p = 0; p < t->n; p++) {
        if (!is_left_behind(w, p))
            t->due_ms[p] = 0;
        else if (afresh || (held && ring_home(held, p, w->node).stay != STAY_NONE))
            t->due_ms[p] = w->now_ms + TIDY_GRACE_MS;
        if (t->due_ms[p] && t->stage == TIDY_IDLE) /* else choose() finds it afterwards */
            look_at(t, t->due_ms[p]);
    }
}

/* Finishes with the present partition, unless its slot has come and gone again meanwhile. again_ms:
 * the pause before a retry; 0: none. */
static void next(struct worker *w, uint64_t again_ms)
{
    struct tidy *t = w->tidy;

    if (t->partition < t->n && t->due_ms[t->partition] && t->due_ms[t->partition] <= w->now_ms)
        t->due_ms[t->partition] = again_ms ? w->now_ms + again_ms : 0;
    tidy_move(t, TIDY_IDLE);
    t->look_ms = w->now_ms + TIDY_PAUSE_MS;
}

void tidy_recv_info(struct worker *w, const struct event *in)
{
    struct tidy *t = w->tidy;

    if (t->stage != TIDY_COUNT || in->u.info.cookie != id_make(OWNER_TIDY, t->partition))
        return;
    if (!in->u.info.error && in->u.info.info.n_records == 0) {
        next(w, 0);
        return;
    }
    tidy_move(t, TIDY_WIPE);
    t->look_ms = w->now_ms;
}

void tidy_recv_stored(struct worker *w, int error)
{
    if (w->tidy->stage == TIDY_WIPE)
        next(w, error ? TIDY_AGAIN_MS : 0);
}

static void count(struct worker *w, struct effects *out)
{
    struct effect *e = worker_emit(out, EFFECT_INFO);

    tidy_move(w->tidy, TIDY_COUNT);
    w->tidy->look_ms = UINT64_MAX;
    e->u.info.cookie = id_make(OWNER_TIDY, w->tidy->partition);
    e->u.info.range = ring_range(w->ring, w->tidy->partition);
}

/* Wipes the partition, unless its slot has come back meanwhile. */
static void wipe(struct worker *w, struct effects *out)
{
    struct effect *e;

    if (w->tidy->partition >= w->tidy->n || !is_left_behind(w, w->tidy->partition)) {
        next(w, 0);
        return;
    }
    e = worker_emit(out, EFFECT_WIPE);
    w->tidy->look_ms = UINT64_MAX;
    e->u.wipe.cookie = id_make(OWNER_TIDY, w->tidy->partition);
    e->u.wipe.range = ring_range(w->ring, w->tidy->partition);
}

static void choose(struct worker *w, struct effects *out)
{
    struct tidy *t = w->tidy;

    t->look_ms = UINT64_MAX;
    for (uint32_t p = 0; p < t->n; p++) {
        if (t->due_ms[p] && t->due_ms[p] <= w->now_ms) {
            t->partition = p;
            count(w, out);
            return;
        }
        if (t->due_ms[p])
            look_at(t, t->due_ms[p]);
    }
}

bool tidy_drain(struct worker *w, struct effects *out)
{
    struct tidy *t = w->tidy;

    if (t->look_ms > w->now_ms || w->stopping)
        return true;
    if (!worker_room(w, out))
        return false;
    if (t->stage == TIDY_WIPE)
        wipe(w, out);
    else if (t->stage == TIDY_IDLE)
        choose(w, out);
    return true;
}

uint64_t tidy_deadline_ms(const struct worker *w)
{
    return w->stopping ? UINT64_MAX : w->tidy->look_ms;
}

int tidy_init(struct worker *w)
{
    w->tidy = calloc(1, sizeof *w->tidy);
    if (!w->tidy)
        return -ERR_NO_MEMORY;
    w->tidy->look_ms = UINT64_MAX;
    return 0;
}

void tidy_deinit(struct worker *w)
{
    if (w->tidy)
        free(w->tidy->due_ms);
    free(w->tidy);
}
