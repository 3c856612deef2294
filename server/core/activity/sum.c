/* sum: accumulates the partial reports. See sum.h; sum_result.c produces the result. */
#include "server/core/activity/sum.h"

#include "proto/base/number.h"
#include "server/core/ring/buckets.h"

void *sum_alloc(struct sum *s, size_t n, size_t item_bytes)
{
    size_t bytes = (n ? n : 1) * item_bytes;
    void *p = arena_alloc(&s->arena, bytes);

    s->has_failed |= !p;
    return p ? memset(p, 0, bytes) : NULL;
}

struct slice sum_keep(struct sum *s, struct slice text)
{
    uint8_t *to = text.len ? sum_alloc(s, text.len, 1) : NULL;

    return to ? slice_keep(&to, text) : slice_of(NULL, 0);
}

void sum_init(struct sum *s, struct ring *ring, const struct wire_activity_request *req)
{
    const struct wire_ring *wire = ring_wire(ring);

    *s = (struct sum){.ring = ring_ref(ring), .req = *req};
    if (req->limit == 0)
        s->req.limit = SUM_LIMIT_USUAL;
    if (req->parts & ACTIVITY_FINDINGS)
        s->req.parts |= ACTIVITY_KEYS | ACTIVITY_PARTITIONS | ACTIVITY_USERS;
    arena_init(&s->arena, SUM_ARENA_BYTES);
    s->nodes = sum_alloc(s, wire->n_members, sizeof(*s->nodes));
    s->buckets = sum_alloc(s, wire->n_buckets, sizeof(*s->buckets));
    if (s->req.parts & ACTIVITY_PARTITIONS)
        s->partitions = sum_alloc(s, wire->n_partitions, sizeof(*s->partitions));
}

void sum_deinit(struct sum *s)
{
    buf_deinit(&s->keys);
    buf_deinit(&s->users);
    buf_deinit(&s->slow);
    buf_deinit(&s->clients);
    buf_deinit(&s->sample);
    origins_deinit(&s->origins);
    arena_deinit(&s->arena);
    ring_unref(s->ring);
}

/* ---- figures ------------------------------------------------------------------------------- */

void sum_traffic(struct wire_traffic *to, const struct wire_traffic *t)
{
    double had = to->latency_us ? (double)traffic_requests(to) : 0;
    double more = t->latency_us ? (double)traffic_requests(t) : 0;

    if (had + more > 0) {
        double us = ((double)to->latency_us * had + (double)t->latency_us * more) / (had + more);

        to->latency_us = us < UINT32_MAX ? (uint64_t)(us + 0.5) : UINT32_MAX;
    }
    to->reads += t->reads;
    to->writes += t->writes;
    to->read_bytes += t->read_bytes;
    to->write_bytes += t->write_bytes;
}

static void add_partition(struct wire_hot_partition *to, const struct wire_hot_partition *p)
{
    sum_traffic(&to->traffic, &p->traffic);
    to->counted |= p->counted;
    to->n_records = max_u64(to->n_records, p->n_records); /* replicas that lag have fewer */
    to->n_bytes = max_u64(to->n_bytes, p->n_bytes);
}

static void add_bucket(struct wire_hot_bucket *to, const struct wire_hot_bucket *b)
{
    sum_traffic(&to->traffic, &b->traffic);
    to->n_records += b->n_records;
    to->n_bytes += b->n_bytes;
    to->disk_bytes += b->disk_bytes;
    to->may_have_expired |= b->may_have_expired;
}

static void add_growth(struct wire_growth *to, const struct wire_growth *g)
{
    to->earlier += g->earlier;
    to->lately += g->lately;
}

static void add_trends(struct sum *s, const struct wire_trends *t)
{
    uint32_t n_partitions = ring_wire(s->ring)->n_partitions;

    if (!s->growth && !(s->growth = sum_alloc(s, n_partitions, sizeof(*s->growth))))
        return;
    s->n_histories += t->has_history;
    add_growth(&s->total_growth, &t->total);
    for (size_t i = 0; i < t->n_partitions; i++)
        if (t->partitions[i].partition < n_partitions)
            add_growth(&s->growth[t->partitions[i].partition], &t->partitions[i]);
    origins_add(&s->origins, t->origins, t->n_origins);
    scan_counts_add(&s->scans, t->scans, t->n_scans);
}

/* ---- lists --------------------------------------------------------------------------------- */

static void append(struct sum *s, struct buf *list, const void *item, size_t bytes)
{
    s->has_failed |= list->len > SUM_ARENA_BYTES || buf_append(list, item, bytes) < 0;
}

static bool is_wanted(const struct sum *s, uint32_t bucket)
{
    return s->req.bucket == 0 || s->req.bucket == bucket;
}

static void add_names(struct sum *s, const struct wire_activity_result *share)
{
    for (size_t i = 0; i < share->n_keys; i++) {
        struct wire_hot_key k = share->keys[i];

        if (!is_wanted(s, k.bucket) || !ring_has_bucket(s->ring, k.bucket))
            continue;
        k.key = sum_keep(s, k.key);
        append(s, &s->keys, &k, sizeof(k));
    }
    for (size_t i = 0; i < share->n_users; i++) {
        struct wire_hot_user u = {sum_keep(s, share->users[i].name), share->users[i].traffic};

        append(s, &s->users, &u, sizeof(u));
    }
}

