/* Opens the store of a node, and checks that it belongs to this node and is complete. */
#ifndef STORAGE_NODE_NODE_STORE_H
#define STORAGE_NODE_NODE_STORE_H

#include "storage/node/node_common.h"

#ifdef __cplusplus
extern "C" {
#endif

struct node_config;
struct peers;

/* Of n, the identity, the directory, the clock and the random source are there; for the volume, also kv. ERR_CORRUPT:
 * the store is another node's; otherwise as kv_lmdb_open. */
MUST_CHECK enum err node_store_open(const struct node_common *n, const struct node_config *cfg, struct kv **out,
                                    struct buf *why);
/* The volume sends to the peers, which outlive it. */
MUST_CHECK enum err node_store_volume(const struct node_common *n, const struct node_config *cfg, struct peers *peers,
                                      struct volume **out);
/* For a node that had all its replicas. ERR_CORRUPT: some are gone, and with them the votes that it gave. */
MUST_CHECK enum err node_store_whole(const struct node_common *n, struct buf *why);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_NODE_STORE_H */
