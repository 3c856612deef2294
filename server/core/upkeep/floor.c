/* floor: opening, freezing and closing purge floors. floor.h says what they mean.
 *
 *   floor_close -> closing --nothing of ours under way--> fact --durable--> closed -> purge
 *
 * A fact holds both floors, and the kept one. The facts of one slot reach the disk in the order in
 * which they were made, so each is at least as high as all before it.
 *
 * After a start, what each floor forgets is purged again, and so are dropped buckets: the purge may
 * not have finished, and replaying the log may have brought records back. Zones without such
 * records cost nothing.
 *
 * A ring with more rows keeps all floors where they are: store operations point at them. One with
 * another number of shared partitions starts those from the stored facts. No such ring is made yet;
 * code that splits partitions must write the facts of the new partitions first.
 */
#include "server/core/upkeep/floor.h"
#include "proto/base/number.h"
#include "server/core/report/usage_cache.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/heal.h"
#include <assert.h>
#include <stdlib.h>

enum floor_work {
    WORK_CLOSE,
    WORK_PURGE,
    WORK_SPLIT_HANDOFF
};

/* Bits of floors.waits. */
#define WAITS_TO_PURGE 1u
#define WAITS_OTHERWISE 2u /* to close, or to serve */

/* Incarnation (26 bits), work (2), partition (32). What was stored for one incarnation says nothing
 * about the next. */
static uint64_t floor_cookie(enum floor_work work, uint32_t partition, uint64_t incarnation)
{
    return id_make(OWNER_FLOOR, incarnation << 34 | (uint64_t)work << 32 | partition);
}

/* ---- the table ----------------------------------------------------------------------------- */

bool floor_is_sealed(const struct worker *w, uint32_t partition)
{
    return fill_is_sealed(w, partition);
}

uint64_t floor_row_bands(const struct worker *w, uint32_t partition)
{
    return partition < w->floors->n ? floor_at(w->floors, partition)->bands : 0;
}

uint64_t floors_legacy_high(const struct worker *w)
{
    struct promise all = {0};

    for (uint32_t band = 0; band < ORDER_BANDS; band++)
        all = promise_max(all, w->floors->left[band].promised);
    for (uint32_t p = w->floors->n_shared; p < w->floors->n; p++)
        all = promise_max(all, floor_at(w->floors, p)->promised);
    return all.high > all.term ? all.high : all.term;
}

struct purge_floor floor_closed(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return f ? f->closed : (struct purge_floor){0};
}

static bool wants_to_close(const struct floor *f)
{
    return !purge_floor_covers(f->closed, f->closing) ||
           !kept_floor_covers(f->feed, f->feed_closing);
}

bool floor_takes_healed(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return !f ||
           (f->frozen_ms <= w->now_ms && !wants_to_close(f) && f->handoff == SPLIT_HANDOFF_OVER);
}

bool floor_takes_in(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return !f || (floor_takes_healed(w, partition) && !fill_is_sealed(w, partition));
}

void floor_note_entry(struct worker *w, uint32_t partition, struct version version)
{
    struct floor *f = floor_of(w, partition);

    if (f && version.hlc <= f->opened.hlc)
        f->entered++;
    if (f)
        timeline_note_entry(w, f, version);
}

void floors_look(struct worker *w)
{
    w->floors->look_ms = w->now_ms;
}

/* ---- rings --------------------------------------------------------------------------------- */

/* A table for n shared partitions. The old one is kept: store operations may point into it. */
static int new_shape(struct worker *w, uint32_t n)
{
    struct floors *fl = w->floors;
    struct floors *older = malloc(sizeof *older);
    struct floor *list = calloc(n, sizeof *list);

    if (!older || !list) {
        free(older);
        free(list);
        return -ERR_NO_MEMORY;
    }
    *older = *fl;
    fl->list = list;
    memset(fl->blocks, 0, sizeof fl->blocks);
    fl->n = fl->n_shared = n;
    fl->older = older;
    fl->n_due = 0;
    return 0;
}

