/* A transfer is a job that moves the files of a few shards between the cluster and a backup. The node that leads those
 * shards runs it if it can, so that the bytes do not pass through ctl. Otherwise ctl runs the same function itself.
 * All functions block. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/backup_transfer.pb-c.h"
#include "storage/backup/backup_connection.h"
#include "storage/backup/backup_set.h"

#define TRANSFER_CONTENT_BYTES_MAX ((size_t)192 * 1024) /* The most of an object that one answer can contain. */

/* What a job has done. TransferResult in proto/schema/backup_transfer.proto describes the numbers. */
struct transfer_done {
    struct backup_set files;
    struct buf gaps; /* An array of Pb__RangeGap. */
    uint64_t taken, rows, entries, bytes, broken;
};

/* The caller sets all members up to `done`, which begins zeroed. */
struct transfer {
    Pb__TransferJob job;
    const struct backup_set *like; /* Gives the backup's objects, and receives the progress. Its files are not used. */
    const char *dir;               /* The backup's path or URL. */
    uint64_t node;                 /* The node that is to run the job. 0 if none is known. */
    const char *staging;           /* On a node: the folder for downloaded files. */
    void *ctx;                     /* For the runner in ctl. */
    struct transfer_done done;
};

/* Runs a job in the calling process. */
typedef enum err (*transfer_runner)(const struct backup_connection *l, struct transfer *t, struct buf *why);

/* The job refers to the set's memory. */
void transfer_init(struct transfer *t, Pb__TransferJob__Kind kind, const struct backup_set *like, const char *dir);
void transfer_fini(struct transfer *t);
/* Frees its content, and leaves it empty. */
void transfer_done_fini(struct transfer_done *done);
/* `e` is an error of backup_pull_is_gap. ERR_NOMEM. */
MUST_CHECK enum err transfer_gap_add(struct transfer_done *done, uint32_t shard, enum err e);

static inline size_t transfer_gap_count(const struct transfer_done *done)
{
    return done->gaps.len / sizeof(Pb__RangeGap);
}

static inline Pb__RangeGap *transfer_gap_at(const struct transfer_done *done, size_t i)
{
    return (Pb__RangeGap *)(void *)done->gaps.base + i;
}

/* Returns a shard of the job, through which requests reach its node. */
struct shard_id transfer_shard(const Pb__TransferJob *job);

/* Delegates the job, or else runs it. `numbers` supplies the number of each attempt that stores files, and is NULL for
 * other jobs. ERR_STALE is returned without a second attempt. */
MUST_CHECK enum err transfer_dispatch(const struct backup_connection *l, struct transfer *t, transfer_runner run,
                                      struct backup_set *numbers, struct buf *why);

/* --- between ctl and a node --- */

/* Describes the job's backup in an empty set, whose objects lack only their bucket, URL and keys. ERR_INVAL. */
MUST_CHECK enum err transfer_set_init(const Pb__TransferJob *job, struct backup_set *out);
/* The result refers to t->done. ERR_NOMEM. */
MUST_CHECK enum err transfer_result_encode(const struct transfer *t, struct arena *arena, Pb__TransferResult *out);
/* Fills t->done. ERR_PROTOCOL: the node reports a file that the job was not to store. */
MUST_CHECK enum err transfer_result_accept(struct transfer *t, const Pb__TransferResult *result);
/* Appends the answer's data for a node that runs the job. ERR_PERM: the question is about another object than the
 * job's own, so that a compromised node can neither read nor replace other files. Errors of the bucket. */
MUST_CHECK enum err transfer_answer(const struct transfer *t, const Pb__TransferQuestion *q, struct buf *out,
                                    struct buf *why);
