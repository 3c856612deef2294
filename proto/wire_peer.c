/* wire_peer: messages between nodes.
 *
 * Peers run our own code, so there are no specific errors: a message is valid, or malformed and a
 * reason to drop the link. Still nothing is trusted: a peer may be a later version, damaged, or no
 * peer at all. A message with an unknown body reads as PEER_NONE and is ignored, so that later
 * versions can add messages.
 *
 * A reply that carries an error has its type and nothing else: its other fields read as zero.
 * Only ERR_TERM comes with a term.
 *
 * Gets, puts and requests for a leader have forms of their own: wire_data.c, wire_lead.c.
 */
#include "proto/wire_data.h"
#include "proto/wire_pb.h"

#include <limits.h>
#include <stdlib.h>

/* ---- packing -----------------------------------------------------------------------------  */

struct peer_parts {
    Quoit__Peer__Replica replica;
    union {
        Quoit__Peer__Hello hello;
        Quoit__Peer__Scan scan;
        Quoit__Peer__ScanReply scan_reply;
        Quoit__Peer__Form form;
        Quoit__Peer__Gossip gossip;
        Quoit__Peer__Compare compare;
        Quoit__Peer__CompareReply compare_reply;
        Quoit__Peer__Pull pull;
        Quoit__Peer__PullReply pull_reply;
        Quoit__Peer__Missed missed;
        Quoit__Peer__Purge purge;
        Quoit__Peer__PurgeReply purge_reply;
        Quoit__Peer__RingAsk ring_ask;
        Quoit__Peer__RingReply ring_reply;
        Quoit__Peer__RingPatch ring_patch;
        Quoit__Peer__Fill fill;
        Quoit__Peer__FillReply fill_reply;
        Quoit__Peer__Report report;
        Quoit__Peer__ReportReply report_reply;
        Quoit__Peer__Mark mark;
        Quoit__Peer__MarkReply mark_reply;
        Quoit__Peer__Promise promise;
        Quoit__Peer__PromiseReply promise_reply;
    } body;
    Quoit__Peer__Position position; /* in a hello, or the body */
    Quoit__Member self;
    ProtobufCMessageUnknownField self_extra;
    struct pb_ring ring;
    struct pb_register reg;
    void *block; /* of records, rumours, fillings */
};

static void peer_write_state(const struct state *state, Quoit__Peer__State *ret)
{
    quoit__peer__state__init(ret);
    ret->kind = state->kind;
    ret->deleted = state->deleted;
    ret->hlc = state->version.hlc;
    ret->actor = state->version.actor;
    ret->value = pb_bytes(state->value);
    ret->expires_ms = state->expires_ms;
    ret->hollow = state->hollow;
    if (state->kind != STATE_STRONG)
        return;
    ret->origin_hlc = state->origin.hlc;
    ret->origin_actor = state->origin.actor;
    ret->request_id = state->request_id;
}

static void peer_write_replica(const struct wire_replica *from, struct peer_parts *parts,
                               Quoit__Peer__Message *pb)
{
    if (from->partition == 0 && from->slot == 0 && from->incarnation == 0 && from->fence == 0)
        return;
    quoit__peer__replica__init(&parts->replica);
    parts->replica.partition = from->partition;
    parts->replica.slot = from->slot;
    parts->replica.incarnation = from->incarnation;
    parts->replica.fence = from->fence;
    pb->replica = &parts->replica;
}

static Quoit__Peer__Position *peer_write_position(const struct wire_position *from,
                                                  Quoit__Peer__Position *ret)
{
    quoit__peer__position__init(ret);
    ret->boot = from->boot;
    ret->start = from->start;
    ret->count = from->count;
    return ret;
}

static void peer_write_hello(const struct wire_hello *from, struct peer_parts *parts)
{
    Quoit__Peer__Hello *ret = &parts->body.hello;

    quoit__peer__hello__init(ret);
    ret->protocol = from->protocol;
    ret->link = (Quoit__Peer__LinkKind)from->link;
    ret->worker_from = from->worker_from;
    ret->worker_to = from->worker_to;
    ret->node_id = pb_id(&from->node_id);
    ret->cluster_id = pb_id_or_none(&from->cluster_id);
    ret->boot = from->boot;
    ret->start = from->start;
    ret->candidate = from->candidate;
    ret->name = pb_bytes(from->name);
    ret->n_workers = from->n_workers;
    ret->ring_epoch = from->ring_epoch;
    ret->software = pb_bytes(from->software);
    ret->level_least = from->level_least;
    ret->level_most = from->level_most;
    ret->ring_level = from->ring_level;
    ret->ring_seed = from->ring_seed;
    ret->starts = pb_bytes(from->starts);
    if (from->seen.count)
        ret->seen = peer_write_position(&from->seen, &parts->position);
}

