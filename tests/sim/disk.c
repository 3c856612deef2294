/* disk: a store_mem behind delays, and a shadow that knows what must be on it.
 *
 * Submits take effect at once, as in the model of a store; a sync begins when there is something to
 * sync and ends after a while, one at a time, making durable what was submitted before it began (or
 * only a part). Each worker reaps on its own, a little later. A read is made after a while, and its
 * result is handed over after another, so that batches overtake reads and reads overtake each
 * other.
 *
 * The shadow follows versions only: of each key the newest submitted and the newest durable one. It
 * shares no code with the stores' merge, so that acknowledgements can be checked against it. */
#include "server/core/ring/txn_homes.h"
#include "tests/sim/feed.h"
#include "tests/sim/queries.h"

#include "server/core/seam/batch_step.h"
#include "server/core/seam/range_count.h"
#include "storage/record.h"

#include <stdlib.h>

struct read {
    uint64_t cookie, token, until_ms;
    uint32_t worker;
    bool scan, leaves, info, sum, made;
    struct blob *bytes; /* key: partition, sort; or the cursor and bounds of a scan */
    struct blob *kept;  /* of a read that has waited for its turn: what.via lies in it */
    struct key key;
    struct store_range range;
    struct store_scan what;
    struct sum_order order;
    struct bucket_ids feeds;      /* of a count; its ranges lie in `bytes` */
    struct store_bound low, high; /* of an interval in one of those three */
    uint32_t cap;
    int error; /* once made */
    struct state state;
    uint64_t lsn;
    struct blob *value;
};

void read_free(struct read *r)
{
    if (!r)
        return;
    blob_unref(r->bytes);
    blob_unref(r->kept);
    blob_unref(r->value);
    free(r);
}

/* ---- the shadow -------------------------------------------------------------------------- */

static void raise(struct version *to, struct version v)
{
    if (version_compare(v, *to) > 0)
        *to = v;
}

static void shadow_add(struct shadow *s, struct shadow_op op)
{
    if (s->n_ops == s->cap_ops) {
        s->cap_ops = s->cap_ops ? s->cap_ops * 2 : 64;
        s->ops = realloc(s->ops, s->cap_ops * sizeof(*s->ops));
        if (!s->ops)
            abort();
    }
    s->ops[s->n_ops++] = op;
}

static void shadow_submit(struct shadow *s, uint64_t lsn, uint32_t key, struct version version)
{
    shadow_add(s, (struct shadow_op){.lsn = lsn, .keys = 1ull << key, .version = version});
    raise(&s->current[key], version);
}

static void forget(struct world *w, struct version *versions, uint64_t keys)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (keys >> key & 1)
            versions[key] = (struct version){0};
}

static void shadow_sync(struct world *w, struct shadow *s, uint64_t lsn)
{
    size_t n = 0;

    while (n < s->n_ops && s->ops[n].lsn <= lsn) {
        if (version_is_none(s->ops[n].version))
            forget(w, s->durable, s->ops[n].keys);
        else if (s->ops[n].keys)
            raise(&s->durable[__builtin_ctzll(s->ops[n].keys)], s->ops[n].version);
        n++;
    }
    if (n == 0)
        return; /* maybe there is no array yet */
    s->n_ops -= n;
    memmove(s->ops, s->ops + n, s->n_ops * sizeof(*s->ops));
}

static void shadow_crash(struct world *w, struct shadow *s, uint64_t keep)
{
    shadow_sync(w, s, keep);
    s->n_ops = 0;
    memcpy(s->current, s->durable, sizeof(s->current));
}

void disk_forget(struct node *n, uint32_t key)
{
    struct disk *d = &n->disk;

    d->shadow.current[key] = d->shadow.durable[key] = (struct version){0};
    for (size_t i = 0; i < d->shadow.n_ops; i++)
        d->shadow.ops[i].keys &= ~(1ull << key);
    d->rotten[key] = false;
    d->lost[key] = (struct lost){0};
    d->purged[key] = d->fetched_lsn[key] = 0;
    d->owed[key] = (struct legacy){0};
}

