#include <stdio.h>

#include "deploy/program/verbs/cluster/growth.h"
#include "deploy/program/verbs/sending/queue.h"
#include "proto/rpc/queue.h"

/* A queue that is stopped stays so for the accounts of the new shards. */
static enum err queue_stop_follows(struct verb *v, uint32_t before, uint32_t total)
{
    const Pb__ReadQueueStatus req = PB__READ_QUEUE_STATUS__INIT;
    ProtobufCMessage *reply;
    TRY(verb_call(v, (struct shard_id){1}, (struct account_id){0}, METHOD_QUEUE_STATUS, &req.base, &reply));
    char reason[QUEUE_REPLY_BYTES_MAX + 1]; /* each stop resets the arena */
    snprintf(reason, sizeof(reason), "%s", ((const Pb__ReadQueueStatusResult *)(const void *)reply)->stopped);
    for (struct shard_id shard = {before + 1}; reason[0] != '\0' && shard.v <= total; shard.v++) {
        TRY(verb_queue_stop_shard(v, shard, reason));
    }
    return OK;
}

static int shards_add(struct verb *v, Pb__OpShardAdd op)
{
    uint32_t before;
    uint32_t total;
    enum err e = verb_shards_add(v, op, &before, &total);
    if (e == OK) {
        e = queue_stop_follows(v, before, total);
    }
    if (e != OK) {
        return verb_growth_exit("shard add", e);
    }
    if (op.total != 0 && op.total < before) {
        fprintf(stderr, "pillarbox ctl: shard add: the cluster has %u shards, and their number never falls\n", before);
        return 1;
    }
    printf("%u shards, %u of them new\n", total, total - before);
    return 0;
}

static int shard_add_run(struct verb *v, int argc, char **argv)
{
    Pb__OpShardAdd op = PB__OP_SHARD_ADD__INIT;
    const char *total = ctl_option(&argc, argv, "--total");
    const char *text = total;
    uint32_t *field = &op.total;
    uint64_t n = 1;
    if (total == NULL) {
        text = argc == 1 ? argv[0] : "1";
        field = &op.more;
    }
    if (argc > (total == NULL) || slice_u64(slice_str(text), &n) != OK || n == 0) {
        return CTL_USAGE;
    }
    if (n > SHARDS_MAX) {
        return verb_growth_exit("shard add", ERR_LIMIT);
    }
    *field = (uint32_t)n;
    return shards_add(v, op);
}

VERB(shard_add) = {
    .name = "shard add",
    .old_args = "[COUNT | --total COUNT]",
    .help = "add one empty shard or several, and wait until they serve; `shard spread` moves accounts there",
    .old_run = shard_add_run,
};
