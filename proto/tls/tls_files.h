/* tls_files: the certificate directory of a node or a client, with hot reloading. Thread-safe.
 *
 *     ca.crt     the trusted CAs: one or more certificates
 *     tls.crt    the node's or user's certificate, followed by any intermediates
 *     tls.key    its private key
 *     ca.crl     optional: the CAs' revocation lists
 *
 * All are PEM, and have the names that Kubernetes uses. A client that logs in by password needs
 * only ca.crt. tls_files_look reloads the files when they have changed; if the new ones are
 * unusable, the old ones stay in effect.
 */
#ifndef QUOIT_PROTO_TLS_FILES_H
#define QUOIT_PROTO_TLS_FILES_H

#include "proto/wire/cert_identity.h"

#define TLS_FILE_AUTHORITY "ca.crt"
#define TLS_FILE_CERTIFICATE "tls.crt"
#define TLS_FILE_KEY "tls.key"
#define TLS_FILE_REVOKED "ca.crl"

#define TLS_WHY_BYTES 400u

enum tls_holder {
    TLS_OF_NODE = 1, /* needs a node's certificate; accepts and dials */
    TLS_OF_CLIENT    /* has a user's certificate or none; dials */
};

struct tls_files;

/* 0, -ERR_NO_MEMORY, or -ERR_CONFIG with a sentence that names the file and what to do. Instead
 * -ERR_CLOCK, if a node's certificate is not valid yet. */
int tls_files_open(const char *dir, enum tls_holder holder, struct tls_files **ret,
                   char why[TLS_WHY_BYTES]);
/* For a machine that has no files yet: dials without a certificate, and trusts only the CA
 * with this key, which it asks the node to show. 0 or -ERR_NO_MEMORY. */
int tls_files_pin(const struct fingerprint *authority, struct tls_files **ret);
/* Its sessions may live on. Accepts NULL. */
void tls_files_close(struct tls_files *f);

enum tls_look {
    TLS_LOOK_SAME = 0,
    TLS_LOOK_TAKEN, /* new sessions use the new files */
    TLS_LOOK_KEPT   /* the files have changed and cannot be used: see why. Told once per change */
};

/* A node's new certificate must have the name and cluster of the old one. Reads the files, which
 * takes some 50 us if they are the same and a few ms if not. */
enum tls_look tls_files_look(struct tls_files *f, char why[TLS_WHY_BYTES]);
/* Grows with each TLS_LOOK_TAKEN; from 1. Costs one atomic load. */
uint64_t tls_files_generation(const struct tls_files *f);

struct tls_state {
    struct identity self;          /* IDENTITY_NONE: a client without a certificate */
    uint64_t authority_expires_ms; /* of the CA in which its own chain ends */
    bool ends_with_authority;      /* self.expires_ms is the end of a CA in that chain */
    bool needs_1_3;                /* this machine's settings of OpenSSL allow no TLS 1.2 */
    bool is_stale;                 /* the files on disk could not be used */
};

void tls_files_state(struct tls_files *f, struct tls_state *ret);
/* True if the holder's own certificate names this host, as a dialler would demand. */
bool tls_files_names_host(struct tls_files *f, const char *host);

/* For another TLS library: appends the files in force, as PEM. 0 or -ERR_NO_MEMORY. */
int tls_files_pem(struct tls_files *f, struct buf *ret_chain, struct buf *ret_key,
                  struct buf *ret_authorities);
/* For another TLS library: checks a client's chain (DER, the holder's first) as a handshake here
 * would. 0, -ERR_NO_MEMORY, or -ERR_TLS with a sentence. */
int tls_files_verify(struct tls_files *f, const struct slice *chain, size_t n, struct identity *ret,
                     char why[TLS_WHY_BYTES]);

#endif
