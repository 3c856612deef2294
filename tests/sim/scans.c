/* scans: scanners, which run whole scans and range deletes as the library does. See scans.h.
 *
 *   scan           page -> page -> ... until a page has no cursor
 *   range delete   stamp -> page -> a delete for each record -> page -> ...
 *
 * Each request goes through any node, and is sent again after a failure. A scan goes on from the
 * cursor, or after a record in the middle of its last page, as from a token. Scanners are slow at
 * times, so that slots move and purge floors pass between their requests. They rest while the other
 * clients do.
 *
 * With --partitions a scan across keys is a select, whose cursor leads through all rows of the
 * bucket. For the stamp of a range delete it probes each of them.
 */
#include "tests/sim/scans.h"

#include <stdlib.h>

/* Failed requests after which a scanner gives its query up. */
#define FAILURES_MAX 40u
/* Length of a slow scanner's pause, at most: several rounds of purging. */
#define SLOW_US (4 * SECOND)
/* Time for which scanners run at the end, when nothing is written any more. */
#define SETTLED_US (300 * MS)

static void wake(struct world *w, const struct scanner *s, uint64_t after_us)
{
    sim_push(w, w->now_us + after_us,
             (struct item){.type = ITEM_SCANNER, .a = (uint64_t)(s - w->scans->scanners)});
}

void scans_choose(struct world *w)
{
    if (!w->options.scans)
        return;
    w->options.expiry |= w->options.seed % 3 == 0;
    w->options.purge |= w->options.seed % 3 == 1;
}

void scans_init(struct world *w)
{
    if (!w->options.scans)
        return;
    w->scans = calloc(1, sizeof(*w->scans));
    if (!w->scans)
        abort();
    if (w->parts)
        scans_draw_own_keys(w);
    else
        scans_draw_keys(w);
    w->scans->wants_values = sim_chance(w, 700) || w->feed || w->queries;
    w->scans->deleting = sim_chance(w, 500) ? 30 : 200;
    for (uint32_t i = 0; i < SCANS_SCANNERS; i++)
        wake(w, &w->scans->scanners[i], SECOND + sim_below(w, SECOND));
}

void scans_free(struct world *w)
{
    for (uint32_t key = 0; w->scans && key < w->n_keys; key++)
        free(w->scans->pasts[key].writes);
    free(w->scans);
}

void scans_forget(struct world *w, uint32_t key)
{
    struct scans_past *past = w->scans ? &w->scans->pasts[key] : NULL;

    if (!past)
        return;
    *past = (struct scans_past){.writes = past->writes, .cap_writes = past->cap_writes};
    for (struct scanner *s = w->scans->scanners; s < w->scans->scanners + SCANS_SCANNERS; s++)
        s->acked[key] = s->acked_quorum[key] = (struct version){0};
}

/* ---- queries ----------------------------------------------------------------------------- */

static struct range draw_range(struct world *w, uint32_t key)
{
    struct slice name = scans_key(w, key).partition;
    struct range range = {0};

    if (sim_chance(w, w->parts ? 250 : 600)) {
        range.key = name;
        range.reverse = sim_chance(w, 500);
    } else if (sim_chance(w, w->parts ? 250 : 600)) {
        range.prefix = slice_of(name.data, 1 + sim_delay(w, 2 * name.len) % name.len);
    }
    if (sim_chance(w, 350))
        range.from = scans_draw_sort(w);
    if (sim_chance(w, 350))
        range.to = scans_draw_sort(w);
    return range;
}

/* An order key at which a row may begin. */
static struct slice draw_order_key(struct world *w, uint32_t bucket)
{
    struct slice bound = scans_draw_bound(w);

    if (bucket_scheme(bucket) == SCHEME_RANGE && memchr(bound.data, 0, bound.len))
        return (struct slice){0};
    return bound;
}

static void draw_selection(struct world *w, struct scanner *s)
{
    uint32_t bucket = scans_key(w, s->key).bucket;

    s->selects = true;
    s->page.range.reverse = bucket_scheme(bucket) == SCHEME_RANGE && sim_chance(w, 500);
    if (sim_chance(w, 350))
        s->selection.key_start = scans_draw_bound(w);
    if (sim_chance(w, 350))
        s->selection.key_end = scans_draw_bound(w);
    if (bucket_is_own(bucket) && sim_chance(w, 100))
        s->selection.low = draw_order_key(w, bucket);
    if (bucket_is_own(bucket) && sim_chance(w, 100))
        s->selection.high = draw_order_key(w, bucket);
}

