#include "frontend/net/dial.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/un.h>
#include <unistd.h>

#include "frontend/net/dial_traffic.h"
#include "frontend/net/loop_internal.h"
#include "frontend/net/tls_session.h"
#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define READ_BYTES 4096
#define STOP_POLL_MS 100
/* Receiving stops at so many bytes that nobody has read. One round of the loop may bring some more. */
#define RAW_BYTES_HIGH (64 * 1024)

struct dial {
    struct loop_timer timer; /* first */
    struct loop *loop;       /* NULL: it blocks its thread */
    struct io *io;           /* the loop's, or else its own */
    struct io_sock sock;
    struct tls_session *tls;
    struct fiber *waiter;
    void (*watcher)(void *user);
    void *watcher_user;
    int fd;          /* the socket's, which io owns */
    struct buf raw;  /* as it was received */
    struct buf in;   /* for dial_peek */
    struct buf out;  /* written, and not flushed */
    struct buf wire; /* the kernel's while `sending` */
    const char *failure;
    uint64_t traffic_bytes; /* taken from the kernel, and given to it */
    int send_errno, receive_errno;
    bool sending;
    bool ended; /* nothing more will be received */
    bool cancelled;
    const bool *stopped; /* atomic; may be NULL */
};

static enum err dial_fail(struct dial *d, enum err err, const char *words)
{
    d->failure = words;
    return err;
}

/* error 0: the server has ended the connection in order. */
static enum err dial_lost(struct dial *d, int error)
{
    const char *words = strerrordesc_np(error);
    if (error == 0 || words == NULL) {
        words = "the server closed the connection";
    }
    return dial_fail(d, ERR_CLOSED, words);
}

/* --- what the loop tells --- */

static void dial_wake(struct dial *d)
{
    if (d->waiter != NULL) {
        fiber_wake(d->waiter);
    }
    if (d->watcher != NULL) {
        d->watcher(d->watcher_user);
    }
}

static void dial_on_timer(struct loop *l, struct loop_timer *t)
{
    (void)l;
    dial_wake((struct dial *)(void *)t);
}

static void dial_on_received(void *user, const uint8_t *p, int n)
{
    struct dial *d = user;
    if (d->ended) {
        return;
    }
    if (n > 0 && buf_append(&d->raw, p, (size_t)n) != OK) {
        n = -ENOMEM;
    }
    if (n <= 0) {
        d->ended = true;
        d->receive_errno = -n;
    } else {
        d->traffic_bytes += (size_t)n;
    }
    if (d->ended || d->raw.len >= RAW_BYTES_HIGH) {
        io_recv_stop(d->io, d->sock);
    }
    dial_wake(d);
}

static void dial_send_wire(struct dial *d)
{
    d->sending = d->wire.len > 0 && d->send_errno == 0;
    if (d->sending) {
        io_send(d->io, d->sock, d->wire.base, buf_slice(&d->wire).p, d->wire.len);
    }
}

static void dial_on_sent(void *user, int n)
{
    struct dial *d = user;
    if (n < 0) {
        d->send_errno = -n;
    } else {
        buf_consume(&d->wire, (size_t)n);
        d->traffic_bytes += (size_t)n;
    }
    dial_send_wire(d);
    dial_wake(d);
}

static const struct io_sink dial_sink = {.received = dial_on_received, .sent = dial_on_sent};

/* --- waiting --- */

static uint64_t dial_mono_ms(const struct dial *d)
{
    if (d->loop == NULL) {
        return clock_mono_ms(clock_system());
    }
    return loop_mono_ms(d->loop);
}

static enum err check_cancelled(struct dial *d)
{
    if (d->cancelled || (d->stopped != NULL && __atomic_load_n(d->stopped, __ATOMIC_ACQUIRE))) {
        return dial_fail(d, ERR_SHUTDOWN, err_text(ERR_SHUTDOWN));
    }
    return OK;
}

