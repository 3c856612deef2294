/* antientropy: one comparison of two slots, from its first request to its end.
 *
 *   LEAVES    read our own leaves of the hash tree
 *   COMPARE   send our digest, and end if the other slot's is equal. Otherwise descend the tree,
 *             32 arcs per request, to the leaves that differ
 *   SCAN      read our own records of some of those leaves
 *   PULL      send their keys and versions; the reply holds the records that we lack
 *   MERGE     store those records, and go on with the next leaves
 *
 * A comparison promises nothing: it may end at any point, and the pair is compared again later. Its
 * requests reveal the content of our store, so they wait (GATE) until that content is durable. A
 * reply counts only if the fence version and both incarnations are unchanged since the request:
 * records of a slot's earlier incarnation must not enter a later one this way.
 */
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/floor.h"
#include <assert.h>
#include <stdlib.h>

/* ---- stages -------------------------------------------------------------------------------- */

/* Stages in brackets may be skipped. A comparison may end in any stage: it becomes FREE, by way of
 * DRAIN if the store still has merges of it, or if it exists only because of distance.
 *
 *   FREE --> LEAVES --> [GATE] --> COMPARE (repeats, down the tree)
 *              |                      |
 *              | the leaves to fetch  v
 *              '--- are known ---> [REST] --> [SCAN] --> [GATE] --> PULL --> [MERGE]
 *                                     ^------------ more leaves ----------------'
 *
 * REST and SCAN may repeat. In a row, SUM follows LEAVES at once and follows each COMPARE, and
 * after each pull the descent goes on (antientropy_range.c).
 */
#define NEXT_PULL                                                                                  \
    (1u << COMPARISON_REST | 1u << COMPARISON_SCAN | 1u << COMPARISON_GATE | 1u << COMPARISON_PULL)

static const uint16_t moves[] = {
    [COMPARISON_FREE] = 1u << COMPARISON_LEAVES,
    [COMPARISON_LEAVES] =
        1u << COMPARISON_SUM | 1u << COMPARISON_COMPARE | NEXT_PULL | 1u << COMPARISON_FREE,
    [COMPARISON_SUM] =
        1u << COMPARISON_SUM | 1u << COMPARISON_COMPARE | NEXT_PULL | 1u << COMPARISON_FREE,
    [COMPARISON_GATE] = 1u << COMPARISON_COMPARE | 1u << COMPARISON_PULL | 1u << COMPARISON_FREE,
    [COMPARISON_COMPARE] =
        1u << COMPARISON_SUM | 1u << COMPARISON_COMPARE | NEXT_PULL | 1u << COMPARISON_FREE,
    [COMPARISON_SCAN] = 1u << COMPARISON_SCAN | 1u << COMPARISON_GATE | 1u << COMPARISON_PULL |
                        1u << COMPARISON_FREE,
    [COMPARISON_REST] = 1u << COMPARISON_COMPARE | NEXT_PULL | 1u << COMPARISON_FREE,
    [COMPARISON_PULL] =
        1u << COMPARISON_COMPARE | 1u << COMPARISON_MERGE | NEXT_PULL | 1u << COMPARISON_FREE,
    [COMPARISON_MERGE] = 1u << COMPARISON_COMPARE | NEXT_PULL | 1u << COMPARISON_FREE,
    [COMPARISON_DRAIN] = 1u << COMPARISON_FREE,
};

void comparison_move(struct comparison *s, enum comparison_stage to)
{
    assert(moves[s->stage] & 1u << (to == COMPARISON_DRAIN ? COMPARISON_FREE : to));
    s->stage = (uint8_t)to;
}

/* ---- views --------------------------------------------------------------------------------- */

const struct tree_view *tree_views_get(const struct worker *w, uint32_t partition)
{
    const struct tree_views *views = &w->antientropy->views;

    for (uint32_t i = 0; i < ANTIENTROPY_VIEWS; i++) {
        const struct tree_view *v = &views->list[i];

        if (v->leaves && v->partition == partition && w->now_ms - v->at_ms <= ANTIENTROPY_VIEW_MS)
            return v;
    }
    return NULL;
}

