/* check: what must hold, whatever goes wrong.
 *
 * Versions order the writes of a key. `floor` of a key is the newest version that some client knows
 * to be at a quorum: acknowledged at quorum or all, or returned by a get at quorum or all.
 *
 *   fresh      a get at quorum or all returns at least the floor of the moment it was sent
 *   ordered    a write acknowledged at quorum or all is newer than that floor
 *   linear     no value returns after it was overwritten: linear.c
 *   real       what a get returns was written, under that version, to that key; a version is never
 *              given to two writes
 *   durable    when a node answers, what it acknowledges or reveals is synced on as many slots as
 *              the level says
 *   refused    a write that was refused with "nothing was written" is in no store, then or later
 *              (not claimed when a network repeats requests by itself, which TCP does not)
 *   until      no write gets a version above the one that its client has named (but where a wrong
 *              clock has put a record into the future)
 *   answered   each request is answered by its deadline, unless its node had an excuse; once all is
 *              healed, each is answered with success
 *   in time    what has waited in a mailbox past its deadline is not worked on, and nobody is told
 *              that it was refused
 *   one        of a slot, under one fence version, only its newest incarnation that has ever
 *              answered does
 *   owned      what is at a quorum is on a slot of each majority of those that are READY, with each
 *              ring that is decided; and who takes a slot over has all that was on it
 *   tidy       a node keeps no records of partitions of which it has no slot
 *   clock      a node's clock is never further ahead of its wall clock than the guard allows, and
 *              no process of a node stamps at or below what an earlier one has stamped, unless the
 *              wall clock was set back
 *   bounded    operations in flight stay within their limit; at the end nothing is in flight
 *
 * expiry.c adds what must hold of records that expire, and of buckets that are dropped.
 * scans_check.c and scans_delete.c add what must hold of ranges. Keys of a strong bucket have
 * the rules of strong_check.c. parts_check.c adds those of pins, drops and opens.
 */
#include "tests/sim/sim.h"

#include "proto/base/err.h"
#include "tests/sim/backups.h"
#include "tests/sim/queries_values.h"

#include <stdlib.h>

#define VERSION(v) (unsigned long long)(v).hlc, (unsigned long long)(v).actor

static bool at_quorum(const struct call *c)
{
    return c->level != LEVEL_ONE;
}

static bool is_write(const struct call *c)
{
    return c->op == OP_PUT || c->op == OP_DELETE;
}

static bool older(struct version a, struct version b)
{
    return version_compare(a, b) < 0;
}

uint32_t check_partition(const struct world *w, uint32_t key)
{
    char text[16];
    struct key k;

    if (w->parts)
        return parts_partition(w, key);
    if (w->scans)
        return scans_partition(w, key);
    k = client_key(w, key, text);
    return ring_partition(w->rings[0], ring_token(w->rings[0], &k));
}

uint32_t check_partition_in(const struct world *w, const struct ring *ring, uint32_t key)
{
    return w->parts ? parts_partition_in(w, ring, key) : check_partition(w, key);
}

void check_lookup(const struct world *w, const struct ring *ring, uint32_t key,
                  struct ring_entry *ret)
{
    uint32_t partition = check_partition_in(w, ring, key);

    if (partition == RING_CLOSED)
        *ret = (struct ring_entry){0};
    else
        ring_lookup(ring, partition, ret);
}

uint64_t check_token(const struct world *w, uint32_t key)
{
    char text[16];
    struct key k = client_key(w, key, text);

    return w->parts ? parts_token(w, key) : ring_token(w->rings[0], &k);
}

bool check_is_dropped(const struct world *w, uint32_t key)
{
    return expiry_is_dropped(w, key) || parts_is_closed(w, key);
}

/* A scanner's page is judged key by key. */
static bool is_void(const struct world *w, const struct call *c)
{
    return !(c->scanner && c->op == OP_SCAN) && parts_is_void(w, c->key, c->era, c->node);
}

uint64_t check_call_of_value(struct slice value)
{
    uint64_t call = 0, document;

    if (values_read(value, &document))
        return document / VALUES_KINDS;
    for (size_t i = 0; i < 20 && i < value.len; i++)
        call = call * 10 + (uint64_t)(value.data[i] - '0');
    return value.len >= 20 ? call : UINT64_MAX;
}