static enum wire_gives draw_gives(struct world *w)
{
    if (w->scans->wants_values && sim_chance(w, 600))
        return GIVES_VALUES;
    return sim_chance(w, 600) ? GIVES_KEYS : GIVES_COUNT;
}

static void go_on_after(struct world *w, struct scanner *s, uint32_t key)
{
    struct key after = scans_key(w, key);

    s->page.cursor = (struct slice){0};
    s->page.after_key = after.partition;
    s->page.after_sort = after.sort;
    s->place = scans_place(w, s, (int)key);
    s->is_at_end = false;
}

static void begin_query(struct world *w, struct scanner *s)
{
    bool deletes = !w->scans->is_settled && sim_chance(w, w->scans->deleting);
    uint32_t after = (uint32_t)sim_below(w, w->n_keys);

    *s = (struct scanner){.stage = deletes ? SCANNER_STAMP : SCANNER_PAGES,
                          .key = (uint32_t)sim_below(w, w->n_keys),
                          .level = client_draw_level(w),
                          .place = SCANS_START};
    if (!bucket_is_own(scans_key(w, s->key).bucket)) {
        s->page.partition = scans_partition(w, s->key);
        s->page.n_partitions = SIM_PARTITIONS;
    }
    s->page.gives = deletes ? GIVES_KEYS : draw_gives(w);
    s->page.is_range = s->page.gives != GIVES_VALUES || w->parts || sim_chance(w, 850);
    if (!s->page.is_range)
        return;
    s->page.range = draw_range(w, s->key);
    if (w->parts && s->page.range.key.len == 0)
        draw_selection(w, s);
    s->selection.probes = deletes && s->selects && s->page.n_partitions == 0;
    s->page.every_replica = deletes || (s->page.gives != GIVES_VALUES && sim_chance(w, 250));
    if (deletes)
        scans_delete_begin(w, s);
    else if (scans_is_near(w, s, after) && sim_chance(w, 300)) /* perhaps outside the range */
        go_on_after(w, s, after);
}

static void end_query(struct world *w, struct scanner *s)
{
    if (s->stamp)
        scans_delete_end(w, s);
    w->stats.covers[COVER_LONG_SCAN] += s->n_pages > 2;
    w->stats.covers[COVER_SETTLED_SCAN] += w->scans->is_settled;
    s->stage = SCANNER_IDLE;
}

/* ---- requests ---------------------------------------------------------------------------- */

void scans_fill_request(const struct world *w, const struct call *c, struct wire_request *req)
{
    const struct scanner *s = &w->scans->scanners[c->scanner - 1];

    req->key.bucket = scans_key(w, s->key).bucket;
    req->u.scan = s->page;
    req->u.scan.select = s->selects ? &s->selection : NULL;
    if (s->page.range.key.len > 0)
        req->u.scan.partition = req->u.scan.n_partitions = 0;
    if (s->stage != SCANNER_STAMP)
        return;
    req->u.scan.gives = GIVES_COUNT;
    req->u.scan.page_bytes = 1;
}

static void trace_page(struct world *w, const struct scanner *s)
{
    char wanted[SIM_KEYS_MAX + 1] = "";

    for (uint32_t key = 0; w->options.trace && key < w->n_keys; key++)
        wanted[key] = scans_wants(w, s, key) ? (char)('0' + key % 10) : '.';
    sim_trace(w, "  of keys %s%s after %d: gives %d, limit %u, %u bytes%s", wanted,
              s->page.range.reverse ? " in reverse" : "", scans_place(w, s, s->place),
              s->page.gives, s->page.limit, s->page.page_bytes,
              s->page.every_replica ? ", every replica" : "");
}

static void prepare_page(struct world *w, struct scanner *s)
{
    s->page.limit = s->page.is_range && sim_chance(w, 600) ? 1 + (uint32_t)sim_below(w, 5) : 0;
    s->page.page_bytes = sim_chance(w, 400) ? 1 + (uint32_t)sim_delay(w, 1500) : 0;
    memcpy(s->floors, w->history.floor, sizeof(s->floors));
}

