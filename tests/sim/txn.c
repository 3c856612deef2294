/* txn: the settings of a run with transactions, its ambushes, and its end. See txn.h.
 *
 * Beside the faults of strong_ambush.c, steps and their answers are late, often for longer than an
 * intent is waited for, and steps come twice. Where many requests wait at a key, little fits
 * between the rounds of a transaction. So some runs are *duels*: two keys, three tasks at a time,
 * slow steps, and quick blind puts and deletes.
 *
 *   late    a commit arrives when its decision has expired, and has been purged
 *   mute    from its commit on, the steps of a node arrive only when its intents have been barred;
 *           or the answers of all leaders arrive only when the commit has been given up
 *   jam     from a commit on, disks refuse what would free one of its keys
 *   forget  leaders keep no record, as with large values, so that blind puts replace intents
 *
 * At the end:
 *
 *   each key is scanned at quorum        no replica that serves has an intent
 *   with repair, and a short outcome_ms   none has a decision that says COMMITTED
 *   with purges too                      none has any decision
 */
#include "tests/sim/txn.h"

#include "server/core/record/txn_decision.h"
#include "server/core/ring/txn_homes.h"
#include "server/core/strong/key_table.h"
#include "server/core/txn/step.h"
#include "server/core/txn/txn.h"
#include "tests/sim/queries.h"

#include <stdio.h>
#include <stdlib.h>

/* Time for repair, two sweeps, the life of a decision and a purge round, when nothing goes
 * wrong. */
#define TIDY_US (40 * SECOND)
/* Long enough for a decision to expire, and to be purged. */
#define COMMIT_LATE_US (12 * SECOND)
/* One seed in this many is a duel whose commits are often held back. */
#define MUTED_SEEDS 12u
/* Tasks at a time that slow disks serve within their time-out. */
#define SLOW_OPEN_MAX 6u
/* Long enough for the next pass of a duel to commit. */
#define UNDO_LATE_US (120 * MS)
/* Long enough for a sweeper to give up a scan. */
#define JAM_US (14 * SECOND)

void __real_key_table_rest(struct worker *worker, struct key_table *keys, struct strong_key *key);
void __wrap_key_table_rest(struct worker *worker, struct key_table *keys, struct strong_key *key);

static bool forgets; /* of the run; the core has no place for it */

/* ---- the beginning ----------------------------------------------------------------------- */

static void name_key(struct world *w, uint32_t index)
{
    static const uint32_t buckets[STRONG_KEYS_MAX] = {SIM_BUCKET_STRONG, SIM_BUCKET_SESSIONS,
                                                      SIM_BUCKET_STRONG, SIM_BUCKET_DOOMED,
                                                      SIM_BUCKET_STRONG};
    struct strong_past *k = &w->strong->keys[index];

    k->bucket = buckets[index];
    k->sort = slice_str(index == 4 ? "m" : "");
    if (index == 4)
        memcpy(k->name, w->strong->keys[0].name, STRONG_NAME_BYTES);
    else
        snprintf(k->name, STRONG_NAME_BYTES, "%c:s%u", "agnt"[index], (unsigned)sim_below(w, 100));
}

uint32_t txn_draw_keys(struct world *w)
{
    uint32_t n = 2 + (uint32_t)sim_below(w, STRONG_KEYS_MAX - 1);

    n = w->storm || w->is_duel ? 2 : n;
    for (uint32_t i = 0; i < n; i++)
        name_key(w, i);
    return n;
}

static void init_duel(struct world *w)
{
    w->strong->n_open_max = 3;
    w->strong->pause_us = 15 * MS;
    w->strong->reading = w->strong->struck = w->strong->late = w->strong->hasty = 0;
    w->sync_us = 2 * MS;
    w->txn->share = 100 + (uint32_t)sim_below(w, 300);
    w->txn->forgets = sim_chance(w, 650);
    w->enabled[FAULT_RUMOUR] = !w->txn->forgets; /* leaders are replaced, and do not know it */
    w->txn->unheard = 0;
    w->txn->muting /= 4;
    w->txn->late = 450;
    w->txn->late_us = 30 * MS;
    if (w->options.seed % MUTED_SEEDS != MUTED_SEEDS - 1)
        return;
    w->strong->n_open_max = 10;
    w->txn->share = 800;
    w->txn->late = 0;
    w->txn->muting = 200;
}

