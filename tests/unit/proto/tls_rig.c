/* tls_rig: see tls_rig.h. */
#include "tests/unit/proto/tls_rig.h"

#include <ftw.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define THINGS_MAX 1024u
#define MUST(condition) must((condition), #condition)

static struct {
    struct rig_cert certs[THINGS_MAX];
    struct tls_files *files[THINGS_MAX];
    char *texts[THINGS_MAX];
    unsigned n_certs, n_files, n_texts;
    char *root;
} rig;

static void must(bool holds, const char *what)
{
    if (holds)
        return;
    fprintf(stderr, "tls_rig: %s\n", what);
    abort();
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    return remove(path);
}

int rig_end(void **state)
{
    while (rig.n_certs > 0) {
        X509_free(rig.certs[--rig.n_certs].cert);
        EVP_PKEY_free(rig.certs[rig.n_certs].key);
    }
    while (rig.n_files > 0)
        tls_files_close(rig.files[--rig.n_files]);
    while (rig.n_texts > 0)
        free(rig.texts[--rig.n_texts]);
    if (rig.root)
        nftw(rig.root, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    free(rig.root);
    rig.root = NULL;
    return 0;
}

const char *rig_text(const char *format, ...)
{
    va_list args;

    MUST(rig.n_texts < THINGS_MAX);
    va_start(args, format);
    MUST(vasprintf(&rig.texts[rig.n_texts], format, args) >= 0);
    va_end(args);
    return rig.texts[rig.n_texts++];
}

/* ---- certificates -------------------------------------------------------------------------- */

static void extend(X509 *cert, int nid, const char *value)
{
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, NULL, nid, value);

    MUST(e && X509_add_ext(cert, e, -1));
    X509_EXTENSION_free(e);
}

const struct rig_cert *rig_cert(const struct rig_cert *issuer, struct rig_spec spec)
{
    const char *name = spec.names ? "root" : issuer ? "intermediate" : "authority";
    bool is_timed = spec.begins_s || spec.ends_s;
    struct rig_cert *c;

    MUST(rig.n_certs < THINGS_MAX);
    c = &rig.certs[rig.n_certs++];
    c->issuer = issuer;
    c->key = spec.rsa_bits ? EVP_RSA_gen(spec.rsa_bits) : EVP_EC_gen("P-256");
    c->cert = X509_new();
    X509_set_version(c->cert, X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(c->cert), rig.n_certs);
    X509_gmtime_adj(X509_getm_notBefore(c->cert), is_timed ? spec.begins_s : -RIG_DAY_S);
    X509_gmtime_adj(X509_getm_notAfter(c->cert), is_timed ? spec.ends_s : 365 * RIG_DAY_S);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(c->cert), "CN", MBSTRING_ASC,
                               (const unsigned char *)(spec.subject ? spec.subject : name), -1, -1,
                               0);
    X509_set_issuer_name(c->cert, X509_get_subject_name(issuer ? issuer->cert : c->cert));
    X509_set_pubkey(c->cert, c->key);
    extend(c->cert, NID_basic_constraints, spec.names ? "CA:FALSE" : "critical,CA:TRUE");
    if (spec.names)
        extend(c->cert, NID_subject_alt_name, spec.names);
    if (spec.names || spec.usage)
        extend(c->cert, NID_ext_key_usage, spec.usage ? spec.usage : "serverAuth,clientAuth");
    if (spec.limits)
        extend(c->cert, NID_name_constraints, spec.limits);
    MUST(X509_sign(c->cert, issuer ? issuer->key : c->key, EVP_sha256()) > 0);
    return c;
}

const struct rig_cert *rig_authority(void)
{
    return rig_cert(NULL, (struct rig_spec){0});
}

const struct rig_cert *rig_node(const struct rig_cert *issuer, const char *name)
{
    const char *names =
        rig_text("URI:quoit://node/" RIG_CLUSTER "/%s,DNS:db.example,IP:127.0.0.1,IP:::1", name);

    return rig_cert(issuer, (struct rig_spec){.names = names});
}

const struct rig_cert *rig_user(const struct rig_cert *issuer, const char *name)
{
    return rig_cert(issuer, (struct rig_spec){.names = rig_text("URI:quoit://user/%s", name),
                                              .usage = "clientAuth"});
}

/* Frees the BIO. */
static const char *text_of(BIO *bio)
{
    char *data;
    long len = BIO_get_mem_data(bio, &data);
    const char *text = rig_text("%.*s", (int)len, data);

    BIO_free(bio);
    return text;
}