/* ---- what was written -------------------------------------------------------------------- */

static size_t slot_of(const struct history *h, struct version v, uint32_t key)
{
    size_t i = (size_t)((v.hlc * 0x9e3779b97f4a7c15u ^ v.actor * 0xc2b2ae3d27d4eb4fu ^ key) *
                            0x165667b19e3779f9u >>
                        20) &
               (h->cap_written - 1);

    while (!version_is_none(h->written[i].version) &&
           (version_compare(h->written[i].version, v) != 0 || h->written[i].key != key))
        i = (i + 1) & (h->cap_written - 1);
    return i;
}

static void grow_written(struct history *h)
{
    struct history old = *h;

    h->cap_written = h->cap_written ? h->cap_written * 2 : 1024;
    h->written = calloc(h->cap_written, sizeof(*h->written));
    if (!h->written)
        abort();
    for (size_t i = 0; i < old.cap_written; i++)
        if (!version_is_none(old.written[i].version))
            h->written[slot_of(h, old.written[i].version, old.written[i].key)] = old.written[i];
    free(old.written);
}

static const struct written *find_written(const struct history *h, struct version v, uint32_t key)
{
    const struct written *found = h->cap_written ? &h->written[slot_of(h, v, key)] : NULL;

    return found && !version_is_none(found->version) ? found : NULL;
}

const struct written *check_written(const struct world *w, struct version v, uint32_t key)
{
    return find_written(&w->history, v, key);
}

void check_forget(struct world *w, uint32_t key)
{
    struct history *h = &w->history;

    for (size_t i = 0; i < h->cap_written; i++)
        if (h->written[i].key == key)
            h->written[i].key = SIM_KEYS_MAX; /* it keeps its place in the table */
    h->floor[key] = h->tombstone[key] = (struct version){0};
    w->rotten[key] = false;
    w->linear.first[key] = 0;
    for (uint32_t s = 0; s < LIMIT_SLOTS_MAX; s++)
        w->formers[key][s] = (struct former){0};
}

static void note_written(struct world *w, uint32_t key, const struct state *state, uint64_t value)
{
    struct history *h = &w->history;
    struct written *x;

    if (h->n_written * 2 >= h->cap_written)
        grow_written(h);
    x = &h->written[slot_of(h, state->version, key)];
    if (version_is_none(x->version)) {
        *x = (struct written){state->version,    key,       state->deleted,     false, value,
                              state->expires_ms, w->now_us, state_stamp(state), 0,     {0}};
        if (state->intent)
            x->intent = state->origin;
        h->n_written++;
        scans_note_written(w, x);
        if (state->deleted && older(h->tombstone[key], state->version))
            h->tombstone[key] = state->version;
    } else if (x->deleted != state->deleted || x->value != value ||
               x->expires_ms != state->expires_ms) {
        sim_fail(w, "version %llx.%llx of key %u was given to call %llu and to call %llu",
                 (unsigned long long)state->version.hlc, (unsigned long long)state->version.actor,
                 key, (unsigned long long)x->value, (unsigned long long)value);
    }
}

void check_stored(struct world *w, uint32_t node, const struct store_op *op, bool kept)
{
    uint32_t key = (uint32_t)client_key_index(w, &op->key);
    uint64_t value = op->state.deleted ? 0 : check_call_of_value(op->state.value);
    const struct written *whole = find_written(&w->history, op->state.version, key);
    struct call *c;

    if (strong_has(w, key)) {
        backups_note_stored(w, key, &op->state);
        txn_note_stored(w, node, key, &op->state);
        note_written(w, key, &op->state, strong_note_stored(w, key, &op->state));
        w->history.written[slot_of(&w->history, op->state.version, key)].nodes |= 1u << node;
        return;
    }
    if (op->state.hollow && whole) {
        w->stats.covers[COVER_HOLLOW_COPIED]++;
        value = whole->value;
    }
    note_written(w, key, &op->state, value);
    w->history.written[slot_of(&w->history, op->state.version, key)].is_kept |= kept;
    scans_note_stored(w, node, key, op, kept);
    if (op->state.deleted)
        return;
    if (value >= w->history.n_calls || w->history.calls[value].key != key) {
        sim_fail(w, "n%u stores a value that no call wrote to key %u", node, key);
        return;
    }
    c = &w->history.calls[value];
    if (op->state.type != c->type)
        sim_fail(w, "n%u stores the value of call %llu with another type", node,
                 (unsigned long long)value);
    parts_check_put(w, value);
    expiry_check_stored(w, c, &op->state);
    if (c->until && op->state.version.hlc > c->until)
        sim_fail(w, "call %llu has a version that is %llu ms past its time",
                 (unsigned long long)value,
                 (unsigned long long)(version_wall_ms(op->state.version.hlc - c->until)));
    c->n_stored += kept;
    if (kept && c->status == CALL_REFUSED && !w->enabled[FAULT_DUPLICATE])
        sim_fail(w, "call %llu was refused and is stored by n%u afterwards",
                 (unsigned long long)value, node);
}

