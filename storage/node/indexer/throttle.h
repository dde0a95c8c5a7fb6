/* This module throttles the indexer in favour of clients. While the node is busy, background indexing runs in short
 * steps with long pauses between them. Otherwise it runs without pauses.
 *
 * Guarantees: On a busy node, background indexing uses about THROTTLE_BUSY_PERCENT of the time, and a pause lasts at
 * most THROTTLE_REST_MS_MAX.
 *
 * Threads: Only the indexer thread uses the throttle. The caller supplies the time and the load, so no function
 * blocks or does I/O.
 *
 * Failures: No function can fail. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The node counts as busy once it reaches either THROTTLE_BUSY_ENTRIES_PER_S or THROTTLE_BUSY_CPU_MS_PER_S, and
 * until it has stayed below both for THROTTLE_QUIET_MS. */
#define THROTTLE_BUSY_ENTRIES_PER_S 200
#define THROTTLE_BUSY_CPU_MS_PER_S 500
#define THROTTLE_QUIET_MS 2000
#define THROTTLE_BUSY_PERCENT 2 /* The share of the time that the indexer may use while the node is busy. */
#define THROTTLE_REST_MS_MAX 30000

/* Cumulative counters from which the node's load is computed. */
struct throttle_load {
    uint64_t entries; /* Number of entries applied in all Raft logs. */
    uint64_t cpu_ms;  /* CPU time used by all threads of the process except the indexer. */
};

/* The throttle's state. Initialize it to all zeros. */
struct throttle {
    struct throttle_load load;
    uint64_t checked_ms;
    uint64_t busy_until_ms;
    uint64_t rest_until_ms;
};

/* Decides whether the node is busy, from the growth of the counters in `load` since the last sample. */
void throttle_update(struct throttle *p, struct throttle_load load, uint64_t now_ms);
/* Returns whether background indexing must pause now. */
bool throttle_rests(const struct throttle *p, uint64_t now_ms);
/* Returns how many milliseconds the next step of background indexing may take. */
uint64_t throttle_step_ms(const struct throttle *p, uint64_t now_ms);
/* Records that a step of background indexing took took_ms, and computes the pause that must follow if the node is
 * busy. */
void throttle_worked(struct throttle *p, uint64_t took_ms, uint64_t now_ms);
