#include "frontend/imap/session/imap_in.h"

#include "frontend/imap/session/imap_budget.h"
#include "frontend/imap/session/imap_inflate.h"
#include "frontend/net/fiber.h"
#include "proto/base/mem.h"

#define GRANT_BYTES (IMAP_INFLATE_STATE_BYTES + IMAP_INFLATE_OUT_BYTES)

struct imap_compress {
    struct imap_inflater inflater;
    struct imap_grant grant;
    struct buf plain;      /* inflated, and not yet consumed */
    uint64_t commands;     /* s->commands when `unused_bytes` began at 0 */
    uint64_t unused_bytes; /* inflated without a command that ran or read them */
};

struct imap_compress *imap_compress_new(void)
{
    struct imap_compress *c = mem_zalloc(sizeof(*c));
    if (c != NULL) {
        buf_init(&c->plain, IMAP_INFLATE_OUT_BYTES);
    }
    return c;
}

void imap_compress_free(struct imap_compress *c)
{
    if (c != NULL) {
        imap_inflater_fini(&c->inflater);
        imap_budget_give(&c->grant);
        buf_fini(&c->plain);
        mem_free(c);
    }
}

/* A line that is too long is skipped to its end. Compressed, that costs the client a thousandth of what it costs us, so
 * there is a limit. It leaves room for the longest literal that is skipped with an answer. */
static enum err count_unused(struct imap_session *s)
{
    struct imap_compress *c = s->compress;
    const struct imap_limits *limits = &s->cfg->limits;
    if (c->commands != s->commands) {
        c->commands = s->commands;
        c->unused_bytes = 0;
    }
    c->unused_bytes += c->plain.len;
    if (c->unused_bytes > 2 * limits->message_bytes_max + limits->line_bytes_max + IMAP_LARGE_BYTES) {
        return ERR_LIMIT;
    }
    return OK;
}

/* The inflater is suspended at once, as the command that has come may run for long. Only one that outlives this call
 * needs a grant. So a short command gets through also when others have used up the budget. */
static enum err inflate_some(struct imap_session *s)
{
    struct imap_compress *c = s->compress;
    size_t taken = 0;
    struct slice in = conn_peek(s->conn);
    TRY(imap_inflate(&c->inflater, in, &c->plain, &taken));
    conn_consume(s->conn, taken);
    if (taken == in.n && imap_inflater_suspend(&c->inflater)) {
        imap_budget_give(&c->grant);
    } else if (imap_budget_take(s->cfg, s->account.id, GRANT_BYTES, &c->grant) != OK) {
        return ERR_OVERLOAD;
    }
    return count_unused(s);
}

/* Until there is something to consume, or the client has sent no more. */
static enum err inflate_input(struct imap_session *s)
{
    struct imap_compress *c = s->compress;
    for (;;) {
        fiber_yield();
        if (conn_gone(s->conn)) {
            return ERR_CLOSED;
        }
        if (c->plain.len > 0 || (!c->inflater.more && conn_peek(s->conn).n == 0)) {
            buf_shrink(&c->plain);
            return OK;
        }
        TRY(inflate_some(s));
    }
}

static void inflate_failed(struct imap_session *s, enum err e)
{
    if (e == ERR_CLOSED) {
        s->out.err = e;
    } else if (e == ERR_PROTOCOL) {
        imap_bye(s, "Compressed data is invalid", "protocol");
    } else if (e == ERR_LIMIT) {
        imap_bye(s, "[LIMIT] Too much compressed data without a command", "limit");
    } else {
        imap_bye(s, "[UNAVAILABLE] Temporarily unavailable, try again later", "unavailable");
    }
}

struct slice imap_in_peek(struct imap_session *s)
{
    if (s->compress == NULL) {
        return conn_peek(s->conn);
    }
    if (s->ended || s->out.err != OK) {
        return slice_make(NULL, 0); /* the inflater may have failed */
    }
    enum err e = inflate_input(s);
    if (e != OK) {
        inflate_failed(s, e);
        return slice_make(NULL, 0);
    }
    return buf_slice(&s->compress->plain);
}

bool imap_in_wait(struct imap_session *s, struct slice *out)
{
    if (s->compress != NULL && imap_frame_idle(&s->frame)) { /* a literal is read, not the line behind it */
        s->compress->unused_bytes = 0;
    }
    for (;;) {
        *out = imap_in_peek(s);
        if (out->n > 0) {
            return true;
        }
        if (s->ended || s->out.err != OK) {
            return false;
        }
        enum err e = conn_read(s->conn, s->cfg->literal_ms);
        if (e == ERR_TIMEOUT) {
            imap_bye(s, "Autologout; the message did not arrive", "timeout");
            return false;
        }
        if (e != OK) {
            s->out.err = e;
            return false;
        }
    }
}

void imap_in_consume(struct imap_session *s, size_t n)
{
    if (s->compress == NULL) {
        conn_consume(s->conn, n);
    } else {
        buf_consume(&s->compress->plain, n);
    }
    s->bytes_in += n;
}
