/* scan_merge: see scan_merge.h. Each page has a head, its first record that is not merged yet. Each
 * round takes the head that comes first in the scan's direction, and the equal ones of other pages.
 */
#include "server/core/request/scan_merge.h"
#include "proto/level.h"
#include "server/core/record/intent.h"
#include "server/core/record/records.h"
#include "server/core/request/expiry.h"
#include "server/core/request/feed_catch_up.h"
#include "server/core/request/global_index_entry.h"
#include "server/core/request/scan_query.h"
#include "server/core/request/scan_route.h"

/* A position in the order of store keys (storage/record.h). */
struct scan_place {
    uint64_t token;        /* in a bucket with its own partitions only the hash counts */
    const struct key *key; /* NULL: none */
};

struct scan_head {
    struct scan_place place;
    const struct wire_record *record, *end; /* record NULL: the page is used up */
};

struct merger {
    const struct worker *w;
    const struct op *op;
    struct scan_merged *page;
    size_t bytes; /* of the page's keys and values */
    struct scan_head heads[LIMIT_SLOTS_MAX];
    struct scan_place last; /* the last key that was merged */
    struct scan_place horizon;
    struct key looked[LIMIT_SLOTS_MAX]; /* each slot's cursor */
    uint32_t n_pages;
    struct wire_record place; /* the key that a get has to read, as the page gets it */
    struct wire_record old;   /* the old state of an intent, or a deletion, as the page gets it */
};

/* The order within one area. */
static int own_order(const struct scan_place *a, const struct scan_place *b)
{
    const struct key *x = a->key, *y = b->key;
    int c = 0;

    if (bucket_scheme(x->bucket) != SCHEME_RANGE) {
        c = slice_compare(order_first_part(x->bucket, x->partition),
                          order_first_part(x->bucket, y->partition));
        if (c == 0 && order_hash(a->token) != order_hash(b->token))
            c = order_hash(a->token) < order_hash(b->token) ? -1 : 1;
        if (c == 0 && x->partition.len != y->partition.len)
            c = x->partition.len < y->partition.len ? -1 : 1;
    }
    c = c ? c : slice_compare(x->partition, y->partition);
    return c ? c : slice_compare(x->sort, y->sort);
}

static int place_order(const struct scan_place *a, const struct scan_place *b)
{
    const struct key *x = a->key, *y = b->key;
    int c;

    if (bucket_is_own(x->bucket))
        return own_order(a, b);
    if (a->token != b->token)
        return a->token < b->token ? -1 : 1;
    if (x->bucket != y->bucket)
        return x->bucket < y->bucket ? -1 : 1;
    if (x->partition.len != y->partition.len)
        return x->partition.len < y->partition.len ? -1 : 1;
    c = slice_compare(x->partition, y->partition);
    return c ? c : slice_compare(x->sort, y->sort);
}

/* Negative if the scan comes to a before b. */
static int place_compare(const struct merger *m, const struct scan_place *a,
                         const struct scan_place *b)
{
    return m->op->scan.range.reverse ? place_order(b, a) : place_order(a, b);
}

static void head_set(const struct merger *m, struct scan_head *head, const struct wire_record *to)
{
    head->record = to < head->end ? to : NULL;
    if (!head->record)
        return;
    head->place.key = &to->key;
    head->place.token =
        m->op->scan.range.key.len || bucket_scheme(to->key.bucket) == SCHEME_RANGE
            ? m->op->token
            : token_of(&ring_wire(m->w->ring)->space, to->key.bucket, to->key.partition);
}

/* Takes a slot's page into the merge. coordinator_scan.c has checked its cursor. */
static void merge_open(struct merger *m, uint32_t slot)
{
    const struct scan_answer *answer = &m->op->scans[slot];
    struct scan_place looked = {.key = &m->looked[slot]};

    m->n_pages++;
    m->heads[slot].end = answer->records + answer->n;
    head_set(m, &m->heads[slot], answer->records);
    if (answer->cursor.len == 0)
        return;
    store_cursor_decode(answer->cursor, &looked.token, &m->looked[slot]);
    if (!m->horizon.key || place_compare(m, &looked, &m->horizon) < 0)
        m->horizon = looked;
}

