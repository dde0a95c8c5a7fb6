/* Says when a shard's leader ends a round of counting mail (storage/mailbox/mail_counts.h).
 *
 * Each count that leaves a shard costs the directory a write. With many small domains nearly every delivery would be a
 * count of its own, unless rounds are long. So the shards share a budget of counts, and a shard waits after a round
 * until its share has paid for that round. The wait ends soon after midnight at the latest, so that a day's records are
 * complete by 01:00 UTC.
 *
 * The end of the wait is stored in the shard, and does not depend on later mail. A shard that is restored from a backup
 * is therefore due whenever its original was, and at once gets past a round that the directory has already taken. */
#pragma once

#include "storage/mailbox/key.h"

#define COUNT_ROUNDS_PER_INTERVAL 12 /* at most, in usage.interval */
#define COUNT_ROUNDS_BUDGET 360000   /* counts of all shards in usage.interval: by default 100 per second */

struct count_rounds {
    struct shard_id shard;
    uint32_t shards;      /* account shards of the cluster */
    uint64_t interval_ms; /* usage.interval, at most a day */
};

struct count_round {
    uint64_t counts;  /* to be moved into the outbox now; 0: the round goes on */
    uint64_t next_ms; /* for OpMailCountsClose */
};

/* The leader calls this COUNT_ROUNDS_PER_INTERVAL times in each interval. now_ms: wall clock. */
MUST_CHECK enum err count_rounds_next(const struct count_rounds *r, const struct store *s, uint64_t now_ms,
                                      struct count_round *out);
