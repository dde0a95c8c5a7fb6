#include "frontend/limits/guard_calls.h"

#include "frontend/backend/backend_internal.h"
#include "proto/base/metrics.h"
#include "proto/rpc/level.h"

METRIC_COUNTER(metric_failed, "pillarbox_guard_exchanges_failed_total",
               "Exchanges of counts and notes about clients with storage that failed");

uint32_t guard_calls_shards(const struct backend *b)
{
    return backend_level(b) < LEVEL_GUARD ? 0 : guard_shards(nodes_first_shards(b->nodes));
}

enum err guard_calls_ask(struct backend *b, struct shard_id shard, enum method method, const ProtobufCMessage *request,
                         struct arena *arena, ProtobufCMessage **out)
{
    enum err e = backend_ask(b, shard, method, request, arena, out);
    metric_add(&metric_failed, e != OK);
    return e;
}
