/* Shared by tls*.c. BoringSSL's types stay inside them. */
#pragma once

#include <openssl/ssl.h>
#include <pthread.h>

#include "frontend/net/tls.h"
#include "frontend/net/tls_cert_store.h"
#include "frontend/net/tls_client.h"
#include "frontend/net/tls_ticket.h"

#define TLS_NAME_BYTES 256

/* tls_identity.c: makes it the certificate of this handshake. */
bool tls_identity_use(const struct tls_identity *id, SSL *ssl);
bool tls_identity_is_rsa(const struct tls_identity *id);
/* Whether its chain leads to one of these authorities. */
bool tls_identity_verifies(const struct tls_identity *id, X509_STORE *authorities);

struct tls_context {
    SSL_CTX *ssl_ctx; /* has no certificate: each handshake gets one */
    struct tls_tickets *tickets;
    bool usable; /* atomic */

    pthread_rwlock_t lock;         /* of all below */
    char hostname[TLS_NAME_BYTES]; /* in lower case */
    struct tls_cert_store files, issued;
    const struct tls_identity *default_file; /* one of the files; may be NULL */

    pthread_mutex_t rsa_lock; /* of the next two */
    bool rsa_tried;
    struct tls_identity *rsa; /* self-signed */
};

#define TLS_CLIENT_ANCHORS_MAX 8

struct tls_client {
    SSL_CTX *ssl_ctx;                      /* its store has the authorities */
    SSL_CTX *legacy_ctx;                   /* for opportunistic TLS */
    X509 *anchors[TLS_CLIENT_ANCHORS_MAX]; /* Atomic. The first authorities at which verified chains have ended. */
};

/* tls_client.c: whether the certificates that the server has sent prove what `peer` asks for. */
enum tls_verdict tls_client_verify(const SSL *ssl, const struct tls_peer *peer);
/* Whether a peer's name is an IP address. */
bool tls_name_is_address(const char *name);

/* tls.c: gives the handshake the certificate for a server name, which may be NULL. False: there is none. */
bool tls_context_serve(struct tls_context *ctx, const char *server_name, SSL *ssl);
/* The same with a key of RSA: the usual certificate, the default file, or else one that is self-signed. */
bool tls_context_serve_rsa(struct tls_context *ctx, const char *server_name, SSL *ssl);

/* tls_legacy.c. False: memory is out. */
bool tls_legacy_allow(SSL *ssl);
/* Whether the client cannot use a certificate with a key of ECDSA. */
bool tls_legacy_needs_rsa(const SSL_CLIENT_HELLO *hello);
/* Call it under the context's lock. NULL: it could not be made. */
const struct tls_identity *tls_legacy_rsa(struct tls_context *ctx);

/* tls_session.c: the callbacks of a context's SSL_CTX. */
void tls_session_configure(SSL_CTX *ssl_ctx);