static struct tree_view *view_slot(struct tree_views *views, uint32_t partition)
{
    for (uint32_t i = 0; i < ANTIENTROPY_VIEWS; i++)
        if (views->list[i].leaves && views->list[i].partition == partition)
            return &views->list[i];
    views->next = (views->next + 1) % ANTIENTROPY_VIEWS;
    return &views->list[views->next];
}

/* Empty partitions have equal leaves, and share one copy. */
static struct blob *leaves_copy(const struct tree_views *views, struct slice leaves)
{
    struct blob *last = views->list[views->next].leaves;

    return last && slice_equal(blob_slice(last), leaves) ? blob_ref(last) : blob_copy(leaves);
}

const struct tree_view *tree_views_put(struct worker *w, uint32_t partition, const uint64_t *leaves,
                                       size_t n, uint64_t lsn)
{
    struct blob *copy = leaves_copy(&w->antientropy->views, slice_of(leaves, n * sizeof *leaves));
    struct tree_view *v = view_slot(&w->antientropy->views, partition);

    if (!copy)
        return NULL;
    worker_bury(w, v->leaves);
    *v = (struct tree_view){.partition = partition, .at_ms = w->now_ms, .lsn = lsn, .leaves = copy};
    return v;
}

/* ---- small helpers ------------------------------------------------------------------------- */

_Static_assert(ANTIENTROPY_COMPARISONS <= 256, "an index fits into eight bits of a cookie");

/* Generation (28 bits), number (24), index of the comparison (8). */
uint64_t comparison_cookie(const struct worker *w, const struct comparison *s, uint32_t number)
{
    uint64_t place = (uint64_t)number << 8 | (uint64_t)(s - w->antientropy->comparisons);

    return id_make(OWNER_COMPARISON, (uint64_t)s->generation << 32 | place);
}

struct comparison *comparison_of_cookie(struct worker *w, uint64_t cookie, uint32_t *ret_number)
{
    uint32_t index = (uint32_t)cookie & 0xff;
    struct comparison *s =
        index < ANTIENTROPY_COMPARISONS ? &w->antientropy->comparisons[index] : NULL;

    *ret_number = (uint32_t)cookie >> 8;
    return s && s->stage != COMPARISON_FREE && comparison_cookie(w, s, *ret_number) == cookie
               ? s
               : NULL;
}

bool comparison_holds(const struct worker *w, const struct comparison *s)
{
    struct ring_entry e;

    if (s->is_lane && !s->parent)
        return false;
    if (s->partition >= ring_wire(w->ring)->n_partitions ||
        ring_home(w->ring, s->partition, w->node).incarnation != s->own_incarnation)
        return false;
    ring_lookup(w->ring, s->partition, &e);
    return e.fence == s->fence && s->slot < e.n_slots && e.slots[s->slot].node == s->node &&
           e.slots[s->slot].incarnation == s->incarnation && floor_takes_in(w, s->partition) &&
           purge_floor_covers(s->closed, floor_closed(w, s->partition));
}

/* The entry stays taken (DRAIN) until the store has finished all its merges, because a purge floor
 * may wait for them. Lanes and further copies also keep their blobs there, until comparison_drain
 * has room: one event may end more of them than a step can bury. */
static void comparison_free(struct worker *w, struct comparison *s)
{
    struct antientropy *a = w->antientropy;
    uint32_t n_merging = s->pull.n_merging;

    lanes_abandon(a, s);
    if (s->stage != COMPARISON_DRAIN &&
        (s->is_lane || s >= a->comparisons + ANTIENTROPY_NEAR_COMPARISONS)) {
        comparison_move(s, COMPARISON_DRAIN);
        return;
    }
    pull_free(w, s);
    worker_bury(w, s->leaves);
    worker_bury(w, s->arcs_blob);
    worker_bury(w, s->row);
    s->leaves = s->arcs_blob = s->row = NULL;
    if (n_merging > 0) {
        s->pull.n_merging = n_merging;
        comparison_move(s, COMPARISON_DRAIN);
        return;
    }
    comparison_move(s, COMPARISON_FREE);
    s->generation++;
    a->n_comparisons--;
    a->are_lanes_due |= s->is_lane;
    while (a->n_entries > 0 && a->comparisons[a->n_entries - 1].stage == COMPARISON_FREE)
        a->n_entries--;
}

