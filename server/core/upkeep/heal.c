/* heal: a record that fails its checksum is replaced by what the other replicas have.
 *
 * A damaged record may have been the newest version that this slot acknowledged: for that key the
 * slot has lost its memory. So it replies with an error until it has merged the state from a
 * majority of all slots, not counting itself (of three: both others), all of one fence version.
 * Every write acknowledged at quorum is in that merge. With two slots there is no such majority:
 * the record stays an error until somebody writes the key again.
 *
 * That includes writes still under way. A coordinator may hold this slot's ack from before the
 * damage, and get its second ack only after that other slot has replied to the heal: the write
 * would be acknowledged and lie on one slot. So the others are asked only after the deadlines of
 * all requests that this slot has answered for the token. A coordinator counts nothing after its
 * deadline, so every ack of such a quorum precedes the heal's requests. The deadlines of an earlier
 * start, or of the node that had the slot before, are not known. They are taken to be
 * LIMIT_DEADLINE_DEFAULT_MS. docs/reference/failures.md lists the cases that this does not cover.
 *
 * If none of those slots has the key, nothing was acknowledged at quorum, or the key is deleted and
 * purged. A tombstone replaces the record, with their closed floor or the lowest possible version.
 * The same holds, and nobody is asked, for a key of a dropped bucket. A bucket in the trash may
 * come back, so it is healed like any other. The tombstone has the kind of its bucket, so it waits
 * for a ring that has the bucket. For a dropped one see may_be_strong.
 *
 * The same steps fetch a single record when a purge floor refuses a get's write-back (floor.h).
 * They then ask only the slot that the get named: a reply to our own request cannot be a stale
 * push. Such a fetch is not retried; the next get that needs it names it again.
 *
 * A strong record is taken only if all those slots have the same version: that one is chosen. If
 * they differ, the leader is asked to write the key anew, and the heal is tried again later.
 *
 * No reply counts whose request was sent before the slot's floor was frozen or closed.
 */
#include "server/core/upkeep/heal.h"
#include "proto/base/number.h"
#include "proto/level.h"
#include "server/core/record/intent.h"
#include "server/core/report/usage_cache.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/txn_homes.h"
#include "server/core/seam/strong_repair_queue.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/floor.h"
#include "storage/merge.h"
#include <assert.h>
#include <stdlib.h>

/* Version of the tombstone for a key that no slot knows: older than any write. */
#define HEAL_LOWEST_HLC 1u

/* A get, a merge, a scan or the scrub finds the damage. A heal may end (FREE) in any stage.
 *
 *   FREE --> WAIT --> ASK the other slots --enough replies--> MERGE --> FREE
 *            ^  ^      | too few                                | error
 *            |  '------+----------------------------------------'
 *            v
 *            FIND the key, if only its token is known. In a row the token tells no place, so FIND
 *            repeats for each page of the row
 */
static const uint16_t moves[] = {
    [HEAL_FREE] = 1u << HEAL_WAIT,
    [HEAL_FIND] = 1u << HEAL_WAIT | 1u << HEAL_FREE,
    [HEAL_WAIT] = 1u << HEAL_FIND | 1u << HEAL_ASK | 1u << HEAL_FREE,
    [HEAL_ASK] = 1u << HEAL_MERGE | 1u << HEAL_WAIT | 1u << HEAL_FREE,
    [HEAL_MERGE] = 1u << HEAL_WAIT | 1u << HEAL_FREE,
};

static void heal_move(struct heal *h, enum heal_stage to)
{
    assert(moves[h->stage] & 1u << to);
    h->stage = (uint8_t)to;
}

static uint64_t heal_cookie(const struct worker *w, const struct heal *h)
{
    return id_make(OWNER_HEAL, (uint64_t)h->generation << 32 | (uint64_t)(h - w->heals->list));
}

