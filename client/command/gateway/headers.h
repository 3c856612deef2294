/* headers: what a request's headers mean: framing, credentials, proxies and browser rules. Pure.
 *
 * Each function takes the values of headers, with NULL for one that is absent.
 */
#ifndef QUOIT_COMMAND_GATEWAY_HEADERS_H
#define QUOIT_COMMAND_GATEWAY_HEADERS_H

#include "client/command/gateway/config.h"
#include "proto/base/limits.h"

/* Padded with zeros, for a comparison in constant time. All zero: the gateway's own login. */
struct credentials {
    char user[LIMIT_NAME_BYTES + 1], password[QUOIT_PASSWORD_BYTES_MAX + 1];
};

/* The declared length of the body; 0 if it is chunked. False: a proxy might frame the request
 * differently, which would allow request smuggling. */
bool headers_body_length(const char *content_length, const char *transfer_encoding, uint64_t *ret);
bool headers_has_type(const char *content_type, const char *type);
/* Returns NULL, or the reason for a 401. */
const char *headers_credentials(const struct gateway_config *config, const char *authorization,
                                struct credentials *ret);
/* The nearest hop that is not a trusted proxy. */
struct in6_addr headers_caller(const struct gateway_config *config, struct in6_addr peer,
                               const char *forwarded_for);
/* Against DNS rebinding, which needs a name: an IP address is always allowed. */
bool headers_allow_host(const struct gateway_config *config, const char *host);
/* Against cross-site request forgery. */
bool headers_allow_origin(const struct gateway_config *config, const char *origin,
                          const char *sec_fetch_site);

#endif
