/* salvage: see salvage.h.
 *
 *   IDLE --> READ --> ASK --> OFFER --> SAVE
 *    ^ ^-------'----------------'--------'     the page is done, or has failed and is read again
 *    '-- the partition is done, or no slot of it is up
 *
 * A reply holds whatever rings have come since: a slot that has a record passes it on when it
 * moves, and salvages it when it is replaced.
 */
#include "server/core/upkeep/salvage.h"

#include "proto/base/number.h"
#include "server/core/record/intent.h"
#include "server/core/record/records.h"
#include "server/core/request/fence_check.h"
#include "server/core/ring/bucket_cutover.h"
#include "server/core/ring/trash.h"
#include "server/core/ring/txn_homes.h"
#include "server/core/upkeep/floor.h"

#include <stdlib.h>

#define ALL_SAFE UINT64_MAX
#define INDEX_BITS 8u
_Static_assert(SALVAGE_RECORDS <= 1u << INDEX_BITS, "a request's id names its record");

enum salvage_stage {
    SALVAGE_IDLE,
    SALVAGE_READ,
    SALVAGE_ASK,
    SALVAGE_OFFER,
    SALVAGE_SAVE
};

/* In rising order: one slot that holds a record outweighs those that refuse it. */
enum fate {
    FATE_OPEN,
    FATE_REFUSED,
    FATE_SAFE
};

struct salvage {
    uint32_t n;
    uint64_t *safe; /* [n] by partition: an hlc, up to which what is left there needs no salvage */
    enum salvage_stage stage;
    uint64_t generation; /* counts the changes of stage */
    uint64_t due_ms;
    uint32_t partition, wanted; /* under way, or done last; to be taken next */
    bool is_void;               /* a ring has changed the interval of `partition` */
    uint32_t n_unreadable;
    struct store_bound cursor;  /* the last store key that is done */
    struct store_bound damaged; /* the next record that cannot be read, if known */
    struct store_bound last;    /* of the page; empty: the partition ends with it */
    struct blob *page;
    struct wire_record records[SALVAGE_RECORDS];
    uint8_t fates[SALVAGE_RECORDS];
    uint32_t awaited[SALVAGE_RECORDS]; /* a bit for each slot */
    uint32_t n_records, n_sent, n_awaited;
};

static void move_to(struct worker *w, enum salvage_stage to, uint64_t due_ms)
{
    static const uint8_t moves[] = {
        [SALVAGE_IDLE] = 1u << SALVAGE_READ,
        [SALVAGE_READ] = 1u << SALVAGE_IDLE | 1u << SALVAGE_ASK,
        [SALVAGE_ASK] = 1u << SALVAGE_OFFER,
        [SALVAGE_OFFER] = 1u << SALVAGE_IDLE | 1u << SALVAGE_SAVE,
        [SALVAGE_SAVE] = 1u << SALVAGE_IDLE,
    };
    struct salvage *s = w->salvage;

    assert(moves[s->stage] & 1u << to);
    s->stage = to;
    s->due_ms = due_ms;
    s->generation++;
    s->n_sent = s->n_awaited = 0;
    memset(s->awaited, 0, sizeof s->awaited);
    w->offer_epoch = 0;
}

/* ---- what is left to do -------------------------------------------------------------------- */

/* True if the range holds the records of our present slot, and not those of an earlier one. */
static bool is_in_use(const struct worker *w, uint32_t partition)
{
    const struct floor *f = floor_of(w, partition);

    return f && (f->noted || ring_home(w->ring, partition, w->node).stay == STAY_READY);
}

bool salvage_is_pending(const struct worker *w, uint32_t partition)
{
    const struct salvage *s = w->salvage;

    return ring_wire(w->ring)->level >= LEVEL_SALVAGE &&
           (partition >= s->n || s->safe[partition] != ALL_SAFE) &&
           ring_owner(w->ring, partition, w->n_workers) == w->index && !is_in_use(w, partition);
}

bool salvage_delays_fill(struct worker *w, uint32_t partition)
{
    if (!salvage_is_pending(w, partition))
        return false;
    w->salvage->wanted = partition;
    return true;
}

uint32_t salvage_n_pending(const struct worker *w)
{
    uint32_t n = 0;

    for (uint32_t p = 0; p < w->salvage->n; p++)
        n += salvage_is_pending(w, p);
    return n;
}

/* True if the slot's holder in `next` has all that we have: we were sealed for it, or have only
 * copied from it. */