static struct heal *heal_of_cookie(struct worker *w, uint64_t cookie)
{
    uint32_t index = (uint32_t)cookie;
    struct heal *h = index < HEAL_MAX ? &w->heals->list[index] : NULL;

    return h && h->stage != HEAL_FREE && heal_cookie(w, h) == cookie ? h : NULL;
}

static struct slice heal_key_slice(const struct heal *h)
{
    return slice_of(h->store_key, h->store_key_len);
}

static void heal_end(struct worker *w, struct heal *h)
{
    worker_bury(w, h->value);
    h->value = NULL;
    heal_move(h, HEAL_FREE);
    h->generation++;
    w->heals->n--;
}

static void heal_later(struct worker *w, struct heal *h)
{
    uint64_t ms;

    if (h->source) {
        heal_end(w, h);
        return;
    }
    ms = (uint64_t)HEAL_AGAIN_MS << (h->n_vain < 16 ? h->n_vain : 16);

    if (h->n_vain < UINT8_MAX)
        h->n_vain++;
    worker_bury(w, h->value);
    h->value = NULL;
    h->generation++; /* replies still under way must not count in the next try */
    heal_move(h, HEAL_WAIT);
    h->until_ms = w->now_ms + (ms < HEAL_AGAIN_MAX_MS ? ms : HEAL_AGAIN_MAX_MS);
}

/* ---- beginnings ---------------------------------------------------------------------------- */

static bool is_known(const struct worker *w, uint64_t token, struct slice store_key)
{
    for (uint32_t i = 0; i < HEAL_MAX; i++) {
        const struct heal *h = &w->heals->list[i];

        if (h->stage != HEAL_FREE && h->token == token &&
            (store_key.len == 0 || h->store_key_len == 0 ||
             slice_equal(heal_key_slice(h), store_key)))
            return true;
    }
    return false;
}

void heal_note_unseen_replies(struct worker *w)
{
    heal_note_page(w, w->now_ms + LIMIT_DEADLINE_DEFAULT_MS);
}

static uint64_t replies_count_until_ms(const struct heals *all, uint64_t token)
{
    uint64_t until_ms = all->deadlines_ms[token % HEAL_DEADLINES];

    return until_ms > all->unseen_until_ms ? until_ms : all->unseen_until_ms;
}

uint64_t heal_replies_count_until_ms(const struct worker *w)
{
    uint64_t until_ms = 0;

    for (uint64_t token = 0; token < HEAL_DEADLINES; token++)
        until_ms = max_u64(until_ms, replies_count_until_ms(w->heals, token));
    return until_ms;
}

static struct heal *heal_new(struct worker *w, uint32_t partition, uint64_t token,
                             struct slice store_key)
{
    struct heals *all = w->heals;

    if (!w->ring || w->antientropy->round_ms == 0 || is_known(w, token, store_key))
        return NULL;
    for (uint32_t i = 0; i < HEAL_MAX; i++) {
        struct heal *h = &all->list[i];
        uint32_t generation = h->generation;

        if (h->stage != HEAL_FREE)
            continue;
        *h = (struct heal){.generation = generation,
                           .token = token,
                           .partition = partition,
                           .ask_from_ms = replies_count_until_ms(all, token)};
        all->n++;
        return h;
    }
    w->stats.n_heals_refused++;
    return NULL;
}

/* The partition and token of a store key; RING_CLOSED if its row is gone, or if the key does not
 * hash to its stored token. Then the key itself is damaged: the other slots would refuse a request
 * for it in this partition, and their record would be stored where no read looks for it. */
static struct ring_place place_of(const struct worker *w, struct slice store_key)
{
    struct ring_place nowhere = {.partition = RING_CLOSED}, place;
    uint64_t token;
    struct key key;

    if (!w->ring || store_cursor_decode(store_key, &token, &key) < 0)
        return nowhere;
    place = ring_locate(w->ring, &key);
    return place.token == token ? place : nowhere;
}

