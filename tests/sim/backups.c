/* backups: two programs copy the strong keys under commit barriers, again and again, with the
 * library's driver. They leave out nodes that are up, stand still while they hold, and die.
 *
 *   whole   a copy that counts has each transaction of which it has one key, and each that was
 *           applied anywhere before the release began; or later writes of those keys
 *
 * That a hold ends follows from the other rules: once all is healed, each transaction must succeed.
 */
#include "tests/sim/backups.h"

#include "client/library/barrier_driver.h"
#include "server/core/record/intent.h"
#include "tests/sim/txn.h"

#include <stdlib.h>

#define BACKUPS 2u
#define FAILURES_MAX 12u /* of one backup's requests, which are retried */

struct backup {
    struct barrier_driver driver; /* without an id: it rests */
    struct wire_barrier_request asked;
    uint32_t n_flying, n_failures;
    uint64_t unread;                                  /* a bit for each key */
    uint64_t copy[SIM_KEYS_MAX], least[SIM_KEYS_MAX]; /* stamps; 0: not known */
};

struct backups {
    struct backup all[BACKUPS];
    struct change {
        uint64_t pass, stamp;
        uint32_t key;
    } * changes; /* the intents that change their keys */
    size_t n_changes, cap_changes;
    uint64_t applied[SIM_KEYS_MAX];
};

static void act_in(struct world *w, const struct backup *b, uint64_t us)
{
    sim_push(w, w->now_us + us,
             (struct item){.type = ITEM_BACKUP, .a = (uint64_t)(b - w->backups->all)});
}

void backups_init(struct world *w)
{
    if (!w->options.barrier)
        return;
    w->backups = calloc(1, sizeof(*w->backups));
    if (!w->backups)
        abort();
    for (uint32_t i = 0; i <= w->options.seed % BACKUPS; i++)
        act_in(w, &w->backups->all[i], SECOND + sim_below(w, SECOND));
}

void backups_free(struct world *w)
{
    if (!w->backups)
        return;
    for (uint32_t i = 0; i < BACKUPS; i++)
        barrier_driver_deinit(&w->backups->all[i].driver);
    free(w->backups->changes);
    free(w->backups);
}

/* ---- what must hold ---------------------------------------------------------------------- */

static uint64_t pass_of(const struct backups *x, uint32_t key, uint64_t stamp)
{
    for (size_t i = x->n_changes; i-- > 0;)
        if (x->changes[i].key == key && x->changes[i].stamp == stamp)
            return x->changes[i].pass;
    return 0;
}

/* Raises `least` to the writes of that transaction. A TAKE that came twice has left several
 * intents, and the lowest stands for the one that counts. */
static void demand(const struct backups *x, uint32_t key, uint64_t stamp, uint64_t *least)
{
    uint64_t pass = pass_of(x, key, stamp), lowest[SIM_KEYS_MAX] = {0};

    for (size_t i = 0; pass && i < x->n_changes; i++) {
        const struct change *c = &x->changes[i];

        if (c->pass == pass && (!lowest[c->key] || c->stamp < lowest[c->key]))
            lowest[c->key] = c->stamp;
    }
    for (uint32_t k = 0; k < SIM_KEYS_MAX; k++)
        least[k] = lowest[k] > least[k] ? lowest[k] : least[k];
}

void backups_note_stored(struct world *w, uint32_t key, const struct state *state)
{
    struct backups *x = w->backups;

    if (x && !state->intent) {
        demand(x, key, state->origin.actor, x->applied);
    } else if (x && intent_read(state).changes && !pass_of(x, key, state->origin.actor)) {
        x->changes = strong_grow(x->changes, x->n_changes, &x->cap_changes, sizeof(*x->changes));
        x->changes[x->n_changes++] = (struct change){state->request_id, state->origin.actor, key};
    }
}

static void check_whole(struct world *w, struct backup *b)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        demand(w->backups, key, b->copy[key], b->least);
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (b->copy[key] && b->copy[key] < b->least[key])
            sim_fail(w, "a backup lacks the write %llx of a transaction to key %u",
                     (unsigned long long)b->least[key], key);
    w->stats.covers[COVER_BACKUP]++;
    w->stats.covers[COVER_BACKUP_WITHOUT] +=
        b->driver.nodes.len / WIRE_ID_BYTES < ring_wire(rings_newest(w))->n_members;
}

/* ---- requests ---------------------------------------------------------------------------- */

