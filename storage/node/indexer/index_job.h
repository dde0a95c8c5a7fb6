/* One step of a job (job_queue.h). A step reads a snapshot of the volume and decides; what it has decided is written
 * after the snapshot has ended. The indexer's thread only. */
#pragma once

#include "storage/node/indexer/index_host.h"
#include "storage/node/indexer/job_queue.h"
#include "storage/text/indexing/text_index.h"

/* Shared by the steps of one snapshot. */
struct index_round {
    const struct index_host *host;
    struct job_queue *job_queue;
    struct kv *index;
    struct kv_txn *snapshot;
    const uint8_t (*prefixes)[STORE_PREFIX_BYTES]; /* of each shard, from before the snapshot */
    uint64_t begun_ms;
    uint64_t end_ms;
    bool room; /* the index may grow */
};

/* What is to be written. All zero: nothing. */
struct index_write {
    enum { INDEX_WRITE_NOTHING, INDEX_WRITE_CHANGE, INDEX_WRITE_DROP_ACCOUNT, INDEX_WRITE_DROP_REPLICA } what;
    struct text_change *change;
    struct text_owner owner;
};

/* Moves the job on. *out_more: it has further steps. Errors of the two stores. */
MUST_CHECK enum err index_job_step(const struct index_round *r, struct index_job *io_job, struct index_write *out,
                                   bool *out_more);
/* Carries the write out and frees its change. ERR_FULL; other errors of the index. */
MUST_CHECK enum err index_job_write(struct kv *index, const struct index_job *job, struct index_write *w);
