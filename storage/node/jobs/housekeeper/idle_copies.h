/* This module protects interrupted COPY commands in clusters below LEVEL_COPY_STEPS. At those levels, an OpPurge
 * undoes a COPY that a crash interrupted, even though users have already seen its messages
 * (storage/apply/copy/copy_record.h). So before a purge, the leader completes each such copy with a final step that
 * copies no messages.
 *
 * Guarantees: Nodes of every level apply that final step in the same way.
 *
 * Threads: Only the housekeeper thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: After an error, the caller must postpone the purge. A lasting refusal, such as a full disk or a frozen
 * account, is not reported as an error, so the purge proceeds and may undo that copy. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Completes the shard's interrupted IMAP COPY commands, which an OpPurge would otherwise undo. Call it before each
 * OpPurge, and postpone the purge if it fails. Does nothing if the cluster's feature level is LEVEL_COPY_STEPS or
 * higher. */
MUST_CHECK enum err idle_copies_complete(const struct worker *by, struct shard_id shard);