/* ---- calls ------------------------------------------------------------------------------- */

void check_started(struct world *w, struct call *c)
{
    c->floor = w->history.floor[c->key];
    c->era = parts_era(w, c->key);
}

/* A call may count a slot that held the version when it was asked, and whose record went bad and
 * was healed since. */
static bool is_held(const struct disk *d, const struct call *c, struct version v)
{
    const struct lost *lost = &d->lost[c->key];

    return !older(d->shadow.durable[c->key], v) ||
           (c->start_us <= lost->healed_us && !older(lost->version, v));
}

/* By a node that had the slot before it was replaced, and may not know of that yet. */
static bool was_held(const struct world *w, const struct former *f, const struct call *c,
                     struct version v)
{
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if ((f->nodes >> i & 1) && is_held(&w->nodes[i].disk, c, v))
            return true;
    return !older(f->known, v);
}

uint32_t check_holders(const struct world *w, const struct call *c, struct version v)
{
    uint32_t partition = check_partition(w, c->key), n = 0;
    struct ring_entry e;

    ring_lookup(rings_newest(w), partition, &e);
    for (uint32_t s = 0; s < e.n_slots; s++)
        n += (e.slots[s].state == SLOT_READY && is_held(&w->nodes[e.slots[s].node].disk, c, v)) ||
             was_held(w, &w->formers[c->key][s], c, v);
    return n;
}

/* The node whose id is in the version's actor. */
static struct node *stamper(struct world *w, struct version v)
{
    for (uint32_t i = 0; i < w->n_nodes; i++) {
        uint64_t id = 0;

        for (int k = 0; k < 6; k++)
            id = id << 8 | w->nodes[i].id.b[k];
        if (v.actor >> 16 == id)
            return &w->nodes[i];
    }
    return NULL;
}

void check_message(struct world *w, const struct node *n, const struct wire_peer *msg)
{
    struct version v = msg->u.put.state.version;
    struct node *by;

    if (version_wall_ms(msg->hlc) >
        n->wall_most_ms + n->verdicts.behind_most_ms + LIMIT_CLOCK_AHEAD_MS)
        sim_fail(w, "%s says it is %llu ms ahead of its wall clock", n->name,
                 (unsigned long long)(version_wall_ms(msg->hlc) - n->wall_most_ms));
    if (msg->type != PEER_PUT || !msg->u.put.first_hand || msg->u.put.state.kind == STATE_STRONG)
        return;
    by = stamper(w, v);
    if (!by) {
        sim_fail(w, "%s passes on a stamp that nobody made", n->name);
        return;
    }
    if (by != n)
        return; /* relayed */
    if (v.hlc <= by->stamp_before && !by->set_back)
        sim_fail(w, "%s stamps below what it stamped before its restart", n->name);
    if (version_wall_ms(v.hlc) > n->disk.store->ops->clock_bound(n->disk.store))
        sim_fail(w, "%s stamps beyond the lease on its disk", n->name);
    by->stamp_most = v.hlc > by->stamp_most ? v.hlc : by->stamp_most;
}

void check_waited(struct world *w, const struct node *n, const struct wire_peer *msg,
                  uint64_t waited_ms, uint64_t n_dropped)
{
    bool request = msg->type == PEER_GET || msg->type == PEER_PUT || msg->type == PEER_SCAN;

    w->stats.covers[COVER_DROPPED] += n_dropped;
    if (request && waited_ms >= msg->deadline_ms && n_dropped == 0)
        sim_fail(w, "%s works on a message that came %llu ms ago and had %u", n->name,
                 (unsigned long long)waited_ms, msg->deadline_ms);
}