static void add_events(struct sum *s, struct slice node, const struct wire_activity_result *share)
{
    for (size_t i = 0; i < share->n_slow; i++) {
        struct wire_slow e = share->slow[i];

        if (!is_wanted(s, e.bucket))
            continue;
        e.node = node;
        e.op = sum_keep(s, e.op);
        e.key = sum_keep(s, e.key);
        e.sort_key = sum_keep(s, e.sort_key);
        e.user = sum_keep(s, e.user);
        e.client = sum_keep(s, e.client);
        e.waited_for = sum_keep(s, e.waited_for);
        append(s, &s->slow, &e, sizeof(e));
    }
    for (size_t i = 0; i < share->n_clients; i++) {
        struct wire_connection c = share->clients[i];

        c.node = node;
        c.address = sum_keep(s, c.address);
        c.user = sum_keep(s, c.user);
        c.software = sum_keep(s, c.software);
        append(s, &s->clients, &c, sizeof(c));
    }
}

static void add_sample(struct sum *s, const struct wire_activity_result *share)
{
    s->is_crowded |= share->crowded;
    for (size_t i = 0; i < share->n_sample; i++) {
        struct wire_sampled e = share->sample[i];

        e.key = sum_keep(s, e.key);
        e.start = sum_keep(s, e.start);
        e.end = sum_keep(s, e.end);
        append(s, &s->sample, &e, sizeof(e));
    }
}

/* ---- the history --------------------------------------------------------------------------- */

static void begin_history(struct sum *s, const struct wire_history *h)
{
    struct wire_history_step *steps = sum_alloc(s, h->n_steps, sizeof(*steps));
    struct wire_heat_line *lines = sum_alloc(s, h->n_lines, sizeof(*lines));

    if (!steps || !lines)
        return;
    s->history = *h;
    s->history.steps = steps;
    s->history.lines = lines;
    for (size_t i = 0; i < h->n_lines; i++)
        lines[i] = (struct wire_heat_line){.first = h->lines[i].first,
                                           .n_partitions = h->lines[i].n_partitions};
}

/* Adds rates[i] to (*to)[i + shift], where there is such a step. */
static void add_rates(struct sum *s, const uint64_t **to, size_t *n_to, const uint64_t *rates,
                      size_t n, int64_t shift)
{
    if (n > 0 && !*to && (*to = sum_alloc(s, s->history.n_steps, sizeof(**to))))
        *n_to = s->history.n_steps;
    for (size_t i = 0; i < n; i++)
        if (i + shift < *n_to)
            ((uint64_t *)*to)[i + shift] += rates[i];
}

static void add_step(struct wire_history_step *to, const struct wire_history_step *step)
{
    to->known |= step->known;
    sum_traffic(&to->traffic, &step->traffic);
    to->errors += step->errors;
    to->p50_us = max_u64(to->p50_us, step->p50_us);
    to->p99_us = max_u64(to->p99_us, step->p99_us);
}

/* A node may be a step ahead or behind, by its clock. One that has another ring for a moment may
 * have other lines: they are then added at the same share of the key space. */
static void add_history(struct sum *s, const struct wire_history *h)
{
    struct wire_history *to = &s->history;

    if (to->n_steps == 0)
        begin_history(s, h);
    if (h->step_ms == 0 || h->step_ms != to->step_ms || h->bucket != to->bucket)
        return;
    int64_t shift =
        (int64_t)(h->end_ms / h->step_ms - to->end_ms / h->step_ms + to->n_steps - h->n_steps);

    for (size_t i = 0; i < h->n_steps; i++)
        if (i + shift < to->n_steps)
            add_step((struct wire_history_step *)&to->steps[i + shift], &h->steps[i]);
    for (size_t i = 0; i < h->n_lines && to->n_lines > 0; i++) {
        const struct wire_heat_line *l = &h->lines[i];
        struct wire_heat_line *at =
            (struct wire_heat_line *)&to->lines[i * to->n_lines / h->n_lines];

        add_rates(s, &at->reads, &at->n_reads, l->reads, l->n_reads, shift);
        add_rates(s, &at->writes, &at->n_writes, l->writes, l->n_writes, shift);
    }
}

void sum_add(struct sum *s, uint32_t member, const struct wire_activity_result *share)
{
    const struct wire_ring *ring = ring_wire(s->ring);

    if (s->has_failed)
        return;
    sum_traffic(&s->total, &share->total);
    if (share->n_nodes > 0) {
        s->nodes[member] = share->nodes[0];
        s->nodes[member].heard = true;
    }
    for (size_t i = 0; i < share->n_partitions && s->partitions; i++)
        if (share->partitions[i].partition < ring->n_partitions)
            add_partition(&s->partitions[share->partitions[i].partition], &share->partitions[i]);
    for (size_t i = 0; i < share->n_buckets; i++) {
        int at = buckets_find(ring, share->buckets[i].bucket);

        if (at >= 0) {
            add_bucket(&s->buckets[at], &share->buckets[i]);
            s->n_sized[at] += share->buckets[i].counted;
        }
    }
    add_names(s, share);
    add_sample(s, share);
    add_events(s, ring->members[member].name, share);
    if (share->trends)
        add_trends(s, share->trends);
    if (share->history)
        add_history(s, share->history);
}
