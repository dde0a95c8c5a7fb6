/* What all parts of a node use and nobody changes: it is filled while the node starts, before its threads run. */
#ifndef STORAGE_NODE_NODE_COMMON_H
#define STORAGE_NODE_NODE_COMMON_H

#include "proto/base/clock.h"
#include "proto/base/kv.h"
#include "proto/base/rng.h"
#include "replication/volume.h"
#include "storage/apply/entry.h"

#ifdef __cplusplus
extern "C" {
#endif

struct node_common {
    struct u128 cluster; /* its id */
    struct node_id self;
    uint32_t n_shards; /* account shards + the directory */
    struct clock *clock;
    struct rng *rng;
    struct kv *kv;
    struct volume *volume;
    char *data_dir;
    uint64_t started_ms;            /* monotonic */
    uint64_t undelete_retention_ms; /* of expunged messages; 0: they are not kept */
    struct entry_warnings warnings;
    uint64_t history_ms; /* bounds of each shard's traces */
    uint64_t history_bytes;
    uint64_t reserve_bytes;
    uint8_t level_known; /* the highest level of the cluster that this node may be asked to understand */
    bool self_started;   /* node_config.h */
};

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_NODE_COMMON_H */
