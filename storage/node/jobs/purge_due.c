#include "storage/node/jobs/purge_due.h"

#include "proto/base/kv_scope.h"
#include "proto/base/minmax.h"
#include "proto/schema/op.pb-c.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define STEPS_MAX 100
#define REST_WALKS 8 /* a rest is so many times as long as the walk before it */
#define REST_TICKS_MAX 300
#define WALK_EVERY_MS 10000 /* while nothing is due. What a walk finds has expired minutes or hours after it was made  \
                             */

static enum err purge_due_next(const struct worker *by, struct shard_id shard, struct housekeeping *h,
                               struct housekeeping_purge *out)
{
    uint8_t prefix[5];
    uint8_t level = node_table_level(by->cluster->table);
    TRY(worker_led_prefix(by, shard, prefix));
    SCOPED_TXN(t);
    TRY(volume_snapshot(by->node->volume, shard, &t));
    return housekeeping_purge_due(t, prefix, clock_wall_ms(by->node->clock), level, h, out);
}

/* A walk reads pages of every account, so a shard with more accounts than one tick looks at rests between two. */
static void walk_pace(struct purge_walk *h)
{
    if (h->rest_ticks > 0) {
        h->rest_ticks--;
    } else if (h->at.next_account != 0) {
        h->walk_ticks++;
    } else {
        h->rest_ticks = u32_min(h->walk_ticks * REST_WALKS, REST_TICKS_MAX);
        h->walk_ticks = 0;
    }
}

/* By the wall clock, as records expire by it. When that is set back, the difference wraps and a walk begins. */
static bool walk_rests(struct purge_walk *h, uint64_t wall_ms)
{
    if (h->rest_ticks > 0) {
        return true;
    }
    if (h->at.next_account != 0) {
        return false;
    }
    if (wall_ms - h->began_wall_ms < WALK_EVERY_MS) {
        return true;
    }
    h->began_wall_ms = wall_ms;
    return false;
}

enum err purge_due_run(const struct worker *by, struct shard_id shard, struct purge_walk *io_walk)
{
    walk_pace(io_walk);
    for (unsigned i = 0; i < STEPS_MAX; i++) {
        struct housekeeping_purge step;
        struct housekeeping behind_all = {.next_account = UINT64_MAX};
        const bool rests = walk_rests(io_walk, clock_wall_ms(by->node->clock));
        TRY(purge_due_next(by, shard, rests ? &behind_all : &io_walk->at, &step));
        if (!step.due) {
            return OK;
        }
        io_walk->began_wall_ms = 0;
        struct proposal_spec spec = {.shard = shard, .account = {step.op.account}, .method = METHOD_PURGE};
        TRY(propose_op_and_wait(by, &spec, &step.op.base));
    }
    return OK;
}
