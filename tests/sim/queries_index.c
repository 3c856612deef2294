/* queries_index: the operator of indexes, and what must hold of the records of hidden buckets. See
 * queries.h.
 *
 *   named     an entry names a key of its base, and has no moment
 *   cleaned   the delete of an entry lies directly above a put of it that a majority was asked to
 *             keep, unless a purge floor has raised it
 *   fed       when a token is stored, each key whose last record it has passed has an entry
 *
 * In half of the runs the writes of entries are late, so that deletes and puts cross. At times all
 * disks refuse entries for seconds, and go on taking tokens.
 */
#include "proto/base/bytes.h"
#include "proto/base/number.h"
#include "server/core/index/build_complete_check.h"
#include "server/core/index/checkpoint.h"
#include "server/core/index/delete_stale_entries.h"
#include "server/core/placement/job.h"
#include "server/core/request/global_index_entry.h"
#include "server/core/ring/buckets.h"
#include "server/core/ring/indexes.h"
#include "server/core/schema/index_edit.h"
#include "tests/sim/queries.h"
#include "tests/sim/strong.h"

#include <inttypes.h>
#include <stdlib.h>

/* Long enough for a settled floor to pass a write. */
#define JAM_US (4 * SECOND)
/* Long enough for a put of the key and of its entry, and too short for a get to be repeated. */
#define HELD_US (150 * MS)
#define LATE_US (2 * SECOND)
/* Indexes of the shared ring have rounds in 64 partitions. One seed in this many has none. */
#define PLAIN_SEEDS 5u

/* ---- the operator ------------------------------------------------------------------------ */

const char *queries_index_name(bool is_global, enum field_name field)
{
    static const char *const names[2][N_FIELDS] = {{"local_n", "local_s"},
                                                   {"global_n", "global_s"}};

    return names[is_global][field];
}

static const struct bucket_index *index_in(const struct wire_ring *ring,
                                           const struct wire_index_request *order)
{
    int at = buckets_find(ring, order->bucket);
    struct bucket b = at >= 0 ? wire_ring_bucket(ring, (size_t)at) : (struct bucket){0};

    return indexes_named(&b, order->name);
}

static bool decide(struct world *w, const struct wire_index_request *order)
{
    struct job_edit e;
    struct arena arena;
    struct wire_ring next;
    struct partitions_edit edit = {.ring = &next, .arena = &arena};
    bool changes;

    rings_open_edit(w, &e, &arena);
    next = e.next;
    changes = index_edit_judge(&edit, order) == BUCKETS_TO_CHANGE;
    sim_trace(w, "order %d for the index %.*s of bucket %x: %s", order->order, (int)order->name.len,
              (const char *)order->name.data, order->bucket, changes ? "done" : edit.why);
    if (changes && (index_edit_change(&edit, order) < 0 || job_reopen(&e, &next) < 0))
        abort();
    rings_close_edit(w, &e, &arena);
    return changes && !w->failed;
}

/* Without rounds no checkpoint rises, and nothing repairs an indexer's slot. */
static void give_order(struct world *w)
{
    struct queries *all = w->queries;
    uint32_t key = queries_draw_key(w);
    enum field_name field = (enum field_name)sim_below(w, N_FIELDS);
    bool is_global = w->purge_age_ms && all->n_hidden < QUERIES_HIDDEN_MAX && sim_chance(w, 500);
    struct wire_index_request order = {.order = INDEX_CREATE,
                                       .bucket = expiry_bucket(w, key),
                                       .name = slice_str(queries_index_name(is_global, field)),
                                       .is_global = is_global};
    const struct bucket_index *made;
    const char *by = is_global && w->options.ordered ? values_names[!field] : "";
    struct slice rest;
    struct path path;

    if (index_fields_parse(slice_str(values_names[field]), slice_str(by), &path, &rest))
        abort();
    order.path = path_slice(&path);
    order.on = slice_str(is_global && bucket_is_own(order.bucket) ? "any" : "");
    if (index_in(ring_wire(rings_newest(w)), &order))
        order.order = sim_chance(w, 500) ? INDEX_DROP : INDEX_REBUILD;
    if (!decide(w, &order))
        return;
    made = index_in(ring_wire(rings_newest(w)), &order);
    if (order.order != INDEX_CREATE)
        w->stats.covers[order.order == INDEX_DROP ? COVER_INDEX_DROPPED : COVER_INDEX_REBUILT]++;
    else if (made && is_global)
        all->hidden[all->n_hidden++] = (struct hidden){made->entries, key, field};
}

