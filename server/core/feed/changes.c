/* changes: serves a client's `changes` request. Any worker can, whichever worker's journal the
 * consumer follows.
 *
 *   asking    ask the followed worker for the next keys in its journal (long_poll.c)
 *   queued    read each key with a get that includes the followed slot (../request/feed_read.h)
 *   reading   the last of those gets are in flight
 *
 * The response ends before the first key for which this worker has no space, and the consumer
 * continues from there. If a key cannot be read, its span is reported as *lost*, so that it does
 * not hold up the others. If the followed worker is down or silent, all spans are lost.
 */
#include "proto/base/number.h"
#include "proto/wire/wire_copy.h"
#include "server/core/feed/feed.h"
#include "server/core/request/cutover_pause.h"
#include "server/core/request/feed_read.h"

#include <stdlib.h>

struct found {
    bool has_failed;
    struct state state;
    struct blob *value;
};

struct changes {
    struct list link; /* in feed.asking or feed.queued; in neither while it is reading */
    uint64_t number;  /* counts all requests of this worker */
    uint32_t index;   /* in feed.table */
    uint64_t conn, id, tag;
    uint64_t silent_ms, deadline_ms;
    uint32_t bucket, node, n_spans;
    uint32_t span; /* by whose slot the followed worker was addressed */
    bool keys_only;
    struct wire_feed_history history; /* for the reply: the edge has renewed it */
    /* Once the journal has answered. */
    struct wire_journal_reply told;
    struct blob *bytes;  /* of `told` */
    struct found *found; /* for each entry of told.noted */
    uint32_t first_key, n_begun, n_reads;
    uint32_t end;       /* the entries before it are answered */
    size_t value_bytes; /* of worker.inflight_bytes */
};

#define INDEX_BITS 10u
#define ENTRY_BITS 11u
_Static_assert(LIMIT_JOURNAL_WAITERS <= 1u << INDEX_BITS, "an index fits its bits of an id");
_Static_assert(LIMIT_JOURNAL_KEYS + LIMIT_JOURNAL_RISES <= 1u << ENTRY_BITS, "so does an entry");

/* ---- the table ----------------------------------------------------------------------------- */

static uint64_t id_of(const struct changes *c, uint32_t entry)
{
    return id_make(OWNER_CHANGES, (c->number << ENTRY_BITS | entry) << INDEX_BITS | c->index);
}

static struct changes *changes_of(const struct worker *w, uint64_t id, uint32_t *ret_entry)
{
    struct changes *c = w->feed ? w->feed->table[id % LIMIT_JOURNAL_WAITERS] : NULL;

    *ret_entry = (uint32_t)(id >> INDEX_BITS) & ((1u << ENTRY_BITS) - 1);
    return c && id_of(c, *ret_entry) == id ? c : NULL;
}

/* 0, or why there is no room for another request. */
static int changes_new(struct worker *w, struct changes **ret)
{
    struct feed *f = feed_open(w);
    struct changes *c;

    if (f && f->n_changes == LIMIT_JOURNAL_WAITERS)
        return ERR_OVERLOADED;
    c = f ? calloc(1, sizeof *c) : NULL;
    if (!c)
        return ERR_NO_MEMORY;
    while (f->table[f->next_free])
        f->next_free = (f->next_free + 1) % LIMIT_JOURNAL_WAITERS;
    c->index = f->next_free;
    c->number = ++f->n_begun;
    f->table[c->index] = c;
    f->n_changes++;
    list_append(&f->asking, &c->link);
    *ret = c;
    return 0;
}

/* No effect points into its values: a reply has copies. */
static void changes_free(struct worker *w, struct changes *c)
{
    for (size_t i = 0; c->found && i < c->told.n_noted; i++)
        blob_unref(c->found[i].value);
    w->inflight_bytes -= c->value_bytes;
    w->feed->table[c->index] = NULL;
    w->feed->n_changes--;
    list_remove(&c->link);
    blob_unref(c->bytes);
    free(c->found);
    free(c);
}

void changes_deinit(struct worker *w)
{
    for (uint32_t i = 0; i < LIMIT_JOURNAL_WAITERS; i++)
        if (w->feed->table[i])
            changes_free(w, w->feed->table[i]);
}

/* ---- answers ------------------------------------------------------------------------------- */

static void refuse(struct worker *w, struct changes *c, int err, struct effects *out)
{
    w->tag = c->tag;
    worker_reply_error(w, c->conn, c->id, err, out);
    changes_free(w, c);
}

/* Bytes that last until the next step. NULL: no memory. */
static void *room_new(struct worker *w, size_t bytes)
{
    struct blob *blob = blob_new(bytes);

    worker_bury(w, blob);
    return blob ? blob->data : NULL;
}

