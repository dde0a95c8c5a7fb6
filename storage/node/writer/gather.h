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

/* The state of the heuristic that decides whether a group commit waits for more writes. Initialize it to all zeros. */
struct gather {
    /* Number of writes that have arrived since the writer thread took its last batch. Accessed atomically. */
    uint32_t arrived;
    /* Expected number of writes in the next group commit. It is the number that the last commit answered, because
     * those clients are likely to write again, plus the number that were waiting when that commit ended. Accessed
     * atomically. */
    uint32_t expected;
    uint32_t taken; /* Number of writes in the last batch. */
    /* If the next wait for more writes times out, the writer thread skips this many of the following waits. */
    uint32_t penalty;
    /* Number of times that the writer thread will still skip waiting for more writes before a commit. */
    uint32_t skips;
    uint64_t until_us;
    uint64_t flush_us; /* Moving average of the duration of a commit. */
    uint64_t commit_us_total;
};

/* Counts a write that has arrived. Returns true if, with this write, as many have arrived as were expected for the
 * next group commit. Any thread may call it. */
bool gather_add(struct gather *g);

/* Returns the time until which the writer thread should wait for more writes to join the next group commit, or 0 if
 * it should not wait. Call it before volume_turn. */
uint64_t gather_begin(struct gather *g, uint64_t now_us);
bool gather_is_complete(const struct gather *g);
/* Records that the writer thread is now taking the queued writes for a group commit. has_waited is true if
 * gather_begin returned a deadline. */
void gather_end(struct gather *g, bool has_waited);
/* Updates the estimates of the commit duration and of the next batch's size. Call it after volume_turn, and before
 * the replies are sent. commit_us_total is the current value of volume_stats.commit_us_total. */
void gather_turned(struct gather *g, uint64_t commit_us_total, uint64_t now_us);
