/* Bounds the memory that connections hold while they wait for their clients.
 *
 * The budget is the process's, but a loop can evict only its own connections. So it does that when the budget is
 * exceeded and it holds more than its share. The client that has been silent for the longest goes first. */
#include "frontend/net/conn_internal.h"
#include "frontend/net/net_metrics.h"
#include "proto/base/minmax.h"

#define SMALL_BYTES ((size_t)16 << 10)      /* less is not counted: the limit of connections bounds that */
#define SHORT_HIGH_BYTES ((size_t)32 << 10) /* the high-water mark while half of the budget is used */
/* What a waiting command holds beside the connection's buffers: a chunk of the body that it sends, or the chunks of one
 * that it receives, with their compressed copies. */
#define SENDING_BYTES ((size_t)256 << 10)
#define RECEIVING_BYTES ((size_t)512 << 10)
/* Output that the kernel takes at once never costs a client its connection. */
#define GRACE_MS 50
#define CHECK_MS 20

static bool is_receiving(const struct conn *c)
{
    return (c->waiting & CONN_WAIT_INPUT) != 0 && !c->securing;
}

/* A spliced connection is left out: the other server may have deleted the mail that waits in its buffers. */
static size_t held_bytes(const struct conn *c)
{
    if (c->dead || c->was_spliced || c->env->budget == NULL) {
        return 0;
    }
    size_t bytes = 0;
    if (c->sending) {
        bytes += c->out.cap + c->wire.cap + (c->tls != NULL ? tls_session_out(c->tls)->cap : 0);
    }
    if ((c->waiting & CONN_WAIT_OUTPUT) != 0) {
        bytes += SENDING_BYTES;
    } else if (is_receiving(c)) {
        bytes += c->raw.cap + c->in.cap + RECEIVING_BYTES;
    }
    return bytes < SMALL_BYTES ? 0 : bytes;
}

static void charge(struct conn *c, size_t bytes)
{
    if (bytes == 0) {
        list_remove(&c->budgeted);
    } else if (c->budget_bytes == 0) {
        list_push_back(&c->loop->budgeted, &c->budgeted);
    }
    const int64_t more = (int64_t)bytes - (int64_t)c->budget_bytes;
    c->budget_bytes = bytes;
    c->loop->budget_bytes += (uint64_t)more;
    (void)__atomic_add_fetch(&c->env->budget->used_bytes, (uint64_t)more, __ATOMIC_RELAXED);
    metric_add(&net_metric_buffer_bytes, more);
}

static bool is_over_share(const struct conn *c)
{
    return c->loop->budget_bytes > c->env->budget->loop_bytes;
}

/* NULL: none need go now. */
static struct conn *next_to_evict(const struct loop *l)
{
    if (list_empty(&l->budgeted)) {
        return NULL;
    }
    struct conn *c = LIST_ENTRY(l->budgeted.next, struct conn, budgeted);
    const struct conn_budget *b = c->env->budget;
    if (!is_over_share(c) || __atomic_load_n(&b->used_bytes, __ATOMIC_RELAXED) <= b->max_bytes ||
        (!is_receiving(c) && l->now_ms - c->progress_ms < GRACE_MS)) {
        return NULL;
    }
    return c;
}

/* It runs while the loop is over its share, since other loops may use up the budget. */
static void budget_check(struct loop *l, struct loop_timer *t)
{
    for (struct conn *c = next_to_evict(l); c != NULL; c = next_to_evict(l)) {
        conn_budget_leave(c);
        if (!c->dead) {
            conn_evict(c);
        }
    }
    if (!list_empty(&l->budgeted) && is_over_share(LIST_ENTRY(l->budgeted.next, struct conn, budgeted))) {
        loop_timer_arm(l, t, CHECK_MS);
    }
}

void conn_budget_update(struct conn *c)
{
    const size_t bytes = held_bytes(c);
    if (bytes == c->budget_bytes) {
        return;
    }
    charge(c, bytes);
    if (!c->loop->budget_timer.armed && is_over_share(c)) {
        loop_timer_init(&c->loop->budget_timer, budget_check);
        loop_timer_arm(c->loop, &c->loop->budget_timer, 0);
    }
}

void conn_budget_heard(struct conn *c)
{
    if (c->budget_bytes != 0) {
        list_remove(&c->budgeted);
        list_push_back(&c->loop->budgeted, &c->budgeted);
    }
}

void conn_budget_leave(struct conn *c)
{
    if (c->budget_bytes != 0) {
        charge(c, 0);
    }
}

size_t conn_budget_high_bytes(const struct conn *c)
{
    const struct conn_budget *b = c->env->budget;
    if (b != NULL && __atomic_load_n(&b->used_bytes, __ATOMIC_RELAXED) > b->max_bytes / 2) {
        return size_min(c->env->out_bytes_high, SHORT_HIGH_BYTES);
    }
    return c->env->out_bytes_high;
}
