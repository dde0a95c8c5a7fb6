/* Bootstraps the Raft groups of added shards (deploy/docs/adr/0016): the directory's leader names their first voters,
 * and the node that comes to lead such a group says so. The replicas are made by writer/shards.c. On the thread of
 * growth.h. */
#pragma once

#include "storage/directory/cluster.h"
#include "storage/node/jobs/worker.h"

struct balancer;

void founding_tick(const struct worker *by, struct balancer *balancer, const struct dir_cluster *c);
