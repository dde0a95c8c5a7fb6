/* Chooses a shard for mail that belongs to no account. Any shard can queue such mail. */
#pragma once

#include "frontend/backend/backend.h"

/* One of the shards that hold mail, by chance. */
struct shard_id any_shard(const struct backend *b);
/* The same, but always the same shard for one number, also after shards were added. */
struct shard_id any_shard_for(const struct backend *b, uint64_t number);
