/* Tells a storage node whether the pod of a silent relay is dead, by asking the API server (cluster.watch_pods). */
#pragma once

#include "deploy/config/config.h"
#include "storage/node/local/node_config.h"

/* The configuration outlives the node. */
struct node_pods relay_pods_of(const struct config *c);
