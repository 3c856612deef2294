/* queries: the queriers. See queries.h.
 *
 *   draw -> plan -> for each part: pages, until one has no cursor -> judge the whole
 *
 * Each page goes through any node, has limits of its own, and is asked for again after a failure.
 * Plain rows go on from the cursor, or after a record in the middle of a page, as from a token.
 * Partitions of the shared ring that have no key of the run are not asked.
 */
#include "tests/sim/queries.h"

#include "proto/base/err.h"
#include "proto/base/number.h"
#include "proto/level.h"

#include <inttypes.h>
#include <stdlib.h>

/* Failed requests after which a querier gives its query up. */
#define FAILURES_MAX 6u
/* One seed in this many has no purges, and so mostly no repair and no settled floor. */
#define UNSETTLED_SEEDS 7u
#define FOLD_BYTES_MAX (1u << 20)

static void wake(struct world *w, const struct querier *q, uint64_t after_us)
{
    sim_push(w, w->now_us + after_us,
             (struct item){.type = ITEM_QUERIER, .a = (uint64_t)(q - w->queries->queriers)});
}

static struct querier *querier_of(const struct world *w, uint64_t id)
{
    uint32_t querier = w->history.calls[id].querier;

    return querier ? &w->queries->queriers[querier - 1] : NULL;
}

static bool is_staged(const struct world *w, const struct querier *q)
{
    return q == &w->queries->queriers[QUERIERS];
}

/* ---- the run ----------------------------------------------------------------------------- */

void queries_choose(struct world *w)
{
    if (!w->options.queries)
        return;
    w->options.purge |= w->options.seed % UNSETTLED_SEEDS != 0;
    w->queries = calloc(1, sizeof(*w->queries));
    if (!w->queries)
        abort();
}

static bool differ(uint32_t a, uint32_t b, enum field_name name)
{
    struct field x = values_field(a, name), y = values_field(b, name);

    return x.type != FIELD_NULL && y.type != FIELD_NULL && !values_equal(x, y);
}

void queries_init(struct world *w)
{
    struct queries *all = w->queries;
    struct ring *first = w->rings[0];
    struct wire_ring ring = *ring_wire(first);

    if (!all)
        return;
    all->n_palette = 2 + (uint32_t)sim_below(w, QUERIES_PALETTE_MAX - 1);
    while (!differ(all->palette[0], all->palette[1], FIELD_N) ||
           !differ(all->palette[0], all->palette[1], FIELD_S))
        for (uint32_t i = 0; i < all->n_palette; i++)
            all->palette[i] = (uint32_t)sim_below(w, VALUES_KINDS);
    if (w->options.ordered) { /* so that writes often change only the order of an entry */
        all->n_palette = (uint32_t)max_u64(all->n_palette, 4);
        for (uint32_t i = 0; i < 2; i++)
            all->palette[2 + i] = all->palette[i] - all->palette[i] % VALUES_CHOICES +
                                  all->palette[!i] % VALUES_CHOICES;
    }
    all->pause_us = (sim_chance(w, 500) ? 1 : 4) * SECOND;
    all->late = !w->is_calm && sim_chance(w, 500) ? 200 : 0;
    if (!w->feed)
        rests_init(w);
    ring.level = w->options.ordered ? LEVEL_COMPOSITE_INDEXES : LEVEL_QUERIES;
    if (ring_new(&ring, members_intern, w, &w->rings[0]) < 0)
        abort();
    ring_unref(first);
    for (uint32_t i = 0; i < QUERIERS; i++)
        wake(w, &all->queriers[i], SECOND + sim_below(w, SECOND));
    sim_push(w, sim_below(w, 3 * SECOND), (struct item){.type = ITEM_INDEXER});
}

uint32_t queries_draw_kind(struct world *w)
{
    if (!w->queries || sim_chance(w, w->strong ? 250 : 80))
        return 0;
    return w->queries->palette[sim_below(w, w->queries->n_palette)];
}

static void end_query(struct querier *q)
{
    if (q->fold)
        partial_result_free(q->fold);
    q->fold = NULL;
    queries_plan_free(q);
    q->is_busy = false;
}

void queries_free(struct world *w)
{
    if (!w->queries)
        return;
    for (uint32_t i = 0; i <= QUERIERS; i++)
        end_query(&w->queries->queriers[i]);
    free(w->queries->sights);
    free(w->queries->entries);
    free(w->queries->writes);
    free(w->queries);
}

/* ---- queries ----------------------------------------------------------------------------- */

/* True if the node holds the key by a ring that one of its workers has, or may yet get. */
static bool may_serve(const struct world *w, const struct node *n, uint32_t key)
{
    uint64_t first = ring_epoch(w->rings[0]), oldest = n->ring;

    for (uint32_t k = 0; n->alive && k < n->n_workers; k++)
        if (worker_ring(n->workers[k]))
            oldest = min_u64(oldest, ring_epoch(worker_ring(n->workers[k])) - first);
    for (uint64_t i = oldest; i < w->n_rings; i++) {
        uint32_t partition = check_partition_in(w, w->rings[i], key);

        if (partition != RING_CLOSED &&
            ring_home(w->rings[i], partition, n->index).stay == STAY_READY)
            return true;
    }
    return false;
}