/* Heals only begin in heal_drain: the caller that meets the damage may have no room for effects. */
void heal_token(struct worker *w, uint32_t partition, uint64_t token)
{
    struct heal *h = heal_new(w, partition, token, (struct slice){0});

    if (h)
        heal_move(h, HEAL_WAIT);
}

/* source: as in struct heal. NULL: no heal was begun. */
static struct heal *heal_key(struct worker *w, struct slice store_key, uint32_t source)
{
    struct ring_place place = place_of(w, store_key);
    struct heal *h;

    if (place.partition == RING_CLOSED)
        return NULL; /* the store removes it, or tidying does */
    h = heal_new(w, place.partition, place.token, store_key);
    if (!h)
        return NULL;
    memcpy(h->store_key, store_key.data, store_key.len);
    h->store_key_len = store_key.len;
    h->source = source;
    heal_move(h, HEAL_WAIT);
    return h;
}

void heal_lost(struct worker *w, struct slice store_key)
{
    struct heal *h = w->heals->n < HEAL_MAX / 2 ? heal_key(w, store_key, 0) : NULL;

    if (h)
        h->ask_from_ms = 0;
}

void heal_record(struct worker *w, struct slice store_key)
{
    heal_key(w, store_key, 0);
}

void heal_fetch(struct worker *w, struct slice store_key, uint32_t slot)
{
    heal_key(w, store_key, 1 + slot);
}

void heal_freeze(struct worker *w, uint32_t partition)
{
    for (uint32_t i = 0; i < HEAL_MAX && w->heals->n > 0; i++) {
        struct heal *h = &w->heals->list[i];

        if (h->stage == HEAL_ASK && h->partition == partition)
            heal_later(w, h);
    }
}

void heal_slot_ended(struct worker *w, uint32_t partition)
{
    for (uint32_t i = 0; i < HEAL_MAX && w->heals->n > 0; i++) {
        struct heal *h = &w->heals->list[i];
        uint32_t heir;

        if (h->stage == HEAL_FREE || h->partition != partition)
            continue;
        heir = h->source ? RING_CLOSED : place_of(w, heal_key_slice(h)).partition;
        if (heir != RING_CLOSED)
            h->partition = heir;
        if (heir == RING_CLOSED && h->stage != HEAL_MERGE)
            heal_end(w, h);
        else if (h->stage == HEAL_ASK)
            heal_later(w, h);
    }
}

void heal_node_back(struct worker *w)
{
    for (uint32_t i = 0; i < HEAL_MAX && w->heals->n > 0; i++) {
        struct heal *h = &w->heals->list[i];

        if (h->stage == HEAL_WAIT) {
            h->n_vain = 0;
            h->until_ms = w->now_ms;
        }
    }
}

bool heal_is_merging(const struct worker *w, uint32_t partition)
{
    for (uint32_t i = 0; i < HEAL_MAX && w->heals->n > 0; i++)
        if (w->heals->list[i].stage == HEAL_MERGE && w->heals->list[i].partition == partition)
            return true;
    return false;
}

/* ---- finding the key ----------------------------------------------------------------------- */

static void find(struct worker *w, struct heal *h, struct effects *out)
{
    struct effect *e = worker_emit_scan(out, heal_cookie(w, h), store_bound_slice(&h->sought));

    heal_move(h, HEAL_FIND);
    e->u.scan.what.range = ring_row(w->ring, h->partition)
                               ? ring_range(w->ring, h->partition)
                               : (struct store_range){.first = h->token, .last = h->token};
}

