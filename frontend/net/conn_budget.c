/* Bounds the memory of transfers: of commands that move mail, and of output that waits for its client.
 *
 * The budget is the process's. A loop may always use its part of it, and more while there is room. Without room a
 * command waits for its reservation, and the loop takes memory from the connections that have stood still for the
 * longest. One that waits for its client is evicted. One that waits for storage holds little, and only loses its
 * reservation: a shard that is down must not hold up the others.
 *
 * A user and a tenant have a share of each loop's part (conn_share.h). The same happens when a share is used up, but
 * only among its own connections. */
#include "frontend/net/conn_internal.h"
#include "frontend/net/net_metrics.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/outage.h"

#define SMALL_BYTES ((size_t)16 << 10)      /* less output is not counted: the limit of connections bounds that */
#define SHORT_HIGH_BYTES ((size_t)32 << 10) /* the high-water mark while half of the budget or share is used */
#define SENDING_BYTES ((size_t)256 << 10)   /* a command's chunk of mail, beside the connection's buffers */
#define LARGE_BYTES ((size_t)1 << 20)       /* more, after conn_reserve_large */
#define CHECK_MS 10
#define GRACE_MS 1000      /* no client is evicted for a shorter silence, */
#define OVERDUE_MS 5000    /* unless a download has waited so long, or the budget or share is exceeded by half */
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

