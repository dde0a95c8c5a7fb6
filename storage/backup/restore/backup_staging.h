/* Before a standby site empties a shard, a node downloads the shard's new full backup into its data directory. The
 * site can then finish loading the shard even if the bucket is lost. Each download is a plain backup with one file, in
 * a folder that is named after its shard. All functions block. */
#pragma once

#include "storage/backup/backup_transfer.h"

/* A transfer_runner for the kind STAGE. It does nothing if the download is there already. ERR_FULL: the download
 * would take more than half of the free space. Errors of the bucket. */
MUST_CHECK enum err backup_stage_job_run(const struct backup_connection *l, struct transfer *t, struct buf *why);
/* A transfer_runner for the kind DROP. */
MUST_CHECK enum err backup_drop_job_run(const struct backup_connection *l, struct transfer *t, struct buf *why);

/* Fills an empty set with the download whose backup_entry_id is `id`, and sets `dir` to its folder. ERR_NOTFOUND. */
MUST_CHECK enum err backup_staged_load(const char *staging, struct shard_id shard, uint64_t id,
                                       char dir[BACKUP_PATH_BYTES_MAX], struct backup_set *out, struct buf *why);
/* Tries to delete a download. */
void backup_staged_remove(const char *dir);
