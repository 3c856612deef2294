/* store_log_facts: small facts and the clock bound, on their way from the log to disk.
 *
 * Each fact written since the start stays in memory: its newest durable value, and later values
 * that are not durable yet. So reading a fact needs no matching snapshot, and the apply thread may
 * write all dirty facts in any one transaction. The clock bound is a fact like the others, except
 * that it never falls. A node has about one fact per partition and may write each several times a
 * second, so facts are found by a hash of their name, and the dirty ones are kept in a list.
 * FACTS_MAX stops a bug from adding facts without end.
 *
 * A fact is appended to the log and set here under one lock. So facts are set in LSN order,
 * whatever queue they come from, and a thread that reads `durable` before it takes the lock finds
 * every fact up to that LSN. The apply thread therefore never counts a fact as written that it has
 * not seen.
 *
 * The apply thread does not hold that lock while it writes to the data file, which may wait for the
 * disk. It alone takes facts off the dirty list; other threads only add at the head.
 */
#include "proto/base/array.h"
#include "proto/base/bytes.h"
#include "storage/engine/store_log_impl.h"

#include <assert.h>
#include <stdlib.h>
#include <xxhash.h>

int facts_init(struct facts *f)
{
    *f = (struct facts){.first = LSN_NONE};
    return pthread_mutex_init(&f->lock, NULL) == 0 ? 0 : -ERR_NO_MEMORY;
}

void fact_value_free(struct fact_value *v)
{
    if (!v)
        return;
    blob_unref(v->bytes);
    free(v);
}

void facts_deinit(struct facts *f)
{
    for (size_t i = 0; i < f->n; i++) {
        struct fact_value *next;

        for (struct fact_value *v = f->fact[i].value; v; v = next) {
            next = v->next;
            fact_value_free(v);
        }
    }
    free(f->fact);
    pthread_mutex_destroy(&f->lock);
}

static uint32_t *chain_of(struct facts *f, struct slice name)
{
    return &f->chains[XXH3_64bits(name.data, name.len) % FACTS_CHAINS];
}

static struct fact *find(struct facts *f, struct slice name)
{
    for (uint32_t at = *chain_of(f, name); at; at = f->fact[at - 1].next_in_chain)
        if (slice_equal(slice_of(f->fact[at - 1].name, f->fact[at - 1].name_len), name))
            return &f->fact[at - 1];
    return NULL;
}

/* Frees the values that a newer durable value has replaced. */
static void settle(struct fact *fact, uint64_t durable)
{
    struct fact_value *v;

    while ((v = fact->value) && v->next && v->next->lsn <= durable) {
        fact->value = v->next;
        fact_value_free(v);
    }
}

/* The value as last made durable, or NULL. */
static struct fact_value *durable_value(struct fact *fact, uint64_t durable)
{
    settle(fact, durable);
    return fact->value && fact->value->lsn <= durable ? fact->value : NULL;
}

/* The fact of that name, made if need be. NULL: no room. */
static struct fact *find_or_add(struct facts *f, struct slice name)
{
    struct fact *fact = find(f, name), *grown;

    if (fact)
        return fact;
    if (f->n == FACTS_MAX)
        return NULL;
    grown = array_grow(f->fact, &f->cap, f->n + 1, sizeof(*grown));
    if (!grown)
        return NULL;
    f->fact = grown;
    fact = &f->fact[f->n++];
    *fact = (struct fact){.name_len = name.len, .next_in_chain = *chain_of(f, name)};
    *chain_of(f, name) = (uint32_t)f->n;
    memcpy(fact->name, name.data, name.len);
    return fact;
}

static void append(struct fact *fact, struct fact_value *value)
{
    struct fact_value **end = &fact->value;

    while (*end && (*end)->lsn < value->lsn)
        end = &(*end)->next;
    value->next = *end;
    *end = value;
}

static void make_dirty(struct facts *f, struct fact *fact, uint64_t lsn)
{
    if (!fact->dirty) {
        fact->dirty = true;
        fact->next_dirty = f->dirty;
        f->dirty = (uint32_t)(fact - f->fact) + 1;
    }
    if (atomic_load(&f->first) > lsn)
        atomic_store(&f->first, lsn);
}

