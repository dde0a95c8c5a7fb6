/* Whether volume_replica_bytes can be relied on. */
#pragma once

#include "replication/volume.h"

/* Any thread. False while the replica's rows are counted, and when there is none. */
bool volume_replica_counted(struct volume *v, struct shard_id shard);
