/* worker_store: carries out the effects that read one key or change the store.
 *
 * Reads run inline on this thread; their results wait in the dones and are fed back after the
 * effect list. Store operations are collected with their bytes and submitted once per wake-up, in
 * the flush, so that one sync covers them all.
 *
 * A get or merge that would block on the disk is announced to the store and parked until the store
 * reports that its data is in memory. Merges may therefore overtake each other. A META
 * overtakes a merge only if it says so itself: others may say that no more merges are accepted.
 *
 * A read or merge that has waited here (parked, or for room in the store) past its until_ms is not
 * carried out: its done event says DEADLINE.
 *
 * An operation that fails here (no memory for a copy) comes back as a done event with the error.
 */
#include "proto/base/err.h"
#include "server/edge/worker/salvage_file.h"
#include "server/edge/worker/worker_loop.h"
#include <stdlib.h>

/* ---- done events --------------------------------------------------------------------------- */

static void store_failed(struct worker_loop *wl, uint64_t cookie, int error)
{
    struct done *done = dones_add(&wl->dones, EVENT_STORED);
    done->event.u.stored = (struct store_done){.cookie = cookie, .error = error};
}

/* ---- bytes of operations ------------------------------------------------------------------- */

static bool in_blob(const struct blob *b, struct slice s)
{
    return s.len == 0 || (s.data >= b->data && s.data + s.len <= b->data + b->len);
}

/* Bytes of the operation's own slices, not of the blob that it may share. */
static inline size_t op_bytes(const struct store_op *op)
{
    if (op->type == STORE_OP_MERGE)
        return op->key.partition.len + op->key.sort.len + op->state.value.len;
    return op->type == STORE_OP_META ? op->name.len + op->value.len : 0;
}

static bool op_is_in_owner(const struct store_op *op)
{
    const struct blob *b = op->owner;

    if (op->type == STORE_OP_MERGE)
        return in_blob(b, op->key.partition) && in_blob(b, op->key.sort) &&
               in_blob(b, op->state.value);
    return op->type != STORE_OP_META || (in_blob(b, op->name) && in_blob(b, op->value));
}

static void op_move(struct store_op *op, uint8_t *to)
{
    if (op->type == STORE_OP_MERGE) {
        op->key.partition = slice_keep(&to, op->key.partition);
        op->key.sort = slice_keep(&to, op->key.sort);
        op->state.value = slice_keep(&to, op->state.value);
    } else if (op->type == STORE_OP_META) {
        op->name = slice_keep(&to, op->name);
        op->value = slice_keep(&to, op->value);
    }
}

/* Room for len bytes, and a reference to the blob that has it. NULL: no memory. */
static uint8_t *batch_bytes(struct store_batch *b, size_t len, struct blob **ret_owner)
{
    if (len > BATCH_SMALL_BYTES) {
        *ret_owner = blob_new(len);
        return *ret_owner ? (*ret_owner)->data : NULL;
    }
    if (!b->shared || len > b->shared->len - b->shared_len) {
        blob_unref(b->shared);
        b->shared = blob_new(BATCH_SHARED_BYTES);
        b->shared_len = 0;
    }
    *ret_owner = blob_ref(b->shared);
    if (!b->shared)
        return NULL;
    b->shared_len += len;
    return b->shared->data + b->shared_len - len;
}

/* Keeps the operation's bytes until it is submitted, by a reference to the blob they came in or to
 * a copy. 0, -ERR_OVERLOADED or -ERR_NO_MEMORY. */
static int keep_op(struct store_batch *b, struct store_op *op)
{
    size_t len = op_bytes(op);

    if (b->bytes + len > STORE_QUEUE_BYTES_MAX)
        return -ERR_OVERLOADED;
    if (op->owner && op_is_in_owner(op)) {
        blob_ref(op->owner);
    } else {
        uint8_t *at = batch_bytes(b, len, &op->owner);

        if (!at)
            return -ERR_NO_MEMORY;
        op_move(op, at);
    }
    b->bytes += len;
    return 0;
}

static inline void batch_drop(struct store_batch *b, struct store_op *op)
{
    b->bytes -= op_bytes(op);
    blob_unref(op->owner);
}

/* ---- waiting for the disk ------------------------------------------------------------------ */

/* Logs that reads wait for the disk, at most once per COLD_TELL_MS. */
static void tell_cold(struct worker_loop *wl)
{
    uint64_t now_ms = loop_now_ms(&wl->loop);

    if (wl->cold_told_ms && now_ms - wl->cold_told_ms < COLD_TELL_MS)
        return;
    wl->cold_told_ms = now_ms;
    log_info(&wl->node->log, "the data is not in memory: reads wait for the disk", "worker=%u",
             wl->index);
}

/* STORE_FETCH_LATER: the operation is parked. A get's bytes are copied into a blob only then. */
static enum store_fetch park(struct worker_loop *wl, enum parked_kind kind, struct store_op *op)
{
    struct store *s = wl->node->store;
    const struct version *put = kind == PARKED_MERGE ? &op->state.version : NULL;

