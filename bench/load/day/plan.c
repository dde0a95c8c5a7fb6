#include "bench/load/day/plan.h"

#include <math.h>

#include "proto/base/minmax.h"

enum {
    BISECTIONS = 3,
    RATE_MIN = 5,
    FULL_RATE = 350, /* at which ten seconds have 100 operations of the rarest kind */
    STRETCH_MAX = 3,
};

/* bench/README.md says where the shares and the limits come from. */
const struct kind_row kind_rows[KINDS] = {
    [KIND_DELIVER] = {"deliver", 16, 200, 1},    [KIND_LIST] = {"list", 4, 200, 1},
    [KIND_READ] = {"read", 5, 200, 1},           [KIND_SEARCH] = {"search", 1, 200, 1},
    [KIND_SUBMIT] = {"submit", 3, 200, 1},       [KIND_POP3] = {"pop3", 3, 200, 1},
    [KIND_RECONNECT] = {"reconnect", 3, 200, 1}, [KIND_RESYNC] = {"resync", 0, 200, 1},
    [KIND_NOTICE] = {"notice", 0, 1000, 50},
};

void arrivals_init(struct arrivals *a, uint64_t seed, uint64_t per_second, uint64_t start_us)
{
    rng_seeded_init(&a->rng, seed);
    a->mean_us = 1e6 / (double)per_second;
    a->due_us = (double)start_us;
    arrivals_next(a);
}

static enum kind kind_draw(struct rng *rng)
{
    uint64_t shares = 0;
    for (int k = 0; k < KINDS; k++) {
        shares += kind_rows[k].share;
    }
    int kind = 0;
    for (uint64_t left = rng_below(rng, shares); left >= kind_rows[kind].share; kind++) {
        left -= kind_rows[kind].share;
    }
    return (enum kind)kind;
}

void arrivals_next(struct arrivals *a)
{
    double uniform = (double)(1 + rng_below(&a->rng, UINT32_MAX)) / UINT32_MAX;
    a->due_us -= a->mean_us * log(uniform);
    a->kind = kind_draw(&a->rng);
}

void counter_add(struct counter counters[KINDS], enum kind kind, uint64_t us)
{
    hist_add(&counters[kind].latency, us);
    counters[kind].late += us >= kind_rows[kind].limit_ms * 1000ULL;
}

void counter_fail(struct counter counters[KINDS], enum kind kind)
{
    counter_add(counters, kind, COUNTER_FAILED_US);
    counters[kind].failed++;
}

bool counter_holds(const struct counter counters[KINDS])
{
    for (int k = 0; k < KINDS; k++) {
        if (counters[k].late * 100 > counters[k].latency.n * kind_rows[k].late_percent) {
            return false;
        }
    }
    return true;
}

bool climb_next(struct climb *c, bool held)
{
    c->repeated = !held && !c->repeated;
    if (c->repeated) {
        return true;
    }
    *(held ? &c->held : &c->missed) = c->rate;
    if (c->missed == 0) {
        c->rate *= 2;
        return true;
    }
    if (c->held == 0) {
        c->rate /= 2;
        return c->rate >= RATE_MIN;
    }
    c->rate = (uint64_t)sqrt((double)(c->held * c->missed));
    return c->bisections++ < BISECTIONS && c->rate > c->held;
}

uint64_t climb_seconds(const struct climb *c, uint64_t seconds)
{
    if (c->missed == 0 && !c->repeated) {
        return seconds;
    }
    return u64_min(u64_max(seconds * FULL_RATE / c->rate, seconds), seconds * STRETCH_MAX);
}
