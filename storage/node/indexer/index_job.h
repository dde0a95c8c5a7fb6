/* This module performs one step of an indexing job (job_queue.h). A step reads a snapshot of the mail store, and
 * decides how the index must change. The caller writes that change after it has ended the snapshot.
 *
 * Guarantees: The work of each step is bounded, and the mail store is never modified. If the index may not grow, a
 * segment that contains deleted mail is dropped instead of rewritten, so that the deleted words still disappear.
 *
 * Threads: Only the indexer thread may call these functions. They block on disk I/O.
 *
 * Failures: Errors of the mail store and the index are returned to the indexer, which retries the job later or
 * rebuilds a damaged index. Searches read any mail that the index does not cover. */
#pragma once

#include "storage/node/indexer/index_host.h"
#include "storage/node/indexer/job_queue.h"
#include "storage/text/indexing/text_index.h"

/* The context that is shared by all indexing steps that read one snapshot of the mail store. */
struct index_round {
    const struct index_host *host;
    struct job_queue *job_queue;
    struct kv *index;
    struct kv_txn *snapshot;
    /* The key prefix of each shard's replica, read before the snapshot began. */
    const uint8_t (*prefixes)[STORE_PREFIX_BYTES];
    uint64_t begun_ms;
    uint64_t end_ms;
    bool room; /* True if there is enough free space for the index to grow. */
};

/* A change to the full-text index that index_job_step has prepared. All zeros means that there is nothing to write. */
struct index_write {
    enum { INDEX_WRITE_NOTHING, INDEX_WRITE_CHANGE, INDEX_WRITE_DROP_ACCOUNT, INDEX_WRITE_DROP_REPLICA } what;
    struct text_change *change;
    struct text_owner owner;
};

/* Performs the next step of *io_job, and stores the resulting change to the index in *out. Sets *out_more to whether
 * the job has further steps. Returns any error from reading the mail store or the index. */
MUST_CHECK enum err index_job_step(const struct index_round *r, struct index_job *io_job, struct index_write *out,
                                   bool *out_more);
/* Writes the change `w` to the index, and frees w->change even if that fails. Returns ERR_FULL if the index has no
 * space, or another error of the index. */
MUST_CHECK enum err index_job_write(struct kv *index, const struct index_job *job, struct index_write *w);
