/* Counts by key (proto/mail/abuse.h): this frontend's own, and what it has heard of the others' (counters_share.h).
 * Nothing here waits for storage.
 *
 * A count is shared once it has reached a 32nd of its limit. So ordinary clients, and storms that use each address only
 * once, cause no traffic, and a frontend can hide less than a 32nd of a limit from the others.
 *
 * A fixed table of 10 MiB, of which only the used pages take memory. When a key's row is full the smallest count in it
 * is forgotten, so a count may be too low but never too high. Times are monotonic. Thread-safe. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

#define COUNT_MINUTE_MS 60000
#define COUNT_HOUR_MS 3600000

struct counters;

struct count {
    uint64_t key;
    uint32_t limit;     /* 0: the count is not shared */
    uint32_t window_ms; /* it ends so long after its first event; 0: it counts what is open, until counters_lower */
};

MUST_CHECK enum err counters_new(struct counters **out);
/* NULL is fine. */
void counters_free(struct counters *c);
/* Over all frontends. */
uint32_t counters_get(struct counters *c, uint64_t key, uint64_t now_ms);
/* Adds one, and returns what counters_get would. */
uint32_t counters_add(struct counters *c, const struct count *count, uint64_t now_ms);
void counters_lower(struct counters *c, uint64_t key);

/* --- for counters_share.c --- */

struct count_update {
    uint64_t key;
    uint32_t value;
    uint32_t keep_ms;
};

/* Takes the shared counts that are due: those that were used since they were last taken, and all others every few
 * seconds. Returns their number. What does not fit comes first at the next call. */
size_t counters_take_due(struct counters *c, uint64_t now_ms, struct count_update *out, size_t n_max);
/* The sum of the other frontends. It is believed for some seconds. */
void counters_heard(struct counters *c, uint64_t key, uint32_t others, uint64_t now_ms);
