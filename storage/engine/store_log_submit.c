/* store_log_submit: an operation on its owner's thread, from the call to its outcome.
 *
 *   merge: what is the key's state? --+-- newer --> log list, active table, zone_max
 *          (blind, if the version is  |                    |
 *          above all of its zone)     +-- not --> no-op    |
 *                                                          v
 *   log_append: LSNs for all of the submit ----> dones (in LSN order) --durable--> reap
 *
 * A version above all that its zone has ever seen in its bucket needs no lookup (a *blind* put), so
 * the usual case costs one insertion. Only the owner uses zone_max, and a load raises it before any
 * loaded record is visible. A blind put at or below its purge floor is refused without a lookup
 * too, since it would otherwise be stored.
 *
 * An operation that stores nothing also gets an LSN and waits for it, because its outcome may
 * depend on an entry that is not durable yet. Such an entry has a lower LSN.
 *
 * Order matters in three places. `active_first` is set before the log takes a table's first entry,
 * so the apply thread, which reads `durable` first, never counts an unseen entry as applied. The
 * log admits a submit before anything is changed, because it writes whatever it has admitted. And
 * held_up is set before the checks that may refuse as FULL, so that no notify is missed.
 *
 * Pacing: a table may take nearly all of the budget. A frozen table's memory is freed range by
 * range as it is applied, and the active table may grow by the amount freed; beyond that, puts are
 * refused as FULL. So puts slow down to the pace of the disk instead of stopping when both tables
 * are full. They stop only if nearly all of a table lies in one range, until that range is on disk.
 * Own records lie in few ranges, so their table is frozen earlier (note_own).
 */
#include "proto/os/clocks.h"
#include "storage/engine/store_log_impl.h"

#include <assert.h>
#include <malloc.h>
#include <stdlib.h>

#include "storage/merge.h"
#include "storage/store_check.h"

/* ---- tables -------------------------------------------------------------------------------- */

static void publish_active_bytes(struct part *p)
{
    atomic_store_explicit(&p->active_bytes, p->active->n_bytes, memory_order_relaxed);
}

void part_free_retired(struct part *p)
{
    bool idle = p->retired && p->active && table_is_empty(p->active);
    struct table *next;

    for (struct table *t = p->retired; t; t = next) {
        next = t->next;
        table_free(t);
    }
    p->retired = NULL;
    if (idle)
        malloc_trim(0); /* idle: return the tables' memory to the system */
}

bool part_renew_snapshot(struct store_log *s, uint32_t queue)
{
    return !lmdb_snapshot_open(&s->env, queue) || layers_snapshot_next(&s->layers, queue) == 0;
}

/* Frees the frozen table's applied ranges, unless bytes are lent out. */
static void give_back_ranges(struct store_log *s, uint32_t queue)
{
    struct part *p = &s->parts[queue];
    uint32_t n = atomic_load(&p->n_ranges_applied);

    if (!p->frozen || p->read || n <= p->frozen->n_given_back)
        return;
    assert(!lmdb_snapshot_open(&s->env, queue)); /* the next snapshot shows the freed ranges */
    table_give_back(p->frozen, n);
}

static void drop_applied(struct store_log *s, uint32_t queue)
{
    struct part *p = &s->parts[queue];

    if (!p->frozen || !atomic_load(&p->applied) || !part_renew_snapshot(s, queue))
        return;
    atomic_store(&p->applied, false);
    atomic_store(&p->progress, 0);
    atomic_store(&p->n_ranges_applied, 0);
    p->frozen->next = p->retired;
    p->retired = p->frozen;
    p->frozen = NULL;
    local_index_publish(p);
    if (!p->read)
        part_free_retired(p);
    publish_active_bytes(p);
    /* There is room now, and the apply thread will not notify again. */
    if (atomic_load(&p->held_up))
        s->config.notify(s->config.ctx, queue);
}