void queries_order_index(struct world *w)
{
    struct queries *all = w->queries;

    if (w->healed || w->options.seed % PLAIN_SEEDS == 0 || !rings_have_room(w))
        return;
    for (int n = all->has_ordered ? 1 : 2; n > 0; n--)
        give_order(w);
    all->has_ordered = true;
    if (!w->is_calm && sim_chance(w, 200))
        all->jammed_us = w->now_us + sim_below(w, JAM_US);
    sim_push(w, w->now_us + 10 * MS + sim_below(w, all->pause_us),
             (struct item){.type = ITEM_INDEXER});
}

bool queries_has_index(const struct world *w, const struct hidden *index)
{
    return ring_hides(rings_newest(w), index->bucket);
}

/* ---- entries ----------------------------------------------------------------------------- */

const struct hidden *queries_hidden_of(const struct world *w, uint32_t bucket)
{
    for (uint32_t i = 0; w->queries && i < w->queries->n_hidden; i++)
        if (w->queries->hidden[i].bucket == bucket)
            return &w->queries->hidden[i];
    return NULL;
}

static bool is_entry(const struct world *w, const struct key *key)
{
    return queries_hidden_of(w, key->bucket) && key->partition.len == INDEX_ENTRY_KEY_BYTES;
}

static struct key key_of(const struct index_entry *e)
{
    return (struct key){e->bucket, slice_of(e->key, e->key_len), slice_of(e->sort, e->sort_len)};
}

static struct index_entry *find_entry(struct queries *all, const struct key *key)
{
    struct index_entry e = {.bucket = key->bucket, .record = -1, .key_len = key->partition.len};

    if (key->partition.len > sizeof(e.key) || key->sort.len > sizeof(e.sort))
        abort();
    slice_put(e.key, key->partition);
    if (e.key_len == INDEX_ENTRY_KEY_BYTES)
        e.sort_len = (size_t)(slice_put(e.sort, key->sort) - e.sort);
    for (size_t i = 0; i < all->n_entries; i++)
        if (all->entries[i].bucket == e.bucket &&
            memcmp(all->entries[i].key, e.key, sizeof(e.key)) == 0 &&
            memcmp(all->entries[i].sort, e.sort, sizeof(e.sort)) == 0)
            return &all->entries[i];
    all->entries = strong_grow(all->entries, all->n_entries, &all->cap_entries, sizeof(e));
    all->entries[all->n_entries] = e;
    return &all->entries[all->n_entries++];
}

uint32_t queries_n_entries(const struct world *w)
{
    return w->queries ? (uint32_t)w->queries->n_entries : 0;
}

uint32_t queries_partition(const struct world *w, uint32_t entry)
{
    struct key key = key_of(&w->queries->entries[entry]);

    return ring_hides(rings_newest(w), key.bucket) ? ring_locate(rings_newest(w), &key).partition
                                                   : RING_CLOSED;
}

bool queries_crowd(const struct world *w, uint32_t partition)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < queries_n_entries(w); i++)
        if (queries_partition(w, i) == partition)
            n += w->queries->entries[i].key_len == INDEX_ENTRY_KEY_BYTES ? 1 : SIM_PARTITIONS;
    return n >= STORE_PURGE_SHARE;
}

uint32_t queries_some_partition(struct world *w)
{
    if (queries_n_entries(w) == 0 || !sim_chance(w, 250))
        return RING_CLOSED;
    return queries_partition(w, (uint32_t)sim_below(w, queries_n_entries(w)));
}

