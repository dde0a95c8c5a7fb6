/* A provider's day (bench/README.md): steps in which clients arrive at a fixed rate, whatever the server does. */
#pragma once

#include "bench/load/day/inputs.h"
#include "bench/load/day/plan.h"
#include "bench/load/options.h"
#include "proto/base/list.h"

struct day {
    const struct options *o;
    struct inputs inputs;
    struct rng rng;
    int epoll;
    struct list active; /* the sessions that wait for an answer */
    uint64_t active_n;
    uint64_t notices_n;  /* that phones wait for */
    uint64_t submitted;  /* what the sink should have got */
    uint64_t measure_us; /* operations that were due earlier do not count */
    uint64_t failures;   /* since the step began */
    struct counter counters[KINDS];
};

/* Prints one line of JSON with all steps, and its progress on stderr. */
void day_run(const struct options *o);
