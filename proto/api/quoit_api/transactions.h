/* Part of quoit.h: several keys of strong buckets in one step. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- transactions -------------------------------------------------------------------------- */

/* A transaction is a list of items on keys of any strong buckets. If every condition holds, all
 * items take effect at one instant between the call and its result; otherwise none does. Items of
 * one key apply in order. It needs cluster level 5.
 *
 * It always runs at quorum, whatever the handle's consistency is; options that ask for QUOIT_ONE or
 * QUOIT_ALL are refused. The library sends it again by itself after a lost answer or a lost race
 * with another transaction, and it takes effect once at most.
 *
 * It goes to the leader of its first written key, and keeps waiting for a slow node that answers
 * pings, since it may be queued behind another transaction. Unlike with a single write, the
 * writes of others never hide its outcome. Its `ticket` is the transaction id: 64 letters and
 * digits. */

#define QUOIT_TXN_ITEMS_MAX 100u        /* at any cluster level */
#define QUOIT_TXN_LARGE_ITEMS_MAX 1000u /* from cluster level 7 on. Since 0.5.0 */
#define QUOIT_TXN_BYTES_MAX (4u << 20)  /* values and if_values sent; and again the values read */
#define QUOIT_TICKET_BYTES 80u          /* room for a ticket and its final 0 */
#define QUOIT_TICKET_MS 600000u         /* time for which a ticket can be asked about */
#define QUOIT_NO_ITEM SIZE_MAX

/* Passed in arrays and without a size field, so its size and layout are fixed. New options of an
 * item belong in struct quoit_update, which can grow. */
struct quoit_item {
    uint32_t bucket; /* from quoit_bucket_id; 0: that of the options */
    const void *key;
    size_t key_len;
    const void *sort_key;
    size_t sort_key_len;
    const struct quoit_update *update; /* also QUOIT_UPDATE_GET or _CHECK; NULL: a plain get */
};

/* What quoit_update, or quoit_get, would have told about the item. Its size is fixed too. */
struct quoit_item_result {
    const void *value; /* GET: the value; ADD: the sum; or as gives_old or gives_new asks */
    size_t value_len;
    struct quoit_version version;
    uint64_t expires_ms, ttl_ms; /* as in struct quoit_expiry */
    /* The key had a value before this item; of a get: it was found. A PUT that does not look at its
     * key may not know it. A DEL by a user who may not read the key gets
     * QUOIT_EXISTED_NOT_KNOWN, or QUOIT_EXISTED_NO from a cluster below level 7. */
    enum quoit_existed existed;
};

/* Written whenever a transaction ends, also after a failure. */
struct quoit_txn {
    size_t size; /* sizeof(struct quoit_txn), set by the program */
    /* After 0: one for each item. After QUOIT_CONFLICT: one, of the refused item, without a value.
     * Otherwise none. Borrowed, like the bytes of a struct quoit_result. */
    const struct quoit_item_result *results;
    size_t n_results;
    size_t item; /* index of the item that was refused, or that a failure is about; QUOIT_NO_ITEM */
    /* Letters and digits for quoit_txn_outcome; "" if it only reads, or was never sent. */
    char ticket[QUOIT_TICKET_BYTES];
    const char *text; /* why quoit_txn_async has refused it at once; else "". Borrowed */
};

/* Runs a transaction. *told is written before the callback runs, so it must stay valid until then;
 * it may be NULL. The options' sort key is not used.
 *
 * 0: done.
 * QUOIT_DONE_BEFORE: done too, but the answer was lost, and with it the results.
 * QUOIT_CONFLICT: the condition of told->item does not hold, or its EXPIRE or PATCH finds no key.
 * Nothing was written.
 * -QUOIT_ERR_UNKNOWN_OUTCOME: it was sent, and no node has told its fate before the timeout or a
 * stop. All of it or nothing is written: ask with told->ticket. One that only reads never ends so.
 * Any other failure means that nothing was written. If it is about one item, told->item and the
 * text name it; the text counts from 1.
 * -QUOIT_ERR_NOT_STRONG, -QUOIT_ERR_NOT_NUMBER, -QUOIT_ERR_OVERFLOW: as of quoit_update.
 * -QUOIT_ERR_WRONG_TYPE: a GET has met a hash or set; or as of quoit_update.
 * -QUOIT_ERR_OVERLOADED: other transactions held its keys until the timeout.
 * -QUOIT_ERR_LEVEL_LOW, -QUOIT_ERR_UNSUPPORTED: the cluster or the node is too old; see the text.
 * -QUOIT_ERR_VALUE_TOO_LARGE: more than QUOIT_TXN_BYTES_MAX.
 * -QUOIT_ERR_BAD_REQUEST: no items, more than QUOIT_TXN_LARGE_ITEMS_MAX, or a wrong update or size.
 * A node of 0.4.0 or earlier also gives it for more than QUOIT_TXN_ITEMS_MAX. */
QUOIT_API int quoit_txn_async(struct quoit *q, const struct quoit_item *items, size_t n_items,
                              struct quoit_txn *told, const struct quoit_options *options,
                              quoit_callback callback, void *ctx);
QUOIT_API int quoit_txn(struct quoit *q, const struct quoit_item *items, size_t n_items,
                        struct quoit_txn *told, const struct quoit_options *options,
                        struct quoit_result *ret);

