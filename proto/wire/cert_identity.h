/* cert_identity: the node or user that a certificate identifies, once its chain has been verified.
 *
 * The subject is identified by one URI among the subject alternative names:
 *
 *     quoit://node/CLUSTER/NAME     CLUSTER: the cluster's id, 32 hexadecimal digits
 *     quoit://user/NAME
 *
 * NAME is percent-encoded where a URI requires it. The common name is informational and is never
 * read: a CA that also serves other systems must not create quoit users by accident.
 */
#ifndef QUOIT_PROTO_WIRE_CERT_IDENTITY_H
#define QUOIT_PROTO_WIRE_CERT_IDENTITY_H

#include "proto/base/limits.h"
#include "proto/wire/wire_ring.h"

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

/* Room for the longest URI: a node's, with every byte of the name percent-encoded. */
#define IDENTITY_URI_BYTES                                                                         \
    (sizeof("quoit://node//") + 2 * (size_t)WIRE_ID_BYTES + 3 * (size_t)LIMIT_NAME_BYTES)
#define IDENTITY_CLUSTER_TEXT_BYTES (2 * (size_t)WIRE_ID_BYTES + 1)

/* 1 to LIMIT_NAME_BYTES of printable ASCII without blanks. */
bool identity_name_is_valid(struct slice name);
/* Writes the URI of a node or a user with a valid name. Reads kind, name and cluster. */
void identity_uri(const struct identity *who, char ret[IDENTITY_URI_BYTES]);
/* Whether the URI has quoit's scheme, well-formed or not. */
bool identity_uri_is_ours(struct slice uri);
/* Sets kind, name and cluster, and zeroes the rest. False: malformed; *ret is untouched. */
bool identity_from_uri(struct slice uri, struct identity *ret);
void identity_cluster_text(const struct wire_id *cluster, char ret[IDENTITY_CLUSTER_TEXT_BYTES]);

#endif
