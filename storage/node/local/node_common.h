/* What all components of a node use and nobody changes: it is filled while the node starts, before its threads run. */
#pragma once

#include "proto/base/clock.h"
#include "proto/base/kv.h"
#include "proto/base/rng.h"
#include "proto/cluster/node_origin.h"
#include "replication/volume.h"
#include "storage/apply/context/entry.h"

struct activity;
struct archive_orders;
struct cold_reads;
struct process_table;
struct proxy_table;

struct node_common {
    struct u128 cluster; /* its id */
    struct node_id self;
    uint32_t *shard_count; /* see node_n_shards */
    /* So many replicas, from the directory's on, are open whether the node holds them or not. Below LEVEL_GROWTH that
     * is all, since an older program expects them in the store. */
    uint32_t replicas_always;
    struct clock *clock;
    struct rng *rng;
    struct kv *kv;
    struct volume *volume;
    struct process_table *processes;
    struct proxy_table *proxies;   /* storage/method/proxy_table.h */
    struct cold_reads *cold_reads; /* these two are NULL without an archive */
    struct archive_orders *archive_orders;
    struct node_origin *origin;
    uint64_t start_stamp_ms; /* The result of node_dir_start. */
    char *data_dir;
    uint64_t started_ms;            /* monotonic */
    uint64_t undelete_retention_ms; /* of expunged messages; 0: they are not kept */
    struct entry_warnings warnings;
    uint64_t history_ms; /* bounds of each shard's traces */
    uint64_t history_bytes;
    uint64_t audit_ms; /* bounds of the stored audit lines */
    uint64_t audit_bytes;
    struct activity *activity; /* of the last hour */
    uint64_t reserve_bytes;
    bool text_index;     /* The node keeps a full-text index. */
    uint8_t level_known; /* the highest level of the cluster that this node may be asked to understand */
    bool self_started;   /* node_config.h */
};

/* Account shards + the directory. It only grows, at any moment. Any thread. So an array by shard has room for
 * SHARDS_MAX + 1 (mem_sparse). */
static inline uint32_t node_n_shards(const struct node_common *n)
{
    return __atomic_load_n(n->shard_count, __ATOMIC_ACQUIRE);
}

/* The cluster has at least this many account shards. One thread at a time. */
static inline void node_shards_grow(const struct node_common *n, uint32_t account_shards)
{
    if (account_shards >= node_n_shards(n) && account_shards <= SHARDS_MAX) {
        __atomic_store_n(n->shard_count, account_shards + 1, __ATOMIC_RELEASE);
    }
}
