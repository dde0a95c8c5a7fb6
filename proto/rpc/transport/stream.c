#include "proto/rpc/transport/stream.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/rpc/tls/tls_session.h"

#define IN_BYTES (64 * 1024)
#define OUT_BYTES (64 * 1024)
#define COPY_BYTES_MAX (8 * 1024) /* frames up to this are gathered by copying: many of them are one write */
#define FRAME_COST 64             /* of a frame that waits, besides its bytes */
#define CORKED_MAX 64             /* frames that wait for a flush */
#define READS_A_RUN 8             /* after so many reads other streams are served */

struct out_frame {
    struct out_frame *next;
    uint64_t tag;
    nng_msg *msg;
};

struct rpc_stream {
    int fd;
    struct rpc_poller *poller;
    void *source;
    struct rpc_stream_ops ops;
    void *user;
    struct rpc_wire wire; /* does not change after on_open */

    /* receiving: the I/O thread only */
    uint8_t *in;
    size_t in_from, in_to;
    bool offered; /* the peer greets first, and so chooses the wire */
    bool greeted;
    const char *violation;
    uint64_t tag;
    nng_msg *msg; /* being filled */
    size_t msg_have;
    bool is_drained; /* the last read has taken all that the socket had */

    bool secured; /* the TLS handshake is done, or there is none to do */

    pthread_mutex_t mutex;       /* all below */
    struct rpc_tls_session *tls; /* NULL: plain. The pointer itself is set before the first run. */
    bool broken;
    bool paused;
    struct out_frame *queue_first, **queue_last;
    uint32_t queued;
    size_t queued_bytes, queued_bytes_max; /* 0: no bound */
    uint8_t *out;
    size_t out_from, out_to;
    uint32_t batch; /* frames in it */
    nng_msg *big;   /* written after `out`, without a copy */
    size_t big_from;
};

static bool stream_flag(struct rpc_stream *s, const bool *flag)
{
    (void)pthread_mutex_lock(&s->mutex);
    bool v = *flag;
    (void)pthread_mutex_unlock(&s->mutex);
    return v;
}

static void out_resume(struct rpc_stream *s);

/* --- receiving --- */

static struct slice in_unread(const struct rpc_stream *s)
{
    return slice_make(s->in + s->in_from, s->in_to - s->in_from);
}

/* Begins the next message if its prefix is there. False: the connection must end. */
static bool prefix_parse(struct rpc_stream *s)
{
    struct rpc_prefix prefix;
    size_t n;
    enum err e = rpc_prefix_decode(s->wire, in_unread(s), &prefix, &n);
    if (e != OK) {
        s->violation =
            e == ERR_LIMIT ? "the peer sent a message of more than 1 MiB" : "the peer sent a malformed message";
        return false;
    }
    if (n == 0) {
        return true;
    }
    s->in_from += n;
    s->tag = prefix.tag;
    s->msg_have = 0;
    return nng_msg_alloc(&s->msg, prefix.frame_bytes) == 0 &&
           (prefix.backtrace.n == 0 || nng_msg_header_append(s->msg, prefix.backtrace.p, prefix.backtrace.n) == 0);
}

static void msg_fill(struct rpc_stream *s)
{
    size_t n = nng_msg_len(s->msg) - s->msg_have;
    size_t have = s->in_to - s->in_from;
    n = size_min(n, have);
    if (n > 0) {
        memcpy((uint8_t *)nng_msg_body(s->msg) + s->msg_have, s->in + s->in_from, n);
    }
    s->in_from += n;
    s->msg_have += n;
}

/* Our greeting is the first thing to be written. */
static void greeting_queue(struct rpc_stream *s)
{
    (void)pthread_mutex_lock(&s->mutex);
    memcpy(s->out, rpc_wire_greeting(s->wire).p, RPC_GREETING_BYTES);
    s->out_to = RPC_GREETING_BYTES;
    (void)pthread_mutex_unlock(&s->mutex);
}

