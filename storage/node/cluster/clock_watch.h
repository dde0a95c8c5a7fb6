/* Whether this node's wall clock may be put into entries. An entry expires what is older than its time. So one from a
 * clock that is far ahead would drop dedupe records that a retry at the next leader still needs, and kept mail with
 * them. The other nodes need a moment to tell that the clock is off, so a jump against the monotonic clock counts at
 * once, and so does a start. */
#pragma once

#include "proto/base/clock.h"
#include "storage/node/gossip/gossip.h"

/* Dedupe records outlast the retries by so much (deploy/docs/adr/0005). */
#define CLOCK_WATCH_AHEAD_MS_MAX 300000
/* The other nodes' clocks are known within this time after a jump or a start. */
#define CLOCK_WATCH_VERDICT_MS 5000

/* All zero is a new one. */
struct clock_watch {
    bool has_peers;
    uint64_t starting_until_ms; /* monotonic; the start is over earlier once the clock has been compared */
    bool ticked;
    int64_t offset_ms;         /* of the wall clock from the monotonic one, at the last tick */
    uint64_t doubted_until_ms; /* monotonic */
};

/* One thread, once a second. members: how many the cluster has, with this node. */
void clock_watch_tick(struct clock_watch *w, struct clock *clock, const struct condition *self, size_t members);
/* Any thread; it takes no lock. A node without peers has no other time, and no other leader follows it. */
bool clock_watch_is_doubted(const struct clock_watch *w, struct clock *clock);