    if (!s->ops->fetch)
        return STORE_FETCH_NOW;
    enum store_fetch when =
        s->ops->fetch(s, wl->index, parked_next(&wl->parked), op->token, &op->key, put);
    if (when != STORE_FETCH_LATER)
        return when;
    tell_cold(wl);
    if (kind == PARKED_GET && keep_op(&wl->batch, op) < 0) {
        parked_put(&wl->parked, PARKED_GONE, NULL);
        return STORE_FETCH_NOW;
    }
    parked_put(&wl->parked, kind, op);
    return STORE_FETCH_LATER;
}

/* ---- reads --------------------------------------------------------------------------------- */

static void get_now(struct worker_loop *wl, const struct store_op *op)
{
    struct store *s = wl->node->store;
    struct done *done = dones_add(&wl->dones, EVENT_GOT);
    struct event *ev = &done->event;

    ev->u.got.cookie = op->cookie;
    ev->u.got.lsn = 0;
    ev->u.got.state = (struct state){0};
    ev->u.got.error =
        s->ops->get(s, wl->index, op->token, &op->key, &ev->u.got.state, &ev->u.got.lsn);
    wl->read = true;
    wl->has_read_large |= ev->u.got.state.value.len > CONN_ANSWER_SMALL_BYTES;
}

static void get_failed(struct worker_loop *wl, uint64_t cookie, int error)
{
    struct event *ev = &dones_add(&wl->dones, EVENT_GOT)->event;

    ev->u.got.cookie = cookie;
    ev->u.got.lsn = 0;
    ev->u.got.state = (struct state){0};
    ev->u.got.error = error;
}

void worker_store_get(struct worker_loop *wl, const struct effect *e)
{
    struct store_op op = {.type = STORE_OP_MERGE, /* so that keep_op copies the key */
                          .cookie = e->u.get.cookie,
                          .until_ms = e->u.get.until_ms,
                          .token = e->u.get.token,
                          .key = e->u.get.key};

    switch (park(wl, PARKED_GET, &op)) {
    case STORE_FETCH_NOW:
        get_now(wl, &op);
        break;
    case STORE_FETCH_LATER:
        break;
    case STORE_FETCH_FULL:
        get_failed(wl, op.cookie, -ERR_OVERLOADED); /* it is asked again a little later */
        break;
    }
}

void worker_store_load(struct worker_loop *wl, const struct effect *e)
{
    struct store *s = wl->node->store;
    int error = s->ops->load(s, wl->index, e->u.load.cookie, e->u.load.items, e->u.load.n);

    if (error < 0)
        store_failed(wl, e->u.load.cookie, error);
}

void worker_store_purge(struct worker_loop *wl, const struct effect *e)
{
    struct store *s = wl->node->store;
    int error = s->ops->purge(s, wl->index, e->u.purge.cookie, e->u.purge.range, &e->u.purge.what);

    if (error < 0)
        store_failed(wl, e->u.purge.cookie, error);
}

void worker_store_wipe(struct worker_loop *wl, const struct effect *e)
{
    struct store *s = wl->node->store;
    int error = s->ops->wipe(s, wl->index, e->u.wipe.cookie, e->u.wipe.range);

    if (error < 0)
        store_failed(wl, e->u.wipe.cookie, error);
}

void worker_store_save(struct worker_loop *wl, const struct effect *e)
{
    int error = salvage_file_append(wl, e);

    if (error < 0)
        store_failed(wl, e->u.save.cookie, error);
}

/* ---- the store's batch --------------------------------------------------------------------- */

static bool batch_grow(struct store_batch *b)
{
    uint32_t cap = b->cap ? 2 * b->cap : 256;
    if (cap > STORE_QUEUE_OPS_MAX)
        return false;
    struct store_op *ops = realloc(b->ops, cap * sizeof(*ops));
    if (!ops)
        return false;
    b->ops = ops;
    b->cap = cap;
    return true;
}

static inline bool batch_room(struct store_batch *b)
{
    return b->n < b->cap || batch_grow(b);
}

static void batch_add(struct worker_loop *wl, struct store_op *op)
{
    struct store_batch *b = &wl->batch;

    if (batch_room(b)) {
        b->ops[b->n++] = *op;
        return;
    }
    batch_drop(b, op);
    store_failed(wl, op->cookie, -ERR_NO_MEMORY);
}

static void hurry_merges(struct worker_loop *wl)
{
    struct store_op op;

    while (parked_hurry(&wl->parked, &op))
        batch_add(wl, &op);
}

