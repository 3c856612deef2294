/* tls_bundle: a parsed and validated snapshot of the files in a certificate directory.
 *
 * A bundle is immutable. A session keeps the bundle that it started with, so new files do not
 * disturb open connections. A node's own chain must pass the check that other nodes will apply. A
 * client's need not: nodes may trust a CA for users that is missing from the client's ca.crt.
 */
#include "proto/tls/tls_impl.h"

#include "proto/base/err.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

#define TOO_WEAK                                                                                   \
    " is too weak, or of a kind that TLS cannot use: have it reissued with P-256, or RSA of 2048 " \
    "bits, and SHA-256"

struct load {
    const struct tls_texts *texts;
    struct tls_bundle *set;
    char *why;
};

const char *tls_file_name(enum tls_file file)
{
    static const char *const names[TLS_FILES] = {TLS_FILE_AUTHORITY, TLS_FILE_CERTIFICATE,
                                                 TLS_FILE_KEY, TLS_FILE_REVOKED};

    return names[file];
}

static int refuse(const struct load *l, enum tls_file file, const char *sentence)
{
    tls_say(l->why, "%s/%s: %s", l->texts->dir, tls_file_name(file), sentence);
    return -ERR_CONFIG;
}

/* ---- trust --------------------------------------------------------------------------------- */

bool tls_bundle_trusts(const struct tls_bundle *set, const struct fingerprint *authority)
{
    for (size_t at = 0; at < set->trusted.len; at += FINGERPRINT_BYTES)
        if (memcmp(set->trusted.data + at, authority->b, FINGERPRINT_BYTES) == 0)
            return true;
    return false;
}

/* issuer NULL: it is not at hand, so a list in its name counts without a check of the signature. */
static bool is_listed(const struct tls_bundle *set, X509 *cert, const X509 *issuer)
{
    for (int i = 0; i < sk_X509_CRL_num(set->crls); i++) {
        X509_CRL *crl = sk_X509_CRL_value(set->crls, i);

        if (X509_CRL_get0_by_cert(crl, NULL, cert) == 1 &&
            (!issuer || X509_CRL_verify(crl, X509_get0_pubkey(issuer)) == 1))
            return true;
    }
    return false;
}

int tls_bundle_find_revoked(const struct tls_bundle *set, STACK_OF(X509) * path)
{
    int n = sk_X509_num(path);

    for (int i = 0; i < n; i++) {
        X509 *cert = sk_X509_value(path, i);

        if (i + 1 < n && is_listed(set, cert, sk_X509_value(path, i + 1)))
            return i;
        for (int k = 0; k < sk_X509_num(set->revoked); k++)
            if (X509_cmp(cert, sk_X509_value(set->revoked, k)) == 0)
                return i;
    }
    return -1;
}

/* ---- PEM ----------------------------------------------------------------------------------- */

static BIO *open_text(const struct load *l, enum tls_file file)
{
    ERR_clear_error();
    return BIO_new_mem_buf(l->texts->of[file].data, (int)l->texts->of[file].len);
}

/* After a read has failed: there was no further block, as opposed to a damaged one. */
static bool is_at_end(void)
{
    return ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
}

/* Without this callback OpenSSL would prompt on the terminal. */
static int no_passphrase(char *to, int size, int is_writing, void *was_asked)
{
    if (size > 0)
        to[0] = '\0';
    if (was_asked)
        *(bool *)was_asked = true;
    return -1;
}

static int read_certificates(const struct load *l, enum tls_file file, STACK_OF(X509) * to)
{
    BIO *text = open_text(l, file);
    int rc = text ? 0 : -ERR_NO_MEMORY;
    X509 *cert;

    while (rc == 0 && (cert = PEM_read_bio_X509(text, NULL, no_passphrase, NULL))) {
        if (!sk_X509_push(to, cert)) {
            X509_free(cert);
            rc = -ERR_NO_MEMORY;
        }
    }
    if (rc == 0 && !is_at_end())
        rc = refuse(l, file, "a certificate in it is damaged or cut short: copy the file again");
    if (rc == 0 && sk_X509_num(to) == 0)
        rc = refuse(l, file,
                    "it holds no certificate: it must be PEM text, with a line "
                    "-----BEGIN CERTIFICATE-----");
    BIO_free(text);
    return rc;
}

