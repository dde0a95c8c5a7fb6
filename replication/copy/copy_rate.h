/* Implements the token bucket that limits how fast a node sends replica copies. The caller passes in the time.
 *
 * Guarantees: Sending is allowed whenever the balance is positive, whatever the size, and the resulting debt delays
 * the next send. The balance never exceeds COPY_RATE_BURST_BYTES.
 *
 * Threads: There are no locks. The volume's thread owns the bucket, and nothing blocks.
 *
 * Failures: No function can fail. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Capacity of the token bucket, which bounds the burst after a pause. It is small because the thread that drives
 * Raft reads a whole burst at once, and heartbeats wait meanwhile. */
#define COPY_RATE_BURST_BYTES ((int64_t)1 << 20)

struct copy_rate {
    uint64_t bytes_per_s; /* The rate limit. 0 means unlimited. */
    int64_t bytes;        /* Bytes that may be sent now. It is negative after more was sent than the rate allows. */
    uint64_t at_ms;
};

void copy_rate_init(struct copy_rate *r, uint64_t bytes_per_s);
/* Refills the bucket up to `now_ms`, and returns true if a message of any size may be sent now. */
bool copy_rate_open(struct copy_rate *r, uint64_t now_ms);
/* Records that `n` bytes were sent. */
void copy_rate_take(struct copy_rate *r, size_t n);
/* Returns the milliseconds until copy_rate_open returns true, assuming that nothing else is sent. */
uint64_t copy_rate_wait_ms(const struct copy_rate *r, uint64_t now_ms);