/* The oldest version that a slot holds durably. A damaged record may be healed by an older one. */
static struct version floor_at_one(const struct world *w, uint32_t key)
{
    struct version least = {UINT64_MAX, UINT64_MAX};

    if (strong_has(w, key) || w->rotten[key] || check_is_dropped(w, key))
        return (struct version){0};
    for (const struct node *n = w->nodes; n < w->nodes + w->n_nodes; n++)
        if (version_compare(n->disk.shadow.durable[key], least) < 0 && may_serve(w, n, key))
            least = n->disk.shadow.durable[key];
    return least;
}

static void note_outset(const struct world *w, const struct inquiry *s, struct outset *ret)
{
    *ret = (struct outset){.us = w->now_us, .earliest_ms = UINT64_MAX};
    memcpy(ret->floors, w->history.floor, sizeof(ret->floors));
    for (uint32_t key = 0; key < w->n_keys; key++) {
        ret->eras[key] = parts_era(w, key);
        if (s->level == LEVEL_ONE && s->matches[key] && !(w->queries->exact >> key & 1))
            ret->floors[key] = floor_at_one(w, key);
    }
}

static bool has_keys(const struct world *w, const struct querier *q)
{
    for (uint32_t key = 0; q->page.n_partitions && key < w->n_keys; key++)
        if (expiry_bucket(w, key) == expiry_bucket(w, q->inquiry.key) &&
            check_partition(w, key) == q->page.partition)
            return true;
    return !q->page.n_partitions;
}

/* Goes to the next part that is worth asking, from q->part on; or ends the query. */
static void find_part(struct world *w, struct querier *q)
{
    for (q->given_in_part = 0; q->part < q->n_parts; q->part++) {
        q->page = queries_first_page(q);
        if (has_keys(w, q))
            return;
    }
    queries_check_end(w, q);
    w->stats.covers[COVER_QUERY_SCREENED] += q->inquiry.only_len > 0;
    end_query(q);
}

static void begin_query(struct world *w, struct querier *q)
{
    end_query(q);
    q->part = q->n_pages = q->n_failures = 0;
    q->void_keys = q->given = q->n_matches = q->n_read = 0;
    q->is_whole = false;
    q->call = w->history.n_calls - (w->history.n_calls > 0);
    note_outset(w, &q->inquiry, &q->began);
    sim_trace(w, "querier %td, of key %u, reads %" PRIx64 ": %s", q - w->queries->queriers,
              q->inquiry.key, q->inquiry.visible, q->inquiry.text);
    q->is_busy = w->history.n_calls > 0 && queries_plan(w, q);
    if (!q->is_busy)
        return;
    if (program_folds(queries_program(q)))
        q->fold = partial_result_new(queries_program(q), w->options.seed, FOLD_BYTES_MAX);
    find_part(w, q);
}

/* ---- requests ---------------------------------------------------------------------------- */

void queries_fill_request(const struct world *w, const struct call *c, struct wire_request *req)
{
    req->key.bucket = expiry_bucket(w, c->key);
    req->u.scan = w->queries->queriers[c->querier - 1].page;
}

/* A request that was given up may get the rights of a later query. Nobody hears its answer. */
void queries_screen(const struct world *w, uint64_t id, struct wire_request *req)
{
    const struct querier *q = querier_of(w, id);

    if (!q || q->inquiry.only_len == 0 || req->u.scan.is_lookup)
        return;
    req->u.scan.only = slice_of(q->inquiry.only, q->inquiry.only_len);
    req->u.scan.is_screened = req->u.scan.reads_part = true;
}

static void widen(struct outset *since, uint64_t judged_ms)
{
    since->earliest_ms = min_u64(since->earliest_ms, judged_ms);
    since->latest_ms = max_u64(since->latest_ms, judged_ms);
}

void queries_note_step(struct world *w, const struct node *n, uint32_t worker)
{
    for (uint32_t i = 0; w->queries && w->options.expiry && i <= QUERIERS; i++) {
        struct querier *q = &w->queries->queriers[i];
        uint64_t judged_ms;

        if (!q->is_asking || w->history.calls[q->call].node != n->index)
            continue;
        (void)verdict_time_ms(w, n, worker, true, &judged_ms);
        widen(&q->began, judged_ms);
        widen(&q->sent, judged_ms);
    }
}

