/* A leader abandons a shard's copy after 10 s without a request, and an upload may take longer. So a thread asks for
 * the next batch meanwhile, and throws it away. The leader takes that for a lost answer, and builds the batch again. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/schema/backup_read.pb-c.h"

struct copy_keepalive;

/* The caller has got a batch that is not the last. *io is NULL at first. v must be connected. ERR_NOMEM. */
MUST_CHECK enum err copy_keepalive_resume(struct copy_keepalive **io, const struct verb *v, struct shard_id shard,
                                          const Pb__ReadBackupRows *answered);
/* Returns when no request is under way, and none follows. k may be NULL, here and below. */
void copy_keepalive_suspend(struct copy_keepalive *k);
void copy_keepalive_free(struct copy_keepalive *k);
