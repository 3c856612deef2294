/* coordinator_scan: answers a client's scan with one page, merged from W slots (scan_merge.h).
 *
 * A scan is of a partition or of one partition key. No node remembers it between pages: the cursor
 * is a store key, so any node can go on from it, whichever slots have moved or restarted meanwhile.
 * The merged page has the same limits as a slot's page (bytes, records), so it fits a frame
 * whatever the replicas send.
 *
 * A live record that is absent from another slot's page, and not above that slot's closed purge
 * floor, is a contradiction, handled as in a get. A scan writes nothing back: each key by itself is
 * as fresh as a get that started with the page, but a write that no quorum has may be in one scan
 * and not in the next.
 *
 * A scan for a range delete (every_replica) asks all slots. It needs W of them too, waits for the
 * others for half of its time, and names the nodes of those that have not answered.
 *
 * The first such scan is a probe: the range delete takes its stamp from the clock in the reply,
 * which must be above every acknowledged write. Clocks adopt the stamps of lww writes. But a strong
 * stamp may be ahead of all clocks, after a restart or a client's mark that was ahead. So the slots
 * name their latest one, and the probe waits until our clock has passed it. Replying with a later
 * time instead would delete what other partitions write until then.
 *
 * The page of a feed's catch-up is a scan too (feed_catch_up.h), and so is that of a query
 * (scan_query.h).
 *
 * In a bucket with partitions of its own, scan_route.h chooses the partition. In a list or hash
 * bucket the keys that a user may not read lie among its own. Its page is then filled in several
 * rounds, so that neither the page's end nor its cursor depends on them. Only after SCAN_ROUNDS_MAX
 * rounds, or a quarter of its time, may it end at such a key, which the edge seals.
 */
#include "server/core/record/records.h"
#include "server/core/request/coordinator.h"
#include "server/core/request/expiry.h"
#include "server/core/request/feed_catch_up.h"
#include "server/core/request/fence_check.h"
#include "server/core/request/partition_state.h"
#include "server/core/request/scan_confirm.h"
#include "server/core/request/scan_global_index.h"
#include "server/core/request/scan_query.h"
#include "server/core/request/scan_reread_keys.h"
#include "server/core/request/scan_route.h"

/* Rounds of one page: 8 MiB of each slot, and too few for op.round to wrap. */
#define SCAN_ROUNDS_MAX 32u

static void scan_reply(struct worker *w, struct op *op, struct effects *out);

/* ---- the request --------------------------------------------------------------------------- */

/* True if the key lies in what the request scans. From any other position a scan would find
 * nothing, and wrongly report the end. */
static bool key_belongs(const struct worker *w, const struct wire_request *req,
                        const struct key *key)
{
    if (req->u.scan.range.key.len > 0)
        return key->bucket == req->key.bucket && slice_equal(key->partition, req->u.scan.range.key);
    return ring_locate(w->ring, key).partition == req->u.scan.partition;
}

static bool cursor_belongs(const struct worker *w, const struct wire_request *req)
{
    uint64_t token;
    struct key key;

    if (req->u.scan.from_token)
        return token_partition(store_cursor_token(req->u.scan.cursor), req->u.scan.n_partitions) ==
               req->u.scan.partition;
    return store_cursor_decode(req->u.scan.cursor, &token, &key) == 0 &&
           ring_token(w->ring, &key) == token && key_belongs(w, req, &key);
}

static struct key after_key_of(const struct wire_request *req)
{
    return (struct key){req->key.bucket, req->u.scan.after_key, req->u.scan.after_sort};
}

static const char *place_wrong(const struct worker *w, const struct wire_request *req)
{
    const struct wire_scan_request *scan = &req->u.scan;
    uint32_t n_partitions = wire_ring_n_shared(ring_wire(w->ring));
    struct key after = after_key_of(req);
    bool of_key = scan->range.key.len > 0;

    if (bucket_is_own(req->key.bucket))
        return scan_route_wrong(req);
    if (!of_key && scan->n_partitions != n_partitions)
        return WIRE_MALFORMED "n_partitions is not that of the cluster's ring";
    if (!of_key && scan->partition >= n_partitions)
        return WIRE_MALFORMED "partition is not below n_partitions";
    if (scan->cursor.len > 0 && !cursor_belongs(w, req))
        return of_key ? WIRE_MALFORMED "cursor does not come from a page of this partition key"
                      : WIRE_MALFORMED "cursor does not come from a page of this partition";
    if (after.partition.len > 0 && !key_belongs(w, req, &after))
        return WIRE_MALFORMED "after is not a record of this partition key or partition";
    return NULL;
}

