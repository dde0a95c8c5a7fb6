#include "storage/node/chores/purge_due.h"

#include "proto/base/kv_scope.h"
#include "proto/schema/op.pb-c.h"
#include "storage/node/chores/propose_wait.h"

#define STEPS_MAX 100

static enum err purge_due_next(const struct worker *by, struct shard_id shard, struct housekeeping *h, Pb__OpPurge *out,
                               bool *out_due)
{
    uint8_t prefix[5];
    TRY(worker_led_prefix(by, shard, prefix));
    SCOPED_TXN(t);
    TRY(volume_snapshot(by->node->volume, shard, &t));
    return housekeeping_purge_due(t, prefix, clock_wall_ms(by->node->clock), h, &out->account, &out->mailbox, out_due);
}

enum err purge_due_run(const struct worker *by, struct shard_id shard, struct housekeeping *io_seen)
{
    for (unsigned i = 0; i < STEPS_MAX; i++) {
        Pb__OpPurge purge = PB__OP_PURGE__INIT;
        bool due = false;
        TRY(purge_due_next(by, shard, io_seen, &purge, &due));
        if (!due) {
            return OK;
        }
        struct proposal_spec spec = {.shard = shard, .account = {purge.account}, .method = METHOD_PURGE};
        TRY(propose_op_and_wait(by, &spec, &purge.base));
    }
    return OK;
}