/* The head that comes first; NULL if none is left before the horizon. */
static const struct scan_head *merge_first(const struct merger *m)
{
    const struct scan_head *first = NULL;

    for (uint32_t i = 0; i < m->op->entry.n_slots; i++)
        if (m->heads[i].record &&
            (!first || place_compare(m, &m->heads[i].place, &first->place) < 0))
            first = &m->heads[i];
    if (first && m->horizon.key && place_compare(m, &first->place, &m->horizon) > 0)
        return NULL;
    return first;
}

/* True if a reader gets the record's value. */
static bool merge_is_live(struct merger *m, const struct state *state, struct purge_floor floor)
{
    uint64_t left_ms = 0;

    if (!state->expires_ms)
        return !state->deleted;
    if (state->hollow || purge_floor_forgets(floor, state))
        return false;
    m->page->unjudged |= !expiry_left_ms(m->w, m->op, state->expires_ms, &left_ms);
    return left_ms > 0;
}

/* What the slots have for one key. */
struct scan_copies {
    const struct wire_record *records[LIMIT_SLOTS_MAX];
    uint32_t n;
    struct purge_floor floor; /* highest floor of the slots that lack the key */
};

/* The state that the key had before its intent. It lasts until the next call. */
static struct wire_record *old_of(struct merger *m, const struct wire_record *intent)
{
    m->old =
        (struct wire_record){.key = intent->key, .state = intent_outcome(&intent->state, false)};
    return &m->old;
}

/* The record that a reader gets, or NULL. */
static const struct wire_record *choose_newest(struct merger *m, const struct scan_copies *copies)
{
    const struct wire_record *newest = copies->records[0];

    for (uint32_t i = 1; i < copies->n; i++) {
        const struct wire_record *r = copies->records[i];
        int order = version_compare(r->state.version, newest->state.version);

        if (order > 0 || (order == 0 && r->state.hollow))
            newest = r;
    }
    if (newest->state.intent)
        newest = old_of(m, newest);
    if (newest->key.bucket != m->op->key.bucket || !merge_is_live(m, &newest->state, copies->floor))
        return NULL;
    m->page->dead |= newest->state.version.hlc <= copies->floor.hlc;
    return newest;
}

/* The oldest value that some slot holds, or NULL. A range delete must cover it even if another slot
 * has something newer: that may be a write that no quorum ever gets. An intent may become
 * a value, so it is listed with its old origin even if the key had no value. */
static const struct wire_record *choose_oldest(struct merger *m, const struct scan_copies *copies)
{
    const struct wire_record *oldest = NULL;
    struct wire_record *old;

    for (uint32_t i = 0; i < copies->n; i++) {
        const struct wire_record *r = copies->records[i];

        if (merge_is_live(m, &r->state, copies->floor) &&
            (!oldest || version_compare(r->state.version, oldest->state.version) < 0))
            oldest = r;
    }
    if (!oldest || !oldest->state.intent)
        return oldest;
    old = old_of(m, oldest);
    old->state.deleted = false;
    old->state.expires_ms = 0;
    return old;
}

/* True in a catch-up if no slot shows that the key was ever written (../feed/README.md, F7). */
static bool are_provisional(const struct merger *m, const struct scan_copies *copies)
{
    if (!m->op->scan.catch_up || ring_wire(m->w->ring)->level < LEVEL_SYNTHETIC_TOMBSTONES)
        return false;
    for (uint32_t i = 0; i < copies->n; i++)
        if (!state_is_provisional(&copies->records[i]->state))
            return false;
    return true;
}

