/* scans_check: what must hold of each page of a scan.
 *
 * A page covers the keys from where its scan stood, up to and including its cursor. The pages of a
 * scan adjoin, so what holds of each holds of the whole scan. `floor` is as in check.c, taken when
 * the page was asked for.
 *
 *   moves on   the cursor lies beyond the place where the scan stood. One at the bound of a row
 *              may pass no key, but a scan has no more pages than there are keys and rows
 *   ordered    records come in strict order, lie in what the page covers, and lie in the range
 *   bounded    a page keeps its limits on records and bytes
 *   real       a record is a value that was written to its key under that version
 *   fresh      at quorum no record is older than the floor: what was deleted is not shown
 *   complete   at quorum a key is left out only if it has no floor, or a deletion or an expired
 *              value at or above it. At any level it is shown if each slot held a live value
 *              throughout
 *   every      with every_replica a key is shown if a slot that is not named as unheard held a live
 *              value throughout, with that version or a lower one; after healing none is unheard
 *   counted    a count lies between the keys that must be shown and those that may
 *   brief      pages of keys or counts have no values, nor have the slots' pages behind them
 *   settled    at the end, after gets at all, a scan at any level shows exactly the floors
 */
#include "tests/sim/scans.h"

#include "proto/scan_cursor.h"
#include "tests/sim/queries.h"

#include <stdlib.h>

static bool older(struct version a, struct version b)
{
    return version_compare(a, b) < 0;
}

bool scans_is_void(const struct world *w, const struct scanner *s, uint32_t key)
{
    return parts_is_void(w, key, s->eras[key], w->history.calls[s->call].node);
}

/* ---- what was written -------------------------------------------------------------------- */

void scans_note_written(struct world *w, const struct written *x)
{
    struct scans_past *past = w->scans ? &w->scans->pasts[x->key] : NULL;

    if (!past)
        return;
    if (past->n_writes == past->cap_writes) {
        past->cap_writes = past->cap_writes ? past->cap_writes * 2 : 64;
        past->writes = realloc(past->writes, past->cap_writes * sizeof(*x));
        if (!past->writes)
            abort();
    }
    past->writes[past->n_writes++] = *x;
}

void scans_note_stored(struct world *w, uint32_t node, uint32_t key, const struct store_op *op,
                       bool kept)
{
    if (!w->scans)
        return;
    if (kept)
        w->scans->pasts[key].stored_us[node] = w->now_us;
    for (uint32_t k = 0; op->floor && op->state.version.hlc <= *op->floor && k < w->n_keys; k++)
        if (scans_partition(w, k) == scans_partition(w, key) && *op->floor > w->scans->refusing[k])
            w->scans->refusing[k] = *op->floor;
}

/* ---- the slots --------------------------------------------------------------------------- */

void scans_check_sent(struct world *w, const struct node *n, const struct wire_peer *msg)
{
    if (!w->scans)
        return;
    scans_delete_lurk(w, msg);
    if (w->scans->wants_values || msg->type != PEER_SCAN_REPLY || msg->error)
        return;
    for (size_t i = 0; i < msg->u.scan_reply.n_records; i++) {
        const struct state *state = &msg->u.scan_reply.records[i].state;

        w->stats.covers[COVER_BRIEF]++;
        if (state->value.len > 0 && !state->hollow)
            sim_fail(w, "%s sends a value for a scan that wants none", n->name);
    }
}

/* The live value that the node has held since before the call began, or none. */
static struct version held_throughout(const struct world *w, const struct node *n,
                                      const struct call *c, uint32_t key)
{
    const struct written *x = check_written(w, n->disk.shadow.current[key], key);

    if (!x || x->deleted || expiry_may_have_expired(w, c->judged_ms, x->expires_ms) ||
        n->disturbed_us >= c->start_us || w->scans->pasts[key].stored_us[n->index] >= c->start_us)
        return (struct version){0};
    return x->version;
}

static bool is_named(struct slice names, const struct node *n)
{
    return names.len > 0 && memmem(names.data, names.len, n->name, strlen(n->name));
}

/* Notes what the slots hold, by the ring of the worker that is about to send the page. */
static void look_at_slots(struct world *w, struct scanner *s, const struct worker *worker,
                          struct slice unheard)
{
    for (uint32_t key = 0; key < w->n_keys; key++) {
        struct ring_entry e;

        s->lowest[key] = (struct version){0};
        s->is_everywhere[key] = scans_is_near(w, s, key) && !scans_is_void(w, s, key);
        if (!s->is_everywhere[key])
            continue;
        check_lookup(w, worker_ring(worker), key, &e);
        for (uint32_t i = 0; i < e.n_slots; i++) {
            const struct node *n;
            struct version v;

            if (e.slots[i].state != SLOT_READY)
                continue;
            n = &w->nodes[e.slots[i].node];
            v = held_throughout(w, n, &w->history.calls[s->call], key);
            s->is_everywhere[key] = s->is_everywhere[key] && !version_is_none(v);
            if (!version_is_none(v) && !is_named(unheard, n) &&
                (version_is_none(s->lowest[key]) || older(v, s->lowest[key])))
                s->lowest[key] = v;
        }
    }
}

