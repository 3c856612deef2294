/* txn_id_text: encodes a transaction id, with the marks of its attempts in doubt, as text. The
 * public API calls this text a `ticket`. Pure.
 *
 *     16  id
 *      8  doubt_first, big-endian
 *      8  doubt_last
 *      3  hash of the user name
 *      2  hash of the cluster id
 *      3  hash of these bytes, to detect typos
 *
 * If the transaction has a home other than 0, that is the id's last byte, and the last hash is
 * inverted. So a release that knows no homes rejects the text, and never asks the wrong record.
 *
 * A node looks the transaction up among those of the requesting user in its own cluster, and would
 * tell anyone else that it was not committed. So the library lets only the original sender query
 * it.
 *
 * Each character encodes five bits, using digits and lowercase letters except i, l, o and u. So a
 * shell treats the text as one word, and it never looks like an option. Uppercase letters are
 * accepted too.
 */
#ifndef QUOIT_CLIENT_TXN_ID_TEXT_H
#define QUOIT_CLIENT_TXN_ID_TEXT_H

#include "proto/wire/wire.h"

#define TXN_ID_CHARS 64u

struct txn_id_sender {
    uint32_t user;
    uint32_t cluster; /* 0: no node had told it */
};

struct txn_id {
    struct wire_id id;
    uint64_t doubt_first, doubt_last;
    struct txn_id_sender sender;
    uint32_t home; /* `id` comes from txn_id_in_home */
};

/* Makes a random id into one for a transaction with this home. */
struct wire_id txn_id_in_home(struct wire_id id, uint32_t home);

/* `user` is empty where nobody logs in; `cluster` is zero if it is not known. */
struct txn_id_sender txn_id_sender_of(struct slice user, const struct wire_id *cluster);
void txn_id_write(const struct txn_id *txn_id, char ret[TXN_ID_CHARS + 1]);
/* False: txn_id_write has not made this text. */
bool txn_id_read(const char *text, struct txn_id *ret);

#endif
