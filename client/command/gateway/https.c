/* https: see https.h. */
#include "client/command/gateway/https.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/os/file.h"

struct https_certificate {
    atomic_uint n_refs;
    gnutls_certificate_credentials_t credentials;
};

void https_release(struct https_certificate *certificate)
{
    if (!certificate || --certificate->n_refs > 0)
        return;
    if (certificate->credentials)
        gnutls.certificate_free_credentials(certificate->credentials);
    free(certificate);
}

const char *https_load(struct https *h, const char *dir)
{
    char chain[FILE_PATH_BYTES], key[FILE_PATH_BYTES];

    if (file_path(dir, "tls.crt", chain) < 0 || file_path(dir, "tls.key", key) < 0)
        return strerror(errno);
    struct https_certificate *fresh = calloc(1, sizeof(*fresh)), *unused = fresh;

    if (!fresh)
        return strerror(ENOMEM);
    fresh->n_refs = 1;
    int rc = gnutls.certificate_allocate_credentials(&fresh->credentials);

    if (rc >= 0)
        rc = gnutls.certificate_set_x509_key_file(fresh->credentials, chain, key,
                                                  GNUTLS_X509_FMT_PEM);
    if (rc >= 0) {
        pthread_mutex_lock(&h->lock);
        unused = h->current;
        h->current = fresh;
        pthread_mutex_unlock(&h->lock);
    }
    https_release(unused);
    return rc < 0 ? gnutls.strerror(rc) : NULL;
}

struct https_certificate *https_attach(struct https *h, gnutls_session_t session)
{
    pthread_mutex_lock(&h->lock);
    struct https_certificate *certificate = h->current;

    certificate->n_refs++;
    pthread_mutex_unlock(&h->lock);
    /* If this fails, so does the handshake. */
    (void)gnutls.credentials_set(session, GNUTLS_CRD_CERTIFICATE, certificate->credentials);
    return certificate;
}

int https_placeholder(gnutls_session_t session, const gnutls_datum_t *authorities,
                      int n_authorities, const gnutls_pk_algorithm_t *algorithms, int n_algorithms,
                      gnutls_pcert_st **ret_chain, unsigned *ret_n, gnutls_privkey_t *ret_key)
{
    *ret_n = 0;
    return -1;
}