/* number: of the key or the worker. */
static void send_call(struct world *w, struct backup *b, enum wire_op op, uint32_t number)
{
    struct call call = {.op = op,
                        .level = LEVEL_QUORUM,
                        .partition = number,
                        .deadline_us = 2 * SECOND,
                        .late_us = sim_delay(w, 40 * MS),
                        .backup = 1 + (uint32_t)(b - w->backups->all)};

    for (uint32_t i = 0; i == 0 || (i < 2 * w->n_nodes && !w->nodes[call.node].alive); i++)
        call.node = (uint32_t)sim_below(w, w->n_nodes);
    if (!w->nodes[call.node].alive) {
        b->n_failures = FAILURES_MAX;
        return;
    }
    b->n_flying++;
    client_call(w, SIM_CLIENT_FEED, call);
}

void backups_fill_request(const struct world *w, const struct call *c, struct wire_request *req)
{
    if (c->op == OP_GET)
        req->key = strong_key(w, c->partition);
    else
        req->u.barrier = &w->backups->all[c->backup - 1].asked;
}

static void take_result(struct world *w, struct backup *b, struct barrier_worker *worker,
                        struct wire_barrier_result result)
{
    if (b->driver.step == BARRIER_LOOK && sim_chance(w, 200))
        result.n_workers = 0;
    if (barrier_driver_answer(&b->driver, worker, &result) < 0)
        b->n_failures = FAILURES_MAX;
    for (size_t i = 0; i < result.n_keys; i++)
        b->unread |= UINT64_C(1) << strong_key_index(w, &result.keys[i]);
}

void backups_answer(struct world *w, uint64_t id, const struct wire_response *res)
{
    const struct call *c = &w->history.calls[id];
    struct backup *b = &w->backups->all[c->backup - 1];
    int code = res ? res->error.code : ERR_UNREACHABLE;

    b->n_failures += code != 0;
    if (c->op == OP_GET && code)
        b->unread |= UINT64_C(1) << c->partition;
    else if (c->op == OP_GET)
        b->copy[c->partition] = res->u.get.version.hlc;
    else if (code)
        b->driver.workers[c->partition].is_due = true;
    else
        take_result(w, b, &b->driver.workers[c->partition], res->u.barrier);
    if (--b->n_flying > 0)
        return;
    if (b->driver.step == BARRIER_HOLD && !w->is_calm && sim_chance(w, 30))
        act_in(w, b, 3 * SECOND + sim_below(w, SECOND));
    else
        act_in(w, b, sim_delay(w, (w->is_calm ? 20 : 200) * MS));
}

/* ---- steps ------------------------------------------------------------------------------- */

static void begin(struct world *w, struct backup *b)
{
    b->driver.id = prng_next(&w->prng) | 1;
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (strong_has(w, key) && !expiry_is_dropped(w, key)) {
            b->driver.buckets[b->driver.n_buckets++] = expiry_bucket(w, key);
            b->unread |= UINT64_C(1) << key;
        }
    if (barrier_driver_init(&b->driver, ring_wire(rings_newest(w))) < 0)
        abort();
}

/* Begins the next step. False: there is none. */
static bool advance(struct world *w, struct backup *b)
{
    struct barrier_driver *d = &b->driver;

    if (!d->id) {
        begin(w, b);
    } else if (d->step == BARRIER_LOOK) {
        return barrier_driver_open(d) == 0;
    } else if (d->step < BARRIER_HOLD) {
        barrier_driver_begin(d, sim_chance(w, 400) ? BARRIER_READ : BARRIER_HOLD);
    } else if (d->step == BARRIER_HOLD) {
        memcpy(b->least, w->backups->applied, sizeof(b->least));
        barrier_driver_begin(d, BARRIER_RELEASE);
    } else {
        check_whole(w, b);
        return false;
    }
    sim_trace(w, "backup %llx: step %d", (unsigned long long)d->id, d->step);
    return true;
}

static void send_all(struct world *w, struct backup *b)
{
    for (const struct barrier_worker *to; (to = barrier_driver_ask(&b->driver, &b->asked));)
        send_call(w, b, OP_BARRIER, (uint32_t)(to - b->driver.workers));
    if (b->n_flying > 0 || b->driver.step == BARRIER_LOOK)
        return;
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (b->unread >> key & 1)
            send_call(w, b, OP_GET, key);
    b->unread = 0;
}

void backups_act(struct world *w, uint32_t index)
{
    struct backup *b = &w->backups->all[index];

    /* Where each transaction must succeed, no hold is abandoned. */
    if (w->healed && !(w->is_calm && b->driver.id))
        return;
    while (b->n_failures < FAILURES_MAX) {
        send_all(w, b);
        if (b->n_flying > 0)
            return;
        if (b->n_failures < FAILURES_MAX && !advance(w, b))
            break;
    }
    barrier_driver_deinit(&b->driver);
    memset(b, 0, sizeof(*b));
    act_in(w, b, 100 * MS + sim_below(w, 300 * MS));
}
