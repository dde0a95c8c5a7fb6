#include "storage/node/requests/pace_queue.h"

#include "proto/base/minmax.h"
#include "proto/rpc/method.h"

#define PACE_BURST_US 4000 /* A lane that was idle may catch up by this much, which also absorbs late wake-ups. */
#define PACE_MEAN_WEIGHT 8
#define PACE_BUDGET_MS_MIN (4 * PACE_WAIT_MS_MAX) /* A request with a shorter deadline is not delayed. */

void pace_queue_init(struct pace_queue *q, const struct busy_limits *limits)
{
    memset(q, 0, sizeof(*q));
    q->lanes[BUSY_SEARCH].rate = limits->search_us_per_s;
    q->lanes[BUSY_READ].rate = limits->read_bytes_per_s;
    q->lanes[BUSY_WRITE].rate = limits->write_bytes_per_s;
    q->reduced_percent = limits->reduced_percent;
}

/* Returns BUSY_WORKS for a request that is never delayed. */
static enum busy_work work_of(const struct rpc_head *request)
{
    if (method_has(request->method, METHOD_TRAIT_SEARCHES)) {
        return BUSY_SEARCH;
    }
    if (method_has(request->method, METHOD_TRAIT_RETURNS_MAIL)) {
        return BUSY_READ;
    }
    if (method_has(request->method, METHOD_TRAIT_PACED) ||
        (request->method == METHOD_STAGE_CHUNK && request->for_append)) {
        return BUSY_WRITE;
    }
    return BUSY_WORKS;
}

static uint64_t arrival_ms(const struct rpc_request *r)
{
    return r->deadline_ms - r->head.budget_ms;
}

static void others_remember(struct pace_queue *q, const struct rpc_head *request, uint64_t now_ms)
{
    size_t replaced = 0;
    while (replaced < PACE_OTHERS - 1 && q->others[replaced].request.account.v != request->account.v) {
        replaced++;
    }
    memmove(q->others + 1, q->others, replaced * sizeof(q->others[0]));
    q->others[0] = (struct other_account){*request, now_ms + PACE_OTHERS_MS};
}

/* An account does not count if it has become busy since its request. */
static bool others_are_active(struct pace_queue *q, uint64_t now_ms)
{
    for (size_t i = 0; i < PACE_OTHERS && now_ms < q->others[i].until_ms; i++) {
        if (!busy_account_is_busy_with_any(busy_accounts_find(&q->accounts, &q->others[i].request, now_ms))) {
            return true;
        }
    }
    return false;
}

/* Returns the cost in the unit of the lane's rate. For a search or a read, it is known only after the reply. */
static uint64_t cost_of(const struct rpc_request *r)
{
    const enum busy_work work = work_of(&r->head);
    if (work == BUSY_SEARCH) {
        return r->read_us;
    }
    return u64_max(work == BUSY_READ ? r->reply_bytes : r->meta.n + r->attach.n, PACE_REQUEST_BYTES_MIN);
}

static void lane_charge(struct pace_lane *lane, const struct rpc_request *r, uint64_t now_ms)
{
    const uint64_t cost = work_of(&r->head) == BUSY_WRITE ? cost_of(r) : lane->mean_cost;
    const uint64_t from_us = u64_max(lane->next_us, u64_minus(now_ms * 1000, PACE_BURST_US));
    lane->next_us = u64_min(from_us + cost * 1000000 / lane->rate, (now_ms + PACE_WAIT_MS_MAX) * 1000);
}

static void lane_push(struct pace_lane *lane, struct rpc_request *r)
{
    r->node.next = NULL;
    if (lane->first == NULL) {
        lane->first = r;
    } else {
        lane->last->node.next = &r->node;
    }
    lane->last = r;
}

enum pace_decision pace_queue_admit(struct pace_queue *q, struct rpc_request *r, uint64_t now_ms)
{
    const enum busy_work work = work_of(&r->head);
    struct busy_account *account = busy_accounts_find(&q->accounts, &r->head, now_ms);
    if (!busy_account_is_busy_with_any(account) && (r->head.account.v != 0 || r->head.method == METHOD_DELIVER)) {
        others_remember(q, &r->head, now_ms);
    }
    if (work == BUSY_WORKS || q->lanes[work].rate == 0 || r->head.account.v == 0 ||
        r->head.budget_ms < PACE_BUDGET_MS_MIN) {
        return PACE_IGNORE;
    }
    struct pace_lane *lane = &q->lanes[work];
    if (!busy_account_is_busy(account, work) || (account->waiting[work] == 0 && !others_are_active(q, now_ms))) {
        return PACE_RUN;
    }
    r->is_background = true;
    if (account->waiting[work] == 0 && lane->first == NULL && lane->next_us / 1000 <= now_ms) {
        lane_charge(lane, r, now_ms);
        return PACE_RUN;
    }
    if (q->waiting >= (account->waiting[work] == 0 ? PACE_WAITING_MAX : PACE_WAITING_MAX - PACE_RESERVED)) {
        return PACE_REFUSE;
    }
    lane_push(lane, r);
    account->waiting[work]++;
    q->waiting++;
    return PACE_WAIT;
}

