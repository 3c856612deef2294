/* cluster: see cluster.h.
 *
 * Steps nest: what the effects of one step bring is fed back after all of them, as the edge does,
 * and each of those steps has a list of its own.
 */
#include "tests/unit/core/cluster.h"
#include "proto/level.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/floor_facts.h"
#include "server/core/ring/store_indexes.h"
#include "server/core/seam/batch_step.h"
#include "server/core/seam/range_count.h"

#include <stdio.h>
#include <stdlib.h>

#define DEFAULT_PARTITIONS 64u
#define DEFAULT_REPLICAS 3u
#define CLIENT 1u
#define ID_BESIDE 2u     /* of the request for c->beside[0] */
#define ANSWER_MS 30000u /* longer than any deadline */

static void notify(void *ctx, uint32_t queue)
{
    (void)ctx;
    (void)queue;
}

static void fatal(void *ctx, const char *sentence)
{
    (void)ctx;
    fail_msg("%s", sentence);
}

/* ---- carrying out -------------------------------------------------------------------------- */

static void send(struct cluster *c, uint32_t node, const struct effect *e)
{
    const struct addr *to = &e->u.send.to;
    struct cluster_message m = {.from = node};

    assert_true(to->kind == ADDR_NODE || to->kind == ADDR_LINK);
    m.to = to->kind == ADDR_NODE ? to->node : (uint32_t)to->link;
    c->scratch.len = 0;
    assert_int_equal(wire_peer_pack(&e->u.send.msg, &c->scratch), 0);
    assert_true(e->u.send.msg.type < CLUSTER_TYPES);
    c->n_sent[e->u.send.msg.type]++;
    if (!c->refusals[e->u.send.msg.type])
        c->refusals[e->u.send.msg.type] = e->u.send.msg.error;
    c->n_bytes += c->scratch.len;
    if (c->cut[node] || (m.to != CLUSTER_HAND && c->cut[m.to])) {
        c->n_lost++;
        return;
    }
    m.bytes = blob_copy(buf_slice(&c->scratch));
    assert_non_null(m.bytes);
    assert_true(c->n < CLUSTER_QUEUE_MAX);
    c->queue[c->n++] = m;
}

/* A test with on_reply has seen a long value there. */
static void keep_value(const struct cluster *c, struct cluster_answer *a, struct slice value)
{
    if (c->on_reply && value.len >= sizeof(a->value))
        return;
    assert_true(value.len < sizeof(a->value));
    if (value.len)
        memcpy(a->value, value.data, value.len);
}

static void keep_subject(struct cluster *c, const struct subject *subject)
{
    uint8_t *to = c->subject_key;

    c->subject = (struct subject){0};
    if (!subject->bucket)
        return;
    c->subject = *subject;
    c->subject.key = slice_keep(&to, subject->key);
}

static void reply(struct cluster *c, const struct wire_response *res)
{
    struct cluster_answer *a = res->id < ID_BESIDE ? &c->answer : &c->beside[res->id - ID_BESIDE];

    if (c->on_reply)
        c->on_reply(c, res);
    assert_false(a->done);
    *a = (struct cluster_answer){.done = true,
                                 .error = res->error.code,
                                 .retryable = res->error.retryable,
                                 .limit = res->error.limit};
    if (res->type == RESULT_GET) {
        a->found = res->u.get.found;
        a->version = res->u.get.version;
        a->replicas = res->u.get.replicas;
        a->expires_ms = res->u.get.expires_ms;
        a->ttl_ms = res->u.get.ttl_ms;
        keep_value(c, a, res->u.get.value);
    } else if (res->type == RESULT_UPDATE) {
        a->applied = res->u.update.done;
        a->found = res->u.update.existed;
        a->version = res->u.update.version;
        a->replicas = res->u.update.replicas;
        a->expires_ms = res->u.update.expires_ms;
        a->ttl_ms = res->u.update.ttl_ms;
        keep_value(c, a, res->u.update.value);
    } else if (res->type == RESULT_WRITE) {
        a->found = res->u.write.existed == EXISTED_YES;
        a->version = res->u.write.version;
        a->replicas = res->u.write.replicas;
        a->expires_ms = res->u.write.expires_ms;
    } else if (res->type == RESULT_SCAN) {
        a->n_records = res->u.scan.n_records;
    }
}

static void before_read(struct cluster *c, uint32_t node, enum effect_type type, uint64_t cookie)
{
    if (c->on_read)
        c->on_read(c, node, type, cookie);
}

