#include "frontend/abuse/abuse.h"

#include "frontend/abuse/abuse_internal.h"
#include "proto/base/clock.h"

struct client_limits *abuse_limits(struct abuse *g)
{
    if (g == NULL) {
        return NULL;
    }
    return g->limits;
}

const struct abuse_config *abuse_config(const struct abuse *g)
{
    return &g->cfg;
}

uint32_t abuse_count_event(struct abuse *g, enum abuse_topic topic, struct slice name, uint32_t window_ms)
{
    const struct count count = {.key = abuse_key(topic, ABUSE_OTHER, name), .window_ms = window_ms};
    return counters_add(g->counters, &count, clock_mono_ms(clock_system()));
}

uint32_t abuse_event_count(struct abuse *g, enum abuse_topic topic, struct slice name)
{
    return counters_get(g->counters, abuse_key(topic, ABUSE_OTHER, name), clock_mono_ms(clock_system()));
}
