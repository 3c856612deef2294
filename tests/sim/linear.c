/* linear: what clients see of a key at quorum is one line of values, whatever the clocks say.
 *
 * Linearizable: each write takes effect at one moment between its beginning and its answer, and
 * each read returns what was written last. Every write can be told from all others, so nothing has
 * to be searched (Gibbons and Korach, "Testing shared memories", 1997). Of each write two moments
 * are kept:
 *
 *   known_us    the end of the first call that shows it: its own, or a get that returned it
 *   asked_us    the beginning of the last one
 *
 * With known < asked the key had that value from the one to the other. No other value may overlap
 * that: neither one that the key had for some time as well, nor one that came and went within it.
 *
 * Deletions are writes like others. Tombstones carry no value that names their call, so they are
 * put together by the request that sends them. What has an unknown outcome, or was written at
 * level one, takes effect at any later time or never: it counts from the first get that returns it.
 * So does each version of a delete with a stamp, whichever operations have sent it.
 * Gets at level one and scans are not held to any of this, nor are writes that were stamped anew
 * blindly (coordinator_put.c).
 */
#include "tests/sim/sim.h"

#include "server/core/batch/batch.h"

#include <stdlib.h>

static void *grow(void *list, size_t n, size_t *cap, size_t size)
{
    if (n < *cap)
        return list;
    *cap = *cap ? *cap * 2 : 256;
    list = realloc(list, *cap * size);
    if (!list)
        abort();
    return list;
}

/* Returns its place, which is never 0. */
static uint32_t span_new(struct world *w, uint32_t key)
{
    struct linear *l = &w->linear;

    l->spans = grow(l->spans, l->n_spans + 1, &l->cap_spans, sizeof(*l->spans));
    l->n_spans++;
    l->spans[l->n_spans] =
        (struct sighting){.key = key, .number = (uint32_t)l->n_spans, .known_us = SIM_NEVER};
    return (uint32_t)l->n_spans;
}

void linear_free(struct world *w)
{
    free(w->linear.spans);
    free(w->linear.tombstones);
    free(w->linear.blind);
}

/* ---- which write it is ------------------------------------------------------------------- */

/* The call of the client's delete that has this version, or 0. Entries that have ended in this step
 * count too. */
static uint64_t call_of_delete(const struct worker *core, struct version v)
{
    for (const struct op *op = core->ops; op < core->ops + core->ops_high; op++)
        if (op->kind == OP_DELETE && !op->is_inside && !op->is_strong &&
            version_compare(op->state.version, v) == 0)
            return op->conn;
    for (uint32_t k = 0; k < core->batches->n_all; k++) {
        const struct batch *b = core->batches->all[k];

        for (uint32_t i = 0; b->kind == BATCH_WRITES && i < b->n_items; i++)
            if (version_compare(b->items[i].state.version, v) == 0)
                return b->items[i].conn;
    }
    return 0;
}

static struct tombstone *tombstone_of(struct world *w, uint32_t key, struct version v)
{
    struct linear *l = &w->linear;

    for (size_t i = l->n_tombstones; i-- > 0;)
        if (version_compare(l->tombstones[i].version, v) == 0 && l->tombstones[i].key == key)
            return &l->tombstones[i];
    l->tombstones =
        grow(l->tombstones, l->n_tombstones, &l->cap_tombstones, sizeof(*l->tombstones));
    l->tombstones[l->n_tombstones] = (struct tombstone){.key = key, .version = v};
    return &l->tombstones[l->n_tombstones++];
}

