/* intent: a write intent: the provisional record with which a transaction locks a key
 * (../txn/README.md). Pure.
 *
 * It holds the key's state before and after the transaction. Its origin identifies it, and becomes
 * the version of the new value. Its request id is that of the coordinator's pass.
 *
 *      0  16   the transaction id            56  u64  expiry time before
 *     16  u64  the attempt's mark            64  u64  expiry time after
 *     24  u56  time_ms; u8 place / 256       72  u24  length of the value before; u8 home
 *     32  u64  origin before: hlc, actor     76  u8   place % 256
 *     48  u64  request id before             77  u8   1 had a value, 2 changes, 4 deletes,
 *     78       value before; value after              8 keeps the value, which is stored once;
 *                                                   bits 4, 5 the type before, 6, 7 after
 *
 * Numbers are little-endian.
 */
#ifndef QUOIT_CORE_INTENT_H
#define QUOIT_CORE_INTENT_H

#include "proto/wire/wire.h"

struct ring;

struct intent {
    struct wire_id id;
    uint64_t mark;
    uint64_t time_ms; /* by which the items were judged */
    uint32_t place;   /* of the key among the transaction's keys */
    uint32_t home;    /* of its decision (../ring/txn_homes.h) */
    bool changes;     /* false: the key is only held, and `after` means nothing */
    /* An absent key is a tombstone. Neither has a version, and `after` has no origin. */
    struct state before, after;
};

size_t intent_bytes(const struct intent *intent);
/* Writes the value of the record, which has intent_bytes. */
void intent_write(const struct intent *intent, uint8_t *to);
/* The record has at least STATE_INTENT_BYTES of its value. The result borrows from it. A value that
 * was cut to its head gives empty values. */
struct intent intent_read(const struct state *record);
/* The state that the record gives way to, under the record's version. */
struct state intent_outcome(const struct state *record, bool is_committed);
/* True for an intent whose home this ring lacks. A node must not store it: if `quoitd recover` went
 * on from this ring, nobody could resolve it (D3 in ../txn/README.md). Takes any record. */
bool intent_lacks_home(const struct state *record, const struct ring *ring);

#endif