/* The scan stops at a damaged record and names it. */
void heal_recv_scanned(struct worker *w, const struct event *in)
{
    struct heal *h = heal_of_cookie(w, in->u.scanned.cookie);
    const struct store_page *page = in->u.scanned.page;
    bool is_damaged = in->u.scanned.error == -ERR_CORRUPT && page && page->cursor_len > 0;
    struct ring_place place = {.partition = RING_CLOSED};

    if (!h || h->stage != HEAL_FIND)
        return;
    if (is_damaged)
        place = place_of(w, slice_of(page->cursor, page->cursor_len));
    if (place.token != h->token && ring_row(w->ring, h->partition) &&
        (is_damaged || (!in->u.scanned.error && page && page->more))) {
        store_bound_set(&h->sought, slice_of(page->cursor, page->cursor_len));
        if (is_damaged)
            heal_record(w, store_bound_slice(&h->sought));
        heal_move(h, HEAL_WAIT);
        h->until_ms = w->now_ms + HEAL_PAGE_MS;
        return;
    }
    if (!is_damaged || place.partition == RING_CLOSED) {
        heal_end(w, h); /* whole by now, beyond help, or behind whole records: met again later */
        return;
    }
    memcpy(h->store_key, page->cursor, page->cursor_len);
    h->store_key_len = page->cursor_len;
    heal_move(h, HEAL_WAIT);
}

/* ---- asking -------------------------------------------------------------------------------- */

static uint64_t heal_id(const struct worker *w, const struct heal *h, uint32_t slot)
{
    uint64_t place = (uint64_t)slot << 8 | (uint64_t)(h - w->heals->list);

    return id_make(OWNER_HEAL, (uint64_t)h->generation << 16 | place);
}

static void ask_slot(struct worker *w, struct heal *h, uint32_t slot, const struct key *key,
                     struct effects *out)
{
    const struct ring_slot *s = &h->entry.slots[slot];
    struct wire_peer msg = {.type = PEER_GET};
    struct addr to = {.kind = ADDR_NODE,
                      .node = s->node,
                      .worker = ring_owner(w->ring, h->partition, w->nodes[s->node].n_workers)};

    msg.id = heal_id(w, h, slot);
    msg.deadline_ms = HEAL_ANSWER_MS;
    msg.hlc = w->clock.last;
    msg.ring_epoch = ring_epoch(w->ring);
    msg.replica = (struct wire_replica){.partition = h->partition,
                                        .slot = slot,
                                        .incarnation = s->incarnation,
                                        .fence = h->entry.fence};
    msg.u.get.key = *key;
    worker_send(w, to, &msg, NULL, out);
}

/* Replies needed: a majority of all slots, not counting this one; 1 for a fetch. */
static uint32_t answers_needed(const struct heal *h)
{
    return h->source ? 1 : h->entry.n_counted / 2 + 1;
}

static void ask(struct worker *w, struct heal *h, struct effects *out)
{
    uint32_t n_asked = 0;
    struct key key;
    int own;

    ring_lookup(w->ring, h->partition, &h->entry);
    own = ring_entry_slot(&h->entry, w->node);
    if (own < 0 || h->source > h->entry.n_slots ||
        place_of(w, heal_key_slice(h)).partition != h->partition ||
        store_cursor_decode(heal_key_slice(h), &h->token, &key) < 0 ||
        (answers_needed(h) >= h->entry.n_ready && !ring_has_dropped(w->ring, key.bucket))) {
        heal_end(w, h); /* not ours any more, or too few slots */
        return;
    }
    memset(h->answered, 0, sizeof h->answered);
    h->state = (struct state){0};
    h->differ = false;
    h->floor = (struct purge_floor){0};
    h->closed = floor_closed(w, h->partition);
    heal_move(h, HEAL_ASK);
    if (ring_has_dropped(w->ring, key.bucket)) {
        for (uint32_t i = 0; i < h->entry.n_slots; i++)
            h->answered[i] = true;
        h->until_ms = w->now_ms;
        return;
    }
    h->until_ms = w->now_ms + HEAL_ANSWER_MS;
    for (uint32_t i = 0; i < h->entry.n_slots; i++)
        if (i != (uint32_t)own && h->entry.slots[i].state == SLOT_READY &&
            (!h->source || h->source == 1 + i) && worker_node_up(w, h->entry.slots[i].node)) {
            ask_slot(w, h, i, &key, out);
            n_asked++;
        }
    if (n_asked < answers_needed(h) || !floor_takes_healed(w, h->partition))
        heal_later(w, h);
}

