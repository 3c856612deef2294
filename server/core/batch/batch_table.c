/* batch_table: the life of a batch, from its first item to its last reply. See batch.h. */
#include "proto/base/number.h"
#include "server/core/batch/batch.h"
#include "server/core/request/slow_trace.h"
#include <stdlib.h>

int batch_init(struct worker *w)
{
    struct batches *all = w->batches = calloc(1, sizeof(*all));

    if (!all)
        return -ERR_NO_MEMORY;
    list_init(&all->used);
    list_init(&all->free);
    list_init(&all->readable);
    all->due_ms = UINT64_MAX;
    return 0;
}

void batch_deinit(struct worker *w)
{
    for (uint32_t i = 0; w->batches && i < w->batches->n_all; i++) {
        blob_unref(w->batches->all[i]->bytes);
        free(w->batches->all[i]);
    }
    free(w->batches);
}

static bool add_free(struct batches *all)
{
    struct batch *b = all->n_all < BATCHES_MAX ? malloc(sizeof(*b)) : NULL;

    if (!b)
        return false;
    b->index = all->n_all;
    b->generation = 0;
    b->bytes = NULL;
    list_init(&b->readable);
    list_append(&all->free, &b->link);
    all->all[all->n_all++] = b;
    return true;
}

struct batch *batch_open(struct worker *w, enum batch_kind kind)
{
    struct batches *all = w->batches;
    struct batch *b;

    if (list_empty(&all->free) && !add_free(all))
        return NULL;
    b = list_entry(all->free.prev, struct batch, link); /* the one that was used last */
    b->n_items = b->n_peers = b->n_messages = b->live = b->handed = b->strong = b->to_read = 0;
    if (!b->bytes || atomic_load(&b->bytes->refs) > 1) {
        blob_unref(b->bytes);
        if (!(b->bytes = blob_new(BATCH_BYTES)))
            return NULL;
    }
    b->kind = kind;
    b->preferred = b->passed_over = 0;
    b->is_sent = b->has_replied = false;
    b->begun_ms = w->now_ms;
    b->due_ms = UINT64_MAX;
    b->n_bytes = 0;
    list_remove(&b->link);
    list_append(&all->used, &b->link);
    return all->open[kind] = b;
}

void batch_arm(struct worker *w, struct batch *b, uint64_t at_ms)
{
    b->due_ms = min_u64(b->due_ms, at_ms);
    w->batches->due_ms = min_u64(w->batches->due_ms, at_ms);
}

/* True if an operation may still count a reply that is addressed to the batch. */
static bool is_awaited(struct worker *w, const struct batch *b)
{
    uint32_t open = 0, slot;

    for (const struct batch_peer *p = b->peers; p < b->peers + b->n_peers; p++)
        open |= p->asked & ~p->answered;
    for (open &= b->is_sent ? b->handed : 0; open; open &= open - 1)
        if (op_of_message(w, b->items[batch_first(open)].op_id, &slot))
            return true;
    return false;
}

void batch_settle(struct worker *w, struct batch *b)
{
    struct batches *all = w->batches;

    if (b->live || (b->handed && is_awaited(w, b)))
        return;
    if (all->open[b->kind] == b)
        all->open[b->kind] = NULL;
    w->stats.n_in_batch += b->n_items;
    b->generation++;
    b->n_peers = 0;
    list_remove(&b->link);
    list_append(&all->free, &b->link);
    if (list_empty(&all->used))
        all->due_ms = UINT64_MAX;
}

/* ---- success ------------------------------------------------------------------------------- */

void batch_note_first_reply(struct worker *w, struct batch *b)
{
    latency_add_many(&w->front, w->now_ms, w->now_ms - b->begun_ms, b->n_items);
    b->has_replied = true;
}

static enum wire_op op_of(const struct batch *b, const struct batch_item *item)
{
    if (b->strong >> (item - b->items) & 1)
        return b->strong_items[item - b->items].write.op;
    return b->kind != BATCH_WRITES ? OP_GET : item->state.deleted ? OP_DELETE : OP_PUT;
}

void batch_tell_slow(const struct worker *w, const struct batch *b, const struct batch_item *item,
                     size_t n_bytes, struct effects *out)
{
    struct slow *s = &worker_emit(out, EFFECT_SLOW)->u.slow;

    *s = (struct slow){.conn = item->conn,
                       .op = op_of(b, item),
                       .key = item->key,
                       .partition = item->partition,
                       .trace_id = item->trace_id,
                       .n_bytes = n_bytes,
                       .ms[SLOW_QUEUE] = item->queued_ms};
    if (b->is_sent) {
        s->ms[SLOW_QUEUE] += b->sent_ms - b->begun_ms;
        slow_trace_add_wait(w, s, b->sent_ms, item->last_node);
    } else {
        s->ms[SLOW_QUEUE] += w->now_ms - b->begun_ms;
    }
}

/* ---- the hand-over ------------------------------------------------------------------------- */

