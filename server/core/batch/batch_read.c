/* batch_read: answers gets from this worker's slots, many keys at a time.
 *
 * A client's get reads its own slot last, when the others have sent their versions. So no value is
 * kept meanwhile, and the reply borrows it from the store. Only a record that is intact and durable
 * is shown here; for any other, the replica's ordinary path reads the key again.
 */
#include "server/core/batch/batch.h"
#include "server/core/replica/replica.h"
#include "server/core/report/gauge.h"
#include "server/core/request/expiry.h"
#include "server/core/upkeep/floor.h"

static void add_read(struct store_reads *reads, uint64_t token, const struct key *key)
{
    reads->tokens[reads->n] = token;
    reads->keys[reads->n++] = *key;
}

static bool is_sound(const struct worker *w, const struct store_read *read)
{
    return !read->error && read->lsn <= w->durable_lsn;
}

static inline __attribute__((always_inline)) void
note_shown(struct worker *w, uint32_t at, const struct wire_replica *slot, uint64_t until_ms)
{
    const struct store_reads *reads = &w->batches->reads;

    scheduler_note_request(&w->scheduler, w->now_ms, 1);
    replica_note_shown(w, slot, reads->tokens[at], &reads->found[at].state, until_ms);
    w->n_served[slot->partition]++;
    if (bucket_is_own(reads->keys[at].bucket))
        gauge_note(w, slot->partition, reads->tokens[at], &reads->keys[at]);
}

/* ---- for other coordinators ---------------------------------------------------------------- */

bool batch_take_peer_get(struct worker *w, const struct event *in)
{
    const struct wire_peer *msg = in->u.peer.msg;
    struct batches *all = w->batches;
    struct ring_place place;

    if (w->stopping || msg->term || msg->u.get.validates || msg->u.get.cleans ||
        in->u.peer.waited_ms >= msg->deadline_ms)
        return false;
    if (!batch_knows_bucket(w, msg->u.get.key.bucket) ||
        (w->has_switch && msg->ring_epoch < w->ring_epoch))
        return false;
    place = ring_locate(w->ring, &msg->u.get.key);
    if (place.partition != msg->replica.partition ||
        !own_slot_is(worker_own_slot(w, place.partition), &msg->replica) ||
        !floor_serves(w, place.partition))
        return false;
    all->asked[all->reads.n] = in;
    add_read(&all->reads, place.token, &msg->u.get.key);
    return true;
}

static bool answers_peer(struct worker *w, uint32_t at, struct effects *out)
{
    const struct event *in = w->batches->asked[at];
    const struct wire_peer *msg = in->u.peer.msg;
    const struct store_read *read = &w->batches->reads.found[at];
    struct wire_peer *reply;

    if (!is_sound(w, read))
        return false;
    note_shown(w, at, &msg->replica, w->now_ms + msg->deadline_ms - in->u.peer.waited_ms);
    reply = worker_emit_send(w, in->u.peer.from, NULL, out);
    replica_reply_init(w, reply, PEER_GET_REPLY, msg->id, &msg->replica, 0);
    replica_show(w, &read->state, msg->u.get.brief, reply);
    return true;
}

/* ---- for clients --------------------------------------------------------------------------- */

struct store_reads *batch_wants_reads(struct worker *w)
{
    struct batches *all = w->batches;
    struct batch *b;

    if (all->reads.n > 0 || list_empty(&all->readable))
        return all->reads.n > 0 ? &all->reads : NULL;
    b = all->reading = list_entry(all->readable.next, struct batch, readable);
    for (uint32_t left = b->to_read; left; left &= left - 1)
        add_read(&all->reads, b->items[batch_first(left)].token, &b->items[batch_first(left)].key);
    return &all->reads;
}

/* All items of such a batch are read together, so `at` is also the index of the item. */
uint64_t batch_reader(const struct worker *w, uint32_t at)
{
    const struct batch *b = w->batches->reading;

    return b && b->kind == BATCH_LOCAL_GETS ? b->items[at].conn : 0;
}

