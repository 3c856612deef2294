/* tls_check: verifies a certificate chain, and explains a rejection.
 *
 * OpenSSL verifies signatures, validity periods and purposes; then come revocation and the caller's
 * requirements on the subject. Any certificate in ca.crt is a trust anchor, self-signed or not.
 *
 * CRLs are applied by tls_bundle.c rather than by OpenSSL, which would reject every certificate
 * whose issuer has no CRL, or an overdue one. A CRL applies however old it is.
 *
 * A message names the certificate that is at fault, because reissuing the leaf does not fix a
 * problem with a CA certificate.
 */
#include "proto/tls/tls_impl.h"

#include <openssl/x509v3.h>

/* "the certificate of user NAME" */
#define WHOSE_BYTES (LIMIT_NAME_BYTES + 40u)
/* Of a CA's name: what leaves room for the advice. */
#define SUBJECT_BYTES 65u
#define BLAME_BYTES (WHOSE_BYTES + SUBJECT_BYTES + 24u)

struct check {
    const struct tls_bundle *set;
    const struct tls_demand *demand;
    struct identity who;
    char whose[WHOSE_BYTES];
    char blamed[BLAME_BYTES];
    STACK_OF(X509) * path; /* once it is verified */
    char *why;
    bool has_namesake; /* a CA has the name of an issuer, and has not signed */
};

static void name_holder(struct check *k)
{
    if (k->demand->is_own)
        snprintf(k->whose, WHOSE_BYTES, "the certificate");
    else if (k->who.kind == IDENTITY_OTHER)
        snprintf(k->whose, WHOSE_BYTES, "the other side's certificate");
    else
        snprintf(k->whose, WHOSE_BYTES, "the certificate of %s %s",
                 k->who.kind == IDENTITY_NODE ? "node" : "user", k->who.name);
}

/* The words for the certificate at this depth of the path; 0 is the holder's. */
static const char *blame(struct check *k, const X509 *cert, int depth)
{
    const X509_NAME *subject;
    char name[SUBJECT_BYTES] = "";

    if (depth <= 0 || !cert)
        return k->whose;
    subject = X509_get_subject_name(cert);
    if (X509_NAME_get_text_by_NID(subject, NID_commonName, name, sizeof(name)) < 0)
        X509_NAME_oneline(subject, name, sizeof(name));
    snprintf(k->blamed, BLAME_BYTES, "the CA \"%s\" of %s", name, k->whose);
    return k->blamed;
}

/* ---- the chain ----------------------------------------------------------------------------- */

static enum tls_fault say_no_node(const struct check *k)
{
    if (k->who.kind == IDENTITY_USER)
        tls_say(k->why,
                "%s is a user's, and a node's is needed: a node takes its files from "
                "`quoit cert node`, and a client connects to the client address",
                k->whose);
    else
        tls_say(k->why,
                "%s does not identify a quoit node: create one with `quoit cert node`, or give it "
                "exactly one URI quoit://node/CLUSTER/NAME among its alternative names",
                k->whose);
    return TLS_FAULT_NO_NODE;
}

static enum tls_fault say_wrong_authority(const struct check *k)
{
    if (k->set->is_pinned)
        tls_say(k->why,
                "%s is not signed by the CA that the join token names: check the address, or "
                "create a join token with that node's CA",
                k->whose);
    else
        tls_say(
            k->why,
            "%s is not signed by a CA in " TLS_FILE_AUTHORITY
            ": use the files of one CA on both sides, append the other CA to " TLS_FILE_AUTHORITY
            ", or append a missing intermediate CA to the holder's " TLS_FILE_CERTIFICATE,
            k->whose);
    return TLS_FAULT_AUTHORITY;
}

static enum tls_fault say_wrong_time(struct check *k, X509_STORE_CTX *ctx)
{
    const X509 *cert = X509_STORE_CTX_get_current_cert(ctx);
    const char *blamed = blame(k, cert, X509_STORE_CTX_get_error_depth(ctx));
    char when[CLOCK_TEXT_BYTES];

    if (X509_STORE_CTX_get_error(ctx) == X509_V_ERR_CERT_HAS_EXPIRED)
        tls_say(k->why,
                "%s expired at %s: replace it with a new one (`quoit cert`), or correct this "
                "machine's clock",
                blamed, tls_x509_time_text(X509_get0_notAfter(cert), when));
    else
        tls_say(k->why,
                "%s is not valid before %s: correct the clock of this machine or of the one that "
                "issued it, or wait",
                blamed, tls_x509_time_text(X509_get0_notBefore(cert), when));
    return TLS_FAULT_TIME;
}

