/* worker_range_reads: carries out the effects that read a range: scans, leaves, sums and counts.
 *
 * A read of background work waits for its turn (core/seam/turns.h).
 *
 * Each runs inside a try (store.h). If it would have waited for the disk, its result is discarded,
 * and a copy of the effect is parked until the store has read the missing pages. Then it runs again
 * from the start, so it sees the store as it is when its done event is queued. A scan whose
 * request has timed out meanwhile is not run again: its done event says DEADLINE.
 */
#include "server/core/seam/kept_read.h"
#include "server/core/seam/range_count.h"
#include "server/core/seam/scan_deadline.h"
#include "server/core/seam/turns.h"
#include "server/edge/worker/worker_loop.h"
#include <inttypes.h>
#include <stdlib.h>

/* ---- the reads ----------------------------------------------------------------------------- */

static void read_scan(struct worker_loop *wl, const struct effect *e, struct done *done)
{
    struct store *s = wl->node->store;
    struct scan_page *page = dones_page(&wl->dones);

    if (page)
        page->page.cap = e->u.scan.n_max;
    done->page = page;
    done->event.type = EVENT_SCANNED;
    done->event.u.scanned.cookie = e->u.scan.cookie;
    done->event.u.scanned.page = page ? &page->page : NULL;
    done->event.u.scanned.error =
        page ? s->ops->scan(s, wl->index, &e->u.scan.what, &page->page) : -ERR_NO_MEMORY;
    loop_catch_up(&wl->loop); /* it may have taken long */
}

static void read_leaves(struct worker_loop *wl, const struct effect *e, struct done *done)
{
    struct store *s = wl->node->store;
    struct store_range range = e->u.leaves.range;
    uint32_t n = (uint32_t)((range.last >> (64 - STORE_LEAF_BITS)) -
                            (range.first >> (64 - STORE_LEAF_BITS)) + 1);
    uint64_t *leaves = malloc(n * sizeof(*leaves)), lsn = 0;

    done->digests = leaves;
    done->event.type = EVENT_LEAVES;
    done->event.u.leaves.cookie = e->u.leaves.cookie;
    done->event.u.leaves.error =
        leaves ? s->ops->leaves(s, wl->index, range, leaves, &lsn) : -ERR_NO_MEMORY;
    done->event.u.leaves.leaves = leaves;
    done->event.u.leaves.n = n;
    done->event.u.leaves.lsn = lsn;
}

static void read_sum(struct worker_loop *wl, const struct effect *e, struct done *done)
{
    struct digest_result *result = malloc(sizeof *result);

    done->digests = result;
    done->event.type = EVENT_SUMMED;
    done->event.u.summed.cookie = e->u.sum.cookie;
    done->event.u.summed.result = result;
    done->event.u.summed.error =
        result ? digest_read(wl->node->store, wl->index, &e->u.sum, result) : -ERR_NO_MEMORY;
}

static void read_info(struct worker_loop *wl, const struct effect *e, struct done *done)
{
    done->event.type = EVENT_INFO;
    done->event.u.info.cookie = e->u.info.cookie;
    done->event.u.info.error = range_count_read(wl->node->store, wl->index, e->u.info.range,
                                                e->u.info.feeds, &done->event.u.info.info);
}

/* Logs a damaged record, at most once per DAMAGED_TELL_MS: scans meet it until it is healed. */
static void tell_damaged(struct worker_loop *wl, const struct store_page *page)
{
    uint64_t now_ms = loop_now_ms(&wl->loop), token;
    struct key key;

    if (now_ms < wl->damaged_tell_ms || page->cursor_len == 0 ||
        store_cursor_decode(slice_of(page->cursor, page->cursor_len), &token, &key) < 0)
        return;
    log_error(&wl->node->log, "a stored record fails its checksum", "key=%s token=%016" PRIx64,
              LOG_SLICE(key.partition), token);
    wl->damaged_tell_ms = now_ms + DAMAGED_TELL_MS;
}

/* STORE_FETCH_NOW: the done event is queued. */
static enum store_fetch try_once(struct worker_loop *wl, const struct effect *e,
                                 struct store_try *t)
{
    uint64_t reads_ns = wl->reads_ns;
    struct done done = {0};
    enum store_fetch when;

    t->cookie = parked_next(&wl->parked);
    wl->read = true;
    worker_loop_time_read(wl);
    store_try_begin(wl->node->store, wl->index, t);
    if (e->type == EFFECT_SCAN)
        read_scan(wl, e, &done);
    else if (e->type == EFFECT_LEAVES)
        read_leaves(wl, e, &done);
    else if (e->type == EFFECT_SUM)
        read_sum(wl, e, &done);
    else
        read_info(wl, e, &done);
    when = store_try_end(wl->node->store, wl->index, t);
    if (when != STORE_FETCH_NOW) {
        dones_release(&wl->dones, &done);
        wl->reads_ns = reads_ns; /* no done event would stop the clock */
        return when;
    }
    if (done.page && done.event.u.scanned.error == -ERR_CORRUPT)
        tell_damaged(wl, &done.page->page);
    *dones_add(&wl->dones, done.event.type) = done;
    return when;
}

/* ---- trying, and trying again -------------------------------------------------------------- */

/* For a read that cannot be parked. */
static void read_waiting(struct worker_loop *wl, const struct effect *e)
{
    (void)try_once(wl, e, &(struct store_try){.n_failed = STORE_TRIES_MAX});
}

static void park(struct worker_loop *wl, struct blob *kept)
{
    parked_put(&wl->parked, kept ? PARKED_RANGE : PARKED_GONE, &(struct store_op){.owner = kept});
}

static void read_or_park(struct worker_loop *wl, const struct effect *e)
{
    struct store_try t = {0};
    enum store_fetch when = try_once(wl, e, &t);
    struct blob *kept = when == STORE_FETCH_LATER ? kept_read_new(e) : NULL;

    if (when == STORE_FETCH_LATER)
        park(wl, kept);
    if (kept)
        kept_read_in(kept)->try = t;
    else if (when != STORE_FETCH_NOW)
        read_waiting(wl, e);
}

void worker_range_read(struct worker_loop *wl, const struct effect *e)
{
    struct effect read = *e;

    if (turns_admit(wl->core, &read, wl->reads_ns ? (uv_hrtime() - wl->reads_ns) / 1000 : 0))
        read_or_park(wl, &read);
}

/* True if the read is a scan that nobody waits for. Its done event is queued then. */
static bool gives_up(struct worker_loop *wl, const struct effect *e)
{
    struct event *ev;

    if (e->type != EFFECT_SCAN ||
        loop_now_ms(&wl->loop) < replica_scan_deadline_ms(wl->core, e->u.scan.cookie))
        return false;
    ev = &dones_add(&wl->dones, EVENT_SCANNED)->event;
    ev->u.scanned.cookie = e->u.scan.cookie;
    ev->u.scanned.page = NULL;
    ev->u.scanned.error = -ERR_DEADLINE;
    return true;
}

void worker_range_read_again(struct worker_loop *wl, struct blob *kept)
{
    struct kept_read *k = kept_read_in(kept);
    enum store_fetch when =
        gives_up(wl, &k->effect) ? STORE_FETCH_NOW : try_once(wl, &k->effect, &k->try);

    if (when == STORE_FETCH_LATER) {
        park(wl, kept);
        return;
    }
    if (when == STORE_FETCH_FULL)
        read_waiting(wl, &k->effect);
    blob_unref(kept);
}