void comparison_drained(struct worker *w, struct comparison *s)
{
    assert(s->stage == COMPARISON_DRAIN && s->pull.n_merging == 0);
    comparison_free(w, s);
    floors_look(w);
}

void comparison_end(struct worker *w, struct comparison *s, enum comparison_end end)
{
    struct antientropy *a = w->antientropy;

    if (s->is_lane) {
        comparison_free(w, s);
        s = lane_ended(s);
        if (!s)
            return;
        end = COMPARISON_FAILED;
    }
    w->stats.n_compared++;
    w->stats.n_equal += end == COMPARISON_EQUAL;
    w->stats.n_compare_failed += end == COMPARISON_FAILED;
    pair_ended(w, s, end);
    comparison_free(w, s);
    if (a->more_due && a->look_ms > w->now_ms)
        a->look_ms = w->now_ms; /* there is room for another */
}

void comparison_ask(struct worker *w, struct comparison *s, struct wire_peer *msg,
                    struct effects *out)
{
    struct addr to = {.kind = ADDR_NODE,
                      .node = s->node,
                      .worker = ring_owner(w->ring, s->partition, w->nodes[s->node].n_workers)};

    s->question = id_make(OWNER_COMPARISON, ++w->antientropy->n_questions);
    s->until_ms = w->now_ms + ANTIENTROPY_ANSWER_MS;
    msg->id = s->question;
    msg->deadline_ms = ANTIENTROPY_ANSWER_MS;
    msg->hlc = w->clock.last;
    msg->ring_epoch = ring_epoch(w->ring);
    msg->error = 0;
    msg->replica = (struct wire_replica){.partition = s->partition,
                                         .slot = s->slot,
                                         .incarnation = s->incarnation,
                                         .fence = s->fence};
    worker_send(w, to, msg, NULL, out);
}

/* ---- descending ---------------------------------------------------------------------------- */

void comparison_ask_parts(struct worker *w, struct comparison *s, struct effects *out)
{
    const struct floor *floor = floor_of(w, s->partition);
    struct wire_peer msg = {.type = PEER_COMPARE};
    uint32_t left = s->n_arcs - s->at;

    msg.u.compare.slot = s->own_slot;
    msg.u.compare.digest = s->digest;
    msg.u.compare.closed = s->closed;
    if (floor) {
        msg.u.compare.settled = floor->settled;
        msg.u.compare.kept = floor->feed;
    }
    msg.u.compare.filling = s->filling;
    s->salt = prng_next(&w->prng) | 1;
    msg.u.compare.salt = s->salt;
    s->n_asked = left < LIMIT_COMPARE_ARCS ? left : LIMIT_COMPARE_ARCS;
    if (s->n_arcs > 0 && s->row) {
        msg.u.compare.bounds_only = s->cuts;
        msg.u.compare.low = antientropy_row_interval(s).low;
        msg.u.compare.high = antientropy_row_interval(s).high;
    } else if (s->n_arcs > 0) {
        msg.u.compare.bits = s->bits;
        msg.u.compare.arcs = s->arcs + s->at;
        msg.u.compare.n_arcs = s->n_asked;
    }
    comparison_move(s, COMPARISON_COMPARE);
    comparison_ask(w, s, &msg, out);
}

static bool waits_for_lanes(const struct comparison *s, enum comparison_stage next)
{
    return next == COMPARISON_FREE && s->n_lanes > 0;
}

void comparison_gate(struct worker *w, struct comparison *s, enum comparison_stage stage,
                     struct effects *out)
{
    if (s->lsn > w->durable_lsn || waits_for_lanes(s, stage)) {
        comparison_move(s, COMPARISON_GATE);
        s->gate_stage = (uint8_t)stage;
        return;
    }
    if (stage == COMPARISON_COMPARE) {
        comparison_ask_parts(w, s, out);
    } else if (stage == COMPARISON_PULL) {
        pull_ask(w, s, out);
    } else {
        s->whole = true;
        comparison_end(w, s, COMPARISON_DIFFERED);
    }
}

