/* antientropy_pull: fetches the records that differ, in the leaves that a comparison has found.
 *
 * For some leaves at a time: read our own records, send the other slot their keys and versions, and
 * merge its reply, which holds the records that we lack or have in a lower version. A request
 * covers a range of store keys and lists at most LIMIT_PULL_KNOWN records. A reply may stop early
 * at its limit of bytes, and the next request continues there. So a leaf may be of any size.
 *
 * A leaf whose digest is 0 is empty here, and is not read. A record of ours that fails its checksum
 * is not listed, so the other slot sends its own; the store decides whether that may replace ours.
 *
 * A full store refuses everything but deletions and hollow records. So after a refusal only those
 * are requested for a while, and a comparison that fills a slot ends.
 *
 * A strong record may be a write that only a minority has, and must not spread behind its leader's
 * back. So a READY slot stores it only after the leader has said that this very version is chosen.
 * If an older one is, the leader writes that anew, which ends the difference too.
 *
 * The replacement of a lost slot does the same if there are five replicas or more, because it reads
 * only a majority of them. Its copy could otherwise give an old write its majority, while a slot
 * that it has not read holds a newer one. Readers would see the old write, and then lose it.
 *
 * A fill fetches a whole slot. Through the log each record would be written three times, and synced
 * beside clients' writes; so large replies are loaded in one piece (store.h). The few records
 * fetched from a sealed source go through the log, which is quicker for them.
 */
#include "proto/base/number.h"
#include "server/core/record/intent.h"
#include "server/core/record/records.h"
#include "server/core/report/usage_cache.h"
#include "server/core/seam/strong_repair_queue.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/fill.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"
#include "storage/merge.h"
#include <assert.h>

/* Merges given to the store by one unit of work. */
#define MERGES_AT_ONCE 16u

/* ---- leaves and tokens --------------------------------------------------------------------- */

/* The index of the token's leaf in s->arcs, searched from `from` on; n_arcs if it is not there. */
static uint32_t index_of_token(const struct worker *w, const struct comparison *s, uint64_t token,
                               uint32_t from)
{
    for (uint32_t i = from; i < s->n_arcs; i++) {
        struct store_range leaf = ring_leaf_range(w->ring, s->partition, s->arcs[i], s->arcs[i]);

        if (token <= leaf.last)
            return token >= leaf.first ? i : s->n_arcs;
    }
    return s->n_arcs;
}

/* ---- reading our own ----------------------------------------------------------------------- */

static bool knows_nothing_of(const struct comparison *s, uint32_t index)
{
    return !s->row && ((const uint64_t *)(const void *)s->leaves->data)[s->arcs[index]] == 0;
}

static bool may_take(const struct comparison *s, uint32_t index)
{
    return index < s->n_arcs && index - s->pull.at < LIMIT_PULL_LEAVES;
}

static void emit_scan(struct worker *w, struct comparison *s, struct effects *out)
{
    struct pull *p = &s->pull;
    struct effect *e = worker_emit_scan(out, comparison_cookie(w, s, 0), place_slice(&p->scanned));

    comparison_move(s, COMPARISON_SCAN);
    e->u.scan.what.range = s->row ? antientropy_row_interval(s)
                                  : ring_leaf_range(w->ring, s->partition, s->arcs[p->scan_at],
                                                    s->arcs[p->scan_end - 1]);
}

/* Scans the next run of adjacent leaves, or sends the request if it has all its leaves. */
static void scan_next(struct worker *w, struct comparison *s, struct effects *out)
{
    struct pull *p = &s->pull;

    while (may_take(s, p->scan_at) && p->scanned.len == 0 && knows_nothing_of(s, p->scan_at))
        p->scan_at++;
    if (!may_take(s, p->scan_at)) {
        p->end = p->scan_at;
        comparison_gate(w, s, COMPARISON_PULL, out);
        return;
    }
    p->scan_end = p->scan_at + 1;
    while (may_take(s, p->scan_end) && s->arcs[p->scan_end] == s->arcs[p->scan_end - 1] + 1)
        p->scan_end++;
    emit_scan(w, s, out);
}

