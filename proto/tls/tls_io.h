/* How a TLS session's ciphertext goes in and out: functions of the session instead of a BIO of BoringSSL's. */
#pragma once

#include <openssl/ssl.h>

/* Lies first in the session. Both functions return how many bytes they moved; 0: the end. -1 is an error, unless
 * BIO_set_retry_read or BIO_set_retry_write said on `bio` that more can be moved later. */
struct tls_io {
    int (*read)(struct tls_io *io, BIO *bio, void *p, size_t n);
    int (*write)(struct tls_io *io, BIO *bio, const void *p, size_t n);
};

/* An SSL over io, which must outlive it. NULL: memory is out. */
SSL *tls_io_ssl_new(SSL_CTX *ctx, struct tls_io *io);
/* The io that the SSL was made with. */
struct tls_io *tls_io_of(const SSL *ssl);
