#include "frontend/net/conn_splice.h"

#include "frontend/net/conn_internal.h"
#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"

#define FINISH_MS 30000 /* of silence, after the client has ended */

static void splice_on_dial(void *conn)
{
    conn_turn_soon(conn);
}

void conn_splice(struct conn *c, struct conn_splice *s)
{
    ASSERT(c->splice == NULL && c->fiber != NULL);
    c->splice = s;
    c->was_spliced = true;
    s->passed_ms = clock_mono_ms(clock_system());
    dial_watch(s->dial, splice_on_dial, c);
}

bool conn_spliced(const struct conn *c)
{
    return c->splice != NULL;
}

static enum err pass_to_server(struct conn *c, struct conn_splice *s, uint64_t now_ms)
{
    if (s->finished || dial_sending(s->dial)) {
        return OK;
    }
    conn_in_refill(c);
    if (s->drained_ms != 0 || (c->eof && c->in.len == 0)) {
        s->finished = true;
        dial_finish(s->dial);
        return OK;
    }
    if (c->in.len == 0) {
        return OK;
    }
    TRY(dial_send(s->dial, buf_slice(&c->in)));
    s->bytes_in += c->in.len;
    s->passed_ms = now_ms;
    buf_reset(&c->in);
    conn_in_pace(c);
    return OK;
}

static enum err pass_to_client(struct conn *c, struct conn_splice *s, uint64_t now_ms)
{
    size_t had = c->out.len;
    enum err e = dial_take(s->dial, (size_t)u64_minus(conn_budget_high_bytes(c), conn_unsent(c)), &c->out);
    if (c->out.len > had) {
        s->bytes_out += c->out.len - had;
        s->passed_ms = now_ms;
    }
    conn_out_push(c);
    return e;
}

static uint64_t splice_due_ms(const struct conn_splice *s)
{
    if (s->drained_ms != 0) {
        return s->drained_ms + CONN_SPLICE_DRAIN_MS;
    }
    if (s->finished) {
        return s->passed_ms + FINISH_MS;
    }
    return s->passed_ms + s->idle_ms;
}

static bool splice_end(struct conn *c, enum splice_end why)
{
    struct conn_splice *s = c->splice;
    c->splice = NULL;
    c->close_wanted = true;
    if (why != SPLICE_EXPIRED && (s->drained_ms != 0 || c->draining)) {
        why = SPLICE_DRAINED;
    } else if (why != SPLICE_EXPIRED && s->finished) {
        why = SPLICE_CLIENT;
    }
    dial_abandon(s->dial);
    dial_free(s->dial);
    s->dial = NULL;
    s->ended(s, why);
    return false;
}

/* Only while nothing is on its way, so that a download keeps its blocks. */
static void splice_shrink(struct conn *c, struct conn_splice *s)
{
    if (c->sending || dial_sending(s->dial)) {
        return;
    }
    buf_shrink(&c->raw);
    buf_shrink(&c->in);
    buf_shrink(&c->out);
    buf_shrink(&c->wire);
    if (c->tls != NULL) {
        buf_shrink(tls_session_out(c->tls));
    }
    dial_shrink(s->dial);
}

/* It reads the clock itself: the loop's time is old in a process that was stopped within a round. */
bool conn_splice_turn(struct conn *c)
{
    struct conn_splice *s = c->splice;
    struct splice_permit permit = s->permit(s);
    uint64_t now_ms = clock_mono_ms(clock_system());
    if (now_ms >= permit.until_ms) {
        return splice_end(c, SPLICE_EXPIRED);
    }
    if (c->dead || c->close_wanted) {
        return splice_end(c, SPLICE_CLIENT);
    }
    if (s->drained_ms == 0 && (c->draining || permit.ending)) {
        s->drained_ms = now_ms;
    }
    if (pass_to_server(c, s, now_ms) != OK || pass_to_client(c, s, now_ms) != OK) {
        return splice_end(c, SPLICE_SERVER);
    }
    if (now_ms >= splice_due_ms(s)) {
        return splice_end(c, SPLICE_IDLE);
    }
    splice_shrink(c, s);
    uint64_t due_ms = u64_min(splice_due_ms(s), permit.until_ms);
    if (!c->timer.armed || c->timer.at_ms > due_ms) { /* an early timer only causes a turn */
        loop_timer_arm(c->loop, &c->timer, due_ms - now_ms);
    }
    return true;
}