static void begin_question(struct worker *w, struct comparison *s, struct effects *out)
{
    struct pull *p = &s->pull;

    p->n_known = 0;
    p->until.len = 0;
    p->scan_at = p->at;
    p->scanned = p->after;
    scan_next(w, s, out);
}

void pull_start(struct worker *w, struct comparison *s, struct effects *out)
{
    struct pull *p = &s->pull;

    s->differs = true;
    if (!p->known_blob)
        p->known_blob = blob_new(LIMIT_PULL_KNOWN * sizeof *p->known);
    if (!p->known_blob) {
        comparison_end(w, s, COMPARISON_FAILED);
        return;
    }
    p->known = (struct wire_known *)(void *)p->known_blob->data;
    pull_go_on(w, s, out);
}

/* ---- pace ---------------------------------------------------------------------------------- */

/* Fills and repairs have separate rates. */
static uint64_t *share_of(struct worker *w, const struct comparison *s)
{
    return s->filling ? &w->antientropy->fill_us : &w->antientropy->pull_us;
}

static bool is_ahead(const struct worker *w, uint64_t spent_us)
{
    return spent_us > (w->now_ms + ANTIENTROPY_AHEAD_MS) * 1000;
}

/* Charges bytes to the rate, in microseconds: a small reply is worth less than a millisecond. */
static void charge(struct worker *w, const struct comparison *s, uint64_t bytes)
{
    uint64_t now_us = w->now_ms * 1000, *spent_us = share_of(w, s);

    *spent_us = (*spent_us > now_us ? *spent_us : now_us) + bytes * 1000000 / s->pull.rate;
}

/* Lets resting fills go on sooner, after fill_us was lowered. */
static void wake_fills(struct worker *w)
{
    struct antientropy *a = w->antientropy;
    uint64_t until_ms = (a->fill_us + 999) / 1000;

    for (uint32_t i = 0; i < a->n_entries; i++) {
        struct comparison *s = &a->comparisons[i];

        if (s->stage == COMPARISON_REST && s->filling && s->until_ms > until_ms)
            s->until_ms = until_ms;
    }
}

bool antientropy_fills_rest(const struct worker *w)
{
    return is_ahead(w, w->antientropy->fill_us);
}

static bool is_copy(const struct comparison *s)
{
    return s->stage != COMPARISON_FREE && s->filling && !s->sealed;
}

bool antientropy_has_copies(const struct worker *w)
{
    for (uint32_t i = 0; i < w->antientropy->n_entries; i++)
        if (is_copy(&w->antientropy->comparisons[i]))
            return true;
    return false;
}

/* Descending the tree does not count as copying: it costs next to nothing. */
bool antientropy_is_copying(const struct worker *w)
{
    for (uint32_t i = 0; i < w->antientropy->n_entries; i++) {
        const struct comparison *s = &w->antientropy->comparisons[i];

        if (is_copy(s) && (s->stage == COMPARISON_GATE
                               ? s->gate_stage == COMPARISON_PULL
                               : s->stage >= COMPARISON_SCAN && s->stage != COMPARISON_REST))
            return true;
    }
    return false;
}

void antientropy_copy_on(struct worker *w, uint64_t ms)
{
    for (uint32_t i = 0; i < w->antientropy->n_entries; i++) {
        struct comparison *s = &w->antientropy->comparisons[i];

        if (is_copy(s)) /* the hush does not count towards FILL_QUICK_MS */
            s->begun_ms = s->begun_ms + ms < w->now_ms ? s->begun_ms + ms : w->now_ms;
    }
    wake_fills(w);
}

void antientropy_share_anew(struct worker *w)
{
    w->antientropy->fill_us = w->now_ms * 1000;
    wake_fills(w);
}

/* Charges a fill's request before it is sent. All resting comparisons resume at the same moment,
 * and would otherwise together request many times what the rate allows. */