static bool should_freeze(struct store_log *s, const struct part *p)
{
    if (p->frozen || table_is_empty(p->active))
        return false;
    return atomic_load(&p->wants_freeze) || p->active->n_wipes >= TABLE_WIPES_MAX / 2 ||
           p->active->n_bytes >= pace_table_bytes(atomic_load(&s->part_bytes_max)) ||
           log_is_filling(s) ||
           /* With no room at all only deletes come; the apply thread's tick freezes those. */
           (!atomic_load(&s->space.low) && store_log_fills_room(s));
}

static void freeze(struct store_log *s, uint32_t queue)
{
    struct part *p = &s->parts[queue];
    struct table *fresh = table_new();

    if (!fresh)
        return; /* tried again with the next chores */
    atomic_store(&p->wants_freeze, false);
    p->frozen = p->active;
    p->active = fresh;
    p->frozen->frozen_bytes = p->frozen->n_bytes;
    /* In this order, so that a thread that reads active_first and then frozen_first misses
     * nothing. */
    atomic_store(&p->frozen_first, atomic_load(&p->active_first));
    atomic_store(&p->active_first, LSN_NONE);
    apply_give(s, queue, p->frozen);
}

void part_chores(struct store_log *s, uint32_t queue)
{
    struct part *p = &s->parts[queue];

    if (atomic_load_explicit(&p->has_raised, memory_order_acquire))
        part_take_raised(s, queue);
    if (atomic_load_explicit(&p->has_definitions, memory_order_acquire))
        local_index_take_definitions(s, p);
    drop_applied(s, queue);
    give_back_ranges(s, queue);
    if (should_freeze(s, p))
        freeze(s, queue);
}

/* True if the active table may grow. It may use at once the budget that the frozen table leaves,
 * and the rest, up to its own freezing size, as the pass frees memory. So all tables together stay
 * within the budget, plus the advance that pass_progress grants. */
static bool pace_allows(const struct store_log *s, const struct part *p)
{
    uint32_t progress = atomic_load(&p->applied) ? PACE_WHOLE : atomic_load(&p->progress);

    return !p->frozen || p->active->n_bytes <= pace_active_bytes(atomic_load(&s->part_bytes_max),
                                                                 p->frozen->frozen_bytes, progress);
}

/* ---- admission ----------------------------------------------------------------------------- */

/* Most log bytes that the operation needs. */
static inline size_t op_bytes(const struct store_op *op)
{
    switch (op->type) {
    case STORE_OP_MERGE:
        return LOG_RECORD_OVERHEAD_BYTES + store_key_bytes(&op->key) +
               record_header_bytes(&op->state) + 2 + op->state.value.len;
    case STORE_OP_META:
        return LOG_RECORD_OVERHEAD_BYTES + 1 + META_NAME_BYTES_MAX + FACT_HEADER_BYTES +
               op->value.len;
    case STORE_OP_CLOCK:
        break;
    }
    return LOG_RECORD_OVERHEAD_BYTES + 1 + META_NAME_BYTES_MAX + FACT_HEADER_BYTES + 8;
}

static bool op_grows(const struct store_op *op)
{
    return op->type == STORE_OP_MERGE && !state_is_gone(&op->state);
}

static size_t entry_bytes(const struct store_op *op)
{
    size_t value = op->state.value.len;

    if (op->owner && value >= MEMTABLE_REF_BYTES_MIN)
        value = 0;
    return store_key_bytes(&op->key) + value;
}

struct submit {
    struct store_log *s;
    struct part *p;
    uint32_t queue;
    struct log_list *list;
    bool no_space;   /* puts that add data are refused */
    bool no_needed;  /* so are puts marked `needed` */
    bool refuse_all; /* so are deletes and facts */
    size_t n_made;
    struct fact_value **facts; /* per operation, or NULL if there are none */
};

static bool bytes_are_too_many(const struct part *p, size_t bytes)
{
    size_t out = p->bytes_out < STORE_QUEUE_BYTES_MAX ? p->bytes_out : STORE_QUEUE_BYTES_MAX;

    return bytes > STORE_QUEUE_BYTES_MAX - out;
}