static void read_leaves(struct cluster *c, uint32_t node, const struct effect *e)
{
    static uint64_t all[1u << (STORE_LEAF_BITS - 6)];
    struct event in = {.type = EVENT_LEAVES};
    struct store *s = c->stores[node];

    in.u.leaves.cookie = e->u.leaves.cookie;
    in.u.leaves.error = s->ops->leaves(s, 0, e->u.leaves.range, all, &in.u.leaves.lsn);
    in.u.leaves.leaves = all;
    in.u.leaves.n =
        (uint32_t)(((e->u.leaves.range.last - e->u.leaves.range.first) >> (64 - STORE_LEAF_BITS)) +
                   1);
    before_read(c, node, e->type, e->u.leaves.cookie);
    cluster_step(c, node, &in);
}

static void read_sum(struct cluster *c, uint32_t node, const struct effect *e)
{
    static struct digest_result result;
    struct event in = {.type = EVENT_SUMMED};

    in.u.summed.cookie = e->u.sum.cookie;
    in.u.summed.error = digest_read(c->stores[node], 0, &e->u.sum, &result);
    in.u.summed.result = &result;
    before_read(c, node, e->type, e->u.sum.cookie);
    cluster_step(c, node, &in);
}

static void read_page(struct cluster *c, uint32_t node, const struct effect *e)
{
    static struct wire_record items[LIMIT_SCAN_PAGE_RECORDS];
    struct store_page page = {.items = items, .cap = e->u.scan.n_max};
    struct event in = {.type = EVENT_SCANNED};
    struct store *s = c->stores[node];

    in.u.scanned.cookie = e->u.scan.cookie;
    in.u.scanned.error = s->ops->scan(s, 0, &e->u.scan.what, &page);
    in.u.scanned.page = &page;
    before_read(c, node, e->type, e->u.scan.cookie);
    cluster_step(c, node, &in);
}

static void read_key(struct cluster *c, uint32_t node, const struct effect *e)
{
    struct event in = {.type = EVENT_GOT};
    struct store *s = c->stores[node];

    in.u.got.cookie = e->u.get.cookie;
    in.u.got.error =
        s->ops->get(s, 0, e->u.get.token, &e->u.get.key, &in.u.got.state, &in.u.got.lsn);
    cluster_step(c, node, &in);
}

static void read_info(struct cluster *c, uint32_t node, const struct effect *e)
{
    struct event in = {.type = EVENT_INFO};
    struct store *s = c->stores[node];

    in.u.info.cookie = e->u.info.cookie;
    in.u.info.error = range_count_read(s, 0, e->u.info.range, e->u.info.feeds, &in.u.info.info);
    before_read(c, node, e->type, e->u.info.cookie);
    cluster_step(c, node, &in);
}

static void save(struct cluster *c, uint32_t node, const struct effect *e)
{
    for (size_t i = 0; i < e->u.save.n; i++)
        c->on_save(c, &e->u.save.records[i]);
    cluster_step(c, node,
                 &(struct event){.type = EVENT_STORED, .u.stored.cookie = e->u.save.cookie});
}

static void reap(struct cluster *c, uint32_t node)
{
    struct store *s = c->stores[node];
    struct event durable = {.type = EVENT_DURABLE};
    struct store_done done;

    if (c->hung[node])
        return;
    c->n_syncs[node] += store_mem_last_lsn(s) > s->ops->durable(s);
    store_mem_sync(s, UINT64_MAX);
    while (s->ops->reap(s, 0, &done, 1) == 1) {
        struct event in = {.type = EVENT_STORED, .u.stored = done};

        cluster_step(c, node, &in);
    }
    durable.u.durable.lsn = s->ops->durable(s);
    cluster_step(c, node, &durable);
}

