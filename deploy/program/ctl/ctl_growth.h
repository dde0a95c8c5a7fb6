/* Adds shards, and starts and watches splits (deploy/docs/adr/0016). */
#ifndef DEPLOY_PROGRAM_CTL_CTL_GROWTH_H
#define DEPLOY_PROGRAM_CTL_CTL_GROWTH_H

#include "deploy/program/ctl/ctl.h"
#include "proto/schema/growth.pb-c.h"
#include "storage/directory/growth.h"

struct ctl_growth {
    uint32_t shards; /* that serve */
    struct dir_growth now;
    const Pb__ReadGrowthResult *read; /* in the arena */
};

/* As the directory's leader has it. ctl_shards gives the new number from then on. ERR_UNSUPPORTED: below LEVEL_GROWTH.
 */
MUST_CHECK enum err ctl_growth_read(struct ctl *c, struct ctl_growth *out);
/* The cluster gets shards until it has `total`. Waits until they serve. ERR_LIMIT, ERR_UNSUPPORTED as above.
 * ERR_TIMEOUT: none has come for a minute; the cluster goes on trying. Leaves the arena as it is. */
MUST_CHECK enum err ctl_shards_grow(struct ctl *c, uint32_t total);
/* The same with a request for more shards or a total. */
MUST_CHECK enum err ctl_shards_add(struct ctl *c, Pb__OpShardAdd op, uint32_t *out_before, uint32_t *out_total);

/* The result is in the arena. */
MUST_CHECK enum err ctl_shard_size(struct ctl *c, struct shard_id shard, const Pb__ReadShardSize *req,
                                   const Pb__ReadShardSizeResult **out);
/* A `to` of 0 becomes the added shard. Errors of OpSplitStart. */
MUST_CHECK enum err ctl_split_start(struct ctl *c, struct dir_split *io_split);
/* Prints how many accounts of these splits are left, until all have ended. ERR_STALE: they were stopped before their
 * end. Leaves the arena as it is. */
MUST_CHECK enum err ctl_splits_await(struct ctl *c, const struct dir_split *splits, size_t n);
/* The exit status. Prints what the errors above mean. */
int ctl_growth_exit(const char *what, enum err e);

#endif /* DEPLOY_PROGRAM_CTL_CTL_GROWTH_H */
