/* Whether the next group commit waits for more writes.
 *
 * Clients that send a write as soon as the last one is answered fall into two groups, which take turns: one waits for
 * the flush of the other. If the writer waits for those that it has just answered, all share one flush. It waits for
 * the time of two flushes or 1 ms at most, and tries less and less often while they do not come. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* All zero at first. */
struct gather {
    uint32_t arrived;  /* atomic: writes since the last batch was taken */
    uint32_t expected; /* atomic: those that waited at the end of the last commit, and those that it answered */
    uint32_t taken;    /* by the last batch */
    uint32_t penalty;  /* turns without a wait that the next one in vain costs */
    uint32_t skips;    /* left of them */
    uint64_t until_us;
    uint64_t flush_us; /* the usual time of a commit */
    uint64_t commit_us_total;
};

/* Any thread: a write has arrived. True: it completes the batch. */
bool gather_add(struct gather *g);

/* Before a turn: until when it should wait for the batch to be complete. 0: not at all. */
uint64_t gather_begin(struct gather *g, uint64_t now_us);
bool gather_is_complete(const struct gather *g);
/* The batch is taken now. */
void gather_end(struct gather *g, bool has_waited);
/* After the turn, before its answers leave. commit_us_total: as in volume_stats. */
void gather_turned(struct gather *g, uint64_t commit_us_total, uint64_t now_us);
