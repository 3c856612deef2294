/* tls_session: runs OpenSSL for one connection, on bytes supplied by the caller.
 *
 * OpenSSL reads from the caller's slice and writes to the caller's buffer through a custom BIO, so
 * nothing is queued in between. It frees its own two record buffers whenever they are empty, which
 * costs a malloc per record and saves 34 KiB per idle connection.
 *
 * Reads and writes leave OpenSSL's error queue alone unless they fail: clearing it before each
 * call, as SSL_get_error requires, would cost as much as encrypting a small request.
 *
 * A node does not send its CA certificate, which the connecting side already has. A peer that has
 * only the fingerprint requests it by offering the protocol name ASKS_AUTHORITY, which is never
 * selected.
 */
#include "proto/tls/tls_impl.h"

#include "proto/base/err.h"
#include <arpa/inet.h>
#include <limits.h>
#include <openssl/err.h>
#include <stdlib.h>

/* AES-128 first: it is the fastest wherever the processor has AES instructions. */
#define SUITES_1_3 "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
#define SUITES_1_2 "ECDHE+AES128+AESGCM:ECDHE+AES256+AESGCM:ECDHE+CHACHA20"
/* For the key exchange; every TLS 1.3 has P-256. Not P-384: some clients propose it first, and a
 * handshake then costs a node five times as much. */
#define GROUPS "X25519:P-256"
/* From 3.5 on, OpenSSL can take the costly groups out of its defaults. That keeps those which
 * resist quantum computers. Earlier versions refuse this list, and get the one above. */
#define GROUPS_BY_DEFAULT "DEFAULT:-?P-384:-?P-521:-?X448:-?ffdhe2048:-?ffdhe3072"
/* Size limit of the other side's chain: a dozen certificates with RSA keys of 4096 bits. */
#define CHAIN_BYTES_MAX (32 << 10)
/* Records after which TLS 1.3 takes a new key; AES-GCM is good for 2^24.5 (RFC 8446, 5.5). */
#define KEY_RECORDS_MAX (1u << 23)
/* Messages of TLS itself in one read after the handshake. A real sender has a new key once in
 * gigabytes. Each has 27 bytes, and costs the reader's thread a key derivation. */
#define OWN_MESSAGES_MAX 32u
/* Bytes that header, nonce and tag add to a record, at most. */
#define RECORD_EXTRA_BYTES 32u
/* An ALPN list: the length, then the name. */
#define ASKS_AUTHORITY "\017quoit-authority"

/* ---- what OpenSSL calls -------------------------------------------------------------------- */

static int bio_read(BIO *bio, char *to, size_t room, size_t *ret_len)
{
    struct tls_session *s = BIO_get_data(bio);

    if (s->n_own > OWN_MESSAGES_MAX) {
        tls_say(s->why, "the other side sent too many new keys or other messages of TLS in a row: "
                        "check its TLS library");
        s->error = -ERR_TLS;
        return 0;
    }
    if (!s->in || s->in->len == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    *ret_len = room < s->in->len ? room : s->in->len;
    memcpy(to, s->in->data, *ret_len);
    *s->in = slice_of(s->in->data + *ret_len, s->in->len - *ret_len);
    return 1;
}

static int bio_write(BIO *bio, const char *data, size_t len, size_t *ret_len)
{
    struct tls_session *s = BIO_get_data(bio);

    if (!s->out || buf_append(s->out, data, len) < 0) {
        s->error = -ERR_NO_MEMORY;
        return 0;
    }
    *ret_len = len;
    return 1;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    return command == BIO_CTRL_FLUSH;
}

static void on_progress(const SSL *ssl, int where, int value)
{
    struct tls_session *s = SSL_get_app_data(ssl);

    s->n_own += s->is_done && where & SSL_CB_EXIT;
}

static int on_chain(X509_STORE_CTX *ctx, void *arg)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(ctx, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls_session *s = SSL_get_app_data(ssl);
    enum tls_fault fault = tls_check(s->set, X509_STORE_CTX_get0_untrusted(ctx), &s->demand,
                                     &s->other, &s->path, s->why);

    if (fault == TLS_FAULT_MEMORY)
        s->error = -ERR_NO_MEMORY;
    X509_STORE_CTX_set_error(ctx, tls_alert_for(fault));
    s->is_checked = !fault;
    if (!fault)
        s->why[0] = '\0'; /* of an attempt with another CA */
    return !fault;
}

static int on_client_hello(SSL *ssl, int *ret_alert, void *arg)
{
    const struct tls_session *s = SSL_get_app_data(ssl);
    STACK_OF(X509) *chain = NULL;
    const unsigned char *names;
    size_t len;

    if (!s->set->root ||
        !SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &names,
                                   &len) ||
        !memmem(names, len, ASKS_AUTHORITY, strlen(ASKS_AUTHORITY)))
        return SSL_CLIENT_HELLO_SUCCESS;
    SSL_get0_chain_certs(ssl, &chain);
    if (sk_X509_value(chain, sk_X509_num(chain) - 1) == s->set->root || /* a second hello */
        SSL_add1_chain_cert(ssl, s->set->root))
        return SSL_CLIENT_HELLO_SUCCESS;
    *ret_alert = SSL_AD_INTERNAL_ERROR;
    return SSL_CLIENT_HELLO_ERROR;
}

