#include <stdio.h>

#include "deploy/admin/verbs/cluster/growth.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "proto/mail/queue.h"

static const struct verb_param shard_add_params[] = {
    {"count", PARAM_NUMBER, PARAM_POSITION, "Number of shards to add.", .otherwise = "1", .min = 1,
     .excludes = "total"},
    {"total", PARAM_NUMBER, PARAM_OPTION, "Add shards until the cluster has this many.", .label = "COUNT", .min = 1},
    {NULL},
};

static const struct verb_cell shard_add_fields[] = {
    {"shards", CELL_NUMBER, "Number of shards that the cluster now has, not counting the directory shard (shard 0)."},
    {"added", CELL_NUMBER, "Number of shards that were added."},
    {NULL},
};

/* A queue that is stopped stays so for the accounts of the new shards. */
static enum err queue_stop_follows(struct verb *v, uint32_t before, uint32_t total)
{
    const Pb__ReadQueueStatus req = PB__READ_QUEUE_STATUS__INIT;
    const Pb__ReadQueueStatusResult *reply = NULL;
    TRY(verb_call(v, (struct shard_id){1}, (struct account_id){0}, rpc_queue_status(&req, &reply)));
    char reason[QUEUE_REPLY_BYTES_MAX + 1]; /* each stop resets the arena */
    snprintf(reason, sizeof(reason), "%s", reply->stopped);
    for (struct shard_id shard = {before + 1}; reason[0] != '\0' && shard.v <= total; shard.v++) {
        TRY(verb_queue_stop_shard(v, shard, reason));
    }
    return OK;
}

static enum err shard_add_run(struct verb *v)
{
    Pb__OpShardAdd op = PB__OP_SHARD_ADD__INIT;
    uint32_t before;
    uint32_t total;
    if (verb_number(v, "total") > SHARDS_MAX || verb_number(v, "count") > SHARDS_MAX) {
        return ERR_LIMIT;
    }
    op.total = (uint32_t)verb_number(v, "total");
    if (op.total == 0) {
        op.more = (uint32_t)verb_number(v, "count");
    }
    TRY(verb_shards_add(v, op, &before, &total));
    TRY(queue_stop_follows(v, before, total));
    if (op.total != 0 && op.total < before) {
        return verb_fail(v, ERR_INVAL, "total",
                         CODED("shard.cannot_reduce shards",
                               "the cluster has %u shards, and the number of shards cannot be reduced"),
                         before);
    }
    VERB_FIELDS(v, {"shards", .number = total}, {"added", .number = total - before});
    verb_say(v, "%u shards, %u of them new", total, total - before);
    return OK;
}

VERB(shard_add) = {
    .name = "shard add",
    .group = GROUP_CLUSTER,
    .help = "add one or more empty shards, and wait until they are in service; `shard spread` moves accounts to them",
    .params = shard_add_params,
    .fields = shard_add_fields,
    .errors = VERB_GROWTH_ERRORS,
    .run = shard_add_run,
    .route = "POST /v1/shards",
    .traits = VERB_LONG,
};
