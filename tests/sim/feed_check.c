/* feed_check: what must hold of feeds and their readers. See feed.h.
 *
 *   true       a record for a reader was written to its key, and is durable on a majority. It is no
 *              intent and no value of a transaction that was not committed. It is at least what was
 *              at a quorum when it was asked for, and later reads show at least that record
 *   wanted     an event names a key of the reader's range
 *   forward    within one watch, the events of a key never go back
 *   ready      at READY, and at the end of `once`, the copy has all that was at a quorum when the
 *              watch began
 *   covered    a key's last record is on all slots and in the copy, once the token has passed it.
 *              The copy also has any acknowledged write up to the token, unless a slot has missed
 *              it and the others have overwritten it above the token
 *   followed   what the followed slot has synced is in the copy, once the position has passed that
 *   kept       no page with deletions is given for a time above which a deletion has left the disks
 *   too old    TOO_OLD is for another feed, or for a time that lies a keep time back
 *   equal      when nothing is written, each copy becomes equal to the disks, and its token rises
 *              above their records. A reader that began with no records may lack the earlier ones
 *
 * A key that is dropped or opened while a request is under way is judged only in the end.
 */
#include "tests/sim/feed.h"

#include "client/library/watch/watcher_state.h"
#include "proto/base/err.h"
#include "proto/base/number.h"
#include "tests/sim/txn.h"

#include <inttypes.h>

/* Time from a sync until each worker has heard of it. */
#define REAPED_MS 5u

#define VERSION(v) (v).hlc, (v).actor

static bool older(struct version a, struct version b)
{
    return version_compare(a, b) < 0;
}

/* From the version that clients see to that of history.floor, and back. */
static struct version turned(const struct world *w, uint32_t key, struct version v)
{
    return strong_has(w, key) ? (struct version){.hlc = v.actor, .actor = v.hlc} : v;
}

void feed_note_moment(const struct world *w, struct moment *ret)
{
    for (uint32_t key = 0; key < w->n_keys; key++) {
        ret->floors[key] = w->history.floor[key];
        ret->eras[key] = parts_era(w, key);
    }
}

static bool is_void(const struct world *w, const struct moment *since, uint32_t key)
{
    return check_is_dropped(w, key) || since->eras[key] != parts_era(w, key);
}

bool feed_has_wrong_clocks(const struct world *w)
{
    return w->enabled[FAULT_BAD_CLOCK] || w->stats.covers[COVER_MISLED] > 0;
}

static bool is_judged(const struct world *w, const struct reader *r, uint32_t key)
{
    return (r->wanted >> key & 1) && !expiry_is_dropped(w, key);
}

/* The newest record of the key on any slot. */
static struct state newest_stored(const struct world *w, uint32_t key)
{
    struct state newest = {0};

    for (uint32_t i = 0; i < w->n_nodes; i++) {
        struct state state = disk_stored(w, &w->nodes[i], key);

        if (older(newest.version, state.version))
            newest = state;
    }
    return newest;
}

static struct slice order_of(const struct world *w, uint32_t key, char text[16],
                             uint8_t bytes[ORDER_KEY_BYTES])
{
    struct key k = client_key(w, key, text);

    return order_key(k.bucket, k.partition, check_token(w, key), bytes);
}

/* ---- absent keys ------------------------------------------------------------------------- */

static bool may_have_expired(const struct world *w, uint32_t key, uint64_t expires_ms)
{
    if (strong_has(w, key) && expires_ms &&
        expires_ms * MS <= strong_now_us(w) + strong_slack_us(w))
        return true;
    return expiry_may_have_expired(w, w->feed->judged_ms, expires_ms);
}

/* True if a write at or above that version has left the key without a value. */
static bool may_be_absent(const struct world *w, uint32_t key, struct version least)
{
    const struct search_history *h = strong_has(w, key) ? &strong_past_of(w, key)->history : NULL;

    if (version_is_none(least) || (!h && !older(w->history.tombstone[key], least)))
        return true;
    for (size_t i = h ? h->n_writes : 0; i-- > 0;)
        if (!older(turned(w, key, h->writes[i].version), least) &&
            (h->writes[i].deletes || may_have_expired(w, key, h->writes[i].expires_ms)))
            return true;
    for (size_t i = 0; !h && i < w->history.cap_written; i++)
        if (w->history.written[i].key == key && !older(w->history.written[i].version, least) &&
            may_have_expired(w, key, w->history.written[i].expires_ms))
            return true;
    return false;
}