/* ---- answers ------------------------------------------------------------------------------- */

static struct heal *heal_of_reply(struct worker *w, const struct wire_peer *msg, uint32_t *ret_slot)
{
    uint32_t index = (uint32_t)(msg->id & 0xff);
    struct heal *h = index < HEAL_MAX ? &w->heals->list[index] : NULL;

    *ret_slot = (uint32_t)(msg->id >> 8) & 0xff;
    if (!h || h->stage != HEAL_ASK || *ret_slot >= h->entry.n_slots ||
        heal_id(w, h, *ret_slot) != msg->id)
        return NULL;
    return msg->replica.partition == h->partition && msg->replica.slot == *ret_slot &&
                   msg->replica.incarnation == h->entry.slots[*ret_slot].incarnation &&
                   msg->replica.fence == h->entry.fence
               ? h
               : NULL;
}

/* False: no memory. */
static bool take_state(struct worker *w, struct heal *h, const struct state *state)
{
    struct blob *copy = NULL;

    if (merge_states(&h->state, state) != OUTCOME_STORED)
        return true;
    if (state->value.len > 0) {
        copy = blob_copy(state->value);
        if (!copy)
            return false;
    }
    worker_bury(w, h->value);
    h->value = copy;
    h->state = *state;
    h->state.value = blob_slice(copy);
    return true;
}

static uint32_t n_answered(const struct heal *h)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < h->entry.n_slots; i++)
        n += h->answered[i];
    return n;
}

static bool enough(const struct heal *h)
{
    return n_answered(h) >= answers_needed(h);
}

static void note_version(struct heal *h, const struct wire_peer *msg)
{
    struct version version = {0};

    if (msg->u.get_reply.found == FOUND_STATE)
        version = msg->u.get_reply.state.version;
    if (n_answered(h) == 0)
        h->first = version;
    h->differ |= version_compare(version, h->first) != 0;
}

void heal_recv_reply(struct worker *w, const struct wire_peer *msg)
{
    uint32_t slot;
    struct heal *h = heal_of_reply(w, msg, &slot);

    if (!h || msg->error || msg->type != PEER_GET_REPLY || msg->u.get_reply.found == FOUND_BRIEF)
        return;
    if (msg->u.get_reply.found == FOUND_STATE) {
        if (!take_state(w, h, &msg->u.get_reply.state))
            return; /* as if it had not answered */
    } else {
        h->floor = purge_floor_max(h->floor, msg->u.get_reply.floor);
    }
    note_version(h, msg);
    h->answered[slot] = true;
    if (enough(h))
        h->until_ms = w->now_ms; /* drain goes on */
}

/* ---- merging ------------------------------------------------------------------------------- */

bool heal_entry_holds(const struct worker *w, uint32_t partition, const struct ring_entry *asked)
{
    struct ring_entry e;

    if (partition >= ring_wire(w->ring)->n_partitions)
        return false;
    ring_lookup(w->ring, partition, &e);
    if (e.fence != asked->fence || e.n_slots != asked->n_slots)
        return false;
    for (uint32_t i = 0; i < e.n_slots; i++)
        if (e.slots[i].incarnation != asked->slots[i].incarnation ||
            e.slots[i].state != asked->slots[i].state)
            return false;
    return true;
}

static bool still_holds(const struct worker *w, const struct heal *h)
{
    return heal_entry_holds(w, h->partition, &h->entry);
}

uint64_t heal_bands_landing(const struct worker *w)
{
    uint64_t bands = 0;

    for (const struct heal *h = w->heals->list; h < w->heals->list + HEAL_MAX; h++)
        if (h->stage == HEAL_MERGE && !still_holds(w, h))
            bands |= floor_row_bands(w, h->partition);
    return bands;
}

