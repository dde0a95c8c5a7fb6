#include "proto/tls/tls_pem.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>

#include "proto/base/bom.h"
#include "proto/base/calendar.h"
#include "proto/base/file.h"
#include "proto/base/scope.h"

#define CERTIFICATES_MAX 64 /* a file */
#define AUTHORITIES_BYTES_MAX (64 * 1024 * 1024)
#define ERROR_TEXT_BYTES 256

static enum err pem_refuse(struct buf *why, const char *path, const char *reason)
{
    if (why != NULL) {
        (void)!buf_printf(why, "%s: %s", path, reason); /* the error is enough */
    }
    return ERR_TLS;
}

/* Adds the newest text of BoringSSL's error queue, which is emptied. */
static enum err refuse_ssl(struct buf *why, const char *path, const char *what)
{
    char error[ERROR_TEXT_BYTES];
    char reason[2 * ERROR_TEXT_BYTES];
    ERR_error_string_n(ERR_peek_error(), error, sizeof(error));
    ERR_clear_error();
    (void)snprintf(reason, sizeof(reason), "%s: %s", what, error);
    return pem_refuse(why, path, reason);
}

static enum err refuse_at(struct buf *why, const char *path, const char *what, struct slice pem, size_t offset)
{
    char text[ERROR_TEXT_BYTES];
    unsigned line = 1;
    for (size_t i = 0; i < offset; i++) {
        line += pem.p[i] == '\n';
    }
    (void)snprintf(text, sizeof(text), "%s in the PEM block that begins at line %u", what, line);
    return refuse_ssl(why, path, text);
}

static void bio_free(BIO **bio)
{
    BIO_free(*bio);
}

/* A copy without byte order marks, since BoringSSL passes over a block that begins with one. Files that were joined
 * have several. */
static BIO *bio_without_marks(struct slice pem)
{
    BIO *bio = BIO_new(BIO_s_mem());
    if (bio != NULL) {
        BIO_set_mem_eof_return(bio, 0);
    }
    while (bio != NULL && (pem = bom_skip(pem)).n > 0) {
        const struct slice line = slice_sub(pem, 0, slice_find(pem, '\n') + 1);
        if (BIO_write(bio, line.p, (int)line.n) != (int)line.n) {
            BIO_free(bio);
            return NULL;
        }
        pem = slice_sub(pem, line.n, pem.n);
    }
    return bio;
}

/* BoringSSL refuses the null pointer of an empty slice. */
static BIO *bio_over(struct slice pem)
{
    if (pem.n == 0 || memmem(pem.p, pem.n, UTF8_BOM, strlen(UTF8_BOM)) != NULL) {
        return bio_without_marks(pem);
    }
    return BIO_new_mem_buf(pem.p, (int)pem.n);
}

static void certificate_free(X509 **x)
{
    X509_free(*x);
}

/* True when the parser stopped because nothing more follows. */
static bool at_end_of_pem(void)
{
    uint32_t code = ERR_peek_last_error();
    bool end = ERR_GET_LIB(code) == ERR_LIB_PEM && ERR_GET_REASON(code) == PEM_R_NO_START_LINE;
    if (end) {
        ERR_clear_error();
    }
    return end;
}

enum err tls_pem_parse_certificates(const char *path, struct slice pem, tls_pem_take take, void *user, struct buf *why)
{
    SCOPED(bio_free) BIO *bio = bio_over(pem);
    TRY_ALLOC(bio);
    for (size_t i = 0;; i++) {
        size_t offset = pem.n - BIO_pending(bio);
        SCOPED(certificate_free) X509 *x = PEM_read_bio_X509(bio, NULL, NULL, NULL);
        if (x == NULL && i > 0 && at_end_of_pem()) {
            return OK;
        }
        if (x == NULL) {
            return refuse_at(why, path, "no certificate", pem, offset);
        }
        if (i == CERTIFICATES_MAX) {
            return pem_refuse(why, path, "too many certificates");
        }
        if (!take(user, x, i)) {
            return refuse_at(why, path, "unusable certificate", pem, offset);
        }
    }
}

