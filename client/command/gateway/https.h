/* https: the certificate that the gateway presents. Any thread.
 *
 * libmicrohttpd cannot reload a certificate, so each TLS session is given the current one here.
 */
#ifndef QUOIT_COMMAND_GATEWAY_HTTPS_H
#define QUOIT_COMMAND_GATEWAY_HTTPS_H

#include <pthread.h>

#include "client/command/gateway/http_library.h"

struct https {
    pthread_mutex_t lock;
    struct https_certificate *current;
};

/* Reads tls.crt and tls.key. Returns NULL; or the reason, and the old certificate stays. */
const char *https_load(struct https *h, const char *dir);
/* Release the result when the session has ended. */
struct https_certificate *https_attach(struct https *h, gnutls_session_t session);
void https_release(struct https_certificate *certificate); /* accepts NULL */

/* libmicrohttpd demands such a callback to start. https_attach overrides it. */
gnutls_certificate_retrieve_function2 https_placeholder;

#endif
