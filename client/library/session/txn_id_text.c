/* txn_id_text: see txn_id_text.h. */
#include "client/library/session/txn_id_text.h"

#include <assert.h>

#include "proto/base/bytes.h"
#include "proto/base/fnv.h"

#define HOME_AT (WIRE_ID_BYTES - 1u)
#define FIRST_AT WIRE_ID_BYTES
#define LAST_AT (FIRST_AT + 8u)
#define USER_AT (LAST_AT + 8u)
#define USER_BYTES 3u
#define CLUSTER_AT (USER_AT + USER_BYTES)
#define CLUSTER_BYTES 2u
#define HASH_AT (CLUSTER_AT + CLUSTER_BYTES)
#define HASH_BYTES 3u
#define TXN_ID_BYTES (HASH_AT + HASH_BYTES)
#define CHAR_BITS 5u

static_assert(TXN_ID_BYTES * 8 == TXN_ID_CHARS * CHAR_BITS, "no bit is left over");

static const char digits[] = "0123456789abcdefghjkmnpqrstvwxyz";

/* A number of n bytes, and never 0. */
static uint32_t hash_of(struct slice bytes, unsigned n)
{
    return 1 + fnv_hash(FNV_BASIS, bytes) % ((1u << 8 * n) - 1);
}

static uint32_t checksum_of(const uint8_t *bytes, bool has_home)
{
    uint32_t hash = hash_of(slice_of(bytes, HASH_AT), HASH_BYTES);

    return has_home ? hash ^ ((1u << 8 * HASH_BYTES) - 1) : hash;
}

struct wire_id txn_id_in_home(struct wire_id id, uint32_t home)
{
    if (home)
        id.b[HOME_AT] = (uint8_t)home;
    return id;
}

struct txn_id_sender txn_id_sender_of(struct slice user, const struct wire_id *cluster)
{
    struct txn_id_sender sender = {.user = hash_of(user, USER_BYTES)};

    if (!wire_id_is_zero(cluster))
        sender.cluster = hash_of(slice_of(cluster->b, WIRE_ID_BYTES), CLUSTER_BYTES);
    return sender;
}

void txn_id_write(const struct txn_id *txn_id, char ret[TXN_ID_CHARS + 1])
{
    uint8_t bytes[TXN_ID_BYTES];
    uint32_t bits = 0, n_bits = 0;

    memcpy(bytes, txn_id->id.b, WIRE_ID_BYTES);
    bytes_put_be(bytes + FIRST_AT, txn_id->doubt_first, 8);
    bytes_put_be(bytes + LAST_AT, txn_id->doubt_last, 8);
    bytes_put_be(bytes + USER_AT, txn_id->sender.user, USER_BYTES);
    bytes_put_be(bytes + CLUSTER_AT, txn_id->sender.cluster, CLUSTER_BYTES);
    bytes_put_be(bytes + HASH_AT, checksum_of(bytes, txn_id->home != 0), HASH_BYTES);
    for (size_t i = 0; i < TXN_ID_BYTES; i++) {
        bits = (bits & 0xffu) << 8 | bytes[i];
        for (n_bits += 8; n_bits >= CHAR_BITS; n_bits -= CHAR_BITS)
            *ret++ = digits[bits >> (n_bits - CHAR_BITS) & ((1u << CHAR_BITS) - 1)];
    }
    *ret = '\0';
}

bool txn_id_read(const char *text, struct txn_id *ret)
{
    uint8_t bytes[TXN_ID_BYTES] = {0}, *to = bytes;
    uint32_t bits = 0, n_bits = 0;
    uint64_t checksum;
    struct txn_id t;

    if (!text || strnlen(text, TXN_ID_CHARS + 1) != TXN_ID_CHARS)
        return false;
    for (; *text; text++) {
        const char *at = strchr(digits, *text >= 'A' && *text <= 'Z' ? *text - 'A' + 'a' : *text);

        if (!at)
            return false;
        bits = (bits & 0xffu) << CHAR_BITS | (uint32_t)(at - digits);
        n_bits += CHAR_BITS;
        if (n_bits >= 8) {
            n_bits -= 8;
            *to++ = (uint8_t)(bits >> n_bits);
        }
    }
    memcpy(t.id.b, bytes, WIRE_ID_BYTES);
    t.doubt_first = bytes_get_be(bytes + FIRST_AT, 8);
    t.doubt_last = bytes_get_be(bytes + LAST_AT, 8);
    t.sender.user = (uint32_t)bytes_get_be(bytes + USER_AT, USER_BYTES);
    t.sender.cluster = (uint32_t)bytes_get_be(bytes + CLUSTER_AT, CLUSTER_BYTES);
    checksum = bytes_get_be(bytes + HASH_AT, HASH_BYTES);
    t.home = checksum == checksum_of(bytes, true) ? bytes[HOME_AT] : 0;
    if (checksum != checksum_of(bytes, t.home != 0) || wire_id_is_zero(&t.id) ||
        t.doubt_first == 0 || t.doubt_first > t.doubt_last)
        return false;
    *ret = t;
    return true;
}
