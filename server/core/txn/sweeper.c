/* sweeper: see sweeper.h.
 *
 * Lists are read in the order of their tokens. The first read of a list asks for one record, and
 * does not stop at the list's end. So it also shows which of the next lists are empty.
 *
 * After its lists, each turn reads its share of the partitions of the other homes, released or not
 * (D2). They hold nothing but decisions.
 *
 * Answers only note their result, and set the time of the next unit of work.
 */
#include "server/core/txn/sweeper.h"

#include "proto/base/number.h"
#include "server/core/record/txn_decision.h"
#include "server/core/request/coordinator.h"
#include "server/core/ring/txn_homes.h"
#include "server/core/txn/step.h"

#include <stdlib.h>

#define TURN_LISTS (DECISION_LISTS / SWEEPER_TURNS)

/*   REST --> LIST <--> CHECK
 *    ^        |  ^       |
 *    '--------+  |       | too many are held
 *             v  |       |
 *            FINISH <----'      APPLY, SCAN and CLOSE for each that is held
 */
enum sweeper_stage {
    SWEEPER_REST,
    SWEEPER_LIST,
    SWEEPER_CHECK,
    SWEEPER_FINISH
};

struct sweeper_list {
    uint64_t token;
    uint32_t number;
};

/* A decision, in a blob. */
struct held {
    uint32_t bucket;
    uint8_t key[DECISION_KEY_BYTES];
    bool is_stuck;                  /* one of its intents may be left */
    bool is_tried[DECISION_PLACES]; /* by place: the intent's APPLY or SCAN has ended */
    size_t tried_bytes;             /* of the first intents, which have all been tried */
    size_t len;
    uint8_t value[];
};

_Static_assert(offsetof(struct blob, data) % _Alignof(struct held) == 0,
               "the bytes of a blob are aligned for a decision");

struct sweeper {
    struct op_internal asker;
    enum sweeper_stage stage;
    uint64_t due_ms; /* UINT64_MAX: it waits for an answer, or has not begun */
    uint64_t turn_ms,
        next_turn_ms; /* length of a turn; when the next begins, 0: it has not begun */

    struct sweeper_list *lists; /* [DECISION_LISTS] by token; made in the first turn */
    uint32_t at, end;           /* indexes of `lists`: the one being read, and the turn's end */
    size_t bound;   /* behind the turn's lists: the index of the home's bound being read */
    bool is_within; /* `after` lies in that list or partition */
    uint8_t after[DECISION_KEY_BYTES]; /* the last decision that was read */
    uint8_t low[STORE_CURSOR_BYTES_MAX], high[STORE_CURSOR_BYTES_MAX]; /* of the store's read */
    struct store_bound row_low, row_high; /* its range in a home; the ring may end before it */

    struct blob *held[SWEEPER_HELD_MAX]; /* FINISH works on the last */
    uint32_t n_held;
    size_t held_bytes;
    struct decision_intent intent;          /* being finished; borrows from the last one held */
    uint8_t cursor[STORE_CURSOR_BYTES_MAX]; /* of its scan */
    size_t cursor_len;
    uint32_t n_failures; /* of the scan's present page */
};

/* ---- decisions ----------------------------------------------------------------------------- */

static struct held *held_of(struct blob *blob)
{
    return (struct held *)(void *)blob->data;
}

static struct blob *held_new(uint32_t bucket, const uint8_t *key, struct slice value)
{
    struct blob *blob = blob_new(sizeof(struct held) + value.len);

    if (!blob)
        return NULL;
    *held_of(blob) = (struct held){.bucket = bucket, .len = value.len};
    memcpy(held_of(blob)->key, key, DECISION_KEY_BYTES);
    slice_put(held_of(blob)->value, value);
    return blob;
}

/* The bucket that is being read. */
static uint32_t bucket_of(const struct sweeper *s)
{
    return s->at < s->end ? BUCKET_DECISIONS : BUCKET_HOMES;
}

static struct key key_of(uint32_t bucket, const uint8_t *bytes)
{
    return (struct key){bucket, slice_of(bytes, DECISION_LIST_BYTES),
                        slice_of(bytes + DECISION_LIST_BYTES, WIRE_ID_BYTES)};
}

static struct slice intents_of(const struct held *held)
{
    return decision_read(slice_of(held->value, held->len)).intents;
}

