/* How fast copies may be sent: a bucket of bytes that fills with time. Pure; the caller's clock. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* After a pause no more than this goes at once: a turn reads all of it, and heartbeats wait for the turn. */
#define COPY_RATE_BURST_BYTES ((int64_t)1 << 20)

struct copy_rate {
    uint64_t bytes_per_s; /* 0: no bound */
    int64_t bytes;        /* may be sent; below 0: sent ahead of time */
    uint64_t at_ms;
};

void copy_rate_init(struct copy_rate *r, uint64_t bytes_per_s);
/* Whether something may go now, however large. */
bool copy_rate_open(struct copy_rate *r, uint64_t now_ms);
/* n bytes were sent. */
void copy_rate_take(struct copy_rate *r, size_t n);
/* Until copy_rate_open is true, if nothing is sent before. */
uint64_t copy_rate_wait_ms(const struct copy_rate *r, uint64_t now_ms);
