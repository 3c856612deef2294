/* tls_x509_parse: reads the key fingerprint, identity and times of an X.509 certificate, and
 * handles PEM text. For code that uses OpenSSL. May be called from any thread. */
#ifndef QUOIT_PROTO_TLS_X509_PARSE_H
#define QUOIT_PROTO_TLS_X509_PARSE_H

#include "proto/os/clocks.h"
#include "proto/wire/cert_identity.h"
#include <openssl/x509.h>

/* Of its public key. 0 or -ERR_NO_MEMORY. */
int tls_x509_fingerprint(const X509 *cert, struct fingerprint *ret);
/* What the certificate claims; nothing is verified. Sets kind (never NONE), name, cluster, key and
 * its own expires_ms, and zeroes the rest. 0 or -ERR_NO_MEMORY. */
int tls_x509_identity(const X509 *cert, struct identity *ret);
/* Milliseconds since 1970; 0 if the time is earlier, or malformed. */
uint64_t tls_x509_time_ms(const ASN1_TIME *when);
/* As 2031-05-01T12:00:00Z. Returns ret. */
const char *tls_x509_time_text(const ASN1_TIME *when, char ret[CLOCK_TEXT_BYTES]);

/* Appends the text of a PEM file in the form that OpenSSL reads completely: without byte order
 * marks and carriage returns, and with a newline between files that were joined without one. `to`
 * grows at most once, so it leaves no copy of a key behind. 0 or -ERR_NO_MEMORY. */
int tls_x509_tidy_pem(struct slice text, struct buf *to);
/* Appends what was written to a BIO in memory, and frees the BIO, which may be NULL. Leaves room
 * for a closing NUL, so that a caller who adds one moves no key. False: nothing was written,
 * or no memory. */
bool tls_x509_take_pem(BIO *bio, bool is_written, struct buf *to);

#endif