/* False: not ours. A peer with a wrong greeting still gets ours, from which it can tell what it has reached. */
static bool greeting_parse(struct rpc_stream *s)
{
    struct slice in = in_unread(s);
    if (s->offered && in.n > 0) {
        s->wire = rpc_wire_choose(s->wire, in.p[0]);
    }
    bool fits = rpc_wire_greeting_fits(s->wire, in);
    if (fits && in.n < RPC_GREETING_BYTES) {
        return true;
    }
    if (s->offered) {
        greeting_queue(s);
    }
    if (fits) {
        s->in_from += RPC_GREETING_BYTES;
        s->greeted = true;
    } else {
        s->violation = "the peer's greeting belongs to another protocol";
    }
    if (fits && s->ops.on_open != NULL) {
        s->ops.on_open(s->user);
    }
    out_resume(s); /* after on_open: a subscriber that has our greeting gets every later hint */
    return fits;
}

/* Delivers every complete frame. False: the peer does not follow the protocol. */
static bool in_parse(struct rpc_stream *s)
{
    if (!s->greeted && !greeting_parse(s)) {
        return false;
    }
    while (s->greeted && !stream_flag(s, &s->paused)) {
        if (s->msg == NULL && !prefix_parse(s)) {
            return false;
        }
        if (s->msg == NULL) {
            return true;
        }
        msg_fill(s);
        if (s->msg_have < nng_msg_len(s->msg)) {
            return true;
        }
        nng_msg *m = s->msg;
        s->msg = NULL;
        s->ops.on_frame(s->user, s->tag, m);
    }
    return true;
}

/* As readv: one of the pieces is enough. */
static ssize_t tls_read(struct rpc_stream *s, const struct iovec *iov)
{
    (void)pthread_mutex_lock(&s->mutex);
    ssize_t got = rpc_tls_session_read(s->tls, iov->iov_base, iov->iov_len);
    s->is_drained = rpc_tls_session_is_drained(s->tls);
    (void)pthread_mutex_unlock(&s->mutex);
    return got;
}

/* The rest of a long message is read into it; whatever follows goes to the buffer in the same read. recv's results: >
 * 0, 0 at the end, < 0 with errno. */
static ssize_t in_read(struct rpc_stream *s)
{
    struct iovec iov[2];
    int n = 0;
    if (s->in_from > 0) {
        memmove(s->in, s->in + s->in_from, s->in_to - s->in_from);
        s->in_to -= s->in_from;
        s->in_from = 0;
    }
    size_t direct = s->msg == NULL ? 0 : nng_msg_len(s->msg) - s->msg_have;
    if (direct > 0) {
        iov[n].iov_base = (uint8_t *)nng_msg_body(s->msg) + s->msg_have;
        iov[n++].iov_len = direct;
    }
    iov[n].iov_base = s->in + s->in_to;
    iov[n++].iov_len = IN_BYTES - s->in_to;
    ssize_t got = s->tls == NULL ? readv(s->fd, iov, n) : tls_read(s, iov);
    if (s->tls == NULL) {
        s->is_drained = (size_t)got < direct + IN_BYTES - s->in_to;
    }
    if (got > 0) {
        size_t to_msg = size_min((size_t)got, direct);
        s->msg_have += to_msg;
        s->in_to += (size_t)got - to_msg;
    }
    return got;
}

/* False: the connection has ended. */
static bool in_run(struct rpc_stream *s, bool has_end)
{
    /* A pause may have left frames in the buffer. */
    if (!in_parse(s)) {
        return false;
    }
    for (int i = 0; i < READS_A_RUN; i++) {
        if (stream_flag(s, &s->paused)) {
            return true;
        }
        ssize_t n = in_read(s);
        if (n < 0 && errno == EAGAIN) {
            return true;
        }
        if (n == 0 || (n < 0 && errno != EINTR)) {
            return false;
        }
        if (!in_parse(s)) {
            return false;
        }
        if (n > 0 && s->is_drained && !has_end) {
            return true; /* more bytes bring another event */
        }
    }
    rpc_poller_rearm(s->poller, s->fd, s->source);
    return true;
}

