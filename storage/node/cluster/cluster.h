/* The other nodes of the cluster: who they are, their health, and the connections to them. Each component has its
 * header, which says on which threads it may be called. */
#pragma once

#include <pthread.h>

#include "storage/node/local/node_common.h"

struct node_config;

struct cluster {
    const struct node_common *node;
    struct peers *peers;                 /* the links of replication */
    struct node_table *table;            /* the members */
    struct node_rpc *rpc;                /* requests to them */
    struct maps *maps;                   /* what is heard of them */
    struct conditions *conditions;       /* how they do */
    struct leaders *leaders;             /* who leads which shards */
    struct left_replicas *left_replicas; /* of groups that go on without this node */
    pthread_t thread;
    bool started;
    bool stop; /* atomic */
};

/* Makes what asks other nodes: rpc, maps, conditions, leaders, left_replicas. The others are there. */
MUST_CHECK enum err cluster_open(struct cluster *c, const struct node_config *cfg);
/* Fails the calls that are on their way. */
void cluster_close(struct cluster *c);
/* The cluster's thread asks the neighbours once a second, and checks what they say. */
MUST_CHECK enum err cluster_start(struct cluster *c);
/* Also when it was not started. */
void cluster_stop(struct cluster *c);