static void send_page(struct world *w, struct querier *q, uint32_t node)
{
    struct call call = {.op = OP_SCAN,
                        .level = q->inquiry.level,
                        .node = node,
                        .key = q->inquiry.key,
                        .partition = q->page.partition,
                        .querier = 1 + (uint32_t)(q - w->queries->queriers)};

    if (!w->nodes[node].alive)
        return;
    q->page.limit = sim_chance(w, 400) ? 1 + (uint32_t)sim_below(w, 4) : 0;
    q->page.page_bytes = sim_chance(w, 300) ? 1 + (uint32_t)sim_delay(w, 1500) : 0;
    client_draw_deadline(w, &call);
    call.must_succeed &= !q->inquiry.is_lookup && !is_staged(w, q);
    note_outset(w, &q->inquiry, &q->sent);
    q->call = w->history.n_calls;
    q->is_asking = true;
    client_call(w, SIM_CLIENT_QUERIES, call);
}

uint32_t queries_draw_key(struct world *w)
{
    uint32_t n = w->strong && sim_chance(w, 800) ? w->n_strong_keys : w->n_keys;

    return w->n_keys - 1 - (uint32_t)sim_below(w, n);
}

void queries_act(struct world *w, uint32_t index)
{
    struct querier *q = &w->queries->queriers[index];

    if (!w->clients[SIM_CLIENT_QUERIES].active) {
        end_query(q);
        wake(w, q, 100 * MS);
        return;
    }
    if (!q->is_busy) {
        queries_draw(w, queries_draw_key(w), &q->inquiry);
        begin_query(w, q);
    }
    if (q->is_busy)
        send_page(w, q, (uint32_t)sim_below(w, w->n_nodes));
    if (!q->is_asking)
        wake(w, q, MS + sim_delay(w, 100 * MS));
}

void queries_begin(struct world *w, uint32_t node)
{
    struct querier *q = &w->queries->queriers[QUERIERS];

    begin_query(w, q);
    if (q->is_busy)
        send_page(w, q, node);
}

const struct querier *queries_ask(struct world *w, uint32_t node, uint64_t us)
{
    struct querier *q = &w->queries->queriers[QUERIERS];
    uint64_t limit_us = w->now_us + us;

    queries_begin(w, node);
    while (!w->failed && (q->is_asking || (q->is_busy && w->now_us < limit_us))) {
        if (!q->is_asking)
            send_page(w, q, node);
        sim_run_for(w, MS);
    }
    end_query(q);
    return q;
}

/* ---- answers ----------------------------------------------------------------------------- */

static void take_page(struct world *w, struct querier *q, struct wire_scan_result page)
{
    bool goes_after = page.n_records > 0 && !q->inquiry.is_ordered && sim_chance(w, 150);

    if (goes_after)
        page.n_records = 1 + sim_below(w, page.n_records);
    if (goes_after) /* the rest is read again */
        page.tally = NULL;
    queries_check_page(w, q, &page);
    if (++q->n_pages > 4 * (SIM_KEYS_MAX + SIM_ROWS_MAX))
        sim_fail(w, "call %" PRIu64 " does not move the cursor on", q->call);
    if (w->failed)
        return;
    q->page.cursor = q->page.after_key = q->page.after_sort = (struct slice){0};
    if (goes_after) {
        struct key last = page.records[page.n_records - 1].key;
        uint8_t *at = q->cursor;

        q->page.after_key = slice_keep(&at, last.partition);
        q->page.after_sort = slice_keep(&at, last.sort);
    } else if (page.cursor.len > 0) {
        slice_put(q->cursor, page.cursor);
        q->page.cursor = slice_of(q->cursor, page.cursor.len);
        w->stats.covers[COVER_QUERY_LONG]++;
    } else {
        q->part++;
        find_part(w, q);
    }
}

void queries_answer(struct world *w, uint64_t id, const struct wire_response *res)
{
    struct querier *q = &w->queries->queriers[w->history.calls[id].querier - 1];
    int code = res ? res->error.code : ERR_CLOSED;

    q->is_asking = false;
    if (code == 0)
        take_page(w, q, res->u.scan);
    else if (res &&
             (w->history.calls[id].must_succeed || code == ERR_INTERNAL || code == ERR_BAD_REQUEST))
        sim_fail(w, "call %" PRIu64 " fails although nothing is wrong: %s: %.*s", id,
                 err_name(code), (int)res->error.text.len, (const char *)res->error.text.data);
    else if (++q->n_failures > FAILURES_MAX || code == ERR_REFUSED)
        end_query(q);
    if (!is_staged(w, q))
        wake(w, q,
             100 + sim_delay(w, q->is_busy          ? 60 * MS
                                : w->queries->exact ? 20 * MS
                                                    : 400 * MS));
}

void queries_note_sent(struct world *w, const struct wire_peer *msg)
{
    const struct wire_sieved *sieved =
        msg->type == PEER_SCAN_REPLY ? msg->u.scan_reply.sieved : NULL;

    w->stats.covers[COVER_QUERY_DIFFERS] +=
        sieved && !msg->error && !sieved->tally && !sieved->is_same;
}