const char *rig_pem(const struct rig_cert *c)
{
    BIO *bio = BIO_new(BIO_s_mem());

    do {
        MUST(PEM_write_bio_X509(bio, c->cert));
        c = c->issuer;
    } while (c && c->issuer);
    return text_of(bio);
}

const char *rig_key_pem(const struct rig_cert *c, const char *passphrase)
{
    BIO *bio = BIO_new(BIO_s_mem());

    MUST(PEM_write_bio_PrivateKey(bio, c->key, passphrase ? EVP_aes_128_cbc() : NULL,
                                  (const unsigned char *)passphrase,
                                  passphrase ? (int)strlen(passphrase) : 0, NULL, NULL));
    return text_of(bio);
}

const char *rig_crl_pem(const struct rig_cert *issuer, const struct rig_cert *revoked)
{
    ASN1_TIME *yesterday = X509_gmtime_adj(NULL, -RIG_DAY_S);
    X509_REVOKED *entry = X509_REVOKED_new();
    X509_CRL *crl = X509_CRL_new();
    BIO *bio = BIO_new(BIO_s_mem());

    X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(revoked->cert));
    X509_REVOKED_set_revocationDate(entry, yesterday);
    X509_CRL_add0_revoked(crl, entry);
    X509_CRL_set_issuer_name(crl, X509_get_subject_name(issuer->cert));
    X509_CRL_set1_lastUpdate(crl, yesterday);
    X509_CRL_set1_nextUpdate(crl, yesterday);
    MUST(X509_CRL_sign(crl, issuer->key, EVP_sha256()) > 0 && PEM_write_bio_X509_CRL(bio, crl));
    X509_CRL_free(crl);
    ASN1_TIME_free(yesterday);
    return text_of(bio);
}

/* ---- folders ------------------------------------------------------------------------------- */

void rig_write(const char *dir, const char *name, const char *text)
{
    const char *path = rig_text("%s/%s", dir, name);
    FILE *f;

    if (!text) {
        MUST(unlink(path) == 0);
        return;
    }
    f = fopen(path, "we");
    if (!f)
        abort();
    fputs(text, f);
    MUST(fclose(f) == 0);
}

const char *rig_folder(const struct rig_cert *holder, const struct rig_cert *trusted)
{
    const char *dir, *tmp = getenv("TMPDIR");

    if (!rig.root)
        MUST(asprintf(&rig.root, "%s/quoit-tls-XXXXXX", tmp ? tmp : "/tmp") > 0 &&
             mkdtemp(rig.root));
    dir = rig_text("%s/%u", rig.root, rig.n_texts);
    MUST(mkdir(dir, 0700) == 0);
    if (trusted)
        rig_write(dir, TLS_FILE_AUTHORITY, rig_pem(trusted));
    if (holder) {
        rig_write(dir, TLS_FILE_CERTIFICATE, rig_pem(holder));
        rig_write(dir, TLS_FILE_KEY, rig_key_pem(holder, NULL));
    }
    return dir;
}

struct tls_files *rig_open(const char *dir, enum tls_holder holder)
{
    char why[TLS_WHY_BYTES] = "";

    MUST(rig.n_files < THINGS_MAX);
    must(tls_files_open(dir, holder, &rig.files[rig.n_files], why) == 0, why);
    return rig.files[rig.n_files++];
}

/* ---- talking ------------------------------------------------------------------------------- */

void rig_talk_init(struct rig_talk *t, struct tls_files *dials, const struct tls_expect *expect,
                   struct tls_files *accepts, bool needs_node)
{
    *t = (struct rig_talk){0};
    MUST(tls_session_dial(dials, expect, &t->dialler.session) == 0);
    MUST(tls_session_accept(accepts, needs_node, &t->acceptor.session) == 0);
}

void rig_step(struct rig_side *side, struct rig_side *other)
{
    struct slice in = buf_slice(&side->heard);
    uint8_t byte;
    size_t n;

    if (side->rc == 0)
        side->rc = tls_session_shake(side->session, &in, &other->heard);
    if (side->rc == 1) {
        int rc = tls_session_read(side->session, &in, &byte, 1, &n, &other->heard);

        MUST(n == 0);
        side->rc = rc < 0 ? rc : 1;
    }
    MUST(side->rc < 0 || in.len == 0);
    side->heard.len = 0;
}

void rig_shake(struct rig_talk *t)
{
    do {
        rig_step(&t->dialler, &t->acceptor);
        rig_step(&t->acceptor, &t->dialler);
    } while (t->dialler.heard.len > 0);
}

void rig_talk_deinit(struct rig_talk *t)
{
    tls_session_free(t->dialler.session);
    tls_session_free(t->acceptor.session);
    buf_deinit(&t->dialler.heard);
    buf_deinit(&t->acceptor.heard);
}
