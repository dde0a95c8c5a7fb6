/* TLS for servers that send us mail. They may send in clear, so old TLS is better than a failed handshake, after which
 * some never come back (RFC 7435). */
#include <openssl/bytestring.h>

#include "frontend/net/tls_identity.h"
#include "frontend/net/tls_internal.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/tls/self_signed.h"

/* All that BoringSSL has, but for 3DES and pre-shared keys. The best that the client has is taken. */
#define CIPHERS "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES:kRSA+AESGCM:kRSA+AES:!aPSK"
#define SESSION_CONTEXT "pillarbox legacy" /* so that no session is resumed on a port with logins */
#define PEM_BYTES_MAX 8192

bool tls_legacy_allow(SSL *ssl)
{
    (void)SSL_set_options(ssl, SSL_OP_CIPHER_SERVER_PREFERENCE);
    return SSL_set_min_proto_version(ssl, TLS1_VERSION) && SSL_set_cipher_list(ssl, CIPHERS) &&
           SSL_set_session_id_context(ssl, (const uint8_t *)SESSION_CONTEXT, strlen(SESSION_CONTEXT));
}

/* --- clients that have only RSA --- */

static bool offers_ecdsa_cipher(const SSL_CLIENT_HELLO *hello)
{
    CBS suites;
    uint16_t value;
    CBS_init(&suites, hello->cipher_suites, hello->cipher_suites_len);
    while (CBS_get_u16(&suites, &value)) {
        const SSL_CIPHER *cipher = SSL_get_cipher_by_value(value);
        if (cipher != NULL &&
            (SSL_CIPHER_get_auth_nid(cipher) == NID_auth_ecdsa || SSL_CIPHER_get_auth_nid(cipher) == NID_auth_any)) {
            return true;
        }
    }
    return false;
}

/* The second octet of a signature algorithm is 3 for ECDSA (RFC 5246, 7.4.1.4.1). Without a list any will do. */
static bool takes_ecdsa_signature(const SSL_CLIENT_HELLO *hello)
{
    const uint8_t *list;
    size_t n;
    if (!SSL_early_callback_ctx_extension_get(hello, TLSEXT_TYPE_signature_algorithms, &list, &n)) {
        return true;
    }
    for (size_t i = 3; i < n; i += 2) {
        if (list[i] == 3) {
            return true;
        }
    }
    return false;
}

bool tls_legacy_needs_rsa(const SSL_CLIENT_HELLO *hello)
{
    return !offers_ecdsa_cipher(hello) || !takes_ecdsa_signature(hello);
}

static enum err rsa_make(const char *hostname, struct tls_identity **out)
{
    SCOPED_BUF(certificate, PEM_BYTES_MAX);
    SCOPED_BUF(why, PEM_BYTES_MAX);
    SCOPED(buf_wipe) struct buf key;
    buf_init(&key, PEM_BYTES_MAX);
    TRY(self_signed_make_rsa(hostname, &certificate, &key));
    return tls_identity_parse(buf_slice(&certificate), buf_slice(&key), out, &why);
}

/* Making the key holds up one loop for a tenth of a second, once. Most servers never meet such a client. */
const struct tls_identity *tls_legacy_rsa(struct tls_context *ctx)
{
    (void)pthread_mutex_lock(&ctx->rsa_lock);
    if (!ctx->rsa_tried) {
        ctx->rsa_tried = true;
        enum err e = rsa_make(ctx->hostname, &ctx->rsa);
        log_info("tls.rsa",
                 "a sending server supports only RSA, so this frontend generates a self-signed RSA certificate for "
                 "such servers",
                 LOG_ERR(e));
    }
    (void)pthread_mutex_unlock(&ctx->rsa_lock);
    return ctx->rsa;
}
