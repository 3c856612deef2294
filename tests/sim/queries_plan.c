/* queries_plan: gives a query's text to the library's parser and planner, and makes requests of
 * the plan as a walk does. See queries.h.
 *
 * The planner often sees an old ring, and is never told that a user is screened. So nodes are also
 * asked for indexes that they do not have, or must not use.
 */
#include "client/select/select_plan.h"
#include "server/core/ring/buckets.h"
#include "tests/sim/queries.h"

#include <stdlib.h>

/* Rings by which the library may be behind. */
#define BEHIND_MAX 30u

struct query_plan {
    struct statement statement;
    struct select_plan plan;
    struct query query;
    struct wire_selection selection;
    struct wire_question question;
};

static bool parse(struct world *w, const struct inquiry *s, struct statement *ret)
{
    struct quoit_value parameters[QUERIES_PARAMETERS_MAX];
    struct quoit_mistake mistake = {.size = sizeof(mistake)};

    for (uint32_t i = 0; i < s->n_parameters; i++)
        parameters[i] = (struct quoit_value){.kind = QUOIT_VALUE_STRING,
                                             .text = (const char *)s->parameters[i].bytes,
                                             .text_len = s->parameters[i].len};
    if (statement_parse(ret, slice_str(s->text), parameters, s->n_parameters, &mistake) < 0)
        sim_fail(w, "the library refuses a query: %s: %s", mistake.text, s->text);
    return !w->failed;
}

static const struct wire_ring *draw_ring(struct world *w)
{
    uint64_t behind = !w->healed && sim_chance(w, 200) ? sim_below(w, BEHIND_MAX) : 0;

    return ring_wire(w->rings[behind < w->n_rings ? w->n_rings - 1 - behind : 0]);
}

bool queries_plan(struct world *w, struct querier *q)
{
    const struct wire_ring *ring = draw_ring(w);
    int at = buckets_find(ring, expiry_bucket(w, q->inquiry.key));
    struct query_plan *p = q->plan = calloc(1, sizeof(*p));
    const char *why = "";
    struct bucket bucket;

    if (!p)
        abort();
    if (at < 0 || !parse(w, &q->inquiry, &p->statement))
        return false;
    bucket = wire_ring_bucket(ring, (size_t)at);
    if (select_plan_make(&p->plan, &p->statement, &bucket,
                         (struct select_plan_setting){.level = LEVEL_QUERIES}) < 0)
        return false;
    if (!p->plan.is_empty &&
        query_init_match(&p->query, &p->plan.query, bucket.id, &p->plan.match, &why) < 0)
        sim_fail(w, "the library refuses its own plan: %s", why);
    if (p->plan.is_empty || p->query.is_empty)
        q->n_parts = 0;
    else if (p->plan.match.n_points > 0)
        q->n_parts = p->plan.match.n_points;
    else
        q->n_parts = bucket_is_own(bucket.id) ? (uint32_t)p->query.spans.n : SIM_PARTITIONS;
    w->stats.covers[COVER_QUERY_PRUNED] +=
        (p->query.spans.n > 0 && !order_span_is_all(p->query.spans.list[0].span)) ||
        (p->plan.match.n_points > 0 && !q->inquiry.is_lookup);
    return !w->failed;
}

void queries_plan_free(struct querier *q)
{
    if (!q->plan)
        return;
    query_deinit(&q->plan->query);
    select_plan_deinit(&q->plan->plan);
    statement_deinit(&q->plan->statement);
    free(q->plan);
    q->plan = NULL;
}

const struct program *queries_program(const struct querier *q)
{
    return &q->plan->plan.program;
}

struct wire_scan_request queries_first_page(const struct querier *q)
{
    struct query_plan *p = q->plan;
    const struct query_match *match = &p->plan.match;
    struct wire_scan_request page = {
        .is_range = true, .range = p->query.range, .question = &p->question};

    p->question = match->question;
    p->selection =
        (struct wire_selection){.key_start = p->query.keys.low, .key_end = p->query.keys.high};
    if (query_has_subranges(&p->query)) {
        p->selection.low = p->query.spans.list[q->part].span.low;
        p->selection.high = p->query.spans.list[q->part].span.high;
    }
    if (query_has_subranges(&p->query) || !order_span_is_all(p->query.keys))
        page.select = &p->selection;
    if (match->question.entries) {
        p->question.sought = match->points[q->part];
        p->question.reverse = p->plan.order.descends;
    } else if (match->n_points > 0) {
        page.range.key = match->points[q->part];
    } else if (!bucket_is_own(p->query.bucket)) {
        page.partition = q->part;
        page.n_partitions = SIM_PARTITIONS;
    }
    return page;
}
