/* What the volume's thread does while a backup is restored into the cluster (deploy/docs/adr/0008). */
#pragma once

#include "storage/node/cluster/node_table.h"
#include "storage/node/local/node_common.h"

/* Applies the cluster's state, and exports it. The logs are kept short during a load, as their entries only repeat the
 * state. */
void restores_set(const struct node_common *n, struct node_table *table);
/* A step towards the index at which the restore wants the log of a shard that is led here. True: the log is not there
 * yet, and nobody else may change the group. */
bool restores_skip(const struct node_common *n, struct shard_id shard);