static enum tls_fault say_unverified(struct check *k, X509_STORE_CTX *ctx)
{
    int error = X509_STORE_CTX_get_error(ctx), depth = X509_STORE_CTX_get_error_depth(ctx);
    const char *blamed = blame(k, X509_STORE_CTX_get_current_cert(ctx), depth);
    const char *cure = depth > 0 ? "use another CA, or have this one reissued" : "have it reissued";

    switch (error) {
    case X509_V_ERR_OUT_OF_MEM:
        return TLS_FAULT_MEMORY;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_UNTRUSTED:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        k->has_namesake = error == X509_V_ERR_CERT_SIGNATURE_FAILURE;
        return say_wrong_authority(k);
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return say_wrong_time(k, ctx);
    case X509_V_ERR_INVALID_PURPOSE:
        if (k->demand->needs_node && k->who.kind != IDENTITY_NODE)
            return say_no_node(k);
        tls_say(k->why, "%s may not be used for %s: %s with that extended key usage%s", blamed,
                k->demand->of_server ? "serverAuth" : "clientAuth", cure,
                depth > 0 ? "" : ", and the key usage digitalSignature");
        return TLS_FAULT_OTHER;
    case X509_V_ERR_PERMITTED_VIOLATION:
    case X509_V_ERR_EXCLUDED_VIOLATION:
        tls_say(k->why,
                "%s has a name that the name constraints of a CA above it forbid: leave out that "
                "host, or use a CA that may sign for its hosts and its quoit:// URI",
                blamed);
        return TLS_FAULT_OTHER;
    default:
        tls_say(k->why, "%s cannot be accepted (%s): %s", blamed,
                X509_verify_cert_error_string(error), cure);
        return TLS_FAULT_OTHER;
    }
}

/* Of a verified chain. Sets k->path, and completes k->who. */
static enum tls_fault walk_path(struct check *k, X509_STORE_CTX *ctx)
{
    STACK_OF(X509) *path = k->path = X509_STORE_CTX_get1_chain(ctx);
    int last = sk_X509_num(path) - 1, revoked = tls_bundle_find_revoked(k->set, path);

    if (!path || tls_x509_fingerprint(sk_X509_value(path, last), &k->who.authority) < 0)
        return TLS_FAULT_MEMORY;
    if (revoked >= 0) {
        tls_say(k->why, "%s is revoked in " TLS_FILE_REVOKED ": its holder needs a %s",
                blame(k, sk_X509_value(path, revoked), revoked),
                revoked > 0 ? "certificate from another CA" : "new certificate");
        return TLS_FAULT_REVOKED;
    }
    for (int i = 1; i <= last; i++) {
        uint64_t expires_ms = tls_x509_time_ms(X509_get0_notAfter(sk_X509_value(path, i)));

        if (expires_ms < k->who.expires_ms)
            k->who.expires_ms = expires_ms;
    }
    return TLS_FAULT_NONE;
}

/* A list of the certificate above the holder's that has the pinned key, if any. NULL: no memory. */
static STACK_OF(X509) * find_pinned(const struct tls_bundle *set, STACK_OF(X509) * chain)
{
    STACK_OF(X509) *found = sk_X509_new_null();
    struct fingerprint key;

    for (int i = 1; found && sk_X509_num(found) == 0 && i < sk_X509_num(chain); i++)
        if (tls_x509_fingerprint(sk_X509_value(chain, i), &key) == 0 &&
            tls_bundle_trusts(set, &key))
            sk_X509_push(found, sk_X509_value(chain, i));
    return found;
}

static enum tls_fault verify(struct check *k, STACK_OF(X509) * chain, STACK_OF(X509) * trusted)
{
    int purpose = k->demand->of_server ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT;
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    enum tls_fault fault = TLS_FAULT_MEMORY;

