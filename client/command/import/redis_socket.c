/* redis_socket: see redis_socket.h. The first writes and reads carry out the handshake. */
#include "client/command/import/redis_socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/tls/tls_files.h"

static bool fail(struct redis_socket *s, struct text why)
{
    s->why = why;
    return false;
}

static bool fail_for_memory(struct redis_socket *s)
{
    return fail(s, text_format("cannot be asked: out of memory"));
}

/* OpenSSL's first complaint. */
static const char *reason(void)
{
    unsigned long error = ERR_peek_error();
    const char *text =
        ERR_SYSTEM_ERROR(error) ? strerror(ERR_GET_REASON(error)) : ERR_reason_error_string(error);

    return text ? text : "unknown error";
}

bool redis_socket_open(struct redis_socket *s, int fd)
{
    s->bio = BIO_new_socket(fd, BIO_NOCLOSE);
    return s->bio || fail_for_memory(s);
}

static bool has_file(const char *dir, const char *name, char ret[PATH_MAX])
{
    return dir && snprintf(ret, PATH_MAX, "%s/%s", dir, name) < PATH_MAX && access(ret, F_OK) == 0;
}

static bool refuse_file(struct redis_socket *s, const char *path)
{
    return fail(s, text_format("was not asked, because %s cannot be used: %s", path, reason()));
}

static bool load_files(struct redis_socket *s, SSL_CTX *ctx, const char *dir)
{
    char path[PATH_MAX];
    bool has_authority = has_file(dir, TLS_FILE_AUTHORITY, path);

    if (!has_authority)
        SSL_CTX_set_default_verify_paths(ctx);
    else if (!SSL_CTX_load_verify_file(ctx, path))
        return refuse_file(s, path);
    if (!has_file(dir, TLS_FILE_CERTIFICATE, path))
        return !dir || has_authority ||
               fail(s, text_format("was not asked, because %s has neither " TLS_FILE_AUTHORITY
                                   " nor " TLS_FILE_CERTIFICATE,
                                   dir));
    if (!SSL_CTX_use_certificate_chain_file(ctx, path))
        return refuse_file(s, path);
    has_file(dir, TLS_FILE_KEY, path);
    return SSL_CTX_use_PrivateKey_file(ctx, path, SSL_FILETYPE_PEM) || refuse_file(s, path);
}

/* Hosted services route by the server name, which must not be an IP address. */
static bool expect_host(SSL *ssl, const char *host)
{
    struct in_addr ip;

    if (strchr(host, ':') || inet_pton(AF_INET, host, &ip) == 1)
        return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host);
    return SSL_set1_host(ssl, host) && SSL_set_tlsext_host_name(ssl, host);
}

bool redis_socket_use_tls(struct redis_socket *s, const char *host, const char *dir)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    bool is_loaded = ctx ? load_files(s, ctx, dir) : fail_for_memory(s);
    BIO *tls = is_loaded ? BIO_new_ssl(ctx, 1) : NULL;

    SSL_CTX_free(ctx);
    if (!tls)
        return is_loaded && fail_for_memory(s);
    s->bio = BIO_push(tls, s->bio);
    BIO_get_ssl(tls, &s->ssl);
    SSL_set_verify(s->ssl, SSL_VERIFY_PEER, NULL);
    SSL_set_mode(s->ssl, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_set_options(s->ssl, SSL_OP_IGNORE_UNEXPECTED_EOF); /* a reply shows its own end */
    if (SSL_get_min_proto_version(s->ssl) < TLS1_2_VERSION)
        SSL_set_min_proto_version(s->ssl, TLS1_2_VERSION);
    return expect_host(s->ssl, host) ||
           fail(s, text_format("has a name that no certificate can have"));
}

void redis_socket_close(struct redis_socket *s)
{
    BIO_free_all(s->bio);
}

static void forget_errors(void)
{
    ERR_clear_error();
    errno = 0;
}

/* After a call that has moved nothing. */
static bool may_retry(struct redis_socket *s)
{
    int error = errno;
    long verdict = s->ssl ? SSL_get_verify_result(s->ssl) : X509_V_OK;

    if (BIO_should_retry(s->bio))
        return true;
    if (verdict != X509_V_OK)
        return fail(
            s, text_format("has a certificate that is refused: %s. It must name the host of the "
                           "URL, and come from a CA of the system, or from the " TLS_FILE_AUTHORITY
                           " of --redis-tls DIR",
                           X509_verify_cert_error_string(verdict)));
    if (ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_SSL)
        return fail(s, text_format("has failed in TLS: %s", reason()));
    return fail(s, text_format("cannot be reached: %s",
                               error ? strerror(error) : "it has closed the connection"));
}

bool redis_socket_write(struct redis_socket *s, struct buf *out)
{
    size_t at = 0, n;

    forget_errors();
    while (at < out->len && BIO_write_ex(s->bio, out->data + at, out->len - at, &n))
        at += n;
    buf_consume(out, at);
    return out->len == 0 || may_retry(s);
}

bool redis_socket_read(struct redis_socket *s, char to[REDIS_SOCKET_READ_BYTES], size_t *ret_len)
{
    forget_errors();
    if (BIO_read_ex(s->bio, to, REDIS_SOCKET_READ_BYTES, ret_len))
        return true;
    *ret_len = 0;
    return may_retry(s);
}

bool redis_socket_is_full(const struct redis_socket *s)
{
    return BIO_should_write(s->bio);
}
