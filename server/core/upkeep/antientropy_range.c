/* antientropy_range: anti-entropy for a bucket's own partition, which has range digests instead of
 * a hash tree (range_digest.h).
 *
 *   SUM       read our digest of the whole partition
 *   COMPARE   name a key range, at first the whole partition. The other slot subdivides it, and
 *             sends the bounds and digests of the parts
 *   SUM       read our digests of the same parts
 *
 * A part that differs is compared recursively. It is fetched at once if it cannot be subdivided, or
 * if we have none of it. For the fetch, the partition is treated as one leaf, narrowed to that
 * part.
 *
 * Digests are compared in full. So a descent that reaches the end of the partition proves that we
 * have everything that the other slot had when it began. It ends only once what we have read is
 * durable.
 */
#include "server/core/upkeep/antientropy.h"
#include <assert.h>

struct row_descent {
    struct digest_descent descent;
    struct digest_sums ours;
    uint64_t theirs[LIMIT_COMPARE_SUMS];
    bool is_small;         /* the source could not cut the present part */
    struct place progress; /* antientropy_row_cut_progress */
};

static struct row_descent *row_of(const struct comparison *s)
{
    return (struct row_descent *)(void *)s->row->data;
}

struct store_range antientropy_row_interval(const struct comparison *s)
{
    return digest_descent_interval(&row_of(s)->descent);
}

static void read_sum(struct worker *w, struct comparison *s, struct effects *out)
{
    comparison_move(s, COMPARISON_SUM);
    digest_sums_emit(&row_of(s)->ours, comparison_cookie(w, s, 0), out);
}

static void pull_part(struct worker *w, struct comparison *s, struct effects *out)
{
    s->arcs = &s->leaf;
    s->n_arcs = 1;
    s->pull.at = 0;
    pull_start(w, s, out);
}

/* False: there is no memory, and the comparison has ended. */
static bool row_new(struct worker *w, struct comparison *s)
{
    s->row = blob_new(sizeof(struct row_descent));
    if (!s->row) {
        comparison_end(w, s, COMPARISON_FAILED);
        return false;
    }
    row_of(s)->is_small = false;
    row_of(s)->progress.len = 0;
    return true;
}

void antientropy_row_start(struct worker *w, struct comparison *s, struct effects *out)
{
    if (!row_new(w, s))
        return;
    digest_descent_init(&row_of(s)->descent, ring_range(w->ring, s->partition));
    if (s->reads) {
        pull_part(w, s, out);
        return;
    }
    digest_sums_init(&row_of(s)->ours, antientropy_row_interval(s));
    read_sum(w, s, out);
}

static void go_on(struct worker *w, struct comparison *s, struct effects *out)
{
    row_of(s)->is_small = false;
    w->antientropy->are_lanes_due |= s->filling != 0;
    switch (digest_descent_next(&row_of(s)->descent)) {
    case PART_NOTHING:
        comparison_gate(w, s, COMPARISON_FREE, out);
        break;
    case PART_COMPARE:
        comparison_ask_parts(w, s, out);
        break;
    case PART_PULL:
        pull_part(w, s, out);
        break;
    }
}

void antientropy_row_part_done(struct worker *w, struct comparison *s, struct effects *out)
{
    digest_descent_done(&row_of(s)->descent);
    go_on(w, s, out);
}

/* ---- parts for lanes ----------------------------------------------------------------------- */

uint32_t antientropy_row_n_waiting(const struct comparison *s)
{
    return digest_descent_n_waiting(&row_of(s)->descent);
}

void antientropy_row_take_part(struct worker *w, struct comparison *lane, struct comparison *from,
                               struct effects *out)
{
    if (!row_new(w, lane))
        return;
    digest_descent_give_last(&row_of(from)->descent, &row_of(lane)->descent);
    lane->n_arcs = 1; /* past the first request */
    go_on(w, lane, out);
}

/* Lanes take the highest parts, so all that lies below a comparison's own position is done. */
const struct place *antientropy_row_cut_progress(const struct comparison *s)
{
    return s->row && row_of(s)->progress.len > 0 ? &row_of(s)->progress : NULL;
}