void scans_check_reply(struct world *w, const struct worker *worker, uint64_t id,
                       const struct wire_response *res)
{
    const struct call *c = &w->history.calls[id];

    if (c->stamp)
        scans_delete_check_reply(w, worker, id, res->u.write.version);
    else if (c->scanner && c->op == OP_SCAN && c->status == CALL_PENDING)
        look_at_slots(w, &w->scans->scanners[c->scanner - 1], worker, res->u.scan.unheard);
}

/* ---- one key ----------------------------------------------------------------------------- */

/* What a page may do with a key. */
struct leeway {
    struct version least, most; /* of the value that it shows */
    bool may_show, may_omit;
};

static struct leeway leeway_of(const struct world *w, const struct scanner *s, uint32_t key)
{
    const struct call *c = &w->history.calls[s->call];
    const struct scans_past *past = &w->scans->pasts[key];
    bool is_exact = w->scans->is_settled && !w->rotten[key] && !expiry_is_dropped(w, key);
    struct version floor = is_exact || s->level != LEVEL_ONE ? s->floors[key] : (struct version){0};
    struct version top = is_exact ? floor : (struct version){UINT64_MAX, UINT64_MAX};
    struct leeway l = {.least = floor, .most = top, .may_omit = version_is_none(floor)};

    if (scans_is_void(w, s, key))
        return (struct leeway){.may_show = !w->demanding, .may_omit = true};
    if (s->page.every_replica && !is_exact) {
        l.least = (struct version){0};
        l.most = version_is_none(s->lowest[key]) ? top : s->lowest[key];
    }
    for (const struct written *x = past->writes; x < past->writes + past->n_writes; x++) {
        if (older(top, x->version))
            continue;
        if (!older(x->version, floor))
            l.may_omit |= x->deleted || expiry_may_have_expired(w, c->judged_ms, x->expires_ms);
        if (!older(x->version, l.least))
            l.may_show |= !x->deleted && expiry_may_be_live(c->judged_ms, x->expires_ms);
    }
    if (s->is_everywhere[key] || (s->page.every_replica && !version_is_none(s->lowest[key])))
        l.may_omit = false;
    return l;
}

static void check_record(struct world *w, const struct scanner *s, uint32_t key,
                         const struct state *state)
{
    const struct written *x = check_written(w, state->version, key);
    struct leeway l = leeway_of(w, s, key);
    unsigned long long id = s->call;

    if (scans_is_void(w, s, key) && !l.may_show)
        sim_fail(w, "call %llu shows key %u, which is dropped", id, key);
    else if (scans_is_void(w, s, key) && s->page.gives == GIVES_VALUES)
        parts_check_shown(w, s->call, key, s->eras[key], state->value);
    if (scans_is_void(w, s, key))
        return;
    if (!x || x->deleted || x->expires_ms != state->expires_ms ||
        (s->page.gives == GIVES_VALUES && check_call_of_value(state->value) != x->value))
        sim_fail(w, "call %llu shows what was not written to key %u", id, key);
    else if (s->page.gives != GIVES_VALUES && state->value.len > 0)
        sim_fail(w, "call %llu shows a value although it wants none", id);
    else if (older(state->version, l.least))
        sim_fail(w, "call %llu shows less of key %u than was at a quorum before it began", id, key);
    else if (older(l.most, state->version))
        sim_fail(w, "call %llu shows a newer version of key %u than it should", id, key);
    else if (!s->page.every_replica)
        scans_check_read(w, s->call, key, state->version);
}

/* ---- a page ------------------------------------------------------------------------------ */

static int place_of_bound(struct world *w, const struct scanner *s, struct slice bound)
{
    int place = scans_place_of_bound(w, s, bound);

    w->stats.covers[s->page.range.reverse ? COVER_BOUND_REVERSE : COVER_BOUND]++;
    if (s->n_pages > SIM_KEYS_MAX + SIM_ROWS_MAX)
        sim_fail(w, "call %llu does not move the cursor on", (unsigned long long)s->call);
    return place > s->place ? place : s->place;
}

