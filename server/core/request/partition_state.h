/* partition_state: handles requests for keys in a bucket with its own partitions
 * (proto/order_key.h).
 *
 * Such a key's partition may not exist, may not accept writes yet, or may end during the request:
 *
 *   closed   No partition covers the key. It reads as absent and can be deleted, without asking
 *            any slot, but from level 6 on after asking the voters. Other writes are refused,
 *            or open their period of a time bucket (period_demand.h).
 *   trashed  Closed to clients, who cannot delete it either (../ring/trash.h).
 *   dropping Nodes with an older ring may still serve the key (../ring/drop_fence.h). Only a read
 *            at `one` is answered.
 *   waiting  The partition accepts no write yet. From level 6 on it waits for a drop. At level 5 it
 *            waits for all members, because one that lacks it would still answer "absent".
 *   cut      The partition was split or merged: new slots on the same nodes have the same
 *            records, under the same hash token. A read restarts. A write is sent to them with
 *            its existing version. Replies from the old slots never count together with theirs.
 *   moved    The partition was dropped, and another may cover the key by now. A read restarts. A
 *            write that was already sent never follows the key: it may have been read and then
 *            dropped, and would reappear.
 *
 * Scans have their own rules, and strong keys have additional ones (../strong/route.c). Private to
 * server/core.
 */
#ifndef QUOIT_CORE_PARTITION_STATE_H
#define QUOIT_CORE_PARTITION_STATE_H

#include "server/core/request/op.h"
#include "server/core/ring/trash.h"

#define PARTITION_STATE_DROPPING                                                                   \
    "these keys are being dropped, and a majority of their replicas has yet to confirm that: try " \
    "again. If this lasts, `quoit admin status` names the nodes"

/* For an operation that has met closed keys. True: it waits for the voters (epoch_read.h), and
 * then begins again, or is routed again. False: partition_state_closed_refusal has the answer. */
bool partition_state_asks_voters(struct worker *w, struct op *op);
/* True if the operation must not be answered, because some of these order keys are being dropped;
 * or its own key, by its place. */
bool partition_state_is_dropping(const struct worker *w, const struct op *op,
                                 struct order_span keys);
bool partition_state_key_is_dropping(const struct worker *w, const struct op *op);
/* 0 if this node may say that a closed interval is empty. Otherwise an error that may be retried:
 * its ring may be out of date. client_epoch: of the newest ring that the client knows of, or 0. */
int partition_state_closed_refusal(const struct worker *w, const struct op *op,
                                   uint64_t client_epoch);
/* The sentence for that error; static. */
const char *partition_state_closed_text(int err);

/* True if the operation reaches records in the trash. A leader leaves that check to the sender. */
bool partition_state_enters_trash(const struct op *op);
/* The place of the operation's key; closed if it is in the trash, and the operation is kept out. */
struct ring_place partition_state_locate(const struct worker *w, const struct op *op);

static inline bool op_is_own(const struct op *op)
{
    return bucket_is_own(op->key.bucket) && op->kind != OP_SCAN;
}

/* The rest is for operations with op_is_own. */

/* What has become of the key's row since the operation took its place from a ring. */
enum partition_state_change {
    PARTITION_STATE_SAME,
    PARTITION_STATE_CUT,
    PARTITION_STATE_MOVED
};

/* What an operation needs of a closed key. */
enum partition_state_need {
    PARTITION_STATE_NEEDS_NOTHING, /* a get or a delete */
    PARTITION_STATE_NEEDS_SLOTS,   /* a transaction that reads or deletes it */
    PARTITION_STATE_NEEDS_ROOM     /* a write that stores a value */
};

enum partition_state_change partition_state_change_of(const struct worker *w, const struct op *op);
/* The same, and takes the key's place from the ring, which may be RING_CLOSED. */
enum partition_state_change partition_state_relocate(const struct worker *w, struct op *op);
/* Why the operation cannot be carried out at its place, which is closed or waits. Code 0: it is
 * closed, and the key counts as absent. The text lasts until the next step. */
struct wire_error partition_state_error(struct worker *w, const struct op *op,
                                        enum partition_state_need need, struct effects *out);
/* For an operation that has asked no slot. False: it has ended, waits, or is now ../strong/'s. */
bool partition_state_begins(struct worker *w, struct op *op, struct effects *out);
/* For one that may have asked slots, before it takes over a new ring. False: it has ended. */
bool partition_state_goes_on(struct worker *w, struct op *op, struct effects *out);

#endif