/* A new context has the machine's settings (openssl.cnf). Stricter ones than ours stay. */
static bool set_least(struct tls_bundle *set)
{
    set->state.needs_1_3 = SSL_CTX_get_min_proto_version(set->ctx) >= TLS1_3_VERSION;
    if (SSL_CTX_get_security_level(set->ctx) < TLS_SECURITY_LEVEL)
        SSL_CTX_set_security_level(set->ctx, TLS_SECURITY_LEVEL);
    return set->state.needs_1_3 || SSL_CTX_set_min_proto_version(set->ctx, TLS1_2_VERSION);
}

static bool set_groups(SSL_CTX *ctx)
{
    bool is_set;

    ERR_set_mark();
    is_set = SSL_CTX_set1_groups_list(ctx, GROUPS_BY_DEFAULT);
    ERR_pop_to_mark();
    return is_set || SSL_CTX_set1_groups_list(ctx, GROUPS);
}

int tls_session_prepare(struct tls_bundle *set)
{
    SSL_CTX *ctx = set->ctx = SSL_CTX_new(TLS_method());

    set->bio = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "quoit");
    if (!ctx || !set->bio)
        return -ERR_NO_MEMORY;
    BIO_meth_set_read_ex(set->bio, bio_read);
    BIO_meth_set_write_ex(set->bio, bio_write);
    BIO_meth_set_ctrl(set->bio, bio_control);
    SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                 SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_max_cert_list(ctx, CHAIN_BYTES_MAX);
    SSL_CTX_set_cert_verify_callback(ctx, on_chain, NULL);
    SSL_CTX_set_info_callback(ctx, on_progress);
    SSL_CTX_set_client_hello_cb(ctx, on_client_hello, NULL);
    return SSL_CTX_set_num_tickets(ctx, 0) && set_least(set) &&
                   SSL_CTX_set_ciphersuites(ctx, SUITES_1_3) &&
                   SSL_CTX_set_cipher_list(ctx, SUITES_1_2) && set_groups(ctx)
               ? 0
               : -ERR_NO_MEMORY;
}

/* ---- life ---------------------------------------------------------------------------------- */

static struct tls_session *session_new(struct tls_files *f)
{
    struct tls_session *s = calloc(1, sizeof(*s));
    BIO *bio;

    if (!s)
        return NULL;
    s->set = tls_files_set(f);
    s->ssl = SSL_new(s->set->ctx);
    bio = s->ssl && SSL_set_app_data(s->ssl, s) ? BIO_new(s->set->bio) : NULL;
    if (!bio) {
        tls_session_free(s);
        return NULL;
    }
    BIO_set_data(bio, s);
    BIO_set_init(bio, 1);
    SSL_set_bio(s->ssl, bio, bio);
    return s;
}

