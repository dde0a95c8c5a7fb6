/* Adds shards, and starts and watches splits (deploy/docs/adr/0016). */
#ifndef DEPLOY_PROGRAM_VERBS_CLUSTER_GROWTH_H
#define DEPLOY_PROGRAM_VERBS_CLUSTER_GROWTH_H

#include "deploy/program/verbs/verb.h"
#include "proto/schema/growth.pb-c.h"
#include "storage/directory/growth.h"

struct verb_growth {
    uint32_t shards; /* that serve */
    struct dir_growth now;
    const Pb__ReadGrowthResult *read; /* in the arena */
};

/* As the directory's leader has it. verb_shards gives the new number from then on. ERR_UNSUPPORTED: below LEVEL_GROWTH.
 */
MUST_CHECK enum err verb_growth_read(struct verb *v, struct verb_growth *out);
/* The cluster gets shards until it has `total`. Waits until they serve. ERR_LIMIT, ERR_UNSUPPORTED as above.
 * ERR_TIMEOUT: none has come for a minute; the cluster goes on trying. Leaves the arena as it is. */
MUST_CHECK enum err verb_shards_grow(struct verb *v, uint32_t total);
/* The same with a request for more shards or a total. */
MUST_CHECK enum err verb_shards_add(struct verb *v, Pb__OpShardAdd op, uint32_t *out_before, uint32_t *out_total);

/* The result is in the arena. */
MUST_CHECK enum err verb_shard_size(struct verb *v, struct shard_id shard, const Pb__ReadShardSize *req,
                                    const Pb__ReadShardSizeResult **out);
/* A `to` of 0 becomes the added shard. Errors of OpSplitStart. */
MUST_CHECK enum err verb_split_start(struct verb *v, struct dir_split *io_split);
/* Prints how many accounts of these splits are left, until all have ended. ERR_STALE: they were stopped before their
 * end. Leaves the arena as it is. */
MUST_CHECK enum err verb_splits_await(struct verb *v, const struct dir_split *splits, size_t n);
/* The exit status. Prints what the errors above mean. */
int verb_growth_exit(const char *what, enum err e);

#endif /* DEPLOY_PROGRAM_VERBS_CLUSTER_GROWTH_H */
