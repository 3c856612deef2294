/* tls_alerts: maps between certificate problems and TLS alerts, and explains why a session failed.
 *
 * The side that rejects a certificate knows the reason (tls_check.c). The other side receives only
 * an alert number. So each problem has its own alert, as far as TLS has enough of them:
 *
 *     CA           unknown_ca               no node    unsupported_certificate
 *     time         certificate_expired      cluster    handshake_failure
 *     revoked      certificate_revoked      host       bad_certificate
 *     name, other  certificate_unknown
 *
 * Only the connecting side checks name and host. Alerts during a handshake are not authenticated,
 * so they select an error message and nothing else.
 */
#include "proto/tls/tls_impl.h"

#include <openssl/err.h>
#include <stdarg.h>
#include <time.h>

#define REFUSED "the other side refused this side's certificate"

void tls_say(char *why, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(why, TLS_WHY_BYTES, format, args);
    va_end(args);
    for (; *why; why++)
        if (*why < ' ' || *why > '~')
            *why = '?';
}

int tls_alert_for(enum tls_fault fault)
{
    static const int error_of[] = {
        [TLS_FAULT_NONE] = X509_V_OK,
        [TLS_FAULT_MEMORY] = X509_V_ERR_OUT_OF_MEM,
        [TLS_FAULT_AUTHORITY] = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
        [TLS_FAULT_TIME] = X509_V_ERR_CERT_HAS_EXPIRED,
        [TLS_FAULT_REVOKED] = X509_V_ERR_CERT_REVOKED,
        [TLS_FAULT_NO_NODE] = X509_V_ERR_INVALID_PURPOSE,
        [TLS_FAULT_CLUSTER] = X509_V_ERR_APPLICATION_VERIFICATION,
        [TLS_FAULT_NAME] = X509_V_ERR_PERMITTED_VIOLATION,
        [TLS_FAULT_HOST] = X509_V_ERR_HOSTNAME_MISMATCH,
        [TLS_FAULT_OTHER] = X509_V_ERR_PERMITTED_VIOLATION,
    };

    return error_of[fault];
}

/* The alert does not say which end of the validity was missed: it is the nearer one. */
static void say_wrong_time(struct tls_session *s, const X509 *own)
{
    uint64_t now_ms = (uint64_t)time(NULL) * 1000, ends_ms = s->set->state.self.expires_ms;
    uint64_t begins_ms = tls_x509_time_ms(X509_get0_notBefore(own));
    char begins[CLOCK_TEXT_BYTES], ends[CLOCK_TEXT_BYTES];

    tls_x509_time_text(X509_get0_notBefore(own), begins);
    tls_x509_time_text(X509_get0_notAfter(own), ends);
    if (now_ms < begins_ms)
        tls_say(s->why, REFUSED ": it is not valid before %s; correct the clocks, or wait", begins);
    else if (now_ms >= tls_x509_time_ms(X509_get0_notAfter(own)))
        tls_say(s->why, REFUSED ": it expired at %s; replace it with a new one (`quoit cert`)",
                ends);
    else if (now_ms >= ends_ms)
        tls_say(s->why, REFUSED ": a CA in its chain has expired; replace both (`quoit cert`)");
    else
        tls_say(s->why,
                REFUSED " as expired or not yet valid, though it is valid from %s to %s: correct "
                        "the clocks, and check whether its CA has expired",
                begins, ends);
}

/* NULL: the alert is not about our certificate. */
static const char *refusal_text(const struct tls_session *s, int alert)
{
    bool dials = s->demand.of_server;

    switch (alert) {
    case SSL_AD_UNKNOWN_CA:
        return ": it is not signed by a CA in that side's " TLS_FILE_AUTHORITY
               "; use the files of one CA on both sides, or append this side's CA there, or a "
               "missing intermediate CA to this side's " TLS_FILE_CERTIFICATE;
    case SSL_AD_CERTIFICATE_REVOKED:
        return ": it is revoked, or a CA in its chain is; get a new one";
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
        if (s->set->state.self.kind != IDENTITY_NODE)
            return ": it is not a node's, and this is the address for nodes; connect to the "
                   "client address";
        break;
    case SSL_AD_HANDSHAKE_FAILURE:
        if (dials && !s->is_checked)
            return NULL;
        return ": it expected a node of another cluster; check the addresses on both sides";
    case SSL_AD_BAD_CERTIFICATE:
        if (!dials)
            return ": most likely it does not name the host that was dialled; reissue it with "
                   "`quoit cert node` and all its hosts";
        break;
    case SSL_AD_CERTIFICATE_UNKNOWN:
        if (!dials)
            return ": most likely it expected a node of another name at this address; give each "
                   "node its own certificate and its own address";
        break;
    default:
        return NULL;
    }
    return ": that side's log says why, and whether the certificate or a CA in its chain must be "
           "reissued";
}

