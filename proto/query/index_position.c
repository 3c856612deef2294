/* index_position: see index_position.h. An order value begins with its encoding in a local index
 * (index_value.h), so the bounds of program_range are bounds of positions too. */
#include "proto/query/index_position.h"

#include "proto/base/bytes.h"

/* First bytes beside those of index_value.c. */
enum kind {
    KIND_NULL = 0,
    KIND_ARRAY = 4,
    KIND_OBJECT = 5
};

#define ESCAPE 1u
#define WHOLE_EXACT 0x1p53 /* below this, a double holds every integer */
#define WHOLE_END 0x1p127

_Static_assert(INDEX_VALUE_BYTES_MAX + 1 < LIMIT_POSITION_BYTES && LIMIT_POSITION_BYTES < UINT8_MAX,
               "a position holds an order value, and its length fits a byte");

static void put(struct index_position *p, uint8_t byte)
{
    if (p->len < sizeof(p->bytes))
        p->bytes[p->len++] = byte;
    else
        p->is_unique = false;
}

/* Integers that round to one double are told apart by their own bits. */
static void put_number(struct index_position *p, const struct datum *d)
{
    double real = datum_double(d);
    unsigned __int128 bits = (unsigned __int128)1 << 127;

    p->len = (uint8_t)index_value_of_datum(d, p->bytes);
    if (__builtin_fabs(real) < WHOLE_EXACT)
        return;
    if (d->type != DATUM_REAL)
        bits ^= (unsigned __int128)datum_whole(d);
    else if (__builtin_fabs(real) < WHOLE_END)
        bits ^= (unsigned __int128)(__int128)real;
    else
        bits = real > 0 ? ~(unsigned __int128)0 : 0;
    bytes_put_be(p->bytes + p->len, (uint64_t)(bits >> 64), 8);
    bytes_put_be(p->bytes + p->len + 8, (uint64_t)bits, 8);
    p->len += 16;
}

/* Of a string, an array or an object. */
static void put_text(struct index_position *p, const struct datum *d)
{
    struct datum_pieces pieces = datum_pieces(d);
    size_t len = 0;

    p->len = (uint8_t)index_value_of_text(d, p->bytes);
    if (d->type != DATUM_STRING)
        p->bytes[0] = d->type == DATUM_ARRAY ? KIND_ARRAY : KIND_OBJECT;
    for (struct slice piece; len <= INDEX_STRING_BYTES && datum_next_piece(&pieces, &piece);)
        len += piece.len;
    p->is_exact = len + 2 == p->len;
    put(p, !p->is_exact);
}

static void put_key(struct index_position *p, struct slice key)
{
    for (size_t i = 0; i < key.len; i++) {
        if (key.data[i] <= ESCAPE)
            put(p, ESCAPE);
        put(p, (uint8_t)(key.data[i] + (key.data[i] <= ESCAPE)));
    }
    put(p, 0);
}

void index_position_of(const struct index_fields *f, const struct datum *order,
                       const struct key *key, struct index_position *ret)
{
    ret->len = 0;
    ret->is_exact = true;
    if (order->type == DATUM_NULL)
        put(ret, KIND_NULL);
    else if (order->type == DATUM_BOOLEAN)
        ret->len = (uint8_t)index_value_of_datum(order, ret->bytes);
    else if (datum_class(order) == DATUM_REAL)
        put_number(ret, order);
    else
        put_text(ret, order);
    ret->value_len = ret->len;
    ret->is_unique = ret->is_exact;
    if (!ret->is_exact)
        return;
    put_key(ret, slice_from(key->partition, index_fields_scope(f, key->partition).len));
    put_key(ret, key->sort);
}