static bool is_lookup(const struct wire_request *req)
{
    return req->u.scan.question && req->u.scan.question->entries;
}

const char *scan_wrong(const struct worker *w, const struct wire_request *req)
{
    const struct wire_question *question = req->u.scan.question;
    const char *wrong = question && !req->is_inside ? scan_query_wrong(question) : NULL;
    struct lookup_room room;

    if (!wrong && is_lookup(req))
        wrong = scan_lookup_wrong(w, req);
    return wrong ? wrong
                 : place_wrong(w, is_lookup(req) ? scan_lookup_request(w, req, &room) : req);
}

static uint32_t at_most(uint32_t wanted, uint32_t limit)
{
    return wanted && wanted < limit ? wanted : limit;
}

static struct slice keep_cursor(const struct worker *w, const struct wire_request *req, uint8_t *to)
{
    struct key after = after_key_of(req);
    struct key least = {.partition = slice_str("0")}; /* no bucket has the id 0 */

    if (req->u.scan.from_token)
        return slice_of(to,
                        store_cursor_encode(store_cursor_token(req->u.scan.cursor), &least, to));
    if (after.partition.len > 0)
        return slice_of(to, store_cursor_encode(ring_token(w->ring, &after), &after, to));
    slice_put(to, req->u.scan.cursor);
    return slice_of(to, req->u.scan.cursor.len);
}

static struct order_span keys_of(const struct wire_scan_request *scan)
{
    return scan->select ? (struct order_span){scan->select->key_start, scan->select->key_end}
                        : (struct order_span){0};
}

static void take_place(const struct worker *w, struct op *op, const struct wire_request *req,
                       uint8_t *cursor)
{
    struct ring_place place = {.partition = req->u.scan.partition};

    if (op->scan.range.key.len > 0)
        place = ring_locate(w->ring, &op->key);
    op->token = place.token;
    op->partition = place.partition;
    op->scan.cursor = keep_cursor(w, req, cursor);
}

_Static_assert(offsetof(struct blob, data) % _Alignof(struct scan_route) == 0 &&
                   offsetof(struct blob, data) % _Alignof(struct op_match) == 0,
               "the bytes of a blob are aligned for an aim and a match");

/* True if a watch asks for keys that it has heard nothing of. To a follower, archiving is a drop,
 * after which it lists the dropped periods again. Only that span reaches from a bare key prefix to
 * the end of one, also in released clients (client/library/watch/watcher_drop.c). */
static bool is_listing(const struct wire_scan_request *scan)
{
    const struct wire_selection *s = scan->select;
    bool follows_drop = s && s->low.len && s->high.len && s->high.data[s->high.len - 1] == 1 &&
                        s->low.data[s->low.len - 1] != 1 && !memchr(s->low.data, 0, s->low.len);

    return scan->since->lists && !scan->since->area && !follows_drop;
}

