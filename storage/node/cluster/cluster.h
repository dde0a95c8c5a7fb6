/* This module bundles the components that deal with the other nodes: membership, health, leaders and connections. It
 * also runs the cluster thread, which drives gossip and does the periodic work of those components.
 *
 * Guarantees: The pointers in struct cluster do not change between cluster_open and cluster_close.
 *
 * Threads: The pb-cluster thread wakes once per second, and whenever a gossip reply arrives. Each component has its
 * own lock, and its header says which threads may call it.
 *
 * Failures: If cluster_open fails, the caller must still call cluster_close. RPC calls that are outstanding at
 * cluster_close fail with ERR_CLOSED. */
#pragma once

#include <pthread.h>

#include "storage/node/local/node_common.h"

struct node_config;

struct cluster {
    const struct node_common *node;
    struct peers *peers;           /* The replication links to other nodes. */
    struct node_table *table;      /* The tables of nodes and shards. */
    struct node_rpc *rpc;          /* The RPC clients for other nodes. */
    struct maps *maps;             /* The gossip protocol's state and its requests to other nodes. */
    struct conditions *conditions; /* The health of each member. */
    struct leaders *leaders;       /* The leader of each shard. */
    /* Deletes the replicas of Raft groups from which this node was removed. */
    struct left_replicas *left_replicas;
    pthread_t thread;
    bool started;
    bool stop; /* Tells the cluster thread to end. Accessed atomically. */
};

/* Creates the components c->rpc, c->maps, c->conditions, c->leaders and c->left_replicas. The caller must already
 * have set c->node, c->peers and c->table. */
MUST_CHECK enum err cluster_open(struct cluster *c, const struct node_config *cfg);
/* Fails all outstanding RPC calls to other nodes, and frees what cluster_open created. */
void cluster_close(struct cluster *c);
/* Starts the cluster thread, which polls the gossip neighbours once per second and processes their replies. */
MUST_CHECK enum err cluster_start(struct cluster *c);
/* Stops and joins the cluster thread. Does nothing if the thread was not started. */
void cluster_stop(struct cluster *c);
