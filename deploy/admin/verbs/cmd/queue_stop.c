#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param queue_stop_params[] = {
    {"reason", PARAM_WORD, PARAM_OPTION,
     "Reason for stopping the queue, as one line of text. It is shown by `queue status`.", .label = "TEXT",
     .otherwise = "stopped by the operator", .check = verb_queue_reason_check},
    {NULL},
};

static enum err stop_shard(struct verb *v, struct shard_id shard, void *user)
{
    (void)user;
    return verb_queue_stop_shard(v, shard, verb_text(v, "reason"));
}

static enum err queue_stop_run(struct verb *v)
{
    return verb_queue_shards(v, stop_shard, NULL);
}

VERB(queue_stop) = {
    .name = "queue stop",
    .group = GROUP_SENDING,
    .help =
        "stop sending mail until `queue start`; mail is still accepted, and delivery attempts that have begun continue",
    .params = queue_stop_params,
    .run = queue_stop_run,
    .route = "POST /v1/queue/stop",
    .role = ROLE_PROVIDER,
    .traits = VERB_LONG,
};
