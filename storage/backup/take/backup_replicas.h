/* Reads a shard's log entries from its replicas. A node that has received a replica as a copy can lead the shard with
 * an empty log, while its followers still have the entries that a backup needs. */
#pragma once

#include "proto/schema/backup_read.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "storage/backup/take/backup_pull.h"

/* Replaces the content of `attach` with the requested entries. In *out, `last`, `last_term` and `wall_ms` are always
 * those of the leader. ERR_NOTFOUND: the entries are not there. ERR_STALE: the log is of another history. Errors of
 * the connection are passed on. */
typedef enum err (*backup_log_reader)(const struct backup_pull *p, const Pb__ReadBackupLog *request,
                                      Pb__ReadBackupLogResult *out, struct buf *attach);

/* A backup_log_reader that asks the leader. ERR_CORRUPT: an entry is damaged there. */
MUST_CHECK enum err backup_leader_log_read(const struct backup_pull *p, const Pb__ReadBackupLog *request,
                                           Pb__ReadBackupLogResult *out, struct buf *attach);
/* A backup_log_reader that asks each follower that is up, until one has the entries. It waits up to three seconds for
 * a follower that cannot be reached, or that has not applied them yet. */
MUST_CHECK enum err backup_follower_log_read(const struct backup_pull *p, const Pb__ReadBackupLog *request,
                                             Pb__ReadBackupLogResult *out, struct buf *attach);
