/* Lets readers see the store's commits that LMDB itself has not committed yet. Such a commit is called hidden: LMDB
 * has it only in the writer's open transaction (lmdb_txn.c). It is called published once that transaction commits.
 * This module keeps a copy of the hidden changes in the payload format of the write-ahead log (wal.h). A reader that
 * needs them overlays them on its LMDB snapshot (overlay.h). The writer only appends. Readers sort the new changes,
 * so commits that nobody reads are never indexed.
 *
 * Guarantees: A transaction from hidden_begin sees every commit that was completed before the call, and its view
 * never changes. At most 8 MiB and 32,768 changes are hidden at a time.
 *
 * Threads: Any thread may call hidden_begin. All other functions are for the writer's thread. The writer never waits
 * while a reader sorts.
 *
 * Failures: If hidden_prepare fails, the writer must publish the commit instead of hiding it. A crash loses
 * everything here; durability comes from the write-ahead log. */
#pragma once

#include <pthread.h>

#include "proto/base/kv.h"

struct hidden_log;

struct hidden {
    /* Only the writer's thread uses `commits`, `changes_n`, `log` and `spare`. `commits` counts the store's commits
     * that LMDB itself has not committed yet, and `changes_n` counts their puts and deletes. */
    uint64_t commits;
    size_t changes_n;
    /* Buffer with the changes of the store's commits that LMDB itself has not committed yet. */
    struct hidden_log *log;
    /* An earlier buffer, whose changes LMDB has since committed. Readers may still be using it. */
    struct hidden_log *spare;

    pthread_mutex_t mutex;
    /* The buffer that new readers use: the member `log` if it contains a commit, otherwise NULL. Protected by
     * `mutex`. */
    struct hidden_log *shown;
};

void hidden_init(struct hidden *h);
/* Frees the buffers. All read transactions must have ended. */
void hidden_fini(struct hidden *h);

/* --- the writer --- */

/* Copies the next commit's `payload`, which has `changes_n` changes, without making it visible to readers. `state`
 * is the id of the last transaction that LMDB committed. Returns false if a size limit is reached or there is not
 * enough memory; the caller must then commit LMDB's transaction now instead of leaving it open. */
MUST_CHECK bool hidden_prepare(struct hidden *h, uint64_t state, struct slice payload, size_t changes_n);
/* Makes the commit that was last passed to hidden_prepare visible to readers. */
void hidden_commit(struct hidden *h);
/* Returns the concatenated WAL payloads, in commit order, of all the store's commits that LMDB itself has not
 * committed yet. */
struct slice hidden_payloads(const struct hidden *h);
/* Discards the changes that were kept for readers while LMDB's write transaction was open. Call it after LMDB has
 * committed that transaction. */
void hidden_clear(struct hidden *h);

/* --- any thread --- */

struct hidden_snapshots {
    struct kv *kv;
    /* Begins an LMDB read transaction, and stores its transaction id in *out_state. */
    enum err (*begin)(struct kv *kv, struct kv_txn **out, uint64_t *out_state);
};
/* Begins a read transaction that sees all of the store's commits completed before the call, including those that
 * LMDB itself has not committed yet. Returns any error of `of->begin`, or ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err hidden_begin(struct hidden *h, const struct hidden_snapshots *of, struct kv_txn **out);