/* One block for all: the entries, then the pointers to them that protobuf-c wants. */
int pb_write_records(const struct wire_record *records, size_t n, Quoit__Peer__ScanRecord ***ret,
                     void **ret_block)
{
    struct entry {
        Quoit__Peer__ScanRecord record;
        Quoit__Key key;
        Quoit__Peer__State state;
    };
    struct entry *entries = calloc(n + 1, sizeof(*entries) + sizeof(Quoit__Peer__ScanRecord *));

    if (!entries)
        return -ERR_NO_MEMORY;
    Quoit__Peer__ScanRecord **pointers = (Quoit__Peer__ScanRecord **)(entries + n);
    for (size_t i = 0; i < n; i++) {
        struct entry *e = &entries[i];
        quoit__peer__scan_record__init(&e->record);
        pb_write_key(&records[i].key, &e->key);
        peer_write_state(&records[i].state, &e->state);
        e->record.key = &e->key;
        e->record.state = &e->state;
        pointers[i] = &e->record;
    }
    *ret_block = entries;
    *ret = pointers;
    return 0;
}

static void peer_write_scan(const struct wire_peer *msg, Quoit__Peer__Scan *ret,
                            Quoit__Peer__Message *pb)
{
    const struct range *range = &msg->u.scan.range;

    quoit__peer__scan__init(ret);
    ret->cursor = pb_bytes(msg->u.scan.cursor);
    ret->page_bytes = msg->u.scan.page_bytes;
    ret->bucket = msg->u.scan.bucket;
    pb->body_case = QUOIT__PEER__MESSAGE__BODY_SCAN;
    pb->scan = ret;
    if (!msg->u.scan.is_range)
        return;
    ret->partition_key = pb_bytes(range->key);
    ret->key_prefix = pb_bytes(range->prefix);
    ret->sort_from = pb_bytes(range->from);
    ret->sort_to = pb_bytes(range->to);
    ret->reverse = range->reverse;
    ret->limit = msg->u.scan.limit;
    ret->brief = msg->u.scan.brief;
    pb->body_case = QUOIT__PEER__MESSAGE__BODY_RANGE;
    pb->range = ret;
}

static int peer_write_scan_reply(const struct wire_peer *msg, struct peer_parts *parts)
{
    Quoit__Peer__ScanReply *ret = &parts->body.scan_reply;
    const struct wire_record *records = msg->u.scan_reply.records;
    size_t n = msg->u.scan_reply.n_records;
    struct slice page = {0};
    int r;

    quoit__peer__scan_reply__init(ret);
    ret->cursor = pb_bytes(msg->u.scan_reply.cursor);
    ret->floor = msg->u.scan_reply.floor.hlc;
    ret->floor_expiry_ms = msg->u.scan_reply.floor.expiry_ms;
    if (!msg->u.scan_reply.is_range) {
        ret->n_records = n;
        return pb_write_records(records, n, &ret->records, &parts->block);
    }
    r = pb_write_peer_page(records, n, &page, &parts->block);
    ret->page = pb_bytes(page);
    ret->n_page = (uint32_t)n;
    return r;
}

static int peer_write_form(const struct wire_form *from, struct peer_parts *parts)
{
    Quoit__Peer__Form *ret = &parts->body.form;

    quoit__peer__form__init(ret);
    ret->phase = (Quoit__Peer__FormPhase)from->phase;
    ret->list_hash = from->list_hash;
    ret->replicas = from->replicas;
    ret->level = from->level;
    if (!wire_id_is_zero(&from->self.id)) {
        pb_write_member(&from->self, &parts->self, &parts->self_extra);
        ret->self = &parts->self;
    }
    if (!from->ring)
        return 0;
    int r = pb_write_node_ring(from->ring, &parts->ring);
    if (r < 0)
        return r;
    ret->ring = &parts->ring.ring;
    return 0;
}