/* Parks the fiber, or blocks the thread, once. The caller looks at its condition again. */
static enum err dial_wait(struct dial *d, uint64_t until_ms)
{
    ASSERT(d->waiter == NULL);
    TRY(check_cancelled(d));
    uint64_t now_ms = dial_mono_ms(d);
    if (now_ms >= until_ms) {
        return dial_fail(d, ERR_TIMEOUT, err_text(ERR_TIMEOUT));
    }
    if (d->stopped != NULL) {
        until_ms = u64_min(until_ms, now_ms + STOP_POLL_MS);
    }
    if (d->loop == NULL) {
        io_wait(d->io, until_ms - now_ms);
        io_dispatch(d->io);
        return OK;
    }
    d->waiter = fiber_self();
    loop_timer_arm(d->loop, &d->timer, until_ms - now_ms);
    fiber_park();
    loop_timer_cancel(d->loop, &d->timer);
    d->waiter = NULL;
    return OK;
}

static enum err wait_sent(struct dial *d, uint64_t until_ms)
{
    while (d->sending) {
        TRY(dial_wait(d, until_ms));
    }
    if (d->send_errno != 0) {
        return dial_lost(d, d->send_errno);
    }
    return OK;
}

static enum err wait_received(struct dial *d, uint64_t until_ms)
{
    if (d->ended) {
        return dial_lost(d, d->receive_errno);
    }
    io_recv_start(d->io, d->sock);
    return dial_wait(d, until_ms);
}

/* --- life --- */

static enum err dial_take_io(struct dial *d)
{
    int error;
    d->loop = fiber_loop();
    if (d->loop != NULL) {
        d->io = d->loop->io;
        return OK;
    }
    TRY(io_new(IO_BACKEND_EPOLL, &d->io, &error));
    io_start(d->io);
    return OK;
}

enum err dial_new(struct dial **out)
{
    struct dial *d = mem_zalloc(sizeof(*d));
    TRY_ALLOC(d);
    enum err err = dial_take_io(d);
    if (err != OK) {
        mem_free(d);
        return err;
    }
    d->failure = err_text(ERR_NOMEM); /* every other failure brings its words */
    d->ended = true;
    d->send_errno = d->receive_errno = ENOTCONN;
    loop_timer_init(&d->timer, dial_on_timer);
    buf_init(&d->raw, SIZE_MAX);
    buf_init(&d->in, DIAL_IN_BYTES_MAX);
    buf_init(&d->out, SIZE_MAX);
    buf_init(&d->wire, SIZE_MAX);
    *out = d;
    return OK;
}

void dial_free(struct dial *d)
{
    if (d == NULL) {
        return;
    }
    ASSERT(d->waiter == NULL);
    if (d->sock.generation != 0) {
        io_close(d->io, d->sock);
    }
    if (d->loop == NULL) {
        io_finish(d->io);
        io_free(d->io);
    }
    if (!d->sending) { /* else io frees it when the kernel is done with it */
        buf_fini(&d->wire);
    }
    tls_session_free(d->tls);
    buf_fini(&d->raw);
    buf_fini(&d->in);
    buf_wipe(&d->out); /* AUTH went through it */
    mem_free(d);
}

/* False with errno. */
static bool begin_connect(int fd, const struct sockaddr_storage *to, const struct sockaddr_storage *source)
{
    const int on = 1;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (source != NULL && source->ss_family != AF_UNSPEC) {
        /* The port is chosen by connect, which can use the same one toward several servers. */
        (void)setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof(on));
        if (bind(fd, (const struct sockaddr *)source, sizeof(*source)) != 0) {
            return false;
        }
    }
    size_t bytes = to->ss_family == AF_UNIX ? sizeof(struct sockaddr_un) : sizeof(*to);
    return connect(fd, (const struct sockaddr *)to, (socklen_t)bytes) == 0 || errno == EINPROGRESS;
}

