/* Evens out the replicas: by fill, and by count as far as that does no harm to the fill.
 *
 * It comes to rest. A move for fill lowers the sum of all model_cost. A move for count does not raise that sum, and
 * lowers the differences of the counts. It stays at rest, because starting takes a larger difference than going on. */
#pragma once

#include "storage/node/balance/model.h"

/* The model is complete. *io_active: the round before has not come to rest. ERR_NOMEM. */
MUST_CHECK enum err even_replicas(struct model *m, bool *io_active);