/* By the ring that the worker goes by. */
static uint32_t needed(const struct world *w, const struct worker *worker, const struct call *c)
{
    enum wire_level level = c->level;
    struct ring_entry e;
    uint32_t n;

    if (c->scanner && c->op == OP_SCAN && bucket_is_own(expiry_bucket(w, c->key)))
        return 1; /* at least: the page may be of any row */
    check_lookup(w, worker_ring(worker), c->key, &e);
    n = e.n_counted;
    return level == LEVEL_ONE ? 1 : level == LEVEL_ALL ? n : n / 2 + 1;
}

void check_reply(struct world *w, const struct node *n, uint32_t worker, uint64_t id,
                 const struct wire_response *res)
{
    const struct call *c = &w->history.calls[id];
    struct version v = is_write(c) ? res->u.write.version : res->u.get.version;

    if (c->task) {
        strong_check_reply(w, n, id, res);
        return;
    }
    w->stats.covers[COVER_UNJUDGED] += res->error.code == ERR_CLOCK && !is_write(c);
    if (res->error.code || is_void(w, c))
        return;
    expiry_check_reply(w, n, worker, id, needed(w, n->workers[worker], c), res);
    scans_check_reply(w, n->workers[worker], id, res);
    if (c->op == OP_SCAN || version_is_none(v) || expiry_is_dropped(w, c->key))
        return;
    if (check_holders(w, c, v) < needed(w, n->workers[worker], c))
        sim_fail(w, "%s answers call %llu with a version that is durable on %u slots only", n->name,
                 (unsigned long long)id, check_holders(w, c, v));
}

void check_raise_floor(struct world *w, uint32_t key, struct version v)
{
    if (older(w->history.floor[key], v))
        w->history.floor[key] = v;
}

static void check_write(struct world *w, uint64_t id, const struct call *c, struct version v)
{
    const struct written *x = find_written(&w->history, v, c->key);

    w->stats.covers[COVER_ACKED]++;
    if (!x || x->deleted != (c->op == OP_DELETE) || (!x->deleted && x->value != id))
        sim_fail(w, "call %llu was acknowledged under a version that it was not stored with",
                 (unsigned long long)id);
    scans_note_acked(w, c, v);
    if (!at_quorum(c))
        return;
    if (c->stamp) { /* it takes effect in the past, and may be older than the floor */
        check_raise_floor(w, c->key, v);
        return;
    }
    linear_seen(w, c, v, c->op == OP_PUT ? id : 0);
    if (!older(c->floor, v))
        sim_fail(w, "call %llu was acknowledged, older than what was at a quorum before it began",
                 (unsigned long long)id);
    check_raise_floor(w, c->key, v);
}

static void check_value(struct world *w, uint64_t id, uint32_t key, struct version v, bool found,
                        struct slice value)
{
    const struct written *x = find_written(&w->history, v, key);

    if (found ? !x || x->deleted || check_call_of_value(value) != x->value
              : !version_is_none(v) && (!x || (!x->deleted && !x->expires_ms)))
        sim_fail(w, "call %llu returned what was not written", (unsigned long long)id);
}

static struct purge_floor closed_at(const struct world *w, uint32_t node, uint32_t key)
{
    const struct node *n = &w->nodes[node];
    uint32_t partition = check_partition(w, key);
    struct floor_fact fact = {.partition = partition,
                              .incarnation =
                                  ring_home(rings_newest(w), partition, node).incarnation};
    struct purge_floor most = {0}, opened, closed;
    bool has_floors = n->alive; /* a worker reads them from the disk with its first ring */

    for (uint32_t k = 0; has_floors && k < n->n_workers; k++)
        has_floors = worker_ring(n->workers[k]) != NULL;
    if (!has_floors && fact.incarnation && node_read_fact(w, n, &fact) > 0)
        most = fact.closed;
    if (partition >= SIM_PARTITIONS)
        return purge_floor_max(most, parts_closed(w, node, key));
    for (uint32_t k = 0; n->alive && k < n->n_workers; k++) {
        worker_floors(n->workers[k], partition, &opened, &closed);
        most = purge_floor_max(most, closed);
    }
    return most;
}

