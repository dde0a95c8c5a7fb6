/* Measures and limits the rate of mail to a site or a domain. Pure: times are passed in, as monotonic milliseconds. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* --- throughput: how many parcels have lately left a backlog. Begins zeroed. --- */

#define RELAY_THROUGHPUT_MS 250

struct relay_throughput {
    uint64_t last_ms;
    uint32_t present, previous; /* in the period of last_ms, and the one before */
};

void relay_throughput_count(struct relay_throughput *p, uint64_t now_ms);
/* Parcels in RELAY_PACE_MS. */
uint32_t relay_throughput_get(const struct relay_throughput *p, uint64_t now_ms);

/* --- a limit of messages a minute. They are spread evenly, and a pause earns no burst. Begins zeroed. --- */

struct relay_rate {
    uint64_t next_us;
};

/* 0: a message may go. */
uint64_t relay_rate_wait_ms(const struct relay_rate *r, uint64_t now_ms);
/* messages_minute 0: no limit. */
void relay_rate_spend(struct relay_rate *r, uint32_t messages_minute, uint64_t now_ms);