static bool queue_is_full(const struct part *p, size_t n, size_t bytes)
{
    return p->n_dones > 0 && (n > STORE_QUEUE_OPS_MAX - p->n_dones || bytes_are_too_many(p, bytes));
}

/* The place of the i-th outcome in the ring of dones, whose size is a power of two. */
static size_t done_at(const struct part *p, size_t i)
{
    return (p->dones_at + i) & (p->cap_dones - 1);
}

/* What the operations of a submit need together. */
struct demand {
    size_t bytes, growing; /* of the log: for all, and for those that add data */
    bool needed;           /* one of those is marked `needed` */
    bool has_facts;
    struct table_need table;
};

/* Checks and measures the operations. Each one's bytes go where its outcome will be. */
static int measure(struct part *p, const struct store_op *ops, size_t n, struct demand *d)
{
    for (size_t i = 0; i < n; i++) {
        const struct store_op *op = &ops[i];
        int r = store_check_op(op);
        size_t bytes;

        if (r < 0)
            return r;
        bytes = op_bytes(op);
        if (op_grows(op)) {
            d->growing += bytes;
            d->needed |= op->needed;
        }
        if (op->type == STORE_OP_MERGE)
            table_need_add(&d->table, op->token, entry_bytes(op));
        else
            d->has_facts = true;
        d->bytes += bytes;
        p->done_bytes[done_at(p, p->n_dones + i)] = bytes;
    }
    return 0;
}

/* Reserves table memory and log space for the whole submit. 0, -ERR_FULL, -ERR_NO_MEMORY. */
static int admit(struct submit *m, const struct demand *d, size_t n)
{
    const size_t bytes = d->bytes, growing = d->growing;
    const bool grows = growing > 0;
    int r;

    atomic_store(&m->p->held_up, true);
    /* Without space puts are refused, not paced, so that deletes get through. */
    m->no_space = !store_log_has_room(m->s, growing, false);
    m->no_needed = m->no_space && !(d->needed && store_log_has_room(m->s, growing, true));
    if (queue_is_full(m->p, n, bytes) || (grows && !m->no_needed && !pace_allows(m->s, m->p)))
        return -ERR_FULL;
    r = table_reserve(m->p->active, &d->table, atomic_load(&m->s->part_bytes_max));
    if (r < 0)
        return r;
    r = log_admit(m->s->log, m->list, bytes, !grows);
    if (r == -ERR_NO_SPACE && store_log_pass_makes_room(m->s, true))
        return -ERR_FULL;
    if (r == -ERR_NO_SPACE && grows) {
        m->no_space = m->no_needed = true; /* deletes and facts in the submit go on */
        r = log_admit(m->s->log, m->list, bytes, true);
    }
    if (r == -ERR_NO_SPACE && store_log_pass_makes_room(m->s, false))
        return -ERR_FULL;
    m->refuse_all = r == -ERR_NO_SPACE;
    if (r < 0 && !m->refuse_all)
        return r;
    atomic_store(&m->p->held_up, false);
    m->p->bytes_out += bytes;
    return 0;
}

/* ---- deciding ------------------------------------------------------------------------------ */

static int list_state(struct submit *m, struct slice store_key, const struct store_op *op)
{
    bool is_batched =
        atomic_load_explicit(&m->s->format, memory_order_relaxed) >= FORMAT_LOG_BATCHES;
    size_t len = log_record_state_bytes(store_key, &op->state);
    uint8_t *head = is_batched
                        ? log_list_extend(m->list, LOG_STATES, len, op->state.value, op->owner)
                        : log_list_place(m->list, LOG_STATE, len, op->state.value, op->owner);

    if (!head)
        return -ERR_NO_MEMORY;
    if (is_batched)
        log_record_states_head(store_key, &op->state, head);
    else
        log_record_state_head(store_key, &op->state, head);
    return 0;
}

