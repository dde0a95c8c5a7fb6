/* Adds shards, and starts and watches splits (deploy/docs/adr/0016). */
#pragma once

#include <assert.h>

#include "deploy/admin/verbs/verb.h"
#include "proto/schema/growth.pb-c.h"
#include "storage/directory/growth.h"

struct verb_shard_growth {
    uint32_t shards; /* that serve */
    struct dir_growth now;
    const Pb__ReadGrowthResult *read; /* in the arena */
};

/* As the directory's leader has it. verb_shards gives the new number from then on. */
MUST_CHECK enum err verb_growth_read(struct verb *v, struct verb_shard_growth *out);
/* The cluster gets shards until it has `total`. Waits until they serve. ERR_LIMIT.
 * ERR_TIMEOUT: none has come for a minute; the cluster goes on trying. Leaves the arena as it is. */
MUST_CHECK enum err verb_shards_grow(struct verb *v, uint32_t total);
/* The same with a request for more shards or a total. */
MUST_CHECK enum err verb_shards_add(struct verb *v, Pb__OpShardAdd op, uint32_t *out_before, uint32_t *out_total);

/* The result is in the arena. */
MUST_CHECK enum err verb_shard_size(struct verb *v, struct shard_id shard, const Pb__ReadShardSize *req,
                                    const Pb__ReadShardSizeResult **out);
/* A `to` of 0 becomes the added shard. Errors of OpSplitStart. */
MUST_CHECK enum err verb_split_start(struct verb *v, struct dir_split *io_split);
/* Says how many accounts of these splits are left, until all have ended, and names those that were left behind.
 * ERR_STALE: they were stopped before their end. Leaves the arena as it is. */
MUST_CHECK enum err verb_splits_await(struct verb *v, const struct dir_split *splits, size_t n);

/* What the errors above mean, for a descriptor. */
static_assert(SHARDS_MAX == 16384 && DIR_SPLITS_MAX == 512 && DIR_SPLITS_OLD_MAX == 64, "the texts name them");
#define VERB_GROWTH_ERRORS                                                                                             \
    {                                                                                                                  \
        {ERR_LIMIT,                                                                                                    \
         PHRASE("split.limit",                                                                                         \
                "a cluster can have at most 16384 shards, and run at most 512 shard splits at a time (64 if the "      \
                "cluster's feature level is below 11)")},                                                              \
            {ERR_EXISTS,                                                                                               \
             PHRASE("split.running", "a shard split is under way (see `pillarbox ctl shard split --status`)")},        \
            {ERR_STALE, PHRASE("split.stopped", "the shard split was stopped before all accounts had moved")},         \
        {                                                                                                              \
            ERR_TIMEOUT,                                                                                               \
                PHRASE("split.timeout",                                                                                \
                       "timed out while waiting; the operation continues in the background (see `pillarbox ctl "       \
                       "shard split --status`)")                                                                       \
        }                                                                                                              \
    }
