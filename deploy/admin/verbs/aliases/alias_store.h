/* Sends an alias of any size to the directory. Targets that exceed one request are staged first, so that a single log
 * entry still makes the whole change. */
#pragma once

#include "deploy/admin/verbs/aliases/targets.h"
#include "proto/schema/op.pb-c.h"

/* `op` has everything but the targets. With op.compare the write fails with ERR_STALE unless the alias has the `old`
 * targets. If `old` is NULL, no audit line is stored. ERR_LIMIT: there are too many targets. */
MUST_CHECK enum err verb_alias_store(struct verb *v, Pb__OpAliasSet op, const struct verb_targets *old,
                                     const struct verb_targets *made);
