#include "storage/backup/failover/failover_calls.h"

#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define PAGE_BYTES_MAX ((size_t)1 << 20)

static enum err status_decode(const Pb__OpRestoreResult *answer, struct failover_status *out)
{
    *out = (struct failover_status){.phase = answer->phase,
                                    .attempt = answer->attempt,
                                    .full = answer->backup,
                                    .index = answer->saved_index,
                                    .floor = answer->floor,
                                    .empty = answer->empty};
    if (answer->origin.len == sizeof(out->origin)) {
        memcpy(&out->origin, answer->origin.data, sizeof(out->origin));
    }
    if (answer->failover.len == 0) {
        return OK;
    }
    if (answer->failover.len != sizeof(out->row)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    memcpy(&out->row, answer->failover.data, sizeof(out->row));
    return OK;
}

enum err failover_status_get(const struct backup_connection *l, struct shard_id shard, struct failover_status *out,
                             struct buf *why)
{
    const Pb__OpRestore status = PB__OP_RESTORE__INIT;
    const Pb__OpRestoreResult *answer;
    TRY(backup_step_send(l, shard, &status, &answer, why));
    return status_decode(answer, out);
}

struct failover_step failover_step_of(Pb__OpRestore__Step step)
{
    struct failover_step s = {PB__OP_RESTORE__INIT, PB__FAILOVER_STEP__INIT};
    s.op.step = step;
    return s;
}

enum err failover_step_send(const struct backup_connection *l, struct backup_phases *x, struct shard_id shard,
                            struct failover_step *step, struct failover_status *out, struct buf *why)
{
    const Pb__OpRestoreResult *answer;
    step->op.attempt = x->attempt;
    step->op.failover = &step->failover;
    TRY(backup_phases_send(l, x, shard, &step->op, &answer, why));
    return status_decode(answer, out);
}

enum err failover_read(const struct backup_connection *l, struct shard_id shard, const struct failover_read *read,
                       struct buf *why)
{
    Pb__ReadFailover req = PB__READ_FAILOVER__INIT;
    SCOPED_BUF(items, PAGE_BYTES_MAX);
    SCOPED_BUF(from, KV_KEY_BYTES_MAX);
    req.what = read->what;
    req.cluster = pb_bytes(slice_make(&read->cluster, sizeof(read->cluster)));
    do {
        const Pb__ReadFailoverResult *reply = NULL;
        req.from = pb_bytes(buf_slice(&from));
        enum err e = l->call(l, shard, rpc_failover(&req, &reply), &items);
        if (e == OK && items.len % read->item_bytes != 0) {
            e = ERR_HERE(ERR_PROTOCOL);
        }
        if (e != OK) {
            return EXPLAIN(why, e, "shard %u: %s", shard.v, err_text(e));
        }
        buf_reset(&from);
        TRY(buf_append_slice(&from, pb_slice(reply->next)));
        if (items.len > 0) {
            TRY(read->take(read->ctx, buf_slice(&items)));
        }
    } while (from.len > 0);
    return OK;
}

static enum err shard_replace(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct failover_step step = failover_step_of(PB__OP_RESTORE__STEP__REPLACE);
    const Pb__OpRestoreResult *answer;
    (void)user;
    step.op.failover = &step.failover;
    return backup_step_send(l, shard, &step.op, &answer, why);
}

enum err failover_replace(const struct backup_connection *l, struct buf *why)
{
    uint32_t shards;
    TRY(shard_replace(l, (struct shard_id){0}, NULL, why));
    TRY(l->shards(l, &shards));
    return l->each(l, 1, shards, shard_replace, NULL, why);
}
