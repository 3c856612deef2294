/* identity: what a certificate says of its holder, once its chain has been checked.
 *
 * A certificate names its holder by one URI among its subject alternative names:
 *
 *     quoit://node/CLUSTER/NAME     CLUSTER: the cluster's id, 32 hexadecimal digits
 *     quoit://user/NAME
 *
 * NAME is percent-encoded where a URI needs it. The common name is for people and is never read:
 * an authority that serves other systems too must not make users of quoit by accident.
 */
#ifndef QUOIT_PROTO_IDENTITY_H
#define QUOIT_PROTO_IDENTITY_H

#include "proto/limits.h"
#include "proto/wire_ring.h"

/* A fingerprint is the SHA-256 of a public key (its SubjectPublicKeyInfo). That of a whole
 * certificate would not do: anybody can write an ECDSA signature in a second valid form. */
#define FINGERPRINT_BYTES 32u

struct fingerprint {
    uint8_t b[FINGERPRINT_BYTES];
};

static inline bool fingerprint_equal(const struct fingerprint *a, const struct fingerprint *b)
{
    return memcmp(a->b, b->b, FINGERPRINT_BYTES) == 0;
}

enum identity_kind {
    IDENTITY_NONE = 0, /* no certificate was shown */
    IDENTITY_NODE,
    IDENTITY_USER,
    IDENTITY_OTHER /* a valid certificate with no URI of quoit, a malformed one, or several */
};

struct identity {
    enum identity_kind kind;
    char name[LIMIT_NAME_BYTES + 1]; /* NODE, USER: printable ASCII without blanks */
    struct wire_id cluster;          /* NODE */
    struct fingerprint key;
    struct fingerprint authority; /* the trusted key in which its chain ends */
    uint64_t expires_ms;          /* since 1970: the earliest end of a certificate in its chain */
};

#endif