int tls_session_accept(struct tls_files *f, bool needs_node, struct tls_session **ret)
{
    struct tls_session *s = session_new(f);

    if (!s)
        return -ERR_NO_MEMORY;
    s->demand.needs_node = needs_node;
    s->demand.cluster = s->set->state.self.cluster;
    SSL_set_verify(s->ssl, SSL_VERIFY_PEER | (needs_node ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                   NULL);
    SSL_set_accept_state(s->ssl);
    *ret = s;
    return 0;
}

/* The host as a certificate has it: without the brackets and zone of IPv6, or a final dot. */
static void copy_host(const char *host, char ret[TLS_HOST_BYTES])
{
    size_t len;

    host += host[0] == '[';
    len = strchr(host, ':') ? strcspn(host, "%]") : strlen(host);
    if (len > 0 && host[len - 1] == '.')
        len--;
    if (len >= TLS_HOST_BYTES)
        len = 0; /* matches nothing */
    memcpy(ret, host, len);
    ret[len] = '\0';
}

/* Proxies route by the server name, which must not be an IP address. */
static bool is_server_name(const char *host)
{
    struct in_addr ip;

    return host[0] && !strchr(host, ':') && inet_pton(AF_INET, host, &ip) != 1;
}

int tls_session_dial(struct tls_files *f, const struct tls_expect *expect, struct tls_session **ret)
{
    struct tls_session *s = session_new(f);

    if (!s)
        return -ERR_NO_MEMORY;
    s->demand = (struct tls_demand){.of_server = true,
                                    .needs_node = true,
                                    .has_host = expect->host != NULL,
                                    .has_name = expect->name != NULL,
                                    .cluster = expect->cluster};
    if (expect->host)
        copy_host(expect->host, s->demand.host);
    if (expect->name)
        snprintf(s->demand.name, sizeof(s->demand.name), "%s", expect->name);
    SSL_set_verify(s->ssl, SSL_VERIFY_PEER, NULL);
    SSL_set_connect_state(s->ssl);
    if ((is_server_name(s->demand.host) && !SSL_set_tlsext_host_name(s->ssl, s->demand.host)) ||
        (s->set->is_pinned && SSL_set_alpn_protos(s->ssl, (const unsigned char *)ASKS_AUTHORITY,
                                                  sizeof(ASKS_AUTHORITY) - 1) != 0)) {
        tls_session_free(s);
        return -ERR_NO_MEMORY;
    }
    *ret = s;
    return 0;
}

void tls_session_free(struct tls_session *s)
{
    if (!s)
        return;
    SSL_free(s->ssl);
    sk_X509_pop_free(s->path, X509_free);
    tls_bundle_unref(s->set);
    free(s);
}

/* ---- bytes --------------------------------------------------------------------------------- */

static void lend(struct tls_session *s, struct slice *in, struct buf *out)
{
    s->in = in;
    s->out = out;
}

/* A failure is for good: every later call returns the same. */
static int fail(struct tls_session *s)
{
    if (!s->error)
        s->error = -ERR_TLS;
    if (s->error == -ERR_NO_MEMORY)
        tls_say(s->why, "%s", err_text(s->error));
    else if (!s->why[0])
        tls_explain_failure(s);
    ERR_clear_error();
    return s->error;
}

/* After a call that has not succeeded: it needs more input, and nothing is wrong. */
static bool needs_input(const struct tls_session *s)
{
    return !s->error && BIO_should_read(SSL_get_rbio(s->ssl));
}

static bool begins_plain(struct tls_session *s, uint8_t first)
{
    bool dials = s->demand.of_server;

    if (first == TLS_FIRST_BYTE || (dials && first == SSL3_RT_ALERT))
        return false;
    s->met_plain = true;
    if (!dials)
        tls_say(s->why, "the other side sent plain text, and this side needs TLS: give it --tls");
    else if (first == 0)
        tls_say(s->why, "the node answered in plain text, so it has no TLS: start it with --tls, "
                        "or connect without --tls");
    else
        tls_say(s->why, "the other side answered in plain text, and is not a quoit node: check the "
                        "host and the port");
    return true;
}

int tls_session_shake(struct tls_session *s, struct slice *in, struct buf *out)
{
    int rc;

    if (s->error || s->is_done)
        return s->error ? s->error : 1;
    ERR_clear_error();
    if (!s->has_heard && in->len > 0) {
        s->has_heard = true;
        if (begins_plain(s, in->data[0]))
            return fail(s);
    }
    BIO_clear_retry_flags(SSL_get_rbio(s->ssl));
    lend(s, in, out);
    rc = SSL_do_handshake(s->ssl);
    lend(s, NULL, NULL);
    if (rc != 1)
        return needs_input(s) ? 0 : fail(s);
    if (s->error || (s->demand.needs_node && !s->is_checked))
        return fail(s);
    ERR_clear_error();
    s->is_done = true;
    return 1;
}

int tls_session_read(struct tls_session *s, struct slice *in, uint8_t *to, size_t room,
                     size_t *ret_len, struct buf *out)
{
    bool ok = true;

    *ret_len = 0;
    if (s->error || !s->is_done)
        return fail(s);
    if (SSL_get_shutdown(s->ssl) & SSL_RECEIVED_SHUTDOWN)
        return -ERR_CLOSED;
    s->n_own = 0;
    BIO_clear_retry_flags(SSL_get_rbio(s->ssl));
    lend(s, in, out);
    while (ok && *ret_len < room && (in->len > 0 || SSL_pending(s->ssl) > 0)) {
        size_t n = 0;

        ok = SSL_read_ex(s->ssl, to + *ret_len, room - *ret_len, &n);
        *ret_len += n;
    }
    lend(s, NULL, NULL);
    if (ok || needs_input(s))
        return 0;
    /* A fatal alert counts as a shutdown too, but puts the session back "in init". */
    if (!s->error && (SSL_get_shutdown(s->ssl) & SSL_RECEIVED_SHUTDOWN) && !SSL_in_init(s->ssl))
        return -ERR_CLOSED;
    return fail(s);
}

bool tls_session_has_unread(const struct tls_session *s)
{
    if (SSL_get_shutdown(s->ssl) & SSL_RECEIVED_SHUTDOWN)
        return false; /* OpenSSL 3.5 reports the close_notify record as pending */
    /* "RB": it has read a header, and reads the body */
    return SSL_has_pending(s->ssl) || SSL_rstate_string(s->ssl)[1] == 'B';
}

int tls_session_write(struct tls_session *s, struct slice plain, struct buf *out)
{
    size_t n_records = plain.len / SSL3_RT_MAX_PLAIN_LENGTH + 1, n;
    bool ok;

    if (s->error || !s->is_done)
        return fail(s);
    if (plain.len == 0)
        return 0;
    if (buf_reserve(out, plain.len + n_records * RECORD_EXTRA_BYTES) < 0)
        return -ERR_NO_MEMORY;
    s->n_records += (uint32_t)n_records;
    if (s->n_records >= KEY_RECORDS_MAX && SSL_version(s->ssl) == TLS1_3_VERSION &&
        SSL_key_update(s->ssl, SSL_KEY_UPDATE_NOT_REQUESTED))
        s->n_records = 0;
    lend(s, NULL, out);
    ok = SSL_write_ex(s->ssl, plain.data, plain.len, &n);
    lend(s, NULL, NULL);
    return ok ? 0 : fail(s);
}

void tls_session_end(struct tls_session *s, struct buf *out)
{
    if (s->error || !s->is_done || (SSL_get_shutdown(s->ssl) & SSL_SENT_SHUTDOWN))
        return;
    lend(s, NULL, out);
    if (SSL_shutdown(s->ssl) < 0)
        ERR_clear_error();
    lend(s, NULL, NULL);
}

const struct identity *tls_session_other(const struct tls_session *s)
{
    static const struct identity nobody;

    return s->is_done ? &s->other : &nobody; /* before, it has not proved that it has the key */
}

bool tls_session_is_trusted(const struct tls_session *s, struct tls_files *f)
{
    struct tls_bundle *set = tls_files_set(f);
    bool is_trusted = set == s->set || (tls_bundle_trusts(set, &s->other.authority) &&
                                        tls_bundle_find_revoked(set, s->path) < 0);

    tls_bundle_unref(set);
    ERR_clear_error();
    return is_trusted;
}

const char *tls_session_why(const struct tls_session *s)
{
    return s->why;
}

bool tls_session_met_plain(const struct tls_session *s)
{
    return s->met_plain;
}