static bool is_covered(const struct worker *w, const struct ring *next, uint32_t partition)
{
    struct ring_home home = ring_home(w->ring, partition, w->node);
    const struct floor *f = floor_of(w, partition);
    struct ring_entry before, after;

    assert(f);
    if (partition >= ring_wire(next)->n_partitions)
        return false;
    ring_lookup(w->ring, partition, &before);
    ring_lookup(next, partition, &after);
    return home.slot < after.n_slots && after.slots[home.slot].state == SLOT_READY &&
           after.slots[home.slot].incarnation ==
               (home.stay == STAY_FOLLOWS ? before.slots[home.slot].incarnation : f->sealed_for);
}

void salvage_note_slots(struct worker *w, const struct ring *next)
{
    for (uint32_t p = 0; p < w->salvage->n; p++)
        if (is_in_use(w, p))
            w->salvage->safe[p] = is_covered(w, next, p) ? ALL_SAFE : floor_settled(w, p);
}

static bool keeps_range(const struct worker *w, const struct ring *held, uint32_t partition)
{
    struct store_range before, after = ring_range(w->ring, partition);

    if (partition >= ring_wire(held)->n_partitions)
        return false;
    before = ring_range(held, partition);
    return slice_equal(before.low, after.low) && slice_equal(before.high, after.high);
}

/* A row with a new interval has the lowest value of the rows that had its keys. */
static uint64_t safe_after(const struct worker *w, const struct ring *held, uint32_t partition)
{
    const struct salvage *s = w->salvage;
    struct store_range range = ring_range(w->ring, partition);
    uint64_t safe = ALL_SAFE;

    if (ring_row(w->ring, partition) && ring_row(w->ring, partition)->area == 0)
        return ALL_SAFE;
    if (s->n == 0)
        return 0;
    if (keeps_range(w, held, partition))
        return s->safe[partition];
    for (uint32_t p = wire_ring_n_shared(ring_wire(held)); p < s->n; p++) {
        struct store_range its = ring_range(held, p);

        if (store_intervals_overlap(&range, &its))
            safe = min_u64(safe, s->safe[p]);
    }
    return safe;
}

/* Without memory nothing is wiped, and the next ring begins afresh. */
void salvage_recv_ring(struct worker *w, const struct ring *held)
{
    struct salvage *s = w->salvage;
    uint32_t n = ring_wire(w->ring)->n_partitions;
    uint64_t *safe;

    if (ring_wire(w->ring)->level < LEVEL_SALVAGE)
        return;
    if (held && wire_ring_n_shared(ring_wire(held)) != wire_ring_n_shared(ring_wire(w->ring)))
        s->n = 0;
    safe = malloc(n * sizeof *safe);
    for (uint32_t p = 0; safe && p < n; p++)
        safe[p] = safe_after(w, held, p);
    s->is_void |= !safe || s->n == 0 || s->partition >= n || !keeps_range(w, held, s->partition);
    free(s->safe);
    s->safe = safe;
    s->n = safe ? n : 0;
    if (s->stage == SALVAGE_IDLE && s->due_ms == UINT64_MAX)
        s->due_ms = w->now_ms;
}

/* ---- pages --------------------------------------------------------------------------------- */

static void end_page(struct worker *w, bool is_done)
{
    struct salvage *s = w->salvage;

    worker_bury(w, s->page);
    s->page = NULL;
    if (is_done && !s->is_void) {
        s->cursor = s->last;
        s->n_unreadable = 0;
        if (s->last.len == 0)
            s->safe[s->partition] = ALL_SAFE;
    }
    move_to(w, SALVAGE_IDLE,
            is_done ? worker_next_turn_ms(w, WORK_CLEANUP) : w->now_ms + SALVAGE_AGAIN_MS);
}

/* Stays with a partition that was begun. False: none is pending. */
static bool choose_partition(struct worker *w)
{
    struct salvage *s = w->salvage;
    uint32_t first = s->wanted < s->n ? s->wanted : s->partition + 1;

    if (!s->is_void && salvage_is_pending(w, s->partition))
        return true;
    s->wanted = UINT32_MAX;
    s->cursor.len = s->damaged.len = 0;
    s->n_unreadable = 0;
    for (uint32_t i = 0; i < s->n; i++) {
        s->partition = (first + i) % s->n;
        s->is_void = !salvage_is_pending(w, s->partition);
        if (!s->is_void)
            return true;
    }
    return false;
}

static void read_page(struct worker *w, struct effects *out)
{
    struct salvage *s = w->salvage;
    struct effect *e;

    if (!choose_partition(w)) {
        s->due_ms = UINT64_MAX;
        return;
    }
    move_to(w, SALVAGE_READ, UINT64_MAX);
    e = worker_emit_scan(out, id_make(OWNER_SALVAGE, 0), store_bound_slice(&s->cursor));
    e->u.scan.what.range = ring_range(w->ring, s->partition);
    e->u.scan.what.high = store_bound_slice(&s->damaged);
    e->u.scan.n_max = SALVAGE_RECORDS;
}