static int peer_write_ring_reply(const struct wire_peer *msg, struct peer_parts *parts)
{
    Quoit__Peer__RingReply *ret = &parts->body.ring_reply;

    quoit__peer__ring_reply__init(ret);
    if (!msg->u.ring_reply)
        return msg->error ? 0 : -ERR_BAD_REQUEST;
    int r = pb_write_node_ring(msg->u.ring_reply, &parts->ring);
    if (r < 0)
        return r;
    ret->ring = &parts->ring.ring;
    return 0;
}

static int peer_write_body(const struct wire_peer *msg, struct peer_parts *parts,
                           Quoit__Peer__Message *pb)
{
    switch (msg->type) {
    case PEER_NONE:
    case PEER_GET: /* wire_data.c */
    case PEER_GET_REPLY:
    case PEER_PUT:
    case PEER_PUT_REPLY:
    case PEER_LEAD: /* wire_lead.c */
    case PEER_LEAD_REPLY:
        return -ERR_BAD_REQUEST;
    case PEER_HELLO:
        peer_write_hello(&msg->u.hello, parts);
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_HELLO;
        pb->hello = &parts->body.hello;
        return 0;
    case PEER_HELLO_REPLY:
        peer_write_hello(&msg->u.hello, parts);
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_HELLO_REPLY;
        pb->hello_reply = &parts->body.hello;
        return 0;
    case PEER_SCAN:
        peer_write_scan(msg, &parts->body.scan, pb);
        return 0;
    case PEER_SCAN_REPLY:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_SCAN_REPLY;
        pb->scan_reply = &parts->body.scan_reply;
        return peer_write_scan_reply(msg, parts);
    case PEER_FORM:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_FORM;
        pb->form = &parts->body.form;
        return peer_write_form(msg->u.form, parts);
    case PEER_GOSSIP:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_GOSSIP;
        pb->gossip = &parts->body.gossip;
        return pb_write_gossip(msg->u.gossip, &parts->body.gossip, &parts->block);
    case PEER_COMPARE:
        pb_write_compare(msg, &parts->body.compare);
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_COMPARE;
        pb->compare = &parts->body.compare;
        return 0;
    case PEER_COMPARE_REPLY:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_COMPARE_REPLY;
        pb->compare_reply = &parts->body.compare_reply;
        pb_write_compare_reply(msg, &parts->body.compare_reply);
        return 0;
    case PEER_PULL:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_PULL;
        pb->pull = &parts->body.pull;
        pb_write_pull(msg, &parts->body.pull);
        return 0;
    case PEER_PULL_REPLY:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_PULL_REPLY;
        pb->pull_reply = &parts->body.pull_reply;
        return pb_write_pull_reply(msg, &parts->body.pull_reply, &parts->block);
    case PEER_MISSED:
        quoit__peer__missed__init(&parts->body.missed);
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_MISSED;
        pb->missed = &parts->body.missed;
        return 0;
    case PEER_PURGE:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_PURGE;
        pb->purge = &parts->body.purge;
        pb_write_purge(msg, &parts->body.purge);
        return 0;
    case PEER_PURGE_REPLY:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_PURGE_REPLY;
        pb->purge_reply = &parts->body.purge_reply;
        pb_write_purge_reply(msg, &parts->body.purge_reply);
        return 0;
    case PEER_RING_ASK:
        quoit__peer__ring_ask__init(&parts->body.ring_ask);
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_RING_ASK;
        pb->ring_ask = &parts->body.ring_ask;
        pb->ring_ask->hash = msg->u.ring_ask_hash;
        return 0;
    case PEER_RING_REPLY:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_RING_REPLY;
        pb->ring_reply = &parts->body.ring_reply;
        return peer_write_ring_reply(msg, parts);
    case PEER_RING_PATCH:
        quoit__peer__ring_patch__init(&parts->body.ring_patch);
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_RING_PATCH;
        pb->ring_patch = &parts->body.ring_patch;
        pb->ring_patch->from = msg->u.ring_patch.from;
        pb->ring_patch->from_hash = msg->u.ring_patch.from_hash;
        pb->ring_patch->patch = pb_bytes(msg->u.ring_patch.bytes);
        return 0;
    case PEER_REGISTER_PREPARE:
    case PEER_REGISTER_PREPARE_REPLY:
    case PEER_REGISTER_ACCEPT:
    case PEER_REGISTER_ACCEPT_REPLY:
        return pb_write_register(msg, &parts->reg, pb);
    case PEER_FILL:
        pb_write_fill(msg, &parts->body.fill);
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_FILL;
        pb->fill = &parts->body.fill;
        return 0;
    case PEER_FILL_REPLY:
        pb_write_fill_reply(msg, &parts->body.fill_reply);
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_FILL_REPLY;
        pb->fill_reply = &parts->body.fill_reply;
        return 0;
    case PEER_REPORT:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_REPORT;
        pb->report = &parts->body.report;
        return pb_write_report(msg, &parts->body.report, &parts->block);
    case PEER_REPORT_REPLY:
        quoit__peer__report_reply__init(&parts->body.report_reply);
        parts->body.report_reply.seal_ms = msg->u.report_reply_seal_ms;
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_REPORT_REPLY;
        pb->report_reply = &parts->body.report_reply;
        return 0;
    case PEER_MARK:
        quoit__peer__mark__init(&parts->body.mark);
        parts->body.mark.level = msg->u.mark_level;
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_MARK;
        pb->mark = &parts->body.mark;
        return 0;
    case PEER_MARK_REPLY:
        quoit__peer__mark_reply__init(&parts->body.mark_reply);
        parts->body.mark_reply.level = msg->u.mark_level;
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_MARK_REPLY;
        pb->mark_reply = &parts->body.mark_reply;
        return 0;
    case PEER_POSITION:
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_POSITION;
        pb->position = peer_write_position(&msg->u.position, &parts->position);
        return 0;
    case PEER_PROMISE:
        quoit__peer__promise__init(&parts->body.promise);
        parts->body.promise.term = msg->term;
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_PROMISE;
        pb->promise = &parts->body.promise;
        return 0;
    case PEER_PROMISE_REPLY:
        quoit__peer__promise_reply__init(&parts->body.promise_reply);
        parts->body.promise_reply.term = msg->term;
        parts->body.promise_reply.high = msg->u.promise_reply_high;
        pb->body_case = QUOIT__PEER__MESSAGE__BODY_PROMISE_REPLY;
        pb->promise_reply = &parts->body.promise_reply;
        return 0;
    }
    return -ERR_BAD_REQUEST;
}