static uint64_t lane_due_ms(const struct pace_queue *q, const struct pace_lane *lane)
{
    if (lane->first == NULL) {
        return UINT64_MAX;
    }
    return u64_min(u64_min(lane->next_us / 1000, arrival_ms(lane->first) + PACE_WAIT_MS_MAX), q->others[0].until_ms);
}

static struct rpc_request *request_after(const struct rpc_request *r)
{
    return (struct rpc_request *)(void *)r->node.next; /* The node is the request's first member. */
}

/* Removes the request that follows `previous`, or the first one if `previous` is NULL. */
static struct rpc_request *lane_remove(struct pace_lane *lane, struct rpc_request *previous)
{
    struct rpc_request *r = previous == NULL ? lane->first : request_after(previous);
    if (previous == NULL) {
        lane->first = request_after(r);
    } else {
        previous->node.next = r->node.next;
    }
    if (lane->last == r) {
        lane->last = previous;
    }
    return r;
}

/* Removes the oldest request of the account whose last turn is longest ago. */
static struct rpc_request *lane_remove_in_turn(struct pace_queue *q, enum busy_work work, uint64_t now_ms)
{
    struct pace_lane *lane = &q->lanes[work];
    struct busy_account *chosen = busy_accounts_find(&q->accounts, &lane->first->head, now_ms);
    struct rpc_request *before_chosen = NULL;
    for (struct rpc_request *r = lane->first; r != lane->last; r = request_after(r)) {
        struct busy_account *account = busy_accounts_find(&q->accounts, &request_after(r)->head, now_ms);
        if (account->last_turn[work] < chosen->last_turn[work]) {
            chosen = account;
            before_chosen = r;
        }
    }
    chosen->last_turn[work] = ++q->turns;
    return lane_remove(lane, before_chosen);
}

/* A request that has waited too long is not charged. Otherwise an account with many connections could use up the rate
 * with such requests, and the other busy accounts would have to wait equally long. */
static struct rpc_request *lane_take(struct pace_queue *q, enum busy_work work, uint64_t now_ms)
{
    struct pace_lane *lane = &q->lanes[work];
    if (lane->first == NULL) {
        return NULL;
    }
    if (!others_are_active(q, now_ms) || arrival_ms(lane->first) + PACE_WAIT_MS_MAX <= now_ms) {
        return lane_remove(lane, NULL);
    }
    if (lane->next_us / 1000 > now_ms) {
        return NULL;
    }
    struct rpc_request *r = lane_remove_in_turn(q, work, now_ms);
    lane_charge(lane, r, now_ms);
    return r;
}

struct rpc_request *pace_queue_take(struct pace_queue *q, uint64_t now_ms)
{
    for (enum busy_work work = 0; work < BUSY_WORKS; work++) {
        struct rpc_request *r = lane_take(q, work, now_ms);
        if (r != NULL) {
            q->waiting--;
            return r;
        }
    }
    return NULL;
}

void pace_queue_passed_on(struct pace_queue *q, const struct rpc_head *head, uint64_t now_ms)
{
    busy_accounts_find(&q->accounts, head, now_ms)->waiting[work_of(head)]--;
}

uint64_t pace_queue_due_ms(const struct pace_queue *q)
{
    uint64_t due_ms = UINT64_MAX;
    for (size_t work = 0; work < BUSY_WORKS; work++) {
        due_ms = u64_min(due_ms, lane_due_ms(q, &q->lanes[work]));
    }
    return due_ms;
}

/* A client that is limited by its frontend's CPU keeps the node waiting most of the time. So a request counts for at
 * least the time that it takes at the lane's rate. If the operator has reduced that rate, the default counts instead,
 * so that the reduction makes no further accounts busy. */
void pace_queue_answered(struct pace_queue *q, const struct rpc_request *r, uint64_t now_ms)
{
    const enum busy_work work = work_of(&r->head);
    struct pace_lane *lane = &q->lanes[work];
    const uint64_t cost = cost_of(r);
    const uint64_t least_us = cost * 1000000 / lane->rate * (100 - q->reduced_percent) / 100;
    const uint64_t took_us = u64_max(u64_minus(now_ms, arrival_ms(r)) * 1000, least_us);
    if (busy_account_is_busy(busy_accounts_count(&q->accounts, &r->head, work, took_us, now_ms), work)) {
        const uint64_t mean = lane->mean_cost == 0 ? cost : lane->mean_cost;
        lane->mean_cost = (mean * (PACE_MEAN_WEIGHT - 1) + cost) / PACE_MEAN_WEIGHT;
    }
}
