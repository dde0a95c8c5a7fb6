/* This module implements struct node_info (storage/method/node_info.h), the callbacks through which the methods
 * STATUS, MAP, SHARD, INDEX_*, BACKUP_HOLD and SCRUB query and control their node.
 *
 * Guarantees: The module keeps no state, so each callback returns what the underlying component currently reports.
 *
 * Threads: The reader threads and the readiness thread call the callbacks, which rely on the locks of the underlying
 * components.
 *
 * Failures: facts_info cannot fail. The callbacks return the errors of the underlying components. */
#pragma once

#include "storage/method/node_info.h"
#include "storage/node/cluster/cluster.h"
#include "storage/node/writer/writer.h"

struct indexer;
struct log_pins;
struct scrub;

struct facts {
    const struct node_common *node;
    const struct cluster *cluster;
    struct writer *writer;
    struct indexer *indexer;
    struct scrub *scrub;
    struct log_pins *log_pins;
};

/* Returns the node_info callbacks for this node. They point to `f`, which must outlive them. */
struct node_info facts_info(struct facts *f);