static void reply(struct worker *w, struct changes *c, struct wire_changes_result *result,
                  struct effects *out)
{
    struct wire_feed_history *history = c->history.id ? room_new(w, sizeof *history) : NULL;

    if (history)
        *history = c->history;
    result->history = history;
    w->tag = c->tag;
    w->stats.n_events += result->n_records;
    w->stats.n_spans_lost += result->n_lost;
    worker_emit_reply(w, c->conn, c->id, RESULT_CHANGES, out)->u.changes = *result;
    changes_free(w, c);
}

static void reply_lost(struct worker *w, struct changes *c, uint32_t first, uint32_t n,
                       struct effects *out)
{
    uint32_t *lost = room_new(w, n * sizeof *lost);

    if (!lost) {
        refuse(w, c, ERR_NO_MEMORY, out);
        return;
    }
    for (uint32_t i = 0; i < n; i++)
        lost[i] = first + i;
    reply(w, c, &(struct wire_changes_result){.lost = lost, .n_lost = n}, out);
}

static bool is_among(const uint32_t *spans, size_t n, uint32_t span)
{
    while (n > 0 && spans[n - 1] != span)
        n--;
    return n > 0;
}

static size_t take_lost(const struct changes *c, uint32_t *lost)
{
    size_t n = 0;

    for (; n < c->told.n_lost; n++)
        lost[n] = c->told.lost[n];
    for (uint32_t i = 0; i < c->end; i++)
        if (c->found[i].has_failed && !is_among(lost, n, c->told.noted[i].span))
            lost[n++] = c->told.noted[i].span;
    return n;
}

static struct wire_record record_of(const struct changes *c, uint32_t entry, uint8_t **at)
{
    struct wire_record r = {c->told.noted[entry].key, c->found[entry].state};

    r.key.bucket = c->bucket;
    r.key.partition = slice_keep(at, r.key.partition);
    r.key.sort = slice_keep(at, r.key.sort);
    r.state.value = slice_keep(at, blob_slice(c->found[entry].value));
    return r;
}

/* True if the key was only locked, and has never been written (README.md, F7). */
static bool is_unwritten(const struct wire_noted *noted, const struct state *found)
{
    return noted->is_provisional && found->deleted && version_is_synthetic(found->version);
}

/* A floor counts only if all keys of its span before it are answered (README.md, F1). */
static void reply_found(struct worker *w, struct changes *c, struct effects *out)
{
    size_t n = c->end, n_lost_max = n + c->told.n_lost;
    struct wire_record *records = room_new(w, n * sizeof *records);
    uint64_t *settled = room_new(w, n * sizeof *settled);
    uint32_t *risen = room_new(w, n * sizeof *risen);
    struct wire_advance *advances = room_new(w, n * sizeof *advances);
    uint32_t *lost = room_new(w, n_lost_max * sizeof *lost);
    uint8_t *at = room_new(w, c->bytes->len + c->value_bytes);
    bool is_cut = n < c->told.n_noted;
    struct wire_changes_result result = {.records = records,
                                         .position =
                                             is_cut ? c->told.noted[n].at - 1 : c->told.position,
                                         .lost = lost,
                                         .risen = risen,
                                         .settled = settled,
                                         .advances = advances};

    if (!records || !settled || !risen || !advances || !lost || !at ||
        (is_cut && n == c->first_key)) {
        refuse(w, c, ERR_OVERLOADED, out);
        return;
    }
    result.n_lost = take_lost(c, lost);
    result.at_end = c->told.at_end && !is_cut;
    for (uint32_t i = 0; i < n; i++) {
        const struct wire_noted *noted = &c->told.noted[i];

        if (noted->key.partition.len > 0 && !c->found[i].has_failed) {
            if (!is_unwritten(noted, &c->found[i].state))
                records[result.n_records++] = record_of(c, i, &at);
        } else if (is_among(lost, result.n_lost, noted->span)) {
            continue;
        } else if (noted->timeline.watermark) {
            advances[result.n_advances++] = (struct wire_advance){noted->span, noted->timeline};
        } else {
            risen[result.n_risen] = noted->span;
            settled[result.n_risen++] = noted->settled;
        }
    }
    reply(w, c, &result, out);
}

/* ---- reading the keys ---------------------------------------------------------------------- */

/* The first key may have a value of any size. The rest have the bytes of a page together. */
static bool keep_value(struct worker *w, struct changes *c, uint32_t entry, struct slice value)
{
    if (value.len == 0 || c->keys_only)
        return true;
    if (entry != c->first_key && c->value_bytes + value.len > LIMIT_SCAN_PAGE_BYTES)
        return false;
    if (w->inflight_bytes - w->write_bytes + value.len > admission_share(w->inflight_bytes_max) &&
        w->inflight_bytes > 0)
        return false;
    c->found[entry].value = blob_copy(value);
    if (!c->found[entry].value)
        return false;
    c->value_bytes += value.len;
    w->inflight_bytes += value.len;
    return true;
}

