/* This module holds the zone and the host of this node, and writes them to the node's row of the node table.
 *
 * Guarantees: While the zone is still unknown (node_config.zone_follows), the row keeps its current zone. Nothing is
 * written below LEVEL_LOCATION.
 *
 * Threads: A mutex protects the names, so any thread may set or query them. Only the maintenance thread calls
 * own_location_tick, which blocks on its proposal.
 *
 * Failures: A failed update is retried at the next tick. */
#pragma once

#include "storage/node/jobs/worker.h"
#include "storage/node/local/node_config.h"

struct own_location;

/* Creates the object that holds this node's zone and host, from cfg->zone and cfg->host. These names replace those
 * in the node's row of the node table even if they are empty, because the node may have moved. If cfg->zone_follows
 * is set, the row keeps its zone until own_location_set_zone supplies one. Returns ERR_LIMIT if a name is too long,
 * and ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err own_location_new(const struct node_config *cfg, struct own_location **out);
void own_location_free(struct own_location *l);

/* Sets the zone that the node reports from now on. `zone` is copied. Pass NULL if the zone could not be determined,
 * which leaves the current zone unchanged. */
void own_location_set_zone(struct own_location *l, const char *zone);
/* Proposes an update of this node's row of the node table if the row's zone or host is out of date. If another node
 * leads the directory shard, it waits at most one second for the answer. The maintenance thread calls it once per
 * second. */
void own_location_tick(struct own_location *l, const struct worker *by);
/* Returns true if this node started less than ten seconds ago and its row of the node table does not show its
 * current zone and host yet. Replicas that are placed on the node during that time might have to move again. */
bool own_location_is_pending(struct own_location *l, const struct worker *by);