struct purge_floor check_closed(const struct world *w, uint32_t key)
{
    struct purge_floor most = {0};

    for (uint32_t i = 0; i < w->n_nodes; i++)
        most = purge_floor_max(most, closed_at(w, i, key));
    return most;
}

/* Not purge_floor_forgets: mistakes are planted there. */
static bool is_hidden(const struct written *x, struct purge_floor closed)
{
    bool has_expired = x->expires_ms > 0 && x->expires_ms <= closed.expiry_ms;

    return (x->deleted || has_expired) && x->stamp <= closed.hlc;
}

/* What an absent key stands for: the newest deletion or expired value that a floor closed there may
 * have hidden. only_kept leaves out those that no disk has taken. */
static struct version hidden(const struct world *w, uint32_t key, struct purge_floor closed,
                             bool only_kept)
{
    const struct history *h = &w->history;
    struct version newest = {0};

    for (size_t i = 0; closed.hlc && i < h->cap_written; i++)
        if (h->written[i].key == key && is_hidden(&h->written[i], closed) &&
            (h->written[i].is_kept || !only_kept) && older(newest, h->written[i].version))
            newest = h->written[i].version;
    return newest;
}

static void check_get(struct world *w, uint64_t id, const struct call *c,
                      const struct wire_get_result *from)
{
    struct wire_get_result copy = *from, *get = &copy;
    const struct written *x = find_written(&w->history, get->version, c->key);

    w->stats.covers[get->found ? COVER_FOUND : COVER_NOT_FOUND]++;
    check_value(w, id, c->key, get->version, get->found, get->value);
    if (get->found && x && x->value < w->history.n_calls &&
        get->type != w->history.calls[x->value].type)
        sim_fail(w, "call %llu returned a value with another type", (unsigned long long)id);
    if (get->found)
        scans_check_read(w, id, c->key, get->version);
    if (!at_quorum(c))
        return;
    if (!version_is_none(get->version) ||
        check_closed(w, c->key).hlc == 0) /* else it may be any deletion */
        linear_seen(w, c, get->version, x ? x->value : 0);
    if (version_is_none(get->version)) {
        get->version = hidden(w, c->key, check_closed(w, c->key), false);
        w->stats.covers[COVER_ABSENT_BELOW] += !version_is_none(get->version);
    }
    if (older(get->version, c->floor))
        sim_fail(w,
                 "call %llu returned less than what was at a quorum before it began: "
                 "%llx.%llx < %llx.%llx",
                 (unsigned long long)id, (unsigned long long)get->version.hlc,
                 (unsigned long long)get->version.actor, (unsigned long long)c->floor.hlc,
                 (unsigned long long)c->floor.actor);
    if (version_is_none(from->version)) /* a write that all disks refused was never at a quorum */
        get->version = hidden(w, c->key, check_closed(w, c->key), true);
    check_raise_floor(w, c->key, get->version);
}

/* A scan is sent for the sake of one key, whose floor it remembers; the others may come along. */
static void check_scan(struct world *w, uint64_t id, const struct call *c,
                       const struct wire_scan_result *scan)
{
    bool seen[SIM_KEYS_MAX] = {false};

    w->stats.covers[COVER_SCANNED]++;
    for (size_t i = 0; i < scan->n_records; i++) {
        const struct wire_record *r = &scan->records[i];
        int key = client_key_index(w, &r->key);

        if (key < 0 || seen[key] || r->key.bucket != expiry_bucket(w, c->key) ||
            (bucket_is_own(r->key.bucket) ? (uint32_t)key != c->key
                                          : check_partition(w, (uint32_t)key) != c->partition)) {
            sim_fail(w, "call %llu scanned a key that is not there", (unsigned long long)id);
            return;
        }
        seen[key] = true;
        check_value(w, id, (uint32_t)key, r->state.version, true, r->state.value);
        if (at_quorum(c) && (uint32_t)key == c->key && older(r->state.version, c->floor))
            sim_fail(w, "call %llu scanned less than what was at a quorum before it began",
                     (unsigned long long)id);
    }
    /* What is missing from a whole page is deleted or expired, and not older than the floor. */
    if (at_quorum(c) && c->whole && scan->cursor.len == 0 && !seen[c->key] &&
        older(w->history.tombstone[c->key], c->floor) && !expiry_explains_absence(w, c))
        sim_fail(w, "call %llu scanned past a key that is there", (unsigned long long)id);
}