int wire_peer_pack(const struct wire_peer *msg, struct buf *out)
{
    Quoit__Peer__Message pb = QUOIT__PEER__MESSAGE__INIT;
    struct peer_parts parts;

    if (wire_data_is(msg->type))
        return wire_data_pack(msg, out);
    if (msg->type == PEER_LEAD)
        return wire_lead_pack(msg, out);
    if (msg->type == PEER_LEAD_REPLY)
        return wire_lead_pack_reply(msg, out);
    parts.block = parts.ring.members = parts.ring.steps = parts.ring.jobs = parts.ring.buckets =
        NULL;
    pb.id = msg->id;
    pb.deadline_ms = msg->deadline_ms;
    pb.hlc = msg->hlc;
    pb.ring_epoch = msg->ring_epoch;
    pb.error = (uint32_t)msg->error;
    peer_write_replica(&msg->replica, &parts, &pb);
    int r = peer_write_body(msg, &parts, &pb);
    if (r == 0)
        r = pb_pack_frame(&pb.base, out);
    free(parts.block);
    pb_free_ring(&parts.ring);
    return r;
}

/* ---- unpacking ---------------------------------------------------------------------------  */

static int peer_read_state(const Quoit__Peer__State *pb, struct state *ret)
{
    if (!pb || pb->kind > STATE_STRONG || pb->value.len > LIMIT_VALUE_BYTES)
        return -ERR_BAD_REQUEST;
    *ret = (struct state){.kind = (uint8_t)pb->kind,
                          .deleted = pb->deleted,
                          .hollow = pb->hollow,
                          .version = {.hlc = pb->hlc, .actor = pb->actor},
                          .expires_ms = pb->expires_ms,
                          .value = pb_slice(pb->value),
                          .origin = {.hlc = pb->origin_hlc, .actor = pb->origin_actor},
                          .request_id = pb->request_id};
    return state_kind_is_sound(ret) && state_is_sound(ret) ? 0 : -ERR_BAD_REQUEST;
}

static int peer_read_key(const Quoit__Key *pb, struct key *ret)
{
    *ret = pb_read_key(pb);
    return key_check(ret) < 0 ? -ERR_BAD_REQUEST : 0;
}

