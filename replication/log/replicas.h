/* Reads and writes the volume's own rows that keep track of its replicas (key.h, replica number 0): the next free
 * replica number, the replica number of each shard, a second copy of each replica's term and vote, and the garbage
 * marks. The rows of a replica that is marked as garbage are to be deleted.
 *
 * Guarantees: The rows are written in the caller's transaction, so a shard's replica can be replaced and the old
 * replica marked as garbage in one atomic commit.
 *
 * Threads: The functions have no state, and run on the thread of the transaction.
 *
 * Failures: A malformed row yields ERR_CORRUPT. Errors of the store are passed on. */
#pragma once

#include "proto/base/id.h"
#include "proto/base/kv.h"

/* Writes the store's header row (the volume row), which holds the format version and the next free replica number,
 * `next`. */
MUST_CHECK enum err replicas_next_put(struct kv_txn *t, uint32_t next);
/* Decodes the next free replica number from the row that replicas_next_put wrote. Returns ERR_CORRUPT if the row's
 * size or checksum is wrong, and ERR_UNSUPPORTED if it has another format version. */
MUST_CHECK enum err replicas_next_decode(struct slice row, uint32_t *out_next);

MUST_CHECK enum err replicas_shard_put(struct kv_txn *t, struct shard_id shard, uint32_t replica);
/* Looks up the replica number of `shard`. Returns ERR_NOTFOUND if the volume has no replica of the shard, and
 * ERR_CORRUPT if the row is damaged. */
MUST_CHECK enum err replicas_shard_get(struct kv_txn *t, struct shard_id shard, uint32_t *out_replica);

/* Writes a second copy of the term and vote of the shard's replica, at a key far from the meta row that holds the
 * first copy. This keeps a replica that has lost its meta row from voting twice in one term. */
MUST_CHECK enum err replicas_vote_put(struct kv_txn *t, struct shard_id shard, uint64_t term, uint64_t vote);
/* Reads the second copy of the term and vote of the shard's replica. Sets both to 0 if there is no such copy.
 * Returns ERR_CORRUPT if the row is damaged. */
MUST_CHECK enum err replicas_vote_get(struct kv_txn *t, struct shard_id shard, uint64_t *out_term, uint64_t *out_vote);

/* Marks `replica` as garbage, so that its rows are deleted in the background. */
MUST_CHECK enum err replicas_garbage_put(struct kv_txn *t, uint32_t replica);
/* Marks `replica`, which is receiving a copy of `shard`, as garbage, so that its rows are deleted if the copy never
 * completes. `resumable` says whether a later copy may continue from those rows. */
MUST_CHECK enum err replicas_copy_put(struct kv_txn *t, uint32_t replica, struct shard_id shard, bool resumable);
/* Decodes the shard from `row`, the value of a row that marks a replica for deletion. Returns false if the row was
 * not written by replicas_copy_put, and so names no shard. */
bool replicas_copy_shard(struct slice row, struct shard_id *out);
/* Sets *out_replica to the newest replica that holds a resumable, unfinished copy of `shard`, or to 0 if there is
 * none. */
MUST_CHECK enum err replicas_resumable_get(struct kv_txn *t, struct shard_id shard, uint32_t *out_replica);
/* Removes the row that marks `replica` for deletion. Returns ERR_NOTFOUND if there is no such row. */
MUST_CHECK enum err replicas_garbage_del(struct kv_txn *t, uint32_t replica);
