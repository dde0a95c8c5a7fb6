/* For the recovery of a cluster from one node's store: the replicas of shards that were added lately, which the node's
 * replica of the directory may not know. Nobody serves from the store. */
#pragma once

#include "proto/base/kv.h"

/* Raises *io_shards, the highest shard that is known to serve, over the replicas that follow it, and to the highest one
 * that has any state. The replicas above that are deleted: their numbers will be founded anew. */
MUST_CHECK enum err added_replicas_settle(struct kv *kv, uint32_t *io_shards);
