/* replica_scan: a slot's side of a scan: returns one page. That is a single read of the store,
 * which bounds the work.
 *
 * The records of one partition key are contiguous, so the store reads just the range, in either
 * direction. The same goes for the store keys that a select names. Otherwise it reads all records
 * of the partition, and those outside the range are dropped here. The reply's cursor says how far
 * the store has read, so even an empty page advances the scan.
 *
 * Records are dropped by key only. Tombstones and expired records are sent like any other: another
 * slot may have missed them, and its older value would win the merge. The exceptions are a feed's
 * catch-up (../request/feed_catch_up.h), which also filters by timestamp, and a query
 * (query_filter.h).
 */
#include "server/core/record/records.h"
#include "server/core/replica/query_filter.h"
#include "server/core/replica/replica.h"
#include "server/core/report/gauge.h"
#include "server/core/seam/scan_deadline.h"
#include "server/core/upkeep/antientropy.h"
#include "server/core/upkeep/feed_journal.h"
#include "server/core/upkeep/floor.h"
#include "server/core/upkeep/heal.h"

#include <assert.h>

/* A request for a range, kept in pending.bytes while the store reads. */
struct scan_wish {
    struct range range;
    bool brief;
    uint64_t feed, since;             /* of a catch-up; else 0 */
    struct wire_place place;          /* as it was before the read */
    struct query_filter_by_index via; /* the stamps above `since` */
    uint8_t low[STORE_CURSOR_BYTES_MAX], high[STORE_CURSOR_BYTES_MAX];
    uint8_t bytes[]; /* of the range */
};

_Static_assert(offsetof(struct blob, data) % _Alignof(struct scan_wish) == 0,
               "the bytes of a blob are aligned for a wish");

static struct scan_wish *wish_of(const struct pending *p)
{
    return p->bytes ? (struct scan_wish *)(void *)p->bytes->data : NULL;
}

static bool wish_keep(struct pending *p, const struct wire_peer *msg)
{
    struct scan_wish *wish;

    p->bytes = blob_new(sizeof(*wish) + scan_range_bytes(&msg->u.scan.range));
    wish = wish_of(p);
    if (!wish)
        return false;
    wish->range = scan_range_copy(&msg->u.scan.range, wish->bytes);
    wish->brief = msg->u.scan.brief && !msg->u.scan.sieve;
    wish->feed = msg->u.scan.feed;
    wish->since = msg->u.scan.since;
    return true;
}

/* Notes where the slot stands in the journal. 0, or why it serves no catch-up now. */
static int take_place(struct worker *w, const struct pending *p, const struct wire_peer *msg)
{
    struct wire_place *place = &wish_of(p)->place;
    uint32_t partition = msg->replica.partition;
    int err = worker_feed_refusal(w, msg->u.scan.bucket, msg->u.scan.feed, msg->ring_epoch);

    if (err)
        return err;
    if (replica_has_copies_landing(w, partition)) /* a fill's loads are not in the journal */
        return ERR_NOT_YET;
    if (!journal_open(w))
        return ERR_NO_MEMORY;
    *place = (struct wire_place){.journal = w->journal->id,
                                 .tenure = journal_tenure(w, partition),
                                 .settled = floor_settled(w, partition),
                                 .kept = floor_kept(w, partition),
                                 .timeline = timeline_of(w, partition)};
    place->position = journal_position(w);
    return 0;
}

/* Answers a catch-up that fails or only probes. False: its page is to be read. */
static bool catch_up_ends(struct worker *w, struct pending *p, const struct wire_peer *msg,
                          struct effects *out)
{
    int err = take_place(w, p, msg);
    struct wire_peer reply;

    if (!err && !msg->u.scan.probes)
        return false;
    replica_reply_init(w, &reply, PEER_SCAN_REPLY, p->id, &p->replica, err);
    if (!err)
        reply.u.scan_reply.place = wish_of(p)->place;
    pending_answer(w, p, &reply, 0, out);
    return true;
}

/* Narrows a scan to the store keys of the wish's partition key and sort keys. */
static void narrow_to_key(const struct pending *p, struct store_scan *what)
{
    struct scan_wish *wish = wish_of(p);
    struct key key = {p->bucket, wish->range.key, wish->range.from};

    if (!bucket_is_own(p->bucket))
        what->range = (struct store_range){.first = p->token, .last = p->token};
    what->reverse = wish->range.reverse;
    what->low = slice_of(wish->low, store_cursor_encode(p->token, &key, wish->low));
    key.sort = wish->range.to;
    what->high = slice_of(wish->high, store_cursor_encode(p->token, &key, wish->high));
    if (wish->range.to.len == 0)
        what->high = scan_range_prefix_end(what->high, wish->high);
}

