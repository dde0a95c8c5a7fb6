/* Bounds the memory of transfers: of commands that move mail, and of output that waits for its client.
 *
 * The budget is the process's. A loop may always use its share of it, and more while there is room. Without room a
 * command waits for its reservation, and the loop takes memory from the connections that have stood still for the
 * longest. One that waits for its client is evicted. One that waits for storage holds little, and only loses its
 * reservation: a shard that is down must not hold up the others. */
#include "frontend/net/conn_internal.h"
#include "frontend/net/net_metrics.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"

#define SMALL_BYTES ((size_t)16 << 10)      /* less output is not counted: the limit of connections bounds that */
#define SHORT_HIGH_BYTES ((size_t)32 << 10) /* the high-water mark while half of the budget is used */
#define SENDING_BYTES ((size_t)256 << 10)   /* a command's chunk of mail, beside the connection's buffers */
#define CHECK_MS 10
#define GRACE_MS 1000      /* no client is evicted for a shorter silence, */
#define OVERDUE_MS 5000    /* unless a download has waited so long, or the budget is exceeded by half */
#define URGENT_GRACE_MS 50 /* even then, output that the kernel takes at once costs no client its connection */

/* With the buffers below SHORT_HIGH_BYTES, and an upload with the compressed copies of its chunks. */
static const size_t transfer_bytes[] = {[CONN_DOWNLOAD] = 384 << 10, [CONN_UPLOAD] = 512 << 10};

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

/* What the connection holds because it waits for its client. */
static size_t waiting_bytes(const struct conn *c)
{
    size_t bytes = 0;
    if (c->sending) {
        bytes = c->out.cap + c->wire.cap + (c->tls != NULL ? tls_session_out(c->tls)->cap : 0);
    }
    if ((c->waiting & CONN_WAIT_OUTPUT) != 0) {
        bytes += SENDING_BYTES;
    } else if (is_receiving(c)) {
        bytes += transfer_bytes[CONN_UPLOAD];
    }
    return bytes < SMALL_BYTES ? 0 : bytes;
}

static void charge(struct conn *c, size_t bytes)
{
    struct loop_budget *own = &c->loop->budget;
    if (bytes == c->budget_bytes) {
        return;
    }
    const int64_t more = (int64_t)bytes - (int64_t)c->budget_bytes;
    c->budget_bytes = bytes;
    if (bytes == 0) {
        list_remove(&c->holding);
    } else if (list_empty(&c->holding)) {
        conn_budget_heard(c);
    }
    own->shared = c->env->budget;
    own->bytes += (uint64_t)more;
    (void)__atomic_add_fetch(&own->shared->used_bytes, (uint64_t)more, __ATOMIC_RELAXED);
    metric_add(&net_metric_buffer_bytes, more);
    check_later(c->loop);
}

void conn_budget_leave(struct conn *c)
{
    c->reserved_bytes = 0;
    charge(c, 0);
}

/* A spliced connection is left out: the other server may have deleted the mail that waits in its buffers. */
void conn_budget_update(struct conn *c)
{
    if (c->dead || c->was_spliced || c->env->budget == NULL) {
        conn_budget_leave(c);
        return;
    }
    const size_t bytes = waiting_bytes(c);
    if (bytes > 0 && !c->client_awaited) { /* the time before was not the client's */
        conn_budget_heard(c);
    }
    c->client_awaited = bytes > 0;
    charge(c, size_max(c->reserved_bytes, bytes));
}

void conn_budget_heard(struct conn *c)
{
    if (c->budget_bytes > 0) {
        list_remove(&c->holding);
        list_push_back(&c->loop->budget.holding, &c->holding);
        c->heard_ms = c->loop->now_ms;
    }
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

static bool must_give_way(const struct conn *c, bool is_overdue)
{
    const struct conn_budget *b = c->env->budget;
    const uint64_t still_ms = c->loop->now_ms - c->heard_ms;
    const bool is_urgent = is_overdue || used_bytes(b) / 3 > b->max_bytes / 2;
    return c->dead || still_ms >= GRACE_MS || (is_urgent && (is_receiving(c) || still_ms >= URGENT_GRACE_MS));
}

/* False: none has stood still for long enough. */
static bool take_from_slowest(struct loop_budget *own, bool is_overdue)
{
    struct conn *c = LIST_ENTRY(own->holding.next, struct conn, holding);
    if (!must_give_way(c, is_overdue)) {
        return false;
    }
    if (c->client_awaited && !c->dead) {
        if (net_log_due(&own->shared->logged_ms, c->loop->now_ms)) {
            log_warn("net.buffer_budget", "frontend.buffer_budget is used up, so the slowest clients are disconnected",
                     LOG_STR("ip", c->peer_ip), LOG_U64("budget_bytes", own->shared->max_bytes));
        }
        conn_evict(c);
    }
    conn_budget_leave(c);
    return true;
}

static void grant(struct conn_reservation *r)
{
    r->granted = true;
    r->conn->reserved_bytes = transfer_bytes[r->transfer];
    conn_budget_update(r->conn);
}

/* An upload that is overdue is refused: its client loses no work by that. False: nothing more can or need be done. */
static bool budget_step(struct loop *l)
{
    struct loop_budget *own = &l->budget;
    if (list_empty(&own->waiting)) {
        return !has_room(own, 0) && take_from_slowest(own, false);
    }
    struct conn_reservation *first = LIST_ENTRY(own->waiting.next, struct conn_reservation, node);
    const bool is_overdue = l->now_ms - first->since_ms >= OVERDUE_MS;
    if (has_room(own, transfer_bytes[first->transfer])) {
        grant(first);
    } else if (!is_overdue || first->transfer == CONN_DOWNLOAD) {
        return take_from_slowest(own, is_overdue);
    }
    list_remove(&first->node);
    conn_wake(first->conn, CONN_WAIT_PAUSE);
    return true;
}

static void budget_check(struct loop *l, struct loop_timer *t)
{
    (void)t;
    while (budget_step(l)) {
    }
    check_later(l);
}

void conn_budget_ask(struct conn_reservation *r)
{
    struct conn *c = r->conn;
    struct loop_budget *own = &c->loop->budget;
    own->shared = c->env->budget;
    list_init(&r->node);
    if (list_empty(&own->waiting) && has_room(own, transfer_bytes[r->transfer])) {
        grant(r);
        return;
    }
    r->since_ms = c->loop->now_ms;
    list_push_back(&own->waiting, &r->node);
    check_later(c->loop);
}

void conn_release(struct conn *c)
{
    if (c->reserved_bytes > 0) {
        c->reserved_bytes = 0;
        conn_budget_update(c);
    }
}