enum err dial_connect(struct dial *d, const struct sockaddr_storage *to, const struct sockaddr_storage *source,
                      uint64_t timeout_ms)
{
    ASSERT(d->sock.generation == 0);
    TRY(check_cancelled(d));
    int fd = socket(to->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return dial_lost(d, errno);
    }
    if (!begin_connect(fd, to, source)) {
        int error = errno;
        (void)close(fd);
        return dial_lost(d, error);
    }
    if (io_attach(d->io, fd, &dial_sink, d, &d->sock) != OK) {
        (void)close(fd);
        return ERR_NOMEM;
    }
    d->fd = fd;
    d->send_errno = 0;
    d->sending = true;
    io_await_connect(d->io, d->sock);
    TRY(wait_sent(d, dial_mono_ms(d) + timeout_ms));
    d->ended = false;
    io_recv_start(d->io, d->sock);
    return OK;
}

void dial_cancel(struct dial *d)
{
    d->cancelled = true;
    dial_wake(d);
}

void dial_cancel_on(struct dial *d, const bool *stopped)
{
    d->stopped = stopped;
}

const char *dial_failure(const struct dial *d)
{
    return d->failure;
}

struct sockaddr_storage dial_own_address(const struct dial *d)
{
    struct sockaddr_storage own = {.ss_family = AF_INET};
    socklen_t bytes = sizeof(own);
    (void)getsockname(d->fd, (struct sockaddr *)&own, &bytes);
    return own;
}

uint64_t dial_traffic_bytes(const struct dial *d)
{
    int unacknowledged = 0;
    (void)ioctl(d->fd, TIOCOUTQ, &unacknowledged);
    return u64_minus(d->traffic_bytes, (uint64_t)unacknowledged);
}

/* --- output --- */

enum err dial_write(struct dial *d, struct slice bytes)
{
    return buf_append_slice(&d->out, bytes);
}

/* Sends all of `ready`, which gets the empty block of the send before in exchange. */
static enum err send_buffer(struct dial *d, struct buf *ready, uint64_t until_ms)
{
    TRY(check_cancelled(d));
    TRY(wait_sent(d, until_ms));
    struct buf empty = d->wire;
    d->wire = *ready;
    *ready = empty;
    dial_send_wire(d);
    return wait_sent(d, until_ms);
}

enum err dial_flush(struct dial *d, uint64_t timeout_ms)
{
    uint64_t until_ms = dial_mono_ms(d) + timeout_ms;
    if (d->tls == NULL) {
        return send_buffer(d, &d->out, until_ms);
    }
    if (tls_session_write(d->tls, buf_slice(&d->out)) != OK) {
        return dial_fail(d, ERR_TLS, err_text(ERR_TLS));
    }
    buf_reset(&d->out);
    return send_buffer(d, tls_session_out(d->tls), until_ms);
}

/* --- input --- */

/* Moves or decrypts some of what was received into `in`. */
static enum err take_received(struct dial *d)
{
    size_t n = size_min(READ_BYTES, DIAL_IN_BYTES_MAX - d->in.len);
    if (n == 0) {
        return dial_fail(d, ERR_LIMIT, "the server sent too much data");
    }
    if (d->tls == NULL) {
        struct slice some = slice_sub(buf_slice(&d->raw), 0, n);
        TRY(buf_append_slice(&d->in, some));
        buf_consume(&d->raw, some.n);
        return OK;
    }
    uint8_t *scratch;
    TRY(buf_reserve(&d->in, n, &scratch));
    enum err err = tls_session_read(d->tls, scratch, n, &n);
    if (err == ERR_CLOSED) {
        return dial_lost(d, 0);
    }
    if (err != OK) {
        return dial_fail(d, err, err_text(err));
    }
    buf_commit(&d->in, n);
    return OK;
}

enum err dial_read(struct dial *d, uint64_t timeout_ms)
{
    uint64_t until_ms = dial_mono_ms(d) + timeout_ms;
    size_t had = d->in.len;
    TRY(take_received(d));
    while (d->in.len == had) {
        TRY(wait_received(d, until_ms));
        TRY(take_received(d));
    }
    return OK;
}

struct slice dial_peek(const struct dial *d)
{
    return buf_slice(&d->in);
}

void dial_consume(struct dial *d, size_t n)
{
    buf_consume(&d->in, n);
}

bool dial_quiet(struct dial *d)
{
    return !d->ended && !d->cancelled && d->send_errno == 0 && take_received(d) == OK && d->in.len == 0;
}