/* Makes room for all partitions of the ring. 0 or -ERR_NO_MEMORY. */
static int grow(struct worker *w, const struct wire_ring *ring)
{
    struct floors *fl = w->floors;

    if (fl->n_shared != wire_ring_n_shared(ring) && new_shape(w, wire_ring_n_shared(ring)) < 0)
        return -ERR_NO_MEMORY;
    for (size_t i = 0; i * FLOOR_BLOCK < ring->n_rows; i++) {
        if (!fl->blocks[i])
            fl->blocks[i] = calloc(FLOOR_BLOCK, sizeof *fl->blocks[i]);
        if (!fl->blocks[i])
            return -ERR_NO_MEMORY;
    }
    fl->n = ring->n_partitions > fl->n ? ring->n_partitions : fl->n;
    return 0;
}

/* Raises the opened floor and the promise. `kept` is the part of the promise that is durable. */
static void inherit(struct floor *f, struct purge_floor opened, struct promise promised,
                    struct promise kept)
{
    f->opened = purge_floor_max(f->opened, opened);
    f->promised = promise_max(f->promised, promised);
    f->written = f->kept = promise_max(f->kept, kept);
}

/* The highest kept floor by which this slot, or an earlier one in its row, has removed records. */
static struct kept_floor kept_ever(const struct floor *f)
{
    return kept_floor_max(f->legacy, f->feed);
}

static void enter(struct worker *w, uint32_t partition, uint64_t incarnation)
{
    struct floors *fl = w->floors;
    struct floor *f = floor_at(fl, partition), before;

    if (f->incarnation == incarnation)
        return;
    before = *f;
    fl->n_due -= wants_to_close(f) + f->purge + (f->handoff != SPLIT_HANDOFF_OVER);
    *f = (struct floor){.incarnation = incarnation, .fresh = true, .bands = before.bands};
    if (partition >= fl->n_shared) /* also without a slot: parked puts point at this floor */
        inherit(f, before.opened, before.promised, before.kept);
    if (partition >= fl->n_shared)
        f->legacy = kept_ever(&before);
    /* A random start, so that a round which remembers the count from before a restart sees a
     * change. */
    if (incarnation)
        f->entered = prng_next(&w->prng);
}

/* The row leaves its legacy to its old band. In the new one it must not count as durable, because a
 * start would not find it there. The opened floor stays, since parked puts point at it. */
static void leave_fact(struct worker *w, uint32_t partition)
{
    struct floor *f = floor_at(w->floors, partition);
    struct floor *left = &w->floors->left[ring_row(w->ring, partition)->band];

    enter(w, partition, 0);
    inherit(left, f->opened, f->promised, f->kept);
    left->feed = kept_floor_max(left->feed, f->legacy);
    f->promised = f->written = f->kept = (struct promise){0};
    f->legacy = (struct kept_floor){0};
}

/* w->ring is still the ring before, or NULL. */
static void follow_bands(struct worker *w, const struct ring *ring)
{
    for (uint32_t p = w->floors->n_shared; p < ring_wire(ring)->n_partitions; p++) {
        if (w->ring && ring_wire(w->ring)->n_rows > p - w->floors->n_shared &&
            floor_fact_number(w->ring, p) != floor_fact_number(ring, p))
            leave_fact(w, p);
        if (ring_owner(ring, p, w->n_workers) == w->index)
            floor_at(w->floors, p)->bands |= (uint64_t)1 << ring_row(ring, p)->band;
    }
}

static void want_purge(struct worker *w, uint32_t partition, uint8_t n_looks)
{
    struct floor *f = floor_at(w->floors, partition);

    w->floors->n_due += !f->purge;
    w->floors->waits[partition] |= WAITS_TO_PURGE;
    f->purge = true;
    f->dropped_only = false;
    f->purge_ms = 0;
    f->n_looks = n_looks;
    floors_look(w);
}

/* A row goes with its bucket: tidy.h. */
void floor_purge_dropped(struct worker *w, uint32_t partition)
{
    struct floor *f = partition < w->floors->n_shared ? floor_of(w, partition) : NULL;

    if (!f || f->purge || w->floors->n_dropped == 0)
        return;
    want_purge(w, partition, f->n_looks);
    f->dropped_only = true;
}

