/* What the methods STATUS, MAP, SHARD, INDEX_*, BACKUP_HOLD and SCRUB ask their node. storage/node provides the
 * functions in every read context. Called from reader threads. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/id.h"
#include "proto/base/kv.h"
#include "proto/schema/damage.pb-c.h"
#include "proto/schema/read.pb-c.h"

struct volume_damage;

struct node_shard_info {
    bool leads;
    uint64_t term; /* the latest that this node has seen, of any leader; 0: no replica is here */
    uint64_t applied;
    uint64_t last_index;
    uint8_t prefix[5]; /* of its state, to count accounts and messages */
    bool here;         /* a replica is on this node: prefix is valid */
};

#define NODE_GROUP_SERVERS_MAX 16

/* The group of a shard that this node leads, as it was within the last second. */
struct node_group_info {
    uint64_t term, log_first, log_last;
    struct node_id leader;
    bool settled;  /* as the node table wants it, all caught up */
    bool planning; /* of the directory: the planner has further moves */
    size_t n;
    struct {
        struct node_id node;
        bool voter;
        bool down;
        uint64_t behind; /* entries that its log lacks */
    } servers[NODE_GROUP_SERVERS_MAX];
};

struct node_facts {
    struct node_id id;
    struct u128 cluster_id;
    uint64_t uptime_ms;
    uint64_t wall_ms;
    uint64_t reserve_bytes;
    uint64_t copy_bytes; /* sent of copies */
    bool read_only;      /* above the watermark */
    bool logs_cut;       /* they are trimmed for lack of space */
    uint32_t shards;     /* account shards; numbers 0..shards exist */
    uint8_t level;       /* that its program may be asked to understand (proto/cluster/level.h) */
    bool self_started;   /* storage/node/local/node_config.h */
    uint64_t undelete_retention_ms;
};

struct node_index_info {
    Pb__IndexState state;
    bool building; /* work is left that index_build has asked for */
    /* Of that work. ERR_STALE: none was asked for since the node started. ERR_NONEMPTY: some of it has failed. */
    enum err outcome;
};

struct node_info {
    void *ctx;
    void (*facts)(void *ctx, struct node_facts *out);
    void (*shard)(void *ctx, struct shard_id shard, struct node_shard_info *out);
    /* Which node leads a shard, 0 = unknown. */
    struct node_id (*leader)(void *ctx, struct shard_id shard);
    /* false: it does not lead the shard, or has not looked at it yet. */
    bool (*group)(void *ctx, struct shard_id shard, struct node_group_info *out);
    /* Parts of a map, in the arena; NULL: there is no cluster. `states`: those of all members, and clock_ms. `changes`:
     * the answer to ReadMap.since. `tables`: as dir_tables_map, from the node's own tables; ERR_STALE if they are no
     * later than the index `after`. */
    enum err (*states)(void *ctx, struct arena *arena, Pb__ReadMapResult *out);
    enum err (*changes)(void *ctx, const Pb__MapSince *since, struct arena *arena, Pb__ReadMapResult *out);
    enum err (*tables)(void *ctx, uint64_t after, Pb__TableKind last, struct arena *arena, Pb__ReadMapResult *out);
    /* The node's full-text index; both may be NULL. Account 0: all accounts. */
    void (*index)(void *ctx, struct node_index_info *out);
    enum err (*index_build)(void *ctx, struct shard_id shard, struct account_id account);
    /* As log_pins_set (storage/node/requests/log_pins.h). May be NULL. */
    enum err (*logs_pin)(void *ctx, uint64_t run, uint32_t pin_ms);
    /* Carries out the request's action, and fills `out` from the arena. May be NULL. */
    enum err (*scrub)(void *ctx, const Pb__ReadScrub *req, struct arena *arena, Pb__ReadScrubResult *out);
    /* As volume_is_repairing and volume_damage_get (replication/volume_health.h). Both may be NULL. */
    bool (*is_repairing)(void *ctx, struct shard_id shard);
    bool (*damage)(void *ctx, size_t nth, struct volume_damage *out);
    /* Whether Kubernetes stops the node's pod (storage/node/local/stop_mark.h). May be NULL. */
    bool (*is_stopping)(void *ctx);
    /* What the store can still take, the reserve included. May be NULL. */
    uint64_t (*free_bytes)(void *ctx, const struct kv_stat *stat);
};
