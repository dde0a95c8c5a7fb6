/* Outages that last longer than a call can wait. If the map shows one, these functions say so in a warning, and the
 * call ends at once. */
#pragma once

#include "deploy/admin/verbs/context/context.h"
#include "proto/base/id.h"
#include "proto/rpc/method.h"
#include "proto/schema/read.pb-c.h"

/* The shard has no leader because half of the nodes or more are down. */
bool verb_outage_of_majority(struct verb *v, const Pb__ReadMapResult *map, struct shard_id shard);
/* The cluster is being restored, and refuses the method until then. */
bool verb_outage_of_restore(struct verb *v, const Pb__ReadMapResult *map, enum method method, uint64_t waited_ms);