static int read_key(const struct load *l)
{
    BIO *text = open_text(l, TLS_KEY);
    bool is_encrypted = false;

    if (!text)
        return -ERR_NO_MEMORY;
    l->set->key = PEM_read_bio_PrivateKey(text, NULL, no_passphrase, &is_encrypted);
    BIO_free(text);
    if (l->set->key)
        return 0;
    if (is_encrypted)
        return refuse(l, TLS_KEY,
                      "the key is encrypted, and quoit asks for no passphrase: decrypt it with "
                      "`openssl pkey`, and let only its owner read the file");
    return refuse(l, TLS_KEY,
                  "it holds no private key, or a damaged one: it must be PEM text; copy it again");
}

static bool is_blank(struct slice text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] != '\n' && text.data[i] != ' ')
            return false;
    return true;
}

static int read_crls(const struct load *l)
{
    BIO *text = open_text(l, TLS_REVOKED);
    int rc = text ? 0 : -ERR_NO_MEMORY;
    X509_CRL *crl;

    while (rc == 0 && (crl = PEM_read_bio_X509_CRL(text, NULL, no_passphrase, NULL))) {
        /* sorted now, or the first search would do it while other threads search too */
        sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(crl));
        if (!sk_X509_CRL_push(l->set->crls, crl)) {
            X509_CRL_free(crl);
            rc = -ERR_NO_MEMORY;
        }
    }
    if (rc == 0 && (!is_at_end() || sk_X509_CRL_num(l->set->crls) == 0))
        rc = refuse(l, TLS_REVOKED,
                    "it holds no revocation list, or a damaged one: it must be PEM text, with a "
                    "line -----BEGIN X509 CRL-----");
    BIO_free(text);
    return rc;
}

/* ---- CAs ----------------------------------------------------------------------------------- */

static int load_authorities(const struct load *l)
{
    struct tls_bundle *set = l->set;
    struct fingerprint key;
    int rc;

    if (!l->texts->exists[TLS_AUTHORITY])
        return refuse(l, TLS_AUTHORITY,
                      "there is no such file: name a directory that `quoit cert node` or `quoit "
                      "cert user` created (quoit-certs/nodes/NAME, quoit-certs/users/NAME), or put "
                      "the CA certificate there");
    rc = read_certificates(l, TLS_AUTHORITY, set->authorities);
    for (int i = 0; rc == 0 && i < sk_X509_num(set->authorities); i++) {
        X509 *cert = sk_X509_value(set->authorities, i);

        if (!X509_check_ca(cert))
            return refuse(
                l, TLS_AUTHORITY,
                "a certificate in it is not a CA certificate: put only CA certificates there");
        rc = tls_x509_fingerprint(cert, &key);
        if (rc == 0)
            rc = buf_append(&set->trusted, key.b, FINGERPRINT_BYTES);
    }
    return rc;
}

/* NULL: none of the list has signed the certificate. */
static X509 *find_issuer(STACK_OF(X509) * list, X509 *cert)
{
    for (int i = 0; i < sk_X509_num(list); i++) {
        X509 *issuer = sk_X509_value(list, i);

        if (X509_NAME_cmp(X509_get_issuer_name(cert), X509_get_subject_name(issuer)) == 0 &&
            X509_verify(cert, X509_get0_pubkey(issuer)) == 1)
            return issuer;
    }
    return NULL;
}

/* A chain ends at the first CA that ca.crt has, so what lies above that one is looked at
 * here, as far as ca.crt and tls.crt have it. The count of steps ends a circle of issuers. */
