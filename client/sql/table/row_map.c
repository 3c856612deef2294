/* row_map: see row_map.h. A spilled map gets its index at the first seek, because one sort is much
 * faster than random inserts. */
#include "client/sql/table/row_map.h"

#include <stdlib.h>

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "proto/query/siphash.h"

#define SLOTS_FIRST 64u

struct row_map_row {
    struct row_map_row *next;
    uint32_t len;
    uint8_t bytes[];
};

struct row_map_key {
    struct row_map_row *first, **end;
    uint32_t hash, len;
    uint8_t bytes[];
};

/* ---- in memory ----------------------------------------------------------------------------- */

static uint32_t hash_of(const struct row_map *m, struct slice key)
{
    uint8_t secret[SIPHASH_BYTES] = {0}, hash[8];
    struct siphash h;

    bytes_put_le(secret, m->all->seed, 8);
    siphash_init(&h, secret);
    siphash_add(&h, key);
    siphash_finish(&h, hash, sizeof(hash));
    return (uint32_t)bytes_get_le(hash, 4);
}

/* The slot that has the key, or the free one where it belongs. */
static struct row_map_key **slot_of(const struct row_map *m, uint32_t hash, struct slice key)
{
    for (size_t i = hash;; i++) {
        struct row_map_key **slot = &m->slots[i & (m->n_slots - 1)];
        const struct row_map_key *k = *slot;

        if (!k || (k->hash == hash && slice_equal(slice_of(k->bytes, k->len), key)))
            return slot;
    }
}

static bool grow(struct row_map *m)
{
    size_t n_old = m->n_slots, n = n_old ? 2 * n_old : SLOTS_FIRST;
    struct row_map_key **old = m->slots, **slots = calloc(n, sizeof(struct row_map_key *));

    if (!slots)
        return false;
    if (n_old == 0)
        arena_init(&m->arena, SIZE_MAX);
    m->slots = slots;
    m->n_slots = n;
    for (size_t i = 0; i < n_old; i++) {
        if (old[i])
            *slot_of(m, old[i]->hash, slice_of(old[i]->bytes, old[i]->len)) = old[i];
    }
    free(old);
    return true;
}

static bool keep(struct row_map *m, struct slice key, struct slice row)
{
    uint32_t hash = hash_of(m, key);
    struct row_map_key **slot, *k;
    struct row_map_row *r;

    if (2 * m->n_keys >= m->n_slots && !grow(m))
        return false;
    slot = slot_of(m, hash, key);
    k = *slot;
    if (!k) {
        k = arena_alloc(&m->arena, sizeof(*k) + key.len);
        if (!k)
            return false;
        *k = (struct row_map_key){.end = &k->first, .hash = hash, .len = (uint32_t)key.len};
        slice_put(k->bytes, key);
        *slot = k;
        m->n_keys++;
    }
    if (row.len == 0)
        return true;
    r = arena_alloc(&m->arena, sizeof(*r) + row.len);
    if (!r)
        return false;
    *r = (struct row_map_row){.len = (uint32_t)row.len};
    slice_put(r->bytes, row);
    *k->end = r;
    k->end = &r->next;
    return true;
}

static void charge(struct row_map *m, size_t bytes)
{
    m->all->bytes = m->all->bytes - m->bytes + bytes;
    m->bytes = bytes;
}

static void free_memory(struct row_map *m)
{
    arena_deinit(&m->arena);
    free(m->slots);
    m->slots = NULL;
    m->n_keys = m->n_slots = 0;
    charge(m, 0);
}

/* ---- spilled ------------------------------------------------------------------------------- */

static int check(const struct row_map *m, int rc)
{
    if (rc == SQLITE_OK || rc == SQLITE_ROW || rc == SQLITE_DONE)
        return 0;
    return sql_run_fail_sqlite(m->all->run, m->db, rc);
}

static int bind_bytes(sqlite3_stmt *statement, int i, struct slice bytes,
                      sqlite3_destructor_type lifetime)
{
    return sqlite.bind_blob(statement, i, bytes.len ? (const void *)bytes.data : "", (int)bytes.len,
                            lifetime);
}

