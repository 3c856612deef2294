/* memtable: recent records in memory, in the order of store keys (storage/record.h).
 *
 * A B+tree with wide nodes over entries in an arena. One thread writes and reads it while it is
 * active; once it is frozen (no more writes) and handed over with a barrier, any number of threads
 * may read it without a lock. Entries are never moved or freed before the whole table is, so a
 * borrowed entry stays valid even if its key is written again.
 *
 * Keys are whole store keys: 14 .. STORE_KEY_BYTES_MAX bytes, the first eight the token. Or they
 * are the entries of indexes (storage/local_index.h), in a table of their own.
 */
#ifndef QUOIT_STORAGE_MEMTABLE_H
#define QUOIT_STORAGE_MEMTABLE_H

#include "proto/state.h"

/* Least size of a value that is referenced in its blob instead of copied. A reference to a small
 * value would keep a whole receive buffer alive. */
#define MEMTABLE_REF_BYTES_MIN 4096u

struct memtable;

/* One record, immutable. */
struct memtable_entry {
    struct version version;
    uint64_t lsn; /* of the operation that made the entry */
    const uint8_t *value;
    uint32_t value_len;
    uint16_t key_len;
    uint8_t kind; /* enum state_kind */
    bool deleted : 1, hollow : 1, intent : 1, has_moment : 1, has_origin : 1, has_request_id : 1;
    uint8_t type : 2; /* enum value_type */
    /* The store key. Behind it moment, origin and request id, each if the entry has it, and then a
     * copied value. */
    uint8_t key[];
};

/* Position of a walk; entry NULL: past the end. A write to the table invalidates it. */
struct memtable_iter {
    const struct memtable_entry *entry;
    const void *leaf;
    uint32_t index;
};

struct memtable *memtable_new(void); /* or NULL */
struct memtable *memtable_new_derived(void);
/* Sizes further allocations for a table of about this many bytes, to leave little unused. */
void memtable_expect(struct memtable *m, size_t bytes);
/* Frees the entries and drops their blob references. Accepts NULL. */
void memtable_free(struct memtable *m);

/* Makes sure that `n` puts with `bytes` of keys and copied values in all will find memory. 0, or
 * -ERR_NO_MEMORY: the table is as it was. */
int memtable_reserve(struct memtable *m, size_t n, size_t bytes);
/* Sets the record of the key, whatever was there before (merging is the caller's). Never fails
 * within what was reserved; asserts otherwise. owner: the blob in which state->value lies, of which
 * a reference is taken if the value is large enough, or NULL. */
const struct memtable_entry *memtable_put(struct memtable *m, struct slice store_key,
                                          const struct state *state, uint64_t lsn,
                                          struct blob *owner);
/* Like memtable_put, always copying. Returns NULL and changes nothing if the key has this version
 * or a higher one. */
const struct memtable_entry *memtable_put_newer(struct memtable *m, struct slice store_key,
                                                const struct state *state, uint64_t lsn);
const struct memtable_entry *memtable_get(const struct memtable *m, struct slice store_key);

/* The first entry whose key is not below `from` (any bytes; empty: the first of all). */
void memtable_seek(const struct memtable *m, struct slice from, struct memtable_iter *ret);
void memtable_next(struct memtable_iter *it);
/* As n calls of memtable_next, without touching the entries. */
void memtable_skip(struct memtable_iter *it, uint32_t n);
/* The last entry whose key is below `below` (any bytes; empty: the last of all). */
void memtable_seek_below(const struct memtable *m, struct slice below, struct memtable_iter *ret);
void memtable_prev(const struct memtable *m, struct memtable_iter *it);

size_t memtable_count(const struct memtable *m);
/* Memory used: the filled part of the arena, superseded entries included, plus referenced
 * values. */
size_t memtable_bytes(const struct memtable *m);

static inline struct slice memtable_key(const struct memtable_entry *e)
{
    return slice_of(e->key, e->key_len);
}

static inline struct state memtable_state(const struct memtable_entry *e)
{
    struct state state = {.kind = e->kind,
                          .deleted = e->deleted,
                          .hollow = e->hollow,
                          .intent = e->intent,
                          .type = e->type,
                          .version = e->version,
                          .value = slice_of(e->value, e->value_len)};
    const uint8_t *at = e->key + e->key_len;

    if (e->has_moment) {
        memcpy(&state.expires_ms, at, sizeof(state.expires_ms));
        at += sizeof(state.expires_ms);
    }
    if (e->has_origin) {
        memcpy(&state.origin, at, sizeof(state.origin));
        at += sizeof(state.origin);
    } else if (e->kind == STATE_STRONG) {
        state.origin = e->version;
    }
    if (e->has_request_id)
        memcpy(&state.request_id, at, sizeof(state.request_id));
    return state;
}

#endif
