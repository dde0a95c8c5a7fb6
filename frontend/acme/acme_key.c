#include "frontend/acme/acme_key.h"

#include <openssl/ec_key.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>

#include "frontend/acme/acme_parse.h"
#include "proto/base/b64.h"
#include "proto/tls/tls_pem.h"

#define COORDINATE_BYTES 32
#define TEXT_BYTES_MAX (16 * 1024)

/* Passes on whether BoringSSL has succeeded. With valid keys it only fails for lack of memory. */
static enum err succeeded(bool ok)
{
    ERR_clear_error();
    if (!ok) {
        return ERR_NOMEM;
    }
    return OK;
}

/* RFC 7515, 2: without padding. */
static enum err base64url(struct buf *out, struct slice bytes)
{
    SCOPED_BUF(text, TEXT_BYTES_MAX);
    TRY(b64_encode(&text, bytes));
    struct slice s = buf_slice(&text);
    for (size_t i = 0; i < s.n && s.p[i] != '='; i++) {
        uint8_t c = s.p[i] == '+' ? '-' : s.p[i];
        TRY(buf_append_u8(out, c == '/' ? '_' : c));
    }
    return OK;
}

/* --- keys --- */

static void pkey_drop(EVP_PKEY **key)
{
    EVP_PKEY_free(*key);
}

#define SCOPED_KEY(name) SCOPED(pkey_drop) EVP_PKEY *name = NULL

static enum err key_read(struct slice pem, EVP_PKEY **io_key)
{
    TRY(tls_pem_parse_key("", pem, NULL, io_key, NULL));
    if (EVP_PKEY_id(*io_key) != EVP_PKEY_EC || EVP_PKEY_bits(*io_key) != 8 * COORDINATE_BYTES) {
        return ERR_TLS;
    }
    return OK;
}

static void memory_drop(BIO **bio)
{
    BIO_free(*bio);
}

enum err acme_key_generate(struct buf *out_key)
{
    const uint8_t *pem = NULL;
    size_t n = 0;
    SCOPED(pkey_drop) EVP_PKEY *key = EVP_PKEY_new();
    SCOPED(memory_drop) BIO *bio = BIO_new(BIO_s_mem());
    EC_KEY *ec = EC_KEY_new_by_curve_name(NID_X9_62_prime256v1);
    bool made = key != NULL && bio != NULL && ec != NULL && EC_KEY_generate_key(ec) && EVP_PKEY_set1_EC_KEY(key, ec);
    EC_KEY_free(ec);
    TRY(succeeded(made && PEM_write_bio_PKCS8PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) &&
                  BIO_mem_contents(bio, &pem, &n)));
    return buf_append(out_key, pem, n);
}

/* The public key with its members in the order that a thumbprint needs (RFC 7638, 3). */
static enum err jwk_write(const EVP_PKEY *key, struct buf *out)
{
    uint8_t point[1 + 2 * COORDINATE_BYTES];
    const EC_KEY *ec = EVP_PKEY_get0_EC_KEY(key);
    TRY(succeeded(EC_POINT_point2oct(EC_KEY_get0_group(ec), EC_KEY_get0_public_key(ec), POINT_CONVERSION_UNCOMPRESSED,
                                     point, sizeof(point), NULL) == sizeof(point)));
    TRY(buf_append_str(out, "{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\""));
    TRY(base64url(out, slice_make(point + 1, COORDINATE_BYTES)));
    TRY(buf_append_str(out, "\",\"y\":\""));
    TRY(base64url(out, slice_make(point + 1 + COORDINATE_BYTES, COORDINATE_BYTES)));
    return buf_append_str(out, "\"}");
}

enum err acme_key_authorization(struct slice key, const char *token, struct buf *out)
{
    uint8_t thumbprint[SHA256_DIGEST_LENGTH];
    SCOPED_KEY(pkey);
    SCOPED_BUF(jwk, TEXT_BYTES_MAX);
    TRY(key_read(key, &pkey));
    TRY(jwk_write(pkey, &jwk));
    SHA256(buf_slice(&jwk).p, jwk.len, thumbprint);
    TRY(buf_printf(out, "%s.", token));
    return base64url(out, slice_make(thumbprint, sizeof(thumbprint)));
}

/* --- signed requests --- */

static enum err header_write(const EVP_PKEY *key, const struct acme_message *m, struct buf *out)
{
    char text[TEXT_BYTES_MAX / 2];
    SCOPED_BUF(jwk, TEXT_BYTES_MAX);
    SCOPED_JSON(header) = json_pack("{s:s,s:s,s:s}", "alg", "ES256", "nonce", m->nonce, "url", m->url);
    if (m->account[0] != '\0') {
        TRY(succeeded(json_object_set_new(header, "kid", json_string(m->account)) == 0));
    } else {
        TRY(jwk_write(key, &jwk));
        TRY(succeeded(json_object_set_new(header, "jwk", http_json_parse(buf_slice(&jwk), 0)) == 0));
    }
    size_t n = json_dumpb(header, text, sizeof(text), JSON_COMPACT);
    if (n == 0 || n > sizeof(text)) {
        return ERR_LIMIT;
    }
    return base64url(out, slice_make(text, n));
}

