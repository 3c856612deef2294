/* tidy: removes the records of slots that have left this node. See tidy.h. */
#include "server/core/upkeep/tidy.h"

#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/salvage.h"

#include <assert.h>
#include <stdlib.h>

/* The stages, for one partition at a time:
 *
 *   IDLE --due--> COUNT --records, or an error--> WIPE --> IDLE
 *                   '------------- no records --------------^
 *
 * and for one band at a time:
 *
 *   IDLE --due--> SEEK --a record--> FOUND --left behind--> CLEAR
 *     ^---- none --' ^------ ours -----'----------------------'
 */
static const uint16_t moves[] = {
    [TIDY_IDLE] = 1u << TIDY_COUNT | 1u << TIDY_SEEK,
    [TIDY_COUNT] = 1u << TIDY_WIPE | 1u << TIDY_IDLE,
    [TIDY_WIPE] = 1u << TIDY_IDLE,
    [TIDY_SEEK] = 1u << TIDY_FOUND | 1u << TIDY_IDLE,
    [TIDY_FOUND] = 1u << TIDY_SEEK | 1u << TIDY_CLEAR,
    [TIDY_CLEAR] = 1u << TIDY_SEEK | 1u << TIDY_IDLE,
};

void tidy_move(struct tidy *t, enum tidy_stage to)
{
    assert(moves[t->stage] & 1u << to);
    t->stage = (uint8_t)to;
}

static bool is_left_behind(const struct worker *w, uint32_t partition)
{
    return ring_owner(w->ring, partition, w->n_workers) == w->index &&
           ring_home(w->ring, partition, w->node).stay == STAY_NONE;
}

bool tidy_must_wait(const struct worker *w, uint32_t partition)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    struct ring_entry entry;

    if (salvage_is_pending(w, partition))
        return true;
    ring_lookup(w->ring, partition, &entry);
    for (uint32_t i = 0; entry.n_ready < entry.n_counted && i < ring->n_members; i++)
        if (ring_member_node(w->ring, i) == w->node)
            return ring->members[i].parked == PARKED_OUT;
    return false;
}

static void look_at(struct tidy *t, uint64_t at_ms)
{
    t->look_ms = at_ms < t->look_ms ? at_ms : t->look_ms;
}

/* Makes room for all partitions of the ring. Without memory, the next ring begins afresh. */
static void grow(struct tidy *t, const struct wire_ring *ring, bool afresh)
{
    uint32_t n_kept = afresh ? 0 : t->n;
    uint64_t *due_ms = calloc(ring->n_partitions, sizeof *due_ms);

    if (due_ms && n_kept > 0)
        memcpy(due_ms, t->due_ms, n_kept * sizeof *due_ms);
    free(t->due_ms);
    t->due_ms = due_ms;
    t->n = due_ms ? ring->n_partitions : 0;
    t->n_shared = due_ms ? wire_ring_n_shared(ring) : 0;
}

void tidy_recv_ring(struct worker *w, const struct ring *held)
{
    struct tidy *t = w->tidy;
    const struct wire_ring *ring = ring_wire(w->ring);
    bool afresh = t->n_shared != wire_ring_n_shared(ring) || t->n > ring->n_partitions;

    if (afresh || t->n != ring->n_partitions)
        grow(t, ring, afresh);
    if (afresh && ring->last_fact)
        tidy_note_bands(w);
    for (uint32_t p = 0; p < t->n; p++) {
        if (p >= t->n_shared)
            tidy_note_row(w, afresh ? NULL : held, p);
        else if (!is_left_behind(w, p))
            t->due_ms[p] = 0;
        else if (afresh || (held && ring_home(held, p, w->node).stay != STAY_NONE))
            t->due_ms[p] = w->now_ms + TIDY_GRACE_MS;
        if (t->due_ms[p] && t->stage == TIDY_IDLE) /* else choose() finds it afterwards */
            look_at(t, t->due_ms[p]);
    }
    if (t->bands_due && t->stage == TIDY_IDLE)
        look_at(t, w->now_ms);
}

bool tidy_has_work(const struct worker *w)
{
    for (uint32_t p = 0; p < w->tidy->n_shared; p++)
        if (w->tidy->due_ms[p])
            return true;
    return tidy_n_left(w) > 0;
}

/* Finishes with the present partition, unless its slot has come and gone again meanwhile. again_ms:
 * the pause before a retry; 0: none. */
static void next(struct worker *w, uint64_t again_ms)
{
    struct tidy *t = w->tidy;

    if (t->partition < t->n && t->due_ms[t->partition] && t->due_ms[t->partition] <= w->now_ms)
        t->due_ms[t->partition] = again_ms ? w->now_ms + again_ms : 0;
    tidy_move(t, TIDY_IDLE);
    t->look_ms = worker_next_turn_ms(w, WORK_CLEANUP);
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
    else if (w->tidy->stage == TIDY_CLEAR)
        tidy_cleared(w, error);
}

static void count(struct worker *w, struct effects *out)
{
    struct effect *e = worker_emit(out, EFFECT_INFO);

    tidy_move(w->tidy, TIDY_COUNT);
    w->tidy->look_ms = UINT64_MAX;
    e->u.info.cookie = id_make(OWNER_TIDY, w->tidy->partition);
    e->u.info.range = ring_range(w->ring, w->tidy->partition);
    e->u.info.feeds = (struct bucket_ids){0};
}

/* Wipes the partition, unless its slot has come back meanwhile, or has left again. */
static void wipe(struct worker *w, struct effects *out)
{
    struct effect *e;

    if (w->tidy->partition >= w->tidy->n || !is_left_behind(w, w->tidy->partition) ||
        salvage_is_pending(w, w->tidy->partition)) {
        next(w, TIDY_AGAIN_MS);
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
    for (uint32_t p = 0; p < t->n; p++)
        if (t->due_ms[p] && t->due_ms[p] <= w->now_ms && tidy_must_wait(w, p))
            t->due_ms[p] = w->now_ms + TIDY_GRACE_MS;
    for (uint32_t p = t->n_shared; p < t->n; p++)
        if (t->due_ms[p] && t->due_ms[p] <= w->now_ms) {
            t->bands_due |= floor_row_bands(w, p);
            t->due_ms[p] = 0;
        }
    if (t->bands_due && t->sweep_ms <= w->now_ms) {
        tidy_sweep(w, out);
        return;
    }
    if (t->bands_due)
        look_at(t, t->sweep_ms);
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
    else if (t->stage == TIDY_SEEK || t->stage == TIDY_FOUND)
        tidy_sweep_on(w, out);
    return true;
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