void linear_sent(struct world *w, const struct node *n, uint32_t worker,
                 const struct wire_peer *msg)
{
    struct tombstone *t;
    uint64_t call;
    int key;

    if (msg->type != PEER_PUT || !msg->u.put.state.deleted || msg->u.put.source ||
        id_owner(msg->id) == OWNER_RELAY)
        return; /* neither write-backs nor what is passed on */
    if (msg->u.put.state.version.actor == VERSION_ACTOR_STAMPED)
        return;
    key = client_key_index(w, &msg->u.put.key);
    t = key < 0 ? NULL : tombstone_of(w, (uint32_t)key, msg->u.put.state.version);
    if (!t || t->span || !(call = call_of_delete(n->workers[worker], t->version)))
        return;
    if (!w->history.calls[call].span)
        w->history.calls[call].span = span_new(w, (uint32_t)key);
    t->span = w->history.calls[call].span;
}

static uint32_t span_of(struct world *w, uint32_t key, struct version v, uint64_t value)
{
    uint32_t *span = version_is_none(v) ? &w->linear.first[key]
                     : value            ? &w->history.calls[value].span
                                        : &tombstone_of(w, key, v)->span;

    if (!*span) {
        *span = span_new(w, key);
        if (version_is_none(v))
            w->linear.spans[*span].known_us = 0;
    }
    return *span;
}

void linear_blind(struct world *w, uint64_t hlc)
{
    struct linear *l = &w->linear;

    l->blind = grow(l->blind, l->n_blind, &l->cap_blind, sizeof(*l->blind));
    l->blind[l->n_blind++] = hlc;
}

static bool is_blind(const struct linear *l, uint64_t hlc)
{
    for (size_t i = 0; i < l->n_blind; i++)
        if (l->blind[i] == hlc)
            return true;
    return false;
}

void linear_seen(struct world *w, const struct call *c, struct version v, uint64_t value)
{
    uint32_t span = span_of(w, c->key, v, value);
    struct sighting *s = &w->linear.spans[span];

    s->key = c->key + c->era * SIM_KEYS_MAX; /* each era has a line of its own */
    s->blind |= is_blind(&w->linear, v.hlc);
    sim_trace(w, "  which is write %u of key %u", span, c->key);
    s->known_us = w->now_us < s->known_us ? w->now_us : s->known_us;
    s->asked_us = c->start_us > s->asked_us ? c->start_us : s->asked_us;
}

/* ---- the line ---------------------------------------------------------------------------- */

static bool lasts(const struct sighting *s)
{
    return s->known_us < s->asked_us;
}

static uint64_t begin_of(const struct sighting *s)
{
    return lasts(s) ? s->known_us : s->asked_us;
}

static int by_key_and_begin(const void *a, const void *b)
{
    const struct sighting *x = a, *y = b;

    if (x->key != y->key)
        return x->key < y->key ? -1 : 1;
    return begin_of(x) < begin_of(y) ? -1 : begin_of(x) > begin_of(y);
}

static bool overlaps(const struct sighting *s, const struct sighting *by)
{
    return lasts(s) ? begin_of(s) < by->asked_us
                    : s->asked_us > by->known_us && s->known_us < by->asked_us;
}

void linear_check(struct world *w)
{
    struct linear *l = &w->linear;
    const struct sighting *last =
        NULL; /* of those that last, and of this key: the one that ends last */

    if (l->n_spans == 0)
        return;
    qsort(l->spans + 1, l->n_spans, sizeof(*l->spans), by_key_and_begin);
    for (size_t i = 1; i <= l->n_spans; i++) {
        const struct sighting *s = &l->spans[i];

        if (s->known_us == SIM_NEVER || s->blind)
            continue;
        if (last && last->key != s->key)
            last = NULL;
        if (last && overlaps(s, last))
            sim_fail(
                w,
                "%swrite %u of key %u was seen from %.6f to %.6f s, and write %u in between: known "
                "at %.6f s, asked for at %.6f s",
                w->one_clock ? "with one clock for all, " : "", last->number, s->key % SIM_KEYS_MAX,
                (double)last->known_us / 1e6, (double)last->asked_us / 1e6, s->number,
                (double)s->known_us / 1e6, (double)s->asked_us / 1e6);
        if (lasts(s) && (!last || last->asked_us < s->asked_us))
            last = s;
    }
}
