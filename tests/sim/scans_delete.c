/* scans_delete: the steps of a range delete that are its own, and what must hold of it.
 *
 *   stamp      its stamp is at or above each value that was acknowledged before it began, if the
 *              clocks are within the guard. Two kinds of version may be ahead of all slots' clocks
 *              until the wall clocks reach them: one that was stamped anew, and one that a node
 *              has forgotten or not adopted because it has just started
 *   covered    once it is complete, at quorum or all and with no node unheard, no such value up to
 *              its stamp is read at quorum again. A value that was acknowledged at one only is
 *              covered if it is still the key's newest write, and no slot was replaced or damaged:
 *              otherwise a copy may be on its way while no slot has it. A value that the scan
 *              found expired is not deleted, and a node with a slower clock may show it
 *   spared     a delete with a stamp has the version of its stamp, so all that is newer stays.
 *              Only a purge floor that has refused a write raises it, to just above that floor
 *   raised     a raised delete covers no value that was at a quorum when it was sent, unless that
 *              value was deleted, has expired, or is overwritten on a slot of each majority. It
 *              may cover a value between stamp and floor that was at no quorum then
 *
 * The other clients send deletes with old stamps too, as slow range deletes would. A floor tests
 * the rule `raised` only between its opening and the repair that follows, which few of them would
 * meet. So an opening floor sets off such deletes for each value that a slot lacks.
 */
#include "tests/sim/scans.h"

/* A record that is further ahead of its page's time was written by a wrong clock. */
#define POISONED_MS 1000u
/* Time after a start in which a node may wait for the first verdict on its clock. */
#define STARTING_US (1100 * MS)
/* Age of the stamps of other clients' deletes, at most. */
#define STRAY_MS 4000u

static bool older(struct version a, struct version b)
{
    return version_compare(a, b) < 0;
}

void scans_note_acked(struct world *w, const struct call *c, struct version v)
{
    struct scans_past *past = w->scans && c->op == OP_PUT ? &w->scans->pasts[c->key] : NULL;

    if (past && older(past->acked, v))
        past->acked = v;
    if (past && c->level != LEVEL_ONE && older(past->acked_quorum, v))
        past->acked_quorum = v;
}

/* ---- a range delete ---------------------------------------------------------------------- */

void scans_delete_begin(struct world *w, struct scanner *s)
{
    for (uint32_t key = 0; key < w->n_keys; key++) {
        s->acked[key] = w->scans->pasts[key].acked;
        s->acked_quorum[key] = w->scans->pasts[key].acked_quorum;
    }
}

/* True if the clocks of the value's slots may not have reached its version. */
static bool may_be_ahead(const struct world *w, const struct written *value)
{
    const struct scans_past *past = &w->scans->pasts[value->key];

    for (const struct written *x = past->writes; x < past->writes + past->n_writes; x++)
        if (x->value == value->value && older(x->version, value->version))
            return true;
    for (uint32_t i = 0; i < w->n_nodes; i++)
        if (w->nodes[i].started_us + STARTING_US > value->since_us)
            return true;
    return w->enabled[FAULT_BAD_CLOCK] || w->stats.covers[COVER_MISLED];
}

void scans_delete_stamp(struct world *w, struct scanner *s)
{
    const struct version *acked = w->stats.covers[COVER_REPLACE] ? s->acked_quorum : s->acked;

    s->stamp = s->probed - 1;
    sim_trace(w, "  a range delete has the stamp %llx", (unsigned long long)s->stamp);
    for (uint32_t key = 0; key < w->n_keys && !s->has_unheard; key++)
        if (scans_wants(w, s, key) && acked[key].hlc > s->stamp &&
            !may_be_ahead(w, check_written(w, acked[key], key)))
            sim_fail(w, "call %llu gives a stamp below a value of key %u, acknowledged before",
                     (unsigned long long)s->call, key);
}

