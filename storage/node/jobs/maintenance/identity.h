/* This module saves two facts in the file `node.id` (node_dir.h) as soon as they change: that the store has its
 * initial replicas, and the cluster's feature level.
 *
 * Guarantees: Older versions of Pillarbox cannot read checksums. So the store gets checksums only after `node.id`
 * durably records a feature level that makes those versions refuse the data directory. The saved level never
 * decreases.
 *
 * Threads: The thread that starts the node calls these functions first, and later only the maintenance thread does.
 * They block on disk I/O.
 *
 * Failures: A failure to write `node.id` is logged, and leaves *io_id unchanged, so the next call retries. */
#pragma once

#include "storage/node/local/node_common.h"
#include "storage/node/local/node_dir.h"

/* Once the node's initial replicas are on disk, records that fact in the file `node.id` (the `made` flag). From then
 * on, a store without those replicas is treated as lost. Returns false if the replicas are not on disk yet. If
 * writing the file fails, the function logs the error and still returns true, and the next call retries the write. */
bool identity_save_made(const struct node_common *n, struct node_identity *io_id);
/* Waits until the node's initial replicas are on disk, and records that fact in the file `node.id` (the `made`
 * flag). Call it at startup before other nodes can reach this one, so that the flag is saved before the replicas can
 * vote. It usually blocks for a few milliseconds, and gives up after 2 s. The writer thread must be running. */
void identity_save_first(const struct node_common *n, struct node_identity *io_id);
/* Saves the cluster's feature level in the file `node.id` if the level has risen, so that older versions of
 * Pillarbox refuse the data directory. Does nothing until io_id->made is true, which means that the node's initial
 * replicas are on disk. */
void identity_save_level(const struct node_common *n, uint8_t level, struct node_identity *io_id);
/* Enables checksums in the store if id->level is high enough that older versions of Pillarbox, which cannot read
 * checksums, refuse the data directory. identity_save_level calls it too. */
void identity_follow_level(const struct node_common *n, const struct node_identity *id);