/* By the newest record on any slot. */
static bool is_live(const struct world *w, const struct index_entry *e, bool *differs)
{
    struct key key = key_of(e);
    struct ring_place place = ring_locate(rings_newest(w), &key);
    struct state newest = {0};
    uint32_t n_slots = 0;
    bool is_same = true;

    for (const struct node *n = w->nodes; n < w->nodes + w->n_nodes; n++) {
        struct store *s = n->disk.store;
        struct state state;
        uint64_t lsn;

        if (ring_home(rings_newest(w), place.partition, n->index).stay != STAY_READY)
            continue;
        if (s->ops->get(s, 0, place.token, &key, &state, &lsn) != 0)
            state = (struct state){0};
        is_same &= n_slots++ == 0 || version_compare(state.version, newest.version) == 0;
        if (version_compare(state.version, newest.version) > 0)
            newest = state;
        s->ops->read_end(s, 0);
    }
    if (newest.kind == STATE_NONE || newest.deleted)
        return false;
    if (differs && !is_same)
        *differs = true;
    return true;
}

uint32_t queries_count_entries(const struct world *w, const struct hidden *index, uint32_t key,
                               bool *differs)
{
    uint32_t n = 0;

    for (size_t i = 0; i < w->queries->n_entries; i++) {
        const struct index_entry *e = &w->queries->entries[i];

        n += e->bucket == index->bucket && e->record == (int)key && is_live(w, e, differs);
    }
    return n;
}

/* ---- their writes ------------------------------------------------------------------------ */

static struct entry_write *find_write(struct queries *all, uint32_t entry, struct version v)
{
    for (size_t i = all->n_writes; i-- > 0;)
        if (all->writes[i].entry == entry && version_compare(all->writes[i].version, v) == 0)
            return &all->writes[i];
    return NULL;
}

/* Of any ring that has the entry's bucket. */
static uint32_t least_majority(const struct world *w, const struct key *key)
{
    uint32_t least = LIMIT_SLOTS_MAX;

    for (uint32_t i = 0; i < w->n_rings; i++) {
        struct ring_entry e;

        if (!ring_hides(w->rings[i], key->bucket))
            continue;
        ring_lookup(w->rings[i], ring_locate(w->rings[i], key).partition, &e);
        least = min_u32(least, e.n_counted / 2 + 1);
    }
    return least;
}

static void check_cleaned(struct world *w, uint32_t entry, const struct store_op *op)
{
    struct version v = op->state.version;
    const struct entry_write *put =
        find_write(w->queries, entry, (struct version){v.hlc, v.actor - 1});

    w->stats.covers[COVER_INDEX_CLEANED]++;
    if (v.actor == ENTRY_RISEN_ACTOR)
        return;
    if (!put || put->deleted)
        sim_fail(w, "the delete of entry %u does not lie directly above a put of it", entry);
    else if ((uint32_t)__builtin_popcount(put->nodes) < least_majority(w, &op->key))
        sim_fail(w, "entry %u is deleted at a version that no majority has had", entry);
}

/* The kind of the key's newest record, if that lasts and was stamped up to `time`; else 0. */
static uint32_t kind_up_to(const struct world *w, uint32_t key, uint64_t time)
{
    struct state newest = {0};
    uint64_t id = 0;

    for (const struct node *n = w->nodes; n < w->nodes + w->n_nodes; n++) {
        struct state state = disk_stored(w, n, key);

        if (version_compare(state.version, newest.version) <= 0)
            continue;
        newest = state;
        if (state.intent || !values_read(state.value, &id))
            id = 0;
    }
    return newest.expires_ms || state_stamp(&newest) > time || w->rotten[key]
               ? 0
               : (uint32_t)(id % VALUES_KINDS);
}

/* True if a slot that is on the timeline holds the key's newest record. */
static bool is_vouched_for(const struct world *w, uint32_t key, struct wire_timeline timeline)
{
    struct version newest = {0}, vouched = {0};

    for (const struct node *n = w->nodes; n < w->nodes + w->n_nodes; n++) {
        struct version v = disk_stored(w, n, key).version;

        if (version_compare(v, newest) > 0)
            newest = v;
        if (version_compare(v, vouched) > 0 && timelines_vouches(w, n, key, timeline))
            vouched = v;
    }
    return version_compare(vouched, newest) == 0;
}

