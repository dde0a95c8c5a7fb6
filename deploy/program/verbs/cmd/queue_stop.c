#include "deploy/program/verbs/sending/queue.h"

static enum err stop_shard(struct verb *v, struct shard_id shard, void *user)
{
    const char *const *reason = user;
    return verb_queue_stop_shard(v, shard, *reason);
}

static int queue_stop_run(struct verb *v, int argc, char **argv)
{
    const char *reason = "stopped by the operator";
    if (!verb_queue_reason("queue stop", &argc, argv, &reason) || argc != 0) {
        return CTL_USAGE;
    }
    return verb_queue_shards(v, "queue stop", stop_shard, &reason);
}

VERB(queue_stop) = {
    .name = "queue stop",
    .old_args = "[--reason TEXT]",
    .help = "send nothing until `queue start`; mail is still accepted, and attempts that have begun go on",
    .old_run = queue_stop_run,
};
