/* tls_session: TLS on one connection, from bytes to bytes. It touches no socket.
 *
 * TLS 1.3, or 1.2 with forward secrecy and AEAD. There is no early data, no renegotiation and no
 * resumption, so every connection shows its certificate and has it checked. A session is used by
 * one thread at a time, and may move between threads at any point.
 */
#ifndef QUOIT_PROTO_TLS_SESSION_H
#define QUOIT_PROTO_TLS_SESSION_H

#include "proto/tls/tls_files.h"

/* First byte of a TLS connection. A frame begins with 0. */
#define TLS_FIRST_BYTE 0x16u
/* A record has a header, which ends with the length of the rest in two bytes. */
#define TLS_HEADER_BYTES 5u
/* Size limit of a record on the wire: 16 KiB of content, and what TLS 1.2 may add. */
#define TLS_RECORD_BYTES_MAX (TLS_HEADER_BYTES + (18u << 10))

/* Whom a dialler wants to reach. The other side must show a node's certificate in any case. */
struct tls_expect {
    const char *host;       /* an address that a person typed: its host; else NULL */
    const char *name;       /* an address from the ring: the member's name; else NULL */
    struct wire_id cluster; /* zero: any */
};

struct tls_session;

/* needs_node: the other side must show a node's certificate of our cluster; otherwise it may show
 * any valid certificate, or none. 0 or -ERR_NO_MEMORY. */
int tls_session_accept(struct tls_files *f, bool needs_node, struct tls_session **ret);
/* Copies `expect`. 0 or -ERR_NO_MEMORY. */
int tls_session_dial(struct tls_files *f, const struct tls_expect *expect,
                     struct tls_session **ret);
void tls_session_free(struct tls_session *s); /* accepts NULL */

/* The next three consume bytes from the front of *in, append what is to be sent to `out`, and fail
 * with -ERR_NO_MEMORY or -ERR_TLS. After -ERR_TLS, `out` may hold an alert to send. */

/* 0: it needs more input, and *in is used up. 1: the handshake is complete; the rest of *in is for
 * tls_session_read. A dialler begins with empty input. */
int tls_session_shake(struct tls_session *s, struct slice *in, struct buf *out);
/* Decrypts up to `room` bytes. If *ret_len is below `room`, *in is used up and nothing that could
 * be decrypted is left in the session. -ERR_CLOSED: the other side has said goodbye; *ret_len
 * still counts. */
int tls_session_read(struct tls_session *s, struct slice *in, uint8_t *to, size_t room,
                     size_t *ret_len, struct buf *out);
/* Whether it holds part of a record, or decrypted bytes for which there was no room. */
bool tls_session_has_unread(const struct tls_session *s);
/* Encrypts all of `plain`. */
int tls_session_write(struct tls_session *s, struct slice plain, struct buf *out);
/* Appends the goodbye. */
void tls_session_end(struct tls_session *s, struct buf *out);

/* Valid after the handshake, for the life of the session. */
const struct identity *tls_session_other(const struct tls_session *s);
/* Of a session whose other side has shown a certificate. False: by the files that are in force now,
 * its CA is dropped, or ca.crl revokes it or a CA of it. */
bool tls_session_is_trusted(const struct tls_session *s, struct tls_files *f);
/* After -ERR_TLS: the cause and what to do, in a sentence of printable ASCII. That covers the other
 * side's alerts, which in TLS 1.3 reach a dialler only with its first read. */
const char *tls_session_why(const struct tls_session *s);
/* After -ERR_TLS: the other side has answered the handshake with plain text, which is
 * still in *in. */
bool tls_session_met_plain(const struct tls_session *s);

#endif
