#include "storage/node/cluster/clock_watch.h"

void clock_watch_tick(struct clock_watch *w, struct clock *clock, const struct condition *self, size_t members)
{
    const uint64_t mono_ms = clock_mono_ms(clock);
    const int64_t offset_ms = (int64_t)(clock_wall_ms(clock) - mono_ms);
    const bool jumped = w->has_peers && offset_ms - w->offset_ms > CLOCK_WATCH_AHEAD_MS_MAX;
    if (jumped || (self->clock_off && self->clock_ms > CLOCK_WATCH_AHEAD_MS_MAX)) {
        __atomic_store_n(&w->doubted_until_ms, mono_ms + CLOCK_WATCH_VERDICT_MS, __ATOMIC_RELEASE);
    }
    if (members <= 1 || self->clock_compared) {
        __atomic_store_n(&w->starting_until_ms, 0, __ATOMIC_RELEASE);
    } else if (!w->ticked) {
        __atomic_store_n(&w->starting_until_ms, mono_ms + CLOCK_WATCH_VERDICT_MS, __ATOMIC_RELEASE);
    }
    w->ticked = true;
    __atomic_store_n(&w->offset_ms, offset_ms, __ATOMIC_RELEASE);
    __atomic_store_n(&w->has_peers, members > 1, __ATOMIC_RELEASE);
}

/* The fields are read in the reverse order of their stores, so a tick cannot hide a jump. */
bool clock_watch_is_doubted(const struct clock_watch *w, struct clock *clock)
{
    if (!__atomic_load_n(&w->has_peers, __ATOMIC_ACQUIRE)) {
        return false;
    }
    const int64_t ticked_ms = __atomic_load_n(&w->offset_ms, __ATOMIC_ACQUIRE);
    const uint64_t mono_ms = clock_mono_ms(clock);
    return (int64_t)(clock_wall_ms(clock) - mono_ms) - ticked_ms > CLOCK_WATCH_AHEAD_MS_MAX ||
           mono_ms < __atomic_load_n(&w->starting_until_ms, __ATOMIC_ACQUIRE) ||
           mono_ms < __atomic_load_n(&w->doubted_until_ms, __ATOMIC_ACQUIRE);
}