/* A delete with a stamp may be acknowledged without being stored. */
void feed_note_forgotten(const struct world *w, const struct reader *r, struct question *q)
{
    for (uint32_t key = 0; key < w->n_keys; key++) {
        const struct written *x = check_written(w, w->history.floor[key], key);

        if (x && x->since_us > r->began_us && is_judged(w, r, key) &&
            x->version.actor != VERSION_ACTOR_STAMPED && !w->rotten[key] &&
            newest_stored(w, key).kind == STATE_NONE)
            q->forgotten |= 1ull << key;
    }
}

/* ---- answers ----------------------------------------------------------------------------- */

static bool is_written(struct world *w, const struct question *q, uint32_t key,
                       const struct state *s)
{
    const struct written *x = check_written(w, state_shown_version(s), key);

    if (!x || s->deleted)
        return x && (x->deleted || may_have_expired(w, key, x->expires_ms));
    return !x->deleted && x->expires_ms == s->expires_ms &&
           (q->keys_only ? s->value.len == 0 : check_call_of_value(s->value) == x->value);
}

static bool is_chosen(struct world *w, const struct question *q, uint32_t key,
                      const struct state *s)
{
    const struct search_write *write = strong_find_write(w, key, state_shown_version(s));
    struct search_value value;

    if (!write)
        return false;
    txn_check_listed(w, write);
    if (s->deleted)
        return write->deletes || may_have_expired(w, key, write->expires_ms);
    if (write->deletes || write->expires_ms != s->expires_ms)
        return false;
    if (q->keys_only)
        return s->value.len == 0;
    return strong_read_value(s->value, &value) && value.is_text == write->value.is_text &&
           value.number == write->value.number;
}

/* A slot without a record counts as holding a deletion below its closed floor. */
static void check_record(struct world *w, const struct reader *r, const struct question *q,
                         const struct worker *worker, const struct wire_record *record)
{
    int index = client_key_index(w, &record->key);
    uint32_t key = (uint32_t)index;
    struct call call = w->history.calls[q->call];
    struct ring_entry e;
    struct version v;

    if (index < 0 || !(r->wanted >> key & 1)) {
        sim_fail(w, "call %" PRIu64 " gets a key that it does not want", q->call);
        return;
    }
    v = turned(w, key, state_shown_version(&record->state));
    sim_trace(w, "  call %" PRIu64 " gets key %u: %s %" PRIx64 ".%" PRIx64, q->call, key,
              record->state.deleted ? "del" : "put", VERSION(v));
    if (is_void(w, &q->sent, key) || parts_is_void(w, key, q->sent.eras[key], call.node))
        return;
    if (version_is_none(v)) {
        if (!record->state.deleted || !may_be_absent(w, key, q->sent.floors[key]))
            sim_fail(w, "call %" PRIu64 " is told that key %u has no record", q->call, key);
        return;
    }
    call.key = key;
    check_lookup(w, worker_ring(worker), key, &e);
    if (!(strong_has(w, key) ? is_chosen : is_written)(w, q, key, &record->state))
        sim_fail(w, "call %" PRIu64 " gets what was not written to key %u", q->call, key);
    else if (older(v, q->sent.floors[key]))
        sim_fail(w, "call %" PRIu64 " gets less of key %u than was at a quorum before it began",
                 q->call, key);
    else if (!(record->state.deleted && v.hlc <= check_closed(w, key).hlc) &&
             check_holders(w, &call, v) <
                 (strong_has(w, key) ? strong_least_majority(w) : e.n_counted / 2 + 1))
        sim_fail(w, "call %" PRIu64 " gets a version of key %u that is durable on %u slots only",
                 q->call, key, check_holders(w, &call, v));
    check_raise_floor(w, key, v);
}

