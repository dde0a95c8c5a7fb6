/* Sends a shard's rows and entries to its leader, as the steps ROWS to LOADED of OpRestore. They are cut into the same
 * pages on every run, so pages that the shard has taken are left out, and two runs at once send the same. */
#pragma once

#include "storage/backup/backup_transfer.h"
#include "storage/backup/restore/backup_load.h"
#include "storage/backup/restore/backup_shard.h"

#define BACKUP_PAGE_BYTES ((size_t)192 * 1024)

struct backup_upload {
    const struct backup_load_config *cfg;
    const struct backup_connection *connection;
    struct shard_id shard;
    uint64_t node; /* The shard's leader, which reads an encrypted backup's files itself. 0 if it is not known. */
    uint64_t attempt;
    uint64_t taken; /* bytes that the shard has */
    struct buf *why;
    /* What was read, whether it had to be sent or not. */
    uint64_t rows, entries, bytes, broken;
};

/* From the backup's files, up to in->cuts. A shard that the backup's cluster did not have stays empty. */
MUST_CHECK enum err backup_upload_files(struct backup_upload *u, const struct backup_input *in);
/* From a shard that is restored in this process. */
MUST_CHECK enum err backup_upload_shard(struct backup_upload *u, struct backup_shard *from);

/* For a standby site, whose input does not end. The directory's rows go into its shadow. */
MUST_CHECK enum err backup_upload_full(struct backup_upload *u, const struct backup_input *in,
                                       const struct backup_entry *full);
/* The entries of these logs that lie above `after`, up to `last`. They follow all that the shard has taken. */
MUST_CHECK enum err backup_upload_logs(struct backup_upload *u, const struct backup_input *in,
                                       const struct backup_set *logs, uint64_t after, uint64_t last);

/* A transfer_runner for the kind LOAD, on a node. */
MUST_CHECK enum err backup_load_job_run(const struct backup_connection *l, struct transfer *t, struct buf *why);
/* Describes the shard's position in a job's `load`. */
void backup_upload_describe(const struct backup_upload *u, Pb__TransferLoad *out);
/* Adds what a job has done. */
void backup_upload_count(struct backup_upload *u, const struct transfer_done *done);
