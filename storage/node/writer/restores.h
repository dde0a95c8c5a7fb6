/* What the volume's thread does while a backup is restored into the cluster (deploy/docs/adr/0008). */
#pragma once

#include "storage/node/local/node_common.h"

/* Applies the cluster's setting. The logs are kept short meanwhile, as their entries only repeat the state. */
void restores_set(const struct node_common *n, bool restoring);
/* A step towards the index at which the restore wants the log of a shard that is led here. True: the log is not there
 * yet, and nobody else may change the group. */
bool restores_skip(const struct node_common *n, struct shard_id shard);
