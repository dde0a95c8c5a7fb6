/* Keeps a customer's run within its scope while domains and users change hands (storage/apply/scope_check.h). */
#ifndef DEPLOY_PROGRAM_VERBS_SCOPE_CHANGE_H
#define DEPLOY_PROGRAM_VERBS_SCOPE_CHANGE_H

#include "deploy/program/verbs/context.h"
#include "proto/base/id.h"

/* Fails if a domain that the run has noted (scope_noted.h) is another's by now. */
MUST_CHECK enum err verb_scope_confirm(struct verb *v);

/* --- after accounts have left their owner, who may be 0 --- */

/* From now on no request that the owner has begun changes an account. */
MUST_CHECK enum err verb_scope_revoke(struct verb *v, uint64_t tenant);
/* The same after a rename, unless both names are one customer's. With an account, only its shard is told. */
MUST_CHECK enum err verb_scope_revoke_renamed(struct verb *v, const char *from, const char *to, struct shard_id shard,
                                              struct account_id account);

#endif /* DEPLOY_PROGRAM_VERBS_SCOPE_CHANGE_H */