static int refuse(struct submit *m)
{
    if (log_lacks_memory(m->s->log))
        atomic_store(&m->s->starved_ms, clock_ms());
    atomic_store_explicit(&m->s->refused_ms, clock_ms(), memory_order_relaxed);
    return -ERR_NO_SPACE;
}

/* Before an own record is put into the table: corrects the sum that is known of its key. Without
 * the old state at hand the sum is forgotten. */
static void note_known(struct submit *m, struct slice store_key, const struct store_op *op)
{
    struct cached_digest *sum = digest_cache_meet(&m->p->known, store_key);
    struct state old;
    uint64_t lsn;

    if (!sum)
        return;
    if (op->heal || part_would_wait(m->s, m->queue, op->token, store_key) ||
        part_find(m->s, m->queue, op->token, store_key, &old, &lsn) != 0) {
        digest_cache_forget(&m->p->known, store_key, store_key);
        return;
    }
    sum->digest ^= merge_digest(&op->key, &old) ^ merge_digest(&op->key, &op->state);
    sum->n_records += old.kind == STATE_NONE;
}

/* A pass gives no memory back while it writes one range. So the table is frozen while the budget
 * still has room for as much as that range holds: at half of it, if all lies in one range. */
static void note_own(struct submit *m, struct slice store_key, const struct store_op *op)
{
    const struct table *t = m->p->active;

    if (m->p->known.n > 0)
        note_known(m, store_key, op);
    if (t->n_bytes + table_range_bytes(t, op->token) >=
        atomic_load_explicit(&m->s->part_bytes_max, memory_order_relaxed))
        atomic_store(&m->p->wants_freeze, true);
}

/* An earlier version must refuse the directory before it can meet an own record. */
static bool takes_own(const struct store_log *s)
{
    return atomic_load_explicit(&s->format, memory_order_relaxed) >= FORMAT_OWN;
}

static int store_state(struct submit *m, struct slice store_key, const struct store_op *op)
{
    bool is_own = bucket_is_own(op->key.bucket);
    int r;

    if (op_grows(op) && (op->needed ? m->no_needed : m->no_space))
        return refuse(m);
    r = is_own && !takes_own(m->s) ? -ERR_FORMAT : list_state(m, store_key, op);
    if (r < 0)
        return r;
    if (is_own)
        note_own(m, store_key, op);
    /* The LSN is known when the log has taken the list: see number_entries. */
    m->p->made[m->n_made++] = (struct memtable_entry *)(uintptr_t)table_put(
        m->p->active, store_key, &op->state, LSN_NONE, op->owner);
    layers_note_put(&m->s->layers, m->queue, store_key);
    part_note_put(m->p, op->key.bucket, store_key, &op->state);
    zone_saw(m->s, op->token, op->key.bucket, op->state.version);
    return 0;
}

static void submit_merge(struct submit *m, const struct store_op *op, struct store_done *done)
{
    uint8_t bytes[STORE_KEY_BYTES_MAX];
    struct slice store_key = slice_of(bytes, store_key_encode(op->token, &op->key, bytes));
    struct state old = {0};
    uint64_t lsn;

    assert(part_of(m->s, op->token) == m->queue);
    if (op->heal) /* a cached copy would hide the damage */
        layers_note_put(&m->s->layers, m->queue, store_key);
    if (!put_is_blind(m->s, op->token, &op->key, op->state.version)) {
        done->error = part_find(m->s, m->queue, op->token, store_key, &old, &lsn);
        /* No heal if the page itself is unreadable (the snapshot is then broken): it could not be
         * written either. */
        if (done->error == -ERR_CORRUPT && op->heal && lmdb_snapshot_open(&m->s->env, m->queue))
            done->error = 0; /* `old` is the state in the tables */
        if (done->error < 0)
            return;
    }
    done->outcome = merge_above(&old, &op->state, op->floor, &done->version);
    if (done->outcome != OUTCOME_STORED)
        return;
    done->error = store_state(m, store_key, op);
    if (done->error < 0) {
        done->outcome = OUTCOME_NONE;
        done->version = (struct version){0};
    }
}

