/* certificate: see certificate.h. */
#include "client/cert/certificate.h"

#include <ctype.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "client/cert/folder.h"
#include "client/command/cli.h"
#include "client/command/text.h"

uint64_t certificate_now_ms(void)
{
    return (uint64_t)time(NULL) * 1000;
}

void fingerprint_text(const struct fingerprint *key, char ret[FINGERPRINT_TEXT_BYTES])
{
    for (size_t i = 0; i < FINGERPRINT_BYTES; i++)
        snprintf(ret + 2 * i, 3, "%02x", key->b[i]);
}

void name_encode(const char *name, char ret[NAME_ENCODED_BYTES])
{
    for (size_t i = 0; name[i] && i < LIMIT_NAME_BYTES; i++) {
        unsigned char c = (unsigned char)name[i];

        if (isalnum(c) || strchr("-_@", c) || (c == '.' && i > 0))
            *ret++ = (char)c;
        else
            ret += snprintf(ret, 4, "%%%02X", c);
    }
    *ret = '\0';
}

/* ---- what a certificate says -------------------------------------------------------------- */

static bool read_time(const ASN1_TIME *t, uint64_t *ret_ms)
{
    struct tm tm;
    time_t seconds;

    if (!t || !ASN1_TIME_to_tm(t, &tm))
        return false;
    seconds = timegm(&tm);
    *ret_ms = seconds < 0 ? 0 : (uint64_t)seconds * 1000;
    return true;
}

static void read_uri(const ASN1_IA5STRING *uri, struct identity *ret)
{
    char text[NAME_ENCODED_BYTES + 64], *name = NULL;
    struct buf id = {0};
    size_t len = 0;

    text_show(slice_of(uri->data, (size_t)uri->length), text, sizeof(text));
    if (!strncmp(text, "quoit://user/", 13)) {
        ret->kind = IDENTITY_USER;
        name = text + 13;
    } else if (!strncmp(text, "quoit://node/", 13) && strlen(text) > 46 &&
               text_hex_decode(slice_of(text + 13, 32), &id) == 0 && id.len == WIRE_ID_BYTES) {
        ret->kind = IDENTITY_NODE;
        memcpy(ret->cluster.b, id.data, id.len);
        name = text + 46;
    }
    buf_deinit(&id);
    for (; name && *name && len < LIMIT_NAME_BYTES; name++) {
        ret->name[len++] = *name;
        if (*name == '%' && isxdigit(name[1]) && isxdigit(name[2])) {
            ret->name[len - 1] = (char)strtoul((char[]){name[1], name[2], 0}, NULL, 16);
            name += 2;
        }
    }
}

static bool read_who(X509 *x509, struct identity *ret)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(x509, NID_subject_alt_name, NULL, NULL);
    unsigned char *der = NULL;
    int len = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(x509), &der);
    bool ok = len > 0 && EVP_Digest(der, (size_t)len, ret->key.b, NULL, EVP_sha256(), NULL);

    ret->kind = IDENTITY_OTHER;
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && ret->kind == IDENTITY_OTHER; i++) {
        if (sk_GENERAL_NAME_value(names, i)->type == GEN_URI)
            read_uri(sk_GENERAL_NAME_value(names, i)->d.uniformResourceIdentifier, ret);
    }
    GENERAL_NAMES_free(names);
    OPENSSL_free(der);
    return ok;
}

bool certificates_add(struct certificates *all, X509 *x509)
{
    struct certificate c = {.x509 = x509, .is_authority = X509_check_ca(x509) != 0}, *list;

    if (!read_who(x509, &c.who) || !read_time(X509_get0_notAfter(x509), &c.who.expires_ms) ||
        !read_time(X509_get0_notBefore(x509), &c.begins_ms))
        return false;
    list = reallocarray(all->list, all->n + 1, sizeof(*list));
    if (!list)
        return false;
    X509_up_ref(x509);
    list[all->n++] = c;
    all->list = list;
    return true;
}

void certificates_deinit(struct certificates *all)
{
    for (size_t i = 0; i < all->n; i++)
        X509_free(all->list[i].x509);
    free(all->list);
    *all = (struct certificates){0};
}

void certificate_hosts(const struct certificate *c, struct hosts *ret)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(c->x509, NID_subject_alt_name, NULL, NULL);

    ret->n = 0;
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && ret->n < HOSTS_MAX; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type == GEN_IPADD)
            hosts_add_address(ret, slice_of(name->d.ip->data, (size_t)name->d.ip->length));
        else if (name->type == GEN_DNS)
            text_show(slice_of(name->d.dNSName->data, (size_t)name->d.dNSName->length),
                      ret->list[ret->n++], HOST_BYTES);
    }
    GENERAL_NAMES_free(names);
}

bool certificate_is_from(const struct certificate *c, const struct certificate *issuer)
{
    return X509_check_issued(issuer->x509, c->x509) == X509_V_OK &&
           X509_verify(c->x509, X509_get0_pubkey(issuer->x509)) == 1;
}

const char *certificate_kind(const struct certificate *c)
{
    if (c->who.kind == IDENTITY_NODE)
        return "node";
    if (c->who.kind == IDENTITY_USER)
        return "user";
    return c->is_authority ? "authority" : "other";
}

void certificate_holder(const struct certificate *c, char ret[HOLDER_TEXT_BYTES])
{
    if (c->who.kind == IDENTITY_OTHER)
        snprintf(ret, HOLDER_TEXT_BYTES, c->is_authority ? "authority" : "no holder of quoit");
    else
        snprintf(ret, HOLDER_TEXT_BYTES, "%s %s", certificate_kind(c), c->who.name);
}

bool certificate_same_holder(const struct identity *a, const struct identity *b)
{
    return a->kind == b->kind && !strcmp(a->name, b->name);
}

/* ---- PEM ---------------------------------------------------------------------------------- */

bool certificate_pem(const struct certificate *c, struct buf *out)
{
    BIO *bio = BIO_new(BIO_s_mem());
    char *text = NULL;
    long len = bio && PEM_write_bio_X509(bio, c->x509) ? BIO_get_mem_data(bio, &text) : 0;
    bool ok = len > 0 && buf_append(out, text, (size_t)len) == 0;

    BIO_free(bio);
    return ok;
}

/* False if one of them is damaged. */
static bool parse(struct certificates *all, struct slice pem)
{
    BIO *bio = BIO_new_mem_buf(pem.data, (int)pem.len);
    char no_pass_phrase[] = ""; /* without one, OpenSSL may ask */
    bool ok = bio != NULL;
    X509 *x509;

    ERR_clear_error();
    while (ok && (x509 = PEM_read_bio_X509(bio, NULL, NULL, no_pass_phrase))) {
        ok = certificates_add(all, x509);
        X509_free(x509);
    }
    BIO_free(bio);
    return ok && ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
}

int certificates_read(struct certificates *all, const char *file)
{
    struct buf pem = {0};
    size_t before = all->n;
    int code = folder_read(file, &pem);

    if (code == CLI_OK && !parse(all, buf_slice(&pem))) {
        report("%s has a certificate that is damaged or cut off. Copy the file again.", file);
        code = CLI_ERROR;
    } else if (code == CLI_OK && all->n == before) {
        report("%s has no certificate: that is plain text, and begins with a line -----BEGIN "
               "CERTIFICATE-----. `openssl x509 -in FILE` converts one that is binary.",
               file);
        code = CLI_ERROR;
    }
    secret_file_forget(&pem);
    return code;
}