static void pay_ahead(struct worker *w, struct comparison *s)
{
    s->pull.rate = s->filling ? fill_bytes_per_s(w) : ANTIENTROPY_BYTES_PER_S;
    s->pull.bytes_max = s->filling && !s->sealed ? FILL_QUESTION_BYTES : 0;
    charge(w, s, s->pull.bytes_max);
}

/* Corrects the advance charge to the bytes that the reply brought. */
static void settle(struct worker *w, struct comparison *s, uint64_t bytes)
{
    uint64_t paid = s->pull.bytes_max, *spent_us = share_of(w, s), back_us;

    s->pull.bytes_max = 0;
    if (bytes >= paid) {
        charge(w, s, bytes - paid);
        return;
    }
    back_us = (paid - bytes) * 1000000 / s->pull.rate;
    *spent_us -= back_us < *spent_us ? back_us : *spent_us;
    wake_fills(w);
}

bool comparison_is_hurried(const struct worker *w, const struct comparison *s)
{
    return s->filling ? s->sealed || fill_lags(w, s->partition) || fill_is_hurried(w) : s->urgent;
}

/* Under load, requests go out one at a time, in the order in which they have come here. So their
 * replies, each of which takes a turn, do not arrive together. */
static bool waits_for_share(struct worker *w, struct comparison *s)
{
    struct antientropy *a = w->antientropy;
    uint64_t at_ms =
        max_u64(scheduler_next_ms(&w->scheduler, WORK_STREAMING, w->now_ms), a->ask_ms + 1);

    if (s->pull.has_waited || comparison_is_hurried(w, s) ||
        !scheduler_is_busy(&w->scheduler, w->now_ms))
        return false;
    s->pull.has_waited = true;
    s->until_ms = a->ask_ms = at_ms;
    return at_ms > w->now_ms;
}

void pull_go_on(struct worker *w, struct comparison *s, struct effects *out)
{
    uint64_t spent_us = *share_of(w, s);

    if (s->pull.at >= s->n_arcs && s->row) {
        antientropy_row_part_done(w, s, out);
        return;
    }
    if (s->pull.at >= s->n_arcs) {
        s->whole = true;
        comparison_end(w, s, COMPARISON_DIFFERED);
        return;
    }
    if (s->filling && !s->sealed && fill_is_hushed(w)) {
        comparison_move(s, COMPARISON_REST);
        s->until_ms = w->fills->hush_until_ms;
        return;
    }
    if (!s->sealed && is_ahead(w, spent_us)) {
        comparison_move(s, COMPARISON_REST);
        s->until_ms = (spent_us + 999) / 1000;
        return;
    }
    if (waits_for_share(w, s)) {
        comparison_move(s, COMPARISON_REST);
        return;
    }
    if (s->row && antientropy_row_cuts_rest(w, s, out))
        return;
    s->pull.has_waited = false;
    pay_ahead(w, s);
    begin_question(w, s, out);
}

/* ---- what we have -------------------------------------------------------------------------- */

/* Lists a record of ours in the request. False: the request is full, and ends with the previous
 * one. */
static bool tell_record(struct worker *w, struct comparison *s, const struct wire_record *r)
{
    struct pull *p = &s->pull;
    uint64_t token = ring_token(w->ring, &r->key);

    if (floor_has_removed(w, s->partition, s->closed, r))
        return true; /* the other may have removed it already */
    if (p->n_known == LIMIT_PULL_KNOWN) {
        p->end = index_of_token(w, s, store_cursor_token(place_slice(&p->until)), p->at) + 1;
        return false;
    }
    p->known[p->n_known].key_hash = merge_key_hash(&r->key);
    p->known[p->n_known++].version = r->state.version;
    p->until.len = store_cursor_encode(token, &r->key, p->until.key);
    return true;
}

