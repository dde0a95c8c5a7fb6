/* The volume's own rows that number its replicas (key.h, replica number 0): the next number, which replica is a
 * shard's, and which replicas are garbage, whose rows are to be deleted. */
#pragma once

#include "proto/base/id.h"
#include "proto/base/kv.h"

/* The volume row: format version and next replica number. */
MUST_CHECK enum err replicas_next_put(struct kv_txn *t, uint32_t next);
/* ERR_CORRUPT, ERR_UNSUPPORTED: of another version. */
MUST_CHECK enum err replicas_next_decode(struct slice row, uint32_t *out_next);

MUST_CHECK enum err replicas_shard_put(struct kv_txn *t, struct shard_id shard, uint32_t replica);
/* ERR_NOTFOUND: the shard has none here. ERR_CORRUPT. */
MUST_CHECK enum err replicas_shard_get(struct kv_txn *t, struct shard_id shard, uint32_t *out_replica);

/* Term and vote of the shard's replica, far from its meta row: a replica that has lost that row must not vote twice. */
MUST_CHECK enum err replicas_vote_put(struct kv_txn *t, struct shard_id shard, uint64_t term, uint64_t vote);
/* Both 0: there is none. ERR_CORRUPT. */
MUST_CHECK enum err replicas_vote_get(struct kv_txn *t, struct shard_id shard, uint64_t *out_term, uint64_t *out_vote);

MUST_CHECK enum err replicas_garbage_put(struct kv_txn *t, uint32_t replica);
/* The same for one that a copy of the shard is written to. resumable: another copy may go on from its rows. */
MUST_CHECK enum err replicas_copy_put(struct kv_txn *t, uint32_t replica, struct shard_id shard, bool resumable);
/* The shard that the value of a garbage row names. False: none. */
bool replicas_copy_shard(struct slice row, struct shard_id *out);
/* The newest resumable one of the shard; 0: none. */
MUST_CHECK enum err replicas_resumable_get(struct kv_txn *t, struct shard_id shard, uint32_t *out_replica);
/* ERR_NOTFOUND. */
MUST_CHECK enum err replicas_garbage_del(struct kv_txn *t, uint32_t replica);
