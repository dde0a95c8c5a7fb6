/* Reads of the directory at a replica that need not lead it (replication/replica_read.h). */
#pragma once

#include "replication/volume.h"
#include "storage/method/method.h"

/* Whether the request asks for such a read: its hint is the index that the replica must have applied. */
bool directory_replica_asked(const struct rpc_head *h);
/* Sets the context's transaction, which the caller ends, its prefix and `unconfirmed`. ERR_STALE: ask the leader. */
MUST_CHECK enum err directory_replica_begin(struct volume *v, uint64_t index, struct read_context *rc);