/* Runs one statement, and prepares another. In both, %u is the number of the map. */
static int create(const struct row_map *m, const char *first, const char *then, sqlite3_stmt **ret)
{
    char *a = sqlite.mprintf(first, m->number, m->number), *b = sqlite.mprintf(then, m->number);
    int rc = a && b ? sqlite.exec(m->db, a, NULL, NULL, NULL) : SQLITE_NOMEM;

    if (rc == SQLITE_OK)
        rc = sqlite.prepare_v2(m->db, b, -1, ret, NULL);
    sqlite.free(a);
    sqlite.free(b);
    return check(m, rc);
}

static int insert(const struct row_map *m, struct slice key, struct slice row)
{
    int rc;

    sqlite.reset(m->insert);
    rc = bind_bytes(m->insert, 1, key, SQLITE_STATIC);
    if (rc == SQLITE_OK)
        rc = bind_bytes(m->insert, 2, row, SQLITE_STATIC);
    return check(m, rc == SQLITE_OK ? sqlite.step(m->insert) : rc);
}

static int spill(struct row_map *m)
{
    int e = sql_run_spill(m->all->run, &m->db);

    m->number = m->all->n_spilled++;
    if (e == 0)
        e = create(m, "CREATE TABLE m%u (k, r)", "INSERT INTO m%u VALUES (?, ?)", &m->insert);
    for (size_t i = 0; e == 0 && i < m->n_slots; i++) {
        const struct row_map_key *k = m->slots[i];

        if (!k)
            continue;
        if (!k->first)
            e = insert(m, slice_of(k->bytes, k->len), (struct slice){0});
        for (const struct row_map_row *r = k->first; e == 0 && r; r = r->next)
            e = insert(m, slice_of(k->bytes, k->len), slice_of(r->bytes, r->len));
    }
    free_memory(m);
    return e;
}

static int seek_spilled(struct row_map *m, struct slice key)
{
    if (!m->select) {
        int e =
            create(m, "CREATE INDEX i%u ON m%u (k)", "SELECT r FROM m%u WHERE k = ?", &m->select);

        if (e < 0)
            return e;
    }
    sqlite.reset(m->select);
    m->is_given = false;
    m->step = bind_bytes(m->select, 1, key, SQLITE_TRANSIENT);
    if (m->step == SQLITE_OK)
        m->step = sqlite.step(m->select);
    return m->step == SQLITE_DONE ? QUOIT_NOT_FOUND : check(m, m->step);
}

static int next_spilled(struct row_map *m, struct slice *ret)
{
    for (; m->step == SQLITE_ROW; m->step = sqlite.step(m->select), m->is_given = false) {
        if (m->is_given)
            continue;
        m->is_given = true;
        ret->len = (size_t)sqlite.column_bytes(m->select, 0);
        ret->data = sqlite.column_blob(m->select, 0);
        if (ret->len > 0)
            return 0;
    }
    return m->step == SQLITE_DONE ? QUOIT_END : check(m, m->step);
}

/* ---- both ---------------------------------------------------------------------------------- */

/* A spilled table stays: SQLite drops none while another is being read. */
void row_map_clear(struct row_map *m)
{
    free_memory(m);
    sqlite.finalize(m->insert);
    sqlite.finalize(m->select);
    *m = (struct row_map){.all = m->all};
}

int row_map_add(struct row_map *m, struct slice key, struct slice row)
{
    m->next = NULL;
    m->step = SQLITE_DONE;
    if (m->db) {
        sqlite.reset(m->select);
        return insert(m, key, row);
    }
    if (!keep(m, key, row))
        return sql_run_fail(m->all->run, -ERR_NO_MEMORY, "%s", err_text(-ERR_NO_MEMORY));
    charge(m, m->arena.used + m->n_slots * sizeof(struct row_map_key *));
    return m->all->bytes > m->all->bytes_max ? spill(m) : 0;
}

int row_map_seek(struct row_map *m, struct slice key)
{
    const struct row_map_key *k;

    if (m->db)
        return seek_spilled(m, key);
    k = m->n_keys > 0 ? *slot_of(m, hash_of(m, key), key) : NULL;
    m->next = k ? k->first : NULL;
    return k ? 0 : QUOIT_NOT_FOUND;
}

int row_map_next(struct row_map *m, struct slice *ret)
{
    if (m->db)
        return next_spilled(m, ret);
    if (!m->next)
        return QUOIT_END;
    *ret = slice_of(m->next->bytes, m->next->len);
    m->next = m->next->next;
    return 0;
}
