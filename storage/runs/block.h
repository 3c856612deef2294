/* block: the unit in which a sorted run is written, checked and read. Pure.
 *
 * A block covers the keys from its `low` bound to below its `high` bound, and the next block begins
 * where it ends. So an intact block proves that a key is absent, and a missing one shows.
 *
 *   offset 0  u32  CRC-32C over the run's id (u64), the high bound, and bytes 4 up to the values
 *          4  u16  number of entries
 *          6  u16  offset of the values
 *          8  u16  length of the low bound, of the base key, of the base header
 *         14  ...  those three. The high bound is the block's key in the file
 *             ...  for each entry: u16 end of its head, u16 end of its value, within their parts
 *             ...  heads
 *             ...  values                                              all little-endian
 *
 *   head   u32 bits 0-2 kind; 3-11 length of the key; 12-20 bytes that it shares with the base key;
 *              21-31 codec
 *          the rest of the key as a difference to the base key
 *          of a record: its header (storage/record.h) as a difference to the base header
 *
 *   kind   0 delete marker; 1 lost record; 2 key alone; 3 + n: record with n optional header words
 *   codec  0 plain; 1 plain, and not worth compressing; 2 + n: by the run's n-th dictionary
 *
 * A difference has, for each eight bytes, a byte with a bit for each that differs, then those
 * bytes. Beyond its end a base counts as zeros.
 *
 * The block's CRC leaves out the values, because each record's own covers its plain value. So a
 * flipped bit in a value costs one record, whose key is known.
 */
#ifndef QUOIT_STORAGE_RUNS_BLOCK_H
#define QUOIT_STORAGE_RUNS_BLOCK_H

#include "storage/record.h"

#define BLOCK_KEY_BYTES_MAX 510u /* a bound may have one byte more, and LMDB takes 511 */
/* Larger values stay in the tree, where no compaction copies them, and a get can lend them. */
#define BLOCK_VALUE_BYTES_MAX (16u << 10)
/* Offsets have 16 bits. */
#define BLOCK_BYTES_MAX 65000u

#define BLOCK_CODEC_PLAIN 0u
#define BLOCK_CODEC_INCOMPRESSIBLE 1u
#define BLOCK_CODEC_DICTIONARY 2u
#define BLOCK_CODECS 2048u

enum block_kind {
    BLOCK_MARKER, /* older runs' entries of the key do not count */
    BLOCK_LOST,   /* the key's newest state is unknown: it reads as a damaged record */
    BLOCK_KEY,    /* an entry of an index */
    BLOCK_RECORD
};

struct block_entry {
    enum block_kind kind;
    struct slice key;
    struct slice header, value; /* of a record; the value as stored */
    uint32_t codec;
    struct dictionary *dictionary; /* the one that the codec stands for; blocks ignore it */
    uint32_t bytes;                /* set when it is read: what it takes in the block */
};

/* A key or a bound, in bytes of its own. */
struct block_bound {
    size_t len;
    uint8_t bytes[BLOCK_KEY_BYTES_MAX + 1];
};

static inline struct slice block_bound_slice(const struct block_bound *bound)
{
    return slice_of(bound->bytes, bound->len);
}

/* The key may lie in the bound itself. */
static inline void block_bound_set(struct block_bound *bound, struct slice key)
{
    bound->len = key.len < sizeof(bound->bytes) ? key.len : sizeof(bound->bytes);
    if (bound->len > 0)
        memmove(bound->bytes, key.data, bound->len);
}

/* The shortest bound above `last` and not above `next`. It borrows from `next`. */
struct slice block_separator(struct slice last, struct slice next);

/* ---- writing ---- */

struct block_builder {
    size_t page_bytes, page_overhead; /* set by the caller: the file's pages, and their header */
    struct block_bound low, base_key, last;
    uint8_t base_header[RECORD_HEADER_BYTES_MAX];
    size_t n, base_header_len, heads_len, values_len;
    uint8_t ends[BLOCK_BYTES_MAX / 2], heads[BLOCK_BYTES_MAX], values[BLOCK_BYTES_MAX];
};

void block_begin(struct block_builder *b, struct slice low);
/* Adds an entry above the last one, and returns the bytes that it takes. 0: the block is full,
 * which an empty one never is. A block takes more pages rather than leave an eighth unused. */
size_t block_add(struct block_builder *b, const struct block_entry *entry);
size_t block_bytes(const struct block_builder *b);
/* Writes block_bytes() to out. */
void block_finish(const struct block_builder *b, uint64_t run_id, struct slice high, uint8_t *out);

/* ---- reading ---- */

/* An intact block. It borrows from the file. */
struct block {
    struct slice low, high, base_key, base_header, heads, values;
    const uint8_t *ends;
    size_t n;
};

/* Room for what block_read rebuilds. */
struct block_scratch {
    uint8_t key[BLOCK_KEY_BYTES_MAX], header[RECORD_HEADER_BYTES_MAX];
};

/* False: the block is damaged, or belongs elsewhere. */
bool block_open(struct slice bytes, uint64_t run_id, struct slice high, struct block *ret);
/* Reads entry i < b->n. Key and header lie in *scratch. False: it makes no sense. */
bool block_read(const struct block *b, size_t i, struct block_scratch *scratch,
                struct block_entry *ret);
/* The number of entries below the key. */
size_t block_count_below(const struct block *b, struct slice key);

#endif
