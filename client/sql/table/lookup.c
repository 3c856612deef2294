/* lookup: fetches the rows of keys, or of values of a local index, in batches, for as long as that
 * is cheaper than a broadcast. See table_state.h.
 *
 * SQLite asks for one value at a time, and does not say where it came from. So a batch guesses:
 * each column of another cursor that holds this value now is read ahead for more. A wrong guess
 * costs only time.
 *
 * A value that has been fetched is by itself a key of the map, with or without rows.
 */
#include <math.h>

#include "client/sql/table/table_state.h"
#include "client/sql/value.h"
#include "proto/base/number.h"

/* The first batches are smaller, since a LIMIT may need few rows. */
#define BATCH_FIRST 64u
#define BATCH_MAX 1024u

/* Costs count values that were looked up. A round trip costs as much as this many: */
#define BATCH_COST_MIN 16u
/* A scan reads this many records for the price of one: */
#define RECORDS_PER_COST 20u
/* The method is first reviewed at the cost of one request to each partition of a default ring. A
 * review reads keys, so each waits much longer than the one before. */
#define REVIEW_COST_FIRST 1024u
#define REVIEW_GROWTH 8u

struct batch {
    struct join *join;
    bool is_by_key;
    bool has_keys; /* the column is _key, or holds its values as keys */
    struct buf values;
    size_t n, n_max;
};

/* Nodes compare no arrays or objects, and do not round integers as SQLite does. */
static bool can_fetch(const struct batch *b, const struct datum *d)
{
    if (d->type == DATUM_STRING)
        return d->bytes.len <= LIMIT_KEY_BYTES;
    return !b->has_keys && (d->type == DATUM_BOOLEAN ||
                            (datum_class(d) == DATUM_REAL && fabs(datum_double(d)) < 0x1p63));
}

/* Adds a value, unless it has been fetched or cannot be. */
static int add(struct batch *b, const struct datum *d)
{
    size_t at = b->values.len;
    int e;

    if (!can_fetch(b, d))
        return 0;
    e = join_pack(b->join, d, &b->values);
    if (e == 0)
        e = row_map_seek(&b->join->map, slice_from(buf_slice(&b->values), at));
    if (e != QUOIT_NOT_FOUND) {
        b->values.len = at;
        return e;
    }
    b->n++;
    return row_map_add(&b->join->map, slice_from(buf_slice(&b->values), at), (struct slice){0});
}

/* What SQLite would seek for a cell: beside a key, an integer stands for its digits. */
static struct datum sought_for(const struct batch *b, const struct datum *cell,
                               char digits[DECIMAL_TEXT_BYTES])
{
    return b->has_keys ? sql_value_key(cell, digits) : *cell;
}

static int add_column(struct batch *b, struct slice rows, size_t column, size_t n_columns)
{
    char digits[DECIMAL_TEXT_BYTES];
    struct datum d;
    int e = 0;

    for (size_t i = 0; e == 0 && b->n < b->n_max && row_take(&rows, &d); i++) {
        if (i % n_columns != column)
            continue;
        d = sought_for(b, &d, digits);
        e = add(b, &d);
    }
    return e;
}

/* A cursor that is itself joined by lookups has its coming rows in its latest batch. The last
 * columns come first: a foreign key is likelier than a key that happens to be equal. */
static int guess_from(struct batch *b, struct cursor *c, const struct datum *value)
{
    size_t n_columns = c->table->bound->n_columns;
    char digits[DECIMAL_TEXT_BYTES];

    for (size_t i = n_columns; i-- > 0;) {
        struct datum d = sought_for(b, &c->row[i], digits);
        size_t n_before = b->n;
        int e;

        if (datum_compare(&d, value) != 0)
            continue;
        e = cursor_read_ahead(c, b->n_max);
        if (e == 0)
            e = add_column(b, slice_from(buf_slice(&c->rows), c->at), i, n_columns);
        if (e == 0)
            e = add_column(b, buf_slice(&c->join->latest), i, n_columns);
        if (e < 0 || b->n > n_before)
            return e;
    }
    return 0;
}

/* A batch for an index reads all entries from its lowest value to its highest, and so may cost the
 * nodes as much as a scan, whatever the size of the bucket. */
static int review(struct join *j, bool is_by_key)
{
    bool is_large = false;
    int e;

    if (j->cost < max_u64(j->review_cost, REVIEW_COST_FIRST))
        return 0;
    j->review_cost = j->cost * REVIEW_GROWTH;
    e = is_by_key ? source_exceeds(j->table, NULL, j->cost * RECORDS_PER_COST, &is_large) : 0;
    return e < 0 || is_large ? e : SQL_READ_REFUSED;
}

static int load(struct join *j, struct slice values, size_t n)
{
    struct source s;
    int e = source_open_values(&s, j->table, j->columns[j->sought], values, n);

    return e == 0 ? join_load(j, &s) : e;
}

/* A field stands for the key '7' also if it is 7. In one select with the strings, the range of the
 * index would have all that lies between the two. 1.5 stands for no key, but whoever has the key
 * '1.5' expects a match. So it is fetched too, and the join's check reports it. */
static int load_numbers(const struct batch *b)
{
    struct slice rest = buf_slice(&b->values);
    char digits[DECIMAL_TEXT_BYTES];
    struct buf numbers = {0};
    size_t n = 0;
    int e = 0;

    for (struct datum key, d; e == 0 && row_take(&rest, &key);) {
        if (key.bytes.len == 0 || decimal_read(key.bytes, &d) < key.bytes.len ||
            (d.type == DATUM_REAL
                 ? d.is_rounded || isinf(d.real) || datum_canonical(&d).type != DATUM_REAL
                 : !slice_equal(sql_value_key(&d, digits).bytes, key.bytes)))
            continue;
        e = d.type == DATUM_WIDE ? SQL_READ_REFUSED : join_pack(b->join, &d, &numbers);
        n++;
    }
    if (e == 0 && n > 0)
        e = load(b->join, buf_slice(&numbers), n);
    buf_deinit(&numbers);
    return e;
}

/* A list does not guess: it may be running inside the read-ahead of another guess. */
static int fetch(struct batch *b, const struct datum *value, struct slice coming)
{
    struct join *j = b->join;
    int e = review(j, b->is_by_key);

    if (e == 0)
        e = add_column(b, coming, 0, 1);
    for (struct cursor *c = j->table->all->cursors; e == 0 && c && !j->is_list; c = c->next) {
        if (c->n_rows > 0)
            e = guess_from(b, c, value);
    }
    j->n_batches++;
    j->cost += max_u64(b->n, BATCH_COST_MIN);
    j->latest.len = 0;
    if (e == 0 && b->has_keys && !b->is_by_key)
        e = load_numbers(b);
    return e == 0 ? load(j, buf_slice(&b->values), b->n) : e;
}

int lookup_fetch(struct join *j, const struct datum *value, struct slice coming)
{
    struct batch b = {.join = j,
                      .is_by_key = table_is_key(j->table, j->columns[j->sought]),
                      .n_max = j->n_batches < 2 ? BATCH_FIRST << 2 * j->n_batches : BATCH_MAX};
    int e;

    b.has_keys = b.is_by_key || j->table->bound->columns[j->columns[j->sought]].is_key;
    if (!can_fetch(&b, value))
        return b.is_by_key ? 0 : SQL_READ_REFUSED;
    e = add(&b, value);
    if (e == 0 && b.n > 0)
        e = fetch(&b, value, coming);
    buf_deinit(&b.values);
    return e;
}
