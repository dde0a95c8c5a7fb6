#include "storage/node/jobs/housekeeper/purge_due.h"

#include "proto/base/kv_scope.h"
#include "proto/base/minmax.h"
#include "proto/schema/op.pb-c.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/housekeeper/idle_copies.h"
#include "storage/node/jobs/propose_wait.h"

#define STEPS_MAX 100
/* A walk reads pages of every account, most of them from the disk. What it finds has expired long ago and can wait. */
#define REST_MS_PER_ACCOUNT 2000
#define REST_MS_MAX 600000
#define REPEATS_MAX 200 /* of one walk: a step may leave rows of its accounts for the next one */

/* By the wall clock, as records expire by it. When that is set back, the difference wraps and a walk begins. */
enum err purge_walk_next(struct purge_walk *walk, struct kv_txn *t, const uint8_t prefix[5], uint64_t wall_ms,
                         uint8_t level, struct housekeeping_purge *out)
{
    if (wall_ms - walk->ended_wall_ms < walk->rest_ms) {
        struct housekeeping behind_all = {.next_account = UINT64_MAX};
        return housekeeping_purge_due(t, prefix, wall_ms, level, &behind_all, out);
    }
    const uint64_t accounts = walk->at.accounts;
    TRY(housekeeping_purge_due(t, prefix, wall_ms, level, &walk->at, out));
    if (out->op.n_idle > 0 && walk->repeats < REPEATS_MAX) {
        walk->repeats++;
        walk->at = (struct housekeeping){.next_account = out->idle[0], .accounts = accounts};
    } else if (walk->at.next_account == 0 && walk->at.accounts > 0) {
        *walk = (struct purge_walk){.ended_wall_ms = wall_ms,
                                    .rest_ms = u64_min(walk->at.accounts * REST_MS_PER_ACCOUNT, REST_MS_MAX)};
    }
    return OK;
}

static enum err step_find(const struct worker *by, struct shard_id shard, struct purge_walk *walk,
                          struct housekeeping_purge *out)
{
    uint8_t prefix[5];
    uint8_t level = node_table_level(by->cluster->table);
    TRY(worker_led_prefix(by, shard, prefix));
    SCOPED_TXN(t);
    TRY(volume_snapshot(by->node->volume, shard, &t));
    return purge_walk_next(walk, t, prefix, clock_wall_ms(by->node->clock), level, out);
}

enum err purge_due_run(const struct worker *by, struct shard_id shard, struct purge_walk *io_walk)
{
    for (unsigned i = 0; i < STEPS_MAX; i++) {
        struct housekeeping_purge step;
        TRY(step_find(by, shard, io_walk, &step));
        if (!step.due) {
            return OK;
        }
        TRY(idle_copies_complete(by, shard));
        struct proposal_spec spec = {.shard = shard, .account = {step.op.account}, .method = METHOD_PURGE};
        TRY(propose_op_and_wait(by, &spec, &step.op.base));
    }
    return OK;
}
