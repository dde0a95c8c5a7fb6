/* This module decides whether this node's wall clock can be trusted for the timestamps of log entries. Applying an
 * entry expires data that is older than the entry's timestamp allows. So a clock that is far ahead would delete the
 * deduplication records that a retry at the next leader still needs, and also expunged mail that could still be
 * restored.
 *
 * Guarantees: Other nodes need a few seconds to report that a clock is wrong. So the clock is distrusted immediately
 * when it jumps ahead of the monotonic clock, and after a start until it has been compared, for at most
 * CLOCK_WATCH_VERDICT_MS. It is also distrusted while it is known to be far ahead of the cluster's time.
 *
 * Threads: One thread calls clock_watch_tick. Any thread may call clock_watch_is_doubted, which takes no lock.
 *
 * Failures: No function can fail. The caller must not propose entries while the clock is distrusted. */
#pragma once

#include "proto/base/clock.h"
#include "storage/node/gossip/gossip.h"

/* How far this node's wall clock may be ahead before the node stops using it for the timestamps of log entries. The
 * records that detect a retried write are kept for this long beyond the last possible retry (deploy/docs/adr/0005). */
#define CLOCK_WATCH_AHEAD_MS_MAX 300000
/* The time that a node needs to compare its clock with those of the other nodes, after its clock has jumped or the
 * node has started. */
#define CLOCK_WATCH_VERDICT_MS 5000

/* The state of the check that this node's wall clock is not far ahead. Initialize it to all zeros. */
struct clock_watch {
    bool has_peers;
    /* After the node starts, its wall clock is not trusted until this monotonic time. The field is reset to 0 once
     * the clock has been compared with those of the other nodes. */
    uint64_t starting_until_ms;
    bool ticked;
    int64_t offset_ms; /* Wall clock minus monotonic clock, at the last tick. */
    /* The wall clock was found to be ahead, and is not trusted until this monotonic time. */
    uint64_t doubted_until_ms;
};

/* Checks whether the wall clock has jumped ahead, and records from `self`, which is this node's health, how the
 * clock compares with those of the other nodes. `members` is the number of cluster members, including this node. One
 * thread must call it once per second. */
void clock_watch_tick(struct clock_watch *w, struct clock *clock, const struct condition *self, size_t members);
/* Returns whether the wall clock may be far ahead, and must therefore not be used for the timestamps of log entries
 * now. Always returns false on a node without peers, which has no other time source and no other node that could
 * take over as leader. Any thread may call it, and it takes no lock. */
bool clock_watch_is_doubted(const struct clock_watch *w, struct clock *clock);