void comparison_open(struct worker *w, struct comparison *s)
{
    struct antientropy *a = w->antientropy;

    comparison_move(s, COMPARISON_LEAVES);
    s->begun_ms = w->now_ms;
    a->n_comparisons++;
    if (s >= a->comparisons + a->n_entries)
        a->n_entries = (uint32_t)(s - a->comparisons) + 1;
}

static void start(struct worker *w, struct comparison *s, struct effects *out)
{
    struct effect *e;

    comparison_open(w, s);
    if (ring_row(w->ring, s->partition)) {
        antientropy_row_start(w, s, out);
        return;
    }
    e = worker_emit(out, EFFECT_LEAVES);
    e->u.leaves.cookie = comparison_cookie(w, s, 0);
    e->u.leaves.range = ring_range(w->ring, s->partition);
}

/* Skips the descent if a hint names the leaves in which we lack records. False: there is no hint,
 * no room for another repair, or no memory. */
static bool start_from_hint(struct worker *w, struct comparison *s, struct effects *out)
{
    const struct hint *h = hint_for(w, s);

    if (!h || !comparison_may_repair(w, s))
        return false;
    s->arcs_blob = blob_new(h->n * sizeof *s->arcs);
    if (!s->arcs_blob)
        return false;
    s->arcs = (uint32_t *)(void *)s->arcs_blob->data;
    memcpy(s->arcs, h->leaves, h->n * sizeof *s->arcs);
    s->n_arcs = h->n;
    hint_drop(w, h);
    pull_start(w, s, out);
    return true;
}

/* For a fill: skips the descent, and pulls from all leaves that were not read yet. */
static void start_reading(struct worker *w, struct comparison *s, struct effects *out)
{
    uint32_t n = (uint32_t)(s->leaves->len / sizeof(uint64_t)) - s->n_read;

    s->arcs_blob = blob_new(n * sizeof *s->arcs);
    if (!s->arcs_blob) {
        comparison_end(w, s, COMPARISON_FAILED);
        return;
    }
    s->arcs = (uint32_t *)(void *)s->arcs_blob->data;
    for (uint32_t i = 0; i < n; i++)
        s->arcs[i] = s->n_read + i;
    s->n_arcs = n;
    pull_start(w, s, out);
}

void antientropy_recv_leaves(struct worker *w, const struct event *in, struct effects *out)
{
    uint32_t number;
    struct comparison *s = comparison_of_cookie(w, in->u.leaves.cookie, &number);
    const struct tree_view *v;

    if (!s || !comparison_lives(s))
        return;
    assert(s->stage == COMPARISON_LEAVES);
    if (in->u.leaves.error || !comparison_holds(w, s)) {
        comparison_end(w, s, COMPARISON_FAILED);
        return;
    }
    v = tree_views_put(w, s->partition, in->u.leaves.leaves, in->u.leaves.n, in->u.leaves.lsn);
    if (!v) {
        comparison_end(w, s, COMPARISON_FAILED);
        return;
    }
    s->leaves = blob_ref(v->leaves);
    s->digest = tree_digest(in->u.leaves.leaves, in->u.leaves.n);
    s->lsn = in->u.leaves.lsn;
    if (s->reads)
        start_reading(w, s, out);
    else if (!start_from_hint(w, s, out))
        comparison_gate(w, s, COMPARISON_COMPARE, out);
}

static const uint64_t *own_leaves(const struct comparison *s)
{
    return (const uint64_t *)(const void *)s->leaves->data;
}

/* Notes the parts of one arc that differ. */
static void note_parts(struct comparison *s, uint32_t bits, uint32_t arc, const uint32_t *theirs)
{
    uint32_t ours[(1u << TREE_STEP_BITS) / 2], n = tree_n_parts(bits);

    tree_parts(own_leaves(s), bits, arc, s->salt, ours);
    for (uint32_t i = 0; i < n; i++)
        if (tree_part(ours, i) != tree_part(theirs, i))
            s->next[s->n_next++] = arc * n + i;
}

