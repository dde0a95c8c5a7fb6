/* Keeps `ctl cluster init` and `ctl restore` from making a second cluster beside the seeds' own. */
#pragma once

#include "deploy/config/config.h"

/* ERR_EXISTS with the reason: a seed or pod answers that it has one. Those that do
 * not answer are passed over. Blocks for some seconds. */
MUST_CHECK enum err no_cluster_check(const struct config *c, struct buf *why);