/* Begins a step, whose key lies in `bytes`. If it cannot begin, it is answered with an error. */
static void ask(struct worker *w, struct key key, struct wire_update update, struct blob *bytes,
                struct effects *out)
{
    static const struct wire_lead_reply refusal = {.error.code = ERR_OVERLOADED};
    struct wire_lead step = {.key = key, .update = update, .level = LEVEL_QUORUM};
    struct op_internal *asker = &w->sweeper->asker;

    if (!step_begin(w, &step, bytes, w->now_ms + STEP_MS, asker, 0))
        asker->recv(w, asker, NULL, &refusal, out);
}

/* ---- finishing ----------------------------------------------------------------------------- */

static void recv_closed(struct worker *w, struct op_internal *asker, const struct op *op,
                        const struct wire_lead_reply *reply, struct effects *out)
{
    (void)asker, (void)op, (void)out;
    w->stats.n_txn_swept += !reply->error.code;
    w->sweeper->due_ms = w->now_ms;
}

/* Our ring is no older than the decision's, so a bucket that it lacks was dropped. */
static void recv_applied(struct worker *w, struct op_internal *asker, const struct op *op,
                         const struct wire_lead_reply *reply, struct effects *out)
{
    struct sweeper *s = w->sweeper;
    struct held *held = held_of(s->held[s->n_held - 1]);

    (void)asker, (void)op, (void)out;
    held->is_tried[s->intent.place] = true;
    held->is_stuck |= !step_has_finished(reply);
    s->due_ms = w->now_ms;
}

/* Gives the result of a scan to all intents with its bounds. */
static void end_scan(struct sweeper *s, bool is_complete)
{
    for (uint32_t i = 0; i < s->n_held; i++) {
        struct held *held = held_of(s->held[i]);
        struct slice intents = intents_of(held);
        struct decision_intent other;

        while (decision_next(&intents, &other))
            if (other.bucket == s->intent.bucket && slice_equal(other.first, s->intent.first) &&
                slice_equal(other.second, s->intent.second)) {
                held->is_tried[other.place] = true;
                held->is_stuck |= !is_complete;
            }
    }
    s->cursor_len = 0;
    s->n_failures = 0;
}

static void recv_page(struct worker *w, struct op_internal *asker, const struct op *op,
                      const struct wire_lead_reply *reply, struct effects *out)
{
    struct sweeper *s = w->sweeper;
    struct slice cursor = reply->result.value;

    (void)asker, (void)op, (void)out;
    s->due_ms = worker_next_turn_ms(w, WORK_CLEANUP);
    if (!reply->error.code && cursor.len > 0) {
        slice_put(s->cursor, cursor);
        s->cursor_len = cursor.len;
        s->n_failures = 0;
    } else if (step_has_finished(reply) || ++s->n_failures == SWEEPER_TRIES) {
        end_scan(s, step_has_finished(reply));
    } else {
        s->due_ms = w->now_ms + SWEEPER_AGAIN_MS;
    }
}

/* Asks for the next page within the intent's bounds. The scan names no partition, so it follows
 * splits and merges, and passes what was dropped (../request/scan_route.h). */
static void ask_page(struct worker *w, struct effects *out)
{
    struct sweeper *s = w->sweeper;
    struct wire_selection select = {.low = s->intent.first, .high = s->intent.second};
    struct wire_request req = {.op = OP_SCAN,
                               .level = LEVEL_QUORUM,
                               .key.bucket = s->intent.bucket,
                               .u.scan = {.cursor = slice_of(s->cursor, s->cursor_len),
                                          .is_range = true,
                                          .gives = GIVES_COUNT,
                                          .select = &select}};
    struct op *op = NULL;
    struct wire_lead_reply refusal = {.error.code = coordinator_admit(w, &req, 0, &op, out)};

    s->asker.recv = recv_page;
    if (!op) {
        recv_page(w, &s->asker, NULL, &refusal, out);
        return;
    }
    op->strong.asker = ASKER_TXN;
    op->strong.internal = &s->asker;
    coordinator_begin(w, op, out);
}

static bool find_untried(struct held *held, struct decision_intent *ret)
{
    struct slice intents = slice_from(intents_of(held), held->tried_bytes);

    for (; decision_next(&intents, ret); held->tried_bytes += decision_intent_bytes(ret))
        if (!held->is_tried[ret->place])
            return true;
    return false;
}

