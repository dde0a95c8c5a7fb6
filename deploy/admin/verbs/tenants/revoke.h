/* Ends the requests of an owner, who may be 0, after accounts have left it (storage/directory/revocations.h). */
#pragma once

#include "deploy/admin/verbs/context/context.h"
#include "proto/base/id.h"
#include "proto/schema/tenant.pb-c.h"

/* Finishes all departures (storage/directory/departures.h), also those of other commands. From then on no request of a
 * former owner changes an account. Without a departure this is one read. A customer's command gives nothing to
 * another owner, and does nothing here. */
MUST_CHECK enum err verb_departures_finish(struct verb *v);
/* The owner from whom an unfinished departure has last taken the domain, if that is not `owner`. ERR_NOTFOUND. */
MUST_CHECK enum err verb_former_owner(struct verb *v, const char *domain, uint64_t owner, uint64_t *out);
/* For a removed account, which has no departure: ends the requests of the owner of `left` in the account's shard,
 * unless the name `to` is that customer's too. */
MUST_CHECK enum err verb_scope_revoke_unless_kept(struct verb *v, const Pb__HostedDomain *left, const char *to,
                                                  struct shard_id shard, struct account_id account);