void antientropy_recv_scanned(struct worker *w, const struct event *in, struct effects *out)
{
    const struct store_page *page = in->u.scanned.page;
    uint32_t number;
    struct comparison *s = comparison_of_cookie(w, in->u.scanned.cookie, &number);
    struct pull *p;

    if (!s || s->stage != COMPARISON_SCAN)
        return;
    p = &s->pull;
    if (in->u.scanned.error == -ERR_CORRUPT && page && page->cursor_len > 0) {
        place_set(&p->scanned, slice_of(page->cursor, page->cursor_len)); /* step over it */
        heal_record(w, place_slice(&p->scanned));
        emit_scan(w, s, out);
        return;
    }
    if (in->u.scanned.error || (s->row && !comparison_holds(w, s))) { /* its keys may be gone */
        comparison_end(w, s, COMPARISON_FAILED);
        return;
    }
    s->lsn = page->lsn > s->lsn ? page->lsn : s->lsn;
    s->n_looked += page->n;
    for (size_t i = 0; i < page->n; i++)
        if (!tell_record(w, s, &page->items[i])) {
            comparison_gate(w, s, COMPARISON_PULL, out);
            return;
        }
    if (page->more) {
        place_set(&p->scanned, slice_of(page->cursor, page->cursor_len));
        emit_scan(w, s, out);
        return;
    }
    p->scan_at = p->scan_end;
    p->scanned.len = 0;
    scan_next(w, s, out);
}

/* ---- asking -------------------------------------------------------------------------------- */

void pull_ask(struct worker *w, struct comparison *s, struct effects *out)
{
    struct pull *p = &s->pull;
    struct wire_peer msg = {.type = PEER_PULL};

    if (p->n_known < LIMIT_PULL_KNOWN)
        p->until.len = 0; /* the last leaf was listed completely */
    msg.u.pull.slot = s->own_slot;
    msg.u.pull.quiet_ms = s->urgent ? 0 : ANTIENTROPY_QUIET_MS;
    msg.u.pull.leaves = s->arcs + p->at;
    msg.u.pull.n_leaves = p->end - p->at;
    msg.u.pull.after = place_slice(&p->after);
    msg.u.pull.until = place_slice(&p->until);
    if (s->row) {
        msg.u.pull.low = antientropy_row_interval(s).low;
        msg.u.pull.high = antientropy_row_interval(s).high;
    }
    msg.u.pull.known = p->known;
    msg.u.pull.n_known = p->n_known;
    msg.u.pull.filling = s->filling;
    msg.u.pull.lags = s->filling && fill_lags(w, s->partition);
    msg.u.pull.bytes_max = p->bytes_max;
    msg.u.pull.deletions = !s->filling && antientropy_is_full(w);
    if (msg.u.pull.deletions) {
        s->failed = true; /* what else differs stays */
        charge(w, s, ANTIENTROPY_DELETIONS_BYTES);
    }
    comparison_move(s, COMPARISON_PULL);
    comparison_ask(w, s, &msg, out);
}

/* Sets where the next request begins. False: the cursor makes no progress. */
static bool advance(struct worker *w, struct comparison *s, struct slice cursor)
{
    struct pull *p = &s->pull;
    uint32_t at;

    if (cursor.len == 0 && p->until.len == 0) {
        p->at = p->end;
        p->after.len = 0;
        return true;
    }
    if (cursor.len == 0)
        cursor = place_slice(&p->until);
    at = index_of_token(w, s, store_cursor_token(cursor), p->at);
    if (at >= p->end ||
        (at == p->at && p->after.len && slice_compare(cursor, place_slice(&p->after)) <= 0))
        return false;
    p->at = at;
    place_set(&p->after, cursor);
    return true;
}

/* True if all records are of our partition, and our ring has the homes of their intents. A
 * record stored elsewhere would never be found again. */
static bool records_belong(const struct worker *w, const struct comparison *s,
                           const struct wire_record *records, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (ring_locate(w->ring, &records[i].key).partition != s->partition ||
            intent_lacks_home(&records[i].state, w->ring))
            return false;
    return true;
}

/* True if the record may be stored only after its leader has found it chosen. */
static bool needs_leader(const struct comparison *s, const struct wire_record *r)
{
    return r->state.kind == STATE_STRONG && (!s->filling || s->skips_sources);
}

