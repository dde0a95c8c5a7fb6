/* Input: what the kernel delivers goes through raw into in, in clear or through TLS; the session reads from in. */
#include "frontend/net/conn_internal.h"
#include "frontend/net/fiber.h"
#include "frontend/net/net_metrics.h"
#include "frontend/net/proxy_header.h"
#include "proto/base/assert.h"
#include "proto/base/minmax.h"

#define RECORD_BYTES_MAX 16384

/* --- receiving --- */

/* Receiving goes on as long as all received bytes fit into `in`. A PROXY header gathers in raw. */
static bool conn_in_has_room(const struct conn *c)
{
    if (c->state == CONN_PROXY) {
        return c->raw.len < PROXY_HEADER_BYTES_MAX;
    }
    return c->raw.len == 0 && c->in.len < c->in.limit_bytes;
}

void conn_in_pace(struct conn *c)
{
    bool want = !c->dead && !c->eof && (conn_in_has_room(c) || c->state >= CONN_CLOSING);
    if (want == c->reading) {
        return;
    }
    c->reading = want;
    if (want) {
        io_recv_start(c->loop->io, c->sock);
    } else {
        io_recv_stop(c->loop->io, c->sock);
    }
}

static void at_end(struct conn *c, int n)
{
    c->reading = false; /* the backend has stopped receiving by itself */
    if (n == 0) {
        c->eof = true;
        conn_wake(c, CONN_WAIT_ANY);
        conn_turn_soon(c);
    } else {
        conn_abort(c);
    }
}

/* A running command may hold a view of `in` while it waits for something else (storage, the peer's window): then `in`
 * must not move, and new input stays in raw. */
static bool in_has_view(const struct conn *c)
{
    return c->fiber != NULL && (c->waiting & CONN_WAIT_INPUT) == 0;
}

void conn_tls_step(struct conn *c)
{
    if (c->tls_failed) {
        buf_reset(&c->raw);
        return;
    }
    switch (tls_session_handshake(c->tls)) {
    case TLS_PROGRESS_MORE:
        break;
    case TLS_PROGRESS_DONE:
        metric_inc(&net_metric_tls_handshakes);
        c->tls_up = true;
        conn_wake(c, CONN_WAIT_ANY);
        break;
    case TLS_PROGRESS_FAILED:
        metric_inc(&net_metric_tls_failures);
        c->tls_failed = true;
        buf_reset(&c->raw);
        conn_wake(c, CONN_WAIT_ANY);
        break;
    }
    conn_turn_soon(c); /* sends the flight or the alert */
}

void conn_in_received(struct conn *c, const uint8_t *p, int n)
{
    if (n <= 0) {
        at_end(c, n);
        return;
    }
    metric_add(&net_metric_bytes_in, n);
    if (c->state >= CONN_CLOSING) { /* a close with unread input would destroy our last reply */
        c->lingered_bytes += (size_t)n;
        conn_turn_soon(c);
        return;
    }
    c->active_ms = c->loop->now_ms;
    if (buf_append(&c->raw, p, (size_t)n) != OK) {
        conn_abort(c);
        return;
    }
    if (c->tls != NULL && !c->tls_up) {
        conn_tls_step(c);
    }
    if (c->waiting == 0) {
        conn_turn_soon(c);
    } else if (c->waiting == CONN_WAIT_INPUT) {
        conn_budget_heard(c);
    }
    if (in_has_view(c)) {
        conn_in_pace(c);
        return;
    }
    conn_in_refill(c);
    conn_wake(c, CONN_WAIT_INPUT);
}

/* --- from raw to in --- */

static void refill_plain(struct conn *c)
{
    size_t room = c->in.limit_bytes - c->in.len;
    size_t n = size_min(c->raw.len, room);
    if (n == 0) {
        return;
    }
    if (n == c->raw.len && c->in.base == NULL) { /* the usual case: nothing is copied */
        size_t limit = c->in.limit_bytes;
        size_t raw_limit = c->raw.limit_bytes;
        c->in = c->raw;
        c->in.limit_bytes = limit;
        buf_init(&c->raw, raw_limit);
    } else if (buf_append(&c->in, buf_slice(&c->raw).p, n) == OK) {
        buf_consume(&c->raw, n);
    } else {
        conn_abort(c);
        return;
    }
    c->fresh = true;
}