/* A clock that is ahead takes the floors along. A new feed keeps nothing of before. */
static void check_too_old(struct world *w, struct reader *r, const struct question *q)
{
    uint64_t latest_ms = verdict_true_ms(w) + LIMIT_CLOCK_AHEAD_MS;

    if (q->feed != ring_bucket_feed(rings_newest(w), r->config.bucket)) {
        r->refusal = COVER_FEED_OTHER;
        return;
    }
    r->refusal = q->time ? COVER_FEED_TOO_OLD : COVER_FEED_TIMELESS;
    if (q->time == UINT64_MAX ||
        (!feed_has_wrong_clocks(w) && version_wall_ms(q->time) + w->feed->keep_ms > latest_ms &&
         version_wall_ms(q->time) > WALL_BASE_MS + w->feed->on_us / MS))
        sim_fail(w, "call %" PRIu64 " is told TOO_OLD within the keep time", q->call);
}

static bool lies_in(const struct world *w, uint32_t key, const struct wire_source *s)
{
    uint8_t bytes[ORDER_KEY_BYTES];
    char text[16];

    if (s->area == 0)
        return !bucket_is_own(expiry_bucket(w, key)) && s->partition == check_partition(w, key);
    return s->area == order_area(check_token(w, key)) &&
           order_span_has((struct order_span){s->low, s->high}, order_of(w, key, text, bytes));
}

/* Under an older ring, slots may answer that still have the deletion. And a slot that does not know
 * of a new feed yet keeps nothing for those who have no time below the deletion. */
static void check_kept(struct world *w, const struct question *q, const struct worker *worker,
                       const struct wire_source *s)
{
    bool needs_deletes = q->deletes && q->area == s->area;
    uint64_t time = s->from_watermark ? q->timeline.watermark : q->time;

    if (needs_deletes && s->kept > time)
        sim_fail(w, "call %" PRIu64 " is served below the kept floor", q->call);
    for (uint32_t key = 0; worker_ring(worker) == rings_newest(w) && key < w->n_keys; key++) {
        const struct written *x = check_written(w, q->sent.floors[key], key);

        if (x && (q->forgotten >> key & 1) && !is_void(w, &q->sent, key) && lies_in(w, key, s) &&
            ((needs_deletes && time < x->stamp) || (w->feed->on_us == 0 && s->kept < x->stamp)))
            sim_fail(w, "call %" PRIu64 " is not told that the deletion of key %u is forgotten",
                     q->call, key);
    }
}

void feed_check_reply(struct world *w, const struct node *n, uint32_t worker, uint64_t id,
                      const struct wire_response *res)
{
    const struct call *c = &w->history.calls[id];
    struct reader *r = &w->feed->readers[c->reader - 1];
    const struct question *q = feed_question(r, id);
    const struct wire_changes_result *changes = c->op == OP_CHANGES ? &res->u.changes : NULL;
    uint64_t judged_ms;

    if (q && res->error.code == ERR_TOO_OLD)
        check_too_old(w, r, q);
    if (!q || res->error.code)
        return;
    (void)verdict_time_ms(w, n, worker, true, &judged_ms);
    w->feed->judged_ms = max_u64(w->feed->judged_ms, judged_ms);
    for (size_t i = 0; i < (changes ? changes->n_records : res->u.scan.n_records); i++)
        check_record(w, r, q, n->workers[worker],
                     changes ? &changes->records[i] : &res->u.scan.records[i]);
    if (changes) {
        sim_trace(w, "  call %" PRIu64 " gets to %" PRIx64 ": %zu lost", id, changes->position,
                  changes->n_lost);
        for (size_t i = 0; i < changes->n_risen; i++)
            sim_trace(w, "  span %u rises to %" PRIx64, changes->risen[i], changes->settled[i]);
        w->stats.covers[COVER_FEED_FOLLOWED] += changes->n_records;
        w->stats.covers[COVER_FEED_LOST] += changes->n_lost;
        w->stats.covers[COVER_FEED_RISEN] += changes->n_risen;
        w->stats.covers[COVER_TIMELINE_ADVANCE] += changes->n_advances;
    } else if (res->u.scan.source) {
        const struct wire_source *s = res->u.scan.source;

        sim_trace(w,
                  "  call %" PRIu64 " gets partition %u, area %u: journal %" PRIx64 " at %" PRIx64
                  " from %" PRIx64 "; settled %" PRIx64 ", kept %" PRIx64,
                  id, s->partition, s->area, s->journal, s->position, s->tenure, s->settled,
                  s->kept);
        if (s->journal) { /* else it tells only bounds */
            check_kept(w, q, n->workers[worker], s);
            timelines_check_page(w, q, n->workers[worker], s);
        }
        w->stats.covers[COVER_FEED_CAUGHT_UP] += res->u.scan.n_records;
    }
}