static void submit_fact(struct submit *m, const struct store_op *op, struct fact_value **ret,
                        struct store_done *done)
{
    uint8_t name[META_NAME_BYTES_MAX];
    struct log_pieces pieces;

    assert(m->facts);
    done->error = facts_prepare(m->s, op, ret);
    if (done->error < 0)
        return;
    log_record_fact(facts_name(op, name), blob_slice((*ret)->bytes), &pieces);
    done->error = log_list_add(m->list, LOG_FACT, pieces.piece, pieces.n, NULL);
    if (done->error < 0) {
        fact_value_free(*ret);
        *ret = NULL;
    }
}

/* ---- outcomes ------------------------------------------------------------------------------ */

/* Its done_bytes are set already. */
static struct store_done *done_add(struct part *p, uint64_t cookie)
{
    struct store_done *done = &p->dones[done_at(p, p->n_dones++)];

    *done = (struct store_done){.cookie = cookie};
    return done;
}

/* Makes room for n more. Grows up to what a queue may have outstanding and one submit. */
static int dones_reserve(struct part *p, size_t n)
{
    size_t cap = p->cap_dones ? p->cap_dones : 256;
    struct store_done *dones;
    size_t *bytes;

    while (cap < p->n_dones + n)
        cap *= 2;
    if (cap == p->cap_dones)
        return 0;
    dones = malloc(cap * sizeof(*dones));
    bytes = malloc(cap * sizeof(*bytes));
    if (!dones || !bytes) {
        free(dones);
        free(bytes);
        return -ERR_NO_MEMORY;
    }
    for (size_t i = 0; p->cap_dones && i < p->n_dones; i++) {
        dones[i] = p->dones[done_at(p, i)];
        bytes[i] = p->done_bytes[done_at(p, i)];
    }
    free(p->dones);
    free(p->done_bytes);
    p->dones = dones;
    p->done_bytes = bytes;
    p->cap_dones = cap;
    p->dones_at = 0;
    return 0;
}

/* Entries and outcomes get the LSNs of their operations. */
static void number_entries(struct submit *m, size_t n, uint64_t lsn)
{
    struct part *p = m->p;
    size_t made = 0;

    for (size_t i = 0; i < n; i++) {
        struct store_done *done = &p->dones[done_at(p, p->n_dones - n + i)];

        done->lsn = lsn + i;
        if (done->outcome == OUTCOME_STORED) /* only a merge has an outcome */
            p->made[made++]->lsn = lsn + i;
    }
    assert(made == m->n_made);
    if (made == 0)
        return;
    p->active->lsn_last = p->made[made - 1]->lsn;
    atomic_store_explicit(&p->active_last, p->active->lsn_last, memory_order_relaxed);
}

/* ---- submit -------------------------------------------------------------------------------- */

static void announce(struct submit *m)
{
    if (atomic_load(&m->p->active_first) == LSN_NONE)
        atomic_store(&m->p->active_first, log_durable(m->s->log) + 1);
}

static void submit_all(struct submit *m, const struct store_op *ops, size_t n, uint64_t *ret_lsn)
{
    uint64_t lsn;

    announce(m);
    for (size_t i = 0; i < n; i++) {
        struct store_done *done = done_add(m->p, ops[i].cookie);

        if (m->refuse_all)
            done->error = refuse(m);
        else if (ops[i].type == STORE_OP_MERGE)
            submit_merge(m, &ops[i], done);
        else
            submit_fact(m, &ops[i], &m->facts[i], done);
        if (done->error == -ERR_NO_SPACE)
            done->missing_bytes =
                store_log_missing(m->s, op_grows(&ops[i]) ? op_bytes(&ops[i]) : 0);
    }
    lsn = m->facts ? facts_append(m->s, m->list, m->queue, ops, n, m->facts)
                   : log_append(m->s->log, m->list, m->queue, n);
    number_entries(m, n, lsn);
    if (table_is_empty(m->p->active))
        atomic_store(&m->p->active_first, LSN_NONE);
    publish_active_bytes(m->p);
    atomic_fetch_add_explicit(&m->s->counts.n_ops, n, memory_order_relaxed);
    *ret_lsn = lsn + n - 1;
}