/* Decrypts what is there into `in`, at most a record. *out_n = 0: more ciphertext is needed. */
static enum err record_take(struct conn *c, size_t *out_n)
{
    static _Thread_local uint8_t record[RECORD_BYTES_MAX]; /* not on a fiber's small stack */
    size_t room = c->in.limit_bytes - c->in.len;
    TRY(tls_session_read(c->tls, record, size_min(room, sizeof(record)), out_n));
    return buf_append(&c->in, record, *out_n);
}

/* At the end of the TCP stream the bytes before it still have to be decrypted. */
static void refill_tls(struct conn *c)
{
    while (c->in.len < c->in.limit_bytes && !c->tls_failed) {
        size_t n = 0;
        enum err e = record_take(c, &n);
        if (e == ERR_CLOSED) {
            c->eof = true;
            return;
        }
        if (e != OK) {
            metric_inc(&net_metric_tls_failures);
            c->tls_failed = true;
            c->close_wanted = true;
            c->eof = true;
            return;
        }
        if (n == 0) {
            return;
        }
        c->fresh = true;
    }
}

void conn_in_refill(struct conn *c)
{
    if (c->dead || c->state >= CONN_CLOSING) {
        return;
    }
    if (c->tls_up) {
        refill_tls(c);
    } else if (c->tls == NULL && !c->securing && c->state != CONN_PROXY) {
        refill_plain(c);
    }
    conn_in_pace(c);
}

/* --- the session's side --- */

struct slice conn_peek(struct conn *c)
{
    conn_in_refill(c); /* takes what came while the command waited for something else */
    return buf_slice(&c->in);
}

void conn_consume(struct conn *c, size_t n)
{
    buf_consume(&c->in, n);
}

struct read_wait {
    struct loop_timer timer;
    struct conn *conn;
    bool timed_out;
};

static void read_timed_out(struct loop *l, struct loop_timer *t)
{
    (void)l;
    struct read_wait *w = LIST_ENTRY(t, struct read_wait, timer);
    w->timed_out = true;
    conn_wake(w->conn, CONN_WAIT_INPUT);
}

/* Why a read that found nothing cannot go on; OK when waiting makes sense. */
static enum err read_obstacle(const struct conn *c, const struct read_wait *w)
{
    if (c->forced) {
        return ERR_SHUTDOWN;
    }
    if (c->dead || c->eof) {
        return ERR_CLOSED;
    }
    if (w->timed_out || c->crowded) {
        return ERR_TIMEOUT;
    }
    return OK;
}

enum err conn_read(struct conn *c, uint64_t timeout_ms)
{
    ASSERT(c->fiber == fiber_self());
    fiber_yield();
    size_t had = c->in.len;
    if (had >= c->in.limit_bytes) {
        return ERR_LIMIT;
    }
    struct read_wait w = {.conn = c, .timed_out = false};
    loop_timer_init(&w.timer, read_timed_out);
    loop_timer_arm(c->loop, &w.timer, timeout_ms);
    enum err e = OK;
    for (;;) {
        conn_in_refill(c);
        if (c->in.len > had) {
            break;
        }
        e = read_obstacle(c, &w);
        if (e != OK) {
            break;
        }
        conn_turn_soon(c); /* sends what was written so far */
        conn_park(c, CONN_WAIT_INPUT);
    }
    loop_timer_cancel(c->loop, &w.timer);
    c->crowded = false;
    /* The command has seen all input there is. After open and event, proto->input is still called for what they left.
     */
    if (c->in_input) {
        c->fresh = false;
    }
    return e;
}

bool conn_input_ended(struct conn *c)
{
    return conn_peek(c).n == 0 && c->eof && c->raw.len == 0;
}
