/* Certificates and keys from PEM files into a BoringSSL context. The errors are ERR_IO, ERR_TLS (not PEM, unusable, or
 * too many certificates) and ERR_NOMEM. The file and the reason go to `why`, which may be NULL. */
#pragma once

#include <openssl/ssl.h>

#include "proto/base/buf.h"

#define TLS_SYSTEM_AUTHORITIES "/etc/ssl/certs/ca-certificates.crt"
#define TLS_PEM_BYTES_MAX (1024 * 1024)

/* Gets one certificate after another. It takes a reference to those that it keeps. False: BoringSSL's error queue has
 * the reason. */
typedef bool (*tls_pem_take)(void *user, X509 *x, size_t index);

/* All certificates of a file, at least one. */
MUST_CHECK enum err tls_pem_certificates(const char *path, tls_pem_take take, void *user, struct buf *why);
/* The same for text in memory. The path only names it in `why`. */
MUST_CHECK enum err tls_pem_parse_certificates(const char *path, struct slice pem, tls_pem_take take, void *user,
                                               struct buf *why);
/* Trusts the certificates of a file, which may have as many as the system's. It gives no reason. */
MUST_CHECK enum err tls_pem_trust(SSL_CTX *ctx, const char *path);
/* A private key without passphrase, which must fit the leaf unless that is NULL. The caller frees it. */
MUST_CHECK enum err tls_pem_parse_key(const char *path, struct slice pem, const X509 *leaf, EVP_PKEY **out,
                                      struct buf *why);
/* Our own certificate: its chain, leaf first, and its key. A key with a passphrase is refused. */
MUST_CHECK enum err tls_pem_identity(SSL_CTX *ctx, const char *chain_path, const char *key_path, struct buf *why);
/* A certificate's time. False: it is malformed, or memory is out. */
bool tls_unix_time(const ASN1_TIME *t, int64_t *out_s);
