#include "storage/node/jobs/housekeeper/referrers_fill.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/cluster/level.h"
#include "proto/schema/op.pb-c.h"
#include "storage/directory/referrers.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define WORK_MS 100 /* of a tick; the rest of the time belongs to clients */

static const struct shard_id directory = {0};

static enum err state_read(const struct worker *by, enum dir_referrers_state *out)
{
    struct store s;
    TRY(worker_led_prefix(by, directory, s.prefix));
    SCOPED_TXN(t);
    TRY(kv_begin(by->node->kv, false, &t));
    s.t = t;
    return dir_referrers_state_get(&s, out);
}

static enum err steps_take(const struct worker *by, uint64_t end_ms)
{
    enum dir_referrers_state state;
    TRY(state_read(by, &state));
    while (state != DIR_REFERRERS_WHOLE && clock_mono_ms(by->node->clock) < end_ms) {
        struct proposal_spec spec = {.shard = directory, .method = METHOD_REFERRERS_INDEX};
        const Pb__OpReferrersIndex op = PB__OP_REFERRERS_INDEX__INIT;
        TRY(propose_op_and_wait(by, &spec, &op.base));
        TRY(state_read(by, &state));
        if (state == DIR_REFERRERS_WHOLE) {
            log_info("directory.indexed", "finished indexing aliases and grants by the addresses that they name");
        }
    }
    return OK;
}

void referrers_fill_tick(const struct worker *by)
{
    if (node_table_level(by->cluster->table) < LEVEL_REFERRERS) {
        return;
    }
    enum err e = steps_take(by, clock_mono_ms(by->node->clock) + WORK_MS);
    if (e != OK && e != ERR_UNAVAILABLE && e != ERR_NOT_LEADER && e != ERR_FULL) {
        log_warn("directory.index_retry",
                 "cannot build the index that finds aliases and grants by the addresses that they refer to; this will "
                 "be retried",
                 LOG_ERR(e));
    }
}
