/* This module serves ReadBackupRows, the method by which a backup fetches a copy of a shard in batches. It passes
 * each request to the writer thread, which owns the iteration over the rows.
 *
 * Guarantees: Each request is answered exactly once.
 *
 * Threads: Any thread may call this module, which does not block. The writer thread sends the reply with the rows.
 *
 * Failures: A malformed request is answered with ERR_INVAL, and a request during shutdown with ERR_SHUTDOWN. If this
 * node does not lead the shard, the request is forwarded or refused with ERR_NOT_LEADER. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/cluster/cluster.h"
#include "storage/node/writer/writer.h"

/* Takes ownership of a ReadBackupRows request, and answers it when the writer thread has read the next batch of the
 * shard's rows. A malformed request is refused at once. Any thread may call it. */
void backup_pulls_request(const struct cluster *c, struct writer *w, struct rpc_request *r);
