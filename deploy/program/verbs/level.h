/* Writes that need a level of the cluster (proto/rpc/level.h). A new cluster begins at the first level and rises within
 * seconds, so a script's first commands wait for that. A cluster that waits for an upgrade is not waited for. */
#ifndef DEPLOY_PROGRAM_VERBS_LEVEL_H
#define DEPLOY_PROGRAM_VERBS_LEVEL_H

#include "deploy/program/verbs/verb.h"

/* The cluster's level as far as the node has heard of it. */
uint32_t verb_level_of(const Pb__ReadMapResult *map);
/* As verb_exchange. ERR_UNSUPPORTED: some node runs an older program. */
MUST_CHECK enum err verb_level_write(struct verb *v, uint32_t level, const struct verb_exchange *x);
/* For a command of several writes, before the first one. ERR_UNSUPPORTED as above. */
MUST_CHECK enum err verb_level_await(struct verb *v, uint32_t level);

#endif /* DEPLOY_PROGRAM_VERBS_LEVEL_H */