void pull_recv(struct worker *w, struct comparison *s, const struct wire_peer *msg,
               struct effects *out)
{
    struct pull *p = &s->pull;
    const struct wire_record *records = msg->u.pull_reply.records;
    size_t n = msg->u.pull_reply.n_records, charged = 0;
    bool asks_leader = false;

    if (msg->u.pull_reply.kept > floor_kept(w, s->partition)) { /* the reply may lack deletions */
        floor_keep(w, s->partition, (struct kept_floor){.hlc = msg->u.pull_reply.kept});
        return; /* that has ended this comparison */
    }
    if (!records_belong(w, s, records, n) || !advance(w, s, msg->u.pull_reply.cursor)) {
        comparison_end(w, s, COMPARISON_FAILED);
        return;
    }
    s->young |= msg->u.pull_reply.young;
    s->damaged |= msg->u.pull_reply.damaged;
    if (s->filling)
        fill_heard_clients(w, msg->u.pull_reply.client_ms);
    for (size_t i = 0; i < n; i++) {
        size_t size = record_bytes(&records[i]);

        if (s->filling && records[i].state.kind == STATE_STRONG)
            fill_take_promise(w, s->partition, promise_of(&records[i].state));
        asks_leader |= needs_leader(s, &records[i]);
        charged += size > ANTIENTROPY_RECORD_BYTES_MIN ? size : ANTIENTROPY_RECORD_BYTES_MIN;
    }
    settle(w, s, charged);
    if (n == 0) {
        pull_go_on(w, s, out);
        return;
    }
    p->blob = records_copy(records, n, NULL, &p->records);
    if (!p->blob) {
        comparison_end(w, s, COMPARISON_FAILED);
        return;
    }
    p->n_records = (uint32_t)n;
    p->n_emitted = 0;
    p->loads = s->filling && !s->sealed && !asks_leader && charged >= w->antientropy->load_bytes;
    comparison_move(s, COMPARISON_MERGE); /* goes on in pull_merge */
}

/* ---- merging ------------------------------------------------------------------------------- */

static void emit_merge(struct worker *w, struct comparison *s, uint32_t number, struct effects *out)
{
    const struct wire_record *r = &s->pull.records[number];
    struct effect *e = worker_emit(out, EFFECT_STORE);

    e->u.store = (struct store_op){.type = STORE_OP_MERGE,
                                   .cookie = comparison_cookie(w, s, number),
                                   .token = ring_token(w->ring, &r->key),
                                   .key = r->key,
                                   .state = r->state,
                                   .owner = s->pull.blob,
                                   /* A slot that is being filled has vouched for nothing yet: a
                                    * damaged record there counts as absent. */
                                   .heal = s->filling != 0};
    s->pull.n_merging++;
    floor_note_entry(w, s->partition, r->state.version);
}

/* True for a record that counts as removed, from a slot that has not purged it yet. It is skipped,
 * unless we hold an older record of its key, which only damage explains. */
static bool is_buried(const struct worker *w, const struct comparison *s,
                      const struct wire_record *r)
{
    uint64_t hash;

    if (!floor_has_removed(w, s->partition, s->closed, r))
        return false;
    hash = merge_key_hash(&r->key);
    for (size_t i = 0; i < s->pull.n_known; i++)
        if (s->pull.known[i].key_hash == hash)
            return false;
    return true;
}

/* Without memory for the items, the records are merged one by one. */
static void emit_load(struct worker *w, struct comparison *s, struct effects *out)
{
    struct pull *p = &s->pull;
    struct store_item *items;
    struct effect *e;
    size_t n = 0;

    p->items = blob_new(p->n_records * sizeof *items);
    p->loads = p->items != NULL;
    if (!p->loads)
        return;
    items = (struct store_item *)(void *)p->items->data;
    for (; p->n_emitted < p->n_records; p->n_emitted++) {
        const struct wire_record *r = &p->records[p->n_emitted];

        if (is_buried(w, s, r))
            continue;
        items[n++] = (struct store_item){ring_token(w->ring, &r->key), r->key, r->state};
        floor_note_entry(w, s->partition, r->state.version);
    }
    if (n == 0) {
        worker_bury(w, p->items);
        p->items = NULL;
        return;
    }
    e = worker_emit(out, EFFECT_LOAD);
    e->u.load.cookie = comparison_cookie(w, s, 0);
    e->u.load.items = items;
    e->u.load.n = n;
    p->n_merging = 1;
}