void scans_delete_page(struct world *w, struct scanner *s, const struct wire_response *res)
{
    const struct call *c = &w->history.calls[s->call];

    s->has_unheard |= res->u.scan.unheard.len > 0;
    s->judged_ms = c->judged_ms > s->judged_ms ? c->judged_ms : s->judged_ms;
    for (size_t i = 0; i < res->u.scan.n_records; i++) {
        const struct wire_record *r = &res->u.scan.records[i];
        uint64_t bit = 1ull << (uint32_t)scans_key_index(w, &r->key);

        if (r->state.version.hlc <= s->stamp)
            s->doomed |= bit;
        else if (version_wall_ms(r->state.version.hlc) > version_wall_ms(res->now) + POISONED_MS)
            s->poisoned |= bit;
        else
            w->stats.covers[COVER_SPARED]++;
    }
}

/* True if the slot that acknowledged the value must have kept it for this range delete. */
static bool was_kept(const struct world *w, const struct scanner *s, uint32_t key, struct version v)
{
    const struct scans_past *past = &w->scans->pasts[key];

    for (size_t i = 0; i < past->n_writes; i++)
        if (older(v, past->writes[i].version) && past->writes[i].version.hlc != s->stamp)
            return false;
    return !w->rotten[key] && !w->stats.covers[COVER_REPLACE];
}

void scans_delete_end(struct world *w, const struct scanner *s)
{
    if (s->has_unheard || s->level == LEVEL_ONE)
        return;
    w->stats.covers[COVER_RANGE_DELETED]++;
    sim_trace(w, "  the range delete with the stamp %llx is complete",
              (unsigned long long)s->stamp);
    for (uint32_t key = 0; key < w->n_keys; key++) {
        struct scans_past *past = &w->scans->pasts[key];
        struct version v =
            was_kept(w, s, key, s->acked[key]) ? s->acked[key] : s->acked_quorum[key];
        const struct written *x = check_written(w, v, key);

        if (!x || !scans_wants(w, s, key) || v.hlc > s->stamp || !older(past->buried, v) ||
            expiry_may_have_expired(w, s->judged_ms, x->expires_ms))
            continue;
        past->buried = v;
        past->buried_us = w->now_us;
    }
}

void scans_check_read(struct world *w, uint64_t id, uint32_t key, struct version v)
{
    const struct call *c = &w->history.calls[id];
    const struct scans_past *past = w->scans ? &w->scans->pasts[key] : NULL;

    if (past && c->level != LEVEL_ONE && c->start_us > past->buried_us && !older(past->buried, v))
        sim_fail(w, "call %llu shows a value of key %u that a range delete has covered",
                 (unsigned long long)id, key);
}

/* ---- a delete with a stamp --------------------------------------------------------------- */

/* True if the value has expired, or some deletion between it and the tombstone may have come. */
static bool may_be_gone(const struct world *w, const struct written *value,
                        struct version tombstone)
{
    const struct scans_past *past = &w->scans->pasts[value->key];

    for (const struct written *x = past->writes; x < past->writes + past->n_writes; x++)
        if (!older(x->version, value->version) && older(x->version, tombstone) &&
            (x->deleted || expiry_may_have_expired(w, 0, x->expires_ms)))
            return true;
    return false;
}

/* True if each majority has a slot with something newer than the tombstone. */
static bool is_outranked(const struct world *w, const struct worker *worker, uint32_t key,
                         struct version tombstone)
{
    struct ring_entry e;
    uint32_t n = 0;

    check_lookup(w, worker_ring(worker), key, &e);
    for (uint32_t i = 0; i < e.n_slots; i++)
        n += e.slots[i].state == SLOT_READY &&
             !older(tombstone, w->nodes[e.slots[i].node].disk.shadow.current[key]);
    return n < e.n_counted / 2 + 1;
}

/* True if the tombstone may stem from another call, sent before the value was at a quorum.
 * Two calls that the same floor raises get the same version. */
static bool may_be_earlier(const struct world *w, const struct written *value,
                           struct version tombstone)
{
    const struct written *x = check_written(w, tombstone, value->key);
    const struct history *h = &w->history;