static void finish_next(struct worker *w, struct effects *out)
{
    struct sweeper *s = w->sweeper;
    struct blob *blob = s->held[s->n_held - 1];
    struct held *held = held_of(blob);

    if (!find_untried(held, &s->intent)) {
        s->n_held--;
        s->held_bytes -= blob->len;
        s->asker.recv = recv_closed;
        if (held->is_stuck)
            s->due_ms = w->now_ms;
        else
            ask(w, key_of(held->bucket, held->key), (struct wire_update){.kind = UPDATE_CLOSE},
                blob, out);
        worker_bury(w, blob);
    } else if (bucket_is_own(s->intent.bucket)) {
        ask_page(w, out);
    } else {
        s->asker.recv = recv_applied;
        ask(w, (struct key){s->intent.bucket, s->intent.first, s->intent.second},
            (struct wire_update){.kind = UPDATE_APPLY, .if_version = s->intent.origin}, blob, out);
    }
}

/* ---- checking ------------------------------------------------------------------------------ */

/* A ring that is older than the decision's may lack a bucket or an interval that was not
 * dropped. */
static void recv_checked(struct worker *w, struct op_internal *asker, const struct op *op,
                         const struct wire_lead_reply *reply, struct effects *out)
{
    struct decision decision = decision_read(reply->result.value);
    struct sweeper *s = w->sweeper;
    struct blob *blob = NULL;

    (void)asker, (void)op, (void)out;
    if (!reply->error.code && decision.kind == DECISION_COMMITTED &&
        decision.epoch <= ring_epoch(w->ring))
        blob = held_new(bucket_of(s), s->after, reply->result.value);
    if (blob) {
        s->held[s->n_held++] = blob;
        s->held_bytes += blob->len;
    }
    s->stage = s->n_held == SWEEPER_HELD_MAX || s->held_bytes >= SWEEPER_HELD_BYTES ? SWEEPER_FINISH
                                                                                    : SWEEPER_LIST;
    s->due_ms = w->now_ms;
}

/* A bar without a mark only reads. */
static void check(struct worker *w, struct effects *out)
{
    struct sweeper *s = w->sweeper;
    struct blob *key = blob_copy(slice_of(s->after, sizeof s->after));

    if (!key) {
        s->due_ms = w->now_ms + SWEEPER_AGAIN_MS;
        return;
    }
    s->asker.recv = recv_checked;
    ask(w, key_of(bucket_of(s), key->data), (struct wire_update){.kind = UPDATE_BAR}, key, out);
    worker_bury(w, key);
}

/* ---- listing ------------------------------------------------------------------------------- */

static bool is_ours(const struct worker *w, uint32_t partition)
{
    struct ring_entry entry;

    if (ring_owner(w->ring, partition, w->n_workers) != w->index)
        return false;
    ring_lookup(w->ring, partition, &entry);
    for (uint32_t i = 0; i < entry.n_slots; i++) {
        const struct ring_slot *slot = &entry.slots[(entry.primary + i) % entry.n_slots];

        if (slot->state == SLOT_READY && worker_node_up(w, slot->node))
            return slot->node == w->node;
    }
    return false;
}

/* Goes on to the next list whose token is not below `token`. */
static void leave_list(struct sweeper *s, uint64_t token)
{
    s->is_within = false;
    do
        s->at++;
    while (s->at < DECISION_LISTS && s->lists[s->at].token < token);
}

static struct store_range range_of_list(const struct worker *w)
{
    return ring_range(w->ring, ring_partition(w->ring, w->sweeper->lists[w->sweeper->at].token));
}

/* A stamp ahead of our clock gives no grace: it may be far ahead. */
static bool may_be_committed(const struct worker *w, const struct state *state)
{
    uint64_t age_ms = w->wall_ms - version_wall_ms(state_stamp(state));

    return !state->deleted && !state->expires_ms &&
           age_ms >= min_u64(SWEEPER_GRACE_MS, w->sweeper->turn_ms);
}

