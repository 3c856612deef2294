/* crl: creates and reads the certificate revocation lists in ca.crl.
 *
 * The cluster rejects a revoked key without a CRL. But clients do not know about that revocation,
 * and accept anyone with a node's key as that node; so does a new cluster under the same CA. The
 * CRL informs them. It is valid for as long as its CA, since nothing renews it. Functions that
 * return an int return CLI_OK, or CLI_ERROR after printing a message.
 */
#ifndef QUOIT_CLIENT_CERT_CRL_H
#define QUOIT_CLIENT_CERT_CRL_H

#include "client/command/cert/signer.h"

/* The first line of a ca.crl that may be overwritten. Readers of PEM pass over it. */
#define CRL_HEADING "Made by `quoit cert crl`, which overwrites this file.\n"

/* True if the folder has a ca.crl that does not begin with CRL_HEADING. */
bool crl_is_foreign(const char *folder);
/* Appends to *ret those of `from` that the folder's ca.crl lists, if there is one. */
int crl_find_listed(const char *folder, const struct certificates *from, struct certificates *ret);
/* Appends a list, as PEM, of those of `revoked` that the signer has made. */
int crl_append(const struct signer *s, const struct certificates *revoked, struct buf *out);

#endif
