/* Takes an increment of all shards at LEVEL_ROLLING_BACKUPS (README.md). It waits for no base and no single shard.
 * The caller writes the manifest. Both functions block. After an error the set may have some new files, and must not
 * be saved. */
#pragma once

#include "storage/backup/increment/bases.h"

#define INCREMENT_RANGE_BYTES_MAX ((uint64_t)256 << 20)

struct increment_config {
    /* `wanted` and `unsure` are not used. `new_full` is told of each shard that now needs an urgent base. */
    const struct backup_take_config *take;
    struct bases *bases; /* NULL if the run copies no bases, as for a plain backup. */
    /* A shard with more entries than this is saved only in part, and lags until further increments have caught up. */
    uint64_t range_bytes_max;
};

/* How many shards lag, by cause. */
struct increment_lag {
    uint32_t unreachable;
    uint32_t gaps;
    uint32_t large; /* Only those that have advanced, so that another increment is worth taking at once. */
};

/* Sets `lagging` and `unsure` in the set, and adds to *io. ERR_NOTFOUND, without a reason: all shards answer and one
 * needs a base, but `bases` is NULL. The set may then be passed to backup_take. ERR_STALE: the plan does not come to an
 * end. Errors of the bucket, and those of the connection for the directory. */
MUST_CHECK enum err increment_take(const struct backup_connection *l, const struct increment_config *cfg,
                                   struct backup_taken *io, struct increment_lag *out_lag, struct buf *why);

/* Takes an encrypted full backup that continues no chain: the bases that the set lacks, and then an increment. It
 * calls take->checkpoint after each base. If logs keep being trimmed, it passes the rest to backup_take. */
MUST_CHECK enum err increment_take_first(const struct backup_connection *l, const struct backup_take_config *take,
                                         struct clock *clock, struct rng *rng, struct backup_taken *out,
                                         struct buf *why);
