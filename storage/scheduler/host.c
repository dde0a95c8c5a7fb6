/* What the scheduler needs of its host: proposals, a place for failures, and time. */
#include "proto/base/minmax.h"
#include "storage/scheduler/scheduler_internal.h"
#include "storage/mailbox/pb.h"

#define FAILURE_PAUSE_MS 250

void result_list_init(struct result_list *r)
{
    pb__op_queue_report__init(&r->op);
    r->op.results = r->pointers;
}

Pb__QueueResult *result_list_add(struct result_list *r, Pb__QueueResult__What what, Pb__QueueRef ref)
{
    size_t i = r->op.n_results++;
    ASSERT(i < QUEUE_BATCH_MAX);
    Pb__QueueResult *result = &r->items[i];
    r->pointers[i] = result;
    r->refs[i] = ref;
    pb__queue_result__init(result);
    result->ref = &r->refs[i];
    result->what = what;
    return result;
}

enum err host_propose(struct scheduler *sched, struct scheduler_shard *sh, enum proposal_kind kind,
                      const ProtobufCMessage *op)
{
    buf_reset(&sched->packed);
    TRY(pb_pack(op, &sched->packed));
    const struct scheduler_proposal p = {
        .shard = sh->id,
        .method = kind == PROPOSAL_LEASE ? METHOD_QUEUE_BEGIN : METHOD_QUEUE_REPORT,
        .op = buf_slice(&sched->packed),
        .ticket = sh->id.v * PROPOSAL_KINDS + kind,
    };
    TRY(sched->host.propose(sched->host.ctx, &p));
    sh->proposing[kind] = true;
    return OK;
}

void host_check(struct scheduler *sched, struct scheduler_shard *sh, enum err e)
{
    if (e == OK) {
        return;
    }
    sh->paused_until_ms = sched->now.mono_ms + FAILURE_PAUSE_MS;
    if (sched->host.failed != NULL) {
        sched->host.failed(sched->host.ctx, sh->id, e);
    }
}

uint64_t host_mono_ms(const struct scheduler *sched, uint64_t wall_ms)
{
    if (wall_ms == SCHEDULER_NEVER) {
        return SCHEDULER_NEVER;
    }
    return sched->now.mono_ms + u64_min(u64_minus(wall_ms, sched->now.wall_ms), sched->lease_ms);
}