/* Takes the first reply: notes which parts of the partition differ. 0, or a negative error. */
static int recv_root(struct worker *w, struct comparison *s, const struct wire_peer *msg)
{
    uint32_t bits = ring_tree_bits(w->ring);
    uint32_t n_leaves = tree_n_leaves(bits);

    if (msg->u.compare_reply.n_parts != tree_n_parts(bits) / 2)
        return -ERR_BAD_REQUEST;
    s->arcs_blob = blob_new(2 * (size_t)n_leaves * sizeof *s->arcs);
    if (!s->arcs_blob)
        return -ERR_NO_MEMORY;
    s->arcs = (uint32_t *)(void *)s->arcs_blob->data;
    s->next = s->arcs + n_leaves;
    note_parts(s, bits, 0, msg->u.compare_reply.parts);
    s->bits = bits;
    return 0;
}

static int recv_arcs(struct comparison *s, const struct wire_peer *msg)
{
    uint32_t n = tree_n_parts(s->bits) / 2;

    if (msg->u.compare_reply.n_parts != (size_t)s->n_asked * n)
        return -ERR_BAD_REQUEST;
    for (uint32_t i = 0; i < s->n_asked; i++)
        note_parts(s, s->bits, s->arcs[s->at + i], msg->u.compare_reply.parts + (size_t)i * n);
    s->at += s->n_asked;
    return 0;
}

static void descend(struct worker *w, struct comparison *s, struct effects *out)
{
    uint32_t *arcs = s->arcs;

    if (s->at < s->n_arcs) {
        comparison_ask_parts(w, s, out);
        return;
    }
    s->arcs = s->next;
    s->next = arcs;
    s->n_arcs = s->n_next;
    s->at = s->n_next = 0;
    s->bits = tree_next_bits(s->bits);
    s->whole = s->n_arcs == 0;
    if (s->whole) /* the difference has gone meanwhile */
        comparison_end(w, s, COMPARISON_DIFFERED);
    else if (s->bits < TREE_LEAF_BITS)
        comparison_ask_parts(w, s, out);
    else
        pull_start(w, s, out);
}

static void recv_compare_reply(struct worker *w, struct comparison *s, const struct wire_peer *msg,
                               struct effects *out)
{
    uint32_t partition = s->partition;
    bool root = s->n_arcs == 0;
    int r;

    if (s->filling)
        fill_take_promise(w, s->partition, msg->u.compare_reply.promise);
    if (floor_is_early(w, partition, msg->u.compare_reply.closed, msg)) {
        comparison_end(w, s, COMPARISON_FAILED);
        return;
    }
    floor_settle(w, partition, msg->u.compare_reply.settled);
    floor_close(w, partition, msg->u.compare_reply.closed); /* if we missed it */
    floor_keep(w, partition, msg->u.compare_reply.kept);
    if (!floor_takes_in(w, partition))
        return; /* one of the two has ended this comparison */
    if (root && msg->u.compare_reply.digest == s->digest) {
        comparison_end(w, s, COMPARISON_EQUAL);
        return;
    }
    if (root && (msg->u.compare_reply.later || !comparison_may_repair(w, s))) {
        comparison_end(w, s, COMPARISON_DIFFERED);
        return;
    }
    if (s->row) {
        antientropy_row_recv_parts(w, s, msg, out);
        return;
    }
    r = root ? recv_root(w, s, msg) : recv_arcs(s, msg);
    if (r < 0)
        comparison_end(w, s, COMPARISON_FAILED);
    else
        descend(w, s, out);
}

/* ---- answers ------------------------------------------------------------------------------- */

static struct comparison *comparison_of_question(struct worker *w, const struct wire_peer *msg)
{
    struct antientropy *a = w->antientropy;

    for (uint32_t i = 0; i < a->n_entries; i++) {
        struct comparison *s = &a->comparisons[i];
        enum comparison_stage stage =
            msg->type == PEER_COMPARE_REPLY ? COMPARISON_COMPARE : COMPARISON_PULL;

        if (s->stage == stage && s->question == msg->id && msg->replica.partition == s->partition &&
            msg->replica.slot == s->slot && msg->replica.incarnation == s->incarnation &&
            msg->replica.fence == s->fence)
            return s;
    }
    return NULL;
}