static int take_scan(struct worker *w, struct op *op, const struct wire_request *req)
{
    const struct wire_scan_request *scan = &req->u.scan;
    bool is_own = bucket_is_own(req->key.bucket);
    size_t place_at = scan->since      ? sizeof(struct op_catch_up)
                      : scan->question ? sizeof(struct op_match)
                                       : 0;
    size_t range_at = place_at + (is_own ? sizeof(struct scan_route) : STORE_CURSOR_BYTES_MAX);
    struct order_span keys = keys_of(scan);
    uint8_t *at;

    op->scan = (struct op_scan){.is_screened = scan->is_screened && (!is_own || scan->only.len > 0),
                                .page_bytes = at_most(scan->page_bytes, LIMIT_SCAN_PAGE_BYTES),
                                .limit = at_most(scan->limit, LIMIT_SCAN_PAGE_RECORDS),
                                .gives = scan->gives,
                                .is_range = scan->is_range};
    op->heeds_marks = !req->live_only && !req->is_inside && (!scan->since || is_listing(scan));
    op->bytes = blob_new(
        range_at + scan_range_bytes(&scan->range) + scan->only.len + keys.low.len + keys.high.len +
        (scan->question ? scan->question->program.len + scan->question->exact.len : 0));
    if (!op->bytes)
        return -ERR_NO_MEMORY;
    op->charged = op->bytes->len + sizeof *op / 4;
    w->inflight_bytes += op->charged;
    op->scan.range = scan_range_copy(&scan->range, op->bytes->data + range_at);
    at = op->bytes->data + range_at + scan_range_bytes(&scan->range);
    op->scan.only = slice_keep(&at, scan->only);
    op->scan.keys.low = slice_keep(&at, keys.low);
    op->scan.keys.high = slice_keep(&at, keys.high);
    op->key = (struct key){.bucket = req->key.bucket, .partition = op->scan.range.key};
    if (scan->every_replica)
        op->all_until_ms = op->begun_ms + (op->deadline_ms - op->begun_ms + 1) / 2;
    if (scan->since) {
        op->scan.catch_up = (struct op_catch_up *)(void *)op->bytes->data;
        catch_up_take(op, scan->since);
    }
    if (scan->question) {
        op->scan.match = (struct op_match *)(void *)op->bytes->data;
        scan_query_take(op, scan, &at);
    }
    if (!is_own) {
        take_place(w, op, req, op->bytes->data + place_at);
        return 0;
    }
    op->scan.aim = (struct scan_route *)(void *)(op->bytes->data + place_at);
    scan_route_init(op->scan.aim, req);
    op->scan.aim->charged = op->charged;
    op->partition = RING_CLOSED;
    op->token = 0;
    op->epoch_round = 0;
    return 0;
}

int scan_take(struct worker *w, struct op *op, const struct wire_request *req)
{
    struct lookup_room room;
    int rc = take_scan(w, op, is_lookup(req) ? scan_lookup_request(w, req, &room) : req);

    if (rc == 0 && is_lookup(req))
        scan_lookup_take(w, op);
    return rc;
}

static void forget_pages(struct worker *w, struct op *op)
{
    for (uint32_t i = 0; i < op->entry.n_slots; i++) {
        worker_bury(w, op->scans[i].blob);
        op->scans[i] = (struct scan_answer){0};
        if (op->slots[i].phase == PHASE_DONE || op->slots[i].phase == PHASE_ASKED)
            op->slots[i].phase = PHASE_IDLE;
    }
}

static const char *route_error_text(const struct op *op, int err)
{
    if (err == ERR_UNKNOWN_BUCKET)
        return err_text(err);
    return op->scan.aim->is_dropping ? PARTITION_STATE_DROPPING : partition_state_closed_text(err);
}

bool scan_goes_on(struct worker *w, struct op *op, struct effects *out)
{
    static const struct wire_source nothing_open;
    struct wire_response res = {.u.scan.source = op->scan.catch_up ? &nothing_open : NULL};
    uint32_t partition = op->partition;
    uint64_t token = op->token;
    int err;

    if (op->scan.aim->epoch == ring_epoch(w->ring))
        return true;
    err = scan_route(w, op);
    if (op->scan.aim->met_closed && partition_state_asks_voters(w, op)) {
        op->scan.aim->epoch = 0;
        return false;
    }
    if (!err && op->partition != RING_CLOSED) {
        if (op->partition != partition || op->token != token)
            op->entry.fence = 0; /* no row has it, so a new round begins */
        return !op->scan.catch_up || !catch_up_tells_bounds(w, op, out);
    }
    if (!err && op->scan.aim->n_kept > 0) { /* only the rest of their partition was dropped */
        forget_pages(w, op);
        if (op->scan.match)
            op->scan.match->first_tally = (struct wire_tally){0};
        op->scan.aim->beyond.kind = CURSOR_NONE;
        scan_reply(w, op, out);
        return false;
    }
    if (err == ERR_ARCHIVED)
        res.error = fence_check_archived(w, op->key.bucket, op->scan.aim->archived);
    else if (err)
        res.error = (struct wire_error){.code = err,
                                        .text = slice_str(route_error_text(op, err)),
                                        .retryable = err_retryable(err)};
    else
        res.type = RESULT_SCAN;
    op_reply(w, op, &res, out);
    return false;
}