/* True if the slot's floors forget anything. */
static bool has_floor(const struct floor *f)
{
    return f->closed.hlc > 0 || f->opened.expiry_ms > 0;
}

void floor_purge(struct worker *w, uint32_t partition)
{
    struct floor *f = floor_of(w, partition);

    if (f && has_floor(f))
        want_purge(w, partition, FLOOR_LOOKS);
    floor_purge_dropped(w, partition);
}

bool floor_is_purging(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return f && ((f->purge && !f->dropped_only) || wants_to_close(f));
}

bool floor_is_uneven(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return f && f->uneven_ms > w->now_ms;
}

bool floor_wants_look(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return f && f->n_looks > 0 && (!f->purge || f->dropped_only);
}

void floor_looked(struct worker *w, uint32_t partition, const struct store_info *info)
{
    struct floor *f = floor_of(w, partition);

    if (!f || f->n_looks == 0)
        return;
    if (info->n_tombstones > 0 ||
        (info->n_expiring > 0 && info->first_end_ms <= f->opened.expiry_ms))
        want_purge(w, partition, f->n_looks - 1);
    else
        f->n_looks = 0;
}

static void take_fact(struct worker *w, const struct floor_fact *fact)
{
    struct floor *f = fact->partition < w->floors->n ? floor_at(w->floors, fact->partition) : NULL;
    bool is_ours = f && f->fresh && f->incarnation && f->incarnation == fact->incarnation;

    if (fact->partition == FLOOR_FACT_OF_BAND) {
        inherit(&w->floors->left[fact->band], fact->opened, fact->promise, fact->promise);
        w->floors->left[fact->band].feed = fact->legacy;
    }
    if (f && fact->partition >= w->floors->n_shared)
        f->legacy = kept_floor_max(f->legacy, kept_floor_max(fact->legacy, fact->feed));
    if (is_ours || (f && fact->partition >= w->floors->n_shared && (f->fresh || !f->incarnation)))
        inherit(f, fact->opened, fact->promise, fact->promise);
    if (!is_ours)
        return;
    f->closed = fact->closed;
    f->feed = fact->feed;
    f->sealed_for = fact->sealed_for;
    f->noted = true;
    if (has_floor(f))
        want_purge(w, fact->partition, FLOOR_LOOKS);
}

/* Starts each new slot of a row from the legacy of its band, unless it has a fact of its own. */
static void pass_legacy(struct worker *w, const struct ring *ring)
{
    struct floors *fl = w->floors;
    struct floor legacy[ORDER_BANDS];

    memcpy(legacy, fl->left, sizeof legacy);
    for (uint32_t p = fl->n_shared; p < ring_wire(ring)->n_partitions; p++) {
        const struct floor *f = floor_at(fl, p);
        struct kept_floor *kept = &legacy[ring_row(ring, p)->band].feed;

        inherit(&legacy[ring_row(ring, p)->band], f->opened, f->promised, f->kept);
        *kept = kept_floor_max(*kept, kept_ever(f));
    }
    for (uint32_t p = fl->n_shared; p < ring_wire(ring)->n_partitions; p++) {
        const struct wire_row *row = ring_row(ring, p);
        const struct floor *band = &legacy[row->band];
        struct floor *f = floor_at(fl, p);

        if (!f->fresh || !f->incarnation || f->noted)
            continue;
        inherit(f, band->opened, band->promised, band->kept);
        if (row->fact) /* another row may have left a kept floor in this fact */
            f->legacy = kept_floor_max(f->legacy, fl->left[row->band].feed);
        if (row->cut_epoch == row->open_epoch || ring_home(ring, p, w->node).stay != STAY_READY)
            continue;
        f->feed = band->feed;
        f->handoff = SPLIT_HANDOFF_TO_NOTE;
        fl->n_due++;
        fl->waits[p] |= WAITS_OTHERWISE;
        floors_look(w);
    }
}

