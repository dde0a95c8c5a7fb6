#include "proto/tls/self_signed.h"

#include <openssl/ec_key.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509v3.h>
#include <stdio.h>

#include "proto/base/calendar.h"
#include "proto/base/rng.h"

#define COMMON_NAME_BYTES_MAX 64 /* RFC 5280, appendix A */

static bool p256_generate(EVP_PKEY *key)
{
    EC_KEY *ec = EC_KEY_new_by_curve_name(NID_X9_62_prime256v1);
    bool good = ec != NULL && EC_KEY_generate_key(ec) && EVP_PKEY_set1_EC_KEY(key, ec);
    EC_KEY_free(ec);
    return good;
}

static bool rsa_generate(EVP_PKEY *key)
{
    RSA *rsa = RSA_new();
    bool good = rsa != NULL && RSA_generate_key_fips(rsa, 2048, NULL) && EVP_PKEY_set1_RSA(key, rsa);
    RSA_free(rsa);
    return good;
}

static bool extension_add(X509 *x, int nid, const char *value)
{
    X509V3_CTX ctx;
    X509V3_set_ctx(&ctx, x, x, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_nconf_nid(NULL, &ctx, nid, value);
    bool good = extension != NULL && X509_add_ext(x, extension, -1);
    X509_EXTENSION_free(extension);
    return good;
}

/* Clients compare the alternative name, and only show the common name. */
static bool names_set(X509 *x, const char *host)
{
    char alternative[300];
    X509_NAME *subject = X509_get_subject_name(x);
    (void)snprintf(alternative, sizeof(alternative), "DNS:%s", host);
    return X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, (const uint8_t *)host,
                                      (int)strnlen(host, COMMON_NAME_BYTES_MAX), -1, 0) &&
           X509_set_issuer_name(x, subject) && extension_add(x, NID_subject_alt_name, alternative);
}

/* It is valid since yesterday, for clients whose clock is late. */
static bool certificate_fill(X509 *x, EVP_PKEY *key, const char *host)
{
    long serial = (long)rng_below(rng_system(), INT32_MAX) + 1;
    return X509_set_version(x, X509_VERSION_3) && ASN1_INTEGER_set(X509_get_serialNumber(x), serial) &&
           X509_gmtime_adj(X509_getm_notBefore(x), -DAY_S) != NULL &&
           X509_gmtime_adj(X509_getm_notAfter(x), SELF_SIGNED_DAYS * DAY_S) != NULL && X509_set_pubkey(x, key) &&
           names_set(x, host) && extension_add(x, NID_basic_constraints, "critical,CA:FALSE") &&
           extension_add(x, NID_ext_key_usage, "serverAuth") && X509_sign(x, key, EVP_sha256()) > 0;
}

/* Moves what was written to the BIO into the buffer. */
static enum err written_take(BIO *bio, int written, struct buf *out)
{
    const uint8_t *p;
    size_t n;
    if (!written || !BIO_mem_contents(bio, &p, &n)) {
        return ERR_TLS;
    }
    TRY(buf_append(out, p, n));
    (void)BIO_reset(bio);
    return OK;
}

static enum err pair_make(const char *host, X509 *x, EVP_PKEY *key, BIO *bio, struct buf *out_certificate,
                          struct buf *out_key)
{
    if (x == NULL || bio == NULL || !certificate_fill(x, key, host)) {
        return ERR_TLS;
    }
    TRY(written_take(bio, PEM_write_bio_X509(bio, x), out_certificate));
    return written_take(bio, PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL), out_key);
}

static enum err make_with(bool (*generate)(EVP_PKEY *key), const char *host, struct buf *out_certificate,
                          struct buf *out_key)
{
    X509 *x = X509_new();
    EVP_PKEY *key = EVP_PKEY_new();
    BIO *bio = BIO_new(BIO_s_mem());
    enum err e = key != NULL && generate(key) ? pair_make(host, x, key, bio, out_certificate, out_key) : ERR_TLS;
    BIO_free(bio);
    EVP_PKEY_free(key);
    X509_free(x);
    ERR_clear_error();
    return e;
}

enum err self_signed_make(const char *host, struct buf *out_certificate, struct buf *out_key)
{
    return make_with(p256_generate, host, out_certificate, out_key);
}

enum err self_signed_make_rsa(const char *host, struct buf *out_certificate, struct buf *out_key)
{
    return make_with(rsa_generate, host, out_certificate, out_key);
}
