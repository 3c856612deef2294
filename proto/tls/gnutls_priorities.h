/* gnutls_priorities: the TLS versions and ciphers of the HTTPS servers, which use GnuTLS. */
#ifndef QUOIT_PROTO_TLS_GNUTLS_PRIORITIES_H
#define QUOIT_PROTO_TLS_GNUTLS_PRIORITIES_H

/* What tls_session.h allows, in GnuTLS's words. Finite-field groups are left out: a client could
 * choose one that costs a hundred times more. */
#define HTTPS_PRIORITIES                                                                           \
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-KX-ALL:+ECDHE-ECDSA:+ECDHE-RSA:-CIPHER-ALL:"      \
    "+AES-128-GCM:+AES-256-GCM:+CHACHA20-POLY1305:-GROUP-DH-ALL:-SIGN-RSA-SHA1:-SIGN-ECDSA-SHA1:"  \
    "%NO_TICKETS"

#endif
