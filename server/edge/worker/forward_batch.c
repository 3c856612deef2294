/* forward_batch: carries forwarded requests and their replies between workers.
 *
 * All entries that one worker has for another in a wake-up share one letter. The reader uses them
 * in place, and keeps the empty letter for its own entries, so steady traffic allocates nothing. A
 * large value gets a letter of its own. A batch belongs to one thread at a time, and changes hands
 * through the mailbox.
 *
 * A batch names its writer's ring and clock. The reader adopts the clock, and waits for that ring,
 * which the control thread gives to one worker after another. So a client never sees either go
 * back, whichever workers serve its requests.
 */
#include "server/edge/worker/forward_batch.h"
#include "server/edge/worker/worker_loop.h"
#include <stdlib.h>

/* Entries omit the unused end of a union. This much room behind the last one lets the reader copy
 * the whole struct. */
#define SLACK_BYTES (sizeof(struct wire_request) + sizeof(struct wire_response))

static struct forward_batches *batches_of(struct worker_loop *wl)
{
    return &wl->forward.batches;
}

void forward_batches_init(struct forward_batches *b)
{
    list_init(&b->arrived);
}

void forward_batches_deinit(struct forward_batches *b)
{
    if (!b->arrived.next)
        return;
    while (b->n_spare > 0)
        letter_free(&b->spare[--b->n_spare]->letter);
    letters_free(&b->arrived);
}

/* ---- writing ------------------------------------------------------------------------------- */

void forward_batch_close(struct worker_loop *wl, uint32_t to)
{
    struct forward_batches *b = batches_of(wl);
    struct forward_batch *batch = b->open[to];
    _Atomic uint64_t *unread_ms;

    if (!batch)
        return;
    b->open[to] = NULL;
    batch->ring_epoch = b->ring_epoch;
    batch->clock = forwarding_clock_of(wl->core);
    batch->letter.u.forward.sent_ms = loop_now_ms(&wl->loop);
    unread_ms = &batches_of(wl->node->workers[to])->unread_ms;
    if (!atomic_load_explicit(unread_ms, memory_order_relaxed))
        atomic_store_explicit(unread_ms, batch->letter.u.forward.sent_ms, memory_order_relaxed);
}

static struct forward_batch *take_spare(struct forward_batches *b)
{
    return b->spare[--b->n_spare];
}

static struct forward_batch *new_batch(struct worker_loop *wl, uint32_t to, size_t bytes,
                                       size_t payload, struct blob *owner)
{
    struct forward_batch *batch =
        malloc(sizeof(*batch) + (payload ? bytes : FORWARD_BATCH_BYTES) + SLACK_BYTES);

    if (!batch)
        return NULL;
    batch->letter.type = LETTER_FORWARD;
    batch->letter.u.forward.owner = blob_ref(owner);
    batch->letter.u.forward.payload = payload;
    if (payload)
        atomic_fetch_add(&wl->node->letter_bytes[to], payload);
    return batch;
}

static inline struct forward_batch *start(struct worker_loop *wl, uint32_t to,
                                          struct forward_batch *batch)
{
    batch->letter.from = wl->index;
    batch->len = 0;
    worker_loop_send(wl, to, &batch->letter);
    return batches_of(wl)->open[to] = batch;
}

/* Not inlined, so that the usual case needs no stack frame. */
static __attribute__((noinline)) struct forward_batch *
open_any(struct worker_loop *wl, uint32_t to, size_t bytes, size_t payload, struct blob *owner)
{
    struct forward_batches *b = batches_of(wl);
    struct forward_batch *batch =
        payload || b->n_spare == 0 ? new_batch(wl, to, bytes, payload, owner) : take_spare(b);

    if (!batch)
        return NULL;
    forward_batch_close(wl, to);
    return start(wl, to, batch);
}

struct forward_batch *forward_batch_open(struct worker_loop *wl, uint32_t to, size_t bytes,
                                         size_t payload, struct blob *owner)
{
    struct forward_batches *b = batches_of(wl);

    if (b->open[to] || payload || b->n_spare == 0)
        return open_any(wl, to, bytes, payload, owner);
    return start(wl, to, take_spare(b));
}

/* ---- reading ------------------------------------------------------------------------------- */

void forward_batch_release(struct worker_loop *wl, struct forward_batch *batch)
{
    struct forward_batches *b = batches_of(wl);
    size_t payload = batch->letter.u.forward.payload;

    if (payload)
        atomic_fetch_sub(&wl->node->letter_bytes[wl->index], payload);
    if (payload || b->n_spare == FORWARD_SPARE_MAX) {
        letter_free(&batch->letter);
        return;
    }
    b->spare[b->n_spare++] = batch;
}