void rpc_stream_pause(struct rpc_stream *s)
{
    (void)pthread_mutex_lock(&s->mutex);
    s->paused = true;
    (void)pthread_mutex_unlock(&s->mutex);
}

/* Re-arming reports at least that the socket is writable, so a run follows in any case. If the socket is full, the
 * event comes as soon as it drains. */
void rpc_stream_resume(struct rpc_stream *s)
{
    (void)pthread_mutex_lock(&s->mutex);
    s->paused = false;
    (void)pthread_mutex_unlock(&s->mutex);
    rpc_poller_rearm(s->poller, s->fd, s->source);
}

/* --- sending, with the mutex held --- */

/* Moves frames from the queue to `out` and `big` until something does not fit. */
static void out_gather(struct rpc_stream *s)
{
    while (s->queue_first != NULL && s->big == NULL) {
        struct out_frame *f = s->queue_first;
        size_t n = nng_msg_len(f->msg);
        bool copy = n <= COPY_BYTES_MAX;
        if (OUT_BYTES - s->out_to < RPC_PREFIX_BYTES_MAX + (copy ? n : 0)) {
            return;
        }
        struct rpc_prefix prefix = {n, f->tag, slice_make(nng_msg_header(f->msg), nng_msg_header_len(f->msg))};
        s->out_to += rpc_prefix_encode(s->wire, &prefix, s->out + s->out_to);
        if (copy) {
            memcpy(s->out + s->out_to, nng_msg_body(f->msg), n);
            s->out_to += n;
            nng_msg_free(f->msg);
        } else {
            s->big = f->msg;
            s->big_from = 0;
        }
        s->queue_first = f->next;
        if (f->next == NULL) {
            s->queue_last = &s->queue_first;
        }
        s->queued--;
        s->queued_bytes -= n + FRAME_COST;
        s->batch++;
        mem_free(f);
    }
}

/* Writes one batch. Bytes that were refused are offered again unchanged: no frames are added before the batch is
 * out. */
static ssize_t tls_write(struct rpc_stream *s)
{
    if (s->out_to > s->out_from || s->big == NULL) {
        return rpc_tls_session_write(s->tls, s->out + s->out_from, s->out_to - s->out_from, s->big != NULL);
    }
    return rpc_tls_session_write(s->tls, (uint8_t *)nng_msg_body(s->big) + s->big_from,
                                 nng_msg_len(s->big) - s->big_from, false);
}

static ssize_t out_write(struct rpc_stream *s)
{
    if (s->tls != NULL) {
        return tls_write(s);
    }
    struct iovec iov[2];
    struct msghdr h;
    memset(&h, 0, sizeof(h));
    h.msg_iov = iov;
    if (s->out_to > s->out_from) {
        iov[h.msg_iovlen].iov_base = s->out + s->out_from;
        iov[h.msg_iovlen++].iov_len = s->out_to - s->out_from;
    }
    if (s->big != NULL) {
        iov[h.msg_iovlen].iov_base = (uint8_t *)nng_msg_body(s->big) + s->big_from;
        iov[h.msg_iovlen++].iov_len = nng_msg_len(s->big) - s->big_from;
    }
    return sendmsg(s->fd, &h, MSG_NOSIGNAL);
}

/* True when all of the batch is out. */
static bool out_account(struct rpc_stream *s, size_t n)
{
    size_t head = s->out_to - s->out_from;
    head = size_min(n, head);
    s->out_from += head;
    s->big_from += n - head;
    if (s->out_from < s->out_to || (s->big != NULL && s->big_from < nng_msg_len(s->big))) {
        return false;
    }
    if (s->big != NULL) {
        nng_msg_free(s->big);
        s->big = NULL;
    }
    s->out_from = s->out_to = 0;
    return true;
}

/* Writes until the socket is full; the number of frames that went. A failure breaks the stream: the I/O thread is told
 * by the shutdown. */
