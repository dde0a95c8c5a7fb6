/* What the loss of each zone and host would stop, by the shards' voters as the directory's leader knows them. */
#pragma once

#include "deploy/admin/verbs/context/context.h"
#include "storage/node/balance/shards_at_risk.h"

/* The result lies in the arena. It asks once, waits for three seconds at most, and reports nothing, so it suits a verb
 * that works without a majority. After an error the numbers are not known: the directory has no leader, or that runs an
 * older program. */
MUST_CHECK enum err verb_shards_at_risk(struct verb *v, const Pb__ReadMapResult *map, struct shards_at_risk *out);
