/* Calls to the shards that keep what the cluster knows of clients (proto/mail/abuse.h), from a thread that may block.
 */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/mail/abuse.h"
#include "proto/schema/abuse.pb-c.h"

/* For abuse_shard_of. 0: no node has answered yet, or some node runs an older program. */
uint32_t abuse_calls_shards(const struct backend *b);
/* Tries once, for two seconds at most, and counts a failure. The reply is allocated in the arena. */
MUST_CHECK enum err abuse_calls_send(struct backend *b, struct shard_id shard, struct method_call call,
                                     struct arena *arena);