/* ---- writing ----------------------------------------------------------------------------- */

void disk_begin_sync(struct world *w, struct node *n)
{
    struct disk *d = &n->disk;
    uint64_t last = store_mem_last_lsn(d->store), durable = d->store->ops->durable(d->store);

    if (d->syncing || last == durable)
        return;
    d->syncing = true;
    if (sim_chance(w, 200)) /* the rest came too late for this one */
        last = durable + 1 + sim_below(w, last - durable);
    sim_push(w, w->now_us + 50 + sim_delay(w, w->sync_us) + sim_delay(w, d->sync_us + 1),
             (struct item){.type = ITEM_SYNC, .node = (uint16_t)n->index, .a = last});
}

static void refuse(struct world *w, struct node *n, uint32_t worker, const struct store_op *ops,
                   size_t n_ops, int error)
{
    for (size_t i = 0; i < n_ops; i++)
        sim_push(w, w->now_us + 1,
                 (struct item){.type = ITEM_REFUSED,
                               .node = (uint16_t)n->index,
                               .worker = (uint16_t)worker,
                               .a = ops[i].cookie,
                               .b = (uint64_t)-error});
}

/* What the damaged record said is known to nobody any more. */
static void heal(struct world *w, struct node *n, uint32_t key)
{
    struct disk *d = &n->disk;

    if (!d->rotten[key])
        return;
    d->rotten[key] = false;
    d->lost[key] = (struct lost){d->shadow.durable[key], w->now_us};
    d->shadow.current[key] = d->shadow.durable[key] = (struct version){0};
    w->stats.covers[COVER_HEALED]++;
}

/* There was no room for it until it was too late. */
static bool is_held_up(struct world *w, struct node *n, uint32_t worker, const struct store_op *op)
{
    uint64_t now_ms = node_mono_ms(w, n);

    if (!op->until_ms || !sim_chance(w, w->healed || w->is_calm ? 0 : 2))
        return false;
    sim_push(w, w->now_us + (op->until_ms > now_ms ? op->until_ms - now_ms : 0) * MS + 1,
             (struct item){.type = ITEM_REFUSED,
                           .node = (uint16_t)n->index,
                           .worker = (uint16_t)worker,
                           .a = op->cookie,
                           .b = ERR_DEADLINE});
    return true;
}

/* Is there room now? On a disk near its limit that changes from one moment to the next. */
static void draw_room(struct world *w, struct disk *d)
{
    if (!d->near_full)
        return;
    d->full = sim_chance(w, 700);
    store_mem_set_full(d->store, d->full);
}

/* One of its queues is full, as far as anybody is told. */
static bool refuses(struct world *w, const struct disk *d, uint32_t per_mille)
{
    return !w->healed && (w->now_us < d->refuses_us || sim_chance(w, per_mille));
}

/* False: it is no record of ours. */
static bool shadow_merge(struct world *w, struct node *n, const struct store_op *op, uint64_t lsn)
{
    struct disk *d = &n->disk;
    int key = client_key_index(w, &op->key);
    bool room = !d->full || op->state.deleted || op->state.hollow || op->needed;

    if (bucket_holds_decisions(op->key.bucket)) {
        txn_note_decision(w, op);
        return true;
    }
    if (queries_note_entry(w, n, op))
        return true;
    if (key < 0) {
        sim_fail(w, "%s was given a key that nobody wrote", n->name);
        return false;
    }
    if (!parts_check_stored(w, n, (uint32_t)key, op))
        return true;
    parts_note_merge(w, n, (uint32_t)key, op, lsn);
    if (op->heal && room)
        heal(w, n, (uint32_t)key);
    room = room && !d->rotten[key];
    if (op->floor && op->state.version.hlc <= *op->floor) {
        w->stats.covers[COVER_BELOW_FLOOR]++;
        room = false;
    }
    check_stored(w, n->index, op,
                 room && version_compare(op->state.version, d->shadow.current[key]) > 0);
    if (!room)
        return true;
    shadow_submit(&d->shadow, lsn, (uint32_t)key, op->state.version);
    salvage_note_merge(w, n, (uint32_t)key, op);
    return true;
}

