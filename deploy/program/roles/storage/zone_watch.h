/* A thread of a storage node in Kubernetes that reads its machine's zone (cluster.zone_from_node), and gives it to the
 * node. While the Node object cannot be read, the zone stays as it is. */
#pragma once

#include "deploy/config/config.h"

struct node;
struct zone_watch;

/* Whether the zone comes from the Node: struct node_config's zone_follows. */
bool zone_watch_is_wanted(const struct config *c);
/* The node and the configuration outlive it. If it is not wanted *out is NULL. ERR_NOMEM. */
MUST_CHECK enum err zone_watch_start(const struct config *c, struct node *n, struct zone_watch **out);
/* Takes NULL. */
void zone_watch_stop(struct zone_watch *w);