static void recv_read(struct worker *w, uint64_t cookie, const struct wire_response *res,
                      struct effects *out)
{
    uint32_t entry;
    struct changes *c = changes_of(w, cookie, &entry);

    assert(c && c->n_reads > 0); /* a request ends after its gets */
    c->found[entry].has_failed = res->error.code != 0;
    if (!res->error.code) {
        c->found[entry].state = feed_read_state(&res->u.get);
        if (entry < c->end && !keep_value(w, c, entry, c->found[entry].state.value))
            c->end = entry;
    }
    c->n_reads--;
    w->feed->n_reads--;
    w->feed->may_read = !list_empty(&w->feed->queued);
    if (c->n_reads == 0 && list_empty(&c->link))
        reply_found(w, c, out);
}

/* A get has half of the time that is left, so that the client still hears of its failure. */
static void begin_read(struct worker *w, struct changes *c, uint32_t entry)
{
    const struct wire_noted *noted = &c->told.noted[entry];
    uint64_t left_ms = minus_u64(c->deadline_ms, w->now_ms) / 2;
    struct feed_read read = {.key = {c->bucket, noted->key.partition, noted->key.sort},
                             .incarnation = noted->incarnation,
                             .level = LEVEL_QUORUM,
                             .deadline_ms = w->now_ms + left_ms,
                             .cookie = id_of(c, entry),
                             .tell = recv_read};
    int err = left_ms > 0 ? feed_read_begin(w, &read) : ERR_DEADLINE;

    c->n_reads += !err;
    w->feed->n_reads += !err;
    if (err == ERR_NOT_OWNER)
        c->found[entry].has_failed = true;
    else if (err)
        c->end = entry;
}

void changes_read(struct worker *w, struct effects *out)
{
    struct feed *f = w->feed;
    struct changes *c = list_entry(f->queued.next, struct changes, link);

    for (; c->n_begun < c->end && f->n_reads < FEED_READS_MAX; c->n_begun++)
        if (c->told.noted[c->n_begun].key.partition.len > 0)
            begin_read(w, c, c->n_begun);
    f->may_read = false;
    if (c->n_begun < c->end)
        return;
    list_remove(&c->link);
    f->may_read = !list_empty(&f->queued);
    if (c->n_reads == 0)
        reply_found(w, c, out);
}

/* ---- asking the journal -------------------------------------------------------------------- */

/* Addresses the slot of the first span that the followed node holds. False: it holds none. */
static bool find_slot(const struct worker *w, struct changes *c,
                      const struct wire_changes_request *req, struct wire_replica *ret)
{
    const struct wire_ring *ring = ring_wire(w->ring);
    int member = ring_member_of(w->ring, &req->node);

    if (member < 0)
        return false;
    c->node = ring_member_node(w->ring, (uint32_t)member);
    for (; c->span < c->n_spans && req->partitions[c->span] < ring->n_partitions; c->span++) {
        uint32_t partition = req->partitions[c->span];
        struct ring_home home = ring_home(w->ring, partition, c->node);

        *ret =
            (struct wire_replica){partition, home.slot, home.incarnation, ring->fence[partition]};
        if (home.stay == STAY_READY)
            return worker_node_up(w, c->node);
    }
    return false;
}

static void ask(struct worker *w, struct changes *c, const struct wire_changes_request *req,
                struct effects *out)
{
    uint64_t left_ms = c->deadline_ms - w->now_ms;
    struct wire_changes_request asked = *req;
    struct wire_peer msg = {.type = PEER_JOURNAL,
                            .id = id_of(c, 0),
                            .deadline_ms = (uint32_t)left_ms,
                            .hlc = w->clock.last,
                            .ring_epoch = ring_epoch(w->ring),
                            .u.journal = {&asked, req->only}};
    struct blob *bytes;

    if (!find_slot(w, c, req, &msg.replica)) {
        reply_lost(w, c, 0, c->n_spans, out);
        return;
    }
    asked.wait_ms = (uint32_t)min_u64(min_u32(req->wait_ms, FEED_WAIT_MS), left_ms / 2);
    asked.only = (struct slice){0};
    asked.history = (struct wire_feed_history){0};
    bytes = wire_peer_keep(&msg);
    if (!bytes) {
        refuse(w, c, ERR_NO_MEMORY, out);
        return;
    }
    c->silent_ms = w->now_ms + asked.wait_ms + min_u64(FEED_SILENT_MS, left_ms / 4 + 1);
    w->feed->due_ms = min_u64(w->feed->due_ms, c->silent_ms);
    worker_bury(w, bytes);
    worker_send(w, worker_owner_addr(w, c->node, msg.replica.partition), &msg, bytes, out);
}

