/* This module detects that the node is running on an older copy of its data directory, such as a restored disk
 * snapshot. Such a node has forgotten votes and log entries, so the module makes its replicas abstain from elections
 * until they have caught up. A rollback is revealed by stamps, which are increasing numbers that nodes save and send
 * to each other (stamps.h). The module keeps them in memory and in the file `node.stamps`.
 *
 * Guarantees: A new stamp is sent to peers only after it has been flushed to the file. When the header of a batch of
 * Raft messages reveals a rollback, the replicas begin to abstain before they receive those messages.
 *
 * Threads: A mutex protects the stamps, so any thread may write or process a batch's header. Only one thread at a
 * time may call rollback_save, which blocks on disk I/O.
 *
 * Failures: A failure to write the file is logged, and the old stamp stays in use. If the file is missing or
 * damaged, a rollback that happened before the node's current start cannot be detected. */
#pragma once

#include "storage/node/cluster/stamps.h"
#include "storage/node/local/node_common.h"

struct rollback;

/* Creates the detector for a rollback of the data directory to an older copy, and loads the file `node.stamps`. A
 * damaged file is logged and treated as missing. Returns ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err rollback_new(const struct node_common *n, struct rollback **out);
void rollback_free(struct rollback *r);

/* Writes the rollback-detection header (stamps.h) for a batch of Raft messages to the node `to`. Any thread may call
 * it. */
void rollback_head_put(struct rollback *r, struct node_id to, uint8_t out[STAMPS_HEAD_BYTES]);
/* Processes the rollback-detection header (stamps.h) of a batch of Raft messages from the node `from`. If the header
 * shows that this node's data directory was rolled back to an older copy, this node's replicas abstain from
 * elections. Call it before the batch's messages are processed. Any thread may call it. */
void rollback_head_take(struct rollback *r, struct node_id from, const uint8_t head[STAMPS_HEAD_BYTES]);

/* Writes this node's next stamp (the increasing number that reveals a rollback of the data directory) to the file
 * `node.stamps`. Does nothing if no peer has ever been heard from. Only one thread at a time may call it. */
void rollback_save(struct rollback *r);
