#include "proto/rpc/tls/tls_nng.h"

#include <nng/supplemental/tls/tls.h>

#include <nng/supplemental/tls/engine.h> /* needs tls.h first */
#include <limits.h>
#include <openssl/err.h>
#include <semaphore.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/rpc/tls/tls_internal.h"

#define LENGTH_BYTES 8            /* SP's, in front of each message */
#define RECORD_BYTES (16384 - 22) /* of plain text: with TLS's 22 bytes a record fills nng's send buffer */
#define FAILURE_BYTES 160

/* nng calls the engine with the connection's lock held. */
struct rpc_tls_nng {
    struct tls_io io; /* first */
    SSL *ssl;
    struct rpc_tls_peer peer;
    void *lower;           /* nng's connection, which carries the ciphertext */
    int fd;                /* takes its place for the last read */
    sem_t released;        /* nng has freed its configuration, and so the connection */
    bool greeted;          /* SP's greeting is sent */
    uint64_t unsent_bytes; /* of the message that is being sent */
    size_t spooled_bytes;  /* at the start of `record` */
    char failure[FAILURE_BYTES];
    uint8_t record[RECORD_BYTES];
};

struct nng_tls_engine_config {
    struct rpc_tls_nng *tls; /* NULL in the configuration that nng makes for each new dialer */
};

struct nng_tls_engine_conn {
    struct rpc_tls_nng *tls;
};

/* --- ciphertext --- */

static int lower_read(struct tls_io *io, BIO *bio, void *p, size_t n)
{
    int result = nng_tls_engine_recv(((struct rpc_tls_nng *)io)->lower, p, &n);
    if (result == NNG_EAGAIN) {
        BIO_set_retry_read(bio);
    }
    if (result != 0) {
        return -1;
    }
    return (int)n;
}

static int lower_write(struct tls_io *io, BIO *bio, const void *p, size_t n)
{
    int result = nng_tls_engine_send(((struct rpc_tls_nng *)io)->lower, p, &n);
    if (result == NNG_EAGAIN) {
        BIO_set_retry_write(bio);
    }
    if (result != 0) {
        return -1;
    }
    return (int)n;
}

/* Never reports the end, which BoringSSL would call a failure of the handshake. */
static int socket_read(struct tls_io *io, BIO *bio, void *p, size_t n)
{
    ssize_t got = recv(((struct rpc_tls_nng *)io)->fd, p, n, MSG_DONTWAIT);
    if (got <= 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    return (int)got;
}

static int closed_write(struct tls_io *io, BIO *bio, const void *p, size_t n)
{
    (void)io, (void)bio, (void)p, (void)n;
    return -1;
}

/* --- the engine's connection --- */

/* Keeps the first failure. */
static int tls_fail(struct rpc_tls_nng *t)
{
    if (t->failure[0] == '\0') {
        rpc_tls_failure_text(t->ssl, t->failure, sizeof(t->failure));
    }
    ERR_clear_error();
    return NNG_ECRYPTO;
}

/* Maps BoringSSL's result to nng's. */
static int tls_result(struct rpc_tls_nng *t, int r)
{
    if (r > 0) {
        return 0;
    }
    int error = SSL_get_error(t->ssl, r);
    if (error == SSL_ERROR_SSL) {
        return tls_fail(t);
    }
    ERR_clear_error();
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
        return NNG_EAGAIN;
    }
    return NNG_ECONNSHUT;
}

static int conn_init(nng_tls_engine_conn *c, void *lower, nng_tls_engine_config *config)
{
    c->tls = config->tls;
    if (c->tls == NULL) {
        return NNG_ENOTSUP;
    }
    c->tls->lower = lower;
    return 0;
}

/* The SSL outlives nng's connection. No close_notify is sent, since SP's lengths show a message that was cut. */
static void conn_end(nng_tls_engine_conn *c)
{
    (void)c;
}

static int conn_handshake(nng_tls_engine_conn *c)
{
    return tls_result(c->tls, SSL_do_handshake(c->tls->ssl));
}

static int conn_recv(nng_tls_engine_conn *c, uint8_t *p, size_t *io_n)
{
    struct rpc_tls_nng *t = c->tls;
    if (!rpc_tls_peer_trusted(&t->peer)) {
        return tls_fail(t);
    }
    int r = SSL_read(t->ssl, p, (int)size_min(*io_n, INT_MAX));
    if (r > 0) {
        *io_n = (size_t)r;
    }
    return tls_result(t, r);
}

/* Writes one record: what is buffered, then as much of p as fits. After NNG_EAGAIN nng offers the same bytes again. */
static int record_send(struct rpc_tls_nng *t, const uint8_t *p, size_t *io_n)
{
    size_t n = size_min(*io_n, RECORD_BYTES - t->spooled_bytes);
    if (t->spooled_bytes > 0) {
        memcpy(t->record + t->spooled_bytes, p, n);
        p = t->record;
    }
    int result = tls_result(t, SSL_write(t->ssl, p, (int)(t->spooled_bytes + n)));
    if (result == 0) {
        t->spooled_bytes = 0;
        t->unsent_bytes -= u64_min(n, t->unsent_bytes);
        t->greeted = true;
        *io_n = n;
    }
    return result;
}

