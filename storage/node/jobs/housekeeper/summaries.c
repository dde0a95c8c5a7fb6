#include "storage/node/jobs/housekeeper/summaries.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/cluster/level.h"
#include "proto/schema/op.pb-c.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define WORK_MS 100               /* of a tick; the rest of the time belongs to clients */
#define REST_MS (15u * 60 * 1000) /* between two passes through a shard */
#define LOOK_ROWS_MAX 10000       /* in one snapshot */

static enum err pass_check(const struct worker *by, struct shard_id shard, struct summaries_pass *p)
{
    struct store s;
    uint32_t budget = LOOK_ROWS_MAX;
    TRY(worker_led_prefix(by, shard, s.prefix));
    SCOPED_TXN(t);
    TRY(kv_begin(by->node->kv, false, &t));
    s.t = t;
    return summarizing_find(&s, &p->at, &budget);
}

/* ERR_NOTFOUND: the pass has ended. */
static enum err pass_step(const struct worker *by, struct shard_id shard, struct summaries_pass *p)
{
    enum err e = pass_check(by, shard, p);
    if (e == ERR_LIMIT) {
        return OK;
    }
    TRY(e);
    struct proposal_spec spec = {.shard = shard, .method = METHOD_SUMMARIZE};
    Pb__OpSummarize op = PB__OP_SUMMARIZE__INIT;
    op.from_account = p->at.account.v;
    op.from_mailbox = p->at.mailbox;
    TRY(propose_op_and_wait(by, &spec, &op.base));
    p->steps++;
    return OK;
}

static void pass_end(struct shard_id shard, struct summaries_pass *p, uint64_t now_ms)
{
    if (p->steps > 0) {
        log_info("summaries.made",
                 "finished building the missing mailbox summaries (indexes of UIDs and flags) in this shard",
                 LOG_U64("shard", shard.v), LOG_U64("steps", p->steps));
    }
    *p = (struct summaries_pass){.term = p->term, .rest_ms = now_ms + REST_MS};
}

static void pass_run(const struct worker *by, struct shard_id shard, struct summaries_pass *p, uint64_t end_ms)
{
    enum err e = OK;
    while (e == OK && clock_mono_ms(by->node->clock) < end_ms) {
        e = pass_step(by, shard, p);
    }
    if (e == ERR_NOTFOUND) {
        pass_end(shard, p, end_ms);
    } else if (e != OK && e != ERR_UNAVAILABLE && e != ERR_NOT_LEADER && e != ERR_FULL) {
        log_warn("summaries.retry",
                 "cannot build the missing mailbox summaries (indexes of UIDs and flags) in this shard; this will be "
                 "retried",
                 LOG_U64("shard", shard.v), LOG_ERR(e));
    }
}

void summaries_tick(const struct worker *by, struct summaries_pass *passes)
{
    uint64_t now_ms = clock_mono_ms(by->node->clock);
    if (node_table_level(by->cluster->table) < LEVEL_SUMMARIES) {
        return;
    }
    for (struct shard_id shard = {1}; shard.v < node_n_shards(by->node); shard.v++) {
        struct summaries_pass *p = &passes[shard.v];
        const uint64_t term = worker_term(by, shard);
        if (term == 0) {
            continue;
        }
        if (term != p->term) {
            *p = (struct summaries_pass){.term = term};
        }
        if (now_ms >= p->rest_ms) {
            pass_run(by, shard, p, now_ms + WORK_MS);
        }
    }
}
