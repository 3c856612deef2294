/* https_credentials: the node's certificates for GnuTLS, which libmicrohttpd uses. Control thread.
 * See https_credentials.c. */
#ifndef QUOIT_EDGE_HTTPS_CREDENTIALS_H
#define QUOIT_EDGE_HTTPS_CREDENTIALS_H

#include "server/edge/process/node.h"

/* Certificate and key of one generation of the files; its connections hold references. */
struct https_keys;

struct https {
    struct node *node;
    struct https_keys *keys;
    uint64_t generation; /* of the files that were last tried */
    bool is_stale;       /* GnuTLS could not use them */
};

/* 0, or -ERR_CONFIG: the log says why. */
int https_init(struct https *s, struct node *node);
void https_deinit(struct https *s);
/* The versions and ciphers of TLS, for the library's start. Never freed. */
const char *https_priorities(const struct https *s);
/* Takes the node's files again if they have changed. */
void https_look(struct https *s);

/* `session` is a gnutls_session_t. Call https_begin before its handshake, and https_end with the
 * result when its connection has closed. */
struct https_keys *https_begin(struct https *s, void *session);
/* Tries once to send close_notify. */
void https_goodbye(void *session);
void https_end(struct https_keys *keys); /* accepts NULL */
/* Checks the client's certificate by the files in force now; IDENTITY_NONE if it has shown none.
 * 0, or an error of tls_files_verify. */
int https_client(struct https *s, void *session, struct identity *ret, char why[TLS_WHY_BYTES]);

/* For MHD_OPTION_HTTPS_CERT_CALLBACK, since the library does not start without a certificate or a
 * callback. It refuses the handshake of a session that https_begin has not seen. */
void (*https_no_certificate(void))(void);

#endif