void disk_submit(struct world *w, struct node *n, uint32_t worker, const struct store_op *ops,
                 size_t n_ops)
{
    struct disk *d = &n->disk;
    uint64_t lsn;
    int r;

    if (n_ops == 1 && is_held_up(w, n, worker, ops))
        return;

    if (n_ops > 1 && strong_refuses_fact(w, ops)) {
        refuse(w, n, worker, ops++, 1, -ERR_NO_SPACE);
        n_ops--;
    }
    draw_room(w, d);
    r = refuses(w, d, 1) || txn_jams(w, ops, n_ops) || rests_jam(w, n, ops, n_ops) ||
                queries_jam(w, ops, n_ops)
            ? -ERR_FULL
            : d->store->ops->submit(d->store, worker, ops, n_ops, &lsn);

    if (r < 0) {
        refuse(w, n, worker, ops, n_ops, r);
        return;
    }
    for (size_t i = 0; i < n_ops; i++)
        if (ops[i].type == STORE_OP_MERGE && !shadow_merge(w, n, &ops[i], lsn - n_ops + i + 1))
            return;
    disk_begin_sync(w, n);
}

void disk_load(struct world *w, struct node *n, uint32_t worker, const struct effect *e)
{
    const struct store_item *items = e->u.load.items;
    struct store *s = n->disk.store;
    int r;

    draw_room(w, &n->disk);
    r = refuses(w, &n->disk, 20) ? -ERR_FULL
                                 : s->ops->load(s, worker, e->u.load.cookie, items, e->u.load.n);
    if (r < 0) {
        refuse(w, n, worker, &(struct store_op){.cookie = e->u.load.cookie}, 1, r);
        return;
    }
    for (size_t i = 0; i < e->u.load.n; i++) {
        const struct store_op op = {
            .token = items[i].token, .key = items[i].key, .state = items[i].state};

        if (!shadow_merge(w, n, &op, store_mem_last_lsn(s)))
            return;
    }
    w->stats.covers[COVER_LOADED]++;
    disk_begin_sync(w, n);
}

static void synced(struct world *w, struct node *n, uint64_t lsn)
{
    struct disk *d = &n->disk;

    d->syncing = false;
    shadow_sync(w, &d->shadow, lsn);
    store_mem_sync(d->store, lsn);
    copies_synced(w, n);
    feed_note_synced(w, n);
    for (uint32_t i = 0; i < n->n_workers; i++)
        if (!n->reaping[i]) {
            n->reaping[i] = true;
            sim_push(w, w->now_us + sim_delay(w, MS),
                     (struct item){
                         .type = ITEM_REAP, .node = (uint16_t)n->index, .worker = (uint16_t)i});
        }
    disk_begin_sync(w, n);
}

static void tell_durable(struct world *w, struct node *n, uint32_t worker)
{
    struct event in = {.type = EVENT_DURABLE};

    in.u.durable.lsn = n->disk.store->ops->durable(n->disk.store);
    node_step(w, n, worker, &in);
}

static void reap(struct world *w, struct node *n, uint32_t worker)
{
    struct store *s = n->disk.store;
    struct store_done dones[BATCH_ITEMS_MAX];
    size_t n_dones, run_max = node_makes_batches(w) ? BATCH_ITEMS_MAX : 1;

    n->reaping[worker] = false;
    if (sim_chance(w, 500))
        tell_durable(w, n, worker);
    while ((n_dones = s->ops->reap(s, worker, dones, run_max)) > 0) {
        struct event events[BATCH_ITEMS_MAX];

        for (size_t i = 0; i < n_dones; i++)
            events[i] = (struct event){.type = EVENT_STORED, .u.stored = dones[i]};
        node_step_run(w, n, worker, events, n_dones);
    }
    tell_durable(w, n, worker);
}

