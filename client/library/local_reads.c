/* local_reads: see local_reads.h. */
#include "client/library/local_reads.h"

#include "client/library/local_source.h"

void local_source_attach(struct quoit *q, const struct local_source *source)
{
    q->local_source = source;
}

int local_reads_submit(struct quoit *q, const struct session_request *req, bool is_early)
{
    const struct local_source *source =
        req->wire.op == OP_SCAN && req->wire.u.scan.question && req->wire.u.scan.question->entries
            ? NULL /* it has no indexes */
            : q->local_source;
    enum local_state state = source ? source->state(source->ctx, &req->wire) : LOCAL_NONE;
    struct session_done *done = &q->session.local;

    if (state == LOCAL_NONE)
        return session_submit(&q->session, client_uv_clock(), req);
    if (is_early || done->take || (state == LOCAL_SLOW && q->session.n_pending > 0))
        return LOCAL_READS_LATER;
    *done = (struct session_done){.op = req->wire.op,
                                  .address = "",
                                  .attempts = 1,
                                  .response = &q->local_response,
                                  .take = req->take,
                                  .ctx = req->ctx,
                                  .told = req->told};
    done->code = source->answer(source->ctx, &req->wire, &q->local_response, &done->text);
    return 0;
}

static int cut_one(const struct local_source *source, uint32_t bucket,
                   const struct unread_range *whole, struct unread_ranges *ret)
{
    struct position position = unread_range_position(whole);
    struct order_span rest = whole->span;

    while (position.len == 0) {
        struct slice bound = source->next_bound(source->ctx, bucket, rest.low);

        if (bound.len == 0 || !order_span_has(rest, bound))
            break;
        if (unread_ranges_add(ret, (struct order_span){rest.low, bound}, NULL) < 0)
            return -ERR_NO_MEMORY;
        rest.low = bound;
    }
    return unread_ranges_add(ret, rest, &position);
}

int local_reads_cut(const struct quoit *q, uint32_t bucket, const struct unread_ranges *p,
                    const struct map *map, bool reverse, struct unread_ranges *ret)
{
    struct unread_ranges finer = {0};
    int e = 0;

    if (!q->local_source || reverse)
        return unread_ranges_cut(p, map, reverse, ret);
    for (size_t i = 0; i < p->n && e == 0; i++)
        e = cut_one(q->local_source, bucket, &p->list[i], &finer);
    if (e == 0)
        e = unread_ranges_cut(&finer, map, false, ret);
    unread_ranges_deinit(&finer);
    return e;
}