void txn_init(struct world *w)
{
    struct txn_run *x = w->txn;

    x->share = w->options.seed % 20 == 5 ? 1000 : 200 + (uint32_t)sim_below(w, 600);
    /* A purge round is not worth a few tombstones among hundreds of decisions that last. */
    x->outcome_ms = w->purge_age_ms || sim_chance(w, 500) ? 400 + (uint32_t)sim_delay(w, 5000) : 0;
    /* With slow syncs a full queue takes two seconds, and a cut may add the spread of its ring. */
    if (w->parts && w->sync_us > 2 * MS && w->strong->n_open_max > SLOW_OPEN_MAX)
        w->strong->n_open_max = SLOW_OPEN_MAX;
    if (w->is_calm)
        return;
    x->forgets = sim_chance(w, 400);
    x->unheard = sim_chance(w, 500) ? 100 : 0;
    x->late = !w->lurks && sim_chance(w, 700) ? 10 + (uint32_t)sim_below(w, 200) : 0;
    x->jamming = !w->lurks && sim_chance(w, 250) ? 100 : 0;
    x->muting = !w->lurks && sim_chance(w, 400) ? 200 : 0;
    x->late_us = (sim_chance(w, 500) ? 150 : 2500) * MS;
    if (w->is_duel)
        init_duel(w);
    if (w->options.trash && !w->lurks && w->options.seed % 3 == 1) { /* sweepers meet the trash */
        x->jamming = 1000;
        x->outcome_ms = 400;
    }
    if (w->options.barrier && w->options.seed % 4 != 0) { /* so that many commit beside a backup */
        x->share = 950;
        x->late = x->muting = x->jamming = x->unheard = 0;
        w->strong->reading = 0;
        w->strong->n_open_max = 3;
        w->strong->pause_us = 15 * MS;
        w->sync_us = 2 * MS;
    }
    if (w->options.homes) { /* so that many commit, and their outcomes are looked up */
        x->share = 800;
        x->unheard = 400;
        x->muting = 0;
    }
    if (!w->options.expiry && sim_chance(w, 250))
        sim_push(w, 2 * SECOND + sim_below(w, 3 * SECOND), (struct item){.type = ITEM_DROP});
}

void txn_configure(const struct world *w, struct worker_config *config)
{
    config->outcome_ms = w->txn ? w->txn->outcome_ms : 0;
    forgets = w->txn && w->txn->forgets;
}

/* ---- ambushes ---------------------------------------------------------------------------- */

/* The linker passes each key through here whose last request has ended. */
void __wrap_key_table_rest(struct worker *worker, struct key_table *keys, struct strong_key *key)
{
    key->stays &= !forgets;
    __real_key_table_rest(worker, keys, key);
}

void txn_ambush_commit(struct world *w, const struct task *t)
{
    struct txn_run *x = w->txn;

    if (x->jammed_us || w->healed || !sim_chance(w, x->jamming))
        return;
    x->jammed = t->key;
    x->jammed_us = w->now_us + sim_below(w, 2 * JAM_US);
    sim_trace(w, "disks refuse to finish the intents of key %u", x->jammed);
}

bool txn_jams(const struct world *w, const struct store_op *ops, size_t n_ops)
{
    for (size_t i = 0; w->txn && !w->healed && w->now_us < w->txn->jammed_us && i < n_ops; i++)
        if (ops[i].type == STORE_OP_MERGE && !ops[i].state.intent &&
            strong_key_index(w, &ops[i].key) == (int)w->txn->jammed)
            return true;
    return false;
}

static void mute(struct world *w, const struct node *coordinator)
{
    w->txn->muted = sim_chance(w, 600) ? coordinator : NULL;
    w->txn->muted_us =
        w->now_us + (w->txn->muted ? TXN_PATIENCE_MS : STEP_MS) * MS + sim_below(w, SECOND);
}

uint64_t txn_delays(struct world *w, const struct node *sender, const struct wire_peer *msg)
{
    uint8_t kind = msg->type == PEER_LEAD ? msg->u.lead.update.kind : UPDATE_PUT;

    if (!w->txn || w->healed)
        return 0;
    if (kind == UPDATE_COMMIT && w->now_us > w->txn->muted_us && sim_chance(w, w->txn->muting))
        mute(w, sender);
    if (w->now_us < w->txn->muted_us &&
        (w->txn->muted ? kind >= UPDATE_LOOK && sender == w->txn->muted
                       : msg->type == PEER_LEAD_REPLY))
        return w->txn->muted_us - w->now_us;
    if (kind == UPDATE_COMMIT && sim_chance(w, w->txn->late ? 100 : 0))
        return sim_below(w, COMMIT_LATE_US);
    if (msg->type == PEER_LEAD && homes_hold_step(w, &msg->u.lead))
        return 2 * STEP_MS * MS;
    if (kind == UPDATE_UNDO && w->is_duel)
        return sim_below(w, UNDO_LATE_US);
    if (kind < UPDATE_LOOK && (msg->type != PEER_GET || msg->term) &&
        (msg->type != PEER_LEAD_REPLY || w->is_duel))
        return 0;
    return sim_chance(w, w->txn->late) ? sim_below(w, w->txn->late_us) : 0;
}

