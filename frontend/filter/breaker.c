#include "frontend/filter/breaker.h"

bool breaker_admits(struct breaker *b, uint64_t now_ms)
{
    uint64_t next_ms = __atomic_load_n(&b->next_try_ms, __ATOMIC_RELAXED);
    if (__atomic_load_n(&b->failures, __ATOMIC_RELAXED) < BREAKER_FAILURES) {
        return true;
    }
    return now_ms >= next_ms && __atomic_compare_exchange_n(&b->next_try_ms, &next_ms, now_ms + BREAKER_PAUSE_MS, false,
                                                            __ATOMIC_RELAXED, __ATOMIC_RELAXED);
}

enum breaker_change breaker_record(struct breaker *b, bool succeeded, uint64_t now_ms)
{
    if (succeeded) {
        bool was_open = __atomic_exchange_n(&b->failures, 0, __ATOMIC_RELAXED) >= BREAKER_FAILURES;
        return was_open ? BREAKER_CLOSED : BREAKER_SAME;
    }
    __atomic_store_n(&b->next_try_ms, now_ms + BREAKER_PAUSE_MS, __ATOMIC_RELAXED);
    return __atomic_add_fetch(&b->failures, 1, __ATOMIC_RELAXED) == BREAKER_FAILURES ? BREAKER_OPENED : BREAKER_SAME;
}
