#include "frontend/limits/abuse_calls.h"

#include "frontend/backend/backend_node.h"
#include "proto/base/metrics.h"

METRIC_COUNTER(metric_failed, "pillarbox_guard_exchanges_failed_total",
               "Number of failed exchanges of abuse counters, allowlist records and greylist records with storage.");

uint32_t abuse_calls_shards(const struct backend *b)
{
    return backend_has(b, FEATURE_ABUSE) ? abuse_shards(backend_first_shards(b)) : 0;
}

enum err abuse_calls_send(struct backend *b, struct shard_id shard, struct method_call call, struct arena *arena)
{
    enum err e = backend_query(b, shard, call, arena);
    metric_add(&metric_failed, e != OK);
    return e;
}
