/* join_token: the join token, a line of text that lets a new machine join a cluster; and the
 * encrypted *parcel* that the cluster holds for that machine.
 *
 *     secret --HMAC "proof"--> proof --SHA-256--> lock     the cluster keeps the lock
 *            --HMAC "parcel"-> key of the parcel           no node can derive it from the proof
 *
 * The parcel contains the new node's certificate directory. The machine presents the proof to a
 * member, receives the parcel once, and decrypts it. The rest of the token is not secret: it says
 * which nodes to contact, and which CAs to trust.
 *
 * The text is "quoit-join-1." followed by unpadded base64url of:
 *
 *     cluster (16)  made_ms (8)  n (1), n fingerprints  name  host  n (1), n x (client, peer)
 *     secret (32)  the first 4 bytes of the SHA-256 of all before
 *
 * Numbers are big-endian, and a string is preceded by a two-byte length. The secret comes last, so
 * that an error message that quotes the start of a misplaced token does not reveal it.
 */
#ifndef QUOIT_PROTO_TLS_JOIN_TOKEN_H
#define QUOIT_PROTO_TLS_JOIN_TOKEN_H

#include "proto/base/address.h"
#include "proto/wire/wire_access.h"

#define JOIN_TOKEN_PREFIX "quoit-join-"
#define JOIN_TOKEN_AUTHORITIES_MAX 4u /* two chains of two, during a change of the CA */
#define JOIN_TOKEN_MEMBERS_MAX 3u     /* that were up when it was made; one is enough */
#define JOIN_TOKEN_TEXT_BYTES 4096u   /* room for the longest one and its NUL */

struct join_token {
    struct wire_id cluster;
    uint64_t made_ms; /* since 1970, by the maker's clock; the cluster decides when it ends */
    struct fingerprint authorities[JOIN_TOKEN_AUTHORITIES_MAX];
    size_t n_authorities;               /* 1 at least */
    char name[LIMIT_NAME_BYTES + 1];    /* of the new node */
    char host[LIMIT_ADDRESS_BYTES + 1]; /* the first one in its certificate */
    struct {
        struct address client, peer;
    } members[JOIN_TOKEN_MEMBERS_MAX];
    size_t n_members; /* 1 at least */
    uint8_t secret[ACCESS_SECRET_BYTES];
};

/* 0 or -ERR_NO_MEMORY. */
int join_token_write(const struct join_token *token, char ret[JOIN_TOKEN_TEXT_BYTES]);
/* Skips a byte order mark, and blanks and line ends anywhere. Returns NULL, or a static sentence
 * that says what is wrong and what to do; *ret is wiped then. */
const char *join_token_read(struct slice text, struct join_token *ret);

/* Both return 0 or -ERR_NO_MEMORY. */
int join_token_proof(const struct join_token *token, uint8_t ret[ACCESS_SECRET_BYTES]);
int join_token_lock(const struct join_token *token, uint8_t ret[ACCESS_SECRET_BYTES]);

/* The bytes of ca.crt, tls.crt and tls.key. */
struct join_parcel {
    struct slice authorities, chain, key;
};

/* Fills the empty *ret. 0, -ERR_NO_MEMORY, -ERR_IO, or -ERR_VALUE_TOO_LARGE: the sealed parcel
 * would have more than ACCESS_PARCEL_BYTES_MAX. */
int join_parcel_seal(const struct join_token *token, const struct join_parcel *parcel,
                     struct buf *ret);
/* *ret points into `plain`, which the caller wipes. 0, -ERR_NO_MEMORY, or -ERR_BAD_REQUEST: it was
 * not sealed with this token. */
int join_parcel_open(const struct join_token *token, struct slice sealed,
                     uint8_t plain[ACCESS_PARCEL_BYTES_MAX], struct join_parcel *ret);

#endif