/* True if the record has to be checked before the reading goes on. */
static bool note_read(struct worker *w, const struct wire_record *r)
{
    struct sweeper *s = w->sweeper;

    slice_put(slice_put(s->after, r->key.partition), r->key.sort);
    s->is_within = true;
    if (may_be_committed(w, &r->state))
        s->stage = SWEEPER_CHECK;
    return s->stage == SWEEPER_CHECK;
}

static void recv_list(struct worker *w, const struct event *in)
{
    const struct store_page *page = in->u.scanned.page;
    struct sweeper *s = w->sweeper;
    uint8_t bytes[DECISION_LIST_BYTES];
    struct slice list = decision_list(s->lists[s->at].number, bytes);

    if (in->u.scanned.error || page->n == 0) {
        leave_list(s, in->u.scanned.error || s->is_within ? 0 : range_of_list(w).last);
        return;
    }
    for (const struct wire_record *r = page->items; r < page->items + page->n; r++) {
        if (r->key.bucket != BUCKET_DECISIONS || !slice_equal(r->key.partition, list) ||
            r->key.sort.len != WIRE_ID_BYTES) {
            leave_list(s, store_cursor_token(slice_of(page->cursor, page->cursor_len)));
            return;
        }
        if (note_read(w, r))
            return;
    }
    if (!page->more)
        leave_list(s, 0);
}

static void read_list(struct worker *w, struct effects *out)
{
    struct sweeper *s = w->sweeper;
    uint64_t token = s->lists[s->at].token;
    uint8_t bytes[DECISION_LIST_BYTES];
    struct key list = {BUCKET_DECISIONS, decision_list(s->lists[s->at].number, bytes), {0}};
    struct key after = key_of(BUCKET_DECISIONS, s->after);
    struct slice first = slice_of(s->high, store_cursor_encode(token, &list, s->high));
    struct effect *e = worker_emit_scan(out, id_make(OWNER_SWEEPER, 0), (struct slice){0});

    e->u.scan.what.range = range_of_list(w);
    if (s->is_within) {
        e->u.scan.what.cursor = slice_of(s->low, store_cursor_encode(token, &after, s->low));
        e->u.scan.what.high = scan_range_prefix_end(first, s->high);
        e->u.scan.n_max = SWEEPER_PAGE_RECORDS;
    } else {
        e->u.scan.what.low = first;
        e->u.scan.n_max = 1;
    }
}

static void leave_home(struct sweeper *s)
{
    s->is_within = false;
    s->bound += SWEEPER_TURNS;
}

static void recv_home(struct worker *w, const struct event *in)
{
    const struct store_page *page = in->u.scanned.page;
    bool goes_on = false;

    for (size_t i = 0; !in->u.scanned.error && i < page->n; i++) {
        const struct wire_record *r = &page->items[i];

        if (r->key.partition.len != DECISION_LIST_BYTES || r->key.sort.len != WIRE_ID_BYTES)
            continue;
        if (note_read(w, r))
            return;
        goes_on = page->more;
    }
    if (!goes_on)
        leave_home(w->sweeper);
}

static void read_home(struct worker *w, uint32_t partition, struct effects *out)
{
    struct sweeper *s = w->sweeper;
    struct key after = key_of(BUCKET_HOMES, s->after);
    struct store_range range = ring_range(w->ring, partition);
    struct effect *e = worker_emit_scan(out, id_make(OWNER_SWEEPER, 0), (struct slice){0});

    store_bound_set(&s->row_low, range.low);
    store_bound_set(&s->row_high, range.high);
    range.low = store_bound_slice(&s->row_low);
    range.high = store_bound_slice(&s->row_high);
    e->u.scan.what.range = range;
    e->u.scan.n_max = SWEEPER_PAGE_RECORDS;
    if (s->is_within)
        e->u.scan.what.cursor =
            slice_of(s->low, store_cursor_encode(ring_token(w->ring, &after), &after, s->low));
}

/* The turn's next partition of a home that is ours to read, or 0. */
static uint32_t next_home(const struct worker *w)
{
    const struct wire_ring *ring = ring_wire(w->ring);

    for (struct sweeper *s = w->sweeper; s->bound < txn_homes_n_bounds(ring); leave_home(s)) {
        uint32_t partition = ring->bounds[s->bound].partition;

        if (partition && is_ours(w, partition))
            return partition;
    }
    return 0;
}

