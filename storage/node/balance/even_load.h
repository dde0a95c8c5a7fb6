/* Relieves nodes that get far more requests than the mean. Such a node hands a busy shard over, and gets a quiet one
 * back, directly or along a chain of nodes. So all nodes lead as many shards as before, and nothing has to move back
 * when the load is gone. */
#pragma once

#include "storage/node/balance/model.h"

/* The model is complete, and has its leaders. ERR_NOMEM. */
MUST_CHECK enum err even_load(struct model *m);