static bool is_authority_revoked(const struct tls_bundle *set, X509 *cert)
{
    int n_steps = sk_X509_num(set->authorities) + sk_X509_num(set->chain);

    for (; cert && n_steps > 0 && X509_self_signed(cert, 1) != 1; n_steps--) {
        X509 *issuer = find_issuer(set->authorities, cert);

        if (!issuer)
            issuer = find_issuer(set->chain, cert);
        if (is_listed(set, cert, issuer))
            return true;
        cert = issuer;
    }
    return false;
}

static int load_revoked(const struct load *l)
{
    struct tls_bundle *set = l->set;
    int rc;

    if (is_blank(buf_slice(&l->texts->of[TLS_REVOKED])))
        return 0;
    rc = read_crls(l);
    for (int i = 0; rc == 0 && i < sk_X509_num(set->authorities); i++) {
        X509 *cert = sk_X509_value(set->authorities, i);

        if (is_authority_revoked(set, cert) && !sk_X509_push(set->revoked, cert))
            rc = -ERR_NO_MEMORY;
    }
    return rc;
}

/* ---- the holder ---------------------------------------------------------------------------- */

static int use_pair(const struct load *l)
{
    const struct tls_bundle *set = l->set;
    X509 *cert = sk_X509_value(set->chain, 0);

    if (X509_check_private_key(cert, set->key) != 1)
        return refuse(l, TLS_KEY,
                      "the key does not match the first certificate in " TLS_FILE_CERTIFICATE
                      ": copy both from the same directory");
    if (SSL_CTX_use_certificate(set->ctx, cert) != 1 ||
        SSL_CTX_use_PrivateKey(set->ctx, set->key) != 1)
        return refuse(l, TLS_CERTIFICATE, "a key or signature in it" TOO_WEAK);
    for (int i = 1; i < sk_X509_num(set->chain); i++)
        if (SSL_CTX_add1_chain_cert(set->ctx, sk_X509_value(set->chain, i)) != 1)
            return refuse(l, TLS_CERTIFICATE,
                          "the key or signature of an intermediate CA in it" TOO_WEAK);
    return 0;
}

static int load_holder(const struct load *l, enum tls_holder holder)
{
    const bool *exists = l->texts->exists;
    int rc;

    if (holder == TLS_OF_CLIENT && !exists[TLS_CERTIFICATE] && !exists[TLS_KEY])
        return 0;
    if (!exists[TLS_CERTIFICATE] || !exists[TLS_KEY])
        return refuse(
            l, exists[TLS_CERTIFICATE] ? TLS_KEY : TLS_CERTIFICATE,
            holder == TLS_OF_NODE
                ? "there is no such file: copy the whole directory that `quoit cert node` created"
                : "there is no such file: copy the whole directory that `quoit cert user` created, "
                  "or only " TLS_FILE_AUTHORITY " to log in by password");
    rc = read_certificates(l, TLS_CERTIFICATE, l->set->chain);
    if (rc == 0)
        rc = read_key(l);
    if (rc == 0)
        rc = use_pair(l);
    if (rc == 0)
        rc = tls_x509_identity(sk_X509_value(l->set->chain, 0), &l->set->state.self);
    return rc;
}

/* Of several certificates for the CA's key, takes the one that lasts longest. */
static void find_root(struct tls_bundle *set)
{
    for (int i = 0; i < sk_X509_num(set->authorities); i++) {
        X509 *cert = sk_X509_value(set->authorities, i);
        uint64_t expires_ms = tls_x509_time_ms(X509_get0_notAfter(cert));

        if (expires_ms > set->state.authority_expires_ms &&
            memcmp(set->trusted.data + (size_t)i * FINGERPRINT_BYTES, set->state.self.authority.b,
                   FINGERPRINT_BYTES) == 0) {
            set->root = cert;
            set->state.authority_expires_ms = expires_ms;
        }
    }
}