/* A key without a value, as a catch-up gives it; NULL if its reader does not need it. */
static const struct wire_record *deletion_of(struct merger *m, const struct wire_record *r)
{
    const struct op_catch_up *catch_up = m->op->scan.catch_up;

    if (!catch_up || !catch_up->since.deletes || state_stamp(&r->state) <= catch_up_time(m->op))
        return NULL;
    m->old = (struct wire_record){
        r->key, {.kind = STATE_LWW, .deleted = true, .version = state_shown_version(&r->state)}};
    return &m->old;
}

/* The record that all pages have, a place for a get to fill, or NULL. Only the leader says that a
 * strong record has expired. */
static const struct wire_record *choose_chosen(struct merger *m, const struct scan_copies *copies)
{
    const struct wire_record *first = copies->records[0];
    bool is_chosen = copies->n == m->n_pages, is_hollow = false;
    uint64_t left_ms = 0;

    if (first->key.bucket != m->op->key.bucket)
        return NULL;
    for (uint32_t i = 0; i < copies->n; i++) {
        is_hollow |= copies->records[i]->state.hollow;
        is_chosen = is_chosen && !first->state.intent &&
                    version_compare(copies->records[i]->state.version, first->state.version) == 0;
    }
    if (is_chosen && !m->op->is_strong)
        return !is_hollow && merge_is_live(m, &first->state, copies->floor) ? first
                                                                            : deletion_of(m, first);
    if (is_chosen && first->state.expires_ms)
        is_chosen = !is_hollow && expiry_left_ms(m->w, m->op, first->state.expires_ms, &left_ms) &&
                    left_ms > 0;
    if (is_chosen && are_provisional(m, copies))
        return NULL;
    if (is_chosen)
        return first->state.deleted ? deletion_of(m, first) : first;
    m->page->n_places++;
    m->place.key = first->key;
    m->place.state.intent = are_provisional(m, copies);
    return &m->place;
}

/* A place for the record that a live entry of a global index names, or NULL. It has the entry's
 * value and, if a majority holds that, its version. */
static const struct wire_record *choose_entry(struct merger *m, const struct scan_copies *copies)
{
    const struct wire_record *newest = choose_newest(m, copies);
    bool is_held = copies->n == m->n_pages && m->op->level != LEVEL_ONE;

    if (!newest || newest->key.partition.len != INDEX_ENTRY_KEY_BYTES)
        return NULL;
    for (uint32_t i = 0; i < copies->n; i++)
        is_held &= version_compare(copies->records[i]->state.version, newest->state.version) == 0;
    m->place = (struct wire_record){newest->key, {.value = newest->state.value}};
    if (is_held)
        m->place.state.version = newest->state.version;
    m->page->n_places++;
    return &m->place;
}

/* True if the client does not want the key, or its user may not read it. */
static bool is_hidden(const struct merger *m, const struct key *key)
{
    const struct op_scan *scan = &m->op->scan;

    if (!order_span_is_all(scan->keys) && !order_span_has(scan->keys, key->partition))
        return true;
    return scan->is_screened &&
           (key->bucket != m->op->key.bucket ||
            (scan->only.len > 0 && !scan_prefixes_have(scan->only, key->partition)));
}

/* Moves all heads past the key of `first`, and returns the record that the page gets, or NULL. */
static const struct wire_record *merge_take(struct merger *m, const struct scan_head *first)
{
    const struct scan_place place = first->place;
    struct scan_copies copies;

    copies.records[0] = first->record;
    copies.n = 1;
    copies.floor = (struct purge_floor){0};
    for (uint32_t i = 0; i < m->op->entry.n_slots; i++) {
        struct scan_head *head = &m->heads[i];

        if (head == first) {
            head_set(m, head, head->record + 1);
        } else if (head->record && place_order(&head->place, &place) == 0) {
            copies.records[copies.n++] = head->record;
            head_set(m, head, head->record + 1);
        } else if (m->op->slots[i].phase == PHASE_DONE) {
            copies.floor = purge_floor_max(copies.floor, m->op->scans[i].floor);
        }
    }
    if (is_hidden(m, place.key))
        return NULL;
    if (m->op->all_until_ms)
        return choose_oldest(m, &copies);
    if (m->op->scan.catch_up || op_sieves(m->op))
        return choose_chosen(m, &copies);
    if (m->op->scan.match)
        return choose_entry(m, &copies);
    return op_is_linearizable(m->op) ? choose_chosen(m, &copies) : choose_newest(m, &copies);
}