/* ---- asking -------------------------------------------------------------------------------- */

/* True if the slots' pages may hold keys that the client must not learn of. */
static bool meets_hidden(const struct op *op)
{
    return op->scan.is_screened && bucket_scheme(op->key.bucket) != SCHEME_RANGE;
}

/* True if the client gets nearly all records that a slot reads, so that its limit can be the
 * slot's. */
static bool wants_all(const struct op *op)
{
    const struct op_scan *scan = &op->scan;
    enum scheme scheme = bucket_scheme(op->key.bucket);

    if (meets_hidden(op) || scan->range.from.len > 0 || scan->range.to.len > 0)
        return false;
    return scheme == SCHEME_RANGE || (order_span_is_all(scan->keys) &&
                                      (scheme == SCHEME_LIST || scan->range.prefix.len == 0));
}

/* False: there is no memory for it. */
static bool ask_for_match(struct worker *w, const struct op *op, struct wire_scan *scan)
{
    if (!op_sieves(op)) {
        scan->brief = false;
        scan->limit = scan_lookup_limit(op);
        return true;
    }
    scan->limit = meets_hidden(op) ? 0 : op->scan.limit;
    scan->sieve = scan_query_filter(w, op);
    return scan->sieve != NULL;
}

static void scan_ask(struct worker *w, struct op *op, uint32_t slot, struct effects *out)
{
    const struct scan_route *aim = op->scan.aim;
    struct wire_peer msg;

    msg.type = PEER_SCAN;
    msg.u.scan = (struct wire_scan){
        .cursor = op->scan.cursor,
        /* A slot counts hidden records too: small pages would let the client count them. */
        .page_bytes = meets_hidden(op) ? LIMIT_SCAN_PAGE_BYTES : op->scan.page_bytes,
        .bucket = op->key.bucket,
        .digest = scan_confirm_digest(w, op, slot),
        .is_range = op->scan.is_range,
        .brief = op->scan.gives != GIVES_VALUES,
        .limit = op->scan.is_range ? op->scan.limit : 0,
        .range = op->scan.range};
    if (aim && op->scan.range.key.len == 0) {
        msg.u.scan.low = aim->asked.low;
        msg.u.scan.high = aim->asked.high;
        msg.u.scan.limit = aim->probes ? 1 : wants_all(op) ? op->scan.limit : 0;
    }
    if (op->scan.catch_up)
        catch_up_ask(op, &msg.u.scan);
    if (op->scan.match && !ask_for_match(w, op, &msg.u.scan))
        read_note_refusal(w, op, slot, ERR_NO_MEMORY);
    else
        op_ask(w, op, slot, &msg, out);
}

/* The READY slots that have not sent a page, a bit for each. */
static uint32_t slots_unheard(const struct op *op)
{
    uint32_t slots = 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (op->entry.slots[i].state == SLOT_READY && op->slots[i].phase != PHASE_DONE)
            slots |= 1u << i;
    return slots;
}

static bool has_enough(const struct worker *w, const struct op *op)
{
    uint32_t unheard = w->now_ms < op->all_until_ms ? slots_unheard(op) : 0;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        if (unheard >> i & 1 && op->slots[i].phase != PHASE_REFUSED && op_slot_reachable(w, op, i))
            return false;
    return op_tally(op).done >= op->need && !(op->required && catch_up_waits(w, op));
}

/* ---- replying ------------------------------------------------------------------------------ */

/* See get_contradiction in coordinator_get.c. */
static void scan_contradiction(struct worker *w, struct op *op, struct effects *out)
{
    if (op->reread) {
        worker_trace(out, TRACE_CONTRADICTION, op->partition, 0);
        op_reply_error(w, op, ERR_CORRUPT, out);
        return;
    }
    op->reread = true;
    op->round++;
    forget_pages(w, op);
    read_review(w, op, scan_ask, out);
}