/* ---- reading ----------------------------------------------------------------------------- */

static struct slice put_bytes(uint8_t **at, struct slice s)
{
    struct slice copy = slice_of(*at, s.len);

    if (s.len)
        memcpy(*at, s.data, s.len);
    *at += s.len;
    return copy;
}

static uint64_t read_delay(struct world *w, const struct node *n)
{
    return sim_chance(w, 700) ? 0 : sim_delay(w, MS + n->disk.read_us);
}

static void keep_interval(struct read *r, struct store_range *range)
{
    store_bound_set(&r->low, range->low);
    store_bound_set(&r->high, range->high);
    range->low = store_bound_slice(&r->low);
    range->high = store_bound_slice(&r->high);
}

void disk_read(struct world *w, struct node *n, uint32_t worker, const struct effect *e,
               struct blob *kept)
{
    struct read *r = calloc(1, sizeof(*r));
    uint8_t *at;

    if (!r)
        abort();
    r->kept = kept;
    r->worker = worker;
    r->scan = e->type == EFFECT_SCAN;
    r->leaves = e->type == EFFECT_LEAVES;
    r->info = e->type == EFFECT_INFO;
    r->sum = e->type == EFFECT_SUM;
    if (r->sum) {
        r->order = e->u.sum;
        keep_interval(r, &r->order.range);
    } else if (r->info) {
        r->cookie = e->u.info.cookie;
        r->range = e->u.info.range;
        r->bytes =
            blob_copy(slice_of(e->u.info.feeds.ranges, 2 * e->u.info.feeds.n * sizeof(uint32_t)));
        r->feeds = (struct bucket_ids){(const void *)r->bytes->data, e->u.info.feeds.n};
        keep_interval(r, &r->range);
    } else if (r->leaves) {
        r->cookie = e->u.leaves.cookie;
        r->range = e->u.leaves.range;
    } else if (r->scan) {
        r->cookie = e->u.scan.cookie;
        r->what = e->u.scan.what;
        keep_interval(r, &r->what.range);
        r->cap = 1 + (uint32_t)sim_below(w, SIM_PAGE_MAX);
        r->cap = r->cap < e->u.scan.n_max ? r->cap : e->u.scan.n_max;
        r->bytes = blob_new(r->what.cursor.len + r->what.low.len + r->what.high.len);
        at = r->bytes->data;
        r->what.cursor = put_bytes(&at, r->what.cursor);
        r->what.low = put_bytes(&at, r->what.low);
        r->what.high = put_bytes(&at, r->what.high);
    } else {
        r->cookie = e->u.get.cookie;
        r->token = e->u.get.token;
        r->until_ms = e->u.get.until_ms;
        r->bytes = blob_new(e->u.get.key.partition.len + e->u.get.key.sort.len);
        at = r->bytes->data;
        r->key.bucket = e->u.get.key.bucket;
        r->key.partition = put_bytes(&at, e->u.get.key.partition);
        r->key.sort = put_bytes(&at, e->u.get.key.sort);
    }
    sim_push(
        w, w->now_us + read_delay(w, n),
        (struct item){
            .type = ITEM_READ, .node = (uint16_t)n->index, .worker = (uint16_t)worker, .read = r});
}

static void hand_over(struct world *w, struct node *n, const struct read *r)
{
    struct event in = {.type = EVENT_GOT};

    in.u.got.cookie = r->cookie;
    in.u.got.error = r->error;
    in.u.got.state = r->state;
    in.u.got.lsn = r->lsn;
    if (r->lsn > n->disk.store->ops->durable(n->disk.store))
        w->stats.covers[COVER_GATED]++;
    node_step(w, n, r->worker, &in);
}

