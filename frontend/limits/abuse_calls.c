#include "frontend/limits/abuse_calls.h"

#include "frontend/backend/backend_node.h"
#include "proto/base/metrics.h"

METRIC_COUNTER(metric_failed, "pillarbox_guard_exchanges_failed_total",
               "Exchanges of counts and notes about clients with storage that failed");

uint32_t abuse_calls_shards(const struct backend *b)
{
    return backend_has(b, FEATURE_ABUSE) ? abuse_shards(backend_first_shards(b)) : 0;
}

enum err abuse_calls_send(struct backend *b, struct shard_id shard, enum method method, const ProtobufCMessage *request,
                          struct arena *arena, ProtobufCMessage **out)
{
    enum err e = backend_query(b, shard, method, request, arena, out);
    metric_add(&metric_failed, e != OK);
    return e;
}