/* Asks the leader for a record above all that the slots have shown. Nobody waits for its answer. */
static void have_settled(struct worker *w, struct heal *h)
{
    struct version above = {h->state.version.hlc, h->state.version.actor + 1};
    struct key key;
    uint64_t token;

    if (store_cursor_decode(heal_key_slice(h), &token, &key) == 0)
        (void)strong_repair_ask(w, &key, above, heal_cookie(w, h)); /* else at the next try */
    heal_later(w, h);
}

/* The stamp of a strong tombstone tells a leader when the key was last written. In a row the closed
 * floor is no bound for that: see absence_new in ../strong/quorum_read.c. The term stays low,
 * because the other slots may still take writes of terms below our opened floor. */
static uint64_t last_written(const struct worker *w, uint32_t partition, uint64_t closed)
{
    const struct floor *f = ring_row(w->ring, partition) ? floor_of(w, partition) : NULL;

    return f ? max_u64(closed, max_u64(f->opened.hlc, ring_born_hlc(w->ring, partition))) : closed;
}

/* A slot also stores records of a bucket that is newer than its ring. An unknown id below the next
 * one never comes: its bucket was dropped, or lost with the rings that a recovery has skipped. */
static bool is_bucket_ahead(const struct ring *ring, uint32_t bucket)
{
    return !bucket_holds_decisions(bucket) &&
           bucket_number(bucket) >= buckets_next_id(ring_wire(ring));
}

/* A ring forgets the kind of a bucket that is gone, and the damaged record cannot be trusted to
 * tell it. A strong tombstone suits both kinds: it has all the fields of a last-write-wins one,
 * which in turn lacks a term and an origin. Below LEVEL_STRONG no bucket was strong, and the node
 * may still be rolled back to a release that cannot read strong records. */
static bool may_be_strong(const struct ring *ring, uint32_t bucket)
{
    return ring_bucket_is_strong(ring, bucket) ||
           (!ring_has_bucket(ring, bucket) && ring_wire(ring)->level >= LEVEL_STRONG);
}

static struct state tombstone_at(const struct worker *w, const struct heal *h, uint32_t bucket,
                                 uint64_t hlc)
{
    struct state state = {.kind = STATE_LWW, .deleted = true, .version = {.hlc = hlc}};

    if (may_be_strong(w->ring, bucket)) {
        state.kind = STATE_STRONG;
        state.version.actor = last_written(w, h->partition, hlc);
        state.origin = state.version;
    }
    return state;
}

static void merge(struct worker *w, struct heal *h, struct effects *out)
{
    uint64_t lowest = h->floor.hlc > HEAL_LOWEST_HLC ? h->floor.hlc : HEAL_LOWEST_HLC;
    bool dead = h->state.kind == STATE_NONE || h->state.version.hlc <= h->floor.hlc;
    struct effect *e;
    struct key key;
    uint64_t token;

    if (h->state.kind == STATE_STRONG && h->differ) {
        have_settled(w, h);
        return;
    }
    if (h->source && dead) {
        heal_end(w, h); /* they have it no more */
        return;
    }
    if (dead && h->state.kind != STATE_NONE && !purge_floor_forgets(h->floor, &h->state)) {
        heal_later(w, h); /* live at one, absent at another: it was deleted meanwhile, or lost */
        return;
    }
    if (!still_holds(w, h) || !floor_takes_healed(w, h->partition) ||
        intent_lacks_home(&h->state, w->ring) ||
        !purge_floor_covers(h->closed, floor_closed(w, h->partition)) ||
        store_cursor_decode(heal_key_slice(h), &token, &key) < 0 ||
        (dead && is_bucket_ahead(w->ring, key.bucket))) {
        heal_later(w, h);
        return;
    }
    e = worker_emit(out, EFFECT_STORE);
    e->u.store =
        (struct store_op){.type = STORE_OP_MERGE,
                          .cookie = heal_cookie(w, h),
                          .token = token,
                          .key = key,
                          .state = dead ? tombstone_at(w, h, key.bucket, lowest) : h->state,
                          .heal = !h->source};
    floor_note_entry(w, h->partition, e->u.store.state.version);
    heal_move(h, HEAL_MERGE);
}