/* The item's room in the worker passes to it, so this cannot fail. */
static struct op *op_of_item(struct worker *w, const struct batch *b, const struct batch_item *item)
{
    struct op *op;

    if (item->is_forwarded)
        w->n_forwarded--;
    else
        w->ops_used--;
    op = item->is_forwarded ? op_new_forwarded(w) : op_new(w);
    assert(op);
    op->kind = (uint8_t)op_of(b, item);
    op->level = item->level;
    op->need = item->need;
    op->any_type = item->any_type;
    op->heeds_marks = !item->is_live_only;
    op->conn = item->conn;
    op->id = item->id;
    op->tag = item->tag;
    op->trace_id = item->trace_id;
    op->begun_ms = b->begun_ms;
    op->watch_ms = b->begun_ms + w->watch_ms;
    op->deadline_ms = item->deadline_ms;
    op->queued_ms = item->queued_ms;
    op->charged = item->charged;
    op->until = b->kind == BATCH_WRITES && item->until ? item->until : UINT64_MAX;
    op->seen = op->mirror = op->stamp = op->ttl_ms = op->epoch_round = 0;
    op->key = item->key;
    op->bytes = blob_ref(b->bytes);
    op->token = item->token;
    op->partition = item->partition;
    op->placed_epoch = w->ring_epoch;
    op_enter(w, op);
    return op;
}

/* As if the operation had asked the peer's slot, and had got the reply that the batch has got. */
static void take_slot(const struct batch *b, const struct batch_peer *p, uint32_t i, struct op *op)
{
    struct op_slot *s = &op->slots[p->slots[i]];

    s->phase = p->answered >> i & 1 ? PHASE_DONE : PHASE_ASKED;
    s->asked_ms = b->sent_ms;
    s->tries = 1;
    s->maybe = b->kind == BATCH_WRITES;
    if (s->phase == PHASE_DONE && b->kind == BATCH_WRITES) {
        s->outcome = OUTCOME_STORED;
        s->answer.version = b->items[i].state.version;
    } else if (s->phase == PHASE_DONE) {
        s->answer = b->items[i].answer;
    }
}

static void hand_over(struct worker *w, struct batch *b, uint32_t i)
{
    struct batch_item *item = &b->items[i];
    struct op *op = op_of_item(w, b, item);

    if (b->kind == BATCH_WRITES) {
        op->state = item->state;
        op->first_hand = true;
        op->doubted = item->doubted;
        for (uint32_t down = item->doubted; down; down &= down - 1)
            op->slots[batch_first(down)].phase = PHASE_DOWN; /* a reply may precede the review */
    } else {
        op->reread = false;
        op->spreads = true;
    }
    if (ring_bucket_is_strong(w->ring, item->key.bucket))
        op_make_strong(op);
    if (b->strong >> i & 1)
        batched_write_to_op(w, &b->strong_items[i].write, op);
    else
        op_move(op, b->kind == BATCH_WRITES ? STAGE_WRITE : STAGE_READ);
    for (const struct batch_peer *p = b->peers; b->is_sent && p < b->peers + b->n_peers; p++)
        if (p->asked >> i & 1)
            take_slot(b, p, i, op);
    item->op_id = op_message_id(w, op, 0);
    list_append(&w->expired, &op->timer.link);
    w->stats.n_handed_over++;
}

void batch_hand_over(struct worker *w, struct batch *b, uint32_t mask)
{
    assert((mask & b->live) == mask);
    for (uint32_t left = mask; left; left &= left - 1)
        hand_over(w, b, batch_first(left));
    b->live &= ~mask;
    b->handed |= mask;
    b->to_read &= ~mask;
    if (!b->to_read)
        list_remove(&b->readable);
    w->batches->owes_step |= mask != 0;
}

void batch_hand_over_write(struct worker *w, struct batched_write *write)
{
    struct batch_strong_item *item = list_entry(write, struct batch_strong_item, write);
    struct batch *b = item->batch;

    batch_hand_over(w, b, 1u << (item - b->strong_items));
    batch_settle(w, b);
}

/* A batch that operations still need looks again later whether they have ended. */
static void hand_over_due(struct worker *w, uint64_t due_ms)
{
    struct batches *all = w->batches;

    all->due_ms = UINT64_MAX;
    for (struct list *at = all->used.next; at != &all->used;) {
        struct batch *b = list_entry(at, struct batch, link);

        at = at->next;
        if (b->due_ms <= due_ms) {
            batch_hand_over(w, b, b->live);
            b->due_ms = w->now_ms + COORDINATOR_RESEND_MS;
        }
        batch_arm(w, b, b->due_ms);
        batch_settle(w, b);
    }
}

void batch_hand_over_all(struct worker *w)
{
    w->batches->bucket.id = 0;
    hand_over_due(w, UINT64_MAX);
}

void batch_expire(struct worker *w)
{
    if (w->batches->due_ms <= w->now_ms)
        hand_over_due(w, w->now_ms);
}
