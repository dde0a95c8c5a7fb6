#include "frontend/abuse/guard.h"

#include "frontend/abuse/guard_internal.h"

struct client_limits *guard_limits(struct guard *g)
{
    if (g == NULL) {
        return NULL;
    }
    return g->limits;
}

const struct guard_config *guard_config(const struct guard *g)
{
    return &g->cfg;
}

uint32_t guard_tick(struct guard *g, enum guard_topic topic, struct slice name, uint32_t window_ms)
{
    const struct count count = {.key = guard_key(topic, GUARD_OTHER, name), .window_ms = window_ms};
    return counters_add(g->counters, &count, clock_mono_ms(clock_system()));
}

uint32_t guard_ticks(struct guard *g, enum guard_topic topic, struct slice name)
{
    return counters_get(g->counters, guard_key(topic, GUARD_OTHER, name), clock_mono_ms(clock_system()));
}
