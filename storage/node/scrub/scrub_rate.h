/* How fast the scrub reads, and the pauses that keep a reader at a rate. Pure. */
#pragma once

#include <stdint.h>

struct scrub_rate {
    uint64_t bytes_per_s;
    uint64_t
        needed_bytes_per_s; /* The rate that the interval requires, if bytes_per_s is too low for it. Otherwise 0. */
};

/* A rate that is configured (not 0) is used as it is. Otherwise a pass over store_bytes takes two thirds of the
 * interval, within 8 and 256 MiB per second. Without an interval (0), a week stands in for it. */
struct scrub_rate scrub_rate_of(uint64_t configured_bytes_per_s, uint64_t interval_ms, uint64_t store_bytes);

/* Begins zeroed. */
struct scrub_pace {
    uint64_t due_us; /* The time until which the bytes read so far have used up the rate. */
};

/* Counts bytes that were just read, and returns how long the reader has to rest. A reader that has fallen behind, for
 * example on a busy disk, may catch up on at most a quarter of a second. */
uint64_t scrub_pace_rest_ms(struct scrub_pace *p, uint64_t bytes, uint64_t bytes_per_s, uint64_t now_us);