/* nng hands over a message's length by itself. It is buffered for the first record of the message, or each call would
 * cost two packets, and wake the node twice. */
static int conn_send(nng_tls_engine_conn *c, const uint8_t *p, size_t *io_n)
{
    struct rpc_tls_nng *t = c->tls;
    if (!rpc_tls_peer_trusted(&t->peer)) {
        return tls_fail(t);
    }
    if (t->greeted && t->unsent_bytes == 0 && *io_n == LENGTH_BYTES && get_be64(p) > 0) {
        memcpy(t->record, p, LENGTH_BYTES);
        t->spooled_bytes = LENGTH_BYTES;
        t->unsent_bytes = get_be64(p);
        return 0;
    }
    return record_send(t, p, io_n);
}

static bool conn_verified(nng_tls_engine_conn *c)
{
    return c->tls->peer.caller == RPC_CALLER_NODE;
}

/* --- the engine's configuration --- */

/* nng_tls_config_alloc has no argument for the engine. */
static _Thread_local struct rpc_tls_nng *configured;

static int config_init(nng_tls_engine_config *config, nng_tls_mode mode)
{
    if (mode != NNG_TLS_MODE_CLIENT) {
        return NNG_ENOTSUP;
    }
    config->tls = configured;
    return 0;
}

static void config_fini(nng_tls_engine_config *config)
{
    if (config->tls != NULL) {
        (void)sem_post(&config->tls->released);
    }
}

/* Names are not checked (tls.h). */
static int config_server(nng_tls_engine_config *config, const char *name)
{
    (void)config, (void)name;
    return 0;
}

/* nng calls these two when it starts and ends. Since they are defined here, the linker leaves nng's own engine out, and
 * mbedTLS with it. Operations that only unused options of nng would call are left out. */
int nng_tls_engine_init_mbed(void);
void nng_tls_engine_fini_mbed(void);

int nng_tls_engine_init_mbed(void)
{
    static nng_tls_engine_config_ops config_ops = {
        .size = sizeof(nng_tls_engine_config), .init = config_init, .fini = config_fini, .server = config_server};
    static nng_tls_engine_conn_ops conn_ops = {.size = sizeof(nng_tls_engine_conn),
                                               .init = conn_init,
                                               .fini = conn_end,
                                               .close = conn_end,
                                               .handshake = conn_handshake,
                                               .recv = conn_recv,
                                               .send = conn_send,
                                               .verified = conn_verified};
    static const nng_tls_engine engine = {.version = NNG_TLS_ENGINE_VERSION,
                                          .config_ops = &config_ops,
                                          .conn_ops = &conn_ops,
                                          .name = "boringssl",
                                          .description = "BoringSSL"};
    return nng_tls_engine_register(&engine);
}

void nng_tls_engine_fini_mbed(void)
{
}

/* --- life --- */

static void tls_free(struct rpc_tls_nng *t)
{
    SSL_free(t->ssl);
    (void)sem_destroy(&t->released);
    mem_free(t);
}

static enum err dialer_configure(nng_dialer dialer, struct rpc_tls_nng *t)
{
    nng_tls_config *config;
    configured = t;
    int result = nng_tls_config_alloc(&config, NNG_TLS_MODE_CLIENT);
    configured = NULL;
    if (result != 0) {
        return ERR_NOMEM;
    }
    result = nng_dialer_set_ptr(dialer, NNG_OPT_TLS_CONFIG, config);
    nng_tls_config_free(config);
    if (result != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err rpc_tls_nng_open(const struct rpc_tls *tls, nng_dialer dialer, struct rpc_tls_nng **out)
{
    struct rpc_tls_nng *t = mem_zalloc(sizeof(*t));
    TRY_ALLOC(t);
    (void)sem_init(&t->released, 0, 0);
    t->io = (struct tls_io){lower_read, lower_write};
    t->ssl = rpc_tls_ssl_new(tls, &t->io, false, &t->peer);
    if (t->ssl == NULL || dialer_configure(dialer, t) != OK) {
        tls_free(t);
        return ERR_NOMEM;
    }
    *out = t;
    return OK;
}

/* A node that refuses our certificate sends an alert and closes. Our greeting then draws a reset, and nng reads nothing
 * more from a socket that was reset. The alert is still there. */
static void alert_read(struct rpc_tls_nng *t, int fd)
{
    uint8_t byte;
    t->fd = fd;
    t->io = (struct tls_io){socket_read, closed_write};
    (void)tls_result(t, SSL_read(t->ssl, &byte, 1));
}

void rpc_tls_nng_close(struct rpc_tls_nng *t, int fd, struct buf *failure)
{
    while (sem_wait(&t->released) != 0) {
    }
    if (fd >= 0 && t->lower != NULL && t->failure[0] == '\0') {
        alert_read(t, fd);
    }
    (void)!buf_append_str(failure, t->failure); /* only a log line is lost */
    tls_free(t);
}