/* Whether something is to be reaped. */
static bool give_to_store(struct cluster *c, uint32_t node, const struct effect *e)
{
    struct store *s = c->stores[node];
    uint64_t lsn;

    if (e->type == EFFECT_STORE)
        assert_int_equal(s->ops->submit(s, 0, &e->u.store, 1, &lsn), 0);
    if (e->type == EFFECT_PURGE) {
        assert_int_equal(s->ops->purge(s, 0, e->u.purge.cookie, e->u.purge.range, &e->u.purge.what),
                         0);
        c->n_purges++;
        if (c->on_purge)
            c->on_purge(c, node, e->u.purge.range);
    }
    if (e->type == EFFECT_FILLING) {
        c->filling[node] = e->u.filling.filling;
        if (c->on_filling)
            c->on_filling(c, node, &c->filling[node]);
        c->pause_us[node] = e->u.filling.pause_us;
        c->is_damaged[node] = e->u.filling.damaged;
    }
    c->n_loads[node] += e->type == EFFECT_LOAD;
    if (e->type == EFFECT_LOAD)
        assert_int_equal(s->ops->load(s, 0, e->u.load.cookie, e->u.load.items, e->u.load.n), 0);
    c->n_wipes[node] += e->type == EFFECT_WIPE;
    if (e->type == EFFECT_WIPE)
        assert_int_equal(s->ops->wipe(s, 0, e->u.wipe.cookie, e->u.wipe.range), 0);
    return e->type == EFFECT_STORE || e->type == EFFECT_LOAD || e->type == EFFECT_PURGE ||
           e->type == EFFECT_WIPE;
}

/* First what borrows from this step alone, then what leads to others. */
/* Gives the key bytes of its own: the worker's last only until the step after the first read. */
static uint8_t *keep_key(struct key *key)
{
    uint8_t *bytes = malloc(key->partition.len + key->sort.len), *to = bytes;

    assert_non_null(bytes);
    key->partition = slice_keep(&to, key->partition);
    key->sort = slice_keep(&to, key->sort);
    return bytes;
}

static void carry_out(struct cluster *c, uint32_t node, struct effect *list, uint32_t n)
{
    uint8_t *keys[EFFECTS_MAX];
    bool stored = false;

    for (uint32_t i = 0; i < n; i++) {
        if (list[i].type == EFFECT_SEND)
            send(c, node, &list[i]);
        if (list[i].type == EFFECT_REPLY) {
            keep_subject(c, &list[i].u.reply.subject);
            reply(c, &list[i].u.reply.response);
        }
        c->n_demands += list[i].type == EFFECT_DEMAND;
        stored |= give_to_store(c, node, &list[i]);
    }
    for (uint32_t i = 0; i < n; i++)
        keys[i] = list[i].type == EFFECT_GET ? keep_key(&list[i].u.get.key) : NULL;
    for (uint32_t i = 0; i < n; i++) {
        if (list[i].type == EFFECT_LEAVES)
            read_leaves(c, node, &list[i]);
        if (list[i].type == EFFECT_SUM)
            read_sum(c, node, &list[i]);
        if (list[i].type == EFFECT_SCAN)
            read_page(c, node, &list[i]);
        if (list[i].type == EFFECT_GET)
            read_key(c, node, &list[i]);
        if (list[i].type == EFFECT_INFO)
            read_info(c, node, &list[i]);
        if (list[i].type == EFFECT_SAVE && c->on_save)
            save(c, node, &list[i]);
        free(keys[i]);
    }
    if (stored)
        reap(c, node);
}

static void set_times(const struct cluster *c, uint32_t node, struct event *e)
{
    e->now_ms = c->now_ms;
    e->wall_ms = c->wall_ms + (uint64_t)c->ahead_ms[node];
}

static void step_batches(struct cluster *c, uint32_t node, bool only_reads, struct effects *effects)
{
    struct event times = {.type = EVENT_MORE};

    set_times(c, node, &times);
    while (batch_has_work(c->workers[node])) {
        struct store_reads *reads = batch_wants_reads(c->workers[node]);

        if (!reads && only_reads)
            return;
        if (reads) {
            store_get_many(c->stores[node], 0, reads);
            c->n_batch_reads += reads->n;
        }
        batch_step(c->workers[node], &times, effects);
        carry_out(c, node, effects->list, effects->n);
    }
}

/* False: the event needs an ordinary step. */
static bool step_in_batch(struct cluster *c, uint32_t node, const struct event *e,
                          struct effects *effects)
{
    enum batch_taken taken;

    if (e->type == EVENT_STORED ||
        (e->type == EVENT_PEER && batch_runs_message(e->u.peer.msg->type))) {
        batch_step_run(c->workers[node], e, 1, effects);
        carry_out(c, node, effects->list, effects->n);
        step_batches(c, node, true, effects);
        return true;
    }
    taken = e->type == EVENT_REQUEST ? batch_take(c->workers[node], e) : BATCH_NOT_TAKEN;
    if (taken == BATCH_FULL || (taken != BATCH_NOT_TAKEN && !c->is_gathering))
        step_batches(c, node, false, effects);
    return taken != BATCH_NOT_TAKEN;
}