/* Checks the operations and allocates what is needed before admission. */
static int submit_begin(struct submit *m, const struct store_op *ops, size_t n, struct demand *d)
{
    int r = n > 0 && n <= STORE_SUBMIT_MAX ? dones_reserve(m->p, n) : -ERR_BAD_REQUEST;

    if (r == 0)
        r = measure(m->p, ops, n, d);
    if (r == 0 && !m->p->made) {
        m->p->made = malloc((STORE_SUBMIT_MAX + 1) * sizeof(struct memtable_entry *));
        r = m->p->made ? 0 : -ERR_NO_MEMORY;
    }
    if (r < 0)
        return r;
    m->facts = d->has_facts ? calloc(n, sizeof(struct fact_value *)) : NULL;
    m->list = log_list_new(m->s->log);
    return (d->has_facts && !m->facts) || !m->list ? -ERR_NO_MEMORY : 0;
}

int store_log_submit(struct store *store, uint32_t queue, const struct store_op *ops, size_t n,
                     uint64_t *ret_lsn)
{
    struct store_log *s = log_of(store);
    struct submit m = {.s = s, .p = &s->parts[queue], .queue = queue};
    struct demand demand = {0};
    bool was_reading = m.p->read;
    int r;

    if (atomic_load_explicit(&s->failed, memory_order_relaxed))
        return -ERR_IO;
    part_begin(s, queue);
    r = submit_begin(&m, ops, n, &demand);
    if (r == 0)
        r = admit(&m, &demand, n);
    if (r == 0)
        submit_all(&m, ops, n, ret_lsn);
    else
        log_list_free(s->log, m.list);
    free(m.facts);
    if (!was_reading)
        part_end(s, queue);
    return r;
}

/* ---- reap ---------------------------------------------------------------------------------- */

/* Takes up to max finished loads, as a list. */
static struct load *loads_take(struct part *p, size_t max)
{
    struct load *first, **end = &first;

    pthread_mutex_lock(&p->lock);
    first = p->loaded;
    while (*end && max-- > 0)
        end = &(*end)->next;
    p->loaded = *end;
    *end = NULL;
    if (!p->loaded)
        p->loaded_tail = &p->loaded;
    atomic_store(&p->has_loaded, p->loaded != NULL);
    pthread_mutex_unlock(&p->lock);
    return first;
}

static void loads_put_back(struct part *p, struct load *loads)
{
    struct load **end = &loads;

    while (*end)
        end = &(*end)->next;
    pthread_mutex_lock(&p->lock);
    *end = p->loaded;
    if (!p->loaded)
        p->loaded_tail = end;
    p->loaded = loads;
    atomic_store(&p->has_loaded, true);
    pthread_mutex_unlock(&p->lock);
}

/* Makes finished loads visible to reads: drops the applied table with the wipe that they waited
 * for, then takes a new snapshot. False: not possible now. */
static bool loads_are_seen(struct store_log *s, uint32_t queue)
{
    struct part *p = &s->parts[queue];

    drop_applied(s, queue);
    return !(p->frozen && atomic_load(&p->applied)) && part_renew_snapshot(s, queue);
}

static void forget_load(struct part *p, const struct load *load)
{
    struct load **at = &p->loads;

    while (*at != load)
        at = &(*at)->next_open;
    *at = load->next_open;
    p->bytes_out -= load->bytes;
    p->n_loading--;
}