void antientropy_recv_reply(struct worker *w, const struct wire_peer *msg, struct effects *out)
{
    struct comparison *s = comparison_of_question(w, msg);

    if (!s)
        return;
    if (s->filling && !msg->error) {
        fill_note_reply(w, s->node, w->now_ms - (s->until_ms - ANTIENTROPY_ANSWER_MS));
        w->antientropy->are_lanes_due |= s->row != NULL;
    }
    s->damaged |= msg->error == ERR_CORRUPT;
    if (msg->error || !comparison_holds(w, s))
        comparison_end(w, s, COMPARISON_FAILED);
    else if (s->stage == COMPARISON_COMPARE)
        recv_compare_reply(w, s, msg, out);
    else
        pull_recv(w, s, msg, out);
}

void antientropy_node_gone(struct worker *w, uint32_t node)
{
    struct antientropy *a = w->antientropy;

    missed_look_who_is_gone(w);
    for (uint32_t i = 0; i < a->n_entries; i++)
        if (a->comparisons[i].node == node && comparison_lives(&a->comparisons[i]))
            comparison_end(w, &a->comparisons[i], COMPARISON_FAILED);
}

void antientropy_freeze(struct worker *w, uint32_t partition)
{
    struct antientropy *a = w->antientropy;

    for (uint32_t i = 0; i < a->n_entries; i++)
        if (a->comparisons[i].partition == partition && comparison_lives(&a->comparisons[i]))
            comparison_end(w, &a->comparisons[i], COMPARISON_FAILED);
}

bool antientropy_is_merging(const struct worker *w, uint32_t partition)
{
    const struct antientropy *a = w->antientropy;

    for (uint32_t i = 0; i < a->n_entries; i++)
        if (a->comparisons[i].stage != COMPARISON_FREE &&
            a->comparisons[i].partition == partition && a->comparisons[i].pull.n_merging > 0)
            return true;
    return false;
}

uint64_t antientropy_bands_landing(const struct worker *w)
{
    uint64_t bands = 0;

    for (uint32_t i = 0; i < w->antientropy->n_entries; i++) {
        const struct comparison *s = &w->antientropy->comparisons[i];

        if (s->stage != COMPARISON_FREE && s->pull.n_merging > s->n_settling)
            bands |= split_handoff_ended_bit(w, s->partition, s->own_incarnation);
    }
    return bands;
}

/* ---- what becomes runnable ----------------------------------------------------------------- */

/* False: no room. */
static bool comparison_drain(struct worker *w, struct comparison *s, struct effects *out)
{
    switch ((enum comparison_stage)s->stage) {
    case COMPARISON_FREE:
    case COMPARISON_LEAVES:
    case COMPARISON_SUM:
    case COMPARISON_SCAN:
        return true;
    case COMPARISON_DRAIN:
        if (s->pull.n_merging > 0)
            return true;
        if (!worker_room(w, out))
            return false;
        comparison_free(w, s);
        return true;
    case COMPARISON_GATE:
        if (s->lsn > w->durable_lsn || waits_for_lanes(s, (enum comparison_stage)s->gate_stage))
            return true;
        if (!worker_room(w, out))
            return false;
        comparison_gate(w, s, (enum comparison_stage)s->gate_stage, out);
        return true;
    case COMPARISON_REST:
        if (s->until_ms > w->now_ms)
            return true;
        if (!worker_room(w, out))
            return false;
        pull_go_on(w, s, out);
        return true;
    case COMPARISON_COMPARE:
    case COMPARISON_PULL:
        if (s->until_ms > w->now_ms)
            return true;
        if (!worker_room(w, out)) /* ending it buries its blobs */
            return false;
        w->nodes[s->node].mute_ms = w->now_ms + ANTIENTROPY_MUTE_MS;
        fill_note_timeout(w, s->node);
        comparison_end(w, s, COMPARISON_FAILED);
        return true;
    case COMPARISON_MERGE:
        return pull_merge(w, s, out);
    }
    return true;
}

