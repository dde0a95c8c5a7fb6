/* One account: finds it, reads it, makes it. */
#pragma once

#include "deploy/admin/verbs/accounts/quota.h"
#include "deploy/admin/verbs/calls/call.h"

/* Looks an account up by name. ERR_NOTFOUND. */
MUST_CHECK enum err verb_account(struct verb *v, const char *name, struct shard_id *out_shard,
                                 struct account_id *out_account);
/* The account's row, with its credentials; in the arena. */
MUST_CHECK enum err verb_account_read(struct verb *v, struct shard_id shard, struct account_id account,
                                      const Pb__ReadAccountResult **out);
/* Creates or retries one account: name reserved in the directory, then made in its shard. It gets its domain's default
 * quota, with other bytes unless quota_bytes is NULL. */
MUST_CHECK enum err verb_account_make(struct verb *v, const char *address, Pb__Credentials *cred,
                                      const uint64_t *quota_bytes);
/* The same for a name as it is stored, with this quota. ERR_EXISTS. Both report a limit of the tenant. */
MUST_CHECK enum err verb_account_create(struct verb *v, char *name, Pb__Credentials *cred, struct verb_quota quota);
