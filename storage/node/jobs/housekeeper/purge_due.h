/* Housekeeping that apply asks for: what deleted mailboxes and removed accounts leave, old dedupe records, uploads and
 * copies that were given up. Each step is an entry. The housekeeping thread. */
#pragma once

#include "storage/driver/housekeeping.h"
#include "storage/node/jobs/worker.h"

/* A shard's walk over its accounts. It begins as all zero. */
struct purge_walk {
    struct housekeeping at;
    uint32_t repeats;       /* times that it has gone back to the accounts of a step */
    uint64_t ended_wall_ms; /* of the last walk, */
    uint64_t rest_ms;       /* and the time until the next one */
};

/* As housekeeping_purge_due, but it looks at no account while the walk rests. */
MUST_CHECK enum err purge_walk_next(struct purge_walk *walk, struct kv_txn *t, const uint8_t prefix[5],
                                    uint64_t wall_ms, uint8_t level, struct housekeeping_purge *out);

/* Does the steps that are due in a shard, at most 100. ERR_UNAVAILABLE: this node does not lead it. *io_walk: what
 * earlier calls have learned of the shard; zero at first. */
MUST_CHECK enum err purge_due_run(const struct worker *by, struct shard_id shard, struct purge_walk *io_walk);
