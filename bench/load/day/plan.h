/* What a day computes: when its clients arrive, whether a step has held, and the rate of the next step. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "bench/load/hist.h"
#include "proto/base/rng.h"

enum kind {
    KIND_DELIVER,
    KIND_LIST,
    KIND_READ,
    KIND_SEARCH,
    KIND_SUBMIT,
    KIND_POP3,
    KIND_RECONNECT,
    KIND_RESYNC, /* from a phone's notice of new mail until it is in IDLE again */
    KIND_NOTICE, /* from the arrival of a delivery until that notice */
    KINDS,
};

struct kind_row {
    const char *name;
    unsigned share; /* of the arrivals; 0: it follows from deliveries */
    unsigned limit_ms;
    unsigned late_percent; /* that may reach the limit: 1 for a p99 */
};

extern const struct kind_row kind_rows[KINDS];

/* A Poisson process. Its times depend on the seed and the rate alone, so a slow server cannot put them off. */
struct arrivals {
    struct rng rng;
    double mean_us;
    double due_us; /* of the next one */
    enum kind kind;
};

void arrivals_init(struct arrivals *a, uint64_t seed, uint64_t per_second, uint64_t start_us);
void arrivals_next(struct arrivals *a);

/* The operations of one kind in one step. */
struct counter {
    struct hist latency;
    uint64_t late; /* at or above the limit; the failed ones are among them */
    uint64_t failed;
};

enum { COUNTER_FAILED_US = 10000000 }; /* what a refused or unanswered operation counts as */

void counter_add(struct counter counters[KINDS], enum kind kind, uint64_t us);
void counter_fail(struct counter counters[KINDS], enum kind kind);
/* Whether no kind has more late operations than it may. */
bool counter_holds(const struct counter counters[KINDS]);

/* The search for the highest rate that holds. The rate is doubled or halved until one has held and one has not, and
 * that interval is then halved three times. Each miss is tried again, since one stall can cause it.
 * Begin with only `rate` set. */
struct climb {
    uint64_t rate; /* of the next step */
    uint64_t held; /* the highest one that did; 0: none */
    uint64_t missed;
    unsigned bisections;
    bool repeated; /* the next step is a second try */
};

/* Takes the verdict of the step at c->rate. False: the search is over. */
bool climb_next(struct climb *c, bool held);
/* The length of the next step. From the first miss on, a step at a low rate is longer than `seconds`: with fewer
 * operations of a kind, its p99 would be its slowest one, and the slower server would miss more often by chance. */
uint64_t climb_seconds(const struct climb *c, uint64_t seconds);