void check_answer(struct world *w, uint64_t id, const struct wire_response *res)
{
    const struct call *c = &w->history.calls[id];

    if (res->error.code == 0 && w->demanding && expiry_is_dropped(w, c->key))
        sim_fail(w, "call %llu succeeds in a dropped bucket", (unsigned long long)id);
    if (res->error.code == 0) {
        if (is_void(w, c))
            parts_check_void(w, id, res);
        else if (is_write(c))
            check_write(w, id, c, res->u.write.version);
        else if (c->op == OP_GET)
            check_get(w, id, c, &res->u.get);
        else if (!c->scanner)
            check_scan(w, id, c, &res->u.scan);
        return;
    }
    if (c->must_succeed)
        sim_fail(w, "call %llu fails although everything is healed: %s", (unsigned long long)id,
                 err_name(res->error.code));
    if (!is_write(c))
        return;
    w->stats.covers[c->status == CALL_UNKNOWN ? COVER_UNKNOWN : COVER_REFUSED]++;
    if (c->status == CALL_REFUSED && c->n_stored > 0 && !w->enabled[FAULT_DUPLICATE])
        sim_fail(w, "call %llu was refused (%s) and %u stores had it", (unsigned long long)id,
                 err_name(res->error.code), c->n_stored);
}

/* A deletion that the node has closed over: absent there, and as good as held. */
static bool is_buried(const struct world *w, uint32_t key, struct version v, uint32_t node)
{
    const struct written *x = find_written(&w->history, v, key);

    return x && is_hidden(x, closed_at(w, node, key));
}

/* ---- who has a slot ---------------------------------------------------------------------- */

void check_tenure(struct world *w, const struct node *n, uint32_t worker,
                  const struct wire_peer *msg)
{
    const struct wire_replica *r = &msg->replica;
    struct tenure *t;

    if (msg->error || (msg->type != PEER_GET_REPLY && msg->type != PEER_PUT_REPLY &&
                       msg->type != PEER_SCAN_REPLY))
        return;
    if (!node_is_owner(w, n, worker, r))
        return; /* passes on what the owner has said */
    t = &w->tenures[r->partition][r->slot];
    if (r->fence == t->fence && r->incarnation < t->incarnation)
        sim_fail(w, "%s answers for slot %u.%u as %llu, after %llu has", n->name, r->partition,
                 r->slot, (unsigned long long)r->incarnation, (unsigned long long)t->incarnation);
    if (r->fence >= t->fence) {
        t->fence = r->fence;
        t->incarnation = r->incarnation;
    }
}

void check_replaced(struct world *w, uint32_t partition, uint32_t slot, uint32_t node)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (check_partition(w, key) == partition)
            w->formers[key][slot].nodes |= 1u << node;
}

void check_forgotten(struct world *w, const struct node *n, uint32_t key)
{
    for (struct former *f = w->formers[key]; f < w->formers[key] + LIMIT_SLOTS_MAX; f++) {
        if ((f->nodes >> n->index & 1) && older(f->known, n->disk.shadow.durable[key]))
            f->known = n->disk.shadow.durable[key];
        f->nodes &= ~(1u << n->index);
    }
}

bool check_has(const struct world *w, uint32_t node, uint32_t key, struct version v)
{
    return check_is_dropped(w, key) || !older(w->nodes[node].disk.shadow.durable[key], v) ||
           !older(hidden(w, key, closed_at(w, node, key), false), v);
}

void check_switched(struct world *w, uint32_t partition, uint32_t from, uint32_t to)
{
    for (uint32_t key = 0; key < w->n_keys; key++) {
        struct version v = w->nodes[from].disk.shadow.durable[key];

        if (check_partition(w, key) == partition && !check_has(w, to, key, v))
            sim_fail(w, "n%u takes over from n%u without %llx.%llx of key %u", to, from, VERSION(v),
                     key);
    }
}

/* A delete with a stamp may come below a floor that only one slot has closed yet. No slot stores
 * it, and a get takes the absent key for it. That is right if no slot has an older record. */