/* ---- events ------------------------------------------------------------------------------ */

static void take_drop(struct world *w, struct reader *r, const struct quoit_event *event)
{
    char text[16];

    w->stats.covers[COVER_FEED_DROP]++;
    for (uint32_t key = 0; key < w->n_keys; key++)
        if ((r->wanted >> key & 1) && watcher_drops(event, client_key(w, key, text).partition)) {
            sim_trace(w, "reader %u drops key %u", r->index, key);
            r->copy[key] = (struct entry){.is_known = true};
        }
}

void feed_take(struct world *w, struct reader *r, const struct quoit_event *event)
{
    const struct quoit_record *record = &event->record;
    struct key k = {r->config.bucket, slice_of(record->key, record->key_len),
                    slice_of(record->sort_key, record->sort_key_len)};
    int index = event->kind == QUOIT_EVENT_DROP ? -1 : client_key_index(w, &k);
    uint32_t key = (uint32_t)index;
    struct entry e = {.is_known = true, .is_live = event->kind == QUOIT_EVENT_PUT};

    if (event->kind == QUOIT_EVENT_DROP) {
        take_drop(w, r, event);
        return;
    }
    if (index < 0 || !(r->wanted >> key & 1)) {
        sim_fail(w, "reader %u is given a key that it does not want", r->index);
        return;
    }
    e.version = turned(w, key, (struct version){record->version.hlc, record->version.actor});
    e.last = version_is_none(e.version) ? r->copy[key].last : e.version;
    e.expires_ms = event->expires_ms;
    if (e.is_live && !r->config.keys_only && !strong_has(w, key))
        e.value = check_call_of_value(slice_of(record->value, record->value_len));
    sim_trace(w, "reader %u takes key %u: %s %" PRIx64 ".%" PRIx64, r->index, key,
              e.is_live ? "put" : "del", VERSION(e.version));
    if (older(e.last, r->copy[key].last))
        sim_fail(w, "the events of key %u go back for reader %u", key, r->index);
    r->copy[key] = e;
}

/* ---- copies ------------------------------------------------------------------------------ */

/* True if the write was on a disk before a reader began with no records. */
static bool is_earlier(const struct world *w, const struct reader *r, uint32_t key,
                       struct version v)
{
    const struct search_write *write =
        strong_has(w, key) ? strong_find_write(w, key, turned(w, key, v)) : NULL;
    const struct written *x = check_written(w, v, key);

    if (r->copy[key].is_known)
        return false;
    return write ? write->since_us <= WALL_BASE_MS * MS + r->began_us
                 : x && x->since_us <= r->began_us;
}

static bool has_at_least(const struct world *w, const struct reader *r, uint32_t key,
                         struct version v)
{
    const struct entry *e = &r->copy[key];

    if (!older(e->version, v) || is_earlier(w, r, key, v))
        return true;
    return !e->is_live && may_be_absent(w, key, v);
}

void feed_check_ready(struct world *w, const struct reader *r)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (is_judged(w, r, key) && !is_void(w, &r->opened, key) &&
            !has_at_least(w, r, key, r->opened.floors[key]))
            sim_fail(w, "reader %u is ready without %" PRIx64 ".%" PRIx64 " of key %u", r->index,
                     VERSION(r->opened.floors[key]), key);
}

/* False for a write from before the key was last opened. */
static bool is_of_area(const struct world *w, uint32_t key, struct version v)
{
    if (strong_has(w, key))
        return strong_find_write(w, key, turned(w, key, v)) != NULL;
    return check_written(w, v, key) != NULL;
}

static bool is_equal(const struct world *w, const struct reader *r, uint32_t key)
{
    struct state s = newest_stored(w, key);
    struct version v = turned(w, key, state_shown_version(&s));
    const struct written *x = check_written(w, s.version, key);
    const struct entry *e = &r->copy[key];

    if (e->is_unnamed && (parts_is_closed(w, key) || !is_of_area(w, key, e->version)))
        return true; /* no DROP comes for it: docs/develop/change-feed.md */
    if (s.kind == STATE_NONE || state_is_gone(&s))
        return !e->is_live || may_have_expired(w, key, e->expires_ms);
    if (is_earlier(w, r, key, v) || (s.intent && !e->is_known))
        return true;
    if (!e->is_live)
        return may_have_expired(w, key, s.expires_ms);
    return !s.intent && version_compare(e->version, v) == 0 && e->expires_ms == s.expires_ms &&
           (r->config.keys_only || strong_has(w, key) || (x && e->value == x->value));
}

