/* Merges a chain's small log files beside its increments. The nodes store the longer ranges again from their
 * replication logs, so nothing is downloaded. A later manifest lists the results (encrypted_run_commit_merge). */
#pragma once

#include "storage/backup/backup_connection.h"
#include "storage/backup/encrypted/manifest.h"

/* All zero is an empty one. */
struct log_merge {
    size_t level;
    struct backup_set merged;
};

void log_merge_fini(struct log_merge *m);
/* Returns whether enough increments have followed the last merge. */
bool log_merge_is_due(const struct manifest_head *newest);
/* Stores the merged files for the increments up to this manifest. `o` must have a run id of its own. Logs that no node
 * has any more stay as they are. It blocks. ERR_CORRUPT: a log that stays is missing. Errors of the bucket. */
MUST_CHECK enum err log_merge_prepare(const struct backup_connection *l, const struct backup_objects *o,
                                      const struct manifest_name *newest, struct log_merge *out, struct buf *why);
