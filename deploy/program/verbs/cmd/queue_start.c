#include "deploy/program/verbs/sending/queue.h"

static enum err start_shard(struct verb *v, struct shard_id shard, void *user)
{
    (void)user;
    return verb_queue_stop_shard(v, shard, NULL);
}

static int queue_start_run(struct verb *v, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    return verb_queue_shards(v, "queue start", start_shard, NULL);
}

VERB(queue_start) = {
    .name = "queue start",
    .old_args = "",
    .help = "send again after `queue stop`, a restore or a recovery; held mail stays held",
    .old_run = queue_start_run,
};