static bool needs_another_round(const struct worker *w, const struct op *op,
                                const struct scan_merged *page)
{
    return op->scan.aim && !op->scan.catch_up && meets_hidden(op) && page->is_short &&
           op->scan.aim->n_rounds < SCAN_ROUNDS_MAX &&
           w->now_ms < op->begun_ms + (op->deadline_ms - op->begun_ms) / 4;
}

/* Keeps the page in place of the slots' pages, and asks for what lies behind it. */
static void read_on(struct worker *w, struct op *op, const struct scan_merged *page,
                    struct effects *out)
{
    struct scan_route *aim = op->scan.aim;

    worker_bury(w, op->scan.kept);
    op->scan.kept = records_copy(page->records, page->n, NULL, &aim->kept);
    aim->n_kept = page->n;
    aim->n_rounds++;
    aim->unheard |= slots_unheard(op);
    forget_pages(w, op);
    w->inflight_bytes -= op->charged - aim->charged;
    op->charged = aim->charged;
    if (!op->scan.kept || !op_charge(w, op, op->scan.kept->len)) {
        op_reply_error(w, op, op->scan.kept ? ERR_OVERLOADED : ERR_NO_MEMORY, out);
        return;
    }
    scan_route_move(aim, slice_of(page->cursor, page->cursor_len));
    op->reread = false;
    op->round++;
    coordinator_review(w, op, out); /* aim and slots must come from one ring */
}

/* The bytes of a reply, which last until the next step. */
struct scan_room {
    uint8_t cursor[STORE_CURSOR_BYTES_MAX];
    char unheard[OP_NAMES_BYTES];
    struct wire_record records[];
};

static struct scan_room *room_new(struct worker *w, const struct op *op)
{
    size_t n = op->scan.aim ? op->scan.aim->n_kept : 0;
    struct blob *blob;

    for (uint32_t i = 0; i < op->entry.n_slots; i++)
        n += op->scans[i].n;
    blob = blob_new(sizeof(struct scan_room) + n * sizeof(struct wire_record));
    worker_bury(w, blob);
    return blob ? (struct scan_room *)(void *)blob->data : NULL;
}

_Static_assert(offsetof(struct blob, data) % _Alignof(struct scan_room) == 0,
               "the bytes of a blob are aligned for records");

static void scan_reply(struct worker *w, struct op *op, struct effects *out)
{
    struct wire_response res = {.type = RESULT_SCAN};
    struct scan_room *room;
    struct scan_merged page;
    uint32_t unheard;

    if (op->scan.catch_up && !catch_up_goes_on(w, op, out))
        return;
    room = room_new(w, op);
    if (!room) {
        op_reply_error(w, op, ERR_NO_MEMORY, out);
        return;
    }
    page = (struct scan_merged){.records = room->records, .cursor = room->cursor};
    scan_merge(w, op, &page);
    if (page.unjudged) {
        expiry_refuse(w, op, out);
        return;
    }
    if (page.dead) {
        scan_contradiction(w, op, out);
        return;
    }
    if (op->scan.match) {
        op->scan.match->n_stale = page.n_passed;
        scan_query_count(w, op, slice_of(page.cursor, page.cursor_len),
                         page.n - (op->scan.aim ? op->scan.aim->n_kept : 0));
    }
    if (needs_another_round(w, op, &page)) {
        read_on(w, op, &page, out);
        return;
    }
    if (page.n_places > 0) {
        scan_resolve_start(w, op, &page, out);
        return;
    }
    if (op->scan.match) {
        scan_query_reply(w, op, page.records, page.n, slice_of(page.cursor, page.cursor_len), out);
        return;
    }
    unheard = slots_unheard(op) | (op->scan.aim ? op->scan.aim->unheard : 0);
    op_name_nodes(w, op, op->all_until_ms ? unheard : 0, room->unheard);
    res.u.scan.records = page.records;
    res.u.scan.n_records = op->scan.gives == GIVES_COUNT ? 0 : page.n;
    res.u.scan.count = op->scan.gives == GIVES_COUNT ? (uint32_t)page.n : 0;
    res.u.scan.cursor = slice_of(page.cursor, page.cursor_len);
    res.u.scan.unheard = slice_str(room->unheard);
    res.u.scan.source = op->scan.catch_up ? &op->scan.catch_up->source : NULL;
    op_reply(w, op, &res, out);
}

