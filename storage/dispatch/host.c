/* What the dispatcher needs of its host: proposals, a place for failures, and time. */
#include "proto/base/minmax.h"
#include "storage/dispatch/dispatch_internal.h"
#include "storage/mailbox/pb.h"

#define FAILURE_PAUSE_MS 250

void host_report_init(struct queue_report *r)
{
    pb__op_queue_report__init(&r->op);
    r->op.results = r->pointers;
}

Pb__QueueResult *host_report_add(struct queue_report *r, Pb__QueueResult__What what, Pb__QueueRef ref)
{
    size_t i = r->op.n_results++;
    ASSERT(i < QUEUE_BATCH_MAX);
    Pb__QueueResult *result = &r->results[i];
    r->pointers[i] = result;
    r->refs[i] = ref;
    pb__queue_result__init(result);
    result->ref = &r->refs[i];
    result->what = what;
    return result;
}

enum err host_propose(struct dispatch *d, struct dispatch_shard *sh, enum proposal_kind kind,
                      const ProtobufCMessage *op)
{
    buf_reset(&d->packed);
    TRY(pb_pack(op, &d->packed));
    const struct dispatch_proposal p = {
        .shard = sh->id,
        .method = kind == PROPOSAL_LEASE ? METHOD_QUEUE_BEGIN : METHOD_QUEUE_REPORT,
        .op = buf_slice(&d->packed),
        .ticket = sh->id.v * PROPOSAL_KINDS + kind,
    };
    TRY(d->host.propose(d->host.ctx, &p));
    sh->proposing[kind] = true;
    return OK;
}

void host_check(struct dispatch *d, struct dispatch_shard *sh, enum err e)
{
    if (e == OK) {
        return;
    }
    sh->paused_until_ms = d->now.mono_ms + FAILURE_PAUSE_MS;
    if (d->host.failed != NULL) {
        d->host.failed(d->host.ctx, sh->id, e);
    }
}

uint64_t host_mono_ms(const struct dispatch *d, uint64_t wall_ms)
{
    if (wall_ms == DISPATCH_NEVER) {
        return DISPATCH_NEVER;
    }
    return d->now.mono_ms + u64_min(u64_minus(wall_ms, d->now.wall_ms), d->lease_ms);
}
