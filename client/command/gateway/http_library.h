/* http_library: libmicrohttpd and its GnuTLS, loaded when the gateway starts.
 *
 * Linking them would slow the start of every other subcommand. Call MHD_run as `mhd.run`. A
 * function that is added to the list must exist in libmicrohttpd 0.9.75.
 */
#ifndef QUOIT_COMMAND_GATEWAY_HTTP_LIBRARY_H
#define QUOIT_COMMAND_GATEWAY_HTTP_LIBRARY_H

#include <gnutls/abstract.h>
#include <microhttpd.h>

/* clang-format off */
#define HTTP_FUNCTIONS(X) \
    X(add_connection) X(add_response_header) X(create_response_from_buffer) \
    X(create_response_from_callback) X(destroy_response) X(get_connection_info) \
    X(get_connection_values) X(get_daemon_info) X(get_reason_phrase_for) X(get_timeout) \
    X(get_version) X(queue_response) X(resume_connection) X(run) X(start_daemon) X(stop_daemon) \
    X(suspend_connection)
#define HTTPS_FUNCTIONS(X) \
    X(certificate_allocate_credentials) X(certificate_free_credentials) \
    X(certificate_set_x509_key_file) X(credentials_set) X(record_send) X(session_get_desc) \
    X(strerror)
/* clang-format on */

#define HTTP_MEMBER(name) __typeof__(MHD_##name) *(name);
#define HTTPS_MEMBER(name) __typeof__(gnutls_##name) *(name);
struct http_functions {
    HTTP_FUNCTIONS(HTTP_MEMBER)
};
struct https_functions {
    HTTPS_FUNCTIONS(HTTPS_MEMBER)
};

/* Constant once http_library_load has succeeded. */
extern struct http_functions mhd;
extern struct https_functions gnutls;

/* Returns NULL, or the loader's message. */
const char *http_library_load(void);

#endif