static struct wire_position peer_read_position(const Quoit__Peer__Position *pb)
{
    if (!pb || !pb->count)
        return (struct wire_position){0};
    return (struct wire_position){.boot = pb->boot, .start = pb->start, .count = pb->count};
}

static int peer_read_hello(const Quoit__Peer__Hello *pb, struct wire_hello *ret)
{
    if ((unsigned int)pb->link > LINK_WORKER || pb_read_id(pb->node_id, &ret->node_id) < 0 ||
        pb_read_id_or_none(pb->cluster_id, &ret->cluster_id) < 0 ||
        pb_read_text(pb->name, LIMIT_NAME_BYTES, &ret->name) < 0 ||
        pb_read_text(pb->software, LIMIT_NAME_BYTES, &ret->software) < 0 ||
        pb->n_workers > LIMIT_WORKERS_MAX)
        return -ERR_BAD_REQUEST;
    ret->protocol = pb->protocol;
    ret->link = (enum wire_link)pb->link;
    ret->worker_from = pb->worker_from;
    ret->worker_to = pb->worker_to;
    ret->boot = pb->boot;
    ret->start = pb->start;
    ret->candidate = pb->candidate;
    ret->n_workers = pb->n_workers;
    ret->ring_epoch = pb->ring_epoch;
    ret->level_least = pb->level_least;
    ret->level_most = pb->level_most;
    ret->ring_level = pb->ring_level;
    ret->ring_seed = pb->ring_seed;
    ret->starts = pb_slice(pb->starts);
    ret->seen = peer_read_position(pb->seen);
    return 0;
}

int pb_read_records(Quoit__Peer__ScanRecord *const *pb, size_t n, struct arena *arena,
                    const struct wire_record **ret)
{
    if (n > LIMIT_SCAN_PAGE_RECORDS)
        return -ERR_BAD_REQUEST;
    struct wire_record *records = arena_alloc(arena, n * sizeof(*records));
    if (!records)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i < n; i++) {
        if (peer_read_key(pb[i]->key, &records[i].key) < 0 ||
            peer_read_state(pb[i]->state, &records[i].state) < 0)
            return -ERR_BAD_REQUEST;
    }
    *ret = records;
    return 0;
}

static int peer_read_scan(const Quoit__Peer__Scan *pb, struct wire_peer *ret)
{
    ret->type = PEER_SCAN;
    ret->u.scan.page_bytes = pb->page_bytes;
    ret->u.scan.bucket = pb->bucket;
    return pb_read_store_key(pb->cursor, &ret->u.scan.cursor);
}

static int peer_read_range(const Quoit__Peer__Scan *pb, struct wire_peer *ret)
{
    ret->u.scan.is_range = true;
    ret->u.scan.brief = pb->brief;
    ret->u.scan.limit = pb->limit;
    ret->u.scan.range = (struct range){.key = pb_slice(pb->partition_key),
                                       .prefix = pb_slice(pb->key_prefix),
                                       .from = pb_slice(pb->sort_from),
                                       .to = pb_slice(pb->sort_to),
                                       .reverse = pb->reverse};
    if (pb->bucket == 0 || range_check(&ret->u.scan.range) < 0)
        return -ERR_BAD_REQUEST;
    return peer_read_scan(pb, ret);
}

static int peer_read_scan_reply(const Quoit__Peer__ScanReply *pb, struct arena *arena,
                                struct wire_peer *ret)
{
    if (pb_read_store_key(pb->cursor, &ret->u.scan_reply.cursor) < 0 ||
        pb_read_floor(pb->floor, pb->floor_expiry_ms, &ret->u.scan_reply.floor) < 0)
        return -ERR_BAD_REQUEST;
    ret->u.scan_reply.is_range = pb->page.len > 0 || pb->n_page > 0;
    ret->u.scan_reply.n_records = ret->u.scan_reply.is_range ? pb->n_page : pb->n_records;
    if (!ret->u.scan_reply.is_range)
        return pb_read_records(pb->records, pb->n_records, arena, &ret->u.scan_reply.records);
    if (pb->n_records > 0)
        return -ERR_BAD_REQUEST;
    return pb_read_peer_page(pb_slice(pb->page), pb->n_page, arena, &ret->u.scan_reply.records);
}

/* Only a proposal and a decision bring the whole ring; others may name it without its table. */
static int peer_read_form_ring(const Quoit__Peer__Form *pb, struct arena *arena,
                               struct wire_form *ret)
{
    bool whole = ret->phase == FORM_PROPOSE || ret->phase == FORM_DECIDED;

