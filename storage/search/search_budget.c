/* The two limits of a search: the time of one request, and the work for one message. */
#include "proto/base/minmax.h"
#include "proto/base/thread.h"
#include "storage/search/search_internal.h"

enum err search_spend(struct search *s, unsigned cost)
{
    if (s->budget.clock == NULL) {
        s->cost_left = u64_minus(s->cost_left, cost);
        return s->cost_left == 0 ? ERR_LIMIT : OK;
    }
    s->spent += cost;
    if (s->spent < SEARCH_COST_CLOCK) {
        return OK;
    }
    s->spent = 0;
    /* A run that cannot pause does not yield during its first message, which it must finish before the deadline. */
    if (s->budget.yields && (s->progress || s->pauses != NULL)) {
        thread_yield_often(&s->budget.yielded_us);
    }
    uint64_t now_ms = clock_mono_ms(s->budget.clock);
    if (now_ms >= (s->progress ? s->budget.end_ms : s->budget.deadline_ms)) {
        return ERR_TIMEOUT;
    }
    s->overdue = s->pauses != NULL && now_ms >= s->budget.end_ms;
    return OK;
}

enum err search_work_add(const struct search *s, struct search_message *m, uint64_t bytes)
{
    m->counters.work_bytes += bytes;
    if (m->counters.work_bytes > s->budget.work_bytes_max) {
        return ERR_LIMIT;
    }
    return OK;
}
