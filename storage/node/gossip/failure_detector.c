/* The failure detector. A node checks its neighbours directly. Any other member is up if a chain of health records
 * leads to it: it answers a neighbour that answers, or a node that answers such a one, and so on. A dead node's last
 * record does no harm, since no chain leads to it. Clock offsets add up along the same chain. */
#include <stdlib.h>
#include <string.h>

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "storage/node/gossip/gossip_internal.h"

#define NEW_MEMBER_MS 10000 /* for the health records on a new member to come */
#define CLOCK_BACK_MS (CONDITION_CLOCK_MS / 2)
#define WELL_MS 10000 /* so long a node must be well before it leads again */
/* A node waits before it hands over its own shards, so that the others have heard why and do not hand them back. */
#define TOLD_MS 2500

/* --- who is reached --- */

static void health_follow(const struct gossip *x, const struct member *by, struct member **io_last)
{
    for (size_t i = 0; i < by->health.n_hears && !by->watch.older; i++) {
        const struct heard *h = &by->health.hears[i];
        struct member *m = member_find(x, h->node);
        if (m == NULL || m->row.removed) {
            continue;
        }
        if (m->gossiped_ip.text[0] == '\0') {
            m->gossiped_ip = h->ip;
        }
        if (!m->has_clock && by->has_clock && h->has_clock) {
            m->has_clock = true;
            m->ahead_ms = by->ahead_ms + h->ahead_ms;
        }
        if (!m->now.reached) {
            m->now.reached = true;
            *io_last = (*io_last)->next = m;
        }
    }
}

static void members_reach(struct gossip *x, uint64_t now_ms)
{
    struct member *last = x->self;
    x->self->next = NULL;
    x->n_answering = 0;
    for (size_t i = 0; i < x->n_members; i++) {
        struct member *m = x->members[i];
        m->gossiped_ip.text[0] = '\0';
        if (m == x->self) {
            m->now.reached = m->has_clock = true;
            continue;
        }
        m->next = NULL;
        m->now.reached = neighbour_answers(m, now_ms);
        m->has_clock = m->watch.has_clock && u64_minus(now_ms, m->watch.clock_heard_ms) <= GOSSIP_ANSWER_MS;
        m->ahead_ms = m->watch.ahead_ms;
        if (m->now.reached) {
            x->n_answering += m->row.callable;
            last = last->next = m;
        }
    }
    for (const struct member *by = x->self->next; by != NULL; by = by->next) {
        health_follow(x, by, &last);
    }
    for (size_t i = 0; planted(PLANT_HEALTH_OF_DEAD) && i < x->n_members; i++) {
        health_follow(x, x->members[i], &last);
    }
}

/* A new neighbour is checked like other members until it has answered, or has had the time. */
static bool is_down(const struct member *m, uint64_t now_ms)
{
    const struct watch *w = &m->watch;
    if (w->on && (w->heard || now_ms - w->since_ms > watch_timeout_ms(w))) {
        return !neighbour_answers(m, now_ms);
    }
    return m->lost;
}

/* --- the cluster's time --- */

static int compare_times(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *)a;
    const int64_t y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

bool conditions_time(int64_t *ahead_ms, size_t n, int64_t *out_ms)
{
    size_t agree = 0;
    if (n < 2) {
        return false;
    }
    qsort(ahead_ms, n, sizeof(ahead_ms[0]), compare_times);
    const int64_t middle = ahead_ms[n / 2];
    for (size_t i = 0; i < n; i++) {
        agree += clocks_are_near(ahead_ms[i], middle, CONDITION_CLOCK_MS);
    }
    *out_ms = middle;
    return agree >= 2 && agree * 2 > n;
}

static bool time_find(struct gossip *x, int64_t *out_ms)
{
    size_t n = 0;
    for (size_t i = 0; i < x->n_members; i++) {
        if (member_is_listed(x->members[i]) && x->members[i]->has_clock) {
            x->clocks[n++] = x->members[i]->ahead_ms;
        }
    }
    return conditions_time(x->clocks, n, out_ms);
}

/* While a clock jumps, the sums through its node are wrong for a moment. That does not move the middle clock, but it
 * would make nodes behind it seem off. So they are taken at their word. */
static void clock_evaluate(const struct gossip *x, struct member *m, int64_t time_ms)
{
    struct condition *now = &m->now;
    const int64_t limit_ms = now->clock_off ? CLOCK_BACK_MS : CONDITION_CLOCK_MS;
    const bool measured = m == x->self || m->watch.has_clock;
    now->clock_off = false;
    now->clock_ms = 0;
    now->clock_compared = measured && x->has_time && m->has_clock;
    if (now->clock_compared) {
        now->clock_ms = m->ahead_ms - time_ms;
        now->clock_off = !clocks_are_near(now->clock_ms, 0, limit_ms);
    } else if (!measured && now->reached && m->health.clock_off) {
        now->clock_ms = m->health.clock_ms;
        now->clock_off = true;
    }
}

/* --- the verdict --- */

static void ailing_evaluate(const struct gossip *x, struct member *m, uint64_t now_ms)
{
    if (m->now.full || m->now.clock_off) {
        if (m->ailing_ms == 0) {
            m->ailing_ms = now_ms;
        }
        m->ailing_last_ms = now_ms;
    } else {
        m->ailing_ms = 0;
    }
    const bool told = m != x->self || (m->ailing_ms != 0 && now_ms - m->ailing_ms >= TOLD_MS);
    const bool recovers = m->now.ailing && now_ms - m->ailing_last_ms < WELL_MS;
    m->now.ailing = (m->ailing_ms != 0 && told) || recovers;
}

static bool is_newer(const struct member *m, const struct condition *was)
{
    const struct condition *now = &m->now;
    return was->down != now->down || was->full != now->full || was->clock_off != now->clock_off ||
           was->damage != now->damage || strcmp(was->ip.text, now->ip.text) != 0 ||
           (now->clock_off && !clocks_are_near(now->clock_ms, m->told_clock_ms, GOSSIP_CLOCK_STEP_MS));
}

static void member_evaluate(struct gossip *x, struct member *m, const struct gossip_view *view, int64_t time_ms,
                            uint64_t now_ms)
{
    const struct condition was = m->now;
    m->now.down = is_down(m, now_ms);
    m->now.misses_us = m->watch.misses_us;
    m->now.full = m->watch.older ? m->watch.full : m->health.full;
    m->now.damage = m->health.damage;
    m->now.ip = m->watch.ip.text[0] != '\0' ? m->watch.ip : m->gossiped_ip;
    if (m == x->self) {
        m->now.full = view->full;
        m->now.damage = view->damage;
        m->now.ip.text[0] = '\0';
    }
    clock_evaluate(x, m, time_ms);
    ailing_evaluate(x, m, now_ms);
    if (is_newer(m, &was)) {
        m->told_clock_ms = m->now.clock_ms;
        change_append(&x->changes, &m->state_change, CHANGE_STATE);
    }
}

void members_evaluate(struct gossip *x, const struct gossip_view *view, uint64_t now_ms)
{
    int64_t time_ms = 0;
    members_reach(x, now_ms);
    x->has_time = time_find(x, &time_ms);
    for (size_t i = 0; i < x->n_members; i++) {
        struct member *m = x->members[i];
        m->was_reached = m->was_reached || m->now.reached;
        m->lost = !m->now.reached && (m->was_reached || (m->row.claimed && now_ms - m->listed_ms > NEW_MEMBER_MS));
        if (member_is_listed(m)) {
            member_evaluate(x, m, view, time_ms, now_ms);
        }
    }
}
