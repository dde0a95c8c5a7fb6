/* This module sends the outboxes of the shards that this node leads to the directory (storage/outbox). An outbox
 * holds rows, such as audit lines, that a shard has produced and the directory stores. The module also deletes old
 * rows from the outboxes and from the directory.
 *
 * Guarantees: A row stays in its outbox for at least ten minutes. It is then sent a second time, and is deleted only
 * after the directory has committed it.
 *
 * Threads: Only the housekeeper thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: After an error, the rows stay in the outbox and are sent at a later tick. A new leader sends the whole
 * outbox again. A damaged outbox is skipped until it is repaired. */
#pragma once

#include "storage/node/jobs/worker.h"
#include "storage/outbox/outbox.h"

/* Records how much of one shard's outboxes has been sent in the current Raft term. An outbox holds rows, such as
 * audit lines, that the shard must send to the directory shard. Initialize it to all zeros. */
struct outbox_sent {
    uint64_t term;
    uint64_t positions[OUTBOX_KINDS]; /* The position of the next row to send, for each kind of outbox. */
};

/* Sends the new rows in each shard's outboxes (rows for the directory shard, such as audit lines) to the directory
 * shard, and deletes old rows. `sent` is an array indexed by shard. Returns early if the atomic flag *stop is set. */
void outbox_collect_tick(const struct worker *by, struct outbox_sent *sent, const bool *stop);
