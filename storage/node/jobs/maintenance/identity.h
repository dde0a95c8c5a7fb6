/* This module saves two facts in the file node.id (node_dir.h) as soon as they become true: that the store has its
 * initial replicas, and the cluster's feature level.
 *
 * Guarantees: The volume starts writing checksums, which older programs cannot read, only after node.id durably
 * records a level that keeps those programs out. The saved level never decreases.
 *
 * Threads: The thread that starts the node calls these functions first, and later only the maintenance thread does.
 * They block on disk I/O.
 *
 * Failures: A failure to write node.id is logged, and leaves *io_id unchanged, so the next call retries. */
#pragma once

#include "storage/node/local/node_common.h"
#include "storage/node/local/node_dir.h"

/* Saves the `made` flag in node.id once the initial replicas are on disk. From then on, a store without them is
 * treated as lost. Returns false if the replicas are not on disk yet. A failed write is logged and retried by the
 * next call, but still returns true. */
bool identity_save_made(const struct node_common *n, struct node_identity *io_id);
/* Waits until the initial replicas are on disk, and saves the `made` flag in node.id. Call it at startup before
 * other nodes can reach this one, so that the flag is saved before the replicas can vote. It usually blocks for a
 * few milliseconds, and gives up after 2 s. The writer thread must be running. */
void identity_save_first(const struct node_common *n, struct node_identity *io_id);
/* Saves the cluster's feature level in node.id if it has risen, so that older programs refuse the data directory.
 * Does nothing until the `made` flag has been saved. */
void identity_save_level(const struct node_common *n, uint8_t level, struct node_identity *io_id);
/* Enables checksums in the volume if the level in `id` keeps out the older programs that cannot read them.
 * identity_save_level calls it too. */
void identity_follow_level(const struct node_common *n, const struct node_identity *id);