static bool is_source(const struct worker *w, const struct ring *ring, uint32_t partition)
{
    const struct ring_move *move = ring_move(ring, partition);
    struct ring_home home = ring_home(ring, partition, w->node);

    return move && home.stay == STAY_READY && home.slot == move->slot;
}

int floors_recv_ring(struct worker *w, const struct ring *ring, const struct floor_fact *facts,
                     size_t n_facts)
{
    struct floors *fl = w->floors;
    uint32_t n = ring_wire(ring)->n_partitions;
    uint64_t n_dropped = bucket_ids_count(ring_wire(ring)->dropped);
    bool drops = n_dropped > fl->n_dropped;

    if (grow(w, ring_wire(ring)) < 0)
        return -ERR_NO_MEMORY;
    follow_bands(w, ring);
    for (uint32_t p = 0; p < fl->n; p++)
        enter(w, p,
              p < n && ring_owner(ring, p, w->n_workers) == w->index
                  ? ring_home(ring, p, w->node).incarnation
                  : 0);
    for (size_t i = 0; i < n_facts; i++)
        take_fact(w, &facts[i]);
    pass_legacy(w, ring);
    fl->n_dropped = n_dropped;
    floors_take_feeds(w, ring);
    for (uint32_t p = 0; p < fl->n; p++) {
        floor_at(fl, p)->fresh = false;
        floor_at(fl, p)->passes_on = p >= fl->n_shared && p < n && is_source(w, ring, p);
        if (drops)
            floor_purge_dropped(w, p);
    }
    return 0;
}

/* ---- opening, freezing, closing ------------------------------------------------------------ */

/* NULL: no memory. */
static struct store_op *write_fact(struct worker *w, uint32_t partition, uint64_t cookie,
                                   struct effects *out)
{
    const struct floor *f = floor_at(w->floors, partition);
    struct blob *bytes = blob_new(FLOOR_FACT_BYTES_MAX + STORE_META_NAME_MAX + 1);
    struct effect *e;
    size_t len;

    if (!bytes)
        return NULL;
    worker_bury(w, bytes);
    len = floor_fact_pack(&(struct floor_fact){.incarnation = f->incarnation,
                                               .opened = f->opened,
                                               .closed = purge_floor_max(f->closed, f->writing),
                                               .sealed_for = f->sealed_for,
                                               .feed = kept_floor_max(f->feed, f->feed_writing),
                                               .legacy = f->legacy,
                                               .promise = promise_max(f->promised, f->written)},
                          bytes->data);
    e = worker_emit(out, EFFECT_STORE);
    e->u.store = (struct store_op){.type = STORE_OP_META, .cookie = cookie};
    e->u.store.value = slice_of(bytes->data, len);
    e->u.store.name =
        floor_fact_name(floor_fact_number(w->ring, partition), (char *)bytes->data + len);
    return &e->u.store;
}

bool floor_note(struct worker *w, uint32_t partition, uint64_t cookie, struct effects *out)
{
    return write_fact(w, partition, cookie, out) != NULL;
}

/* A fact that only raises `high` refuses nothing, so earlier merges need not be stored first. */
bool floor_note_promise(struct worker *w, uint32_t partition, uint64_t cookie, struct effects *out)
{
    const struct floor *f = floor_at(w->floors, partition);
    struct store_op *op = write_fact(w, partition, cookie, out);

    if (op)
        op->overtakes = f->kept.term == f->promised.term;
    return op != NULL;
}

bool floor_open(struct worker *w, uint32_t partition, struct purge_floor floor, uint64_t cookie,
                struct effects *out)
{
    struct floor *f = floor_at(w->floors, partition);

    if (floor.expiry_ms > f->opened.expiry_ms && (!f->purge || f->dropped_only)) {
        want_purge(w, partition, FLOOR_LOOKS);
        f->purge_ms = w->now_ms + FLOOR_HOLLOW_MS;
    }
    f->opened = purge_floor_max(f->opened, floor);
    return floor_note(w, partition, cookie, out);
}

