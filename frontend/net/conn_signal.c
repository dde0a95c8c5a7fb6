/* Signals to a connection. They only note what has happened, and leave the decision to its next turn in conn.c. */

#include "frontend/net/conn_internal.h"
#include "frontend/net/fiber.h"
#include "frontend/net/net_metrics.h"

void conn_wake(struct conn *c, unsigned reasons)
{
    if ((c->waiting & reasons) != 0) {
        fiber_wake(c->fiber);
    }
}

void conn_turn_soon(struct conn *c)
{
    if (c->starved) { /* its reason may have gone while it waited for a fiber */
        c->starved = false;
        loop_defer_cancel(&c->turn);
    }
    loop_defer(c->loop, &c->turn);
}

void conn_abort(struct conn *c)
{
    c->dead = true;
    conn_wake(c, CONN_WAIT_ANY);
    conn_turn_soon(c);
}

bool conn_awaits_client(const struct conn *c)
{
    if (c->fiber != NULL) {
        return (c->waiting & (CONN_WAIT_INPUT | CONN_WAIT_OUTPUT)) != 0;
    }
    return c->state != CONN_OPEN || !c->fresh;
}

void conn_drain(struct conn *c)
{
    if (!c->draining) {
        c->draining = true;
        c->events |= CONN_EVENT_BIT(CONN_EVENT_DRAIN);
        conn_turn_soon(c);
    }
}

void conn_force(struct conn *c)
{
    c->forced = true;
    c->draining = true;
    c->close_wanted = true;
    conn_wake(c, CONN_WAIT_ANY);
    conn_turn_soon(c);
}

void conn_evict(struct conn *c)
{
    /* Resets the connection, so that the kernel drops the output that the client never takes. */
    const struct linger now = {.l_onoff = 1, .l_linger = 0};
    (void)setsockopt(c->fd, SOL_SOCKET, SO_LINGER, &now, sizeof(now));
    metric_inc(&net_metric_evicted);
    conn_abort(c);
}
