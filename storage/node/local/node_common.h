/* This header defines the state that all components of a node share: its identity, its store and volume, and some of
 * its settings.
 *
 * Guarantees: The members of struct node_common are set while the node starts, and do not change afterwards. The
 * shard count that it points to only grows.
 *
 * Threads: Any thread may read the structure without a lock. The objects that it points to have their own threading
 * rules.
 *
 * Failures: No function can fail. */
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
    struct u128 cluster; /* The cluster's id. */
    struct node_id self;
    uint32_t *shard_count; /* Number of shards. Read it with node_n_shards. */
    /* This node always has an open replica of each shard whose number is below this value, even if the shard is not
     * placed on this node. While the cluster's feature level is below LEVEL_GROWTH, that covers every shard, because
     * older versions of Pillarbox expect all shards in the store. */
    uint32_t replicas_always;
    struct clock *clock;
    struct rng *rng;
    struct kv *kv;
    struct volume *volume;
    struct process_table *processes;
    /* The leases that this node has granted for sessions which frontends proxy to an account's old server
     * (storage/method/proxy_table.h). */
    struct proxy_table *proxies;
    /* The cache and downloader for archived attachments. NULL if no archive is configured. */
    struct cold_reads *cold_reads;
    struct archive_orders *archive_orders; /* Requests to the archiver. NULL if no archive is configured. */
    struct node_origin *origin;
    /* The timestamp that identifies this start of the node, as node_dir_start returned it. */
    uint64_t start_stamp_ms;
    char *data_dir;
    uint64_t started_ms; /* When the node started, on the monotonic clock. */
    /* How long expunged messages can be restored. 0 means that they are not kept. */
    uint64_t undelete_retention_ms;
    struct entry_warnings warnings;
    uint64_t history_ms;       /* How long each shard keeps its mail traces. */
    uint64_t history_bytes;    /* Maximum size of each shard's mail traces. */
    uint64_t audit_ms;         /* How long stored audit lines are kept. */
    uint64_t audit_bytes;      /* Maximum size of each tenant's stored audit lines. */
    struct activity *activity; /* Statistics of the last hour's reads, writes and mail. */
    uint64_t reserve_bytes;
    bool text_index;     /* True if the node keeps a full-text index. */
    uint8_t level_known; /* The highest cluster feature level that this node agrees to support. */
    /* True if the cluster was created automatically rather than by an operator (node_config.self_started). */
    bool self_started;
};

/* Returns the number of shards, including the directory shard. The number can grow at any moment and never shrinks,
 * so an array indexed by shard needs SHARDS_MAX + 1 elements (allocate it with mem_sparse). Any thread may call it. */
static inline uint32_t node_n_shards(const struct node_common *n)
{
    return __atomic_load_n(n->shard_count, __ATOMIC_ACQUIRE);
}

/* Raises the shard count to account_shards plus the directory shard, unless it is already that high or
 * account_shards exceeds SHARDS_MAX. Only one thread at a time may call it. */
static inline void node_shards_grow(const struct node_common *n, uint32_t account_shards)
{
    if (account_shards >= node_n_shards(n) && account_shards <= SHARDS_MAX) {
        __atomic_store_n(n->shard_count, account_shards + 1, __ATOMIC_RELEASE);
    }
}