/* The time up to which the checkpoint says that the key's newest record has its entry. */
static uint64_t reach_of(const struct world *w, const struct checkpoint *t, uint32_t key)
{
    return t->timeline.watermark && is_vouched_for(w, key, t->timeline) ? t->timeline.watermark
                                                                        : t->time;
}

static void check_fed(struct world *w, const struct hidden *index, const struct store_op *op)
{
    uint32_t base = expiry_bucket(w, index->key);
    struct checkpoint *t = NULL;

    if (checkpoint_add(&t, op->key.sort, op->state.value) < 0) {
        sim_fail(w, "a disk is given a token that cannot be read");
        return;
    }
    for (uint32_t key = 0; (t->time || t->timeline.watermark) &&
                           checkpoint_is_present(t, rings_newest(w), base) && key < w->n_keys;
         key++)
        if (expiry_bucket(w, key) == base && !check_is_dropped(w, key) &&
            check_partition(w, key) == t->extent.partition &&
            values_field(kind_up_to(w, key, reach_of(w, t, key)), index->field).type !=
                FIELD_NULL &&
            queries_count_entries(w, index, key, NULL) == 0)
            sim_fail(w, "a token of bucket %x has passed key %u, which has no entry", index->bucket,
                     key);
    checkpoint_free_all(t);
}

static void name_record(struct world *w, const struct hidden *index, struct index_entry *e,
                        const struct state *state)
{
    struct key record;
    int key = entry_record(state->value, expiry_bucket(w, index->key), &record)
                  ? client_key_index(w, &record)
                  : -1;

    if (key < 0 || (e->record >= 0 && e->record != key) || state->expires_ms)
        sim_fail(w, "an entry names no key of its base, or two, or has a moment");
    e->record = key;
}

bool queries_note_entry(struct world *w, const struct node *n, const struct store_op *op)
{
    struct queries *all = w->queries;
    const struct hidden *index = queries_hidden_of(w, op->key.bucket);
    struct index_entry *e = index ? find_entry(all, &op->key) : NULL;
    struct entry_write *write;
    uint32_t entry;

    if (!e)
        return false;
    if (!is_entry(w, &op->key)) {
        if (!op->state.deleted && queries_has_index(w, index) &&
            !slice_equal(op->key.partition, slice_str(CHANGE_MARK_KEY)))
            check_fed(w, index, op);
        return true;
    }
    entry = (uint32_t)(e - all->entries);
    write = find_write(all, entry, op->state.version);
    if (!write) {
        if (op->state.deleted)
            check_cleaned(w, entry, op);
        else
            name_record(w, index, e, &op->state);
        all->writes = strong_grow(all->writes, all->n_writes, &all->cap_writes, sizeof(*write));
        write = &all->writes[all->n_writes++];
        *write = (struct entry_write){entry, op->state.version, op->state.deleted};
    }
    write->nodes |= 1u << n->index;
    sim_trace(w, "  %s is given entry %u of bucket %x, key %d: %s %" PRIx64 ".%" PRIx64, n->name,
              entry, e->bucket, e->record, write->deleted ? "del" : "put", write->version.hlc,
              write->version.actor);
    return true;
}

/* ---- ambushes ---------------------------------------------------------------------------- */

bool queries_jam(const struct world *w, const struct store_op *ops, size_t n_ops)
{
    for (size_t i = 0; w->queries && w->now_us < w->queries->jammed_us && i < n_ops; i++)
        if (ops[i].type == STORE_OP_MERGE && is_entry(w, &ops[i].key))
            return true;
    return false;
}

uint64_t queries_delays(struct world *w, const struct wire_peer *msg)
{
    const struct queries *all = w->queries;

    if (all && w->now_us < all->holding_us &&
        ((msg->type == PEER_GET_REPLY && msg->replica.partition == all->held_partition) ||
         msg->type == PEER_LEAD_REPLY))
        return all->holding_us + HELD_US - w->now_us;
    if (!all || msg->type != PEER_PUT || !is_entry(w, &msg->u.put.key))
        return 0;
    if (w->now_us < all->jammed_us && all->late)
        return all->jammed_us - w->now_us;
    return !w->healed && sim_chance(w, all->late) ? sim_below(w, LATE_US) : 0;
}