void sweeper_recv_scanned(struct worker *w, const struct event *in)
{
    w->sweeper->due_ms = worker_next_turn_ms(w, WORK_CLEANUP);
    if (bucket_of(w->sweeper) == BUCKET_HOMES)
        recv_home(w, in);
    else
        recv_list(w, in);
}

static void list_next(struct worker *w, struct effects *out)
{
    struct sweeper *s = w->sweeper;
    uint32_t partition;

    while (s->at < s->end && !is_ours(w, ring_partition(w->ring, s->lists[s->at].token)))
        leave_list(s, range_of_list(w).last);
    if (s->at < s->end) {
        read_list(w, out);
    } else if ((partition = next_home(w)) != 0) {
        read_home(w, partition, out);
    } else if (s->end == DECISION_LISTS && s->n_held > 0) {
        s->stage = SWEEPER_FINISH;
        s->due_ms = w->now_ms;
    } else {
        s->stage = SWEEPER_REST;
        s->due_ms = s->next_turn_ms;
    }
}

/* ---- turns --------------------------------------------------------------------------------- */

static int compare_lists(const void *a, const void *b)
{
    const struct sweeper_list *x = a, *y = b;

    return (x->token > y->token) - (x->token < y->token);
}

static struct sweeper_list *lists_new(const struct ring *ring)
{
    struct sweeper_list *lists = malloc(DECISION_LISTS * sizeof *lists);
    uint8_t bytes[DECISION_LIST_BYTES];

    if (!lists)
        return NULL;
    for (uint32_t i = 0; i < DECISION_LISTS; i++) {
        struct key key = {BUCKET_DECISIONS, decision_list(i, bytes), {0}};

        lists[i] = (struct sweeper_list){ring_token(ring, &key), i};
    }
    qsort(lists, DECISION_LISTS, sizeof *lists, compare_lists);
    return lists;
}

static void begin_turn(struct worker *w)
{
    struct sweeper *s = w->sweeper;

    s->due_ms = s->next_turn_ms = w->now_ms + s->turn_ms;
    if (!s->lists)
        s->lists = lists_new(w->ring);
    if (!s->lists)
        return;
    if (s->end == DECISION_LISTS)
        s->at = s->end = 0;
    s->bound = s->end / TURN_LISTS;
    s->end += TURN_LISTS;
    s->stage = SWEEPER_LIST;
    s->due_ms = w->now_ms;
}

void sweeper_go_on(struct worker *w, struct effects *out)
{
    struct sweeper *s = w->sweeper;

    s->due_ms = UINT64_MAX;
    if (s->stage == SWEEPER_FINISH && s->n_held == 0)
        s->stage = SWEEPER_LIST;
    switch (s->stage) {
    case SWEEPER_REST:
        begin_turn(w);
        break;
    case SWEEPER_LIST:
        list_next(w, out);
        break;
    case SWEEPER_CHECK:
        check(w, out);
        break;
    case SWEEPER_FINISH:
        finish_next(w, out);
        break;
    }
}

uint64_t sweeper_deadline_ms(const struct worker *w)
{
    return w->stopping ? UINT64_MAX : w->sweeper->due_ms;
}

/* ---- life ---------------------------------------------------------------------------------- */

/* The time of day chooses the first turn, so that a node that often restarts comes to all lists. */
void sweeper_recv_ring(struct worker *w)
{
    struct sweeper *s = w->sweeper;

    if (s->next_turn_ms || !ring_may_have_decisions(w->ring))
        return;
    s->at = s->end = (uint32_t)(w->wall_ms / s->turn_ms % SWEEPER_TURNS) * TURN_LISTS;
    s->due_ms = s->next_turn_ms = w->now_ms + s->turn_ms;
}

int sweeper_init(struct worker *w)
{
    w->sweeper = calloc(1, sizeof *w->sweeper);
    if (!w->sweeper)
        return -ERR_NO_MEMORY;
    w->sweeper->turn_ms = max_u64(w->outcome_ms / SWEEPER_TURNS, 1);
    w->sweeper->due_ms = UINT64_MAX;
    return 0;
}

void sweeper_deinit(struct worker *w)
{
    struct sweeper *s = w->sweeper;

    if (!s)
        return;
    while (s->n_held > 0)
        blob_unref(s->held[--s->n_held]);
    free(s->lists);
    free(s);
}