/* Sends the scanner's next request, unless the node that is drawn for it is down. */
static void send_next(struct world *w, struct scanner *s)
{
    struct call call = {.op = s->doomed || s->poisoned ? OP_DELETE : OP_SCAN,
                        .level = s->level,
                        .node = (uint32_t)sim_below(w, w->n_nodes),
                        .key = s->key,
                        .partition = s->page.partition,
                        .scanner = 1 + (uint32_t)(s - w->scans->scanners)};

    if (!w->nodes[call.node].alive) {
        wake(w, s, MS + sim_delay(w, 200 * MS));
        return;
    }
    if (call.op == OP_SCAN) {
        prepare_page(w, s);
    } else {
        call.key = (uint32_t)__builtin_ctzll(s->doomed ? s->doomed : s->poisoned);
        call.stamp = s->doomed ? s->stamp : 0;
    }
    for (uint32_t key = 0; key < w->n_keys; key++)
        s->eras[key] = parts_era(w, key);
    client_draw_deadline(w, &call);
    s->call = w->history.n_calls;
    client_call(w, SIM_CLIENT_SCANS, call);
    if (call.op == OP_SCAN)
        trace_page(w, s);
}

void scans_act(struct world *w, uint32_t index)
{
    struct scanner *s = &w->scans->scanners[index];

    if (!w->clients[SIM_CLIENT_SCANS].active) {
        wake(w, s, 100 * MS);
        return;
    }
    if (s->stage == SCANNER_IDLE || s->n_failures > FAILURES_MAX)
        begin_query(w, s);
    send_next(w, s);
}

/* ---- answers ----------------------------------------------------------------------------- */

static void take_cursor(struct scanner *s, struct slice cursor)
{
    s->page.cursor = slice_of(s->cursor, cursor.len);
    slice_put(s->cursor, cursor);
}

static void take_time(struct world *w, struct scanner *s, const struct wire_response *res)
{
    s->probed = res->now > s->probed ? res->now : s->probed;
    s->has_unheard |= res->u.scan.unheard.len > 0;
    if (s->selection.probes)
        take_cursor(s, res->u.scan.cursor);
    if (s->page.cursor.len > 0)
        return;
    scans_delete_stamp(w, s);
    s->selection.probes = false;
    s->stage = SCANNER_PAGES;
}

static void take_page(struct world *w, struct scanner *s, const struct wire_response *res)
{
    const struct wire_scan_result *page = &res->u.scan;

    s->place = scans_check_page(w, s, page);
    if (w->failed)
        return;
    s->n_pages++;
    s->is_at_end = page->cursor.len == 0;
    s->page.after_key = s->page.after_sort = (struct slice){0};
    take_cursor(s, page->cursor);
    if (s->stamp) {
        scans_delete_page(w, s, res);
    } else if (s->page.is_range && page->n_records > 0 && sim_chance(w, 150)) {
        const struct wire_record *last = &page->records[sim_below(w, page->n_records)];

        go_on_after(w, s, (uint32_t)scans_key_index(w, &last->key));
        w->stats.covers[COVER_AFTER]++;
    }
}

static uint64_t draw_pause(struct world *w, const struct scanner *s)
{
    if (w->scans->is_settled)
        return sim_delay(w, 10 * MS);
    if (s->stamp && sim_chance(w, 60))
        return sim_below(w, SLOW_US);
    return sim_delay(w, s->stage == SCANNER_IDLE || w->healed ? 600 * MS : 100 * MS);
}

void scans_answer(struct world *w, uint64_t id, const struct wire_response *res)
{
    const struct call *c = &w->history.calls[id];
    struct scanner *s = c->scanner ? &w->scans->scanners[c->scanner - 1] : NULL;

    if (!s)
        return;
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (scans_is_void(w, s, key)) /* a range delete may miss it */
            s->acked[key] = s->acked_quorum[key] = (struct version){0};
    if (!res || res->error.code) {
        s->n_failures += expiry_is_dropped(w, s->key) ? FAILURES_MAX : 1;
    } else if (c->op == OP_DELETE) {
        s->doomed &= ~(1ull << c->key);
        s->poisoned &= ~(1ull << c->key);
    } else if (s->stage == SCANNER_STAMP) {
        take_time(w, s, res);
    } else {
        take_page(w, s, res);
    }
    if (s->is_at_end && !s->doomed && !s->poisoned)
        end_query(w, s);
    wake(w, s, 100 + draw_pause(w, s));
}

/* ---- the end ----------------------------------------------------------------------------- */

void scans_settle(struct world *w)
{
    if (!w->scans || w->failed)
        return;
    for (uint32_t i = 0; i < SCANS_SCANNERS; i++)
        w->scans->scanners[i].stage = SCANNER_IDLE; /* a range delete would write */
    w->scans->is_settled = true;
    w->clients[SIM_CLIENT_SCANS].active = true;
    sim_run_for(w, SETTLED_US);
    w->clients[SIM_CLIENT_SCANS].active = false;
    sim_run_for(w, 4 * SECOND);
}