    if (!pb->ring)
        return whole ? -ERR_BAD_REQUEST : 0;
    struct wire_ring *ring = arena_alloc(arena, sizeof(*ring));
    if (!ring)
        return -ERR_NO_MEMORY;
    int r = pb_read_ring(pb->ring, arena, !whole, ring);
    if (r < 0)
        return r;
    ret->ring = ring;
    return 0;
}

static int peer_read_form(const Quoit__Peer__Form *pb, struct arena *arena, struct wire_peer *ret)
{
    if (pb->phase == QUOIT__PEER__FORM_PHASE__FORM_NONE || (unsigned int)pb->phase > FORM_MEMBER)
        return -ERR_BAD_REQUEST;
    struct wire_form *form = arena_alloc(arena, sizeof(*form));
    if (!form)
        return -ERR_NO_MEMORY;
    *form = (struct wire_form){.phase = (enum wire_form_phase)pb->phase,
                               .list_hash = pb->list_hash,
                               .replicas = pb->replicas,
                               .level = pb->level};
    int r = pb->self ? pb_read_member(pb->self, arena, &form->self) : 0;
    if (r == 0)
        r = peer_read_form_ring(pb, arena, form);
    if (r < 0)
        return r;
    ret->u.form = form;
    return 0;
}

static int peer_read_ring_reply(const Quoit__Peer__RingReply *pb, struct arena *arena,
                                struct wire_peer *ret)
{
    struct wire_ring *ring;

    if (ret->error)
        return 0;
    if (!pb->ring)
        return -ERR_BAD_REQUEST;
    ring = arena_alloc(arena, sizeof(*ring));
    if (!ring)
        return -ERR_NO_MEMORY;
    int r = pb_read_ring(pb->ring, arena, false, ring);
    if (r < 0)
        return r;
    ret->u.ring_reply = ring;
    return 0;
}