bool antientropy_row_cuts_rest(struct worker *w, struct comparison *s, struct effects *out)
{
    struct row_descent *row = row_of(s);

    if (s->pull.after.len == 0)
        return false;
    s->cuts = !row->is_small && lanes_want_parts(w, s);
    if (s->cuts || row->progress.len > 0)
        row->progress = s->pull.after;
    if (!s->cuts)
        return false;
    store_bound_set(&row->descent.low, place_slice(&s->pull.after));
    comparison_ask_parts(w, s, out);
    return true;
}

/* All parts are pulled, whatever their digests: those would not show a damaged record. */
static void pull_parts(struct worker *w, struct comparison *s, struct effects *out)
{
    struct row_descent *row = row_of(s);
    enum part_need needs[LIMIT_COMPARE_SUMS];

    for (uint32_t i = 0; i < LIMIT_COMPARE_SUMS; i++)
        needs[i] = PART_PULL;
    s->cuts = false;
    row->is_small = !digest_descent_split(&row->descent, &row->ours, needs);
    if (!row->is_small)
        s->pull.after.len = 0; /* so that a request comes before the next cut */
    pull_part(w, s, out);
}

/* ---- digests of parts ---------------------------------------------------------------------- */

void antientropy_row_recv_parts(struct worker *w, struct comparison *s, const struct wire_peer *msg,
                                struct effects *out)
{
    const struct wire_sum *sums = msg->u.compare_reply.sums;
    struct row_descent *row = row_of(s);
    bool is_sound = msg->u.compare_reply.n_sums > 0;

    digest_sums_init(&row->ours, antientropy_row_interval(s));
    for (size_t i = 0; is_sound && i < msg->u.compare_reply.n_sums; i++) {
        is_sound = i == 0 || digest_sums_cut_at(&row->ours, sums[i].low);
        row->theirs[i] = sums[i].digest;
    }
    s->n_arcs = 1; /* past the first request */
    if (is_sound && s->cuts)
        pull_parts(w, s, out);
    else if (is_sound)
        read_sum(w, s, out);
    else
        comparison_end(w, s, COMPARISON_FAILED);
}

/* The digest of an empty part is 0. What only we have is for the other slot to fetch. */
static enum part_need need_of(uint64_t ours, uint64_t theirs)
{
    if (ours == theirs || theirs == 0)
        return PART_NOTHING;
    return ours == 0 ? PART_PULL : PART_COMPARE;
}

static void judge_parts(struct worker *w, struct comparison *s, struct effects *out)
{
    struct row_descent *row = row_of(s);
    enum part_need needs[LIMIT_COMPARE_SUMS] = {0};

    for (uint32_t i = 0; i < row->ours.n; i++)
        needs[i] = need_of(row->ours.digests[i], row->theirs[i]);
    if (digest_descent_split(&row->descent, &row->ours, needs))
        go_on(w, s, out);
    else if (row->ours.n == 1 && needs[0] == PART_NOTHING)
        antientropy_row_part_done(w, s, out);
    else
        pull_part(w, s, out);
}

void antientropy_recv_summed(struct worker *w, const struct event *in, struct effects *out)
{
    uint32_t number;
    struct comparison *s = comparison_of_cookie(w, in->u.summed.cookie, &number);
    struct digest_sums *ours;
    bool is_done;

    if (!s || !comparison_lives(s))
        return;
    assert(s->stage == COMPARISON_SUM);
    if (in->u.summed.error || !comparison_holds(w, s)) {
        comparison_end(w, s, COMPARISON_FAILED);
        return;
    }
    ours = &row_of(s)->ours;
    is_done = digest_sums_take(ours, in->u.summed.result);
    s->lsn = ours->lsn > s->lsn ? ours->lsn : s->lsn;
    if (!is_done) {
        read_sum(w, s, out);
    } else if (s->n_arcs > 0) {
        judge_parts(w, s, out);
    } else {
        s->digest = ours->digests[0];
        comparison_gate(w, s, COMPARISON_COMPARE, out);
    }
}