/* The records of global indexes lie among the keys of the shared ring. */
static int place_of_entry(struct world *w, const struct scanner *s, struct slice cursor,
                          uint64_t token)
{
    int place = s->place;

    if (slice_equal(cursor, s->page.cursor))
        sim_fail(w, "call %llu does not move the cursor on", (unsigned long long)s->call);
    for (int key = place + 1; key < (int)w->n_keys; key++)
        if (!bucket_is_own(w->scans->keys[key].bucket) && w->scans->keys[key].token < token)
            place = key;
    return place;
}

static int place_of_cursor(struct world *w, const struct scanner *s, struct slice cursor)
{
    struct cursor c = {0};
    uint64_t token = 0;
    int key = -1;

    if (cursor.len == 0)
        return (int)w->n_keys;
    if (bucket_is_own(scans_key(w, s->key).bucket)
            ? cursor_read(cursor, &c)
            : store_cursor_decode(cursor, &token, &c.key) >= 0)
        key = scans_key_index(w, &c.key);
    if (c.kind == CURSOR_BOUND)
        return place_of_bound(w, s, c.key.partition);
    if (queries_hidden_of(w, c.key.bucket))
        return place_of_entry(w, s, cursor, token);
    if (key < 0)
        sim_fail(w, "the cursor of call %llu names no record", (unsigned long long)s->call);
    else if (scans_place(w, s, key) <= s->place)
        sim_fail(w, "call %llu does not move the cursor on", (unsigned long long)s->call);
    return scans_place(w, s, key);
}

/* Checks the keys between two places, which the page does not show one by one, against the number
 * of them that it counts. */
static void check_between(struct world *w, const struct scanner *s, int after, int before,
                          uint32_t count)
{
    uint32_t least = 0, most = 0, missed = 0;

    for (int place = after + 1; place < before && place < (int)w->n_keys; place++) {
        uint32_t key = (uint32_t)scans_place(w, s, place);
        struct leeway l;

        if (!scans_wants(w, s, key))
            continue;
        l = leeway_of(w, s, key);
        least += !l.may_omit;
        most += l.may_show;
        missed = l.may_omit ? missed : key;
    }
    if (count >= least && count <= most)
        return;
    if (s->page.gives == GIVES_COUNT)
        sim_fail(w, "call %llu counts %u records of %u to %u", (unsigned long long)s->call, count,
                 least, most);
    else
        sim_fail(w, "call %llu leaves out key %u, which is there", (unsigned long long)s->call,
                 missed);
}

static void check_limits(struct world *w, const struct scanner *s,
                         const struct wire_scan_result *page)
{
    const struct call *c = &w->history.calls[s->call];
    size_t bytes = 0; /* without the last record, which may go over the limit */

    for (const struct wire_record *r = page->records; r && r + 1 < page->records + page->n_records;
         r++)
        bytes += r->key.partition.len + r->key.sort.len + r->state.value.len;
    if ((s->page.limit && page->n_records + page->count > s->page.limit) ||
        (s->page.page_bytes && bytes >= s->page.page_bytes) ||
        (s->page.gives == GIVES_COUNT ? page->n_records : page->count) > 0)
        sim_fail(w, "call %llu gets more than it asked for", (unsigned long long)s->call);
    if (page->unheard.len > 0 && (c->must_succeed || !s->page.every_replica))
        sim_fail(w, "call %llu names unheard nodes without a reason", (unsigned long long)s->call);
}

int scans_check_page(struct world *w, const struct scanner *s, const struct wire_scan_result *page)
{
    int at = s->place, end = place_of_cursor(w, s, page->cursor);

    w->stats.covers[COVER_PAGE]++;
    w->stats.covers[COVER_EMPTY_PAGE] += page->n_records + page->count == 0 && page->cursor.len > 0;
    w->stats.covers[COVER_UNHEARD] += page->unheard.len > 0;
    check_limits(w, s, page);
    for (size_t i = 0; i < page->n_records && !w->failed; i++) {
        int key = scans_key_index(w, &page->records[i].key), place = scans_place(w, s, key);

        if (key < 0 || !scans_wants(w, s, (uint32_t)key)) {
            sim_fail(w, "call %llu shows key %d, which is outside its range",
                     (unsigned long long)s->call, key);
        } else if (place <= at || place > end) {
            sim_fail(w, "call %llu shows key %d twice, out of order, or beyond its cursor",
                     (unsigned long long)s->call, key);
        } else {
            check_between(w, s, at, place, 0);
            check_record(w, s, (uint32_t)key, &page->records[i].state);
        }
        at = place;
    }
    if (!w->failed)
        check_between(w, s, at, end + 1, page->count);
    return end;
}