static bool may_be_alone(const struct worker *w, const struct wire_record *r)
{
    return state_stamp(&r->state) > w->salvage->safe[w->salvage->partition] &&
           state_shown_version(&r->state).hlc > 0 && !bucket_holds_decisions(r->key.bucket) &&
           !ring_hides(w->ring, r->key.bucket) && !ring_has_dropped(w->ring, r->key.bucket);
}

/* Of an intent only the value before it is known to be committed. False: no memory. */
static bool keep_page(struct worker *w, const struct store_page *page)
{
    struct salvage *s = w->salvage;
    const struct wire_record *copy;

    s->n_records = 0;
    for (size_t i = 0; i < page->n; i++) {
        struct wire_record r = page->items[i];

        if (r.state.intent)
            r.state = intent_outcome(&r.state, false);
        if (may_be_alone(w, &r))
            s->records[s->n_records++] = r;
    }
    s->page = records_copy(s->records, s->n_records, NULL, &copy);
    if (!s->page)
        return false;
    memcpy(s->records, copy, s->n_records * sizeof *copy);
    memset(s->fates, FATE_OPEN, sizeof s->fates);
    if (page->more) {
        store_bound_set(&s->last, slice_of(page->cursor, page->cursor_len));
    } else {
        s->last = s->damaged;
        s->damaged.len = 0;
    }
    return true;
}

/* A damaged record spoils its page. So that is read again up to the record, and ends with it. */
void salvage_recv_scanned(struct worker *w, const struct event *in, struct effects *out)
{
    const struct store_page *page = in->u.scanned.page;
    struct salvage *s = w->salvage;
    bool is_damaged = in->u.scanned.error == -ERR_CORRUPT && page && !s->is_void;
    struct slice key = is_damaged ? slice_of(page->cursor, page->cursor_len) : (struct slice){0};

    if (is_damaged && slice_compare(key, store_bound_slice(&s->cursor)) > 0 &&
        (s->damaged.len == 0 || slice_compare(key, store_bound_slice(&s->damaged)) < 0)) {
        store_bound_set(&s->damaged, key);
        move_to(w, SALVAGE_IDLE, w->now_ms);
    } else if (is_damaged && ++s->n_unreadable >= SALVAGE_READ_TRIES) {
        worker_trace(out, TRACE_CORRUPT, s->partition, 0);
        s->last.len = 0;
        end_page(w, true);
    } else if (in->u.scanned.error || !page || s->is_void || !keep_page(w, page)) {
        end_page(w, false);
    } else {
        move_to(w, SALVAGE_ASK, w->now_ms);
    }
}

/* ---- asking and offering ------------------------------------------------------------------- */

/* True where a client may write. A slot with a later fence refuses our fence version. */
static bool may_offer(const struct worker *w, const struct key *key)
{
    const struct wire_ring *ring = ring_wire(w->ring);

    return !cutover_involve(ring, key->bucket) && !cutover_is_retired(ring, key->bucket) &&
           !trash_of_key(w->ring, key) && !fence_check_is_fenced(w, key, 0) &&
           !fence_check_marked(w, key).end;
}

static struct wire_peer request_for(struct worker *w, uint32_t index)
{
    const struct salvage *s = w->salvage;
    const struct wire_record *r = &s->records[index];
    struct wire_peer msg = {.type = PEER_GET,
                            .id = id_make(OWNER_SALVAGE, s->generation << INDEX_BITS | index),
                            .hlc = w->clock.last,
                            .ring_epoch = ring_epoch(w->ring),
                            .deadline_ms = SALVAGE_ANSWER_MS,
                            .u.get = {.key = r->key, .brief = true}};

    if (s->stage == SALVAGE_OFFER && r->state.kind == STATE_LWW && may_offer(w, &r->key)) {
        msg.type = PEER_PUT;
        msg.u.put = (struct wire_peer_put){.key = r->key, .state = r->state};
        w->offer_epoch = w->offer_epoch ? w->offer_epoch : msg.ring_epoch;
        w->stats.n_offered++;
    }
    return msg;
}

/* If no slot is up, the partition gives way to the others. */
static void send_record(struct worker *w, uint32_t index, struct effects *out)
{
    struct salvage *s = w->salvage;
    struct wire_peer msg = request_for(w, index);
    struct ring_entry e;

    ring_lookup(w->ring, s->partition, &e);
    for (uint32_t i = 0; i < e.n_slots; i++) {
        uint32_t slot = (s->partition + i) % e.n_slots;

        if (e.slots[slot].state != SLOT_READY || !worker_node_up(w, e.slots[slot].node))
            continue;
        msg.replica = (struct wire_replica){.partition = s->partition,
                                            .slot = slot,
                                            .incarnation = e.slots[slot].incarnation,
                                            .fence = e.fence};
        s->awaited[index] |= 1u << slot;
        s->n_awaited++;
        worker_send(w, worker_owner_addr(w, e.slots[slot].node, s->partition), &msg, s->page, out);
        if (s->stage == SALVAGE_ASK)
            break;
    }
    s->is_void |= s->awaited[index] == 0;
}