static int refusal_of(const struct worker *w, const struct wire_request *req, uint64_t waited_ms)
{
    if (waited_ms >= worker_patience_ms(req))
        return ERR_DEADLINE;
    if (w->stopping)
        return ERR_SHUTTING_DOWN;
    if (!w->ring)
        return ERR_NOT_READY;
    if (req->u.changes->feed == FEED_OF_WORKER)
        return ERR_TOO_OLD;
    return worker_feed_refusal(w, req->u.changes->bucket, req->u.changes->feed, req->ring_epoch);
}

void changes_recv_request(struct worker *w, uint64_t conn, const struct wire_request *req,
                          uint64_t waited_ms, struct effects *out)
{
    struct changes *c = NULL;
    int err;

    if (w->has_switch && pause_refuses(w, conn, req, out))
        return;
    err = refusal_of(w, req, waited_ms);
    err = err ? err : changes_new(w, &c);
    if (!c) {
        worker_reply_error(w, conn, req->id, err, out);
        return;
    }
    c->conn = conn;
    c->id = req->id;
    c->tag = w->tag;
    c->deadline_ms = w->now_ms + worker_patience_ms(req) - waited_ms;
    c->bucket = req->u.changes->bucket;
    c->n_spans = (uint32_t)req->u.changes->n_partitions;
    c->keys_only = req->u.changes->keys_only;
    c->history = req->u.changes->history;
    ask(w, c, req->u.changes, out);
}

static bool is_sound(const struct changes *c, const struct wire_journal_reply *told)
{
    size_t n_keys = 0;

    for (size_t i = 0; i < told->n_lost; i++)
        if (told->lost[i] >= c->n_spans)
            return false;
    for (size_t i = 0; i < told->n_noted; i++) {
        const struct key *key = &told->noted[i].key;

        if (told->noted[i].span >= c->n_spans || (key->partition.len > 0 && key_check(key) < 0))
            return false;
        n_keys += key->partition.len > 0;
    }
    return n_keys <= LIMIT_JOURNAL_KEYS && told->n_noted - n_keys <= LIMIT_JOURNAL_RISES &&
           (told->n_lost == 0 || told->n_noted == 0);
}

static void take_entries(struct worker *w, struct changes *c, struct wire_peer msg,
                         struct effects *out)
{
    c->bytes = wire_peer_keep(&msg);
    c->found = calloc(msg.u.journal_reply.n_noted + 1, sizeof *c->found);
    if (!c->bytes || !c->found) {
        refuse(w, c, ERR_NO_MEMORY, out);
        return;
    }
    c->told = msg.u.journal_reply;
    c->end = (uint32_t)c->told.n_noted;
    while (c->first_key < c->end && c->told.noted[c->first_key].key.partition.len == 0)
        c->first_key++;
    list_remove(&c->link);
    list_append(&w->feed->queued, &c->link);
    w->feed->may_read = true;
}

void changes_recv_reply(struct worker *w, const struct wire_peer *msg, struct effects *out)
{
    uint32_t entry;
    struct changes *c = changes_of(w, msg->id, &entry);
    int err = msg->error;

    if (!c || c->found || msg->type != PEER_JOURNAL_REPLY)
        return;
    if (!err && is_sound(c, &msg->u.journal_reply))
        take_entries(w, c, *msg, out);
    else if (err == ERR_TOO_OLD || err == ERR_UNKNOWN_BUCKET || err == ERR_OVERLOADED)
        refuse(w, c, err, out);
    else if (err == ERR_NOT_YET || err == ERR_NOT_OWNER) /* that slot is moving */
        reply_lost(w, c, c->span, 1, out);
    else
        reply_lost(w, c, 0, c->n_spans, out);
}

bool changes_go_on(struct worker *w, uint64_t *due_ms, struct effects *out)
{
    struct list *head = &w->feed->asking;

    for (struct list *at = head->next; at != head; at = at->next) {
        struct changes *c = list_entry(at, struct changes, link);

        if (w->stopping) {
            refuse(w, c, ERR_SHUTTING_DOWN, out);
            return true;
        }
        if (c->silent_ms <= w->now_ms || !worker_node_up(w, c->node)) {
            reply_lost(w, c, 0, c->n_spans, out);
            return true;
        }
        *due_ms = min_u64(*due_ms, c->silent_ms);
    }
    return false;
}