/* Reaps finished loads. Table entries made up to now may be older than the loaded records. */
static size_t reap_loads(struct store_log *s, struct part *p, struct store_done *out, size_t max)
{
    struct load *loads, *next;
    size_t n = 0;

    if (max == 0 || !atomic_load_explicit(&p->has_loaded, memory_order_acquire))
        return 0;
    loads = loads_take(p, max);
    if (!loads_are_seen(s, (uint32_t)(p - s->parts))) {
        loads_put_back(p, loads);
        return 0;
    }
    /* This covers entries of tables that are dropped already, because the log may still hold
     * them. */
    p->loaded_lsn = atomic_load_explicit(&p->active_last, memory_order_relaxed);
    for (; loads; loads = next) {
        next = loads->next;
        for (size_t i = 0; i < loads->n; i++) {
            uint32_t zone = zone_of(store_cursor_token(loads->items[i].key));

            if (--s->zone_loading[zone] == 0)
                atomic_store(&s->zone_unsettled[zone], p->loaded_lsn);
        }
        out[n++] = (struct store_done){
            .cookie = loads->cookie, .error = loads->error, .lsn = log_durable(s->log)};
        forget_load(p, loads);
        free(loads);
    }
    apply_kick(s); /* a purge may have waited */
    return n;
}

size_t store_log_reap(struct store *store, uint32_t queue, struct store_done *out, size_t max)
{
    struct store_log *s = log_of(store);
    struct part *p = &s->parts[queue];
    uint64_t durable = log_durable(s->log);
    size_t n = 0;

    if (atomic_load_explicit(&s->failed, memory_order_relaxed))
        return 0;
    while (n < max && p->n_dones > 0 && p->dones[p->dones_at].lsn <= durable) {
        out[n++] = p->dones[p->dones_at];
        p->bytes_out -= p->done_bytes[p->dones_at];
        p->dones_at = done_at(p, 1);
        p->n_dones--;
    }
    n += reap_loads(s, p, out + n, max - n);
    n += part_reap_purge(s, queue, out + n, max - n);
    part_chores(s, queue);
    return n;
}

/* ---- load and wipe ------------------------------------------------------------------------- */

/* The LSN of the table's last wipe that must be applied before the load: of tokens in the zone of a
 * hashed item, or of an interval over an own one; 0: none. */
static uint64_t wipe_before(const struct table *t, const struct load *load)
{
    uint64_t lsn = 0;

    for (size_t i = 0; t && t->n_wipes && i < load->n; i++) {
        struct slice key = load->items[i].key;
        const struct table_wipe *over = table_wiped(t, key);
        uint64_t last = over ? over->lsn : 0;

        if (!store_key_is_own(key))
            last = table_last_wipe(t, zone_range(zone_of(store_cursor_token(key))));
        lsn = last > lsn ? last : lsn;
    }
    return lsn;
}

int store_log_load(struct store *store, uint32_t queue, uint64_t cookie,
                   const struct store_item *items, size_t n)
{
    struct store_log *s = log_of(store);
    struct part *p = &s->parts[queue];
    struct load *load;
    int r;

    if (atomic_load_explicit(&s->failed, memory_order_relaxed))
        return -ERR_IO;
    for (size_t i = 0; i < n && !takes_own(s); i++)
        if (bucket_is_own(items[i].key.bucket))
            return -ERR_FORMAT;
    r = load_new(items, n, &load);
    if (r < 0)
        return r;
    if (p->n_loading > 0 && bytes_are_too_many(p, load->bytes)) {
        free(load);
        return -ERR_FULL;
    }
    load->queue = queue;
    load->cookie = cookie;
    load->after_lsn = wipe_before(p->active, load);
    if (load->after_lsn)
        atomic_store(&p->wants_freeze, true);
    else
        load->after_lsn = wipe_before(p->frozen, load);
    p->bytes_out += load->bytes;
    p->n_loading++;
    load->next_open = p->loads;
    p->loads = load;
    digest_cache_forget(&p->known, load->first, load->last);
    for (size_t i = 0; i < n; i++) {
        uint32_t zone = zone_of(items[i].token);

        zone_saw(s, items[i].token, items[i].key.bucket, items[i].state.version);
        s->zone_loading[zone]++;
        atomic_store(&s->zone_unsettled[zone], LSN_NONE);
    }
    apply_give_load(s, load);
    part_chores(s, queue);
    return 0;
}

