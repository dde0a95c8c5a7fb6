/* This module decides whether the next group commit waits briefly for more writes. Clients that send a write as soon
 * as their previous one is answered tend to split into two groups, each of which waits for the other group's flush.
 * If the writer waits for the clients that it has just answered, all of them share one flush.
 *
 * Guarantees: A wait ends at most two average flush times, and at most 1 ms, after the previous commit. The writer
 * does not wait for batches of more than eight writes, and waits less and less often if the expected writes do not
 * arrive.
 *
 * Threads: Any thread may call gather_add. Only the writer thread may call the other functions. No function blocks,
 * because the caller does the waiting.
 *
 * Failures: No function can fail. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The state of the batching heuristic. Initialize it to all zeros. */
struct gather {
    /* Number of writes that have arrived since the last batch was taken. Accessed atomically. */
    uint32_t arrived;
    /* Expected size of the next batch: the writes that the last commit answered, plus those that were waiting when
     * it ended. Accessed atomically. */
    uint32_t expected;
    uint32_t taken;   /* Number of writes in the last batch. */
    uint32_t penalty; /* Number of waits to skip after the next wait that times out. */
    uint32_t skips;   /* Number of waits that remain to be skipped. */
    uint64_t until_us;
    uint64_t flush_us; /* Moving average of the duration of a commit. */
    uint64_t commit_us_total;
};

/* Counts a write that has arrived. Returns true if this write completes the expected batch. Any thread may call it. */
bool gather_add(struct gather *g);

/* Returns the time until which the writer should wait for the batch to fill, or 0 if it should not wait. Call it
 * before volume_turn. */
uint64_t gather_begin(struct gather *g, uint64_t now_us);
bool gather_is_complete(const struct gather *g);
/* Records that the writer is taking the batch now. has_waited is true if gather_begin returned a deadline. */
void gather_end(struct gather *g, bool has_waited);
/* Updates the estimates after volume_turn, and must be called before the replies are sent. commit_us_total is the
 * current value of that counter in struct volume_stats. */
void gather_turned(struct gather *g, uint64_t commit_us_total, uint64_t now_us);