static uint32_t out_run(struct rpc_stream *s)
{
    uint32_t sent = 0;
    while (!s->broken) {
        if (s->out_to == 0) {
            out_gather(s);
        }
        if (s->out_to == 0) {
            break;
        }
        ssize_t n = out_write(s);
        if (n < 0 && errno == EAGAIN) {
            break;
        }
        if (n < 0 && errno != EINTR) {
            s->broken = true;
            (void)shutdown(s->fd, SHUT_RDWR);
        }
        if (n > 0 && out_account(s, (size_t)n)) {
            sent += s->batch;
            s->batch = 0;
        }
    }
    return sent;
}

static void told_sent(struct rpc_stream *s, uint32_t n)
{
    if (n > 0 && s->ops.on_sent != NULL) {
        s->ops.on_sent(s->user, n);
    }
}

/* Takes the mutex itself. */
static void out_resume(struct rpc_stream *s)
{
    (void)pthread_mutex_lock(&s->mutex);
    uint32_t sent = out_run(s);
    (void)pthread_mutex_unlock(&s->mutex);
    told_sent(s, sent);
}

/* Writes once `write_at` frames wait. */
static enum err frame_add(struct rpc_stream *s, uint64_t tag, nng_msg *m, uint32_t queued_max, uint32_t write_at)
{
    struct out_frame *f = mem_alloc(sizeof(*f));
    TRY_ALLOC(f);
    f->next = NULL;
    f->tag = tag;
    f->msg = m;
    (void)pthread_mutex_lock(&s->mutex);
    if (s->broken || (queued_max > 0 && s->queued >= queued_max) ||
        (s->queued_bytes_max > 0 && s->queued_bytes + nng_msg_len(m) + FRAME_COST > s->queued_bytes_max)) {
        enum err e = s->broken ? ERR_CLOSED : ERR_OVERLOAD;
        (void)pthread_mutex_unlock(&s->mutex);
        mem_free(f);
        return e;
    }
    *s->queue_last = f;
    s->queue_last = &f->next;
    s->queued++;
    s->queued_bytes += nng_msg_len(m) + FRAME_COST;
    /* If bytes wait already, the socket is full, and its next event sends the rest. */
    uint32_t sent = s->out_to == 0 && s->queued >= write_at ? out_run(s) : 0;
    (void)pthread_mutex_unlock(&s->mutex);
    told_sent(s, sent);
    return OK;
}

enum err rpc_stream_send(struct rpc_stream *s, uint64_t tag, nng_msg *m, uint32_t queued_max)
{
    return frame_add(s, tag, m, queued_max, 1);
}

enum err rpc_stream_send_corked(struct rpc_stream *s, uint64_t tag, nng_msg *m, uint32_t queued_max)
{
    return frame_add(s, tag, m, queued_max, nng_msg_len(m) > COPY_BYTES_MAX ? 1 : CORKED_MAX);
}

void rpc_stream_flush(struct rpc_stream *s)
{
    (void)pthread_mutex_lock(&s->mutex);
    uint32_t sent = s->out_to == 0 ? out_run(s) : 0;
    (void)pthread_mutex_unlock(&s->mutex);
    told_sent(s, sent);
}

bool rpc_stream_sending(struct rpc_stream *s)
{
    (void)pthread_mutex_lock(&s->mutex);
    bool sending = !s->broken && (s->out_to > 0 || s->queue_first != NULL);
    (void)pthread_mutex_unlock(&s->mutex);
    return sending;
}

/* --- TLS --- */

enum err rpc_stream_secure(struct rpc_stream *s, const struct rpc_tls *tls, bool accepted)
{
    s->secured = false;
    return rpc_tls_session_new(tls, s->fd, accepted, &s->tls);
}

const char *rpc_stream_tls_failure(struct rpc_stream *s)
{
    if (s->tls == NULL) {
        return NULL;
    }
    (void)pthread_mutex_lock(&s->mutex);
    const char *why = rpc_tls_session_failure(s->tls);
    (void)pthread_mutex_unlock(&s->mutex);
    return why;
}

