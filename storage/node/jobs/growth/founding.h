/* This module bootstraps the Raft groups of shards that are added to the cluster (deploy/docs/adr/0016). The leader
 * of the directory shard chooses each group's initial voters, and writer/shards.c creates the replicas on those
 * nodes. The node that is elected leader then reports that to the directory.
 *
 * Guarantees: A new group gets an odd number of voters, of which a majority are nodes that the planner found up and
 * with free space.
 *
 * Threads: Only the growth thread (growth.h) calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed proposal is retried at the next tick. The progress is stored in the directory, so a new leader
 * continues the work. If all initial voters of a group are removed from the cluster, new ones are chosen. */
#pragma once

#include "storage/directory/cluster.h"
#include "storage/node/jobs/worker.h"

struct balancer;

/* Advances the creation of Raft groups for newly added shards. If this node leads the directory shard, it chooses
 * each group's initial voters. If this node has been elected leader of a new group, it records that in the directory
 * shard. */
void founding_tick(const struct worker *by, struct balancer *balancer, const struct dir_cluster *c);