enum err tls_pem_certificates(const char *path, tls_pem_take take, void *user, struct buf *why)
{
    SCOPED_BUF(file, TLS_PEM_BYTES_MAX);
    TRY(file_read(path, &file, why));
    return tls_pem_parse_certificates(path, buf_slice(&file), take, user, why);
}

static void infos_free(STACK_OF(X509_INFO) * *infos)
{
    sk_X509_INFO_pop_free(*infos, X509_INFO_free);
}

enum err tls_pem_trust(SSL_CTX *ctx, const char *path)
{
    size_t added = 0;
    SCOPED_BUF(file, AUTHORITIES_BYTES_MAX);
    TRY(file_read(path, &file, NULL));
    SCOPED(bio_free) BIO *bio = bio_over(buf_slice(&file));
    SCOPED(infos_free) STACK_OF(X509_INFO) *infos = bio != NULL ? PEM_X509_INFO_read_bio(bio, NULL, NULL, NULL) : NULL;
    for (size_t i = 0; i < sk_X509_INFO_num(infos); i++) {
        X509 *x = sk_X509_INFO_value(infos, i)->x509;
        added += x != NULL && X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), x) == 1;
    }
    return added > 0 ? OK : ERR_TLS;
}

static bool take_own(void *user, X509 *x, size_t index)
{
    SSL_CTX *ctx = user;
    if (index == 0) {
        return SSL_CTX_use_certificate(ctx, x) == 1;
    }
    return SSL_CTX_add1_chain_cert(ctx, x) == 1;
}

/* Otherwise BoringSSL asks for it on the terminal. */
static int no_passphrase(char *out, int n, int rwflag, void *user)
{
    (void)out;
    (void)n;
    (void)rwflag;
    (void)user;
    return 0;
}

enum err tls_pem_parse_key(const char *path, struct slice pem, const X509 *leaf, EVP_PKEY **out, struct buf *why)
{
    SCOPED(bio_free) BIO *bio = bio_over(pem);
    TRY_ALLOC(bio);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, no_passphrase, NULL);
    if (key == NULL) {
        return refuse_ssl(why, path, "no private key without a passphrase was found");
    }
    if (leaf != NULL && X509_check_private_key((X509 *)(uintptr_t)leaf, key) != 1) {
        EVP_PKEY_free(key);
        return refuse_ssl(why, path, "the key does not match the certificate");
    }
    *out = key;
    return OK;
}

static enum err key_load(SSL_CTX *ctx, const char *path, struct buf *why)
{
    EVP_PKEY *key;
    SCOPED(buf_wipe) struct buf file;
    buf_init(&file, TLS_PEM_BYTES_MAX);
    TRY(file_read(path, &file, why));
    TRY(tls_pem_parse_key(path, buf_slice(&file), SSL_CTX_get0_certificate(ctx), &key, why));
    bool usable = SSL_CTX_use_PrivateKey(ctx, key) == 1;
    EVP_PKEY_free(key);
    if (!usable) {
        return refuse_ssl(why, path, "unusable key");
    }
    return OK;
}

enum err tls_pem_identity(SSL_CTX *ctx, const char *chain_path, const char *key_path, struct buf *why)
{
    TRY(tls_pem_certificates(chain_path, take_own, ctx, why));
    return key_load(ctx, key_path, why);
}

bool tls_unix_time(const ASN1_TIME *t, int64_t *out_s)
{
    int days = 0;
    int seconds = 0;
    ASN1_TIME *epoch = ASN1_TIME_set(NULL, 0);
    bool valid = epoch != NULL && ASN1_TIME_diff(&days, &seconds, epoch, t) == 1;
    ASN1_TIME_free(epoch);
    *out_s = (int64_t)days * DAY_S + seconds;
    return valid;
}