void cluster_step(struct cluster *c, uint32_t node, struct event *e)
{
    struct effects *effects = malloc(sizeof(*effects));
    int r;

    assert_non_null(effects);
    set_times(c, node, e);
    if (c->options.batches && step_in_batch(c, node, e, effects))
        *e = (struct event){.type = EVENT_MORE};
    do {
        set_times(c, node, e);
        r = worker_step(c->workers[node], e, effects);
        /* Effects' bytes live until the next step, and what is read leads to one: scans keep their
         * cursor in the worker, which copies; so only the list is kept. */
        carry_out(c, node, effects->list, effects->n);
        *e = (struct event){.type = EVENT_MORE};
    } while (r == STEP_MORE);
    free(effects);
}

void cluster_send_batches(struct cluster *c, uint32_t node)
{
    struct effects *effects = malloc(sizeof(*effects));

    assert_non_null(effects);
    c->is_gathering = false;
    step_batches(c, node, false, effects);
    free(effects);
    cluster_step(c, node, &(struct event){.type = EVENT_MORE});
}

/* ---- messages and time --------------------------------------------------------------------- */

static struct slice body_of(const struct blob *bytes)
{
    return slice_of(bytes->data + LIMIT_FRAME_HEADER_BYTES, bytes->len - LIMIT_FRAME_HEADER_BYTES);
}

static void recv_by_hand(struct cluster *c, struct cluster_message *m)
{
    blob_unref(c->hand_bytes);
    c->hand_bytes = blob_ref(m->bytes);
    arena_reset(&c->hand_arena, WIRE_ARENA_BUDGET(m->bytes->len));
    assert_int_equal(wire_peer_unpack(body_of(m->bytes), &c->hand_arena, &c->hand), 0);
}

static void deliver(struct cluster *c, struct cluster_message *m)
{
    struct event in = {.type = EVENT_PEER};
    enum cluster_fate fate;
    struct wire_peer msg;

    if (m->to == CLUSTER_HAND) {
        recv_by_hand(c, m);
        return;
    }
    arena_reset(&c->arena, WIRE_ARENA_BUDGET(m->bytes->len));
    assert_int_equal(wire_peer_unpack(body_of(m->bytes), &c->arena, &msg), 0);
    fate = c->fate && m->from != CLUSTER_HAND ? c->fate(c, m->from, m->to, &msg) : CLUSTER_CARRY;
    if (fate == CLUSTER_HOLD) {
        assert_true(c->n_held < CLUSTER_HELD_MAX);
        c->held[c->n_held++] = (struct cluster_message){m->from, m->to, blob_ref(m->bytes)};
    }
    if (fate != CLUSTER_CARRY)
        return;
    in.u.peer.node = m->from == CLUSTER_HAND ? (m->to + 1) % CLUSTER_NODES : m->from;
    in.u.peer.from = (struct addr){.kind = ADDR_LINK, .node = in.u.peer.node, .link = m->from};
    in.u.peer.msg = &msg;
    cluster_step(c, m->to, &in);
}

void cluster_sync(struct cluster *c, uint32_t node)
{
    c->hung[node] = false;
    reap(c, node);
    cluster_settle(c);
}

bool cluster_deliver(struct cluster *c)
{
    struct cluster_message m;

    if (c->at == c->n)
        return false;
    m = c->queue[c->at++];
    deliver(c, &m);
    blob_unref(m.bytes);
    if (c->at == c->n)
        c->at = c->n = 0;
    return true;
}

void cluster_settle(struct cluster *c)
{
    while (cluster_deliver(c))
        ;
}

void cluster_release(struct cluster *c)
{
    for (uint32_t i = 0; i < c->n_held; i++) {
        assert_true(c->n < CLUSTER_QUEUE_MAX);
        c->queue[c->n++] = c->held[i];
    }
    c->n_held = 0;
    cluster_settle(c);
}

void cluster_pass(struct cluster *c, uint64_t ms)
{
    for (uint64_t end = c->now_ms + ms; c->now_ms < end;) {
        uint64_t by = end - c->now_ms < CLUSTER_TICK_MS ? end - c->now_ms : CLUSTER_TICK_MS;

        c->now_ms += by;
        c->wall_ms += by;
        for (uint32_t i = 0; i < CLUSTER_NODES; i++) {
            struct event tick = {.type = EVENT_TICK};

            if (worker_deadline_ms(c->workers[i]) <= c->now_ms)
                cluster_step(c, i, &tick);
            cluster_settle(c);
        }
    }
}

