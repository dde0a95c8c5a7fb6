/* A circuit breaker. After some failures in a row it is open: only one call in each pause is tried, until one succeeds.
 * So mail does not wait out the time limit of a filter that is dead. Thread-safe. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define BREAKER_FAILURES 5
#define BREAKER_PAUSE_MS 3000

struct breaker { /* zeroed = closed */
    uint64_t failures;
    uint64_t next_try_ms;
};

enum breaker_change { BREAKER_SAME, BREAKER_OPENED, BREAKER_CLOSED };

bool breaker_admits(struct breaker *b, uint64_t now_ms);
/* How an admitted call has ended. */
enum breaker_change breaker_record(struct breaker *b, bool succeeded, uint64_t now_ms);
