/* Output: the session's bytes gather in out and leave when its fiber blocks or returns; wire is what the kernel has. */
#include <linux/sockios.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "frontend/net/conn_internal.h"
#include "frontend/net/fiber.h"
#include "frontend/net/net_metrics.h"
#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define ENCRYPT_BYTES_MAX (128 * 1024) /* a send: bounds the ciphertext beside the plaintext */
#define PRINTF_BYTES_MAX 1024
#define STALL_LOOKS 4 /* how often within write_stall_ms we check whether the client takes output */

static size_t pending_ciphertext(const struct conn *c)
{
    if (c->tls == NULL) {
        return 0;
    }
    return tls_session_out(c->tls)->len;
}

size_t conn_unsent(const struct conn *c)
{
    return c->out.len + c->wire.len + pending_ciphertext(c);
}

bool conn_stalled(const struct conn *c)
{
    return c->sending && c->loop->now_ms - c->progress_ms >= c->env->write_stall_ms / 2;
}

/* --- sending --- */

static void send_wire(struct conn *c)
{
    struct slice s = buf_slice(&c->wire);
    c->sending = true;
    io_send(c->loop->io, c->sock, c->wire.base, s.p, s.n);
}

/* Encrypts some of the output; false when the connection broke. */
static bool encrypt(struct conn *c)
{
    struct slice s = slice_sub(buf_slice(&c->out), 0, ENCRYPT_BYTES_MAX);
    if (s.n == 0) {
        return true;
    }
    if (tls_session_write(c->tls, s) != OK) {
        conn_abort(c);
        return false;
    }
    buf_consume(&c->out, s.n);
    return true;
}

/* The buffer that goes out next. */
static struct buf *next_source(struct conn *c)
{
    if (c->tls == NULL) {
        return &c->out;
    }
    if (c->tls_failed) { /* only the alert; plaintext never leaves after a failed handshake */
        buf_reset(&c->out);
    } else if (c->tls_up && !encrypt(c)) {
        return NULL;
    }
    return tls_session_out(c->tls);
}

void conn_out_push(struct conn *c)
{
    if (c->sending || c->dead) {
        return;
    }
    struct buf *from = next_source(c);
    if (from == NULL || from->len == 0) {
        return;
    }
    struct buf spare = c->wire; /* swapped, not copied: an emptied block serves again */
    c->wire = *from;
    *from = spare;
    from->limit_bytes = SIZE_MAX;
    c->progress_ms = c->loop->now_ms;
    if (!c->stall.armed) {
        loop_timer_arm(c->loop, &c->stall, c->env->write_stall_ms / STALL_LOOKS + 1);
    }
    send_wire(c);
}

/* A send completes when the kernel has buffered it, which may be megabytes. On a slow line that says little, so the
 * bytes that the peer has not acknowledged are checked as well. */
static bool acknowledged_some(struct conn *c)
{
    int queued = 0;
    if (ioctl(c->fd, SIOCOUTQ, &queued) != 0) {
        return false;
    }
    bool some = queued < c->kernel_queue;
    c->kernel_queue = queued;
    return some;
}

void conn_out_stalled(struct loop *l, struct loop_timer *t)
{
    struct conn *c = LIST_ENTRY(t, struct conn, stall);
    if (!c->sending) {
        return;
    }
    if (acknowledged_some(c)) {
        c->progress_ms = l->now_ms;
        conn_heard(c);
    }
    if (l->now_ms - c->progress_ms >= c->env->write_stall_ms) {
        conn_evict(c);
    } else {
        loop_timer_arm(l, t, c->env->write_stall_ms / STALL_LOOKS + 1);
    }
}

void conn_out_sent(struct conn *c, int n)
{
    c->sending = false;
    if (n < 0) {
        conn_abort(c);
        return;
    }
    metric_add(&net_metric_bytes_out, n);
    c->progress_ms = c->loop->now_ms;
    buf_consume(&c->wire, (size_t)n);
    if (c->wire.len > 0) {
        send_wire(c);
    } else {
        if (c->fiber == NULL) {
            buf_shrink(&c->wire);
        }
        conn_turn_soon(c);
    }
    conn_heard(c);
    if (conn_unsent(c) <= c->env->out_bytes_high / 2) {
        conn_wake(c, CONN_WAIT_OUTPUT);
    }
}

void conn_out_shrink(struct conn *c)
{
    buf_shrink(&c->out);
    if (!c->sending) {
        buf_shrink(&c->wire);
    }
    if (c->tls != NULL) {
        buf_shrink(tls_session_out(c->tls));
    }
}

/* --- the session's side --- */

/* Blocks until no more than `limit` bytes are unsent. */
static enum err wait_unsent(struct conn *c, size_t limit)
{
    for (;;) {
        conn_out_push(c);
        if (c->dead || c->forced || c->tls_failed) {
            return ERR_CLOSED;
        }
        if (conn_unsent(c) <= limit) {
            return OK;
        }
        conn_park(c, CONN_WAIT_OUTPUT);
    }
}

enum err conn_write(struct conn *c, const void *p, size_t n)
{
    const uint8_t *from = p;
    fiber_yield();
    while (n > 0) {
        if (c->dead || c->tls_failed) {
            return ERR_CLOSED;
        }
        size_t high = conn_budget_high_bytes(c);
        size_t unsent = conn_unsent(c);
        if (unsent >= high) {
            TRY(wait_unsent(c, high / 2));
            continue;
        }
        size_t some = size_min(n, high - unsent);
        TRY(buf_append(&c->out, from, some));
        from += some;
        n -= some;
        conn_turn_soon(c);
    }
    return OK;
}

/* Without its large blocks the connection does not count in the budget, whose eviction would drop what the kernel has.
 */
enum err conn_flush(struct conn *c)
{
    TRY(wait_unsent(c, 0));
    conn_out_shrink(c);
    return OK;
}

enum err conn_write_slice(struct conn *c, struct slice s)
{
    return conn_write(c, s.p, s.n);
}

enum err conn_write_str(struct conn *c, const char *z)
{
    return conn_write(c, z, strlen(z));
}

enum err conn_printf(struct conn *c, const char *fmt, ...)
{
    char text[PRINTF_BYTES_MAX];
    va_list args;
    va_start(args, fmt);
    int n = vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    if (n < 0) {
        return ERR_INVAL;
    }
    if ((size_t)n < sizeof(text)) {
        return conn_write(c, text, (size_t)n);
    }
    char *longer = mem_alloc((size_t)n + 1);
    TRY_ALLOC(longer);
    va_start(args, fmt);
    (void)vsnprintf(longer, (size_t)n + 1, fmt, args); /* measured above */
    va_end(args);
    enum err e = conn_write(c, longer, (size_t)n);
    mem_free(longer);
    return e;
}