static void narrow_to_select(const struct pending *p, const struct wire_scan *scan,
                             struct store_scan *what)
{
    struct scan_wish *wish = wish_of(p);

    slice_put(wish->low, scan->low);
    slice_put(wish->high, scan->high);
    what->reverse = wish->range.reverse;
    what->low = slice_of(wish->low, scan->low.len);
    what->high = slice_of(wish->high, scan->high.len);
}

/* 0, or why no page can be read for the request. */
static int refusal_of(const struct wire_scan *scan)
{
    const struct range *range = &scan->range;
    struct key longest = {scan->bucket, range->key,
                          range->from.len > range->to.len ? range->from : range->to};

    if (scan->is_unknown)
        return ERR_UNSUPPORTED;
    return range->key.len > 0 && order_key_fault(&longest) ? ERR_BAD_REQUEST : 0;
}

static void count_request(struct worker *w, const struct wire_peer *msg, uint64_t token,
                          const struct key *key)
{
    const struct wire_scan *scan = &msg->u.scan;
    struct slice end = scan->range.reverse ? scan->high : scan->low;

    if (key->partition.len > 0)
        gauge_note(w, msg->replica.partition, token, key);
    else
        gauge_note_scan(w, msg->replica.partition, scan->cursor.len > 0 ? scan->cursor : end);
}

static void narrow(const struct pending *p, const struct wire_scan *scan, struct store_scan *what)
{
    struct scan_wish *wish = wish_of(p);

    if (scan->page_bytes && scan->page_bytes < LIMIT_SCAN_PAGE_BYTES)
        what->bytes_max = scan->page_bytes;
    if (!wish)
        return;
    if (scan->range.key.len > 0)
        narrow_to_key(p, what);
    else if (scan->low.len > 0)
        narrow_to_select(p, scan, what);
    if (wish->since) {
        wish->via.via.n = 0;
        query_filter_by_stamps(&wish->via, p->bucket, wish->since);
        what->via = &wish->via.via;
    }
}

static void read_page(struct worker *w, struct pending *p, const struct wire_scan *scan,
                      struct effects *out)
{
    struct store_scan what = {.range = ring_range(w->ring, p->replica.partition),
                              .cursor = scan->cursor,
                              .bytes_max = LIMIT_SCAN_PAGE_BYTES};
    struct effect *e;

    narrow(p, scan, &what);
    p->work = p->sieve ? WORK_QUERY : scan->feed == FEED_OF_WORKER ? WORK_INDEX : WORK_CLASSES;
    if (p->work == WORK_CLASSES && !ring_hides(w->ring, p->bucket))
        scheduler_note_request(&w->scheduler, w->now_ms, 1);
    p->overdue_ms = p->sieve ? UINT64_MAX : 0; /* an index's build waits at its coordinator */
    e = worker_emit_scan(out, pending_cookie(w, p), scan->cursor);
    e->u.scan.what = what;
    if (p->sieve) {
        e->u.scan.n_max = query_filter_narrow(query_filter_of(p), &e->u.scan.what);
        return;
    }
    if (what.low.len > 0 && scan->limit && scan->limit < LIMIT_SCAN_PAGE_RECORDS)
        e->u.scan.n_max = scan->limit;
}

void replica_scan(struct worker *w, struct addr from, const struct wire_peer *msg,
                  uint64_t until_ms, struct effects *out)
{
    struct key key = {.bucket = msg->u.scan.bucket, .partition = msg->u.scan.range.key};
    uint64_t token = 0;
    struct pending *p;
    int err = refusal_of(&msg->u.scan);

    if (err) {
        replica_refuse(w, from, msg, err, out);
        return;
    }
    if (key.partition.len && !replica_locate(w, from, msg, &key, out, &token))
        return;
    p = pending_new(w, PENDING_SCAN, from, msg);
    if (!p) {
        replica_refuse(w, from, msg, ERR_OVERLOADED, out);
        return;
    }
    if (msg->u.scan.is_range && !wish_keep(p, msg)) {
        pending_refuse(w, p, ERR_NO_MEMORY, out);
        return;
    }
    if (msg->u.scan.is_range && msg->u.scan.feed && catch_up_ends(w, p, msg, out))
        return;
    if (msg->u.scan.is_range && msg->u.scan.sieve && (err = query_filter_new(w, msg, &p->sieve))) {
        pending_refuse(w, p, err, out);
        return;
    }
    w->n_served[msg->replica.partition]++;
    if (ring_row(w->ring, msg->replica.partition))
        count_request(w, msg, token, &key);
    p->token = token;
    p->digest = msg->u.scan.digest;
    p->bucket = msg->u.scan.bucket;
    p->until_ms = until_ms;
    read_page(w, p, &msg->u.scan, out);
}

