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

/* Creates the location from cfg->zone and cfg->host. Even an empty name replaces the one in the node's row, because
 * the node may have moved, unless cfg->zone_follows defers the zone. Returns ERR_LIMIT if a name is too long, and
 * ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err own_location_new(const struct node_config *cfg, struct own_location **out);
void own_location_free(struct own_location *l);

/* Sets the zone that the node reports from now on. `zone` is copied. NULL means that the zone could not be
 * determined, and leaves it unchanged. */
void own_location_set_zone(struct own_location *l, const char *zone);
/* Proposes an update of the node's row if its zone or host is out of date. It waits at most one second for another
 * node. The maintenance thread calls it once per second. */
void own_location_tick(struct own_location *l, const struct worker *by);
/* Returns whether the node has just started and its row does not show its current zone and host yet. Replicas that
 * were placed on it during that time might have to move again. Always returns false from ten seconds after the
 * start. */
bool own_location_is_pending(struct own_location *l, const struct worker *by);