/* A strong key's leader stores an old write again under a later term, so its origin counts. */
static bool holds(const struct wire_peer_get_reply *reply, const struct state *state)
{
    return reply->found == FOUND_ABSENT ? purge_floor_forgets(reply->floor, state)
                                        : version_compare(state_shown_version(&reply->state),
                                                          state_shown_version(state)) >= 0;
}

/* A slot that is full, has damage or is suspect may stay so, and counts as refusing. */
static enum fate fate_of(const struct wire_peer *msg, const struct state *state)
{
    if (msg->error)
        return msg->error == ERR_NO_SPACE || msg->error == ERR_CORRUPT || msg->error == ERR_SUSPECT
                   ? FATE_REFUSED
                   : FATE_OPEN;
    if (msg->type == PEER_GET_REPLY)
        return holds(&msg->u.get_reply, state) ? FATE_SAFE : FATE_REFUSED;
    return msg->u.put_reply.outcome == OUTCOME_SUPERSEDED_FLOOR ? FATE_REFUSED : FATE_SAFE;
}

void salvage_recv_reply(struct worker *w, const struct wire_peer *msg)
{
    struct salvage *s = w->salvage;
    uint32_t index = (uint32_t)msg->id % (1u << INDEX_BITS), slot = msg->replica.slot;
    enum fate fate;

    if (msg->id != id_make(OWNER_SALVAGE, s->generation << INDEX_BITS | index) ||
        index >= s->n_records || slot >= LIMIT_SLOTS_MAX || !(s->awaited[index] & 1u << slot))
        return;
    fate = fate_of(msg, &s->records[index].state);
    if (fate > s->fates[index] && (fate == FATE_SAFE || s->stage == SALVAGE_OFFER))
        s->fates[index] = (uint8_t)fate;
    s->awaited[index] &= ~(1u << slot);
    if (--s->n_awaited == 0)
        s->due_ms = w->now_ms;
}

static void save_refused(struct worker *w, struct effects *out)
{
    struct salvage *s = w->salvage;
    uint32_t n = 0;
    struct effect *e;

    if (s->is_void || memchr(s->fates, FATE_OPEN, s->n_records)) {
        end_page(w, false);
        return;
    }
    for (uint32_t i = 0; i < s->n_records; i++)
        if (s->fates[i] == FATE_REFUSED)
            s->records[n++] = s->records[i];
    s->n_records = n;
    if (n == 0) {
        end_page(w, true);
        return;
    }
    move_to(w, SALVAGE_SAVE, UINT64_MAX);
    e = worker_emit(out, EFFECT_SAVE);
    e->u.save.cookie = id_make(OWNER_SALVAGE, 0);
    e->u.save.records = s->records;
    e->u.save.n = n;
}

void salvage_recv_saved(struct worker *w, int error)
{
    w->stats.n_salvaged += error ? 0 : w->salvage->n_records;
    end_page(w, !error);
}

uint64_t salvage_deadline_ms(const struct worker *w)
{
    return w->stopping ? UINT64_MAX : w->salvage->due_ms;
}

void salvage_go_on(struct worker *w, struct effects *out)
{
    struct salvage *s = w->salvage;

    if (s->stage == SALVAGE_IDLE) {
        read_page(w, out);
    } else if (s->n_sent < s->n_records) {
        if (s->fates[s->n_sent] == FATE_OPEN && !s->is_void)
            send_record(w, s->n_sent, out);
        if (++s->n_sent == s->n_records && s->n_awaited > 0)
            s->due_ms = w->now_ms + SALVAGE_ANSWER_MS;
    } else if (s->stage == SALVAGE_ASK) {
        move_to(w, SALVAGE_OFFER, w->now_ms);
    } else {
        save_refused(w, out);
    }
}

/* ---- life ---------------------------------------------------------------------------------- */

int salvage_init(struct worker *w)
{
    w->salvage = calloc(1, sizeof *w->salvage);
    if (!w->salvage)
        return -ERR_NO_MEMORY;
    w->salvage->due_ms = UINT64_MAX;
    return 0;
}

void salvage_deinit(struct worker *w)
{
    if (!w->salvage)
        return;
    blob_unref(w->salvage->page);
    free(w->salvage->safe);
    free(w->salvage);
}
