/* The cluster's settings and its pinned shards, in the directory: keys 'v' (one packed ClusterRow) and 'p' shard(4) (a
 * packed ShardRow each), proto/schema/read.proto. */
#pragma once

#include "proto/cluster/level.h"
#include "proto/schema/read.pb-c.h"
#include "storage/directory/directory.h"
#include "storage/directory/growth.h"

#define DIR_REPLICAS_MAX 5
#define DIR_DIRECTORY_REPLICAS_MAX 16 /* voters and standbys */

struct dir_cluster {
    uint32_t level;              /* LEVEL_FIRST and up */
    uint32_t replicas;           /* of a shard that is not pinned */
    uint32_t directory_replicas; /* 0: DIR_DIRECTORY_REPLICAS_MAX */
    bool balance_stopped;
    bool restoring;        /* a backup is being restored: the cluster serves nobody */
    uint32_t shards;       /* account shards that serve; 0: none was ever added, and node.id has the number */
    uint32_t first_shards; /* how many the cluster began with; 0 likewise */
    Pb__FailoverState failover;
    uint64_t reach_ms; /* these two as in ClusterRow */
    uint64_t lag_max_ms;
    struct dir_growth growth;
};

/* Whether shards are being filled, so that their sizes say nothing yet. */
static inline bool dir_cluster_is_loading(const struct dir_cluster *c)
{
    return c->restoring && c->reach_ms == 0;
}

/* The defaults when nothing was ever set. ERR_CORRUPT. */
MUST_CHECK enum err dir_cluster_get(const struct store *s, struct arena *a, struct dir_cluster *out);
/* The same from the row's value, which may be empty. */
MUST_CHECK enum err dir_cluster_unpack(struct slice value, struct arena *a, struct dir_cluster *out);
MUST_CHECK enum err dir_cluster_put(const struct store *s, const struct dir_cluster *c);
/* 1, 3, 5: an even number survives no more failures than one less. */
bool dir_replicas_valid(size_t n);

/* ERR_NOTFOUND, ERR_CORRUPT. In the arena. */
MUST_CHECK enum err dir_pin_get(const struct store *s, struct arena *a, struct shard_id shard, Pb__ShardRow **out);
/* The same from the row's value. */
MUST_CHECK enum err dir_pin_unpack(struct shard_id shard, struct slice value, struct arena *a, Pb__ShardRow **out);
MUST_CHECK enum err dir_pin_put(const struct store *s, const Pb__ShardRow *row);
MUST_CHECK enum err dir_pin_del(const struct store *s, struct shard_id shard);

struct dir_pins {
    size_t n;
    Pb__ShardRow **rows; /* ascending by shard; in the arena */
};
MUST_CHECK enum err dir_pins_get(const struct store *s, struct arena *a, struct dir_pins *out);
