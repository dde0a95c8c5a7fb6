#include "frontend/net/tls_session.h"

#include <limits.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>

#include "frontend/net/tls_internal.h"
#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/tls/tls_io.h"

#define DESCRIPTION_BYTES 56

struct tls_session {
    struct tls_io io; /* first */
    SSL *ssl;
    struct tls_context *ctx;
    const char *alpn;
    bool legacy, needs_rsa;
    const struct tls_peer *peer; /* of a client, during the handshake */
    enum tls_verdict *verdict;
    struct buf *in; /* the connection's */
    struct buf out;
    char description[DESCRIPTION_BYTES];
};

/* --- ciphertext goes through the two buffers --- */

static int session_take(struct tls_io *io, BIO *bio, void *p, size_t n)
{
    struct buf *in = ((struct tls_session *)io)->in;
    if (in->len == 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    size_t some = size_min(n, in->len);
    memcpy(p, buf_slice(in).p, some);
    buf_consume(in, some);
    return (int)some;
}

static int session_give(struct tls_io *io, BIO *bio, const void *p, size_t n)
{
    (void)bio;
    if (buf_append(&((struct tls_session *)io)->out, p, n) != OK) {
        return -1; /* no retry: the session fails */
    }
    return (int)n;
}

static struct tls_session *session_of(const SSL *ssl)
{
    return (struct tls_session *)tls_io_of(ssl);
}

/* --- callbacks during the handshake --- */

static enum ssl_select_cert_result_t on_client_hello(const SSL_CLIENT_HELLO *hello)
{
    struct tls_session *tls = session_of(hello->ssl);
    tls->needs_rsa = tls->legacy && tls_legacy_needs_rsa(hello);
    return ssl_select_cert_success;
}

/* BoringSSL also calls this for a client that sends no name. */
static int on_server_name(SSL *ssl, int *out_alert, void *arg)
{
    (void)arg;
    const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    struct tls_session *tls = session_of(ssl);
    if (!(tls->needs_rsa ? tls_context_serve_rsa : tls_context_serve)(tls->ctx, name, ssl)) {
        *out_alert = SSL_AD_HANDSHAKE_FAILURE;
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    }
    if (name == NULL) {
        return SSL_TLSEXT_ERR_NOACK;
    }
    return SSL_TLSEXT_ERR_OK;
}

/* RFC 7301, 3.2. A client that offers protocols of which none is ours was sent here by an attacker (ALPACA) or by
 * mistake. */
static int on_alpn(SSL *ssl, const uint8_t **out, uint8_t *out_len, const uint8_t *in, unsigned in_len, void *arg)
{
    (void)arg;
    const char *want = session_of(ssl)->alpn;
    if (want == NULL) {
        return SSL_TLSEXT_ERR_NOACK;
    }
    for (unsigned i = 0; i < in_len && in[i] <= in_len - i - 1; i += in[i] + 1U) {
        if (slice_eq_str(slice_make(in + i + 1, in[i]), want)) {
            *out = in + i + 1;
            *out_len = in[i];
            return SSL_TLSEXT_ERR_OK;
        }
    }
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

static int on_ticket_key(SSL *ssl, uint8_t *name, uint8_t *iv, EVP_CIPHER_CTX *cipher, HMAC_CTX *hmac, int encrypt)
{
    return tls_tickets_key(session_of(ssl)->ctx->tickets, name, iv, cipher, hmac, encrypt);
}

static enum ssl_verify_result_t on_server_certificate(SSL *ssl, uint8_t *out_alert)
{
    struct tls_session *tls = session_of(ssl);
    *tls->verdict = tls_client_verify(ssl, tls->peer);
    if (*tls->verdict == TLS_VERDICT_GOOD || tls->peer->testing) {
        return ssl_verify_ok;
    }
    *out_alert = SSL_AD_BAD_CERTIFICATE;
    return ssl_verify_invalid;
}

void tls_session_configure(SSL_CTX *ssl_ctx)
{
    SSL_CTX_set_select_certificate_cb(ssl_ctx, on_client_hello);
    SSL_CTX_set_alpn_select_cb(ssl_ctx, on_alpn, NULL);
    int ok = SSL_CTX_set_tlsext_servername_callback(ssl_ctx, on_server_name) &
             SSL_CTX_set_tlsext_ticket_key_cb(ssl_ctx, on_ticket_key) &
             SSL_CTX_set_session_id_context(ssl_ctx, (const uint8_t *)"pillarbox", 9);
    ASSERT(ok == 1); /* constants */
}

/* --- life --- */

/* NULL: memory is out. */
static struct tls_session *session_over(SSL_CTX *ssl_ctx, struct buf *in)
{
    struct tls_session *tls = mem_zalloc(sizeof(*tls));
    if (tls == NULL) {
        return NULL;
    }
    tls->in = in;
    buf_init(&tls->out, SIZE_MAX);
    tls->io = (struct tls_io){session_take, session_give};
    tls->ssl = tls_io_ssl_new(ssl_ctx, &tls->io);
    if (tls->ssl == NULL) {
        tls_session_free(tls);
        return NULL;
    }
    SSL_set_shed_handshake_config(tls->ssl, 1);
    return tls;
}

enum err tls_session_new(struct tls_context *ctx, const char *alpn, struct buf *in, struct tls_session **out_tls)
{
    struct tls_session *tls = session_over(ctx->ssl_ctx, in);
    TRY_ALLOC(tls);
    tls->ctx = ctx;
    tls->alpn = alpn;
    SSL_set_accept_state(tls->ssl);
    *out_tls = tls;
    return OK;
}

enum err tls_session_allow_legacy(struct tls_session *tls)
{
    tls->legacy = true;
    return tls_legacy_allow(tls->ssl) ? OK : ERR_NOMEM;
}

enum err tls_session_new_client(struct tls_client *client, const struct tls_peer *peer, enum tls_verdict *verdict,
                                struct buf *in, struct tls_session **out_tls)
{
    struct tls_session *tls = session_over(peer->opportunistic ? client->legacy_ctx : client->ssl_ctx, in);
    TRY_ALLOC(tls);
    tls->peer = peer;
    tls->verdict = verdict;
    SSL_set_connect_state(tls->ssl);
    SSL_set_custom_verify(tls->ssl, SSL_VERIFY_PEER, on_server_certificate);
    if (peer->name != NULL && !tls_name_is_address(peer->name)) { /* RFC 6066, 3 */
        (void)SSL_set_tlsext_host_name(tls->ssl,
                                       peer->name); /* without it the server's default certificate is checked */
    }
    *out_tls = tls;
    return OK;
}

void tls_session_free(struct tls_session *tls)
{
    if (tls == NULL) {
        return;
    }
    SSL_free(tls->ssl);
    buf_fini(&tls->out);
    mem_free(tls);
}

struct buf *tls_session_out(struct tls_session *tls)
{
    return &tls->out;
}

/* --- work --- */

static void handshake_done(struct tls_session *tls)
{
    (void)snprintf(tls->description, sizeof(tls->description), "%s %s", SSL_get_version(tls->ssl),
                   SSL_CIPHER_standard_name(SSL_get_current_cipher(tls->ssl)));
}

enum tls_progress tls_session_handshake(struct tls_session *tls)
{
    ERR_clear_error();
    int r = SSL_do_handshake(tls->ssl);
    if (r == 1) {
        handshake_done(tls);
        return TLS_PROGRESS_DONE;
    }
    int error = SSL_get_error(tls->ssl, r);
    ERR_clear_error();
    if (error == SSL_ERROR_WANT_READ) {
        return TLS_PROGRESS_MORE;
    }
    return TLS_PROGRESS_FAILED;
}

enum err tls_session_read(struct tls_session *tls, uint8_t *p, size_t cap, size_t *out_n)
{
    ERR_clear_error();
    int r = SSL_read(tls->ssl, p, cap < INT_MAX ? (int)cap : INT_MAX);
    if (r > 0) {
        *out_n = (size_t)r;
        return OK;
    }
    int error = SSL_get_error(tls->ssl, r);
    ERR_clear_error();
    if (error == SSL_ERROR_WANT_READ) {
        *out_n = 0;
        return OK;
    }
    if (error == SSL_ERROR_ZERO_RETURN) {
        return ERR_CLOSED;
    }
    return ERR_TLS;
}

enum err tls_session_write(struct tls_session *tls, struct slice s)
{
    ERR_clear_error();
    while (s.n > 0) {
        int r = SSL_write(tls->ssl, s.p, s.n < INT_MAX ? (int)s.n : INT_MAX);
        if (r <= 0) {
            ERR_clear_error();
            return ERR_TLS;
        }
        s = slice_sub(s, (size_t)r, s.n);
    }
    return OK;
}

void tls_session_shutdown(struct tls_session *tls)
{
    ERR_clear_error();
    if (SSL_in_init(tls->ssl) == 0) {
        (void)SSL_shutdown(tls->ssl); /* sends our close_notify; the peer's is not needed */
    }
    ERR_clear_error();
}

const char *tls_session_description(const struct tls_session *tls)
{
    return tls->description;
}
