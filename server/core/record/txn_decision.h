/* txn_decision: the transaction record, which says whether a transaction has committed
 * (../txn/README.md). Pure.
 *
 * It is stored in BUCKET_DECISIONS. Its partition key is 12 bits of the transaction id, so that
 * decisions can be listed without reading other data. Its sort key is the id. In a home other than
 * 0, bucket and partition key are those of ../ring/txn_homes.h. Its value, where BARRED means
 * aborted:
 *
 *     BARRED      u8 1, u64 bar, u64 forgotten
 *     COMMITTED   u8 2, u64 epoch, and for each intent:
 *                 u8 place % 256, u32 bucket, u64 origin's hlc and actor, u16 two lengths, two
 *                 strings. The two highest bits of the first length are place / 256
 *     CLOSED      u8 3
 *
 * The strings are the partition key and the sort key. A key in a bucket with its own partitions may
 * be pinned, and must not reach other nodes' disks. For such a key they are the bounds of its
 * partition, which appear in every ring anyway. Numbers are little-endian. Only COMMITTED has no
 * expiry time.
 */
#ifndef QUOIT_CORE_TXN_DECISION_H
#define QUOIT_CORE_TXN_DECISION_H

#include "proto/wire/decision_list.h"

#define DECISION_KEY_BYTES (DECISION_LIST_BYTES + WIRE_ID_BYTES)
/* The longest value without its intents. */
#define DECISION_HEAD_BYTES 17u
/* Any place that is read is below this. */
#define DECISION_PLACES 1024u

enum decision_kind {
    DECISION_NONE,
    DECISION_BARRED,
    DECISION_COMMITTED,
    DECISION_CLOSED /* committed, and all its intents are gone */
};

struct decision {
    enum decision_kind kind;
    uint64_t bar;         /* BARRED: no attempt with a lower mark commits */
    uint64_t forgotten;   /* BARRED: a decision stamped up to this hlc may have expired before */
    uint64_t epoch;       /* COMMITTED: a ring that knew the areas of all intents */
    struct slice intents; /* COMMITTED: read them with decision_next */
};

struct decision_intent {
    uint32_t place, bucket;
    struct version origin;
    struct slice first, second; /* the key, or with bucket_is_own the bounds: low and high */
};

struct key decision_key(const struct wire_id *id, uint32_t home, uint8_t bytes[DECISION_KEY_BYTES]);

/* The kind is NONE if the value is no decision. */
struct decision decision_read(struct slice value);
/* Takes the next intent off the front. False: none is left. */
bool decision_next(struct slice *intents, struct decision_intent *ret);
/* True if the decision commits the intent with this place and origin. */
bool decision_lists(const struct decision *decision, uint32_t place, struct version origin);
/* True if one of the attempts with marks from `first_mark` on may have committed, although the
 * decision says BARRED. */
static inline bool decision_may_have_expired(const struct decision *decision, uint64_t first_mark)
{
    return decision->forgotten > first_mark;
}

/* Each returns the end of what it has written. decision_write leaves out the intents. */
uint8_t *decision_write(const struct decision *decision, uint8_t to[DECISION_HEAD_BYTES]);
size_t decision_intent_bytes(const struct decision_intent *intent);
uint8_t *decision_write_intent(const struct decision_intent *intent, uint8_t *to);

#endif