/* The operation is built in the batch's next place, and counted if it stays there. */
void worker_store_write(struct worker_loop *wl, const struct effect *e)
{
    struct store *s = wl->node->store;
    struct store_batch *b = &wl->batch;

    if (e->u.store.type == STORE_OP_META && !e->u.store.overtakes)
        hurry_merges(wl);
    if (!batch_room(b)) {
        store_failed(wl, e->u.store.cookie, -ERR_NO_MEMORY);
        return;
    }
    struct store_op *op = &b->ops[b->n];
    *op = e->u.store;
    int rc = keep_op(b, op);
    if (rc < 0) {
        store_failed(wl, op->cookie, rc);
        return;
    }
    bool may_wait = op->type == STORE_OP_MERGE && store_is_cold(s, wl->index);
    enum store_fetch when = may_wait ? park(wl, PARKED_MERGE, op) : STORE_FETCH_NOW;
    b->n += when == STORE_FETCH_NOW;
    if (when != STORE_FETCH_FULL)
        return;
    batch_drop(b, op);
    store_failed(wl, op->cookie, -ERR_OVERLOADED);
}

/* Whether the operation's deadline has passed. */
static bool op_is_late(struct worker_loop *wl, const struct store_op *op)
{
    return op->until_ms && op->until_ms <= loop_now_ms(&wl->loop);
}

static void fetched_get(struct worker_loop *wl, struct store_op *op)
{
    if (op_is_late(wl, op))
        get_failed(wl, op->cookie, -ERR_DEADLINE);
    else
        get_now(wl, op);
    batch_drop(&wl->batch, op);
}

static void fetched_merge(struct worker_loop *wl, struct store_op *op)
{
    if (!op_is_late(wl, op)) {
        batch_add(wl, op);
        return;
    }
    batch_drop(&wl->batch, op);
    store_failed(wl, op->cookie, -ERR_DEADLINE);
}

size_t worker_effects_fetched(struct worker_loop *wl)
{
    struct store *s = wl->node->store;
    uint64_t cookies[FETCHED_MAX];
    struct store_op op;

    if (!s->ops->fetched)
        return 0;
    size_t n = s->ops->fetched(s, wl->index, cookies, FETCHED_MAX);
    for (size_t i = 0; i < n; i++) {
        if (cookies[i] == STORE_COOKIE_NONE)
            continue;
        enum parked_kind kind = parked_take(&wl->parked, cookies[i], &op);
        if (kind == PARKED_RANGE)
            worker_range_read_again(wl, op.owner);
        else if (kind == PARKED_GET)
            fetched_get(wl, &op);
        else if (kind == PARKED_MERGE)
            fetched_merge(wl, &op);
    }
    return n;
}

/* Of the operations that the store had no room for, fails those past their deadline. */
static void batch_drop_late(struct worker_loop *wl)
{
    struct store_batch *b = &wl->batch;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < b->n; i++) {
        if (i >= b->n_waiting || !op_is_late(wl, &b->ops[i])) {
            b->ops[kept++] = b->ops[i];
            continue;
        }
        batch_drop(b, &b->ops[i]);
        store_failed(wl, b->ops[i].cookie, -ERR_DEADLINE);
    }
    b->n = kept;
}

/* Notes that the disk has to confirm up to lsn, and since when it has had something to confirm. */
static void note_given(struct worker_loop *wl, uint64_t lsn)
{
    if (wl->given <= wl->durable)
        wl->moved_ms = loop_now_ms(&wl->loop);
    wl->given = lsn;
}

/* The store accepts a submit whole or not at all, and its limit is in bytes, so a batch that is too
 * large is retried in halves. A batch that fails is halved too, until the failing operation stands
 * alone: the others belong to other requests and must not fail with it. */
void worker_effects_submit(struct worker_loop *wl)
{
    struct store *s = wl->node->store;
    struct store_batch *b = &wl->batch;
    uint32_t at = 0, offer = STORE_SUBMIT_MAX;
    uint64_t lsn;

    if (b->n_waiting > 0)
        batch_drop_late(wl);
    while (at < b->n) {
        uint32_t n = b->n - at < offer ? b->n - at : offer;
        int rc = s->ops->submit(s, wl->index, b->ops + at, n, &lsn);
        if (rc == -ERR_FULL && n == 1)
            break; /* the store wakes us when it has finished some */
        if (rc < 0 && n > 1) {
            offer = n / 2;
            continue;
        }
        offer = rc < 0 ? STORE_SUBMIT_MAX : offer;
        if (rc == 0)
            note_given(wl, lsn);
        for (uint32_t i = at; i < at + n; i++) {
            if (rc < 0)
                store_failed(wl, b->ops[i].cookie, rc);
            batch_drop(b, &b->ops[i]);
        }
        at += n;
    }
    b->n -= at;
    b->n_waiting = b->n;
    if (b->n > 0)
        memmove(b->ops, b->ops + at, b->n * sizeof(*b->ops));
}

void worker_store_deinit(struct worker_loop *wl)
{
    for (uint32_t i = 0; i < wl->batch.n; i++)
        blob_unref(wl->batch.ops[i].owner);
    blob_unref(wl->batch.shared);
    free(wl->batch.ops);
    parked_deinit(&wl->parked);
}
