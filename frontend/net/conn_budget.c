/* Bounds the memory of transfers: of commands that move mail, and of output that waits for its client.
 *
 * The budget is the process's. A loop may always use its share of it, and more while there is room. Without room a
 * command waits for its reservation, and the loop evicts the clients that have been silent for the longest. */
#include "frontend/net/conn_internal.h"
#include "frontend/net/net_metrics.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"

#define SMALL_BYTES ((size_t)16 << 10)      /* less output is not counted: the limit of connections bounds that */
#define SHORT_HIGH_BYTES ((size_t)32 << 10) /* the high-water mark while half of the budget is used */
#define CHECK_MS 10
#define GRACE_MS 1000      /* no client is evicted for a shorter silence, */
#define URGENT_MS 5000     /* unless a command has waited so long, or the budget is exceeded by half */
#define URGENT_GRACE_MS 50 /* even then, output that the kernel takes at once costs no client its connection */

struct reservation {
    struct list node; /* in no list once it is granted */
    struct conn *conn;
    size_t bytes;
    uint64_t since_ms;
};

static void budget_check(struct loop *l, struct loop_timer *t);

static uint64_t used_bytes(const struct conn_budget *b)
{
    return __atomic_load_n(&b->used_bytes, __ATOMIC_RELAXED);
}

static bool has_room(const struct loop_budget *own, size_t bytes)
{
    return own->bytes == 0 || own->bytes + bytes <= own->shared->loop_bytes ||
           used_bytes(own->shared) + bytes <= own->shared->max_bytes;
}

/* Also while the loop is merely over its share, since other loops may use up the budget. */
static void check_later(struct loop *l)
{
    struct loop_budget *own = &l->budget;
    if (!own->timer.armed && (own->bytes > own->shared->loop_bytes || !list_empty(&own->waiting))) {
        loop_timer_init(&own->timer, budget_check);
        loop_timer_arm(l, &own->timer, CHECK_MS);
    }
}

/* --- counting --- */

static bool is_receiving(const struct conn *c)
{
    return (c->waiting & CONN_WAIT_INPUT) != 0 && !c->securing;
}

static size_t output_bytes(const struct conn *c)
{
    if (!c->sending) {
        return 0;
    }
    size_t bytes = c->out.cap + c->wire.cap + (c->tls != NULL ? tls_session_out(c->tls)->cap : 0);
    if ((c->waiting & CONN_WAIT_OUTPUT) != 0 && c->reserved_bytes == 0) {
        bytes += CONN_SENDING_BYTES;
    }
    return bytes < SMALL_BYTES ? 0 : bytes;
}

static void charge(struct conn *c, size_t bytes, bool waits_for_client)
{
    struct loop_budget *own = &c->loop->budget;
    if (!waits_for_client) {
        list_remove(&c->slow);
    } else if (list_empty(&c->slow)) {
        list_push_back(&own->slow, &c->slow);
        c->heard_ms = c->loop->now_ms;
    }
    if (bytes == c->budget_bytes) {
        return;
    }
    const int64_t more = (int64_t)bytes - (int64_t)c->budget_bytes;
    c->budget_bytes = bytes;
    own->shared = c->env->budget;
    own->bytes += (uint64_t)more;
    (void)__atomic_add_fetch(&own->shared->used_bytes, (uint64_t)more, __ATOMIC_RELAXED);
    metric_add(&net_metric_buffer_bytes, more);
    check_later(c->loop);
}

void conn_budget_leave(struct conn *c)
{
    charge(c, 0, false);
}

/* A spliced connection is left out: the other server may have deleted the mail that waits in its buffers. */
void conn_budget_update(struct conn *c)
{
    if (c->dead || c->was_spliced || c->env->budget == NULL) {
        conn_budget_leave(c);
        return;
    }
    const size_t output = output_bytes(c);
    charge(c, c->reserved_bytes + output, output > 0 || (c->reserved_bytes > 0 && is_receiving(c)));
}

void conn_budget_heard(struct conn *c)
{
    list_remove(&c->slow);
    conn_budget_update(c);
}

size_t conn_budget_high_bytes(const struct conn *c)
{
    const struct conn_budget *b = c->env->budget;
    if (b != NULL && used_bytes(b) > b->max_bytes / 2) {
        return size_min(c->env->out_bytes_high, SHORT_HIGH_BYTES);
    }
    return c->env->out_bytes_high;
}

/* --- making room --- */

static bool may_evict(const struct conn *c, const struct reservation *first)
{
    const struct conn_budget *b = c->env->budget;
    const uint64_t now_ms = c->loop->now_ms;
    const bool is_urgent =
        (first != NULL && now_ms - first->since_ms >= URGENT_MS) || used_bytes(b) / 3 > b->max_bytes / 2;
    return now_ms - c->heard_ms >= GRACE_MS ||
           (is_urgent && (is_receiving(c) || now_ms - c->heard_ms >= URGENT_GRACE_MS));
}

/* False: no client has been silent for long enough. */
static bool evict_slowest(struct loop_budget *own, const struct reservation *first)
{
    if (list_empty(&own->slow)) {
        return false;
    }
    struct conn *c = LIST_ENTRY(own->slow.next, struct conn, slow);
    if (!c->dead) {
        if (!may_evict(c, first)) {
            return false;
        }
        if (net_log_due(&own->shared->logged_ms, c->loop->now_ms)) {
            log_warn("net.buffer_budget", "frontend.buffer_budget is used up, so the slowest clients are disconnected",
                     LOG_STR("ip", c->peer_ip), LOG_U64("budget_bytes", own->shared->max_bytes));
        }
        conn_evict(c);
    }
    conn_budget_leave(c);
    return true;
}

static void grant(struct reservation *r)
{
    list_remove(&r->node);
    r->conn->reserved_bytes = r->bytes;
    conn_budget_update(r->conn);
    conn_wake(r->conn, CONN_WAIT_PAUSE);
}

/* False: nothing more can or need be done now. */
static bool budget_step(struct loop_budget *own)
{
    if (list_empty(&own->waiting)) {
        return !has_room(own, 0) && evict_slowest(own, NULL);
    }
    struct reservation *first = LIST_ENTRY(own->waiting.next, struct reservation, node);
    if (!has_room(own, first->bytes)) {
        return evict_slowest(own, first);
    }
    grant(first);
    return true;
}

static void budget_check(struct loop *l, struct loop_timer *t)
{
    (void)t;
    while (budget_step(&l->budget)) {
    }
    check_later(l);
}

enum err conn_reserve(struct conn *c, size_t bytes)
{
    struct loop_budget *own = &c->loop->budget;
    struct reservation r = {.conn = c, .bytes = bytes, .since_ms = c->loop->now_ms};
    if (c->env->budget == NULL) {
        return OK;
    }
    own->shared = c->env->budget;
    if (c->reserved_bytes > 0 || (list_empty(&own->waiting) && has_room(own, bytes))) {
        c->reserved_bytes = size_max(c->reserved_bytes, bytes);
        conn_budget_update(c);
        return OK;
    }
    list_push_back(&own->waiting, &r.node);
    check_later(c->loop);
    while (!list_empty(&r.node) && !c->crowded && !c->dead && !c->forced) {
        conn_turn_soon(c); /* sends what was written so far */
        conn_park(c, CONN_WAIT_PAUSE);
    }
    list_remove(&r.node);
    c->crowded = false;
    if (c->reserved_bytes == 0) {
        return ERR_OVERLOAD;
    }
    return OK;
}
