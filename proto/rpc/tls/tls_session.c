#include "proto/rpc/tls/tls_session.h"

#include <errno.h>
#include <limits.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/rpc/tls/tls_internal.h"
#include "proto/tls/tls_io.h"

#define IN_BYTES (32 * 1024)     /* read ahead, since BoringSSL asks separately for each record's head and body */
#define RECORD_BYTES (16 * 1024) /* of plain text in one record of TLS */
#define GATHERED_BYTES_MAX (64 * 1024)
#define FAILURE_BYTES 160

struct rpc_tls_session {
    struct tls_io io; /* first */
    SSL *ssl;
    struct rpc_tls_peer peer;
    int fd;
    int send_flags;      /* MSG_MORE while a record is written that others follow */
    struct buf gathered; /* such records, to be sent with one system call */
    size_t in_from, in_to;
    bool emptied_socket;         /* during the last read */
    char failure[FAILURE_BYTES]; /* "": none */
    uint8_t in[IN_BYTES];
};

/* --- ciphertext goes through the socket --- */

static int session_recv(struct tls_io *io, BIO *bio, void *p, size_t n)
{
    struct rpc_tls_session *t = (struct rpc_tls_session *)io;
    if (t->in_from == t->in_to) {
        ssize_t got;
        do {
            got = recv(t->fd, t->in, IN_BYTES, 0);
        } while (got < 0 && errno == EINTR);
        if (got < 0 && errno == EAGAIN) {
            BIO_set_retry_read(bio);
        }
        if (got <= 0) {
            return (int)got;
        }
        t->in_from = 0;
        t->in_to = (size_t)got;
        t->emptied_socket = got < IN_BYTES;
    }
    size_t have = t->in_to - t->in_from;
    size_t some = size_min(n, have);
    memcpy(p, t->in + t->in_from, some);
    t->in_from += some;
    return (int)some;
}

/* Sends what is gathered, and p behind it. */
static ssize_t gathered_send(struct rpc_tls_session *t, const void *p, size_t n)
{
    const struct slice gathered = buf_slice(&t->gathered);
    struct iovec iov[] = {{(void *)(uintptr_t)gathered.p, gathered.n}, {(void *)(uintptr_t)p, n}};
    const ssize_t sent =
        sendmsg(t->fd, &(struct msghdr){.msg_iov = iov, .msg_iovlen = 2}, MSG_NOSIGNAL | t->send_flags);
    if (sent < 0) {
        return sent;
    }
    buf_consume(&t->gathered, size_min((size_t)sent, gathered.n));
    buf_shrink(&t->gathered);
    return (ssize_t)u64_minus((size_t)sent, gathered.n);
}

static int session_send(struct tls_io *io, BIO *bio, const void *p, size_t n)
{
    struct rpc_tls_session *t = (struct rpc_tls_session *)io;
    ssize_t sent;
    if (t->send_flags == MSG_MORE && buf_append(&t->gathered, p, n) == OK) {
        return (int)n;
    }
    do {
        sent = gathered_send(t, p, n);
    } while (sent == 0 || (sent < 0 && errno == EINTR));
    if (sent < 0 && errno == EAGAIN) {
        BIO_set_retry_write(bio);
    }
    return (int)sent;
}

/* --- life --- */

enum err rpc_tls_session_new(const struct rpc_tls *tls, int fd, bool accepted, struct rpc_tls_session **out)
{
    struct rpc_tls_session *t = mem_zalloc(sizeof(*t));
    TRY_ALLOC(t);
    t->fd = fd;
    buf_init(&t->gathered, GATHERED_BYTES_MAX);
    t->io = (struct tls_io){session_recv, session_send};
    t->ssl = rpc_tls_ssl_new(tls, &t->io, accepted, &t->peer);
    if (t->ssl == NULL) {
        rpc_tls_session_free(t);
        return ERR_NOMEM;
    }
    *out = t;
    return OK;
}

void rpc_tls_session_free(struct rpc_tls_session *t)
{
    if (t == NULL) {
        return;
    }
    SSL_free(t->ssl);
    buf_fini(&t->gathered);
    mem_free(t);
}

enum rpc_caller rpc_tls_session_peer(const struct rpc_tls_session *t)
{
    return t->peer.caller;
}

void rpc_tls_session_subject(const struct rpc_tls_session *t, char *out, size_t n)
{
    X509 *certificate = SSL_get_peer_certificate(t->ssl);
    BIO *text = BIO_new(BIO_s_mem());
    const uint8_t *p;
    size_t bytes;
    if (certificate != NULL && text != NULL &&
        X509_NAME_print_ex(text, X509_get_subject_name(certificate), 0, XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB) > 0 &&
        BIO_mem_contents(text, &p, &bytes) == 1) {
        snprintf(out, n, "%.*s", (int)size_min(bytes, n), (const char *)p);
    }
    BIO_free(text);
    X509_free(certificate);
}

const char *rpc_tls_session_failure(const struct rpc_tls_session *t)
{
    if (t->failure[0] == '\0') {
        return NULL;
    }
    return t->failure;
}

/* --- work --- */

/* Keeps the first failure. Returns as a failed read or write does. */
static int session_fail(struct rpc_tls_session *t)
{
    if (t->failure[0] == '\0') {
        rpc_tls_failure_text(t->ssl, t->failure, sizeof(t->failure));
    }
    ERR_clear_error();
    errno = EPROTO;
    return -1;
}

/* Maps BoringSSL's result to that of read and write. */
static int tls_session_result(struct rpc_tls_session *t, int r)
{
    if (r > 0) {
        return r;
    }
    int error = SSL_get_error(t->ssl, r);
    if (error == SSL_ERROR_SSL) {
        return session_fail(t);
    }
    ERR_clear_error();
    switch (error) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
        errno = EAGAIN;
        return -1;
    default:
        return 0; /* the peer's end, or the socket's */
    }
}

enum err rpc_tls_session_handshake(struct rpc_tls_session *t)
{
    int r = tls_session_result(t, SSL_do_handshake(t->ssl));
    if (r > 0) {
        return OK;
    }
    if (r == 0) {
        return ERR_CLOSED;
    }
    if (errno == EAGAIN) {
        return ERR_TIMEOUT;
    }
    return ERR_TLS;
}

ssize_t rpc_tls_session_read(struct rpc_tls_session *t, void *p, size_t n)
{
    if (!rpc_tls_peer_trusted(&t->peer)) {
        return session_fail(t);
    }
    t->emptied_socket = false;
    return tls_session_result(t, SSL_read(t->ssl, p, (int)size_min(n, INT_MAX)));
}

bool rpc_tls_session_is_drained(const struct rpc_tls_session *t)
{
    return t->emptied_socket && t->in_from == t->in_to && SSL_pending(t->ssl) == 0;
}

/* A record at a time, and all but the last with MSG_MORE: the peer is then woken for full packets, not for each record.
 */
ssize_t rpc_tls_session_write(struct rpc_tls_session *t, const void *p, size_t n, bool more)
{
    if (!rpc_tls_peer_trusted(&t->peer)) {
        return session_fail(t);
    }
    t->send_flags = more || n > RECORD_BYTES ? MSG_MORE : 0;
    int r = tls_session_result(t, SSL_write(t->ssl, p, (int)size_min(n, RECORD_BYTES)));
    t->send_flags = 0;
    if (r == 0) {
        errno = EPIPE;
        r = -1;
    }
    return r;
}