/* A page that is not full takes one more record of any size, and still fits a frame. */
static bool page_is_full(const struct merger *m)
{
    return m->page->n >= m->op->scan.limit || m->bytes >= m->op->scan.page_bytes ||
           m->page->n_places == SCAN_PLACES_MAX;
}

/* Merges until the page is full or the horizon is reached. Returns the place after which the next
 * page begins. A hidden key does not end a full page: the cursor would tell that one lies in the
 * client's range of sort keys. */
static const struct scan_place *merge_run(struct merger *m)
{
    const struct scan_head *first;

    while ((first = merge_first(m))) {
        const struct wire_record *record;

        if (!page_is_full(m))
            m->last = first->place;
        else if (!is_hidden(m, first->place.key))
            return &m->last;
        record = merge_take(m, first);
        m->page->n_passed += !record;
        if (!record)
            continue;
        m->page->records[m->page->n++] = *record;
        m->bytes += record_bytes(record);
    }
    return &m->horizon;
}

size_t scan_cursor_after(const struct worker *w, const struct key *key, uint8_t *to)
{
    if (bucket_is_own(key->bucket))
        return cursor_write(&(struct cursor){CURSOR_RECORD, *key}, to).len;
    return store_cursor_encode(ring_token(w->ring, key), key, to);
}

/* False: the cursor names no record. */
static bool read_place(const struct worker *w, uint32_t bucket, struct slice bytes,
                       struct cursor *room, struct scan_place *ret)
{
    ret->key = &room->key;
    if (!bucket_is_own(bucket))
        return store_cursor_decode(bytes, &ret->token, &room->key) == 0;
    if (!cursor_read(bytes, room) || room->kind != CURSOR_RECORD)
        return false;
    ret->token = ring_token(w->ring, &room->key);
    return true;
}

bool scan_cursor_has_reached(const struct worker *w, uint32_t bucket, struct slice cursor,
                             struct slice goal)
{
    struct cursor rooms[2];
    struct scan_place a, b;

    return read_place(w, bucket, cursor, &rooms[0], &a) &&
           read_place(w, bucket, goal, &rooms[1], &b) && place_order(&a, &b) >= 0;
}

static void take_kept(struct merger *m, const struct scan_route *aim)
{
    for (size_t i = 0; i < aim->n_kept; i++) {
        m->page->records[m->page->n++] = aim->kept[i];
        m->page->n_places += aim->kept[i].state.kind == STATE_NONE;
        m->bytes += record_bytes(&aim->kept[i]);
    }
}

void scan_merge(const struct worker *w, const struct op *op, struct scan_merged *page)
{
    const struct scan_route *aim = op->scan.aim;
    struct merger m = {.w = w, .op = op, .page = page};
    const struct scan_place *end;

    if (aim)
        take_kept(&m, aim);
    for (uint32_t i = 0; i < op->entry.n_slots && !(aim && aim->probes); i++)
        if (op->slots[i].phase == PHASE_DONE)
            merge_open(&m, i);
    end = merge_run(&m);
    page->is_short = end->key && !page_is_full(&m);
    /* Whether the slots have more would tell of hidden keys. */
    if (aim && op->scan.is_screened && page_is_full(&m))
        end = &m.last;
    if (end->key)
        page->cursor_len = scan_cursor_after(w, end->key, page->cursor);
    else
        page->cursor_len = aim ? cursor_write(&aim->beyond, page->cursor).len : 0;
}