int feed_find_unequal(const struct world *w, const struct reader *r)
{
    for (uint32_t key = 0; key < w->n_keys; key++)
        if (is_judged(w, r, key) && !is_equal(w, r, key))
            return (int)key;
    return -1;
}

/* ---- times and positions ------------------------------------------------------------------ */

static const struct watch_span *find_watch_span(const struct world *w, const struct reader *r,
                                                uint32_t key)
{
    const struct watcher *watcher = r->watcher;
    uint8_t bytes[ORDER_KEY_BYTES];
    char text[16];
    size_t i;

    if (watcher_has_intervals(watcher))
        i = watch_spans_find(&watcher->watch_spans, order_of(w, key, text, bytes));
    else
        i = r->config.range.key.len > 0 ? 0 : check_partition(w, key);
    return watcher->watch_spans.list[i];
}

void feed_note_resumed(const struct world *w, struct reader *r)
{
    for (uint32_t key = 0; key < w->n_keys; key++) {
        struct entry *e = &r->copy[key];

        e->last = (struct version){0};
        if (e->is_live && watcher_has_areas(r->watcher) &&
            find_watch_span(w, r, key)->mark.is_begun)
            e->is_unnamed |= find_watch_span(w, r, key)->mark.area == 0;
    }
}

/* The span of the key's present area, if the program has all its records; else NULL. */
static const struct watch_span *watch_span_of(const struct world *w, const struct reader *r,
                                              uint32_t key)
{
    const struct watch_span *s;

    if (!is_judged(w, r, key) || parts_is_closed(w, key))
        return NULL;
    s = find_watch_span(w, r, key);
    if (s->mark.lists ||
        (watcher_has_areas(r->watcher) && s->mark.area != order_area(check_token(w, key))))
        return NULL;
    return s;
}

/* False if a slot lacks the record. One without a value may have been purged. */
static bool is_everywhere(const struct world *w, uint32_t key, const struct state *s)
{
    for (const struct node *n = w->nodes; n < w->nodes + w->n_nodes; n++) {
        struct state held = disk_stored(w, n, key);

        if (ring_home(rings_newest(w), check_partition(w, key), n->index).stay == STAY_READY &&
            older(held.version, s->version) &&
            (held.kind != STATE_NONE || !(s->deleted || s->expires_ms)))
            return false;
    }
    return true;
}

/* True if a slot never had the write, and all that had it hold a record above `time` instead. A
 * round lists nothing above its floor, so the slots agree although one has no record of the key.
 * The reader gets the newer record later: no token passes that one while a slot lacks it. */
static bool is_skipped(const struct world *w, uint32_t key, struct version v, uint64_t time)
{
    const struct written *x = check_written(w, v, key);
    bool is_missed = false, is_overwritten = false;

    for (const struct node *n = w->nodes; x && n < w->nodes + w->n_nodes; n++) {
        struct version held = n->disk.shadow.durable[key];

        if (ring_home(rings_newest(w), check_partition(w, key), n->index).stay != STAY_READY)
            continue;
        if (!older(held, v) && held.hlc <= time)
            return false;
        is_missed |= !(x->nodes >> n->index & 1);
        is_overwritten |= held.hlc > time;
    }
    return is_missed && is_overwritten;
}

/* A delete with a stamp is also acknowledged, below any floor, where a newer write lies. */
static void check_time(struct world *w, const struct reader *r, uint32_t key, uint64_t time)
{
    struct version v = w->history.floor[key];
    struct state s = {0};

    if (!w->rotten[key])
        s = newest_stored(w, key);
    if (!strong_has(w, key) && v.hlc <= time && v.actor != VERSION_ACTOR_STAMPED &&
        !has_at_least(w, r, key, v) && !is_skipped(w, key, v, time))
        sim_fail(w, "the token of reader %u has passed %" PRIx64 ".%" PRIx64 " of key %u", r->index,
                 VERSION(v), key);
    if (s.kind == STATE_NONE || state_stamp(&s) > time)
        return;
    if (!is_everywhere(w, key, &s))
        sim_fail(w, "the token of reader %u has passed a record of key %u that a slot lacks",
                 r->index, key);
    else if (!is_equal(w, r, key))
        sim_fail(w, "the token of reader %u has passed the last record of key %u", r->index, key);
}

