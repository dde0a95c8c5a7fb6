/* Opens the store of a node, and checks that it belongs to this node and is complete. */
#pragma once

#include "storage/node/local/node_common.h"

struct cluster;
struct node_config;

/* Of n, the identity, the directory, the clock and the random source are there; for the volume, also kv. `level` is
 * that of node.id. The store is a kv_checked. ERR_CORRUPT: it is another node's; otherwise as kv_lmdb_open. */
MUST_CHECK enum err node_store_open(const struct node_common *n, const struct node_config *cfg, uint8_t level,
                                    struct kv **out, struct buf *why);
/* The volume sends to the cluster's peers, which outlive it. The cluster has its table before the first turn. */
MUST_CHECK enum err node_store_volume(const struct node_common *n, const struct node_config *cfg, struct cluster *c,
                                      struct volume **out);
/* For a node that had all its replicas. ERR_CORRUPT: some are gone, and with them the votes that it gave. */
MUST_CHECK enum err node_store_whole(const struct node_common *n, struct buf *why);
