/* This module moves accounts out of the shards that this node leads, into other shards (deploy/docs/adr/0010). An
 * account is first copied while it stays in use. It is then fenced, which blocks its writes, and the rest is copied.
 *
 * Guarantees: Up to four accounts move at a time. Accounts that are only being copied get about 5 s each, round
 * robin. A fenced account is moved to completion without interruption, because its clients are waiting.
 *
 * Threads: One pb-moves thread looks for work four times per second, and three more threads help while accounts are
 * moving. They block on their proposals.
 *
 * Failures: A failed step is retried. A move's state is stored in the shard, so a restarted node or a new leader
 * continues it. If the fence lasts too long, the move is abandoned and the account stays where it was. */
#pragma once

#include "storage/node/jobs/worker.h"

struct account_moves;

/* Starts the thread that moves accounts. The writer thread must be running. */
MUST_CHECK enum err account_moves_start(const struct worker *w, struct account_moves **out);
/* Stops the threads, and frees `m`, which may be NULL. The writer thread must still be running. */
void account_moves_stop(struct account_moves *m);