static uint64_t number_of(struct slice value)
{
    return bytes_get_le(value.data, value.len < 8 ? (unsigned)value.len : 8);
}

struct slice facts_name(const struct store_op *op, uint8_t out[META_NAME_BYTES_MAX])
{
    return op->type == STORE_OP_CLOCK ? slice_str(META_NAME_CLOCK) : lmdb_fact_name(op->name, out);
}

int facts_prepare(struct store_log *s, const struct store_op *op, struct fact_value **ret)
{
    struct facts *f = &s->facts;
    struct fact_value *v = calloc(1, sizeof(*v));
    uint8_t name[META_NAME_BYTES_MAX], clock[8];
    bool ok;

    bytes_put_le(clock, op->clock, 8);
    if (v)
        v->bytes = blob_copy(op->type == STORE_OP_CLOCK ? slice_of(clock, 8) : op->value);
    if (!v || !v->bytes) {
        fact_value_free(v);
        return -ERR_NO_MEMORY;
    }
    pthread_mutex_lock(&f->lock);
    ok = find_or_add(f, facts_name(op, name)) != NULL;
    pthread_mutex_unlock(&f->lock);
    if (!ok) {
        fact_value_free(v);
        return -ERR_NO_MEMORY;
    }
    *ret = v;
    return 0;
}

/* The clock bound never falls: a lower value is replaced by the highest earlier one. */
static void raise_clock(struct store_log *s, const struct fact *fact, struct fact_value *value)
{
    uint64_t clock = number_of(blob_slice(value->bytes)), before = s->env.clock;

    assert(value->bytes && value->bytes->len == 8);
    for (const struct fact_value *v = fact->value; v; v = v->next)
        if (number_of(blob_slice(v->bytes)) > before)
            before = number_of(blob_slice(v->bytes));
    clock = clock > before ? clock : before;
    bytes_put_le(value->bytes->data, clock, 8);
}

/* Under the lock. */
static void set(struct store_log *s, const struct store_op *op, uint64_t lsn,
                struct fact_value *value)
{
    struct facts *f = &s->facts;
    uint8_t name[META_NAME_BYTES_MAX];
    struct fact *fact = find(f, facts_name(op, name));

    assert(fact); /* facts_prepare has made it */
    value->lsn = lsn;
    if (op->type == STORE_OP_CLOCK)
        raise_clock(s, fact, value);
    settle(fact, log_durable(s->log));
    append(fact, value);
    make_dirty(f, fact, lsn);
}

uint64_t facts_append(struct store_log *s, struct log_list *list, uint32_t queue,
                      const struct store_op *ops, size_t n, struct fact_value **values)
{
    uint64_t lsn;

    pthread_mutex_lock(&s->facts.lock);
    lsn = log_append(s->log, list, queue, n);
    for (size_t i = 0; i < n; i++)
        if (values[i])
            set(s, &ops[i], lsn + i, values[i]);
    pthread_mutex_unlock(&s->facts.lock);
    return lsn;
}

int facts_replay(struct store_log *s, struct slice name, struct slice value, uint64_t lsn)
{
    struct facts *f = &s->facts;
    struct fact_value *v = calloc(1, sizeof(*v));
    struct fact *fact = name.len <= META_NAME_BYTES_MAX ? find_or_add(f, name) : NULL;

    if (v)
        v->bytes = blob_copy(value);
    if (!v || !v->bytes || !fact) {
        fact_value_free(v);
        return name.len <= META_NAME_BYTES_MAX ? -ERR_NO_MEMORY : -ERR_CORRUPT;
    }
    v->lsn = lsn;
    if (slice_equal(name, slice_str(META_NAME_CLOCK)))
        raise_clock(s, fact, v);
    append(fact, v);
    settle(fact, lsn);
    make_dirty(f, fact, lsn);
    return 0;
}