/* An intent's outcome gets a later stamp. */
static void check_watermark(struct world *w, const struct reader *r, uint32_t key,
                            struct wire_timeline timeline)
{
    for (const struct node *n = w->nodes; !w->rotten[key] && n < w->nodes + w->n_nodes; n++) {
        struct state s =
            timelines_vouches(w, n, key, timeline) ? disk_stored(w, n, key) : (struct state){0};
        struct version v = turned(w, key, state_shown_version(&s));

        if (s.kind == STATE_NONE || s.intent || state_stamp(&s) > timeline.watermark ||
            (state_is_gone(&s) && !r->copy[key].is_live) || has_at_least(w, r, key, v))
            continue;
        sim_fail(w, "the watermark of reader %u has passed %" PRIx64 ".%" PRIx64 " of key %u on %s",
                 r->index, VERSION(v), key, n->name);
    }
}

/* A strong record on one slot may never be chosen. */
static void check_position(struct world *w, const struct reader *r, uint32_t key,
                           const struct watch_span_source *source)
{
    for (const struct node *n = w->nodes; n < w->nodes + w->n_nodes; n++) {
        struct version v = n->disk.shadow.durable[key];

        if (wire_id_equal(&n->id, &source->node) &&
            w->feed->synced[n->index][key].ms + REAPED_MS < source->position >>
                VERSION_COUNTER_BITS &&
            (!strong_has(w, key) || version_compare(v, w->history.floor[key]) == 0) &&
            !has_at_least(w, r, key, v))
            sim_fail(w,
                     "the position of reader %u has passed %" PRIx64 ".%" PRIx64 " of key %u on %s",
                     r->index, VERSION(v), key, n->name);
    }
}

void feed_note_synced(struct world *w, const struct node *n)
{
    for (uint32_t key = 0; w->feed && key < w->n_keys; key++) {
        struct synced *last = &w->feed->synced[n->index][key];
        const struct written *x;

        if (version_compare(last->version, n->disk.shadow.durable[key]) == 0)
            continue;
        *last = (struct synced){n->disk.shadow.durable[key], node_mono_ms(w, n)};
        x = check_written(w, last->version, key);
        if (x)
            w->history.written[x - w->history.written].nodes |= 1u << n->index;
    }
}

void feed_check_progress(struct world *w, const struct reader *r)
{
    for (uint32_t key = 0; r->is_open && key < w->n_keys; key++) {
        const struct watch_span *s = watch_span_of(w, r, key);

        if (s)
            check_time(w, r, key, s->mark.time);
        if (s && s->mark.timeline.watermark)
            check_watermark(w, r, key, s->mark.timeline);
        if (s && s->step == WATCH_SPAN_FOLLOW && !r->watcher->first)
            check_position(w, r, key, &s->source);
    }
}

static uint64_t reach_of(const struct world *w, const struct watch_span *s)
{
    return max_u64(s->mark.time, w->feed->is_outage ? s->mark.timeline.watermark : 0);
}

/* A damaged record stops the rounds of its partition. A slot that starts or is born knows of its
 * records only that they are older than its clock, so one from a clock that was ahead may wait for
 * the round of an idle partition. */
int feed_find_unsettled(const struct world *w, const struct reader *r, uint64_t hlc)
{
    for (uint32_t key = 0; key < w->n_keys; key++) {
        const struct watch_span *watch_span = watch_span_of(w, r, key);
        struct state s = newest_stored(w, key);
        uint64_t stamp =
            feed_has_wrong_clocks(w)
                ? 0
                : minus_u64(state_stamp(&s), version_hlc_from_ms(LIMIT_CLOCK_AHEAD_MS));

        if (is_judged(w, r, key) && !parts_is_closed(w, key) &&
            !rings_has_rot(w, check_partition(w, key)) &&
            (!watch_span || reach_of(w, watch_span) < max_u64(hlc, stamp)))
            return (int)key;
    }
    return -1;
}