static void count_stored(struct worker *w, struct comparison *s, const struct wire_record *records,
                         size_t n)
{
    for (size_t i = 0; i < n; i++)
        w->stats.n_pulled_bytes += record_bytes(&records[i]);
    w->stats.n_pulled += n;
    s->n_pulled += n;
}

bool antientropy_is_full(const struct worker *w)
{
    return w->antientropy->full_until_ms > w->now_ms;
}

static void recv_refusal(struct worker *w, struct comparison *s, int error)
{
    struct antientropy *a = w->antientropy;
    uint32_t twice_ms = 2 * a->full_pause_ms;

    /* heal.c deals with damaged records of a READY slot. */
    s->failed |= s->filling || error != -ERR_CORRUPT;
    if (error != -ERR_NO_SPACE)
        return;
    s->no_space = true;
    if (antientropy_is_full(w))
        return;
    a->full_pause_ms = twice_ms < ANTIENTROPY_FULL_MS       ? ANTIENTROPY_FULL_MS
                       : twice_ms > ANTIENTROPY_FULL_MAX_MS ? ANTIENTROPY_FULL_MAX_MS
                                                            : twice_ms;
    a->full_until_ms = w->now_ms + a->full_pause_ms;
}

/* A load skips damaged records and does not say which. So all records are merged again one by one,
 * with `heal` set. */
static void recv_loaded(struct worker *w, struct comparison *s, int error)
{
    struct pull *p = &s->pull;

    worker_bury(w, p->items);
    p->items = NULL;
    p->loads = false;
    if (error == -ERR_CORRUPT)
        p->n_emitted = 0;
    else if (error)
        recv_refusal(w, s, error);
    else
        count_stored(w, s, p->records, p->n_records);
}

/* Merges the next record, or asks its leader first. False: too many such requests are under way. */
static bool take_next(struct worker *w, struct comparison *s, struct effects *out)
{
    struct pull *p = &s->pull;
    const struct wire_record *r = &p->records[p->n_emitted];
    int rc;

    if (!needs_leader(s, r)) {
        emit_merge(w, s, p->n_emitted++, out);
        return true;
    }
    rc = s->no_leader ? -ERR_NO_QUORUM
                      : strong_repair_ask(w, &r->key, r->state.version,
                                          comparison_cookie(w, s, p->n_emitted));
    if (rc == -ERR_FULL)
        return false;
    s->failed |= rc < 0;
    p->n_merging += rc == 0;
    s->n_settling += rc == 0;
    p->n_emitted++;
    return true;
}

/* False: no room. */
static bool merge_one_by_one(struct worker *w, struct comparison *s, struct effects *out)
{
    struct pull *p = &s->pull;

    while (p->n_emitted < p->n_records) {
        if (is_buried(w, s, &p->records[p->n_emitted])) {
            p->n_emitted++;
            continue;
        }
        if (!worker_room(w, out))
            return false;
        if (!comparison_holds(w, s)) { /* the slot that asked may be gone, and its range wiped */
            comparison_end(w, s, COMPARISON_FAILED);
            return true;
        }
        for (uint32_t i = 0; i < MERGES_AT_ONCE && p->n_emitted < p->n_records &&
                             !is_buried(w, s, &p->records[p->n_emitted]);
             i++)
            if (!take_next(w, s, out))
                return true;
    }
    return true;
}