/* True if the range's zones have never held a record: there is nothing to wipe, and nothing in the
 * log can come back. This is the case on a joining node, which wipes every range that it will
 * receive. */
static bool is_untouched(const struct store_log *s, struct store_range range)
{
    struct version none = {0};

    if (store_range_is_interval(&range))
        return !takes_own(s) || slice_compare(range.low, range.high) >= 0 ||
               version_compare(s->band_max[order_band(range.first)].highest, none) == 0;
    for (uint32_t z = zone_of(range.first); z <= zone_of(range.last); z++)
        if (version_compare(zone_highest(s, z), none) > 0)
            return false;
    return true;
}

bool part_is_loading(const struct part *p, struct store_range range)
{
    struct scan_span_tokens bytes;
    struct scan_span span = scan_span_of(&range, &bytes);

    for (const struct load *load = p->loads; load; load = load->next_open)
        if (load->n > 0 && !scan_span_is_above(&span, load->first) &&
            !scan_span_is_below(&span, load->last))
            return true;
    return false;
}

/* True if a load is under way in the range. Loads bypass the log, so a wipe could overtake one. */
static bool is_loading(const struct store_log *s, const struct part *p, struct store_range range)
{
    uint32_t z = zone_of(range.first);

    while (z < zone_of(range.last) && !s->zone_loading[z])
        z++;
    return s->zone_loading[z] > 0 && part_is_loading(p, range);
}

/* Appends the list as one operation, whose outcome is ready when the list is durable. */
static uint64_t append_one(struct submit *m, uint64_t cookie)
{
    struct store_done *done;

    m->p->done_bytes[done_at(m->p, m->p->n_dones)] = 0;
    done = done_add(m->p, cookie);
    return done->lsn = log_append(m->s->log, m->list, m->queue, 1);
}

/* Logs a wipe, adds it to the active table, and queues its outcome. */
static int wipe(struct submit *m, uint64_t cookie, struct store_range range)
{
    uint64_t number = atomic_fetch_add(&m->s->wipe_number, 1) + 1, lsn;
    struct table *t = m->p->active;
    struct log_pieces pieces;
    int r;

    log_record_wipe(range, number, &pieces);
    r = log_list_add(m->list, LOG_WIPE, pieces.piece, pieces.n, NULL);
    if (r == 0)
        r = table_reserve_wipe(t, range);
    if (r == 0)
        r = log_admit(m->s->log, m->list, log_list_bytes(m->list), true);
    if (r < 0)
        return r;
    announce(m);
    lsn = append_one(m, cookie);
    table_wipe(t, range, lsn, number, false);
    digest_cache_forget(&m->p->known, range.low, range.high);
    atomic_store_explicit(&m->p->active_last, lsn, memory_order_relaxed);
    return 0;
}

int store_log_wipe(struct store *store, uint32_t queue, uint64_t cookie, struct store_range range)
{
    struct store_log *s = log_of(store);
    struct submit m = {.s = s, .p = &s->parts[queue], .queue = queue};
    bool untouched;
    int r = store_check_range(&range);

    if (r < 0)
        return r;
    if (atomic_load_explicit(&s->failed, memory_order_relaxed))
        return -ERR_IO;
    part_chores(s, queue);
    untouched = is_untouched(s, range);
    atomic_store(&m.p->held_up, true);
    if (queue_is_full(m.p, 1, 0) ||
        (!untouched && (is_loading(s, m.p, range) || m.p->active->n_wipes > TABLE_WIPES_MAX)))
        return -ERR_FULL;
    r = dones_reserve(m.p, 1);
    m.list = r == 0 ? log_list_new(s->log) : NULL;
    if (!m.list)
        return -ERR_NO_MEMORY;
    if (untouched)
        append_one(&m, cookie);
    else
        r = wipe(&m, cookie, range);
    if (r < 0)
        log_list_free(s->log, m.list);
    else
        atomic_store(&m.p->held_up, false);
    return r;
}
