/* TLS of a connection: the handshake runs on the loop, without a fiber; STARTTLS parks the session's fiber meanwhile.
 */
#include "frontend/net/conn_internal.h"
#include "frontend/net/fiber.h"
#include "frontend/net/tls.h"
#include "proto/base/assert.h"

bool conn_is_tls(const struct conn *c)
{
    return c->tls_up;
}

bool conn_can_starttls(const struct conn *c)
{
    return c->env->tls != NULL && tls_context_usable(c->env->tls) && c->tls == NULL && !c->securing;
}

/* Until the plaintext output has left; what arrives meanwhile stays in raw. */
static enum err leave_plaintext(struct conn *c)
{
    for (;;) {
        conn_out_push(c);
        if (c->dead || c->forced || c->eof) {
            return ERR_TLS;
        }
        if (conn_unsent(c) == 0) {
            return OK;
        }
        conn_park(c, CONN_WAIT_OUTPUT);
    }
}

static enum err tls_handshake(struct conn *c)
{
    TRY(tls_session_new(c->env->tls, c->env->proto->alpn, &c->raw, &c->tls));
    if (c->env->legacy_tls) {
        TRY(tls_session_allow_legacy(c->tls));
    }
    conn_tls_step(c);
    while (!c->tls_up && !c->tls_failed && !c->dead && !c->eof && !c->forced) {
        conn_in_pace(c);
        conn_park(c, CONN_WAIT_INPUT);
    }
    if (!c->tls_up) {
        return ERR_TLS;
    }
    return OK;
}

static enum err conn_tls_secure(struct conn *c)
{
    TRY(leave_plaintext(c));
    return tls_handshake(c);
}

enum err conn_starttls(struct conn *c)
{
    ASSERT(c->fiber == fiber_self() && conn_can_starttls(c));
    if (c->in.len > 0 || c->raw.len > 0) {
        buf_reset(&c->in);
        buf_reset(&c->raw);
        return ERR_HERE(ERR_PROTOCOL);
    }
    /* From here on every byte that arrives is ciphertext. Plaintext that was pipelined but is still in the kernel meets
     * the TLS parser and fails there: it is never taken for a command. */
    c->securing = true;
    loop_timer_arm(c->loop, &c->timer, c->env->handshake_ms);
    enum err e = conn_tls_secure(c);
    c->securing = false;
    loop_timer_cancel(c->loop, &c->timer);
    if (e != OK) {
        c->tls_failed = true;
        c->close_wanted = true;
        return ERR_TLS;
    }
    c->fresh = false;
    return OK;
}

const char *conn_tls_description(const struct conn *c)
{
    if (c->tls_up) {
        return tls_session_description(c->tls);
    }
    return "";
}