static int peer_read_body(const Quoit__Peer__Message *pb, struct arena *arena,
                          struct wire_peer *ret)
{
    switch (pb->body_case) {
    case QUOIT__PEER__MESSAGE__BODY_HELLO:
        ret->type = PEER_HELLO;
        return peer_read_hello(pb->hello, &ret->u.hello);
    case QUOIT__PEER__MESSAGE__BODY_HELLO_REPLY:
        ret->type = PEER_HELLO_REPLY;
        return peer_read_hello(pb->hello_reply, &ret->u.hello);
    case QUOIT__PEER__MESSAGE__BODY_SCAN:
        return peer_read_scan(pb->scan, ret);
    case QUOIT__PEER__MESSAGE__BODY_RANGE:
        return peer_read_range(pb->range, ret);
    case QUOIT__PEER__MESSAGE__BODY_SCAN_REPLY:
        ret->type = PEER_SCAN_REPLY;
        return peer_read_scan_reply(pb->scan_reply, arena, ret);
    case QUOIT__PEER__MESSAGE__BODY_FORM:
        ret->type = PEER_FORM;
        return peer_read_form(pb->form, arena, ret);
    case QUOIT__PEER__MESSAGE__BODY_GOSSIP:
        ret->type = PEER_GOSSIP;
        return pb_read_gossip(pb->gossip, arena, &ret->u.gossip);
    case QUOIT__PEER__MESSAGE__BODY_COMPARE:
        ret->type = PEER_COMPARE;
        return pb_read_compare(pb->compare, ret);
    case QUOIT__PEER__MESSAGE__BODY_COMPARE_REPLY:
        ret->type = PEER_COMPARE_REPLY;
        return pb_read_compare_reply(pb->compare_reply, ret);
    case QUOIT__PEER__MESSAGE__BODY_PULL:
        ret->type = PEER_PULL;
        return pb_read_pull(pb->pull, ret);
    case QUOIT__PEER__MESSAGE__BODY_PULL_REPLY:
        ret->type = PEER_PULL_REPLY;
        return pb_read_pull_reply(pb->pull_reply, arena, ret);
    case QUOIT__PEER__MESSAGE__BODY_MISSED:
        ret->type = PEER_MISSED;
        return 0;
    case QUOIT__PEER__MESSAGE__BODY_PURGE:
        ret->type = PEER_PURGE;
        return pb_read_purge(pb->purge, ret);
    case QUOIT__PEER__MESSAGE__BODY_PURGE_REPLY:
        ret->type = PEER_PURGE_REPLY;
        return pb_read_purge_reply(pb->purge_reply, ret);
    case QUOIT__PEER__MESSAGE__BODY_RING_ASK:
        ret->type = PEER_RING_ASK;
        ret->u.ring_ask_hash = pb->ring_ask->hash;
        return 0;
    case QUOIT__PEER__MESSAGE__BODY_RING_REPLY:
        ret->type = PEER_RING_REPLY;
        return peer_read_ring_reply(pb->ring_reply, arena, ret);
    case QUOIT__PEER__MESSAGE__BODY_RING_PATCH:
        ret->type = PEER_RING_PATCH;
        ret->u.ring_patch = (struct wire_ring_patch){.from = pb->ring_patch->from,
                                                     .from_hash = pb->ring_patch->from_hash,
                                                     .bytes = pb_slice(pb->ring_patch->patch)};
        return 0;
    case QUOIT__PEER__MESSAGE__BODY_REGISTER_PREPARE:
    case QUOIT__PEER__MESSAGE__BODY_REGISTER_PREPARE_REPLY:
    case QUOIT__PEER__MESSAGE__BODY_REGISTER_ACCEPT:
    case QUOIT__PEER__MESSAGE__BODY_REGISTER_ACCEPT_REPLY:
        return pb_read_register(pb, arena, ret);
    case QUOIT__PEER__MESSAGE__BODY_FILL:
        ret->type = PEER_FILL;
        return pb_read_fill(pb->fill, ret);
    case QUOIT__PEER__MESSAGE__BODY_FILL_REPLY:
        ret->type = PEER_FILL_REPLY;
        return pb_read_fill_reply(pb->fill_reply, ret);
    case QUOIT__PEER__MESSAGE__BODY_REPORT:
        ret->type = PEER_REPORT;
        return pb_read_report(pb->report, arena, ret);
    case QUOIT__PEER__MESSAGE__BODY_REPORT_REPLY:
        ret->type = PEER_REPORT_REPLY;
        ret->u.report_reply_seal_ms = pb->report_reply->seal_ms;
        return 0;
    case QUOIT__PEER__MESSAGE__BODY_MARK:
        ret->type = PEER_MARK;
        ret->u.mark_level = pb->mark->level;
        return 0;
    case QUOIT__PEER__MESSAGE__BODY_MARK_REPLY:
        ret->type = PEER_MARK_REPLY;
        ret->u.mark_level = pb->mark_reply->level;
        return 0;
    case QUOIT__PEER__MESSAGE__BODY_POSITION:
        ret->type = PEER_POSITION;
        ret->u.position = peer_read_position(pb->position);
        return ret->u.position.count ? 0 : -ERR_BAD_REQUEST;
    case QUOIT__PEER__MESSAGE__BODY_PROMISE:
        ret->type = PEER_PROMISE;
        ret->term = pb->promise->term;
        return ret->term ? 0 : -ERR_BAD_REQUEST;
    case QUOIT__PEER__MESSAGE__BODY_PROMISE_REPLY:
        ret->type = PEER_PROMISE_REPLY;
        ret->term = pb->promise_reply->term;
        ret->u.promise_reply_high = pb->promise_reply->high;
        return 0;
    default:
        return 0;
    }
}

int wire_peer_unpack(struct slice body, struct arena *arena, struct wire_peer *ret)
{
    ProtobufCMessage *msg;

    memset(ret, 0, sizeof(*ret));
    if (body.len > 0 && body.data[0] == 0)
        return wire_data_unpack(body, ret);
    int r = pb_unpack(&quoit__peer__message__descriptor, body, arena, &msg);
    if (r < 0)
        return r;

    const Quoit__Peer__Message *pb = (const Quoit__Peer__Message *)msg;
    if (pb->error > INT_MAX)
        return -ERR_BAD_REQUEST;
    ret->id = pb->id;
    ret->deadline_ms = pb->deadline_ms;
    ret->hlc = pb->hlc;
    ret->ring_epoch = pb->ring_epoch;
    ret->error = (int)pb->error;
    if (pb->replica)
        ret->replica = (struct wire_replica){.partition = pb->replica->partition,
                                             .slot = pb->replica->slot,
                                             .incarnation = pb->replica->incarnation,
                                             .fence = pb->replica->fence};
    return peer_read_body(pb, arena, ret);
}