/* A page is handed over as it is read: an edge may not keep what the store lends. */
static void scan(struct world *w, struct node *n, const struct read *r)
{
    struct store *s = n->disk.store;
    struct wire_record items[SIM_PAGE_MAX];
    struct store_page page = {.items = items, .cap = r->cap};
    struct event in = {.type = EVENT_SCANNED};

    in.u.scanned.cookie = r->cookie;
    in.u.scanned.error = s->ops->scan(s, r->worker, &r->what, &page);
    in.u.scanned.page = &page;
    node_step(w, n, r->worker, &in);
    if (n->alive)
        s->ops->read_end(s, r->worker);
}

static void leaves(struct world *w, struct node *n, const struct read *r)
{
    static uint64_t all[1u << (STORE_LEAF_BITS - 6)]; /* of 64 partitions, one */
    struct store *s = n->disk.store;
    struct event in = {.type = EVENT_LEAVES};

    in.u.leaves.cookie = r->cookie;
    in.u.leaves.error = s->ops->leaves(s, r->worker, r->range, all, &in.u.leaves.lsn);
    in.u.leaves.leaves = all;
    in.u.leaves.n = sizeof(all) / sizeof(all[0]);
    node_step(w, n, r->worker, &in);
    if (n->alive)
        s->ops->read_end(s, r->worker);
}

static void sum(struct world *w, struct node *n, const struct read *r)
{
    struct digest_result result;
    struct event in = {.type = EVENT_SUMMED, .u.summed = {r->order.cookie, 0, &result}};

    in.u.summed.error = digest_read(n->disk.store, r->worker, &r->order, &result);
    node_step(w, n, r->worker, &in);
}

static void info(struct world *w, struct node *n, const struct read *r)
{
    struct store *s = n->disk.store;
    struct event in = {.type = EVENT_INFO};

    in.u.info.cookie = r->cookie;
    in.u.info.error = range_count_read(s, r->worker, r->range, r->feeds, &in.u.info.info);
    node_step(w, n, r->worker, &in);
}

static bool covers(const struct world *w, const struct store_range *range, uint32_t key)
{
    uint64_t token = check_token(w, key);
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    char text[16];
    struct key k = client_key(w, key, text);
    struct slice stored = slice_of(bytes, store_key_encode(token, &k, bytes));

    if (!store_range_is_interval(range))
        return !bucket_is_own(k.bucket) && range->first <= token && token <= range->last;
    return bucket_is_own(k.bucket) && slice_compare(range->low, stored) <= 0 &&
           slice_compare(stored, range->high) < 0;
}

/* A bit for each key whose present record lies in the range. */
static uint64_t keys_of(const struct world *w, const struct store_range *range)
{
    uint64_t keys = 0;

    for (uint32_t key = 0; key < w->n_keys; key++)
        keys |= (uint64_t)covers(w, range, key) << key;
    return keys;
}

/* A wipe has its place among the operations: a crash may undo it. What is rotten goes with the
 * rest.
 */
static void shadow_wipe(struct world *w, struct node *n, uint64_t keys)
{
    struct shadow *s = &n->disk.shadow;

    for (uint32_t key = 0; key < w->n_keys; key++)
        if ((keys >> key & 1) && !parts_is_closed(w, key)) {
            salvage_check_wipe(w, n, key);
            check_forgotten(w, n, key);
        }
    forget(w, s->current, keys);
    shadow_add(s, (struct shadow_op){.lsn = store_mem_last_lsn(n->disk.store), .keys = keys});
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (keys >> key & 1)
            n->disk.rotten[key] = false;
}