/* ES256 is R and S side by side, not DER (RFC 7518, 3.4). */
static enum err signature_write(const EVP_PKEY *key, struct slice signed_text, struct buf *out)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    uint8_t raw[2 * COORDINATE_BYTES];
    SHA256(signed_text.p, signed_text.n, digest);
    ECDSA_SIG *sig = ECDSA_do_sign(digest, sizeof(digest), EVP_PKEY_get0_EC_KEY(key));
    bool made = sig != NULL && BN_bn2bin_padded(raw, COORDINATE_BYTES, sig->r) &&
                BN_bn2bin_padded(raw + COORDINATE_BYTES, COORDINATE_BYTES, sig->s);
    ECDSA_SIG_free(sig);
    TRY(succeeded(made));
    return base64url(out, slice_make(raw, sizeof(raw)));
}

enum err acme_key_sign(struct slice key, const struct acme_message *m, struct buf *out)
{
    SCOPED_KEY(pkey);
    SCOPED_BUF(text, 2 * TEXT_BYTES_MAX); /* header.payload */
    TRY(key_read(key, &pkey));
    TRY(header_write(pkey, m, &text));
    size_t dot = text.len;
    TRY(buf_append_u8(&text, '.'));
    TRY(base64url(&text, slice_str(m->payload)));
    const char *p = (const char *)buf_slice(&text).p;
    TRY(buf_printf(out, "{\"protected\":\"%.*s\",\"payload\":\"", (int)dot, p));
    TRY(buf_append_slice(out, slice_sub(buf_slice(&text), dot + 1, text.len)));
    TRY(buf_append_str(out, "\",\"signature\":\""));
    TRY(signature_write(pkey, buf_slice(&text), out));
    return buf_append_str(out, "\"}");
}

/* --- certificate requests --- */

static void request_drop(X509_REQ **request)
{
    X509_REQ_free(*request);
}

static void alt_names_drop(GENERAL_NAMES **names)
{
    GENERAL_NAMES_free(*names);
}

static bool alt_name_add(GENERAL_NAMES *names, const char *name)
{
    GENERAL_NAME *entry = GENERAL_NAME_new();
    if (entry == NULL || sk_GENERAL_NAME_push(names, entry) == 0) {
        GENERAL_NAME_free(entry);
        return false;
    }
    ASN1_IA5STRING *text = ASN1_IA5STRING_new();
    GENERAL_NAME_set0_value(entry, GEN_DNS, text);
    return text != NULL && ASN1_STRING_set(text, name, (int)strlen(name));
}

/* The subject stays empty, since a common name has room for 64 bytes only. So the extension is critical (RFC 5280,
 * 4.2.1.6). */
static bool request_name(X509_REQ *request, const char *name)
{
    STACK_OF(X509_EXTENSION) *extensions = NULL;
    SCOPED(alt_names_drop) GENERAL_NAMES *names = sk_GENERAL_NAME_new_null();
    bool named = names != NULL && alt_name_add(names, name) &&
                 X509V3_add1_i2d(&extensions, NID_subject_alt_name, names, 1, X509V3_ADD_DEFAULT) == 1 &&
                 X509_REQ_add_extensions(request, extensions);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    return named;
}

enum err acme_key_csr(struct slice key, const char *name, struct buf *out)
{
    uint8_t *der = NULL;
    SCOPED_KEY(pkey);
    SCOPED(request_drop) X509_REQ *request = X509_REQ_new();
    TRY(key_read(key, &pkey));
    TRY(succeeded(request != NULL && X509_REQ_set_version(request, 0) && X509_REQ_set_pubkey(request, pkey) &&
                  request_name(request, name) && X509_REQ_sign(request, pkey, EVP_sha256()) > 0));
    int n = i2d_X509_REQ(request, &der);
    TRY(succeeded(n > 0));
    enum err e = base64url(out, slice_make(der, (size_t)n));
    OPENSSL_free(der);
    return e;
}

/* --- certificates --- */

static void certificate_drop(X509 **x)
{
    X509_free(*x);
}

static void issuer_drop(AUTHORITY_KEYID **issuer)
{
    AUTHORITY_KEYID_free(*issuer);
}

/* The serial number is given as the content of its DER, which may begin with a zero. */
enum err acme_certificate_id(struct slice chain, struct buf *out)
{
    uint8_t der[64];
    uint8_t *end = der;
    SCOPED(memory_drop) BIO *bio = BIO_new_mem_buf(chain.p, (int)chain.n);
    SCOPED(certificate_drop) X509 *leaf = bio != NULL ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;
    SCOPED(issuer_drop)
    AUTHORITY_KEYID *issuer = leaf != NULL ? X509_get_ext_d2i(leaf, NID_authority_key_identifier, NULL, NULL) : NULL;
    ERR_clear_error();
    if (issuer == NULL || issuer->keyid == NULL ||
        i2d_ASN1_INTEGER(X509_get_serialNumber(leaf), NULL) > (int)sizeof(der) ||
        i2d_ASN1_INTEGER(X509_get_serialNumber(leaf), &end) < 3) {
        return ERR_TLS;
    }
    TRY(base64url(out, slice_make(ASN1_STRING_get0_data(issuer->keyid), (size_t)ASN1_STRING_length(issuer->keyid))));
    TRY(buf_append_u8(out, '.'));
    return base64url(out, slice_make(der + 2, (size_t)(end - der) - 2));
}
