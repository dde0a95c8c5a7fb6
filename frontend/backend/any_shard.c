#include "frontend/backend/any_shard.h"

#include "frontend/backend/backend_internal.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"

struct shard_id any_shard_for(const struct backend *b, uint64_t number)
{
    return (struct shard_id){1 + (uint32_t)(number % u32_max(nodes_first_shards(b->nodes), 1))};
}

struct shard_id any_shard(const struct backend *b)
{
    uint32_t with_directory = u32_max(nodes_shards(b->nodes), 2);
    return (struct shard_id){1 + (uint32_t)rng_below(rng_system(), with_directory - 1)};
}
