/* Ends the requests of an owner, who may be 0, after accounts have left it (storage/directory/revocations.h). */
#ifndef DEPLOY_PROGRAM_VERBS_TENANTS_REVOKE_H
#define DEPLOY_PROGRAM_VERBS_TENANTS_REVOKE_H

#include "deploy/program/verbs/context.h"
#include "proto/base/id.h"
#include "proto/schema/tenant.pb-c.h"

/* From now on no request that the owner has begun changes an account. */
MUST_CHECK enum err verb_scope_revoke(struct verb *v, uint64_t tenant);
/* The same for the owner of `left`, unless the name `to` is that customer's too. With an account, only its shard is
 * told. */
MUST_CHECK enum err verb_scope_revoke_unless_kept(struct verb *v, const Pb__HostedDomain *left, const char *to,
                                                  struct shard_id shard, struct account_id account);
/* That for the domain of `from`. */
MUST_CHECK enum err verb_scope_revoke_renamed(struct verb *v, const char *from, const char *to, struct shard_id shard,
                                              struct account_id account);

#endif /* DEPLOY_PROGRAM_VERBS_TENANTS_REVOKE_H */