void disk_wipe(struct world *w, struct node *n, uint32_t worker, const struct effect *e)
{
    struct store *s = n->disk.store;
    uint64_t keys = keys_of(w, &e->u.wipe.range), others = parts_hash_others(w, n, keys);
    int error = refuses(w, &n->disk, 100)
                    ? -ERR_FULL
                    : s->ops->wipe(s, worker, e->u.wipe.cookie, e->u.wipe.range);

    if (error < 0) {
        refuse(w, n, worker, &(struct store_op){.cookie = e->u.wipe.cookie}, 1, error);
        return;
    }
    sim_trace(w, "%s.%u wipes keys %llx", n->name, worker, (unsigned long long)keys);
    parts_check_wipe(w, n, worker, keys);
    parts_check_landed(w, n, e->u.wipe.cookie, keys);
    if (parts_hash_others(w, n, keys) != others)
        sim_fail(w, "a wipe of %s has changed a record outside its range", n->name);
    shadow_wipe(w, n, keys);
    disk_begin_sync(w, n);
}

void disk_purge(struct world *w, struct node *n, uint32_t worker, const struct effect *e)
{
    struct disk *d = &n->disk;
    struct store *s = n->disk.store;
    uint64_t keys = keys_of(w, &e->u.purge.range), others = parts_hash_others(w, n, keys);
    int error = refuses(w, d, 100) ? -ERR_FULL
                                   : s->ops->purge(s, worker, e->u.purge.cookie, e->u.purge.range,
                                                   &e->u.purge.what);

    if (error < 0) {
        refuse(w, n, worker, &(struct store_op){.cookie = e->u.purge.cookie}, 1, error);
        return;
    }
    expiry_check_purge(w, n, &e->u.purge.what);
    parts_check_purge(w, n, worker, keys);
    if (parts_hash_others(w, n, keys) != others)
        sim_fail(w, "a purge of %s has changed a record outside its range", n->name);
    for (uint32_t key = 0; key < w->n_keys && e->u.purge.what.closed.hlc; key++)
        if (keys >> key & 1)
            d->purged[key] = e->u.purge.what.closed.hlc;
    w->stats.covers[COVER_PURGED]++;
    disk_begin_sync(w, n);
}

static void make_read(struct world *w, struct node *n, struct item *item)
{
    struct read *r = item->read;
    struct store *s = n->disk.store;

    if (r->scan || r->leaves || r->info || r->sum) {
        if (r->scan)
            scan(w, n, r);
        else if (r->sum)
            sum(w, n, r);
        else if (r->info)
            info(w, n, r);
        else
            leaves(w, n, r);
        return;
    }
    r->error = s->ops->get(s, r->worker, r->token, &r->key, &r->state, &r->lsn);
    if (r->until_ms && r->until_ms <= node_mono_ms(w, n)) { /* it was parked: no need to make it */
        r->error = -ERR_DEADLINE;
        r->state = (struct state){0};
    }
    if (sim_chance(w, 700)) { /* inline: the worker sees the store's own bytes */
        hand_over(w, n, r);
    } else {
        if (r->state.value.len)
            r->value = blob_copy(r->state.value);
        r->state.value = blob_slice(r->value);
        item->read = NULL;
        sim_push(
            w, w->now_us + read_delay(w, n),
            (struct item){
                .type = ITEM_GOT, .node = (uint16_t)n->index, .worker = item->worker, .read = r});
    }
    if (n->alive)
        s->ops->read_end(s, item->worker);
}

int disk_get(const struct world *w, const struct node *n, uint32_t key, uint64_t token,
             struct state *ret)
{
    struct store *s = n->disk.store;
    char text[16];
    struct key k = client_key(w, key, text);
    uint64_t lsn;
    int r = s->ops->get(s, 0, token, &k, ret, &lsn);

    s->ops->read_end(s, 0);
    return r;
}

struct state disk_stored(const struct world *w, const struct node *n, uint32_t key)
{
    struct state state = {0};

    if (parts_is_closed(w, key) ||
        ring_home(rings_newest(w), check_partition(w, key), n->index).stay != STAY_READY ||
        disk_get(w, n, key, check_token(w, key), &state) < 0)
        state = (struct state){0};
    return state;
}

