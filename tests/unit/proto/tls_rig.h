/* tls_rig: authorities, certificates and folders, made in memory as somebody's own authority would,
 * and two sessions that talk to each other. It aborts when it fails, so the fuzzer can use it. */
#ifndef QUOIT_TESTS_TLS_RIG_H
#define QUOIT_TESTS_TLS_RIG_H

#include "proto/tls/tls_session.h"
#include <openssl/x509.h>

#define RIG_CLUSTER "000102030405060708090a0b0c0d0e0f"
#define RIG_OTHER_CLUSTER "ffffffffffffffffffffffffffffffff"
#define RIG_DAY_S 86400L

struct rig_cert {
    X509 *cert;
    EVP_PKEY *key;
    const struct rig_cert *issuer; /* NULL: self-signed */
};

struct rig_spec {
    const char *names;     /* alternative names, as openssl.cnf has them; NULL: an authority */
    const char *usage;     /* NULL: serverAuth and clientAuth; for an authority, any */
    long begins_s, ends_s; /* from now; both 0: from yesterday, for a year */
    unsigned rsa_bits;     /* 0: P-256 */
    const char *subject;   /* the common name; NULL: by its place in the chain */
    const char *limits;    /* name constraints of an authority; NULL: none */
};

/* What the functions below return lives until rig_end, which also removes the folders. */
int rig_end(void **state);

/* All authorities of one depth have the same common name. */
const struct rig_cert *rig_cert(const struct rig_cert *issuer, struct rig_spec spec);
const struct rig_cert *rig_authority(void);
/* Of RIG_CLUSTER, for the hosts db.example, 127.0.0.1 and ::1. */
const struct rig_cert *rig_node(const struct rig_cert *issuer, const char *name);
const struct rig_cert *rig_user(const struct rig_cert *issuer, const char *name);

/* PEM texts. rig_pem has the intermediate authorities too. */
const char *rig_pem(const struct rig_cert *c);
const char *rig_key_pem(const struct rig_cert *c, const char *passphrase);
/* A list that was due to be replaced yesterday. */
const char *rig_crl_pem(const struct rig_cert *issuer, const struct rig_cert *revoked);
const char *rig_text(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* text NULL: removes the file. */
void rig_write(const char *dir, const char *name, const char *text);
/* A new folder. holder, trusted: NULL leaves those files out. */
const char *rig_folder(const struct rig_cert *holder, const struct rig_cert *trusted);
struct tls_files *rig_open(const char *dir, enum tls_holder holder);

struct rig_side {
    struct tls_session *session;
    struct buf heard; /* from the other side, not consumed */
    int rc;           /* of the handshake, or of the first read */
};

struct rig_talk {
    struct rig_side dialler, acceptor;
};

void rig_talk_init(struct rig_talk *t, struct tls_files *dials, const struct tls_expect *expect,
                   struct tls_files *accepts, bool needs_node);
/* One side handles what it has heard. */
void rig_step(struct rig_side *side, struct rig_side *other);
/* Steps until nothing more is said. */
void rig_shake(struct rig_talk *t);
void rig_talk_deinit(struct rig_talk *t);

#endif
