#include "deploy/program/ctl/ctl_queue.h"

static enum err stop_shard(struct ctl *c, struct shard_id shard, void *user)
{
    const char *const *reason = user;
    return ctl_queue_stop_shard(c, shard, *reason);
}

static int queue_stop_run(struct ctl *c, int argc, char **argv)
{
    const char *reason = "stopped by the operator";
    if (!ctl_queue_reason("queue stop", &argc, argv, &reason) || argc != 0) {
        return CTL_USAGE;
    }
    return ctl_queue_shards(c, "queue stop", stop_shard, &reason);
}

CTL_CMD(queue_stop) = {
    .name = "queue stop",
    .args = "[--reason TEXT]",
    .help = "send nothing until `queue start`; mail is still accepted, and attempts that have begun go on",
    .run = queue_stop_run,
};
