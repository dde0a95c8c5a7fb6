#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"

static enum err start_shard(struct verb *v, struct shard_id shard, void *user)
{
    (void)user;
    return verb_queue_stop_shard(v, shard, NULL);
}

static enum err queue_start_run(struct verb *v)
{
    const Pb__ReadMapResult *map;
    TRY(verb_map(v, &map));
    if (verb_failover(map) == PB__FAILOVER_STATE__FAILOVER_DRILL) {
        return verb_fail(
            v, ERR_PERM, NULL,
            CODED("queue.drill",
                  "cannot start the queue while this cluster is a standby site in a drill (a failover test), "
                  "because a drill must not send mail"));
    }
    return verb_queue_shards(v, start_shard, NULL);
}

VERB(queue_start) = {
    .name = "queue start",
    .group = GROUP_SENDING,
    .help = "resume sending mail after `queue stop`, a restore or a recovery; held mail remains on hold",
    .run = queue_start_run,
    .route = "POST /v1/queue/start",
    .role = ROLE_PROVIDER,
    .traits = VERB_LONG,
};
