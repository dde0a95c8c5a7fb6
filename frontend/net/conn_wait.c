/* How a command waits for its client: for input, for room in the output or in the budget, or because the client is to
 * be slowed down.
 *
 * Each such wait holds a fiber that a command of somebody else may need. So they have a share of the loop's fibers
 * only. When it is taken, the client that has been silent for the longest gives way: a reader's connection is cut as a
 * stalled one, a sender's command hears of a time-out, a pause ends early. */
#include "frontend/net/conn_internal.h"
#include "frontend/net/fiber.h"
#include "proto/base/assert.h"

/* Three quarters; the rest is for commands that run or wait for storage. */
static unsigned wait_share(const struct fiber_pool *pool)
{
    return pool->max - pool->max / 4;
}

static void wait_leave(struct conn *c)
{
    if (!list_empty(&c->silent)) {
        list_remove(&c->silent);
        c->loop->fibers.n_clients--;
    }
}

static void give_way(struct conn *c)
{
    wait_leave(c);
    c->crowded = true;
    if (c->securing) {
        c->tls_failed = true;
        conn_abort(c);
    } else if ((c->waiting & CONN_WAIT_OUTPUT) != 0) {
        conn_evict(c);
    } else {
        conn_wake(c, CONN_WAIT_ANY);
    }
}

void conn_heard(struct conn *c)
{
    conn_budget_heard(c);
    if (!list_empty(&c->silent)) {
        list_remove(&c->silent);
        list_push_back(&c->loop->fibers.clients, &c->silent);
    }
}

void conn_park(struct conn *c, enum conn_wait reason)
{
    struct fiber_pool *pool = &c->loop->fibers;
    ASSERT(c->fiber == fiber_self());
    c->waiting = reason;
    if (!c->env->operators) {
        list_push_back(&pool->clients, &c->silent);
        pool->n_clients++;
        if (pool->n_clients > wait_share(pool)) {
            give_way(LIST_ENTRY(pool->clients.next, struct conn, silent));
        }
    }
    conn_budget_update(c);
    fiber_park();
    wait_leave(c);
    c->waiting = 0;
    conn_budget_update(c);
}

struct pause {
    struct loop_timer timer;
    struct conn *conn;
    bool over;
};

static void pause_over(struct loop *l, struct loop_timer *t)
{
    (void)l;
    struct pause *p = LIST_ENTRY(t, struct pause, timer);
    p->over = true;
    conn_wake(p->conn, CONN_WAIT_PAUSE);
}

void conn_pause(struct conn *c, uint64_t ms)
{
    struct pause p = {.conn = c, .over = false};
    loop_timer_init(&p.timer, pause_over);
    loop_timer_arm(c->loop, &p.timer, ms);
    while (!p.over && !c->crowded && !c->dead && !c->forced) {
        conn_turn_soon(c); /* sends what was written so far */
        conn_park(c, CONN_WAIT_PAUSE);
    }
    loop_timer_cancel(c->loop, &p.timer);
    c->crowded = false;
}

enum err conn_reserve(struct conn *c, enum conn_transfer transfer)
{
    struct conn_reservation r = {.conn = c, .transfer = transfer};
    if (c->env->budget == NULL) {
        return OK;
    }
    conn_budget_ask(&r);
    while (!list_empty(&r.node) && !c->crowded && !c->dead && !c->forced) {
        conn_turn_soon(c); /* sends what was written so far */
        conn_park(c, CONN_WAIT_PAUSE);
    }
    list_remove(&r.node);
    c->crowded = false;
    if (!r.granted) {
        return ERR_OVERLOAD;
    }
    return OK;
}
