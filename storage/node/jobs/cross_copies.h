/* This module carries out cross copies, which are COPY and MOVE commands from one account to another, for the shards
 * that this node leads (storage/driver/cross_driver.h).
 *
 * Guarantees: Up to 64 copies run at a time. The thread never waits for a single reply, so a slow or unreachable
 * target shard does not delay the other copies.
 *
 * Threads: One pb-cross-copies thread does the work. Any thread may wake it.
 *
 * Failures: A failed batch is retried after 100 ms. Each copy is recorded in its source shard, and the thread looks
 * for such records twice per second, so a restarted node or a new leader continues it. */
#pragma once

#include "storage/node/jobs/worker.h"

struct cross_copies;

MUST_CHECK enum err cross_copies_new(const struct worker *by, struct cross_copies **out);
MUST_CHECK enum err cross_copies_start(struct cross_copies *c);
/* Stops the thread, and waits for its outstanding requests. `c` may be NULL, here and in cross_copies_free. */
void cross_copies_stop(struct cross_copies *c);
void cross_copies_free(struct cross_copies *c);

/* Wakes the thread because a COPY or MOVE from one account to another has been started. Any thread may call it. */
void cross_copies_wake(struct cross_copies *c);