static bool is_rotten(const struct world *w, struct node *n, uint32_t key)
{
    struct state state;

    return disk_get(w, n, key, check_token(w, key), &state) == -ERR_CORRUPT;
}

bool disk_rot(struct world *w, struct node *n, uint32_t key)
{
    struct disk *d = &n->disk;
    char text[16];
    struct key k = client_key(w, key, text);

    if (version_is_none(d->shadow.durable[key]) || check_is_dropped(w, key) ||
        version_compare(d->shadow.durable[key], d->shadow.current[key]) != 0 ||
        d->shadow.current[key].hlc <= d->purged[key])
        return false; /* on its way, or nothing is there to go bad */
    if (store_mem_corrupt(d->store, check_token(w, key), &k) != 0)
        sim_fail(w, "%s has no record of a key that its shadow knows", n->name);
    d->rotten[key] = true;
    salvage_note_loss(w, n, key);
    return true;
}

/* ---- items and life ---------------------------------------------------------------------- */

void disk_item(struct world *w, struct node *n, struct item *item)
{
    struct event in = {.type = EVENT_STORED};

    switch ((enum item_type)item->type) {
    case ITEM_SYNC:
        synced(w, n, item->a);
        return;
    case ITEM_REAP:
        reap(w, n, item->worker);
        return;
    case ITEM_READ:
        make_read(w, n, item);
        return;
    case ITEM_GOT:
        hand_over(w, n, item->read);
        return;
    case ITEM_REFUSED:
        in.u.stored.cookie = item->a;
        in.u.stored.error = -(int)item->b;
        node_step(w, n, item->worker, &in);
        return;
    default:
        sim_fail(w, "item %d is nobody's", item->type);
        return;
    }
}

static void notify(void *ctx, uint32_t queue)
{
    (void)ctx; /* synced() wakes all workers itself */
    (void)queue;
}

static void fatal(void *ctx, const char *sentence)
{
    sim_fail(ctx, "the store gave up: %s", sentence);
}

void disk_init(struct world *w, struct node *n)
{
    struct store_config config = {
        .n_workers = n->n_workers, .notify = notify, .fatal = fatal, .ctx = w};

    if (store_mem_open(&config, &n->disk.store) < 0)
        abort();
}

void disk_deinit(struct node *n)
{
    n->disk.store->ops->close(n->disk.store);
    free(n->disk.shadow.ops);
}

void disk_crash(struct world *w, struct node *n, uint32_t n_workers)
{
    struct disk *d = &n->disk;
    uint64_t last = store_mem_last_lsn(d->store), durable = d->store->ops->durable(d->store);
    uint64_t keep = durable + sim_below(w, last - durable + 1);

    w->stats.covers[COVER_LOST_UNSYNCED] += last - keep;
    store_mem_crash(d->store, keep, n_workers);
    shadow_crash(w, &d->shadow, keep);
    feed_note_synced(w, n);
    d->syncing = false;
    memset(d->fetched_lsn, 0, sizeof(d->fetched_lsn));
    for (uint32_t i = 0; i < w->n_keys; i++) /* what was healed and not synced is damaged again */
        d->rotten[i] = is_rotten(w, n, i);
}

void disk_lose(struct world *w, struct node *n)
{
    struct shadow_op *ops = n->disk.shadow.ops;

    if (n->alive)
        node_crash(w, n);
    sim_trace(w, "%s has lost its disk", n->name);
    for (uint32_t key = 0; key < w->n_keys; key++) {
        salvage_note_loss(w, n, key);
        check_forgotten(w, n, key);
    }
    free(ops);
    n->disk.store->ops->close(n->disk.store);
    n->disk = (struct disk){0};
    disk_init(w, n);
    copies_accept_loss(w, n);
    n->stamp_most = 0; /* its clock's lease is gone with the rest: another boot stamps now */
}
