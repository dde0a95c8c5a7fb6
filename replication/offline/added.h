/* Supports the recovery of a cluster from a single node's store. That store may hold replicas of recently added
 * shards that its replica of the directory does not list yet. This module decides which of those replicas are kept.
 *
 * Guarantees: A replica that has any state is never removed. All removals are made in one commit.
 *
 * Threads: No volume may be running on the store. The call blocks until its commit is durable.
 *
 * Failures: A missing or damaged meta row yields ERR_CORRUPT. After any error, the store and *io_shards are
 * unchanged. */
#pragma once

#include "proto/base/kv.h"

/* Determines the highest shard number to keep when a cluster is recovered from the store `kv`. On entry, *io_shards
 * is the highest shard that is known to be in service. It is incremented for as long as the next shard's replica has
 * applied an entry, and is raised at least to the highest shard whose replica has any state. The replicas of higher
 * shards are marked for deletion, so that those shards can be created again later. */
MUST_CHECK enum err added_replicas_settle(struct kv *kv, uint32_t *io_shards);
