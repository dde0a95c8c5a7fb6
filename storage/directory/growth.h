/* What the cluster's settings say of its growth (deploy/docs/adr/0016): the shards that are being founded, the splits
 * under way, and which shards are large. It is stored as ClusterRow.growth, so every node has it with its tables. */
#pragma once

#include "proto/base/arena.h"
#include "storage/mailbox/key.h"

#define DIR_VOTERS_MAX 5
#define DIR_FOUNDING_MAX 32
/* Splits under way in the cluster. They are part of a row of the tables, which has TABLES_VALUE_BYTES_MAX. */
#define DIR_SPLITS_MAX 512
#define DIR_SPLITS_OLD_MAX 64  /* below LEVEL_MANY_SPLITS */
#define DIR_SPLITS_RESERVED 56 /* for the operator: splits that begin by themselves leave so many free */
#define DIR_SPLIT_BYTES_DEFAULT UINT64_C(100000000000)

/* The messages of proto/schema/growth.proto. No struct has padding, and what is not used is zero: they can be compared
 * as bytes. */
struct dir_founding {
    uint64_t voters[DIR_VOTERS_MAX];
    uint32_t n_voters;
    uint32_t led;
};

struct dir_split {
    struct shard_id from;
    struct shard_id to;
    uint64_t first;
    uint64_t last;
    uint64_t stays;
};

struct dir_growth {
    uint64_t split_bytes;
    uint32_t stopped;
    uint32_t wanted;
    uint32_t n_founding;
    uint32_t n_splits;
    struct dir_founding founding[DIR_FOUNDING_MAX]; /* of the shards that follow those that serve */
    struct dir_split splits[DIR_SPLITS_MAX];
    uint8_t large[SHARDS_MAX / 8];
};

struct Pb__Founding;
struct Pb__Split;

/* shards: ClusterRow.shards. ERR_CORRUPT. */
MUST_CHECK enum err dir_growth_unpack(struct slice packed, uint32_t shards, struct arena *a, struct dir_growth *out);
/* In the arena. Empty for a cluster that has never grown. */
MUST_CHECK enum err dir_growth_pack(const struct dir_growth *g, uint32_t shards, struct arena *a, struct slice *out);
/* For a restored or recovered cluster: no shard is being added or split. The settings stay. */
void dir_growth_restart(struct dir_growth *g);

/* False: the voters are not an odd number of ascending ids. */
bool dir_founding_from(const struct Pb__Founding *m, struct dir_founding *out);
bool dir_founding_has(const struct dir_founding *f, struct node_id node);
struct dir_split dir_split_from(const struct Pb__Split *m);
void dir_split_to(const struct dir_split *s, struct Pb__Split *out);
/* How many splits a cluster of this level can have under way. */
uint32_t dir_splits_max(uint32_t level);
/* Whether the cluster lets another split begin because of a shard's size. */
bool dir_growth_may_split(const struct dir_growth *g, uint32_t level);
/* Whether accounts leave the shard, or come to it, by a split. */
bool dir_growth_splits(const struct dir_growth *g, struct shard_id shard);

/* A shard above this size is split. */
static inline uint64_t dir_growth_split_bytes(const struct dir_growth *g)
{
    if (g->split_bytes == 0) {
        return DIR_SPLIT_BYTES_DEFAULT;
    }
    return g->split_bytes;
}
bool dir_growth_is_large(const struct dir_growth *g, struct shard_id shard);
/* shard: 1..SHARDS_MAX. */
void dir_growth_set_large(struct dir_growth *g, struct shard_id shard, bool large);