static void say_alert(struct tls_session *s, int alert)
{
    const X509 *own = sk_X509_value(s->set->chain, 0);
    const char *refusal = own ? refusal_text(s, alert) : NULL;

    if (refusal)
        tls_say(s->why, REFUSED "%s", refusal);
    else if (own && alert == SSL_AD_CERTIFICATE_EXPIRED)
        say_wrong_time(s, own);
    else if (alert == SSL_AD_CERTIFICATE_REQUIRED ||
             (alert == SSL_AD_HANDSHAKE_FAILURE && s->is_checked))
        tls_say(s->why, "the other side demands a certificate, as the address for nodes does: "
                        "connect to the client address");
    else if (alert == SSL_AD_PROTOCOL_VERSION)
        tls_say(s->why, "the other side accepts no version of TLS that this side offers: it speaks "
                        "only one older than 1.2, or the machines' openssl.cnf disagree "
                        "(MinProtocol, MaxProtocol); check the address, and any proxy on the way");
    else
        tls_say(s->why,
                "the other side ended TLS with the alert \"%s\": see its log, and check that the "
                "address is quoit's",
                SSL_alert_desc_string_long(alert));
}

/* NULL: there is no sentence for this reason. */
static const char *reason_text(const struct tls_session *s, int reason)
{
    switch (reason) {
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_VERSION_TOO_LOW:
    case SSL_R_UNKNOWN_PROTOCOL:
        if (s->set->state.needs_1_3)
            return "the other side offers no TLS 1.3, which this machine's openssl.cnf demands "
                   "(MinProtocol): update its TLS library, or allow TLS 1.3 there";
        return "the other side offers only a version of TLS older than 1.2: update its TLS "
               "library, or allow TLS 1.3 there";
    case SSL_R_INAPPROPRIATE_FALLBACK:
        return "the other side fell back to an older version of TLS than both know: look for "
               "something on the way that interferes with TLS";
    case SSL_R_NO_SHARED_CIPHER:
    case SSL_R_NO_SHARED_SIGNATURE_ALGORITHMS:
        return "the other side offers no cipher that quoit accepts: allow TLS 1.3 there, or TLS "
               "1.2 with ECDHE and AES-GCM";
    case SSL_R_NO_SUITABLE_KEY_SHARE:
    case SSL_R_NO_SHARED_GROUPS:
        return "the other side offers no key exchange that quoit accepts: allow X25519 or P-256 "
               "there";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
        return "the other side showed no certificate, and this address accepts only nodes: a "
               "client connects to the client address";
    case SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC:
        return "encrypted bytes were changed on the way: connect again, and check the network if "
               "it recurs";
    default:
        return NULL;
    }
}

void tls_explain_failure(struct tls_session *s)
{
    const char *detail = NULL;
    unsigned long error;

    while ((error = ERR_get_error()) != 0) {
        int reason = ERR_GET_REASON(error);

        if (ERR_GET_LIB(error) != ERR_LIB_SSL)
            continue;
        if (reason >= SSL_AD_REASON_OFFSET && reason <= SSL_AD_REASON_OFFSET + UINT8_MAX) {
            say_alert(s, reason - SSL_AD_REASON_OFFSET);
            return;
        }
        if (reason_text(s, reason)) {
            tls_say(s->why, "%s", reason_text(s, reason));
            return;
        }
        detail = ERR_reason_error_string(error);
    }
    tls_say(s->why, "TLS with the other side failed (%s): check that it is quoit, and see its log",
            detail ? detail : "it ended the handshake");
}
