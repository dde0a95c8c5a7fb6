/* What the methods STATUS, MAP, SHARD, INDEX_*, BACKUP_HOLD and SCRUB ask their node (storage/method/node_info.h). */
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

/* f must outlive what is returned. */
struct node_info facts_info(struct facts *f);