/* Drops our own requests for records. False: fetched records are still on their way into the
 * store. */
static bool drop_requests(struct worker *w, uint32_t partition)
{
    antientropy_freeze(w, partition);
    heal_freeze(w, partition);
    return !antientropy_is_merging(w, partition) && !heal_is_merging(w, partition);
}

bool floor_freeze(struct worker *w, uint32_t partition)
{
    struct floor *f = floor_of(w, partition);

    assert(f);
    f->frozen_ms = w->now_ms + FLOOR_FREEZE_MS;
    return drop_requests(w, partition);
}

void floor_close(struct worker *w, uint32_t partition, struct purge_floor floor)
{
    struct floor *f = floor_of(w, partition);

    if (!f || !purge_floor_covers(f->opened, floor) ||
        purge_floor_covers(purge_floor_max(f->closing, f->closed), floor))
        return;
    w->floors->n_due += !wants_to_close(f);
    w->floors->waits[partition] |= WAITS_OTHERWISE;
    f->closing = purge_floor_max(purge_floor_max(f->closing, f->closed), floor);
    drop_requests(w, partition);
    floors_look(w);
}

bool floor_is_early(const struct worker *w, uint32_t partition, struct purge_floor closed,
                    const struct wire_peer *msg)
{
    return msg->ring_epoch > ring_epoch(w->ring) &&
           !purge_floor_covers(floor_closed(w, partition), closed);
}

void floor_keep(struct worker *w, uint32_t partition, struct kept_floor kept)
{
    struct floor *f = floor_of(w, partition);

    if (!f || kept_floor_covers(kept_floor_max(f->feed_closing, f->feed), kept))
        return;
    w->floors->n_due += !wants_to_close(f);
    w->floors->waits[partition] |= WAITS_OTHERWISE;
    f->feed_closing = kept_floor_max(f->feed_closing, kept);
    drop_requests(w, partition);
    floors_look(w);
}

static void recv_closed(struct worker *w, uint32_t partition, int error)
{
    struct floors *fl = w->floors;
    struct floor *f = floor_at(fl, partition);

    if (!error && wants_to_close(f)) {
        if (w->has_feed)
            floor_settle(w, partition, f->writing.hlc);
        f->closed = purge_floor_max(f->closed, f->writing);
        f->feed = kept_floor_max(f->feed, f->feed_writing);
        f->frozen_ms = 0;
        f->uneven_ms = w->now_ms + FLOOR_PURGE_WAIT_MS;
        fl->n_due -= !wants_to_close(f);
        want_purge(w, partition, FLOOR_LOOKS);
    }
    f->writing = (struct purge_floor){0};
    f->feed_writing = (struct kept_floor){0};
    f->is_writing = false;
    fl->look_ms = error ? w->now_ms + FLOOR_AGAIN_MS : w->now_ms;
}

static void recv_purged(struct worker *w, uint32_t partition, struct floor *f, int error)
{
    struct floors *fl = w->floors;

    fl->purging = false;
    fl->look_ms = w->now_ms;
    if (f && !f->purge)
        f->uneven_ms = min_u64(f->uneven_ms, w->now_ms + FLOOR_PURGE_LAG_MS);
    if (!error || !f)
        return;
    want_purge(w, partition, f->n_looks);
    fl->look_ms = w->now_ms + FLOOR_AGAIN_MS;
}

void floors_recv_stored(struct worker *w, const struct event *in)
{
    uint64_t cookie = in->u.stored.cookie;
    uint32_t partition = (uint32_t)cookie;
    enum floor_work work = (enum floor_work)(cookie >> 32 & 3);
    struct floor *f = floor_of(w, partition);

    if (f && cookie != floor_cookie(work, partition, f->incarnation))
        f = NULL; /* of an incarnation that is gone */
    if (work == WORK_PURGE)
        usage_cache_note(w->usage, partition, 0);
    if (work == WORK_PURGE)
        recv_purged(w, partition, f, in->u.stored.error);
    else if (f && work == WORK_SPLIT_HANDOFF)
        split_handoff_recv_noted(w, partition, in->u.stored.error);
    else if (f)
        recv_closed(w, partition, in->u.stored.error);
}

