/* Counts the cost of a search against its budget. */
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
    if (s->budget.yields && s->progress) { /* The first message has a time limit that waiting must not use up. */
        thread_yield_often(&s->budget.yielded_us);
    }
    uint64_t now_ms = clock_mono_ms(s->budget.clock);
    if (now_ms >= (s->progress ? s->budget.end_ms : s->budget.deadline_ms)) {
        return ERR_TIMEOUT;
    }
    if (!s->progress && now_ms >= s->budget.hard_ms) {
        return ERR_LIMIT;
    }
    return OK;
}