/* True if the clock is before the holder's certificate, as after a power cut without a battery. */
static bool is_early(const struct tls_bundle *set)
{
    return X509_cmp_current_time(X509_get0_notBefore(sk_X509_value(set->chain, 0))) > 0;
}

static int check_holder(const struct load *l, enum tls_holder holder)
{
    struct tls_demand demand = {.is_own = true, .needs_node = holder == TLS_OF_NODE};
    struct tls_bundle *set = l->set;
    char sentence[TLS_WHY_BYTES];
    STACK_OF(X509) *path = NULL;
    enum tls_fault fault = tls_check(set, set->chain, &demand, &set->state.self, &path, sentence);

    for (int i = 1; i < sk_X509_num(path); i++)
        if (tls_x509_time_ms(X509_get0_notAfter(sk_X509_value(path, i))) ==
            set->state.self.expires_ms)
            set->state.ends_with_authority = true;
    sk_X509_pop_free(path, X509_free);
    demand.of_server = true;
    if (!fault && holder == TLS_OF_NODE)
        fault = tls_check(set, set->chain, &demand, &set->state.self, NULL, sentence);
    if (fault == TLS_FAULT_MEMORY)
        return -ERR_NO_MEMORY;
    if (fault && holder == TLS_OF_NODE) {
        int rc = refuse(l, TLS_CERTIFICATE, sentence);

        return fault == TLS_FAULT_TIME && is_early(set) ? -ERR_CLOCK : rc;
    }
    find_root(set);
    return 0;
}

/* ---- life ---------------------------------------------------------------------------------- */

static struct tls_bundle *set_new(void)
{
    struct tls_bundle *set = calloc(1, sizeof(*set));

    if (!set)
        return NULL;
    atomic_init(&set->refs, 1);
    set->authorities = sk_X509_new_null();
    set->chain = sk_X509_new_null();
    set->crls = sk_X509_CRL_new_null();
    set->revoked = sk_X509_new_null();
    if (set->authorities && set->chain && set->crls && set->revoked &&
        tls_session_prepare(set) == 0)
        return set;
    tls_bundle_unref(set);
    return NULL;
}

int tls_bundle_load(const struct tls_texts *texts, enum tls_holder holder, struct tls_bundle **ret,
                    char why[TLS_WHY_BYTES])
{
    struct load l = {.texts = texts, .set = set_new()};
    int rc;

    l.why = why;
    rc = l.set ? load_authorities(&l) : -ERR_NO_MEMORY;
    if (rc == 0)
        rc = load_holder(&l, holder);
    if (rc == 0)
        rc = load_revoked(&l);
    if (rc == 0 && l.set->key)
        rc = check_holder(&l, holder);
    ERR_clear_error();
    if (rc == 0)
        *ret = l.set;
    else
        tls_bundle_unref(l.set);
    return rc;
}

int tls_bundle_pin(const struct fingerprint *authority, struct tls_bundle **ret)
{
    struct tls_bundle *set = set_new();

    if (!set || buf_append(&set->trusted, authority->b, FINGERPRINT_BYTES) < 0) {
        tls_bundle_unref(set);
        return -ERR_NO_MEMORY;
    }
    set->is_pinned = true;
    *ret = set;
    return 0;
}

void tls_bundle_unref(struct tls_bundle *set)
{
    if (!set || atomic_fetch_sub(&set->refs, 1) > 1)
        return;
    SSL_CTX_free(set->ctx);
    BIO_meth_free(set->bio);
    sk_X509_pop_free(set->authorities, X509_free);
    sk_X509_pop_free(set->chain, X509_free);
    sk_X509_CRL_pop_free(set->crls, X509_CRL_free);
    EVP_PKEY_free(set->key);
    buf_deinit(&set->trusted);
    sk_X509_free(set->revoked);
    free(set);
}
