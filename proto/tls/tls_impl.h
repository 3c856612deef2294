/* tls_impl: what the tls_*.c files share. Private to them and their tests. */
#ifndef QUOIT_PROTO_TLS_IMPL_H
#define QUOIT_PROTO_TLS_IMPL_H

#include "proto/tls/tls_session.h"
#include "proto/tls/tls_x509_parse.h"
#include <openssl/ssl.h>
#include <stdio.h>

/* OpenSSL's security level 2: RSA from 2048 bits on, and no SHA-1. */
#define TLS_SECURITY_LEVEL 2
/* Room for a host name of DNS, or the text of an IP address. */
#define TLS_HOST_BYTES 256u

/* Writes a sentence to why[TLS_WHY_BYTES]; bytes that are not printable ASCII become '?'. */
void tls_say(char *why, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* ---- tls_bundle.c: the files of a folder at one moment. Immutable, and shared by reference. */

enum tls_file {
    TLS_AUTHORITY = 0,
    TLS_CERTIFICATE,
    TLS_KEY,
    TLS_REVOKED,
    TLS_FILES
};

struct tls_texts {
    const char *dir;
    bool exists[TLS_FILES];
    struct buf of[TLS_FILES]; /* after tls_x509_tidy_pem */
};

struct tls_bundle {
    atomic_uint refs;
    SSL_CTX *ctx;
    BIO_METHOD *bio;
    STACK_OF(X509) * authorities;
    STACK_OF(X509) * chain; /* the holder's certificate first; empty: it has none */
    STACK_OF(X509_CRL) * crls;
    EVP_PKEY *key;
    X509 *root;               /* the one of `authorities` in which its chain ends, or NULL */
    struct buf trusted;       /* fingerprints of the CAs */
    STACK_OF(X509) * revoked; /* those of `authorities` that `crls` list, or list an issuer of */
    bool is_pinned;           /* `trusted` has one key, whose certificate the other side supplies */
    struct tls_state state;
};

const char *tls_file_name(enum tls_file file);
/* 0, -ERR_NO_MEMORY, or -ERR_CONFIG with a sentence. */
int tls_bundle_load(const struct tls_texts *texts, enum tls_holder holder, struct tls_bundle **ret,
                    char why[TLS_WHY_BYTES]);
int tls_bundle_pin(const struct fingerprint *authority, struct tls_bundle **ret);
void tls_bundle_unref(struct tls_bundle *set); /* accepts NULL */
bool tls_bundle_trusts(const struct tls_bundle *set, const struct fingerprint *authority);
/* path: verified, from a holder to its CA, perhaps by an earlier bundle. Returns the index of a
 * certificate in it that ca.crl revokes, or -1. */
int tls_bundle_find_revoked(const struct tls_bundle *set, STACK_OF(X509) * path);

/* ---- tls_files.c */

/* A reference to the active bundle. */
struct tls_bundle *tls_files_set(struct tls_files *f);

/* ---- tls_check.c: whether a chain of certificates is accepted */

struct tls_demand {
    bool of_server;  /* the holder accepts the connection; else it dials */
    bool needs_node; /* the fields below apply */
    bool is_own;     /* the chain is this side's tls.crt, which changes the sentences */
    char host[TLS_HOST_BYTES];
    char name[LIMIT_NAME_BYTES + 2]; /* one byte more than a name has: a longer one matches none */
    bool has_host, has_name;
    struct wire_id cluster; /* zero: any */
};

enum tls_fault {
    TLS_FAULT_NONE = 0,
    TLS_FAULT_MEMORY,
    TLS_FAULT_AUTHORITY,
    TLS_FAULT_TIME,
    TLS_FAULT_REVOKED,
    TLS_FAULT_NO_NODE,
    TLS_FAULT_CLUSTER,
    TLS_FAULT_NAME,
    TLS_FAULT_HOST,
    TLS_FAULT_OTHER
};

/* True if the certificate names this host, a name of DNS or an IP address. */
bool tls_check_host(X509 *cert, const char *host);
/* chain: the holder's certificate first. Sets *ret, or else `why`. Unless ret_path is NULL, success
 * frees *ret_path and puts there the certificates from the holder's to the trusted CA's. */
enum tls_fault tls_check(const struct tls_bundle *set, STACK_OF(X509) * chain,
                         const struct tls_demand *demand, struct identity *ret,
                         STACK_OF(X509) * *ret_path, char why[TLS_WHY_BYTES]);

/* ---- tls_session.c */

struct tls_session {
    SSL *ssl;
    struct tls_bundle *set; /* a reference */
    struct slice *in;       /* during a call: where OpenSSL reads */
    struct buf *out;        /* during a call: where OpenSSL writes */
    struct tls_demand demand;
    struct identity other;
    STACK_OF(X509) * path; /* from the other side's certificate to its CA; NULL: none */
    uint32_t n_records;    /* written with the present key */
    uint32_t n_own;        /* messages of TLS itself since the last read began */
    int error;             /* once it has failed */
    bool has_heard, is_checked, is_done, met_plain;
    char why[TLS_WHY_BYTES];
};

/* Makes set->ctx and set->bio, without certificate and key. 0 or -ERR_NO_MEMORY. */
int tls_session_prepare(struct tls_bundle *set);

/* ---- tls_alerts.c: why a session has failed */

/* The X509_V_ERR for which OpenSSL sends the alert that tells the other side about this fault. */
int tls_alert_for(enum tls_fault fault);
/* Sets s->why from this thread's queue of OpenSSL errors. */
void tls_explain_failure(struct tls_session *s);

#endif