    for (const struct call *c = h->calls; x && c < h->calls + h->n_calls; c++)
        if (c->stamp && c->key == x->key && older(c->floor, value->version) &&
            c->start_us <= x->since_us && x->since_us <= c->start_us + c->deadline_us)
            return true;
    return false;
}

void scans_delete_check_reply(struct world *w, const struct worker *worker, uint64_t id,
                              struct version v)
{
    const struct call *c = &w->history.calls[id];
    const struct written *x = check_written(w, c->floor, c->key);

    w->stats.covers[COVER_STAMPED]++;
    if (v.hlc == c->stamp && v.actor == VERSION_ACTOR_STAMPED)
        return;
    w->stats.covers[COVER_RAISED]++;
    if (v.actor != VERSION_ACTOR_STAMPED || v.hlc < c->stamp ||
        v.hlc > w->scans->refusing[c->key] + 1)
        sim_fail(w, "call %llu deletes with a version that neither its stamp nor a floor explains",
                 (unsigned long long)id);
    else if (x && x->version.hlc > c->stamp && older(x->version, v) && !may_be_gone(w, x, v) &&
             !is_outranked(w, worker, c->key, v) && !may_be_earlier(w, x, v))
        sim_fail(w, "call %llu rises over a value of key %u that is newer than its stamp",
                 (unsigned long long)id, c->key);
}

/* ---- deletes of slow range deletes ------------------------------------------------------- */

uint64_t scans_draw_stamp(struct world *w, uint32_t key)
{
    uint64_t floor = w->history.floor[key].hlc;
    uint64_t past = version_hlc_from_ms(verdict_true_ms(w) - sim_delay(w, STRAY_MS));

    return floor && floor < past && sim_chance(w, 500) ? floor - 1 : past;
}

/* The highest stamp below the key's floor with which a record of its partition key was deleted. One
 * range delete gives all its tombstones the same version. 0: there is none. */
static uint64_t stamp_of_sibling(const struct world *w, uint32_t key)
{
    uint64_t best = 0;

    for (uint32_t other = 0; other < w->n_keys; other++) {
        const struct scans_past *past = &w->scans->pasts[other];

        if (w->scans->keys[other].token != w->scans->keys[key].token)
            continue;
        for (const struct written *x = past->writes; x < past->writes + past->n_writes; x++)
            if (x->version.actor == VERSION_ACTOR_STAMPED && x->version.hlc > best &&
                x->version.hlc < w->history.floor[key].hlc)
                best = x->version.hlc;
    }
    return best;
}

static bool is_missed(const struct world *w, uint32_t key)
{
    struct ring_entry e;

    ring_lookup(rings_newest(w), scans_partition(w, key), &e);
    for (uint32_t i = 0; i < e.n_slots; i++)
        if (e.slots[i].state == SLOT_READY &&
            older(w->nodes[e.slots[i].node].disk.shadow.current[key], w->history.floor[key]))
            return true;
    return false;
}

void scans_delete_lurk(struct world *w, const struct wire_peer *msg)
{
    if (w->healed || msg->type != PEER_PURGE || msg->u.purge.step != PURGE_OPEN)
        return;
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (scans_partition(w, key) == msg->replica.partition && is_missed(w, key))
            sim_push(w, w->now_us + sim_delay(w, 20 * MS),
                     (struct item){.type = ITEM_OVERDUE, .a = key});
}

void scans_delete_late(struct world *w, uint32_t key)
{
    uint64_t stamp = sim_chance(w, 600) ? stamp_of_sibling(w, key) : 0;
    struct call call = {.op = OP_DELETE,
                        .key = key,
                        .partition = scans_partition(w, key),
                        .stamp = stamp ? stamp : w->history.floor[key].hlc - 1};

    call.level = sim_chance(w, 300) ? majority_level(w, LEVEL_ONE) : client_draw_level(w);
    call.node = (uint32_t)sim_below(w, w->n_nodes);
    client_draw_deadline(w, &call);
    w->stats.covers[COVER_LATE]++;
    client_call(w, SIM_CLIENT_SCANS, call);
}
