/* Chooses a shard for mail that belongs to no account. Any shard can queue such mail. */
#ifndef FRONTEND_BACKEND_ANY_SHARD_H
#define FRONTEND_BACKEND_ANY_SHARD_H

#include "frontend/backend/backend.h"

#ifdef __cplusplus
extern "C" {
#endif

/* One of the shards that hold mail, by chance. */
struct shard_id any_shard(const struct backend *b);
/* The same, but always the same shard for one number, also after shards were added. */
struct shard_id any_shard_for(const struct backend *b, uint64_t number);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_BACKEND_ANY_SHARD_H */