void cluster_pass_with_clients(struct cluster *c, uint64_t ms)
{
    for (; ms > 0; ms--) {
        for (uint32_t node = 0; node < CLUSTER_NODES; node++)
            scheduler_note_clients(worker_scheduler(c->workers[node]), c->now_ms,
                                   SCHEDULER_WINDOW_MS);
        cluster_pass(c, 1);
    }
}

void cluster_ask(struct cluster *c, uint32_t partition, uint32_t slot, struct wire_peer *msg)
{
    struct cluster_message m = {.from = CLUSTER_HAND};
    struct ring_entry entry;

    ring_lookup(c->ring, partition, &entry);
    m.to = entry.slots[slot].node;
    msg->id = 7;
    msg->deadline_ms = 1000;
    msg->ring_epoch = ring_epoch(c->ring);
    msg->replica = (struct wire_replica){.partition = partition,
                                         .slot = slot,
                                         .incarnation = entry.slots[slot].incarnation,
                                         .fence = entry.fence};
    c->scratch.len = 0;
    assert_int_equal(wire_peer_pack(msg, &c->scratch), 0);
    m.bytes = blob_copy(buf_slice(&c->scratch));
    assert_non_null(m.bytes);
    c->hand = (struct wire_peer){0};
    c->queue[c->n++] = m;
    cluster_settle(c);
}

/* ---- clients ------------------------------------------------------------------------------- */

void cluster_request(struct cluster *c, uint32_t node, struct wire_request *r)
{
    struct event e = {.type = EVENT_REQUEST};

    r->id = 1;
    e.u.request.conn = CLIENT;
    e.u.request.request = r;
    c->answer = (struct cluster_answer){0};
    cluster_step(c, node, &e);
    cluster_settle(c);
}

void cluster_request_beside(struct cluster *c, uint32_t node, uint32_t number,
                            struct wire_request *r)
{
    struct event e = {.type = EVENT_REQUEST, .u.request = {.conn = CLIENT, .request = r}};

    assert_true(number < CLUSTER_BESIDE_MAX);
    r->id = ID_BESIDE + number;
    c->beside[number] = (struct cluster_answer){0};
    cluster_step(c, node, &e);
}

void cluster_await_answer(struct cluster *c)
{
    for (uint64_t ms = 0; ms < ANSWER_MS && !c->answer.done; ms += CLUSTER_TICK_MS)
        cluster_pass(c, CLUSTER_TICK_MS);
    assert_true(c->answer.done);
}

/* ---- rings --------------------------------------------------------------------------------- */

void cluster_set_ring(struct cluster *c, const struct wire_ring *wire)
{
    struct ring *ring;

    assert_int_equal(ring_new(wire, NULL, NULL, &ring), 0);
    ring_unref(c->ring);
    c->ring = ring;
}

