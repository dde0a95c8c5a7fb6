/* The directory's counters: the next account id, and how many names each shard has.
 *
 * Below LEVEL_GROWTH one row, 'c', has them all. The first change at that level gives each shard two rows of its own:
 * 'C' shard(4) with its count, and 'O' count(4) shard(4), by which the shard with the fewest is found. */
#pragma once

#include "storage/directory/growth.h"

struct dir_counts {
    uint64_t next_account;
    uint32_t shards;   /* 1..shards are counted */
    bool in_rows;      /* each shard has its own rows */
    bool wants_rows;   /* the next change sees to that */
    uint64_t searched; /* count and shard of the last one that dir_counts_fewest has found */
    bool all_large;
    uint32_t in_one_row[SHARDS_FIRST_MAX + 1]; /* by shard, unless in_rows */
};

/* Empty ones when there are none yet. level: of the entry that may change them. ERR_CORRUPT. */
MUST_CHECK enum err dir_counts_get(const struct store *s, uint32_t level, struct dir_counts *out);
/* After changes. */
MUST_CHECK enum err dir_counts_put(const struct store *s, const struct dir_counts *c);

MUST_CHECK enum err dir_counts_of(const struct store *s, const struct dir_counts *c, struct shard_id shard,
                                  uint32_t *out);
/* The shard, whose number the entry's level allows, has one name more, or one less (ERR_CORRUPT: it had none). */
MUST_CHECK enum err dir_counts_inc(const struct store *s, struct dir_counts *c, struct shard_id shard);
MUST_CHECK enum err dir_counts_dec(const struct store *s, struct dir_counts *c, struct shard_id shard);
/* Of 1..shards the first one with the fewest names; a large one only if all are. Writes. Between two calls with the
 * same `c` no count falls. */
MUST_CHECK enum err dir_counts_fewest(const struct store *s, struct dir_counts *c, uint32_t shards,
                                      const struct dir_growth *g, struct shard_id *out);
/* Whether the rows say what `names` does, which has SHARDS_MAX + 1 counts by shard. */
MUST_CHECK enum err dir_counts_agree(const struct store *s, const struct dir_counts *c, const uint32_t *names,
                                     bool *out);
