/* Backups pull copies of shards (ReadBackupRows) from the volume's thread, which owns the walks over the rows. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"
#include "storage/node/writer/writer.h"

/* Any thread. The request is answered when the volume has the next rows; at once if it is not well-formed. */
void backup_pulls_request(const struct cluster *c, struct writer *w, struct rpc_request *r);