void heal_recv_stored(struct worker *w, const struct event *in)
{
    struct heal *h = heal_of_cookie(w, in->u.stored.cookie);
    uint64_t token;
    struct key key;

    if (!h || h->stage != HEAL_MERGE)
        return;
    floors_look(w);
    if (in->u.stored.error) {
        heal_later(w, h);
        return;
    }
    if (in->u.stored.outcome == OUTCOME_STORED &&
        store_cursor_decode(heal_key_slice(h), &token, &key) == 0)
        journal_note(w, h->partition, token, &key, &h->state);
    usage_cache_note(w->usage, h->partition, 0);
    /* The scrub reports a record again while its healed copy is only in memory. */
    w->stats.n_healed += !h->source && in->u.stored.outcome == OUTCOME_STORED;
    heal_end(w, h);
}

/* ---- what becomes runnable ----------------------------------------------------------------- */

static void heal_go_on(struct worker *w, struct heal *h, struct effects *out)
{
    if (h->stage == HEAL_WAIT && h->store_key_len == 0)
        find(w, h, out);
    else if (h->stage == HEAL_WAIT && !h->source && w->now_ms < h->ask_from_ms)
        h->until_ms = h->ask_from_ms;
    else if (h->stage == HEAL_WAIT)
        ask(w, h, out);
    else if (enough(h))
        merge(w, h, out);
    else
        heal_later(w, h);
}

static bool is_due(const struct heal *h, uint64_t now_ms)
{
    return (h->stage == HEAL_WAIT || h->stage == HEAL_ASK) && h->until_ms <= now_ms;
}

bool heal_drain(struct worker *w, struct effects *out)
{
    for (uint32_t i = 0; i < HEAL_MAX && w->heals->n > 0; i++) {
        struct heal *h = &w->heals->list[i];

        if (!is_due(h, w->now_ms) || w->stopping)
            continue;
        if (!worker_room(w, out))
            return false;
        heal_go_on(w, h, out);
    }
    return true;
}

uint64_t heal_deadline_ms(const struct worker *w)
{
    uint64_t at_ms = UINT64_MAX;

    for (uint32_t i = 0; i < HEAL_MAX && w->heals->n > 0 && !w->stopping; i++) {
        const struct heal *h = &w->heals->list[i];

        if (is_due(h, UINT64_MAX) && h->until_ms < at_ms)
            at_ms = h->until_ms;
    }
    return at_ms;
}

/* ---- life ---------------------------------------------------------------------------------- */

uint32_t heal_n_damaged(const struct worker *w)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < HEAL_MAX; i++)
        n += w->heals->list[i].stage != HEAL_FREE && !w->heals->list[i].source;
    return n;
}

bool heal_is_damaged(const struct worker *w, uint32_t partition)
{
    for (uint32_t i = 0; i < HEAL_MAX && w->heals->n > 0; i++) {
        const struct heal *h = &w->heals->list[i];

        if (h->stage != HEAL_FREE && !h->source && h->partition == partition)
            return true;
    }
    return false;
}

int heal_init(struct worker *w)
{
    w->heals = calloc(1, sizeof *w->heals);
    return w->heals ? 0 : -ERR_NO_MEMORY;
}

void heal_deinit(struct worker *w)
{
    for (uint32_t i = 0; w->heals && i < HEAL_MAX; i++)
        blob_unref(w->heals->list[i].value);
    free(w->heals);
    free(w->gap);
}