/* Finds out what has become of the transaction of a ticket. If it has not taken effect yet, it
 * never will after this. Any handle of the same user may ask, any number of times, for
 * QUOIT_TICKET_MS.
 *
 * 0: it was done.
 * QUOIT_NOT_DONE: nothing was written; it is safe to run it again.
 * -QUOIT_ERR_UNKNOWN_OUTCOME: the ticket is too old, or no majority has answered; see the text.
 * -QUOIT_ERR_DENIED, -QUOIT_ERR_WRONG_CLUSTER: another user has sent it, or to another cluster.
 * -QUOIT_ERR_BAD_REQUEST: the text is no ticket, or has a typing mistake.
 * Any other failure tells nothing about the transaction: ask again. */
QUOIT_API int quoit_txn_outcome_async(struct quoit *q, const char *ticket,
                                      const struct quoit_options *options, quoit_callback callback,
                                      void *ctx);
QUOIT_API int quoit_txn_outcome(struct quoit *q, const char *ticket,
                                const struct quoit_options *options, struct quoit_result *ret);

/* ---- read, decide, write ------------------------------------------------------------------- */

/* The part of quoit_transact that keeps it from starving, for programs and bindings that have a
 * retry loop of their own. Since 0.4.0. `reservation` is a new random number for each run; with 0
 * this is quoit_txn.
 *
 * Items that only read: waits its turn at their keys, and reserves them for lease_ms, at most for a
 * second. Other writers wait meanwhile; readers do not. With lease_ms 0 it releases them. Nothing
 * is read, so there are no results, and keys that the user may not write are left out.
 * -QUOIT_ERR_LEVEL_LOW, -QUOIT_ERR_UNSUPPORTED: the cluster is below level 6, or no key was left.
 *
 * Items that write: as quoit_txn, but it passes the reservation, which ends at the written keys.
 * A reservation may be lost at any time, so the items still need their conditions. */
QUOIT_API int quoit_txn_reserved_async(struct quoit *q, const struct quoit_item *items,
                                       size_t n_items, uint64_t reservation, uint32_t lease_ms,
                                       struct quoit_txn *told, const struct quoit_options *options,
                                       quoit_callback callback, void *ctx);
QUOIT_API int quoit_txn_reserved(struct quoit *q, const struct quoit_item *items, size_t n_items,
                                 uint64_t reservation, uint32_t lease_ms, struct quoit_txn *told,
                                 const struct quoit_options *options, struct quoit_result *ret);

/* One run of a body. Valid until the body returns. */
struct quoit_tx;

/* Reads with quoit_tx_get, collects writes with quoit_tx_update, and returns 0 to commit them. Any
 * other number aborts: QUOIT_ABORTED, a failure, or a number of the program's own. It may run many
 * times, so it should have no other effects. Its reads may not fit together; such a run is void. */
typedef int (*quoit_tx_body)(struct quoit_tx *tx, void *ctx);

/* Runs `body`, and commits its updates on the condition that each key that it has read is
 * unchanged. If one has changed, it pauses and runs `body` again. The reads of a body that writes
 * nothing, or that aborts, are checked in the same way. The timeout is for all runs together, but a
 * commit that begins late still gets a second. Keys read and updates together are at most
 * QUOIT_TXN_LARGE_ITEMS_MAX; a key that is read and written counts once, unless its first update is
 * an EXPIRE or PATCH or has a condition. Blocks. `told` gets no results; its `item` counts the
 * updates of the last run.
 *
 * 0: the last run has taken effect, at one instant.
 * What the body has returned: it has aborted, on reads that fit together. Nothing was written.
 * QUOIT_CONFLICT: the condition of the body's own update told->item does not hold.
 * -QUOIT_ERR_DEADLINE: others kept changing the keys. Nothing was written.
 * -QUOIT_ERR_UNKNOWN_OUTCOME: with the ticket of the last run. Other failures as of quoit_txn.
 *
 * The first two runs lock no key. Each later one reserves the keys of the run before it, so
 * contending bodies and plain writes take turns. Its lease doubles from 50 ms to a second, and a
 * longer body can starve. Where reservations are refused, the pause between runs is random, with a
 * bound that doubles from 4 to 128 ms. A single read needs no check. */
QUOIT_API int quoit_transact(struct quoit *q, quoit_tx_body body, void *ctx, struct quoit_txn *told,
                             const struct quoit_options *options, struct quoit_result *ret);

/* Of the options, these two use only the sort key and the bucket (0: that of quoit_transact). After
 * a failure of either, the run ends with that failure, whatever the body returns.
 *
 * quoit_tx_get returns 0, QUOIT_NOT_FOUND or a failure. A key is read once in a run, at quorum; the
 * result shows it after the run's own puts, deletes, adds and patches so far, and then has no
 * version and no expiry. Its bytes are valid until the body returns. quoit_tx_update copies its
 * arguments and sends nothing. */
QUOIT_API int quoit_tx_get(struct quoit_tx *tx, const void *key, size_t key_len,
                           const struct quoit_options *options, struct quoit_result *ret);
QUOIT_API int quoit_tx_update(struct quoit_tx *tx, const void *key, size_t key_len,
                              const struct quoit_update *update,
                              const struct quoit_options *options);