void cluster_make_ring(struct cluster *c, uint64_t epoch)
{
    static const char *const names[] = {"n0", "n1", "n2", "n3", "n4"};
    struct wire_member members[CLUSTER_NODES] = {0};
    struct ring_form_input in = {.members = members,
                                 .n_members = CLUSTER_NODES,
                                 .replicas = c->options.replicas,
                                 .n_partitions = c->options.n_partitions};
    struct wire_ring wire;

    for (uint32_t i = 0; i < CLUSTER_NODES; i++) {
        members[i].id.b[0] = (uint8_t)(i + 1);
        members[i].name = slice_str(names[i]);
        members[i].client_address = slice_str("127.0.0.1:1");
        members[i].peer_address = slice_str("127.0.0.1:2");
        members[i].weight = 1;
    }
    in.cluster_id.b[0] = 7;
    arena_reset(&c->ring_arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(ring_form(&in, &c->ring_arena, &wire), 0);
    wire.epoch = epoch;
    cluster_set_ring(c, &wire);
}

void cluster_set_level(struct cluster *c, uint32_t level)
{
    struct wire_ring wire = *ring_wire(c->ring);

    wire.epoch++;
    wire.level = level;
    cluster_set_ring(c, &wire);
}

void cluster_publish_zones(struct cluster *c, const char *zones)
{
    struct wire_ring wire = *ring_wire(c->ring);
    struct wire_member members[CLUSTER_NODES];

    for (uint32_t i = 0; i < wire.n_members; i++) {
        members[i] = wire.members[i];
        members[i].zone = slice_of(zones + i, 1);
    }
    wire.members = members;
    wire.epoch++;
    cluster_set_ring(c, &wire);
    cluster_publish_all(c);
}

static uint32_t change_buckets(struct cluster *c, enum wire_bucket_order order,
                               struct bucket bucket)
{
    struct wire_bucket_request request = {.order = order, .bucket = bucket};
    struct wire_ring wire = *ring_wire(c->ring);
    const char *why;
    uint32_t id;

    arena_reset(&c->ring_arena, WIRE_ARENA_BUDGET_RING);
    assert_int_equal(buckets_judge(&wire, &request, &why), BUCKETS_TO_CHANGE);
    assert_int_equal(buckets_change(&wire, &request, &c->ring_arena, &id), 0);
    wire.epoch++;
    cluster_set_ring(c, &wire);
    return id;
}

uint32_t cluster_order_bucket(struct cluster *c, enum wire_bucket_order order, const char *name,
                              uint64_t ttl_ms)
{
    return change_buckets(c, order, (struct bucket){.name = slice_str(name), .ttl_ms = ttl_ms});
}

uint32_t cluster_create_strong(struct cluster *c, const char *name, uint64_t ttl_ms)
{
    struct bucket bucket = {.kind = BUCKET_STRONG, .name = slice_str(name), .ttl_ms = ttl_ms};

    cluster_set_level(c, LEVEL_STRONG);
    return change_buckets(c, BUCKET_CREATE, bucket);
}

void cluster_set_feed(struct cluster *c, uint32_t bucket, uint64_t keep_ms)
{
    struct bucket ordered;

    cluster_set_level(c, LEVEL_FEED);
    ordered =
        wire_ring_bucket(ring_wire(c->ring), (size_t)buckets_find(ring_wire(c->ring), bucket));
    ordered.feed = ring_epoch(c->ring);
    ordered.feed_ms = keep_ms;
    change_buckets(c, BUCKET_SET_FEED, ordered);
}

static void *copy_of(const void *from, size_t bytes)
{
    void *copy = malloc(bytes);

    assert_non_null(copy);
    memcpy(copy, from, bytes);
    return copy;
}

void cluster_change_slot(struct cluster *c, uint32_t partition, uint32_t slot,
                         enum wire_slot_state state, uint64_t incarnation, uint32_t fence)
{
    struct wire_ring wire = *ring_wire(c->ring);
    size_t n = (size_t)wire.n_partitions * wire.n_slots, at = partition * wire.n_slots + slot;
    uint32_t *fences = copy_of(wire.fence, wire.n_partitions * sizeof(*fences));
    uint32_t *states = copy_of(wire.slot_state, n * sizeof(*states));
    uint64_t *incarnations = copy_of(wire.slot_incarnation, n * sizeof(*incarnations));

    fences[partition] = fence;
    states[at] = state;
    incarnations[at] = incarnation;
    wire.fence = fences;
    wire.slot_state = states;
    wire.slot_incarnation = incarnations;
    wire.next_incarnation =
        incarnation >= wire.next_incarnation ? incarnation + 1 : wire.next_incarnation;
    wire.epoch++;
    cluster_set_ring(c, &wire);
    free(fences);
    free(states);
    free(incarnations);
}

void cluster_publish(struct cluster *c, uint32_t node)
{
    struct event e = {.type = EVENT_RING};
    struct floor_facts facts;

    assert_int_equal(floor_facts_read(c->stores[node], 0, c->ring, worker_ring(c->workers[node]),
                                      node, 0, 1, &facts),
                     0);
    assert_int_equal(store_indexes_define(c->stores[node], ring_wire(c->ring)), 0);
    c->voted_epochs[node] = ring_epoch(c->ring);
    e.u.ring.ring = c->ring;
    e.u.ring.facts = facts.list;
    e.u.ring.n_facts = facts.n;
    cluster_step(c, node, &e);
    floor_facts_free(&facts);
}

void cluster_publish_all(struct cluster *c)
{
    for (uint32_t i = 0; i < CLUSTER_NODES; i++)
        cluster_publish(c, i);
}

/* ---- life ---------------------------------------------------------------------------------- */

void cluster_tell_link(struct cluster *c, uint32_t node, uint32_t other, bool up)
{
    struct event e = {.type = up ? EVENT_NODE_UP : EVENT_NODE_DOWN};

    if (up) {
        e.u.node_up.node = other;
        e.u.node_up.n_workers = 1;
    } else {
        e.u.node_down.node = other;
    }
    cluster_step(c, node, &e);
}

void cluster_tell_links(struct cluster *c, uint32_t node, bool up)
{
    c->cut[node] = !up;
    for (uint32_t i = 0; i < CLUSTER_NODES; i++) {
        if (i == node)
            continue;
        cluster_tell_link(c, i, node, up);
        cluster_tell_link(c, node, i, up);
    }
}

void cluster_tell_seen(struct cluster *c, uint32_t node, uint32_t other,
                       enum wire_member_state state)
{
    struct event e = {.type = EVENT_NODE_SEEN, .u.node_seen = {.node = other, .state = state}};

    cluster_step(c, node, &e);
    cluster_settle(c);
}

void cluster_tell_full(struct cluster *c, uint32_t node, bool full)
{
    for (uint32_t i = 0; i < CLUSTER_NODES; i++) {
        struct event e = {.type = EVENT_NODE_FULL, .u.node_full = {.node = node, .full = full}};

        cluster_step(c, i, &e);
    }
}

void cluster_judge_clock(struct cluster *c, uint32_t node, bool right)
{
    struct event e = {.type = EVENT_CLOCK};

    e.u.clock.right = right;
    e.u.clock.offset_ms = (int64_t)(c->wall_ms - c->now_ms) + c->ahead_ms[node];
    cluster_step(c, node, &e);
}

void cluster_confirm_clock(struct cluster *c, uint32_t node, enum clock_witnesses witnesses)
{
    struct event e = {.type = EVENT_CLOCK, .u.clock = {.right = true, .witnesses = witnesses}};

    e.u.clock.offset_ms = (int64_t)(c->wall_ms - c->now_ms) + c->ahead_ms[node];
    cluster_step(c, node, &e);
}

static void start_worker(struct cluster *c, uint32_t node)
{
    struct worker_config config = {.node = node,
                                   .n_workers = 1,
                                   .boot = c->boots[node],
                                   .seed = 1 + node + CLUSTER_NODES * c->boots[node],
                                   .compare_ms = c->options.never_compares ? 0 : CLUSTER_COMPARE_MS,
                                   .load_bytes = c->options.load_bytes,
                                   .journal_bytes = c->options.journal_bytes,
                                   .purge_age_ms = c->options.purge_age_ms,
                                   .clock_trust_ms = c->options.clock_trust_ms,
                                   .outcome_ms = c->options.outcome_ms,
                                   .ops_max = c->options.ops_max,
                                   .voted_epoch = &c->voted_epochs[node],
                                   .name = slice_str("n"),
                                   .software = slice_str("quoitd test")};

    config.node_id.b[0] = (uint8_t)(node + 1);
    config.clock_bound_ms = c->stores[node]->ops->clock_bound(c->stores[node]);
    c->workers[node] = worker_new(&config);
    assert_non_null(c->workers[node]);
}

void cluster_restart(struct cluster *c, uint32_t node)
{
    cluster_tell_links(c, node, false);
    worker_free(c->workers[node]);
    c->boots[node]++;
    start_worker(c, node);
    cluster_publish(c, node);
    cluster_tell_links(c, node, true);
    cluster_settle(c);
}

void cluster_cut_power(struct cluster *c, uint32_t node)
{
    cluster_tell_links(c, node, false);
    store_mem_crash(c->stores[node], 0, 1);
    c->hung[node] = false;
    cluster_restart(c, node);
}

struct cluster *cluster_new(const struct cluster_options *options)
{
    struct cluster *c = calloc(1, sizeof(*c));
    struct store_config store = {.n_workers = 1, .notify = notify, .fatal = fatal};

    assert_non_null(c);
    if (options)
        c->options = *options;
    if (!c->options.n_partitions)
        c->options.n_partitions = DEFAULT_PARTITIONS;
    if (!c->options.replicas)
        c->options.replicas = DEFAULT_REPLICAS;
    c->now_ms = 1000;
    c->wall_ms = 1700000000000;
    arena_init(&c->arena, 0);
    arena_init(&c->hand_arena, 0);
    buf_init(&c->scratch);
    arena_init(&c->ring_arena, 0);
    cluster_make_ring(c, 1);
    for (uint32_t i = 0; i < CLUSTER_NODES; i++) {
        assert_int_equal(store_mem_open(&store, &c->stores[i]), 0);
        start_worker(c, i);
    }
    return c;
}

void cluster_start(struct cluster *c)
{
    cluster_publish_all(c);
    for (uint32_t i = 0; i < CLUSTER_NODES; i++)
        for (uint32_t k = 0; k < CLUSTER_NODES; k++)
            if (i != k)
                cluster_tell_link(c, i, k, true);
    cluster_settle(c);
}

void cluster_free(struct cluster *c)
{
    for (uint32_t i = 0; i < CLUSTER_NODES; i++) {
        worker_free(c->workers[i]);
        c->stores[i]->ops->close(c->stores[i]);
    }
    for (uint32_t i = c->at; i < c->n; i++)
        blob_unref(c->queue[i].bytes);
    for (uint32_t i = 0; i < c->n_held; i++)
        blob_unref(c->held[i].bytes);
    blob_unref(c->hand_bytes);
    ring_unref(c->ring);
    arena_deinit(&c->ring_arena);
    arena_deinit(&c->hand_arena);
    arena_deinit(&c->arena);
    buf_deinit(&c->scratch);
    free(c);
}

/* ---- records ------------------------------------------------------------------------------- */

struct key cluster_key(uint32_t number, char text[32])
{
    snprintf(text, 32, "key %u", number);
    return (struct key){.bucket = BUCKET_DEFAULT, .partition = slice_str(text)};
}

struct key cluster_key_in(struct cluster *c, uint32_t partition, uint32_t number, char text[32])
{
    struct key key;

    for (uint32_t i = 0, n = 0;; i++) {
        key = cluster_key(i, text);
        if (ring_partition(c->ring, ring_token(c->ring, &key)) == partition && n++ == number)
            return key;
    }
}

void cluster_write_state(struct cluster *c, uint32_t node, struct key key, struct state state)
{
    struct store_op op = {.type = STORE_OP_MERGE, .token = ring_token(c->ring, &key), .key = key};
    struct store *s = c->stores[node];
    struct store_done done;
    uint64_t lsn;

    op.state = state;
    assert_int_equal(s->ops->submit(s, 0, &op, 1, &lsn), 0);
    store_mem_sync(s, UINT64_MAX);
    while (s->ops->reap(s, 0, &done, 1) == 1)
        ;
}

void cluster_write_record(struct cluster *c, uint32_t node, struct key key, uint64_t age_ms,
                          struct slice value, bool deleted)
{
    cluster_write_state(c, node, key,
                        (struct state){.kind = STATE_LWW,
                                       .deleted = deleted,
                                       .version = {version_hlc_from_ms(c->wall_ms - age_ms), 1},
                                       .value = deleted ? (struct slice){0} : value});
}

void cluster_write_key(struct cluster *c, uint32_t node, uint32_t number, uint64_t age_ms,
                       const char *value)
{
    char text[32];

    cluster_write_record(c, node, cluster_key(number, text), age_ms, slice_str(value ? value : ""),
                         !value);
}

struct state cluster_state(struct cluster *c, uint32_t node, struct key key)
{
    struct store *s = c->stores[node];
    struct state state;
    uint64_t lsn;

    assert_int_equal(s->ops->get(s, 0, ring_token(c->ring, &key), &key, &state, &lsn), 0);
    return state;
}

void cluster_assert_holds(struct cluster *c, uint32_t node, struct key key, const char *value)
{
    struct state state = cluster_state(c, node, key);

    assert_int_equal(state.kind, value ? STATE_LWW : STATE_NONE);
    if (value)
        assert_true(slice_equal(state.value, slice_str(value)));
    c->stores[node]->ops->read_end(c->stores[node], 0);
}

bool cluster_is_equal(struct cluster *c)
{
    static uint64_t a[1u << STORE_LEAF_BITS], b[1u << STORE_LEAF_BITS];
    struct store_range all = {0, UINT64_MAX};
    uint64_t lsn;

    assert_int_equal(c->stores[0]->ops->leaves(c->stores[0], 0, all, a, &lsn), 0);
    for (uint32_t i = 1; i < CLUSTER_NODES; i++) {
        assert_int_equal(c->stores[i]->ops->leaves(c->stores[i], 0, all, b, &lsn), 0);
        if (memcmp(a, b, sizeof(a)) != 0)
            return false;
    }
    return true;
}
