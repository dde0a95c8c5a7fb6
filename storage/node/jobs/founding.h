/* Bootstraps the Raft groups of added shards (deploy/docs/adr/0016): the directory's leader names their first voters,
 * and the node that comes to lead such a group says so. The replicas are made by writer/shards.c. On the thread of
 * growth.h. */
#ifndef STORAGE_NODE_JOBS_FOUNDING_H
#define STORAGE_NODE_JOBS_FOUNDING_H

#include "storage/directory/cluster.h"
#include "storage/node/jobs/worker.h"

#ifdef __cplusplus
extern "C" {
#endif

struct balancer;

void founding_tick(const struct worker *by, struct balancer *balancer, const struct dir_cluster *c);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_JOBS_FOUNDING_H */