    if (trusted && ctx && X509_STORE_CTX_init(ctx, NULL, sk_X509_value(chain, 0), chain) &&
        X509_STORE_CTX_set_purpose(ctx, purpose)) {
        X509_STORE_CTX_set0_trusted_stack(ctx, trusted);
        X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_PARTIAL_CHAIN);
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(ctx), TLS_SECURITY_LEVEL);
        /* Else name constraints would take a common name with a dot for a host. */
        X509_VERIFY_PARAM_set_hostflags(X509_STORE_CTX_get0_param(ctx),
                                        X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
        fault = X509_verify_cert(ctx) == 1 ? walk_path(k, ctx) : say_unverified(k, ctx);
    }
    X509_STORE_CTX_free(ctx);
    return fault;
}

/* Of CAs with one name, OpenSSL tries only the first unless the certificate has a key
 * identifier. So after a wrong signature it gets the list again, without its first entry. */
static enum tls_fault check_chain(struct check *k, STACK_OF(X509) * chain)
{
    STACK_OF(X509) *rest =
        k->set->is_pinned ? find_pinned(k->set, chain) : sk_X509_dup(k->set->authorities);
    enum tls_fault fault = verify(k, chain, rest);

    while (fault == TLS_FAULT_AUTHORITY && k->has_namesake && sk_X509_num(rest) > 1) {
        (void)sk_X509_shift(rest);
        fault = verify(k, chain, rest);
    }
    sk_X509_free(rest);
    return fault;
}

/* ---- the holder ---------------------------------------------------------------------------- */

bool tls_check_host(X509 *cert, const char *host)
{
    int rc = X509_check_ip_asc(cert, host, 0);

    if (rc != -2) /* it is an IP address */
        return rc == 1;
    return host[0] != '.' && /* OpenSSL would take that for any name in the domain */
           X509_check_host(cert, host, strlen(host),
                           X509_CHECK_FLAG_NEVER_CHECK_SUBJECT |
                               X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS,
                           NULL) == 1;
}

static enum tls_fault check_node(const struct check *k, X509 *cert)
{
    const struct tls_demand *d = k->demand;
    char has[IDENTITY_CLUSTER_TEXT_BYTES], wanted[IDENTITY_CLUSTER_TEXT_BYTES];

    if (k->who.kind != IDENTITY_NODE)
        return say_no_node(k);
    if (!wire_id_is_zero(&d->cluster) && !wire_id_equal(&d->cluster, &k->who.cluster)) {
        identity_cluster_text(&k->who.cluster, has);
        identity_cluster_text(&d->cluster, wanted);
        tls_say(k->why,
                "%s is for cluster %s, not for cluster %s: check the address, or give that node a "
                "certificate of this cluster",
                k->whose, has, wanted);
        return TLS_FAULT_CLUSTER;
    }
    if (d->has_name && strcmp(d->name, k->who.name) != 0) {
        tls_say(k->why,
                "%s was shown at the address of node %s: give each node its own certificate and "
                "its own address",
                k->whose, d->name);
        return TLS_FAULT_NAME;
    }
    if (d->has_host && !tls_check_host(cert, d->host)) {
        tls_say(k->why,
                "%s does not name the host %.100s: connect by a host that it names, or reissue it "
                "with `quoit cert node` and all its hosts",
                k->whose, d->host);
        return TLS_FAULT_HOST;
    }
    return TLS_FAULT_NONE;
}

enum tls_fault tls_check(const struct tls_bundle *set, STACK_OF(X509) * chain,
                         const struct tls_demand *demand, struct identity *ret,
                         STACK_OF(X509) * *ret_path, char why[TLS_WHY_BYTES])
{
    struct check k = {.set = set, .demand = demand, .why = why};
    X509 *cert = sk_X509_value(chain, 0);
    enum tls_fault fault = TLS_FAULT_MEMORY;

    if (!cert) {
        tls_say(why, "the other side showed no certificate");
        return TLS_FAULT_OTHER;
    }
    if (tls_x509_identity(cert, &k.who) == 0) {
        name_holder(&k);
        fault = check_chain(&k, chain);
    }
    if (!fault && demand->needs_node)
        fault = check_node(&k, cert);
    if (fault == TLS_FAULT_MEMORY)
        tls_say(why, "out of memory while a certificate was checked");
    if (!fault)
        *ret = k.who;
    if (!fault && ret_path) {
        sk_X509_pop_free(*ret_path, X509_free);
        *ret_path = k.path;
    } else {
        sk_X509_pop_free(k.path, X509_free);
    }
    return fault;
}