uint64_t batch_reader_tag(const struct worker *w, uint32_t at)
{
    return w->batches->reading->items[at].tag;
}

void batch_give_back(struct worker *w, uint32_t at, struct event *ret, struct wire_request *ret_req)
{
    struct batch *b = w->batches->reading;
    const struct batch_item *item = &b->items[at];

    b->live &= ~(1u << at);
    *(item->is_forwarded ? &w->n_forwarded : &w->ops_used) -= 1;
    *ret_req = (struct wire_request){.op = OP_GET,
                                     .id = item->id,
                                     .key = item->key,
                                     .level = (enum wire_level)item->level,
                                     .deadline_ms = (uint32_t)(item->deadline_ms - b->begun_ms),
                                     .any_type = item->any_type,
                                     .live_only = item->is_live_only,
                                     .trace_id = item->trace_id};
    *ret = (struct event){.type = EVENT_REQUEST,
                          .u.request = {.conn = item->conn,
                                        .request = ret_req,
                                        .queued_ms = item->queued_ms,
                                        .tag = item->tag,
                                        .is_forwarded = item->is_forwarded}};
}

static bool agrees(const struct batch_item *item, const struct state *state)
{
    if (item->need == 1)
        return true;
    if (item->answer.absent || state->kind == STATE_NONE)
        return item->answer.absent && state->kind == STATE_NONE;
    return version_compare(item->answer.version, state->version) == 0;
}

/* False if the record has expired, or the node cannot tell. *ret_ttl_ms: 0 if it never does. */
static bool lives(const struct worker *w, const struct batch_item *item, const struct state *state,
                  uint64_t *ret_ttl_ms)
{
    *ret_ttl_ms = 0;
    return !state->expires_ms ||
           (!state->hollow && expiry_left_for(w, item->need, state->expires_ms, ret_ttl_ms) &&
            *ret_ttl_ms > 0);
}

static bool answers_client(struct worker *w, struct batch *b, uint32_t i, uint32_t at,
                           struct effects *out)
{
    const struct store_read *read = &w->batches->reads.found[at];
    const struct batch_item *item = &b->items[i];
    const struct own_slot *own = &w->own_slots[item->partition];
    const struct state *state = &read->state;
    bool found = state->kind != STATE_NONE && !state->deleted;
    struct wire_replica slot;
    uint64_t ttl_ms;

    if (!is_sound(w, read) || !floor_serves(w, item->partition) || w->now_ms >= item->deadline_ms)
        return false;
    if (!agrees(item, state) || state->intent || (state->type && !item->any_type) ||
        !lives(w, item, state, &ttl_ms))
        return false;
    slot = own_slot_replica(own, item->partition, own->own);
    note_shown(w, at, &slot, item->deadline_ms);
    batch_reply(w, b, i, false, out)->u.get =
        (struct wire_get_result){.found = found,
                                 .value = found ? state->value : (struct slice){0},
                                 .version = state_shown_version(state),
                                 .replicas = item->need,
                                 .expires_ms = state->expires_ms,
                                 .ttl_ms = ttl_ms,
                                 .type = state->type};
    if (batch_is_slow(w, b, item))
        batch_tell_slow(w, b, item, found ? state->value.len : 0, out);
    return true;
}

static void answer_clients(struct worker *w, struct batch *b, struct effects *out)
{
    uint32_t at = 0, others = 0;

    for (uint32_t left = b->to_read; left; left &= left - 1, at++)
        if (b->live >> batch_first(left) & 1 && !answers_client(w, b, batch_first(left), at, out))
            others |= 1u << batch_first(left);
    b->to_read = 0;
    batch_hand_over(w, b, others);
    batch_settle(w, b);
}

uint32_t batch_read_done(struct worker *w, struct effects *out)
{
    struct batches *all = w->batches;
    uint32_t others = 0;

    if (all->reading)
        answer_clients(w, all->reading, out);
    for (uint32_t at = 0; !all->reading && at < all->reads.n; at++)
        others |= answers_peer(w, at, out) ? 0 : 1u << at;
    all->reading = NULL;
    all->reads.n = 0;
    return others;
}
