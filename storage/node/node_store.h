/* This module opens a node's LMDB store and the volume on top of it, and checks that the store belongs to this node
 * and is complete.
 *
 * Guarantees: A store that records another cluster or node as its owner is refused. A store that records no owner,
 * as older programs left it, is marked as this node's in a durable commit.
 *
 * Threads: The thread that starts the node calls these functions before the writer thread runs. They block on disk
 * I/O.
 *
 * Failures: After any error the node must not start. If the volume later finds that the store's structure is
 * damaged, the process is stopped so that the other nodes take over. A node that is the cluster's only member logs
 * the damage instead, and keeps serving what it can. */
#pragma once

#include "storage/node/local/node_common.h"

struct cluster;
struct node_config;

/* Opens the LMDB file volume.mdb, and returns it in *out, wrapped in the checksumming layer kv_checked. The cluster
 * id, node id, data directory, clock and random source in `n` must be set. `level` is the feature level that the
 * file `node.id` records. Returns ERR_CORRUPT if the store belongs to another node or is damaged beyond repair.
 * Other errors are those of kv_lmdb_open. */
MUST_CHECK enum err node_store_open(const struct node_common *n, const struct node_config *cfg, uint8_t level,
                                    struct kv **out, struct buf *why);
/* Opens the volume, the replication layer that runs all of this node's replicas, on the store n->kv, which must be
 * set. The volume sends its messages through c->peers, which must outlive it. c->table must be set before the first
 * call to volume_turn. */
MUST_CHECK enum err node_store_volume(const struct node_common *n, const struct node_config *cfg, struct cluster *c,
                                      struct volume **out);
/* Checks that the store still contains the replicas that the node always keeps (node_common.replicas_always). Call
 * it only for a node that once had all of them. Returns ERR_CORRUPT if replicas are missing, because the Raft votes
 * that this node cast were lost with them. */
MUST_CHECK enum err node_store_whole(const struct node_common *n, struct buf *why);