int facts_get(struct store_log *s, struct slice name, struct buf *out)
{
    struct facts *f = &s->facts;
    struct fact_value *value;
    struct blob *bytes = NULL;
    struct fact *fact;
    int r = 1;

    pthread_mutex_lock(&f->lock);
    fact = find(f, name);
    value = fact ? durable_value(fact, log_durable(s->log)) : NULL;
    bytes = value ? blob_ref(value->bytes) : NULL;
    pthread_mutex_unlock(&f->lock);
    if (bytes)
        r = buf_append_slice(out, blob_slice(bytes));
    blob_unref(bytes);
    return r;
}

static uint64_t clock_of(struct store_log *s, struct fact *fact, uint64_t durable)
{
    struct fact_value *v = durable_value(fact, durable);
    uint64_t clock = v ? number_of(blob_slice(v->bytes)) : 0;

    if (clock > s->env.clock)
        s->env.clock = clock;
    return s->env.clock;
}

uint64_t store_log_clock_bound(struct store *store)
{
    struct store_log *s = log_of(store);
    struct fact *fact;
    uint64_t clock;

    pthread_mutex_lock(&s->facts.lock);
    fact = find(&s->facts, slice_str(META_NAME_CLOCK));
    clock = fact ? clock_of(s, fact, log_durable(s->log)) : s->env.clock;
    pthread_mutex_unlock(&s->facts.lock);
    return clock;
}

/* Writes the durable value of the dirty fact at *at, if it has one, and moves *at to the next. A
 * value that was replaced after `durable` may be gone: the log still holds its successor. */
static int write_next(struct store_log *s, struct lmdb_txn *t, uint64_t durable, uint32_t *at)
{
    struct facts *f = &s->facts;
    uint8_t name_bytes[META_NAME_BYTES_MAX];
    struct fact_value *v;
    struct fact *fact;
    struct blob *bytes;
    struct slice name;
    uint64_t clock;
    bool is_clock;
    int rc;

    pthread_mutex_lock(&f->lock);
    fact = &f->fact[*at - 1];
    *at = fact->next_dirty;
    name = slice_of(memcpy(name_bytes, fact->name, fact->name_len), fact->name_len);
    v = durable_value(fact, durable);
    bytes = v ? blob_ref(v->bytes) : NULL;
    is_clock = slice_equal(name, slice_str(META_NAME_CLOCK));
    clock = is_clock ? clock_of(s, fact, durable) : 0;
    pthread_mutex_unlock(&f->lock);
    if (!bytes)
        return 0;
    rc = is_clock ? lmdb_txn_number_put(t, META_NAME_CLOCK, clock)
                  : lmdb_txn_fact_put(t, name, blob_slice(bytes));
    blob_unref(bytes);
    return rc;
}

int facts_write(struct store_log *s, struct lmdb_txn *t, uint64_t durable)
{
    uint32_t at;
    int rc = 0;

    pthread_mutex_lock(&s->facts.lock);
    at = s->facts.dirty;
    pthread_mutex_unlock(&s->facts.lock);
    while (rc == 0 && at)
        rc = write_next(s, t, durable, &at);
    return rc;
}

/* The LSN of the fact's first value after `durable`, or LSN_NONE. */
static uint64_t first_after(const struct fact *fact, uint64_t durable)
{
    const struct fact_value *v = fact->value;

    while (v && v->lsn <= durable)
        v = v->next;
    return v ? v->lsn : LSN_NONE;
}

void facts_written(struct store_log *s, uint64_t durable)
{
    struct facts *f = &s->facts;
    uint64_t first = LSN_NONE;

    pthread_mutex_lock(&f->lock);
    for (uint32_t *at = &f->dirty; *at;) {
        struct fact *fact = &f->fact[*at - 1];
        uint64_t lsn = first_after(fact, durable);

        first = lsn < first ? lsn : first;
        fact->dirty = lsn != LSN_NONE;
        if (fact->dirty)
            at = &fact->next_dirty;
        else
            *at = fact->next_dirty;
    }
    atomic_store(&f->first, first);
    pthread_mutex_unlock(&f->lock);
}
