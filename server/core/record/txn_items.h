/* txn_items: a transaction's operations (*items*) on one key, and their effect on its state. Pure.
 *
 * They are sent to the key's leader as bytes, from which it computes the intent. The coordinator
 * evaluates the same bytes from the same state and time, and so gets each item's result without
 * another message.
 *
 *     head   id (16), u48 the bucket's time to live, u8 place / 256, u8 home, u8 place % 256
 *     item   u8 index % 256, kind, condition, flags; u64 amount, at_least, if_version's hlc and
 *            actor, ttl_ms, expires_ms; u32 lengths of if_value and value; if_value; value
 *     flags  1 gives_old, 2 keeps_life, 4 forever, 8 any_type; bits 4, 5 the type; 6, 7 index / 256
 */
#ifndef QUOIT_CORE_TXN_ITEMS_H
#define QUOIT_CORE_TXN_ITEMS_H

#include "server/core/record/update_rule.h"

#define TXN_ITEMS_HEAD_BYTES 25u
/* Bytes of JSON that the items of one key may parse together. That is one unit of work, which other
 * keys wait for. */
#define TXN_ITEMS_JSON_BYTES (16u << 20)

struct txn_items_head {
    struct wire_id id;
    uint64_t bucket_ttl_ms;
    uint32_t place, home;
};

/* Each returns the end of what it has written. index: of the item in its transaction. */
uint8_t *txn_items_write_head(const struct txn_items_head *head, uint8_t *to);
size_t txn_items_bytes(const struct wire_txn_item *item);
uint8_t *txn_items_write(const struct wire_txn_item *item, uint32_t index, uint8_t *to);
/* Takes one item, without its key, off the front. False: it is malformed. */
bool txn_items_take(struct slice *rest, struct wire_txn_item *ret, uint32_t *ret_index);

/* The place in the head; 0 if there is no whole head. */
uint32_t txn_items_place(struct slice items);

/* What the items need in order to be judged. */
struct txn_items_needs {
    bool value; /* the key's value, and not only its presence, version and moment */
    bool time;
    bool write;
    bool space; /* an item stores a value */
};

/* False: the bytes are malformed. The other functions take only bytes that have passed here. */
bool txn_items_survey(struct slice items, struct txn_items_needs *ret);

/* Points into itself: do not copy it. */
struct txn_items_walk {
    struct txn_items_head head;
    struct state state; /* of the key before the present item; at the end, after all */
    bool changes;       /* an item has written that state, which then has no origin */
    bool adds_data;     /* full disks refuse what the items so far write */
    uint32_t index;     /* these four are of the present item */
    struct wire_txn_item item;
    struct ruling ruling; /* its result has a value only if the client is to get one */
    int error;            /* as of update_rule_apply, but positive */
    struct slice rest;
    uint64_t time_ms;
    size_t n_json_bytes;
    struct blob *made; /* the latest patched value */
    char sum[UPDATE_NUMBER_BYTES];
};

/* before: a tombstone if the key is absent or has expired. */
void txn_items_begin(struct txn_items_walk *walk, const struct key *key, struct slice items,
                     const struct state *before, uint64_t time_ms);
/* Judges the next item. False: there is none left. */
bool txn_items_next(struct txn_items_walk *walk);
/* The answer to the present item's `error`. Leader and coordinator find the same one, except for
 * ERR_NO_MEMORY, which must therefore fail the transaction and is no refusal. */
struct wire_error txn_items_error(const struct txn_items_walk *walk);
/* Frees the values of the state and the ruling. */
void txn_items_end(struct txn_items_walk *walk);

/* True if the present item stops the transaction. */
static inline bool txn_items_refuse(const struct txn_items_walk *walk)
{
    return walk->error || !walk->ruling.result.done;
}

#endif
