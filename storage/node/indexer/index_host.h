/* All that the indexer knows of its node. Tests put a shard in memory and a clock of their own behind it. */
#pragma once

#include "proto/base/clock.h"
#include "storage/mailbox/key.h"
#include "storage/node/indexer/throttle.h"

struct node_common;
struct node_config;

struct index_facts {
    struct throttle_load load;
    uint64_t disk_free_bytes;
    uint64_t store_free_bytes; /* The free pages in the store's file. */
    bool above_watermark;      /* the volume refuses mail */
};

struct index_host {
    bool enabled;
    struct u128 cluster;
    struct node_id self;
    const uint32_t *n_shards; /* see index_host_shards */
    const char *data_dir;
    uint64_t map_bytes;     /* the index's bound */
    uint64_t reserve_bytes; /* the volume's watermark */
    struct kv *volume;
    struct clock *clock;
    /* On the indexer's thread. */
    const void *ctx;
    void (*facts)(const void *ctx, struct index_facts *out);
    /* Of the shard's replica; another one after a copy has replaced it, or after it was emptied. ERR_NOTFOUND. */
    enum err (*prefix)(const void *ctx, struct shard_id shard, uint8_t out[STORE_PREFIX_BYTES]);
};

/* With the directory. It only grows. Any thread. */
static inline uint32_t index_host_shards(const struct index_host *h)
{
    return __atomic_load_n(h->n_shards, __ATOMIC_ACQUIRE);
}

/* n outlives what is returned. */
struct index_host index_host_of(const struct node_common *n, const struct node_config *cfg);
