/* Throttles the indexer in favour of clients. While the node is busy, work that nobody waits for comes in short steps
 * with long rests between them; otherwise it goes on without a rest. Pure: time and load are passed in. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The node is busy from either of these rates on, and until both have been lower for THROTTLE_QUIET_MS. */
#define THROTTLE_BUSY_ENTRIES_PER_S 200
#define THROTTLE_BUSY_CPU_MS_PER_S 500
#define THROTTLE_QUIET_MS 2000
#define THROTTLE_BUSY_PERCENT 2 /* of the time, which the indexer takes then */
#define THROTTLE_REST_MS_MAX 30000

/* Counters that only grow. */
struct throttle_load {
    uint64_t entries; /* of all logs */
    uint64_t cpu_ms;  /* of the process's other threads */
};

/* All zero at first. */
struct throttle {
    struct throttle_load load;
    uint64_t checked_ms;
    uint64_t busy_until_ms;
    uint64_t rest_until_ms;
};

void throttle_update(struct throttle *p, struct throttle_load load, uint64_t now_ms);
/* Whether work that nobody waits for has to wait now. */
bool throttle_rests(const struct throttle *p, uint64_t now_ms);
/* How long its next step may take. */
uint64_t throttle_step_ms(const struct throttle *p, uint64_t now_ms);
/* A step of it has ended. */
void throttle_worked(struct throttle *p, uint64_t took_ms, uint64_t now_ms);
