#include "bench/load/day/link.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include "bench/load/die.h"
#include "bench/load/socket.h"

enum { BUFFER_BYTES_MAX = 256 << 20, READ_BYTES = 65536, RECORD_BYTES = 16384 };

/* What a transfer gives in place of a number of bytes. */
enum { ENDED = 0, WAITS_IN = -1, WAITS_OUT = -2 };

static SSL_CTX *context;

void link_open(struct link *l, int epoll, uint16_t port, uint64_t source, void *owner)
{
    *l = (struct link){.epoll = epoll, .fd = socket_connect(epoll, port, source, owner), .open = true, .owner = owner};
    buf_init(&l->in, BUFFER_BYTES_MAX);
    buf_init(&l->out, BUFFER_BYTES_MAX);
}

void link_close(struct link *l)
{
    if (l->open) {
        SSL_free(l->ssl);
        (void)close(l->fd);
        buf_fini(&l->in);
        buf_fini(&l->out);
        l->open = false;
    }
}

static enum ssl_verify_result_t trust(SSL *ssl, uint8_t *out_alert)
{
    (void)ssl;
    (void)out_alert;
    return ssl_verify_ok;
}

/* BoringSSL reads from memory, since it would call the kernel twice for each record. */
void link_start_tls(struct link *l)
{
    if (context == NULL) {
        context = SSL_CTX_new(TLS_with_buffers_method()); /* parses no certificate */
    }
    BIO *received = BIO_new(BIO_s_mem());
    l->ssl = SSL_new(context);
    if (received == NULL || l->ssl == NULL || SSL_set_wfd(l->ssl, l->fd) != 1) {
        die("no memory for TLS");
    }
    SSL_set0_rbio(l->ssl, received);
    SSL_set_custom_verify(l->ssl, SSL_VERIFY_PEER, trust);
    (void)SSL_set_mode(l->ssl, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_set_connect_state(l->ssl);
}

static ssize_t tls_result(const struct link *l, int result)
{
    if (result > 0) {
        return result;
    }
    int why = SSL_get_error(l->ssl, result);
    ERR_clear_error();
    if (why == SSL_ERROR_WANT_READ) {
        return WAITS_IN;
    }
    return why == SSL_ERROR_WANT_WRITE ? WAITS_OUT : ENDED;
}

static ssize_t plain_result(ssize_t result, ssize_t waits)
{
    if (result >= 0) {
        return result;
    }
    return errno == EAGAIN ? waits : ENDED;
}

bool link_send(struct link *l)
{
    ssize_t n = l->ssl != NULL && SSL_in_init(l->ssl) ? tls_result(l, SSL_do_handshake(l->ssl)) : 1;
    while (n > 0 && l->out.len > 0) {
        struct slice out = buf_slice(&l->out);
        n = l->ssl != NULL ? tls_result(l, SSL_write(l->ssl, out.p, (int)out.n))
                           : plain_result(write(l->fd, out.p, out.n), WAITS_OUT);
        buf_consume(&l->out, n > 0 ? (size_t)n : 0);
    }
    if (l->wants_out != (n == WAITS_OUT)) {
        l->wants_out = !l->wants_out;
        socket_want_out(l->epoll, l->fd, l->wants_out, l->owner);
    }
    return n != ENDED;
}

/* Postfix holds its answer back until its session tickets are acknowledged, which the kernel would put off by 40 ms. */
static void acknowledge(const struct link *l)
{
    int one = 1;
    (void)setsockopt(l->fd, IPPROTO_TCP, TCP_QUICKACK, &one, sizeof(one));
}

static void append(struct link *l, const uint8_t *p, size_t n)
{
    if (buf_append(&l->in, p, n) != OK) {
        die("no memory for an answer");
    }
}

/* False: the connection has ended. */
static bool decrypt(struct link *l, const uint8_t *p, int n)
{
    uint8_t record[RECORD_BYTES];
    ssize_t got;
    if (BIO_write(SSL_get_rbio(l->ssl), p, n) != n) {
        die("no memory for an answer");
    }
    while ((got = tls_result(l, SSL_read(l->ssl, record, sizeof(record)))) > 0) {
        append(l, record, (size_t)got);
    }
    return got != ENDED;
}

bool link_receive(struct link *l)
{
    uint8_t bytes[READ_BYTES];
    size_t had = l->in.len;
    ssize_t n = plain_result(read(l->fd, bytes, sizeof(bytes)), WAITS_IN); /* epoll tells of what is left */
    if (n <= 0) {
        return n != ENDED;
    }
    if (l->ssl == NULL) {
        append(l, bytes, (size_t)n);
        return true;
    }
    bool open = decrypt(l, bytes, (int)n);
    if (l->in.len == had || SSL_has_pending(l->ssl)) {
        acknowledge(l);
    }
    return open;
}
