/* This module computes how fast the scrub reads, and how long a reader must pause to stay within a given rate.
 *
 * Guarantees: The computed rate is never 0, and a derived rate is between 8 and 256 MiB per second.
 *
 * Threads: The functions do no I/O and never sleep. Each struct scrub_pace belongs to one thread.
 *
 * Failures: No function can fail. The rate that is passed to scrub_pace_rest_ms must not be 0. */
#pragma once

#include <stdint.h>

struct scrub_rate {
    uint64_t bytes_per_s;
    /* The rate that is needed to finish a pass within the scrub interval, or 0 if bytes_per_s is sufficient. */
    uint64_t needed_bytes_per_s;
};

/* Returns the scrub's read rate. A nonzero configured_bytes_per_s is used unchanged. Otherwise the rate is chosen so
 * that reading store_bytes takes two thirds of interval_ms, but it is at least 8 and at most 256 MiB per second. If
 * interval_ms is 0, one week is used instead. */
struct scrub_rate scrub_rate_of(uint64_t configured_bytes_per_s, uint64_t interval_ms, uint64_t store_bytes);

/* The state of a read rate limiter. Initialize it to all zeros. */
struct scrub_pace {
    /* The time at which the bytes read so far would have been finished at the permitted rate. */
    uint64_t due_us;
};

/* Counts `bytes` that were just read, and returns how many milliseconds the reader must pause. A reader that has
 * fallen behind, for example on a busy disk, may catch up by at most a quarter of a second. */
uint64_t scrub_pace_rest_ms(struct scrub_pace *p, uint64_t bytes, uint64_t bytes_per_s, uint64_t now_us);
