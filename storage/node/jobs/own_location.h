/* The zone and the host of this node, and their way into its row of the node table. Any thread. */
#pragma once

#include "storage/node/jobs/worker.h"
#include "storage/node/local/node_config.h"

struct own_location;

/* An empty zone or host replaces the row's, since the node may have moved; but see zone_follows. ERR_LIMIT: a name is
 * too long. ERR_NOMEM. */
MUST_CHECK enum err own_location_new(const struct node_config *cfg, struct own_location **out);
void own_location_free(struct own_location *l);

/* As node_set_zone. */
void own_location_set_zone(struct own_location *l, const char *zone);
/* Brings the row up to date. It blocks for a second at most. The maintenance thread, once a second. */
void own_location_tick(struct own_location *l, const struct worker *by);
/* Whether the node has just started, and its row does not yet say where it runs. Replicas that it got meanwhile might
 * have to move again. It is false after ten seconds in any case. */
bool own_location_is_pending(struct own_location *l, const struct worker *by);