/* Also while the loop is merely over its part, since other loops may use up the budget. */
static void check_later(struct loop *l)
{
    struct loop_budget *own = &l->budget;
    if (!own->timer.armed &&
        (own->bytes > own->shared->loop_bytes || !list_empty(&own->waiting) || !list_empty(&own->shares.exhausted))) {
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
        bytes += SENDING_BYTES + c->reads_large * LARGE_BYTES;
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
    conn_shares_charge(c, bytes);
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

void conn_set_user(struct conn *c, uint64_t user, uint64_t tenant)
{
    charge(c, 0);
    c->owners[CONN_SHARE_USER] = user;
    c->owners[CONN_SHARE_TENANT] = tenant;
    conn_budget_update(c);
}

void conn_budget_heard(struct conn *c)
{
    if (c->budget_bytes > 0) {
        list_remove(&c->holding);
        list_push_back(&c->loop->budget.holding, &c->holding);
        c->heard_ms = c->loop->now_ms;
    }
}

static bool is_half_used(const struct conn *c, size_t more_bytes)
{
    for (enum conn_share_kind kind = 0; kind < CONN_SHARE_KINDS; kind++) {
        if (c->shares[kind] != NULL && c->shares[kind]->bytes + more_bytes > c->shares[kind]->max_bytes / 2) {
            return true;
        }
    }
    return used_bytes(c->env->budget) + more_bytes > c->env->budget->max_bytes / 2;
}

size_t conn_budget_high_bytes(const struct conn *c)
{
    if (c->env->budget != NULL && is_half_used(c, 0)) {
        return size_min(c->env->out_bytes_high, SHORT_HIGH_BYTES);
    }
    return c->env->out_bytes_high;
}

/* --- making room --- */

static bool must_give_way(const struct conn *c, const struct conn_share *share, bool is_overdue)
{
    const struct conn_budget *b = c->env->budget;
    const uint64_t still_ms = c->loop->now_ms - c->heard_ms;
    const bool is_urgent = is_overdue || used_bytes(b) / 3 > b->max_bytes / 2 ||
                           (share != NULL && share->bytes / 3 > share->max_bytes / 2);
    return c->dead || still_ms >= GRACE_MS || (is_urgent && (is_receiving(c) || still_ms >= URGENT_GRACE_MS));
}

/* Of the share's connections, or with NULL of all. There is one. */
static struct conn *slowest_of(const struct loop_budget *own, const struct conn_share *share)
{
    struct conn *c = LIST_ENTRY(own->holding.next, struct conn, holding);
    while (share != NULL && c->shares[share->kind] != share) {
        c = LIST_ENTRY(c->holding.next, struct conn, holding);
    }
    return c;
}

static void eviction_log(const struct conn *c, const struct conn_share *share)
{
    static const char *const kinds[CONN_SHARE_KINDS] = {[CONN_SHARE_USER] = "user", [CONN_SHARE_TENANT] = "tenant"};
    struct conn_budget *b = c->env->budget;
    if (net_log_due(&b->logged_ms, c->loop->now_ms)) {
        log_warn("net.buffer_budget", "frontend.buffer_budget is used up, so the slowest clients are disconnected",
                 LOG_STR("ip", c->peer_ip), LOG_U64("budget_bytes", b->max_bytes),
                 LOG_STR("share", share == NULL ? "all" : kinds[share->kind]));
    }
}

/* A share is its owner's limit, and anybody can leave output unread before a login. */
static void refusal_note(const struct conn *c, const struct conn_share *share)
{
    if (share == NULL && c->owners[CONN_SHARE_USER] != 0) {
        outage_note(OUTAGE_BUFFERS);
    }
}

/* Output needs no reservation, so a share can be exceeded for a moment. */
static const struct conn_share *exceeded_share(const struct loop_budget *own)
{
    LIST_FOREACH (it, &own->shares.exhausted) {
        const struct conn_share *share = LIST_ENTRY(it, struct conn_share, exhausted);
        if (conn_share_is_exceeded(share)) {
            return share;
        }
    }
    return NULL;
}

/* False: none has stood still for long enough. */
static bool take_from_slowest(struct loop_budget *own, const struct conn_share *share, bool is_overdue)
{
    share = share != NULL ? share : exceeded_share(own);
    struct conn *c = slowest_of(own, share);
    if (!must_give_way(c, share, is_overdue)) {
        return false;
    }
    if (c->client_awaited && !c->dead) {
        eviction_log(c, share);
        refusal_note(c, share);
        conn_evict(c);
    }
    conn_budget_leave(c);
    return true;
}

/* --- reservations --- */

/* A reservation passes the lines of its user, its tenant and the loop, in this order. */
#define LINE_OF_LOOP CONN_SHARE_KINDS

/* The share for which the reservation has to wait, if any. It has passed the lines before `next_line`. */
static struct conn_share *share_in_the_way(const struct conn_reservation *r, unsigned next_line)
{
    for (enum conn_share_kind kind = 0; kind < CONN_SHARE_KINDS; kind++) {
        struct conn_share *s = conn_share_find(r->conn, kind);
        if (s != NULL && (!conn_share_has_room(s, r->conn, transfer_bytes[r->transfer]) ||
                          (kind >= next_line && !list_empty(&s->waiting)))) {
            return s;
        }
    }
    return NULL;
}

/* Grants it, or puts it in a line. */
static void reservation_advance(struct conn_reservation *r, unsigned next_line)
{
    struct loop_budget *own = &r->conn->loop->budget;
    struct conn_share *share = share_in_the_way(r, next_line);
    if (share != NULL) {
        conn_share_await(&own->shares, share, &r->node);
    } else if (!has_room(own, transfer_bytes[r->transfer]) ||
               (next_line <= LINE_OF_LOOP && !list_empty(&own->waiting))) {
        list_push_back(&own->waiting, &r->node);
    } else {
        r->granted = true;
        r->conn->reserved_bytes = transfer_bytes[r->transfer];
        conn_budget_update(r->conn);
    }
}

/* Whether the first in the share's line, or with NULL in the loop's, can leave it. One whose share has filled while it
 * waited for the loop does, since no other user's connection may be evicted for it. */
static bool may_advance(const struct conn_reservation *first, const struct conn_share *share)
{
    const size_t bytes = transfer_bytes[first->transfer];
    if (share != NULL) {
        return conn_share_has_room(share, first->conn, bytes);
    }
    return has_room(&first->conn->loop->budget, bytes) || share_in_the_way(first, LINE_OF_LOOP) != NULL;
}

/* One step for the share's line, or with NULL for the loop's. An upload that is overdue is refused: its client loses no
 * work by that. False: nothing more can or need be done. */
static bool line_step(struct loop *l, struct conn_share *share)
{
    struct loop_budget *own = &l->budget;
    const struct list *line = share == NULL ? &own->waiting : &share->waiting;
    if (list_empty(line)) {
        const bool is_exceeded = share == NULL ? !has_room(own, 0) : conn_share_is_exceeded(share);
        return is_exceeded && take_from_slowest(own, share, false);
    }
    struct conn_reservation *first = LIST_ENTRY(line->next, struct conn_reservation, node);
    const bool is_overdue = l->now_ms - first->since_ms >= OVERDUE_MS;
    const bool advances = may_advance(first, share);
    if (!advances && (!is_overdue || first->transfer == CONN_DOWNLOAD)) {
        return take_from_slowest(own, share, is_overdue);
    }
    list_remove(&first->node);
    if (advances) {
        reservation_advance(first, (share == NULL ? LINE_OF_LOOP : share->kind) + 1U);
    } else {
        refusal_note(first->conn, share);
    }
    if (list_empty(&first->node)) {
        conn_wake(first->conn, CONN_WAIT_PAUSE);
    }
    return true;
}

static void budget_check(struct loop *l, struct loop_timer *t)
{
    (void)t;
    LIST_FOREACH_SAFE (it, &l->budget.shares.exhausted) {
        struct conn_share *share = LIST_ENTRY(it, struct conn_share, exhausted);
        while (line_step(l, share)) {
        }
        conn_share_settle(&l->budget.shares, share);
    }
    while (line_step(l, NULL)) {
    }
    check_later(l);
}

void conn_budget_ask(struct conn_reservation *r)
{
    struct conn *c = r->conn;
    c->loop->budget.shared = c->env->budget;
    list_init(&r->node);
    r->since_ms = c->loop->now_ms;
    reservation_advance(r, CONN_SHARE_USER);
    check_later(c->loop);
}

bool conn_reserve_large(struct conn *c)
{
    if (c->env->budget == NULL) {
        return true;
    }
    if (c->reserved_bytes == 0 || is_half_used(c, 2 * LARGE_BYTES)) {
        return false;
    }
    c->reads_large = true;
    c->reserved_bytes = transfer_bytes[CONN_DOWNLOAD] + LARGE_BYTES;
    conn_budget_update(c);
    return true;
}

void conn_release(struct conn *c)
{
    c->reads_large = false;
    if (c->reserved_bytes > 0) {
        c->reserved_bytes = 0;
        conn_budget_update(c);
    }
}