static bool deletes_nothing(const struct world *w, const struct ring_entry *e, uint32_t key,
                            struct version v)
{
    for (uint32_t s = 0; s < e->n_slots; s++) {
        struct version held = {0};

        if (e->slots[s].state == SLOT_READY)
            held = w->nodes[e->slots[s].node].disk.shadow.durable[key];
        if (!version_is_none(held) && older(held, v))
            return false;
    }
    return v.actor == VERSION_ACTOR_STAMPED &&
           !older(hidden(w, key, check_closed(w, key), false), v);
}

void check_owners(struct world *w)
{
    for (uint32_t key = 0; key < w->n_keys; key++) {
        struct version v = w->history.floor[key];
        struct ring_entry e;
        uint32_t n = 0;

        if (w->rotten[key])
            continue;
        ring_lookup(rings_newest(w), check_partition(w, key), &e);
        for (uint32_t s = 0; s < e.n_slots; s++)
            n += e.slots[s].state == SLOT_READY && check_has(w, e.slots[s].node, key, v);
        if (e.n_ready - n >= e.n_counted / 2 + 1 && !deletes_nothing(w, &e, key, v))
            sim_fail(w, "%u of %u slots have what was at a quorum of key %u: %llx.%llx", n,
                     e.n_ready, key, VERSION(v));
    }
}

void check_tidy(struct world *w)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        for (uint32_t i = 0; i < w->n_nodes; i++) {
            uint32_t p = check_partition(w, key);
            struct store_range range = ring_range(rings_newest(w), p);
            struct store *s = w->nodes[i].disk.store;
            struct store_info info;

            if (ring_home(rings_newest(w), p, i).stay != STAY_NONE ||
                !members_has(w, w->n_rings - 1, &w->nodes[i]))
                continue;
            if (s->ops->vnode_info(s, 0, range, &info) < 0 || info.n_records > 0)
                sim_fail(w, "n%u still has records of partition %u, which has left it", i, p);
            w->stats.covers[COVER_TIDY]++;
        }
}

/* ---- the end ----------------------------------------------------------------------------- */

void check_idle(struct world *w)
{
    for (uint32_t i = 0; i < w->n_nodes; i++)
        for (uint32_t k = 0; w->nodes[i].alive && k < w->nodes[i].n_workers; k++) {
            struct worker_stats stats;

            worker_stats(w->nodes[i].workers[k], &stats);
            if (!worker_idle(w->nodes[i].workers[k]) || stats.n_ops || stats.inflight_bytes)
                sim_fail(w, "n%u.%u is not idle at the end: %u operations, %zu bytes", i, k,
                         (unsigned)stats.n_ops, (size_t)stats.inflight_bytes);
        }
}

/* Without faults and writes, all slots come to hold the same. A damaged record that was a slot's
 * alone is in no tree, so comparing shows nothing: a read or a scrub finds it. */
void check_converged(struct world *w)
{
    const struct ring *ring = w->rings[w->n_rings - 1];

    for (uint32_t key = 0; key < w->n_keys; key++) {
        struct version newest = {0};
        struct ring_entry e;

        if (check_is_dropped(w, key))
            continue;
        ring_lookup(ring, check_partition(w, key), &e);
        for (uint32_t s = 0; s < e.n_slots; s++) {
            struct version v = w->nodes[e.slots[s].node].disk.shadow.current[key];

            if (e.slots[s].state == SLOT_READY && !w->nodes[e.slots[s].node].disk.rotten[key] &&
                older(newest, v))
                newest = v;
        }
        for (uint32_t s = 0; s < e.n_slots && !version_is_none(newest); s++)
            if (e.slots[s].state == SLOT_READY && !is_buried(w, key, newest, e.slots[s].node) &&
                (w->nodes[e.slots[s].node].disk.rotten[key] ||
                 older(w->nodes[e.slots[s].node].disk.shadow.current[key], newest)))
                sim_fail(w, "n%u has not come to hold key %u as others do: %s%llx.%llx < %llx.%llx",
                         e.slots[s].node, key,
                         w->nodes[e.slots[s].node].disk.rotten[key] ? "damaged " : "",
                         VERSION(w->nodes[e.slots[s].node].disk.shadow.current[key]),
                         VERSION(newest));
    }
}