struct comparison *comparison_unused(struct antientropy *a)
{
    for (uint32_t i = 0; i < ANTIENTROPY_COMPARISONS; i++)
        if (a->comparisons[i].stage == COMPARISON_FREE)
            return &a->comparisons[i];
    return NULL;
}

static bool begin_due(struct worker *w, struct effects *out)
{
    struct antientropy *a = w->antientropy;
    struct comparison *s;

    while (a->look_ms <= w->now_ms && (s = comparison_unused(a)) != NULL) {
        uint32_t generation = s->generation;

        if (!worker_room(w, out))
            return false;
        *s = (struct comparison){.generation = generation};
        if (pair_next(w, s))
            start(w, s, out);
    }
    return true;
}

static void end_all(struct worker *w)
{
    struct antientropy *a = w->antientropy;

    for (uint32_t i = 0; i < a->n_entries; i++)
        if (comparison_lives(&a->comparisons[i]))
            comparison_free(w, &a->comparisons[i]);
}

void antientropy_forget(struct worker *w)
{
    struct antientropy *a = w->antientropy;

    end_all(w);
    for (uint32_t i = 0; i < ANTIENTROPY_VIEWS; i++) {
        worker_bury(w, a->views.list[i].leaves);
        a->views.list[i].leaves = NULL;
    }
    for (uint32_t i = 0; i < ANTIENTROPY_HINTS; i++)
        a->hints[i].n = 0;
}

bool antientropy_drain(struct worker *w, struct effects *out)
{
    struct antientropy *a = w->antientropy;

    if (!a->pairs)
        return true;
    for (uint32_t i = 0; i < a->n_entries && w->stopping; i++) {
        if (!comparison_lives(&a->comparisons[i]))
            continue;
        if (!worker_room(w, out))
            return false;
        comparison_free(w, &a->comparisons[i]);
    }
    if (w->stopping)
        return true;
    for (uint32_t i = 0; i < a->n_entries; i++)
        if (!comparison_drain(w, &a->comparisons[i], out))
            return false;
    return begin_due(w, out) && lanes_begin(w, out);
}

uint64_t antientropy_deadline_ms(const struct worker *w)
{
    const struct antientropy *a = w->antientropy;
    uint64_t at_ms = UINT64_MAX;

    if (!a->pairs || w->stopping)
        return at_ms;
    if (a->n_comparisons < ANTIENTROPY_COMPARISONS)
        at_ms = a->look_ms;
    for (uint32_t i = 0; i < a->n_entries; i++) {
        const struct comparison *s = &a->comparisons[i];
        bool waits = s->stage == COMPARISON_REST || s->stage == COMPARISON_COMPARE ||
                     s->stage == COMPARISON_PULL;

        if (s->stage == COMPARISON_DRAIN && s->pull.n_merging == 0)
            return w->now_ms;
        if (waits && s->until_ms < at_ms)
            at_ms = s->until_ms;
    }
    return at_ms;
}

/* ---- life ---------------------------------------------------------------------------------- */

int antientropy_init(struct worker *w, uint64_t round_ms, uint32_t load_bytes)
{
    w->antientropy = calloc(1, sizeof *w->antientropy);
    if (!w->antientropy)
        return -ERR_NO_MEMORY;
    w->antientropy->round_ms = round_ms;
    w->antientropy->load_bytes = load_bytes ? load_bytes : ANTIENTROPY_LOAD_BYTES;
    w->antientropy->look_ms = UINT64_MAX;
    return 0;
}

void antientropy_deinit(struct worker *w)
{
    struct antientropy *a = w->antientropy;

    for (uint32_t i = 0; a && i < a->n_entries; i++) {
        struct comparison *s = &a->comparisons[i];

        if (s->stage == COMPARISON_FREE)
            continue;
        blob_unref(s->leaves);
        blob_unref(s->arcs_blob);
        blob_unref(s->row);
        blob_unref(s->pull.blob);
        blob_unref(s->pull.items);
        blob_unref(s->pull.known_blob);
    }
    for (uint32_t i = 0; a && i < ANTIENTROPY_VIEWS; i++)
        blob_unref(a->views.list[i].leaves);
    if (a) {
        missed_forget(a);
        free(a->pairs);
    }
    free(a);
}