bool pull_merge(struct worker *w, struct comparison *s, struct effects *out)
{
    struct pull *p = &s->pull;

    if (s->no_space && s->filling) {
        if (!worker_room(w, out))
            return false;
        comparison_end(w, s, COMPARISON_FAILED);
        return true;
    }
    if (p->loads && !p->items) {
        if (!worker_room(w, out))
            return false;
        if (!comparison_holds(w, s)) {
            comparison_end(w, s, COMPARISON_FAILED);
            return true;
        }
        emit_load(w, s, out);
    }
    if (!merge_one_by_one(w, s, out))
        return false;
    if (s->stage != COMPARISON_MERGE || p->n_merging > 0 || p->n_emitted < p->n_records)
        return true;
    if (!worker_room(w, out))
        return false;
    worker_bury(w, p->blob);
    p->blob = NULL;
    p->n_records = p->n_emitted = 0;
    pull_go_on(w, s, out);
    return true;
}

/* A pulled record met a damaged record of ours, which our leaf did not show. */
static void heal_pulled(struct worker *w, const struct wire_record *r)
{
    uint8_t key[STORE_CURSOR_BYTES_MAX];
    size_t len = store_cursor_encode(ring_token(w->ring, &r->key), &r->key, key);

    heal_record(w, slice_of(key, len));
}

/* Counts a merge, or a request to a leader, as ended. Returns its comparison if that goes on. */
static struct comparison *merge_ended(struct worker *w, uint64_t cookie, uint32_t *ret_number)
{
    struct comparison *s = comparison_of_cookie(w, cookie, ret_number);

    if (!s || (s->stage != COMPARISON_MERGE && s->stage != COMPARISON_DRAIN))
        return NULL;
    assert(s->pull.n_merging > 0);
    s->pull.n_merging--;
    usage_cache_note(w->usage, s->partition, 0);
    if (s->stage == COMPARISON_MERGE)
        return s;
    if (s->pull.n_merging == 0)
        comparison_drained(w, s);
    return NULL;
}

void antientropy_recv_settled(struct worker *w, uint64_t cookie, int error, struct version chosen,
                              struct effects *out)
{
    uint32_t number;
    struct comparison *s = comparison_of_cookie(w, cookie, &number);

    if (s)
        s->n_settling--;
    s = merge_ended(w, cookie, &number);
    if (!s)
        return;
    if (error || !comparison_holds(w, s))
        s->failed = s->no_leader = true;
    else if (version_compare(chosen, s->pull.records[number].state.version) == 0)
        emit_merge(w, s, number, out);
    else if (!s->filling) /* a fill can do without: a majority of the other slots has the key */
        s->young = true;  /* a newer one is chosen, and may be on its way here */
}

/* A comparison that has ended no longer has its records. Only fills load. */
static void note_stored(struct worker *w, uint64_t cookie)
{
    uint32_t number;
    const struct comparison *s = comparison_of_cookie(w, cookie, &number);

    if (s && s->stage == COMPARISON_DRAIN) {
        journal_note_gap(w, s->partition);
    } else if (s && s->stage == COMPARISON_MERGE && !s->pull.items) {
        const struct wire_record *r = &s->pull.records[number];

        journal_note(w, s->partition, ring_token(w->ring, &r->key), &r->key, &r->state);
    }
}

void antientropy_recv_stored(struct worker *w, const struct event *in)
{
    struct comparison *s;
    uint32_t number;

    if (w->has_feed && !in->u.stored.error && in->u.stored.outcome == OUTCOME_STORED)
        note_stored(w, in->u.stored.cookie);
    s = merge_ended(w, in->u.stored.cookie, &number);
    if (!s)
        return;
    if (s->pull.items) {
        recv_loaded(w, s, in->u.stored.error);
        return;
    }
    assert(number < s->pull.n_records);
    if (in->u.stored.error)
        recv_refusal(w, s, in->u.stored.error);
    else
        count_stored(w, s, &s->pull.records[number], 1);
    if (in->u.stored.error == -ERR_CORRUPT)
        heal_pulled(w, &s->pull.records[number]);
}

void pull_free(struct worker *w, struct comparison *s)
{
    worker_bury(w, s->pull.blob);
    worker_bury(w, s->pull.items);
    worker_bury(w, s->pull.known_blob);
    s->pull = (struct pull){0};
}
