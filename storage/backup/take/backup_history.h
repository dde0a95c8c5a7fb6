/* Finds out whether a shard still has the history that its files have. Index and term do not prove that: a cluster that
 * is put back to an older copy of its data directories uses the same ones again, for other entries. */
#pragma once

#include "storage/backup/take/backup_replicas.h"

/* ERR_STALE, without a reason: the last entry that an earlier run has saved is another one now. OK also if `reader`
 * does not find it. Errors of the connection and of the bucket. */
MUST_CHECK enum err backup_history_check(const struct backup_pull *p, backup_log_reader reader);
/* The same for the last entry of this file. */
MUST_CHECK enum err backup_history_check_file(const struct backup_pull *p, const struct backup_entry *tip,
                                              backup_log_reader reader);
