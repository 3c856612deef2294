/* query_throttle: throttles the pages that slots read for queries. See query_filter.h.
 *
 * A worker does nothing else while it reads and filters a page. So while it is also serving gets,
 * first pages are small, and all pages take turns at a fixed rate. A page is charged in full when
 * it starts and refunded for what it did not read, so one that an index has narrowed costs little.
 */
#include "proto/base/number.h"
#include "server/core/replica/query_filter.h"

/* Time after a get for which the worker counts as serving gets. */
#define SHARED_MS 100u
/* A first page then, which takes about as long as a get's way through the network. */
#define PAGE_BYTES (48u << 10)
/* What the worker reads in a millisecond then: about a twentieth of its time. */
#define BYTES_PER_MS (16u << 10)
/* What a record costs besides its bytes. */
#define RECORD_BYTES 32u

static bool is_shared(const struct worker *w)
{
    return w->shown_ms && w->now_ms < w->shown_ms + SHARED_MS;
}

uint64_t query_filter_turn_ms(const struct worker *w)
{
    return is_shared(w) ? w->sieved_bytes / BYTES_PER_MS : 0;
}

static void read_now(struct worker *w, struct pending *p, struct effects *out)
{
    struct query_filter *s = query_filter_of(p);
    struct effect *e = worker_emit_scan(out, pending_cookie(w, p), s->what.cursor);

    e->u.scan.what = s->what;
    e->u.scan.what.range = ring_range(w->ring, p->replica.partition); /* it borrows from the ring */
    e->u.scan.n_max = s->n_max;
    if (!is_shared(w))
        return;
    if (!s->asked.follows) {
        e->u.scan.what.bytes_max = PAGE_BYTES;
        e->u.scan.n_max = PAGE_BYTES / (4 * RECORD_BYTES);
    }
    s->charged = e->u.scan.what.bytes_max;
    w->sieved_bytes = max_u64(w->sieved_bytes, w->now_ms * BYTES_PER_MS) + s->charged;
}

void query_filter_read(struct worker *w, struct pending *p, struct effects *out)
{
    if (list_empty(&w->sieving) && query_filter_turn_ms(w) <= w->now_ms)
        read_now(w, p, out);
    else
        list_append(&w->sieving, &p->gated);
}

void query_filter_go_on(struct worker *w, struct effects *out)
{
    struct pending *p = list_entry(w->sieving.next, struct pending, gated);

    list_remove(&p->gated);
    if (!pending_gives_up(w, p, pending_check_read(w, p, 0), out))
        read_now(w, p, out);
}

void query_filter_note_read(struct worker *w, const struct query_filter *s,
                            const struct store_page *page)
{
    if (s->charged)
        w->sieved_bytes += (page ? page->bytes + page->n * RECORD_BYTES : 0) - s->charged;
}