uint64_t replica_scan_deadline_ms(struct worker *w, uint64_t cookie)
{
    const struct pending *p = pending_of(w, cookie);

    return p && p->kind == PENDING_SCAN && p->until_ms ? p->until_ms : UINT64_MAX;
}

/* Moves the wanted records to the front, and returns their number. */
static size_t sift(const struct pending *p, struct wire_record *records, size_t n)
{
    const struct scan_wish *wish = wish_of(p);
    size_t n_kept = 0;

    if (!wish || (wish->range.key.len > 0 && !wish->brief && !wish->since))
        return n;
    for (size_t i = 0; i < n; i++) {
        if (records[i].key.bucket != p->bucket || !scan_range_has(&wish->range, &records[i].key))
            continue;
        if (wish->since && state_stamp(&records[i].state) <= wish->since &&
            !records[i].state.intent)
            continue;
        records[n_kept] = records[i];
        if (wish->brief && !records[i].state.hollow)
            records[n_kept].state.value = state_brief_value(&records[i].state);
        n_kept++;
    }
    return n_kept;
}

/* Copies the page of a reply that must wait. 0, or the error to reply with. Refusing a page until
 * it is durable would not work: under constant writes, some record is always not durable yet. */
static int gate_page(struct worker *w, struct pending *p, struct wire_peer *reply)
{
    const struct wire_record *records = reply->u.scan_reply.records;
    size_t n = reply->u.scan_reply.n_records;

    if (!pending_gate_takes(w, p, records_size(records, n)))
        return ERR_NOT_YET;
    worker_bury(w, p->bytes);
    p->bytes = records_copy(records, n, &reply->u.scan_reply.cursor, &reply->u.scan_reply.records);
    return p->bytes ? 0 : ERR_NO_MEMORY;
}

/* The latest strong stamp that the slot has taken, unless the reply's clock covers it. */
static uint64_t high_of(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return f && f->promised.high > w->clock.last && ring_wire(w->ring)->level >= LEVEL_SCAN_HIGH
               ? f->promised.high
               : 0;
}

void replica_scan_scanned(struct worker *w, struct pending *p, const struct event *in,
                          struct effects *out)
{
    const struct store_page *page = in->u.scanned.page;
    const struct scan_wish *wish = wish_of(p);
    int err = pending_check_read(w, p, in->u.scanned.error);
    struct wire_peer reply;

    if (!err && wish && wish->feed)
        err = worker_feed_refusal(w, p->bucket, wish->feed, 0);
    if (err == ERR_CORRUPT && page && page->cursor_len > 0)
        heal_record(w, slice_of(page->cursor, page->cursor_len));
    if (err == ERR_CORRUPT)
        pending_tell_damaged(w, p, out);
    if (pending_gives_up(w, p, err, out))
        return;
    assert(page);
    replica_reply_init(w, &reply, PEER_SCAN_REPLY, p->id, &p->replica, 0);
    if (w->has_strong && ring_bucket_is_strong(w->ring, p->bucket)) {
        heal_note_page(w, p->until_ms);
        reply.u.scan_reply.high = high_of(w, p->replica.partition);
    }
    reply.u.scan_reply.records = page->items;
    reply.u.scan_reply.n_records = sift(p, page->items, page->n);
    reply.u.scan_reply.floor = floor_closed(w, p->replica.partition);
    reply.u.scan_reply.is_range = wish != NULL;
    if (wish && wish->feed) {
        reply.u.scan_reply.place = wish->place;
        reply.u.scan_reply.place.kept = floor_kept(w, p->replica.partition);
    }
    if (page->more)
        reply.u.scan_reply.cursor = slice_of(page->cursor, page->cursor_len);
    if (p->sieve)
        query_filter_run(w, query_filter_of(p), page->items, page->is_sifted, &reply.u.scan_reply);
    w->turns.piece.goes_on |= reply.u.scan_reply.cursor.len > 0;
    if (p->digest && p->digest == records_digest(page->items, reply.u.scan_reply.n_records)) {
        reply.u.scan_reply.confirmed = p->digest; /* ../request/scan_confirm.h */
        reply.u.scan_reply.n_records = 0;
    }
    err = page->lsn > w->durable_lsn ? gate_page(w, p, &reply) : 0;
    if (err)
        pending_refuse(w, p, err, out);
    else
        pending_answer(w, p, &reply, page->lsn, out);
}
