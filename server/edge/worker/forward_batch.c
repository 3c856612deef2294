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
    list_init(&b->spare);
    list_init(&b->arrived);
}

void forward_batches_deinit(struct forward_batches *b)
{
    if (!b->spare.next)
        return;
    letters_free(&b->spare);
    letters_free(&b->arrived);
}

/* ---- writing ------------------------------------------------------------------------------- */

void forward_batch_close(struct worker_loop *wl, uint32_t to)
{
    struct forward_batches *b = batches_of(wl);

    if (!b->open[to])
        return;
    b->open[to]->ring_epoch = wl->ring ? ring_epoch(wl->ring) : 0;
    b->open[to]->clock = forwarding_clock_of(wl->core);
    b->open[to] = NULL;
}

struct forward_batch *forward_batch_open(struct worker_loop *wl, uint32_t to, size_t bytes,
                                         size_t payload, struct blob *owner)
{
    struct forward_batches *b = batches_of(wl);
    _Atomic uint64_t *unread_ms = &batches_of(wl->node->workers[to])->unread_ms;
    uint64_t now_ms = loop_now_ms(&wl->loop);
    struct forward_batch *batch;

    if (payload == 0 && b->n_spare > 0) {
        batch = (struct forward_batch *)letters_pop(&b->spare);
        b->n_spare--;
    } else {
        batch = malloc(sizeof(*batch) + (payload ? bytes : FORWARD_BATCH_BYTES) + SLACK_BYTES);
    }
    if (!batch)
        return NULL;
    batch->letter.type = LETTER_FORWARD;
    batch->letter.from = wl->index;
    batch->letter.u.forward.owner = owner ? blob_ref(owner) : NULL;
    batch->letter.u.forward.sent_ms = now_ms;
    batch->letter.u.forward.payload = payload;
    batch->len = 0;
    if (payload)
        atomic_fetch_add(&wl->node->letter_bytes[to], payload);
    if (!atomic_load_explicit(unread_ms, memory_order_relaxed))
        atomic_store_explicit(unread_ms, now_ms, memory_order_relaxed);
    if (b->open[to])
        forward_batch_close(wl, to);
    worker_loop_send(wl, to, &batch->letter);
    return b->open[to] = batch;
}

/* ---- reading ------------------------------------------------------------------------------- */

void forward_batch_arrived(struct worker_loop *wl, struct letter *letter)
{
    list_append(&batches_of(wl)->arrived, &letter->link);
}

struct forward_batch *forward_batch_next(struct worker_loop *wl)
{
    struct forward_batches *b = batches_of(wl);
    struct forward_batch *batch;

    if (list_empty(&b->arrived))
        return NULL;
    batch = list_entry(b->arrived.next, struct forward_batch, letter.link);
    if (batch->ring_epoch > (wl->ring ? ring_epoch(wl->ring) : 0))
        return NULL;
    list_remove(&batch->letter.link);
    atomic_store_explicit(&b->unread_ms, 0, memory_order_relaxed);
    forwarding_clock_adopt(wl->core, batch->clock, loop_now_ms(&wl->loop), loop_wall_ms(&wl->loop));
    return batch;
}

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
    list_append(b->spare.next, &batch->letter.link); /* in front: it is still in the cache */
    b->n_spare++;
}
