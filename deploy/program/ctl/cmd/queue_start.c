#include "deploy/program/ctl/ctl_queue.h"

static enum err start_shard(struct ctl *c, struct shard_id shard, void *user)
{
    (void)user;
    return ctl_queue_stop_shard(c, shard, NULL);
}

static int queue_start_run(struct ctl *c, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    return ctl_queue_shards(c, "queue start", start_shard, NULL);
}

CTL_CMD(queue_start) = {
    .name = "queue start",
    .args = "",
    .help = "send again after `queue stop`, a restore or a recovery; held mail stays held",
    .run = queue_start_run,
};
