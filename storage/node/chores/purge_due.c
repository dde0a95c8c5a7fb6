#include "storage/node/chores/purge_due.h"

#include "proto/base/kv_scope.h"
#include "proto/schema/op.pb-c.h"
#include "storage/node/chores/propose_wait.h"
#include "storage/node/cluster/node_table.h"

#define STEPS_MAX 100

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

enum err purge_due_run(const struct worker *by, struct shard_id shard, struct housekeeping *io_seen)
{
    for (unsigned i = 0; i < STEPS_MAX; i++) {
        struct housekeeping_purge step;
        TRY(purge_due_next(by, shard, io_seen, &step));
        if (!step.due) {
            return OK;
        }
        struct proposal_spec spec = {.shard = shard, .account = {step.op.account}, .method = METHOD_PURGE};
        TRY(propose_op_and_wait(by, &spec, &step.op.base));
    }
    return OK;
}