/* True for a strong stamp that our clock has yet to pass. One from a wrong clock does not count:
 * the client deletes such records without a stamp. */
static bool is_ahead(const struct worker *w, uint64_t stamp)
{
    return stamp >= clock_told(&w->clock, w->wall_ms) &&
           stamp <= clock_latest(&w->clock, w->wall_ms);
}

static void reply_or_wait(struct worker *w, struct op *op, struct effects *out)
{
    uint64_t high = op->scan.high;

    if (high && is_ahead(w, high))
        op_arm(w, op, w->now_ms + version_wall_ms(high - clock_told(&w->clock, w->wall_ms)) + 1);
    else
        scan_reply(w, op, out);
}

/* ---- answers ------------------------------------------------------------------------------- */

static int scan_keep(struct worker *w, struct op *op, struct scan_answer *answer,
                     const struct wire_scan_reply *page)
{
    const struct wire_record *records = page->records;
    size_t n = page->n_records;

    worker_bury(w, answer->blob); /* an earlier page of this slot */
    *answer = (struct scan_answer){.n = n, .cursor = page->cursor, .floor = page->floor};
    if (!op_charge(w, op, records_size(records, n)))
        return -ERR_OVERLOADED;
    answer->blob = records_copy(records, n, &answer->cursor, &answer->records);
    return answer->blob ? 0 : -ERR_NO_MEMORY;
}

/* 0, or why the slot's page does not count. */
static int page_refusal(const struct wire_peer *msg)
{
    uint64_t token;
    struct key key;

    if (msg->error || msg->u.scan_reply.cursor.len == 0)
        return msg->error;
    return -store_cursor_decode(msg->u.scan_reply.cursor, &token, &key);
}

void scan_recv(struct worker *w, struct op *op, uint32_t slot, const struct wire_peer *msg,
               struct effects *out)
{
    struct wire_scan_reply page = msg->u.scan_reply;
    int rc, err = page_refusal(msg);

    if (!err)
        err = scan_confirm_expand(op, &page);
    if (!err && op_sieves(op))
        err = scan_query_refusal(op, &msg->u.scan_reply);
    if (err) {
        read_note_refusal(w, op, slot, err);
        scan_review(w, op, out);
        return;
    }
    if (op->scan.catch_up && !catch_up_recv(op, slot, &msg->u.scan_reply.place)) {
        scan_review(w, op, out);
        return;
    }
    rc = scan_keep(w, op, &op->scans[slot], &page);
    if (rc < 0) {
        op_reply_error(w, op, -rc, out);
        return;
    }
    if (op_sieves(op))
        scan_query_recv(w, op, slot, msg->u.scan_reply.sieved);
    if (op->all_until_ms && op->scan.gives != GIVES_KEYS && page.high > op->scan.high &&
        is_ahead(w, page.high))
        op->scan.high = page.high;
    op->slots[slot].phase = PHASE_DONE;
    if (has_enough(w, op))
        reply_or_wait(w, op, out);
    else if (op->scan.asks_one)
        scan_review(w, op, out);
}

void scan_start(struct worker *w, struct op *op, struct effects *out)
{
    op_move(op, STAGE_SCAN);
    op->reread = false;
    if (op->scan.catch_up)
        catch_up_choose(w, op);
    if (op_sieves(op))
        scan_query_review(w, op);
    else
        op->scan.asks_one = scan_confirm_waits(w, op);
    read_start(w, op, scan_ask, out);
}

void scan_review(struct worker *w, struct op *op, struct effects *out)
{
    if (op->scan.catch_up)
        catch_up_choose(w, op);
    if (op->scan.catch_up && catch_up_falls_back(w, op)) {
        op->round++;
        forget_pages(w, op);
    }
    if (op_sieves(op))
        scan_query_review(w, op);
    else
        op->scan.asks_one = scan_confirm_waits(w, op);
    if (has_enough(w, op))
        reply_or_wait(w, op, out);
    else
        read_review(w, op, scan_ask, out);
}