/* --- without a fiber --- */

void dial_watch(struct dial *d, void (*fn)(void *user), void *user)
{
    d->watcher = fn;
    d->watcher_user = user;
}

bool dial_sending(const struct dial *d)
{
    return d->sending;
}

/* After a failed send the bytes are dropped: what the server has said before its end can still be taken. */
enum err dial_send(struct dial *d, struct slice bytes)
{
    ASSERT(!d->sending);
    buf_reset(&d->wire);
    if (d->tls == NULL) {
        TRY(buf_append_slice(&d->wire, bytes));
    } else {
        TRY(tls_session_write(d->tls, bytes));
        struct buf empty = d->wire;
        d->wire = *tls_session_out(d->tls);
        *tls_session_out(d->tls) = empty;
    }
    dial_send_wire(d);
    return OK;
}

enum err dial_take(struct dial *d, size_t bytes_max, struct buf *out)
{
    while (bytes_max > 0) {
        if (d->in.len == 0) {
            TRY(take_received(d));
        }
        struct slice some = slice_sub(dial_peek(d), 0, bytes_max);
        if (some.n == 0 && d->ended) {
            return dial_lost(d, d->receive_errno);
        }
        if (some.n == 0) {
            io_recv_start(d->io, d->sock);
            return OK;
        }
        TRY(buf_append_slice(out, some));
        dial_consume(d, some.n);
        bytes_max -= some.n;
    }
    return OK;
}

void dial_finish(struct dial *d)
{
    (void)shutdown(d->fd, SHUT_WR); /* if it fails, the server has gone, which the next receive tells */
}

void dial_shrink(struct dial *d)
{
    buf_shrink(&d->raw);
    buf_shrink(&d->in);
    buf_shrink(&d->out);
    buf_shrink(&d->wire);
    if (d->tls != NULL) {
        buf_shrink(tls_session_out(d->tls));
    }
}

void dial_abandon(struct dial *d)
{
    const struct linger now = {.l_onoff = 1, .l_linger = 0};
    (void)setsockopt(d->fd, SOL_SOCKET, SO_LINGER, &now, sizeof(now));
}

/* --- TLS --- */

static enum err dial_tls_handshake(struct dial *d, uint64_t until_ms)
{
    for (;;) {
        enum tls_progress progress = tls_session_handshake(d->tls);
        enum err sent = send_buffer(d, tls_session_out(d->tls), until_ms); /* after a failure, the alert */
        if (progress == TLS_PROGRESS_FAILED) {
            return ERR_TLS;
        }
        TRY(sent);
        if (progress == TLS_PROGRESS_DONE) {
            return OK;
        }
        if (d->raw.len == 0) {
            TRY(wait_received(d, until_ms));
        }
    }
}

enum err dial_start_tls(struct dial *d, struct tls_client *client, const struct tls_peer *peer, uint64_t timeout_ms,
                        enum tls_verdict *out_verdict)
{
    ASSERT(d->tls == NULL);
    *out_verdict = TLS_VERDICT_NO_HANDSHAKE;
    buf_reset(&d->in);
    buf_reset(&d->raw);
    TRY(tls_session_new_client(client, peer, out_verdict, &d->raw, &d->tls));
    enum err err = dial_tls_handshake(d, dial_mono_ms(d) + timeout_ms);
    if (err == OK) {
        return OK;
    }
    /* Nothing may go on: not in clear, and not with a handshake whose peer and verdict are gone. */
    tls_session_free(d->tls);
    d->tls = NULL;
    buf_reset(&d->raw);
    d->ended = true;
    d->send_errno = d->receive_errno = ENOTCONN;
    if (*out_verdict == TLS_VERDICT_GOOD) {
        *out_verdict = TLS_VERDICT_NO_HANDSHAKE;
    }
    if (err == ERR_TLS) {
        d->failure = tls_verdict_text(*out_verdict);
    }
    return err;
}

const char *dial_tls_description(const struct dial *d)
{
    if (d->tls == NULL) {
        return "";
    }
    return tls_session_description(d->tls);
}