/* ---- what becomes runnable ----------------------------------------------------------------- */

static void begin_close(struct worker *w, uint32_t partition, struct effects *out)
{
    struct floor *f = floor_at(w->floors, partition);

    if (f->is_writing || !drop_requests(w, partition))
        return; /* retried when that write or merge is done */
    f->writing = f->closing;
    f->feed_writing = f->feed_closing;
    f->is_writing = true;
    if (!floor_note(w, partition, floor_cookie(WORK_CLOSE, partition, f->incarnation), out))
        recv_closed(w, partition, -ERR_NO_MEMORY);
}

static void begin_purge(struct worker *w, uint32_t partition, struct effects *out)
{
    struct floors *fl = w->floors;
    struct floor *f = floor_at(fl, partition);
    struct effect *e;

    if (fl->purging)
        return;
    fl->purging = true;
    fl->next = partition + 1;
    f->purge = false;
    fl->n_due--;
    e = worker_emit(out, EFFECT_PURGE);
    e->u.purge.cookie = floor_cookie(WORK_PURGE, partition, f->incarnation);
    e->u.purge.range = ring_range(w->ring, partition);
    e->u.purge.what = (struct store_purge){.dropped = ring_wire(w->ring)->dropped};
    if (!f->dropped_only) {
        e->u.purge.what.closed = f->closed;
        e->u.purge.what.opened = f->opened;
        e->u.purge.what.feeds = fl->feeds;
        e->u.purge.what.kept = f->feed.hlc;
    }
}

/* True if the slot has something to do now. Clears the bits of what it no longer waits for. */
static bool has_work(struct worker *w, uint32_t partition)
{
    struct floors *fl = w->floors;
    const struct floor *f = floor_at(fl, partition);

    if (f->handoff != SPLIT_HANDOFF_OVER || wants_to_close(f))
        return true;
    fl->waits[partition] = f->purge ? WAITS_TO_PURGE : 0;
    /* A slot that is being filled is purged afterwards: it would keep all others waiting. */
    return f->purge && f->purge_ms <= w->now_ms && !fill_is_under_way(w, partition);
}

bool floors_drain(struct worker *w, struct effects *out)
{
    struct floors *fl = w->floors;

    if (fl->look_ms > w->now_ms || w->stopping)
        return true;
    fl->look_ms = fl->n_due > 0 ? w->now_ms + FLOOR_AGAIN_MS : UINT64_MAX;
    for (uint32_t i = 0, p = fl->next; i < fl->n && fl->n_due > 0; i++, p++) {
        struct floor *f;

        p = p < fl->n ? p : 0;
        if (fl->waits[p] <= (fl->purging ? WAITS_TO_PURGE : 0) || !has_work(w, p))
            continue;
        f = floor_at(fl, p);
        if (!worker_room(w, out)) {
            fl->look_ms = w->now_ms;
            return false;
        }
        if (f->handoff != SPLIT_HANDOFF_OVER)
            split_handoff_go_on(w, p, floor_cookie(WORK_SPLIT_HANDOFF, p, f->incarnation), out);
        else if (wants_to_close(f))
            begin_close(w, p, out);
        else
            begin_purge(w, p, out);
    }
    return true;
}

/* ---- life ---------------------------------------------------------------------------------- */

int floors_init(struct worker *w)
{
    w->floors = calloc(1, sizeof *w->floors);
    if (!w->floors)
        return -ERR_NO_MEMORY;
    w->floors->look_ms = UINT64_MAX;
    return 0;
}

void floors_deinit(struct worker *w)
{
    struct floors *fl = w->floors, *older;

    while (fl) {
        older = fl->older;
        for (size_t i = 0; i < LIMIT_PARTITIONS_MAX / FLOOR_BLOCK; i++)
            free(fl->blocks[i]);
        free(fl->list);
        free(fl);
        fl = older;
    }
}
