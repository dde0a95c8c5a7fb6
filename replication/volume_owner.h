/* Reads and writes the row (0 'I') that records which cluster and node own a volume. storage/node writes the row
 * once, before the volume has replicas or at the first start of a version that knows the row, and compares it at
 * every start.
 *
 * Guarantees: The row has a version and a crc32c, which are verified when it is read.
 *
 * Threads: The functions have no state, and run on the thread of the caller's transaction.
 *
 * Failures: A damaged row yields ERR_CORRUPT. Errors of the store are passed on. */
#pragma once

#include "proto/base/id.h"
#include "proto/base/kv.h"

struct volume_owner {
    struct u128 cluster;
    struct node_id node;
};

/* Reads the ids of the cluster and node to which the store belongs. Returns ERR_NOTFOUND if none are recorded, and
 * ERR_CORRUPT if the row is damaged. */
MUST_CHECK enum err volume_owner_get(struct kv_txn *t, struct volume_owner *out);
MUST_CHECK enum err volume_owner_put(struct kv_txn *t, const struct volume_owner *o);
/* Decodes `row`, which records the cluster and node to which the store belongs. Returns ERR_CORRUPT if its length,
 * checksum, version or node id is invalid. */
MUST_CHECK enum err volume_owner_decode(struct slice row, struct volume_owner *out);

/* Sets *out to the number of shards that have a replica in the store. */
MUST_CHECK enum err volume_replicas_stored(struct kv_txn *t, uint32_t *out);
