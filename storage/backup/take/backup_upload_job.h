/* Runs the transfers that store files (storage/backup/backup_transfer.h), in ctl or on a node. */
#pragma once

#include "storage/backup/backup_transfer.h"

/* A transfer_runner for the kinds LOGS and BASE. A range of a log is left out if its shard does not answer or no
 * longer has it. ERR_STALE, without a reason: the copy of a shard has broken off. Other errors are those of the bucket,
 * and for BASE those of the connection. */
MUST_CHECK enum err backup_upload_job_run(const struct backup_connection *l, struct transfer *t, struct buf *why);