enum rpc_caller rpc_stream_peer(const struct rpc_stream *s)
{
    if (s->tls == NULL) {
        return RPC_CALLER_ANYBODY;
    }
    return rpc_tls_session_peer(s->tls);
}

void rpc_stream_subject(struct rpc_stream *s, char *out, size_t n)
{
    if (s->tls != NULL) {
        (void)pthread_mutex_lock(&s->mutex);
        rpc_tls_session_subject(s->tls, out, n);
        (void)pthread_mutex_unlock(&s->mutex);
    }
}

/* OK, ERR_TIMEOUT: not yet, else over. */
static enum err secure_run(struct rpc_stream *s)
{
    (void)pthread_mutex_lock(&s->mutex);
    enum err e = s->broken ? ERR_CLOSED : rpc_tls_session_handshake(s->tls);
    (void)pthread_mutex_unlock(&s->mutex);
    s->secured = e == OK;
    return e;
}

/* --- life --- */

void rpc_stream_offer(struct rpc_stream *s, struct rpc_wire sp)
{
    s->wire = sp;
    s->offered = true;
    s->out_to = 0;
}

enum rpc_protocol rpc_stream_protocol(const struct rpc_stream *s)
{
    return s->wire.protocol;
}

const char *rpc_stream_violation(const struct rpc_stream *s)
{
    return s->violation;
}

void rpc_stream_limit(struct rpc_stream *s, size_t queued_bytes_max)
{
    s->queued_bytes_max = queued_bytes_max;
}

bool rpc_stream_run(struct rpc_stream *s, struct rpc_poll_event event)
{
    if (!s->secured) {
        enum err e = secure_run(s);
        if (e != OK && (event.hangup || e != ERR_TIMEOUT)) {
            rpc_stream_shut(s);
            return false;
        }
        if (e != OK) {
            return true;
        }
    }
    out_resume(s);
    bool alive = !event.hangup && in_run(s, event.has_end);
    if (event.hangup && !stream_flag(s, &s->paused)) {
        (void)in_run(s, true); /* frames that came before the hang-up */
    }
    if (!alive) {
        rpc_stream_shut(s);
    }
    return alive;
}

void rpc_stream_shut(struct rpc_stream *s)
{
    (void)pthread_mutex_lock(&s->mutex);
    s->broken = true;
    (void)shutdown(s->fd, SHUT_RDWR);
    (void)pthread_mutex_unlock(&s->mutex);
}

enum err rpc_stream_open(int fd, struct rpc_poller *poller, void *source, const struct rpc_stream_ops *ops, void *user,
                         struct rpc_stream **out)
{
    struct rpc_stream *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->fd = -1;
    s->poller = poller;
    s->source = source;
    s->ops = *ops;
    s->user = user;
    s->queue_last = &s->queue_first;
    s->secured = true;
    (void)pthread_mutex_init(&s->mutex, NULL);
    s->in = mem_alloc(IN_BYTES);
    s->out = mem_alloc(OUT_BYTES);
    if (s->in == NULL || s->out == NULL || rpc_poller_add(poller, fd, source) != 0) {
        rpc_stream_free(s);
        return ERR_NOMEM;
    }
    s->fd = fd;
    greeting_queue(s); /* it is sent at the first event, when the socket is writable */
    *out = s;
    return OK;
}

void rpc_stream_free(struct rpc_stream *s)
{
    if (s == NULL) {
        return;
    }
    for (struct out_frame *f = s->queue_first, *next; f != NULL; f = next) {
        next = f->next;
        nng_msg_free(f->msg);
        mem_free(f);
    }
    if (s->big != NULL) {
        nng_msg_free(s->big);
    }
    if (s->msg != NULL) {
        nng_msg_free(s->msg);
    }
    rpc_tls_session_free(s->tls);
    if (s->fd >= 0) {
        rpc_poller_remove(s->poller, s->fd);
        (void)close(s->fd);
    }
    (void)pthread_mutex_destroy(&s->mutex);
    mem_free(s->in);
    mem_free(s->out);
    mem_free(s);
}
