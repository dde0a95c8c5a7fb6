/* This header defines everything that the indexer needs from its node. Tests implement it with an in-memory shard
 * and their own clock.
 *
 * Guarantees: The indexer only reads the mail store through this interface. The number of shards only grows.
 *
 * Threads: The callbacks run on the indexer thread. Any thread may call index_host_shards.
 *
 * Failures: Only the `prefix` callback can fail, when the node has no replica of the shard. */
#pragma once

#include "proto/base/clock.h"
#include "storage/mailbox/key.h"
#include "storage/node/indexer/throttle.h"

struct node_common;
struct node_config;

struct index_facts {
    struct throttle_load load;
    uint64_t disk_free_bytes;
    uint64_t store_free_bytes; /* Size of the free pages inside the store's file. */
    bool above_watermark;      /* True if the node refuses new mail because its disk is nearly full. */
};

struct index_host {
    bool enabled;
    struct u128 cluster;
    struct node_id self;
    const uint32_t *n_shards; /* Number of shards. Read it with index_host_shards. */
    const char *data_dir;
    uint64_t map_bytes;     /* Maximum size of the index file. */
    uint64_t reserve_bytes; /* The node refuses new mail when less than this many bytes are free. */
    struct kv *volume;
    struct clock *clock;
    /* The first argument of the two callbacks below, which run on the indexer thread. */
    const void *ctx;
    void (*facts)(const void *ctx, struct index_facts *out);
    /* Returns in `out` the key prefix under which the shard's replica is stored. The prefix changes when the replica
     * is emptied, or is replaced by a full copy from another node. Returns ERR_NOTFOUND if the node has no replica
     * of the shard. */
    enum err (*prefix)(const void *ctx, struct shard_id shard, uint8_t out[STORE_PREFIX_BYTES]);
};

/* Returns the number of shards, including the directory shard. The number only grows. Any thread may call it. */
static inline uint32_t index_host_shards(const struct index_host *h)
{
    return __atomic_load_n(h->n_shards, __ATOMIC_ACQUIRE);
}

/* Returns the indexer's interface to a real node. The result points to `n`, which must outlive it. */
struct index_host index_host_of(const struct node_common *n, const struct node_config *cfg);