/* ---- the end ----------------------------------------------------------------------------- */

/* The rounds of a partition stop at a damaged record. A stamp from a clock that was ahead lies
 * above every floor, and its moment is far. */
static bool must_go(const struct world *w, uint32_t partition, const struct state *state)
{
    if (!state_is_gone(state) && decision_read(state->value).kind == DECISION_COMMITTED)
        return true;
    return w->purge_age_ms && !rings_has_rot(w, partition) && !queries_crowd(w, partition) &&
           version_wall_ms(state_stamp(state)) < verdict_true_ms(w) + 5000 &&
           state->expires_ms < verdict_true_ms(w) + 2 * TIDY_US / MS + w->txn->outcome_ms;
}

static bool has_decision(const struct world *w, const struct node *n, uint32_t partition)
{
    struct store *s = n->disk.store;
    struct store_scan what = {.range = ring_range(rings_newest(w), partition),
                              .bytes_max = SIZE_MAX};
    struct wire_record items[SIM_PAGE_MAX];
    struct store_page page = {.items = items, .cap = SIM_PAGE_MAX, .more = true};
    struct store_bound cursor;
    bool has = false;

    while (!has && page.more && s->ops->scan(s, 0, &what, &page) == 0) {
        for (size_t i = 0; i < page.n; i++)
            has |= bucket_holds_decisions(items[i].key.bucket) &&
                   must_go(w, partition, &items[i].state);
        store_bound_set(&cursor, slice_of(page.cursor, page.cursor_len));
        what.cursor = store_bound_slice(&cursor);
    }
    s->ops->read_end(s, 0);
    return has;
}

/* Without repair a minority may keep an intent that the others have replaced, and the sweeper's own
 * slot may lack a decision. */
static const char *leftover(const struct world *w, uint32_t key)
{
    uint32_t partition = check_partition(w, key), n_intents = 0, n_decisions = 0, n_allowed;
    struct ring_entry e;

    ring_lookup(rings_newest(w), partition, &e);
    n_allowed = w->compare_ms ? 0 : e.n_counted / 2;
    for (uint32_t s = 0; s < e.n_slots; s++) {
        const struct node *n = &w->nodes[e.slots[s].node];

        if (e.slots[s].state != SLOT_READY)
            continue;
        n_intents += !check_is_dropped(w, key) && disk_stored(w, n, key).intent;
        n_decisions += w->txn->outcome_ms && w->compare_ms && partition < SIM_PARTITIONS &&
                       has_decision(w, n, partition);
    }
    return n_intents > n_allowed ? "an intent" : n_decisions > 0 ? "a decision" : NULL;
}

static bool homes_have_decision(const struct world *w)
{
    const struct wire_ring *ring = ring_wire(rings_newest(w));
    struct ring_entry e;

    for (size_t i = 1; w->txn->outcome_ms && w->compare_ms && i + 1 < txn_homes_n_bounds(ring);
         i++) {
        ring_lookup(rings_newest(w), ring->bounds[i].partition, &e);
        for (uint32_t s = 0; s < e.n_slots; s++)
            if (e.slots[s].state == SLOT_READY &&
                has_decision(w, &w->nodes[e.slots[s].node], ring->bounds[i].partition))
                return true;
    }
    return false;
}

void txn_await_tidy(struct world *w)
{
    uint64_t limit_us = w->now_us + TIDY_US;

    for (uint32_t key = 0; key < w->n_keys && !w->failed; key++) {
        while (!w->failed && leftover(w, key) && w->now_us < limit_us)
            sim_run_for(w, 500 * MS);
        if (leftover(w, key))
            sim_fail(w, "%s is left in the partition of key %u", leftover(w, key), key);
    }
    while (!w->failed && homes_have_decision(w) && w->now_us < limit_us)
        sim_run_for(w, 500 * MS);
    if (homes_have_decision(w))
        sim_fail(w, "a decision is left in a home");
    w->stats.covers[COVER_TXN_TIDY] += w->purge_age_ms && w->txn->outcome_ms;
}
