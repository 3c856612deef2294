/* quoit_access.h: the part of libquoit for encryption, users and rights. It includes quoit.h.
 *
 *     struct quoit_security security = {.size = sizeof(security), .tls_dir = "/etc/app/quoit"};
 *     char why[QUOIT_WHY_BYTES];
 *
 *     if (quoit_new_secure(&config, &security, why, &q) < 0)
 *         fprintf(stderr, "%s\n", why);
 *
 * All calls of quoit.h work with such a handle. Three more failures may end any of them. Each comes
 * with a sentence, and means that nothing was done:
 *   - -QUOIT_ERR_TLS: one side has no TLS, or refuses the other's certificate;
 *   - -QUOIT_ERR_LOGIN: nobody is logged in, or the user's password or certificate was refused;
 *   - -QUOIT_ERR_DENIED: the user lacks a right.
 *
 * A node that refuses a connection or a login is left for the others. When no node is left, calls
 * fail at once, without waiting for their timeout.
 */
#ifndef QUOIT_ACCESS_H
#define QUOIT_ACCESS_H

#include "quoit.h"

#ifdef __cplusplus
extern "C" {
#endif

#define QUOIT_WHY_BYTES 512u           /* room for a sentence and its final zero */
#define QUOIT_PASSWORD_BYTES_MAX 1024u /* one password */
#define QUOIT_FINGERPRINT_BYTES 32u    /* SHA-256 of a public key */
#define QUOIT_LOCK_BYTES 32u           /* SHA-256 of a join token's proof */

/* The topics, in the order in which to read them. */
/* clang-format off */
#include "quoit_api/login.h"
#include "quoit_api/users.h"
/* clang-format on */

#ifdef __cplusplus
}
#endif

#endif
